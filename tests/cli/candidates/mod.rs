//! A law for drawn candidates of every system: what a search measures is what it prints, what its
//! stack file has, and what an export writes.

mod systems;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use hms_inputs::parameters::{number, parameters};
use hms_inputs::{Inputs, Paths};
use hms_lab::export::{self, Draft, System};
use hms_machine::{Draw, Purpose, Seed, ServiceId, Streams};
use hms_search::compare::benchmark::Candidate;
use hms_search::{Applied, Finding, Gene, Recommendation, Request, SearchPlan, Verdict};
use hms_stack::overrides::CallNames;
use hms_stack::{Configuration, Value};
use hms_trial::settings::{Scope, can_act, effective, tunable};
use hms_trial::{Detail, parse_stack};
use serde_json::json;

use super::Bench;
use super::export::{git, hms, read};

/// Faults under which most settings show in the trace.
const FAULTS: &str = r#"
[[fault]]
kind = "errors"
at = "1s"
share = 0.3
target = { service = "payments" }

[[fault]]
kind = "hang"
at = "2s"
target = { service = "catalog" }

[[fault]]
kind = "surge"
at = "1s"
factor = 4
"#;

/// HMS's own stack, with an override that hides a parameter.
const OWN_STACK: &str = "extends = \"full\"\n\n[[override]]\nthrottle.multiplier = 3.0\n";

/// A breach of the law, in words.
type Checked<T = ()> = Result<T, String>;

/// An imported shop, and the plan of its search.
struct Shop {
    bench: Bench,
    plan: SearchPlan,
    /// Each kind of call, and each service.
    places: BTreeSet<Scope>,
}

impl Shop {
    /// Without a system, it runs HMS's own stack. With episodes, a search has further genes for groups of services.
    fn new(system: Option<System>, has_episodes: bool) -> Shop {
        let bench = Bench::new();
        bench.write("spans.csv", &systems::spans(system));
        write_files(&bench, system.unwrap_or(System::Kubernetes));
        let flag = if has_episodes { "" } else { " --no-faults" };
        hms(&bench, &format!("import spans.csv files --out shop.toml{flag}")).ok();
        if !has_episodes {
            bench.write("shop.toml", &(read(&bench, "shop.toml") + FAULTS));
        }
        if system.is_none() {
            bench.write("shop.stack.toml", OWN_STACK);
        }

        let inputs = load(&bench, "shop.toml", "shop.stack.toml");
        let request = Request {
            genes: vec!["all".to_owned()],
            allow_duplicate_writes: !has_episodes,
            ..Request::default()
        };
        let plan = SearchPlan::new(&inputs, "shop.stack.toml", &request).unwrap();
        Shop { bench, plan, places: places(&inputs) }
    }

    /// Two to six changes. Most share a component with the one before, so that they meet.
    fn draw(&self, draw: &mut Draw) -> Candidate {
        let genes = self.plan.genes();
        let mut candidate = Candidate::new();
        let mut component = None;
        for _ in 0..2 + draw.below(5) {
            component = component.filter(|_| draw.below(4) > 0);
            let fits = |gene: &usize| {
                component.is_none_or(|wanted| genes[*gene].setting.component() == wanted)
            };
            let choices: Vec<usize> = (0..genes.len()).filter(fits).collect();
            let gene = *draw.pick(&choices).unwrap();
            candidate.insert(gene, draw.below(genes[gene].values.len() as u64) as usize);
            component = Some(genes[gene].setting.component());
        }
        candidate
    }

    /// Every value that differs from the baseline's is printed, and every printed one holds.
    fn check_printed(&self, applied: &Applied) -> Checked {
        let inputs = self.plan.inputs();
        let lines: Vec<Line> = applied.changes.iter().map(|change| Line(json!(change))).collect();
        for place in &self.places {
            let before = values_at(inputs.stack(), place);
            let after = values_at(&applied.stack, place);
            let here: Vec<&Line> = lines.iter().filter(|line| line.covers(place)).collect();

            for (key, value) in &after {
                let is_told =
                    |line: &&Line| line.gives(key, *value) || line.implies(self.plan.genes(), key);
                if before.get(key) != Some(value) && !here.iter().any(is_told) {
                    return Err(format!("{place}: {key} = {value} is measured, but not printed"));
                }
            }

            for line in &here {
                for key in line.values().keys() {
                    let value = after.get(key.as_str()).copied();
                    let gives = |line: &Line| value.is_some_and(|value| line.gives(key, value));
                    // A chosen value gives way only to another chosen one.
                    let may_win =
                        |other: &Line| other.0["setting"] == *key || line.0["setting"] != *key;
                    let is_excepted = here
                        .iter()
                        .any(|other| gives(other) && may_win(other) && line.excepts(other));
                    let is_spared = value == before.get(key.as_str()).copied()
                        && !can_act(inputs.stated_scenario(), inputs.stack(), place, key);
                    if !(gives(line) || is_excepted || is_spared) {
                        return Err(format!(
                            "{place}: {key} is {value:?}, against {}",
                            line.text()
                        ));
                    }
                }
            }
        }
        Ok(())
    }

    /// The stack file gives the measured configuration and its trace hash, which is returned.
    fn check_stack_file(&self, applied: &Applied) -> Checked<u64> {
        let text = format!("extends = \"shop.stack.toml\"\n{}", applied.overrides);
        self.bench.write("candidate.toml", &text);
        let written = load(&self.bench, "shop.toml", "candidate.toml");
        let measured = self.plan.inputs().with_stack(applied.stack.clone());

        let hash = trace_hash(&measured);
        if trace_hash(&written) != hash || written.stack() != measured.stack() {
            return Err("the stack file is not what was measured".to_owned());
        }
        Ok(hash)
    }

    /// The export names each value that it writes otherwise, and its patched files import as what it
    /// says. Returns whether it has written all as it was measured.
    fn check_export(&self, system: System, applied: &Applied) -> Checked<bool> {
        let copy = Bench::new();
        write_files(&copy, system);
        let draft = match self.export(system, applied, &copy.path("files")) {
            Ok(draft) => draft,
            Err(export::Error::Worse { .. }) => return Ok(false),
            Err(export::Error::NothingToWrite { omitted, .. }) if !omitted.is_empty() => {
                return Ok(false);
            }
            Err(export::Error::NothingToWrite { .. }) => {
                let measured = self.plan.inputs().with_stack(applied.stack.clone());
                let differences = self.differences(&measured, self.plan.inputs());
                return match differences.first() {
                    Some((_, difference)) => Err(format!("nothing is written, but {difference}")),
                    None => Ok(false),
                };
            }
            Err(error) => return Err(error.to_string()),
        };

        let [measured, claimed] = [&applied.stack, &draft.stack]
            .map(|stack| self.plan.inputs().with_stack(stack.clone()));
        let omitted = draft.omitted.iter().map(|omission| &omission.setting);
        let told: Vec<&String> = draft.adjusted.iter().chain(omitted).collect();
        for (key, difference) in self.differences(&measured, &claimed) {
            let is_told = |text: &&String| {
                text.contains(key)
                    || text.contains(&switch_of(key))
                    || (key == "timeout" && text.contains("deadline"))
            };
            if draft.is_as_recommended || !told.iter().any(is_told) {
                return Err(format!("the export does not say that {difference}\n{}", draft.text));
            }
        }
        if draft.is_as_recommended && trace_hash(&claimed) != trace_hash(&measured) {
            return Err(format!("an exact export gives another run\n{}", draft.text));
        }

        copy.write("changes.diff", &draft.text);
        let diff = copy.path("changes.diff").display().to_string();
        git(&copy.path("files"), &["apply", &diff]);
        copy.write("spans.csv", &read(&self.bench, "spans.csv"));
        let imported = hms(&copy, "import spans.csv files --out shop.toml --no-faults");
        if imported.code != Some(0) {
            return Err(format!("{}{}", imported.stderr, draft.text));
        }
        let imported = load(&copy, "shop.toml", "shop.stack.toml");
        match self.differences(&claimed, &imported).first() {
            Some((_, difference)) => Err(format!("once imported, {difference}\n{}", draft.text)),
            None => Ok(draft.is_as_recommended),
        }
    }

    fn export(
        &self,
        system: System,
        applied: &Applied,
        files: &Path,
    ) -> Result<Draft, export::Error> {
        let overrides = parse_stack(&applied.overrides).unwrap().overrides;
        let changes = overrides.settings().map(|(scope, key, value)| (scope.clone(), key, value));
        let verdict = Verdict {
            finding: Finding::Confirmed,
            warnings: Vec::new(),
            headlines: Vec::new(),
            conclusion: String::new(),
        };
        let inputs = self.plan.inputs().clone();
        let mut recommendation = Recommendation::of_review(inputs, changes.collect(), verdict);
        recommendation.allows_duplicates = true;

        let options = export::Options {
            system,
            patch: vec![files.to_owned()],
            from_repository: false,
            namespaces: Vec::new(),
            out: None,
            force: false,
            jobs: 1,
            build: Default::default(),
        };
        export::draft(&recommendation, Path::new("evolved"), &options, &|| false)
    }

    /// The settings of genes that act otherwise in two models of the shop: keys, and words.
    fn differences(&self, wanted: &Inputs, found: &Inputs) -> Vec<(&'static str, String)> {
        let of_genes = self.plan.genes().iter().map(|gene| gene.setting.name);
        let stated = wanted.stack().overrides.settings().map(|(_, key, _)| key);
        let keys: BTreeSet<&str> = of_genes.chain(stated).collect();

        let mut differences = Vec::new();
        for place in &self.places {
            let values = |key| [wanted, found].map(|inputs| acting(inputs, place, key));
            // To retry errors includes status 503.
            let retries_errors = values("retry.errors").contains(&Some(Value::Switch(true)));
            let has_no_retry = values("retry.attempts") == [Some(Value::Integer(1)); 2];
            let matters = |key: &str| !(has_no_retry && needs_a_retry(wanted.stack(), key));
            for key in keys.iter().filter(|key| place.admits(key) && matters(key)) {
                let [wanted, found] = values(key);
                if wanted != found && !(*key == "retry.unavailable" && retries_errors) {
                    let text = format!("{place}: {key} is {found:?} in place of {wanted:?}");
                    differences.push((*key, text));
                }
            }
        }
        differences
    }
}

/// A printed change, as `answer.json` has it.
struct Line(serde_json::Value);

impl Line {
    fn text(&self) -> &str {
        self.0["text"].as_str().unwrap()
    }

    /// Its own value, and those that it brings along.
    fn values(&self) -> serde_json::Map<String, serde_json::Value> {
        let mut values = self.0["along"].as_object().cloned().unwrap_or_default();
        assert_eq!(self.text().matches("with ").count(), values.len(), "{}", self.text());
        values.insert(self.0["setting"].as_str().unwrap().to_owned(), self.0["value"].clone());
        values
    }

    fn gives(&self, key: &str, value: Value) -> bool {
        self.values().get(key).is_some_and(|printed| match value {
            Value::Switch(on) => *printed == on,
            Value::Choice(name) => printed == name,
            _ => printed.as_f64() == number(value),
        })
    }

    /// Whether a key is the switch of its own mechanism.
    fn implies(&self, genes: &[Gene], key: &str) -> bool {
        let gene = genes.iter().find(|gene| self.0["setting"] == gene.setting.name).unwrap();
        gene.setting.switches_on.contains(&key)
    }

    fn excepts(&self, other: &Line) -> bool {
        let place = other.0["place"].as_str().unwrap();
        self.text().contains("replace it everywhere")
            || self.text().split_once("except for ").is_some_and(|(_, rest)| rest.contains(place))
    }

    fn covers(&self, place: &Scope) -> bool {
        let scope = self.0["scope"].as_object().unwrap();
        let is_among = |names: &serde_json::Value, name: &str| {
            names.as_array().is_some_and(|names| names.contains(&json!(name)))
        };
        let is_selected = |(key, name): &(&str, &str)| match scope.get(*key) {
            Some(wanted) => wanted.is_null() || wanted == name,
            None => scope.get("services").is_some_and(|services| is_among(services, name)),
        };
        let is_callee = |(key, name): &(&str, &str)| {
            *key != "to" || self.0["callees"] == json!([]) || is_among(&self.0["callees"], name)
        };
        let is_read = |(key, name): &(&str, &str)| {
            *key != "operation" || self.0["reads_only"] == false || systems::is_read(name)
        };
        scope.is_empty()
            || place.keys().iter().all(|key| is_selected(key) && is_callee(key) && is_read(key))
    }
}

fn write_files(bench: &Bench, system: System) {
    fs::create_dir(bench.path("files")).unwrap();
    for (name, text) in systems::files(system) {
        bench.write(&format!("files/{name}"), &text);
    }
}

/// The scenario with a stack, for a short run.
fn load(bench: &Bench, scenario: &str, stack: &str) -> Inputs {
    let short = [("run.duration", "\"8s\""), ("run.warmup", "\"1s\"")];
    let paths = Paths {
        scenario: &bench.path(scenario),
        stack: Some(&bench.path(stack)),
        overrides: &short.map(|(key, value)| (key.to_owned(), value.to_owned())),
    };
    Inputs::load(&paths, Seed(1), Detail::Changes).unwrap_or_else(|error| panic!("{error}"))
}

fn trace_hash(inputs: &Inputs) -> u64 {
    inputs.trial().run().unwrap().hash.0
}

fn places(inputs: &Inputs) -> BTreeSet<Scope> {
    let scenario = inputs.stated_scenario();
    let call = |from: &str, callee: ServiceId, operation: usize| {
        let callee = &scenario.services[callee.index()];
        Scope::Calls {
            from: Some(from.to_owned()),
            to: Some(callee.name.clone()),
            operation: Some(callee.operations[operation].name.clone()),
        }
    };

    let mut places = BTreeSet::new();
    for load in &scenario.loads {
        places.extend(load.mix.iter().map(|part| call(&load.name, load.service, part.operation)));
    }
    for service in &scenario.services {
        places.insert(Scope::Service(service.name.clone()));
        places.extend(service.calls().map(|own| call(&service.name, own.service, own.operation)));
    }
    places
}

/// All parameters of a stack, with its overrides for one place.
fn values_at(stack: &Configuration, place: &Scope) -> BTreeMap<&'static str, Value> {
    let overrides = match place {
        Scope::Service(name) => stack.overrides.of_service(name),
        Scope::Calls { from: Some(from), to: Some(to), operation: Some(operation) } => {
            stack.overrides.of_call(CallNames { from, to, operation })
        }
        Scope::Calls { .. } => unreachable!("a place is one kind of call"),
    };
    let of_stack = parameters(stack).into_iter().map(|(tunable, value)| (tunable.name, value));
    of_stack.chain(overrides).collect()
}

/// The key that turns the mechanism of a setting on and off.
fn switch_of(key: &str) -> String {
    format!("{}.enabled", key.split('.').next().unwrap())
}

/// Whether a key only says when or how to retry. nginx also counts what it would retry against a server.
fn needs_a_retry(stack: &Configuration, key: &str) -> bool {
    match key {
        "retry.pause" | "retry.factor" | "retry.pause_max" | "retry.jitter" => true,
        "retry.errors" | "retry.unavailable" => !stack.systems.iter().any(|name| name == "nginx"),
        _ => false,
    }
}

/// The value of a setting in a place; `None` where no value of it can matter.
fn acting(inputs: &Inputs, place: &Scope, key: &str) -> Option<Value> {
    let value = |key: &str| effective(inputs.stated_scenario(), inputs.stack(), place, key);
    let is_unlimited = |key: &str| value(key) == tunable(key).map(|tunable| tunable.high);

    let switch = switch_of(key);
    let is_off = key != switch && value(&switch) == Some(Value::Switch(false));
    let has_no_limit = key.starts_with("connections.")
        && ["connections.per_replica", "connections.per_service"].into_iter().all(is_unlimited);
    let acting = match (key, value(key), value("deadline")) {
        // No attempt outlasts its call.
        ("timeout", Some(Value::Duration(timeout)), Some(Value::Duration(deadline))) => {
            Some(Value::Duration(timeout.min(deadline)))
        }
        (_, value, _) => value,
    };
    acting.filter(|_| !is_off && !has_no_limit)
}

/// Checks the law for so many candidates of the shop with stated faults, and as many with episodes.
fn check_candidates(system: Option<System>, count: u64) {
    let mut breaches = Vec::new();
    let mut hashes = BTreeSet::new();
    let mut exact_exports = 0;
    for has_episodes in [false, true] {
        let shop = Shop::new(system, has_episodes);
        for ordinal in 0..count {
            let purpose = Purpose::named("candidates");
            let mut draw = Streams::new(Seed(1)).draw(purpose, has_episodes.into(), ordinal);
            let applied = shop.plan.apply(&shop.draw(&mut draw));

            let mut check = || {
                shop.check_printed(&applied)?;
                hashes.insert(shop.check_stack_file(&applied)?);
                if let Some(system) = system {
                    exact_exports += u64::from(shop.check_export(system, &applied)?);
                }
                Checked::Ok(())
            };
            if let Err(breach) = check() {
                let lines: Vec<&str> = applied.changes.iter().map(|change| &*change.text).collect();
                breaches.push(format!("BREACH {breach}\n{}", lines.join("\n")));
            }
        }
    }

    assert!(breaches.is_empty(), "{}", breaches.join("\n\n"));
    assert!(hashes.len() > 2, "the candidates change no run");

    // Half of the exports have to be exact, or the law says little.
    assert!(system.is_none() || exact_exports >= count, "only {exact_exports} exports are exact");
}

macro_rules! laws {
    ($($name:ident: $system:expr,)*) => {$(
        mod $name {
            use super::*;

            #[test]
            fn what_is_measured_is_printed_and_written() {
                check_candidates($system, 8);
            }

            #[test]
            #[ignore = "long"]
            fn what_is_measured_is_printed_and_written_for_many_candidates() {
                check_candidates($system, 100);
            }
        }
    )*};
}

laws! {
    own_stack: None,
    kubernetes: Some(System::Kubernetes),
    istio: Some(System::Istio),
    gateway_api: Some(System::GatewayApi),
    envoy: Some(System::Envoy),
    haproxy: Some(System::Haproxy),
    nginx: Some(System::Nginx),
    resilience4j: Some(System::Resilience4j),
    grpc: Some(System::Grpc),
}
