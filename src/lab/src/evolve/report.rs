//! The result of a search as JSON. A campaign has keys of its own.

use hms_search::analysis::{Analysis, Baseline, OtherScenario, ScenarioResult, UNCONFIRMED_FROM};
use hms_search::summary::Advice;
use hms_search::{Change, Contender, SearchEnd, SearchResult, Study};
use serde_json::{Map, Value, json};

pub(super) fn to_json(result: &SearchResult) -> Value {
    let Some(study) = &result.study else { return result.to_json() };
    let mut object = match &study.campaign {
        Some(name) => of_campaign(name, result, study),
        None => result.to_json(),
    };
    object["baselines"] = study.references().iter().map(|found| baseline(study, found)).collect();
    object["finalists"] = json!(study.analysis.as_ref().map(finalists));
    let elsewhere = study.other_scenarios.iter();
    object["elsewhere"] = elsewhere.map(|condition| other_condition(study, condition)).collect();
    object
}

fn of_campaign(name: &str, result: &SearchResult, study: &Study) -> Value {
    let targets = &study.goals.targets;
    let chosen = |(place, contender): (usize, &Contender)| {
        let objectives: Map<String, Value> = (targets.iter().zip(&contender.evaluation.objectives))
            .map(|(target, loss)| {
                let value = json!({ "unit": target.unit(), "value": target.shown(*loss) });
                (target.name.clone(), value)
            })
            .collect();
        let mut against = Vec::new();
        for rival in &study.contenders[study.choices().len()..] {
            against.extend(targets.iter().zip(&rival.challenges[place]).map(|(target, found)| {
                json!({
                    "baseline": rival.name,
                    "objective": target.name,
                    "improvement": found.improvement.map(|gain| gain.estimate),
                    "low": found.improvement.map(|gain| gain.low),
                    "high": found.improvement.map(|gain| gain.high),
                    "finding": found.finding(),
                    "p": found.p,
                    "p_corrected": found.p_corrected,
                    "pairs": found.pairs,
                })
            }));
        }
        let file = result.folder.join(hms_search::BEST).join(format!("{}.toml", contender.name));
        json!({
            "name": contender.name,
            "file": file.display().to_string(),
            "violation": contender.evaluation.violation(),
            "objectives": objectives,
            "against": against,
        })
    };
    let ended = match result.effort.ended {
        SearchEnd::Time => Value::Null,
        SearchEnd::Converged => json!("plateau"),
        end @ (SearchEnd::Trials | SearchEnd::Generations | SearchEnd::Target) => json!(end),
    };
    json!({
        "campaign": name,
        "hash": study.hash,
        "ended": ended,
        "generations": result.effort.generations,
        "evaluations": result.effort.candidates,
        "trials": study.trials,
        "trials_saved": study.trials_saved,
        "trials_without_racing": study.trials_without_racing,
        "trials_known": study.trials_known,
        "chosen": study.choices().iter().enumerate().map(chosen).collect::<Value>(),
        "baseline": study.baseline().name,
        "headlines": result.headlines(),
        "warnings": result.warnings(),
        "recommended": recommended(result, study),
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
    let found = Advice::of(result, study);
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

fn baseline(study: &Study, reference: &Baseline) -> Value {
    let against: Vec<Value> = study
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

fn other_condition(study: &Study, condition: &OtherScenario) -> Value {
    let others = condition.others.iter().map(|result| {
        let mut object = figures(result);
        object["fails"] = json!(condition.warning(&result.name, study.baseline_phrase()));
        object
    });
    json!({
        "world": condition.name,
        "seeds": condition.seeds,
        "baseline": figures(&condition.baseline),
        "others": others.collect::<Vec<_>>(),
    })
}

fn figures(result: &ScenarioResult) -> Value {
    json!({ "name": result.name, "client_loss": result.lost, "state_lost": result.state_lost })
}
