//! Faults on links and network cards, and what they do to a message.
//!
//! Each fault in progress is an impairment of a set of links ("10 ms more") or of the cards of some
//! hosts ("slow"). All impairments that apply to a message act on it. Delays add up, one loss is
//! enough to lose the message, the narrowest throttle counts, and a clogged message waits for the
//! last clog to end. So the order in which faults began makes no difference, and a fault that ends
//! leaves the others as they were.
//!
//! Hundreds of cards may be slow at once in a large cluster, so each impairment is pinned to
//! (indexed by) the nodes at its smaller end. A message between two nodes without such an entry
//! costs two look-ups; only the other messages read the impairments.

use hms_machine::{Distribution, Duration, Instant, NodeId, Ratio};
use hms_scenario::model::LinkFault;

use super::delay::Expected;
use super::draws::{Draws, FaultPart, Part};
use super::nodes::{LinkSet, NodeSet};
use crate::faults::FaultId;

/// The faults in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Impairments {
    active: Vec<Impairment>,
    /// By node: how many impairments are pinned to it. A message can be affected only by those
    /// pinned to its sender or receiver.
    pins: Vec<u32>,
}

#[derive(Clone, Debug)]
pub(super) struct Impairment {
    pub(super) fault: FaultId,
    /// Names the fault for draws.
    pub(super) key: u64,
    /// When it is to end; `None`: never.
    pub(super) until: Option<Instant>,
    pub(super) effect: Effect,
}

#[derive(Clone, Debug)]
pub(super) enum Effect {
    Link { links: LinkSet, fault: LinkFault },
    SlowCard { nodes: NodeSet, delay: Distribution },
}

impl Effect {
    /// Nodes of which at least one is an end of every message that this can affect.
    fn pinned(&self) -> &NodeSet {
        match self {
            Effect::Link { links, .. } if links.to.len() < links.from.len() => &links.to,
            Effect::Link { links, .. } => &links.from,
            Effect::SlowCard { nodes, .. } => nodes,
        }
    }
}

/// What all faults together do to one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Burden {
    pub(super) delay: Duration,
    pub(super) lost: bool,
    pub(super) duplicated: bool,
    pub(super) corrupt: bool,
    /// Bytes per second.
    pub(super) throttle: Option<u64>,
    pub(super) clog: Option<Clog>,
}

/// How long a message is held; a later end is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Clog {
    Until(Instant),
    Forever,
}

impl Impairments {
    pub(super) fn add(&mut self, impairment: Impairment) {
        for node in impairment.effect.pinned().iter() {
            if node.index() >= self.pins.len() {
                self.pins.resize(node.index() + 1, 0);
            }
            self.pins[node.index()] += 1;
        }
        self.active.push(impairment);
    }

    pub(super) fn lift(&mut self, fault: FaultId) {
        for impairment in self.active.extract_if(.., |impairment| impairment.fault == fault) {
            impairment.effect.pinned().iter().for_each(|node| self.pins[node.index()] -= 1);
        }
    }

    #[inline]
    pub(super) fn burden(&self, from: NodeId, to: NodeId, draws: &Draws<'_>) -> Burden {
        if self.may_affect(from, to) { self.collect(from, to, draws) } else { Burden::default() }
    }

    /// False if no fault affects the link.
    #[inline]
    pub(super) fn may_affect(&self, from: NodeId, to: NodeId) -> bool {
        let pinned = |node: NodeId| self.pins.get(node.index()).is_some_and(|&pins| pins > 0);
        !self.active.is_empty() && from != to && (pinned(from) || pinned(to))
    }

    /// Whether a fault loses, corrupts or holds every message on this link.
    pub(super) fn silences(&self, from: NodeId, to: NodeId) -> bool {
        let stops_all = |Impairment { effect, .. }: &Impairment| match effect {
            Effect::Link { links, fault } if links.contains(from, to) => match fault {
                LinkFault::Loss { share } | LinkFault::Corrupt { share } => *share == Ratio::ONE,
                fault => matches!(fault, LinkFault::Clog),
            },
            Effect::Link { .. } | Effect::SlowCard { .. } => false,
        };
        self.may_affect(from, to) && self.active.iter().any(stops_all)
    }

    /// By how much faults delay a message on this link, as far as can be expected.
    pub(super) fn expected(&self, from: NodeId, to: NodeId) -> Expected {
        let mut expected = Expected::default();
        for Impairment { effect, .. } in &self.active {
            match effect {
                Effect::Link { links, fault: LinkFault::Latency { delay } }
                    if links.contains(from, to) =>
                {
                    expected = expected + Expected::of(delay);
                }
                Effect::Link { .. } => {}
                Effect::SlowCard { nodes, delay } => {
                    let cards =
                        [from, to].into_iter().filter(|node| from != to && nodes.contains(*node));
                    expected = cards.fold(expected, |sum, _| sum + Expected::of(delay));
                }
            }
        }
        expected
    }

    #[cold]
    fn collect(&self, from: NodeId, to: NodeId, draws: &Draws<'_>) -> Burden {
        let mut burden = Burden::default();
        for impairment in &self.active {
            match &impairment.effect {
                Effect::Link { links, fault } if links.contains(from, to) => {
                    burden.take(impairment, fault, draws)
                }
                Effect::Link { .. } => {}
                Effect::SlowCard { nodes, delay } => {
                    for (node, part) in [(from, FaultPart::Outgoing), (to, FaultPart::Incoming)] {
                        if nodes.contains(node) {
                            burden.wait(delay.sample_duration(
                                &mut draws.of(Part::FaultSize(impairment.key, part)),
                            ));
                        }
                    }
                }
            }
        }
        burden
    }
}

impl Burden {
    fn take(&mut self, impairment: &Impairment, fault: &LinkFault, draws: &Draws<'_>) {
        let happens = |share, part| draws.of(Part::FaultChance(impairment.key, part)).chance(share);
        let size = |part| draws.of(Part::FaultSize(impairment.key, part));
        match fault {
            LinkFault::Latency { delay } => {
                self.wait(delay.sample_duration(&mut size(FaultPart::Latency)))
            }
            LinkFault::Loss { share } => self.lost |= happens(*share, FaultPart::Loss),
            LinkFault::Duplicate { share } => {
                self.duplicated |= happens(*share, FaultPart::Duplicate)
            }
            LinkFault::Reorder { share, hold } => {
                if happens(*share, FaultPart::Reorder) {
                    self.wait(hold.sample_duration(&mut size(FaultPart::Reorder)));
                }
            }
            LinkFault::Corrupt { share } => self.corrupt |= happens(*share, FaultPart::Corrupt),
            LinkFault::Clog => {
                let clog = impairment.until.map_or(Clog::Forever, Clog::Until);
                self.clog = self.clog.max(Some(clog));
            }
            LinkFault::Throttle { bandwidth } => {
                self.throttle =
                    Some(self.throttle.map_or(*bandwidth, |narrowest| narrowest.min(*bandwidth)));
            }
        }
    }

    fn wait(&mut self, delay: Duration) {
        self.delay = self.delay.saturating_add(delay);
    }
}
