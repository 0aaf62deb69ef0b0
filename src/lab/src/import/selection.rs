//! Selects the settings of one system from all that was found, for an import or an export.
//!
//! **Contract.** Several environments or namespaces are never merged. The error lists them, each
//! with a command that selects it. What is left out has a note.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_interop::error::BadInput;
use hms_interop::note::{Note, NoteKind};
use hms_interop::repository::namespaces::{self, Group};
use hms_interop::repository::outline::{Outline, may_matter};
use hms_interop::settings::{self, System};
use hms_interop::source::Source;
use hms_machine::format::counted;

use super::environments::{self, Set};
use super::files::{Found, Located, bad, read_source};
use super::layout::{self, STDIN, folder_of};
use super::lock::digest;
use super::parts::{self, Origin, Part};
use super::render::Renderer;
use crate::Stop;

/// Most environments, and most names or errors, that a message lists.
const ENVIRONMENTS_SHOWN: usize = 20;
const ITEMS_SHOWN: usize = 4;

/// What the user has asked for.
pub(crate) struct Request<'a> {
    pub(crate) paths: &'a [PathBuf],
    pub(crate) namespaces: &'a [String],
    /// The system of an export; `None` for an import.
    pub(crate) target: Option<System>,
    /// Whether a scenario exists already, as for an export or a review.
    pub(crate) has_model: bool,
    /// The user's command, with these arguments in place of its paths.
    pub(crate) command: &'a dyn Fn(&str) -> String,
    pub(crate) stop: Stop<'a>,
}

/// The settings of one system.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    pub(crate) parts: Vec<Part>,
    pub(super) notes: Vec<Note>,
}

impl Selection {
    /// Renders what needs it, and leaves only the selected settings in `found`.
    pub(crate) fn make(found: &mut Found, request: &Request<'_>) -> Result<Selection, BadInput> {
        let mut selection = Selection::survey(found, request)?;
        let has_substance = |part: &Part| {
            part.error.is_some() || part.outline.has_routes || !part.outline.services.is_empty()
        };
        if found.traces.is_empty()
            && !selection.parts.iter().any(has_substance)
            && found.read_aside()?
        {
            selection = Selection::survey(found, request)?;
        }
        let (broken, parts): (Vec<Part>, Vec<Part>) =
            selection.parts.into_iter().partition(|part| part.error.is_some());
        let mut fatal =
            broken.iter().filter(|it| it.at.is_named() || !parts.iter().any(has_substance));
        if let Some(error) = fatal.find_map(|part| part.error.clone()) {
            return Err(error);
        }
        let menu = Menu { found, request, parts: &parts, broken: &broken };
        let choices = menu.choices();
        let is_partial = choices.iter().any(|choice| choice.set.len() < parts.len());
        if choices.len() != 1 || is_partial || !broken.is_empty() {
            return Err(menu.refusal(&choices));
        }
        selection.parts = parts;
        selection.leave_out_idle_proxies(found);
        for part in &selection.parts {
            match &part.origin {
                Origin::File => {}
                Origin::Overlay(overlay) => found.mark_used(&overlay.inputs),
                Origin::Chart(values) => {
                    let folder = folder_of(&part.at.path);
                    let files = [&[folder.join("values.yaml")], &values[..]].concat();
                    let heading =
                        format!("{} is installed under its own name, with only", folder.display());
                    let names = files.iter().map(|file| file.display());
                    selection.notes.extend(Note::listing(NoteKind::Assumed, &heading, names));
                    found.mark_used(&files);
                    let templates = part.sources.iter().filter_map(Source::rendered_from);
                    found.mark_used(&Vec::from_iter(templates.map(PathBuf::from)));
                }
            }
        }
        request.namespaces.iter().for_each(|name| found.spans.choose_namespace(name));
        found.settings = selection.parts.iter().flat_map(|part| part.sources.clone()).collect();
        Ok(selection)
    }

    /// The paths that select these parts again.
    pub(super) fn paths(&self) -> Vec<PathBuf> {
        let paths = self.parts.iter().flat_map(|it| [&it.at.path].into_iter().chain(it.values()));
        paths.cloned().collect()
    }

    /// The files that may have settings and are in no part, each with the digest of its text.
    pub(crate) fn unread(&self, found: &Found, scenario: &Path) -> Vec<(PathBuf, u16)> {
        let mut read = self.paths();
        read.push(scenario.to_owned());
        for part in &self.parts {
            read.extend(part.sources.iter().map(|source| PathBuf::from(&source.name)));
            if let Origin::Overlay(overlay) = &part.origin
                && !overlay.is_plain
            {
                read.extend_from_slice(&overlay.inputs);
            }
        }
        let read = BTreeSet::from_iter(read.iter().map(|path| layout::canonical(path)));
        let recognized = found.files.iter().map(|(at, _)| at.path.as_path());
        let all = found.skipped.iter().map(Path::new).chain(recognized);
        all.filter(|path| !layout::is_stray(path) && !read.contains(&layout::canonical(path)))
            .filter(|path| !layout::file_name(path).ends_with(".stack.toml"))
            .filter_map(|path| {
                let text = read_source(path).ok()?.text.replace('\r', "");
                Some((path.to_owned(), digest(&text)))
            })
            .collect()
    }

    /// All parts, each with its outline or its error.
    fn survey(found: &Found, request: &Request<'_>) -> Result<Selection, BadInput> {
        let mut notes = Vec::new();
        // A proxy's own file is patched in place, even if a ConfigMap is generated from it.
        let mut parts = parts::of_files(found);
        let target = request.target.filter(|system| *system != System::Kubernetes);
        parts.retain(|part| {
            target.is_some() && part.sources.iter().any(|it| settings::system_of(it) == target)
        });
        if parts.is_empty() {
            parts = parts::assemble(found, &mut Renderer::new(request.stop), &mut notes)?;
        }
        choose_namespaces(&mut parts, found, request, &mut notes)?;
        let is_alone = parts.len() == 1;
        for part in parts.iter_mut().filter(|part| part.error.is_none()) {
            match Outline::of(&part.sources) {
                Ok(outline) => part.outline = outline,
                Err(error) => part.error = Some(error),
            }
            if !is_alone && !part.at.is_named() && !part.outline.has_several_namespaces() {
                part.error = settings::read(&part.sources).err();
            }
        }
        pardon_fragments(&mut parts);
        parts.retain(|part| {
            let Some(error) = &part.error else { return true };
            let matters =
                !part.is_file() || part.at.is_named() || part.sources.iter().any(may_matter);
            if !matters {
                let text = format!(
                    "a file that cannot be read, and has no workloads or routes: {}",
                    error.cause
                );
                notes.push(Note {
                    kind: NoteKind::Ignored,
                    text,
                    place: Some(error.place.clone()),
                });
            }
            matters
        });
        Ok(Selection { parts, notes })
    }

    /// A web server for static files would give the whole model the defaults of its proxy.
    fn leave_out_idle_proxies(&mut self, found: &Found) {
        for system in [System::Envoy, System::Haproxy, System::Nginx] {
            let is_own = |part: &Part| part.outline.system == Some(system);
            let own = || self.parts.iter().filter(|part| is_own(part));
            if own()
                .any(|it| it.outline.has_routes || (it.at.is_named() && !found.traces.is_empty()))
            {
                continue;
            }
            let sources = Vec::from_iter(own().flat_map(|part| part.sources.clone()));
            let Ok(read) = settings::read(&sources) else { continue };
            if read.services.is_empty() && read.settings.is_empty() {
                let heading = format!("files of {} that lead to no known service", system.name());
                let names = sources.iter().map(|source| &source.name);
                self.notes.extend(Note::listing(NoteKind::Ignored, &heading, names));
                self.notes.extend(read.notes.into_iter().filter(|it| it.kind == NoteKind::Ignored));
                self.parts.retain(|part| !is_own(part));
            }
        }
    }
}

/// Clears the errors of files that can be read together with the others of their system.
fn pardon_fragments(parts: &mut [Part]) {
    let broken = parts.iter().filter(|part| part.error.is_some() && part.is_file());
    for system in BTreeSet::from_iter(broken.filter_map(|part| part.outline.system)) {
        let own = Vec::from_iter(parts.iter_mut().filter(|it| it.outline.system == Some(system)));
        if settings::read(&Vec::from_iter(own.iter().flat_map(|it| it.sources.clone()))).is_ok() {
            own.into_iter().for_each(|part| part.error = None);
        }
    }
}

fn choose_namespaces(
    parts: &mut [Part],
    found: &Found,
    request: &Request<'_>,
    notes: &mut Vec<Note>,
) -> Result<(), BadInput> {
    let chosen = request.namespaces;
    if chosen.is_empty() {
        return Ok(());
    }
    let unmarked = parts.to_vec();
    let sources = parts.iter_mut().flat_map(|part| &mut part.sources);
    let seen = BTreeSet::from_iter(sources.flat_map(|source| namespaces::choose(source, chosen)));
    if let Some(unknown) =
        chosen.iter().find(|name| !seen.contains(*name) && !found.spans.has_namespace(name))
        && parts.iter().all(|part| part.error.is_none())
    {
        let cause = format!("no manifest or span is in the namespace `{}`", unknown.escape_debug());
        let fix = format!("leave it out; the manifests have {}", summary(&seen, "namespace"));
        return Err(bad("--namespace", &cause, &fix));
    }
    if chosen.iter().all(|name| !seen.contains(name))
        && seen.iter().all(|it| it == namespaces::DEFAULT)
    {
        // Only the traces know where these manifests were applied.
        parts.clone_from_slice(&unmarked);
        return Ok(());
    }
    let others = seen.iter().filter(|name| !chosen.contains(name));
    let heading = "other namespaces, except for gateways and the mesh's own settings";
    notes.extend(Note::listing(NoteKind::Ignored, heading, others));
    Ok(())
}

/// As `6 services: a, b, c, d, …`.
fn summary(names: &BTreeSet<String>, noun: &str) -> String {
    let shown = names.iter().take(ITEMS_SHOWN).map(|name| name.escape_debug().to_string());
    let shown = Vec::from_iter(shown.chain((names.len() > ITEMS_SHOWN).then(|| "…".to_owned())));
    let colon = if names.is_empty() { "" } else { ": " };
    format!("{}{colon}{}", counted(names.len(), noun), shown.join(", "))
}

/// One system that the user can choose.
#[derive(PartialEq)]
struct Choice {
    set: Set,
    /// Its services, and the namespaces that its command has to name.
    group: Group,
}

/// Writes the message that lets the user choose.
struct Menu<'a> {
    found: &'a Found,
    request: &'a Request<'a>,
    parts: &'a [Part],
    broken: &'a [Part],
}

impl Menu<'_> {
    /// The largest first, and among equals production, then manifests.
    fn choices(&self) -> Vec<Choice> {
        let mut choices = Vec::new();
        for set in environments::find(self.parts) {
            let outlines = || set.iter().map(|index| &self.parts[*index].outline);
            let groups = namespaces::groups(outlines());
            let names = Vec::from_iter(groups.iter().flat_map(|group| &group.workloads));
            let is_ambiguous = BTreeSet::from_iter(&names).len() < names.len();
            // Traces, or a scenario, already say which services are meant.
            let is_decided = !self.request.namespaces.is_empty()
                || self.request.has_model
                || !self.found.traces.is_empty();
            if groups.len() < 2 || (is_decided && !is_ambiguous) {
                let workloads = outlines().flat_map(|it| it.services.iter().cloned()).collect();
                let namespaces = self.request.namespaces.iter().cloned().collect();
                choices.push(Choice { set, group: Group { namespaces, workloads } });
                continue;
            }
            for group in groups {
                let set = set.iter().copied().filter(|it| group.needs(&self.parts[*it].outline));
                let choice = Choice { set: set.collect(), group };
                if !choices.contains(&choice) {
                    choices.push(choice);
                }
            }
        }
        choices.sort_by_cached_key(|choice| {
            let is_prod = choice.set.iter().any(|it| self.parts[*it].environment() == Some("prod"));
            let has_pods = choice.set.iter().any(|it| !self.parts[*it].outline.images.is_empty());
            std::cmp::Reverse((choice.group.workloads.len(), is_prod, has_pods))
        });
        // Many versions of one system must not crowd the others out of the list.
        let mut versions: BTreeMap<_, usize> = BTreeMap::new();
        let (mut first, rest): (Vec<Choice>, Vec<Choice>) = choices.into_iter().partition(|it| {
            let count = versions.entry(it.group.workloads.clone()).or_default();
            *count += 1;
            *count <= ITEMS_SHOWN
        });
        first.extend(rest);
        first
    }

    fn refusal(&self, choices: &[Choice]) -> BadInput {
        let mut list = String::new();
        for Choice { set, group } in choices.iter().take(ENVIRONMENTS_SHOWN) {
            let word = |path: &Path| match path.strip_prefix(".") {
                _ if path == Path::new(STDIN) => STDIN.to_owned(),
                Ok(rest) if rest != Path::new("") => quoted(rest),
                _ => quoted(path),
            };
            let mut words = Vec::from_iter(self.paths(set).into_iter().map(word));
            words.extend(group.namespaces.iter().map(|it| format!("--namespace {}", quoted(it))));
            let command = (self.request.command)(&words.join(" ")).replace(char::is_control, "?");
            list += &format!("\n    # {}\n    {command}", summary(&group.workloads, "service"));
        }
        if choices.len() > ENVIRONMENTS_SHOWN {
            let more = choices.len() - ENVIRONMENTS_SHOWN;
            list += &format!("\n    and {more} more; name a folder to see those in it");
        }
        let is_offered = |index| choices.iter().any(|choice| choice.set.contains(&index));
        let rest = self
            .parts
            .iter()
            .zip(0..)
            .filter(|(it, at)| !it.outline.is_inert() && !is_offered(*at));
        let rest = BTreeSet::from_iter(rest.map(|(part, _)| part.at.path.display().to_string()));
        if !rest.is_empty() {
            list += &format!("\n  add those that you apply of {}", summary(&rest, "other file"));
        }
        // A command names only the unread files below its own paths.
        let mut unread = self.found.unknown.clone();
        for part in self.parts.iter().chain(self.broken) {
            let inputs =
                if let Origin::Overlay(it) = &part.origin { &it.inputs } else { part.values() };
            for input in inputs {
                unread.remove(&input.display().to_string());
            }
        }
        if !unread.is_empty() {
            let files = summary(&unread, "unread file");
            list += &format!("\n  calls, timeouts or replicas may also be in {files}");
        }
        let mut errors = Vec::from_iter(self.broken.iter().filter_map(|part| part.error.clone()));
        errors.dedup();
        let mut refusal = if choices.len() < 2 && !errors.is_empty() {
            let first = errors.remove(0);
            BadInput { fix: format!("{}\n  or go on without it:{list}", first.fix), ..first }
        } else {
            let paths = self.request.paths.iter().map(|path| path.display().to_string());
            let cause = "there are several environments or namespaces, and a model is of one";
            let fix = format!("choose one, or name the paths and namespaces of yours:{list}");
            bad(&Vec::from_iter(paths).join(" "), cause, &fix)
        };
        for error in errors.iter().take(ITEMS_SHOWN) {
            refusal.fix += &format!("\nleft out: {error}");
        }
        if errors.len() > ITEMS_SHOWN {
            refusal.fix +=
                &format!("\nand {} more that cannot be read", errors.len() - ITEMS_SHOWN);
        }
        refusal
    }

    /// Few paths that select just these parts, and the traces.
    fn paths(&self, set: &Set) -> Vec<&Path> {
        if set.len() == self.parts.len() && self.broken.is_empty() {
            return self.request.paths.iter().map(PathBuf::as_path).collect();
        }
        let found = self.found;
        let others = (0..self.parts.len()).filter(|it| !set.contains(it)).map(|it| &self.parts[it]);
        let others =
            others.filter(|part| !part.outline.is_inert()).chain(self.broken).map(|part| &part.at);
        let packages = found.kustomizations.iter().chain(found.charts.iter().map(|it| &it.0));
        let foreign = Vec::from_iter(others.chain(packages).map(|at| &at.path));
        let mut paths = Vec::new();
        for part in set.iter().map(|index| &self.parts[*index]) {
            if part.is_file() {
                paths.extend(Some(widest(&part.at, &foreign)).filter(|it| !paths.contains(it)));
                continue;
            }
            let folder = folder_of(&part.at.path);
            let is_alone = foreign.iter().filter(|path| path.starts_with(folder)).count() == 1;
            paths.push(if is_alone || !part.values().is_empty() { folder } else { &part.at.path });
            paths.extend(part.values().iter().map(PathBuf::as_path));
        }
        let unread = found.files.iter().map(|file| &file.0.path);
        let foreign = Vec::from_iter(foreign.into_iter().chain(unread));
        for at in &found.measurements {
            paths.extend(Some(widest(at, &foreign)).filter(|it| !paths.contains(it)));
        }
        paths
    }
}

/// The outermost folder from which a search finds this file and none of `foreign`, or the file.
fn widest<'a>(file: &'a Located, foreign: &[&PathBuf]) -> &'a Path {
    let mut widest = file.path.as_path();
    for folder in file.path.ancestors().skip(1).take_while(|it| it.starts_with(&file.root)) {
        if layout::is_aside(widest) || foreign.iter().any(|path| path.starts_with(folder)) {
            break;
        }
        widest = folder;
    }
    widest
}
