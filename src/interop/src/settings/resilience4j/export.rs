//! Writes changes into the instances that guard their calls, and adds those that are missing.
//! Configs are edited only where one stands for all instances.

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::Part::Resilience4j;

use super::instances::{self, Instance, application_name, callee_of};
use super::properties::Properties;
use super::{is_of_profile, read, recognize, spread};
use crate::document::Data;
use crate::error::BadInput;
use crate::patch::FileChange;
use crate::settings::directives::time_text;
use crate::settings::names::Names;
use crate::settings::targets::{self, Part, Readings, Target};
use crate::settings::{
    Call, Export, Request, Scope, Setting, System, SystemSettings, Value, value_in,
};
use crate::source::Source;

/// A module of resilience4j.
struct Module {
    /// How its keys begin in a stack file.
    key_prefix: &'static str,
    /// Its name in Spring's properties.
    kind: &'static str,
    annotation: &'static str,
}

const MODULES: [Module; 4] = [
    Module { key_prefix: "timeout", kind: "timelimiter", annotation: "TimeLimiter" },
    Module { key_prefix: "retry.", kind: "retry", annotation: "Retry" },
    Module { key_prefix: "breaker.", kind: "circuitbreaker", annotation: "CircuitBreaker" },
    Module { key_prefix: "bulkhead.", kind: "bulkhead", annotation: "Bulkhead" },
];

/// An instance to edit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Site {
    /// The position of its file.
    file: usize,
    key: Vec<String>,
    /// Its position among the instances of the file; `None` if it is new.
    existing: Option<usize>,
}

struct Application<'a> {
    name: Option<String>,
    instances: Vec<Instance<'a>>,
}

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let mut export = Export::default();
    let fragments = empty_files(request);
    let all = Vec::from_iter(request.files.iter().filter(|file| recognize(file)).chain(&fragments));
    let sources = Vec::from_iter(all.iter().copied().filter(|file| !is_of_profile(file, &all)));
    let parse =
        || sources.iter().map(|source| Properties::parse(source)).collect::<Result<Vec<_>, _>>();
    let originals = parse()?;
    let mut files = parse()?;
    let mut applications = Vec::new();
    for file in &originals {
        let instances = instances::resolve(file)?;
        applications.push(Application { name: application_name(file), instances });
    }
    let locator = Locator {
        applications: &applications,
        names: Names::new(request.calls.iter().flat_map(|call| [&*call.from, &*call.to])),
        plain_names: targets::plain_names(request),
        fragments: fragment_callers(request),
    };
    let mut targets = targets::assign(request, &mut export, |call, key| locator.locate(call, key));
    for target in &mut targets {
        let site = target.part.id.clone();
        let existing = site.existing.map(|index| &applications[site.file].instances[index]);
        let values = values(target, existing)?;
        if existing.is_none() && !values.is_empty() {
            remark_on_new(request, target, &mut export);
        }
        for (name, value) in values {
            files[site.file].set(&site.key, name, value);
        }
    }
    let edited: Vec<Source> =
        files.into_iter().map(Properties::edited).collect::<Result<_, _>>()?;
    let mut before = SystemSettings::default();
    let mut after = SystemSettings::default();
    read(&sources, &mut before)?;
    read(&Vec::from_iter(&edited), &mut after)?;
    let readings = Readings { before: &before, after: &after };
    targets::report(request, &targets, &readings, "resilience4j", &mut export);
    let settings = [request.baseline, &export.applied].concat();
    let mut calls = targets.iter().flat_map(|target| &target.calls);
    if calls.any(|call| retries_rejections(&settings, &call.scope())) {
        export.remark(
            "resilience4j also retries calls that a bulkhead, breaker or rate limiter has \
             rejected, unless `ignoreExceptions` lists them. The simulation does not.",
        );
    }
    export.files = targets::changed_files(request, &sources, edited);
    if request.files.is_empty() && export.files.len() > 1 {
        let documents = Vec::from_iter(export.files.iter().map(|file| file.after.as_str()));
        export.files = vec![FileChange::created("application.yml", documents.join("---\n"))];
        export.remark("Each document is for the application that it names.");
    }
    Ok(export)
}

/// Whether calls have a retry around something that can reject them.
fn retries_rejections(settings: &[Setting], scope: &Scope) -> bool {
    let is_on = |key| value_in(settings, scope, key) == Some(&Value::Switch(true));
    is_on("retry.enabled")
        && value_in(settings, scope, "retry.attempts") != Some(&Value::Integer(1))
        && ["bulkhead.enabled", "breaker.enabled", "rate_limit.enabled"].into_iter().any(is_on)
}

/// The services that get a fragment: all callers, unless the user has given files.
fn fragment_callers<'a>(request: &Request<'a>) -> Vec<&'a str> {
    let calls = request.calls.iter().filter(|call| !call.is_load && request.files.is_empty());
    Vec::from_iter(SortedSet::from_iter(calls.map(|call| call.from.as_str())))
}

fn empty_files(request: &Request<'_>) -> Vec<Source> {
    let mut taken = SortedSet::new();
    let file = |caller: &str| {
        let mut name = caller.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
        while name.is_empty() || !taken.insert(name.clone()) {
            name.push('-');
        }
        let text = format!("spring:\n  application:\n    name: \"{name}\"\n");
        Source { name: "application.yml".to_owned(), text }
    };
    fragment_callers(request).into_iter().map(file).collect()
}

struct Locator<'a> {
    applications: &'a [Application<'a>],
    /// The services and loads of the scenario.
    names: Names,
    plain_names: SortedMap<&'a str, String>,
    /// The callers, in the order of their fragments.
    fragments: Vec<&'a str>,
}

impl Locator<'_> {
    fn locate(&self, call: &Call, key: &str) -> Result<Part<Site>, String> {
        let module = MODULES.iter().find(|module| key.starts_with(module.key_prefix));
        let Some(Module { kind, .. }) = module else {
            return Err("resilience4j has no such setting".to_owned());
        };
        targets::check_acts(&call.wire, System::Resilience4j, key)?;
        let means = |name: &Option<String>, service: &str| {
            name.as_ref().is_some_and(|name| self.names.find(name) == Some(service))
        };
        let applications = self.applications;
        let file = (self.fragments.iter().position(|caller| *caller == call.from))
            .or_else(|| {
                applications.iter().rposition(|application| means(&application.name, &call.from))
            })
            .or_else(|| applications.iter().rposition(|application| application.name.is_none()))
            .ok_or("the caller is a load, or no file has it as `spring.application.name`")?;
        let Application { name, instances } = &applications[file];
        let existing = instances.iter().rposition(|instance| {
            instance.kind == *kind
                && (instance.callee.is_none() || means(&instance.callee, &call.to))
        });
        let (key, callee) = match existing {
            Some(index) => (instances[index].key.to_vec(), instances[index].callee.clone()),
            None => {
                let mut new = self.plain_names[call.to.as_str()].clone();
                // The service `web` needs a name that does not stand for all calls.
                if callee_of(&new).as_ref() != Some(&new) {
                    new += "-service";
                }
                (["resilience4j", kind, "instances", &new].map(str::to_owned).to_vec(), Some(new))
            }
        };
        let in_scenario = Scope::Calls {
            from: name.as_ref().map(|_| call.from.clone()),
            to: callee.as_ref().map(|_| call.to.clone()),
            operation: None,
        };
        let in_files = Scope::Calls { from: name.clone(), to: callee, operation: None };
        Ok(Part { id: Site { file, key, existing }, in_files, in_scenario })
    }
}

fn remark_on_new(request: &Request<'_>, target: &mut Target<Site>, export: &mut Export) {
    let key = &target.part.id.key;
    let module = MODULES.iter().find(|module| module.kind == key[1]);
    let Some(Module { key_prefix, annotation, .. }) = module else {
        return;
    };
    export.remark(format!(
        "An instance acts only on calls that name it: `@{annotation}(name = \"{}\")`.",
        key[3]
    ));
    // The fragment joins an instance that exists, whose other values stay.
    let enabled = request.before(&target.part.in_scenario, &format!("{key_prefix}enabled"));
    if request.files.is_empty() && enabled == Some(&Value::Switch(true)) {
        target.has_side_effect = |_| false;
    }
}

/// The properties to write.
fn values(
    target: &mut Target<Site>,
    existing: Option<&Instance<'_>>,
) -> Result<Vec<(&'static str, Data)>, BadInput> {
    let mut values = Vec::new();
    for field in Resilience4j.fields() {
        let data: Data = match target.take(field.key) {
            Some(Value::Duration(upper_end)) if field.key == "retry.pause" => {
                let spread = existing.map(spread).transpose()?.unwrap_or(0.0);
                time_text(upper_end.mul_f64(1.0 / (1.0 + spread))).into()
            }
            Some(Value::Duration(time)) => time_text(*time).into(),
            Some(Value::Integer(count)) => (*count).into(),
            Some(Value::Real(share)) => ((100.0 * share).round().clamp(1.0, 100.0) as u32).into(),
            Some(Value::Switch(_) | Value::Choice(_)) | None => continue,
        };
        values.push((field.name(), data));
    }
    Ok(values)
}
