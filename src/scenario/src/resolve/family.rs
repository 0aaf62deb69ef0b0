//! Assumed ranges, what the traces showed, and episodes.

use hms_machine::{Duration, ServiceId, format};

use super::Resolver;
use crate::file::{self, Abandoned, Assumable, RandomValue};
use crate::model::family::{LoadRanges, ServiceRanges, times};
use crate::model::{self, EpisodeKind, Queue};
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;

/// Highest relative rate of a kind of episode, so that their sum is finite.
const RATE_MAX: f64 = 1e12;

/// The ranges of a service, and the work for which its waits are stated.
pub(super) type StatedRanges = (ServiceRanges, Option<Time>);

/// The value, or the high end of its range.
pub(super) fn most(value: &Assumable<u32>) -> u32 {
    match value {
        Assumable::Fixed(count) => *count,
        Assumable::Assumed(ends) => ends.last().copied().unwrap_or(1),
    }
}

/// The value, or the first of its list.
pub(super) fn first<T: Copy>(value: &Assumable<T>) -> Option<T> {
    match value {
        Assumable::Fixed(value) => Some(*value),
        Assumable::Assumed(list) => list.first().copied(),
    }
}

/// The time, or the low end of its range.
pub(super) fn shortest(value: Assumable<RandomValue<Time>, Time>) -> RandomValue<Time> {
    match value {
        Assumable::Fixed(time) => time,
        Assumable::Assumed(ends) => {
            RandomValue::Constant(ends.first().copied().unwrap_or_default())
        }
    }
}

impl Resolver<'_> {
    /// The ends of a range, if the value is one and they differ.
    fn range<V, T: Copy + PartialOrd + std::fmt::Display>(
        &mut self,
        value: &Assumable<V, T>,
        place: &Place,
    ) -> Option<[T; 2]> {
        let Assumable::Assumed(ends) = value else { return None };
        let problem = match ends[..] {
            [low, high] if low <= high => return (low < high).then_some([low, high]),
            [high, low] => Problem::new("", format!("the range from {high} to {low} is reversed"))
                .help("write the low end first"),
            _ => Problem::new("", format!("a range has two ends, but this has {}", ends.len()))
                .help("write `[low, high]`, or one value without brackets"),
        };
        self.blame(place, problem);
        None
    }

    fn choices(&mut self, value: Option<&Assumable<Abandoned>>, place: &Place) -> Vec<Abandoned> {
        let Some(Assumable::Assumed(words)) = value else { return Vec::new() };
        if words.is_empty() {
            let problem = Problem::new("", "the list is empty, so the seed has nothing to draw");
            self.blame(place, problem.help("list `continue`, `deadline` or `cancel`"));
        }
        if words.len() > 1 { words.clone() } else { Vec::new() }
    }

    pub(super) fn service_ranges(&mut self, index: usize, service: &file::Service) -> StatedRanges {
        let place = Place::default().key("service").index(index);
        let durations = |ends: [Time; 2]| ends.map(|end| end.0);
        let shares_work = |at: &usize| {
            service.operation.get(*at).is_none_or(|operation| operation.work.is_none())
        };
        let ranges = ServiceRanges {
            service: index,
            workers: self.range(&service.workers, &place.key("workers")),
            queue: self.range(&service.queue, &place.key("queue")),
            work: self.range(&service.work, &place.key("work")).map(durations),
            startup: self.range(&service.startup, &place.key("startup")).map(durations),
            node_pool: service
                .node_pool
                .as_ref()
                .and_then(|pool| self.range(pool, &place.key("node_pool"))),
            abandoned: self.choices(service.abandoned.as_ref(), &place.key("abandoned")),
            share_work: (0..service.operation.len().max(1)).filter(shares_work).collect(),
            calm: None,
            callees: Vec::new(),
        };
        (ranges, service.traced.as_ref().and_then(|traced| traced.work))
    }

    pub(super) fn load_ranges(&mut self, index: usize, load: &file::Load) -> Option<LoadRanges> {
        let place = Place::default().key("load").index(index);
        let gateways =
            load.gateways.as_ref().and_then(|pods| self.range(pods, &place.key("gateways")));
        if let Some([0, _]) = gateways {
            let problem = Problem::new("", "a range cannot leave open whether users pass a proxy");
            self.blame(&place.key("gateways"), problem.help("begin it at 1, or write 0 alone"));
        }
        let peak = load.peak.as_ref().and_then(|peak| {
            self.range(peak, &place.key("peak")).or_else(|| Some([first(peak)?; 2]))
        });
        if peak.is_some()
            && matches!(
                load.arrivals,
                file::Arrivals::Table(file::ArrivalsTable::Timestamps { .. })
            )
        {
            let problem = Problem::new("", "timestamps have no rate that `peak` could multiply");
            self.blame(&place.key("peak"), problem.help("remove `peak`, or add a `surge` fault"));
        }
        let ranges = LoadRanges { load: index, gateways, peak: peak.unwrap_or([1.0; 2]) };
        (gateways.is_some() || peak.is_some()).then_some(ranges)
    }

    pub(super) fn traced_calls(
        &mut self,
        traced: file::TracedCalls,
        place: &Place,
    ) -> model::TracedCalls {
        let file::TracedCalls { requests, slowest } = traced;
        if slowest.len() as u64 > requests {
            let message = format!("there are more times than the {requests} traced requests");
            self.blame(&place.key("slowest"), Problem::new("", message).help("correct `requests`"));
        }
        let mut slowest: Vec<Duration> = slowest.into_iter().map(|time| time.0).collect();
        slowest.sort_unstable_by(|left, right| right.cmp(left));
        model::TracedCalls { requests, slowest }
    }

    /// Adds what needs the call graph to a scenario that is otherwise valid.
    pub(super) fn family(
        &mut self,
        scenario: &mut model::Scenario,
        mut stated: Vec<StatedRanges>,
        episodes: Option<file::Episodes>,
    ) {
        let shares = times::operation_shares(scenario);
        scenario.episodes = episodes.map(|episodes| self.episodes(&episodes, scenario, &shares));
        for (ranges, traced_work) in &stated {
            let service = &mut scenario.services[ranges.service];
            self.fit_work(service, ranges, *traced_work, &shares[ranges.service]);
        }
        let queues = times::calm_queues(&scenario.services, &shares);
        // Too much work makes a service and all its callers look short of workers.
        let is_work_right = self.report.is_empty();
        for index in times::callees_first(&scenario.services) {
            let service = &scenario.services[index];
            let mut ranges = std::mem::take(&mut stated[index].0);
            if let Some(calm) = queues[index].filter(|_| is_work_right) {
                self.check_workers(service, &ranges, &calm);
                ranges.calm = Some(calm);
                ranges.callees = times::callees(service, &shares[index]);
            }
            if ranges.has_range() || ranges.calm.is_some() {
                scenario.family.services.push(ranges);
            }
        }
    }

    /// Checks the most work against the traces, and makes the waits those of the least work.
    fn fit_work(
        &mut self,
        service: &mut model::Service,
        ranges: &ServiceRanges,
        traced_work: Option<Time>,
        shares: &[f64],
    ) {
        let (Some(traced), Some(first)) = (service.traced, ranges.share_work.first()) else {
            return;
        };
        let least = service.operations[*first].work.mean();
        let most = ranges.work.map_or(least, |[_, high]| high.as_nanos() as f64);
        let stated_for = traced_work.map_or(least, |work| work.0.as_nanos() as f64);
        let mut share = 0.0;
        let mut wait = 0.0;
        for index in &ranges.share_work {
            share += shares[*index];
            wait += shares[*index] * times::mean_wait(&service.operations[*index]);
            times::take_out_work(&mut service.operations[*index], least - stated_for);
        }
        if most <= stated_for || share == 0.0 {
            return;
        }
        let own_time = stated_for + wait / share;
        let cores =
            service.traced_cpu_limit().unwrap_or(f64::INFINITY) * f64::from(traced.replicas);
        let affordable = 1e9 * cores / (share * traced.rate);
        let show = |nanos: f64| format::duration(Duration::from_nanos_f64(nanos));
        let cause = if most > own_time {
            format!("a request took only {} outside its calls", show(own_time))
        } else if most > affordable {
            format!("its `cpu_limit` allows only {} at the traced rate", show(affordable))
        } else {
            return;
        };
        let message =
            format!("{} of work contradicts the traces of `{}`: {cause}", show(most), service.name);
        let problem = Problem::new("", message)
            .expected(format!("less than {}", show(own_time.min(affordable))))
            .help("lower `work`, or remove the service's `traced` to study another system");
        self.blame(&Place::default().key("service").index(ranges.service).key("work"), problem);
    }

    fn check_workers(&mut self, service: &model::Service, ranges: &ServiceRanges, calm: &Queue) {
        let workers = ranges.workers.map_or(service.traced_workers(), |[low, _]| low);
        let needed = calm.fewest_possible_workers();
        if workers >= needed {
            return;
        }
        let message = format!(
            "{} cannot have served the traces of `{}`: a replica had {} requests in progress on \
             average",
            format::counted(workers as usize, "worker"),
            service.name,
            format::three_digits(calm.rate * calm.latency),
        );
        let problem = Problem::new("", message).expected(format!("at least {needed}")).help(
            "raise `workers`, correct `traced.replicas`, or remove the service's `traced` to study \
             another system",
        );
        self.blame(&Place::default().key("service").index(ranges.service).key("workers"), problem);
    }

    fn episodes(
        &mut self,
        stated: &file::Episodes,
        scenario: &model::Scenario,
        shares: &[Vec<f64>],
    ) -> model::Episodes {
        let place = Place::default().key("episodes");
        let rates = [
            stated.down,
            stated.hang,
            stated.gray,
            stated.slow_replica,
            stated.slow_service,
            stated.errors,
            stated.stuck,
            stated.surge,
            stated.pair,
            stated.release,
            stated.stall,
            stated.service_stall,
            stated.slow_start,
            stated.slow_check,
            stated.fail_fast,
            stated.drain,
            stated.outage,
            stated.broken_service,
            stated.service_hang,
            stated.broken_route,
            stated.flaky_route,
            stated.slow_route,
            stated.stuck_route,
            stated.host_down,
            stated.lossy_host,
            stated.slow_host,
            stated.host_pause,
            stated.rejects,
            stated.overload,
        ];
        let mut excluded = EpisodeKind::ALL.to_vec();
        excluded.retain(|kind| rates[*kind as usize] == Some(0.0));
        let is_empty = EpisodeKind::ALL.iter().all(|kind| {
            rates[*kind as usize].is_none() || (kind.is_rare() && excluded.contains(kind))
        });
        let rates = EpisodeKind::ALL
            .map(|kind| rates[kind as usize].unwrap_or(f64::from(is_empty && kind.is_default())));
        for (kind, rate) in EpisodeKind::ALL.into_iter().zip(rates) {
            let expected = format!("a relative rate from 0 to {RATE_MAX:e}");
            self.require(
                (0.0..=RATE_MAX).contains(&rate),
                rate,
                &expected,
                &place.key(kind.name()),
            );
        }
        if let Some(seconds) = stated.length.map(|length| length.0.as_secs_f64()) {
            self.require(seconds > 0.0, seconds, "a time above 0", &place.key("for"));
        }

        let services = &scenario.services;
        let is_own = |id: &ServiceId| !services[id.index()].external;
        // An external service that no other one calls stands for clients.
        let calls = || services.iter().flat_map(model::Service::calls);
        let mut called: Vec<ServiceId> = (0..services.len())
            .map(ServiceId::from_index)
            .filter(|id| shares[id.index()].iter().any(|share| *share > 0.0))
            .filter(|id| is_own(id) || calls().any(|call| call.service == *id))
            .collect();
        let service =
            stated.service.as_ref().and_then(|name| self.service_id(name, &place.key("service")));
        if let Some(only) = service {
            called = vec![only];
        }

        let routes = scenario.routes();
        let episodes = model::Episodes {
            rates,
            excluded,
            service,
            routed: called.iter().copied().filter(|id| !routes[id.index()].is_empty()).collect(),
            routes,
            has_several_hosts: scenario.cluster.hosts.len() > 1,
            length: stated.length.map(|length| length.0),
            own: called.iter().copied().filter(is_own).collect(),
            called,
            patience: scenario.loads.iter().map(|load| load.deadline).max().unwrap_or_default(),
        };
        if scenario.loads.is_empty() {
            let problem = Problem::new("", "episodes need requests, but there is no load");
            self.blame(&place, problem.help("add a `[[load]]`, or remove `[episodes]`"));
        } else if EpisodeKind::ALL.into_iter().all(|kind| episodes.rate(kind) == 0.0) {
            let problem =
                Problem::new("", "no kind of episode has both a rate above 0 and a target");
            self.blame(
                &place,
                problem.help("add a kind, such as `surge = 1`, or remove `[episodes]`"),
            );
        }
        episodes
    }
}
