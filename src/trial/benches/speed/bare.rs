//! What a model costs at least with the present kernel, random streams, failure detector and link
//! tests. Neither model here has hosts, a network, faults or records.

use hms_machine::{Distribution, Duration, Instant, Purpose, Seed, Streams};
use hms_sim::kernel::{Limits, Model, Scheduler, Simulation, TimerId};
use hms_stack::Configuration;
use hms_stack::health::links::{Arrival, Links};
use hms_stack::health::{Detector, Heartbeat};

const GAP: Purpose = Purpose::named("bench/gap");
const ROUTE: Purpose = Purpose::named("bench/route");
const DELAY: Purpose = Purpose::named("bench/delay");

fn lognormal(median: f64, sigma: f64) -> Distribution {
    Distribution::lognormal(median, sigma).expect("the parameters are positive")
}

/// The events, timeouts and draws of requests through two tiers, without queues and workers.
#[derive(Clone)]
struct Requests {
    streams: Streams,
    gap: Distribution,
    /// Network, API, network, store, network, network.
    steps: [Distribution; 6],
    /// Of the client's and the API's calls, by request modulo their number.
    timeouts: Vec<[TimerId; 2]>,
    count: u32,
}

impl Model for Requests {
    /// A request, and how many of its steps are done.
    type Event = (u32, u32);

    fn handle(&mut self, (request, done): (u32, u32), kernel: &mut Scheduler<(u32, u32)>) {
        let draw = |purpose| self.streams.draw(purpose, u64::from(request), u64::from(done));
        if done == 0 && request + 1 < self.count {
            kernel.schedule_in(self.gap.duration_from(draw(GAP)), (request + 1, 0));
        }
        let timeouts = self.timeouts[request as usize % self.timeouts.len()];
        match done {
            0 | 2 => {
                std::hint::black_box(draw(ROUTE).below(3));
                let timeout = Duration::from_millis(if done == 0 { 400 } else { 150 });
                kernel.set_timer(timeouts[done as usize / 2], kernel.now() + timeout, (request, 6));
            }
            5 | 6 => kernel.cancel_timer(timeouts[6 - done as usize]),
            _ => {}
        }
        if let Some(step) = self.steps.get(done as usize) {
            kernel.schedule_in(step.duration_from(draw(DELAY)), (request, done + 1));
        }
    }

    fn fingerprint(&(request, done): &(u32, u32)) -> u64 {
        u64::from(request) << 32 | u64::from(done)
    }
}

/// Simulates `count` requests at 1,000 a second, and returns the number of events.
pub(crate) fn requests(count: u32) -> u64 {
    let network = || lognormal(0.25e6, 0.5);
    let api = lognormal(2e6, 0.6);
    let store = lognormal(0.8e6, 0.5);
    let mut simulation = Simulation::new(Requests {
        streams: Streams::new(Seed(1)),
        gap: Distribution::exponential(1e6).expect("the mean is positive"),
        steps: [network(), api, network(), store, network(), network()],
        timeouts: Vec::new(),
        count,
    });
    let (model, kernel) = simulation.parts_mut();
    model.timeouts = (0..64).map(|_| [kernel.new_timer(), kernel.new_timer()]).collect();
    kernel.schedule_at(Instant::ZERO, (0, 0));
    simulation.run(&Limits::default()).expect("there is no budget");
    simulation.events()
}

/// Heartbeats in perfect batches: one event for all receivers of a sender. Each still draws its
/// delay, and goes to the failure detector and the link tests of its receiver.
#[derive(Clone)]
struct Heartbeats {
    streams: Streams,
    delay: Distribution,
    every: Duration,
    monitors: usize,
    nodes: Vec<(Detector, Links)>,
}

impl Model for Heartbeats {
    /// A sender, and the number of its heartbeat.
    type Event = (u32, u32);

    fn handle(&mut self, (sender, number): (u32, u32), kernel: &mut Scheduler<(u32, u32)>) {
        let incarnation = 1;
        let sequence = u64::from(number);
        let nodes = self.nodes.len();
        for position in 0..self.monitors {
            let link = u64::from(sender) << 32 | position as u64;
            let age = self.delay.duration_from(self.streams.draw(DELAY, link, sequence));
            let now = kernel.now() + age;
            let difference = age.as_nanos() as i64;
            let (detector, links) = &mut self.nodes[(sender as usize + 1 + position) % nodes];
            detector.handle_heartbeat(position, Heartbeat { incarnation, sequence, age }, now);
            let arrival = Arrival { incarnation, sequence, difference };
            links.handle_heartbeat(position, arrival, now, |_| {});
        }
        kernel.schedule_in(self.every, (sender, number + 1));
    }

    fn fingerprint(&(sender, number): &(u32, u32)) -> u64 {
        u64::from(sender) << 32 | u64::from(number)
    }
}

/// Simulates the heartbeats of the default stack between more nodes than each has monitors, and
/// returns the number of events.
pub(crate) fn heartbeats(nodes: u32, seconds: u32) -> u64 {
    let Configuration { health, links, .. } = Configuration::default();
    let zones: Vec<u32> = (0..health.monitors).map(|position| position % 3).collect();
    let node = (Detector::new(&health, zones.len(), Instant::ZERO), Links::new(&links, &zones));
    let streams = Streams::new(Seed(1));
    let mut simulation = Simulation::new(Heartbeats {
        streams,
        delay: lognormal(0.25e6, 0.5),
        every: health.heartbeat,
        monitors: zones.len(),
        nodes: vec![node; nodes as usize],
    });
    for sender in 0..nodes {
        let phase = streams.draw(GAP, u64::from(sender), 0).uniform();
        simulation.scheduler_mut().schedule_in(health.heartbeat.mul_f64(phase), (sender, 0));
    }
    let end = Instant::ZERO + Duration::from_secs(u64::from(seconds));
    simulation.run(&Limits::until(end)).expect("there is no budget");
    simulation.events()
}
