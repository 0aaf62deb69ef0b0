// How to recover a replica: move one that fails again soon, since its host may be to blame.
// The language is Rhai (https://rhai.rs). All times are in seconds.

// A parameter has a default, a range and a description. This one is the setting `script.soon`.
const soon = parameter("10s", "1s", "5min", "A replica that fails again within this time is moved.");

// Called when a replica on this node has failed, or its last recovery has not helped.
// Returns one of `failure.actions`: those that are possible now among "retry" (wait and look again),
// "restart", "restore", "relocate", "rebuild" and "isolate".
// `this` keeps what this node has learned about that replica.
// `failure` has: first, now, replica, cause, previous, postponed, actions, suggested.
fn recover(failure) {
    // The guard has put the last action off, and asks again. The built-in ladder takes over.
    if failure.postponed {
        return failure.suggested;
    }
    let fails_again = "last_failure" in this && failure.now - this.last_failure < soon;
    this.last_failure = failure.now;
    if fails_again && "relocate" in failure.actions { "relocate" } else { failure.suggested }
}
