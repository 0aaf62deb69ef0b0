//! One fault in the shown run and in the compared one: its phases, and what decided each.

use std::sync::Arc;

use hms_inspect::session::{Episode, Phase, PhaseKind, Reason, phases};
use hms_results::plots::Bars;
use hms_search::time_text;
use hms_stack::Value;

use crate::view::run::RunView;

/// The kinds of phases, in the order in which they can follow each other.
const PHASES: [PhaseKind; 5] =
    [PhaseKind::Detect, PhaseKind::Decide, PhaseKind::Start, PhaseKind::Wait, PhaseKind::Aftermath];

/// What people call a phase.
pub fn phase_name(kind: PhaseKind) -> &'static str {
    match kind {
        // The time to detect ends with the first alarm, and this phase with the decisive one.
        PhaseKind::Detect => "diagnose",
        PhaseKind::Decide => "decide",
        PhaseKind::Start => "start",
        PhaseKind::Wait => "wait",
        PhaseKind::Aftermath => "aftermath",
    }
}

/// The outage of one run.
pub struct Lane {
    /// The run.
    pub run: Arc<RunView>,
    /// The fault in it.
    pub episode: Episode,
    /// Its phases, each with the lines that say what decided its length.
    pub phases: Vec<(Phase, Vec<String>)>,
}

/// One fault under one or two stacks.
pub struct OneFault {
    /// The compared run if it has the same fault, and then the shown one.
    pub lanes: Vec<Lane>,
}

/// The same fault in another run, if that has it.
pub fn twin<'a>(run: &RunView, position: usize, other: &'a RunView) -> Option<&'a Episode> {
    let episode = run.chronicle.episodes.get(position)?;
    let is_same_seed = run.chronicle.inputs.seed() == other.chronicle.inputs.seed();
    other
        .chronicle
        .episodes
        .get(position)
        .filter(|twin| is_same_seed && twin.start == episode.start && twin.name == episode.name)
}

/// What happens, as a clause.
pub fn name(episode: &Episode) -> String {
    if episode.name.contains(' ') {
        return episode.name.clone();
    }
    let is_default = episode.name.is_empty() || episode.name.starts_with(&episode.kind);
    let name = if is_default { &episode.kind } else { &episode.name };
    // A replica is written as `web/0@n1`.
    format!(
        "{} at {}",
        name.replace('_', " "),
        episode.victims.split('/').next().unwrap_or_default()
    )
}

/// Its time to restore service in words.
pub fn outage_text(episode: &Episode) -> String {
    match episode.restore_seconds {
        _ if episode.is_censored => "not restored".to_owned(),
        Some(seconds) if seconds > 0.0 => time_text(seconds),
        Some(_) => "not noticed".to_owned(),
        None => "not measured".to_owned(),
    }
}

impl OneFault {
    /// The fault at a position of the shown run.
    pub fn of(
        run: &Arc<RunView>,
        other: Option<&Arc<RunView>>,
        position: usize,
    ) -> Option<OneFault> {
        let shown = Lane::of(run, run.chronicle.episodes.get(position)?);
        let compared = other.and_then(|other| Some(Lane::of(other, twin(run, position, other)?)));
        Some(OneFault { lanes: compared.into_iter().chain([shown]).collect() })
    }

    /// The seconds of the longest outage.
    pub fn longest(&self) -> f64 {
        self.lanes.iter().map(Lane::seconds).fold(0.0, f64::max)
    }

    /// Another fault that began during its outage, or whose outage had not ended before it.
    pub fn overlapping(&self) -> Option<&Episode> {
        let end = |episode: &Episode| {
            episode.start.as_secs_f64() + episode.restore_seconds.unwrap_or(0.0)
        };
        self.lanes.iter().find_map(|Lane { run, episode, .. }| {
            let mut others =
                run.chronicle.episodes.iter().filter(|other| other.fault != episode.fault);
            others.find(|other| {
                other.start.as_secs_f64() < end(episode) && episode.start.as_secs_f64() < end(other)
            })
        })
    }

    /// What it meant for users.
    pub fn sentence(&self) -> String {
        let shown = &self.lanes[self.lanes.len() - 1];
        let result = match &self.lanes[..] {
            [before, after] if before.result() == after.result() => {
                format!("{} with both settings", after.result())
            }
            [before, after] if before.is_restored() && after.is_restored() => {
                format!("{} instead of {}", after.result(), time_text(before.seconds()))
            }
            [before, after] => format!(
                "{}. With {}, {}",
                after.result(),
                before.run.configuration,
                before.result()
            ),
            _ => shown.result(),
        };
        let mut name = name(&shown.episode);
        if let Some(first) = name.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        format!("{name}: {result}.")
    }

    /// The lanes, for saving.
    pub fn bars(&self) -> Bars {
        let lengths = |lane: &Lane| {
            let of_kind = |kind| lane.phases.iter().filter(move |(phase, _)| phase.kind == kind);
            PHASES.map(|kind| of_kind(kind).fold(0.0, |sum, (phase, _)| sum + phase.seconds))
        };
        let bars =
            self.lanes.iter().map(|lane| (lane.run.configuration.clone(), lengths(lane).to_vec()));
        Bars {
            title: "One fault".to_owned(),
            subtitle: self.sentence(),
            across: "time to restore service (s)".to_owned(),
            parts: PHASES.map(phase_name).to_vec(),
            bars: bars.collect(),
        }
    }
}

impl Lane {
    fn of(run: &Arc<RunView>, episode: &Episode) -> Lane {
        let phases = phases(&run.chronicle, episode).into_iter().map(|phase| {
            let lines = lines_of(&phase.reason);
            (phase, lines)
        });
        Lane { run: Arc::clone(run), episode: episode.clone(), phases: phases.collect() }
    }

    /// The time to restore service.
    pub fn seconds(&self) -> f64 {
        self.episode.restore_seconds.unwrap_or(0.0)
    }

    /// Whether users noticed the fault, and were served again before the run ended.
    pub fn is_restored(&self) -> bool {
        self.seconds() > 0.0 && !self.episode.is_censored
    }

    fn result(&self) -> String {
        match self.episode.restore_seconds {
            _ if self.episode.is_censored => {
                "service is not restored before the run ends".to_owned()
            }
            Some(seconds) if seconds > 0.0 => {
                format!("users are served again after {}", time_text(seconds))
            }
            Some(_) => "users notice nothing".to_owned(),
            None => "this run was stored without its time to restore service".to_owned(),
        }
    }

    /// What goes on so many seconds after the fault began.
    pub fn caption(&self, seconds: f64) -> &'static str {
        if seconds < 0.0 {
            return "The fault has not begun.";
        }
        let mut end = 0.0;
        for (phase, _) in &self.phases {
            end += phase.seconds;
            if seconds < end {
                return match phase.kind {
                    PhaseKind::Detect => "Requests fail or wait. The fault is not confirmed yet.",
                    PhaseKind::Decide => "The fault is known. No remedy has taken effect yet.",
                    PhaseKind::Start => start_caption(phase, seconds - (end - phase.seconds)),
                    PhaseKind::Aftermath => "The fault is over, but requests still fail or wait.",
                    PhaseKind::Wait => "Requests fail or wait. Nothing is restarted.",
                };
            }
        }
        if self.episode.is_censored {
            "The run has ended."
        } else {
            "This fault fails no requests now."
        }
    }
}

/// What goes on so many seconds into the phase that begins with the start of a replica. That phase
/// lasts until users are served, which can be long after the start has ended or failed.
fn start_caption(phase: &Phase, seconds: f64) -> &'static str {
    match &phase.reason {
        Reason::StartUp(time, _) if seconds <= time.as_secs_f64() => {
            "The replica starts. Requests still fail or wait."
        }
        Reason::StartUp(..) => "A replica is ready, but requests still fail or wait.",
        _ => "A start was tried, and has not succeeded. Requests still fail or wait.",
    }
}

/// At most two lines.
fn lines_of(reason: &Reason) -> Vec<String> {
    let line = |(key, value): &(&'static str, Value)| {
        let label = hms_settings::setting(key).map_or(*key, |setting| setting.label);
        match value {
            Value::Integer(count) => format!("{label}: {count}"),
            value => format!("{label}: {}", hms_settings::value_text(key, *value)),
        }
    };
    match reason {
        Reason::Settings(settings) => settings.iter().map(line).collect(),
        Reason::Passed(settings) => {
            let mut lines = vec!["the fault passes by itself".to_owned()];
            if !settings.is_empty() {
                lines.push(Vec::from_iter(settings.iter().map(line)).join(", "));
            }
            lines
        }
        Reason::Held(settings) => vec![
            Vec::from_iter(settings.iter().map(line)).join(", "),
            "and a wait for the recovery guard".to_owned(),
        ],
        Reason::StartUp(time, settings) => {
            let start_up = format!("start-up time: {}", time_text(time.as_secs_f64()));
            std::iter::once(start_up).chain(settings.iter().map(line)).collect()
        }
        Reason::Other(clause) => vec![(*clause).to_owned()],
    }
}
