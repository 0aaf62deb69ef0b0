//! Mechanisms that leave a service without free workers.
//!
//! Each selects the moments of saturation that show it, and quotes the middle one.

use hms_machine::format::{clock, counted, duration, percent};
use hms_machine::{Instant, ServiceId};
use hms_scenario::model::{CacheStep, Service};
use hms_sim::world::{Blocked, LoadRecord, Saturation, Symptoms};

use super::{Evidence, Mechanism, Suspect, is_overload, is_shortage};

/// A dependency is slow if workers have waited this many times the usual latency of a whole request.
const SLOW_FACTOR: u64 = 2;
/// Least share of retries in a queue. One retry of every request gives a half.
const RETRIES_MIN: f64 = 0.3;
/// Rates are taken over this many records, since those of one second are too noisy.
const RATE_RECORDS: usize = 5;

/// A service, and the moments at which it was saturated.
struct Saturated<'a> {
    evidence: &'a Evidence<'a>,
    service: ServiceId,
    name: &'a str,
    rows: &'a [Saturation],
}

pub(super) fn suspects(evidence: &Evidence<'_>) -> Vec<Suspect> {
    let symptoms = &evidence.outcome.recorder.symptoms;
    let mut found = Vec::new();
    for (&service, rows) in &symptoms.saturation {
        let saturated = Saturated { evidence, service, name: evidence.name(service), rows };
        found.extend(symptoms.lookups.keys().filter_map(|cache| saturated.cold_cache(*cache)));
        found.extend(saturated.shrinking_autoscaler());
        found.extend(saturated.long_connections());
        found.extend(saturated.retry_overload());
        found.extend(saturated.slow_dependency());
    }
    found
}

/// The slow dependency that holds most workers, if there is one.
fn held_by(evidence: &Evidence<'_>, row: &Saturation) -> Option<Blocked> {
    let usual = evidence.outcome.recorder.loads.iter().map(LoadRecord::usual_latency).max()?;
    row.blocked.filter(|blocked| {
        2 * blocked.workers > row.workers && blocked.waited > usual.saturating_mul(SLOW_FACTOR)
    })
}

impl Saturated<'_> {
    fn suspect<T>(
        &self,
        mechanism: Mechanism,
        moments: impl Iterator<Item = (Instant, T)>,
        describe: impl FnOnce(&str, &T) -> String,
    ) -> Option<Suspect> {
        let moments = Vec::from_iter(moments);
        let (at, middle) = moments.get(moments.len() / 2)?;
        Some(Suspect {
            mechanism,
            service: self.service,
            periods: moments.iter().map(|(at, _)| *at..*at + Symptoms::INTERVAL).collect(),
            causes: is_overload,
            sentence: describe(&clock(*at), middle),
        })
    }

    fn slow_dependency(&self) -> Option<Suspect> {
        let moments = self
            .rows
            .iter()
            .filter_map(|row| Some((row.at, (row.workers, held_by(self.evidence, row)?))));
        self.suspect(Mechanism::SlowDependency, moments, |at, (workers, blocked)| {
            format!(
                "Slow calls to {} held the workers of {}: at {at}, {} of {workers} had been waiting \
                 for it, for {} on average.",
                self.evidence.name(blocked.on), self.name, blocked.workers, duration(blocked.waited)
            )
        })
    }

    fn retry_overload(&self) -> Option<Suspect> {
        let moments = self.rows.windows(RATE_RECORDS).filter_map(|rows| {
            let [first, .., last] = rows else { return None };
            let share = f64::from(last.retries) / f64::from(last.requests);
            let seconds = (last.at - first.at).as_secs_f64();
            let offered = (last.attempts - first.attempts) as f64 / seconds;
            let completed = last.completed.checked_sub(first.completed)? as f64 / seconds;
            let is_by_retries = share >= RETRIES_MIN
                && (offered * (1.0 - share)..offered).contains(&completed)
                && held_by(self.evidence, last).is_none();
            is_by_retries.then_some((last.at, (share, offered, completed)))
        });
        self.suspect(Mechanism::RetryOverload, moments, |at, (share, offered, completed)| {
            format!(
                "Retries kept {} overloaded: at {at} it could serve {completed:.0} requests/s and \
                 got {offered:.0}, of which {} were retries.",
                self.name,
                percent(*share, 0)
            )
        })
    }

    fn long_connections(&self) -> Option<Suspect> {
        let is_uneven = |row: &&Saturation| {
            row.unconnected > 0
                && row.requests > row.workers
                && held_by(self.evidence, row).is_none()
        };
        let moments = self.rows.iter().filter(is_uneven).map(|row| (row.at, row));
        self.suspect(Mechanism::LongConnections, moments, |at, row| {
            format!(
                "Long connections left {} of {} replicas of {} without calls: at {at}, {} queued at \
                 the rest.",
                row.unconnected, row.replicas, self.name, counted((row.requests - row.workers) as usize, "request")
            )
        })
    }

    fn cold_cache(&self, cache: ServiceId) -> Option<Suspect> {
        let calls = || self.evidence.scenario.services.iter().flat_map(Service::calls);
        calls().zip(calls().skip(1)).find(|(lookup, fill)| {
            fill.cache_step == Some(CacheStep::Fill)
                && lookup.service == cache
                && fill.service == self.service
        })?;
        let lookups = &self.evidence.outcome.recorder.symptoms.lookups[&cache];
        let calm = || lookups.iter().filter(|row| row.is_calm);
        let usual = calm().map(|row| row.hits).sum::<u64>() as f64
            / calm().map(|row| row.count).sum::<u64>().max(1) as f64;
        let moments = self.rows.iter().filter_map(|row| {
            let latest =
                lookups[..lookups.partition_point(|lookups| lookups.at <= row.at)].last()?;
            let hit_rate = latest.hits as f64 / latest.count as f64;
            // The misses have doubled, or the hits have halved.
            let is_cold = 1.0 - hit_rate > 2.0 * (1.0 - usual) || 2.0 * hit_rate < usual;
            is_cold.then_some((row.at, (hit_rate, latest.count - latest.hits)))
        });
        let suspect = self.suspect(Mechanism::ColdCache, moments, |at, (hit_rate, misses)| {
            format!(
                "A cold cache overloaded {}: at {at} the hit rate of {} was {} instead of {}, with \
                 {misses} misses/s.",
                self.name,
                self.evidence.name(cache),
                percent(*hit_rate, 0),
                percent(usual, 0)
            )
        })?;
        Some(Suspect { causes: is_shortage, ..suspect })
    }

    fn shrinking_autoscaler(&self) -> Option<Suspect> {
        let Evidence { outcome, places, outages, .. } = self.evidence;
        let mut replicas = places.by_service[self.service.index()].len();
        // The most replicas from which it has shrunk while requests failed.
        let mut before = 0;
        let mut steps = Vec::new();
        for row in &outcome.recorder.scalings {
            if places.agents[row.agent.index()].service != self.service {
                continue;
            }
            if !row.exists {
                let was_needed =
                    outages.overlap(&(row.at..row.at)) || near(self.rows, row.at).is_some();
                before = if was_needed { before.max(replicas) } else { 0 };
            }
            replicas = if row.exists { replicas + 1 } else { replicas - 1 };
            steps.push((row.at, before, replicas));
        }
        let shrunk = steps.iter().filter(|(_, before, after)| after < before);
        let (at, from, to) = shrunk.min_by_key(|(_, _, after)| *after)?;
        let moments = self.rows.iter().filter_map(|row| {
            let (_, before, _) = steps[..steps.partition_point(|(at, ..)| *at <= row.at)].last()?;
            ((row.replicas as usize) < *before).then_some((row.at, ()))
        });
        let held = held_clause(self.evidence, self.service, *at);
        let has_acted = outcome.recorder.control.actions.iter().any(|action| action.at == *at);
        let scaler = if has_acted { "controller" } else { "autoscaler" };
        self.suspect(Mechanism::ShrinkingAutoscaler, moments, |_, ()| {
            format!(
                "The {scaler} shrank {} from {from} replicas to {to} by {}{held}, which left too \
                 few workers.",
                self.name,
                clock(*at)
            )
        })
    }
}

/// Part of a sentence that names the slow dependency of a service around an instant, if it had one.
pub(super) fn held_clause(evidence: &Evidence<'_>, service: ServiceId, at: Instant) -> String {
    let blocked = || {
        let rows = evidence.outcome.recorder.symptoms.saturation.get(&service)?;
        held_by(evidence, near(rows, at)?)
    };
    blocked().map_or_else(String::new, |blocked| {
        format!(" while its workers waited for {}", evidence.name(blocked.on))
    })
}

/// A record from around an instant.
fn near(rows: &[Saturation], at: Instant) -> Option<&Saturation> {
    let margin = Symptoms::INTERVAL.saturating_mul(2);
    rows.get(rows.partition_point(|row| row.at + margin < at)).filter(|row| row.at <= at + margin)
}
