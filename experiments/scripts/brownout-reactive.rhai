// The reactive rule of the SEAMS exemplar (Moreno, Schmerl and Garlan 2018), for the scenario `brownout`.

const period = 60.0;
const slow = parameter("750ms", "50ms", "1500ms", "Mean response time above which it adds a server, or else dims.");
const spare = parameter(1.0, 0.0, 2.0, "Idle servers above which it raises the dimmer, or else removes a server.");
const step = parameter(0.25, 0.05, 0.55, "Change of the dimmer.");
const utility = figure("Revenue of a period, with a bonus for each server that is saved.", "higher");
const late = figure("Share of the periods whose mean response time is above 0.75 s.");

fn control(system) {
    let web = system.services.web;
    let server = system.services.server;
    record(utility, utility_of(web, server));
    record(late, web.latency > 0.75);

    let is_settled = server.ready == server.replicas;
    if web.latency > slow {
        if is_settled && server.replicas < server.max_replicas {
            set_replicas(server, server.replicas + 1);
        } else {
            set_dimmer(server, max(0.0, server.dimmer - step));
        }
    } else if server.ready * (1.0 - server.utilization) > spare {
        if server.dimmer < 1.0 {
            set_dimmer(server, min(1.0, server.dimmer + step));
        } else if is_settled && server.replicas > 1 {
            set_replicas(server, server.replicas - 1);
        }
    }
}

// The exemplar's utility of SEAMS 2017. A request earns 1, or 1.5 with its optional content. Saved
// servers count only while all content is served. A late period costs what three servers could earn.
fn utility_of(web, server) {
    if web.latency > 0.75 { return 1.5 * min(0.0, web.rate - 67.4); }
    let bonus = if server.dimmer == 1.0 { 10 * (3 - server.replicas) } else { 0 };
    web.rate * (1.0 + 0.5 * server.dimmer) + bonus
}
