//! Membership by random probing and gossip: SWIM (Das, Gupta and Motivala, DSN 2002) with Lifeguard
//! (Dadgar, Phillips and Currey, DSN 2018), in the manner of HashiCorp's memberlist.
//!
//! Each member pings one other per period. If the target does not respond, the member asks a few
//! others to ping it as well. If they get no response either, the target is *suspected*, and this
//! is spread by gossip. A suspected member refutes by announcing a higher *incarnation*; without a
//! refutation in time it is confirmed as failed for all members. Gossip travels on pings and
//! responds, and in between in messages to a few random members.
//!
//! A protocol: messages and timeouts in, messages and changes of belief out, one
//! [`Swim::deadline`]. It starts when the incarnation is durable ([`Swim::start`]) and dies with
//! its node. Randomness is handed in with each input.
//!
//! **Members** are the nodes of the cluster, known from the [`Directory`]; members never join or
//! leave at run time. **Ingress nodes are observers**: they receive and pass on gossip and compare
//! tables like members, but they do not probe, are not probed, and are not members of which others
//! hold beliefs. So a hundred ingress nodes add no probes, and an ingress node learns of a failure
//! as fast as a member does. Since members are static, tables are compared with all of them,
//! including those confirmed as failed: that is how two sides of a partition find each other again.
//!
//! **Lifeguard's parts**, each with a switch: *local health* (a member that fails to take part
//! probes more slowly and waits longer), *dynamic suspicion* (the time to refute is long if only
//! one member suspects, and shorter with each further one), *buddy* (a member that probes a
//! suspected one tells it so), *nack* (helpers report that the target is silent, so that an
//! unhealthy prober learns that it does not receive messages). On top of the paper, the *pause
//! guard* takes the time in which the process itself was stopped out of its running timeouts.
//!
//! **Cost.** In a quiet cluster a member sends one ping and one ack per period and compares a part
//! of its table now and then: at the defaults 2 / 50 ms + 2 / 2 s = 41 messages per node and second
//! at any number of nodes, of 34 bytes (headers included, and 8 more in which a node tells its
//! clock) but for the comparisons with up to 1,428: 2.0 kB/s at N = 10, 3.0 kB/s from N = 60 on. A
//! loss of 5 % makes 9.75 % of probes ask 4 helpers, and a few wrong suspicions: measured 73, 71
//! and 72 messages at N = 10, 100 and 400. A change costs each member at most
//! `retransmit × ceil(log10(N + 1))` messages, and all gossip together at most
//! `gossip_fanout / gossip_every` = 150 per second. Watching by heartbeats costs 10 × min(monitors,
//! N − 1) per node and second (90 at N = 10, 160 from N = 17 on, 990 at N = 100 if all watch all),
//! and leaves knowledge with the monitors.
//!
//! **Speed** at the defaults and N = 100: the first probe of a crashed member begins after 50 ms on
//! average and 230 ms at p99 (each period another member probes it with probability 1 − 1/e), fails
//! 50 ms later, the suspected member has 600 ms to refute once three others agree, and gossip needs
//! about 100 ms. Measured from a crash to the confirmation at each observer: median 736 ms and p99
//! 859 ms; at N = 10, where the few others must all agree, 688 ms and 946 ms.

mod awareness;
mod broadcasts;
mod member;
mod members;
mod message;
mod probing;
mod protocol;
mod rotation;
mod suspicion;
mod syncing;

pub use awareness::Awareness;
pub use message::{Claim, Facts, Standing, SwimMessage, Update, Want};
pub use protocol::{Group, Output, Swim, Turn};
pub use suspicion::{Bounds, Suspicion};

#[cfg(doc)]
use hms_machine::Directory;
use hms_machine::{Duration, Purpose};

use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};

/// Purpose of the random numbers that are passed in with each input.
pub const DRAWS: Purpose = Purpose::named("stack/swim");

parameters! {
    /// Parameters of SWIM; used where `health.mode` is `swim`.
    pub struct SwimConfiguration("swim") {
        probe_every: Duration = duration(ms(5), mins(10), ms(50)),
            "Period in which each member probes one other. Shorter: faster detection, more \
             messages (two per period and member).";
        probe_timeout: Duration = duration(ms(1), mins(10), ms(20)),
            "Time to wait for the response to a probe before other members are asked to probe as \
             well. Set it above the usual round-trip time. Shorter: more indirect probes.";
        indirect: u32 = integer(1, 16, 4),
            "Number of members that are asked to probe a silent one. More: fewer false suspicions \
             after lost messages, more messages.";
        retransmit: u32 = integer(1, 16, 4),
            "Each member passes a piece of news on this many times the decimal logarithm of the \
             number of members. More: news reaches all members more surely, more bytes.";
        suspicion: u32 = integer(1, 16, 4),
            "Shortest time in which a suspected member can refute, in periods times the decimal \
             logarithm of the number of members. More: slower detection, fewer false ones.";
        suspicion_floor: Duration = duration(ms(0), mins(10), ms(600)),
            "The time to refute is never shorter than this. Set it to the longest pause of a host \
             that should not count as a failure.";
        suspicion_max: u32 = integer(1, 32, 6),
            "Longest time to refute, while only one member suspects, as a multiple of the \
             shortest; needs `dynamic_suspicion`.";
        confirmations: u32 = integer(1, 16, 3),
            "Number of further members that must suspect a member before it has only the shortest \
             time to refute. Fewer: faster detection, more false ones by slow members.";
        awareness_max: u32 = integer(1, 32, 8),
            "Largest factor by which bad health of a member lengthens its own timeouts.";
        gossip_every: Duration = duration(ms(1), mins(1), ms(20)),
            "Time between two rounds of gossip while there is news. Shorter: news spreads faster, \
             in more messages.";
        gossip_fanout: u32 = integer(1, 16, 3),
            "Number of members that get the news in each round.";
        gossip_to_dead: Duration = duration(ms(0), hours(24), secs(30)),
            "Time for which a failed member still gets gossip, so that it can refute if it works.";
        sync_every: Duration = duration(ms(100), hours(24), secs(2)),
            "Time between two exchanges of the whole member list with a random member \
             (push-pull). Shorter: members agree sooner after a partition, more bytes.";
        lifeguard: bool = switch(true),
            "Uses the Lifeguard extensions; off: plain SWIM, whatever the four parameters below \
             say.";
        local_health: bool = switch(true),
            "Lifeguard: a member that misses responses probes more slowly and waits longer, \
             because it may be slow itself.";
        dynamic_suspicion: bool = switch(true),
            "Lifeguard: the time to refute is long while only one member suspects; off: it is \
             always the shortest.";
        buddy: bool = switch(true),
            "Lifeguard: a member that probes a suspected one tells it first that it is suspected, \
             so that it can refute.";
        nack: bool = switch(true),
            "Lifeguard: members that probe for another respond in time even if the probed member \
             is silent.";
        patient_probe: bool = switch(true),
            "Bad health of a member also lengthens its wait for a response, as in the paper on \
             Lifeguard; off: only its period, as in memberlist.";
        connection_ping: bool = switch(false),
            "A silent member is also probed over a connection, which repeats lost messages. On: \
             fewer false suspicions after lost messages, more messages.";
        pause_guard: bool = switch(true),
            "Time for which a member was paused itself does not count for its timeouts; off: \
             after a pause it suspects others at once.";
        pause_lateness: Duration = duration(ms(1), mins(10), ms(20)),
            "A member takes itself for paused if it wakes this much later than planned.";
    }
}

impl SwimConfiguration {
    /// Rules that concern more than one parameter.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.probe_timeout >= self.probe_every {
            conflicts.push(Conflict {
                names: ["swim.probe_timeout", "swim.probe_every"],
                message: format!(
                    "swim.probe_timeout ({}) must be shorter than swim.probe_every ({}), or there \
                     is no time to ask others",
                    self.probe_timeout, self.probe_every
                ),
            });
        }
        conflicts
    }

    fn local_health(&self) -> bool {
        self.lifeguard && self.local_health
    }

    fn dynamic_suspicion(&self) -> bool {
        self.lifeguard && self.dynamic_suspicion
    }

    fn buddy(&self) -> bool {
        self.lifeguard && self.buddy
    }

    fn nack(&self) -> bool {
        self.lifeguard && self.nack
    }

    /// How long a suspected one of `members` may refute.
    fn bounds(&self, members: u32) -> Bounds {
        let decades = libm::log10(f64::from(members.max(1))).max(1.0);
        let min =
            self.probe_every.mul_f64(f64::from(self.suspicion) * decades).max(self.suspicion_floor);
        let max = if self.dynamic_suspicion() {
            min.saturating_mul(u64::from(self.suspicion_max))
        } else {
            min
        };
        Bounds { min, max }
    }

    /// Number of further members to wait for among `members`: none where there are too few to ever
    /// agree (memberlist `suspectNode`).
    fn expected(&self, members: u32) -> u32 {
        if self.dynamic_suspicion() && members.saturating_sub(2) >= self.confirmations {
            self.confirmations
        } else {
            0
        }
    }
}

#[cfg(test)]
mod tests;
