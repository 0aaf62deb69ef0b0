//! Writes changes into the entries of their methods. An entry that other methods share is split.

use hms_machine::Duration;
use hms_machine::protocol::{ErrorStatus, Wire};
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::Part::{GrpcChannel, GrpcMethod};

use super::{ATTEMPTS_MAX, CONDITIONS, Name, SPREAD, entries, read, recognize, status_codes};
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::settings::names::Names;
use crate::settings::targets::{self, Part, Readings, Target};
use crate::settings::{
    Call, Export, KnownOperation, Request, Scope, Setting, System, SystemSettings, Value, value_in,
};
use crate::source::Source;

/// The position of a file, and a name that it has or gets; no name stands for the whole channel.
type Site = (usize, Option<Name>);

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let mut export = Export::default();
    let empty = Source { name: "service_config.json".to_owned(), text: "{}\n".to_owned() };
    let mut sources = Vec::from_iter(request.files.iter().filter(|file| recognize(file)));
    sources.extend(request.files.is_empty().then_some(&empty));
    let originals: Vec<Document> =
        sources.iter().map(|source| Document::parse(source)).collect::<Result<_, _>>()?;
    let mut configs = Vec::new();
    for document in &originals {
        let entries = document.roots().next().map(entries).transpose()?;
        configs.push(SortedMap::from_iter(entries.unwrap_or_default()));
    }
    let services = Names::new(request.calls.iter().map(|call| call.to.as_str()));
    let locate = |call: &Call, key: &str| locate(request, &configs, &services, call, key);
    let mut targets = targets::assign(request, &mut export, locate);
    let operations = Vec::from_iter(targets.iter().filter_map(callee));
    let mut before = SystemSettings { operations, ..SystemSettings::default() };
    let mut after = before.clone();
    read(&sources, &mut before)?;
    let mut edited = Vec::new();
    for (file, original) in originals.iter().enumerate() {
        let is_fragment = request.files.is_empty();
        let mut document = if is_fragment { Document::new(&empty.name) } else { original.clone() };
        let root = document.roots().next().map(Node::id);
        let root = root.unwrap_or_else(|| document.push(Data::Map(Vec::new())));
        let mut editor = Editor { request, document, root, export: &mut export };
        let own = targets.iter_mut().filter(|target| target.part.id.0 == file);
        editor.write(own.collect(), &configs[file])?;
        edited.push(Source { name: original.name().to_owned(), text: editor.document.text()? });
    }
    read(&Vec::from_iter(&edited), &mut after)?;
    let readings = Readings { before: &before, after: &after };
    targets::report(request, &targets, &readings, "gRPC", &mut export);
    report_shared_policy(request, &readings, locate, &mut export);
    export.files = targets::changed_files(request, &sources, edited);
    if after.notes.iter().any(|note| note.text.contains("`maxAttempts` is missing")) {
        export.remark("gRPC rejects this config until every retry policy has `maxAttempts`.");
    }
    let hedges =
        |call: &Call| request.after(&call.scope(), "hedge.enabled") == Some(&Value::Switch(true));
    if request.calls.iter().any(hedges) {
        export.remark(
            "The simulation follows `hedgingPolicy`. Clients of Go and of the C core (C++, \
             Python, Ruby, PHP) do not, and make one attempt.",
        );
    }
    Ok(export)
}

/// A config has one balancing policy, so a new one is a side effect for its other services.
fn report_shared_policy(
    request: &Request<'_>,
    readings: &Readings<'_>,
    locate: impl Fn(&Call, &str) -> Result<Part<Site>, String>,
    export: &mut Export,
) {
    let key = "balancing.choice";
    if export.applied.iter().all(|setting| setting.key != key) {
        return;
    }

    for part in request.calls.iter().filter_map(|call| locate(call, key).ok()) {
        let [before, after] = [readings.before, readings.after]
            .map(|found| value_in(&found.settings, &part.in_files, key));
        let is_reported = value_in(&export.applied, &part.in_scenario, key).is_some();
        if let Some(value) = after.filter(|_| after != before && !is_reported) {
            let (key, value) = (key.to_owned(), value.clone());
            export.applied.push(Setting { scope: part.in_scenario, key, value, place: None });
        }
    }
}

/// The callee of a target by its name in the files, so that the reader knows its errors' status.
fn callee(target: &Target<Site>) -> Option<KnownOperation> {
    let name = target.part.id.1.as_ref()?;
    let wire = Wire { path: None, ..target.calls.first()?.wire.clone() };
    Some(KnownOperation { service: name.short().to_owned(), name: name.method.clone(), wire })
}

fn locate(
    request: &Request<'_>,
    configs: &[SortedMap<Name, Node<'_>>],
    services: &Names,
    call: &Call,
    key: &str,
) -> Result<Part<Site>, String> {
    targets::check_acts(&call.wire, System::Grpc, key)?;
    // The deadline is also the timeout of an attempt, so writing it sets both.
    let after = |key| request.after(&call.scope(), key);
    let is_deadline = key == "deadline" || (key == "timeout" && after(key) == after("deadline"));
    if !is_deadline && key != "balancing.choice" && !key.starts_with("retry.") {
        return Err("gRPC has no such setting; its `timeout` is the deadline of a call".to_owned());
    }
    // A scenario may name an operation `shop.v1.Cart/GetCart`. `other` is no method: an import
    // gives that name to all that have no settings of their own.
    let operation = call.operation.as_deref().filter(|name| *name != "other").unwrap_or("");
    let traced = Name::of_path(call.wire.path.as_deref().unwrap_or(operation));
    let find = |is_callee: &dyn Fn(&&Name) -> bool| {
        configs.iter().enumerate().rev().find_map(|(file, config)| {
            config.keys().find(is_callee).map(|name| (file, name.service.as_str()))
        })
    };
    let is_general =
        |config: &SortedMap<Name, _>| config.is_empty() || config.contains_key(&Name::default());
    let (file, named) = find(&|name| !name.service.is_empty() && name.service == traced.service)
        .or_else(|| find(&|name| services.find(name.short()) == Some(&call.to)))
        .or_else(|| {
            let service = if traced.service.is_empty() { &call.to } else { &traced.service };
            Some((configs.iter().rposition(is_general)?, service.as_str()))
        })
        .ok_or("no service config of the files names the service")?;
    // A client looks its entry up by the path, however similar another name is.
    let service = if traced.service.contains('.') { &traced.service } else { named };
    let plain = |text: &str| text.replace(char::is_control, "").replace("{{", "");
    let mut name = Name { service: plain(service), method: plain(&traced.method) };
    let is_singled_out = request.changes.iter().any(|change| {
        // The service may have writes that were never traced.
        let retries_a_read =
            change.key.starts_with("retry.") && call.wire.path.is_some() && !call.is_write;
        (retries_a_read || matches!(change.scope, Scope::Calls { operation: Some(_), .. }))
            && change.scope.covers(&call.scope())
    });
    let is_of_channel = key == "balancing.choice";
    if is_of_channel || !(is_singled_out || configs[file].contains_key(&name)) {
        name.method.clear();
    }
    let operation = call.operation.clone().filter(|_| !name.method.is_empty());
    let in_scenario = Scope::Calls { from: None, to: Some(call.to.clone()), operation };
    let in_files = name.scope();
    Ok(Part { id: (file, (!is_of_channel).then_some(name)), in_files, in_scenario })
}

struct Editor<'a> {
    request: &'a Request<'a>,
    document: Document,
    root: Id,
    export: &'a mut Export,
}

impl Editor<'_> {
    fn write(
        &mut self,
        targets: Vec<&mut Target<Site>>,
        config: &SortedMap<Name, Node<'_>>,
    ) -> Result<(), BadInput> {
        // Names that have the same entry and the same changes stay together.
        let mut groups: Vec<(Option<Node>, Vec<&mut Target<Site>>)> = Vec::new();
        let mut channels = Vec::new();
        for target in targets {
            let Some(name) = &target.part.id.1 else {
                channels.push(target);
                continue;
            };
            let service = name.without_method();
            let entry = [name, &service, &Name::default()]
                .iter()
                .find_map(|selector| config.get(selector))
                .copied();
            let same = groups.iter_mut().find(|(other, members)| {
                entry.is_some()
                    && other.map(Node::id) == entry.map(Node::id)
                    && members[0].wanted == target.wanted
            });
            match same {
                Some((_, members)) => members.push(target),
                None => groups.push((entry, vec![target])),
            }
        }
        for (original, members) in groups {
            let names = members.iter().filter_map(|target| target.part.id.1.clone()).collect();
            let entry = self.own_entry(original, &names)?;
            for target in members {
                self.write_entry(entry, target)?;
            }
        }
        self.write_balancing(channels);
        Ok(())
    }

    /// An entry for these names alone, with the values of the one that applies to them.
    fn own_entry(
        &mut self,
        original: Option<Node<'_>>,
        names: &SortedSet<Name>,
    ) -> Result<Id, BadInput> {
        let mut copy = vec![("name".to_owned(), Data::list(names.iter().map(name_data)))];
        if let Some(original) = original {
            let mut moved = 0;
            let mut staying = Vec::new();
            for node in self.document.node(original.id()).list_at(&["name"])? {
                if names.contains(&Name::read(node)?) {
                    moved += 1;
                } else {
                    staying.push(node.data());
                }
            }
            if staying.is_empty() && moved == names.len() {
                return Ok(original.id());
            }
            if moved > 0 {
                self.document.set(original.id(), &["name"], Data::List(staying));
            }
            let values = original.entries().filter(|(key, _)| *key != "name");
            copy.extend(values.map(|(key, value)| (key.to_owned(), value.data())));
        }
        if names.iter().any(|name| !name.service.contains('.')) {
            self.export.remark("`service` needs the name from the .proto file, with its package.");
        }
        let list = self.document.node(self.root).get("methodConfig").map(Node::id);
        let list = list.unwrap_or_else(|| {
            self.document.set(self.root, &["methodConfig"], Data::List(Vec::new()))
        });
        Ok(self.document.insert(list, usize::MAX, Data::Map(copy)))
    }

    fn write_entry(&mut self, entry: Id, target: &mut Target<Site>) -> Result<(), BadInput> {
        let scope = target.part.in_scenario.clone();
        // A fragment is a whole config, so it repeats what the baseline has.
        let of_baseline =
            |key| self.request.before(&scope, key).filter(|_| self.request.files.is_empty());
        let deadline = match of_baseline("deadline") {
            Some(Value::Duration(time)) => Some(*time),
            _ => None,
        };
        let attempts = match (of_baseline("retry.enabled"), of_baseline("retry.attempts")) {
            (Some(Value::Switch(true)), Some(Value::Integer(count))) => Some(*count),
            _ => None,
        };
        if let Some(deadline) = target.take_time("deadline").or(deadline) {
            self.document.set(entry, &["timeout"], seconds(deadline));
            self.export.remark(
                "Python's grpcio can end a `timeout` of a service config up to 2 s early \
                 (grpc/grpc#34547). Set short deadlines in the code.",
            );
        }
        if self.document.node(entry).get("hedgingPolicy").is_some() {
            target.reject("retry.", "gRPC cannot retry a call that it hedges", self.export);
            return Ok(());
        }
        match target.take_count("retry.attempts").or(attempts) {
            Some(0 | 1) => self.document.remove(entry, &["retryPolicy"]),
            Some(count) => {
                self.document.set(
                    entry,
                    GrpcMethod.field("retry.attempts").path,
                    count.min(ATTEMPTS_MAX),
                );
            }
            None => {}
        }
        match self.document.node(entry).get("retryPolicy").map(Node::id) {
            Some(policy) => self.write_policy(entry, policy, target),
            None => Ok(()),
        }
    }

    fn write_policy(
        &mut self,
        entry: Id,
        policy: Id,
        target: &mut Target<Site>,
    ) -> Result<(), BadInput> {
        let is_new = self.document.node(policy).get("initialBackoff").is_none();
        let scope = target.part.in_scenario.clone();
        // A new policy needs all its keys.
        let request = self.request;
        let of_baseline = |key| request.before(&scope, key).filter(|_| is_new);
        for (key, name, millis) in
            [("retry.pause", "initialBackoff", 120), ("retry.pause_max", "maxBackoff", 1_200)]
        {
            let otherwise = match of_baseline(key) {
                Some(Value::Duration(time)) => Some(*time),
                _ => is_new.then_some(Duration::from_millis(millis)),
            };
            if let Some(upper_end) = target.take_time(key).or(otherwise) {
                self.document.set(
                    policy,
                    &[name],
                    seconds(upper_end.mul_f64(1.0 / (1.0 + SPREAD))),
                );
            }
        }
        let otherwise = match of_baseline("retry.factor") {
            Some(Value::Real(factor)) => Some(*factor),
            _ => is_new.then_some(2.0),
        };
        if let Some(factor) = target.take_real("retry.factor").or(otherwise) {
            self.document.set(policy, &["backoffMultiplier"], factor);
        }
        let old_codes = status_codes(self.document.node(policy))?;
        let mut codes = old_codes.clone();
        let unchanged = CONDITIONS.map(|(key, _)| {
            is_new.then(|| {
                of_baseline(key).map_or(key != "retry.errors", |on| *on == Value::Switch(true))
            })
        });
        for switches in [unchanged, CONDITIONS.map(|(key, _)| target.take_switch(key))] {
            for ((_, names), on) in CONDITIONS.iter().zip(switches) {
                if let Some(on) = on {
                    codes.retain(|code| !names.contains(&code.as_str()));
                    codes.extend(names.iter().filter(|_| on).map(|name| (*name).to_owned()));
                }
            }
        }
        let errors = target.wanted.get("retry.errors").or(request.before(&scope, "retry.errors"));
        let retries_errors = target.wants("retry.") && errors == Some(&Value::Switch(true));
        let status = target.calls.iter().find_map(|call| call.wire.error_status);
        if status == Some(ErrorStatus::Unavailable)
            && retries_errors
            && !codes.iter().any(|code| code == "UNAVAILABLE")
        {
            codes.push("UNAVAILABLE".to_owned());
        }
        if retries_errors {
            self.export.remark(
                "gRPC retries an error only if the server has sent nothing before it. A Python \
                 handler must `abort` or raise, and not `set_code` and return a message.",
            );
        }
        if !target.is_operation() && codes.iter().any(|code| !old_codes.contains(code)) {
            self.export.remark(
                "An entry without `method` also retries methods that the scenario lacks. Give \
                 those that must not be repeated an entry without `retryPolicy`.",
            );
        }
        if codes.is_empty() {
            self.document.remove(entry, &["retryPolicy"]);
        } else if SortedSet::from_iter(&codes) != SortedSet::from_iter(&old_codes) {
            let data = |code: String| code.parse::<u32>().map_or_else(|_| code.into(), Data::from);
            self.document.set(
                policy,
                &[GrpcMethod.field("retry.errors").name()],
                Data::list(codes.into_iter().map(data)),
            );
        }
        Ok(())
    }

    /// A config has one policy for all its services.
    fn write_balancing(&mut self, channels: Vec<&mut Target<Site>>) {
        let field = GrpcChannel.field("balancing.choice");
        let agree = channels.windows(2).all(|pair| pair[0].wanted == pair[1].wanted);
        for target in channels {
            if !agree {
                let reason = "a service config has one policy for all its services";
                target.reject("balancing.choice", reason, self.export);
            }
            if let Some(policy) = target.take_choice(field) {
                let list = Data::list([Data::map([(policy, Data::Map(Vec::new()))])]);
                self.document.set(self.root, field.path, list);
                self.export.remark(
                    "The policy applies to every service that is called with this config, and \
                     needs a name that resolves to all replicas, such as a headless Service.",
                );
            }
        }
    }
}

fn name_data(name: &Name) -> Data {
    let parts = [("service", &name.service), ("method", &name.method)];
    let stated = parts.into_iter().filter(|(_, text)| !text.is_empty());
    Data::map(stated.map(|(key, text)| (key, text.as_str().into())))
}

/// A time in whole milliseconds from 1, as protobuf's JSON writes it.
fn seconds(time: Duration) -> String {
    format!("{}s", time.as_millis_f64().round().max(1.0) / 1_000.0)
}
