//! Compares a scenario without its faults with traces of the real system.
//!
//! The verdict is on the requests from outside: their rate, p50, p95 and error rate. p99 is shown
//! and not judged, since a few minutes of traces do not tell it. Services are judged alike, to show
//! where a difference comes from. Equal totals can hide another system, so calls that differ and
//! services that are far off decide the verdict too.
//!
//! The model *matches* if rate, p50, p95 and errors are within 20 % end to end (or within 0.5 ms,
//! or one percentage point of errors). A call differs if only one side has it, or makes it 1.5
//! times as often, beyond chance. Services that miss the 20 % are marked, and change the verdict if
//! their latency or error rate is off by a factor of two and is not small.
//!
//! `hms import` ends with this check on the traces that it has fitted, and exits with 0 whatever
//! the verdict. It skips the check if a run would take more than 10⁸ events, 1 GB, or more memory
//! than is free.

mod calls;
mod report;
mod simulated;

use hms_inputs::Inputs;
use hms_interop::error::BadInput;
use hms_interop::model::Model;
use hms_interop::note::{Note, NoteKind};
use hms_interop::scenario::BadOption;
use hms_interop::settings::names::Names;
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, listed};
use hms_sim::kernel::RunError;

use crate::Stop;
use crate::cost::{self, TooLarge};

pub use self::calls::CallRow;
pub use hms_interop::model::Figures;

/// A simulated figure matches if it is within this share of the measured one.
pub const TOLERANCE: f64 = 0.2;

/// Fewer traced requests are not judged: their p95 rests on less than five.
pub const REQUESTS_MIN: usize = 100;

/// Latencies and error rates always match if they are this close.
const LATENCY_SLACK: Duration = Duration::from_micros(500);
const ERROR_RATE_SLACK: f64 = 0.01;

/// A service is far off if its latency or its error rate is wrong by this factor, and by
/// [`TOLERANCE`] of the latency end to end or by this share of its requests.
const FAR_FACTOR: f64 = 2.0;
const FAR_ERROR_RATE: f64 = 0.1;

/// The requests of a row, in the traces or in the simulation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Side {
    /// Requests per second; `None` if the traces are too few to tell.
    pub rate: Option<f64>,
    /// Their number, failures and latencies.
    pub figures: Figures,
}

/// The requests from outside, or those of one service as its callers see them.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// The service, or `end to end`.
    pub name: String,
    /// In the traces; without requests if they do not have the service.
    pub measured: Side,
    /// In the simulation; without requests if it does not call the service.
    pub simulated: Side,
}

listed! {
    /// What is compared.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Figure {
        /// Requests per second.
        Rate = "rate",
        /// The median latency.
        P50 = "p50",
        /// The 95th percentile.
        P95 = "p95",
        /// The 99th percentile.
        P99 = "p99",
        /// The share of the requests that failed.
        Errors = "errors",
    }
}

/// Whether the scenario behaves as the traces do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// End to end, every judged figure is within [`TOLERANCE`], and services and calls agree.
    Matches,
    /// A figure is not, a service is far off, or a call differs.
    Differs,
    /// The traces have fewer than [`REQUESTS_MIN`] requests from outside, or too few different
    /// starts to tell their rate.
    TooFewTraces,
    /// The figures agree, but the traces seem damaged, so that both may be wrong.
    DamagedTraces,
}

/// A scenario beside traces.
#[derive(Clone, Debug, PartialEq)]
pub struct ModelCheck {
    /// The name of the scenario.
    pub scenario: String,
    /// The requests from outside.
    pub end_to_end: Row,
    /// The services of the scenario, then those that only the traces have.
    pub services: Vec<Row>,
    /// The calls of both, by caller and callee.
    pub calls: Vec<CallRow>,
    /// The number of seeds that were simulated.
    pub runs: u64,
    /// The signs that the traces are damaged.
    pub warnings: Vec<Note>,
}

/// Why there is no comparison.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The traces cannot be used.
    #[error(transparent)]
    Input(#[from] BadInput),
    /// The sampling ratio is no share.
    #[error(transparent)]
    Option(#[from] BadOption),
    /// The run does not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// An import does not wait for so long a run.
    #[error("its load takes long to simulate; `hms check --against` does so all the same")]
    Expensive,
    /// The simulation was stopped, or has exceeded a budget.
    #[error(transparent)]
    Simulation(#[from] RunError),
}

impl Side {
    /// A figure in 1/s, in s or as a share; `None` if there is nothing to measure.
    pub fn value(&self, figure: Figure) -> Option<f64> {
        match figure {
            Figure::Rate => self.rate,
            _ if self.figures.requests == 0 => None,
            Figure::P50 => Some(self.figures.p50.as_secs_f64()),
            Figure::P95 => Some(self.figures.p95.as_secs_f64()),
            Figure::P99 => Some(self.figures.p99.as_secs_f64()),
            Figure::Errors => Some(self.figures.error_rate()),
        }
    }
}

impl Row {
    /// Whether a figure is judged, and is beyond [`TOLERANCE`].
    pub fn differs_in(&self, figure: Figure) -> bool {
        let slack = match figure {
            Figure::Rate => 0.0,
            Figure::P50 | Figure::P95 => LATENCY_SLACK.as_secs_f64(),
            Figure::P99 => return false,
            Figure::Errors => ERROR_RATE_SLACK,
        };
        let Some(measured) = self.measured.value(figure) else { return false };
        let is_near =
            |simulated: f64| (simulated - measured).abs() <= slack.max(TOLERANCE * measured);
        self.measured.figures.requests >= REQUESTS_MIN
            && !self.simulated.value(figure).is_some_and(is_near)
    }

    /// The figures in which it differs.
    pub fn differences(&self) -> Vec<Figure> {
        Figure::ALL.into_iter().filter(|figure| self.differs_in(*figure)).collect()
    }
}

impl ModelCheck {
    /// The verdict on the requests from outside, the services and the calls.
    pub fn verdict(&self) -> Verdict {
        if self.end_to_end.measured.figures.requests < REQUESTS_MIN {
            Verdict::TooFewTraces
        } else if !self.end_to_end.differences().is_empty()
            || self.far_services().next().is_some()
            || self.calls.iter().any(|call| call.differs)
        {
            Verdict::Differs
        } else if self.end_to_end.measured.rate.is_none() {
            Verdict::TooFewTraces
        } else if self.warnings.is_empty() {
            Verdict::Matches
        } else {
            Verdict::DamagedTraces
        }
    }

    /// The services that differ by much more than one calm period does from another.
    fn far_services(&self) -> impl Iterator<Item = &Row> {
        let slack = TOLERANCE * self.end_to_end.measured.figures.p50.as_secs_f64();
        self.services.iter().filter(move |row| {
            let sides = [row.measured.figures, row.simulated.figures];
            // The median alone jumps between two modes, and the mean follows one outlier.
            let in_latency = row.differs_in(Figure::P50)
                && is_far(sides.map(|side| side.p50.as_secs_f64()), slack)
                && is_far(sides.map(|side| side.mean.as_secs_f64()), slack);
            let in_errors = is_far(sides.map(|side| side.error_rate()), FAR_ERROR_RATE);
            sides.iter().all(|side| side.requests >= REQUESTS_MIN) && (in_latency || in_errors)
        })
    }

    /// The requests from outside, then the services.
    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        std::iter::once(&self.end_to_end).chain(&self.services)
    }
}

/// Whether two figures differ both by more than [`FAR_FACTOR`] and by more than `slack`.
fn is_far([measured, simulated]: [f64; 2], slack: f64) -> bool {
    measured.max(simulated) > FAR_FACTOR * measured.min(simulated)
        && (measured - simulated).abs() > slack
}

/// Simulates the scenario beside a system that was measured with this sampling ratio.
pub(crate) fn compare(
    inputs: &Inputs,
    model: &Model,
    sampling: f64,
    stop: Stop<'_>,
) -> Result<ModelCheck, Error> {
    cost::check([inputs], 1, 1)?;
    let simulated = simulated::simulate(inputs, model.figures.requests, stop)?;
    let scenario = inputs.scenario();
    let measured =
        |figures: Figures| Side { rate: model.rate(&figures).map(|rate| rate / sampling), figures };
    let row = |name: &str, measured, simulated| Row { name: name.to_owned(), measured, simulated };
    let traced = Names::new(model.services.iter().map(|service| service.name.as_str()));
    let mut left: SortedMap<&str, Figures> =
        model.services.iter().map(|service| (service.name.as_str(), service.figures)).collect();
    let mut services = Vec::new();
    let mut names = SortedMap::new();
    for (service, simulated) in scenario.services.iter().zip(simulated.services) {
        let (name, figures) =
            traced.find(&service.name).and_then(|name| left.remove_entry(name)).unzip();
        names.extend(name.map(|name| (name, service.name.as_str())));
        services.push(row(&service.name, measured(figures.unwrap_or_default()), simulated));
    }
    let absent = Side { rate: Some(0.0), ..Side::default() };
    services.extend(left.into_iter().map(|(name, figures)| row(name, measured(figures), absent)));
    Ok(ModelCheck {
        scenario: scenario.name.clone(),
        end_to_end: row("end to end", measured(model.figures), simulated.end_to_end),
        services,
        calls: calls::compare(scenario, &simulated.loads, model, &names),
        runs: simulated.runs,
        warnings: model
            .notes
            .iter()
            .filter(|note| note.kind == NoteKind::Warning)
            .cloned()
            .collect(),
    })
}
