//! The analysis of a search whose answer is known: half as many heartbeats are half as many messages.

use super::{Bench, CAMPAIGN};
use crate::{Baselines, REPORT};

#[test]
fn the_gain_goes_to_the_parameter_that_causes_it_and_the_report_has_every_part() {
    let campaign = CAMPAIGN
        .replace(r#"["health", "retry"]"#, r#"["health.heartbeat", "retry.attempts"]"#)
        .replace(r#"["cost"]"#, r#"["stack_messages"]"#)
        .replace("[cost]\navailability = 10\ndetection_p99 = 1", "")
        .replace("held_out = 4", "held_out = 12");
    let bench = Bench::new(&campaign);
    let small = std::fs::read_to_string(bench.path("small.toml")).unwrap();
    let swarm = "\n[swarm]\nkinds = ['pause', 'loss']\ngap = '6s'\nfrom = '2s'\nuntil = '14s'\n";
    std::fs::write(bench.path("small.toml"), small + swarm).unwrap();
    let result = bench.analyze(Baselines::Plain);
    let analysis = result.study.unwrap().analysis.unwrap();

    assert_eq!(analysis.path[0].change.name, "health.heartbeat");
    let sum: f64 = analysis.path.iter().map(|step| step.gains[0].unwrap().estimate).sum();
    let whole = result.confirmation.outcomes[0].improvement.unwrap().estimate;
    assert!(whole > 0.05 && (sum - whole).abs() < 1e-9, "{sum} {whole}");
    let (worst, lost) = &analysis.robustness.single[0];
    assert!(worst.name == "health.heartbeat" && lost[0].unwrap().low > 0.0, "{worst:?} {lost:?}");
    assert!(
        analysis.parts.iter().all(|part| part.seeds < 12 && part.gains[0].unwrap().estimate > 0.0)
    );

    let report = std::fs::read_to_string(bench.path("out").join(REPORT)).unwrap();
    let parts = [
        "## Verdict on 12",
        "| fault: ",
        "## Ablation",
        "## Robustness",
        "## Is evolution",
        "## What was",
    ];
    let places = parts.map(|part| report.find(part));
    assert!(places[0].is_some() && places.is_sorted(), "{places:?}\n{report}");
    let chart = std::fs::read_to_string(bench.path("out/ablation.svg")).unwrap();
    assert!(chart.contains("health.heartbeat = "));
}
