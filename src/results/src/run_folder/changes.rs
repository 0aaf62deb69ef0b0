//! The tables of what has changed a running system: pushes, the optimizer and a controller.

use hms_inputs::Inputs;
use hms_machine::Instant;
use hms_trial::Outcome;
use hms_trial::checkers::changes::{Change, Periods};
use hms_trial::control::has_dimmer;
use polars::prelude::DataFrame;

use super::frames::FrameBuilder;
use super::schema::Table;

/// The name of a controller in the table of changes, and the state of its actions.
const CONTROLLER: &str = "controller";
pub(crate) const SET: &str = "set";

/// A row of the table of changes.
struct ChangeRow<'a> {
    at: Instant,
    id: u32,
    name: &'a str,
    state: Option<&'static str>,
    reason: String,
    applied: Option<Instant>,
    error_rates: [Option<f64>; 2],
}

/// One row for each change of the configuration, and for each action of a controller. A change that
/// stayed also has the error rates of the periods before and after it.
pub(super) fn changes(run_id: &str, inputs: &Inputs, outcome: &Outcome) -> DataFrame {
    let history = outcome.findings.changes.as_ref().map_or(&[][..], |changes| &changes.history);
    let periods = Periods::new(history, &outcome.recorder.series, inputs.scenario().run.warmup);
    let pushed = history.iter().map(|change: &Change| ChangeRow {
        at: change.at,
        id: change.id.0,
        name: &change.name,
        state: change.steps.last().map(|(_, record, _)| record.step.name()),
        reason: change.reason(),
        applied: change.applied(),
        error_rates: change.applied().map_or([None; 2], |at| periods.error_rates(at)),
    });
    let set = outcome.recorder.control.actions.iter().zip(0..).map(|(action, id)| ChangeRow {
        at: action.at,
        id,
        name: CONTROLLER,
        state: Some(SET),
        reason: action.text.clone(),
        applied: Some(action.at),
        error_rates: [None; 2],
    });
    let mut rows = Vec::from_iter(pushed.chain(set));
    rows.sort_by_key(|row| row.at);

    let mut frame = FrameBuilder::new(Table::Changes, rows.len());
    frame.same_text("run_id", run_id);
    frame.integers("time_ns", rows.iter().map(|row| row.at.as_nanos()));
    frame.floats("time_s", rows.iter().map(|row| row.at.as_secs_f64()));
    frame.ids("change", rows.iter().map(|row| row.id));
    frame.texts("name", rows.iter().map(|row| row.name));
    frame.texts_maybe("state", rows.iter().map(|row| row.state));
    frame.texts("reason", rows.iter().map(|row| row.reason.as_str()));
    frame.floats_maybe("applied_s", rows.iter().map(|row| Some(row.applied?.as_secs_f64())));
    frame.floats_maybe("error_rate_before", rows.iter().map(|row| row.error_rates[0]));
    frame.floats_maybe("error_rate_after", rows.iter().map(|row| row.error_rates[1]));
    frame.finish()
}

/// One row for each period of a controller and service.
pub(super) fn control(run_id: &str, inputs: &Inputs, outcome: &Outcome) -> DataFrame {
    let (scenario, periods) = (inputs.scenario(), &outcome.recorder.control.periods);
    let services = periods.first().map_or(0, |period| period.services.len());
    let has_dimmer = |service| has_dimmer(scenario, hms_machine::ServiceId::from_index(service));
    let have_dimmers = Vec::from_iter((0..services).map(has_dimmer));
    let rows = || periods.iter().flat_map(|period| period.services.iter().enumerate());
    let metrics = || rows().map(|(_, metrics)| metrics);
    let times = || periods.iter().flat_map(|period| std::iter::repeat_n(period.at, services));

    let mut frame = FrameBuilder::new(Table::Control, periods.len() * services);
    frame.same_text("run_id", run_id);
    frame.integers("time_ns", times().map(Instant::as_nanos));
    frame.floats("time_s", times().map(Instant::as_secs_f64));
    frame.texts("service", rows().map(|(index, _)| scenario.services[index].name.as_str()));
    let is_entry = |index| scenario.loads.iter().any(|load| load.service.index() == index);
    frame.flags("entry", rows().map(|(index, _)| is_entry(index)));
    frame.floats("rate", metrics().map(|one| one.rate));
    frame.floats("latency_s", metrics().map(|one| one.latency.as_secs_f64()));
    frame.floats("latency_p99_s", metrics().map(|one| one.latency_p99.as_secs_f64()));
    frame.floats("errors", metrics().map(|one| one.errors));
    frame.floats("utilization", metrics().map(|one| one.utilization));
    frame.integers("replicas", metrics().map(|one| one.replicas.into()));
    frame.integers("ready", metrics().map(|one| one.ready.into()));
    frame.integers("starting", metrics().map(|one| one.starting.into()));
    frame.floats_maybe("dimmer", rows().map(|(at, one)| have_dimmers[at].then_some(one.dimmer)));
    frame.finish()
}
