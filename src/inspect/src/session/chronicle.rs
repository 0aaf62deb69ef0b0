//! Everything that is known of a run that has ended.

use std::path::Path;
use std::sync::Arc;

use hms_inputs::seeds::{SEED, SEED_TEXT};
use hms_inputs::{InputError, Inputs};
use hms_machine::{AgentId, Instant, NodeId, ServiceId};
use hms_results::reasons::{self, NamedReason};
use hms_results::{Columns, Results, ResultsError, Table, frame, plots, replay};
use hms_sim::cluster::topology::Topology;
use hms_sim::faults::{FaultId, Schedule, Victims};
use hms_sim::services::placement::Placement;
use hms_sim::world::Traffic;
use hms_trial::checkers::quorum::QuorumLost;
use hms_trial::{DEFINITIONS, Definition, Objective, ObjectiveKind, Outcome, TraceRow};
use polars::prelude::{Column, DataFrame};
use thiserror::Error;

/// A run and what is known of it. It is made once and never changed.
#[derive(Clone, Debug)]
pub struct Chronicle {
    /// What was run.
    pub inputs: Inputs,
    /// The faults.
    pub schedule: Arc<Schedule>,
    /// Which agent was deployed where.
    pub places: Placement,
    /// Where nodes stand, ingress nodes included.
    pub topology: Topology,
    /// The trace.
    pub trace: Vec<TraceRow>,
    /// Each fault with its detection and recovery, in the order of the schedule.
    pub episodes: Vec<Episode>,
    /// The table of incidents, as `hms run` writes it.
    pub incidents: Columns,
    /// Every objective; for a stored run those that were measured when it was written.
    pub objectives: Vec<Objective>,
    /// Values of the objectives that the scenario sets (`[[slo]]`), in their order: shares, or
    /// seconds. `None` where there was nothing to measure.
    pub slos: Vec<Option<f64>>,
    /// Why requests and calls failed, and how time was spent. `None` if the run was stored before
    /// this was counted.
    pub reasons: Option<Vec<NamedReason>>,
    /// Series and latencies, as charts show them.
    pub picture: plots::Run,
    /// The other columns of the series, one value per row: name, unit and values.
    pub columns: Vec<SeriesColumn>,
    /// Calls between services over time. Only a [`Recording`](super::Recording) has them.
    pub traffic: Option<Arc<Traffic>>,
    /// Hash over every event, 16 hexadecimal digits.
    pub hash: String,
    /// Events dispatched.
    pub events: u64,
    /// The mechanism behind its outages, in a sentence. A stored run has none.
    pub why: Option<String>,
    /// The loss of its quorum in words, if the run ended without one. A stored run has none.
    pub lost_quorum: Option<String>,
    tables: Tables,
}

/// A column of the series.
#[derive(Clone, Debug, PartialEq)]
pub struct SeriesColumn {
    /// Its name in the table.
    pub name: &'static str,
    /// Its unit.
    pub unit: &'static str,
    /// Its meaning.
    pub help: &'static str,
    /// One value per row; NaN if there is none.
    pub values: Vec<f64>,
}

/// A fault, its detection and its end, as in the table of incidents.
#[derive(Clone, Debug, PartialEq)]
pub struct Episode {
    /// The fault.
    pub fault: FaultId,
    /// Name of the rule that made it.
    pub name: String,
    /// Kind of fault, as in a scenario file.
    pub kind: String,
    /// What it affected, for display.
    pub victims: String,
    /// Beginning of the fault.
    pub start: Instant,
    /// Its end, or the recovery that has cured a hang sooner; none if it lasts beyond the run.
    pub end: Option<Instant>,
    /// When a node detected it first.
    pub detected: Option<Instant>,
    /// The node that detected it first.
    pub detector: Option<NodeId>,
    /// What was detected first.
    pub notice: Option<String>,
    /// The reported cause.
    pub cause: Option<String>,
    /// When the effects of the fault were gone.
    pub recovered: Option<Instant>,
    /// When every agent that went down had served a request again.
    pub verified: Option<Instant>,
    /// When service was restored for everything that the fault affected.
    pub restored: Option<Instant>,
    /// From its first effect to its first detection, seconds, as the objectives count it: the
    /// length of the run if it was never detected.
    pub detection_seconds: Option<f64>,
    /// From when recovery was possible until the effects of the fault were gone, counted in the
    /// same way.
    pub recovery_seconds: Option<f64>,
    /// From the first detection until the success rate of callers was back to normal, counted in
    /// the same way.
    pub service_seconds: Option<f64>,
    /// From its beginning until the success rate of callers was back to normal, seconds; none if no
    /// caller was affected, or the run was stored before this was measured.
    pub outage_seconds: Option<f64>,
    /// Time to restore service, seconds; none if the run was stored before this was measured.
    pub restore_seconds: Option<f64>,
    /// Its parts: detecting, deciding and starting.
    pub restore_parts: [f64; 3],
    /// From its first effect to its first detection, seconds, even if no objective counts it.
    pub time_to_detect: Option<f64>,
    /// Whether the run ended before service was restored.
    pub is_censored: bool,
    /// Requests of clients that failed, got a fallback response or stalled because of it.
    pub missed_requests: u64,
    /// Whether the objectives of the time to restore service count it.
    pub is_judged: bool,
    /// Rungs of the actions on affected agents, in order.
    pub rungs: Option<String>,
    /// Hosts that it affected.
    pub nodes: Vec<NodeId>,
    /// Agents whose callers are affected.
    pub agents: Vec<AgentId>,
    /// Services that it affected as a whole.
    pub service: Option<ServiceId>,
}

/// Why a folder cannot be shown.
#[derive(Debug, Error)]
pub enum ChronicleError {
    /// The folder cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// This version does not accept its inputs.
    #[error("this version of hms does not accept the inputs that are stored in the folder: {0}")]
    Inputs(#[from] InputError),
}

impl Chronicle {
    /// Builds it from a run that has just ended.
    pub fn of(inputs: &Inputs, outcome: Outcome) -> Chronicle {
        let table = |table| frame(table, inputs, &outcome);
        let tables = Tables { incidents: table(Table::Incidents), series: table(Table::Series) };
        let mut picture = plots::Run::of(inputs, &outcome);
        if plots::Kind::Learning.suits(&picture) {
            // A fork has faults that its inputs lack.
            let mut trial = inputs.trial();
            trial.schedule = Some(Schedule::clone(&outcome.schedule));
            picture.add_control(&trial);
        }
        let why = outcome.diagnosis(&inputs.trial().scenario).map(|diagnosis| diagnosis.sentence);
        let lost_quorum = outcome.findings.quorum_lost.as_ref().map(|lost| {
            format!("The {}. {}.", lost.text(inputs.scenario()), QuorumLost::CONSEQUENCE)
        });
        let schedule = Arc::clone(&outcome.schedule);
        let rest = Rest {
            picture,
            hash: outcome.hash.to_string(),
            events: outcome.events,
            reasons: Some(reasons::of(inputs.scenario(), &outcome)),
            slos: outcome.slos,
            objectives: outcome.objectives,
            trace: outcome.recorder.trace,
        };
        let traffic = outcome.recorder.traffic.map(|mut traffic| {
            traffic.end_interval();
            Arc::from(traffic)
        });
        Chronicle { traffic, why, lost_quorum, ..Chronicle::new(inputs, schedule, &tables, rest) }
    }

    /// Reads it from the folder of a run. Every file is checked against the manifest.
    pub fn read(folder: &Path) -> Result<Chronicle, ChronicleError> {
        let results = hms_results::read(folder)?;
        let inputs = replay::stored_inputs(&results)?;
        // The schedule is made before the run, from the inputs alone.
        let schedule = inputs.trial().simulation().model.schedule;
        let tables = Tables {
            incidents: results.table(Table::Incidents)?,
            series: results.table(Table::Series)?,
        };
        let mut picture = plots::Run::read(&results)?;
        if plots::Kind::Learning.suits(&picture) && !results.manifest().live {
            picture.add_control(&inputs.trial());
        }
        let rest = Rest {
            picture,
            hash: results.manifest().trace_hash.clone(),
            events: results.manifest().events,
            objectives: objectives(&results)?,
            slos: slos(&results)?,
            reasons: reasons::read(&results)?,
            trace: results.trace()?,
        };
        Ok(Chronicle::new(&inputs, schedule, &tables, rest))
    }

    fn new(inputs: &Inputs, schedule: Arc<Schedule>, tables: &Tables, rest: Rest) -> Chronicle {
        let Rest { picture, hash, events, objectives, slos, reasons, trace } = rest;
        let places = Placement::new(&inputs.trial().scenario);
        let topology = Topology::new(inputs.scenario());
        let mut chronicle = Chronicle {
            inputs: inputs.clone(),
            schedule,
            places,
            topology,
            trace,
            episodes: Vec::new(),
            incidents: Columns::of(&tables.incidents).expect(CHECKED),
            objectives,
            slos,
            reasons,
            picture,
            columns: columns(&tables.series),
            traffic: None,
            why: None,
            lost_quorum: None,
            tables: tables.clone(),
            hash,
            events,
        };
        chronicle.episodes = episodes(&tables.incidents, &chronicle);
        chronicle
    }

    /// The incidents or the series as `hms run` writes them. It keeps no other table.
    pub fn table(&self, table: Table) -> Option<DataFrame> {
        match table {
            Table::Incidents => Some(self.tables.incidents.clone()),
            Table::Series => Some(self.tables.series.clone()),
            _ => None,
        }
    }

    /// The incidents with the seed in each row, as a sweep has them, so that a row can be replayed
    /// without the folder of its run.
    pub fn incidents_with_seed(&self) -> DataFrame {
        let incidents = &self.tables.incidents;
        let seed = self.inputs.seed().0;
        let seeds = [
            Column::new(SEED.into(), vec![seed; incidents.height()]),
            Column::new(SEED_TEXT.into(), vec![seed.to_string(); incidents.height()]),
        ];
        incidents.hstack(&seeds).expect("the columns are new, and as long as the others")
    }

    /// The end of the run.
    pub fn end(&self) -> Instant {
        Instant::ZERO + self.inputs.scenario().run.duration
    }

    /// Name of an agent: its service and its number.
    pub fn agent_name(&self, agent: AgentId) -> String {
        match self.places.agents.get(agent.index()) {
            Some(place) => format!(
                "{} {}",
                self.inputs.scenario().services[place.service.index()].name,
                place.replica
            ),
            None => agent.to_string(),
        }
    }

    /// The value of an objective.
    pub fn objective(&self, name: &str) -> Option<f64> {
        self.value(ObjectiveKind::named(name)?)
    }

    /// The value of an objective; `None` if the run gave nothing to measure.
    pub fn value(&self, kind: ObjectiveKind) -> Option<f64> {
        self.objectives.iter().find(|objective| objective.definition.kind == kind)?.value
    }
}

#[derive(Clone, Debug)]
struct Tables {
    incidents: DataFrame,
    series: DataFrame,
}

struct Rest {
    picture: plots::Run,
    hash: String,
    events: u64,
    objectives: Vec<Objective>,
    slos: Vec<Option<f64>>,
    reasons: Option<Vec<NamedReason>>,
    trace: Vec<TraceRow>,
}

/// Why the columns below are there: the schema was checked when the table was read.
const CHECKED: &str = "a table that was read has its documented columns";

fn objectives(results: &Results) -> Result<Vec<Objective>, ResultsError> {
    // Objectives that were not measured when the run was written are left out.
    let runs = Columns::read(&results.folder().join(Table::Runs.file()))?;
    let objective = |definition: &'static Definition| {
        let value = runs.number(definition.name)?.first().copied().filter(|value| !value.is_nan());
        Some(Objective { definition, value })
    };
    Ok(DEFINITIONS.iter().filter_map(objective).collect())
}

fn slos(results: &Results) -> Result<Vec<Option<f64>>, ResultsError> {
    if !results.has(Table::Slos) {
        return Ok(Vec::new());
    }
    let table = Columns::read(&results.folder().join(Table::Slos.file()))?;
    let values = table.number("value").unwrap_or_default();
    Ok(values.iter().map(|value| Some(*value).filter(|value| !value.is_nan())).collect())
}

fn columns(series: &DataFrame) -> Vec<SeriesColumn> {
    let numbers = Table::Series
        .columns()
        .into_iter()
        .filter(|column| !matches!(column.name, "run_id" | "time_ns" | "time_s"));
    let values = |name: &str| {
        let column = series.column(name).expect(CHECKED);
        match (column.i64(), column.f64()) {
            (Ok(counts), _) => {
                counts.iter().map(|value| value.map_or(f64::NAN, |value| value as f64)).collect()
            }
            (_, Ok(floats)) => floats.iter().map(|value| value.unwrap_or(f64::NAN)).collect(),
            (Err(_), Err(_)) => Vec::new(),
        }
    };
    numbers
        .map(|column| SeriesColumn {
            name: column.name,
            unit: column.unit,
            help: column.help,
            values: values(column.name),
        })
        .collect()
}

fn episodes(incidents: &DataFrame, chronicle: &Chronicle) -> Vec<Episode> {
    let instants = |name: &str| -> Vec<Option<Instant>> {
        let column = incidents.column(name).and_then(|column| column.i64()).expect(CHECKED);
        column
            .iter()
            .map(|value| value.map(|nanos| Instant::from_nanos(nanos.unsigned_abs())))
            .collect()
    };
    let texts = |name: &str| -> Vec<Option<String>> {
        let column = incidents.column(name).and_then(|column| column.str()).expect(CHECKED);
        column.iter().map(|text| text.map(str::to_owned)).collect()
    };
    let ids = |name: &str| -> Vec<Option<u32>> {
        incidents.column(name).and_then(|column| column.u32()).expect(CHECKED).iter().collect()
    };
    let floats = |name: &str| -> Vec<Option<f64>> {
        incidents.column(name).and_then(|column| column.f64()).expect(CHECKED).iter().collect()
    };
    let faults = ids("fault");
    let detectors = ids("detector");
    let names = texts("name");
    let kinds = texts("kind");
    let victims = texts("victims");
    let notices = texts("notice");
    let causes = texts("cause");
    let rungs = texts("rungs");
    let [starts, ends, detected, recovered, verified, restored, suffered] = [
        "start_ns",
        "end_ns",
        "detected_ns",
        "recovered_ns",
        "verified_ns",
        "restored_ns",
        "suffered_ns",
    ]
    .map(instants);
    let restore = floats("restore_s");
    let parts = ["restore_detecting_s", "restore_deciding_s", "restore_starting_s"].map(floats);
    let times_to_detect = floats("detection_s");
    let [censored, missed, judged] = ["restore_censored", "missed_requests", "judged"]
        .map(|name| chronicle.incidents.number(name).expect(CHECKED));
    let outage = floats("client_outage_s");
    // A table of the first version has the times of events that came, and no others.
    let version = if outage.iter().any(Option::is_some) { "_counted" } else { "" };
    let [detection, recovery, service] = ["detection", "recovery", "service_recovery"]
        .map(|name| floats(&format!("{name}{version}_s")));
    let rows = faults.iter().enumerate().filter_map(|(row, fault)| {
        let fault = chronicle.schedule.faults.get(fault.as_ref().copied()? as usize)?;
        let scenario = chronicle.inputs.scenario();
        let (nodes, agents) =
            hms_trial::fault_targets(fault, scenario, &chronicle.places, &chronicle.trace);
        Some(Episode {
            fault: fault.id,
            name: names[row].clone().unwrap_or_default(),
            kind: kinds[row].clone().unwrap_or_default(),
            victims: victims[row].clone().unwrap_or_default(),
            start: starts[row].unwrap_or_default(),
            end: hms_trial::shown_end(fault.kind.facts().name, ends[row], recovered[row]),
            detected: detected[row],
            detector: detectors[row].map(NodeId),
            notice: notices[row].clone(),
            cause: causes[row].clone(),
            recovered: recovered[row],
            verified: verified[row],
            restored: restored[row],
            detection_seconds: detection[row],
            recovery_seconds: recovery[row],
            service_seconds: service[row],
            outage_seconds: outage[row].filter(|_| suffered[row].is_some()),
            restore_seconds: restore[row],
            restore_parts: parts.each_ref().map(|part| part[row].unwrap_or(0.0)),
            time_to_detect: times_to_detect[row],
            is_censored: restore[row]
                .map_or(suffered[row].is_some() && restored[row].is_none(), |_| {
                    censored[row] > 0.0
                }),
            missed_requests: missed[row] as u64,
            is_judged: judged[row] > 0.0,
            rungs: rungs[row].clone(),
            nodes,
            agents,
            service: if let Victims::Service(service) = fault.victims {
                Some(service)
            } else {
                None
            },
        })
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use hms_results::Build;

    use super::*;
    use crate::fixture;

    #[test]
    fn a_run_from_a_folder_is_the_run_that_was_written() {
        let slos = "[[slo]]\nanswered = 0.999\n[[slo]]\noutage = \"1ms\"\n";
        let inputs = fixture::inputs_of(&format!("{}\n{slos}", fixture::SCENARIO), 1);
        let outcome = fixture::run(&inputs);
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("run");
        hms_results::write(&path, &inputs, &outcome, &Build::default()).unwrap();
        let fresh = Chronicle::of(&inputs, outcome);
        let read = Chronicle::read(&path).unwrap();
        assert!(fresh.trace == read.trace, "the trace");
        assert_eq!(fresh.episodes, read.episodes);
        assert_eq!(fresh.schedule, read.schedule);
        assert_eq!(fresh.objectives, read.objectives);
        assert!(fresh.slos.len() == 2 && fresh.slos[0].is_some(), "{:?}", fresh.slos);
        assert_eq!((&fresh.slos, &fresh.reasons), (&read.slos, &read.reasons));
        assert!(
            fresh.reasons.is_some_and(|reasons| !reasons.is_empty()),
            "time is spent in every run"
        );
        assert_eq!(fresh.hash, read.hash);
        assert_eq!(fresh.picture, read.picture);
        let rows = fresh.picture.intervals.len();
        assert!(rows > 10 && read.columns.iter().all(|column| column.values.len() == rows));
    }

    #[test]
    fn an_episode_knows_its_targets() {
        let inputs = fixture::inputs(1);
        let chronicle = Chronicle::of(&inputs, fixture::run(&inputs));
        let [cut, crash] = &chronicle.episodes[..] else { panic!("{:?}", chronicle.episodes) };
        assert_eq!((cut.kind.as_str(), cut.nodes.len()), ("partition", 3));
        assert_eq!((crash.kind.as_str(), crash.nodes.len()), ("agent_crash", 0));
        assert!(
            crash.agents.iter().all(|agent| chronicle.agent_name(*agent).starts_with("store")),
            "{crash:?}"
        );
        assert!(crash.detected.is_some());
    }

    #[test]
    fn a_folder_that_was_cut_off_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let error = Chronicle::read(folder.path()).unwrap_err().to_string();
        assert!(error.contains("manifest.json"), "{error}");
    }
}
