//! The result of a campaign's search as JSON.

use hms_search::analysis::{Analysis, Baseline, OtherScenario, ScenarioResult, UNCONFIRMED_FROM};
use hms_search::summary::Advice;
use hms_search::{Change, SearchEnd, SearchResult};
use hms_search::{SearchCampaign, Study};
use serde_json::{Map, Value, json};

pub(super) fn to_json(result: &SearchResult, study: &Study) -> Value {
    let plan = &study.campaign;
    let verdict = &study.verdict;
    let chosen = |place: usize| {
        let contender = &verdict.contenders[place];
        let objectives: Map<String, Value> = plan
            .goals
            .targets
            .iter()
            .zip(&contender.evaluation.objectives)
            .map(|(target, loss)| {
                (
                    target.name.clone(),
                    json!({ "unit": target.unit(), "value": target.shown(*loss) }),
                )
            })
            .collect();
        let against: Vec<Value> = verdict
            .comparisons
            .iter()
            .filter(|comparison| comparison.chosen == place)
            .map(|comparison| {
                json!({
                    "baseline": verdict.contenders[comparison.baseline].name,
                    "objective": plan.goals.targets[comparison.target].name,
                    "improvement": comparison.improvement.map(|found| found.estimate),
                    "low": comparison.improvement.map(|found| found.low),
                    "high": comparison.improvement.map(|found| found.high),
                    "finding": comparison.finding(),
                    "p": comparison.p,
                    "p_corrected": comparison.p_corrected,
                    "pairs": comparison.pairs,
                })
            })
            .collect();
        let file = result.folder.join(hms_search::BEST).join(format!("{}.toml", contender.name));
        json!({
            "name": contender.name,
            "file": file.display().to_string(),
            "violation": contender.evaluation.violation(),
            "objectives": objectives,
            "against": against,
        })
    };
    let baselines: Value =
        study.references().iter().map(|reference| baseline(plan, reference)).collect();
    let elsewhere: Value =
        study.other_scenarios.iter().map(|condition| other_condition(plan, condition)).collect();
    let ended = match result.effort.ended {
        SearchEnd::Time => Value::Null,
        SearchEnd::Converged => json!("plateau"),
        end @ (SearchEnd::Trials | SearchEnd::Generations | SearchEnd::Target) => json!(end),
    };
    json!({
        "campaign": plan.name,
        "hash": study.hash,
        "ended": ended,
        "generations": result.effort.generations,
        "evaluations": result.effort.candidates,
        "trials": study.trials,
        "trials_saved": study.trials_saved,
        "trials_without_racing": study.trials_without_racing,
        "trials_known": study.trials_known,
        "chosen": (0..verdict.chosen).map(chosen).collect::<Value>(),
        "baseline": verdict.baseline().name,
        "headlines": result.headlines(),
        "warnings": result.warnings(),
        "recommended": recommended(result, study),
        "baselines": baselines,
        "finalists": study.analysis.as_ref().map(finalists),
        "elsewhere": elsewhere,
        "answer": result.to_json(),
    })
}

fn finalists(Analysis { confirmation, .. }: &Analysis) -> Value {
    json!({
        "measured": confirmation.finalists,
        "fallen": confirmation.unconfirmed,
        "fallen_share": confirmation.share(),
        "fallen_from": UNCONFIRMED_FROM,
    })
}

fn recommended(result: &SearchResult, study: &Study) -> Value {
    let found = Advice::of(result);
    let changes = if result.is_confirmed() { &result.changes[..] } else { &[] };
    let changes = Vec::from_iter(changes.iter().map(Change::parameter));
    let file =
        result.folder.join(hms_search::BEST).join(format!("{}.toml", hms_search::RECOMMENDED));
    json!({
        "name": found.name,
        "file": file.display().to_string(),
        "reason": found.reason,
        "warnings": found.warnings,
        "evolution_earned_its_cost": study.has_earned_its_cost(),
        "changes": changes,
    })
}

fn baseline(plan: &SearchCampaign, reference: &Baseline) -> Value {
    let against: Vec<Value> = plan
        .goals
        .targets
        .iter()
        .zip(&reference.improvements)
        .map(|(target, found)| {
            json!({
                "objective": target.name,
                "improvement": found.map(|found| found.estimate),
                "low": found.map(|found| found.low),
                "high": found.map(|found| found.high),
            })
        })
        .collect();
    json!({ "name": reference.name, "trials": reference.trials, "winner_against_it": against })
}

fn other_condition(plan: &SearchCampaign, condition: &OtherScenario) -> Value {
    let others = condition.others.iter().map(|result| {
        let mut object = figures(result);
        object["fails"] = json!(condition.warning(&result.name, plan.baseline_phrase()));
        object
    });
    // `default` is the earlier name of `baseline`.
    let baseline = figures(&condition.baseline);
    json!({
        "world": condition.name,
        "seeds": condition.seeds,
        "baseline": baseline,
        "default": baseline,
        "others": others.collect::<Vec<_>>(),
    })
}

fn figures(result: &ScenarioResult) -> Value {
    json!({ "name": result.name, "client_loss": result.lost, "state_lost": result.state_lost })
}
