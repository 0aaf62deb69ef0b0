//! A finished run, prepared for display: its chronicle with every index that drawing needs. It is
//! built by a worker.

mod figures;
mod losses;
mod name;
mod pushes;
mod quorum;
pub mod reasons;
mod recovery;
mod story;
mod timeline;
mod windows;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use hms_inspect::session::{Beliefs, ChainIndex, Chronicle, Flight, Readings, Truth, TruthIndex};
use hms_machine::{Duration, Instant, NodeId};
use hms_results::reasons::NamedReason;
use hms_scenario::model::Assumption;
use hms_sim::world::Traffic;

use super::RunId;
use super::graph::Graph;
use super::lanes::{Lane, Look, Mark, Subject};
use super::pyramid::Pyramid;
pub use figures::Figure;
pub use name::changes;
pub use pushes::Push;
pub use recovery::{RecoveryRow, RunRecovery, TIMES};
pub use story::{Band, FAULTS_SHOWN, Story};
pub use windows::{Window, windows};

/// A run in the form in which pages read it.
pub struct RunView {
    /// Its name within this window.
    pub id: RunId,
    /// Its name in lists.
    pub label: String,
    /// The name of its settings.
    pub configuration: String,
    /// The values that its seed drew from the ranges.
    pub assumptions: Vec<Assumption>,
    /// The run in words.
    pub story: Story,
    /// Error rate, latency, time to detect and time to restore service.
    pub figures: [Figure; 4],
    /// The SLOs of its scenario.
    pub slos: Vec<Figure>,
    /// What its files say that cannot have its effect.
    pub warnings: Vec<String>,
    /// When and why it had no quorum, as a warning.
    pub lost_quorum: Option<String>,
    /// Its pushes of configuration.
    pub pushes: Vec<Push>,
    /// Its error rate over time.
    pub learning: hms_results::plots::LearningCurve,
    /// Its services and calls.
    pub graph: Graph,
    /// The traffic between them. A run from a folder has none until it is restored.
    pub flow: OnceLock<Flow>,
    /// The folder that holds it, if one does.
    pub folder: Option<PathBuf>,
    /// The run from which it was forked, and when.
    pub forked: Option<(RunId, Instant)>,
    /// Wall time that it took to run, where it ran in this window.
    pub wall: Option<Duration>,
    /// Everything that is known of it.
    pub chronicle: Chronicle,
    /// Finds the truth of any instant.
    pub truth: TruthIndex,
    /// Names of its services, by their ids.
    pub services: Vec<String>,
    /// Its swim lanes.
    pub lanes: Vec<Lane>,
    /// Its series by column, in the order of [`Chronicle::columns`].
    pub series: Vec<Pyramid>,
    /// The seconds over which charts and graph count, if the run has few requests.
    pub window: Option<f64>,
    /// The times of its faults.
    pub recovery: RunRecovery,
    /// Finds the chain of any incident.
    pub chains: ChainIndex,
    /// Client requests that failed or got a fallback response, by service and reason, the most
    /// frequent first. `None` if the run was stored before they were counted.
    pub losses: Option<Vec<NamedReason>>,
}

/// The traffic of a run, and the scale on which it is drawn.
pub struct Flow {
    /// The counts.
    pub traffic: Arc<Traffic>,
    /// The most attempts that a call has in any interval.
    pub attempts_max: u64,
}

impl Flow {
    /// That of a run which has recorded its traffic.
    pub fn of(chronicle: &Chronicle) -> Option<Flow> {
        let traffic = Arc::clone(chronicle.traffic.as_ref()?);
        let counts = traffic.rows.iter().flat_map(|row| row.calls.values());
        let attempts_max = counts.map(|counts| counts.attempts).max().unwrap_or(0);
        Some(Flow { traffic, attempts_max })
    }
}

/// Where a run comes from.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// The folder that holds it.
    pub folder: Option<PathBuf>,
    /// The run and the instant at which it was forked.
    pub forked: Option<(RunId, Instant)>,
    /// The name of its settings, if they have one.
    pub configuration: Option<String>,
    /// What a fork has otherwise than its original, in words.
    pub changes: Option<String>,
    /// Wall time that it took.
    pub wall: Option<Duration>,
}

/// The restored simulation state at an instant.
#[derive(Clone, Debug)]
pub struct Moment {
    /// Which run.
    pub run: RunId,
    /// Simulated time.
    pub now: Instant,
    /// Events dispatched.
    pub events: u64,
    /// Rows of the trace that had been written.
    pub rows: usize,
    /// What was true.
    pub truth: Truth,
    /// Beliefs of the selected node; none while it is down or if no node is selected.
    pub beliefs: Option<Beliefs>,
    /// What the selected node had measured by then.
    pub readings: Vec<Readings>,
    /// Pairs of hosts of which the first cannot reach the second.
    pub cuts: Vec<(NodeId, NodeId)>,
    /// Messages in transit, at most [`FLIGHTS_MAX`](super::live::FLIGHTS_MAX).
    pub flights: Vec<Flight>,
    /// How this instant was selected.
    pub led: Led,
}

/// How an instant was selected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Led {
    /// By time. The user may have selected another instant since.
    Asked,
    /// By stepping: the selection follows. With the event that was dispatched last, unless there is
    /// none before or after.
    Stepped(Option<String>),
}

impl RunView {
    /// Prepares a run; takes time in proportion to its trace.
    pub fn new(id: RunId, origin: Origin, chronicle: Chronicle) -> RunView {
        let scenario = chronicle.inputs.scenario();
        let hosts = scenario.cluster.hosts.len();
        let ingress_nodes = scenario.loads.len();
        // Each index reads the whole trace and needs none of the others, so they are built in
        // parallel.
        let (truth, mut lanes, chains) = std::thread::scope(|scope| {
            let truth = scope.spawn(|| TruthIndex::new(hosts, ingress_nodes, &chronicle.trace));
            let chains = scope.spawn(|| ChainIndex::new(&chronicle));
            let lanes = timeline::lanes(&chronicle);
            let failed = "an index that panics brings its worker down, which tells so";
            (truth.join().expect(failed), lanes, chains.join().expect(failed))
        });
        if let Some((_, at)) = origin.forked {
            let row = chronicle.trace.partition_point(|row| row.at <= at).saturating_sub(1);
            let mark = Mark {
                at: at.as_secs_f64(),
                look: Look::Action,
                row: u32::try_from(row).unwrap_or(u32::MAX),
            };
            lanes.insert(
                0,
                Lane::new(
                    "fork: faults, stack".to_owned(),
                    Subject::Fault,
                    chronicle.end().as_secs_f64(),
                    Vec::new(),
                    vec![mark],
                ),
            );
        }
        let times: Arc<[f64]> =
            chronicle.picture.intervals.iter().map(|interval| interval.to).collect();
        let pyramid = |values: &Vec<f64>| match values.len() == times.len() {
            true => Pyramid::new(Arc::clone(&times), values.clone()),
            false => {
                let count = values.len().min(times.len());
                Pyramid::new(times[..count].into(), values[..count].to_vec())
            }
        };
        let series = chronicle.columns.iter().map(|column| pyramid(&column.values)).collect();
        let pushes = pushes::pushes(&chronicle);
        let warnings = hms_inputs::effects::warnings::of_inputs(&chronicle.inputs);
        let label = name::label(&chronicle.inputs, &origin);
        let services = chronicle
            .inputs
            .scenario()
            .services
            .iter()
            .map(|service| service.name.clone())
            .collect();
        let configuration = name::configuration(&chronicle.inputs, &origin);
        let recovery = RunRecovery::of(&chronicle, &label, &configuration);
        let Origin { folder, forked, wall, .. } = origin;
        let losses = chronicle.reasons.as_deref().map(losses::losses);
        RunView {
            id,
            label,
            configuration,
            assumptions: chronicle.inputs.stated_scenario().assumptions(chronicle.inputs.seed()),
            story: Story::of(&chronicle, &pushes),
            warnings,
            pushes,
            slos: figures::slos(&chronicle),
            lost_quorum: quorum::warning(&chronicle),
            learning: chronicle.picture.learning_curve(),
            figures: figures::figures(&chronicle),
            graph: Graph::of(chronicle.inputs.scenario()),
            flow: Flow::of(&chronicle).map_or_else(OnceLock::new, OnceLock::from),
            folder,
            forked,
            wall,
            truth,
            services,
            lanes,
            series,
            window: windows::length(&chronicle.picture.intervals),
            recovery,
            chains,
            losses,
            chronicle,
        }
    }

    /// The first instant that can be restored: a fork has no snapshots of its past.
    pub fn snapshots_begin(&self) -> Instant {
        self.forked.map_or(Instant::ZERO, |(_, at)| at)
    }

    /// Whether its charts can be drawn over those of another run.
    pub fn is_comparable_with(&self, other: &RunView) -> bool {
        let name = |run: &RunView| run.chronicle.inputs.scenario().name.clone();
        self.id != other.id && name(self) == name(other) && self.length() == other.length()
    }

    /// Its name in a legend beside another run: the settings, and what else tells the two apart.
    pub fn name_beside(&self, other: &RunView) -> String {
        let seed = self.chronicle.inputs.seed();
        if seed != other.chronicle.inputs.seed() {
            format!("{}, seed {}", self.configuration, seed.0)
        } else if self.configuration == other.configuration {
            format!("run {}", self.id.0)
        } else {
            self.configuration.clone()
        }
    }

    /// Length, seconds.
    pub fn length(&self) -> f64 {
        self.chronicle.end().as_secs_f64()
    }

    /// A column of the series.
    pub fn column(&self, name: &str) -> Option<&Pyramid> {
        let place = self.chronicle.columns.iter().position(|column| column.name == name)?;
        self.series.get(place)
    }

    /// The name of a node.
    pub fn node_name(&self, node: NodeId) -> String {
        node_name(&self.chronicle, node)
    }
}

/// The name of a host, or of the ingress node of a load.
pub fn node_name(chronicle: &Chronicle, node: NodeId) -> String {
    if node.index() < chronicle.topology.nodes() {
        chronicle.topology.name(node).to_owned()
    } else {
        node.to_string()
    }
}
