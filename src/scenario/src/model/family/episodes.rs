//! Draws the episode of a seed: a kind of fault, its service, strength and length.

use hms_machine::{Distribution, Duration, Instant, Purpose, Ratio, Seed, ServiceId, Streams};

use super::capacity::{SURGE_MAX, headroom};
use super::grid::Part;
use super::{EpisodeKind, Route, between};
use crate::model::{ChangeFault, Fault, FaultKind, LinkFault, Push, Scenario, Start, Target};

const KIND: Purpose = Purpose::named("episode/kind");
const SERVICE: Purpose = Purpose::named("episode/service");
const PART: Purpose = Purpose::named("episode/part");
const STRENGTH: Purpose = Purpose::named("episode/strength");
const START: Purpose = Purpose::named("episode/start");
const LENGTH: Purpose = Purpose::named("episode/length");

/// As shares of the measured time. Faults begin within less than their least length, so those of a
/// pair overlap, unless one is a short stall.
/// The rest of the run shows whether the system recovers.
const STARTS: [f64; 2] = [0.02, 0.08];
const LENGTHS: [f64; 2] = [0.15, 0.4];
/// A queue that grows slowly takes longer to outlast the users' patience.
const SLOW_QUEUE_LENGTHS: [f64; 2] = [0.3, 0.5];
/// The ranges of the faults that pass are assumed. A stall is a share of the users' patience, so that
/// waiting serves them.
const STALLS: [f64; 2] = [0.05, 0.5];
const SERVICE_STALLS: [f64; 2] = [0.2, 0.8];
/// As shares of a service's slowest start or check.
const SLOWNESS: [f64; 2] = [0.5, 0.95];
/// The delay of a slow route, as shares of the users' patience.
const ROUTE_DELAYS: [f64; 2] = [0.02, 0.1];
/// As multiples of the capacity. Here a few percent of capacity decide how many requests fail: with
/// two workers in each replica, two random draws fail three times as many as round robin at 1, a
/// third more at 1.1, and a tenth more at 1.25. `tests/cli/fault_grid.rs` has such a system.
const OVERLOADS: [f64; 2] = [1.0, 1.1];
/// The chance that a fault of hosts strikes a whole zone, if there are several.
const ZONE_CHANCE: f64 = 0.5;
/// A replica is down for so long before its slow start.
const CRASH: Duration = Duration::from_millis(100);

/// The episodes from which a seed draws one.
#[derive(Clone, Debug, PartialEq)]
pub struct Episodes {
    /// In the order of [`EpisodeKind::ALL`]. At least one kind with a target is above 0.
    pub(crate) rates: [f64; EpisodeKind::ALL.len()],
    /// The kinds whose rate is stated as 0.
    pub(crate) excluded: Vec<EpisodeKind>,
    /// The services that get calls, and those of them that are not external.
    pub(crate) called: Vec<ServiceId>,
    pub(crate) own: Vec<ServiceId>,
    /// Those with several routes, and the routes of all services.
    pub(crate) routed: Vec<ServiceId>,
    pub(crate) routes: Vec<Vec<Route>>,
    /// The only host has no other that could take over.
    pub(crate) has_several_hosts: bool,
    /// The length of every fault, if it is stated.
    pub length: Option<Duration>,
    /// The only service that has faults, if one is stated.
    pub service: Option<ServiceId>,
    /// How long the most patient users wait.
    pub(crate) patience: Duration,
}

/// The episode of a seed.
#[derive(Clone, Debug, PartialEq)]
pub struct Episode {
    /// What happens.
    pub kind: EpisodeKind,
    /// Its target; of a pair, the first one. A surge and a fault of hosts have none.
    pub service: Option<ServiceId>,
    /// A clause, such as `a replica of cart hangs for 18 s`.
    pub text: String,
    /// When its first fault begins.
    pub start: Instant,
    /// When its last fault ends.
    pub end: Instant,
    /// The rules that carry it out.
    pub faults: Vec<Fault>,
}

impl Episodes {
    /// The relative rate of a kind; 0 if it is left out or has no target.
    pub fn rate(&self, kind: EpisodeKind) -> f64 {
        if self.has_target(kind) { self.rates[kind as usize] } else { 0.0 }
    }

    /// Whether a kind can happen, however rarely: it has a target, and its rate is not stated as 0.
    pub fn is_possible(&self, kind: EpisodeKind) -> bool {
        self.has_target(kind) && !self.excluded.contains(&kind)
    }

    fn has_target(&self, kind: EpisodeKind) -> bool {
        match kind.part() {
            Some(Part::Host) => self.has_several_hosts,
            _ => kind.is_of_loads() || !self.targets(kind).is_empty(),
        }
    }

    /// The services that a kind can affect.
    pub fn targets(&self, kind: EpisodeKind) -> &[ServiceId] {
        match (kind, kind.part()) {
            (EpisodeKind::Surge | EpisodeKind::Overload, _) | (_, Some(Part::Host)) => &[],
            (EpisodeKind::Pair, _) | (_, Some(Part::Service | Part::Dependency)) => &self.called,
            (_, Some(Part::Route)) => &self.routed,
            (_, Some(Part::Replica | Part::HealthEndpoint) | None) => &self.own,
        }
    }

    /// The shortest fault of a kind in a run with this measured time.
    pub fn shortest(&self, kind: EpisodeKind, measured: Duration) -> Duration {
        Duration::from_secs_f64(self.seconds(kind, measured, 0.0))
    }

    /// The length of a fault at a position from 0 to 1 in its range.
    fn seconds(&self, kind: EpisodeKind, measured: Duration, position: f64) -> f64 {
        let patience = self.patience.min(measured.mul_f64(0.5));
        let (whole, shares) = match kind {
            EpisodeKind::Stall => (patience, STALLS),
            EpisodeKind::ServiceStall => (patience, SERVICE_STALLS),
            EpisodeKind::SlowService | EpisodeKind::Overload => (measured, SLOW_QUEUE_LENGTHS),
            _ => (measured, LENGTHS),
        };
        self.length.map_or_else(|| share_of(whole, shares, position), Duration::as_secs_f64)
    }

    pub(super) fn draw(&self, scenario: &Scenario, seed: Seed) -> Episode {
        let streams = Streams::new(seed);
        let uniform = |part| streams.draw(KIND, part, 0).uniform();
        let kind = self.kind_at(uniform(0), &[]);
        if kind != EpisodeKind::Pair {
            return self.single(kind, scenario, seed, 0);
        }
        let one = self.single(self.kind_at(uniform(1), &[kind]), scenario, seed, 1);
        let other = self.single(self.kind_at(uniform(2), &[kind, one.kind]), scenario, seed, 2);
        Episode {
            kind,
            service: one.service.or(other.service),
            text: format!("{} while {}", one.text, other.text),
            start: one.start.min(other.start),
            end: one.end.max(other.end),
            faults: [one.faults, other.faults].concat(),
        }
    }

    /// Chooses by rate among the kinds that are not `taken`; among all alike if none has a rate.
    fn kind_at(&self, uniform: f64, taken: &[EpisodeKind]) -> EpisodeKind {
        let mut kinds = EpisodeKind::ALL.to_vec();
        kinds.retain(|kind| kind.is_default() || self.rate(*kind) > 0.0);
        kinds.retain(|kind| self.has_target(*kind) && !taken.contains(kind));
        let mut left = uniform * kinds.iter().map(|kind| self.rate(*kind)).sum::<f64>();
        let by_rate = kinds.iter().find(|kind| {
            left -= self.rate(**kind);
            left < 0.0
        });
        *by_rate.unwrap_or(&kinds[(uniform * kinds.len() as f64) as usize])
    }

    fn single(&self, kind: EpisodeKind, scenario: &Scenario, seed: Seed, part: u64) -> Episode {
        use EpisodeKind as Kind;
        let streams = Streams::new(seed);
        let uniform = |purpose| streams.draw(purpose, part, 0).uniform();
        let service = streams.draw(SERVICE, part, 0).pick(self.targets(kind)).copied();
        let measured = scenario.run.duration.saturating_sub(scenario.run.warmup);
        let delay = measured.mul_f64(between(STARTS, uniform(START)));
        let start = Instant::ZERO + scenario.run.warmup + delay;
        match (kind, service) {
            (Kind::Release, Some(service)) => return release(scenario, service, start),
            (Kind::SlowStart, Some(service)) => {
                let slowest = scenario.slowest_start(service).min(measured.mul_f64(0.5));
                let seconds = share_of(slowest, SLOWNESS, uniform(STRENGTH));
                return slow_start(scenario, service, start, seconds);
            }
            _ => {}
        }

        let Victim { name, targets, route } = self.victim(kind, scenario, service, uniform(PART));
        let (effect, clause) = match kind {
            Kind::Overload => overload(scenario, seed, uniform(STRENGTH)),
            _ => self.effect(kind, scenario, service, &name, uniform(STRENGTH)),
        };
        let seconds = self.seconds(kind, measured, uniform(LENGTH));
        let length = Duration::from_secs_f64(seconds);

        let mut faults = Vec::new();
        for target in targets {
            let name = match target {
                Target::Load(load @ 1..) => {
                    format!("{} of {}", kind.name(), scenario.loads[load].name)
                }
                _ => kind.name().replace('_', " "),
            };
            let fault = rule(&name, effect.clone(), target, start, Some(length));
            match route {
                Some(route) => faults.extend(at_route(&fault, route)),
                None => faults.push(fault),
            }
        }
        if kind == Kind::Drain {
            // It draws its own replica, which may be the same.
            faults.push(Fault { name: "second drain".to_owned(), ..faults[0].clone() });
        }
        let text = format!("{clause} for {seconds} s");
        Episode { kind, service, text, start, end: start.saturating_add(length), faults }
    }

    /// What a kind strikes. `uniform` picks the route or the hosts.
    fn victim(
        &self,
        kind: EpisodeKind,
        scenario: &Scenario,
        service: Option<ServiceId>,
        uniform: f64,
    ) -> Victim<'_> {
        let whole = |name: String, target| Victim { name, targets: vec![target], route: None };
        let zones = scenario.cluster.zones.len();
        let Some(service) = service else {
            return if kind.is_of_loads() {
                let targets = (0..scenario.loads.len()).map(Target::Load).collect();
                Victim { name: "the load".to_owned(), targets, route: None }
            } else if zones > 1 && uniform < ZONE_CHANCE {
                let zone = (uniform / ZONE_CHANCE * zones as f64) as usize;
                whole("a zone".to_owned(), Target::Zone(zone))
            } else {
                whole("a host".to_owned(), Target::RandomNodes(1))
            };
        };

        let name = &scenario.services[service.index()].name;
        match kind.part() {
            Some(Part::Replica) => {
                whole(format!("a replica of {name}"), Target::RandomReplica(service))
            }
            Some(Part::Route) => {
                // A busy route is drawn far more often, since only its errors come in a row.
                let routes = &self.routes[service.index()];
                let weight = |route: &Route| route.share * route.share;
                let mut left = uniform * routes.iter().map(weight).sum::<f64>();
                let drawn = routes.iter().find(|route| {
                    left -= weight(route);
                    left < 0.0
                });
                let route = drawn.unwrap_or(&routes[0]);
                let name = format!("{} of {name}", route.name);
                Victim { route: Some(route), ..whole(name, Target::Service(service)) }
            }
            Some(_) => whole(name.clone(), Target::Service(service)),
            None => whole(name.clone(), Target::RandomReplica(service)),
        }
    }

    /// The fault of a kind at a strength from 0 to 1, and a clause for it.
    fn effect(
        &self,
        kind: EpisodeKind,
        scenario: &Scenario,
        service: Option<ServiceId>,
        victim: &str,
        strength: f64,
    ) -> (FaultKind, String) {
        use EpisodeKind as Kind;
        let times = |ends| (10.0 * between(ends, strength)).round() / 10.0;
        let part = |ends| {
            let percent = between(ends, strength).round();
            (Ratio::new(percent / 100.0).expect("the ends are percentages"), percent)
        };
        let slow = |ends| {
            let factor = times(ends);
            let fault = FaultKind::Regression { factor, errors: Ratio::ZERO, replicas: Ratio::ONE };
            (fault, format!("{victim} is {factor} times slower"))
        };
        let errors = |ends| {
            let (share, percent) = part(ends);
            let fault = FaultKind::Errors { share, operation: None, retryable: true };
            (fault, format!("{percent} % of the calls to {victim} fail"))
        };
        let broken =
            |retryable| FaultKind::Errors { share: Ratio::ONE, operation: None, retryable };
        let delay = |by, share| FaultKind::Delay { delay: constant(by), share, operation: None };

        match kind {
            Kind::HostDown => (FaultKind::Crash { disk_lost: false }, format!("{victim} is down")),
            Kind::Outage if service.is_some_and(|id| scenario.services[id.index()].external) => {
                (FaultKind::Outage { severity: Ratio::ONE }, format!("{victim} is down"))
            }
            Kind::Down | Kind::Outage => (FaultKind::ReplicaDown, format!("{victim} is down")),

            Kind::FailFast | Kind::BrokenService | Kind::BrokenRoute => {
                (broken(true), format!("{victim} fails all requests at once"))
            }
            Kind::Rejects => (broken(false), format!("{victim} returns status 403 at once")),

            Kind::Gray => {
                let (errors, percent) = part([30.0, 100.0]);
                (FaultKind::Gray { errors }, format!("{victim} fails {percent} % of its requests"))
            }
            Kind::Errors => errors([2.0, 20.0]),
            Kind::FlakyRoute => errors([20.0, 80.0]),
            Kind::LossyHost => {
                let (share, percent) = part([2.0, 20.0]);
                let fault = FaultKind::Link(LinkFault::Loss { share });
                (fault, format!("{victim} loses {percent} % of its packets"))
            }

            Kind::SlowReplica => slow([4.0, 15.0]),
            Kind::SlowService => slow([1.5, 5.0]),
            Kind::SlowHost => {
                let (speed, percent) = part([10.0, 50.0]);
                (FaultKind::SlowCpu { speed }, format!("{victim} runs at {percent} % of its speed"))
            }
            Kind::SlowRoute => {
                let seconds = share_of(self.patience, ROUTE_DELAYS, strength);
                let fault = delay(Duration::from_secs_f64(seconds), Ratio::ONE);
                (fault, format!("{victim} is {seconds} s late"))
            }
            Kind::SlowCheck => {
                let slowest = scenario.slowest_check(service.expect("the kind has a target"));
                let seconds = share_of(slowest, SLOWNESS, strength);
                let fault = FaultKind::SlowCheck { delay: Duration::from_secs_f64(seconds) };
                (fault, format!("the health checks of {victim} are {seconds} s late"))
            }
            Kind::Stuck => {
                let (share, percent) = part([1.0, 5.0]);
                let fault = delay(self.patience, share);
                (fault, format!("{percent} % of the calls to {victim} get stuck"))
            }

            Kind::Hang | Kind::ServiceHang => (FaultKind::Hang, format!("{victim} hangs")),
            Kind::Stall | Kind::ServiceStall => (FaultKind::Hang, format!("{victim} stalls")),
            Kind::HostPause => (FaultKind::Pause, format!("{victim} pauses")),
            Kind::StuckRoute => {
                (delay(self.patience, Ratio::ONE), format!("{victim} does not respond"))
            }

            Kind::Surge => {
                let factor = times([1.5, 3.0]);
                (FaultKind::Surge { factor }, format!("{victim} is {factor} times as high"))
            }
            Kind::Drain => (FaultKind::Drain, format!("one or two nodes of {victim} are drained")),
            Kind::Pair | Kind::Release | Kind::SlowStart | Kind::Overload => {
                unreachable!("these have rules of their own")
            }
        }
    }
}

/// What an episode strikes.
struct Victim<'a> {
    /// Such as `a replica of cart`.
    name: String,
    targets: Vec<Target>,
    route: Option<&'a Route>,
}

/// A fault of a service, narrowed to each operation of a route.
fn at_route(fault: &Fault, route: &Route) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (position, number) in route.operations.iter().zip(1..) {
        let mut narrowed = fault.clone();
        if let FaultKind::Errors { operation, .. } | FaultKind::Delay { operation, .. } =
            &mut narrowed.kind
        {
            *operation = Some(*position);
        }
        if number > 1 {
            narrowed.name = format!("{} {number}", fault.name);
        }
        faults.push(narrowed);
    }
    faults
}

/// A surge to just above the capacity of a seed's case, and a clause for it.
fn overload(scenario: &Scenario, seed: Seed, strength: f64) -> (FaultKind, String) {
    let wanted = headroom(scenario, seed) * between(OVERLOADS, strength);
    let factor = (100.0 * wanted.clamp(1.0, SURGE_MAX)).round() / 100.0;
    (FaultKind::Surge { factor }, format!("the load is {factor} times as high"))
}

/// How long a release takes depends on the stack, so it counts to the end of the run.
fn release(scenario: &Scenario, service: ServiceId, start: Instant) -> Episode {
    let kind = EpisodeKind::Release;
    let push = FaultKind::Change(ChangeFault::Push(Push::good_release(Some(service))));
    let fault = rule(kind.name(), push, Target::Service(service), start, None);
    let text = format!("{} gets a new version", scenario.services[service.index()].name);
    let end = Instant::ZERO + scenario.run.duration;
    Episode { kind, service: Some(service), text, start, end, faults: vec![fault] }
}

/// Every further start is as slow, so a stack that gives one up gains nothing by it.
fn slow_start(scenario: &Scenario, service: ServiceId, start: Instant, seconds: f64) -> Episode {
    let startup = Duration::from_secs_f64(seconds);
    let faults = vec![
        rule("slow start", FaultKind::SlowStart { startup }, Target::Service(service), start, None),
        rule("crash", FaultKind::ReplicaDown, Target::RandomReplica(service), start, Some(CRASH)),
    ];
    let name = &scenario.services[service.index()].name;
    let text = format!("a replica of {name} crashes and needs at least {seconds} s to start");
    let end = start.saturating_add(CRASH + startup);
    Episode { kind: EpisodeKind::SlowStart, service: Some(service), text, start, end, faults }
}

fn rule(
    name: &str,
    kind: FaultKind,
    target: Target,
    start: Instant,
    length: Option<Duration>,
) -> Fault {
    Fault {
        name: name.to_owned(),
        kind,
        target,
        start: Start::At(vec![start]),
        since: None,
        until: None,
        duration: length.map(constant),
        group: None,
    }
}

/// The share of a time at a position between two shares, in seconds with two digits.
fn share_of(whole: Duration, shares: [f64; 2], position: f64) -> f64 {
    let seconds = whole.as_secs_f64() * between(shares, position);
    format!("{seconds:.1e}").parse().unwrap_or(seconds)
}

fn constant(time: Duration) -> Distribution {
    Distribution::constant(time.as_nanos() as f64).expect("a duration is finite")
}
