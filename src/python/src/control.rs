//! A run that stops at the end of every period of a controller.

use hms_machine::change::Setting;
use hms_machine::control::{Action, METRICS, Metric, PERIODS};
use hms_machine::{Duration, Seed, ServiceId};
use hms_trial::control;
use pyo3::prelude::*;

use crate::errors::{failed, invalid};
use crate::run::{Inputs, Run};
use crate::signals::interruptible;

/// The value of a setting.
#[derive(FromPyObject)]
enum Given {
    Switch(bool),
    Number(f64),
    Text(String),
}

/// The name of a service, its fewest and most replicas, and whether it has a dimmer.
type Controls = (String, u32, u32, bool);

#[pyclass]
#[derive(Clone)]
pub(crate) struct ControlledRun {
    inputs: hms_inputs::Inputs,
    run: control::ControlledRun,
}

#[pymethods]
impl ControlledRun {
    /// The run at time zero.
    #[new]
    fn new(inputs: &Inputs, seed: u64, period: f64) -> PyResult<ControlledRun> {
        let [low, high] = [PERIODS.start(), PERIODS.end()].map(|end| end.as_secs_f64());
        let duration = inputs.0.scenario().run.duration.as_secs_f64();
        if !(low..=high).contains(&period) || period >= duration {
            return Err(invalid(format!(
                "period is {period}: expected seconds from {low} to {high}, and less than the \
                 run's {duration}"
            )));
        }

        let inputs = inputs.0.with_seed(Seed(seed));
        let period = Duration::from_nanos((1e9 * period).ceil() as u64);
        Ok(ControlledRun { run: control::ControlledRun::new(inputs.trial(), period), inputs })
    }

    /// The names of what is measured of each service.
    #[staticmethod]
    fn metrics() -> Vec<&'static str> {
        METRICS.iter().map(|(name, _)| *name).collect()
    }

    fn services(&self) -> Vec<Controls> {
        let scenario = self.inputs.scenario();
        let controls = |index: usize| {
            let (service, id) = (&scenario.services[index], ServiceId::from_index(index));
            let (fewest, most) = service.controlled_replicas().into_inner();
            (service.name.clone(), fewest, most, control::has_dimmer(scenario, id))
        };
        (0..scenario.services.len()).map(controls).collect()
    }

    fn act(
        &mut self,
        replicas: Vec<(String, f64)>,
        dimmers: Vec<(String, f64)>,
        settings: Vec<(String, Given)>,
    ) -> PyResult<()> {
        let setting = |(name, given)| match given {
            Given::Switch(is_on) => Action::Set(name, Setting::Switch(is_on)),
            Given::Number(number) => Action::Set(name, Setting::Real(number)),
            Given::Text(text) => Action::Set(name, Setting::Text(text)),
        };
        let actions = (replicas.into_iter().map(|(name, count)| Action::Replicas(name, count)))
            .chain(dimmers.into_iter().map(|(name, dimmer)| Action::Dimmer(name, dimmer)))
            .chain(settings.into_iter().map(setting));
        let now = self.run.now().as_secs_f64();
        self.run.act(&Vec::from_iter(actions)).map_err(|mistake| {
            invalid(format!("{} (at {now:.3} s of simulated time)", mistake.cause))
        })
    }

    fn advance(&mut self, py: Python<'_>) -> PyResult<()> {
        interruptible(py, |go_on| self.run.advance(go_on))?.map_err(failed)
    }

    /// For each service, the values of the `metrics` in the latest period.
    fn observation(&self) -> Vec<Vec<f64>> {
        let services = self.run.observation().into_iter().flat_map(|period| &period.services);
        let number = |metric| match metric {
            Metric::Count(count) => f64::from(count),
            Metric::Real(real) => real,
        };
        services.map(|seen| METRICS.iter().map(|(_, read)| number(read(seen))).collect()).collect()
    }

    /// The simulated seconds, the failed requests so far, and whether the run has ended.
    fn progress(&self) -> (f64, u64, bool) {
        (self.run.now().as_secs_f64(), self.run.failed_requests(), self.run.has_ended())
    }

    fn fork(&self) -> ControlledRun {
        self.clone()
    }

    fn result(&self, py: Python<'_>) -> PyResult<Run> {
        let outcome = py
            .detach(|| self.run.outcome())
            .ok_or_else(|| invalid("the run has not ended: call step() until it has"))?;
        Ok(Run { inputs: self.inputs.clone(), outcome })
    }
}
