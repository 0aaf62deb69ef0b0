//! Turns the files of an import into parts: single files, rendered overlays and rendered charts.
//!
//! The releases that a part declares for Argo CD, Flux or Helmfile belong to it. For a chart without
//! any, each file such as `values-prod.yaml` is an environment.

use std::path::{Path, PathBuf};

use hms_interop::error::BadInput;
use hms_interop::note::{Note, NoteKind};
use hms_interop::repository::origins::Origins;
use hms_interop::repository::outline::Outline;
use hms_interop::repository::releases::{in_helmfile, in_manifests};
use hms_interop::repository::{helm, namespaces};
use hms_interop::settings::{self, System};
use hms_interop::source::Source;
use hms_machine::sorted::SortedSet;

use super::files::{Found, Located, bad, read_source};
use super::layout::{self, CHART, canonical, file_name, folder_of};
use super::release::{Release, find_folder};
use super::render::{Overlay, Renderer};
use super::unrendered::Unrendered;

/// Most overlays and charts of one import. Each takes about 0.1 s.
const RENDERINGS_MAX: usize = 300;

/// Where the settings of a part come from.
#[derive(Clone, Debug)]
pub(crate) enum Origin {
    File,
    Overlay(Box<Overlay>),
    /// A chart, with these files of values.
    Chart(Vec<PathBuf>),
}

/// Settings that are taken or left as a whole.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    /// The file, kustomization or `Chart.yaml`.
    pub(super) at: Located,
    pub(crate) origin: Origin,
    pub(crate) sources: Vec<Source>,
    pub(super) outline: Outline,
    /// Those whose output is among the sources.
    pub(crate) releases: Vec<Release>,
    /// The releases that it declares, and that HMS cannot render.
    pub(super) unknown_releases: Vec<Unrendered>,
    /// Why it cannot be imported.
    pub(super) error: Option<BadInput>,
}

impl Part {
    fn new(at: &Located, origin: Origin, sources: Result<Vec<Source>, BadInput>) -> Part {
        let error = sources.as_ref().err().cloned();
        let mut sources = sources.unwrap_or_default();
        sources.retain(settings::recognize);
        Part {
            at: at.clone(),
            origin,
            sources,
            outline: Outline::default(),
            releases: Vec::new(),
            unknown_releases: Vec::new(),
            error,
        }
    }

    fn add(&mut self, rendered: Result<Release, BadInput>) {
        match rendered {
            Ok(release) => {
                self.sources.extend(
                    release.output.iter().filter(|source| settings::recognize(source)).cloned(),
                );
                self.releases.push(release);
            }
            Err(error) => _ = self.error.get_or_insert(error),
        }
    }

    /// Renders the releases that it declares, and adds the folders of their charts to `charts`.
    fn add_declared(
        &mut self,
        found: &Found,
        renderer: &mut Renderer<'_>,
        charts: &mut Vec<PathBuf>,
    ) {
        let file = self.at.path.clone();
        let declarations = if layout::is_helmfile(&file) {
            read_source(&file).ok().as_ref().and_then(in_helmfile).unwrap_or_else(|| {
                let name = format!("those of {}", file.display());
                self.unknown_releases.push(Unrendered { name, ..Unrendered::default() });
                Vec::new()
            })
        } else {
            let is_beside =
                |source: &&Source| folder_of(Path::new(&source.name)) == folder_of(&file);
            in_manifests(&self.sources, &|| {
                found.settings.iter().filter(is_beside).cloned().collect()
            })
        };
        let mut failure = None;
        for declaration in declarations {
            let name = declaration.name.clone();
            let namespace = declaration.namespace.clone();
            let unrendered = |name| Unrendered { name, namespace: namespace.clone(), charts: None };
            let folders = declaration.chart.as_ref().and_then(|path| find_folder(&file, path));
            if declaration.needs_controller {
                let charts = folders.map(|[_, folder]| canonical(&folder));
                self.unknown_releases.push(Unrendered { charts, ..unrendered(name) });
                continue;
            }
            let Some([base, folder]) = folders.filter(|_| charts.len() < RENDERINGS_MAX) else {
                self.unknown_releases.push(unrendered(name));
                continue;
            };
            if !folder.join(CHART).is_file()
                && declaration.layers.iter().any(|layer| {
                    matches!(layer, hms_interop::repository::releases::Layer::Unknown(_))
                })
            {
                self.unknown_releases
                    .push(unrendered(format!("{name} (Argo CD overrides its files)")));
            }
            // Other folders are found by themselves, and a chart of applications may list itself.
            if !folder.join(CHART).is_file() || canonical(&folder.join(CHART)) == canonical(&file) {
                continue;
            }
            charts.push(canonical(&folder));
            match Release::declared(declaration, &base, &folder)
                .and_then(|release| renderer.release(release))
            {
                Err(error) => {
                    self.unknown_releases.push(unrendered(format!("{name} ({})", error.cause)));
                    failure.get_or_insert(error);
                }
                rendered => self.add(rendered),
            }
        }
        if !self.releases.iter().any(|release| release.is_declared) {
            self.error = self.error.take().or(failure);
        }
    }

    /// Adds where the lines of its rendered sources come from.
    pub(super) fn trace(&self, origins: &mut Origins) {
        if let Origin::Overlay(overlay) = &self.origin
            && !overlay.is_plain
            && let Some(rendered) = self.sources.first()
        {
            let inputs = overlay
                .inputs
                .iter()
                .filter_map(|path| read_source(&layout::relative(path, Path::new("."))).ok());
            origins.add_overlay(rendered, &Vec::from_iter(inputs));
        }
        for release in &self.releases {
            for rendered in &release.output {
                let name = rendered.rendered_from().unwrap_or_default();
                // The template of a packed chart has no file.
                let template = read_source(Path::new(name))
                    .unwrap_or_else(|_| Source { name: name.to_owned(), text: String::new() });
                origins.add_template(rendered, &template, &release.layers);
            }
        }
    }

    /// Its file, kustomization or `Chart.yaml`.
    pub(crate) fn path(&self) -> &Path {
        &self.at.path
    }

    pub(super) fn is_file(&self) -> bool {
        matches!(self.origin, Origin::File)
    }

    pub(super) fn values(&self) -> &[PathBuf] {
        if let Origin::Chart(values) = &self.origin { values } else { &[] }
    }

    /// The environment that its path names, below the folder that the user has named.
    pub(super) fn environment(&self) -> Option<&'static str> {
        let path = self.values().last().unwrap_or(&self.at.path);
        layout::environment(path.strip_prefix(&self.at.root).ok()?)
    }
}

/// Each file as a part, with nothing rendered.
pub(super) fn of_files(found: &Found) -> Vec<Part> {
    let part = |(at, range): &(Located, std::ops::Range<usize>)| {
        Part::new(at, Origin::File, Ok(found.settings[range.clone()].to_vec()))
    };
    found.files.iter().map(part).collect()
}

/// The charts, the overlays on which no other builds, and the files that belong to neither.
pub(super) fn assemble(
    found: &Found,
    chosen: &[String],
    renderer: &mut Renderer<'_>,
    notes: &mut Vec<Note>,
) -> Result<Vec<Part>, BadInput> {
    let overlays = Vec::from_iter(found.kustomizations.iter().map(|at| Overlay::scan(&at.path)));
    let inputs =
        |overlay: &Overlay| Vec::from_iter(overlay.inputs[1..].iter().map(|path| canonical(path)));
    let loaded = SortedSet::from_iter(overlays.iter().flat_map(inputs));
    let usable =
        overlays.iter().filter(|overlay| overlay.obstacle.is_none() && !overlay.is_component);
    let bases = SortedSet::from_iter(usable.flat_map(inputs));
    let folders = SortedSet::from_iter(overlays.iter().map(|overlay| folder_of(&overlay.file)));
    let mut unlisted = Vec::new();
    let mut parts = of_files(found);
    parts.retain(|part| {
        let is_manifest = |source| settings::system_of(source) == Some(System::Kubernetes);
        if loaded.contains(&canonical(&part.at.path)) {
            return false;
        }
        let is_unlisted = !part.at.is_named()
            && !part.sources.is_empty()
            && part.sources.iter().all(is_manifest)
            && part.at.path.ancestors().any(|folder| folders.contains(folder));
        if is_unlisted {
            unlisted.push(part.at.path.display().to_string());
        }
        !is_unlisted
    });
    let mut tops = Vec::new();
    for (at, overlay) in found.kustomizations.iter().zip(&overlays) {
        let file = canonical(&at.path);
        if overlay.is_component && !loaded.contains(&file) {
            unlisted.push(folder_of(&at.path).display().to_string());
        } else if !overlay.is_component && !bases.contains(&file) {
            tops.push((at, overlay));
        }
    }
    notes.extend(Note::listing(NoteKind::Ignored, "listed by no kustomization", unlisted));
    let releases = releases(found);
    let mut all = tops.iter().map(|top| top.0).chain(releases.iter().map(|release| release.0));
    if let Some(at) = all.nth(RENDERINGS_MAX) {
        let cause = format!("there are more than {RENDERINGS_MAX} overlays and charts");
        let fix = format!("name those of one system, such as {}", folder_of(&at.path).display());
        return Err(bad(&at.root.display().to_string(), &cause, &fix));
    }
    for (at, overlay) in tops {
        let sources = if overlay.is_plain && overlay.obstacle.is_none() {
            overlay.inputs.iter().map(|path| read_source(path)).collect()
        } else {
            renderer.overlay(overlay, folder_of(&at.path)).map(|source| vec![source])
        };
        parts.push(Part::new(at, Origin::Overlay(Box::new(overlay.clone())), sources));
    }
    let mut declared = Vec::new();
    parts.iter_mut().for_each(|part| part.add_declared(found, renderer, &mut declared));
    let is_replaced = |at: &Located, declared: &[PathBuf]| {
        !at.is_named() && declared.contains(&canonical(folder_of(&at.path)))
    };
    for (at, values) in releases {
        if !is_replaced(at, &declared) {
            let rendered = render_chart(at, &values, chosen, renderer);
            let mut part = Part::new(at, Origin::Chart(values), Ok(Vec::new()));
            part.add(rendered);
            part.add_declared(found, renderer, &mut declared);
            parts.push(part);
        }
    }
    parts.retain(|part| {
        !matches!(part.origin, Origin::Chart(_)) || !is_replaced(&part.at, &declared)
    });
    let values = parts.iter().flat_map(|part| &part.releases).flat_map(Release::files);
    let values = SortedSet::from_iter(values.map(canonical));
    // Values may look like the settings of an application.
    parts.retain(|part| !values.contains(&canonical(&part.at.path)));
    let unused = found.values.iter().filter(|file| !values.contains(&canonical(file)));
    let unused =
        unused.map(|file| file.display().to_string()).filter(|name| name.contains("values"));
    let heading = "values for Helm, which apply only if you name them after their chart";
    notes.extend(Note::listing(NoteKind::Unknown, heading, unused));
    Ok(parts)
}

/// A chart that the user names goes into the first chosen namespace, unless it has one of them.
fn render_chart(
    at: &Located,
    values: &[PathBuf],
    chosen: &[String],
    renderer: &mut Renderer<'_>,
) -> Result<Release, BadInput> {
    let folder = folder_of(&at.path);
    let release = Release::of_chart(folder, values)?;
    if chosen.is_empty() || !(at.is_named() || folder == at.root) {
        return renderer.release(release);
    }
    let has_chosen = |rendered: &Release| {
        let mut seen = rendered
            .output
            .iter()
            .flat_map(|source| namespaces::choose(&mut source.clone(), chosen));
        seen.any(|name| chosen.contains(&name))
    };
    match renderer.release(release.clone()) {
        Ok(rendered) if has_chosen(&rendered) => Ok(rendered),
        Ok(_) | Err(_) => {
            renderer.release(Release { namespace: chosen.first().cloned(), ..release })
        }
    }
}

/// Each chart with the values that the user has named; or else with its defaults, and with each
/// file of values that seems to be for it.
fn releases(found: &Found) -> Vec<(&Located, Vec<PathBuf>)> {
    let mut releases = Vec::new();

    for (at, named) in &found.charts {
        let is_library =
            |chart: Source| chart.text.lines().any(|line| line.trim_end() == "type: library");
        if read_source(&at.path).is_ok_and(is_library) {
            continue;
        }
        releases.push((at, named.clone()));
        if !named.is_empty() || at.is_named() {
            continue;
        }
        let folder = folder_of(&at.path);
        let defaults = read_source(&folder.join("values.yaml"));
        let is_own = |file: &Path| {
            if found.charts.iter().any(|(other, _)| file.starts_with(folder_of(&other.path))) {
                return file.starts_with(folder);
            }
            let names = found.charts.iter().map(|(chart, _)| file_name(folder_of(&chart.path)));
            // `shop-admin-values.yaml` is not for `shop`, if there is a chart `shop-admin`.
            let meant = names
                .filter(|name| file.to_string_lossy().contains(name))
                .max_by_key(|name| name.len());
            let is_of_overlay = layout::kustomization_in(folder_of(file)).is_some();
            let may_be =
                (found.charts.len() == 1 && !is_of_overlay) || meant == Some(file_name(folder));
            let fits =
                |values| defaults.as_ref().is_ok_and(|defaults| helm::overrides(&values, defaults));
            may_be && read_source(file).is_ok_and(fits)
        };
        for file in found.values.iter().filter(|file| is_own(file)) {
            releases.push((at, vec![file.clone()]));
        }
    }
    releases
}
