//! Services, their calls and their state.

use std::collections::BTreeSet;

use hms_machine::{Bytes, Duration, ServiceId};

use super::Resolver;
use super::family::{most, shortest};
use super::graph;
use super::operation::Defaults;
use super::policy::PolicyKeys;
use crate::file;
use crate::limits;
use crate::model;
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::{Flush, Size, Time};

impl Resolver<'_> {
    pub(super) fn services(
        &mut self,
        services: Vec<file::Service>,
        cluster: &model::Cluster,
        place: &Place,
    ) -> Vec<model::Service> {
        self.check_caches(&services, place);
        let names = self.services.clone();
        self.unique(
            "services",
            names
                .iter()
                .enumerate()
                .map(|(index, name)| (name.as_str(), place.index(index).key("name"))),
        );
        let places =
            || services.iter().enumerate().map(|(index, service)| (service, place.index(index)));
        let calls: Vec<_> = places().map(|(service, place)| callees(service, &place)).collect();
        let needs: Vec<_> = places().map(|(service, place)| needed(service, &place)).collect();
        let made: Vec<model::Service> = services
            .into_iter()
            .enumerate()
            .map(|(index, service)| self.service(service, cluster, &place.index(index)))
            .collect();
        let mut agents = 0;
        for (index, service) in made.iter().enumerate() {
            agents += u64::from(service.most_replicas());
            if agents > limits::AGENTS_MAX {
                let message = format!("{agents} replicas up to this service are too many");
                let problem = Problem::new("", message)
                    .expected(format!("at most {} of all services together", limits::AGENTS_MAX));
                let place = match (&service.autoscaler, service.max_replicas) {
                    (Some(_), _) => place.index(index).key("autoscaler").key("max"),
                    (None, Some(_)) => place.index(index).key("max_replicas"),
                    (None, None) => place.index(index).key("replicas"),
                };
                self.blame(&place, problem);
                break;
            }
        }
        self.acyclic("the call graph has a cycle", &calls);
        self.acyclic("services wait for each other at start", &needs);
        self.check_fencing(&made, &calls, place);
        made
    }

    /// Only the calls of a primary have a token that their callee could check.
    fn check_fencing(
        &mut self,
        services: &[model::Service],
        calls: &[Vec<(String, Place)>],
        place: &Place,
    ) {
        let primaries = services.iter().zip(calls).filter(|(caller, _)| caller.lease.is_some());
        let called: BTreeSet<&String> =
            primaries.flat_map(|(_, callees)| callees).map(|(name, _)| name).collect();
        for (index, service) in services.iter().enumerate() {
            if service.fencing && !called.contains(&service.name) {
                let message = "`fencing` has no effect: no service with a `lease` calls this one";
                let problem = Problem::new("", message)
                    .help("give its caller a `lease`, such as \"2s\", or remove `fencing`");
                self.blame(&place.index(index).key("fencing"), problem);
            }
        }
    }

    /// Reports a cycle among the arrows that lead from each service to others. An arrow is a name and
    /// the place where it stands.
    fn acyclic(&mut self, message: &str, named: &[Vec<(String, Place)>]) {
        let position = |name: &String| self.services.iter().position(|known| known == name);
        let arrows: Vec<Vec<usize>> = named
            .iter()
            .map(|arrows| arrows.iter().filter_map(|(name, _)| position(name)).collect())
            .collect();
        let Some(cycle) = graph::cycle(&arrows) else { return };
        let names: Vec<&str> = cycle
            .iter()
            .chain(cycle.first())
            .map(|service| self.services[*service].as_str())
            .collect();
        let problem = Problem::new("", format!("{message}: {}", names.join(" → ")))
            .help("remove one of these dependencies");
        let (_, place) = named[cycle[0]]
            .iter()
            .find(|(name, _)| name == names[1])
            .expect("a cycle consists of arrows");
        self.blame(place, problem);
    }

    fn service(
        &mut self,
        service: file::Service,
        cluster: &model::Cluster,
        place: &Place,
    ) -> model::Service {
        let autoscaler = self.autoscaler(&service, &place.key("autoscaler"));
        self.check_max_replicas(&service, &place.key("max_replicas"));
        let server = self.server(&service, place);
        let file::Service {
            name,
            replicas,
            max_replicas,
            nodes,
            workers,
            queue,
            work,
            wait,
            operation,
            call,
            fan_out,
            startup,
            needs,
            readiness_needs,
            memory,
            journal,
            request,
            reply,
            errors,
            cache,
            default_answer,
            look_aside,
            bursts,
            cpu_limit,
            external,
            autoscaler: _,
            lease,
            fencing,
            protocol: _,
            max_connection_age: _,
            error_status: _,
            abandoned: _,
            health: _,
            slowest_start: _,
            slowest_check: _,
            node_pool: _,
            fixed,
            backend,
            traced,
            streams,
        } = service;
        if name.is_empty() {
            self.blame(
                &place.key("name"),
                Problem::new("", "the name is empty").expected("a unique name"),
            );
        }
        let placement = match nodes {
            None => model::Placement::Spread,
            Some(nodes) => {
                model::Placement::Nodes(self.first_hosts(&nodes, cluster, &place.key("nodes")))
            }
        };
        let hosts: Vec<&model::Host> = match &placement {
            model::Placement::Spread => cluster.hosts.iter().collect(),
            model::Placement::Nodes(nodes) => {
                nodes.iter().filter_map(|node| cluster.hosts.get(node.index())).collect()
            }
        };
        let largest = hosts.iter().map(|host| host.memory).max();
        if let Some(largest) = largest.filter(|largest| memory.base.0 > *largest) {
            let message = format!(
                "a replica of {} does not fit into the memory of any of its hosts",
                memory.base
            );
            self.blame(
                &place.key("memory").key("base"),
                Problem::new("", message).expected(format!("at most {largest}")),
            );
        }
        let largest = hosts.iter().map(|host| host.disk.capacity.0).max();
        if let (Some(journal), Some(largest)) = (&journal, largest) {
            self.checkpoints(journal, largest, &place.key("journal"));
        }
        let operations = self.operations(
            operation,
            Defaults { work: shortest(work), wait, errors, fan_out },
            call,
            place,
        );
        if let Some(limit) = cpu_limit {
            let expected = format!("a number of cores from {}, such as 0.5", limits::CPU_LIMIT_MIN);
            self.require(
                limit.is_finite() && limit >= limits::CPU_LIMIT_MIN,
                limit,
                &expected,
                &place.key("cpu_limit"),
            );
        }
        if let Some(own) = readiness_needs.iter().position(|needed| *needed == name) {
            let problem = Problem::new("", "a service that asks itself never becomes ready");
            self.blame(&place.key("readiness_needs").index(own), problem.help("remove the name"));
        }
        model::Service {
            name,
            replicas,
            resized_from: None,
            placement,
            workers: most(&workers),
            queue: most(&queue),
            operations,
            startup: self.distribution(shortest(startup), &place.key("startup")),
            needs: self.needs(&needs, &place.key("needs")),
            readiness_needs: self.needs(&readiness_needs, &place.key("readiness_needs")),
            memory: memory_of(&memory),
            journal: journal
                .inspect(|journal| {
                    _ = self.message(journal.entry, &place.key("journal").key("entry"))
                })
                .map(journal_of),
            request: self.message(request, &place.key("request")),
            reply: self.message(reply, &place.key("reply")),
            cache: cache.0,
            default_answer,
            look_aside: look_aside.map(|cache| self.look_aside(&cache, &place.key("look_aside"))),
            bursts: bursts.map(|bursts| self.bursts(bursts, &place.key("bursts"))),
            cpu_limit,
            external,
            autoscaler,
            max_replicas,
            lease: lease.map(|lease| self.lease(lease, external, &place.key("lease"))),
            fencing,
            server,
            fixed,
            backend,
            traced: traced.map(traced_of),
            streams,
        }
    }

    fn needs(&mut self, names: &[String], place: &Place) -> Vec<ServiceId> {
        let placed =
            || names.iter().enumerate().map(|(index, name)| (name.as_str(), place.index(index)));
        self.unique("needs", placed());
        placed().filter_map(|(name, place)| self.service_id(name, &place)).collect()
    }

    fn lease(&mut self, lease: Time, external: bool, place: &Place) -> Duration {
        if external {
            let problem = Problem::new("", "an external service cannot have a lease");
            self.blame(place, problem.help("remove `lease` or `external`"));
        }
        if !(Duration::from_millis(100)..=Duration::from_secs(3600)).contains(&lease.0) {
            let problem = Problem::new("", format!("`{lease}` is out of range"));
            self.blame(place, problem.expected("from 100ms to 1h, such as \"2s\""));
        }
        lease.0
    }

    fn bursts(&mut self, bursts: file::Bursts, place: &Place) -> model::Bursts {
        let file::Bursts { every, r#for, wait } = bursts;
        let every = self.positive_distribution(every, &place.key("every"));
        let duration = self.positive_distribution(r#for, &place.key("for"));
        // Medians, because a rare huge value can make a mean as large as it likes.
        let round = every.quantile(0.5) + duration.quantile(0.5);
        let expected = self.duration.as_nanos() as f64 / round;
        if expected > limits::OCCURRENCES_MAX {
            let problem = Problem::new(
                "",
                format!("about {expected:.1e} bursts in {} are too many", Time(self.duration)),
            );
            self.blame(
                &place.key("every"),
                problem.expected(format!("at most {}", limits::OCCURRENCES_MAX)),
            );
        }
        model::Bursts { every, duration, wait: self.distribution(wait, &place.key("wait")) }
    }

    fn message(&mut self, size: Size, place: &Place) -> Bytes {
        let most = Bytes(limits::MESSAGE_BYTES_MAX);
        if size.0 > most {
            self.blame(
                place,
                Problem::new("", format!("{size} is too large to be sent"))
                    .expected(format!("at most {most}")),
            );
        }
        size.0
    }

    /// Two checkpoints are kept while a third is written; an agent for which no disk is large
    /// enough could never write its third.
    fn checkpoints(&mut self, journal: &file::Journal, largest: u64, place: &Place) {
        let snapshot = journal.snapshot;
        if snapshot.0.0.saturating_mul(3) > largest {
            let message = format!(
                "three checkpoints of {snapshot} do not fit on the disk of any of its hosts"
            );
            let problem =
                Problem::new("", message).expected(format!("at most {}", Size(Bytes(largest / 3))));
            self.blame(
                &place.key("snapshot"),
                problem.help("make the checkpoint smaller or the `disk` of its hosts larger"),
            );
        }
    }

    pub(super) fn call(&mut self, call: file::Call, place: &Place) -> Option<model::Call> {
        let file::Call {
            service,
            operation,
            stage,
            optional,
            r#async,
            on_miss,
            count,
            chance,
            timeout,
            connect_timeout,
            retries,
            backoff,
            idempotent,
            deadline,
        } = call;
        let mut policy = self.policy(
            PolicyKeys { timeout, connect_timeout, retries, backoff, idempotent, deadline },
            place,
        );
        let mode = self.call_mode(optional, r#async, place);
        let service = self.service_id(&service, &place.key("service"))?;
        let operation = self.called_operation(service, operation.as_deref(), place);
        self.inherit_idempotence(&mut policy, service, operation, place);
        let cache_step = on_miss.then_some(model::CacheStep::Fill);
        Some(model::Call {
            service,
            operation,
            stage,
            mode,
            cache_step,
            count,
            chance: chance.0,
            policy,
        })
    }
}

/// The names of the services that a service calls, each with its place.
fn callees(service: &file::Service, place: &Place) -> Vec<(String, Place)> {
    let of_operations = service.operation.iter().enumerate();
    let lists = of_operations
        .map(|(index, operation)| (&operation.call, place.key("operation").index(index)));
    let mut found = Vec::new();
    for (calls, place) in lists.chain([(&service.call, place.clone())]) {
        for (index, call) in calls.iter().enumerate() {
            found.push((call.service.clone(), place.key("call").index(index).key("service")));
        }
    }
    found
}

/// The names of the services that a service needs for its start, each with its place.
fn needed(service: &file::Service, place: &Place) -> Vec<(String, Place)> {
    service
        .needs
        .iter()
        .enumerate()
        .map(|(index, name)| (name.clone(), place.key("needs").index(index)))
        .collect()
}

fn traced_of(traced: file::TracedService) -> model::TracedService {
    let file::TracedService { rate, replicas, peak, work: _, cpu_limit, workers, includes_queue } =
        traced;
    let includes_queue = includes_queue.unwrap_or(true);
    model::TracedService { rate: rate.0, replicas, peak, cpu_limit, workers, includes_queue }
}

fn memory_of(memory: &file::Memory) -> model::Memory {
    let file::Memory { base, per_request, growth, limit } = *memory;
    let limit = limit.map(|limit| limit.0);
    model::Memory { base: base.0, per_request: per_request.0, growth: growth.0, limit }
}

fn journal_of(journal: file::Journal) -> model::Journal {
    let file::Journal { writes, entry, sync, replay, snapshot } = journal;
    let sync = match sync {
        Flush::Always => model::Sync::Always,
        Flush::Never => model::Sync::Never,
        Flush::Every(time) => model::Sync::Every(time),
    };
    model::Journal {
        writes: writes.0,
        entry: entry.0,
        sync,
        replay: replay.0,
        snapshot: snapshot.0,
    }
}
