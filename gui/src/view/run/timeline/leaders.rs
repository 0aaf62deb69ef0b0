//! The lane of the nodes that lead: its spans have their names.

use hms_inspect::session::Chronicle;
use hms_machine::NodeId;

use super::Track;
use crate::view::lanes::{Lane, Look, Subject};
use crate::view::run::node_name;

/// Who leads. Without consensus, it may be several at once.
#[derive(Default)]
pub(super) struct Leaders {
    track: Track,
    present: Vec<NodeId>,
    /// Names by the rows with which spans begin.
    names: Vec<(u32, String)>,
}

impl Leaders {
    /// A node begins to lead, or does not lead any more.
    pub(super) fn set_leading(
        &mut self,
        chronicle: &Chronicle,
        node: NodeId,
        leads: bool,
        at: f64,
        row: u32,
    ) {
        if self.present.contains(&node) == leads {
            return;
        }
        self.present.retain(|known| *known != node);
        if leads {
            self.present.push(node);
            self.track.mark(Look::Lead, at, row);
        }
        // Each set of leaders has a span of its own.
        self.track.set(None, at, row);
        if !self.present.is_empty() {
            let names: Vec<String> =
                self.present.iter().map(|node| node_name(chronicle, *node)).collect();
            self.names.push((row, names.join(", ")));
            self.track.set(Some(Look::Lead), at, row);
        }
    }

    pub(super) fn lane(self, length: f64) -> Lane {
        self.track.lane("leader".to_owned(), Subject::Whole, length).with_names(self.names)
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Instant, Level, Record, Whole};
    use hms_trial::{TraceKind, TraceRow};

    use super::super::lanes;
    use super::*;
    use crate::view::fixture::chronicle;
    use crate::view::lanes::Seen;

    #[test]
    fn what_a_leader_has_reported_ends_with_its_leadership() {
        let mut chronicle = chronicle("", 1);
        let row = |seconds: u64, record| TraceRow {
            at: Instant::from_nanos(seconds * 1_000_000_000),
            seq: seconds,
            kind: TraceKind::Stack { node: NodeId(0), record, justified: true },
        };
        let failed = Record::Whole { of: Whole::Cluster, level: Level::Failed };
        chronicle.trace =
            vec![row(0, Record::LeadershipTaken), row(1, failed), row(2, Record::LeadershipLost)];
        let lanes = lanes(&chronicle);
        let lane = lanes.iter().find(|lane| lane.name == "cluster").unwrap();
        let Seen::Close(spans, _) = lane.seen(0.0, 4.0, 400) else { panic!("far") };
        assert_eq!(
            spans.iter().map(|span| (span.from, span.until)).collect::<Vec<_>>(),
            [(1.0, 2.0)]
        );
    }

    #[test]
    fn the_lane_says_who_leads_until_the_node_is_down() {
        let mut chronicle = chronicle("", 1);
        let row = |seconds: u64, kind| TraceRow {
            at: Instant::from_nanos(seconds * 1_000_000_000),
            seq: seconds,
            kind,
        };
        let leads = |node| TraceKind::Stack {
            node: NodeId(node),
            record: Record::LeadershipTaken,
            justified: true,
        };
        chronicle.trace =
            vec![row(1, leads(0)), row(2, leads(1)), row(3, TraceKind::NodeDown(NodeId(0)))];
        let lanes = lanes(&chronicle);
        let lane = lanes.iter().find(|lane| lane.name == "leader").unwrap();
        let Seen::Close(spans, _) = lane.seen(0.0, 4.0, 400) else { panic!("far") };
        let found: Vec<(f64, f64, &str)> =
            spans.iter().map(|span| (span.from, span.until, lane.name_of(span).unwrap())).collect();
        assert_eq!(found, [(1.0, 2.0, "n0"), (2.0, 3.0, "n0, n1"), (3.0, 4.0, "n1")]);
    }
}
