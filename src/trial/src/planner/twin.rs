//! The twin: the deployment of a scenario under what the nodes have measured and seen.
//!
//! It has none of the scenario's faults, request rates or poison. Each of its seeds moves the faults a little, so
//! that no threshold is fitted to their exact lengths.

use std::sync::Arc;

use hms_evolve::Rng;
use hms_machine::change::{Losses, PlanRequest};
use hms_machine::planning::{Evidence, Sighting, Trouble};
use hms_machine::sort::SharedSort;
use hms_machine::statistics::{median, quantile};
use hms_machine::{Distribution, Duration, Instant, NodeId, Ratio, Seed, ServiceId};
use hms_scenario::model::{
    Arrivals, EpisodeKind, Fault, FaultKind, LinkFault, Loss, Operation, RateStep, Scenario,
    Service, Start, Target,
};
use hms_sim::cluster::topology::Topology;
use hms_sim::kernel::Limits;
use hms_sim::world::{Setup, World};
use hms_stack::{Configuration, Node};

use super::history::History;
use crate::judgement::Impact;
use crate::stress::faults::{self, Budget, FaultGrid};
use crate::{ClusterSimulation, Entry, entries, settings, stepping};

/// The time before the replay, in which queues and estimates settle.
const SETTLING: Duration = Duration::from_secs(6);
/// The seconds for which the twin goes on after its last fault has begun, to see the recovery.
const RECOVERY: f64 = 20.0;
/// The request rates are means over so many seconds.
const RATE_SECONDS: usize = 10;
/// A seed moves a fault by up to so many seconds, and changes its length by up to this share.
const SHIFT: f64 = 0.25;
const STRETCH: f64 = 0.1;
/// A censored stall continues like one of so many longer ones, the nearest in time.
const NEIGHBORS: usize = 2;
/// Service times within this factor of the stated ones are taken to be the same.
const SAME_WORK: f64 = 1.5;
/// The time over which errors under a counter-case are spread, of which the fault takes a third.
const STRESSED: Duration = Duration::from_secs(45);
/// Such a run ends this long after its fault and two starts of a replica.
const AFTER_STRESS: Duration = Duration::from_secs(5);
const CRASH: FaultKind = FaultKind::Crash { disk_lost: false };

/// What came of one run.
#[derive(Clone, Debug)]
pub(super) struct Replay {
    /// What clients lost in all of it.
    pub(super) losses: Losses,
    /// The same up to the present.
    pub(super) until_now: Losses,
    pub(super) duplicate_writes: u64,
    pub(super) events: u64,
    /// What the users of each entry have met.
    pub(super) impact: Impact,
}

/// A cluster under measured conditions.
#[derive(Clone, Debug)]
pub(super) struct Twin {
    /// With the faults of the network only.
    scenario: Scenario,
    faults: Vec<(f64, Sighting)>,
    /// All stalls that the nodes remember.
    stalls: Vec<Sighting>,
    /// When the replay reaches the present.
    present: Instant,
}

impl Twin {
    /// A twin that replays a history, and measures for the time `horizon` at least.
    pub(super) fn new(
        deployment: &Scenario,
        request: &PlanRequest,
        evidence: &Evidence,
        history: &History,
        horizon: Duration,
    ) -> Twin {
        let mut scenario = Scenario {
            faults: network_faults(deployment, request),
            swarm: None,
            episodes: None,
            slos: Vec::new(),
            ..deployment.clone()
        };
        scenario.cluster.changes.clear();
        for (index, service) in scenario.services.iter_mut().enumerate() {
            update_service(service, index, evidence);
        }

        // The replicas of lost hosts are moved before the replay begins.
        let mut begin = Instant::ZERO + SETTLING;
        if !history.lost_hosts.is_empty() {
            let hosts = Target::Nodes(history.lost_hosts.clone());
            scenario.faults.push(fault_at(begin, CRASH, hosts, None));
            let starts = scenario.services.iter().map(|service| service.startup.mean()).sum();
            begin = begin + SETTLING + Duration::from_nanos_f64(starts);
        }

        let replayed = (history.seconds.len() as f64).max(horizon.as_secs_f64());
        let recovered = history.faults.last().map_or(0.0, |(began, _)| began + RECOVERY);
        scenario.run.running = true;
        scenario.run.warmup = begin - Instant::ZERO;
        scenario.run.duration = after(begin, replayed.max(recovered)) - Instant::ZERO;

        for (index, load) in scenario.loads.iter_mut().enumerate() {
            let ingress = NodeId::from_index(deployment.cluster.hosts.len() + index);
            let counts = evidence.traffic.iter().find(|(node, _)| *node == ingress);
            load.arrivals = arrivals(counts.map_or(&[], |(_, counts)| counts), history, begin);
            load.poison = Ratio::ZERO;
        }

        let is_stall = |sighting: &&Sighting| matches!(sighting.trouble, Trouble::Stall(..));
        Twin {
            scenario,
            faults: history.faults.clone(),
            stalls: evidence.sightings.iter().filter(is_stall).copied().collect(),
            present: after(begin, replayed),
        }
    }

    /// The same with the measured service times; `None` if they are as stated. The time of a service
    /// that calls others says too little about its own work.
    pub(super) fn with_measured_work(&self, evidence: &Evidence) -> Option<Twin> {
        let mut twin = self.clone();
        for (index, service) in twin.scenario.services.iter_mut().enumerate() {
            if service.operations.iter().any(|operation| !operation.calls.is_empty()) {
                continue;
            }
            let usual = |operation: &Operation| {
                let wait = operation.wait.as_ref().map_or(0.0, |wait| wait.quantile(0.5));
                operation.work.quantile(0.5) + wait
            };
            let stated = median(&mut Vec::from_iter(service.operations.iter().map(usual)))?;
            let factor = median_of(&evidence.work_times, index).map_or(1.0, |time| time / stated);
            if (1.0 / SAME_WORK..=SAME_WORK).contains(&factor) {
                continue;
            }
            for operation in &mut service.operations {
                for time in [&mut operation.work].into_iter().chain(&mut operation.wait) {
                    *time = time.scaled(factor).unwrap_or_else(|_| time.clone());
                }
            }
        }
        (twin.scenario.services != self.scenario.services).then_some(twin)
    }

    /// The simulated time of one run.
    pub(super) fn length(&self) -> Duration {
        self.scenario.run.duration
    }

    /// The cluster under its latest load and without any fault, and the faults of a stress test in it.
    pub(super) fn for_stress_test(&self) -> (Twin, FaultGrid) {
        let mut scenario = Scenario { faults: Vec::new(), ..self.scenario.clone() };
        // The faults of a stress test begin some seconds after the warm-up.
        (scenario.run.warmup, scenario.run.duration) = (Duration::ZERO, STRESSED);
        for load in &mut scenario.loads {
            if let Arrivals::Steps { steps } = &mut load.arrivals {
                steps.drain(..steps.len() - 1);
                steps[0].at = Instant::ZERO;
            }
        }

        let shared = Arc::new(scenario.clone());
        let grid = FaultGrid::new(Arc::clone(&shared), shared, Budget::within(&scenario));
        let present = Instant::ZERO + scenario.run.duration;
        (Twin { scenario, faults: Vec::new(), stalls: Vec::new(), present }, grid)
    }

    /// The same under one fault of that test, without the calm after its recovery.
    pub(super) fn under(&self, grid: &FaultGrid, fault: faults::Fault) -> Twin {
        let mut scenario = Scenario { faults: grid.resolved(fault), ..self.scenario.clone() };
        let starts = scenario.services.iter().map(|service| service.startup.mean());
        let start = Duration::from_nanos_f64(starts.fold(0.0, f64::max));
        let is_of_host = fault.site.kind == EpisodeKind::HostDown;
        let length = if is_of_host { grid.budget.duration } else { grid.duration(fault) };

        let end = grid.start() + length + start.saturating_mul(2) + AFTER_STRESS;
        scenario.run.duration = end.min(STRESSED);
        Twin { present: Instant::ZERO + scenario.run.duration, scenario, ..self.clone() }
    }

    /// What a run of such a twin stands for in the whole time of a stress test.
    pub(super) fn with_calm_rest(&self, replay: Replay) -> Arc<Impact> {
        let share = self.length().as_secs_f64() / STRESSED.as_secs_f64();
        let mut impact = replay.impact;
        impact.entries.iter_mut().for_each(|entry| entry.error_rate *= share);
        Arc::new(impact)
    }

    /// Runs a configuration. Returns its events, and no replay if `should_stop`, which is told the
    /// events so far, has ended it.
    pub(super) fn run(
        &self,
        configuration: &Configuration,
        seed: Seed,
        should_stop: &mut dyn FnMut(u64) -> bool,
    ) -> (u64, Option<Replay>) {
        let mut stack = configuration.clone();
        stack.optimizer.enabled = false;
        stack.rollout.enabled = false;
        stack.metrics.enabled = false;
        stack.history.enabled = false;

        let scenario = Arc::new(settings::with_call_policies(&self.scenario_of(seed), &stack));
        let run = &scenario.run;
        let mut simulation = World::<Node>::simulation(
            Arc::clone(&scenario),
            Arc::new(stack),
            seed,
            Setup::default(),
        );
        let mut run_until = |until: Instant| {
            let pending = usize::try_from(run.pending_max).ok();
            let limits = Limits { until, events: Some(run.events_max), pending };
            let should_stop = &mut |_, events| should_stop(events);
            stepping::run_interruptible(&mut simulation, &limits, should_stop).ok()?;
            Some(losses_of(&simulation))
        };
        let losses = run_until(self.present)
            .and_then(|until_now| Some((until_now, run_until(Instant::ZERO + run.duration)?)));

        let loads = simulation.model.recorder.loads.iter();
        let duplicate_writes = loads.map(|load| load.duplicate_writes).sum();
        let entry = |service| Entry::of(&scenario, &simulation.model.recorder, service);
        let entries = entries(&scenario).into_iter().map(entry).collect();
        let impact = Impact { entries, ..Impact::default() };
        let events = simulation.events();
        let replay =
            |(until_now, losses)| Replay { losses, until_now, duplicate_writes, events, impact };
        (events, losses.map(replay))
    }

    /// The scenario with the faults as a seed varies them.
    fn scenario_of(&self, seed: Seed) -> Scenario {
        let mut scenario = self.scenario.clone();
        let mut rng = Rng::new(seed.derive("faults", 0), 0);
        for (began, sighting) in &self.faults {
            let at = after(Instant::ZERO + scenario.run.warmup, began + rng.between(0.0, SHIFT));
            let stretch = 1.0 + rng.between(-STRETCH, STRETCH);
            let length = full_length(sighting, &self.stalls, &mut rng);
            let length = length.map(|length| stretch * length.as_nanos() as f64);

            let replica = |service: ServiceId, number: u32| {
                Target::Replica(service, number % scenario.services[service.index()].replicas)
            };
            let fault = match sighting.trouble {
                Trouble::Stall(service, number) => {
                    fault_at(at, FaultKind::Hang, replica(service, number), length)
                }
                Trouble::ProcessCrash(service, number) => {
                    fault_at(at, FaultKind::AgentCrash, replica(service, number), None)
                }
                Trouble::HostPause(host) => {
                    fault_at(at, FaultKind::Pause, Target::Nodes(vec![host]), length)
                }
                Trouble::HostLoss(host) => {
                    // Its silence included its boot.
                    let boot = scenario.cluster.hosts[host.index()].boot.mean();
                    let down = length.map(|length| (length - boot).max(1.0));
                    fault_at(at, CRASH, Target::Nodes(vec![host]), down)
                }
            };
            scenario.faults.push(fault);
        }

        // The name of a fault keys its random draws.
        for (index, fault) in scenario.faults.iter_mut().enumerate() {
            fault.name = format!("seen-{index}");
        }
        scenario
    }
}

/// How long a fault would have lasted if nothing had ended it; `None` for ever.
///
/// A censored stall continues like a longer one of its service, as in the Kaplan-Meier estimate.
/// Only the nearest in time count, since stalls may turn into hangs.
fn full_length(fault: &Sighting, stalls: &[Sighting], rng: &mut Rng) -> Option<Duration> {
    let service = |sighting: &Sighting| match sighting.trouble {
        Trouble::Stall(service, _) => Some(service),
        Trouble::ProcessCrash(..) | Trouble::HostPause(_) | Trouble::HostLoss(_) => None,
    };
    let mut like = *fault;
    while like.is_censored {
        let mut longer = stalls.to_vec();
        longer.retain(|other| service(other) == service(fault) && other.length > like.length);
        longer.shared_sort_by_key(|other| other.age.as_nanos().abs_diff(fault.age.as_nanos()));
        longer.truncate(NEIGHBORS);
        like = *longer.get(rng.below(longer.len().max(1)))?;
    }
    Some(like.length)
}

/// The rates at which the requests of one ingress node came. Those of the last second go on.
fn arrivals(counts: &[Losses], history: &History, begin: Instant) -> Arrivals {
    let count = |second: &usize| {
        let position = (counts.len() + second).checked_sub(history.span);
        position.map_or(0, |position| counts[position].requests)
    };

    // Requests were counted when they ended, so a step must be long beside their timeout.
    let all = history.seconds.len();
    let parts = (all / RATE_SECONDS).max(1);
    let step = |part: usize| {
        let seconds = part * all / parts..(part + 1) * all / parts;
        let requests: u64 = history.seconds[seconds.clone()].iter().map(count).sum();
        let at = if part == 0 { Instant::ZERO } else { after(begin, seconds.start as f64) };
        RateStep { at, rate: requests as f64 / seconds.len().max(1) as f64 }
    };
    Arrivals::Steps { steps: (0..parts).map(step).collect() }
}

fn after(begin: Instant, seconds: f64) -> Instant {
    begin + Duration::from_secs_f64(seconds)
}

/// Gives a service its measured start-up time, and the replicas that it has now.
fn update_service(service: &mut Service, index: usize, evidence: &Evidence) {
    let measured = median_of(&evidence.start_times, index);
    if let Some(startup) = measured.and_then(|time| Distribution::constant(time).ok()) {
        service.startup = startup;
    }

    let Some(&replicas) = evidence.replicas.get(index) else { return };
    let (fewest, most) = (service.fewest_replicas(), service.most_replicas());
    if let Some(autoscaler) = &mut service.autoscaler {
        autoscaler.min = Some(fewest.min(replicas));
    }
    if replicas != service.replicas {
        service.max_replicas = Some(most);
        service.resize(replicas.clamp(1, most));
    }
}

/// The median of the times of one service, in nanoseconds.
fn median_of(times: &[(ServiceId, Duration)], service: usize) -> Option<f64> {
    let own = times.iter().filter(|(id, _)| id.index() == service);
    median(&mut Vec::from_iter(own.map(|(_, time)| time.as_nanos() as f64)))
}

fn losses_of(simulation: &ClusterSimulation) -> Losses {
    let loads = simulation.model.recorder.loads.iter().map(|load| load.requests);
    loads.map(|all| Losses { requests: all.ended(), lost: all.ended() - all.succeeded }).sum()
}

/// A single fault that lasts so many nanoseconds, or for ever.
fn fault_at(at: Instant, kind: FaultKind, target: Target, length: Option<f64>) -> Fault {
    Fault {
        name: String::new(),
        kind,
        target,
        start: Start::At(vec![at]),
        duration: length.and_then(|length| Distribution::constant(length).ok()),
        group: None,
        since: None,
        until: None,
    }
}

/// The delay and the loss that were measured beyond those of the scenario's network, as faults of
/// all links.
fn network_faults(scenario: &Scenario, request: &PlanRequest) -> Vec<Fault> {
    let topology = Topology::new(scenario);
    let network = &scenario.network;
    let leader = request.leader;
    let mut delays = Vec::new();
    let mut losses = Vec::new();
    for (&node, round_trip) in &request.conditions.round_trips {
        let from = topology.region_of(leader);
        let to = topology.region_of(node);
        let near = if topology.zone_of(leader) == topology.zone_of(node) {
            &network.zone
        } else {
            &network.region
        };
        let path = if from == to { near } else { &network.wan };
        let matrix = network.matrix.as_ref().filter(|_| from != to);
        let usual = matrix.map_or(path.latency.mean(), |matrix| {
            (matrix.base[from][to] + matrix.jitter[from][to]).as_nanos() as f64
        });
        delays.push(round_trip.as_nanos() as f64 / 2.0 - usual);
        let (Loss::Bernoulli(usual) | Loss::GilbertElliott { good: usual, .. }) = path.loss;
        losses.push(request.conditions.message_loss - usual.get());
    }
    let median = |values: &mut Vec<f64>| quantile(values, 0.5).filter(|median| *median > 0.0);
    let delay = median(&mut delays)
        .and_then(|delay| Distribution::constant(delay).ok())
        .map(|delay| LinkFault::Latency { delay });
    let loss = median(&mut losses)
        .and_then(|share| Ratio::new(share).ok())
        .map(|share| LinkFault::Loss { share });
    let fault = |link| fault_at(Instant::ZERO, FaultKind::Link(link), Target::Cluster, None);
    delay.into_iter().chain(loss).map(fault).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stalls of one service: their age and length in seconds, and whether they are censored.
    fn full_lengths(stalls: &[(u64, f64, bool)]) -> Vec<Option<f64>> {
        let sighting = |&(age, length, is_censored): &(u64, f64, bool)| Sighting {
            trouble: Trouble::Stall(ServiceId(0), 0),
            age: Duration::from_secs(age),
            length: Duration::from_secs_f64(length),
            is_censored,
        };
        let stalls: Vec<Sighting> = stalls.iter().map(sighting).collect();
        let mut rng = Rng::new(Seed(1), 0);
        let mut length = |stall| full_length(stall, &stalls, &mut rng).map(Duration::as_secs_f64);
        stalls.iter().map(&mut length).collect()
    }

    #[test]
    fn a_restarted_stall_lasts_like_a_longer_one_that_was_waited_out() {
        let stalls = [(90, 0.5, true), (60, 2.0, false), (30, 0.5, true)];
        assert_eq!(full_lengths(&stalls), [Some(2.0); 3]);
    }

    #[test]
    fn stalls_of_long_ago_do_not_explain_the_hangs_of_today() {
        let stalls = [(600, 2.0, false), (90, 3.5, true), (60, 3.5, true), (30, 0.5, true)];
        assert_eq!(full_lengths(&stalls), [Some(2.0), None, None, None]);
    }
}
