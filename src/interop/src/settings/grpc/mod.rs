//! Reads and edits a gRPC service config.
//!
//! `shop.v1.Cart` is the service whose known operations have such paths, or else the service
//! `Cart`. A method is an operation. The file does not say who uses it, so it applies to all
//! callers. Sources: `service_config.proto` and gRFC A6.
//!
//! `hedgingPolicy` is followed, although Go and the C core lack it. grpcio ends a `timeout` [up to
//! 2 s early](https://github.com/grpc/grpc/issues/34547); the model does not, and the search leaves
//! it alone. `pick_first` is modelled as a random choice for each call. Ignored: `retryThrottling`,
//! `waitForReady`, `healthCheckConfig` and `nonFatalStatusCodes`.

mod export;
#[cfg(test)]
mod tests;

use hms_machine::Duration;
use hms_machine::protocol::{ErrorStatus, Protocol};
use hms_machine::sorted::{SortedMap, SortedSet};

pub(super) use self::export::export;
use super::recorder::{FOR_EVER, Operations, Recorder, drop_inert, note, protocol_of};
use super::{DeclaredService, KnownOperation, Scope, System, SystemSettings};
use crate::document::{Document, Node, mentions_key};
use crate::error::BadInput;
use crate::note::NoteKind;
use crate::source::Source;

/// Clients make no more attempts, whatever the config says.
const ATTEMPTS_MAX: u32 = 5;
/// A backoff varies by this share in both directions.
const SPREAD: f64 = 0.2;

/// The parameters of a stack file, and the status codes that an export lists for each.
const CONDITIONS: [(&str, &[&str]); 3] = [
    ("retry.refusals", &["UNAVAILABLE"]),
    ("retry.resets", &["UNAVAILABLE"]),
    ("retry.errors", &["UNKNOWN", "INTERNAL"]),
];
/// The policies of gRPC, and the values of `balancing.choice`.
const POLICIES: [(&str, &str); 2] =
    [("round_robin", "round_robin"), ("least_request_experimental", "power_of_two")];

pub(super) fn recognize(source: &Source) -> bool {
    let keys = ["methodConfig", "loadBalancingConfig", "loadBalancingPolicy", "retryThrottling"];
    source.text.trim_start().starts_with('{')
        && keys.iter().any(|key| mentions_key(&source.text, key))
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    let operations = Operations::new(found);
    let callees = Callees::new(&operations);
    if found.systems.iter().all(|system| *system == System::Kubernetes) {
        record_defaults(&mut Recorder { found, scope: Scope::Stack });
    }
    for source in sources {
        for root in Document::parse(source)?.roots() {
            read_config(root, &callees, found)?;
            found.unread.add_rest("gRPC", root);
        }
    }
    found.systems.push(System::Grpc);
    Ok(())
}

/// A client makes one attempt. Further ones follow these rules, which an export writes with them.
fn record_defaults(recorder: &mut Recorder<'_>) {
    // It calls only replicas to which it has a connection, so a dead one gets no calls.
    if recorder.found.systems.is_empty() {
        recorder.switch("endpoints.enabled", true, None);
        recorder.time("endpoints.delay", Duration::from_millis(1), None);
    }
    recorder.plain_retries();
    recorder.count("retry.attempts", 1, None);
    recorder.backoff(Duration::from_millis(100), SPREAD, None);
    recorder.time("retry.pause_max", Duration::from_secs(1).mul_f64(1.0 + SPREAD), None);
    recorder.switch("retry.unavailable", true, None);
    for key in ["retry.errors", "retry.timeouts", "retry.denials"] {
        recorder.switch(key, false, None);
    }
}

/// The methods that an entry applies to. An empty part stands for all.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    /// With its package.
    service: String,
    method: String,
}

impl Name {
    fn read(node: Node<'_>) -> Result<Name, BadInput> {
        let part = |key| -> Result<String, BadInput> {
            let Some(part) = node.find(&[key])? else { return Ok(String::new()) };
            let text = part.text()?;
            if text.contains(char::is_control) {
                return Err(part.expected("a name"));
            }
            Ok(text.to_owned())
        };
        let name = Name { service: part("service")?, method: part("method")? };
        if name.service.is_empty() && !name.method.is_empty() {
            return Err(node.error("this name has a method and no service", "add its `service`"));
        }
        Ok(name)
    }

    /// The name in a path such as `/shop.v1.Cart/Get`, or in a method alone.
    fn of_path(path: &str) -> Name {
        let (service, method) = path.rsplit_once('/').unwrap_or(("", path));
        Name { service: service.trim_start_matches('/').to_owned(), method: method.to_owned() }
    }

    fn without_method(&self) -> Name {
        Name { service: self.service.clone(), method: String::new() }
    }

    /// The service without its package.
    fn short(&self) -> &str {
        self.service.rsplit('.').next().unwrap_or("")
    }

    fn scope(&self) -> Scope {
        let part = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Scope::Calls { from: None, to: part(self.short()), operation: part(&self.method) }
    }
}

/// An operation, and the name in its path.
type Method<'a> = (Name, &'a KnownOperation);

/// The known operations that the names of a config stand for.
struct Callees<'a> {
    operations: &'a Operations,
    /// For a name with or without its method, the operations of each service.
    by_name: SortedMap<Name, SortedMap<&'a str, Vec<Method<'a>>>>,
}

impl<'a> Callees<'a> {
    fn new(operations: &'a Operations) -> Self {
        let mut callees = Callees { operations, by_name: SortedMap::new() };
        for known in operations.by_service.values().flatten() {
            let name = Name::of_path(known.wire.path.as_deref().unwrap_or(""));
            if name.service.is_empty() {
                continue;
            }
            for key in [name.without_method(), name.clone()] {
                let services = callees.by_name.entry(key).or_default();
                services.entry(&known.service).or_default().push((name.clone(), known));
            }
        }
        callees
    }

    /// The calls that get the entry of `name`, in a config with these names.
    fn scopes(&self, name: &Name, names: &SortedSet<&Name>) -> Vec<Scope> {
        let scope = |to: &str, operation: &str| Scope::Calls {
            from: None,
            to: Some(to.to_owned()),
            operation: Some(operation.to_owned()),
        };
        let Some(servers) = self.by_name.get(&name.without_method()) else {
            return vec![name.scope()];
        };
        let Some(services) = self.by_name.get(name) else {
            return servers.keys().map(|service| scope(service, &name.method)).collect();
        };
        let mut scopes = Vec::new();
        for (service, known) in services {
            // One process can serve several services of gRPC.
            if name.method.is_empty() && known.len() == self.operations.by_service[*service].len() {
                scopes.push(Scope::calls_to(service));
            } else {
                let own = known.iter().filter(|(full, _)| full == name || !names.contains(full));
                scopes.extend(own.map(|(_, known)| scope(service, &known.name)));
            }
        }
        scopes
    }
}

/// The code of a service's errors. An uncaught exception gives `UNKNOWN`.
fn error_code(operations: &[KnownOperation]) -> &'static str {
    match operations.iter().find_map(|operation| operation.wire.error_status) {
        Some(ErrorStatus::Internal) => "INTERNAL",
        Some(ErrorStatus::Unavailable) => "UNAVAILABLE",
        Some(ErrorStatus::Unknown) | None => "UNKNOWN",
    }
}

/// Each name of a config with its entry of `methodConfig`.
fn entries(root: Node<'_>) -> Result<Vec<(Name, Node<'_>)>, BadInput> {
    let mut seen = SortedSet::new();
    let mut entries = Vec::new();
    for entry in root.list_at(&["methodConfig"])? {
        for node in entry.list_at(&["name"])? {
            let name = Name::read(node)?;
            if !seen.insert(name.clone()) {
                return Err(node.error("an earlier entry has this name", "remove one of them"));
            }
            entries.push((name, entry));
        }
    }
    Ok(entries)
}

fn read_config(
    root: Node<'_>,
    callees: &Callees<'_>,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let entries = entries(root)?;
    let with_deadline = SortedSet::from_iter(
        entries.iter().filter(|(_, entry)| entry.get("timeout").is_some()).map(|(name, _)| name),
    );
    let names = SortedSet::from_iter(entries.iter().map(|(name, _)| name));
    let first_note = found.notes.len();
    let mut services = SortedSet::new();
    if let Some((_, entry)) = entries.iter().find(|(name, _)| name.service.is_empty()) {
        record_known_errors(*entry, callees.operations, found)?;
    }
    for (name, entry) in &entries {
        // An entry takes nothing from a more general one.
        let hides_deadline = [&name.without_method(), &Name::default()]
            .iter()
            .any(|wider| with_deadline.contains(wider));
        let deadline = entry.get("timeout").map(duration).transpose()?;
        for scope in callees.scopes(name, &names) {
            let mut known: &[KnownOperation] = &[];
            if let Scope::Calls { to: Some(service), .. } = &scope {
                known = callees.operations.named(service);
                services.insert(service.clone());
            }
            let first_setting = found.settings.len();
            let mut recorder = Recorder { found, scope };
            if let Some(deadline) = deadline.or(hides_deadline.then_some(FOR_EVER)) {
                let place = entry.get("timeout").map(Node::place);
                recorder.time("deadline", deadline, place.clone());
                // An attempt has no timeout of its own.
                recorder.time("timeout", deadline.min(FOR_EVER), place);
            }
            record_retries(*entry, error_code(known), &mut recorder)?;
            record_hedging(*entry, &mut recorder)?;
            drop_inert(found, first_setting, System::Grpc, protocol_of(known));
        }
        if let Some(wait) = entry.get("waitForReady") {
            note(found, NoteKind::Ignored, wait.place(), "gRPC's `waitForReady`".to_owned());
        }
    }
    // An entry with several names has given its notes for each.
    let mut noted = SortedSet::new();
    let notes = found.notes.split_off(first_note);
    found.notes.extend(notes.into_iter().filter(|note| noted.insert(note.clone())));
    services.retain(|name| {
        protocol_of(callees.operations.named(name))
            .is_none_or(|protocol| protocol == Protocol::Grpc)
    });
    for name in services.iter().cloned() {
        note(found, NoteKind::Read, root.place(), format!("the gRPC service config of `{name}`"));
        let protocol = Some(Protocol::Grpc);
        found.services.push(DeclaredService { name, protocol, ..DeclaredService::default() });
    }
    let (choice, node) = balancing(root, found)?;
    let scopes = if names.is_empty() || names.contains(&Name::default()) {
        vec![Scope::ALL_CALLS]
    } else {
        services.iter().map(|name| Scope::calls_to(name)).collect()
    };
    for scope in scopes {
        Recorder { found, scope }.choice("balancing.choice", choice, node.map(Node::place));
    }
    for key in ["retryThrottling", "healthCheckConfig"] {
        if let Some(node) = root.get(key) {
            node.mark_all();
            note(found, NoteKind::Ignored, node.place(), format!("gRPC's `{key}`"));
        }
    }
    Ok(())
}

/// The value of `balancing.choice`, and what states it.
fn balancing<'a>(
    root: Node<'a>,
    found: &mut SystemSettings,
) -> Result<(&'static str, Option<Node<'a>>), BadInput> {
    let configs = root.list_at(&["loadBalancingConfig"])?;
    let mut stated = configs.first().and_then(|config| config.entries().next());
    if let (None, Some(policy)) = (stated, root.get("loadBalancingPolicy")) {
        stated = Some((policy.text()?, policy));
    }
    let name = stated.map_or("pick_first", |(name, _)| name);
    let node = stated.map(|(_, node)| node);
    configs.iter().for_each(|config| config.mark_all());
    if let Some((_, choice)) = POLICIES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
        return Ok((choice, node));
    }
    let text = if name.eq_ignore_ascii_case("pick_first") {
        "each call goes to a random replica, although `pick_first` stays with one address"
    } else {
        "each call goes to a random replica: the model lacks this policy of gRPC"
    };
    note(found, NoteKind::Assumed, node.unwrap_or(root).place(), text.to_owned());
    Ok(("random", node))
}

/// Says for which services the entry of all methods retries errors otherwise than `UNKNOWN`.
fn record_known_errors(
    entry: Node<'_>,
    operations: &Operations,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let Some(policy) = entry.get("retryPolicy") else { return Ok(()) };
    let codes = SortedSet::from_iter(status_codes(policy)?);
    for (service, known) in &operations.by_service {
        let is_on = codes.contains(error_code(known));
        if is_on != codes.contains("UNKNOWN") && protocol_of(known) == Some(Protocol::Grpc) {
            let mut recorder = Recorder { found, scope: Scope::calls_to(service) };
            recorder.switch("retry.errors", is_on, Some(policy.place()));
        }
    }
    Ok(())
}

fn record_retries(
    entry: Node<'_>,
    error_code: &str,
    recorder: &mut Recorder<'_>,
) -> Result<(), BadInput> {
    let Some(policy) = entry.get("retryPolicy") else {
        recorder.count("retry.attempts", 1, None);
        return Ok(());
    };
    let required = |key: &str| {
        policy.find(&[key])?.ok_or_else(|| policy.error(format!("`{key}` is missing"), "add it"))
    };
    recorder.plain_retries();
    let attempts = attempts(policy, recorder.found)?;
    recorder.count("retry.attempts", attempts, policy.get("maxAttempts").map(Node::place));
    let first = required("initialBackoff")?;
    let longest = required("maxBackoff")?;
    recorder.backoff(duration(first)?.min(duration(longest)?), SPREAD, Some(first.place()));
    let upper_end = duration(longest)?.mul_f64(1.0 + SPREAD);
    recorder.time("retry.pause_max", upper_end, Some(longest.place()));
    let factor = required("backoffMultiplier")?;
    recorder.real("retry.factor", factor.number()?, Some(factor.place()));
    let place = required("retryableStatusCodes")?.place();
    let codes = SortedSet::from_iter(status_codes(policy)?);
    for key in ["retry.refusals", "retry.resets", "retry.unavailable"] {
        recorder.switch(key, codes.contains("UNAVAILABLE"), Some(place.clone()));
    }
    recorder.switch("retry.errors", codes.contains(error_code), Some(place.clone()));
    if !codes.contains(error_code) && codes.iter().any(|code| code != "UNAVAILABLE") {
        let text = format!("errors have the status {error_code}, which this policy does not retry");
        note(recorder.found, NoteKind::Assumed, place, text);
    }
    // The deadline ends all attempts.
    recorder.switch("retry.timeouts", false, None);
    Ok(())
}

/// The retryable codes in capitals, and by name if they are in [`CONDITIONS`].
fn status_codes(policy: Node<'_>) -> Result<Vec<String>, BadInput> {
    let name = |code: Node<'_>| {
        Ok(match code.text()? {
            "2" => "UNKNOWN".to_owned(),
            "13" => "INTERNAL".to_owned(),
            "14" => "UNAVAILABLE".to_owned(),
            name => name.to_uppercase(),
        })
    };
    policy.list_at(&["retryableStatusCodes"])?.into_iter().map(name).collect()
}

fn record_hedging(entry: Node<'_>, recorder: &mut Recorder<'_>) -> Result<(), BadInput> {
    let Some(policy) = entry.get("hedgingPolicy") else {
        recorder.switch("hedge.enabled", false, None);
        return Ok(());
    };
    if entry.get("retryPolicy").is_some() {
        return Err(policy.error("an entry has both retries and hedging", "remove one of them"));
    }
    let delay = policy.find(&["hedgingDelay"])?;
    let hedges = attempts(policy, recorder.found)? - 1;
    recorder.switch("hedge.enabled", true, Some(policy.place()));
    recorder.choice("hedge.delay", "fixed", None);
    let time = delay.map(duration).transpose()?.unwrap_or(Duration::ZERO);
    recorder.time("hedge.fixed", time, delay.map(Node::place));
    recorder.count("hedge.hedges", hedges, policy.get("maxAttempts").map(Node::place));
    recorder.real("hedge.share", 1.0, None);
    let text = "the clients follow `hedgingPolicy`: those of Go and of the C core (C++, Python, \
                Ruby, PHP) do not, and make one attempt. For them, set `hedge.enabled = false`";
    note(recorder.found, NoteKind::Assumed, policy.place(), text.to_owned());
    if let Some(codes) = policy.get("nonFatalStatusCodes") {
        let text = "gRPC's `nonFatalStatusCodes`".to_owned();
        note(recorder.found, NoteKind::Ignored, codes.place(), text);
    }
    Ok(())
}

fn attempts(policy: Node<'_>, found: &mut SystemSettings) -> Result<u32, BadInput> {
    let Some(node) = policy.find(&["maxAttempts"])? else {
        let text = format!(
            "{ATTEMPTS_MAX} attempts, the most that gRPC makes: `maxAttempts` is missing, which \
             gRPC itself rejects"
        );
        note(found, NoteKind::Assumed, policy.place(), text);
        return Ok(ATTEMPTS_MAX);
    };
    match node.count()? {
        0 | 1 => Err(node.expected("a whole number from 2")),
        count => Ok(count.min(ATTEMPTS_MAX)),
    }
}

/// A duration of protobuf's JSON: seconds with an `s`.
fn duration(node: Node<'_>) -> Result<Duration, BadInput> {
    let number = node.as_str().and_then(|text| text.strip_suffix('s'));
    let is_decimal = |text: &&str| text.chars().all(|sign| sign.is_ascii_digit() || sign == '.');
    let seconds = number.filter(is_decimal).and_then(|text| text.parse::<f64>().ok());
    let seconds = seconds.ok_or_else(|| node.expected("a time in seconds, such as \"0.25s\""))?;
    Ok(Duration::from_secs_f64(seconds.min(1e9)))
}
