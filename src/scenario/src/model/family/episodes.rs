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
/// pair overlap. The rest of the run shows whether the system recovers.
const STARTS: [f64; 2] = [0.02, 0.08];
const LENGTHS: [f64; 2] = [0.15, 0.4];
const SLOW_SERVICE_LENGTHS: [f64; 2] = [0.3, 0.5];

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
}

impl EpisodeKind {
    /// All kinds, in their order.
    pub const ALL: [EpisodeKind; 10] = [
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
    ];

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
        }
    }
}

/// The episodes from which a seed draws one.
#[derive(Clone, Debug, PartialEq)]
pub struct Episodes {
    /// In the order of [`EpisodeKind::ALL`]. At least one kind with a target is above 0.
    pub(crate) rates: [f64; 10],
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
            Kind::Down | Kind::Hang | Kind::Gray | Kind::SlowReplica => &self.own,
            Kind::SlowService | Kind::Errors | Kind::Stuck | Kind::Pair => &self.called,
            Kind::Release if self.rates[kind as usize] > 0.0 => &self.own,
            Kind::Surge | Kind::Release => &[],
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
        let name = service.map_or("", |service| &scenario.services[service.index()].name);
        let measured = scenario.run.duration.saturating_sub(scenario.run.warmup);
        let delay = measured.mul_f64(between(STARTS, uniform(START)));
        let start = Instant::ZERO + scenario.run.warmup + delay;
        if kind == Kind::Release {
            return release(scenario, service.expect("the kind has a target"), start);
        }
        let (effect, clause) = self.effect(kind, name, uniform(STRENGTH));
        let lengths = if kind == Kind::SlowService { SLOW_SERVICE_LENGTHS } else { LENGTHS };
        let seconds = measured.as_secs_f64() * between(lengths, uniform(LENGTH));
        let seconds: f64 = format!("{seconds:.1e}").parse().unwrap_or(seconds);
        let length = Duration::from_secs_f64(seconds);
        let is_whole = matches!(kind, Kind::SlowService | Kind::Errors | Kind::Stuck);
        let targets = match service {
            Some(service) if is_whole => vec![Target::Service(service)],
            Some(service) => vec![Target::RandomReplica(service)],
            None => (0..scenario.loads.len()).map(Target::Load).collect(),
        };
        let rule = |target: Target| Fault {
            name: match target {
                Target::Load(load @ 1..) => {
                    format!("{} of {}", kind.name(), scenario.loads[load].name)
                }
                _ => kind.name().replace('_', " "),
            },
            kind: effect.clone(),
            target,
            start: Start::At(vec![start]),
            until: None,
            duration: Some(constant(length)),
            group: None,
        };
        let faults = targets.into_iter().map(rule).collect();
        let text = format!("{clause} for {seconds} s");
        Episode { kind, service, text, start, end: start.saturating_add(length), faults }
    }

    /// The fault of a kind at a strength from 0 to 1, and a clause for it.
    fn effect(&self, kind: EpisodeKind, service: &str, strength: f64) -> (FaultKind, String) {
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
            EpisodeKind::Pair | EpisodeKind::Release => unreachable!("these have no strength"),
        }
    }
}

/// How long a release takes depends on the stack, so it counts to the end of the run.
fn release(scenario: &Scenario, service: ServiceId, start: Instant) -> Episode {
    let kind = EpisodeKind::Release;
    let fault = Fault {
        name: kind.name().to_owned(),
        kind: FaultKind::Change(ChangeFault::Push(Push::good_release(Some(service)))),
        target: Target::Service(service),
        start: Start::At(vec![start]),
        until: None,
        duration: None,
        group: None,
    };
    let text = format!("{} gets a new version", scenario.services[service.index()].name);
    let end = Instant::ZERO + scenario.run.duration;
    Episode { kind, service: Some(service), text, start, end, faults: vec![fault] }
}

fn constant(time: Duration) -> Distribution {
    Distribution::constant(time.as_nanos() as f64).expect("a duration is finite")
}
