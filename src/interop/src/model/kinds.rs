//! Tells kinds of request apart by their calls, and finds the order and number of these.
//!
//! Pages with one name may differ in all their calls. A kind is therefore an operation's name with
//! the set of kinds that it calls. So callees are sorted into kinds before their callers, and what
//! happens together in a trace also happens together in the scenario.

use std::cmp::Reverse;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::visits::Visit;
use super::{Call, Mode, Target};

/// Most kinds of one operation, apart from routes. Rarer ones join the most similar.
const KINDS_MAX: usize = 12;
/// A kind of its own needs this many requests, and this share of the operation's.
const KIND_REQUESTS_MIN: usize = 8;
const KIND_SHARE_MIN: f64 = 0.01;

/// Calls are parallel if they overlap by more than this many ns, and a tenth of the shorter one.
const OVERLAP_MIN: u64 = 50_000;

/// The share of a kind's own errors is taken of at least so many requests. Where a callee is down,
/// only a few requests get past it, and one error among them must not stand for all.
const ERROR_REQUESTS_MIN: usize = 100;

/// Most calls in one `count` of a scenario.
const COUNT_MAX: f64 = 10_000.0;

/// The visits of one service and then their calls, with the kind of each that is sorted already.
///
/// They are copies, because a fit reads them many times, and among all visits of a large import
/// each would miss the processor's cache.
#[derive(Default)]
pub(super) struct Sorted {
    /// How many of the visits are the service's own. Only their `calls` are positions in this list.
    pub(super) requests: usize,
    pub(super) visits: Vec<Visit>,
    pub(super) targets: Vec<Target>,
    /// Whether any call has failed, and whether any may be parallel to another. If none is, the
    /// calls need not be read again to find out which.
    has_failed_calls: bool,
    has_parallel_calls: bool,
}

/// The requests of one kind, by position.
#[derive(Debug, Default)]
pub(super) struct Kind {
    /// Those from which calls and times are learnt.
    pub(super) complete: Vec<usize>,
    /// Those that failed before they had made all calls.
    pub(super) cut_short: Vec<usize>,
}

impl Kind {
    pub(super) fn all(&self) -> impl Iterator<Item = usize> + '_ {
        self.complete.iter().chain(&self.cut_short).copied()
    }

    pub(super) fn len(&self) -> usize {
        self.complete.len() + self.cut_short.len()
    }
}

type Shape = SortedSet<Target>;

/// How one request called one target.
#[derive(Clone, Copy, Debug)]
struct Usage {
    count: usize,
    /// The position of its first call among all calls.
    position: usize,
    /// The first and last group of overlapping calls that it is in.
    first_group: usize,
    last_group: usize,
    asynchronous: usize,
}

/// How all requests of a kind call one target.
#[derive(Clone, Debug, Default)]
struct Tally {
    /// One for each request that calls it.
    counts: Vec<usize>,
    positions: f64,
    asynchronous: usize,
    /// Requests whose calls to it overlap, less those whose calls follow each other.
    parallel_lead: i64,
    /// Requests that outlived its failure, less those that failed with it.
    optional_lead: i64,
}

impl Sorted {
    /// Takes up the service with these `requests` among all `visits` and their `targets`.
    pub(super) fn gather(&mut self, requests: &[usize], visits: &[Visit], targets: &[Target]) {
        self.requests = requests.len();
        self.visits.clear();
        self.visits.extend(requests.iter().map(|request| visits[*request].clone()));
        self.targets.clear();
        self.targets.resize(requests.len(), Target::default());
        (self.has_failed_calls, self.has_parallel_calls) = (false, false);
        for request in 0..requests.len() {
            let calls = self.visits[request].calls();
            let start = self.visits.len() as u32;
            self.visits[request].calls = start..start + calls.len() as u32;
            let made = &visits[calls.clone()];
            self.has_failed_calls |= made.iter().any(|call| call.has_failed);
            self.has_parallel_calls |= made.iter().any(|call| call.is_async)
                || made.windows(2).any(|pair| end(&pair[0]) > pair[1].offset);
            self.visits.extend_from_slice(made);
            self.targets.extend_from_slice(&targets[calls]);
        }
    }

    /// The kinds of one operation's requests.
    pub(super) fn kinds(&self, requests: &[usize]) -> Vec<Kind> {
        let mut by_shape: SortedMap<Shape, Vec<usize>> = SortedMap::new();
        for &request in requests {
            let shape = self.visits[request].calls().map(|call| self.targets[call]).collect();
            by_shape.entry(shape).or_default().push(request);
        }
        let mut shapes: Vec<_> = by_shape.into_iter().collect();
        shapes.shared_sort_by_key(|(_, members)| Reverse(members.len()));
        let least = KIND_REQUESTS_MIN.max((KIND_SHARE_MIN * requests.len() as f64) as usize);
        let succeeds = |members: &[usize]| members.iter().any(|at| !self.visits[*at].has_failed);
        let frequent = shapes.iter().take_while(|(_, members)| members.len() >= least).count();
        let candidates = &shapes[..frequent.max(1)];
        let successful: Vec<&Shape> = candidates
            .iter()
            .filter(|(_, members)| succeeds(members))
            .map(|(shape, _)| shape)
            .collect();
        let is_part =
            |shape: &Shape, whole: &Shape| shape.len() < whole.len() && shape.is_subset(whole);
        let kept: Vec<&Shape> = candidates
            .iter()
            .filter(|(shape, members)| {
                succeeds(members) || !successful.iter().any(|whole| is_part(shape, whole))
            })
            .map(|(shape, _)| shape)
            .take(KINDS_MAX)
            .collect();
        let mut kinds: Vec<Kind> = kept.iter().map(|_| Kind::default()).collect();
        for (shape, members) in &shapes {
            let distance = |kind: &usize| {
                let shared = shape.iter().filter(|target| kept[*kind].contains(target)).count();
                shape.len() + kept[*kind].len() - 2 * shared
            };
            let nearest = (0..kept.len()).min_by_key(distance).unwrap_or(0);
            let whole =
                kept.iter().position(|whole| is_part(shape, whole) && successful.contains(whole));
            // A failure before the first call says nothing of the kind.
            let is_complete = kept[nearest] == shape && !shape.is_empty();
            for &request in members {
                match whole {
                    Some(whole) if self.visits[request].has_failed && !is_complete => {
                        kinds[whole].cut_short.push(request);
                    }
                    _ => kinds[nearest].complete.push(request),
                }
            }
        }
        kinds
    }

    /// The calls of a kind, in the order in which they are made.
    pub(super) fn calls(&self, kind: &Kind) -> Vec<Call> {
        let tallies = self.tally(kind);
        let mut order: Vec<Target> = tallies.keys().copied().collect();
        let position =
            |target: &Target| tallies[target].positions / tallies[target].counts.len() as f64;
        order.shared_sort_by(|call, other| position(call).total_cmp(&position(other)));
        let mode = |tally: &Tally| {
            if 2 * tally.asynchronous > tally.counts.iter().sum() {
                Mode::Async
            } else if tally.optional_lead > 0 {
                Mode::Optional
            } else {
                Mode::Required
            }
        };
        let (detached, awaited): (Vec<Target>, Vec<Target>) =
            order.into_iter().partition(|target| mode(&tallies[target]) == Mode::Async);
        let joins = self.joins_previous(kind, &awaited);
        let mut calls = Vec::new();
        let mut stages = 0;
        for (index, target) in awaited.iter().chain(&detached).enumerate() {
            let tally = &tallies[target];
            let joins_at = |index: usize| joins.get(index).copied().unwrap_or(false);
            let is_parallel = index < awaited.len() && tally.parallel_lead > 0;
            let begins_stage = !joins_at(index) && (joins_at(index + 1) || is_parallel);
            stages += u32::from(begins_stage);
            let stage = (begins_stage || joins_at(index)).then_some(stages);
            for (count, chance) in counts(&tally.counts, kind.complete.len()) {
                calls.push(Call { target: *target, count, chance, stage, mode: mode(tally) });
            }
        }
        calls
    }

    fn tally(&self, kind: &Kind) -> SortedMap<Target, Tally> {
        let mut tallies: SortedMap<Target, Tally> = SortedMap::new();
        for &request in &kind.complete {
            let calls = self.visits[request].calls().len();
            for (target, usage) in self.usages(request) {
                let tally = tallies.entry(target).or_default();
                tally.counts.push(usage.count);
                tally.positions += usage.position as f64 / calls as f64;
                tally.asynchronous += usage.asynchronous;
                if usage.count > 1 {
                    let groups = usage.last_group - usage.first_group + 1;
                    tally.parallel_lead += if 2 * groups <= usage.count { 1 } else { -1 };
                }
            }
        }
        if !self.has_failed_calls {
            return tallies;
        }
        for request in kind.all().map(|request| &self.visits[request]) {
            for call in request.calls().filter(|call| self.visits[*call].has_failed) {
                if let Some(tally) = tallies.get_mut(&self.targets[call]) {
                    let is_served = !request.has_failed && !request.is_client_error;
                    tally.optional_lead += if is_served { 1 } else { -1 };
                }
            }
        }
        tallies
    }

    fn usages(&self, request: usize) -> SortedMap<Target, Usage> {
        let mut usages: SortedMap<Target, Usage> = SortedMap::new();
        let mut group = 0;
        // Of the calls so far, the one that ends last.
        let mut latest: Option<&Visit> = None;
        for (position, index) in self.visits[request].calls().enumerate() {
            let call = &self.visits[index];
            if !call.is_async {
                if latest.is_some_and(|latest| !overlap(latest, call)) {
                    group += 1;
                }
                if latest.is_none_or(|latest| end(call) > end(latest)) {
                    latest = Some(call);
                }
            }
            let first = Usage {
                count: 0,
                position,
                first_group: group,
                last_group: group,
                asynchronous: 0,
            };
            let usage = usages.entry(self.targets[index]).or_insert(first);
            usage.count += 1;
            usage.last_group = group;
            usage.asynchronous += usize::from(call.is_async);
        }
        usages
    }

    /// For each target, whether most requests call it at the same time as the one before it.
    fn joins_previous(&self, kind: &Kind, order: &[Target]) -> Vec<bool> {
        if !self.has_parallel_calls {
            return vec![false; order.len()];
        }
        let index_of: SortedMap<Target, usize> = order.iter().copied().zip(0..).collect();
        let mut leads = vec![0_i64; order.len()];
        for &request in &kind.complete {
            let usages = self.usages(request).into_iter();
            let mut present: Vec<(usize, Usage)> = usages
                .filter_map(|(target, usage)| Some((*index_of.get(&target)?, usage)))
                .collect();
            present.shared_sort_by_key(|(index, _)| *index);
            for ((_, before), (index, usage)) in present.iter().zip(present.iter().skip(1)) {
                let shares_group =
                    [before.first_group, before.last_group].contains(&usage.first_group);
                leads[*index] += if shares_group { 1 } else { -1 };
            }
        }
        leads.into_iter().map(|lead| lead > 0).collect()
    }

    /// The time of each complete request that its calls do not explain, if they run as planned; ns.
    ///
    /// It includes the way from the caller and back, and the delays between parallel calls.
    pub(super) fn own_times(&self, kind: &Kind, calls: &[Call]) -> Vec<f64> {
        let plan: SortedMap<Target, &Call> = calls.iter().map(|call| (call.target, call)).collect();
        let own_time = |request: &Visit| {
            let mut in_sequence = 0.0;
            let mut stages: SortedMap<u32, u64> = SortedMap::new();
            for index in request.calls() {
                let call = plan[&self.targets[index]];
                let duration = self.visits[index].duration;
                match (call.mode, call.stage) {
                    (Mode::Async, _) => {}
                    (_, None) => in_sequence += duration as f64,
                    (_, Some(stage)) => {
                        let longest = stages.entry(stage).or_default();
                        *longest = duration.max(*longest);
                    }
                }
            }
            let in_stages: f64 = stages.values().map(|longest| *longest as f64).sum();
            (request.duration as f64 - in_sequence - in_stages).max(0.0)
        };
        kind.complete.iter().map(|request| own_time(&self.visits[*request])).collect()
    }

    /// The share that fails of the requests whose required calls succeed.
    pub(super) fn own_errors(&self, kind: &Kind, calls: &[Call]) -> f64 {
        let required = calls.iter().filter(|call| call.mode == Mode::Required);
        let required: SortedSet<Target> = required.map(|call| call.target).collect();
        let is_fatal =
            |call: usize| self.visits[call].has_failed && required.contains(&self.targets[call]);
        let mut unharmed = 0_u32;
        let mut failed = 0_u32;
        for request in kind.all().map(|request| &self.visits[request]) {
            if !(self.has_failed_calls && request.calls().any(is_fatal)) {
                unharmed += 1;
                failed += u32::from(request.has_failed);
            }
        }
        f64::from(failed) / f64::from(unharmed).max(kind.len().clamp(1, ERROR_REQUESTS_MIN) as f64)
    }
}

fn end(call: &Visit) -> u64 {
    call.offset.saturating_add(call.duration)
}

fn overlap(earlier: &Visit, later: &Visit) -> bool {
    let shared = end(earlier).min(end(later)).saturating_sub(later.offset);
    shared > OVERLAP_MIN.max(earlier.duration.min(later.duration) / 10)
}

/// `count` and `chance` of one or two calls that have the mean of these counts, and about their
/// variance. Requests beyond `counts` make no such call.
fn counts(counts: &[usize], requests: usize) -> Vec<(u32, f64)> {
    let least = counts.iter().copied().min().filter(|_| counts.len() == requests).unwrap_or(0);
    let extra = || counts.iter().map(|count| (count - least) as f64);
    let (sum, squares): (f64, f64) = (extra().sum(), extra().map(|extra| extra * extra).sum());
    let mut calls = Vec::new();
    if least > 0 {
        calls.push(((least as f64).min(COUNT_MAX) as u32, 1.0));
    }
    if sum > 0.0 {
        let mean = sum / requests as f64;
        let count = (squares / sum).round().max(mean.ceil()).min(COUNT_MAX);
        calls.push((count as u32, (mean / count).min(1.0)));
    }
    calls
}
