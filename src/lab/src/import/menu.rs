//! The systems that the user can choose among, each with a command that is known to work.

use std::path::{Path, PathBuf};

use hms_inputs::shell::quoted;
use hms_interop::error::BadInput;
use hms_interop::repository::namespaces::{self, Group};
use hms_interop::settings::System;
use hms_machine::format::counted;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::environments::{self, Set};
use super::files::{Found, Located, bad};
use super::layout::{self, STDIN, folder_of};
use super::parts::{Origin, Part};
use super::unrendered::{RENDERERS, Unrendered, kubectl_get};
use crate::Stop;

/// The choices that stand before all else in a message.
const FIRST_CHOICES: usize = 3;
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

/// As `6 services: a, b, c, d, …`.
pub(super) fn summary(names: &SortedSet<String>, noun: &str) -> String {
    let shown = names.iter().take(ITEMS_SHOWN).map(|name| name.escape_debug().to_string());
    let shown = Vec::from_iter(shown.chain((names.len() > ITEMS_SHOWN).then(|| "…".to_owned())));
    let colon = if names.is_empty() { "" } else { ": " };
    format!("{}{colon}{}", counted(names.len(), noun), shown.join(", "))
}

fn summary_of_releases(releases: &[&Unrendered]) -> String {
    summary(&releases.iter().map(|release| release.name.clone()).collect(), "release")
}

/// One system that the user can choose.
#[derive(PartialEq)]
pub(super) struct Choice {
    pub(super) set: Set,
    /// Its services, and the namespaces that its command has to name.
    group: Group,
}

/// Selects some paths and namespaces, as a command would.
pub(super) type TryOut<'a> = &'a dyn Fn(&[PathBuf], &[String]) -> Result<(), BadInput>;

/// Writes the message that lets the user choose.
pub(super) struct Menu<'a> {
    pub(super) found: &'a Found,
    pub(super) request: &'a Request<'a>,
    pub(super) parts: &'a [Part],
    pub(super) broken: &'a [Part],
    pub(super) try_out: TryOut<'a>,
}

impl Menu<'_> {
    /// The manifests of production first, then the largest.
    pub(super) fn choices(&self) -> Vec<Choice> {
        // Traces, or a scenario, already say which services are meant.
        let is_decided = !self.request.namespaces.is_empty()
            || self.request.has_model
            || !self.found.traces.is_empty();
        let mut choices = Vec::new();
        for set in environments::find(self.parts) {
            let outlines = || set.iter().map(|index| &self.parts[*index].outline);
            let groups = namespaces::groups(outlines());
            let names = Vec::from_iter(groups.iter().flat_map(|group| &group.workloads));
            let is_ambiguous = SortedSet::from_iter(&names).len() < names.len();
            if groups.len() < 2 || (is_decided && !is_ambiguous) {
                let workloads =
                    outlines().flat_map(|outline| outline.services.iter().cloned()).collect();
                let namespaces = self.request.namespaces.iter().cloned().collect();
                choices.push(Choice { set, group: Group { namespaces, workloads } });
                continue;
            }
            for group in groups {
                let set =
                    set.iter().copied().filter(|index| group.needs(&self.parts[*index].outline));
                let choice = Choice { set: set.collect(), group };
                if !choices.contains(&choice) {
                    choices.push(choice);
                }
            }
        }
        // Flux and Argo CD are not the system that they deploy.
        if !is_decided && !self.unrendered().is_empty() {
            let deployers =
                self.parts.iter().flat_map(|part| part.outline.deployers.clone()).collect();
            choices.retain(|choice| {
                let has_routes_only = choice.group.workloads.is_empty();
                has_routes_only || !choice.group.workloads.is_subset(&deployers)
            });
        }
        choices.sort_by_cached_key(|choice| {
            let is_prod =
                choice.set.iter().any(|index| self.parts[*index].environment() == Some("prod"));
            let has_pods =
                choice.set.iter().any(|index| !self.parts[*index].outline.images.is_empty());
            std::cmp::Reverse((
                is_prod && has_pods,
                choice.group.workloads.len(),
                is_prod,
                has_pods,
            ))
        });
        // Many versions of one system must not crowd the others out of the list.
        let mut versions: SortedMap<_, usize> = SortedMap::new();
        let (mut first, rest): (Vec<Choice>, Vec<Choice>) =
            choices.into_iter().partition(|choice| {
                let count = versions.entry(choice.group.workloads.clone()).or_default();
                *count += 1;
                *count <= ITEMS_SHOWN
            });
        first.extend(rest);
        first
    }

    fn unrendered(&self) -> Vec<&Unrendered> {
        self.parts.iter().chain(self.broken).flat_map(|part| &part.unknown_releases).collect()
    }

    /// The two lines that offer a choice, or why its command would be refused.
    fn offer(&self, Choice { set, group }: &Choice) -> Result<String, BadInput> {
        let namespaces = Vec::from_iter(group.namespaces.iter().cloned());
        let try_out = |paths: &[&Path]| {
            // A pipe cannot be read twice.
            if paths.is_empty() || paths.iter().any(|path| !path.is_file() && !path.is_dir()) {
                return Ok(());
            }
            (self.try_out)(&Vec::from_iter(paths.iter().map(PathBuf::from)), &namespaces)
        };
        let mut paths = self.paths(set);
        if try_out(&paths).is_err() {
            // A folder may hold more than was chosen.
            let parts = set.iter().map(|index| &self.parts[*index]);
            paths = parts
                .flat_map(|part| [&part.at.path].into_iter().chain(part.values()))
                .map(PathBuf::as_path)
                .collect();
            try_out(&paths)?;
        }
        self.add_measurements(&mut paths);
        let word = |path: &Path| match path.strip_prefix(".") {
            _ if path == Path::new(STDIN) => STDIN.to_owned(),
            Ok(rest) if rest != Path::new("") => quoted(rest),
            _ => quoted(path),
        };
        let mut words = Vec::from_iter(paths.into_iter().map(word));
        words.extend(namespaces.iter().map(|name| format!("--namespace {}", quoted(name))));
        let command = (self.request.command)(&words.join(" ")).replace(char::is_control, "?");

        let mut content = summary(&group.workloads, "service");
        let stated: SortedSet<&String> = if namespaces.is_empty() {
            set.iter().flat_map(|index| self.parts[*index].outline.namespaces()).collect()
        } else {
            namespaces.iter().collect()
        };
        let mut missing = self.unrendered();
        missing
            .retain(|release| release.namespace.as_ref().is_some_and(|name| stated.contains(name)));
        if !missing.is_empty() {
            content += &format!("; it lacks {}", summary_of_releases(&missing));
        }
        Ok(format!("\n    # {content}\n    {command}"))
    }

    /// The message, with what matters most in its first lines.
    pub(super) fn refusal(&self, choices: &[Choice]) -> BadInput {
        let unrendered = self.unrendered();
        if unrendered.is_empty() || self.request.has_model {
            return self.list(choices, FIRST_CHOICES);
        }

        // No choice is complete, so the way to the deployed objects takes the room of one.
        let missing = format!("HMS cannot render {}", summary_of_releases(&unrendered));
        let fix = format!(
            "import {RENDERERS}, or what is deployed:\n    {} | {}",
            kubectl_get(&unrendered),
            (self.request.command)(STDIN)
        );
        if choices.is_empty() && self.broken.is_empty() {
            let cause = format!("the only workloads are those of Flux or Argo CD, and {missing}");
            return bad(&self.named_paths(), &cause, &fix);
        }
        let list = self.list(choices, FIRST_CHOICES - 1);
        BadInput {
            cause: format!("{}\n  {missing}", list.cause),
            fix: format!("{fix}\n  or {}", list.fix),
            place: list.place,
        }
    }

    fn named_paths(&self) -> String {
        let paths: Vec<_> =
            self.request.paths.iter().map(|path| path.display().to_string()).collect();
        paths.join(" ")
    }

    /// Lists the choices, with `leading` of them before the remarks on other files.
    fn list(&self, choices: &[Choice], leading: usize) -> BadInput {
        let mut errors = Vec::from_iter(self.broken.iter().filter_map(|part| part.error.clone()));
        // A review needs every workload of its model.
        let is_review = self.request.has_model && self.request.target.is_none();
        let has_no_choice = choices.len() < 2 && !errors.is_empty();
        if has_no_choice && is_review {
            return errors.remove(0);
        }
        let mut offers = Vec::new();
        for choice in choices.iter().take(ENVIRONMENTS_SHOWN) {
            match self.offer(choice) {
                Ok(offer) => offers.push(offer),
                Err(error) => errors.push(error),
            }
        }
        errors.dedup();
        if offers.is_empty() && !errors.is_empty() {
            return errors.remove(0);
        }
        let later = offers.split_off(offers.len().min(leading));
        let mut refusal = if has_no_choice {
            let first = errors.remove(0);
            BadInput { fix: format!("{}\n  or go on without it:", first.fix), ..first }
        } else {
            let cause = "there are several environments or namespaces, and a model covers only one";
            bad(
                &self.named_paths(),
                cause,
                "choose one, or name the paths and namespaces of yours:",
            )
        };
        refusal.fix += &offers.concat();
        if !errors.is_empty() {
            let files = errors.iter().map(|error| error.place.file.clone()).collect();
            refusal.fix +=
                &format!("\n  HMS cannot read or render {}", summary(&files, "more file"));
        }
        refusal.fix += &self.other_files(choices);
        if !later.is_empty() {
            refusal.fix +=
                &format!("\n  {}:{}", counted(later.len(), "more choice"), later.concat());
        }
        if choices.len() > ENVIRONMENTS_SHOWN {
            let more = choices.len() - ENVIRONMENTS_SHOWN;
            refusal.fix += &format!("\n    and {more} more; name a folder to see those in it");
        }
        refusal
            .fix
            .extend(errors.iter().take(ITEMS_SHOWN).map(|error| format!("\nleft out: {error}")));
        refusal
    }

    /// Lines on the files that are in no choice.
    fn other_files(&self, choices: &[Choice]) -> String {
        let mut list = String::new();
        let is_offered = |index| choices.iter().any(|choice| choice.set.contains(&index));
        let rest = self
            .parts
            .iter()
            .zip(0..)
            .filter(|(part, at)| !part.outline.is_inert() && !is_offered(*at));
        let rest = SortedSet::from_iter(rest.map(|(part, _)| part.at.path.display().to_string()));
        if !rest.is_empty() {
            list += &format!("\n  if you also deploy them, add {}", summary(&rest, "other file"));
        }
        // A command names only the unread files below its own paths.
        let mut unread = self.found.unknown.clone();
        for part in self.parts.iter().chain(self.broken) {
            let inputs = if let Origin::Overlay(overlay) = &part.origin {
                &overlay.inputs
            } else {
                part.values()
            };
            for input in inputs {
                unread.remove(&input.display().to_string());
            }
        }
        if !unread.is_empty() {
            let files = summary(&unread, "unread file");
            list += &format!("\n  calls, timeouts or replicas may also be in {files}");
        }
        list
    }

    /// Few paths that select just these parts.
    fn paths(&self, set: &Set) -> Vec<&Path> {
        if set.len() == self.parts.len() && self.broken.is_empty() {
            return self.request.paths.iter().map(PathBuf::as_path).collect();
        }
        let found = self.found;
        let others = (0..self.parts.len())
            .filter(|index| !set.contains(index))
            .map(|index| &self.parts[index]);
        let others =
            others.filter(|part| !part.outline.is_inert()).chain(self.broken).map(|part| &part.at);
        let packages = found.kustomizations.iter().chain(found.charts.iter().map(|(at, _)| at));
        let foreign = Vec::from_iter(others.chain(packages).map(|at| &at.path));
        let mut paths = Vec::new();
        for part in set.iter().map(|index| &self.parts[*index]) {
            if part.is_file() {
                push_once(&mut paths, widest(&part.at, &foreign));
                continue;
            }
            let folder = folder_of(&part.at.path);
            let is_alone = foreign.iter().filter(|path| path.starts_with(folder)).count() == 1;
            paths.push(if is_alone || !part.values().is_empty() { folder } else { &part.at.path });
            paths.extend(part.values().iter().map(PathBuf::as_path));
        }
        paths
    }

    /// Adds the traces and metrics that these paths do not have.
    fn add_measurements<'p>(&'p self, paths: &mut Vec<&'p Path>) {
        let found = self.found;
        let packages = found.kustomizations.iter().chain(found.charts.iter().map(|(at, _)| at));
        let foreign =
            Vec::from_iter(found.files.iter().map(|(at, _)| at).chain(packages).map(|at| &at.path));
        for at in &found.measurements {
            if !paths.contains(&at.root.as_path()) {
                push_once(paths, widest(at, &foreign));
            }
        }
    }
}

/// The outermost folder from which a search finds this file and none of `foreign`, or the file.
fn widest<'a>(file: &'a Located, foreign: &[&PathBuf]) -> &'a Path {
    let mut widest = file.path.as_path();
    for folder in file.path.ancestors().skip(1).take_while(|folder| folder.starts_with(&file.root))
    {
        if layout::is_aside(widest) || foreign.iter().any(|path| path.starts_with(folder)) {
            break;
        }
        widest = folder;
    }
    widest
}

fn push_once<'a>(paths: &mut Vec<&'a Path>, path: &'a Path) {
    if !paths.contains(&path) {
        paths.push(path);
    }
}
