//! The four main figures of a run, beside their SLOs.

use hms_inspect::session::Chronicle;
use hms_scenario::model::{Slo, SloGoal, SloScope};
use hms_search::{percent, time_text};
use hms_study::scorecard::promised;
use hms_trial::{ObjectiveKind, Unit};

use crate::figures::{NOTHING, figure, meaning};

/// A figure on a tile.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Figure {
    /// Its name.
    pub name: String,
    /// Its value, with the unit.
    pub value: String,
    /// Its limit, or what it is compared with.
    pub note: String,
    /// Whether it is good or bad; `None` if nothing says so.
    pub is_good: Option<bool>,
    /// Its definition.
    pub help: String,
}

/// Error rate, latency, time to detect and time to restore service.
pub(super) fn figures(chronicle: &Chronicle) -> [Figure; 4] {
    let figure = |name: &str, objective: ObjectiveKind, text: fn(f64) -> String| Figure {
        name: name.to_owned(),
        value: chronicle.value(objective).map_or_else(|| NOTHING.to_owned(), text),
        note: "no SLO".to_owned(),
        is_good: None,
        help: meaning(objective.name()).to_owned(),
    };
    let mut errors = figure("Error rate", ObjectiveKind::ClientLoss, percent);
    let mut latency = figure("Latency p99", ObjectiveKind::LatencyAllP99, time_text);
    let mut detection = figure("Time to detect, p99", ObjectiveKind::DetectionP99, time_text);
    let mut restore = figure("Time to restore service", ObjectiveKind::RestoreMean, time_text);
    "failures count as slow".clone_into(&mut latency.note);
    // A censored time counts as the length of the run.
    let is_censored = |seconds: f64| seconds >= chronicle.end().as_secs_f64();
    let times: Vec<f64> =
        chronicle.episodes.iter().filter_map(|episode| episode.detection_seconds).collect();
    match (chronicle.value(ObjectiveKind::DetectionP99), promised(ObjectiveKind::DetectionP99)) {
        (Some(seconds), _) if is_censored(seconds) => {
            let missed = times.iter().filter(|time| is_censored(**time)).count();
            "never".clone_into(&mut detection.value);
            detection.note = format!("{missed} of {} undetected", times.len());
            detection.is_good = Some(false);
        }
        (Some(seconds), Some(target)) => {
            detection
                .judge(&format!("target {}", time_text(target.limit())), target.is_met_by(seconds));
        }
        _ => "nothing to detect".clone_into(&mut detection.note),
    }
    let judged = || chronicle.episodes.iter().filter(|episode| episode.is_judged);
    let censored = judged().filter(|episode| episode.is_censored).count();
    restore.note = match judged().count() {
        0 if chronicle.episodes.is_empty() => "no faults".to_owned(),
        0 => "not measured".to_owned(),
        faults if censored > 0 => format!("{censored} of {faults} not restored"),
        1 => "after 1 fault".to_owned(),
        faults => format!("mean of {faults} faults"),
    };
    if censored > 0 {
        restore.value.insert_str(0, "over ");
        restore.is_good = Some(false);
    }
    for (slo, value) in chronicle.inputs.scenario().slos.iter().zip(&chronicle.slos) {
        let Some(value) = *value else { continue };
        let limit = slo.goal.limit();
        let is_met = slo.goal.kept(value);
        match slo.goal {
            SloGoal::SuccessRate { of: SloScope::All, .. } => {
                errors.judge(&format!("SLO {}", percent(1.0 - limit)), is_met);
            }
            SloGoal::Latency { load: None, quantile, .. } => {
                // The SLO has a quantile of its own, and counts failed requests.
                let quantile = hms_machine::format::compact(100.0 * quantile.get());
                latency.name = format!("Latency p{quantile}");
                latency.value =
                    if value.is_finite() { time_text(value) } else { "no response".to_owned() };
                latency.help = format!("The SLO “{}”. Failed requests count as slow.", slo.name);
                latency.judge(&format!("SLO {}", time_text(limit)), is_met);
            }
            SloGoal::Outage { .. } if censored == 0 => {
                restore.judge(&format!("outage SLO {}", time_text(limit)), is_met);
                restore.help +=
                    &format!(" The SLO judges the longest outage: {}.", time_text(value));
            }
            // The others are in the tab Figures.
            SloGoal::SuccessRate { .. } | SloGoal::Latency { .. } | SloGoal::Outage { .. } => {}
        }
    }
    [errors, latency, detection, restore]
}

/// The SLOs of the scenario, each with its value in the run.
pub(super) fn slos(chronicle: &Chronicle) -> Vec<Figure> {
    let slos = chronicle.inputs.scenario().slos.iter().zip(&chronicle.slos);
    slos.map(|(slo, value)| Figure::of_slo(slo, *value)).collect()
}

impl Figure {
    /// An SLO with its value, which is `None` if there was nothing to measure.
    fn of_slo(slo: &Slo, value: Option<f64>) -> Figure {
        let (unit, what) = match slo.goal {
            SloGoal::SuccessRate { .. } => (Unit::Ratio, "the success rate"),
            SloGoal::Latency { .. } => (Unit::Seconds, "the latency at its quantile"),
            SloGoal::Outage { .. } => (Unit::Seconds, "the longest outage of clients"),
        };
        let sign = if slo.goal.is_least() { ">=" } else { "<=" };
        let limit = format!("{sign} {}", figure(Some(slo.goal.limit()), unit));

        let mut tile = Figure {
            name: slo.name.clone(),
            value: figure(value, unit),
            note: format!("{limit}: not measured"),
            is_good: None,
            help: format!("{}: an SLO of the scenario, for {what}.", slo.name),
        };
        if let Some(value) = value {
            tile.judge(&limit, slo.goal.kept(value));
        }
        tile
    }

    fn judge(&mut self, limit: &str, is_met: bool) {
        self.note = format!("{limit}: {}", if is_met { "met" } else { "missed" });
        self.is_good = Some(is_met);
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;

    use super::*;

    #[test]
    fn an_slo_is_held_against_its_own_limit() {
        let goal = SloGoal::Outage { most: Duration::from_secs(2) };
        let slo = Slo { name: "short outages".to_owned(), goal };
        let of = |value| {
            let tile = Figure::of_slo(&slo, value);
            [tile.value, tile.note]
        };

        assert_eq!(of(Some(0.5)), ["500 ms", "<= 2.00 s: met"]);
        assert_eq!(of(Some(3.0)), ["3.00 s", "<= 2.00 s: missed"]);
        assert_eq!(of(None)[1], "<= 2.00 s: not measured");
    }
}
