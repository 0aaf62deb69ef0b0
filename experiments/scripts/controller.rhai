// How many replicas run: the rule of Kubernetes' horizontal autoscaler, as a controller to start from.
// A service grows up to its `max_replicas` in the scenario.

const period = 15.0;    // Seconds between two calls of `control`.
const target = parameter(0.5, 0.05, 1.0, "Cores that each replica should use.");
const down_window = parameter("5min", "15s", "15min", "Replicas stay for this long after they were needed.");
const fewest = parameter(1, 1, 5, "Replicas that each service keeps.");
const replicas = figure("Replicas of all services.");

// Called at the end of every period. It acts by set_replicas, set_dimmer and set.
// `system` has: first, now, period, services. Each service has: name, rate, latency, latency_p99,
// errors, utilization, replicas, ready, measured, starting, min_replicas, max_replicas, dimmer.
fn control(system) {
    let total = 0;
    for service in system.services {
        total += service.replicas;
        if system.first { this[service.name] = [#{ at: 0.0, count: service.replicas }]; }
        if service.measured == 0 { continue; }

        // The needs within the window that no later one has reached, so the first is the highest.
        let needs = this[service.name];
        let need = #{ at: system.now, count: needed(service) };
        while needs.len() > 0 && system.now - needs[0].at >= down_window { needs.shift(); }
        while needs.len() > 0 && needs[needs.len() - 1].count <= need.count { needs.pop(); }
        needs.push(need);
        this[service.name] = needs;

        // One step may double the replicas, or raise them to four.
        let wanted = max(min(needs[0].count, max(4, 2 * service.replicas)), fewest);
        set_replicas(service, min(max(wanted, service.min_replicas), service.max_replicas));
    }
    record(replicas, total);
}

// The replicas that would meet the target. One without a measurement counts against a change: as
// idle on the way up, and as using a whole core on the way down.
fn needed(service) {
    let used = service.utilization * service.measured;
    let is_up = service.utilization > target;
    let counted = service.replicas;
    if !is_up {
        counted -= service.starting;
        used += counted - service.measured;
    }

    let ratio = used / (target * counted);
    if abs(ratio - 1.0) <= 0.1 || (ratio > 1.0) != is_up { service.replicas } else { to_int(ceil(used / target)) }
}
