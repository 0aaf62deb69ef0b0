//! Suppression of alerts by another alert that explains them. Suppressed alerts are kept: once the
//! reason is gone, those that still fire are reported.

use hms_machine::Severity;
use hms_machine::sorted::SortedMap;

use super::{Alert, Fingerprint, Label, Labels, Matcher};
use crate::health::checks::SubjectKind;

/// While a source fires, targets with the same label are held back.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Inhibition {
    /// The alerts that explain others.
    pub source: Matcher,
    /// The alerts that they explain.
    pub target: Matcher,
    /// Both agree in this label, and have it.
    pub same: Label,
}

impl Inhibition {
    /// A failed node explains alerts about its agents, a failed zone those about its nodes and
    /// their agents.
    pub fn standard() -> Vec<Inhibition> {
        let failed = |kind| Matcher { severity_min: Some(Severity::Critical), kind: Some(kind) };
        let any = |kind| Matcher { kind: Some(kind), ..Matcher::default() };
        let (zone, node) = (failed(SubjectKind::Zone), failed(SubjectKind::Node));
        vec![
            Inhibition { source: zone, target: any(SubjectKind::Node), same: Label::Zone },
            Inhibition { source: zone, target: any(SubjectKind::Agent), same: Label::Zone },
            Inhibition { source: zone, target: any(SubjectKind::Peer), same: Label::Zone },
            Inhibition { source: node, target: any(SubjectKind::Agent), same: Label::Node },
            Inhibition { source: node, target: any(SubjectKind::Peer), same: Label::Node },
        ]
    }
}

/// The sources that fire now, so that asking for a target is a look-up.
pub(super) struct Inhibitors<'a> {
    rules: Vec<(&'a Inhibition, SortedMap<Labels, Vec<Fingerprint>>)>,
}

impl<'a> Inhibitors<'a> {
    pub(super) fn new<'b>(
        rules: &'a [Inhibition],
        firing: impl Iterator<Item = &'b Alert> + Clone,
    ) -> Self {
        let places = |rule: &Inhibition| {
            let mut places: SortedMap<Labels, Vec<Fingerprint>> = SortedMap::new();
            for alert in firing.clone().filter(|alert| rule.source.matches(alert)) {
                places.entry(alert.labels.only(&[rule.same])).or_default().push(alert.fingerprint);
            }
            places
        };
        Inhibitors { rules: rules.iter().map(|rule| (rule, places(rule))).collect() }
    }

    pub(super) fn cover(&self, alert: &Alert) -> bool {
        self.rules.iter().filter(|(_, places)| !places.is_empty()).any(|(rule, places)| {
            let place = alert.labels.only(&[rule.same]);
            let mut sources = places.get(&place).into_iter().flatten();
            // An alert does not explain itself.
            place != Labels::default()
                && rule.target.matches(alert)
                && sources.any(|source| *source != alert.fingerprint)
        })
    }
}
