//! Joins a measured system and its settings into a scenario and its baseline stack.
//!
//! Either may be missing. What no input states is assumed, marked in the text, and reported.

mod allowances;
mod connections;
mod declared;
mod direct;
mod join;
mod narrow;
mod plan;
mod ranges;
mod stack;
pub mod stated;
pub mod streams;
#[cfg(test)]
mod tests;
mod text;
mod wire;
mod work;
mod write;
mod writes;

use std::borrow::Cow;

use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedSet;
use thiserror::Error;

pub use self::connections::POOL_SOURCE;
use self::join::Joined;
use self::plan::Plan;
use self::write::Writer;
use crate::model::{Load, Model};
use crate::note::{Note, NoteKind};
use crate::settings::{System, SystemSettings};
use crate::usage::Usage;

/// What the user states and metrics show, besides traces and settings.
#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    /// The name of the scenario.
    pub name: String,
    /// The path of the baseline, relative to the scenario.
    pub stack_file: String,
    /// The share of all requests that were traced: above 0, at most 1.
    pub sampling: f64,
    /// Whether the user, the spans or metrics state that share.
    pub knows_sampling: bool,
    /// The number of clients of a closed load, each of which waits for its response. Calm traces
    /// cannot show it. `None`: the load is open.
    pub clients: Option<u32>,
    /// How long users wait. `None`: 10 s, or three times the slowest traced request.
    pub patience: Option<Duration>,
    /// Whether the scenario gets episodes of faults. They stand last in its text.
    pub has_faults: bool,
    /// What metrics show of the measured system.
    pub usage: Usage,
}

impl Options {
    /// The defaults for a scenario of this name, whose baseline is `NAME.stack.toml`.
    pub fn new(name: &str) -> Options {
        Options {
            name: name.to_owned(),
            stack_file: format!("{name}.stack.toml"),
            sampling: 1.0,
            knows_sampling: false,
            clients: None,
            patience: None,
            has_faults: true,
            usage: Usage::default(),
        }
    }

    /// Checks the ranges, which needs no file.
    ///
    /// # Errors
    /// If an option is out of range.
    pub fn check(&self) -> Result<(), BadOption> {
        if self.patience.is_some_and(Duration::is_zero) {
            return Err(BadOption::Patience);
        }
        check_sampling(self.sampling)
    }
}

/// Checks the share of the requests that were traced.
///
/// # Errors
/// If it is not above 0 and at most 1.
pub fn check_sampling(share: f64) -> Result<(), BadOption> {
    if (1e-9..=1.0).contains(&share) { Ok(()) } else { Err(BadOption::Sampling(share)) }
}

/// An option that is out of range, or contradicts the traces.
#[derive(Clone, Debug, PartialEq, Error)]
pub enum BadOption {
    /// The sampling ratio is no share.
    #[error("the sampling ratio is {0}\n  fix: state a share above 0 and at most 1, such as 0.01")]
    Sampling(f64),
    /// The patience is zero.
    #[error("users cannot wait for no time\n  fix: state a time above 0, such as 10s")]
    Patience,
    /// So few clients cannot send the load.
    #[error("{stated} clients cannot send this load\n  fix: state at least {needed}")]
    TooFewClients {
        /// The clients of the options.
        stated: u32,
        /// The fewest that can.
        needed: u32,
    },
}

/// The result of an import.
#[derive(Clone, Debug, PartialEq)]
pub struct Import {
    /// The text of the scenario.
    pub scenario: String,
    /// The text of its baseline.
    pub stack: String,
    /// What was measured, read, assumed and ignored, in this order; what is about the whole
    /// system first.
    pub notes: Vec<Note>,
    /// A sentence on the share of the requests that count as writes; `None` without traces.
    pub writes: Option<String>,
}

/// Writes the scenario and the baseline of a system.
///
/// # Errors
/// If an option is out of range or contradicts the traces.
pub fn import(
    measured: Option<&Model>,
    settings: &SystemSettings,
    options: &Options,
) -> Result<Import, BadOption> {
    options.check()?;
    let mut notes = Notes::default();
    let model = &match measured {
        Some(model) => declared::with_lone_streams(model, settings),
        None => {
            notes.assumed("the times of requests, and their calls; import traces to measure them");
            Cow::Owned(declared::model(settings, &mut notes))
        }
    };
    if settings.systems == [System::Kubernetes] {
        notes.assumed(
            "no mesh, so no timeout or retry to tune; with Istio, import the Namespace too",
        );
    }
    for note in model.notes.iter().chain(&options.usage.notes).chain(&settings.notes) {
        notes.push(note.clone());
    }
    let loads = load_names(model);
    let mut joined = Joined::new(model, &loads, settings, &mut notes);
    wire::drop_ineffective(model, &loads, &settings.systems, &mut joined, &mut notes);
    let mut plan = Plan::new(model, &joined, &settings.systems, options, &mut notes);
    narrow::set_work(&mut plan, model, &options.usage, &mut notes);
    let closed =
        options.clients.map(|clients| close_loads(model, &plan.rates, clients)).transpose()?;
    let write = |plan: &Plan<'_>, notes: &mut Notes| {
        let has_workloads = settings.systems.contains(&System::Kubernetes);
        let writer = Writer { model, plan, options, has_workloads, out: text::Toml::default() };
        writer.scenario(&loads, closed.as_deref(), notes)
    };
    // Widening needs the scenario's own queueing model, so a draft is written and parsed first. If
    // the draft is invalid, the caller gets the error when it parses the final text.
    let draft = write(&plan, &mut Notes::default());
    if let Ok(ample) = hms_scenario::parse(&draft, &|_| Err(String::new())) {
        ranges::widen(&mut plan, model, &joined, &settings.systems, &ample.scenario);
    }
    narrow::ranges(&mut plan, model, options, settings, &mut notes);
    let scenario = write(&plan, &mut notes);
    let direct = direct::callees(model, &settings.systems, &joined, &mut notes);
    let stack = stack::write(settings, Some(plan.patience), &joined, &direct, &mut notes);
    notes.0.shared_sort_by_key(|note| (note.kind, note.place.is_some()));
    Ok(Import {
        scenario,
        stack,
        notes: notes.0,
        writes: writes::summary(model, &plan.called_writes),
    })
}

/// Names each load differently from every service, since an override's `from` can mean either.
fn load_names(model: &Model) -> Vec<String> {
    let services: SortedSet<&str> =
        model.services.iter().map(|service| service.name.as_str()).collect();
    let name = |load: &Load| {
        let mut name = match model.loads.len() {
            1 => "users".to_owned(),
            _ => format!("users-of-{}", model.services[load.service].name),
        };
        while services.contains(name.as_str()) {
            name.insert(0, '_');
        }
        name
    };
    model.loads.iter().map(name).collect()
}

/// A load whose clients each wait for a response before they send again.
#[derive(Clone, Copy, Debug)]
struct ClosedLoad {
    clients: u32,
    /// The mean pause between a response and the client's next request.
    think_seconds: f64,
}

/// Divides the clients among the loads so that each load keeps its rate (Little's law).
fn close_loads(model: &Model, rates: &[f64], clients: u32) -> Result<Vec<ClosedLoad>, BadOption> {
    let latencies = || model.loads.iter().map(|load| load.figures.mean.as_secs_f64());
    let waiting: f64 = rates.iter().zip(latencies()).map(|(rate, latency)| rate * latency).sum();
    if f64::from(clients) <= waiting {
        return Err(BadOption::TooFewClients { stated: clients, needed: (waiting + 1.0) as u32 });
    }
    let think = (f64::from(clients) - waiting) / rates.iter().sum::<f64>();
    let close = |(rate, latency): (&f64, f64)| {
        // Clients are whole, and each load needs more of them than are waiting.
        let clients = (rate * (think + latency)).round().max((rate * latency).floor() + 1.0);
        ClosedLoad { clients: clients as u32, think_seconds: (clients / rate - latency).max(1e-6) }
    };
    Ok(rates.iter().zip(latencies()).map(close).collect())
}

/// The method of an operation that settings name as `package.Service/Method`; a path stays whole.
fn method(operation: &str) -> &str {
    match operation.trim_start_matches('/').split_once('/') {
        Some((service, method)) if service.contains('.') && !method.is_empty() => method,
        _ => operation,
    }
}

/// The report of an import while it is written.
#[derive(Debug, Default)]
struct Notes(Vec<Note>);

impl Notes {
    fn push(&mut self, note: Note) {
        self.0.push(Note { text: text::one_line(&note.text), ..note });
    }

    fn assumed(&mut self, text: impl Into<String>) {
        self.push(Note::new(NoteKind::Assumed, text.into(), None));
    }

    fn list(&mut self, kind: NoteKind, heading: &str, items: &[impl std::fmt::Display]) {
        self.0.extend(Note::listing(kind, heading, items));
    }

    fn ignored(&mut self, text: String) {
        self.push(Note::new(NoteKind::Ignored, text, None));
    }
}
