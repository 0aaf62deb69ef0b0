//! How a stack that learns follows each change of the faults, beside the same seed without the
//! optimizer.

use std::collections::BTreeMap;
use std::ops::Range;

use hms_machine::change::{ChangeId, ChangeStep, Losses};
use hms_machine::{Duration, Instant};
use hms_trial::checkers::changes::Change;
use hms_trial::{Outcome, Trial};

/// Faults that change again sooner leave no time to adapt.
const PHASE_MIN: Duration = Duration::from_secs(60);

/// The generations from a change of the faults until the stack had adapted.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Adapted {
    After(f64),
    /// It never did, and so many generations would have had room.
    Never(f64),
}

/// One for each phase of the faults in which either run fails requests.
///
/// The stack has adapted at the beginning of the phase, or at the first change by the optimizer, from
/// which on it fails fewer requests than the `control`. A change that ends the optimizer's own harm
/// only has to leave no more of them.
pub(super) fn of(trial: &Trial, outcome: &Outcome, control: &Outcome) -> Vec<Adapted> {
    let history = outcome.findings.changes.iter().flat_map(|changes| &changes.history);
    let own: Vec<&Change> = history.filter(|change| change.id >= ChangeId::OPTIMIZER).collect();
    let optimizer = trial.stack.optimizer;
    let generations = f64::from(optimizer.generations);

    let of_phase = |Range { start, end }: Range<Instant>| {
        let within =
            |period: Range<Instant>| [outcome, control].map(|run| losses(run, period.clone()));
        let is_worse = |period| exceeds(within(period));
        let is_better = |period| {
            let [with, without] = within(period);
            exceeds([without, with])
        };
        if !within(start..end).into_iter().any(|lost| exceeds([lost, Losses::default()])) {
            return None;
        }

        let finished = own.iter().filter_map(|change| Some(change.step(ChangeStep::Finished)?.0));
        let steps: Vec<Instant> = finished.filter(|at| (start..end).contains(at)).collect();
        let is_ready = is_better(start..steps.first().copied().unwrap_or(end));
        let mut moments = is_ready.then_some(start).into_iter().chain(steps);

        let ends_well = !is_worse(start + (end - start).mul_f64(2.0 / 3.0)..end);
        let has_adapted =
            |at: &Instant| is_better(*at..end) || is_worse(start..*at) && !is_worse(*at..end);
        Some(match moments.find(has_adapted).filter(|_| ends_well) {
            Some(adapted) => {
                let is_plan = |change: &&&Change| change.step(ChangeStep::Planning).is_some();
                let plans =
                    own.iter().filter(is_plan).filter(|plan| (start..adapted).contains(&plan.at));
                Adapted::After(generations * plans.count() as f64)
            }
            None => {
                let windows = (end - start).as_secs_f64() / optimizer.window.as_secs_f64();
                Adapted::Never(generations * windows.floor())
            }
        })
    };
    phases(trial, outcome).into_iter().filter_map(of_phase).collect()
}

/// The times from the first fault of a rule, or the end of its last one, to the next such change.
fn phases(trial: &Trial, outcome: &Outcome) -> Vec<Range<Instant>> {
    let run = &trial.scenario.run;
    let (first, last) = (Instant::ZERO + run.warmup, Instant::ZERO + run.duration);
    let mut rules: BTreeMap<&str, [Instant; 2]> = BTreeMap::new();
    for fault in outcome.schedule.faults.iter().filter(|fault| fault.start < last) {
        let end =
            if fault.kind.is_instantaneous() { fault.start } else { fault.end.unwrap_or(last) };
        let span = rules.entry(&fault.name).or_insert([fault.start, end]);
        *span = [span[0].min(fault.start), span[1].max(end)];
    }

    let mut changes = Vec::from_iter(rules.into_values().flatten().map(|at| at.clamp(first, last)));
    changes.extend([first, last]);
    changes.sort_unstable();
    let phases = changes.windows(2).map(|ends| ends[0]..ends[1]);
    phases.filter(|phase| phase.end - phase.start >= PHASE_MIN).collect()
}

fn losses(run: &Outcome, period: Range<Instant>) -> Losses {
    let rows = run.recorder.series.iter();
    rows.filter(|row| period.start < row.at && row.at <= period.end)
        .map(|row| Losses { requests: row.requests.ended(), lost: row.requests.failed })
        .sum()
}

/// Whether the first has lost more than the second, by two standard errors of the counts.
fn exceeds([more, fewer]: [Losses; 2]) -> bool {
    more.lost as f64 - fewer.lost as f64 > 2.0 * ((more.lost + fewer.lost) as f64).sqrt()
}
