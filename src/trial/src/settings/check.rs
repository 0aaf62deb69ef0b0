//! Checks a stack's overrides against a scenario: each must match something, be able to act there,
//! and fit the other values.

use hms_scenario::Problem;
use hms_scenario::model::{Placement, Scenario, Target};
use hms_stack::overrides::{DEADLINE, Override, REPLICAS, Scope, TIMEOUT, merge_tables};
use hms_stack::{Configuration, Conflict, Value};

use super::calls::{self, PAUSE, PAUSE_MAX, StatedCall};

/// Names that a message lists at most.
const LISTED_MAX: usize = 12;

/// A problem of an override, with what is needed to find its place in a file.
pub(crate) struct Mistake {
    pub(crate) scope: Scope,
    /// The key of the scope or the setting that is wrong.
    pub(crate) key: &'static str,
    pub(crate) problem: Problem,
}

impl Mistake {
    fn new(scope: &Scope, key: &'static str, problem: Problem) -> Mistake {
        Mistake {
            scope: scope.clone(),
            key,
            problem: Problem { path: format!("override.{key}"), ..problem },
        }
    }
}

/// Checks that every override matches a call or service of the scenario and can act there, and that
/// no values conflict.
///
/// # Errors
/// Every mistake, without a place: [`crate::StackFiles::check`] knows files and lines.
pub fn check(scenario: &Scenario, stack: &Configuration) -> Result<(), Vec<Problem>> {
    let of_stack = stack
        .conflicts()
        .into_iter()
        .map(|conflict| Problem::new(conflict.names[0], conflict.message));
    let problems: Vec<Problem> = of_stack
        .chain(mistakes(scenario, stack).into_iter().map(|mistake| mistake.problem))
        .collect();
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}

pub(crate) fn mistakes(scenario: &Scenario, stack: &Configuration) -> Vec<Mistake> {
    if stack.overrides.is_empty() {
        return Vec::new();
    }
    let calls = calls::all(scenario);
    let mut found = Vec::new();
    for table in stack.overrides.tables() {
        found.extend(unmatched(scenario, &calls, &table.scope));
        found.extend(
            table.settings.iter().filter_map(|(name, value)| invalid(&table.scope, name, *value)),
        );
        // A real proxy may well wait longer than its users.
        if stack.systems.is_empty() {
            let times = [TIMEOUT.name, DEADLINE.name].into_iter();
            found.extend(times.filter_map(|name| beyond_patience(&calls, table, name)));
        }
        found.extend(against_protocol(&calls, stack, table));
        found.extend(of_external_service(scenario, table));
        found.extend(without_autoscaler(scenario, table));
    }
    // Only valid values can be merged.
    if !found.is_empty() {
        return found;
    }
    for call in &calls {
        found.extend(conflicts_of_call(call, stack));
    }
    for (index, service) in scenario.services.iter().enumerate() {
        let tables = stack.overrides.tables_of_service(&service.name);
        let settings = merge_tables(&tables);
        let conflicts = stack.with_settings(&settings).conflicts();
        found.extend(conflicts.into_iter().filter_map(|conflict| blame(conflict, &tables)));
        found.extend(too_few_replicas(scenario, index, settings.get(REPLICAS.name).copied()));
    }
    // An override of many calls has the same conflict in each of them.
    let mut distinct: Vec<Mistake> = Vec::new();
    for mistake in found {
        if !distinct.iter().any(|known| known.problem == mistake.problem) {
            distinct.push(mistake);
        }
    }
    distinct
}

/// Why a setting cannot act in a scope of this kind, if it cannot.
pub(crate) fn out_of_scope(scope: &Scope, name: &str) -> Option<Problem> {
    if scope.admits(name) {
        return None;
    }
    let (subject, other, remedy) = match scope {
        Scope::Calls { .. } => (
            "calls",
            Scope::Service(String::new()),
            "move it to an override with `service = \"NAME\"`",
        ),
        Scope::Service(_) => {
            ("a service", Scope::ALL_CALLS, "move it to an override of calls, with `from` or `to`")
        }
    };
    let help = if other.admits(name) {
        remedy
    } else {
        "it holds for the whole cluster: set it outside of [[override]]"
    };
    let problem = Problem::new(name, format!("`{name}` cannot be set for {subject}"));
    Some(problem.expected(format!("a setting of {}", scope.settable().join(", "))).help(help))
}

/// What a file could not state, but a program can.
fn invalid(scope: &Scope, name: &'static str, value: Value) -> Option<Mistake> {
    let problem = match super::tunable(name) {
        None => Problem::new("", format!("there is no setting `{name}`")),
        Some(tunable) if !tunable.admits(value) => {
            Problem::new("", format!("{name} = {value} is out of range"))
                .expected(format!("{} to {}", tunable.low, tunable.high))
        }
        Some(_) => out_of_scope(scope, name)?,
    };
    Some(Mistake::new(scope, name, problem))
}

fn unmatched(scenario: &Scenario, calls: &[StatedCall<'_>], scope: &Scope) -> Option<Mistake> {
    let services = || scenario.services.iter().map(|service| service.name.as_str());
    let loads = || scenario.loads.iter().map(|load| load.name.as_str());
    let keys = scope.keys();
    let callee = keys.iter().find(|(key, _)| *key == "to").map(|(_, name)| *name);
    // `to` comes before `operation`, so the callee is known to exist when its operations are
    // listed.
    for (key, name) in &keys {
        let (kind, valid): (&str, Vec<&str>) = match *key {
            "from" => ("service or load", services().chain(loads()).collect()),
            "operation" => ("operation", operations(scenario, callee)),
            _ => ("service", services().collect()),
        };
        if !valid.contains(name) {
            let owner = match callee {
                Some(callee) if *key == "operation" => format!("service `{callee}`"),
                Some(_) | None => format!("scenario `{}`", scenario.name),
            };
            let problem = Problem::new("", format!("{owner} has no {kind} `{name}`"))
                .expected(one_of(&valid));
            return Some(Mistake::new(scope, key, problem.nearest(name, valid)));
        }
    }
    // An override of all calls names nothing that could be wrong.
    let (key, _) = keys.last()?;
    if matches!(scope, Scope::Service(_)) || calls.iter().any(|call| scope.includes(call.names)) {
        return None;
    }
    let known_calls: Vec<String> =
        calls.iter().map(|call| format!("{} → {}", call.names.from, call.names.to)).collect();
    let problem =
        Problem::new("", format!("no call of scenario `{}` matches {scope}", scenario.name))
            .expected(one_of(&known_calls.iter().map(String::as_str).collect::<Vec<_>>()))
            .help(
                "`from` is the caller, `to` and `operation` are what it calls: correct them, or \
            remove the override",
            );
    Some(Mistake::new(scope, key, problem))
}

/// The names of the operations of one service, or of all.
fn operations<'a>(scenario: &'a Scenario, service: Option<&str>) -> Vec<&'a str> {
    let services =
        scenario.services.iter().filter(|known| service.is_none_or(|name| known.name == name));
    services
        .flat_map(|service| &service.operations)
        .map(|operation| operation.name.as_str())
        .filter(|name| !name.is_empty())
        .collect()
}

fn one_of(names: &[&str]) -> String {
    let mut distinct: Vec<&str> = Vec::new();
    for name in names {
        if !distinct.contains(name) {
            distinct.push(name);
        }
    }
    match distinct.len() {
        0 => "nothing: there is none to name".to_owned(),
        1..=LISTED_MAX => format!("one of {}", distinct.join(", ")),
        count => {
            format!("one of {} and {} more", distinct[..LISTED_MAX].join(", "), count - LISTED_MAX)
        }
    }
}

/// A setting that can act on none of the calls that its override names.
fn against_protocol(
    calls: &[StatedCall<'_>],
    stack: &Configuration,
    table: &Override,
) -> Option<Mistake> {
    if table.scope == Scope::ALL_CALLS {
        return None;
    }
    let matching = calls.iter().filter(|call| table.scope.includes(call.names));
    let wires: Vec<_> = matching.map(StatedCall::wire).collect();
    // What cannot act is off already.
    let mut settings = table.settings.iter().filter(|(_, value)| **value != Value::Switch(false));
    settings.find_map(|(name, _)| {
        let obstacles = wires.iter().map(|wire| wire.obstacle_under(&stack.systems, name));
        let obstacle = obstacles.reduce(Option::and)??;
        let message = format!("`{name}` cannot act on {}: {}", table.scope, obstacle.cause());
        let problem = Problem::new("", message).help(format!("remove it; {}", obstacle.fix()));
        Some(Mistake::new(&table.scope, name, problem))
    })
}

/// A timeout or deadline that could act only by making users wait longer.
fn beyond_patience(
    calls: &[StatedCall<'_>],
    table: &Override,
    name: &'static str,
) -> Option<Mistake> {
    let time = calls::duration(&table.settings, name)?;
    let matching = calls.iter().filter(|call| table.scope.includes(call.names));
    let patience =
        matching.map(|call| call.patience).collect::<Option<Vec<_>>>()?.into_iter().max()?;
    if time <= patience || table.scope == Scope::ALL_CALLS {
        return None;
    }
    let problem = Problem::new(
        "",
        format!("a {name} of {time} is longer than the {patience} that the load's clients wait"),
    )
    .expected(format!("at most {patience}"))
    .help(
        "an override cannot make users more patient: change the load's `deadline` in the scenario",
    );
    Some(Mistake::new(&table.scope, name, problem))
}

/// A parameter of the stack for a service in which no stack runs.
fn of_external_service(scenario: &Scenario, table: &Override) -> Option<Mistake> {
    let Scope::Service(name) = &table.scope else { return None };
    scenario.services.iter().find(|service| service.name == *name && service.external)?;
    let key = table.settings.keys().find(|key| **key != REPLICAS.name)?;
    let problem = Problem::new(
        "",
        format!(
            "`{key}` cannot act on `{name}`: it is an external service, which no stack supervises"
        ),
    );
    Some(Mistake::new(
        &table.scope,
        key,
        problem.help(format!("remove it; the calls to it are set with `to = \"{name}\"`")),
    ))
}

fn without_autoscaler(scenario: &Scenario, table: &Override) -> Option<Mistake> {
    let Scope::Service(name) = &table.scope else { return None };
    let key = table.settings.keys().find(|key| key.starts_with("autoscaler."))?;
    scenario
        .services
        .iter()
        .find(|service| service.name == *name && service.autoscaler.is_none())?;
    let problem = Problem::new("", format!("`{key}` cannot act: `{name}` has no autoscaler"));
    Some(Mistake::new(&table.scope, key, problem.help("remove it, or add one in the scenario")))
}

fn conflicts_of_call(call: &StatedCall<'_>, stack: &Configuration) -> Vec<Mistake> {
    let tables = stack.overrides.tables_of_call(call.names);
    let settings = merge_tables(&tables);
    let merged = stack.with_settings(&settings);
    let mut conflicts = merged.conflicts();
    // The stack's backoff does not apply to a caller with its own, so only two overrides can
    // contradict each other there.
    if calls::own_backoff(call.policy, &merged.retry).is_some()
        && !(settings.contains_key(PAUSE) && settings.contains_key(PAUSE_MAX))
    {
        conflicts.retain(|conflict| {
            !(conflict.names.contains(&PAUSE) && conflict.names.contains(&PAUSE_MAX))
        });
    }
    conflicts.into_iter().filter_map(|conflict| blame(conflict, &tables)).collect()
}

/// The mistake of the winning table that sets one of two conflicting values. Some conflicts arise
/// only when a component is switched on or changes its kind; then it is the table that sets
/// anything of that component.
fn blame(conflict: Conflict, tables: &[&Override]) -> Option<Mistake> {
    let component = |name: &'static str| name.split('.').next();
    let winner = |concerns: &dyn Fn(&'static str) -> bool| {
        tables.iter().rev().find_map(|table| {
            Some((&table.scope, table.settings.keys().copied().find(|name| concerns(name))?))
        })
    };
    let (scope, key) = winner(&|name| conflict.names.contains(&name))
        .or_else(|| winner(&|name| component(name) == component(conflict.names[0])))?;
    let problem = Problem::new("", format!("for {scope}: {}", conflict.message));
    Some(Mistake::new(
        scope,
        key,
        problem.help("change this value, or set the other one in the same override"),
    ))
}

fn too_few_replicas(scenario: &Scenario, service: usize, set: Option<Value>) -> Option<Mistake> {
    let Some(Value::Integer(replicas)) = set else { return None };
    let (least, reason) =
        replicas_named(scenario, service).filter(|(least, _)| replicas < *least)?;
    let name = &scenario.services[service].name;
    let problem =
        Problem::new("", format!("replicas = {replicas} is too few for `{name}`: {reason}"))
            .expected(format!("at least {least}"))
            .help("raise the number, or change the scenario");
    Some(Mistake::new(&Scope::Service(name.clone()), REPLICAS.name, problem))
}

/// How many replicas of a service the scenario names by number or by node, and what names the last
/// of them.
pub(super) fn replicas_named(scenario: &Scenario, index: usize) -> Option<(u32, String)> {
    let service = &scenario.services[index];
    let by_faults = scenario.faults.iter().filter_map(|fault| match fault.target {
        Target::Replica(target, replica) if target.index() == index => {
            Some((replica + 1, format!("fault `{}` targets its replica {replica}", fault.name)))
        }
        _ => None,
    });
    let by_nodes = match &service.placement {
        Placement::Spread => None,
        Placement::Nodes(nodes) => {
            let used =
                service.stated_replicas().min(u32::try_from(nodes.len()).unwrap_or(u32::MAX));
            Some((used, format!("its `nodes` place replicas on {used} hosts")))
        }
    };
    by_faults.chain(by_nodes).max_by_key(|(least, _)| *least)
}
