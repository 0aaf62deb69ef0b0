//! When one configuration is *worse* than another, when it does *harm*, and what a *collapse* is.
//!
//! Each is judged for one entry of the system and one kind of case, so neither a gain elsewhere nor
//! the users of other services hide it. `docs/faults.md` has the table.

use std::sync::Arc;

use hms_machine::format::compact;
use hms_machine::listed;
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use serde::{Deserialize, Serialize};

use crate::Entry;
use crate::settings::may_repeat_more;
use crate::units::{percent, time_text};

// These thresholds are a policy, chosen by hand. `docs/faults.md` states them to users, so change
// both together.

/// To be worse, a rate must rise by this share of itself, and by one of the three amounts below.
const RISE: f64 = 0.25;
/// The least rise of the error rate that is worse without a fault, or in a release.
const EVERYDAY_ERRORS: f64 = 0.001;
/// The least rise of the error rate that is worse under a fault.
const FAULT_ERRORS: f64 = 0.005;
/// The least rise of the share of requests with a duplicate write that is worse.
const DUPLICATES: f64 = 0.0005;
/// Latency is worse from this factor on if nothing happens.
const EVERYDAY_SLOWDOWN: f64 = 1.5;
/// Latency is worse from this factor on under a fault, or in a release.
const FAULT_SLOWDOWN: f64 = 2.0;
/// Seconds that are added to both latencies before they are divided, so that a rise that no user
/// notices, such as from 1 to 3 ms, is not worse.
const UNNOTICED: f64 = 0.02;
/// Collapses, lost replicas and restarts are worse if their mean over the cases rises by this much.
const CASE_SHARE: f64 = 0.15;

/// Errors do harm if they double, and rise by this much.
const HARMFUL_ERRORS: f64 = 0.03;
/// The share of the threshold for harm from which a rise in errors is *near harm*. A stress test tries
/// only some faults on some seeds, and others often add the rest.
const NEAR_HARM: f64 = 0.7;
/// Any more duplicate writes of a new retry do harm, beyond this share of the baseline's: the same number of them
/// gives a slightly different rate if a different number of requests has ended.
const SAME_DUPLICATES: f64 = 0.01;

/// A run has collapsed if more than this share of its last requests fail.
const COLLAPSED: f64 = 0.5;
/// A collapse is new if the other run has not collapsed, and its error rate is this much lower.
const COLLAPSE_GAP: f64 = 0.4;

/// What one trial has done to the users.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Impact {
    /// In the order of [`hms_trial::entries`].
    pub entries: Vec<Entry>,
    /// The replicas that are not ready minutes after the fault; 0 in a shorter run.
    pub lost_replicas: f64,
    /// How often replicas were restarted.
    pub restarts: f64,
    /// The share of the asynchronous calls that failed; 0 without any.
    pub async_loss: f64,
}

impl Impact {
    /// What a trial that has failed counts as: all requests to the same entries fail.
    pub fn with_only_errors(&self) -> Impact {
        let failed = |entry: &Entry| Entry { error_rate: 1.0, late_error_rate: 1.0, ..*entry };
        Impact { entries: self.entries.iter().map(failed).collect(), ..*self }
    }

    /// Whether most requests to every entry still fail at the end.
    pub fn has_collapsed(&self) -> bool {
        !self.entries.is_empty()
            && self.entries.iter().all(|entry| entry.late_error_rate > COLLAPSED)
    }

    /// The most serious figure in which this one run does harm, compared with another of the same
    /// case. Unless it is a collapse, that is only a suspicion.
    pub fn harm_unlike(&self, other: &Impact) -> Option<Figure> {
        [Figure::Collapse, Figure::Errors].into_iter().find(|figure| {
            (0..self.entries.len()).any(|entry| {
                figure.rise(other, self, entry) >= figure.harm_from(figure.of(other, entry), 1)
            })
        })
    }

    /// Whether an entry has collapsed that has not in another run of the same case.
    pub fn collapses_unlike(&self, other: &Impact) -> bool {
        let mut pairs = other.entries.iter().zip(&self.entries);
        pairs.any(|(before, after)| is_new_collapse(before.late_error_rate, after.late_error_rate))
    }
}

/// Whether the second of two error rates shows a collapse, and the first does not.
pub fn is_new_collapse(before: f64, after: f64) -> bool {
    after > COLLAPSED && before <= COLLAPSED && after - before > COLLAPSE_GAP
}

/// What goes on in a kind of case. Less is tolerated in everyday operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// Nothing.
    Calm,
    /// A release.
    Release,
    /// A fault, or unusual load.
    Fault,
    /// A fault that passes by itself, at a workload that gets no requests.
    Idle,
    /// A rare fault that takes out all replicas of a service, which gets a new health check.
    Outage,
    /// A rare fault of a random host or zone, where a change only adds replicas.
    Spread,
}

/// How bad a difference is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// It fails a review, and a search shows it.
    Worse,
    /// It also keeps a search from recommending it, whatever the faults are.
    Harm,
}

listed! {
    /// A way in which users suffer, the most serious first.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Figure {
        /// The share of the cases in which most requests still fail at the end.
        Collapse,
        /// The error rate.
        Errors,
        /// The share of the requests for which a write is executed twice.
        DuplicateWrites,
        /// The share of the asynchronous calls that fail, which no client sees.
        AsyncLoss,
        /// The share of the requests that get a fallback response.
        Fallbacks,
        /// The 95th percentile of the latency, in seconds.
        Latency,
        /// The replicas that are not ready minutes after the fault.
        LostReplicas,
        /// The restarts of a workload that gets no requests.
        Restarts,
    }
}

impl Figure {
    /// Whether each entry has its own value.
    pub fn is_of_entry(self) -> bool {
        !matches!(self, Figure::AsyncLoss | Figure::LostReplicas | Figure::Restarts)
    }

    /// Its value in one trial, for the entry at this position.
    pub fn of(self, impact: &Impact, entry: usize) -> f64 {
        // A scenario without a load has no entry, but still replicas.
        let entry = impact.entries.get(entry).copied().unwrap_or_default();
        match self {
            Figure::Collapse => f64::from(entry.late_error_rate > COLLAPSED),
            Figure::Errors => entry.error_rate,
            Figure::DuplicateWrites => entry.duplicate_writes,
            Figure::AsyncLoss => impact.async_loss,
            Figure::Fallbacks => entry.fallback_rate,
            Figure::Latency => entry.latency_p95,
            Figure::LostReplicas => impact.lost_replicas,
            Figure::Restarts => impact.restarts,
        }
    }

    /// Its mean over some trials; 0 without any.
    pub fn mean(self, impacts: &[Arc<Impact>], entry: usize) -> f64 {
        let sum: f64 = impacts.iter().map(|impact| self.of(impact, entry)).sum();
        sum / impacts.len().max(1) as f64
    }

    /// By how much the second trial is worse. Swapping them only changes the sign.
    fn rise(self, before: &Impact, after: &Impact, entry: usize) -> f64 {
        let [old, new] =
            [before, after].map(|side| side.entries.get(entry).copied().unwrap_or_default());
        match self {
            Figure::Collapse => {
                let is_new = is_new_collapse(old.late_error_rate, new.late_error_rate);
                let is_cured = is_new_collapse(new.late_error_rate, old.late_error_rate);
                f64::from(is_new) - f64::from(is_cured)
            }
            // A rescued request is slow, and a failed one counts with its deadline. So latency has
            // changed only as far as both figures agree.
            Figure::Latency => {
                let of_successes = slowdown(old.latency_p95, new.latency_p95);
                let of_all = slowdown(old.latency_all_p95, new.latency_all_p95);
                agreed(of_successes, of_all)
            }
            // A fallback response is worse only in the place of a full one, not of an error.
            Figure::Fallbacks => {
                let of_fallbacks = new.fallback_rate - old.fallback_rate;
                agreed(of_fallbacks, of_fallbacks + (new.error_rate - old.error_rate))
            }
            Figure::Errors
            | Figure::DuplicateWrites
            | Figure::AsyncLoss
            | Figure::LostReplicas
            | Figure::Restarts => self.of(after, entry) - self.of(before, entry),
        }
    }

    /// The least mean rise that is worse, from a baseline with this mean.
    pub fn worse_from(self, occasion: Occasion, before: f64) -> f64 {
        match (self, occasion) {
            (Figure::Errors, Occasion::Fault | Occasion::Idle | Occasion::Spread) => {
                FAULT_ERRORS.max(RISE * before.min(1.0 - before))
            }
            // Every health check needs some seconds to admit a replica again. If that counted as
            // worse, no check could ever be added.
            (Figure::Errors, Occasion::Outage) => self.harm_from(before, 1),
            // A release that already loses a few requests loses some more with any other pace.
            (Figure::Errors, _) => before.clamp(EVERYDAY_ERRORS, FAULT_ERRORS).max(RISE * before),
            (Figure::AsyncLoss | Figure::Fallbacks, _) => {
                Figure::Errors.worse_from(occasion, before)
            }
            (Figure::DuplicateWrites, _) => DUPLICATES.max(RISE * before),
            (Figure::Latency, Occasion::Calm) => libm::log(EVERYDAY_SLOWDOWN),
            // With more replicas, a host has one more often, but a smaller share of the requests.
            // As many requests are late, but a percentile sees only the cases.
            (Figure::Latency, Occasion::Spread) => f64::INFINITY,
            (Figure::Latency, _) => libm::log(FAULT_SLOWDOWN),
            // Without a fault, there is nothing to recover from.
            (Figure::Collapse, Occasion::Calm) => f64::INFINITY,
            (Figure::Collapse | Figure::LostReplicas, _) => CASE_SHARE,
            (Figure::Restarts, Occasion::Idle) => CASE_SHARE,
            // Where there are requests, they show what a restart is worth.
            (Figure::Restarts, _) => f64::INFINITY,
        }
    }

    /// The least mean rise over so many cases that is harm.
    fn harm_from(self, before: f64, cases: usize) -> f64 {
        match self {
            // One more collapse is harm. Half of one keeps rounding out of the comparison.
            Figure::Collapse => 0.5 / cases.max(1) as f64,
            Figure::Errors => HARMFUL_ERRORS.max(before),
            Figure::DuplicateWrites => (SAME_DUPLICATES * before).max(f64::EPSILON),
            Figure::AsyncLoss
            | Figure::Fallbacks
            | Figure::Latency
            | Figure::LostReplicas
            | Figure::Restarts => f64::INFINITY,
        }
    }

    /// Its name in a sentence.
    pub fn phrase(self) -> &'static str {
        match self {
            Figure::Collapse => "cases still down at the end",
            Figure::Errors => "error rate",
            Figure::DuplicateWrites => "requests with a duplicate write",
            Figure::AsyncLoss => "failed asynchronous calls",
            Figure::Fallbacks => "fallback responses",
            Figure::Latency => "latency p95",
            Figure::LostReplicas => "replicas missing at the end",
            Figure::Restarts => "restarts",
        }
    }

    /// A value with its unit.
    pub fn text(self, value: f64) -> String {
        match self {
            Figure::Collapse
            | Figure::Errors
            | Figure::DuplicateWrites
            | Figure::AsyncLoss
            | Figure::Fallbacks => percent(value),
            Figure::Latency => time_text(value),
            Figure::LostReplicas | Figure::Restarts => compact(value),
        }
    }
}

/// The smaller of two changes, or 0 if they differ in their direction.
fn agreed(first: f64, second: f64) -> f64 {
    first.min(second).max(0.0) + first.max(second).min(0.0)
}

/// The logarithm of the factor by which users wait longer.
fn slowdown(before: f64, after: f64) -> f64 {
    libm::log((after + UNNOTICED) / (before + UNNOTICED))
}

/// Two configurations in the same cases of one kind.
#[derive(Clone, Debug)]
pub struct Paired {
    occasion: Occasion,
    before: Vec<Arc<Impact>>,
    after: Vec<Arc<Impact>>,
    /// One for each case, with a mean of 1; empty if all count alike.
    weights: Vec<f64>,
    /// Whether the second repeats writes under no further condition.
    repeats_alike: bool,
}

/// The mean change of one figure at one entry.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rise {
    /// The figure.
    pub figure: Figure,
    /// The position of the entry.
    pub entry: usize,
    /// The mean of the first configuration.
    pub before: f64,
    /// That of the second.
    pub after: f64,
    /// By how much the second is worse, on the scale of the thresholds.
    pub by: f64,
    worse_from: f64,
    harm_from: f64,
    /// Whether it is of duplicates that only chance can have added.
    is_by_chance: bool,
}

impl Rise {
    /// The rise as a multiple of a threshold, which it reaches with 1.
    pub fn size(&self, severity: Severity) -> f64 {
        match severity {
            Severity::Worse => self.by / self.worse_from,
            Severity::Harm => self.by / self.harm_from,
        }
    }

    /// The rise as a multiple of what a stress test rejects: harm, or for errors *near harm*.
    pub fn size_under_stress(&self) -> f64 {
        self.size(Severity::Harm) / if self.figure == Figure::Errors { NEAR_HARM } else { 1.0 }
    }

    /// The highest threshold that it reaches.
    pub fn severity(&self) -> Option<Severity> {
        [Severity::Harm, Severity::Worse].into_iter().find(|severity| self.size(*severity) >= 1.0)
    }

    /// Whether one case is proof enough: a collapse, or a duplicate write of a new retry where there
    /// was none.
    pub fn needs_no_test(&self) -> bool {
        self.figure == Figure::Collapse
            || (self.figure == Figure::DuplicateWrites && self.before == 0.0 && !self.is_by_chance)
    }
}

impl Paired {
    /// Pairs the trials in their order, as far as both sides have any.
    pub fn new(
        occasion: Occasion,
        before: impl IntoIterator<Item = Arc<Impact>>,
        after: impl IntoIterator<Item = Arc<Impact>>,
    ) -> Paired {
        let (before, after) = before.into_iter().zip(after).unzip();
        Paired { occasion, before, after, weights: Vec::new(), repeats_alike: false }
    }

    /// The same for trials that may have failed. A case is left out if the first has no result, and
    /// all requests count as failed if only the second has none.
    pub fn of_trials(
        occasion: Occasion,
        pairs: impl Iterator<Item = (Option<Arc<Impact>>, Option<Arc<Impact>>)>,
    ) -> Paired {
        let mut paired = Paired::new(occasion, [], []);
        for (before, after) in pairs {
            let Some(before) = before else { continue };
            paired.after.push(after.unwrap_or_else(|| Arc::new(before.with_only_errors())));
            paired.before.push(before);
        }
        paired
    }

    /// Lets each case count by its weight, or all alike if there are none.
    #[must_use]
    pub fn weighted(self, weights: Vec<f64>) -> Paired {
        let usual = weights.iter().sum::<f64>() / weights.len() as f64;
        Paired { weights: weights.into_iter().map(|weight| weight / usual).collect(), ..self }
    }

    /// Judges duplicate writes by their cause. Unless `after` [may repeat more](may_repeat_more), a few
    /// more are chance: another balancer sends other writes to a replica that dies. They then have to
    /// be worse, and significant.
    #[must_use]
    pub fn caused_by(self, scenario: &Scenario, [before, after]: [&Configuration; 2]) -> Paired {
        let has_duplicates =
            |impact: &Arc<Impact>| impact.entries.iter().any(|entry| entry.duplicate_writes > 0.0);
        let is_asked = self.before.iter().chain(&self.after).any(has_duplicates);
        Paired { repeats_alike: is_asked && !may_repeat_more(scenario, before, after), ..self }
    }

    /// One collapse is harm, however rare its case is.
    fn weight(&self, figure: Figure, case: usize) -> f64 {
        self.weights.get(case).copied().filter(|_| figure != Figure::Collapse).unwrap_or(1.0)
    }

    fn mean(&self, figure: Figure, side: &[Arc<Impact>], entry: usize) -> f64 {
        let weighted = |case: usize| self.weight(figure, case) * figure.of(&side[case], entry);
        (0..self.cases()).map(weighted).sum::<f64>() / self.cases().max(1) as f64
    }

    /// The number of cases.
    pub fn cases(&self) -> usize {
        self.before.len()
    }

    /// By how much the second is worse in each case, times the weight of the case.
    pub fn rises(&self, figure: Figure, entry: usize) -> Vec<f64> {
        let rise = |case: usize| figure.rise(&self.before[case], &self.after[case], entry);
        (0..self.cases()).map(|case| self.weight(figure, case) * rise(case)).collect()
    }

    /// Their mean.
    pub fn rise(&self, figure: Figure, entry: usize) -> Rise {
        let before = self.mean(figure, &self.before, entry);
        let worse_from = figure.worse_from(self.occasion, before);
        let is_by_chance = figure == Figure::DuplicateWrites && self.repeats_alike;
        Rise {
            figure,
            entry,
            before,
            after: self.mean(figure, &self.after, entry),
            by: self.rises(figure, entry).iter().sum::<f64>() / self.cases().max(1) as f64,
            worse_from,
            harm_from: if is_by_chance {
                worse_from
            } else {
                figure.harm_from(before, self.cases())
            },
            is_by_chance,
        }
    }

    /// The rise at the entry that suffers most.
    pub fn worst(&self, figure: Figure) -> Rise {
        let entries = self.before.first().map_or(0, |impact| impact.entries.len());
        let mut worst = self.rise(figure, 0);
        for rise in (1..entries).map(|entry| self.rise(figure, entry)) {
            let badness = |rise: &Rise| (rise.severity(), rise.size(Severity::Worse));
            if badness(&rise) > badness(&worst) {
                worst = rise;
            }
        }
        worst
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;
    use hms_stack::Value;

    use super::*;
    use crate::settings::{Scope, with_setting};

    /// The severity of a figure, from one case with these entries on each side.
    fn severity(
        occasion: Occasion,
        figure: Figure,
        before: &[Entry],
        after: &[Entry],
    ) -> Option<Severity> {
        let trial = |entries: &[Entry]| {
            [Arc::new(Impact { entries: entries.to_vec(), ..Impact::default() })]
        };
        Paired::new(occasion, trial(before), trial(after)).worst(figure).severity()
    }

    fn failing(error_rate: f64) -> Entry {
        Entry { error_rate, ..Entry::default() }
    }

    #[test]
    fn errors_are_worse_from_a_quarter_more_and_harm_once_they_double_and_rise_by_three_points() {
        for (occasion, before, after, expected) in [
            (Occasion::Fault, 0.0, 0.004, None),
            (Occasion::Release, 0.0, 0.004, Some(Severity::Worse)),
            (Occasion::Fault, 0.0011, 0.008, Some(Severity::Worse)),
            (Occasion::Fault, 0.10, 0.12, None),
            (Occasion::Outage, 0.10, 0.19, None),
            (Occasion::Outage, 0.10, 0.21, Some(Severity::Harm)),
            (Occasion::Fault, 0.10, 0.19, Some(Severity::Worse)),
            (Occasion::Fault, 0.10, 0.21, Some(Severity::Harm)),
            (Occasion::Fault, 0.01, 0.039, Some(Severity::Worse)),
            (Occasion::Fault, 0.01, 0.041, Some(Severity::Harm)),
        ] {
            let found = severity(occasion, Figure::Errors, &[failing(before)], &[failing(after)]);
            assert_eq!(found, expected, "{before} → {after}");
        }
    }

    #[test]
    fn a_gain_in_a_case_of_little_weight_hides_no_harm_in_a_common_one() {
        let trial = |rate| Arc::new(Impact { entries: vec![failing(rate)], ..Impact::default() });
        let paired = Paired::new(Occasion::Fault, [0.3, 0.0].map(trial), [0.0, 0.2].map(trial));
        assert_eq!(paired.worst(Figure::Errors).severity(), None);

        let rise = paired.weighted(vec![0.2, 1.8]).worst(Figure::Errors);
        assert!((rise.before - 0.03).abs() + (rise.after - 0.18).abs() < 1e-9, "{rise:?}");
        assert_eq!(rise.severity(), Some(Severity::Harm));
    }

    #[test]
    fn one_duplicate_is_harm_only_if_the_change_repeats_writes_under_a_further_condition() {
        let text = "version = 1\ncluster.nodes = 2\nservice = [{ name = 'shop', replicas = 2 }]\n\
                    load = [{ service = 'shop', arrivals = '9/s', idempotent = false }]";
        let scenario = hms_scenario::parse(text, &|_| Err(String::new())).unwrap().scenario;
        let stack = "system = 'nginx'\nretry = { attempts = 9, timeouts = true, errors = false }";
        let nginx = crate::parse_stack(stack).unwrap();
        let judged = |key, value, duplicate_writes| {
            let changed = with_setting(&nginx, &Scope::ALL_CALLS, key, value);
            let [before, after] = [0.0, duplicate_writes].map(|duplicate_writes| {
                let entries = vec![Entry { duplicate_writes, ..Entry::default() }];
                [Arc::new(Impact { entries, ..Impact::default() })]
            });
            let paired = Paired::new(Occasion::Fault, before, after);
            let rise =
                paired.caused_by(&scenario, [&nginx, &changed]).worst(Figure::DuplicateWrites);
            (rise.severity(), rise.needs_no_test())
        };

        let [on, off] = [true, false].map(Value::Switch);
        let shorter = Value::Duration(Duration::from_millis(100));
        assert_eq!(judged("passive_check.enabled", off, 1e-4), (None, false));
        assert_eq!(judged("passive_check.enabled", off, 1e-2), (Some(Severity::Harm), false));
        assert_eq!(judged("retry.errors", on, 1e-4), (Some(Severity::Harm), true));
        assert_eq!(judged("timeout", shorter, 1e-4), (Some(Severity::Harm), true));
    }

    #[test]
    fn a_gain_at_one_entry_hides_no_harm_at_another() {
        let before = [failing(0.5), failing(0.0)];
        let after = [failing(0.0), failing(0.05)];
        let found = severity(Occasion::Fault, Figure::Errors, &before, &after);
        assert_eq!(found, Some(Severity::Harm));
    }

    #[test]
    fn a_fallback_response_is_worse_than_a_full_one_but_not_than_an_error() {
        let degraded = [Entry { fallback_rate: 0.3, ..Entry::default() }];
        let against = |before| severity(Occasion::Fault, Figure::Fallbacks, &[before], &degraded);
        assert_eq!(against(failing(0.0)), Some(Severity::Worse));
        assert_eq!(against(failing(0.2)), Some(Severity::Worse));
        assert_eq!(against(failing(0.3)), None);
    }

    #[test]
    fn one_new_collapse_is_harm_unless_another_of_its_kind_is_cured() {
        let severity = |before: &[f64], after: &[f64]| {
            let trial = |late_error_rate: &f64| {
                let entries = vec![Entry { late_error_rate: *late_error_rate, ..Entry::default() }];
                Arc::new(Impact { entries, ..Impact::default() })
            };
            let paired =
                Paired::new(Occasion::Fault, before.iter().map(trial), after.iter().map(trial));
            paired.worst(Figure::Collapse).severity()
        };
        let mut one_in_twenty = [0.0; 20];
        one_in_twenty[3] = 0.9;
        assert_eq!(severity(&[0.0; 20], &one_in_twenty), Some(Severity::Harm));
        assert_eq!(severity(&[1.0, 0.0], &[0.0, 1.0]), None);
        assert_eq!(severity(&[0.45], &[0.55]), None, "both runs end about equally badly");
    }

    #[test]
    fn serving_the_slow_requests_that_the_baseline_fails_is_not_slower() {
        let failing = Entry { latency_p95: 0.01, latency_all_p95: 5.0, ..Entry::default() };
        let rescuing = Entry { latency_p95: 1.0, latency_all_p95: 1.0, ..Entry::default() };
        let slow = Entry { latency_p95: 11.0, latency_all_p95: 11.0, ..Entry::default() };
        assert_eq!(severity(Occasion::Fault, Figure::Latency, &[failing], &[rescuing]), None);
        let found = severity(Occasion::Fault, Figure::Latency, &[failing], &[slow]);
        assert_eq!(found, Some(Severity::Worse));
    }
}
