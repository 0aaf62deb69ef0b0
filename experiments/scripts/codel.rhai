// Which requests a server serves: CoDel drops the oldest, ever more often while its queue stays slow.
// After RFC 8289, section 5, with requests in place of packets.

const target = parameter("5ms", "1ms", "200ms", "Wait in the queue that is accepted for ever.");
const interval = parameter("100ms", "10ms", "2s", "Time for which a longer wait is accepted.");
const refused = figure("Share of the waiting requests that a server drops.");

// Called when a worker is free for the request that has waited longest. Returns whether it is served.
// `this` keeps what that replica has learned.
// `request` has: first, now, replica, waited, waiting.
fn dequeue(request) {
    let now = request.now;
    if request.first {
        this = #{ slow_since: (), dropping: false, drop_at: 0.0, count: 0, count_at_start: 0 };
    }
    if request.waited < target || request.waiting == 0 {
        this.slow_since = ();
        this.dropping = false;
    } else if this.slow_since == () {
        this.slow_since = now;
    }

    let drops = false;
    if this.dropping {
        drops = now >= this.drop_at;
        if drops {
            this.count += 1;
            this.drop_at += interval / sqrt(this.count);
        }
    } else if this.slow_since != () && now - this.slow_since >= interval {
        // Soon after an overload, it goes on at the rate that ended that one.
        let added = this.count - this.count_at_start;
        this.count = if added > 1 && now - this.drop_at < 16 * interval { added } else { 1 };
        this.count_at_start = this.count;
        this.drop_at = now + interval / sqrt(this.count);
        this.dropping = true;
        drops = true;
    }

    record(refused, drops);
    !drops
}
