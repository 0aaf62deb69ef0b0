//! Imports and reviews the user's files and exports a patch, as the commands do.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use hms_inputs::Inputs;
use hms_lab::export::System;
use hms_lab::review::Review;
use hms_lab::{export, import, review};
use hms_machine::format::counted;
use hms_results::Build;
use hms_trial::settings::Scope;

use super::{Desk, Report};
use crate::view::advice;
use crate::view::exchange::{ExportRequest, Exported, ImportRequest, Imported};
use crate::view::risks::Fixed;

/// Imports into a new scenario file in `folder`.
pub fn import(desk: &Desk, request: ImportRequest, folder: &Path) {
    if let Err(error) = fs::create_dir_all(folder) {
        return desk
            .show_error(format!("Cannot write the model to {}: {error}.", folder.display()));
    }
    let options = import::Options {
        out: free_file(folder, &request.paths),
        force: false,
        sampling: request.sampling,
        clients: request.clients,
        patience: None,
        has_faults: true,
        backends: Vec::new(),
        namespaces: Vec::new(),
    };
    match import::import(&request.paths, &options, &|| desk.control.stops()) {
        Ok(outcome) => {
            let sentence = sentence(&outcome);
            let import::Outcome { scenario, settings_files, notes, .. } = outcome;
            let imported = Imported { request, scenario, settings_files, notes, sentence };
            desk.report(Report::Imported(Box::new(imported)));
        }
        Err(import::Error::Interrupted) => {}
        Err(error) => desk.show_error(error.to_string()),
    }
}

/// A file that does not exist yet, named after the first of the imported ones.
fn free_file(folder: &Path, imported: &[PathBuf]) -> PathBuf {
    let first =
        imported.first().and_then(|path| path.file_name()).unwrap_or_default().to_string_lossy();
    let stem = first.split('.').find(|part| !part.is_empty()).unwrap_or("imported");
    let names =
        std::iter::once(stem.to_owned()).chain((2..).map(|number| format!("{stem}-{number}")));
    let mut files = names.map(|name| folder.join(format!("{name}.toml")));
    let is_free = |file: &PathBuf| !file.exists() && !file.with_extension("stack.toml").exists();
    files.find(is_free).expect("there are more numbers than files")
}

fn sentence(outcome: &import::Outcome) -> String {
    let services = counted(outcome.inputs.scenario().services.len(), "service");
    match &outcome.check {
        Some(Ok(check)) => format!("Imported {services}. {}", check.sentence()),
        Some(Err(error)) => {
            format!("Imported {services}. The model could not be checked: {error}.")
        }
        None => format!("Imported {services}. Without traces, all times and rates are assumed."),
    }
}

/// Writes the recommended changes as a text. No file is changed.
pub fn export(desk: &Desk, request: ExportRequest) {
    let options = options_of(&request);
    let outcome = match export::export(&request.folder, &options, &|_| {}, &|| desk.control.stops())
    {
        Err(export::Error::Interrupted) => return,
        outcome => outcome.map_err(|error| advice::failure(&error)),
    };
    desk.report(Report::Exported(request, Box::new(outcome)));
}

/// Reviews a model.
pub fn review(desk: &Desk, model: &Inputs, options: &review::Options) {
    let outcome = match review::review(model, options, &counter(desk), &|| desk.control.stops()) {
        Err(review::Error::Interrupted) => return,
        outcome => outcome.map_err(|error| error.to_string()),
    };
    desk.report(Report::Reviewed(desk.job, Box::new(outcome)));
}

fn options_of(request: &ExportRequest) -> export::Options {
    export::Options {
        system: request.system,
        patch: request.files.clone(),
        from_repository: true,
        namespaces: Vec::new(),
        out: None,
        force: false,
        jobs: 0,
        build: Build::default(),
    }
}

/// Reports the progress of a review.
fn counter(desk: &Desk) -> impl Fn(review::Event) + Sync {
    let expected = AtomicU64::new(1);
    let trials = AtomicU64::new(0);
    move |event| match event {
        review::Event::Planned { trials, .. } => expected.store(trials as u64, Ordering::Relaxed),
        review::Event::TrialEnded => {
            let done = trials.fetch_add(1, Ordering::Relaxed);
            let share = done as f32 / expected.load(Ordering::Relaxed) as f32;
            // Each report costs a frame.
            if done.is_multiple_of(8) {
                desk.report(Report::Reviewing(desk.job, share.min(0.98)));
            }
        }
    }
}

/// Judges the remedies of some findings together, and writes their patch of `files` if they pass.
pub fn fix(desk: &Desk, model: &Inputs, risks: &Review, chosen: &[usize], files: Vec<PathBuf>) {
    let stop = &|| desk.control.stops();
    let fix = match review::fix(model, risks, chosen, &counter(desk), stop) {
        Ok(fix) => fix,
        Err(review::Error::Interrupted) => return,
        Err(error) => return desk.show_error(error.to_string()),
    };
    let exported = fix.recommendation.as_ref().and_then(|confirmed| {
        let request =
            ExportRequest { folder: PathBuf::new(), system: system_for(confirmed)?, files };
        let outcome = export::export_changes(
            confirmed,
            &request.folder,
            &options_of(&request),
            &|_| {},
            stop,
        );
        Some(Exported { request, outcome: Some(outcome.map_err(|error| advice::failure(&error))) })
    });
    if !stop() {
        desk.report(Report::Fixed(desk.job, Box::new(Fixed { fix, exported })));
    }
}

/// Kubernetes for replicas and probes alone, and else the proxy. The export of a mesh writes both.
fn system_for(confirmed: &hms_search::Recommendation) -> Option<System> {
    let systems = System::all_named(&confirmed.inputs.stack().systems);
    let is_of_pods = confirmed.changes.iter().all(|(scope, ..)| matches!(scope, Scope::Service(_)));
    systems
        .iter()
        .rfind(|system| (**system == System::Kubernetes) == is_of_pods)
        .or(systems.last())
        .copied()
}
