//! Warnings about scenarios that are valid but cannot work: timeouts that no response can meet,
//! replicas that do not fit into memory, more load than there is capacity.
//!
//! Everything is estimated optimistically: medians without any queue, the nearest replica, and load
//! that is spread evenly. So a warning means that things go wrong even without faults.

use hms_machine::{Distribution, Duration, Membership, NodeId, Seed, ServiceId};
use hms_scenario::model::{Bursts, Call, CallMode, Health, Operation, Path, Scenario};
use hms_sim::cluster::topology::{Distance, Topology};
use hms_sim::services::placement::Placement;
use hms_stack::Configuration;

/// Nodes of each side between which round trips are looked at; of more, the first.
const NODES_MAX: usize = 100;

/// What cannot work in a scenario, each with its fix. Of a family, the case of seed 1 is checked.
pub fn warnings(scenario: &Scenario) -> Vec<String> {
    let blockages = hms_trial::settings::blockages(scenario);
    let drawn = scenario.drawn(Seed(1));
    let deployment = Deployment::new(drawn.as_ref().unwrap_or(scenario));
    let mut found = deployment.timeouts();
    found.extend(deployment.memory());
    found.extend(deployment.pods());
    found.extend(blockages.iter().map(ToString::to_string));
    found.extend(deployment.capacity());
    found
}

/// For each service, the share of its scarcest resource that the load needs without faults.
pub fn utilization(scenario: &Scenario) -> Vec<f64> {
    let deployment = Deployment::new(scenario);
    let of_service = |(index, rates): (usize, &Vec<f64>)| {
        let (resources, _) = deployment.resources(index, rates);
        resources.iter().map(|(_, needed, has, _)| needed / has).fold(0.0, f64::max)
    };
    deployment.rates().iter().enumerate().map(of_service).collect()
}

/// What a stack cannot do with the hosts of a scenario, each with its fix.
pub fn too_few_hosts(scenario: &Scenario, stack: &Configuration) -> Vec<String> {
    let first = scenario.cluster.hosts.len() - scenario.cluster.absent_at_first().len();
    let (mut hosts, mut fewest, mut after_leave) = (first, first, usize::MAX);
    for change in &scenario.cluster.changes {
        match change.to {
            Membership::Member => hosts += 1,
            Membership::Draining => {
                hosts -= 1;
                (fewest, after_leave) = (fewest.min(hosts), after_leave.min(hosts));
            }
            Membership::Absent => {}
        }
    }
    let (mut found, wanted, replicas) =
        (Vec::new(), stack.coordination.voters as usize, stack.state.replicas());
    if stack.coordination.enabled && fewest < wanted && (fewest < 3 || !has_voters_of_full(stack)) {
        let (voters, other_fix) = match (fewest - 1) | 1 {
            1 => ("one voter, and no leader if that fails".to_owned(), String::new()),
            odd => (format!("{odd} voters"), format!(", or set coordination.voters to {odd}")),
        };
        found.push(format!(
            "coordination.voters is {wanted}, but a cluster of {fewest} has \
            {voters}. Keep at least {wanted} hosts (`cluster.nodes`){other_fix}"
        ));
    }
    if stack.state.replicates()
        && after_leave < replicas
        && scenario.services.iter().any(|service| service.journal.is_some())
    {
        found.push(format!(
            "the cluster shrinks to {after_leave}, but state is kept on {replicas} hosts: state \
             replicas are not replaced, and writes may find no quorum. Keep at least {replicas} \
             hosts (`cluster.leave`)"
        ));
    }
    found
}

/// The services whose healthy starts or health checks take longer than the supervisor allows, each
/// with its fix.
pub fn hasty_supervision(scenario: &Scenario, stack: &Configuration) -> Vec<String> {
    let mut found = Vec::new();
    for (index, service) in scenario.services.iter().enumerate() {
        let supervisor = stack.with_settings(&stack.overrides.of_service(&service.name)).supervisor;
        if !supervisor.enabled || !supervisor.verify || service.external {
            continue;
        }

        let startup = scenario.slow_startup(ServiceId::from_index(index));
        if let Some(limit) = supervisor.start_timeout.filter(|limit| *limit < startup) {
            let startup = Duration::from_nanos(round(startup.as_nanos() as f64));
            found.push(format!(
                "supervisor.start_timeout is {limit}, but service {} takes up to {startup} to \
                 start: such starts are stopped before they are ready. Raise it, or remove it so \
                 that it follows the measured start-up time",
                service.name
            ));
        }

        // Probes that need a worker wait for a whole request when all workers are busy.
        let server = &service.server;
        let own_time = |operation: &Operation| {
            operation.work.mean() + operation.wait.as_ref().map_or(0.0, Distribution::mean)
        };
        let request = service.operations.iter().map(own_time).fold(0.0, f64::max);
        let behind_workers = (server.when_checked() == Health::Workers)
            .then(|| Duration::from_nanos(round(request / f64::from(service.workers))));
        let limit = supervisor.liveness_timeout();
        if let Some(slowest) = server.slowest_check.max(behind_workers).filter(|time| *time > limit)
        {
            found.push(format!(
                "supervisor.probe_every × supervisor.probe_failures is {limit}, but service {} can \
                 take {slowest} to answer a probe (see its `slowest_check` and `health`): healthy \
                 replicas then count as hung. Raise one of the two",
                service.name
            ));
        }
    }
    found
}

/// The service that is ready last when the cluster starts, and when if its start is slow; `None` if the cluster is
/// running already.
pub fn last_to_start(scenario: &Scenario) -> Option<(&str, Duration)> {
    if scenario.run.running {
        return None;
    }

    // A service starts after those that it needs. Each pass settles one more level of these.
    let services = &scenario.services;
    let mut ready = vec![Duration::ZERO; services.len()];
    for _ in services {
        let before = ready.clone();
        for (index, service) in services.iter().enumerate() {
            let needed = service.needs.iter().map(|need| ready[need.index()]).max();
            let own = scenario.slow_startup(ServiceId::from_index(index));
            ready[index] = needed.unwrap_or_default().saturating_add(own);
        }
        if ready == before {
            break;
        }
    }

    services.iter().map(|service| service.name.as_str()).zip(ready).max_by_key(|(_, at)| *at)
}

/// The built-in stack `full` is meant for small clusters too, where it has three voters.
fn has_voters_of_full(stack: &Configuration) -> bool {
    let file =
        crate::built_in::FILES.iter().find(|(path, _)| *path == "experiments/stacks/full.toml");
    let full = file.and_then(|(_, text)| hms_trial::parse_stack(text).ok());
    full.is_some_and(|full| full.coordination == stack.coordination)
}

struct Deployment<'a> {
    scenario: &'a Scenario,
    topology: Topology,
    placement: Placement,
}

/// The name of a resource, how much of it is needed, how much there is, and the end of the advice.
type Resource = (&'static str, f64, f64, &'static str);

impl<'a> Deployment<'a> {
    fn new(scenario: &'a Scenario) -> Self {
        Deployment {
            scenario,
            topology: Topology::new(scenario),
            placement: Placement::new(scenario),
        }
    }

    /// The name of a service, with that of the operation if it has one.
    fn name(&self, service: ServiceId, operation: usize) -> String {
        let service = &self.scenario.services[service.index()];
        match service.operations[operation].name.as_str() {
            "" => service.name.clone(),
            operation => format!("{} ({operation})", service.name),
        }
    }

    /// Hosts of a service, each once per replica.
    fn hosts(&self, service: ServiceId) -> impl Iterator<Item = NodeId> + '_ {
        self.placement.by_service[service.index()]
            .iter()
            .map(|agent| self.placement.agents[agent.index()].node)
    }

    /// Median time there and back between a node and the nearest replica of a service, ns.
    fn round_trip(&self, from: NodeId, service: ServiceId) -> f64 {
        let trips = self
            .hosts(service)
            .take(NODES_MAX)
            .map(|to| self.one_way(from, to) + self.one_way(to, from));
        trips.fold(f64::INFINITY, f64::min)
    }

    fn one_way(&self, from: NodeId, to: NodeId) -> f64 {
        let network = &self.scenario.network;
        let median = |path: &Path| path.latency.quantile(0.5);
        match self.topology.distance(from, to) {
            Distance::Host => median(&network.host),
            Distance::Rack => median(&network.rack),
            Distance::Zone => median(&network.zone),
            Distance::Region => median(&network.region),
            Distance::Wan => match &network.matrix {
                Some(matrix) => matrix.base[self.topology.region_of(from)]
                    [self.topology.region_of(to)]
                .as_nanos() as f64,
                None => median(&network.wan),
            },
        }
    }

    /// Median time that each operation of each service takes with nothing else to do, its calls
    /// included; ns.
    fn responses(&self) -> Vec<Vec<f64>> {
        let mut known = vec![Vec::new(); self.scenario.services.len()];
        for id in self.callers_first().into_iter().rev() {
            let operations = &self.scenario.services[id.index()].operations;
            known[id.index()] =
                operations.iter().map(|operation| self.response(id, operation, &known)).collect();
        }
        known
    }

    fn response(&self, id: ServiceId, operation: &Operation, known: &[Vec<f64>]) -> f64 {
        let fastest = self
            .hosts(id)
            .map(|node| self.scenario.cluster.hosts[node.index()].speed)
            .fold(0.0, f64::max);
        let work = operation.work.quantile(0.5) / fastest.max(f64::MIN_POSITIVE);
        let wait = operation.wait.as_ref().map_or(0.0, |wait| wait.quantile(0.5));
        // Most requests do without a call that is made for fewer than half of them.
        let is_awaited = |call: &&Call| call.chance.get() > 0.5 && call.mode != CallMode::Async;
        let time = |call: &Call| {
            let mut one =
                known[call.service.index()][call.operation] + self.nearest_trip(id, call.service);
            if call.mode == CallMode::Optional {
                one = one.min(call.policy.longest().as_nanos() as f64);
            }
            if call.stage.is_none() { one * f64::from(call.count) } else { one }
        };
        let calls: f64 = operation
            .stages()
            .map(|stage| stage.iter().filter(is_awaited).map(time).fold(0.0, f64::max))
            .sum();
        work + wait + calls
    }

    /// The shortest round trip from any replica of one service to another service.
    fn nearest_trip(&self, from: ServiceId, to: ServiceId) -> f64 {
        self.hosts(from)
            .take(NODES_MAX)
            .map(|node| self.round_trip(node, to))
            .fold(f64::INFINITY, f64::min)
    }

    fn timeouts(&self) -> Vec<String> {
        let responses = self.responses();
        let mut found = Vec::new();
        let mut check =
            |caller: String, service: ServiceId, operation: usize, timeout: Duration, trip: f64| {
                let needed = trip + responses[service.index()][operation];
                if needed > timeout.as_nanos() as f64 {
                    let time = |nanos: f64| Duration::from_nanos(round(nanos));
                    found.push(format!(
                        "{caller} gives up after {timeout}, but a response from {} takes {} even \
                     without load ({} for the network round trip): most attempts fail. Raise \
                     `timeout`",
                        self.name(service, operation),
                        time(needed),
                        time(trip),
                    ));
                }
            };
        for (index, load) in self.scenario.loads.iter().enumerate() {
            let ingress = NodeId::from_index(self.scenario.cluster.hosts.len() + index);
            let trip = self.round_trip(ingress, load.service);
            for part in &load.mix {
                check(
                    format!("load {}", load.name),
                    load.service,
                    part.operation,
                    load.policy.timeout,
                    trip,
                );
            }
        }
        for (index, service) in self.scenario.services.iter().enumerate() {
            let id = ServiceId::from_index(index);
            for (position, operation) in service.operations.iter().enumerate() {
                for call in &operation.calls {
                    let trip = self.nearest_trip(id, call.service);
                    check(
                        format!("service {}", self.name(id, position)),
                        call.service,
                        call.operation,
                        call.policy.timeout,
                        trip,
                    );
                }
            }
        }
        found
    }

    fn pods(&self) -> Vec<String> {
        let Scenario { services, cluster, faults, .. } = self.scenario;
        let mut found = Vec::new();
        for service in services {
            if let Some(limit) = service.memory.limit.filter(|limit| *limit < service.memory.base) {
                found.push(format!(
                    "a replica of `{}` needs {}, but its limit is {limit}: it is killed as soon as \
                     it starts. Raise `memory.limit`, or lower `memory.base`",
                    service.name, service.memory.base
                ));
            }
        }
        if cluster.hosts.len() == 1 && faults.iter().any(|fault| fault.kind.push().is_some()) {
            found.push(
                "with one host, a surge pod takes over without probes and without errors. \
                 Add a host to see those"
                    .to_owned(),
            );
        }
        found
    }

    fn memory(&self) -> Vec<String> {
        let needed = |node: usize| -> u64 {
            let agents = self.placement.by_node[node].iter();
            agents
                .map(|agent| {
                    self.scenario.services[self.placement.agents[agent.index()].service.index()]
                        .memory
                        .base
                        .0
                })
                .sum()
        };
        let full: Vec<usize> = (0..self.scenario.cluster.hosts.len())
            .filter(|node| needed(*node) > self.scenario.cluster.hosts[*node].memory.0)
            .collect();
        let Some(first) = full.first() else { return Vec::new() };
        let host = &self.scenario.cluster.hosts[*first];
        let others = if full.len() > 1 {
            format!(", and those of {} more hosts do not fit either", full.len() - 1)
        } else {
            String::new()
        };
        vec![format!(
            "the replicas on host {} need {}, but it has {}: processes are killed as soon as they \
             start{others}. Raise `memory` of the hosts, or use more hosts or fewer replicas",
            host.name,
            hms_machine::Bytes(needed(*first)),
            host.memory,
        )]
    }

    fn capacity(&self) -> Vec<String> {
        let rates = self.rates();
        let mut found = Vec::new();
        let mut total = 0.0;
        for (index, service) in self.scenario.services.iter().enumerate() {
            let (resources, busy) = self.resources(index, &rates[index]);
            total += busy;
            let short = resources.into_iter().filter(|(_, needed, has, _)| needed > has);
            if let Some((what, needed, has, fix)) =
                short.max_by(|one, other| (one.1 / one.2).total_cmp(&(other.1 / other.2)))
            {
                found.push(format!(
                    "service {} gets {:.0} requests per second, which keep {needed:.1} {what} \
                     busy, but it has {has:.1}: it is overloaded without any fault. Lower the \
                     load, or add `replicas`{fix}",
                    service.name,
                    rates[index].iter().sum::<f64>(),
                ));
            }
        }
        let all = self.power((0..self.scenario.cluster.hosts.len()).map(NodeId::from_index));
        if found.is_empty() && total > all {
            found.push(format!(
                "all services together keep {total:.1} cores busy, but the cluster has {all:.1}: \
                 it is overloaded without any fault. Lower the load, or add hosts or cores"
            ));
        }
        found
    }

    /// What a service needs and has at these rates of its operations, and the cores of speed 1 that
    /// it keeps busy.
    fn resources(&self, index: usize, rates: &[f64]) -> ([Resource; 3], f64) {
        let service = &self.scenario.services[index];
        let id = ServiceId::from_index(index);
        let agents = f64::from(service.most_replicas());
        let replicas = self.placement.with_spares(id);
        let hosts = || replicas.iter().map(|agent| self.placement.agents[agent.index()].node);
        let speed =
            hosts().map(|node| self.scenario.cluster.hosts[node.index()].speed).sum::<f64>()
                / agents.max(1.0);
        // Cores of speed 1 that are busy with it all the time, and workers that only wait.
        let (mut busy, mut waiting) = (0.0, 0.0);
        for (operation, rate) in
            service.operations.iter().zip(rates).filter(|(_, rate)| **rate > 0.0)
        {
            let wait = operation.wait.as_ref().map_or(0.0, Distribution::mean);
            busy += rate * operation.work.mean() / 1e9;
            waiting += rate * (wait + service.bursts.as_ref().map_or(0.0, Bursts::mean_wait)) / 1e9;
        }
        let mut nodes: Vec<NodeId> = hosts().collect();
        nodes.sort_unstable();
        nodes.dedup();
        let limit = service.cpu_limit.map_or(f64::INFINITY, |limit| agents * limit);
        let resources = [
            (
                "workers",
                busy / speed + waiting,
                agents * f64::from(service.workers),
                " or `workers`",
            ),
            ("cores", busy / speed, limit, ", or raise `cpu_limit`"),
            ("cores", busy, self.power(nodes.into_iter()), " or hosts"),
        ];
        (resources, busy)
    }

    /// Cores of these hosts, in cores of speed 1.
    fn power(&self, nodes: impl Iterator<Item = NodeId>) -> f64 {
        nodes
            .map(|node| &self.scenario.cluster.hosts[node.index()])
            .map(|host| f64::from(host.cores) * host.speed)
            .sum()
    }

    /// Requests per second at each operation of each service, averaged over the run.
    fn rates(&self) -> Vec<Vec<f64>> {
        let mut rates: Vec<_> = self
            .scenario
            .services
            .iter()
            .map(|service| vec![0.0; service.operations.len()])
            .collect();
        let run = self.scenario.run.duration;
        for load in &self.scenario.loads {
            for part in &load.mix {
                rates[load.service.index()][part.operation] +=
                    part.share * load.arrivals.expected(run) / run.as_secs_f64();
            }
        }
        // Callers come before those that they call: the call graph has no cycles.
        for id in self.callers_first() {
            for (index, operation) in
                self.scenario.services[id.index()].operations.iter().enumerate()
            {
                let rate = rates[id.index()][index];
                for call in &operation.calls {
                    rates[call.service.index()][call.operation] +=
                        rate * f64::from(call.count) * call.chance.get();
                }
            }
        }
        rates
    }

    fn callers_first(&self) -> Vec<ServiceId> {
        fn visit(
            scenario: &Scenario,
            id: ServiceId,
            seen: &mut Vec<bool>,
            order: &mut Vec<ServiceId>,
        ) {
            if std::mem::replace(&mut seen[id.index()], true) {
                return;
            }
            scenario.services[id.index()]
                .calls()
                .for_each(|call| visit(scenario, call.service, seen, order));
            order.push(id);
        }
        let (mut seen, mut order) = (vec![false; self.scenario.services.len()], Vec::new());
        (0..seen.len()).for_each(|index| {
            visit(self.scenario, ServiceId::from_index(index), &mut seen, &mut order)
        });
        order.reverse();
        order
    }
}

/// Three significant digits of a time in nanoseconds.
fn round(nanos: f64) -> u64 {
    let unit = 10_f64.powi((nanos.max(1.0).log10().floor() as i32 - 2).max(0));
    ((nanos / unit).round() * unit) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;

    fn reported(from: &str, to: &str) -> Vec<String> {
        assert!(fixture::SCENARIO.contains(from), "{from}");
        warnings(fixture::inputs_of(&fixture::SCENARIO.replace(from, to), 1).scenario())
    }

    #[test]
    fn a_scenario_that_works_gives_no_warning() {
        assert_eq!(reported("arrivals = \"50/s\"", "arrivals = \"51/s\""), [""; 0]);
    }

    #[test]
    fn a_timeout_below_the_round_trip_is_reported_with_both_times() {
        let found = reported("timeout = \"500ms\"", "timeout = \"0.5ms\"");
        assert!(
            found.len() == 1 && found[0].contains("load users gives up after 500us"),
            "{found:?}"
        );
        let found = reported("timeout = \"200ms\"", "timeout = \"100us\"");
        assert!(
            found[0].contains("service api gives up after 100us, but a response from store takes"),
            "{found:?}"
        );
    }

    #[test]
    fn replicas_that_do_not_fit_into_memory_together_are_reported() {
        let small = "nodes = 3\nhost = { memory = \"100 MiB\" }";
        let services = fixture::SCENARIO
            .replace("nodes = 3", small)
            .replace("replicas = 2", "replicas = 2\nmemory = { base = \"90 MiB\" }");
        let found = warnings(fixture::inputs_of(&services, 1).scenario());
        assert!(
            found.len() == 1 && found[0].contains("need 180 MiB, but it has 100 MiB"),
            "{found:?}"
        );
    }

    #[test]
    fn waits_operations_and_cpu_limits_count() {
        let warned = |service: &str, load: &str| {
            let text = format!(
                "version = 1\ncluster.nodes = 1\nservice = [{{ name = \"a\", {service} }}]\nload \
                 = [{{ service = \"a\", arrivals = \"100/s\", {load} }}]"
            );
            warnings(&hms_scenario::parse(&text, &|_| unreachable!()).unwrap().scenario).join("\n")
        };
        assert_eq!(warned("wait = \"70ms\"", "priority = 1"), "");
        assert!(
            warned("wait = \"99ms\"", "priority = 1")
                .contains("keep 10.0 workers busy, but it has 8.0")
        );
        assert!(
            warned("work = \"5ms\", cpu_limit = 0.2", "priority = 1").contains("raise `cpu_limit`")
        );
        let operations = r#"operation = [{ name = "fast" }, { name = "slow", wait = "2s" }]"#;
        assert_eq!(warned(operations, "operation = \"fast\""), "");
        let found = warned(operations, "mix = { fast = 99, slow = 1 }");
        assert!(
            found.contains("a response from a (slow) takes 2s") && !found.contains("overloaded"),
            "{found}"
        );
    }

    #[test]
    fn load_above_capacity_is_reported_at_the_service_that_cannot_carry_it() {
        let found = reported("arrivals = \"50/s\"", "arrivals = \"100000/s\"");
        assert!(
            found.len() == 2 && found[0].contains("service api gets 100000 requests per second"),
            "{found:?}"
        );
        assert!(found[1].contains("service store"), "{found:?}");
    }
}
