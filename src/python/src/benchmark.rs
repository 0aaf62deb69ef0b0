//! A problem of the search benchmark for optimizers in Python.

use hms_inputs::parameters::number;
use hms_machine::Seed;
use hms_search::compare::benchmark::{Answer, Candidate, PROBLEMS, Problem, Testbed};
use hms_search::{Cache, Gene, Request};
use hms_study::outcomes::Table;
use pyo3::prelude::*;

use crate::errors::{failed, invalid};
use crate::signals::interruptible;

/// A value in words, and as a number if it is one.
type Level = (String, Option<f64>);
/// See `judge` and `answer`.
type Judged = (f64, f64, f64, bool);
type Details = (usize, Option<String>, u64, String);

#[pyclass]
pub(crate) struct Benchmark {
    testbed: Testbed,
    cache: Cache,
}

/// Does some work with trials on one thread, until Python is interrupted.
fn with_table<T: Send, E: std::fmt::Display>(
    py: Python<'_>,
    cache: &Cache,
    work: impl FnOnce(&Table<'_>) -> Result<T, E> + Send,
) -> PyResult<T> {
    interruptible(py, |go_on| {
        let watch = |_| go_on();
        let table = Table::new(cache, 1, &watch).map_err(failed)?;
        work(&table).map_err(failed)
    })?
}

impl Benchmark {
    fn check(&self, candidate: &Candidate) -> PyResult<()> {
        if self.testbed.is_valid(candidate) {
            return Ok(());
        }
        Err(invalid(format!(
            "the candidate {candidate:?} is not valid: it names a gene or a value that there is \
             not, or its values do not go together. Ask `is_valid` first, or call `repair`"
        )))
    }
}

#[pymethods]
impl Benchmark {
    #[new]
    #[pyo3(signature = (problem, seed, trials))]
    fn new(problem: &str, seed: u64, trials: Option<u64>) -> PyResult<Benchmark> {
        let problem = Problem::named(problem).map_err(invalid)?;
        // The budget decides how many cases there are.
        let request = Request { trials, ..Request::default() };
        let testbed = Testbed::new(problem, Seed(seed), &request).map_err(failed)?;
        Ok(Benchmark { testbed, cache: Cache::new() })
    }

    #[staticmethod]
    fn problems() -> Vec<&'static str> {
        PROBLEMS.iter().map(|problem| problem.name).collect()
    }

    /// Each with its name, the baseline's value and its other values.
    fn genes(&self) -> Vec<(String, Level, Vec<Level>)> {
        let describe = |gene: &Gene| {
            let values = gene.values.iter().map(|value| (gene.text(Some(*value)), number(*value)));
            (gene.name(), (gene.today(), gene.baseline.and_then(number)), values.collect())
        };
        self.testbed.genes().iter().map(describe).collect()
    }

    /// All of them, and those that our own search runs at least.
    fn cases(&self) -> (usize, usize) {
        (self.testbed.cases(), self.testbed.usual_cases())
    }

    fn budget(&self) -> u64 {
        self.testbed.budget()
    }

    fn trials(&self) -> usize {
        self.testbed.trials()
    }

    fn is_valid(&self, candidate: Candidate) -> bool {
        self.testbed.is_valid(&candidate)
    }

    /// The loss, the price and the violation.
    fn measure(
        &mut self,
        py: Python<'_>,
        candidate: Candidate,
        cases: Vec<usize>,
        other_conditions: bool,
    ) -> PyResult<(f64, f64, f64)> {
        self.check(&candidate)?;
        let count = self.testbed.cases();
        if cases.is_empty() || cases.iter().any(|case| *case >= count) {
            return Err(invalid(format!("cases are {cases:?}: name some from 0 to {}", count - 1)));
        }
        let measured = with_table(py, &self.cache, |table| {
            self.testbed.measure(table, &candidate, &cases, other_conditions)
        })?;
        Ok((measured.loss, measured.price, measured.violation))
    }

    /// The candidate if it passes the gate, or else its repair.
    fn gate(&mut self, py: Python<'_>, candidate: Candidate) -> PyResult<Candidate> {
        self.check(&candidate)?;
        with_table(py, &self.cache, |table| self.testbed.gate(table, &candidate))
    }

    /// The loss, the objective, the baseline's, and whether it is feasible.
    fn judge(&self, py: Python<'_>, candidate: Candidate) -> PyResult<Judged> {
        self.check(&candidate)?;
        let judged = with_table(py, &self.cache, |table| self.testbed.judge(table, &candidate))?;
        Ok((judged.loss, judged.value, judged.baseline, judged.feasible))
    }

    /// The same for what is recommended of a method's best candidate, and then the number of its
    /// changes, its harm, its trials and its changes in words.
    fn answer(&self, py: Python<'_>, candidate: Candidate) -> PyResult<(Judged, Details)> {
        self.check(&candidate)?;
        let answer = with_table(py, &self.cache, |table| self.testbed.answer(table, &candidate))?;
        let Answer { judgement, harm, trials_used, advice } = answer;
        let judged = (judgement.loss, judgement.value, judgement.baseline, judgement.feasible);
        Ok((judged, (judgement.changes, harm, trials_used, advice)))
    }
}
