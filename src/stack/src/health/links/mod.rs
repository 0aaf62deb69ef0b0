//! Detects bad network links from heartbeats that are lost, late, duplicated or reordered, and
//! clocks that were set.
//!
//! Heartbeats are numbered and carry their sending time, so a receiver sees missing numbers,
//! unusual delays and duplicates by itself. A single lost heartbeat proves nothing, so each fault
//! needs a sequential test (`sequential_test.rs`) with a stated chance of being wrong. One link
//! carries few heartbeats, so there is one test for each peer, one for each zone, and one for all
//! heartbeats together: a loss of 5 % shows within a second in a hundred heartbeats and not in ten.
//!
//! **Attribution.** If one peer contributed most of the evidence, the fault is attributed to that
//! peer. Otherwise evidence from all heartbeats is attributed to this node itself, and evidence
//! from a zone to the peer in it that contributed most. While this node blames itself, it blames no
//! peer for the same symptom.
//!
//! **Limits.** A delay looks like a clock that was set back, except that a delay varies and a clock
//! offset does not. If the node itself was stopped, heartbeats waited in its own inbox; see
//! [`Links::stopped`]. A loss that is rarer than the heartbeats of a second shows later. A delay
//! that this node's own wait for a core can explain is no evidence (`scheduling.rs`).
//!
//! A policy: heartbeats in, changes of belief out; it sends nothing and holds no timer.

mod scheduling;
#[cfg(test)]
mod tests;
mod usual;

use hms_machine::{Duration, Instant};

use crate::health::sequential_test::{Event, SequentialTest, Weights};
use crate::tunables::{Conflict, hours, ms, parameters, secs, us};
use scheduling::SchedulingDelay;
use usual::{DelayBaseline, Deviation, Least};

parameters! {
    /// Parameters of the tests of links and clocks.
    pub struct LinkConfiguration("links") {
        enabled: bool = switch(true),
            "Tests heartbeats for loss, delay and clocks that were set, and avoids hosts that are \
             heard but cannot be reached; off: only missing heartbeats are noticed. \
             Needs `health.mode` = `heartbeat`.";
        probation: Duration = duration(ms(0), hours(1), secs(10)),
            "After three heartbeats of a host were lost, callers prefer other hosts for this long. \
             They also avoid cut-off replicas, and report and avoid unresponsive hosts; 0 turns all \
             that off. \
             Longer: covers links that fail at longer intervals, uneven load for longer.";
        loss_usual: f64 = real(0.000_01, 0.1, 0.001),
            "Share of heartbeats that a healthy network may lose, double or deliver out of order.";
        loss_bad: f64 = real(0.001, 0.9, 0.03),
            "Share of such heartbeats that is to be reported. Closer to `loss_usual`: finds \
             smaller losses, later.";
        late_usual: f64 = real(0.000_1, 0.5, 0.01),
            "Share of heartbeats that may be late on a healthy network with busy hosts.";
        late_bad: f64 = real(0.01, 0.95, 0.25),
            "Share of late heartbeats that is to be reported. Closer to `late_usual`: finds \
             smaller shares, later.";
        late_min: Duration = duration(us(10), secs(10), us(400)),
            "A heartbeat is late if it takes this much longer than usual, and much longer than \
             the slowest ones usually do and than its receiver waits for a core.";
        clock_min: Duration = duration(us(100), secs(10), ms(8)),
            "A clock was set if its offset has changed by at least this, and by much more than \
             delays usually vary.";
        confidence: f64 = real(1.0, 50.0, 9.0),
            "Log-likelihood ratio at which a fault is reported (Wald 1945); 9 is about one false \
             alarm in 8,000 tests. Higher: fewer false alarms, later detection.";
        late_span: Duration = duration(ms(0), hours(1), ms(250)),
            "Heartbeats must have been late over at least this time: when this node is busy for a \
             moment, all of them seem late. Longer: fewer false alarms, later detection.";
    }
}

/// A deviation that lasts this long becomes the usual value.
const ACCEPTED_AFTER: Duration = Duration::from_secs(60);
/// After a pause of this node, heartbeats seem late for this long.
const STOPPED: Duration = Duration::from_millis(300);
/// Share of the events from which a fault is attributed to one peer.
const CULPRIT: f64 = 0.6;
/// From this number of heartbeats on, a fault of all links is no longer attributed to one peer if
/// others show the same.
const REVISED_FROM: usize = 5;
/// A clock that was set is off by the same time to within this share of it, and [`CLOCK_NOISE`].
const CLOCK_SPREAD: f64 = 0.05;
const CLOCK_NOISE: i64 = 1_000_000;

impl LinkConfiguration {
    /// Rules that concern more than one parameter.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let pairs = [
            (["links.loss_usual", "links.loss_bad"], self.loss_usual, self.loss_bad),
            (["links.late_usual", "links.late_bad"], self.late_usual, self.late_bad),
        ];
        let wrong = pairs.into_iter().filter(|(_, usual, bad)| usual >= bad);
        wrong
            .map(|(names, usual, bad)| Conflict {
                names,
                message: format!(
                    "{} ({usual}) must be below {} ({bad}), or what is usual is bad",
                    names[0], names[1]
                ),
            })
            .collect()
    }
}

/// The fault of a link, or of a clock at its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkFault {
    /// Messages are lost.
    Loss,
    /// Messages are duplicated or reordered.
    Mangling,
    /// Messages take longer than usual.
    Delay,
    /// A clock was set.
    Clock,
}

/// To which node the fault is attributed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultyNode {
    /// This node's own.
    Own,
    /// That of the peer at this position.
    Peer(u32),
}

/// A belief that has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkChange {
    /// The node with the bad link or clock.
    pub node: FaultyNode,
    /// What is wrong with it.
    pub fault: LinkFault,
    /// Whether the fault has begun; otherwise it is over.
    pub bad: bool,
}

/// The data of a heartbeat that tests of its link need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The sender's incarnation; larger is later.
    pub incarnation: u64,
    /// Number within this incarnation: a count of periods.
    pub sequence: u64,
    /// Arrival by this node's wall clock less departure by the sender's, in nanoseconds.
    pub difference: i64,
}

/// There is one test for each question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    Lost,
    Mangled,
    Late,
    Early,
}

/// Heartbeats that are judged together; `None` while no test has evidence, which is nearly always.
type Line = Option<Box<Tests>>;

#[derive(Clone, Debug, Default)]
struct Tests {
    evidence: [SequentialTest; 4],
    /// The node to which a fault is attributed, and the fault, as long as the test holds.
    blamed: [Option<(FaultyNode, LinkFault)>; 4],
}

#[derive(Clone, Debug, Default)]
#[repr(C, align(64))] // What every heartbeat reads comes first, to share lines of the cache.
struct Peer {
    newest: Option<(u64, u64)>,
    line: Line,
    /// Since when its heartbeats are late or early.
    off_since: Option<Instant>,
    /// Index of its zone's line.
    zone: usize,

    baseline: DelayBaseline,
}

/// Beliefs about the links from a fixed list of peers.
#[derive(Clone, Debug)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub struct Links {
    peers: Vec<Peer>,
    least: Least,
    deaf_until: Instant,
    /// Whether that line or any of a zone has evidence.
    has_shared_evidence: bool,

    loss: Weights,
    late: Weights,
    zones: Vec<Line>,
    all: Line,
    scheduling_delay: SchedulingDelay,
}

/// How wide a line is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    Peer,
    Zone,
    All,
    /// A peer or a zone, while all heartbeats together point at this node.
    Explained,
}

impl Links {
    /// Links from peers in these zones, by position; nothing is known of them yet.
    pub fn new(configuration: &LinkConfiguration, zones: &[u32]) -> Self {
        let mut known: Vec<u32> = zones.to_vec();
        known.sort_unstable();
        known.dedup();
        let line = |zone: &u32| known.iter().position(|other| other == zone).unwrap_or(0);
        let confidence = configuration.confidence;
        Links {
            loss: Weights::new(
                configuration.loss_usual,
                configuration.loss_bad,
                confidence,
                Duration::ZERO,
            ),
            late: Weights::new(
                configuration.late_usual,
                configuration.late_bad,
                confidence,
                configuration.late_span,
            ),
            least: Least { late: configuration.late_min, early: configuration.clock_min },
            peers: zones.iter().map(|zone| Peer { zone: line(zone), ..Peer::default() }).collect(),
            zones: vec![Line::default(); known.len()],
            all: Line::default(),
            has_shared_evidence: false,
            deaf_until: Instant::ZERO,
            scheduling_delay: SchedulingDelay::default(),
        }
    }

    /// Takes other parameters, and keeps the evidence.
    pub(crate) fn reconfigure(&mut self, configuration: &LinkConfiguration) {
        let new = Links::new(configuration, &[]);
        (self.loss, self.late, self.least) = (new.loss, new.late, new.least);
    }

    /// This node itself was stopped: the heartbeats that arrive now waited in its inbox, and their
    /// age means nothing.
    pub fn stopped(&mut self, now: Instant) {
        self.deaf_until = now.saturating_add(STOPPED);
    }

    /// A timer of this node has run this much too late.
    pub(crate) fn observe_timer(&mut self, delay: Duration, now: Instant) {
        self.scheduling_delay.observe(delay, now);
    }

    /// Whether heartbeats may still be waiting in the inbox after [`Links::stopped`].
    pub(crate) fn was_stopped(&self, now: Instant) -> bool {
        now < self.deaf_until
    }

    /// A peer is taken for failed: evidence from its heartbeats is dropped.
    pub fn forget(&mut self, position: usize, mut report: impl FnMut(LinkChange)) {
        let peer = &mut self.peers[position];
        (peer.newest, peer.off_since) = (None, None);
        release(&mut peer.line, &mut report);
        peer.baseline.forget();
    }

    /// Reads what is kept of the peer at `position`, and returns a meaningless number.
    #[inline]
    pub(crate) fn preload_peer(&self, position: usize) -> u64 {
        self.peers[position].zone as u64 ^ self.deaf_until.as_nanos()
    }

    /// The same for the place of its next delay.
    #[inline]
    pub(crate) fn preload_samples(&self, position: usize) -> u64 {
        self.peers[position].baseline.preload()
    }

    /// Takes a heartbeat of the peer at `position`.
    pub fn handle_heartbeat(
        &mut self,
        position: usize,
        arrival: Arrival,
        now: Instant,
        mut report: impl FnMut(LinkChange),
    ) {
        let Arrival { incarnation, sequence, difference } = arrival;
        let is_deaf = self.was_stopped(now);
        let peer = &mut self.peers[position];

        let is_new_incarnation = peer.newest.is_none_or(|(life, _)| life < incarnation);
        if is_new_incarnation {
            peer.newest = Some((incarnation, sequence));
            peer.baseline.forget();
            return;
        }
        let Some((life, newest)) = peer.newest.filter(|(life, _)| *life == incarnation) else {
            return;
        };

        let event = |shift| Some(Event { position: position as u32, shift });
        if sequence <= newest {
            return self.ask(position, Question::Mangled, event(0), now, &mut report);
        }
        peer.newest = Some((life, sequence));

        // A gap counts once, however long it is: a sender that was stopped for a while has skipped
        // the numbers of that time.
        let gap = sequence > newest + 1;
        let deviation =
            if is_deaf { None } else { Some(peer.baseline.observe(difference, self.least)) };
        let shares_evidence =
            self.has_shared_evidence && (self.zones[peer.zone].is_some() || self.all.is_some());
        let is_quiet = peer.line.is_none() && !shares_evidence;
        if is_quiet && !gap && deviation == Some(Deviation::None) {
            peer.off_since = None;
            return;
        }

        self.ask(position, Question::Lost, event(0).filter(|_| gap), now, &mut report);
        self.ask(position, Question::Mangled, None, now, &mut report);

        let Some(deviation) = deviation else { return };
        let (late, early) = match deviation {
            Deviation::None => (None, None),
            Deviation::Late(shift) if self.scheduling_delay.explains(shift) => {
                return self.accept(position, true, now, &mut report);
            }
            Deviation::Late(shift) => (event(shift), None),
            Deviation::Early(shift) => (None, event(shift)),
        };
        self.ask(position, Question::Late, late, now, &mut report);
        self.ask(position, Question::Early, early, now, &mut report);
        self.accept(position, deviation != Deviation::None, now, &mut report);
    }

    /// A deviation that has lasted long is the usual value from now on.
    fn accept(
        &mut self,
        position: usize,
        off: bool,
        now: Instant,
        report: &mut impl FnMut(LinkChange),
    ) {
        let peer = &mut self.peers[position];
        let raised = [Question::Late, Question::Early].iter().any(|question| {
            peer.line.as_ref().is_some_and(|tests| tests.evidence[*question as usize].raised())
        });
        if !off && !raised {
            peer.off_since = None;
            return;
        }
        let since = *peer.off_since.get_or_insert(now);
        if now.saturating_since(since) >= ACCEPTED_AFTER {
            peer.off_since = None;
            peer.baseline.forget();
            release(&mut peer.line, report);
        }
    }

    /// Gives an outcome to the tests of a question. A good one matters only where there is evidence.
    #[inline(always)]
    fn ask(
        &mut self,
        position: usize,
        question: Question,
        bad: Option<Event>,
        now: Instant,
        report: &mut impl FnMut(LinkChange),
    ) {
        let peer = &self.peers[position];
        let lines = [&peer.line, &self.zones[peer.zone], &self.all];
        if bad.is_some() || lines.into_iter().any(|line| has_evidence(line, question)) {
            self.observe(position, question, bad, now, report);
        }
    }

    #[inline(never)]
    fn observe(
        &mut self,
        position: usize,
        question: Question,
        bad: Option<Event>,
        now: Instant,
        report: &mut impl FnMut(LinkChange),
    ) {
        let Links { loss, late, least, peers, zones, all, .. } = self;
        let weights = match question {
            Question::Lost | Question::Mangled => &*loss,
            Question::Late | Question::Early => &*late,
        };
        let blamed = all.as_ref().and_then(|tests| tests.blamed[question as usize]);
        let is_own_fault = matches!(blamed, Some((FaultyNode::Own, _)));
        let peer = &mut peers[position];
        let lines = [
            (Scope::Peer, &mut peer.line),
            (Scope::Zone, &mut zones[peer.zone]),
            (Scope::All, all),
        ];
        for (scope, line) in lines {
            if bad.is_some() || has_evidence(line, question) {
                let tests = line.get_or_insert_default();
                let scope =
                    if is_own_fault && scope != Scope::All { Scope::Explained } else { scope };
                tests.observe(scope, question, bad, weights, least.early, now, report);
                line.take_if(|tests| tests.evidence.iter().all(SequentialTest::is_idle));
            }
        }
        self.has_shared_evidence = self.all.is_some() || self.zones.iter().any(Option::is_some);
    }
}

impl Tests {
    #[expect(clippy::too_many_arguments, reason = "the tests of all scopes share one function")]
    fn observe(
        &mut self,
        scope: Scope,
        question: Question,
        bad: Option<Event>,
        weights: &Weights,
        clock_min: Duration,
        now: Instant,
        report: &mut impl FnMut(LinkChange),
    ) {
        let evidence = &mut self.evidence[question as usize];
        let changed = evidence.observe(bad, weights, now);
        let blamed = &mut self.blamed[question as usize];
        let Some(raised) = changed else {
            // The first few heartbeats may have pointed at one peer by chance.
            if let (Scope::All, Some((FaultyNode::Peer(_), fault))) = (scope, *blamed)
                && bad.is_some()
                && evidence.events().len() >= REVISED_FROM
                && evidence.culprit(CULPRIT).is_none()
                && let Some((node, fault)) = blamed.replace((FaultyNode::Own, fault))
            {
                report(LinkChange { node, fault, bad: false });
                report(LinkChange { node: FaultyNode::Own, fault, bad: true });
            }
            return;
        };
        if let Some((node, fault)) = blamed.take() {
            report(LinkChange { node, fault, bad: false });
        }
        if raised {
            let node = match (scope, evidence.culprit(CULPRIT)) {
                (Scope::Explained, _) => FaultyNode::Own,
                (_, Some(culprit)) => FaultyNode::Peer(culprit),
                (Scope::Peer | Scope::Zone, None) => {
                    evidence.worst().map_or(FaultyNode::Own, FaultyNode::Peer)
                }
                (Scope::All, None) => FaultyNode::Own,
            };
            let fault = fault_of(question, evidence.events(), clock_min);
            *blamed = Some((node, fault));
            report(LinkChange { node, fault, bad: true });
        }
    }
}

#[inline]
fn has_evidence(line: &Line, question: Question) -> bool {
    line.as_ref().is_some_and(|tests| !tests.evidence[question as usize].is_idle())
}

/// The fault that a test has found.
fn fault_of(question: Question, events: &[Event], clock_min: Duration) -> LinkFault {
    match question {
        Question::Lost => LinkFault::Loss,
        Question::Mangled => LinkFault::Mangling,
        Question::Early => LinkFault::Clock,
        Question::Late => {
            let least = events.iter().map(|event| event.shift).min().unwrap_or(0);
            let most = events.iter().map(|event| event.shift).max().unwrap_or(0);
            let steady = (most - least) as f64 <= CLOCK_SPREAD * least as f64 + CLOCK_NOISE as f64;
            if least >= clock_min.as_nanos() as i64 && steady {
                LinkFault::Clock
            } else {
                LinkFault::Delay
            }
        }
    }
}

/// Withdraws the faults that these tests have reported.
fn release(line: &mut Line, report: &mut impl FnMut(LinkChange)) {
    let Some(tests) = line.take() else { return };
    for (node, fault) in tests.blamed.into_iter().flatten() {
        report(LinkChange { node, fault, bad: false });
    }
}
