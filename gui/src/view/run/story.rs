//! A run in words: one sentence for the whole, and a caption for each fault.

use std::collections::BTreeSet;

use hms_inspect::session::{Chronicle, Episode};
use hms_machine::format::{counted, grouped};
use hms_machine::{Duration, Instant};
use hms_results::plots::Interval;
use hms_scenario::model::{Arrivals, FaultKind, PartitionShape};
use hms_search::{percent, time_text};
use hms_sim::faults::Victims;
use hms_trial::{ObjectiveKind, TraceKind, fault_label};

use super::{Push, RunView, node_name};

/// With more faults than this, neighbouring bands are joined, and playback does not slow down.
pub const FAULTS_SHOWN: usize = 60;
/// From this many attempts per call on, retries are part of the sentence. Chosen by hand.
const AMPLIFIED: f64 = 1.5;

/// A time in which a fault lasts, or several do.
#[derive(Clone, Debug, PartialEq)]
pub struct Band {
    /// Its beginning, in seconds.
    pub from: f64,
    /// Its end.
    pub until: f64,
    /// The name of the fault.
    pub name: String,
    /// What happened, as a sentence.
    pub caption: String,
}

/// What a run has to tell.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Story {
    /// The worst fault and the error rate.
    pub sentence: String,
    /// The instant that shows most: the worst of that fault, or else one within the first fault.
    pub focus: Instant,
    /// The faults in order of their beginning; at most [`FAULTS_SHOWN`].
    pub bands: Vec<Band>,
}

impl Story {
    pub(super) fn of(chronicle: &Chronicle, pushes: &[Push]) -> Story {
        Story {
            sentence: sentence(chronicle, pushes),
            focus: focus(chronicle),
            bands: bands(chronicle, pushes),
        }
    }

    /// The fault that began last among those that last at an instant, or began less than `linger`
    /// seconds before it.
    pub fn band_at(&self, seconds: f64, linger: f64) -> Option<&Band> {
        let lasts =
            |band: &&Band| band.from <= seconds && seconds < band.until.max(band.from + linger);
        self.bands.iter().rfind(lasts)
    }
}

impl RunView {
    /// Whether any of its users wait for a response before they send the next request.
    pub fn has_closed_load(&self) -> bool {
        let loads = &self.chronicle.inputs.scenario().loads;
        loads.iter().any(|load| matches!(load.arrivals, Arrivals::Closed { .. }))
    }

    /// The middle of the fault of this name.
    pub fn middle_of(&self, fault: &str) -> Option<Instant> {
        let episode = self.chronicle.episodes.iter().find(|episode| episode.name == fault)?;
        let end =
            end_of(&self.chronicle, episode).unwrap_or(Instant::MAX).min(self.chronicle.end());
        Some(Instant::from_nanos(episode.start.as_nanos().midpoint(end.as_nanos())))
    }

    /// What an injected fault did, beside the run without it.
    pub fn injection_sentence(&self, fault: &str, before: Option<&RunView>) -> Option<String> {
        let episode = self.chronicle.episodes.iter().find(|episode| episode.name == fault)?;
        let failed = self.failed_requests();
        let rate =
            |run: &RunView| percent(run.chronicle.value(ObjectiveKind::ClientLoss).unwrap_or(0.0));
        let effect = match before {
            // Users who wait send fewer requests. Only the error rate includes those not sent.
            Some(before) if self.has_closed_load() => {
                format!("the error rate went from {} to {}", rate(before), rate(self))
            }
            None if self.has_closed_load() => errors(&self.chronicle),
            _ if failed == 0 => errors(&self.chronicle),
            Some(before) if before.failed_requests() > 0 => {
                match failed.saturating_sub(before.failed_requests()) {
                    0 => "no more requests failed than without it".to_owned(),
                    more => format!("{} failed", requests(more, "more ")),
                }
            }
            Some(_) | None => format!("{} failed", requests(failed, "")),
        };
        Some(format!("{}; {effect}.", with_detection(&self.chronicle, episode)))
    }

    /// This run beside another one of the same scenario.
    pub fn comparison_sentence(&self, other: &RunView) -> Option<String> {
        let rate = percent(self.chronicle.value(ObjectiveKind::ClientLoss)?);
        let other_rate = percent(other.chronicle.value(ObjectiveKind::ClientLoss)?);
        let other = other.name_beside(self);
        Some(format!("Error rate: {rate} with {}, {other_rate} with {other}.", self.configuration))
    }
}

fn requests(count: u64, adjective: &str) -> String {
    format!("{} {adjective}request{}", grouped(count), if count == 1 { "" } else { "s" })
}

/// What clients saw, as a clause.
fn errors(chronicle: &Chronicle) -> String {
    let fallbacks = chronicle.value(ObjectiveKind::Degraded).filter(|share| *share > 0.0);
    let errors = match (chronicle.value(ObjectiveKind::ClientLoss), fallbacks) {
        (None, _) => "the run measured no requests".to_owned(),
        (Some(0.0), None) => "no request failed".to_owned(),
        (Some(0.0), Some(share)) => {
            format!("no request failed, but {} got a fallback response", percent(share))
        }
        (Some(rate), _) => {
            match chronicle.value(ObjectiveKind::SentLoss).filter(|sent| *sent < rate) {
                Some(sent) => format!(
                    "{} of sent requests failed, {} with those not sent",
                    percent(sent),
                    percent(rate)
                ),
                None => format!("{} of all requests failed", percent(rate)),
            }
        }
    };
    match chronicle.value(ObjectiveKind::DuplicateWrites) {
        Some(share) => format!("{errors} ({} executed a write twice)", percent(share)),
        None => errors,
    }
}

/// The fault that cost clients the most requests, and its time to restore service.
fn worst(chronicle: &Chronicle) -> Option<(&Episode, f64)> {
    // An outage of the callers of a service need not reach the clients.
    let is_affected = |kind| chronicle.value(kind).is_some_and(|share| share > 0.0);
    if !is_affected(ObjectiveKind::ClientLoss) && !is_affected(ObjectiveKind::Degraded) {
        return None;
    }
    // Without a time to restore service, there is only the length of the outage.
    let outages = chronicle
        .episodes
        .iter()
        .filter_map(|episode| Some((episode, episode.restore_seconds.or(episode.outage_seconds)?)));
    outages.filter(|(_, seconds)| *seconds > 0.0).max_by(
        |(fault, seconds), (other, other_seconds)| {
            fault.missed_requests.cmp(&other.missed_requests).then(seconds.total_cmp(other_seconds))
        },
    )
}

/// The headline of a run: its worst fault, and what clients saw.
fn sentence(chronicle: &Chronicle, pushes: &[Push]) -> String {
    let errors = errors(chronicle);
    let Some((worst, outage)) = worst(chronicle) else {
        let caught = pushes.iter().filter(|push| push.caught.is_some()).count();
        return match &chronicle.episodes[..] {
            [] if pushes.is_empty() => format!("Without faults, {errors}."),
            [] => format!(
                "Pushes that were refused or rolled back: {caught} of {}; {errors}.",
                pushes.len()
            ),
            [only] => format!("{}; {errors}.", with_detection(chronicle, only)),
            all => format!("With {} faults, {errors}.", all.len()),
        };
    };
    let restored = if worst.is_censored {
        "not restored within the run".to_owned()
    } else {
        format!("restored after {}", time_text(outage))
    };

    // A crash explains its outage by itself. Its caption has the host, and the times until it booted.
    if worst.kind == "crash" && worst.nodes.len() == 1 {
        return format!("A host crashed, and service was {restored}; {errors}.");
    }

    let what = happening(chronicle, worst);
    let retries =
        amplification(chronicle, worst, outage).map_or_else(String::new, |(service, factor)| {
            let service = if what.starts_with(&format!("{service} ")) { "it" } else { service };
            format!(", retries sent {service} {factor:.1} attempts per call,")
        });
    format!("{what}{retries} and service was {restored}; {errors}.")
}

/// The service that got the most retries during an outage, and its attempts per call if those are
/// many.
fn amplification<'a>(
    chronicle: &'a Chronicle,
    episode: &Episode,
    seconds: f64,
) -> Option<(&'a str, f64)> {
    let traffic = chronicle.traffic.as_ref()?;
    let services = &chronicle.inputs.scenario().services;
    let interval = |instant: Instant| instant.as_nanos() / traffic.every.as_nanos();
    let end = episode.start.saturating_add(Duration::from_secs_f64(seconds));
    let during = interval(episode.start)..=interval(end);
    let mut attempts = vec![0_u64; services.len()];
    let mut calls = vec![0_u64; services.len()];
    for row in traffic.rows.iter().filter(|row| during.contains(&row.index)) {
        for ((_, callee), counts) in &row.calls {
            attempts[callee.index()] += counts.attempts_of_ended;
            calls[callee.index()] += counts.ended;
        }
    }
    let service = (0..services.len())
        .max_by_key(|&service| attempts[service].saturating_sub(calls[service]))?;
    let factor = attempts[service] as f64 / calls[service].max(1) as f64;
    (factor >= AMPLIFIED).then_some((&services[service].name, factor))
}

/// When a fault ended: as scheduled, or earlier for a hang that a restart has ended. Tables of
/// incidents up to 0.5 have the beginning of a hang as its end.
fn end_of(chronicle: &Chronicle, episode: &Episode) -> Option<Instant> {
    if episode.kind == "crash" {
        return back_up(chronicle, episode);
    }

    let scheduled =
        chronicle.schedule.faults.get(episode.fault.index()).and_then(|fault| fault.end);
    let is_restarted = episode.kind == "hang" && episode.rungs.is_some();
    scheduled.into_iter().chain(episode.recovered.filter(|_| is_restarted)).min()
}

/// When the last host of a crash was up again. That is later than the scheduled end, since a host
/// has to boot, and another fault may keep it down.
fn back_up(chronicle: &Chronicle, episode: &Episode) -> Option<Instant> {
    let trace = &chronicle.trace;
    let mut down: BTreeSet<_> = episode.nodes.iter().collect();

    let after = &trace[trace.partition_point(|row| row.at <= episode.start)..];
    let last = after.iter().find(|row| {
        matches!(&row.kind, TraceKind::NodeUp(node) if down.remove(node)) && down.is_empty()
    });
    last.map(|row| row.at)
}

fn with_detection(chronicle: &Chronicle, episode: &Episode) -> String {
    let detection = match episode.time_to_detect {
        Some(..0.001) => "detected at once".to_owned(),
        Some(seconds) => format!("detected in {}", time_text(seconds)),
        None => "never detected".to_owned(),
    };
    format!("{}, {detection}", happening(chronicle, episode))
}

/// What a fault did, and for how long: `Host n5 was down for 15 s`.
fn happening(chronicle: &Chronicle, episode: &Episode) -> String {
    let lasting = match end_of(chronicle, episode).filter(|end| *end < chronicle.end()) {
        Some(end) if end == episode.start => String::new(),
        Some(end) => {
            let length = time_text(end.saturating_since(episode.start).as_secs_f64());
            format!(" for {length}{}", booting(chronicle, episode, end).unwrap_or_default())
        }
        None => format!(" from {} on", time_text(episode.start.as_secs_f64())),
    };
    let what = what_happened(chronicle, episode).unwrap_or_else(|| {
        let verb = if lasting.is_empty() { "occurred" } else { "lasted" };
        format!("The fault “{}” {verb}", episode.name)
    });
    format!("{what}{lasting}")
}

/// Why the hosts of a crash were `up` later than its stated length says.
fn booting(chronicle: &Chronicle, episode: &Episode, up: Instant) -> Option<String> {
    let scheduled = chronicle.schedule.faults.get(episode.fault.index())?.end?;
    let [stated, boot] =
        [scheduled.saturating_since(episode.start), up.saturating_since(scheduled)]
            .map(|time| time_text(time.as_secs_f64()));
    (episode.kind == "crash" && scheduled < up)
        .then(|| format!(" ({stated}, and {boot} until it had booted)"))
}

/// The target and a verb; `None` for kinds and targets that have no short wording.
fn what_happened(chronicle: &Chronicle, episode: &Episode) -> Option<String> {
    let fault = chronicle.schedule.faults.get(episode.fault.index())?;
    let target = target_name(chronicle, &fault.victims);
    // Partitions and surges are told with their parameters.
    Some(match &fault.kind {
        FaultKind::Partition(PartitionShape::Isolate(node)) => {
            format!("Host {} was cut off", node_name(chronicle, *node))
        }
        FaultKind::Partition(_) => "The network was partitioned".to_owned(),
        FaultKind::Surge { factor } => format!("{} sent {factor:.1} times the load", target?),
        kind => format!("{} {}", target?, kind.facts().verb?),
    })
}

/// The targets of a fault as the subject of a sentence.
fn target_name(chronicle: &Chronicle, victims: &Victims) -> Option<String> {
    let scenario = chronicle.inputs.scenario();
    Some(match victims {
        Victims::Nodes(nodes) if nodes.len() == 1 => {
            format!("Host {}", node_name(chronicle, nodes[0]))
        }
        Victims::Nodes(nodes) => format!("A group of {} hosts", nodes.len()),
        Victims::Load(load) => scenario.loads[*load].name.clone(),
        Victims::Service(service) => scenario.services[service.index()].name.clone(),
        Victims::Agents(agents) => {
            let service = chronicle.places.agents.get(agents.first()?.index())?.service.index();
            let name = &scenario.services[service].name;
            match agents.len() {
                count if count >= chronicle.places.by_service[service].len() => name.clone(),
                1 => format!("One replica of {name}"),
                _ => format!("A part of {name}"),
            }
        }
        Victims::Links { .. } | Victims::Cluster => return None,
    })
}

fn focus(chronicle: &Chronicle) -> Instant {
    let picture = &chronicle.picture;
    let outage = worst(chronicle).map(|(fault, outage)| (fault.start.as_secs_f64(), outage));
    let (from, length) = outage.unwrap_or((picture.warmup, picture.length));
    let first_fault = picture.faults.first().map(|fault| fault.start);
    let fault_start = outage.map(|(start, _)| start).or(first_fault);
    let seconds = match (worst_interval(&picture.intervals, from, from + length), fault_start) {
        (Some(interval), _) => (interval.from + interval.to) / 2.0,
        // Half a second into the fault.
        (None, Some(start)) => start + 0.5,
        (None, None) => picture.length / 2.0,
    };
    let instant = Instant::ZERO + Duration::from_secs_f64(seconds);
    instant.min(chronicle.end())
}

/// The earliest interval with the most failures and fallback responses between two times.
fn worst_interval(intervals: &[Interval], from: f64, until: f64) -> Option<&Interval> {
    let affected = |interval: &Interval| interval.failed + interval.degraded;
    intervals
        .iter()
        .rev()
        .filter(|interval| interval.to > from && interval.from <= until)
        .filter(|interval| affected(interval) > 0.0)
        .max_by(|interval, other| affected(interval).total_cmp(&affected(other)))
}

fn bands(chronicle: &Chronicle, pushes: &[Push]) -> Vec<Band> {
    let length = chronicle.end().as_secs_f64();
    let until = |end: Option<Instant>| end.map_or(length, |end| end.as_secs_f64().min(length));
    let mut bands = Vec::new();
    for episode in &chronicle.episodes {
        bands.push(Band {
            from: episode.start.as_secs_f64(),
            until: until(end_of(chronicle, episode)),
            name: fault_label(&episode.name, &episode.kind).replace('_', " "),
            caption: format!("{}.", with_detection(chronicle, episode)),
        });
    }
    for push in pushes {
        bands.push(Band {
            from: push.start.as_secs_f64(),
            until: until(push.end.map(|(at, _)| at)),
            name: push.name.clone(),
            caption: format!(
                "The push “{}”: {}.",
                push.name,
                push.end.map_or("not ended", |(_, how)| how)
            ),
        });
    }
    bands.sort_by(|band, other| band.from.total_cmp(&other.from));
    if bands.len() <= FAULTS_SHOWN {
        return bands;
    }
    let slot = |band: &Band| (band.from / length * FAULTS_SHOWN as f64) as usize;
    bands.chunk_by(|band, next| slot(band) == slot(next)).map(joined).collect()
}

/// One band in place of neighbouring ones.
fn joined(bands: &[Band]) -> Band {
    match bands {
        [only] => only.clone(),
        many => Band {
            from: many[0].from,
            until: many.iter().map(|band| band.until).fold(0.0, f64::max),
            name: counted(many.len(), "fault"),
            caption: format!("{} faults began.", many.len()),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::RunId;
    use crate::view::fixture::chronicle_with;
    use crate::view::run::Origin;

    #[test]
    fn the_headline_names_the_costliest_fault_and_the_tile_shows_a_censored_one() {
        let scenario = "version = 1\nrun = { duration = '40s', warmup = '5s' }\ncluster.nodes = 2\n\
            service = [{ name = 'web' }]\nload = [{ service = 'web', arrivals = '50/s' }]\n\
            [[fault]]\nkind = 'replica_down'\nat = '6s'\nfor = '8s'\ntarget.service = 'web'\n\
            [[fault]]\nkind = 'errors'\nshare = 0.2\nat = '20s'\nfor = '1h'\ntarget.service = 'web'";
        let stack = "version = 1\nextends = 'off'";
        let inputs = hms_inputs::Inputs::from_edited(
            scenario,
            stack,
            "".as_ref(),
            hms_machine::Seed(1),
            Default::default(),
        )
        .unwrap();
        let chronicle = Chronicle::of(&inputs, inputs.trial().run().unwrap());
        let run = RunView::new(RunId(1), Origin::default(), chronicle);
        let sentence = &run.story.sentence;
        assert!(
            sentence.starts_with("web was down for 8 s and service was restored"),
            "{sentence}"
        );
        assert_eq!(run.figures[3].note, "1 of 2 not restored");
        // Nothing detects the errors.
        assert_eq!(run.chronicle.episodes[1].time_to_detect, None);
    }

    #[test]
    fn the_sentence_of_an_injected_fault_has_its_target_length_detection_and_effect() {
        let crash =
            "name = \"mine\"\nkind = \"crash\"\nat = \"1s\"\nfor = \"2s\"\ntarget = { node = 1 }";
        let run = RunView::new(RunId(1), Origin::default(), chronicle_with(crash, 1));
        let detection = time_text(run.chronicle.episodes[0].detection_seconds.unwrap());
        let sentence = run.injection_sentence("mine", None).unwrap();
        // The host is still booting when the run ends.
        assert!(
            sentence
                .starts_with(&format!("Host n1 was down from 1 s on, detected in {detection}; ")),
            "{sentence}"
        );
        assert_eq!(sentence.contains("no request failed"), run.failed_requests() == 0);
        assert_eq!(run.story.band_at(2.0, 0.0).map(|band| band.name.as_str()), Some("mine"));

        let quick = format!("{crash}\n[cluster.host]\nboot = \"0.4s\"");
        let run = RunView::new(RunId(2), Origin::default(), chronicle_with(&quick, 1));
        let sentence = run.injection_sentence("mine", None).unwrap();
        assert!(
            sentence
                .starts_with("Host n1 was down for 2.4 s (2 s, and 400 ms until it had booted), "),
            "{sentence}"
        );
        assert_eq!(run.story.band_at(3.5, 0.0), None);
    }
}
