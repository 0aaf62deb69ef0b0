//! The further columns of a campaign's tables: its constraints, parameters, phases and presets.

use std::collections::BTreeSet;

use hms_evolve::genome::ChangeLists;
use hms_evolve::indicators::hypervolume::hypervolume;
use hms_evolve::indicators::{diversity, spacing};
use hms_evolve::run::Evaluation;
use hms_evolve::scores::{Dominance, dominance};
use hms_inputs::effects::dependencies::idle;
use hms_inputs::parameters::parameters;
use hms_results::Role;

use crate::campaign::SearchCampaign;
use crate::genes::space::Changes;
use crate::search::generations::course::{Course, Entry, Step};
use crate::search::variation::CHANGES_MAX;
use crate::storage::tables::{Columns, as_role, counts, numbers, switches, texts};
use crate::tuning::tables::parameter_column;

pub(in crate::tuning) fn of_history(campaign: &SearchCampaign, course: &Course) -> Columns {
    let all = || course.candidates.iter();
    let key = |one: &Entry| {
        let text = hms_trial::render_stack(&campaign.space.apply(&one.tried.changes));
        blake3::hash(text.as_bytes()).to_hex()[..16].to_owned()
    };
    let keys: Vec<String> = all().map(key).collect();
    let against = |one: &Entry| (!one.tried.changes.is_empty()).then_some(one.tried.leader as u64);
    let apart = |one: &Entry| match (&one.own.objectives[..], &one.leader.objectives[..]) {
        _ if one.own.failure.is_some() => Some(1.0),
        ([own], [leader]) if *leader != 0.0 => {
            against(one).and(Some((own - leader) / leader.abs()))
        }
        _ => None,
    };
    let mut met = BTreeSet::new();
    let mut columns = vec![
        texts(
            "configuration",
            "Equal for equal configurations.",
            keys.iter().map(|key| Some(key.as_str())),
        ),
        counts(
            "phase",
            "Number of the phase in which it ran, from 0.",
            all().map(|one| Some(one.phase as u64)),
        ),
        counts("against", "The leader that it had to beat.", all().map(against)),
        numbers(
            "apart",
            "",
            "By what share its loss was higher than that leader's on its seeds; 1 if it failed. \
             Null if that is unknown, and with several objectives.",
            all().map(apart),
        ),
        switches(
            "again",
            "Measured again in a later phase.",
            keys.iter().map(|key| !met.insert(key)),
        ),
        texts(
            "failure",
            "Why it failed; null if it did not.",
            all().map(|one| one.own.failure.as_deref()),
        ),
    ];
    columns.extend(of_candidates(
        campaign,
        &Vec::from_iter(all().map(|one| (&one.tried.changes, one.own.clone()))),
    ));
    columns
}

pub(in crate::tuning) fn of_finalists(
    campaign: &SearchCampaign,
    rows: &[(&Changes, Evaluation)],
    seeds: usize,
) -> Columns {
    let all = || rows.iter().map(|row| &row.1);
    let mut columns = vec![
        counts(
            "raced_seeds",
            "Validation seeds on which it ran.",
            all().map(|_| Some(seeds as u64)),
        ),
        numbers(
            "raced_violation",
            "",
            "By how much it misses the constraints on these, together.",
            all().map(|one| Some(one.violation())),
        ),
    ];
    for (at, target) in campaign.goals.targets.iter().enumerate() {
        let values = all().map(|one| Some(target.shown(*one.objectives.get(at)?)));
        columns.push(numbers(
            &format!("raced_{}", target.name),
            target.unit(),
            "The objective on these.",
            values,
        ));
    }
    columns.extend(of_candidates(campaign, rows));
    columns
}

/// The constraints, and the parameters of the whole stack; null where one does not act.
fn of_candidates(campaign: &SearchCampaign, rows: &[(&Changes, Evaluation)]) -> Columns {
    let mut columns = Columns::new();
    for (at, constraint) in campaign.goals.constraints.iter().enumerate() {
        let help = "By how much the constraint is missed, as a share of its limit, or of what it \
            allows beyond the baseline (in the unit of the objective where that is 0); 0 or less \
            where it holds.";
        let missed = rows.iter().map(|row| row.1.violations.get(at).copied());
        columns.push(as_role(Role::Constraint, numbers(&constraint.text, "", help, missed)));
    }
    let stacks = Vec::from_iter(rows.iter().map(|row| parameters(&campaign.space.apply(row.0))));
    for tunable in campaign.genes.tunables() {
        let values = stacks.iter().map(|stack| {
            let (_, value) = stack.iter().find(|(one, _)| one.name == tunable.name)?;
            idle(stack, tunable.name).is_none().then_some(*value)
        });
        columns.push(parameter_column(tunable.name, tunable.help, tunable.default, values));
    }
    columns
}

pub(in crate::tuning) fn of_generations(campaign: &SearchCampaign, steps: &[Step]) -> Columns {
    let width = campaign.goals.targets.len();
    let values = campaign.space.genes.iter().map(|gene| gene.values.len()).collect();
    let lists = ChangeLists::new(values, CHANGES_MAX).expect("the genes have values");
    let column = |name, unit, help, of: &dyn Fn(&Step) -> f64| {
        numbers(name, unit, help, steps.iter().map(of).map(Some))
    };
    let mut columns = vec![
        counts(
            "trials_saved",
            "Trials that racing has saved so far.",
            steps.iter().map(|step| Some(step.saved)),
        ),
        column(
            "feasible",
            "ratio",
            "Share of the population that meets the campaign's constraints.",
            &|step| feasible(step).count() as f64 / step.members.len() as f64,
        ),
        counts(
            "front",
            "Members of the population on its Pareto front.",
            steps.iter().map(|step| Some((front(step).len() / width) as u64)),
        ),
        column(
            "hypervolume",
            "",
            "Between that front and twice the baseline's losses, in units of the baseline's.",
            &volume,
        ),
        column("spacing", "", "Spacing of that front (Schott 1995).", &|step| {
            spacing(&front(step), width)
        }),
        column("diversity", "", "Mean distance of two members, 0 to 1.", &|step| {
            diversity(&lists, &Vec::from_iter(step.members.iter().map(|one| one.changes.clone())))
        }),
        texts(
            "preset",
            "The best preset.",
            steps.iter().map(|step| Some(step.preset.as_ref()?.0.as_str())),
        ),
    ];
    for (at, target) in campaign.goals.targets.iter().enumerate() {
        let values = steps.iter().map(|step| Some(target.shown(step.preset.as_ref()?.1[at])));
        columns.push(numbers(
            &format!("preset_{}", target.name),
            target.unit(),
            "Its objective on the same seeds.",
            values,
        ));
    }
    columns
}

/// The losses of the members that meet the constraints.
fn feasible(step: &Step) -> impl Iterator<Item = &[f64]> {
    let all = step.members.iter().map(|one| &one.evaluation);
    all.filter(|one| !one.objectives.is_empty() && one.violation() <= 0.0)
        .map(|one| &one.objectives[..])
}

/// Those of them that no other dominates, row by row.
fn front(step: &Step) -> Vec<f64> {
    let leads =
        |one: &&[f64]| feasible(step).all(|other| dominance(other, one) != Dominance::First);
    feasible(step).filter(leads).flatten().copied().collect()
}

fn volume(step: &Step) -> f64 {
    // A loss of 0 has no multiples: the unit is 1 then.
    let size = |loss: &f64| if *loss == 0.0 { 1.0 } else { loss.abs() };
    let reference: Vec<f64> = step.baseline.iter().map(|loss| loss + size(loss)).collect();
    hypervolume(&front(step), &reference) / step.baseline.iter().map(size).product::<f64>()
}
