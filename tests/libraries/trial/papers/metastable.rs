//! The metastable failure, with the stack off, with one mechanism at a time, and with the whole
//! stack.

use std::sync::OnceLock;

use crate::trial::papers::experiment::{
    Experiment, extremes, percent_range, success_rate, success_rate_of_ended,
};
use crate::trial::papers::table::Row;

/// Seeds of the verdicts.
const FEW: u64 = 10;
/// Seeds of the claim that the stack heals.
const MANY: u64 = 100;
/// Ten seconds after the spike, and the ends of two windows that begin there. Ten seconds are 80
/// requests: too few for a share of 95 % (at 80 % of its capacity, with the stack, two seeds in a
/// hundred miss it in quiet times too), so the verdict is that of thirty.
const AFTER: u64 = 135;
const UNTIL: [u64; 2] = [145, 165];
/// Long after it.
const LATE: (u64, u64) = (330, 400);
/// What counts as well again.
const WELL: f64 = 0.95;

/// Shares of the requests that succeeded, by seed.
#[derive(Default)]
pub(crate) struct Shares {
    before: Vec<f64>,
    /// In the ten and in the thirty seconds that begin ten seconds after the spike.
    after: [Vec<f64>; 2],
    late: Vec<f64>,
}

impl Shares {
    fn of(name: &str, seeds: u64) -> Self {
        let experiment = Experiment::named(name);
        let mut shares = Shares::default();
        for seed in 1..=seeds {
            let (outcome, windows) = experiment.run_with_windows(seed, AFTER, UNTIL);
            shares.before.push(success_rate_of_ended(&outcome, (20, 120)));
            shares
                .after
                .iter_mut()
                .zip(windows)
                .for_each(|(shares, requests)| shares.push(success_rate(requests)));
            shares.late.push(success_rate_of_ended(&outcome, LATE));
        }
        shares
    }

    /// Seeds that are well again, by the shorter and by the longer window.
    fn seeds_well(&self) -> [usize; 2] {
        self.after.each_ref().map(|shares| shares.iter().filter(|share| **share >= WELL).count())
    }
}

pub(crate) struct Figures {
    off: Shares,
    no_retries: Shares,
    short_queue: Shares,
    breaker: Shares,
    retry_budget: Shares,
    shedding: Shares,
    concurrency: Shares,
    default: Shares,
    healed: Shares,
}

impl Figures {
    fn of(few: u64, many: u64) -> Self {
        Figures {
            off: Shares::of("metastable-off", few),
            no_retries: Shares::of("metastable-no-retries", few),
            short_queue: Shares::of("metastable-short-queue", few),
            breaker: Shares::of("metastable-breaker", few),
            retry_budget: Shares::of("metastable-retry-budget", few),
            shedding: Shares::of("metastable-shedding", few),
            concurrency: Shares::of("metastable-concurrency", few),
            default: Shares::of("metastable-default", few),
            healed: Shares::of("metastable-healed", many),
        }
    }
}

fn quick_figures() -> &'static Figures {
    static FIGURES: OnceLock<Figures> = OnceLock::new();
    FIGURES.get_or_init(|| Figures::of(2, 5))
}

fn figures() -> &'static Figures {
    static FIGURES: OnceLock<Figures> = OnceLock::new();
    FIGURES.get_or_init(|| Figures::of(FEW, MANY))
}

fn check_collapse(figures: &Figures) {
    let off = &figures.off;
    let (before, late) = (extremes(&off.before), extremes(&off.late));
    assert!(before.0 >= WELL, "published: all is well before the spike; ours: {before:?}");
    assert!(late.1 <= 0.05, "published: never recovers; ours: {late:?} answered late");
}

#[test]
fn without_protection_the_queue_never_recovers() {
    check_collapse(quick_figures());
}

fn check_published_cures(figures: &Figures) {
    for (what, shares) in
        [("no retries", &figures.no_retries), ("a queue of 35", &figures.short_queue)]
    {
        let late = extremes(&shares.late);
        assert!(late.0 >= WELL, "{what}: published: recovers; ours: {late:?} answered late");
    }
}

#[test]
fn it_recovers_without_retries_and_with_a_queue_shorter_than_rate_times_timeout() {
    check_published_cures(quick_figures());
}

fn check_mechanisms(figures: &Figures) {
    let Figures { off, breaker, retry_budget, shedding, concurrency, .. } = figures;
    let alone = [
        ("breaker", breaker),
        ("retry budget", retry_budget),
        ("shedding", shedding),
        ("concurrency", concurrency),
    ];
    for (what, shares) in alone {
        let (on, off) = (extremes(&shares.late), extremes(&off.late));
        assert!(on.0 >= 0.85 && off.1 <= 0.05, "{what}: on: {on:?}, off: {off:?} answered late");
    }
}

#[test]
fn each_mechanism_alone_ends_the_collapse() {
    check_mechanisms(quick_figures());
}

fn check_stack(figures: &Figures) {
    let Figures { healed, off, .. } = figures;
    let failed: Vec<_> = (1..).zip(&healed.after[1]).filter(|(_, share)| **share < WELL).collect();
    assert!(failed.is_empty(), "published: back within 10 s in all seeds; ours: not in {failed:?}");
    assert!(
        extremes(&healed.before).0 >= WELL && extremes(&healed.late).0 >= WELL,
        "{:?} {:?}",
        healed.before,
        healed.late
    );
    assert!(
        off.after[1].iter().chain(&off.late).all(|share| *share <= 0.05),
        "{:?} {:?}",
        off.after,
        off.late
    );
}

#[test]
fn the_stack_brings_goodput_back_within_ten_seconds_and_without_it_it_never_returns() {
    check_stack(quick_figures());
}

#[test]
#[ignore = "long"]
fn the_verdicts_on_the_metastable_failure_hold_on_all_seeds() {
    check_collapse(figures());
    check_published_cures(figures());
    check_mechanisms(figures());
    check_stack(figures());
}

pub(crate) fn rows() -> Vec<Row> {
    let figures = figures();
    let ours = |shares: &Shares| {
        let [ten, thirty] = shares.seeds_well();
        let (before, late) = (percent_range(&shares.before), percent_range(&shares.late));
        format!(
            "answered before {before}, late {late}; back in {thirty} of {} seeds ({ten} by ten \
             seconds)",
            shares.late.len()
        )
    };
    let row = |file: &'static str,
               varied: &'static str,
               published: &'static str,
               shares: &Shares,
               tolerance: &'static str| Row {
        reproduction: "metastable failure",
        varied,
        published,
        ours: ours(shares),
        tolerance,
        command: format!("metastable-{file}.toml"),
    };
    let (back, recovers, collapses) =
        ("asked of the stack: back within 10 s", "late at least 95 %", "late at most 5 %");
    let alone = "late at least 85 %";
    vec![
        row("off", "nothing protects", "never recovers", &figures.off, collapses),
        row("no-retries", "no retries", "recovers", &figures.no_retries, recovers),
        row(
            "short-queue",
            "a queue of 35 in place of 100",
            "recovers",
            &figures.short_queue,
            recovers,
        ),
        row("breaker", "breaker alone", back, &figures.breaker, alone),
        row("retry-budget", "retry budget alone", back, &figures.retry_budget, alone),
        row("shedding", "shedding alone", back, &figures.shedding, alone),
        row("concurrency", "limit on concurrency alone", back, &figures.concurrency, alone),
        row("default", "default stack", back, &figures.default, "none, see below"),
        row(
            "healed",
            "default stack, fitted to slow requests",
            back,
            &figures.healed,
            "all seeds, before and late at least 95 %",
        ),
    ]
}
