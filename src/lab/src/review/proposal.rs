//! Reads the files under review, and finds what they change.
//!
//! **Contract.** A change is a difference between these files and those of the import, so the
//! user's edits of the model stay. Each field that differs either has a part in a change of the
//! model, or is listed as not modelled.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::input_files::{read_stack_text, stack_text_at};
use hms_inputs::shell::quoted;
use hms_interop::scenario::stated;
use hms_interop::source::Place;
use hms_stack::Configuration;
use hms_trial::settings::{Overrides, Scope, effective};

use super::edits::{self, Edit};
use super::error::Error;
use super::result::{Change, Remark, listed};
use crate::Stop;
use crate::import::files::{Found, bad};
use crate::import::lock::{Field, Lock, Object, likeness};
use crate::import::selection::{Request, Selection};

/// What some files change in a model.
#[derive(Debug, Default)]
pub(super) struct Proposal {
    pub(super) groups: Vec<Group>,
    pub(super) not_modelled: Vec<Remark>,
}

/// The edits of one service and topic; at least one.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) change: Change,
    pub(super) edits: Vec<Edit>,
}

/// A field that is new, has another value, or is gone.
struct Difference<'a> {
    object: &'a Object,
    field: &'a Field,
    place: Place,
}

impl Proposal {
    pub(super) fn read(
        model: &Inputs,
        file: &Path,
        paths: &[PathBuf],
        stop: Stop<'_>,
    ) -> Result<Proposal, Error> {
        let lock = Lock::find(file, model)?;
        let has_lock = lock.is_some();
        // Every edit of an imported value would count as a change of the files.
        let text = model.scenario_text();
        if !has_lock && text.contains("Written by `hms import`") && text.contains("  # read") {
            let cause = "the file NAME.import.lock, which says what the import read, is missing";
            let fix = "put it beside the model, or import the unchanged files again";
            return Err(bad(&file.display().to_string(), cause, fix).into());
        }
        let old = lock.unwrap_or_default();
        let new = read_files(model, file, paths, &old, stop)?;
        let stack = parse_stack(&new.stack)?;
        let old_stack = if has_lock {
            let old_stack = parse_stack(&old.stack)?;
            check_is_complete(&paths[0], [(&old, &old_stack), (&new, &stack)])?;
            old_stack
        } else {
            stack_to_replace(model, &stack, &new.stack)?
        };
        let differences = if has_lock { differences(&old, &new) } else { Vec::new() };
        // An edited model, or another version of HMS, may read the same files in another way.
        if has_lock && differences.is_empty() && is_in_same_order(&old, &new) {
            return Ok(Proposal::default());
        }
        let mut edits = edits::of_scenario(model, &old, &new);
        edits.extend(edits::of_stack(model, old_stack, stack));
        let changed = edits::apply(model, &edits)?;
        for edit in &mut edits {
            edit.place = locate(edit, &new, &differences);
            // A removed setting falls back on a wider one, or on its default.
            let now = effective(changed.stated_scenario(), changed.stack(), &edit.scope, &edit.key);
            edit.values[1] = edit.values[1].take().or(now.map(|value| value.to_string()));
        }
        let mut not_modelled = not_modelled(&differences, &edits);
        not_modelled.extend(edits.iter().filter_map(|edit| assumed_work(model, &changed, edit)));
        if !has_lock {
            let text = "No NAME.import.lock is beside the model, so the values of these files replace \
                its own, and changes that HMS does not model go unnoticed. `hms import` writes one.";
            not_modelled.push(Remark { text: text.to_owned(), place: None });
        }
        Ok(Proposal { groups: groups(edits), not_modelled })
    }
}

fn read_files(
    model: &Inputs,
    file: &Path,
    paths: &[PathBuf],
    old: &Lock,
    stop: Stop<'_>,
) -> Result<Lock, Error> {
    let mut found = Found::read(paths)?;
    let command = &|paths: &str| format!("hms review {} --with {paths}", quoted(file));
    let request = Request { paths, namespaces: &old.namespaces, target: None, command, stop };
    Selection::make(&mut found, &request)
        .map_err(|error| if stop() { Error::Interrupted } else { error.into() })?;
    let stated = stated::read(model.stated_scenario(), &found.settings)?;
    let new = Lock::new(stated.clone(), &old.namespaces);
    let is_known = |object: &Object| old.objects.iter().any(|it| it.name == object.name);
    let is_unchanged = !new.objects.is_empty() && differences(old, &new).is_empty();
    // Many systems have a `frontend`.
    let shared = new.services.values().filter(|keys| keys.contains_key("replicas")).count();
    let is_chance = shared < stated.foreign.len()
        && (2 * shared < new.services.len() || !old.objects.is_empty())
        && 2 * new.objects.iter().filter(|it| is_known(it)).count() < new.objects.len();
    if is_unchanged || (stated.is_related && !is_chance) {
        return Ok(new);
    }
    let own = listed(new.services.keys());
    let cause = if stated.foreign.is_empty() {
        format!("the files have no settings for the model's services ({own})")
    } else {
        format!(
            "the files are of another system: they have {}, and the model has {own}",
            listed(&stated.foreign)
        )
    };
    let fix = "name the manifests or proxy settings from which the model was imported";
    Err(bad(&paths[0].display().to_string(), &cause, fix).into())
}

fn parse_stack(text: &str) -> Result<Configuration, Error> {
    let text = stack_text_at(Path::new("the settings"), text.to_owned());
    Ok(read_stack_text(text)?.configuration().clone())
}

/// A forgotten file would look like the removal of all its settings.
fn check_is_complete(path: &Path, sides: [(&Lock, &Configuration); 2]) -> Result<(), Error> {
    let [(old, old_stack), (new, new_stack)] = sides;
    let runs = |lock: &Lock, name: &str| {
        lock.services.get(name).is_some_and(|keys| keys.contains_key("replicas"))
    };
    let services = Vec::from_iter(new.services.keys().filter(|it| runs(old, it) && !runs(new, it)));
    let systems =
        Vec::from_iter(old_stack.systems.iter().filter(|it| !new_stack.systems.contains(it)));
    let cause = match (&services[..], &systems[..]) {
        ([], []) => return Ok(()),
        ([], _) => {
            format!("the files have no settings of {}, unlike those of the import", listed(systems))
        }
        _ => format!("the files have no replicas of {}, which the model needs", listed(services)),
    };
    let fix = "name all files of the system, not only the changed ones; if that part is gone, import again";
    Err(bad(&path.display().to_string(), &cause, fix).into())
}

/// Without a lock: what the stack of the files, with this text, is taken to replace. That is the
/// defaults of their systems, or the model's own parameters if it lacks one of these systems.
fn stack_to_replace(
    model: &Inputs,
    new: &Configuration,
    text: &str,
) -> Result<Configuration, Error> {
    let own = model.stack();
    if new.systems.iter().all(|system| own.systems.contains(system)) {
        let is_head =
            |line: &&str| ["version ", "extends ", "system "].iter().any(|it| line.starts_with(it));
        return parse_stack(&Vec::from_iter(text.lines().filter(is_head)).join("\n"));
    }
    Ok(Configuration { overrides: Overrides::default(), ..own.clone() })
}

/// The lines of a proxy's file mean something else in another section.
fn is_in_same_order(old: &Lock, new: &Lock) -> bool {
    let lines = |lock: &Lock| {
        let files = lock.objects.iter().filter(|object| object.place.line.is_none());
        Vec::from_iter(files.flat_map(|file| &file.fields).map(|field| field.digest))
    };
    lines(old) == lines(new)
}

fn differences<'a>(old: &'a Lock, new: &'a Lock) -> Vec<Difference<'a>> {
    let fields = |lock: &'a Lock| {
        lock.objects.iter().flat_map(|it| it.fields.iter().map(move |field| (it, field)))
    };
    let key = |(object, field): (&'a Object, &'a Field)| (&object.name, &field.path, field.digest);
    let only_in = |one, other| {
        let mut left = BTreeMap::new();
        fields(other).for_each(|it| *left.entry(key(it)).or_insert(0) += 1);
        fields(one).filter(move |it| {
            *left.entry(key(*it)).and_modify(|count| *count -= 1).or_insert(-1) < 0
        })
    };
    let added = only_in(new, old).map(|(object, field)| Difference {
        object,
        field,
        place: object.place_of(field),
    });
    let present = BTreeMap::from_iter(new.objects.iter().map(|it| (&it.name, &it.place)));
    let removed = only_in(old, new).map(|(object, field)| {
        let place =
            present.get(&object.name).map_or_else(|| object.place_of(field), |it| (*it).clone());
        Difference { object, field, place }
    });
    added.chain(removed).collect()
}

/// The line that states an edit, or else the difference that is most like it.
fn locate(edit: &Edit, new: &Lock, differences: &[Difference<'_>]) -> Option<Place> {
    new.place(&edit.scope, &edit.key).or_else(|| {
        let own = differences
            .iter()
            .filter(|it| edit.service().is_none_or(|name| it.object.is_about(name)));
        let best =
            own.rev().max_by_key(|it| (likeness(&edit.key, &it.field.path), it.field.is_modelled));
        best.map(|it| it.place.clone()).or_else(|| new.place_near(edit.service()?, &edit.key))
    })
}

/// One remark for each object with differences that no edit accounts for.
fn not_modelled(differences: &[Difference<'_>], edits: &[Edit]) -> Vec<Remark> {
    let is_stated = |it: &&Difference<'_>| {
        it.place == it.object.place_of(it.field)
            && edits.iter().any(|edit| edit.place.as_ref() == Some(&it.place))
    };
    let stated = Vec::from_iter(differences.iter().filter(is_stated));
    let mut left: BTreeMap<&str, (&Place, BTreeSet<String>)> = BTreeMap::new();
    for Difference { object, field, place } in differences {
        let mut own = stated.iter().filter(|it| it.object.name == object.name);
        let has_edit = own.clone().next().is_some()
            || edits.iter().any(|edit| edit.service().is_none_or(|name| object.is_about(name)));
        // In flow style, other fields share the line of a setting.
        let is_alone = || object.fields.iter().filter(|it| it.line == field.line).count() == 1;
        let is_of_block = |edit: &Edit| {
            edit.service().is_some_and(|name| object.is_about(name))
                && block_of(&edit.key).is_some_and(|block| field.path.contains(block))
        };
        if edits.iter().any(is_of_block)
            || (field.is_modelled && has_edit)
            || (own.any(|it| it.field.path == field.path) && is_alone())
        {
            continue;
        }
        let path = field.path.trim_start_matches("spec.template.").trim_start_matches("spec.");
        let path = path.replace("].name", "]").replace("].value", "]");
        left.entry(&object.name).or_insert((place, BTreeSet::new())).1.insert(path);
    }
    let remark = |(name, (place, paths)): (&str, (&Place, BTreeSet<String>))| Remark {
        text: format!("{name}: the model does not reflect the change of {}.", listed(paths)),
        place: Some(place.clone()),
    };
    left.into_iter().map(remark).collect()
}

/// The block of a manifest for which a setting stands as a whole.
fn block_of(key: &str) -> Option<&'static str> {
    match key {
        "probes.liveness" => Some(".livenessProbe."),
        "probes.readiness" => Some(".readinessProbe."),
        "probes.startup" => Some(".startupProbe."),
        "deployment.pre_stop_seconds" => Some(".preStop."),
        "deployment.strategy" => Some("spec.strategy."),
        _ => key.starts_with("deployment.max_").then_some("spec.strategy."),
    }
}

/// A lower CPU limit does harm only where the CPU is needed, which traces seldom show.
fn assumed_work(model: &Inputs, changed: &Inputs, edit: &Edit) -> Option<Remark> {
    let name = edit.service().filter(|_| edit.key == "cpu_limit")?;
    let index = model.scenario().services.iter().position(|service| service.name == name)?;
    let [before, after] =
        [model, changed].map(|it| it.scenario().services[index].cpu_limit.unwrap_or(f64::INFINITY));
    let text = model.scenario_text();
    let line = hms_scenario::line_of(text, &format!("service[{index}].work"))?;
    (after < before && text.lines().nth(line - 1)?.contains("# assumed")).then(|| Remark {
        text: format!("The CPU time of {name} is only assumed, so its lower limit may do more harm. Import its CPU metrics."),
        place: edit.place.clone(),
    })
}

fn groups(edits: Vec<Edit>) -> Vec<Group> {
    let mut by_name: BTreeMap<String, Vec<Edit>> = BTreeMap::new();
    for edit in edits {
        let name = format!("{}.{}", edit.service().unwrap_or("all"), edit.topic());
        by_name.entry(name).or_default().push(edit);
    }
    by_name
        .into_iter()
        .map(|(name, edits)| Group { change: describe(&name, &edits), edits })
        .collect()
}

fn describe(name: &str, edits: &[Edit]) -> Change {
    let values = edits.iter().map(|it| {
        format!("{} {} {}\n", it.scope, it.key, it.values[1].as_deref().unwrap_or_default())
    });
    let digest = blake3::hash(String::from_iter(BTreeSet::from_iter(values)).as_bytes()).to_hex();
    let name =
        name.replace(|sign: char| !sign.is_ascii_alphanumeric() && !"._-".contains(sign), "_");
    // Files state many defaults beside the value that matters.
    let mut shown = Vec::from_iter(edits.iter().filter(|it| it.values[0] != it.values[1]));
    if shown.is_empty() {
        shown.extend(edits);
    }
    let subject = match (&shown[0].scope, shown[0].service()) {
        (Scope::Service(name), _) => name.clone(),
        (Scope::Calls { .. }, Some(name)) => format!("calls to {name}"),
        (Scope::Calls { .. }, None) => "all services".to_owned(),
    };
    Change {
        id: format!("{name}-{}", &digest[..4]),
        text: format!(
            "{subject}: {}",
            listed(BTreeSet::from_iter(shown.iter().map(|it| it.text())))
        ),
        place: shown.iter().find_map(|edit| edit.place.clone()),
        is_accepted: false,
    }
}
