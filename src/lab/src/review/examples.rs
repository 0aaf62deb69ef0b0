//! What a review shows of its grid: each cell with a telling case, and the replay of a finding.

use hms_scenario::model::{FaultKind, Target};
use hms_study::outcomes::{Figure, Grid, Severity, Side, ranked};
use hms_study::trials::{Step, run_and_read};
use hms_study::units::time_text;
use hms_trial::{ObjectiveKind, Trial};

use super::error::Error;
use super::result::{Cell, Example};
use crate::run::most_frequent_first;

/// Asked at every step of a trial whether to go on.
pub(super) type Watch<'a> = &'a (dyn Fn(Step) -> bool + Sync);

/// What happens, for the title of a finding.
pub(super) fn symptom(figure: Figure) -> &'static str {
    match figure {
        Figure::Collapse => "The outage outlasts its cause",
        Figure::Errors => "Requests fail",
        Figure::DuplicateWrites => "Writes are executed twice",
        Figure::AsyncLoss => "Asynchronous calls are lost",
        Figure::Fallbacks => "More requests get only a fallback response",
        Figure::Latency => "Requests take much longer",
        Figure::LostReplicas => "Replicas do not come back",
        Figure::Restarts => "Replicas are restarted needlessly",
    }
}

/// The name of a figure at the start of a sentence, with its entry.
pub(super) fn label(figure: Figure, entry: Option<&str>) -> String {
    let (first, rest) = figure.phrase().split_at(1);
    let entry = entry.map_or_else(String::new, |name| format!(" at {name}"));
    format!("{}{rest}{entry}", first.to_uppercase())
}

/// The case with the highest figure under one side, or with the greatest difference between two.
pub(super) fn telling_case(
    grid: &Grid<'_>,
    sides: &[Side],
    site: usize,
    figure: Figure,
    entry: usize,
) -> usize {
    let values = match *sides {
        [before, after] => grid.paired([before, after], site).rises(figure, entry),
        _ => grid.impacts(sides[0], site).iter().map(|impact| figure.of(impact, entry)).collect(),
    };
    let sign = values.iter().sum::<f64>().signum();
    ranked(0..values.len(), |case| sign * values[*case])[0]
}

/// The result of a site under one side or two, with an example of a figure at an entry.
pub(super) fn cell(
    grid: &Grid<'_>,
    sides: &[Side],
    site: usize,
    figure: Figure,
    entry: usize,
) -> Cell {
    let mean = |side: &Side| {
        let readings = grid.readings(*side, site);
        readings.iter().map(|reading| reading.error_rate()).sum::<f64>() / readings.len() as f64
    };
    let is_worse =
        |sides| grid.paired(sides, site).worst(Figure::Errors).size(Severity::Worse) >= 1.0;
    let case = telling_case(grid, sides, site, figure, entry);
    let episode = grid.episode(sides[0], site, case);
    let own = &grid.sites[site];
    Cell {
        service: own.service.clone(),
        fault: own.fault,
        fault_seconds: own.length.map(|length| length.as_secs_f64()),
        is_added: own.is_added,
        cases: grid.readings(sides[0], site).len(),
        before: mean(&sides[0]),
        after: sides.get(1).map(mean),
        differs: matches!(*sides, [before, after] if is_worse([before, after]) || is_worse([after, before])),
        is_harmed: false,
        is_long: own.is_long,
        is_scaled: grid.readings(sides[0], site).iter().any(|reading| reading.divisor > 1.0),
        example: Example {
            seed: grid.seed(site, case),
            fault: episode
                .as_ref()
                .map(|episode| [episode.start, episode.end].map(|time| time.as_secs_f64())),
            text: episode.map_or_else(|| own.fault.title().to_owned(), |episode| episode.text),
            curves: sides.iter().map(|side| grid.readings(*side, site)[case].curve()).collect(),
        },
    }
}

/// What `hms run` shows for one case.
pub(super) struct Replay {
    /// The arguments that select it.
    pub(super) arguments: String,
    pub(super) error_rate: f64,
    mechanism: Option<String>,
    /// The service at which most requests failed, and the reason.
    pub(super) failed_at: Option<(String, String)>,
}

impl Replay {
    /// Runs a case once more, since the table keeps no words.
    pub(super) fn of(
        grid: &mut Grid<'_>,
        side: Side,
        site: usize,
        case: usize,
        watch: Watch<'_>,
    ) -> Result<Replay, Error> {
        let seed = grid.seed(site, case);
        let trial = grid.inputs(side, site)?.with_seed(seed).trial();
        let mut replay = None;
        let ended = run_and_read(&trial, watch, |outcome| {
            let reasons = hms_results::reasons::of(&trial.scenario, outcome);
            let most = most_frequent_first(&reasons).first().copied();
            replay = Some(Replay {
                arguments: grid.arguments(site, case),
                error_rate: outcome.value(ObjectiveKind::ClientLoss).unwrap_or(0.0),
                mechanism: start_cut_short(&trial)
                    .or_else(|| Some(outcome.diagnosis(&trial.scenario)?.sentence)),
                failed_at: most
                    .map(|row| (row.service.clone(), row.reason.replace("time-out", "timeout"))),
            });
            Vec::new()
        });
        ended.transpose().map_err(Error::Trial)?;
        replay.ok_or(Error::Interrupted)
    }

    /// Why a figure is high in it, if that is known.
    pub(super) fn why(&self, figure: Figure) -> Option<String> {
        match figure {
            Figure::Errors | Figure::Collapse => self.mechanism.clone().or_else(|| {
                let (service, reason) = self.failed_at.as_ref()?;
                Some(format!("Most failures are at {service}: {reason}."))
            }),
            Figure::Latency | Figure::LostReplicas | Figure::Restarts => self.mechanism.clone(),
            Figure::DuplicateWrites | Figure::AsyncLoss | Figure::Fallbacks => None,
        }
    }
}

/// Names the condition on which a finding rests, if probes end the slow start of its case.
fn start_cut_short(trial: &Trial) -> Option<String> {
    trial.scenario.faults.iter().find_map(|fault| {
        let (FaultKind::SlowStart { startup }, Target::Service(service)) = (&fault.kind, &fault.target) else {
            return None;
        };
        let name = &trial.scenario.services[service.index()].name;
        let probes = trial.stack.with_settings(&trial.stack.overrides.of_service(name)).probes;
        let allowed = probes.time_to_start().filter(|allowed| probes.enabled && allowed < startup)?;
        let [allowed, slowest] = [allowed, trial.scenario.slowest_start(*service)].map(|time| time_text(time.as_secs_f64()));
        Some(format!(
            "Pods of {name} that need more than {allowed} to start can be killed by their probe, and \
             never come up. Starts are assumed to take up to {slowest} (`slowest_start`)."
        ))
    })
}
