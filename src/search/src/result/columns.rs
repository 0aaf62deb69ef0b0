//! The further columns of a campaign's tables: its constraints, parameters, phases and presets.

use std::collections::BTreeMap;

use hms_evolve::indicators::hypervolume::hypervolume;
use hms_evolve::indicators::spacing;
use hms_evolve::run::Evaluation;
use hms_evolve::scores::{Dominance, dominance};
use hms_inputs::effects::dependencies::idle;
use hms_inputs::parameters::parameters;
use hms_results::Role;

use crate::campaign::SearchCampaign;
use crate::genes::space::Changes;
use crate::stages::evolve::course::{Entry, Step};
use crate::storage::tables::Frame;

pub(super) fn of_history(frame: &mut Frame, campaign: &SearchCampaign, entries: &[Entry]) {
    let key = |entry: &Entry| {
        let text = hms_trial::render_stack(&campaign.space.apply(&entry.tried.changes));
        blake3::hash(text.as_bytes()).to_hex()[..16].to_owned()
    };
    let keys = Vec::from_iter(entries.iter().map(key));
    frame.texts("configuration", "Equal for equal configurations.", |row| Some(keys[row].clone()));
    let help = "Number of the phase in which it ran, from 0.";
    frame.counts("phase", help, |row| Some(entries[row].phase as u64));
    let against =
        |Entry { tried, .. }: &Entry| (!tried.changes.is_empty()).then_some(tried.leader as u64);
    frame.counts("against", "The best candidate so far, which it had to beat.", |row| {
        against(&entries[row])
    });
    let apart = |entry: &Entry| match (&entry.own.objectives[..], &entry.leader.objectives[..]) {
        _ if entry.own.failure.is_some() => Some(1.0),
        ([own], [leader]) if *leader != 0.0 => {
            against(entry).and(Some((own - leader) / leader.abs()))
        }
        _ => None,
    };
    let help = "By what share its loss was higher than that candidate's on its seeds; 1 if it \
        failed. Null if that is unknown, and with several objectives.";
    frame.numbers("apart", "", help, |row| apart(&entries[row]));
    let first_rows =
        BTreeMap::from_iter(keys.iter().enumerate().rev().map(|(row, key)| (key, row)));
    frame.switches("again", "Measured again in a later phase.", |row| first_rows[&keys[row]] < row);
    let failure = |row: usize| entries[row].own.failure.clone();
    frame.texts("failure", "Why it failed; null if it did not.", failure);
    let rows = entries.iter().map(|entry| (&entry.tried.changes, entry.own.clone()));
    of_candidates(frame, campaign, &Vec::from_iter(rows));
}

pub(super) fn of_finalists(
    frame: &mut Frame,
    campaign: &SearchCampaign,
    rows: &[(&Changes, Evaluation)],
    seeds: usize,
) {
    frame.counts("raced_seeds", "Validation seeds on which it ran.", |_| Some(seeds as u64));
    let help = "By how much it misses the constraints on these, together.";
    frame.numbers("raced_violation", "", help, |row| Some(rows[row].1.violation()));
    for (at, target) in campaign.goals.targets.iter().enumerate() {
        let name = format!("raced_{}", target.name);
        let value = |row: usize| Some(target.shown(*rows[row].1.objectives.get(at)?));
        frame.numbers(&name, target.unit(), "The objective on these.", value);
    }
    of_candidates(frame, campaign, rows);
}

/// The constraints, and the parameters of the whole stack; null where one does not act.
fn of_candidates(frame: &mut Frame, campaign: &SearchCampaign, rows: &[(&Changes, Evaluation)]) {
    frame.role = Some(Role::Constraint);
    for (at, constraint) in campaign.goals.constraints.iter().enumerate() {
        let help = "By how much the constraint is missed, as a share of its limit, or of what it \
            allows beyond the baseline (in the unit of the objective where that is 0); 0 or less \
            where it holds.";
        frame.numbers(&constraint.text, "", help, |row| rows[row].1.violations.get(at).copied());
    }
    frame.role = None;
    let stacks = Vec::from_iter(rows.iter().map(|row| parameters(&campaign.space.apply(row.0))));
    for tunable in campaign.genes.tunables() {
        frame.parameter(tunable.name, tunable.help, tunable.default, |row| {
            let (_, value) = stacks[row].iter().find(|(known, _)| known.name == tunable.name)?;
            idle(&stacks[row], tunable.name).is_none().then_some(*value)
        });
    }
}

pub(super) fn of_generations(frame: &mut Frame, campaign: &SearchCampaign, steps: &[Step]) {
    let width = campaign.goals.targets.len();
    let fronts = Vec::from_iter(steps.iter().map(front));
    let help = "Share of the population that meets the campaign's constraints.";
    let share = |step: &Step| feasible(step).count() as f64 / step.members.len() as f64;
    frame.numbers("feasible", "ratio", help, |row| Some(share(&steps[row])));
    let help = "Members of the population on its Pareto front.";
    frame.counts("front", help, |row| Some((fronts[row].len() / width) as u64));

    let references = Vec::from_iter(steps.iter().map(|step| reference(campaign, step)));
    let help = "Between that front and the point in the columns `reference_…`: in units of the \
        baseline's losses, or of the objectives if the campaign states that point.";
    frame.numbers("hypervolume", "", help, |row| {
        let (point, unit) = &references[row];
        Some(hypervolume(&fronts[row], point) / unit)
    });
    for (at, target) in campaign.goals.targets.iter().enumerate() {
        let value = |row: usize| Some(target.shown(references[row].0[at]));
        let help = "The reference point of the hypervolume.";
        frame.numbers(&format!("reference_{}", target.name), target.unit(), help, value);
    }

    let help = "Spacing of that front (Schott 1995).";
    frame.numbers("spacing", "", help, |row| Some(spacing(&fronts[row], width)));
    frame.texts("preset", "The best preset.", |row| Some(steps[row].preset.as_ref()?.0.clone()));
    for (at, target) in campaign.goals.targets.iter().enumerate() {
        let name = format!("preset_{}", target.name);
        let value = |row: usize| Some(target.shown(steps[row].preset.as_ref()?.1[at]));
        frame.numbers(&name, target.unit(), "Its objective on the same seeds.", value);
    }
}

/// The losses of the members that meet the constraints.
fn feasible(step: &Step) -> impl Iterator<Item = &[f64]> {
    let all = step.members.iter().map(|member| &member.evaluation);
    all.filter(|evaluation| !evaluation.objectives.is_empty() && evaluation.violation() <= 0.0)
        .map(|evaluation| &evaluation.objectives[..])
}

/// Those of them that no other dominates, row by row.
fn front(step: &Step) -> Vec<f64> {
    let leads =
        |losses: &&[f64]| feasible(step).all(|other| dominance(other, losses) != Dominance::First);
    feasible(step).filter(leads).flatten().copied().collect()
}

/// The reference point of the hypervolume, and the volume that counts as 1.
fn reference(campaign: &SearchCampaign, step: &Step) -> (Vec<f64>, f64) {
    if let Some(point) = &campaign.reference_point {
        return (point.clone(), 1.0);
    }
    // A loss of 0 has no multiples: the unit is 1 then.
    let size = |loss: &f64| if *loss == 0.0 { 1.0 } else { loss.abs() };
    let point = step.baseline.iter().map(|loss| loss + size(loss)).collect();
    (point, step.baseline.iter().map(size).product())
}
