//! The planner of continuous optimization: a genetic search over a digital twin of the cluster.
//!
//! The twin is the scenario's hosts, services and clients with the measured rates, delays and
//! failures. It has none of the scenario's faults or rates, and seeds of its own. The prediction
//! for the winner comes from a seed that the search has not seen.
//!
//! The optimizer's twin has no measured service times or error rates, has only open loads, and
//! optimizes only the error rate. A proposal takes one simulated second and no CPU time.

use std::sync::Arc;

use hms_evolve::algorithms::standard::{generational, real_variation};
use hms_evolve::algorithms::{Algorithm, Evolution, Settings};
use hms_evolve::genome::Bounds;
use hms_evolve::operators::selection::Tournament;
use hms_evolve::scores::Measured;
use hms_evolve::survival::Elitist;
use hms_machine::change::{Document, Losses, PlanRequest, Proposal};
use hms_machine::statistics::quantile;
use hms_machine::{Distribution, Duration, Instant, NodeId, Ratio, Seed, ServiceId};
use hms_scenario::model::{
    Arrivals, Fault, FaultKind, LinkFault, Loss, RateStep, Scenario, Start, Target,
};
use hms_sim::cluster::topology::Topology;
use hms_sim::kernel::Limits;
use hms_sim::world::{Setup, World};
use hms_stack::optimizer::BY_CHANCE;
use hms_stack::{Configuration, Node, document};

/// Time for queues and estimates to settle after the agents have started.
const SETTLING: Duration = Duration::from_secs(4);

/// Answers a request of the optimizer.
pub(crate) fn plan(
    scenario: &Scenario,
    installed: &Arc<Configuration>,
    request: &PlanRequest,
    seed: Seed,
) -> Proposal {
    // Clients that see no errors have nothing to gain.
    if request.conditions.client_loss == 0.0 {
        let (before, after) = Default::default();
        return Proposal { change: request.change, set: Document::new(), before, after };
    }
    let twin = Twin::new(scenario, request, installed.optimizer.horizon);
    search(installed, request, seed, &mut |candidate, seed| twin.losses(candidate, seed))
}

/// Searches the configurations within one step of the present one for the least `losses`.
pub fn search(
    installed: &Configuration,
    request: &PlanRequest,
    seed: Seed,
    losses: &mut dyn FnMut(&Configuration, Seed) -> Losses,
) -> Proposal {
    let present = document::apply(installed, &request.document);
    let genes = present.optimizer.genes(&document::parameters(&present));
    let unseen = seed.derive("twin", 1);
    let before = losses(&present, unseen);
    let mut best = (f64::INFINITY, present.clone());
    if let Some(space) = Bounds::cube(genes.len(), -1.0, 1.0)
        .ok()
        .filter(|space| !space.is_empty() && before.lost > BY_CHANCE)
    {
        let population = present.optimizer.population as usize;
        let settings = Settings { brood: population, ..generational(population, 1) };
        // A low index spreads children widely, which suits few generations.
        let variation = real_variation(&space, 0.9, 2.0);
        let mut evolution =
            Evolution::new(space, variation, Tournament { size: 2 }, Elitist, settings, seed)
                .starting_from(&starts(genes.len(), population));
        for _ in 0..population * present.optimizer.generations as usize {
            let Some(asked) = evolution.ask() else { break };
            let values = genes.iter().zip(asked.genome);
            let values = values.map(|(gene, part)| {
                (gene.tunable.name.to_owned(), document::setting(gene.moved(*part)))
            });
            let id = asked.id;
            let candidate = document::apply(&present, &values.collect());
            let loss = if candidate.conflicts().is_empty() {
                losses(&candidate, seed.derive("twin", 0)).share()
            } else {
                1.0
            };
            evolution.tell(id, Measured::feasible(&[loss]));
            if loss < best.0 {
                best = (loss, candidate);
            }
        }
    }
    let after = if best.1 == present { before } else { losses(&best.1, unseen) };
    Proposal { change: request.change, set: document::difference(&present, &best.1), before, after }
}

/// The present configuration, and whole steps of single genes if the first generation has room for
/// all of them.
fn starts(genes: usize, population: usize) -> Vec<Vec<f64>> {
    let step = |gene: usize, part: f64| {
        (0..genes).map(|other| if other == gene { part } else { 0.0 }).collect()
    };
    let steps = (0..genes)
        .filter(|_| 2 * genes < population)
        .flat_map(|gene| [step(gene, -1.0), step(gene, 1.0)]);
    std::iter::once(vec![0.0; genes]).chain(steps).collect()
}

/// A cluster under measured conditions.
#[derive(Clone, Debug)]
pub struct Twin(Arc<Scenario>);

impl Twin {
    /// The twin for a request, which measures for the time `horizon`.
    pub fn new(scenario: &Scenario, request: &PlanRequest, horizon: Duration) -> Twin {
        let mut twin = Scenario {
            faults: network_faults(scenario, request),
            swarm: None,
            episodes: None,
            slos: Vec::new(),
            ..scenario.clone()
        };
        twin.cluster.changes.clear();
        let started = Duration::from_nanos_f64(
            scenario.services.iter().map(|service| service.startup.mean()).sum(),
        );
        twin.run.warmup = started.saturating_add(SETTLING);
        twin.run.duration = twin.run.warmup.saturating_add(horizon);
        for (index, load) in twin.loads.iter_mut().enumerate() {
            let ingress = NodeId::from_index(scenario.cluster.hosts.len() + index);
            let rate = request.conditions.loads.get(&ingress).copied().unwrap_or(0.0);
            load.arrivals =
                Arrivals::Steps { steps: vec![RateStep { at: Instant::ZERO + started, rate }] };
        }
        for (index, rate) in
            request.conditions.failures.iter().enumerate().filter(|(_, rate)| **rate > 0.0)
        {
            twin.faults.extend(Distribution::exponential(1e9 / rate).ok().map(|gap| Fault {
                name: format!("failures-{index}"),
                kind: FaultKind::AgentCrash,
                target: Target::RandomReplica(ServiceId::from_index(index)),
                start: Start::Every(gap),
                duration: None,
                group: None,
                until: None,
            }));
        }
        Twin(Arc::new(twin))
    }

    /// What clients lose with a configuration; everything if the run exceeds its budget.
    pub fn losses(&self, configuration: &Configuration, seed: Seed) -> Losses {
        let mut fixed = configuration.clone();
        (fixed.optimizer.enabled, fixed.rollout.enabled, fixed.metrics.enabled) =
            (false, false, false);
        let run = &self.0.run;
        let limits = Limits {
            until: Instant::ZERO + run.duration,
            events: Some(run.events_max),
            pending: usize::try_from(run.pending_max).ok(),
        };
        let mut simulation =
            World::<Node>::simulation(Arc::clone(&self.0), Arc::new(fixed), seed, Setup::default());
        if simulation.run(&limits).is_err() {
            return Losses { requests: 1, lost: 1 };
        }
        let loads = simulation.model.recorder.loads.iter().map(|load| load.requests);
        loads
            .map(|requests| Losses {
                requests: requests.ended(),
                lost: requests.ended() - requests.succeeded,
            })
            .sum()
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
    let fault = |(index, link)| Fault {
        name: format!("measured-{index}"),
        kind: FaultKind::Link(link),
        target: Target::Cluster,
        start: Start::At(vec![Instant::ZERO]),
        duration: None,
        group: None,
        until: None,
    };
    delay.into_iter().chain(loss).enumerate().map(fault).collect()
}
