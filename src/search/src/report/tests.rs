//! The complete report of a search in a scenario with known results.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::parameters::with_values;
use hms_machine::{Duration, Seed};
use hms_stack::{Configuration, Value};

use super::adaptation::generations_table;
use super::{ABLATION, sections, write};
use crate::analysis::contenders::{Comparison, Contender, HeldOutVerdict, pairs};
use crate::analysis::testbed::{TestBed, fixture};
use crate::analysis::{
    Adaptation, Analysis, Baseline, Confirmation, FaultKindResult, ablation, evidence, mutants,
    random_streams, robustness, sensitivity,
};
use crate::campaign::SearchCampaign;
use crate::search::verdict::improvement;
use crate::study::Study;
use crate::tests::{Bench, CAMPAIGN};

fn campaign() -> SearchCampaign {
    let (genes, goals) = fixture::genes_and_goals();
    SearchCampaign { genes, goals, ..Bench::new(CAMPAIGN).campaign() }
}

/// Heartbeats at half the pace of the default, and fewer retries.
const CHANGES: [(&str, Value); 2] = [
    ("health.heartbeat", Value::Duration(Duration::from_millis(50))),
    ("retry.attempts", Value::Integer(2)),
];

fn winner() -> Configuration {
    with_values(&Configuration::default(), &CHANGES)
}

fn verdict(campaign: &SearchCampaign) -> HeldOutVerdict {
    let seeds = fixture::seeds();
    let named = [("knee", winner()), ("default", Configuration::default())];
    let contenders: Vec<Contender> = named
        .into_iter()
        .map(|(name, configuration)| {
            let cells =
                fixture::measure(std::slice::from_ref(&configuration), &seeds).unwrap().remove(0);
            let evaluation = campaign.goals.evaluate(&cells);
            Contender { name: name.to_owned(), configuration, cells, evaluation }
        })
        .collect();
    let pairs = pairs(&campaign.goals, &contenders[1].cells, &contenders[0].cells, 0);
    let found = improvement(campaign.goals.targets[0].aggregate, &pairs, &mut Rng::new(Seed(1), 0));
    let comparison = Comparison {
        chosen: 0,
        baseline: 1,
        target: 0,
        improvement: found,
        p: 1e-4,
        p_corrected: 1e-4,
        pairs: pairs.len(),
    };
    HeldOutVerdict { seeds, contenders, chosen: 1, first_preset: 2, comparisons: vec![comparison] }
}

fn study(campaign: &SearchCampaign) -> Study {
    let verdict = verdict(campaign);
    let mut rng = Rng::new(Seed(3), 0);
    let individuals = Vec::from_iter((0..120).map(|_| fixture::NAMES.map(|_| rng.uniform())));
    let seeds = fixture::seeds();
    let genome = campaign.genes.encode(&winner());
    let testbed = TestBed {
        genes: &campaign.genes,
        goals: &campaign.goals,
        measure: &fixture::measure,
        seeds: &seeds,
    };
    let rows: Vec<Vec<Option<f64>>> =
        individuals.iter().map(|one| one.iter().copied().map(Some).collect()).collect();
    let losses: Vec<f64> = individuals
        .iter()
        .map(|one| fixture::detection(&campaign.genes.decode(one), Seed(1)))
        .collect();
    let base_and_mutants = mutants::mutants(campaign, mutants::MUTANTS);
    let mutants = mutants::analyse(&testbed, &base_and_mutants).unwrap();
    let redraw = &random_streams::tests::redraw;
    let baselines = vec![Baseline {
        name: "random search",
        trials: 240,
        configuration: Some(Configuration::default()),
        losses: vec![0.4],
        improvements: vec![verdict.comparisons[0].improvement],
    }];
    let analysis = Analysis {
        scenarios: Vec::new(),
        fault_kinds: vec![FaultKindResult {
            fault: "gray".to_owned(),
            seeds: 7,
            improvements: vec![None],
        }],
        evidence: vec![evidence::evidence(
            &campaign.goals,
            (&verdict.contenders[1], &verdict.contenders[0]),
            0,
            &verdict.seeds,
            &mut Rng::new(Seed(1), 0),
        )],
        random_streams: random_streams::analyse(
            &testbed,
            redraw,
            &base_and_mutants[0],
            &mutants,
            random_streams::TRIALS_MAX,
        )
        .unwrap(),
        mutants,
        path: ablation::ablate(&testbed, &fixture::path(&CHANGES), Seed(1)).unwrap(),
        robustness: robustness::perturb(&testbed, &genome, &winner(), (100, &[]), Seed(1)).unwrap(),
        sensitivity: vec![sensitivity::read(&rows, &losses, Seed(1))],
        baselines,
        confirmation: Confirmation { finalists: 8, unconfirmed: 2, seeds: (10, 20) },
        adaptation: Vec::new(),
    };
    Study {
        campaign: campaign.clone().into(),
        hash: String::new(),
        trials: 240,
        trials_saved: 0,
        trials_without_racing: 240,
        trials_known: 0,
        verdict,
        other_scenarios: Vec::new(),
        analysis: Some(analysis),
    }
}

#[test]
fn the_verdict_comes_first_and_everything_behind_it_follows() {
    let campaign = campaign();
    let text = sections(&study(&campaign));
    let places: Vec<Option<usize>> = [
        "## Verdict on 20 held-out seeds",
        "Statistical power: 100 %",
        "| gray | 7 | – |",
        "Common random numbers: with a change of one gene, the variance of the difference to the \
         default in `detection_p99` is 0.",
        "with the default on up to 10 of these seeds. 2 of them change its loss at all, and 1 by \
         more than 5 % on this scale: `network/link` (",
        "2 of 8 finalists (25 %) exceed their loss in the search by 30 % or more",
        "## Ablation: what each change gained",
        "| `health.heartbeat` | 100ms | 50ms | +49.",
        "| `retry.attempts` | 10 | 2 | +1.",
        "## Robustness",
        "| `health.heartbeat` | 9",
        "## Is evolution worth its cost?\n\n**Yes**",
        "## What was searched",
    ]
    .iter()
    .map(|part| text.find(part))
    .collect();
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "{places:?}\n{text}");
}

#[test]
fn the_pictures_of_a_report_lie_beside_it() {
    let (campaign, folder) = (campaign(), tempfile::tempdir().unwrap());
    write(folder.path(), &study(&campaign)).unwrap();
    let text = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    assert!(text(ABLATION).contains("health.heartbeat = 50ms"));
}

#[test]
fn the_best_of_every_generation_stands_under_its_conditions_and_gaps_differ_from_ends() {
    let adaptation = |begin, generations, bests: &[(u64, f64)]| Adaptation {
        begin,
        before: None,
        bests: bests.to_vec(),
        generations,
        fresh: None,
        seeds: 4,
    };
    let conditions = [adaptation(0, 2, &[(1, 9.0)]), adaptation(2, 3, &[(2, 7.0), (3, 5.0)])];
    let mut text = String::new();
    generations_table(&mut text, &conditions, |loss| {
        loss.map_or_else(|| "none".to_owned(), |loss| loss.to_string())
    });
    let table = "| generations since the change | from 0 | from 2 |\n|---|---|---|\n| 1 | 9 | \
        none |\n| 2 | none | 7 |\n| 3 |  | 5 |\n";
    assert!(text.contains(table), "{text}");
}

#[test]
fn an_interval_alone_shows_nothing_and_a_significant_loss_is_called_worse() {
    let mut comparison = verdict(&campaign()).comparisons.remove(0);
    assert_eq!(comparison.finding().name(), "better");
    comparison.improvement = Some(Interval { estimate: -0.63, low: -0.8, high: -0.4 });
    assert_eq!(comparison.finding().name(), "worse");
    comparison.p_corrected = 0.06;
    assert_eq!(comparison.finding().name(), "inconclusive");
}
