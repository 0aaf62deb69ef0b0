//! Rules of faults.

use hms_machine::{Bytes, Distribution, StackFault};

use super::Resolver;
use super::partition::Cut;
use super::push::PushKeys;
use super::trace::Replay;
use crate::file::{self, Detail, Instants, Rule};
use crate::limits;
use crate::model::{self, ChangeFault, DiskFailure, FaultKind, FaultScope, Flaw, LinkFault};
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;

impl Resolver<'_> {
    /// Resolves the `[[fault]]` tables into fault rules.
    pub(super) fn faults(
        &mut self,
        faults: Vec<file::Fault>,
        services: &[model::Service],
        place: &Place,
    ) -> Vec<model::Fault> {
        let rules: Vec<model::Fault> = faults
            .into_iter()
            .enumerate()
            .map(|(index, fault)| self.fault(fault, index, services, &place.index(index)))
            .collect();

        // A rule's name keys its random draws, so two rules must not share one.
        self.unique(
            "faults",
            rules
                .iter()
                .enumerate()
                .map(|(index, fault)| (fault.name.as_str(), place.index(index).key("name"))),
        );
        rules
    }

    /// Resolves one `[[fault]]` table: what happens, for how long, to which target, and when.
    /// `index` numbers a rule that has no name.
    fn fault(
        &mut self,
        fault: file::Fault,
        index: usize,
        services: &[model::Service],
        place: &Place,
    ) -> model::Fault {
        let (rule, detail) = fault.split();
        let kind_name = detail.name();
        let operation = match &detail {
            Detail::Delay { operation, .. } | Detail::Errors { operation, .. } => operation.clone(),
            _ => None,
        };
        let mut kind = self.kind(detail, place);
        assert_eq!(kind.facts().name, kind_name, "files and results name a kind alike");
        let scope = kind.facts().scope;

        let Rule { name, at, every, since, until, trace, r#for, target, group } = rule;
        if kind.is_instantaneous() && r#for.is_some() {
            let problem = Problem::new(
                "",
                format!("`{kind_name}` happens at an instant and has no duration"),
            )
            .help("remove `for`");
            self.blame(&place.key("for"), problem);
        }
        if trace.is_some() {
            let stated = [("for", r#for.is_some()), ("group", group.is_some())];
            for (key, _) in stated.into_iter().filter(|(_, stated)| *stated) {
                let problem =
                    Problem::new("", format!("the rows of a trace already determine `{key}`"))
                        .help(format!("remove `{key}`"));
                self.blame(&place.key(key), problem);
            }
        }
        let duration = r#for.map(|time| self.positive_distribution(time, &place.key("for")));

        // Rows of a trace name nodes: what affects hosts, agents or links needs no other target.
        let can_target_nodes =
            matches!(scope, FaultScope::Host | FaultScope::Agent | FaultScope::Links);
        let is_cluster_wide_push = kind
            .push()
            .is_some_and(|push| !matches!(push.flaw, Some(Flaw::Partial | Flaw::SchemaSkew)));
        let has_target = target.is_some();
        let target = match (&trace, target) {
            (_, None)
                if is_cluster_wide_push || kind == FaultKind::Change(ChangeFault::StoreCutOff) =>
            {
                model::Target::Cluster
            }
            (Some(_), None) if can_target_nodes => model::Target::Cluster,
            (None, None) if kind == FaultKind::Stack(StackFault::ElectionsStuck) => {
                model::Target::Cluster
            }
            (_, target) => self.target(target, scope, kind_name, services, place),
        };
        if is_cluster_wide_push
            && has_target
            && let FaultKind::Change(ChangeFault::Push(push)) = &mut kind
        {
            self.narrow_push(push, &target, services, &place.key("target"));
        }

        // An operation is named within its service, so the target had to be resolved first.
        if let FaultKind::Delay { operation: index, .. }
        | FaultKind::Errors { operation: index, .. } = &mut kind
            && let model::Target::Service(service)
            | model::Target::Replica(service, _)
            | model::Target::RandomReplica(service) = target
        {
            *index = operation
                .and_then(|name| self.operation_index(service, &name, &place.key("operation")));
        }

        let on_nodes = match &target {
            model::Target::Cluster => can_target_nodes,
            model::Target::Nodes(_)
            | model::Target::RandomNodes(_)
            | model::Target::Rack(_)
            | model::Target::Zone(_)
            | model::Target::Region(_) => {
                if trace.is_some() {
                    let problem =
                        Problem::new("", "the rows of a trace say which nodes are affected")
                            .help("remove `target`");
                    self.blame(&place.key("target"), problem);
                }
                true
            }
            model::Target::Service(_)
            | model::Target::Replica(..)
            | model::Target::RandomReplica(_)
            | model::Target::Load(_)
            | model::Target::Links { .. } => false,
        };
        let start =
            self.start(at, every, trace, Replay { kind: &kind, name: kind_name, on_nodes }, place);
        if let model::Start::Every(gap) = &start {
            self.check_occurrence_count(gap, until, duration.as_ref(), &target, place);
            let end = until.map_or(self.duration, |until| until.0.min(self.duration));
            if let Some(since) = since.filter(|since| since.0 >= end) {
                let problem = Problem::new("", format!("no fault can start from {since} on"));
                let expected = format!("a time below {}", Time(end));
                self.blame(&place.key("since"), problem.expected(expected));
            }
        } else {
            for (key, time, help) in [
                ("since", since, "remove it; `at` says when a fault starts"),
                ("until", until, "remove it; `for` says how long a fault lasts"),
            ] {
                if time.is_some() {
                    let problem =
                        Problem::new("", format!("`{key}` has no effect without `every`"));
                    self.blame(&place.key(key), problem.help(help));
                }
            }
        }

        let [since, until] = [since, until].map(|time| Some(hms_machine::Instant::ZERO + time?.0));
        let name = name.unwrap_or_else(|| format!("{kind_name}-{index}"));
        model::Fault { name, kind, target, start, since, until, duration, group }
    }

    /// Resolves when a rule fires. Exactly one of `at`, `every` and `trace` must be given.
    fn start(
        &mut self,
        at: Option<Instants>,
        every: Option<file::RandomValue<Time>>,
        trace: Option<file::TraceSource>,
        replay: Replay<'_>,
        place: &Place,
    ) -> model::Start {
        match (at, every, trace) {
            (Some(Instants::One(at)), None, None) => {
                model::Start::At(vec![self.within_run(at, "a fault", &place.key("at"))])
            }
            (Some(Instants::Many(list)), None, None) => {
                let place = place.key("at");
                if list.is_empty() {
                    self.blame(
                        &place,
                        Problem::new("", "this list of times is empty")
                            .expected("at least one time"),
                    );
                }

                let mut at: Vec<_> = list
                    .into_iter()
                    .enumerate()
                    .map(|(index, at)| self.within_run(at, "a fault", &place.index(index)))
                    .collect();
                at.sort_unstable();
                model::Start::At(at)
            }
            (None, Some(every), None) => {
                model::Start::Every(self.positive_distribution(every, &place.key("every")))
            }
            (None, None, Some(trace)) => {
                model::Start::Trace(self.trace(trace, replay, &place.key("trace")))
            }
            (None, None, None) => {
                let problem = Problem::new("", format!("the fault `{}` has no start", replay.name))
                    .expected("`at`, `every` or `trace`");
                self.blame(
                    place,
                    problem
                        .help("add `at = \"30s\"` for one occurrence, `every = \"5min\"` for many"),
                );
                model::Start::At(Vec::new())
            }
            _ => {
                let problem = Problem::new("", "a fault has one start")
                    .expected("one of `at`, `every` and `trace`");
                self.blame(place, problem.help("remove the others"));
                model::Start::At(Vec::new())
            }
        }
    }

    /// Reports a rule that would yield so many occurrences that a unit must be wrong.
    fn check_occurrence_count(
        &mut self,
        gap: &Distribution,
        until: Option<Time>,
        duration: Option<&Distribution>,
        target: &model::Target,
        place: &Place,
    ) {
        let targets = if let model::Target::Nodes(nodes) = target { nodes.len().max(1) } else { 1 };
        let mean_cycle = gap.mean() + duration.map_or(0.0, Distribution::mean);
        let span = until.map_or(self.duration, |until| until.0.min(self.duration));
        let expected = span.as_nanos() as f64 / mean_cycle * targets as f64;

        if expected > limits::OCCURRENCES_MAX || expected.is_nan() {
            let problem = Problem::new(
                "",
                format!("about {expected:.1e} faults in {} are too many", Time(span)),
            );
            self.blame(
                &place.key("every"),
                problem.expected(format!("at most {}", limits::OCCURRENCES_MAX)),
            );
        }
    }

    /// Checks the keys that belong to one kind of fault, and builds that kind.
    fn kind(&mut self, detail: Detail, place: &Place) -> FaultKind {
        match detail {
            Detail::Crash { disk_lost } => FaultKind::Crash { disk_lost },
            Detail::AgentCrash {} => FaultKind::AgentCrash,
            Detail::ReplicaDown {} => FaultKind::ReplicaDown,
            Detail::CrashLoop { after } => FaultKind::CrashLoop {
                after: self.positive_distribution(after, &place.key("after")),
            },
            Detail::Pause {} => FaultKind::Pause,
            Detail::Hang {} => FaultKind::Hang,
            Detail::SlowCpu { speed } => {
                self.require(
                    !speed.0.is_zero(),
                    speed.0.get(),
                    "a share above 0; a host that does nothing is a `pause`",
                    &place.key("speed"),
                );
                FaultKind::SlowCpu { speed: speed.0 }
            }
            Detail::SlowDisk { factor } => {
                self.require(
                    factor.is_finite() && factor >= 1.0,
                    factor,
                    "a number of 1 or more",
                    &place.key("factor"),
                );
                FaultKind::SlowDisk { factor }
            }
            Detail::SlowNic { delay } => {
                FaultKind::SlowNic { delay: self.distribution(delay, &place.key("delay")) }
            }
            Detail::Latency { delay } => FaultKind::Link(LinkFault::Latency {
                delay: self.distribution(delay, &place.key("delay")),
            }),
            Detail::Loss { share } => FaultKind::Link(LinkFault::Loss { share: share.0 }),
            Detail::Duplicate { share } => FaultKind::Link(LinkFault::Duplicate { share: share.0 }),
            Detail::Reorder { share, hold } => FaultKind::Link(LinkFault::Reorder {
                share: share.0,
                hold: self.distribution(hold, &place.key("hold")),
            }),
            Detail::Corrupt { share } => FaultKind::Link(LinkFault::Corrupt { share: share.0 }),
            Detail::Clog {} => FaultKind::Link(LinkFault::Clog),
            Detail::Throttle { bandwidth } => {
                FaultKind::Link(LinkFault::Throttle { bandwidth: bandwidth.0 })
            }
            Detail::Partition { shape, sides, from, to, node, flapping } => {
                let cut = Cut { shape, sides, from, to, node };
                FaultKind::Partition(self.partition(cut, flapping, place))
            }
            Detail::ClockStep { by, forward } => {
                self.positive(by, &place.key("by"));
                FaultKind::ClockStep { by: by.0, forward }
            }
            Detail::ClockDrift { ppm } => {
                self.require(
                    ppm.is_finite() && ppm > -1e6,
                    ppm,
                    "a number above -1000000",
                    &place.key("ppm"),
                );
                FaultKind::ClockDrift { ppm }
            }
            Detail::ClockStrobe { by, period } => {
                self.positive(by, &place.key("by"));
                self.positive(period, &place.key("period"));
                FaultKind::ClockStrobe { by: by.0, every: period.0 }
            }
            Detail::MonitorLate { delay } => {
                self.positive(delay, &place.key("delay"));
                FaultKind::Stack(StackFault::MonitorLate { delay: delay.0 })
            }
            Detail::MonitorBlind {} => FaultKind::Stack(StackFault::MonitorBlind),
            Detail::MetricsLost {} => FaultKind::Stack(StackFault::MetricsLost),
            Detail::SupervisorDead {} => FaultKind::Stack(StackFault::SupervisorDead),
            Detail::AlertStorm { rate } => {
                let expected = format!("a rate above 0, of at most {}/s", limits::SIGNALS_MAX);
                self.require(
                    rate.0 > 0.0 && rate.0 <= limits::SIGNALS_MAX,
                    rate.0,
                    &expected,
                    &place.key("rate"),
                );
                FaultKind::Stack(StackFault::AlertStorm { rate: rate.0 })
            }
            Detail::ElectionsStuck {} => FaultKind::Stack(StackFault::ElectionsStuck),
            Detail::DiskStall {} => FaultKind::Disk(DiskFailure::Stall),
            Detail::DiskFull {} => FaultKind::Disk(DiskFailure::Full),
            Detail::DiskErrors { share } => FaultKind::Disk(DiskFailure::Errors { share: share.0 }),
            Detail::BitFlips { bits } => FaultKind::Disk(DiskFailure::BitFlips { bits }),
            Detail::Misdirected { share } => {
                FaultKind::Disk(DiskFailure::Misdirected { share: share.0 })
            }
            Detail::MemoryLeak { rate } => FaultKind::MemoryLeak { rate: Bytes(rate.0) },
            Detail::HandleLeak { rate } => {
                self.require(rate.0 > 0.0, rate.0, "a rate above 0", &place.key("rate"));
                FaultKind::HandleLeak { rate: rate.0 }
            }
            Detail::Surge { factor } => {
                self.require(
                    factor.is_finite() && factor >= 0.0,
                    factor,
                    "a number of 0 or more",
                    &place.key("factor"),
                );
                FaultKind::Surge { factor }
            }
            Detail::Herd { requests } => FaultKind::Herd { requests },
            Detail::Regression { factor, errors, replicas } => {
                self.require(
                    factor.is_finite() && factor >= 1.0,
                    factor,
                    "a number of 1 or more",
                    &place.key("factor"),
                );
                FaultKind::Regression { factor, errors: errors.0, replicas: replicas.0 }
            }
            Detail::Push { flaw, set, restore, factor, errors, after } => {
                FaultKind::Change(ChangeFault::Push(
                    self.push(PushKeys { flaw, set, restore, factor, errors, after }, place),
                ))
            }
            Detail::StoreCutOff {} => FaultKind::Change(ChangeFault::StoreCutOff),
            Detail::Poison { share } => FaultKind::Poison { share: share.0 },
            Detail::Gray { errors } => FaultKind::Gray { errors: errors.0 },
            Detail::Outage { severity } => FaultKind::Outage { severity: severity.0 },
            Detail::SlowStart { startup } => FaultKind::SlowStart { startup: startup.0 },
            Detail::SlowCheck { delay } => FaultKind::SlowCheck { delay: delay.0 },
            // The operation is looked up when the target is known.
            Detail::Delay { delay, share, operation: _ } => FaultKind::Delay {
                delay: self.distribution(delay, &place.key("delay")),
                share: share.0,
                operation: None,
            },
            Detail::Errors { share, operation: _, retryable } => {
                FaultKind::Errors { share: share.0, operation: None, retryable }
            }
        }
    }
}
