//! Draws the episode of a seed: a kind of fault, its service, strength and length.

use hms_machine::{Distribution, Duration, Instant, Purpose, Ratio, Seed, ServiceId, Streams};

use super::between;
use crate::model::{ChangeFault, Fault, FaultKind, Push, Scenario, Start, Target};

const KIND: Purpose = Purpose::named("episode/kind");
const SERVICE: Purpose = Purpose::named("episode/service");
const STRENGTH: Purpose = Purpose::named("episode/strength");
const START: Purpose = Purpose::named("episode/start");
const LENGTH: Purpose = Purpose::named("episode/length");

/// As shares of the measured time. Faults begin within less than their least length, so those of a
/// pair overlap, unless one is a short stall.
/// The rest of the run shows whether the system recovers.
const STARTS: [f64; 2] = [0.02, 0.08];
const LENGTHS: [f64; 2] = [0.15, 0.4];
const SLOW_SERVICE_LENGTHS: [f64; 2] = [0.3, 0.5];
/// The ranges of the faults that pass are assumed. A stall is a share of the users' patience, so that
/// waiting serves them.
const STALLS: [f64; 2] = [0.05, 0.5];
const SERVICE_STALLS: [f64; 2] = [0.2, 0.8];
/// As shares of a service's slowest start or check.
const SLOWNESS: [f64; 2] = [0.5, 0.95];
/// A replica is down for so long before its slow start.
const CRASH: Duration = Duration::from_millis(100);

/// What happens in an episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EpisodeKind {
    /// A replica is down.
    Down,
    /// A replica hangs.
    Hang,
    /// A replica fails requests, and passes its probes.
    Gray,
    /// A replica is slow.
    SlowReplica,
    /// All replicas of a service are slow.
    SlowService,
    /// Some calls to a service fail.
    Errors,
    /// Some calls to a service are delayed for as long as users wait.
    Stuck,
    /// All loads rise.
    Surge,
    /// Two of the others overlap.
    Pair,
    /// A service is updated to a good version.
    Release,
    /// A replica stalls, for less time than users wait.
    Stall,
    /// All replicas of a service do, also those of a database.
    ServiceStall,
    /// A replica crashes, and is slow to start.
    SlowStart,
    /// A service responds late to health checks.
    SlowCheck,
    /// A replica fails all requests at once, and so looks idle to a balancer.
    FailFast,
    /// The hosts of one or two replicas are drained.
    Drain,
}

impl EpisodeKind {
    /// All kinds, in their order.
    pub const ALL: [EpisodeKind; 16] = [
        Self::Down,
        Self::Hang,
        Self::Gray,
        Self::SlowReplica,
        Self::SlowService,
        Self::Errors,
        Self::Stuck,
        Self::Surge,
        Self::Pair,
        Self::Release,
        Self::Stall,
        Self::ServiceStall,
        Self::SlowStart,
        Self::SlowCheck,
        Self::FailFast,
        Self::Drain,
    ];

    /// The faults that pass by themselves, so that the right action is to wait.
    pub const PASSING: [EpisodeKind; 4] =
        [Self::Stall, Self::ServiceStall, Self::SlowStart, Self::SlowCheck];

    /// Whether an empty `[episodes]` has it. Further ones would change what the seeds of existing
    /// files draw.
    pub fn is_default(self) -> bool {
        self <= Self::Pair
    }

    /// Its key in `[episodes]`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Hang => "hang",
            Self::Gray => "gray",
            Self::SlowReplica => "slow_replica",
            Self::SlowService => "slow_service",
            Self::Errors => "errors",
            Self::Stuck => "stuck",
            Self::Surge => "surge",
            Self::Pair => "pair",
            Self::Release => "release",
            Self::Stall => "stall",
            Self::ServiceStall => "service_stall",
            Self::SlowStart => "slow_start",
            Self::SlowCheck => "slow_check",
            Self::FailFast => "fail_fast",
            Self::Drain => "drain",
        }
    }
}

/// The episodes from which a seed draws one.
#[derive(Clone, Debug, PartialEq)]
pub struct Episodes {
    /// In the order of [`EpisodeKind::ALL`]. At least one kind with a target is above 0.
    pub(crate) rates: [f64; EpisodeKind::ALL.len()],
    /// The services that get calls, and those of them that are not external.
    pub(crate) called: Vec<ServiceId>,
    pub(crate) own: Vec<ServiceId>,
    /// How long the most patient users wait.
    pub(crate) patience: Duration,
}

/// The episode of a seed.
#[derive(Clone, Debug, PartialEq)]
pub struct Episode {
    /// What happens.
    pub kind: EpisodeKind,
    /// Its target; of a pair, the first one. A surge has none.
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

    fn has_target(&self, kind: EpisodeKind) -> bool {
        kind == EpisodeKind::Surge || !self.targets(kind).is_empty()
    }

    /// The services that a kind can affect.
    pub fn targets(&self, kind: EpisodeKind) -> &[ServiceId] {
        use EpisodeKind as Kind;
        match kind {
            _ if !kind.is_default() && self.rates[kind as usize] == 0.0 => &[],
            Kind::Down
            | Kind::Hang
            | Kind::Gray
            | Kind::SlowReplica
            | Kind::Release
            | Kind::Stall
            | Kind::SlowStart
            | Kind::SlowCheck
            | Kind::FailFast
            | Kind::Drain => &self.own,
            Kind::SlowService | Kind::Errors | Kind::Stuck | Kind::Pair | Kind::ServiceStall => {
                &self.called
            }
            Kind::Surge => &[],
        }
    }

    pub(super) fn draw(&self, scenario: &Scenario, seed: Seed) -> Episode {
        let streams = Streams::new(seed);
        let uniform = |part| streams.draw(KIND, part, 0).uniform();
        let kind = self.kind_at(uniform(0), &[]);
        if kind != EpisodeKind::Pair {
            return self.single(kind, scenario, &streams, 0);
        }
        let one = self.single(self.kind_at(uniform(1), &[kind]), scenario, &streams, 1);
        let other = self.single(self.kind_at(uniform(2), &[kind, one.kind]), scenario, &streams, 2);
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
        kinds.retain(|kind| self.has_target(*kind) && !taken.contains(kind));
        let mut left = uniform * kinds.iter().map(|kind| self.rate(*kind)).sum::<f64>();
        let by_rate = kinds.iter().find(|kind| {
            left -= self.rate(**kind);
            left < 0.0
        });
        *by_rate.unwrap_or(&kinds[(uniform * kinds.len() as f64) as usize])
    }

    fn single(
        &self,
        kind: EpisodeKind,
        scenario: &Scenario,
        streams: &Streams,
        part: u64,
    ) -> Episode {
        use EpisodeKind as Kind;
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
        let (effect, clause) = self.effect(kind, scenario, service, uniform(STRENGTH));
        let patience = self.patience.min(measured.mul_f64(0.5));
        let (whole, shares) = match kind {
            Kind::Stall => (patience, STALLS),
            Kind::ServiceStall => (patience, SERVICE_STALLS),
            Kind::SlowService => (measured, SLOW_SERVICE_LENGTHS),
            _ => (measured, LENGTHS),
        };
        let seconds = share_of(whole, shares, uniform(LENGTH));
        let length = Duration::from_secs_f64(seconds);
        let is_whole = matches!(
            kind,
            Kind::SlowService | Kind::Errors | Kind::Stuck | Kind::ServiceStall | Kind::SlowCheck
        );
        let targets = match service {
            Some(service) if is_whole => vec![Target::Service(service)],
            Some(service) => vec![Target::RandomReplica(service)],
            None => (0..scenario.loads.len()).map(Target::Load).collect(),
        };
        let of_target = |target: Target| {
            let name = match target {
                Target::Load(load @ 1..) => {
                    format!("{} of {}", kind.name(), scenario.loads[load].name)
                }
                _ => kind.name().replace('_', " "),
            };
            rule(&name, effect.clone(), target, start, Some(length))
        };
        let mut faults = Vec::from_iter(targets.into_iter().map(of_target));
        if kind == Kind::Drain {
            // It draws its own replica, which may be the same.
            faults.push(Fault { name: "second drain".to_owned(), ..faults[0].clone() });
        }
        let text = format!("{clause} for {seconds} s");
        Episode { kind, service, text, start, end: start.saturating_add(length), faults }
    }

    /// The fault of a kind at a strength from 0 to 1, and a clause for it.
    fn effect(
        &self,
        kind: EpisodeKind,
        scenario: &Scenario,
        target: Option<ServiceId>,
        strength: f64,
    ) -> (FaultKind, String) {
        let service = target.map_or("", |id| &scenario.services[id.index()].name);
        let times = |ends| (10.0 * between(ends, strength)).round() / 10.0;
        let part = |ends| {
            let percent = between(ends, strength).round();
            (Ratio::new(percent / 100.0).expect("the ends are percentages"), percent)
        };
        let slow = |ends, subject: &str| {
            let factor = times(ends);
            let fault = FaultKind::Regression { factor, errors: Ratio::ZERO, replicas: Ratio::ONE };
            (fault, format!("{subject} is {factor} times slower"))
        };
        let replica = format!("a replica of {service}");
        match kind {
            EpisodeKind::Down => (FaultKind::ReplicaDown, format!("{replica} is down")),
            EpisodeKind::Hang => (FaultKind::Hang, format!("{replica} hangs")),
            EpisodeKind::Gray => {
                let (errors, percent) = part([30.0, 100.0]);
                (FaultKind::Gray { errors }, format!("{replica} fails {percent} % of its requests"))
            }
            EpisodeKind::SlowReplica => slow([4.0, 15.0], &replica),
            EpisodeKind::SlowService => slow([1.5, 5.0], service),
            EpisodeKind::Errors => {
                let (share, percent) = part([2.0, 20.0]);
                let fault = FaultKind::Errors { share, operation: None };
                (fault, format!("{percent} % of the calls to {service} fail"))
            }
            EpisodeKind::Stuck => {
                let (share, percent) = part([1.0, 5.0]);
                let fault =
                    FaultKind::Delay { delay: constant(self.patience), share, operation: None };
                (fault, format!("{percent} % of the calls to {service} get stuck"))
            }
            EpisodeKind::Surge => {
                let factor = times([1.5, 3.0]);
                (FaultKind::Surge { factor }, format!("the load is {factor} times as high"))
            }
            EpisodeKind::FailFast => {
                let fault = FaultKind::Errors { share: Ratio::ONE, operation: None };
                (fault, format!("{replica} fails all requests at once"))
            }
            EpisodeKind::Drain => {
                (FaultKind::Drain, format!("one or two nodes of {service} are drained"))
            }
            EpisodeKind::Stall => (FaultKind::Hang, format!("{replica} stalls")),
            EpisodeKind::ServiceStall => (FaultKind::Hang, format!("{service} stalls")),
            EpisodeKind::SlowCheck => {
                let slowest = scenario.slowest_check(target.expect("the kind has a target"));
                let seconds = share_of(slowest, SLOWNESS, strength);
                let fault = FaultKind::SlowCheck { delay: Duration::from_secs_f64(seconds) };
                (fault, format!("the health checks of {service} are {seconds} s late"))
            }
            EpisodeKind::Pair | EpisodeKind::Release | EpisodeKind::SlowStart => {
                unreachable!("these have rules of their own")
            }
        }
    }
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
