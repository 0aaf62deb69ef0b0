//! Invalid campaigns: each is refused with the place of the mistake and a way to correct it.

use super::{Bench, CAMPAIGN};
use crate::campaign::load;

/// The message for the campaign with `from` replaced by `to`.
fn reported(from: &str, to: &str) -> String {
    assert!(CAMPAIGN.contains(from), "{from}");
    let bench = Bench::new(&CAMPAIGN.replace(from, to));
    let error = load(&bench.path("campaign.toml")).map(|_| ()).unwrap_err().to_string();
    error.replace(&bench.folder.path().display().to_string(), "")
}

#[test]
fn bad_campaigns_are_refused_with_place_and_help() {
    let genes = "genes = [\"health\", \"retry\"]";
    let objectives = "objectives = [\"cost\"]";
    let constraint = "constraints = [\"overhead_cpu <= 0.5\"]";
    let table: &[(&str, &str, &str, &[&str])] = &[
        (
            "an unknown gene",
            genes,
            "genes = [\"helth\"]",
            &["campaign.toml:4:10", "`helth`", "did you mean `health`?"],
        ),
        ("no genes", genes, "genes = []", &[":4:9", "there is nothing to search"]),
        (
            "dead genes",
            genes,
            "genes = [\"hedge.quantile\"]",
            &[":4:9", "none of these parameters matters", "switch"],
        ),
        (
            "an unknown objective",
            objectives,
            "objectives = [\"cost\", \"availabilty\"]",
            &[":5:23", "did you mean `availability`?"],
        ),
        ("no objectives", objectives, "objectives = []", &["no objective is named"]),
        ("an objective twice", objectives, "objectives = [\"cost\", \"cost\"]", &["appears twice"]),
        (
            "an unused cost",
            objectives,
            "objectives = [\"availability\"]",
            &["[cost] is given, but `cost` is not an objective"],
        ),
        (
            "a weight that is no number",
            "availability = 10",
            "availability = nan",
            &[":10:16", "the weight of `availability` is NaN"],
        ),
        (
            "a weight of nothing",
            "availability = 10",
            "availability = 0",
            &["a finite number above 0"],
        ),
        (
            "a cost of an unknown part",
            "availability = 10",
            "availabilty = 10",
            &["did you mean `availability`?"],
        ),
        (
            "no constraint",
            constraint,
            "constraints = [\"overhead_cpu\"]",
            &[":6:16", "is not a constraint"],
        ),
        (
            "an impossible constraint",
            constraint,
            "constraints = [\"availability >= 1.5\"]",
            &["can never hold", "at most 1"],
        ),
        (
            "an impossible bound",
            constraint,
            "constraints = [\"detection_p99 <= -1\"]",
            &["can never hold", "never below 0"],
        ),
        (
            "a limit that is no number",
            constraint,
            "constraints = [\"availability >= nan\"]",
            &["has no number as its limit"],
        ),
        (
            "a limit that is half the base",
            constraint,
            "constraints = [\"overhead_cpu <= base * 2\"]",
            &["has no number as its limit"],
        ),
        (
            "a target that is no number",
            "[search]",
            "[search]\ntarget = nan",
            &[":14:10", "search.target", "a finite number"],
        ),
        (
            "an unknown constraint",
            constraint,
            "constraints = [\"avail >= 0.5\"]",
            &["did you mean `availability`?"],
        ),
        (
            "an empty range",
            "[search]",
            "[ranges]\n\"health.heartbeat\" = { low = \"1s\", high = \"100ms\" }\n\n[search]",
            &[":14:22", "the range of `health.heartbeat` is empty"],
        ),
        (
            "a range of what is not searched",
            "[search]",
            "[ranges]\n\"breaker.open\" = { low = \"1s\" }\n\n[search]",
            &["`breaker.open` is not searched"],
        ),
        (
            "a range outside that of the parameter",
            "[search]",
            "[ranges]\n\"retry.attempts\" = { high = 99 }\n\n[search]",
            &["`high` of `retry.attempts` is not one of its values", "between 1 and 10"],
        ),
        (
            "a choice that there is not",
            "[search]",
            "[ranges]\n\"health.detector\" = { of = [\"guess\"] }\n\n[search]",
            &["is not a range of `health.detector`", "phi_normal"],
        ),
        (
            "a key that there is not",
            "population = 6",
            "populations = 6",
            &[":14:1", "populations", "did you mean `population`?"],
        ),
        ("a population of two", "population = 6", "population = 2", &[":14:14", "population"]),
        (
            "an algorithm that there is not",
            "population = 6",
            "algorithm = \"nsga\"\npopulation = 6",
            &["algorithm", "nsga2"],
        ),
        (
            "fewer seeds at most than at first",
            "most = 4",
            "first = 5\nmost = 4",
            &["seeds.most (4) is below seeds.first (5)"],
        ),
        (
            "a constraint that no search has",
            "presets = []",
            "unconstrained = [\"cascade\"]\npresets = []",
            &[":7:18", "no built-in constraint on `cascade` to remove", "did you mean `cascades`?"],
        ),
        (
            "multiples with one scenario",
            "presets = []",
            "relative = true\npresets = []",
            &[":7:12", "no effect with one scenario"],
        ),
        (
            "a scenario that there is not",
            "\"small.toml\"",
            "\"big.toml\"",
            &["cannot read", "big.toml"],
        ),
        (
            "a preset that there is not",
            "presets = []",
            "presets = [\"none.toml\"]",
            &["cannot read", "none.toml"],
        ),
    ];
    for (what, from, to, parts) in table {
        let reported = reported(from, to);
        for part in *parts {
            assert!(reported.contains(part), "{what}: no `{part}` in:\n{reported}");
        }
    }
}

#[test]
fn an_unknown_algorithm_is_reported_with_all_that_there_are() {
    let reported = reported("population = 6", "algorithm = \"moead\"\npopulation = 6");
    for (name, _) in crate::campaign::file::algorithms() {
        assert!(reported.contains(&format!("`{name}`")), "no `{name}` in:\n{reported}");
    }
}

#[test]
fn an_algorithm_for_several_objectives_is_refused_with_one() {
    let reported = reported("population = 6", "algorithm = \"moea-d\"\npopulation = 6");
    assert!(
        reported.contains("needs several objectives")
            && reported.contains("name another objective"),
        "{reported}"
    );
}

#[test]
fn an_algorithm_for_one_objective_is_refused_with_two() {
    let two = CAMPAIGN
        .replace("[\"cost\"]", "[\"cost\", \"goodput\"]")
        .replace("population = 6", "algorithm = \"cma-es\"\npopulation = 6");
    let bench = Bench::new(&two);
    let error = load(&bench.path("campaign.toml")).map(|_| ()).unwrap_err().to_string();
    assert!(error.contains("supports one objective only"), "{error}");
}

#[test]
fn every_search_has_constraints_of_its_own_but_for_those_that_are_taken_out_or_written() {
    let constraints = |from: &str, to: &str| -> Vec<String> {
        let campaign = Bench::new(&CAMPAIGN.replace(from, to)).campaign();
        campaign.goals.constraints.into_iter().map(|constraint| constraint.text).collect()
    };
    let standing = [
        "state_lost <= base",
        "started_twice <= base",
        "cascades <= base",
        "degraded <= base + 0.001",
        "client_loss <= base",
    ];
    assert_eq!(constraints("", ""), [&["overhead_cpu <= 0.5"][..], &standing].concat());
    assert_eq!(
        constraints(
            "presets = []",
            "presets = []\nunconstrained = [\"cascades\", \"client_loss\"]"
        )[1..],
        [standing[0], standing[1], standing[3]]
    );
    let own = constraints("overhead_cpu <= 0.5", "state_lost <= 3");
    assert_eq!(own, [&["state_lost <= 3"][..], &standing[1..]].concat());
    // By default, the clients' loss is the objective.
    let bare = CAMPAIGN
        .replace("objectives = [\"cost\"]\n", "")
        .replace("[cost]\navailability = 10\ndetection_p99 = 1\n", "");
    let goals = Bench::new(&bare).campaign().goals;
    assert_eq!((goals.targets[0].name.as_str(), goals.constraints.len()), ("client_loss", 5));
}
