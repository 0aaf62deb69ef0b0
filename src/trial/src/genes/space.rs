//! The search space: which setting may take which values on which calls or services.
//!
//! A genome is sparse: [`Changes`] holds only the [`Gene`]s that differ from the baseline, so that
//! a candidate is a list that a person can apply.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::settings::{self, Scope};
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::{CallPolicy, Fixed, Operation, Scenario};
use hms_settings::parameters::value_of;
use hms_settings::{Key, Level, Setting, System, Values};
use hms_stack::{Configuration, Value};

use super::attempts::KnownAttempts;
use super::dial::Dial;
use super::difference::Difference;
pub use super::gene::Gene;
use super::policies::{self, Policy};
use super::unseen_load::{UnseenLoad, is_raised};
use super::workloads::Workload;
use super::{attempts, groups, traced};

/// The most services that the place of a change names. Its stack file has them all.
pub const CALLEES_NAMED: usize = 4;
/// The [`Space::size`] of each change, and of one that touches all services. A remedy counts as 1.
const SIZE_OF_CHANGE: f64 = 0.1;
const SIZE_OF_REACH: f64 = 0.2;

/// The changes of a candidate: for each changed gene, the position of its value in
/// [`Gene::values`].
pub type Changes = hms_evolve::genome::ChangeList;

/// All genes of a search.
#[derive(Clone, Debug)]
pub struct Space {
    /// The genes, setting by setting.
    pub genes: Vec<Gene>,
    /// The scenario as its file states it.
    pub scenario: Arc<Scenario>,
    /// The scenarios of a campaign, in all of which a candidate must be valid.
    pub others: Vec<Arc<Scenario>>,
    /// The sets of services whose calls have genes together.
    pub policies: Vec<Policy>,
    pub(super) baseline: Configuration,
    pub(super) calls: Vec<Call>,
    attempts: KnownAttempts,
    /// Whether a candidate may execute more writes twice than the baseline.
    pub allows_duplicates: bool,
    /// A stack that the genes need not offer, with the candidate that stands for it.
    admitted: Option<(Changes, Configuration)>,
}

/// A call of the scenario: of a load or a service, to one operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Call {
    pub(super) from: String,
    pub(super) to: usize,
    pub(super) operation: usize,
    /// Whether it is not idempotent, or leads to a call that is not.
    pub(super) is_write: bool,
}

impl Space {
    /// The space with a gene for each of these settings in each place where it can be set: the
    /// whole stack, a service, or some calls. The `scenario` is as its file states it.
    pub fn new(
        scenario: &Arc<Scenario>,
        baseline: &Configuration,
        settings: &[&'static Setting],
        allows_duplicates: bool,
    ) -> Space {
        let calls = calls_of(scenario);
        let mut space = Space {
            genes: Vec::new(),
            others: Vec::new(),
            policies: policies::of(scenario),
            scenario: scenario.clone(),
            baseline: baseline.clone(),
            calls: calls.clone(),
            attempts: KnownAttempts::default(),
            allows_duplicates,
            admitted: None,
        };

        for setting in settings {
            match setting.level {
                Level::Stack => space.add_stack_gene(setting),
                Level::Service => {
                    space.add_service_genes(setting);
                    space.add_group_genes(setting);
                }
                Level::Callee | Level::Operation | Level::Call => {
                    space.add_call_genes(setting, &calls)
                }
            }
        }
        space
    }

    fn add_stack_gene(&mut self, setting: &'static Setting) {
        let gene = self.stack_gene(setting);
        if !gene.values.is_empty() {
            self.genes.push(gene);
        }
    }

    /// A parameter for the whole stack, which may have no other value.
    pub fn stack_gene(&self, setting: &'static Setting) -> Gene {
        // An override of all calls hides the parameter, and a new value replaces both.
        let mut overrides = self.baseline.overrides.settings();
        let of_all_calls =
            overrides.find(|(scope, name, _)| **scope == Scope::ALL_CALLS && *name == setting.name);
        let baseline =
            of_all_calls.map(|(.., value)| value).or(value_of(&self.baseline, setting.name));
        Gene {
            scope: None,
            setting,
            baseline,
            values: self.values(setting, baseline),
            services: (0..self.scenario.services.len()).collect(),
            reads_only: false,
            weight: 1.0,
            lowest_baseline: None,
            needs: Vec::new(),
            along: None,
            policy: None,
            parts: Vec::new(),
            calls: BTreeSet::new(),
        }
    }

    /// Adds a gene for each service at which another value of a setting can matter.
    fn add_service_genes(&mut self, setting: &'static Setting) {
        for (position, service) in self.scenario.services.iter().enumerate() {
            let is_fixed = setting.is(Key::Replicas) && service.fixed.contains(&Fixed::Replicas);
            // Somebody else runs an external service.
            if service.external || is_fixed {
                continue;
            }

            let scope = Scope::Service(service.name.clone());
            let baseline = settings::in_force(&self.scenario, &self.baseline, &scope, setting);
            let mut values = self.values(setting, baseline);
            let workload =
                Workload::new(&self.scenario, &self.baseline, ServiceId::from_index(position));
            values.retain(|value| workload.can_matter(setting.name, baseline, *value));
            values.retain(|value| {
                let changed = settings::with_setting(&self.baseline, &scope, setting.name, *value);
                !settings::adds_blockage(&self.scenario, &self.baseline, &changed)
            });

            if !values.is_empty() {
                let services = BTreeSet::from([position]);
                let calls = BTreeSet::new();
                self.genes.push(Gene {
                    weight: 1.0,
                    lowest_baseline: None,
                    needs: Vec::new(),
                    along: None,
                    policy: None,
                    parts: vec![scope.clone()],
                    scope: Some(scope),
                    setting,
                    baseline,
                    values,
                    services,
                    reads_only: false,
                    calls,
                });
            }
        }
    }

    /// Adds the genes of a setting of calls. A scope may get further genes for its reads, its faster
    /// callees or its policies. They are ordered from the narrowest scope to the widest.
    fn add_call_genes(&mut self, setting: &'static Setting, calls: &[Call]) {
        let present: Vec<Option<Value>> =
            calls.iter().map(|call| self.value_on(&self.baseline, call, setting)).collect();
        let system = hms_settings::system_of(&self.baseline, setting);

        let can_act = |call: &Call| {
            let scope = self.scope_of(call);
            let wire = self.scenario.services[call.to].wire(call.operation);
            let is_fixed = |fixed: &Fixed| match fixed {
                Fixed::All => true,
                Fixed::Balancing => setting.is(Key::BalancingChoice),
                Fixed::Retries => setting.is_retry_condition(),
                Fixed::Replicas => false,
            };
            if self.fixed(call).any(is_fixed) {
                return false;
            }

            // Only timeouts act there, and the limit of connections to an only replica.
            let needs_peers = !setting.is(Key::Timeout)
                && !setting.is(Key::ConnectTimeout)
                && (!setting.name.starts_with("connections.")
                    || self.scenario.services[call.to].replicas > 1);
            if system == Some(System::Nginx) && needs_peers && self.has_one_peer(call) {
                return false;
            }

            // Users do not run the application's library.
            if system == Some(System::Resilience4j)
                && self.scenario.loads.iter().any(|load| load.name == call.from)
            {
                return false;
            }

            // Another of the baseline's systems might apply it, but the export is for this one.
            settings::can_act(&self.scenario, &self.baseline, &scope, setting.name)
                && system.is_none_or(|system| wire.obstacle(system.name(), setting.name).is_none())
        };
        let acting: BTreeSet<usize> =
            (0..calls.len()).filter(|call| can_act(&calls[*call])).collect();
        let is_read = |call: &usize| self.is_routable_read(&calls[*call], setting, system);
        let reads: BTreeSet<usize> = acting.iter().copied().filter(is_read).collect();

        // Several scopes can hold the same calls. Only the first, the narrowest, gets a gene.
        let mut covered: BTreeSet<BTreeSet<usize>> = BTreeSet::new();
        for (scope, all) in self.scopes(setting.level, calls, &present) {
            if system.is_some_and(|system| !self.can_select(system, &scope, &all)) {
                continue;
            }

            // A retry may execute a write twice, so the reads of a scope get a gene of their own.
            let members = &all & &acting;
            let has_writes = members.iter().any(|call| calls[*call].is_write);
            let of_reads = (has_writes && setting.decides_retries()).then(|| (&all & &reads, true));
            let mut groups: Vec<_> = [(members, false)].into_iter().chain(of_reads).collect();
            let of_policies =
                if scope == Scope::ALL_CALLS { self.by_policy(&groups) } else { Vec::new() };
            if scope == Scope::ALL_CALLS && setting.is(Key::Timeout) {
                for (members, reads_only) in groups.clone() {
                    groups.extend(
                        self.faster_callees(setting, &members).map(|group| (group, reads_only)),
                    );
                }
            }
            groups.splice(..0, of_policies.iter().rev().map(|(_, group)| group.clone()));
            if scope == Scope::ALL_CALLS && self.scenario.episodes.is_some() {
                groups = self.split_unlike_callees(groups, &present);
            }

            for (members, reads_only) in groups {
                // A gene's calls must agree in the baseline. Only in a scenario with episodes may
                // the gene for all calls span several values.
                let today = members.iter().map(|call| present[*call]);
                let Some([lowest, baseline]) = groups::span(today) else { continue };
                if lowest != baseline
                    && (scope != Scope::ALL_CALLS || self.scenario.episodes.is_none())
                {
                    continue;
                }

                let policy = of_policies.iter().find(|(_, (calls, _))| *calls == members);
                let mut gene = Gene {
                    weight: 1.0,
                    lowest_baseline: lowest.filter(|_| lowest != baseline),
                    needs: Vec::new(),
                    along: None,
                    policy: policy.map(|(place, _)| *place),
                    parts: self.parts_of(&scope, &all, &members, reads_only),
                    scope: Some(scope.clone()),
                    setting,
                    baseline,
                    values: Vec::new(),
                    services: members.iter().map(|call| calls[*call].to).collect(),
                    reads_only,
                    calls: members,
                };
                if system == Some(System::Haproxy) && setting.is(Key::ConnectionsPerReplica) {
                    gene.along = self.missing_queue_timeout(&gene.calls);
                }

                gene.values = self.values_on_calls(&gene, &scope);
                // Imported files repeat a value for each service, which then wins over one for all.
                if gene.values.is_empty()
                    && gene.parts == [Scope::ALL_CALLS]
                    && self.scenario.is_family()
                {
                    gene.parts = self.parts_of(&scope, &BTreeSet::new(), &gene.calls, false);
                    gene.values = self.values_on_calls(&gene, &scope);
                }

                if !gene.values.is_empty() && covered.insert(gene.calls.clone()) {
                    self.genes.push(gene);
                }
            }
        }
    }

    /// Of each set of calls, those of each policy. Each set keeps its mark.
    fn by_policy(
        &self,
        sets: &[(BTreeSet<usize>, bool)],
    ) -> Vec<(&'static str, (BTreeSet<usize>, bool))> {
        let mut found = Vec::new();
        for Policy { place, callees } in &self.policies {
            for (calls, mark) in sets {
                let own =
                    calls.iter().copied().filter(|call| callees.contains(&self.callee(*call)));
                found.push((*place, (own.collect(), *mark)));
            }
        }
        found
    }

    /// The users' patience as a queue timeout, if these calls have none. HAProxy would take its connect
    /// timeout instead, and fail the requests that a stall holds up for longer.
    fn missing_queue_timeout(&self, calls: &BTreeSet<usize>) -> Option<(&'static str, Value)> {
        let name = Key::ConnectionsQueueTimeout.name();
        let tunable = hms_settings::tunable(name)?;
        let is_unset = |call: &usize| {
            let scope = self.scope_of(&self.calls[*call]);
            settings::effective(&self.scenario, &self.baseline, &scope, name)
                == Some(tunable.default)
        };
        let patience = Value::Duration(self.scenario.loads.iter().map(|load| load.deadline).max()?);
        (calls.iter().all(is_unset) && tunable.admits(patience)).then_some((name, patience))
    }

    /// For each timeout, those of some calls whose callees have always responded within it. One
    /// timeout for all calls has to suit the slowest service.
    fn faster_callees(
        &self,
        setting: &Setting,
        calls: &BTreeSet<usize>,
    ) -> impl Iterator<Item = BTreeSet<usize>> {
        let within = |limit: Duration| {
            let is_slow = |call: &&Call| {
                let operation = &self.scenario.services[call.to].operations[call.operation];
                traced::slower_than(operation, limit.as_secs_f64() / traced::HEADROOM) > 0
            };
            let slow = BTreeSet::from_iter(
                calls.iter().map(|at| &self.calls[*at]).filter(is_slow).map(|call| call.to),
            );
            BTreeSet::from_iter(
                calls.iter().copied().filter(|at| !slow.contains(&self.calls[*at].to)),
            )
        };
        let limits = self
            .values(setting, None)
            .into_iter()
            .filter_map(|value| traced::time_limit(setting, value));
        BTreeSet::from_iter(limits.map(within).filter(|group| group != calls)).into_iter()
    }

    /// Whether a gene concerns every call of the scenario.
    pub(crate) fn has_all_calls(&self, gene: &Gene) -> bool {
        gene.calls.len() == self.calls.len()
    }

    /// The position of the service that a call goes to.
    pub(super) fn callee(&self, call: usize) -> usize {
        self.calls[call].to
    }

    /// The operations that the calls of a gene go to, each once.
    pub fn operations_of(&self, gene: &Gene) -> impl Iterator<Item = &Operation> {
        let targets = gene.calls.iter().map(|at| (self.calls[*at].to, self.calls[*at].operation));
        BTreeSet::from_iter(targets)
            .into_iter()
            .map(|(to, operation)| &self.scenario.services[to].operations[operation])
    }

    /// Whether these timeouts and limits leave room for the calm traced requests, and depend on no
    /// requests that a run lacks.
    fn leaves_room_for_traces(&self, changes: &[(&Gene, Value)]) -> bool {
        let mut cut = 0;
        for (gene, value) in changes {
            let services = gene.services.iter().map(|at| &self.scenario.services[*at]);
            let is_unseen = |service| {
                UnseenLoad::of(&self.scenario, service, gene.setting, gene.baseline, *value)
                    .is_some()
            };
            if services.clone().any(is_unseen) {
                return false;
            }
            if is_raised(gene.baseline, *value) {
                continue;
            }

            let mut limits = services
                .filter_map(|service| traced::limit_and_peak(gene.setting, *value, service));
            if limits.any(|(limit, peak)| limit < traced::HEADROOM * peak) {
                return false;
            }
            if let Some(limit) = traced::time_limit(gene.setting, *value) {
                let seconds = limit.as_secs_f64() / traced::HEADROOM;
                cut += self
                    .operations_of(gene)
                    .map(|operation| traced::slower_than(operation, seconds))
                    .sum::<u64>();
            }
        }
        cut <= traced::cuts_allowed(&self.scenario)
    }

    /// The values that act on all calls of a gene, and are safe for its writes and its traces.
    fn values_on_calls(&self, gene: &Gene, scope: &Scope) -> Vec<Value> {
        let with = |value| Difference::of(vec![(gene, value)]).apply(&self.baseline);
        let mut values = self.values(gene.setting, gene.baseline);
        if let Some(service) = gene.services.first() {
            values =
                traced::with_finer_limits(gene.setting, values, &self.scenario.services[*service]);
            values.retain(|value| Some(*value) != gene.baseline);
        }
        values.retain(|value| self.leaves_room_for_traces(&[(gene, *value)]));
        let calls = || gene.calls.iter().map(|call| &self.calls[*call]);
        // A narrower override of the user's wins over a change in this scope, which would then
        // not do what it says.
        let acts = |value: &Value| {
            let changed = with(*value);
            calls().all(|call| self.value_on(&changed, call, gene.setting) == Some(*value))
        };
        let last = values.last().filter(|_| gene.lowest_baseline.is_some());
        if !values.first().into_iter().chain(last).all(acts) {
            return Vec::new();
        }
        if gene.setting.decides_retries() && calls().any(|call| call.is_write) {
            values.retain(|value| self.is_safe(&with(*value), scope));
        }
        values
    }

    /// Whether nginx sees the replicas of a callee as one server. An import then gives the call one
    /// attempt, and fixes its balancing.
    fn has_one_peer(&self, call: &Call) -> bool {
        let callee = &self.scenario.services[call.to];
        let scope = self.scope_of(call);
        let attempts = Key::RetryAttempts.name();
        callee.fixed.contains(&Fixed::Balancing)
            && settings::effective(&self.scenario, &self.baseline, &scope, attempts)
                == Some(Value::Integer(1))
    }

    pub(super) fn scope_of(&self, call: &Call) -> Scope {
        attempts::scope_between(&self.scenario, &call.from, (call.to, call.operation))
    }

    fn value_on(&self, stack: &Configuration, call: &Call, setting: &Setting) -> Option<Value> {
        settings::in_force(&self.scenario, stack, &self.scope_of(call), setting)
    }

    /// The legal values of a setting, without that of the baseline.
    fn values(&self, setting: &Setting, baseline: Option<Value>) -> Vec<Value> {
        let mut values = setting.candidates(baseline);
        if let Values::Timeouts = setting.values {
            // No client waits for an attempt that takes longer than this.
            let deadlines = self.scenario.loads.iter().map(|load| load.deadline);
            let patience = deadlines.max().unwrap_or(Duration::ZERO);
            values.retain(|value| matches!(value, Value::Duration(time) if *time <= patience));
        }
        values
    }

    /// The gene by which `gene` gets another setting on the same calls: that of the narrowest scope
    /// that includes them.
    pub fn beside(&self, gene: usize, name: &str) -> Option<usize> {
        let own = &self.genes[gene];
        let includes = |other: &Gene| {
            other.calls.is_superset(&own.calls) && other.services.is_superset(&own.services)
        };
        let candidates =
            (0..self.genes.len()).filter(|other| self.genes[*other].setting.name == name);
        candidates
            .filter(|other| includes(&self.genes[*other]))
            .min_by_key(|other| self.genes[*other].extent().len())
    }

    /// Whether a candidate gives a setting this value on the calls of a gene.
    pub fn holds(&self, changes: &Changes, gene: usize, name: &str, value: Value) -> bool {
        let stack = self.apply(changes);
        let present = match self.genes[gene].parts.first() {
            Some(scope) => settings::effective(&self.scenario, &stack, scope, name),
            None => value_of(&stack, name),
        };
        present == Some(value)
    }

    /// Whether two candidates give every call and service the same settings, as when a change of
    /// one call repeats that of all calls. Their trials are then the same.
    pub fn are_equivalent(&self, one: &Changes, other: &Changes) -> bool {
        let stacks = [self.apply(one), self.apply(other)];
        let differs = |gene: &&usize| one.get(gene) != other.get(gene);
        let has_no_effect = |gene: &Gene| {
            let is_same = |call: &usize, name: &str| {
                let scope = self.scope_of(&self.calls[*call]);
                let [one, other] = (stacks.each_ref())
                    .map(|stack| settings::effective(&self.scenario, stack, &scope, name));
                one == other
            };
            let mut names =
                gene.brings(gene.values[0]).map(|(name, _)| name).chain([gene.setting.name]);
            !gene.calls.is_empty()
                && names.all(|name| gene.calls.iter().all(|call| is_same(call, name)))
        };
        one.keys().chain(other.keys()).filter(differs).all(|gene| has_no_effect(&self.genes[*gene]))
    }

    /// The value that a stack has in the places of a gene; `None` if they differ, or it has none.
    pub fn value_of(&self, gene: &Gene, stack: &Configuration) -> Option<Value> {
        let on_calls =
            gene.calls.iter().map(|at| self.value_on(stack, &self.calls[*at], gene.setting));
        let values: Vec<Option<Value>> = match &gene.scope {
            None => vec![value_of(stack, gene.setting.name)],
            Some(_) if !gene.calls.is_empty() => on_calls.collect(),
            Some(_) => gene
                .parts
                .iter()
                .map(|part| settings::in_force(&self.scenario, stack, part, gene.setting))
                .collect(),
        };
        values[0].filter(|_| values.iter().all(|value| *value == values[0]))
    }

    /// The valid changes by which the baseline gets the values of another stack, as far as the genes
    /// offer them.
    pub fn changes_towards(&self, stack: &Configuration) -> Changes {
        let value_of_gene = |gene: &Gene| gene.position_of(self.value_of(gene, stack)?);
        self.valid_part(
            &Dial::all(self).iter().flat_map(|dial| dial.cover(value_of_gene)).collect(),
        )
    }

    /// Returns the candidate that is nearest to any stack, and from now on [applies](Self::apply) as
    /// that stack itself. It is never the baseline.
    pub fn admit(&mut self, stack: &Configuration) -> Changes {
        let nearest = |gene: &Gene| {
            let value = self.value_of(gene, stack).filter(|value| Some(*value) != gene.baseline)?;
            Some(gene.nearest_to(value))
        };
        let mut changes: Changes =
            Dial::all(self).iter().flat_map(|dial| dial.cover(nearest)).collect();
        if changes.is_empty() {
            changes.insert(0, 0);
        }
        self.admitted = Some((changes.clone(), stack.clone()));
        changes
    }

    /// The baseline with these changes.
    pub fn apply(&self, changes: &Changes) -> Configuration {
        match &self.admitted {
            Some((candidate, stack)) if candidate == changes => stack.clone(),
            _ => self.difference(changes).apply(&self.baseline),
        }
    }

    /// All that these changes set.
    pub fn difference(&self, changes: &Changes) -> Difference {
        Difference::of(self.listed(changes))
    }

    pub(super) fn listed(&self, changes: &Changes) -> Vec<(&Gene, Value)> {
        changes
            .iter()
            .map(|(at, value)| (&self.genes[*at], self.genes[*at].values[*value]))
            .collect()
    }

    /// The number of a candidate's remedies.
    pub fn remedies(&self, changes: &Changes) -> usize {
        changes.keys().map(|gene| self.genes[*gene].remedy()).collect::<BTreeSet<_>>().len()
    }

    /// The size of a candidate, in remedies: how much there is to review and roll out. The score
    /// charges for it (parsimony pressure).
    pub fn size(&self, changes: &Changes) -> f64 {
        let genes = || changes.keys().map(|position| &self.genes[*position]);
        let size = self.remedies(changes) as f64 + SIZE_OF_CHANGE * changes.len() as f64;

        // Episodes strike every service, though a sample of them may spare some. So a change earns
        // nothing by leaving those out, and of two policies that gain alike, the wider one wins.
        if self.scenario.episodes.is_some() {
            let left_out: f64 = genes().map(|gene| self.share_left_out(gene)).sum();
            return size + SIZE_OF_CHANGE * left_out;
        }

        let touched: usize = genes().map(|gene| gene.services.len()).sum();
        size + SIZE_OF_REACH * touched as f64 / self.scenario.services.len() as f64
    }

    /// Whether a stack file with these changes would be accepted, and is safe for writes. Two changes
    /// can repeat a write together although neither does alone.
    pub fn is_valid(&self, changes: &Changes) -> bool {
        let stack = self.apply(changes);
        self.scenarios().all(|scenario| settings::check(scenario, &stack).is_ok())
            && self.is_safe(&stack, &Scope::ALL_CALLS)
            && self.leaves_room_for_traces(&self.listed(changes))
            && !self.multiplies_attempts(changes)
            && self
                .scenarios()
                .all(|scenario| !settings::adds_blockage(scenario, &self.baseline, &stack))
    }

    /// Some changes without that of one gene, and without any that conflict with the baseline then.
    /// For example, an upper limit cannot stay below the baseline's lower one.
    pub fn without(&self, changes: &Changes, gene: usize) -> Changes {
        let mut rest = changes.clone();
        rest.remove(&gene);
        if self.apply(&rest).conflicts().is_empty() { rest } else { self.valid_part(&rest) }
    }

    /// Some changes [`without`](Self::without) each one of them.
    pub fn without_each(&self, changes: &Changes) -> Vec<Changes> {
        changes.keys().map(|gene| self.without(changes, *gene)).collect()
    }

    /// These changes if they are valid together. Otherwise each is kept that fits those before it.
    pub fn valid_part(&self, changes: &Changes) -> Changes {
        self.valid_part_beside(changes, &Changes::new())
    }

    /// The same, but those that a valid `parent` has too come first.
    pub fn valid_part_beside(&self, changes: &Changes, parent: &Changes) -> Changes {
        if self.is_valid(changes) {
            return changes.clone();
        }

        let (mut kept, new): (Changes, Changes) =
            changes.iter().partition(|(gene, value)| parent.get(gene) == Some(value));
        for (gene, value) in new {
            kept.insert(gene, value);
            if !self.is_valid(&kept) {
                kept.remove(&gene);
            }
        }
        kept
    }

    /// See [`KnownAttempts::multiply_too_much`].
    pub fn multiplies_attempts(&self, changes: &Changes) -> bool {
        self.scenario.is_family()
            && changes.keys().any(|at| attempts::adds_attempts(self.genes[*at].setting))
            && self.attempts.multiply_too_much(
                &self.scenario,
                &self.baseline,
                &self.difference(changes),
            )
    }

    fn is_safe(&self, stack: &Configuration, scope: &Scope) -> bool {
        self.allows_duplicates
            || self.scenarios().all(|scenario| {
                settings::repeated_writes(scenario, scope, &self.baseline, stack).is_empty()
            })
    }

    fn scenarios(&self) -> impl Iterator<Item = &Arc<Scenario>> {
        [&self.scenario].into_iter().chain(&self.others)
    }
}

fn calls_of(scenario: &Scenario) -> Vec<Call> {
    let mut calls = BTreeSet::new();
    let writes = scenario.writes();
    let mut add = |from: &str, to: usize, operation: usize, policy: &CallPolicy| {
        let is_write =
            !policy.idempotent || writes.contains(&(ServiceId::from_index(to), operation));
        calls.insert(Call { from: from.to_owned(), to, operation, is_write });
    };
    for load in &scenario.loads {
        load.mix
            .iter()
            .for_each(|part| add(&load.name, load.service.index(), part.operation, &load.policy));
    }
    for service in &scenario.services {
        service.calls().for_each(|call| {
            add(&service.name, call.service.index(), call.operation, &call.policy)
        });
    }
    calls.into_iter().collect()
}
