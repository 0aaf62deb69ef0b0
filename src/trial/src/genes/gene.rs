//! One setting in one scope, such as the timeout of `checkout → orders-db`.

use std::collections::BTreeSet;

use crate::settings::Scope;
use hms_settings::parameters::number;
use hms_settings::{Setting, Values};
use hms_stack::Value;

/// One setting in one scope.
#[derive(Clone, Debug)]
pub struct Gene {
    /// The calls or the service that it applies to, or the first of a group of services; `None`: the
    /// whole stack.
    pub scope: Option<Scope>,
    /// The setting.
    pub setting: &'static Setting,
    /// Its value in the baseline, or the highest of them; `None` if the baseline does not set it.
    pub baseline: Option<Value>,
    /// The lowest of them, if its places differ in the baseline.
    pub lowest_baseline: Option<Value>,
    /// The other values that it may take, in ascending order; never empty.
    pub values: Vec<Value>,
    /// Positions of the services that it concerns: those that are called, or the one of the scope.
    pub services: BTreeSet<usize>,
    /// Whether it leaves out the writes in its scope.
    pub reads_only: bool,
    /// How often it is tried, relative to the other genes of its setting's weight.
    pub weight: f64,
    /// The switches and choices that must change for it to act.
    pub needs: Vec<(&'static str, Value)>,
    /// The [place](super::policies::Policy::place) of the policy whose calls it has, if any.
    pub policy: Option<&'static str>,
    /// A further value that it brings along, whatever its own.
    pub(super) along: Option<(&'static str, Value)>,
    /// The scopes of its overrides: [`Gene::scope`], or the parts of it that the gene changes.
    pub(super) parts: Vec<Scope>,
    /// Positions of its calls among all calls of the scenario; empty for a setting of a service.
    pub(super) calls: BTreeSet<usize>,
}

impl Gene {
    /// The name of the remedy to which its setting belongs.
    pub fn remedy(&self) -> &'static str {
        hms_settings::remedy_of(self.setting.name).0
    }

    /// The services to which it narrows a scope of all calls.
    pub fn only_callees(&self) -> BTreeSet<&str> {
        let is_narrowed = self.scope == Some(Scope::ALL_CALLS);
        let keys = self.parts.iter().filter(|_| is_narrowed).flat_map(Scope::keys);
        keys.filter(|(key, _)| *key == "to").map(|(_, callee)| callee).collect()
    }

    /// The position of the next value between the one at a position and the baseline's. A time limit
    /// that is not set counts as endless.
    pub fn step_to_baseline(&self, position: usize) -> Option<usize> {
        let own = number(self.values[position])?;
        let baseline = match (self.baseline, self.setting.values) {
            (None, Values::Timeouts) => f64::INFINITY,
            (baseline, _) => number(baseline?)?,
        };
        let next = if own < baseline { position + 1 } else { position.checked_sub(1)? };
        let is_on_same_side = (number(*self.values.get(next)?)? < baseline) == (own < baseline);
        is_on_same_side.then_some(next)
    }

    /// The position of the value that is nearest to a number.
    pub fn nearest(&self, wanted: f64) -> usize {
        let distance = |at: &usize| {
            number(self.values[*at]).map_or(f64::MAX, |offered| (offered - wanted).abs())
        };
        let positions = 0..self.values.len();
        positions.min_by(|first, second| distance(first).total_cmp(&distance(second))).unwrap_or(0)
    }

    /// The position of a value, or else of the nearest one.
    pub fn nearest_to(&self, wanted: Value) -> usize {
        let equal = self.values.iter().position(|value| *value == wanted);
        equal.or(number(wanted).map(|wanted| self.nearest(wanted))).unwrap_or(0)
    }

    /// Whether it changes the same setting on all calls or services of another gene, and on more.
    pub fn covers(&self, other: &Gene) -> bool {
        self.setting.name == other.setting.name
            && self.extent().len() > other.extent().len()
            && self.extent().is_superset(other.extent())
    }

    /// The positions of its calls, or of its services if it is no setting of calls.
    pub fn extent(&self) -> &BTreeSet<usize> {
        if self.calls.is_empty() { &self.services } else { &self.calls }
    }

    /// The scopes in which it sets its values; `None` is the whole stack.
    pub(super) fn scopes(&self) -> impl Iterator<Item = Option<&Scope>> {
        self.parts.iter().map(Some).chain(self.scope.is_none().then_some(None))
    }

    /// The other values that it sets together with this one of its own.
    pub fn brings(&self, value: Value) -> impl Iterator<Item = (&'static str, Value)> {
        let is_new = self.baseline.is_none();
        let switches = if is_new { self.setting.starts_without } else { &[] };
        let off = switches.iter().map(|name| (*name, Value::Switch(false)));
        let implied =
            self.setting.assignments(value).filter(|(name, _)| *name != self.setting.name);
        implied.chain(off).chain(self.along)
    }
}
