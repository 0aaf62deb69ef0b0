//! Tells periods of different load apart.
//!
//! Their average would be a system that never ran. The model is that of the highest load at which
//! the system was calm, since timeouts and limits must suit it. A lighter load shows how much of
//! its time can be queueing.
//!
//! Pauses of more than 10 s divide traces into periods. If periods of 100 requests or more differ
//! in rate by more than half, the model is that of the highest calm load: its median is at most
//! twice that of the lightest, and its error rate at most one point higher. The assumed `peak` ends
//! at the highest traced load. Loads that follow each other without a pause are averaged.

use std::ops::RangeInclusive;

use hms_machine::format;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::times::{Estimate, Figures, quantile};
use super::visits::{Visit, Visits};
use crate::note::{Note, NoteKind};
use crate::traces::{Spans, Symbol};

/// A pause between requests is a gap in the recording, as between two files, if it is longer than
/// this many ns and this many times the 90th percentile of the pauses.
const GAP_MIN: f64 = 10e9;
const GAP_FACTOR: f64 = 20.0;

/// A period tells its load if it has this many requests, and lasts for this many ns.
const REQUESTS_MIN: usize = 100;
const LENGTH_MIN: u64 = 2_000_000_000;
/// Rates within this factor are one load. For two periods of 100 requests, it is three standard
/// errors.
const SAME_LOAD: f64 = 1.5;

/// A load is calm while its median latency is within this factor of that at the lightest load, and
/// its error rate within this difference.
const CALM_SLOWDOWN: f64 = 2.0;
const CALM_ERRORS: f64 = 0.01;

/// When the traces were recorded, and what their other loads show.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Periods {
    /// The first and the last request of each modelled period; ns since 1970.
    pub(crate) times: Vec<RangeInclusive<u64>>,
    /// The lightest and the highest load as multiples of the modelled one, if there are several.
    pub(crate) loads: Option<RangeInclusive<f64>>,
    /// For each service, the most by which its mean own time exceeds that at the lightest load; ns.
    pub(crate) growth: SortedMap<String, f64>,
}

/// The periods of one load.
struct Level {
    /// Requests per second.
    rate: f64,
    figures: Figures,
    /// For each visit, whether it belongs here.
    members: Vec<bool>,
}

/// The longest of these pauses between requests that would be no gap in the recording; ns.
pub(super) fn longest_pause(pauses: &mut [f64]) -> f64 {
    GAP_MIN.max(GAP_FACTOR * quantile(pauses, 0.9))
}

/// Leaves only the visits of the load to model.
pub(super) fn choose(visits: &mut Visits, names: &Spans, notes: &mut Vec<Note>) -> Periods {
    let mut found = Periods::default();
    let levels = levels(visits);
    if let [lightest, .., highest] = &levels[..] {
        let is_calm = |level: &&Level| {
            level.figures.p50.as_secs_f64() <= CALM_SLOWDOWN * lightest.figures.p50.as_secs_f64()
                && level.figures.error_rate() <= lightest.figures.error_rate() + CALM_ERRORS
        };
        let chosen = levels.iter().rfind(is_calm).unwrap_or(lightest);
        // Exports of different entries are parts of one system, not loads of it.
        if levels.iter().all(|level| level.main_entry(visits) == chosen.main_entry(visits)) {
            found.loads = Some(lightest.rate / chosen.rate..=highest.rate / chosen.rate);
            if chosen.rate > lightest.rate {
                found.growth = growth(lightest, chosen, visits, names);
            }
            let rate = format::three_digits(chosen.rate);
            let heading =
                format!("several loads, of which the highest calm one ({rate}/s) is modelled");
            notes.extend(Note::listing(
                NoteKind::Measured,
                &heading,
                levels.iter().map(Level::text),
            ));
            let lost =
                retain(visits, &chosen.members).into_iter().map(|service| names.name(service));
            notes.extend(Note::listing(
                NoteKind::Ignored,
                "services that appear only at other levels of load",
                lost,
            ));
        }
    }
    found.times = periods(visits).iter().map(|period| time_of(period, visits)).collect();
    found
}

/// The requests from outside between two gaps, by position and in the order of time.
fn periods(visits: &Visits) -> Vec<Vec<usize>> {
    let start = |entry: &usize| visits.list[*entry].start;
    let mut entries = Vec::from_iter(0..visits.entries);
    entries.sort_by_key(start);
    let pause = |entry: &usize, next: &usize| (start(next) - start(entry)) as f64;
    let mut pauses = Vec::from_iter(entries.windows(2).map(|pair| pause(&pair[0], &pair[1])));
    let longest = longest_pause(&mut pauses);
    entries.chunk_by(|entry, next| pause(entry, next) <= longest).map(<[usize]>::to_vec).collect()
}

fn time_of(period: &[usize], visits: &Visits) -> RangeInclusive<u64> {
    visits.list[period[0]].start..=visits.list[period[period.len() - 1]].start
}

fn nanos_of(period: &[usize], visits: &Visits) -> u64 {
    let time = time_of(period, visits);
    time.end() - time.start()
}

/// Groups the periods by their load, from the lightest to the highest.
fn levels(visits: &Visits) -> Vec<Level> {
    let rate = |period: &[usize]| 1e9 * (period.len() - 1) as f64 / nanos_of(period, visits) as f64;
    let mut periods = periods(visits);
    periods.retain(|period| period.len() >= REQUESTS_MIN && nanos_of(period, visits) >= LENGTH_MIN);
    periods.sort_by(|period, other| rate(period).total_cmp(&rate(other)));
    let mut levels = Vec::new();
    while let Some(highest) = periods.last().map(|period| rate(period)) {
        let alike =
            periods.split_off(periods.partition_point(|period| rate(period) * SAME_LOAD < highest));
        let entries = alike.concat();
        let mut members = vec![false; visits.list.len()];
        for entry in &entries {
            members[*entry] = true;
        }
        for (position, visit) in visits.list.iter().enumerate() {
            if let Some(caller) = visit.caller {
                members[position] = members[caller as usize];
            }
        }
        let nanos: u64 = alike.iter().map(|period| nanos_of(period, visits)).sum();
        let requests = entries.iter().map(|entry| &visits.list[*entry]);
        levels.push(Level {
            rate: 1e9 * (entries.len() - alike.len()) as f64 / nanos as f64,
            figures: Figures::new(requests.map(|visit| (visit.duration, visit.has_failed))),
            members,
        });
    }
    levels.reverse();
    levels
}

impl Level {
    fn text(&self) -> String {
        format!(
            "{}/s with p95 {}",
            format::three_digits(self.rate),
            format::duration(self.figures.p95)
        )
    }

    fn members_of<'a>(&self, visits: &'a [Visit]) -> impl Iterator<Item = &'a Visit> {
        visits
            .iter()
            .zip(&self.members)
            .filter(|(_, is_member)| **is_member)
            .map(|(visit, _)| visit)
    }

    /// The service that gets most requests from outside.
    fn main_entry(&self, visits: &Visits) -> Option<Symbol> {
        let mut counts: SortedMap<Symbol, usize> = SortedMap::new();
        for visit in self.members_of(&visits.list[..visits.entries]) {
            *counts.entry(visit.service).or_default() += 1;
        }
        counts.into_iter().max_by_key(|(_, count)| *count).map(|(service, _)| service)
    }

    /// For each service with enough requests, its mean own time.
    fn own_times(&self, visits: &Visits) -> SortedMap<Symbol, Estimate> {
        let mut times: SortedMap<Symbol, Vec<f64>> = SortedMap::new();
        for visit in self.members_of(&visits.list) {
            times.entry(visit.service).or_default().push(own_time(visit, visits) as f64);
        }
        times.retain(|_, times| times.len() >= REQUESTS_MIN);
        times
            .into_iter()
            .map(|(service, times)| (service, Estimate::of(times.iter().copied())))
            .collect()
    }
}

/// The ns in which a visit waits for none of its calls.
fn own_time(visit: &Visit, visits: &Visits) -> u64 {
    let mut own = visit.duration;
    let mut covered = 0;
    for call in visits.list[visit.calls()].iter().filter(|call| !call.is_async) {
        let end = call.offset.saturating_add(call.duration).max(covered);
        own = own.saturating_sub(end - call.offset.max(covered));
        covered = end;
    }
    own
}

fn growth(light: &Level, heavy: &Level, visits: &Visits, names: &Spans) -> SortedMap<String, f64> {
    let before = light.own_times(visits);
    let mut growth = SortedMap::new();
    for (service, under_heavy) in heavy.own_times(visits) {
        let Some(&under_light) = before.get(&service) else { continue };
        // Warm caches and cores make a busy service faster, which can hide as much queueing.
        let most = (under_heavy.mean - under_light.mean).abs() + under_heavy.noise(under_light);
        growth.insert(names.name(service).to_owned(), most);
    }
    growth
}

/// Keeps the marked visits, and returns the services that are left without any.
fn retain(visits: &mut Visits, is_kept: &[bool]) -> Vec<Symbol> {
    let mut kept_before = vec![0];
    for (position, is_kept) in is_kept.iter().enumerate() {
        kept_before.push(kept_before[position] + u32::from(*is_kept));
    }
    let mut marks = is_kept.iter();
    visits.list.retain(|_| marks.next() == Some(&true));
    let mut visited = SortedSet::new();
    for visit in &mut visits.list {
        visit.caller = visit.caller.map(|caller| kept_before[caller as usize]);
        visit.calls = kept_before[visit.calls().start]..kept_before[visit.calls().end];
        visited.insert(visit.service);
    }
    visits.entries = kept_before[visits.entries] as usize;
    let lost = visits.services.extract_if(.., |(service, _)| !visited.contains(service));
    lost.map(|(service, _)| service).collect()
}
