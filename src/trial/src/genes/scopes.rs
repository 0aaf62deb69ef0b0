//! The sets of calls that a gene can name, and that the files of a system can tell apart.

use std::collections::{BTreeMap, BTreeSet};

use crate::settings::{self, Scope};
use hms_machine::protocol::operation_of;
use hms_scenario::model::{Fixed, Service};
use hms_settings::{Level, Setting, System};
use hms_stack::Value;

use super::space::{Call, Space};

impl Space {
    /// Whether a call only reads, and can get a setting without any write of its callee.
    pub(super) fn is_routable_read(
        &self,
        call: &Call,
        setting: &Setting,
        system: Option<System>,
    ) -> bool {
        let mut writes = self.calls.iter().filter(|other| other.to == call.to && other.is_write);
        writes.all(|write| {
            system.is_none_or(|system| setting.is_per_route_in(system))
                && !self.fixed(call).any(|fixed| *fixed == Fixed::Retries)
                && self.can_tell_apart(system, call, write)
                && (system != Some(System::Nginx) || self.can_location_spare(call, write, setting))
        })
    }

    /// What the scenario keeps out of a search for a call.
    pub(super) fn fixed(&self, call: &Call) -> impl Iterator<Item = &Fixed> {
        let callee = &self.scenario.services[call.to];
        callee.fixed.iter().chain(&callee.operations[call.operation].fixed)
    }

    /// Whether a location of nginx can give a read a setting that then does not act on a write: by its
    /// path, by a split of GET from other methods, or since nginx repeats no POST by itself.
    fn can_location_spare(&self, read: &Call, write: &Call, setting: &Setting) -> bool {
        let callee = &self.scenario.services[read.to];
        let (mut wire, other) = (callee.wire(read.operation), callee.wire(write.operation));
        wire.method.take_if(|method| method != "GET");
        let is_plain = |path: &String| wire.method.is_some() || !path.contains('*');
        (wire.path.as_ref().is_some_and(is_plain) && wire.is_distinct_from(&other))
            || !settings::can_act(
                &self.scenario,
                &self.baseline,
                &self.scope_of(write),
                setting.name,
            )
    }

    /// Whether a system can tell two calls to one service apart.
    fn can_tell_apart(&self, system: Option<System>, one: &Call, other: &Call) -> bool {
        let callee = &self.scenario.services[one.to];
        let knows_names = matches!(system, None | Some(System::Grpc));
        self.operation_of(one) != self.operation_of(other)
            && (knows_names
                || callee.wire(one.operation).is_distinct_from(&callee.wire(other.operation)))
    }

    fn operation_of(&self, call: &Call) -> &str {
        operation_of(&self.scenario.services[call.to].operations[call.operation].name)
    }

    /// Whether the files of a system can name the calls of a scope, and no others.
    pub(super) fn can_select(
        &self,
        system: System,
        scope: &Scope,
        members: &BTreeSet<usize>,
    ) -> bool {
        let Scope::Calls { from, operation, .. } = scope else { return true };
        let Some(own) = members.first().map(|call| &self.calls[*call]) else { return false };
        self.calls.iter().filter(|other| other.to == own.to).all(|other| {
            let needs_caller = from.is_some() && other.from != own.from;
            let needs_route =
                operation.is_some() && self.operation_of(other) != self.operation_of(own);
            let lacks_route = system.is_envoy() && !self.can_tell_apart(Some(system), own, other);
            !((needs_caller && system == System::Envoy) || (needs_route && lacks_route))
        })
    }

    /// The scopes that name the `members` among `all` calls of a scope.
    pub(super) fn parts_of(
        &self,
        scope: &Scope,
        all: &BTreeSet<usize>,
        members: &BTreeSet<usize>,
        reads_only: bool,
    ) -> Vec<Scope> {
        let from = match scope {
            Scope::Calls { from, .. } if members != all => from,
            Scope::Calls { .. } | Scope::Service(_) => return vec![scope.clone()],
        };
        let writes = all.iter().map(|call| &self.calls[*call]).filter(|call| call.is_write);
        let with_writes: BTreeSet<usize> = writes.map(|call| call.to).collect();
        let has_fixed =
            |callee: &Service| callee.operations.iter().any(|own| !own.fixed.is_empty());
        let part = |call: &usize| {
            let Call { to, operation, .. } = self.calls[*call];
            let callee = &self.scenario.services[to];
            let operation = ((reads_only && with_writes.contains(&to)) || has_fixed(callee))
                .then(|| callee.operations[operation].name.clone());
            Scope::Calls { from: from.clone(), to: Some(callee.name.clone()), operation }
        };
        members.iter().map(part).collect::<BTreeSet<Scope>>().into_iter().collect()
    }

    /// The scopes in which a setting can be changed, each with the positions of its calls.
    pub(super) fn scopes(
        &self,
        level: Level,
        calls: &[Call],
        present: &[Option<Value>],
    ) -> Vec<(Scope, BTreeSet<usize>)> {
        let mut by_caller_and_callee: BTreeMap<(&str, usize), BTreeSet<usize>> = BTreeMap::new();
        let mut by_callee: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
        for (position, call) in calls.iter().enumerate() {
            by_caller_and_callee.entry((&call.from, call.to)).or_default().insert(position);
            by_callee.entry(call.to).or_default().insert(position);
        }
        let name = |service: usize| Some(self.scenario.services[service].name.clone());
        let mut scopes = Vec::new();
        if level == Level::Call {
            for ((from, to), members) in by_caller_and_callee {
                if common_value(&members, present).is_some() {
                    scopes.push((
                        Scope::Calls { from: Some(from.to_owned()), to: name(to), operation: None },
                        members,
                    ));
                } else {
                    scopes.extend(
                        members
                            .into_iter()
                            .map(|call| (self.scope_of(&calls[call]), BTreeSet::from([call]))),
                    );
                }
            }
        }
        for (to, members) in by_callee {
            if level == Level::Operation && common_value(&members, present).is_none() {
                let mut by_operation: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
                for call in &members {
                    by_operation.entry(calls[*call].operation).or_default().insert(*call);
                }
                for (operation, members) in by_operation {
                    let operation = &self.scenario.services[to].operations[operation].name;
                    let operation = Some(operation.clone()).filter(|name| !name.is_empty());
                    scopes.push((Scope::Calls { from: None, to: name(to), operation }, members));
                }
            }
            scopes.push((Scope::Calls { from: None, to: name(to), operation: None }, members));
        }
        scopes.push((
            Scope::Calls { from: None, to: None, operation: None },
            (0..calls.len()).collect(),
        ));
        scopes
    }
}

/// The value that all these calls have; `None` if they differ.
fn common_value(members: &BTreeSet<usize>, present: &[Option<Value>]) -> Option<Option<Value>> {
    let first = present[*members.first()?];
    members.iter().all(|call| present[*call] == first).then_some(first)
}
