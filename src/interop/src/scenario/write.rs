//! Writes the scenario's cluster, loads, services, SLOs and episodes.

use hms_machine::protocol::{ErrorStatus, Protocol, method_and_path};
use hms_machine::{Bytes, Duration};
use hms_scenario::file::{ScalingRate, SelectPolicy};
use hms_scenario::model::{Domain, EpisodeKind};

use super::plan::{CORES_MIN, LATENCY, Plan, ServicePlan, Throttled, WARMUP};
use super::ranges::PEAK_MAX;
use super::text::{self, Toml, key, number, quoted};
use super::work::Work;
use super::{ClosedLoad, Notes, Options, writes};
use crate::label::grpc_path;
use crate::model::{
    Access, BIN_WEIGHTS, Bins, Bursts, Call, Mode, Model, Operation, QUOTA_PERIOD, Role, Service,
    Target,
};
use crate::note::{Note, NoteKind};
use crate::settings::{Autoscaler, DeclaredService, WebSockets};

const REPLICAS_PER_HOST: u64 = 8;
const ZONES: u32 = 3;
/// The share of the cases with few workers. They must be tried, since they punish retries and hasty
/// probes. But if every case had them, a large model would nearly always have a bottleneck. A review
/// can miss harm in less than a fifth of its cases, so this is more.
const FEW_WORKERS: &str = "33.3 %";
/// The defaults of a scenario.
const HOST_CORES: f64 = 4.0;
const HOST_MEMORY: Bytes = Bytes::from_mib(16 << 10);

/// The assumed SLO allows this error rate, plus `ERRORS_FACTOR` times the traced one.
const ERROR_BUDGET: f64 = 0.001;
const ERRORS_FACTOR: f64 = 1.5;
/// The SLO of latency allows this many times the traced p95.
const LATENCY_FACTOR: f64 = 2.0;

/// A WebSocket that no trace shows is taken to stay open this long.
const UNTRACED_WEBSOCKET: Duration = Duration::from_secs(3_600);

/// The slowest calls show whether a timeout would have cut more than one in so many user requests.
const REQUESTS_PER_CUT: usize = 1_000;

/// Writes what calm traces cannot show of a server.
fn write_behaviour(out: &mut Toml, plan: &ServicePlan<'_>, has_workloads: bool) {
    plan.ranges.queue.write(out, "queue", |length| length.to_string());
    if plan.has_backlog {
        out.set_with(
            "abandoned",
            quoted("continue"),
            "inferred: it serves all that is in its backlog",
        );
    } else {
        out.set_with("abandoned", r#"["continue", "deadline", "cancel"]"#, "assumed");
    }
    if !plan.is_external {
        plan.ranges.startup.write(out, "startup", text::time);
        plan.ranges.allowances.write(out, has_workloads);
    }
}

fn write_traced(out: &mut Toml, service: &Service, plan: &ServicePlan<'_>) {
    let ServicePlan { rate, replicas, peak, .. } = *plan;
    let mut keys = format!("rate = \"{}/s\", replicas = {replicas}, peak = {peak}", number(rate));
    if plan.throttled.is_none() {
        keys += &format!(", work = {}", text::time(plan.ranges.work.low));
    }
    if service.backlog.is_some() {
        keys += ", includes_queue = false";
    }
    out.set("traced", format!("{{ {keys} }}"));
}

/// Writes the streams that the traces or the settings show.
fn write_streams(out: &mut Toml, service: &Service, plan: &ServicePlan<'_>, notes: &mut Notes) {
    let websockets = plan.declared.and_then(|declared| declared.websockets);
    if service.streams.is_none() && websockets.is_none() {
        return;
    }

    let traced = service.streams.clone().unwrap_or_default();
    let longest_websocket = match websockets {
        Some(WebSockets::OwnTimeout) => 0,
        Some(WebSockets::SharedTimeout) if traced.longest_upgraded == 0 => {
            UNTRACED_WEBSOCKET.as_nanos()
        }
        Some(WebSockets::SharedTimeout) | None => traced.longest_upgraded,
    };
    let mut keys = format!("open = {}", traced.open);
    if longest_websocket > 0 {
        keys += &format!(", longest = {}", text::time(longest_websocket as f64));
    }
    if !traced.polls.is_empty() {
        let polls = (traced.polls.iter())
            .map(|(name, longest)| format!("{} = {}", key(name), text::time(*longest as f64)));
        keys += &format!(", polls = {{ {} }}", Vec::from_iter(polls).join(", "));
    }
    let source =
        if traced.open > 0 { "measured" } else { "inferred: its proxy passes WebSockets on" };
    out.set_with("streams", format!("{{ {keys} }}"), source);

    let text = format!(
        "{} has streams, which hold connections, so a search adds or lowers no limit there (`streams`)",
        service.name
    );
    notes.push(Note::new(NoteKind::Inferred, text, None));
}

/// Writes the keys of an autoscaler, or says why a scenario cannot have it.
fn write_autoscaler(
    out: &mut Toml,
    autoscaler: &Autoscaler,
    cpu_request: Option<f64>,
    plan: &ServicePlan<'_>,
) -> Result<(), &'static str> {
    let Autoscaler { min, max, cpu_target, up_window, down_window, has_behavior, .. } = *autoscaler;
    let cores = cpu_request.filter(|cores| *cores > 0.0).ok_or("its pods request no CPU")?;
    let is_in_range = max <= 100_000
        && (0.01..=10.0).contains(&cpu_target)
        && up_window.max(down_window) <= Duration::from_secs(3600);
    if !is_in_range {
        return Err("its maximum, its target or a window is beyond what a scenario allows");
    }
    if min < plan.replicas {
        out.set_with("autoscaler.min", min, "read: `minReplicas`; it shrinks to this at low load");
    }
    out.set_with("autoscaler.max", max.max(plan.replicas), "read; `work` decides when it scales");
    out.set_with("autoscaler.cpu_request", format!("{:?}", cores.max(0.001)), "read");
    out.set_with("autoscaler.cpu_target", format!("{cpu_target:?}"), "read");
    if has_behavior {
        out.set_with("autoscaler.up_window", text::duration(up_window), "read");
        out.set_with("autoscaler.down_window", text::duration(down_window), "read");
    }
    write_rate(out, "autoscaler.up_rate", &autoscaler.up_rate);
    write_rate(out, "autoscaler.down_rate", &autoscaler.down_rate);
    Ok(())
}

fn write_rate(out: &mut Toml, key: &str, rate: &ScalingRate) {
    if *rate == ScalingRate::default() {
        return;
    }
    let policies = Vec::from_iter(rate.policies.iter().map(|policy| {
        let unit = if policy.pods > 0 { "pods" } else { "percent" };
        format!(
            "{{ {unit} = {}, period = {} }}",
            policy.pods.max(policy.percent),
            text::duration(policy.period.0)
        )
    }));
    let select = match rate.select {
        SelectPolicy::Max => "max",
        SelectPolicy::Min => "min",
        SelectPolicy::Disabled => "disabled",
    };
    out.set_with(
        key,
        format!("{{ policies = [{}], select = {} }}", policies.join(", "), quoted(select)),
        "read",
    );
}

/// The zones of the cluster: the usual ones, or one for each replica that must have its own.
pub(super) fn zones(plan: &Plan<'_>) -> u32 {
    let is_spread = |service: &&ServicePlan<'_>| {
        service.declared.is_some_and(|declared| declared.anti_affinity == Some(Domain::Zone))
    };
    plan.services.iter().filter(is_spread).map(|service| service.replicas).fold(ZONES, u32::max)
}

/// The nodes of a service with an anti-affinity: from just enough for its replicas, to enough for a
/// surge pod after its autoscaler has doubled them.
fn node_pool(plan: &ServicePlan<'_>) -> Option<[u32; 2]> {
    let declared = plan.declared.filter(|declared| declared.anti_affinity.is_some())?;
    let most = declared.autoscaler.as_ref().map_or(0, |autoscaler| autoscaler.max);
    Some([plan.replicas, most.clamp(plan.replicas, 2 * plan.replicas) + 1])
}

/// Writes a memory limit, and what a replica is taken to use of it.
fn write_memory(out: &mut Toml, limit: Bytes, request: Option<Bytes>) {
    let size = |bytes: u64| format!("\"{} MiB\"", bytes.div_ceil(1 << 20));
    // A request near the limit says nothing about the use, and would leave no room for any load.
    let base = request.unwrap_or(limit).0.min(limit.0 / 2);
    out.set_with("memory.limit", size(limit.0), "read");
    out.set_with("memory.base", size(base), "assumed, and so is the default of `per_request`");
}

fn write_bursts(out: &mut Toml, bursts: &Bursts) {
    let waits = bursts.wait.0.into_iter().zip(BIN_WEIGHTS.map(|weight| weight * bursts.chance));
    let spared = (0.0, 100.0 * (1.0 - bursts.chance));
    out.set("bursts.every", exponential(bursts.every));
    out.set("bursts.for", exponential(bursts.length));
    out.set("bursts.wait", text::empirical([spared].into_iter().chain(waits)));
}

/// Writes what a proxy sees of a service.
fn write_server(out: &mut Toml, service: &Service, plan: &ServicePlan<'_>) {
    if let Some(backend) = &service.backend {
        out.set("backend", quoted(backend));
    }
    if let Some(protocol) = plan.wire.protocol {
        let source = if service.protocol == Some(protocol) { "from its spans" } else { "read" };
        out.set_with("protocol", quoted(protocol.name()), source);
    }
    if let Some(status) = plan.wire.error_status {
        let is_grpc = plan.wire.protocol == Some(Protocol::Grpc);
        let value = match status {
            ErrorStatus::Unknown => quoted("unknown"),
            ErrorStatus::Internal if is_grpc => quoted("internal"),
            ErrorStatus::Unavailable if is_grpc => quoted("unavailable"),
            ErrorStatus::Internal => 500.to_string(),
            ErrorStatus::Unavailable => 503.to_string(),
        };
        out.set_with("error_status", value, "measured");
    }
    if plan.declared.is_some_and(|declared| declared.checks_only_connect) {
        out.set_with("health", quoted("connect"), "read");
    } else if plan
        .declared
        .and_then(|declared| declared.pods.as_ref())
        .is_some_and(|pods| pods.new_probe_only_connects)
    {
        out.set_with("health", quoted("connect"), "inferred: the files show only a port to probe");
    }
    if let Some(source) = why_balanced(service, plan) {
        out.set_with("max_connection_age", quoted("0s"), source);
    }
}

/// Why the callers of a gRPC service do not stay with one replica.
fn why_balanced(service: &Service, plan: &ServicePlan<'_>) -> Option<&'static str> {
    match service.replicas {
        _ if plan.wire.protocol != Some(Protocol::Grpc) || plan.is_external => None,
        Some(2..) => Some("assumed: the traces show calls to several pods"),
        _ if plan.declared.is_some_and(|declared| declared.is_headless) => {
            Some("assumed: the callers of a headless Service balance each request")
        }
        // Its ranges are fitted to replicas that share the load.
        None if plan.calm.is_some() && plan.replicas > 1 => {
            Some("assumed: the traces name no pods; remove it if callers stay with one")
        }
        _ => None,
    }
}

/// Writes the method and the path, where the protocol has them and the name does not give them.
fn write_route(out: &mut Toml, operation: &Operation, protocol: Option<Protocol>) {
    // No request has such a path on the wire, so no route could match it.
    let is_odd = |letter: char| letter.is_whitespace() || letter.is_control() || letter == '?';
    let path = operation.path.as_deref().filter(|path| !path.contains(is_odd));
    let (method, path) = match protocol {
        Some(Protocol::Tcp) => return,
        Some(Protocol::Grpc) => (None, path.filter(|path| grpc_path(path).is_some())),
        Some(Protocol::Http1 | Protocol::Http2) | None => (operation.method, path),
    };
    let (named_method, named_path) = method_and_path(&operation.name);
    for (key, value, named) in [("method", method, named_method), ("path", path, named_path)] {
        if let Some(value) = value.filter(|_| value != named) {
            out.set(key, quoted(value));
        }
    }
}

/// Writes whether an operation is a write. One with calls gets no key where it needs none: it then
/// follows its callees, while `idempotent = true` would overrule them.
fn write_access(
    out: &mut Toml,
    operation: &Operation,
    called_write: Option<String>,
    plan: &ServicePlan<'_>,
) {
    let access = operation.access;
    let is_post = method_and_path(&operation.name).0 == Some("POST")
        || (operation.method == Some("POST") && plan.wire.protocol != Some(Protocol::Grpc));
    if let Some(write) = called_write {
        out.comment(&format!("A write since it calls {write}; `idempotent = true` overrules."));
    } else if access.is_write() || is_post || operation.calls.is_empty() {
        let source = if access == Access::NoEvidence { "assumed: " } else { "" };
        out.set_with("idempotent", !access.is_write(), &format!("{source}{}", access.reason()));
    } else {
        out.comment(&format!("A read ({}), as long as its calls are.", access.reason()));
    }
}

pub(super) struct Writer<'a> {
    pub(super) model: &'a Model,
    pub(super) plan: &'a Plan<'a>,
    pub(super) options: &'a Options,
    /// Whether manifests show how a release replaces pods.
    pub(super) has_workloads: bool,
    pub(super) out: Toml,
}

impl Writer<'_> {
    /// The whole text. `closed` is `None` if the loads are open.
    pub(super) fn scenario(
        mut self,
        loads: &[String],
        closed: Option<&[ClosedLoad]>,
        notes: &mut Notes,
    ) -> String {
        self.head();
        self.cluster();
        for (index, name) in loads.iter().enumerate() {
            self.load(name, index, closed.map(|closed| closed[index]));
        }
        for index in 0..self.model.services.len() {
            self.service(index, notes);
        }
        self.slos(notes);
        if self.options.has_faults && !loads.is_empty() {
            let comment = "Each seed draws one fault, at any service. These are relative rates.";
            self.out.table("[episodes]", comment);
            for kind in EpisodeKind::ALL.into_iter().filter(|kind| !kind.is_rare()) {
                if self.has_workloads || !needs_pods(kind) {
                    self.out.set_with(kind.name(), 1, "assumed");
                }
            }
            notes.assumed("all kinds of fault are equally likely, at every service (`episodes`)");
        }
        self.out.0
    }

    fn is_measured(&self) -> bool {
        self.model.figures.requests > 0
    }

    fn head(&mut self) {
        let is_measured = self.is_measured();
        let Writer { out, plan, options, .. } = self;
        out.comment(
            "Written by `hms import`, and yours to edit. Check the values marked `assumed`.",
        );
        out.comment("Each seed draws from a range `[low, high]`. Write the value if you know it.");
        if is_measured {
            out.comment(
                "Calls, waits and errors are measured. A wait is what the caller saw, so it",
            );
            out.comment(
                "includes network and proxies. `name#2` is an operation's second kind of request.",
            );
        } else {
            out.comment(
                "There were no traces: services and calls are those that the settings name.",
            );
        }
        out.comment("A call's `timeout` is assumed of the application. Yours are in the stack.");
        out.comment("`idempotent = false` marks a write; change it to `true` if that only reads.");
        out.comment("Add `optional = true` to calls that a request can do without.");
        out.set("version", 1);
        out.set("name", quoted(&options.name));
        out.set("stack", quoted(&options.stack_file));
        out.table("[run]", "");
        out.set("duration", text::duration(Duration::from_secs(plan.duration)));
        out.set("warmup", text::duration(Duration::from_secs(WARMUP)));
        out.set("running", true);
    }

    /// Writes enough hosts for all replicas, and the network between them.
    fn cluster(&mut self) {
        let Writer { out, plan, .. } = self;
        let replicas: u64 = plan.services.iter().map(|service| u64::from(service.replicas)).sum();
        out.table("[cluster]", "");
        let zones = u64::from(zones(plan));
        let mut nodes = replicas.div_ceil(REPLICAS_PER_HOST);
        for [_, most] in plan.services.iter().filter_map(node_pool) {
            nodes = nodes.max(most.into());
        }
        out.set_with("zones", zones, "assumed");
        out.set_with("nodes", nodes.next_multiple_of(zones), "assumed");
        let mut workers = plan.services.iter().map(|service| &service.ranges.workers);
        if workers.any(|range| range.low < range.high) {
            out.set_with("few_workers", quoted(FEW_WORKERS), "assumed: of all cases");
        }
        let largest =
            plan.services.iter().filter_map(|service| service.declared?.memory_limit).max();
        // Twice what the replicas need, so that a search can add some.
        let needed = largest.map_or(0, |largest| largest.0.saturating_mul(2 * REPLICAS_PER_HOST));
        if needed > HOST_MEMORY.0 {
            out.set_with("host.memory", format!("\"{} GiB\"", needed.div_ceil(1 << 30)), "assumed");
        }
        // Likewise, so that replicas do not wait for the cores of hosts that are only assumed.
        let used = |service: &ServicePlan<'_>| {
            service.rate / f64::from(service.replicas) * service.ranges.work.high / 1e9
        };
        let cores =
            (2 * REPLICAS_PER_HOST) as f64 * plan.services.iter().map(used).fold(0.0, f64::max);
        // Twice the need covers an assumed peak, but not every measured one.
        let cores = cores * plan.peaks.iter().map(|peak| peak.high / PEAK_MAX).fold(1.0, f64::max);
        if cores > HOST_CORES {
            out.set_with("host.cores", cores.ceil(), "assumed");
        }
        out.table("[network]", "");
        out.set_with("latency", text::time(LATENCY), "assumed; the rest is in the waits");
    }

    fn load(&mut self, name: &str, index: usize, closed: Option<ClosedLoad>) {
        let load = &self.model.loads[index];
        let rate = self.plan.rates[index];
        let is_measured = self.is_measured();
        let out = &mut self.out;
        let service = &self.model.services[load.service];
        out.table("[[load]]", "");
        out.set("name", quoted(name));
        out.set("service", quoted(&service.name));
        let arrivals = match closed {
            None => format!("\"{}/s\"", number(rate)),
            Some(ClosedLoad { clients, think_seconds }) => {
                format!(
                    "{{ kind = \"closed\", clients = {clients}, think = {} }}",
                    exponential(think_seconds * 1e9)
                )
            }
        };
        let source = match (self.model.window, closed) {
            (None, _) => "assumed",
            _ if !self.options.knows_sampling => "assumed: every request was traced",
            (Some(_), None) => "measured",
            (Some(_), Some(_)) => "the clients are stated, and send the measured rate",
        };
        out.set_with("arrivals", arrivals, source);
        self.plan.peaks[index].write(out, "peak", |factor| format!("{factor:?}"));
        if service.operations.len() > 1 {
            let total: usize = load.mix.values().sum();
            let part = |(operation, requests): (&usize, &usize)| {
                let name = key(&service.operations[*operation].name);
                format!("{name} = {}", number(*requests as f64 / total as f64))
            };
            let mix = format!("{{ {} }}", load.mix.iter().map(part).collect::<Vec<_>>().join(", "));
            out.set_with("mix", mix, if is_measured { "measured" } else { "assumed" });
        }
        if let Some(pods) = &self.plan.gateways[index] {
            pods.write(out, "gateways", |pods| pods.to_string());
        }
        if !is_measured {
            out.set_with("idempotent", false, &format!("assumed: {}", Access::NoEvidence.reason()));
        }
        let source = if self.options.patience.is_some() { "stated" } else { "assumed" };
        out.set("timeout", text::duration(self.plan.patience));
        out.set_with(
            "deadline",
            text::duration(self.plan.patience),
            &format!("{source}: how long users wait"),
        );
    }

    fn service(&mut self, position: usize, notes: &mut Notes) {
        let service = &self.model.services[position];
        let plan = &self.plan.services[position];
        let out = &mut self.out;
        let figures = &service.figures;
        let seen = |time: Duration| text::time(time.as_nanos() as f64).replace('"', "");
        let comment = match figures.requests {
            0 => String::new(),
            count => format!(
                "Traced requests: {count}; p50 {}, p99 {}.",
                seen(figures.p50),
                seen(figures.p99)
            ),
        };
        out.table("[[service]]", &comment);
        out.set("name", quoted(&service.name));
        if plan.is_external {
            let why = if service.role == Role::Client {
                "it only begins traces"
            } else {
                "it has no spans"
            };
            out.set_with("external", true, &format!("assumed: {why}"));
        }
        out.set_with("replicas", plan.replicas, plan.replicas_source.comment());
        if let Some([fewest, most]) = node_pool(plan) {
            out.set_with(
                "node_pool",
                format!("[{fewest}, {most}]"),
                "assumed: the nodes for its anti-affinity",
            );
        }
        plan.ranges.workers.write(out, "workers", |workers| workers.to_string());
        write_server(out, service, plan);
        if let Some(Throttled { measured, cores }) = plan.throttled {
            let in_nanos =
                |(quotas, chance): &(f64, f64)| (quotas * cores * QUOTA_PERIOD, 100.0 * chance);
            let work = text::empirical(measured.work.0.iter().map(in_nanos));
            out.set_with("work", work, &plan.ranges.work.source);
        } else if !matches!(plan.measured_work, Some(Work::Share { .. })) {
            plan.ranges.work.write(out, "work", text::time);
        }
        if service.role != Role::Client {
            write_behaviour(out, plan, self.has_workloads);
        }
        if self.model.window.is_some() && service.figures.requests > 0 {
            write_traced(out, service, plan);
        }
        write_streams(out, service, plan, notes);
        if let Some(cores) = plan.declared.and_then(|declared| declared.cpu_limit) {
            out.set_with("cpu_limit", format!("{:?}", cores.max(CORES_MIN)), "read");
        } else if let Some(Throttled { cores, .. }) = plan.throttled {
            out.set_with("cpu_limit", number(cores), "assumed: change it only with `work`");
        }
        if let Some(declared) = plan.declared {
            self.declared_keys(position, declared, notes);
        }
        if let Some(bursts) = &service.bursts
            && plan.throttled.is_none()
        {
            write_bursts(&mut self.out, bursts);
        }
        for (index, operation) in service.operations.iter().enumerate() {
            let unheld = plan.throttled.map(|throttled| &throttled.measured.own_times[index]);
            let target = Target { service: position, operation: index };
            self.operation(target, unheld.unwrap_or(&operation.own_time), plan);
        }
    }

    /// Writes the volume, memory, readiness needs and autoscaler that a service's manifests state.
    fn declared_keys(&mut self, position: usize, declared: &DeclaredService, notes: &mut Notes) {
        let service = &self.model.services[position];
        let plan = &self.plan.services[position];
        let out = &mut self.out;
        if declared.pods.as_ref().is_some_and(|pods| pods.has_own_data) {
            out.set_with(
                "fixed",
                r#"["replicas"]"#,
                "inferred: a further pod would not have the data of its volume",
            );
        }
        // Nothing would restart an external service.
        if let Some(limit) = declared.memory_limit.filter(|_| !plan.is_external) {
            write_memory(out, limit, declared.memory_request);
        }
        let needs = Vec::from_iter(declared.readiness_needs.iter().filter_map(|name| {
            let is_named = |other: &ServicePlan<'_>| {
                other.declared.is_some_and(|declared| declared.name == *name)
            };
            let found = self.plan.services.iter().position(is_named)?;
            (found != position).then(|| quoted(&self.model.services[found].name))
        }));
        if !needs.is_empty() {
            out.set_with(
                "readiness_needs",
                format!("[{}]", needs.join(", ")),
                "inferred: its probe seems to ask these",
            );
        }
        if let Some(autoscaler) = &declared.autoscaler
            && let Err(why) = write_autoscaler(out, autoscaler, declared.cpu_request, plan)
        {
            let name = &service.name;
            notes.ignored(format!(
                "the autoscaler of {name}, except for its minimum of replicas: {why}"
            ));
        }
    }

    fn operation(&mut self, target: Target, own_time: &Bins, plan: &ServicePlan<'_>) {
        let operation = self.model.operation(target);
        let is_measured = self.is_measured();
        let calls: Vec<String> = operation.calls.iter().map(|call| self.call(call)).collect();
        let out = &mut self.out;
        out.table("[[service.operation]]", "");
        out.set("name", quoted(&operation.name));
        if self.model.services[target.service].role != Role::Client {
            write_route(out, operation, plan.wire.protocol);
        }
        if is_measured {
            let called = self.plan.called_writes.get(&target);
            write_access(
                out,
                operation,
                called.map(|write| writes::label(self.model, *write)),
                plan,
            );
        }
        let mut simulated = plan.ranges.work.low + 2.0 * LATENCY;
        if let Some((work, shift)) = plan.measured_work.and_then(|work| work.split(own_time)) {
            out.set_with(
                "work",
                text::empirical(work.0.into_iter().zip(BIN_WEIGHTS)),
                &plan.ranges.work.source,
            );
            simulated = shift + 2.0 * LATENCY;
        }
        let wait = own_time.map(|time| (time - simulated).max(0.0));
        match text::distribution(&wait) {
            Some(wait) if is_measured => out.set("wait", wait),
            Some(wait) => out.set_with("wait", wait, "assumed"),
            None => {}
        }
        if operation.errors > 0.0 {
            out.set("errors", number(operation.errors));
        }
        if is_measured {
            let needed = self.model.figures.requests.div_ceil(REQUESTS_PER_CUT) + 1;
            let slowest = operation.slowest.iter().take(needed).copied().map(text::rounded_up);
            let slowest = slowest.collect::<Vec<_>>().join(", ");
            let requests = operation.requests;
            out.set("traced", format!("{{ requests = {requests}, slowest = [{slowest}] }}"));
        }
        let remark = if is_measured { "" } else { "  # assumed" };
        match &calls[..] {
            [] => {}
            [only] => out.set("call", format!("[{only}]{remark}")),
            _ => out.set("call", format!("[{remark}\n  {},\n]", calls.join(",\n  "))),
        }
    }

    fn call(&self, call: &Call) -> String {
        let callee = &self.model.services[call.target.service];
        let mut keys = vec![format!("service = {}", quoted(&callee.name))];
        if callee.operations.len() > 1 {
            keys.push(format!(
                "operation = {}",
                quoted(&callee.operations[call.target.operation].name)
            ));
        }
        if call.count > 1 {
            keys.push(format!("count = {}", call.count));
        }
        if call.chance < 1.0 {
            keys.push(format!("chance = {}", number(call.chance)));
        }
        keys.extend(call.stage.map(|stage| format!("stage = {stage}")));
        match call.mode {
            Mode::Required => {}
            Mode::Optional => keys.push("optional = true".to_owned()),
            Mode::Async => keys.push("async = true".to_owned()),
        }
        if !self.is_measured() {
            keys.push("idempotent = false".to_owned());
        }
        keys.push(format!("timeout = {}", text::duration(self.plan.patience)));
        format!("{{ {} }}", keys.join(", "))
    }

    fn slos(&mut self, notes: &mut Notes) {
        let figures = &self.model.figures;
        let budget = ERROR_BUDGET + ERRORS_FACTOR * figures.error_rate();
        let percent = (10_000.0 * (1.0 - budget).max(0.01)).round() / 100.0;
        self.out.table("[[slo]]", "");
        self.out.set_with("answered", format!("\"{percent} %\""), "assumed");
        let mut text = format!("the SLOs: a success rate of {percent} %");
        // A failed request counts with its deadline, so many errors would decide p95 alone.
        let limit = LATENCY_FACTOR * figures.p95.as_nanos() as f64;
        let limit = limit.max(1e6);
        if self.is_measured() && budget < 0.03 && limit < 0.9 * self.plan.patience.as_nanos() as f64
        {
            self.out.table("[[slo]]", "");
            self.out.set_with("latency", text::time(limit), "assumed: twice the traced p95");
            self.out.set("quantile", 0.95);
            text += &format!(", and p95 below {}", text::time(limit).replace('"', ""));
        }
        notes.assumed(text);
    }
}

fn exponential(mean: f64) -> String {
    format!("{{ kind = \"exponential\", mean = {} }}", text::time(mean))
}

/// Whether the episode needs manifests. Without them, a slow start is only a replica that is down.
fn needs_pods(kind: EpisodeKind) -> bool {
    matches!(kind, EpisodeKind::Release | EpisodeKind::SlowStart | EpisodeKind::Drain)
}
