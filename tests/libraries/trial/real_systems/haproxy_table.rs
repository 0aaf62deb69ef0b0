//! The stack `haproxy` against HAProxy 2.6.12 (Debian's build, measured on loopback): six
//! configurations under five faults.
//!
//! `cargo test --workspace --test libraries haproxy_table --
//! --nocapture` prints the table that `docs/validation.md` summarizes.
//!
//! Four backends of two workers each got 25 requests/s for 40 s. From 10 s on, one was killed,
//! frozen, failed every request or was ten times slower for 15 s; the surge was three times the
//! load for 10 s, in a run with 55 s of load. The scenario assumes that health checks do not wait for
//! a worker, and that a failing backend responds after its usual time.

use super::{attempts, error_rate, experiments, run, stack};

/// Failed requests in percent, p99 of the successful ones in milliseconds, and attempts per
/// request.
type Cell = [f64; 3];

const FIGURES: [&str; 3] = ["failed", "p99", "attempts"];

const ONE_BACKEND: &str = "for = \"15s\"\ntarget = { service = \"backend\", replica = 0 }";

/// Name, keys, and duration with target. Each begins at 10 s.
const FAULTS: [(&str, &str, &str); 5] = [
    ("killed", "kind = \"replica_down\"", ONE_BACKEND),
    ("frozen", "kind = \"hang\"", ONE_BACKEND),
    ("errors", "kind = \"gray\"\nerrors = 1.0", ONE_BACKEND),
    ("slower", "kind = \"regression\"\nfactor = 10", ONE_BACKEND),
    ("surge", "kind = \"surge\"\nfactor = 3", "for = \"10s\"\ntarget = { load = \"clients\" }"),
];

/// The measurements, one to three runs each, in the order of [`FAULTS`].
const REAL: [(&str, [Cell; 5]); 6] = [
    (
        "no-retries",
        [
            [11.1, 424.0, 1.00],
            [17.8, 457.0, 1.00],
            [10.4, 418.0, 1.00],
            [17.9, 674.0, 1.00],
            [49.7, 904.0, 1.00],
        ],
    ),
    (
        "retries",
        [
            [0.0, 488.0, 1.15],
            [0.0, 1348.0, 1.19],
            [0.0, 574.0, 1.12],
            [0.0, 1332.0, 1.22],
            [83.6, 1853.0, 2.67],
        ],
    ),
    (
        "leastconn",
        [
            [0.0, 423.0, 1.40],
            [0.0, 1226.0, 1.05],
            [0.0, 530.0, 1.13],
            [0.0, 1252.0, 1.05],
            [86.7, 959.0, 2.73],
        ],
    ),
    (
        "checks",
        [
            [0.0, 456.0, 1.01],
            [0.0, 1198.0, 1.03],
            [0.0, 514.0, 1.11],
            [0.0, 1335.0, 1.20],
            [84.5, 1446.0, 2.69],
        ],
    ),
    (
        "ejection",
        [
            [0.0, 472.0, 1.01],
            [0.0, 1192.0, 1.03],
            [0.0, 510.0, 1.10],
            [0.0, 1334.0, 1.21],
            [38.5, 1080.0, 1.25],
        ],
    ),
    (
        "queue",
        [
            [5.0, 392.0, 1.15],
            [0.0, 1264.0, 1.04],
            [0.4, 587.0, 1.13],
            [0.1, 1252.0, 1.03],
            [12.6, 1296.0, 1.00],
        ],
    ),
];

/// The figures that are outside their tolerance. `docs/validation.md` counts them.
const MISSED: &[&str] = &["retries, surge: p99", "ejection, surge: p99"];

const SEEDS: std::ops::RangeInclusive<u64> = 101..=110;

/// The figures of each seed.
fn simulate(scenario: &str, configuration: &str) -> Vec<Cell> {
    let stack = stack(&format!("{configuration}.toml"), "");
    let figures = |seed| {
        let outcome = run(scenario, stack.clone(), seed);
        let p99 = outcome.objective("latency_p99").expect("some requests succeed");
        [100.0 * error_rate(&outcome), 1000.0 * p99, attempts(&outcome)]
    };
    SEEDS.map(figures).collect()
}

/// Failed requests may be off by 3 points or 15 %, p99 by 25 %, and attempts by 0.08.
fn tolerances(real: Cell) -> Cell {
    [(0.15 * real[0]).max(3.0), 0.25 * real[1], 0.08]
}

#[test]
fn the_simulated_figures_are_those_of_haproxy_except_the_listed_ones() {
    let file = std::fs::read_to_string(experiments().join("scenarios/studies/backends.toml"))
        .expect("it is committed");
    let (calm, _) = file.split_once("[[fault]]").expect("it has a fault");
    let longer = calm.replace("\"44s\"", "\"59s\"").replace("\"40s\"", "\"55s\"");
    let mut missed = Vec::new();
    println!(
        "| configuration | {} |\n|---|---|---|---|---|---|",
        FAULTS.map(|(name, ..)| name).join(" | ")
    );
    for (configuration, row) in REAL {
        let mut cells = Vec::new();
        for ((fault, keys, target), real) in FAULTS.into_iter().zip(row) {
            let system = if fault == "surge" { &longer } else { calm };
            let runs = simulate(
                &format!("{system}[[fault]]\n{keys}\nat = \"10s\"\n{target}"),
                configuration,
            );
            let mut lines = Vec::new();
            for (figure, (decimals, unit)) in
                [(1, " %"), (0, " ms"), (2, "")].into_iter().enumerate()
            {
                let mut values: Vec<f64> = runs.iter().map(|run| run[figure]).collect();
                values.sort_by(f64::total_cmp);
                let mean = values.iter().sum::<f64>() / values.len() as f64;
                let line = format!("{mean:.decimals$} / {:.decimals$}{unit}", real[figure]);
                if (mean - real[figure]).abs() <= tolerances(real)[figure] {
                    lines.push(line);
                } else {
                    lines.push(format!(
                        "**{line}** ({:.decimals$} to {:.decimals$})",
                        values[0],
                        values[values.len() - 1]
                    ));
                    missed.push(format!("{configuration}, {fault}: {}", FIGURES[figure]));
                }
            }
            cells.push(lines.join("<br>"));
        }
        println!("| `{configuration}` | {} |", cells.join(" | "));
    }
    assert_eq!(missed, MISSED);
}
