// A configuration that never adapts, for the scenario `brownout`.

const period = 60.0;
const servers = parameter(3, 1, 3, "Servers that run.");
const dimmer = parameter(1.0, 0.0, 1.0, "Share of the requests with optional content.");
const utility = figure("Revenue of a period, with a bonus for each server that is saved.", "higher");
const late = figure("Share of the periods whose mean response time is above 0.75 s.");

fn control(system) {
    let web = system.services.web;
    let server = system.services.server;
    record(utility, utility_of(web, server));
    record(late, web.latency > 0.75);

    set_replicas(server, servers);
    set_dimmer(server, dimmer);
}

// The exemplar's utility of SEAMS 2017. A request earns 1, or 1.5 with its optional content. Saved
// servers count only while all content is served. A late period costs what three servers could earn.
fn utility_of(web, server) {
    if web.latency > 0.75 { return 1.5 * min(0.0, web.rate - 67.4); }
    let bonus = if server.dimmer == 1.0 { 10 * (3 - server.replicas) } else { 0 };
    web.rate * (1.0 + 0.5 * server.dimmer) + bonus
}
