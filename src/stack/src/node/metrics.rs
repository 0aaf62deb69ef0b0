//! Connects the metrics: they see every input and effect of the node, feed the checks of services,
//! and go to the leader.

use std::sync::Arc;

use hms_machine::{Duration, Effect, Input, Instant, NodeId, StackFault};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::health::checks::{Reading, ReadingKind, Subject};
use crate::metrics::{Collection, Conditions, History, Metrics, Report, Reports};

/// CPU time to read a report.
const REPORT: Duration = Duration::from_micros(5);

/// The node's own metrics, and what others have reported to it.
#[derive(Clone, Debug)]
pub(super) struct Measured {
    own: Metrics,
    pub(super) reports: Reports,
}

impl Node {
    /// The metrics of this node; `None` while they are off or lost.
    pub fn metrics(&self) -> Option<&Metrics> {
        Some(&self.measured.as_ref()?.own)
    }

    /// Load, latencies and failure rates of the cluster over the last `window`, of at most
    /// `metrics.window`. Nodes report to the leader every `metrics.every`. `None` if no report has
    /// arrived in that time: this node does not lead, or metrics are off or lost.
    pub fn conditions(&self, window: Duration, now: Instant) -> Option<Conditions> {
        self.measured.as_ref()?.reports.conditions(&self.directory, window, now)
    }

    /// The history of readings of this node and its agents, if it is kept.
    pub fn history(&self) -> Option<&History<(Subject, ReadingKind)>> {
        self.health_checks.history()
    }

    /// Counts an input before it is handled. Returns how many effects were there before it, if
    /// metrics are on.
    #[inline]
    pub(super) fn count_input(
        &mut self,
        input: &Input<StackMessage>,
        cx: &Cx<'_>,
    ) -> Option<usize> {
        if !self.configuration.metrics.enabled || self.suffers(StackFault::MetricsLost) {
            self.measured = None;
            return None;
        }
        let new = || {
            Box::new(Measured {
                own: Metrics::new(&self.configuration.metrics, cx.now),
                reports: Reports::default(),
            })
        };
        self.measured.get_or_insert_with(new).own.input(input, &self.directory);
        Some(cx.effects().len())
    }

    /// Counts the effects of an input, which begin at `first`.
    pub(super) fn count_effects(&mut self, first: usize, cx: &Cx<'_>) {
        if let Some(measured) = &mut self.measured {
            for effect in &cx.effects()[first..] {
                // Most effects are messages, which are not counted.
                if !matches!(effect, Effect::Send { .. }) {
                    measured.own.effect(effect, &self.directory);
                }
            }
        }
    }

    pub(super) fn metrics_deadline(&self) -> Option<Instant> {
        self.metrics()?.deadline(&self.configuration.metrics)
    }

    /// Collects the metrics, if that is due.
    pub(super) fn collect_metrics(&mut self, cx: &mut Cx<'_>) {
        let is_due = self.metrics_deadline().is_some_and(|due| due <= cx.now);
        if !is_due {
            return;
        }
        let Some(measured) = &mut self.measured else { return };
        let Collection { report, attempts, cpu } = measured.own.collect(cx.now);
        cx.spend_on_metrics(cpu);
        for (service, (ok, errors)) in attempts {
            self.health_checks.check_service(service, Reading::Outcomes { ok, errors }, cx);
        }
        let leader = match self.term() {
            Some((_, elected)) => elected,
            None => self.peers.alive().next(),
        };
        self.deliver(leader, StackMessage::Metrics(Arc::new(report)), cx);
    }

    pub(super) fn handle_metrics_report(
        &mut self,
        from: NodeId,
        report: Arc<Report>,
        cx: &mut Cx<'_>,
    ) {
        if let Some(measured) = &mut self.measured {
            cx.spend_on_metrics(REPORT);
            measured.reports.add(from, report, self.configuration.metrics.window, cx.now);
        }
    }
}
