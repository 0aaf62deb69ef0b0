//! A complete stress search: explores faults, shrinks the finds, confirms them on fresh seeds, and
//! finds the boundary of the first collapse.

use hms_evolve::Rng;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_machine::statistics::average;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;
use hms_study::trials::Step;
use hms_study::units::{percent, time_text};

use super::boundary::Boundary;
use super::damage::{Damage, ERROR_RATE_MAX, Effect, Probe};
use super::exploration::Exploration;
use super::faults::{Faults, Site};
use super::problem::{StressError, StressProblem};
use super::result::{Find, StressResult};
use super::shrink::shrink;

/// Seeds on which faults are explored and shrunk, and fresh seeds on which the finds are confirmed.
const SEARCH_SEEDS: usize = 3;
const FRESH_SEEDS: u64 = 10;
/// With a higher error rate without faults, there is nothing left to break.
const BROKEN: f64 = 0.5;
/// The most finds of each effect. Faults of one replica or host have places of their own, since
/// the other replicas should hide them.
const PLACES: [(Effect, Option<bool>, usize); 3] = [
    (Effect::Collapse, None, 3),
    (Effect::MissedSlo, Some(true), 2),
    (Effect::MissedSlo, Some(false), 2),
];

/// Runs a search on `jobs` threads (0: one per core). `watch` is called at every step of a trial,
/// and returns false to stop.
pub fn stress(
    problem: &StressProblem,
    jobs: usize,
    watch: &(dyn Fn(Step) -> bool + Sync),
) -> Result<StressResult, StressError> {
    let cache = Cache::new();
    let table = Table::new(&cache, jobs, watch)?;
    let seeds = search_seeds(problem);
    // Small numbers, since a user types one to replay a find.
    let fresh: Vec<Seed> = (1..=FRESH_SEEDS).map(Seed).collect();
    let probe = Probe::new(&problem.space, &table, &[&seeds[..], &fresh[..]].concat())?;
    if probe.usual_error_rate() > BROKEN {
        return Err(StressError::Invalid(format!(
            "{} of the requests in `{}` fail without any fault: `hms run` shows why",
            percent(probe.usual_error_rate()),
            problem.inputs().scenario().name
        )));
    }
    let mut tried = explore(problem, &probe, &seeds)?;
    let count = tried.len();
    let failed = tried.iter().filter(|(_, damage)| damage.is_none()).count();
    let severity = |damage: &Option<Damage>| damage.as_ref().map_or(0.0, Damage::severity);
    tried.shared_sort_by(|(_, first), (_, second)| severity(second).total_cmp(&severity(first)));
    let finds = collect_finds(&probe, &tried, &seeds, &fresh)?;
    let collapse = finds.iter().find(|find| find.effect == Effect::Collapse);
    let boundary =
        collapse.map(|find| Boundary::find(&probe, &find.injected, &seeds)).transpose()?;
    Ok(StressResult {
        scenario: problem.inputs().scenario().name.clone(),
        stack: problem.stack.clone(),
        budget: problem.budget(),
        tried: count,
        failed,
        harmful: tried.iter().filter_map(|(_, damage)| damage.as_ref()?.worst_effect()).count(),
        can_detect_collapse: probe.can_detect_collapse(),
        collapses_without_faults: probe.collapsed_without_faults().0,
        trials: cache.computed_and_known().0,
        finds,
        boundary,
        notes: notes(problem, &probe, failed)?,
    })
}

fn search_seeds(problem: &StressProblem) -> [Seed; SEARCH_SEEDS] {
    std::array::from_fn(|index| problem.inputs().seed().derive("stress/search", index as u64))
}

/// All faults that were tried, each on one seed.
fn explore(
    problem: &StressProblem,
    probe: &Probe<'_>,
    seeds: &[Seed],
) -> Result<Vec<(Faults, Option<Damage>)>, StressError> {
    let rng = Rng::new(problem.inputs().seed().derive("stress/faults", 0), 0);
    let mut exploration =
        Exploration::new(&problem.space, &problem.space.sites, problem.trials, rng);
    let mut tried = Vec::new();
    loop {
        let batch = exploration.ask();
        if batch.is_empty() {
            return Ok(tried);
        }
        let rotated = seeds.iter().copied().cycle().skip(tried.len() % seeds.len());
        let damages = probe.run(&batch.iter().zip(rotated).collect::<Vec<_>>(), 1.0)?;
        for (faults, damage) in batch.into_iter().zip(damages) {
            match &damage {
                // Runs that collapse are the most expensive, and more of the same teach nothing.
                Some(damage) if damage.has(Effect::Collapse) => exploration.settle(&faults),
                _ => {
                    exploration.tell(faults.clone(), damage.as_ref().map_or(0.0, Damage::severity))
                }
            }
            tried.push((faults, damage));
        }
    }
}

/// Shrinks and confirms the most severe faults that have no site of an earlier find.
fn collect_finds(
    probe: &Probe<'_>,
    tried: &[(Faults, Option<Damage>)],
    seeds: &[Seed],
    fresh: &[Seed],
) -> Result<Vec<Find>, StressError> {
    let is_partial = |faults: &Faults| faults.iter().all(|fault| fault.site.is_partial());
    let (mut finds, mut used): (Vec<Find>, Vec<Site>) = Default::default();
    for (effect, partial, places) in PLACES {
        let most = finds.len() + places;
        let mut attempts = 0;
        for (faults, damage) in tried {
            let is_candidate = damage.as_ref().and_then(Damage::worst_effect) == Some(effect)
                && partial.is_none_or(|partial| partial == is_partial(faults))
                && faults.iter().all(|fault| !used.contains(&fault.site));
            if !is_candidate || finds.len() == most || attempts == 2 * places {
                continue;
            }
            attempts += 1;
            let needed = probe.count(faults, effect, seeds, 1.0)?;
            let holds = |faults: &Faults| probe.has_effect(faults, effect, (needed, seeds), 1.0);
            let small = shrink(faults.clone(), holds)?;
            // What is shrunk on few seeds can be too weak for all others.
            let find = match confirm(probe, effect, small, fresh)? {
                None => confirm(probe, effect, faults.clone(), fresh)?,
                find => find,
            };
            used.extend(find.iter().flat_map(|find| &find.injected).map(|fault| fault.site));
            finds.extend(find);
        }
    }
    Ok(finds)
}

/// The find, if the faults have the effect on any of these seeds.
fn confirm(
    probe: &Probe<'_>,
    effect: Effect,
    faults: Faults,
    seeds: &[Seed],
) -> Result<Option<Find>, StressError> {
    let damages = seeds.iter().zip(probe.repeat(&faults, seeds, 1.0)?);
    let hits: Vec<(Seed, Damage)> = damages
        .filter_map(|(seed, damage)| Some((*seed, damage.filter(|damage| damage.has(effect))?)))
        .collect();
    let Some((seed, first)) = hits.first() else { return Ok(None) };
    let mean = |figure: fn(&Damage) -> f64| average(hits.iter().map(|(_, damage)| figure(damage)));
    let space = probe.space;
    let inputs = space.inputs(&faults, 1.0)?;
    let scenario = inputs.scenario();
    let longest = faults.iter().map(|fault| space.duration(*fault)).max().unwrap_or_default();
    Ok(Some(Find {
        effect,
        faults: space.clause(&faults),
        seeds: seeds.len(),
        reproduced: hits.len(),
        seed: *seed,
        error_rate: mean(|damage| damage.error_rate),
        goodput: mean(|damage| damage.goodput),
        time_after: scenario.run.duration.saturating_sub(space.start() + longest).as_secs_f64(),
        missed_slos: first.missed.iter().map(|at| scenario.slos[*at].name.clone()).collect(),
        injected: faults,
    }))
}

fn notes(
    problem: &StressProblem,
    probe: &Probe<'_>,
    failed: usize,
) -> Result<Vec<String>, StressError> {
    let mut notes = Vec::new();
    let calm = problem.space.inputs(&[], 1.0)?;
    let scenario = calm.scenario();
    for (position, slo) in scenario.slos.iter().enumerate() {
        if !probe.watched.contains(&position) {
            notes.push(format!(
                "The SLO `{}` is left out: it is missed without any fault.",
                slo.name
            ));
        }
    }
    let length = time_text(scenario.run.duration.saturating_sub(scenario.run.warmup).as_secs_f64());
    notes.push(if probe.watched.is_empty() {
        let has_none = scenario.slos.is_empty();
        let cause = if has_none { "The scenario has no [[slo]]" } else { "No SLO is left" };
        let share = percent(ERROR_RATE_MAX);
        format!(
            "{cause}, so a fault does harm if it fails {share} of the requests in a run of \
             {length}."
        )
    } else {
        format!("The SLOs are judged over a run of {length}.")
    });
    if !probe.can_detect_collapse() {
        notes.push(
            "A collapse cannot be detected: less than one request a second succeeds at the \
             end of a run without faults."
                .to_owned(),
        );
    }
    if let (collapsed @ 1.., seeds) = probe.collapsed_without_faults() {
        notes.push(format!(
            "{collapsed} of {seeds} runs without faults collapse. Their seeds count for no fault."
        ));
    }
    if failed > 0 {
        notes.push(format!(
            "The trials of {failed} of the faults failed. Raise `run.events_max` or \
             `run.pending_max` in the scenario."
        ));
    }
    notes.extend(problem.capacity_note());
    Ok(notes)
}
