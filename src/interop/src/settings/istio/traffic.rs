//! Load balancing, ejection and limits in the traffic policies of DestinationRules.
//!
//! The policy of a port replaces that of its rule or subset. A subset replaces those parts of its
//! rule's policy that it states (`MergeSubsetTrafficPolicy`).

use std::sync::LazyLock;

use hms_settings::Part::DestinationRule;

use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::routing::{
    Dialect, Fields, Policy, Section, choice, has_unmodelled_choice, ignore, millis, note, select,
};
use crate::settings::{Export, Value};

const DIALECT: Dialect = Dialect::Kubernetes;

/// Whether calls stay in the caller's zone while outlier detection is on.
pub(super) const LOCALITY: &str = "balancing.locality_failover";
const LOCALITY_BLOCK: [&str; 2] = ["loadBalancer", "localityLbSetting"];

static FIELDS: Fields = LazyLock::new(|| {
    select(DestinationRule, |field| !SECTIONS.iter().any(|section| section.has(field.key)))
});

static SECTIONS: LazyLock<[Section; 4]> = LazyLock::new(|| {
    [
        Section::of_block(DestinationRule, "outlier.enabled", "outlierDetection"),
        Section::of_component(DestinationRule, "connections.enabled"),
        Section::of_component(DestinationRule, "bulkhead.enabled"),
        Section::of_block(DestinationRule, "retry_budget.enabled", BUDGET),
    ]
});

/// The one part that the policy of a port cannot have.
const BUDGET: &str = "retryBudget";

/// The part of a traffic policy that has a parameter.
fn part_of(key: &str) -> Option<&'static str> {
    let in_section =
        SECTIONS.iter().find(|section| section.has(key)).map(|section| &section.fields[0]);
    in_section.or(FIELDS.iter().find(|field| field.key == key)).map(|field| field.path[0])
}

/// Whether an export writes a parameter into a traffic policy.
pub(super) fn is_written(key: &str) -> bool {
    part_of(key).is_some()
}

/// A service without a DestinationRule.
pub(super) fn defaults() -> Policy {
    let off = SECTIONS.iter().map(|section| (section.switch, Value::Switch(false)));
    Policy::of(off.chain([
        ("balancing.choice", choice("power_of_two")),
        (LOCALITY, Value::Switch(true)),
        ("balancing.panic", Value::Real(0.0)),
        ("outlier.consecutive", Value::Integer(5)),
        ("outlier.interval", millis(10_000)),
        ("outlier.ejection", millis(30_000)),
        ("outlier.ejected_share", Value::Real(0.1)),
        ("connections.per_service", Value::Integer(100_000)),
        ("connections.queue", Value::Integer(100_000)),
        ("bulkhead.caller", Value::Integer(10_000)),
        ("retry_budget.share", Value::Real(0.2)),
        ("retry_budget.retries_least", Value::Integer(3)),
    ]))
}

/// What a `spec` and its subsets mean for calls that go to one of these, or to none.
pub(super) fn read(
    rule: &[Node<'_>],
    subset: Option<&str>,
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = defaults();
    let mut layers = Vec::from_iter(rule.first());
    for other in rule.iter().skip(1) {
        if subset.is_some() && other.find(&["name"])?.and_then(Node::as_str) == subset {
            layers.push(other);
        } else if let Some(unused) = other.get("trafficPolicy") {
            let text = "the traffic policy of a subset that the main route does not lead to";
            notes.push(ignore(text, unused));
        }
    }
    for layer in layers {
        let Some(traffic) = layer.find(&["trafficPolicy"])? else { continue };
        let states = |key: &str| part_of(key).is_some_and(|part| traffic.get(part).is_some());
        policy = policy.only(|key| !states(key)).with(&read_policy(traffic, notes)?.only(states));
        if let Some(port) = traffic.list_at(&["portLevelSettings"])?.first() {
            let text = "all calls to the service go to the port of this policy";
            notes.push(note(NoteKind::Assumed, text, *port));
            let budget = policy.only(|key| part_of(key) == Some(BUDGET));
            policy = read_policy(*port, notes)?.with(&budget);
        }
    }
    Ok(policy)
}

fn read_policy(traffic: Node<'_>, notes: &mut Vec<Note>) -> Result<Policy, BadInput> {
    let mut policy = defaults();
    DIALECT.read(traffic, &FIELDS, &mut policy, notes)?;
    for section in SECTIONS.iter() {
        DIALECT.read_section(traffic, section, &mut policy, notes)?;
    }
    Ok(policy)
}

/// The traffic policies of a rule, of its subsets, and of their ports.
fn policies<'a>(rule: &[Node<'a>]) -> impl Iterator<Item = Node<'a>> {
    rule.iter().filter_map(|layer| layer.get("trafficPolicy")).flat_map(|traffic| {
        traffic.get("portLevelSettings").into_iter().flat_map(Node::items).chain([traffic])
    })
}

/// Whether a DestinationRule, or one of its subsets or ports, hashes or passes calls through.
pub(super) fn has_unmodelled_balancing(rule: &[Node<'_>]) -> bool {
    policies(rule).any(|policy| {
        policy.at(&["loadBalancer", "consistentHash"]).is_some()
            || has_unmodelled_choice(DestinationRule.field("balancing.choice"), policy)
    })
}

/// Whether a rule states locality settings, or has failover today through its outlier detection.
pub(super) fn has_locality(rule: &[Node<'_>]) -> bool {
    policies(rule)
        .any(|policy| policy.at(&LOCALITY_BLOCK).or(policy.get("outlierDetection")).is_some())
}

/// Writes changes into a DestinationRule, and into subsets and ports that would hide them.
/// A part with other values than the `modelled` ones stays.
pub(super) fn write(
    documents: &mut [Document],
    layers: &[(usize, Id)],
    modelled: &Policy,
    changes: &Policy,
    export: &mut Export,
) -> Result<(), BadInput> {
    // A policy that ends up empty is removed, unless the user has left it so.
    let mut filled = layers.to_vec();
    filled.retain(|&(file, layer)| !has_empty_policy(documents[file].node(layer)));

    let (home, spec) = layers[0];
    let document = &mut documents[home];
    let had_policy = document.node(spec).get("trafficPolicy").is_some();
    if !had_policy {
        document.set(spec, &["trafficPolicy"], Data::map([]));
    }
    let mut targets = Vec::new();
    for &(file, id) in layers {
        let layer = documents[file].node(id);
        let is_general = (file, id) == layers[0];
        let Some(traffic) = layer.find(&["trafficPolicy"])? else { continue };
        let is_stated = |key: &str| part_of(key).is_some_and(|part| traffic.get(part).is_some());
        targets.push((file, traffic.id(), changes.only(|key| is_general || is_stated(key))));
        for port in traffic.list_at(&["portLevelSettings"])? {
            targets.push((file, port.id(), changes.only(|key| part_of(key) != Some(BUDGET))));
        }
    }
    for (index, (file, traffic, changes)) in targets.into_iter().enumerate() {
        let document = &mut documents[file];
        let current = read_policy(document.node(traffic), &mut Vec::new())?;
        // A subset that loses a part inherits the rule's, so that must be switched off too.
        let is_general = index == 0;
        let is_edited = |key: &str| {
            key == LOCALITY
                || (is_general && changes.get(key) == Some(&Value::Switch(false)))
                || current.only(|other| part_of(other) == part_of(key)).holds_in(modelled)
        };
        if (had_policy || !is_general) && !changes.iter().all(|(key, _)| is_edited(key)) {
            export.remark(format!(
                "The traffic policy at {} keeps the settings in which it differs from the \
                 simulated one.",
                document.node(traffic).place()
            ));
        }
        let target = current.with(&changes.only(is_edited));
        DIALECT.write(document, traffic, &FIELDS, &current, &target);
        for section in SECTIONS.iter() {
            DIALECT.write_section(document, traffic, section, &current, &target);
        }
    }
    for (file, layer) in filled {
        if has_empty_policy(documents[file].node(layer)) {
            documents[file].remove(layer, &["trafficPolicy"]);
        }
    }
    Ok(())
}

fn has_empty_policy(layer: Node<'_>) -> bool {
    layer.get("trafficPolicy").is_some_and(|traffic| traffic.entries().next().is_none())
}
