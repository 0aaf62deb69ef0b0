//! How fast the voters agree, and whether what they agree on is linearizable.
//!
//! The log orders all writes. So the history is linearizable if all nodes have the same state after
//! the same entry, and if every write and read comes after all that any node had applied when it
//! began. One pass over the events decides that.

use hms_machine::sorted::SortedMap;
use hms_machine::{ConsensusEvent, Duration, Instant, NodeId, Record};
use hms_scenario::model::{FaultKind, Scenario};
use hms_sim::cluster::topology::Topology;
use hms_sim::faults::Schedule;
use hms_sim::network::{Network, Onset};
use hms_sim::world::{ConsensusRow, TraceKind, TraceRow};

use crate::timeline::Timeline;

/// A decision should be agreed on within this time.
pub const DECISION_LIMIT: Duration = Duration::from_secs(5);

/// A failed leader should be replaced within this time.
pub const FAILOVER_LIMIT: Duration = Duration::from_secs(3);

/// What the voters did in a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Consensus {
    /// Seconds from each crash or pause of the leader until a leader works again, or the run ends.
    /// A failover is excluded if crashes, pauses or partitions kept every voter from reaching a
    /// majority until then, or for [`FAILOVER_LIMIT`].
    pub failovers: Vec<f64>,
    /// Decisions that leaders proposed, without those that were still open and within
    /// [`DECISION_LIMIT`] at the end.
    pub decisions: usize,
    /// Those that were agreed on within [`DECISION_LIMIT`].
    pub in_time: usize,
    /// Linearizable reads that were answered.
    pub reads: usize,
    /// Times that a second node led in a term.
    pub split_brains: usize,
    /// States that differ after the same entry, and reads and writes that are ordered before
    /// something that was applied earlier.
    pub violations: usize,
}

/// The voters of the latest leader, if there was one.
pub fn last_voters(rows: &[ConsensusRow]) -> Option<Vec<NodeId>> {
    leaders(rows).max_by_key(|(_, term, _)| *term).map(|(_, _, voters)| voters.to_vec())
}

fn leaders(rows: &[ConsensusRow]) -> impl Iterator<Item = (&ConsensusRow, u64, &[NodeId])> {
    rows.iter().filter_map(|row| match &row.event {
        ConsensusEvent::Leads { term, voters } => Some((row, *term, voters.as_slice())),
        _ => None,
    })
}

/// Whether a partition separates two hosts at some time between two instants.
pub(crate) type Separated<'a> = &'a dyn Fn([NodeId; 2], Instant, Instant) -> bool;

/// [`Separated`] by the faults of a run. A partition that comes and goes counts for all of its
/// time.
pub(crate) fn separated(
    scenario: &Scenario,
    schedule: &Schedule,
    [one, other]: [NodeId; 2],
    from: Instant,
    until: Instant,
) -> bool {
    schedule
        .faults
        .iter()
        .filter(|fault| fault.start < until && fault.end.is_none_or(|end| end > from))
        .any(|fault| {
            let FaultKind::Partition(shape) = &fault.kind else { return false };
            let mut network = Network::new(&scenario.network, &Topology::new(scenario));
            network.partition(
                Onset { fault: fault.id, key: fault.key, start: fault.start, until: fault.end },
                shape,
            );
            !network.reachable(fault.start, one, other)
                || !network.reachable(fault.start, other, one)
        })
}

/// Reads the figures off a run.
pub(crate) fn check(
    rows: &[ConsensusRow],
    trace: &[TraceRow],
    timeline: &Timeline,
    separated: Separated<'_>,
) -> Consensus {
    let mut found = Consensus {
        failovers: failovers(rows, trace, timeline, separated),
        ..Consensus::default()
    };
    let mut leaders = SortedMap::new();
    let mut states = SortedMap::new();
    let mut proposals = SortedMap::new();
    let mut reads = SortedMap::new();
    let mut applied = 0;
    for ConsensusRow { at, node, event } in rows {
        match *event {
            ConsensusEvent::Leads { term, .. } => {
                found.split_brains += usize::from(*leaders.entry(term).or_insert(node) != node)
            }
            ConsensusEvent::Proposed { term, index } => {
                proposals.insert((term, index), (*at, applied));
            }
            ConsensusEvent::Applied { term, index, digest } => {
                found.violations +=
                    usize::from(*states.entry(index).or_insert((term, digest)) != (term, digest));
                if let Some((since, before)) = proposals.remove(&(term, index)) {
                    found.decisions += 1;
                    found.in_time += usize::from(*at - since <= DECISION_LIMIT);
                    found.violations += usize::from(index <= before);
                }
                applied = applied.max(index);
            }
            ConsensusEvent::ReadAsked { read } => {
                reads.insert((node, read), applied);
            }
            ConsensusEvent::ReadServed { read, index } => {
                if let Some(before) = reads.remove(&(node, read)) {
                    found.reads += 1;
                    found.violations += usize::from(index < before);
                }
            }
            _ => {}
        }
    }
    found.decisions += proposals
        .values()
        .filter(|(since, _)| timeline.end.saturating_since(*since) > DECISION_LIMIT)
        .count();
    found
}

fn failovers(
    rows: &[ConsensusRow],
    trace: &[TraceRow],
    timeline: &Timeline,
    separated: Separated<'_>,
) -> Vec<f64> {
    let mut leader = None;
    let mut since = None::<Instant>;
    let mut gaps = Vec::new();
    // A paused leader that resumes ends the gap, unless it steps down without having led for as
    // long as it was away.
    let mut resumed = None;
    for row in trace {
        match row.kind {
            TraceKind::Stack { node, record: Record::LeadershipTaken, .. } => {
                (leader, resumed) = (Some(node), None);
                gaps.extend(since.take().map(|since| (since, row.at)));
            }
            TraceKind::Stack { node, record: Record::LeadershipLost, .. }
                if leader == Some(node) =>
            {
                leader = None;
                if let Some((from, _)) = gaps.pop_if(|(from, until)| {
                    resumed == Some(*until) && row.at - *until < *until - *from
                }) {
                    since = Some(from);
                }
            }
            TraceKind::NodeDown(node) if leader == Some(node) => {
                (leader, since) = (None, since.or(Some(row.at)))
            }
            TraceKind::NodePaused(node) if leader == Some(node) => since = Some(row.at),
            TraceKind::NodeResumed(node) if leader == Some(node) => {
                resumed = Some(row.at);
                gaps.extend(since.take().map(|since| (since, row.at)));
            }
            _ => {}
        }
    }
    gaps.extend(since.map(|since| (since, timeline.end)));
    let had_majority = |(from, until): &(Instant, Instant)| {
        // A later fault does not excuse an election that was too slow already.
        let until = &from.saturating_add(FAILOVER_LIMIT).min(*until);
        let voters = leaders(rows)
            .take_while(|(row, ..)| row.at <= *from)
            .last()
            .map_or(&[][..], |(_, _, voters)| voters);
        let was_up = |node: &&NodeId| {
            timeline.works[node.index()].iter().any(|up| up.from <= *from && up.until >= *until)
        };
        let reached = |voter: &NodeId| {
            voters
                .iter()
                .filter(was_up)
                .filter(|other| !separated([*voter, **other], *from, *until))
                .count()
        };
        voters.iter().filter(was_up).any(|voter| 2 * reached(voter) > voters.len())
    };
    gaps.into_iter()
        .filter(had_majority)
        .map(|(from, until)| (until - from).as_secs_f64())
        .collect()
}

#[cfg(test)]
mod tests {
    use ConsensusEvent::{Applied, Proposed, ReadAsked, ReadServed};
    use hms_sim::world::Harm;

    use super::*;
    use crate::fixture::{made, row, secs, stack_row};

    fn found(events: Vec<(u64, u32, ConsensusEvent)>, trace: Vec<TraceRow>) -> Consensus {
        let rows = events.into_iter().map(|(at, node, event)| ConsensusRow {
            at: secs(at),
            node: NodeId(node),
            event,
        });
        let made = made("", trace, &Harm::default());
        check(&rows.collect::<Vec<_>>(), &made.trace, &made.timeline, &|_, _, _| false)
    }

    fn leads(term: u64) -> ConsensusEvent {
        ConsensusEvent::Leads { term, voters: (0..3).map(NodeId).collect() }
    }

    #[test]
    fn two_leaders_of_a_term_different_states_and_stale_reads_are_found() {
        let second =
            |term| found(vec![(1, 0, leads(2)), (2, 1, leads(term))], Vec::new()).split_brains;
        assert_eq!([second(2), second(3)], [1, 0]);
        let applied = |digest| Applied { term: 2, index: 5, digest };
        let after = |event| {
            found(
                vec![(1, 0, applied(7)), (2, 1, ReadAsked { read: 1 }), (3, 1, event)],
                Vec::new(),
            )
            .violations
        };
        assert_eq!(
            [
                applied(7),
                applied(8),
                ReadServed { read: 1, index: 5 },
                ReadServed { read: 1, index: 4 }
            ]
            .map(after),
            [0, 1, 0, 1]
        );
    }

    #[test]
    fn decisions_that_are_late_or_lost_count_against_the_share() {
        let mut events: Vec<_> = (1..=3).map(|index| (1, 0, Proposed { term: 2, index })).collect();
        events.extend(
            [(2, 2, 1), (7, 2, 2), (8, 3, 3)]
                .map(|(at, term, index)| (at, 0, Applied { term, index, digest: 0 })),
        );
        let found = found(events, Vec::new());
        assert_eq!((found.decisions, found.in_time), (3, 1));
    }

    #[test]
    fn a_failover_counts_while_a_majority_is_up() {
        let with = |other| {
            let down = |at, node| row(at, TraceKind::NodeDown(NodeId(node)));
            let trace = vec![
                stack_row(1, 0, Record::LeadershipTaken),
                down(10, 0),
                down(11, other),
                stack_row(14, 1, Record::LeadershipTaken),
            ];
            found(vec![(1, 0, leads(2))], trace).failovers
        };
        assert_eq!([with(3), with(2)], [vec![4.0], vec![]]);
    }
}
