//! Selects the settings of one system from all that was found, for an import or an export.
//!
//! **Contract.** Several environments or namespaces are never merged. The error lists them, each
//! with a command that selects it. What is left out has a note.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use hms_interop::error::BadInput;
use hms_interop::note::{Note, NoteKind};
use hms_interop::repository::namespaces;
use hms_interop::repository::origins::Origins;
use hms_interop::repository::outline::{Outline, may_matter};
use hms_interop::settings::{self, System};
use hms_interop::source::Source;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedSet;

use super::files::{Found, bad, read_source};
use super::layout;
pub(crate) use super::menu::Request;
use super::menu::{Menu, TryOut, summary};
use super::parts::{self, Origin, Part};
use super::release::Release;
use super::render::Renderer;
use super::unrendered::{self, RENDERERS, kubectl_get};

/// The settings of one system.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    pub(crate) parts: Vec<Part>,
    pub(super) notes: Vec<Note>,
}

impl Selection {
    /// Renders what needs it, and leaves only the selected settings in `found`.
    pub(crate) fn make(found: &mut Found, request: &Request<'_>) -> Result<Selection, BadInput> {
        let has_model = request.has_model || !found.traces.is_empty();
        let renderer = &RefCell::new(Renderer::new(request.stop));
        // The menu calls this closure to test each command before it offers it.
        Selection::choose(found, request, renderer, &|paths, namespaces| {
            let mut found = Found::read(paths)?;
            Selection::choose(
                &mut found,
                &Request { paths, namespaces, has_model, ..*request },
                renderer,
                &|_, _| Ok(()),
            )?;
            let read = settings::read(&found.settings)?;
            if has_model { Ok(()) } else { check_has_services(&read, &paths[0], &[]) }
        })
    }

    fn choose(
        found: &mut Found,
        request: &Request<'_>,
        renderer: &RefCell<Renderer<'_>>,
        try_out: TryOut<'_>,
    ) -> Result<Selection, BadInput> {
        let mut selection = Selection::survey(found, request, &mut renderer.borrow_mut())?;
        let has_substance = |part: &Part| {
            part.error.is_some() || part.outline.has_routes || !part.outline.services.is_empty()
        };
        if found.traces.is_empty()
            && !selection.parts.iter().any(has_substance)
            && found.read_aside()?
        {
            selection = Selection::survey(found, request, &mut renderer.borrow_mut())?;
        }
        let (mut broken, parts): (Vec<Part>, Vec<Part>) =
            selection.parts.into_iter().partition(|part| part.error.is_some());
        broken.shared_sort_by_key(|part| part.environment() != Some("prod"));
        let mut fatal =
            broken.iter().filter(|part| part.at.is_named() || !parts.iter().any(has_substance));
        if let Some(error) = fatal.find_map(|part| part.error.clone()) {
            return Err(error);
        }
        let menu = Menu { found, request, parts: &parts, broken: &broken, try_out };
        let choices = menu.choices();
        let is_partial = choices.iter().any(|choice| choice.set.len() < parts.len());
        if choices.len() != 1 || is_partial || !broken.is_empty() {
            return Err(menu.refusal(&choices));
        }
        selection.parts = parts;
        selection.leave_out_idle_proxies(found);
        selection.record_rendering(found, request);
        request.namespaces.iter().for_each(|name| found.spans.choose_namespace(name));
        found.settings = selection.parts.iter().flat_map(|part| part.sources.clone()).collect();
        Ok(selection)
    }

    /// Marks the inputs of overlays and charts as used, and collects the notes on their releases.
    fn record_rendering(&mut self, found: &mut Found, request: &Request<'_>) {
        for part in &self.parts {
            if let Origin::Overlay(overlay) = &part.origin {
                found.mark_used(&overlay.inputs);
            }
            for release in &part.releases {
                let templates =
                    release.output.iter().filter_map(Source::rendered_from).map(Path::new);
                found.mark_used(&Vec::from_iter(
                    release.files().chain(templates).map(Path::to_owned),
                ));
                let is_chosen = request.namespaces.is_empty()
                    || release
                        .namespace
                        .as_ref()
                        .is_none_or(|name| request.namespaces.contains(name));
                self.notes.extend(release.notes.iter().filter(|_| is_chosen).cloned());
            }
        }

        // A summary has room for few notes, and a missing release matters most.
        let unknown: Vec<_> = self.parts.iter().flat_map(|part| &part.unknown_releases).collect();
        self.notes.splice(..0, unrendered::notes(&unknown));
    }

    /// Where the rendered lines come from.
    pub(crate) fn origins(&self) -> Origins {
        let mut origins = Origins::default();
        self.parts.iter().for_each(|part| part.trace(&mut origins));
        origins
    }

    /// The paths that select these parts again.
    pub(super) fn paths(&self) -> Vec<PathBuf> {
        let paths =
            self.parts.iter().flat_map(|part| [&part.at.path].into_iter().chain(part.values()));
        paths.cloned().collect()
    }

    /// The files that may have settings and are in no part.
    pub(crate) fn unread(&self, found: &Found, scenario: &Path) -> Vec<Source> {
        let mut read = self.paths();
        read.push(scenario.to_owned());
        for part in &self.parts {
            read.extend(part.releases.iter().flat_map(Release::files).map(Path::to_owned));
            read.extend(part.sources.iter().map(|source| PathBuf::from(&source.name)));
            if let Origin::Overlay(overlay) = &part.origin
                && !overlay.is_plain
            {
                read.extend_from_slice(&overlay.inputs);
            }
        }
        let read = SortedSet::from_iter(read.iter().map(|path| layout::canonical(path)));
        let recognized = found.files.iter().map(|(at, _)| at.path.as_path());
        let all = found.skipped.iter().map(Path::new).chain(recognized);
        all.filter(|path| !layout::is_stray(path) && !read.contains(&layout::canonical(path)))
            .filter(|path| !layout::file_name(path).ends_with(".stack.toml"))
            .filter_map(|path| read_source(path).ok())
            .collect()
    }

    /// All parts, each with its outline or its error.
    fn survey(
        found: &Found,
        request: &Request<'_>,
        renderer: &mut Renderer<'_>,
    ) -> Result<Selection, BadInput> {
        let mut notes = Vec::new();
        // A proxy's own file is patched in place, even if a ConfigMap is generated from it.
        let mut parts = parts::of_files(found);
        let target = request.target.filter(|system| *system != System::Kubernetes);
        parts.retain(|part| {
            target.is_some()
                && part.sources.iter().any(|source| settings::system_of(source) == target)
        });
        if parts.is_empty() {
            parts = parts::assemble(found, request.namespaces, renderer, &mut notes)?;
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
        for part in parts.iter_mut().filter(|part| part.error.is_some()) {
            let mut origins = Origins::default();
            part.trace(&mut origins);
            part.error = part.error.take().map(|error| origins.blame(error));
        }
        drop_irrelevant_broken_files(&mut parts, &mut notes);
        Ok(Selection { parts, notes })
    }

    /// Drops the proxies that lead to no service. Otherwise an nginx that only serves static files
    /// would give its defaults to the whole model.
    fn leave_out_idle_proxies(&mut self, found: &Found) {
        for system in [System::Envoy, System::Haproxy, System::Nginx] {
            let is_of_system = |part: &Part| part.outline.system == Some(system);
            let of_system = || self.parts.iter().filter(|part| is_of_system(part));
            if of_system().any(|part| {
                part.outline.has_routes || (part.at.is_named() && !found.traces.is_empty())
            }) {
                continue;
            }
            let sources = Vec::from_iter(of_system().flat_map(|part| part.sources.clone()));
            let Ok(read) = settings::read(&sources) else { continue };
            if read.services.is_empty() && read.settings.is_empty() {
                let heading = format!("files of {} that lead to no known service", system.name());
                let names = sources.iter().map(|source| &source.name);
                self.notes.extend(Note::listing(NoteKind::Ignored, &heading, names));
                self.notes
                    .extend(read.notes.into_iter().filter(|note| note.kind == NoteKind::Ignored));
                self.parts.retain(|part| !is_of_system(part));
            }
        }
    }
}

/// Replaces each unreadable file by a note, unless the user named it or it may affect the model.
fn drop_irrelevant_broken_files(parts: &mut Vec<Part>, notes: &mut Vec<Note>) {
    parts.retain(|part| {
        let Some(error) = &part.error else { return true };
        let matters = !part.is_file()
            || !part.unknown_releases.is_empty()
            || part.at.is_named()
            || part.sources.iter().any(may_matter);
        if !matters {
            let text = format!(
                "a file that cannot be read, and has no workloads or routes: {}",
                error.cause
            );
            notes.push(Note::new(NoteKind::Ignored, text, Some(error.place.clone())));
        }
        matters
    });
}

/// Clears the errors of files that can be read together with the others of their system.
fn pardon_fragments(parts: &mut [Part]) {
    let broken = parts.iter().filter(|part| part.error.is_some() && part.is_file());
    for system in SortedSet::from_iter(broken.filter_map(|part| part.outline.system)) {
        let of_system =
            Vec::from_iter(parts.iter_mut().filter(|part| part.outline.system == Some(system)));
        if settings::read(&Vec::from_iter(of_system.iter().flat_map(|part| part.sources.clone())))
            .is_ok()
        {
            of_system.into_iter().for_each(|part| part.error = None);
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
    let seen = SortedSet::from_iter(sources.flat_map(|source| namespaces::choose(source, chosen)));
    if let Some(unknown) =
        chosen.iter().find(|name| !seen.contains(*name) && !found.spans.has_namespace(name))
        && parts.iter().all(|part| part.error.is_none())
    {
        let cause = format!("no manifest or span is in the namespace `{}`", unknown.escape_debug());
        let fix = format!("leave it out; the manifests have {}", summary(&seen, "namespace"));
        return Err(bad("--namespace", &cause, &fix));
    }
    if chosen.iter().all(|name| !seen.contains(name))
        && seen.iter().all(|name| name == namespaces::DEFAULT)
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

/// Refuses settings of which nothing was understood, since their model would be made up.
pub(super) fn check_has_services(
    read: &settings::SystemSettings,
    path: &Path,
    notes: &[Note],
) -> Result<(), BadInput> {
    const NOTES_SHOWN: usize = 6;
    const NOTE_LENGTH: usize = 200;
    let is_stated = |setting: &settings::Setting| {
        setting.place.is_some() && setting.scope != settings::Scope::Stack
    };
    if !read.services.is_empty() || !read.routed.is_empty() || read.settings.iter().any(is_stated) {
        return Ok(());
    }
    let mut cause = "the files have no service that HMS can read".to_owned();
    let unknown = notes.iter().filter(|note| note.kind == NoteKind::Unknown);
    let ignored = unknown
        .chain(read.notes.iter().filter(|note| note.kind >= NoteKind::Unknown))
        .chain(notes.iter().filter(|note| note.kind == NoteKind::Ignored));
    let ignored = ignored.filter(|note| !note.text.contains(" is replaced by "));
    for note in ignored.take(NOTES_SHOWN) {
        cause +=
            &format!("\n  not read: {:.NOTE_LENGTH$}", note.text.replace(char::is_control, " "));
    }
    let fix = format!(
        "add traces, manifests with workloads, or the settings of a proxy with backends\n  \
         for manifests, import `{}`, or {RENDERERS}",
        kubectl_get(&[])
    );
    Err(bad(&path.display().to_string(), &cause, &fix))
}
