//! What a reviewer asks of a change: why it helps, what it would have done to the traced requests,
//! and how many attempts it allows.

use hms_inputs::parameters::number;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_settings::Cost;
use hms_stack::Value;
use hms_study::outcomes::Stopped;
use hms_study::units::{percent, time_text};

use crate::genes::attempts::{adds_attempts, most_attempts};
use crate::genes::space::{CALLEES_NAMED, Changes, Gene, Space};
use crate::genes::traced;
use crate::plan::change::DOUBT;
use crate::plan::conditions::Condition;
use crate::rating::trials::{BASELINE, Trials};
use crate::stages::answer::family::{ByFault, by_fault};

/// The sentences for one change of the winner, which has run the validation and held-out `seeds`.
pub(crate) fn of_change(
    trials: &mut Trials<'_>,
    space: &Space,
    (winner, at): (&Changes, usize),
    seeds: [&[Seed]; 2],
) -> Result<Vec<String>, Stopped> {
    let gene = &space.genes[at];
    let value = gene.values[winner[&at]];
    let services = Vec::from_iter(gene.only_callees().into_iter().chain(gene.group()));
    let names_scope = trials.plan.method.names_scope;
    let sentences = [
        (names_scope && gene.policy.is_none() && services.len() > CALLEES_NAMED)
            .then(|| format!("For {}.", services.join(", "))),
        benefit(trials, space, (winner, at), seeds)?,
        cut_calls(space, gene, value),
        headroom(space, gene, value),
        (names_scope && adds_attempts(gene.setting)).then(|| attempts(space, winner)).flatten(),
        end_of_range(gene, value).filter(|_| !gene.adds_second_replicas()),
        unseen_cost(gene, value),
    ];
    Ok(sentences.into_iter().flatten().collect())
}

/// The kind of episode that suffers most without the change. The validation seeds pick it and the
/// held-out ones measure it, since the best of several kinds looks too good.
fn benefit(
    trials: &mut Trials<'_>,
    space: &Space,
    (winner, at): (&Changes, usize),
    [validation, held_out]: [&[Seed]; 2],
) -> Result<Option<String>, Stopped> {
    let rest = space.without(winner, at);
    for kind in helped(trials, [&rest, winner], validation)? {
        let seeds = seeds_of(space, &kind, held_out);
        let size = trials.plan.size.with_all_services();
        if let Some(measured) =
            trials.at(size, |trials| helped(trials, [&rest, winner], &seeds))?.pop()
        {
            let [without, with] = [measured.baseline, measured.optimized].map(percent);
            let others = if winner.len() > 1 { "with only the other changes" } else { "today" };
            return Ok(Some(format!(
                "Helps most when {}: {with} errors, {without} {others}.",
                measured.fault
            )));
        }
    }
    Ok(space.scenario.episodes.is_some().then(|| DOUBT.to_owned()))
}

/// The kinds of episode in which the winner has visibly fewer errors than the rest of its changes,
/// the greatest gain first.
fn helped(
    trials: &mut Trials<'_>,
    [rest, winner]: [&Changes; 2],
    seeds: &[Seed],
) -> Result<Vec<ByFault>, Stopped> {
    let fall = |kind: &ByFault| (kind.baseline - kind.optimized) * kind.cases as f64;
    let batch = (Condition::Scenario, seeds);
    trials.run(&[rest, winner].map(Clone::clone), &[batch])?;
    let [without, with] =
        [rest, winner].map(|side| trials.figures(side, batch).unwrap_or_default());
    let mut kinds = by_fault(&trials.plan.space.scenario, seeds, [&without, &with]);
    kinds.retain(|kind| fall(kind) > 0.0 && percent(kind.baseline) != percent(kind.optimized));
    kinds.shared_sort_by(|first, second| fall(second).total_cmp(&fall(first)));
    Ok(kinds)
}

fn seeds_of(space: &Space, kind: &ByFault, seeds: &[Seed]) -> Vec<Seed> {
    let is_of_kind = |seed: &Seed| {
        space.scenario.episode(*seed).is_some_and(|episode| episode.kind.clause() == kind.fault)
    };
    seeds.iter().copied().filter(is_of_kind).collect()
}

/// Says so if the search could not go further, so that the best value may lie beyond.
fn end_of_range(gene: &Gene, value: Value) -> Option<String> {
    let chosen = number(value).filter(|_| !matches!(value, Value::Switch(_)))?;
    let range = || gene.values.iter().copied().chain(gene.baseline).filter_map(number);
    let end = match (range().any(|other| other < chosen), range().any(|other| other > chosen)) {
        (true, true) => return None,
        (false, true) => "lowest",
        (true, false) => "highest",
        (false, false) => "only",
    };
    Some(format!("This is the {end} value that the search offers."))
}

/// Says so if the search has taken a change for free, so that the user has to judge its cost.
fn unseen_cost(gene: &Gene, value: Value) -> Option<String> {
    match gene.setting.costs_towards(gene.baseline, value)[..] {
        [Cost::Nothing(why)] => Some(format!("The simulation shows no cost of this change. {why}")),
        _ => None,
    }
}

fn cut_calls(space: &Space, gene: &Gene, value: Value) -> Option<String> {
    let limit = traced::time_limit(gene.setting, value)?.as_secs_f64();
    let all = || space.operations_of(gene).filter_map(|operation| operation.traced.as_ref());
    let slowest = all().flat_map(|traced| &traced.slowest).max()?;
    Some(format!(
        "Would have cut {} of {} traced calls; the slowest took {}.",
        space
            .operations_of(gene)
            .map(|operation| traced::slower_than(operation, limit))
            .sum::<u64>(),
        all().map(|traced| traced.requests).sum::<u64>(),
        time_text(slowest.as_secs_f64()),
    ))
}

/// The headroom of a limit at the service where it is least.
fn headroom(space: &Space, gene: &Gene, value: Value) -> Option<String> {
    let services = gene.services.iter().map(|at| &space.scenario.services[*at]);
    let limits = services.filter_map(|service| {
        let (limit, peak) = traced::limit_and_peak(gene.setting, value, service)?;
        Some((limit / peak, peak, &service.name))
    });
    let (times, peak, name) = limits.min_by(|(first, ..), (second, ..)| first.total_cmp(second))?;
    Some(format!("Admits {times:.1} times the traced peak of {peak} requests at once at {name}."))
}

/// The call that the winner can repeat most often.
fn attempts(space: &Space, winner: &Changes) -> Option<String> {
    let [before, after] =
        [BASELINE, winner].map(|side| most_attempts(&space.scenario, &space.apply(side)));
    let (target, most) = after.into_iter().max_by_key(|(_, most)| *most)?;
    Some(format!(
        "With all changes, at most {most} attempts of one call reach {} (today {}).",
        space.scenario.services[target.0].name, before[&target],
    ))
}
