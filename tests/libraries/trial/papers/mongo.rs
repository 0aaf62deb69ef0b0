//! Retries of the clients of a database whose primary is slow for some seconds.

use std::sync::OnceLock;

use crate::trial::papers::experiment::{
    Experiment, extremes, percent_range, success_rate_of_ended,
};
use crate::trial::papers::table::Row;

const SEEDS: u64 = 3;
/// A quarter of a minute after the fault, for ten seconds.
const LATE: (u64, u64) = (85, 95);

/// Shares of the requests that succeeded late in the run, by seed.
pub(crate) struct Figures {
    short: Vec<f64>,
    mild: Vec<f64>,
    stuck: Vec<f64>,
    less_load: Vec<f64>,
    healed: Vec<f64>,
}

impl Figures {
    fn of(seeds: u64) -> Self {
        let late = |name: &str| -> Vec<f64> {
            let experiment = Experiment::named(name);
            (1..=seeds).map(|seed| success_rate_of_ended(&experiment.run(seed), LATE)).collect()
        };
        Figures {
            mild: late("mongo-0.45-10s"),
            stuck: late("mongo-0.40-10s"),
            short: late("mongo-0.40-9s"),
            less_load: late("mongo-0.40-10s-gap-100us"),
            healed: late("mongo-healed"),
        }
    }
}

fn quick_figures() -> &'static Figures {
    static FIGURES: OnceLock<Figures> = OnceLock::new();
    FIGURES.get_or_init(|| Figures::of(1))
}

fn figures() -> &'static Figures {
    static FIGURES: OnceLock<Figures> = OnceLock::new();
    FIGURES.get_or_init(|| Figures::of(SEEDS))
}

fn check_published_verdicts(figures: &Figures) {
    let verdicts = [
        ("0.45 cores for 10 s", "recovers", &figures.mild),
        ("0.40 cores for 10 s", "stuck", &figures.stuck),
        ("0.40 cores for 9 s", "recovers", &figures.short),
        ("0.40 cores for 10 s, 100 us between requests", "recovers", &figures.less_load),
    ];
    for (what, published, ours) in verdicts {
        let (least, greatest) = extremes(ours);
        let holds = if published == "stuck" { greatest <= 0.05 } else { least >= 0.95 };
        assert!(holds, "{what}: published: {published}; ours: {ours:?} answered late");
    }
}

#[test]
fn all_four_verdicts_hold_with_one_cost_of_a_request() {
    check_published_verdicts(quick_figures());
}

fn check_stack(figures: &Figures) {
    let (on, off) = (extremes(&figures.healed), extremes(&figures.stuck));
    assert!(on.0 >= 0.95 && off.1 <= 0.05, "on: {on:?}, off: {off:?}");
}

#[test]
fn the_default_stack_recovers_where_its_absence_is_stuck() {
    check_stack(quick_figures());
}

#[test]
#[ignore = "long"]
fn the_verdicts_on_the_database_hold_on_all_seeds() {
    check_published_verdicts(figures());
    check_stack(figures());
}

pub(crate) fn rows() -> Vec<Row> {
    let figures = figures();
    let row =
        |file: &'static str, varied: &'static str, published: &'static str, shares: &[f64]| Row {
            reproduction: "retries at a database",
            varied,
            published,
            ours: format!(
                "{} answered from 85 s to 95 s, {} seeds",
                percent_range(shares),
                shares.len()
            ),
            tolerance: if published == "stuck" { "at most 5 %" } else { "at least 95 %" },
            command: format!("{file}.toml"),
        };
    vec![
        row("mongo-0.45-10s", "0.45 of 2 cores for 10 s", "recovers", &figures.mild),
        row("mongo-0.40-10s", "0.40 of 2 cores for 10 s", "stuck", &figures.stuck),
        row("mongo-0.40-9s", "0.40 of 2 cores for 9 s", "recovers", &figures.short),
        row(
            "mongo-0.40-10s-gap-100us",
            "0.40 of 2 cores for 10 s, 100 us between requests in place of 75 us",
            "recovers",
            &figures.less_load,
        ),
        row(
            "mongo-healed",
            "0.40 of 2 cores for 10 s, default stack",
            "asked of the stack: recovers",
            &figures.healed,
        ),
    ]
}
