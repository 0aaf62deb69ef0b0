//! Whether a scenario can run live on this machine, and what would fit if not. Nothing is started
//! before that is known.

use hms_machine::protocol::Protocol;
use hms_machine::{Bytes, Duration, Instant, ServiceId};
use hms_scenario::model::{
    Abandoned, Arrivals, CallMode, EpisodeKind, FaultKind, Health, Load, Scenario, Service,
};
use hms_trial::kind_name;

use crate::error::LiveError;
use crate::spec::{RunSpec, Setup};
use crate::system::{RunClock, real, size_in};

/// The kinds of fault that a live run carries out. A kind that is not listed is refused.
#[rustfmt::skip]
const KINDS: &[&str] = &[
    "crash", "agent_crash", "crash_loop", "pause", "hang", "slow_cpu", "slow_disk", "slow_nic", "latency", "loss", "duplicate", "reorder",
    "corrupt", "clog", "throttle", "partition", "clock_step", "clock_drift", "clock_strobe", "disk_stall", "disk_full", "disk_errors",
    "surge", "herd", "regression", "poison", "gray", "outage",
];
/// Kinds of a swarm that stand for several of those.
const MIXED_KINDS: &[&str] = &["mangle", "clock", "domain"];

const DURATION_MAX: Duration = Duration::from_secs(3600);
/// Processes look through the faults for each request.
const FAULTS_MAX: usize = 1000;
/// The maximum size of a request, a response, a journal entry or a checkpoint.
const SIZE_MAX: Bytes = Bytes::from_mib(16);
/// Beyond this share of the cores, a run measures how its hosts wait for each other.
const CORES_SHARE: f64 = 0.7;

/// Estimates, on the high side: memory of a process, and of the records of a call, in bytes; CPU
/// time that nodes need for a call, in seconds; and cores that an idle node needs.
const PROCESS_MEMORY: f64 = 16e6;
const CALL_MEMORY: f64 = 1500.0;
const CALL_CPU: f64 = 0.0005;
const NODE_CORES: f64 = 0.02;
/// An entry is on up to four hosts, in memory and in a file.
const ENTRY_COPIES: f64 = 8.0;

/// What a run may use. It is refused if it is expected to need more, and ended if it does.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Nodes and agents at a time; default 64.
    pub processes: usize,
    /// Of all of them, with their files and records; default 2 GiB.
    pub memory: Bytes,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { processes: 64, memory: Bytes::from_mib(2048) }
    }
}

impl Limits {
    pub(crate) fn hold(&self, processes: usize, memory: Bytes) -> Result<(), LiveError> {
        if processes > self.processes {
            return Err(LiveError::Exceeded(format!(
                "it had {processes} processes, and --processes allows {}",
                self.processes
            )));
        }
        if memory > self.memory {
            return Err(LiveError::Exceeded(format!(
                "it used more than the {} MiB that --memory allows",
                self.memory.0 >> 20
            )));
        }
        Ok(())
    }
}

/// What a machine has to offer.
#[derive(Clone, Copy, Debug)]
pub struct Capacity {
    /// Cores that this process may use.
    pub cores: usize,
    /// Memory that is available.
    pub memory: Bytes,
    /// How late it wakes a thread: the 90th percentile.
    pub lateness: Duration,
}

impl Capacity {
    /// Of this machine, now. It takes some 30 ms.
    pub fn measure() -> Capacity {
        const NAP: Duration = Duration::from_millis(1);
        let mut late = [(); 30].map(|()| {
            let clock = RunClock::start();
            std::thread::sleep(real(NAP));
            clock.now().saturating_since(Instant::ZERO + NAP)
        });
        late.sort_unstable();
        Capacity {
            cores: std::thread::available_parallelism().map_or(1, usize::from),
            memory: size_in("/proc/meminfo", "MemAvailable:").unwrap_or(Bytes(u64::MAX)),
            lateness: late[late.len() * 9 / 10 - 1],
        }
    }
}

/// Checks that a plan can run live.
///
/// # Errors
/// [`LiveError::Invalid`] and [`LiveError::Unfit`].
pub fn check(spec: &RunSpec, limits: &Limits, capacity: &Capacity) -> Result<(), LiveError> {
    fitting(spec, limits, capacity).map(drop)
}

pub(crate) fn fitting(
    spec: &RunSpec,
    limits: &Limits,
    capacity: &Capacity,
) -> Result<Setup, LiveError> {
    let scenario = spec.parse_scenario()?;
    let mut reasons = too_large(&scenario, limits);
    // The schedule of a large scenario takes long to make.
    let small = reasons.is_empty();
    // The reasons name what the file states, and not the faults of this seed's episode.
    let Scenario { faults, episodes, .. } = spec.parse_stated_scenario()?;
    reasons.extend(unsupported(&Scenario { faults, episodes, ..scenario.clone() }));
    if spec.parse_stack()?.script_for(hms_stack::script::Decision::Control).is_some() {
        reasons.push(
            "script.file: only a simulation calls the function `control`; `hms run` would fit, or \
             a script without it"
                .to_owned(),
        );
    }
    reasons.extend(too_busy(&scenario, capacity));
    let setup = small.then(|| Setup::new(scenario, spec.seed));
    reasons.extend(setup.iter().flat_map(|setup| too_heavy(setup, limits, capacity)));
    if !reasons.is_empty() && !spec.parse_stack()?.overrides.is_empty() {
        reasons.push(
            "where the scenario does not state such a value, an [[override]] of the stack sets it"
                .to_owned(),
        );
    }
    setup.filter(|_| reasons.is_empty()).ok_or(LiveError::Unfit(reasons))
}

/// An agent that is moved runs twice for a while.
fn processes(scenario: &Scenario) -> usize {
    let replicas: usize = scenario.services.iter().map(|service| service.replicas as usize).sum();
    scenario.cluster.hosts.len() + scenario.loads.len() + 2 * replicas
}

fn too_large(scenario: &Scenario, limits: &Limits) -> Vec<String> {
    let mut reasons = Vec::new();
    let needed = processes(scenario);
    let hosts = scenario.cluster.hosts.len();
    let limit = limits.processes;
    if needed > limit {
        let fits = match limit.saturating_sub(needed - hosts) {
            0..3 => format!(
                "{0} hosts with {0} replicas in all would fit",
                limit.saturating_sub(scenario.loads.len()) / 3
            ),
            room => format!("--set cluster.nodes={room} would fit"),
        };
        reasons.push(format!(
            "cluster.nodes: {hosts} hosts need {needed} processes (one for each host and load, \
             two for each replica), and --processes allows {limit}; {fits}"
        ));
    }
    if scenario.run.duration > DURATION_MAX {
        let duration = scenario.run.duration;
        reasons.push(format!(
            "run.duration: {duration} would pass in real time; --set run.duration={DURATION_MAX} \
             or less would fit"
        ));
    }
    reasons
}

fn unsupported(scenario: &Scenario) -> Vec<String> {
    // Without `..`: whoever adds to scenarios decides here whether live runs carry it out.
    let Scenario {
        name: _,
        description: _,
        objectives: _,
        run: _,
        cluster,
        network: _,
        services,
        loads,
        faults,
        swarm,
        episodes,
        family: _,
        slos: _,
    } = scenario;
    let mut reasons = Vec::new();
    for (index, fault) in
        faults.iter().enumerate().filter(|(_, fault)| !KINDS.contains(&kind_name(&fault.kind)))
    {
        reasons.push(format!(
            "fault[{index}]: {} is only simulated; take it out with --set 'fault[{index}]='",
            kind_name(&fault.kind)
        ));
    }
    let kinds = swarm.iter().flat_map(|swarm| &swarm.kinds).map(|kind| kind.name());
    let (live, others): (Vec<_>, Vec<_>) =
        kinds.partition(|kind| KINDS.contains(kind) || MIXED_KINDS.contains(kind));
    if !others.is_empty() {
        let fits =
            if live.is_empty() { "swarm=".to_owned() } else { format!("'swarm.kinds={live:?}'") };
        reasons.push(format!(
            "swarm.kinds: {} can only be simulated; --set {fits} would fit",
            others.join(", ")
        ));
    }
    let simulated = [
        EpisodeKind::Down,
        EpisodeKind::Errors,
        EpisodeKind::Stuck,
        EpisodeKind::Pair,
        EpisodeKind::Release,
        EpisodeKind::SlowStart,
        EpisodeKind::SlowCheck,
        EpisodeKind::FailFast,
        EpisodeKind::Drain,
    ];
    for kind in EpisodeKind::ALL.iter().filter(|kind| kind.is_rare() || simulated.contains(kind)) {
        if episodes.as_ref().is_some_and(|episodes| episodes.rate(*kind) > 0.0) {
            reasons.push(format!("episodes.{}: this is only simulated; leave it out", kind.name()));
        }
    }
    if !cluster.changes.is_empty() {
        reasons.push(
            "cluster.join, cluster.leave: hosts join and leave only in the simulation; \
            take these out"
                .to_owned(),
        );
    }
    for (index, _) in
        loads.iter().enumerate().filter(|(_, load)| load.policy.connect_timeout.is_some())
    {
        reasons.push(format!("load[{index}].connect_timeout: this is only simulated; take it out"));
    }
    for (index, _) in loads.iter().enumerate().filter(|(_, load)| load.gateways > Some(1)) {
        reasons.push(format!("load[{index}].gateways: several are only simulated; take it out"));
    }
    for (index, service) in services.iter().enumerate() {
        for key in simulated_keys(service) {
            reasons.push(format!("service[{index}].{key}: this is only simulated; take it out"));
        }
        if service.memory.growth > Bytes::ZERO {
            reasons.push(format!(
                "service[{index}].memory.growth: leaks are only simulated; take it out"
            ));
        }
        let (entry, snapshot) = service
            .journal
            .as_ref()
            .map(|journal| (journal.entry, journal.snapshot))
            .unwrap_or_default();
        for (key, size) in [
            ("request", service.request),
            ("reply", service.reply),
            ("journal.entry", entry),
            ("journal.snapshot", snapshot),
        ] {
            if size > SIZE_MAX {
                reasons.push(format!(
                    "service[{index}].{key}: {size} would really be sent or \
                    written; {SIZE_MAX} would fit"
                ));
            }
        }
    }
    reasons
}

/// The keys of a service that live runs do not carry out.
fn simulated_keys(service: &Service) -> Vec<&'static str> {
    let has_mode = |mode| service.calls().any(|call| call.mode == mode);
    let keys = [
        ("operation", service.names_operations()),
        ("call.optional", has_mode(CallMode::Optional)),
        ("call.async", has_mode(CallMode::Async)),
        ("call.connect_timeout", service.calls().any(|call| call.policy.connect_timeout.is_some())),
        ("abandoned", service.server.abandoned == Some(Abandoned::Cancel)),
        // It would cancel abandoned requests.
        (
            "protocol",
            service.server.protocol == Some(Protocol::Grpc) && service.server.abandoned.is_none(),
        ),
        ("health", service.server.health.is_some_and(|health| health != Health::Thread)),
        ("look_aside", service.look_aside.is_some()),
        ("max_connection_age", service.server.max_connection_age.is_some_and(|age| !age.is_zero())),
        ("bursts", service.bursts.is_some()),
        ("cpu_limit", service.cpu_limit.is_some()),
        ("external", service.external),
        ("lease", service.lease.is_some()),
        ("fencing", service.fencing),
        ("autoscaler", service.autoscaler.is_some()),
        ("readiness_needs", !service.readiness_needs.is_empty()),
        ("memory.limit", service.memory.limit.is_some()),
    ];
    keys.into_iter().filter_map(|(key, is_used)| is_used.then_some(key)).collect()
}

/// Delays between regions are made by timers, which must not be late by more than a fifth of the
/// shortest.
fn too_busy(scenario: &Scenario, capacity: &Capacity) -> Option<String> {
    let regions = scenario.cluster.regions.len();
    let network = &scenario.network;
    let pairs = (0..regions).flat_map(|from| (0..from).map(move |to| (from, to)));
    let delay = |(from, to): (usize, usize)| match &network.matrix {
        Some(matrix) => matrix.base[from][to].as_millis_f64(),
        None => network.wan.latency.quantile(0.5) / 1e6,
    };
    let shortest = pairs.map(delay).reduce(f64::min)?;
    let late = capacity.lateness.as_millis_f64();
    (late * 5.0 > shortest.max(1.0)).then(|| {
        format!(
            "cluster.regions: they are {shortest:.1} ms apart, and this machine is so busy that \
             timers come {late:.1} ms late; an idle machine, one region, or latencies from {:.0} \
             ms would fit",
            (late * 5.0).ceil()
        )
    })
}

/// CPU seconds and bytes of memory for a request to a service, with all that it calls.
fn cost(scenario: &Scenario, id: ServiceId, known: &mut [Option<(f64, f64)>]) -> (f64, f64) {
    if let Some(cost) = known[id.index()] {
        return cost;
    }
    let service = &scenario.services[id.index()];
    let speed = scenario.cluster.hosts.iter().map(|host| host.speed).fold(f64::INFINITY, f64::min);
    let written = service
        .journal
        .as_ref()
        .map_or(0.0, |journal| journal.writes.get() * journal.entry.0 as f64);
    // A service with several operations is refused anyway.
    let operation = &service.operations[0];
    let mut cpu = operation.work.mean() / 1e9 / speed + CALL_CPU;
    let mut memory = CALL_MEMORY + ENTRY_COPIES * written;
    for call in &operation.calls {
        let times = call.chance.get() * f64::from(call.count);
        let below = cost(scenario, call.service, known);
        cpu += times * below.0;
        memory += times * below.1;
    }
    *known[id.index()].insert((cpu, memory))
}

/// Mean requests per second, surges and herds included.
fn rate(setup: &Setup, index: usize, load: &Load, cpu: f64) -> f64 {
    let duration = setup.scenario.run.duration;
    let wait = setup.scenario.services[load.service.index()].operations[0]
        .wait
        .as_ref()
        .map_or(0.0, |wait| wait.mean());
    let usual = match &load.arrivals {
        Arrivals::Closed { clients, think } => {
            f64::from(*clients) / ((think.mean() + wait) / 1e9 + cpu)
        }
        open => open.expected(duration) / duration.as_secs_f64(),
    };
    let faults = setup
        .schedule
        .faults
        .iter()
        .filter(|fault| fault.victims == hms_sim::faults::Victims::Load(index));
    let more = faults.map(|fault| match fault.kind {
        FaultKind::Surge { factor } => {
            usual
                * (factor - 1.0)
                * (fault.end.unwrap_or(Instant::MAX).min(setup.end()) - fault.start).as_secs_f64()
        }
        FaultKind::Herd { requests } => f64::from(requests),
        _ => 0.0,
    });
    usual + more.sum::<f64>().max(0.0) / duration.as_secs_f64()
}

fn too_heavy(setup: &Setup, limits: &Limits, capacity: &Capacity) -> Vec<String> {
    let scenario = &setup.scenario;
    let mut reasons = Vec::new();
    let faults = setup.schedule.faults.len();
    if faults > FAULTS_MAX {
        reasons.push(format!(
            "fault, swarm: {faults} faults occur; {FAULTS_MAX} would fit, in a \
                shorter run or with longer gaps"
        ));
    }
    let mut requests = 0.0;
    let mut cores = 0.0;
    let mut growth = 0.0;
    let mut known = vec![None; scenario.services.len()];
    for (index, load) in scenario.loads.iter().enumerate() {
        let (cpu, memory) = cost(scenario, load.service, &mut known);
        let rate = rate(setup, index, load, cpu);
        (requests, cores, growth) = (requests + rate, cores + rate * cpu, growth + rate * memory);
    }
    let idle = NODE_CORES * setup.topology.nodes() as f64;
    let room = CORES_SHARE * capacity.cores as f64;
    if idle >= room {
        let fits = (room / NODE_CORES / 2.0).floor();
        reasons.push(format!(
            "cluster.nodes: the nodes alone need {idle:.1} cores, and a run may use {room:.1}; \
             {fits} hosts would fit"
        ));
    } else if idle + cores > room {
        reasons.push(format!(
            "load.arrivals: {requests:.0} requests a second need {:.1} cores, and a run may use \
             {room:.1} of the {} here; {}/s in all would fit",
            idle + cores,
            capacity.cores,
            (requests * (room - idle) / cores * 10.0).floor() / 10.0
        ));
    }
    let fixed = PROCESS_MEMORY * processes(scenario) as f64;
    let allowed = limits.memory.min(capacity.memory);
    let needed = fixed + growth * scenario.run.duration.as_secs_f64();
    if needed > allowed.0 as f64 {
        let by = if allowed == limits.memory { "--memory allows" } else { "this machine has" };
        let fits = match (allowed.0 as f64 - fixed) / growth {
            seconds if seconds >= 1.0 => format!("--set run.duration={}s", seconds.floor()),
            _ => format!("{} processes", (allowed.0 as f64 / PROCESS_MEMORY).floor()),
        };
        reasons.push(format!(
            "memory: the run needs about {} MiB, and {by} {} MiB; {fits} would fit",
            needed as u64 >> 20,
            allowed.0 >> 20
        ));
    }
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE: Capacity =
        Capacity { cores: 4, memory: Bytes::from_mib(8192), lateness: Duration::from_micros(100) };

    /// Why the quickstart with these changes cannot run; empty if it can.
    fn refusal(changes: &[&str], capacity: Capacity) -> String {
        let pairs = changes.iter().map(|change| change.split_once('=').unwrap());
        let overrides: Vec<_> =
            pairs.map(|(path, value)| (path.to_owned(), value.to_owned())).collect();
        let scenario = hms_scenario::apply_overrides(
            include_str!("../../../experiments/scenarios/quickstart.toml"),
            &overrides,
        )
        .unwrap();
        check(&RunSpec { scenario, ..RunSpec::default() }, &Limits::default(), &capacity)
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default()
    }

    #[test]
    fn what_is_said_to_fit_does_fit() {
        for (wrong, advice, mended) in [
            ("cluster.nodes=1000", "cluster.nodes=45 ", "cluster.nodes=45"),
            ("load[0].arrivals=9000/s", "604.5/s", "load[0].arrivals=604.5/s"),
            ("run.duration=1h", "run.duration=1339s", "run.duration=1339s"),
            ("fault[2].kind=memory_leak", "'fault[2]='", "fault[2]="),
            (
                r#"swarm.kinds=["disk", "clock"]"#,
                r#"'swarm.kinds=["clock"]'"#,
                r#"swarm.kinds=["clock"]"#,
            ),
            ("service[0].reply=1 GiB", "service[0].reply", "service[0].reply=16 MiB"),
        ] {
            let message = refusal(&[wrong], IDLE);
            assert!(message.contains(advice), "{wrong}: {message}");
            assert_eq!(refusal(&[mended], IDLE), "");
        }
    }

    #[test]
    fn keys_that_are_only_simulated_are_refused_by_name() {
        for (change, name) in [
            (r#"service[1].operation=[{ name = "get" }]"#, "service[1].operation"),
            ("service[0].call[0].optional=true", "service[0].call.optional"),
            ("service[0].call[0].async=true", "service[0].call.async"),
            (
                r#"service[0].bursts={ every = "1s", for = "1s", wait = "1ms" }"#,
                "service[0].bursts",
            ),
            ("service[0].call[0].connect_timeout=50ms", "service[0].call.connect_timeout"),
            ("load[0].connect_timeout=50ms", "load[0].connect_timeout"),
            ("service[0].cpu_limit=0.5", "service[0].cpu_limit"),
            (
                "service[0].autoscaler={ max = 9, cpu_request = 1, cpu_target = 0.5 }",
                "service[0].autoscaler",
            ),
            ("service[1].external=true", "service[1].external"),
            ("fault[2].kind=delay", "fault[2]: delay"),
            ("fault[2].kind=errors", "fault[2]: errors"),
            ("fault[2].kind=replica_down", "fault[2]: replica_down"),
        ] {
            let message = refusal(&[change], IDLE);
            assert!(
                message.contains(name) && message.contains("only simulated"),
                "{change}: {message}"
            );
        }
        assert_eq!(refusal(&["service[0].wait=1ms", "service[0].call[0].stage=1"], IDLE), "");
    }

    #[test]
    fn regions_need_a_machine_whose_timers_are_on_time() {
        let regions = ["cluster.regions=3", "network.wan.latency=20ms"];
        let busy = Capacity { lateness: Duration::from_millis(8), ..IDLE };
        assert!(refusal(&regions, busy).contains("latencies from 40 ms would fit"));
        assert_eq!((refusal(&regions, IDLE), refusal(&[], busy)), (String::new(), String::new()));
    }

    #[test]
    fn a_run_may_reach_its_limits_and_not_exceed_them() {
        let limits = Limits::default();
        assert!(limits.hold(64, limits.memory).is_ok());
        assert!(
            limits.hold(65, Bytes::ZERO).is_err()
                && limits.hold(1, limits.memory + Bytes(1)).is_err()
        );
    }
}
