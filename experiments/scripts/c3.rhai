// Which replica gets a call: C3 ranks them by the queue and the service time that they report.
// After Suresh et al., "C3: Cutting Tail Latency in Cloud Data Stores via Adaptive Replica Selection",
// NSDI 2015, and the simulator of its first author. This is its ranking, without its rate control.

const callers = parameter(3, 1, 200, "Callers that are taken to do as this one does.");
const weight = parameter(0.9, 0.05, 1.0, "Weight of the latest response in the moving averages.");

// At the server, for each response. Its result is `attached` at the caller.
fn respond(response) {
    if response.outcome == "ok" { [response.waiting, response.took - response.waited] }
}

// At the caller, when an attempt has ended. `this` is that of `route`.
// `response` has: first, now, sent, replica, outcome, attempts, left, attached.
fn observe(response) {
    if response.outcome == "cancelled" { return; }

    let took = response.now - response.sent;
    // Without a report, all of the time counts as service.
    let report = response.attached ?? [0.0, took];
    let id = response.replica.to_string();
    let known = if id in this { this[id] } else { [took, report[0], report[1]] };
    this[id] = [moved(known[0], took), moved(known[1], report[0]), moved(known[2], report[1])];
}

fn moved(average, latest) { average + weight * (latest - average) }

fn route(attempt) {
    let best = ();
    let lowest = 0.0;
    for replica in attempt.replicas {
        let id = replica.id.to_string();
        let score = if id in this { score_of(this[id], replica.in_flight) } else { replica.in_flight };
        if best == () || score < lowest {
            best = replica;
            lowest = score;
        }
    }
    best
}

// `known` has the response time, the queue and the service time. The cube keeps callers from piling
// up at the fastest replica.
fn score_of(known, in_flight) {
    let queue = 1.0 + in_flight * callers + known[1];
    known[0] + (queue * queue * queue - 1.0) * known[2]
}
