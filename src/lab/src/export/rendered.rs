//! Carries changes of rendered manifests back to where they come from.

use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use hms_inputs::text_files::read_text;
use hms_interop::error::BadInput;
use hms_interop::patch::FileChange;
use hms_interop::repository::{changes, kustomization, namespaces, values};
use hms_interop::settings::Export;
use hms_interop::source::Source;
use hms_machine::sorted::SortedSet;

use super::sharing;
use crate::Stop;
use crate::import::files::{bad, read_source};
use crate::import::layout::{canonical, folder_of, relative};
use crate::import::parts::{Origin, Part};
use crate::import::release::Release;
use crate::import::render::{Overlay, Renderer};

/// Replaces the changes of an overlay's output by patches in that overlay. Those of a chart go
/// into its values where one value sets the field. The rest is returned as comments.
pub(super) fn carry_back(
    export: &mut Export,
    parts: &[Part],
    stop: Stop<'_>,
) -> Result<String, BadInput> {
    let releases = Vec::from_iter(parts.iter().flat_map(|part| &part.releases));
    let mut patched = Vec::new();
    let mut values_files = Vec::new();
    for part in parts {
        for release in &part.releases {
            let mut changed = release.clone();
            match patch_values(&mut changed, &releases, &export.files, stop)? {
                Some(file) if may_edit(&file.name, release, part, export) => {
                    values_files.push(file);
                    patched.push(changed);
                }
                Some(_) | None => patched.push(release.clone()),
            }
        }
    }

    let mut comments = String::new();
    for file in std::mem::take(&mut export.files) {
        let Some(before) = file.before.as_deref().map(namespaces::restore) else {
            export.files.push(file);
            continue;
        };
        let before = Source { name: file.name, text: before };
        let after = namespaces::restore(&file.after);
        let Some(origin) = before.rendered_from() else {
            export.files.push(FileChange::edited(&before, after));
            continue;
        };
        let part =
            parts.iter().find(|part| part.sources.iter().any(|source| source.name == before.name));
        let of_chart = patched
            .iter()
            .flat_map(|release| &release.output)
            .find(|source| source.name == before.name);
        if of_chart.is_none()
            && let Some(Origin::Overlay(overlay)) = part.map(|part| &part.origin)
        {
            export.files.extend(patch_overlay(overlay, &before, after, stop)?);
            export.remark(format!(
                "A patched copy of {} was rendered again: it has these changes and no others.",
                folder_of(&overlay.file).display()
            ));
            continue;
        }
        let before = of_chart.unwrap_or(&before);
        if changes::steps(before, &after)?.is_empty() {
            continue;
        }
        // The template of a packed chart has no file.
        let template = read_text(Path::new(origin)).unwrap_or_default();
        let origin = origin.replace(char::is_control, "?");
        comments += &format!("# {origin}\n");
        for line in changes::describe(before, &after, &template)? {
            comments += &format!("#   {line}\n");
        }
        export.remark(format!("Make the changes of {origin} by hand, as the comments say."));
    }
    for file in values_files {
        export.remark(format!(
            "The chart was rendered again with the patched {}: only recommended fields change.",
            file.name
        ));
        export.files.push(file);
    }
    Ok(comments)
}

/// Whether a file of values is for this environment alone, or the user has chosen it. A remark says
/// who else reads it.
fn may_edit(file: &str, release: &Release, part: &Part, export: &mut Export) -> bool {
    let name = file.escape_debug();
    if !release.is_declared {
        if release.layers.len() == 1 {
            export.remark(format!(
                "{name} has the defaults of every installation. To change only one, name its values after the chart."
            ));
        }
        return true;
    }

    let Some(reader) = sharing::other_reader(Path::new(file), part, &release.folder) else {
        return true;
    };
    let reader = relative(&reader, Path::new(".")).display().to_string();
    export.remark(format!(
        "{name} stays as it is, since {} may use it too. Set the values for this release alone.",
        reader.escape_debug()
    ));
    false
}

/// Sets those values in the last file of a release with which Helm renders wanted changes and no
/// others. A file that several of these releases use stays as it is.
fn patch_values(
    release: &mut Release,
    all: &[&Release],
    wanted: &[FileChange],
    stop: Stop<'_>,
) -> Result<Option<FileChange>, BadInput> {
    let layer = release.layers.iter().rposition(|layer| layer.is_file).unwrap_or(0);
    let original = release.layers[layer].source.clone();
    let users = all
        .iter()
        .filter(|other| other.layers.iter().any(|values| values.source.name == original.name));
    if users.count() > 1 || (layer == 0 && release.is_declared) {
        return Ok(None);
    }
    let mut edits = Vec::new();
    let mut allowed = SortedSet::new();
    for rendered in &release.output {
        let Some(file) = wanted.iter().find(|file| file.name == rendered.name) else { continue };
        let after = namespaces::restore(&file.after);
        let template =
            read_text(Path::new(rendered.rendered_from().unwrap_or_default())).unwrap_or_default();
        edits.extend(values::likely_edits(rendered, &after, &template, &release.layers)?);
        allowed.extend(changes::steps(rendered, &after)?);
    }
    for edit in edits {
        let Ok(values) = release.layers[layer].with(&edit) else { continue };
        let mut trial = release.clone();
        trial.layers[layer] = values;
        let Ok(trial) = Renderer::new(stop).release(trial) else { continue };
        let [before, after] = [&*release, &trial].map(|side| Source {
            name: original.name.clone(),
            text: side.output.iter().flat_map(|source| ["---\n", &source.text]).collect(),
        });
        let steps = changes::steps(&before, &after.text)?;
        // The way back is longer if an object has gone.
        if !steps.is_empty()
            && steps.is_subset(&allowed)
            && changes::steps(&after, &before.text)?.len() == steps.len()
        {
            *release = trial;
        }
    }
    let text = &release.layers[layer].source.text;
    Ok((*text != original.text).then(|| FileChange::edited(&original, text.clone())))
}

/// The files with which an overlay renders `wanted`, which a patched copy of it has to prove.
fn patch_overlay(
    overlay: &Overlay,
    rendered: &Source,
    wanted: String,
    stop: Stop<'_>,
) -> Result<Vec<FileChange>, BadInput> {
    let own = read_source(&overlay.file)?;
    let is_taken = |path: &str| Path::new(path).symlink_metadata().is_ok();
    let files = kustomization::patch(&own, rendered, &wanted, &is_taken)?;
    let no_copy = |error: io::Error| {
        let cause = format!("the overlay cannot be copied to check the patch: {error}");
        bad(&own.name, &cause, "make room in the folder for temporary files")
    };
    let scratch = tempfile::tempdir().map_err(no_copy)?;
    let copy = copy_patched(overlay, &files, scratch.path()).map_err(no_copy)?;
    let fix = "pipe the rendered manifests to `--patch -`, which lists the changes to make by hand";
    let again = Renderer::new(stop)
        .overlay(overlay, &copy)
        .map_err(|error| bad(&own.name, &format!("with the patch, {}", error.cause), fix))?;
    let wanted = Source { name: rendered.name.clone(), text: wanted };
    let Some(object) = kustomization::first_difference(&wanted, &again)? else { return Ok(files) };
    let cause = format!(
        "a patch would not act: a later step of the overlay, such as `replacements` or \
         `transformers`, changes the {object} again"
    );
    Err(bad(&own.name, &cause, fix))
}

/// Copies all that an overlay loads below `scratch`, with the changes. Returns its folder there.
fn copy_patched(overlay: &Overlay, changes: &[FileChange], scratch: &Path) -> io::Result<PathBuf> {
    let folder = folder_of(&overlay.file);
    let real = canonical(folder);
    let in_copy = |path: &Path| {
        // Resolving `..` here keeps every path below `scratch`.
        let mut inside = PathBuf::new();
        for step in real.join(path.trim_prefix(folder)).components() {
            if let Component::Normal(name) = step {
                inside.push(name);
            } else if step == Component::ParentDir {
                inside.pop();
            }
        }
        scratch.join(inside)
    };
    for input in &overlay.inputs {
        let copy = in_copy(input);
        fs::create_dir_all(folder_of(&copy))?;
        fs::write(copy, fs::read(input)?)?;
    }
    for change in changes {
        fs::write(in_copy(Path::new(&change.name)), &change.after)?;
    }
    Ok(in_copy(folder))
}
