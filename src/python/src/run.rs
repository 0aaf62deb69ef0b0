//! One trial: its inputs and its results.

use std::path::PathBuf;

use hms_cli::Kind;
use hms_inputs::cost;
use hms_inputs::{Paths, detail_name};
use hms_machine::Seed;
use hms_results::plots::{self, Format, Tone};
use hms_trial::{Detail, Outcome};
use pyo3::prelude::*;

use crate::errors::{failed, invalid, named, raise};
use crate::signals::interruptible;
use crate::table::{self, Table};

#[pyclass(frozen)]
pub(crate) struct Inputs(pub(crate) hms_inputs::Inputs);

#[pymethods]
impl Inputs {
    #[new]
    pub(crate) fn new(
        scenario: PathBuf,
        stack: Option<PathBuf>,
        overrides: Vec<(String, String)>,
        trace: &str,
    ) -> PyResult<Inputs> {
        let scenario = hms_cli::find(Kind::Scenario, &scenario).map_err(raise)?;
        let stack = stack.as_deref().map(hms_cli::stack).transpose().map_err(raise)?;
        let detail = named("trace", trace, &[Detail::Changes, Detail::Full], detail_name)?;
        let paths = Paths { scenario: &scenario, stack: stack.as_deref(), overrides: &overrides };
        let inputs = hms_inputs::Inputs::load(&paths, Seed(0), detail).map_err(raise)?;
        cost::check_memory(&inputs, 1).map_err(invalid)?;
        Ok(Inputs(inputs))
    }

    fn run(&self, py: Python<'_>, seed: u64) -> PyResult<Run> {
        Run::of(py, self.0.with_seed(Seed(seed)))
    }
}

#[pyclass(frozen)]
pub(crate) struct Run {
    pub(crate) inputs: hms_inputs::Inputs,
    pub(crate) outcome: Outcome,
}

impl Run {
    /// Runs a trial.
    pub(crate) fn of(py: Python<'_>, inputs: hms_inputs::Inputs) -> PyResult<Run> {
        let outcome = interruptible(py, |go_on| inputs.trial().run_watched(&mut |_| go_on()))?
            .map_err(failed)?;
        Ok(Run { inputs, outcome })
    }
}

#[pymethods]
impl Run {
    /// Name of the scenario, seed, id, trace hash, events.
    fn identity(&self) -> (&str, u64, &str, String, u64) {
        let Run { inputs, outcome } = self;
        (
            &inputs.scenario().name,
            inputs.seed().0,
            inputs.run_id(),
            outcome.hash.to_string(),
            outcome.events,
        )
    }

    fn objectives(&self) -> Vec<(&'static str, Option<f64>)> {
        self.outcome
            .objectives
            .iter()
            .map(|objective| (objective.definition.name, objective.value))
            .collect()
    }

    fn figures(&self) -> std::collections::BTreeMap<String, f64> {
        self.outcome.further_figures(self.inputs.scenario())
    }

    fn table(&self, py: Python<'_>, name: &str) -> PyResult<Table> {
        let table = table::of_run(name)?;
        Ok(py.detach(|| hms_results::frame(table, &self.inputs, &self.outcome).into()))
    }

    fn save(&self, py: Python<'_>, folder: PathBuf) -> PyResult<()> {
        let folder = hms_cli::local(&folder).map_err(raise)?;
        let is_this = || {
            hms_results::read(folder)
                .is_ok_and(|stored| stored.manifest().run_id == self.inputs.run_id())
        };
        if folder.join(hms_results::MANIFEST).exists() && !is_this() {
            return Err(invalid(format!(
                "{} holds other results: choose another folder",
                folder.display()
            )));
        }
        py.detach(|| hms_results::write(folder, &self.inputs, &self.outcome, &hms_cli::build()))
            .map(drop)
            .map_err(raise)
    }

    fn plot(&self, py: Python<'_>, kind: &str, format: &str) -> PyResult<Vec<u8>> {
        let kind = named("plot", kind, &plots::Kind::ALL, plots::Kind::name)?;
        let format = named("format", format, &Format::ALL, Format::name)?;
        Ok(py.detach(|| {
            let mut run = plots::Run::of(&self.inputs, &self.outcome);
            if kind == plots::Kind::Learning {
                run.add_control(&self.inputs.trial());
            }
            plots::draw(kind, format, Tone::Light, &run)
        }))
    }
}
