//! The scenario `boutique` against the real Online Boutique, without faults and with delays on six
//! services.
//!
//! The real figures are computed from the spans of Yu et al., "Nezha", FSE 2023
//! (github.com/IntelligentDDS/Nezha, commit d8140101, MIT licence, 2022-08-23): three minutes
//! without faults taken together, and one minute of each fault. The scenario is fitted to the
//! minutes without faults. Of a fault it is given only the size of the delay: by how much the
//! median gap between the caller's span and the callee's span grew.

use super::services::off;

const BOUTIQUE: &str = include_str!("../../../../experiments/scenarios/boutique.toml");

/// Latency of pages at p50, p95 and p99 in ms, and pages per second.
type Figures = [f64; 4];

const CALM: Figures = [110.0, 631.0, 1128.0, 8.35];
/// Service, delay in ms, and the real figures.
const DELAYS: [(&str, u32, Figures); 6] = [
    ("catalog", 98, [765.0, 1233.0, 1613.0, 7.29]),
    ("currency", 545, [1246.0, 5733.0, 6118.0, 5.05]),
    ("cart", 214, [310.0, 770.0, 1110.0, 8.13]),
    ("recommendation", 475, [567.0, 1013.0, 1244.0, 7.70]),
    ("ad", 502, [570.0, 1002.0, 1568.0, 7.60]),
    ("shipping", 487, [148.0, 1049.0, 1271.0, 8.26]),
];
const SEEDS: std::ops::RangeInclusive<u64> = 101..=110;

/// The figures of the scenario with one replica a service and this fault in place of its own, over
/// all requests of all seeds.
fn simulated(fault: &str) -> Figures {
    let (without_faults, _) = BOUTIQUE.split_once("[[fault]]").expect("the faults stand last");
    let text = without_faults.replace("replicas = 3", "replicas = 1") + fault;
    let outcomes: Vec<_> = SEEDS.map(|seed| super::run(&text, off(), seed)).collect();
    let mut latency = outcomes[0].recorder.loads[0].ended.clone();
    for outcome in &outcomes[1..] {
        latency.add(&outcome.recorder.loads[0].ended).expect("the histograms have the same range");
    }
    let goodput = outcomes
        .iter()
        .map(|outcome| outcome.objective("goodput").expect("there is a load"))
        .sum::<f64>()
        / outcomes.len() as f64;
    let millis = |quantile| latency.value_at_quantile(quantile) as f64 / 1e6;
    [millis(0.5), millis(0.95), millis(0.99), goodput]
}

/// Prints a row of the table, and returns the relative errors.
fn compare(period: &str, real: Figures, model: Figures) -> Figures {
    let cells =
        |[p50, p95, p99, rate]: Figures| format!("{p50:.0} / {p95:.0} / {p99:.0} | {rate:.2}");
    println!("| {period} | {} | {} |", cells(real), cells(model));
    std::array::from_fn(|column| (model[column] / real[column] - 1.0).abs())
}

#[test]
fn boutique_predicts_latency_and_throughput_of_the_real_shop() {
    println!(
        "| period | real p50 / p95 / p99, ms | pages/s | simulated | pages/s |\n\
         |---|---|---|---|---|"
    );
    let calm = compare("no fault", CALM, simulated(""));
    let errors = DELAYS.map(|(service, delay, real)| {
        let fault = format!(
            "[[fault]]\nkind = 'delay'\nat = '5s'\ndelay = '{delay}ms'\n\
            target.service = '{service}'\n"
        );
        compare(&format!("{service} +{delay} ms"), real, simulated(&fault))
    });
    let mean: Figures = std::array::from_fn(|column| {
        errors.iter().map(|row| row[column]).sum::<f64>() / errors.len() as f64
    });
    println!("errors without faults {calm:.3?}; mean errors over the faults {mean:.3?}");
    assert!(calm[0] <= 0.2 && calm[1] <= 0.2, "{calm:?}");
    assert!(mean[0] <= 0.14 && mean[1] <= 0.10 && mean[2] <= 0.10, "{mean:?}");
    assert!(errors.iter().chain([&calm]).all(|row| row[3] <= 0.2), "{errors:?}");
}
