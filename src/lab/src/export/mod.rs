//! Writes the changes that a search recommends in the terms of a real system: as a fragment, or as
//! a diff against the user's files.
//!
//! **Contract.** No file of the user's is changed. The verdict is that of the settings as they are
//! written, after rounding and with their side effects.
//!
//! The kinds of an operation, such as `Get#1` and `Get#2`, are one operation to a real system, so a
//! change to one kind applies to all. The search does not see your files. The import marks settings
//! as `fixed` where they can be written for no call to a service. Other changes may still have no
//! place, such as those of one caller or under competing DestinationRules. The export leaves them
//! out, says why, and measures the rest. Files to patch must be plain and in UTF-8.

mod paths;
mod rendered;
mod sharing;

use std::path::{Path, PathBuf};

use hms_inputs::files::{self, FileError};
use hms_inputs::shell::quoted;
use hms_interop::error::BadInput;
use hms_interop::patch::{shows_secret, unified_diff};
use hms_interop::settings;
use hms_results::Build;
use hms_search::EvolveError;
use hms_search::{Finding, NoRecommendation, Recommendation, SearchError};
use hms_stack::Configuration;
use hms_study::trials::Step;
use serde_json::{Value, json};

use crate::Stop;
use crate::folders::FolderKind;
use crate::import::files::{Found, bad};
use crate::import::selection::{self, Selection};
use crate::translation::{SafeChanges, Translation, describe, endangered_writes, safe_changes};

pub use hms_interop::settings::{MissingFile, System};
pub use hms_search::Verdict;

/// What to export to.
#[derive(Clone, Debug)]
pub struct Options {
    /// The system in whose terms the changes are written.
    pub system: System,
    /// The user's files and folders. Without any, the result is a fragment.
    pub patch: Vec<PathBuf>,
    /// Whether the paths of a diff begin at the root of the files' Git repository, if they have one.
    pub from_repository: bool,
    /// The namespaces whose manifests are patched; empty: all.
    pub namespaces: Vec<String>,
    /// A file that gets the text.
    pub out: Option<PathBuf>,
    /// Replaces that file if it exists, unless it is one of those to patch.
    pub force: bool,
    /// Threads for a new verdict; 0: one per core.
    pub jobs: usize,
    /// The program.
    pub build: Build,
}

/// The progress of an export.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The written settings differ from the recommended ones, so their trials begin.
    Measuring,
}

/// A recommended setting that was not written.
#[derive(Clone, Debug)]
pub struct Omission {
    /// The setting in words: `calls to cart: retry.attempts = 3`.
    pub setting: String,
    /// Why, and what the user can do instead.
    pub reason: String,
}

/// Changes in the terms of a system.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The diff, or the fragment. Changes of Helm templates stand before the diff, as comments.
    pub text: String,
    /// The files that the diff changes or adds, by their paths in it.
    pub files: Vec<String>,
    /// The folder in which the diff applies; `None`: the working folder, which has all the files.
    pub root: Option<PathBuf>,
    /// The settings that apply with another value than the recommended one, in words.
    pub adjusted: Vec<String>,
    /// The settings without a counterpart.
    pub omitted: Vec<Omission>,
    /// What a user must know before applying the text.
    pub remarks: Vec<String>,
    /// Whether the verdict was measured again, because it is not that of the search.
    pub is_remeasured: bool,
    /// The written settings against the baseline.
    pub verdict: Verdict,
}

/// Changes in the terms of a system, before their verdict. Its fields are those of an [`Outcome`].
#[derive(Clone, Debug)]
pub struct Draft {
    /// The diff, or the fragment.
    pub text: String,
    files: Vec<String>,
    root: Option<PathBuf>,
    /// The settings that apply with another value than the recommended one, in words.
    pub adjusted: Vec<String>,
    /// The settings without a counterpart.
    pub omitted: Vec<Omission>,
    remarks: Vec<String>,
    /// The baseline with the settings as they are written.
    pub stack: Configuration,
    /// Whether every call and service then has the recommended settings.
    pub is_as_recommended: bool,
}

/// Why nothing was exported.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The folder has no confirmed changes.
    #[error(transparent)]
    Folder(#[from] NoRecommendation),
    /// A file cannot be read or patched, or is in the way.
    #[error(transparent)]
    Input(#[from] BadInput),
    /// The system or the files can take none of the changes.
    #[error("{}", nothing_to_write(*system, omitted))]
    NothingToWrite {
        /// The system.
        system: System,
        /// The changes; empty if the files have them already.
        omitted: Vec<Omission>,
    },
    /// What the system or the files can take of the changes does harm.
    #[error("{}", worse(headlines, omitted))]
    Worse {
        /// The figures of the written settings.
        headlines: Vec<String>,
        /// The changes that could not be written.
        omitted: Vec<Omission>,
    },
    /// The written settings cannot be simulated.
    #[error("the exported settings cannot be simulated, so nothing was written: {0}")]
    Verdict(String),
    /// The text cannot be written.
    #[error(transparent)]
    Write(#[from] FileError),
    /// The caller has stopped it.
    #[error("interrupted; nothing was written")]
    Interrupted,
}

fn nothing_to_write(system: System, omitted: &[Omission]) -> String {
    if omitted.is_empty() {
        return "there is nothing to export: the files have the recommended settings already"
            .to_owned();
    }
    let lines: Vec<String> = omitted
        .iter()
        .map(|omission| format!("  {}: {}", omission.setting, omission.reason))
        .collect();
    format!(
        "none of the changes can be written for {}:\n{}\n  fix: if these are the system and the \
         files of the scenario, follow the reasons above, or import and search again",
        system.name(),
        lines.join("\n")
    )
}

fn worse(headlines: &[String], omitted: &[Omission]) -> String {
    let mut lines = vec![
        "nothing was written: the part of the changes that this system can take is significantly \
         worse than your settings"
            .to_owned(),
    ];
    lines.extend(headlines.iter().map(|headline| format!("  {headline}")));
    lines.extend(
        omitted
            .iter()
            .map(|omission| format!("  not written: {}: {}", omission.setting, omission.reason)),
    );
    lines.push("  fix: keep your settings, or import and search again".to_owned());
    lines.join("\n")
}

impl Outcome {
    /// The object of `hms export --to SYSTEM --json`.
    pub fn to_json(&self) -> Value {
        let omission =
            |omitted: &Omission| json!({ "setting": omitted.setting, "reason": omitted.reason });
        json!({
            "text": self.text,
            "files": self.files,
            "root": self.root.as_ref().map(|root| root.display().to_string()),
            "adjusted": self.adjusted,
            "omitted": self.omitted.iter().map(omission).collect::<Vec<_>>(),
            "remarks": self.remarks,
            "remeasured": self.is_remeasured,
            "verdict": self.verdict.finding,
            "warnings": self.verdict.warnings,
            "headlines": self.verdict.headlines,
        })
    }
}

/// Exports the recommendation in the folder of `hms evolve SCENARIO`.
pub fn export(
    folder: &Path,
    options: &Options,
    progress: &dyn Fn(Event),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    export_changes(&read_recommendation(folder)?, folder, options, progress, stop)
}

/// Exports any confirmed changes. `folder` is only for the commands that messages propose.
pub fn export_changes(
    recommendation: &Recommendation,
    folder: &Path,
    options: &Options,
    progress: &dyn Fn(Event),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    let Draft { text, files, root, adjusted, omitted, remarks, stack, is_as_recommended } =
        draft(recommendation, folder, options, stop)?;

    // Judge the settings as they were written, which may differ from the recommended ones.
    let is_verdict_valid = is_as_recommended && !recommendation.is_outdated;
    let verdict = if is_verdict_valid {
        recommendation.verdict.clone()
    } else {
        progress(Event::Measuring);
        let watch = |_: Step| !stop();
        match recommendation.measure(&stack, options.jobs, &options.build, &watch) {
            Ok(verdict) => verdict,
            Err(SearchError::Folder(EvolveError::Interrupted)) => return Err(Error::Interrupted),
            Err(error) => return Err(Error::Verdict(error.to_string())),
        }
    };
    if matches!(verdict.finding, Finding::Worse | Finding::Infeasible) {
        return Err(Error::Worse {
            headlines: [verdict.headlines, verdict.warnings].concat(),
            omitted,
        });
    }
    if let Some(out) = &options.out {
        files::replace(out, text.as_bytes())?;
    }
    Ok(Outcome {
        text,
        files,
        root,
        adjusted,
        omitted,
        remarks,
        is_remeasured: !is_verdict_valid,
        verdict,
    })
}

/// Writes changes in the terms of a system, but neither judges nor stores the text.
///
/// # Errors
/// If a file cannot be patched, nothing can be written, or what can would repeat writes.
pub fn draft(
    recommendation: &Recommendation,
    folder: &Path,
    options: &Options,
    stop: Stop<'_>,
) -> Result<Draft, Error> {
    let unless_stopped = |error: BadInput| if stop() { Error::Interrupted } else { error.into() };
    let (found, selection) = read_files(folder, options, stop).map_err(unless_stopped)?;
    let translation = Translation::new(&recommendation.inputs);
    let SafeChanges { safe, withheld, moved } = safe_changes(recommendation, &found.settings)?;
    let mut written =
        settings::export(options.system, &translation.request(&safe, &found.settings))?;
    for setting in moved {
        written.remark(format!(
            "The files have {}, from which the search did not start. Its figures for your settings \
             do not hold for them.",
            describe(&setting)
        ));
    }
    written.files.retain(|file| file.before.as_ref() != Some(&file.after));
    let omitted = omissions(recommendation, withheld.iter().chain(&written.unsupported));
    if written.files.is_empty() {
        return Err(Error::NothingToWrite { system: options.system, omitted });
    }
    let (text, root, files) = if options.patch.is_empty() {
        let texts: Vec<&str> = written.files.iter().map(|file| file.after.as_str()).collect();
        // Only manifests come in several files.
        (texts.join("---\n"), None, Vec::new())
    } else {
        let comments =
            rendered::carry_back(&mut written, &selection.parts, stop).map_err(unless_stopped)?;
        let root = paths::make_relative(&mut written.files, options.from_repository)?;
        let names = written.files.iter().map(|file| file.name.clone()).collect();
        let text = comments + &unified_diff(&written.files);
        if shows_secret(&text, &written.files) {
            written.remark("The diff seems to show a secret, such as a password. Do not share it.");
        }
        (text, root, names)
    };

    let effect = translation.effect(recommendation, &written.applied).map_err(Error::Verdict)?;
    if let Some(writes) = endangered_writes(recommendation, &effect.stack) {
        let headline = format!("As they can be written, they would repeat the writes to {writes}.");
        return Err(Error::Worse { headlines: vec![headline], omitted });
    }

    effect.reads_left_out.into_iter().for_each(|sentence| written.remark(sentence));

    Ok(Draft {
        text,
        files,
        root,
        adjusted: effect.adjusted,
        omitted,
        remarks: recommendation.correction.iter().cloned().chain(written.remarks).collect(),
        stack: effect.stack,
        is_as_recommended: effect.is_as_recommended && recommendation.parameters.is_empty(),
    })
}

/// The settings that cannot be written, then the parameters that no real system has.
fn omissions<'a>(
    recommendation: &Recommendation,
    unsupported: impl Iterator<Item = &'a settings::Unsupported>,
) -> Vec<Omission> {
    let of_system = unsupported.map(|change| Omission {
        setting: describe(&change.setting),
        reason: change.reason.clone(),
    });
    let of_stack = recommendation.parameters.iter().map(|setting| Omission {
        setting: setting.clone(),
        reason: "only HMS's own stack has it; use best/recommended.toml there".to_owned(),
    });
    of_system.chain(of_stack).collect()
}

fn read_recommendation(folder: &Path) -> Result<Recommendation, NoRecommendation> {
    let what = match FolderKind::of(folder) {
        FolderKind::Sweep => "holds a sweep, which recommends no changes",
        FolderKind::Run if hms_results::read(folder).is_ok() => {
            "holds a single run, which recommends no changes"
        }
        FolderKind::Run | FolderKind::Search | FolderKind::Algorithms => {
            return Recommendation::read(folder);
        }
    };
    Err(NoRecommendation::OtherKind { folder: folder.to_owned(), what })
}

/// Reads the files to patch, and checks that the output replaces nothing by mistake.
fn read_files(
    folder: &Path,
    options: &Options,
    stop: Stop<'_>,
) -> Result<(Found, Selection), BadInput> {
    let mut found = Found::read(&options.patch)?;
    let command = |paths: &str| {
        let system = options.system.name();
        let out =
            options.out.as_ref().map_or(String::new(), |file| format!(" --out {}", quoted(file)));
        let force = if options.force { " --force" } else { "" };
        format!("hms export {} --to {system} --patch {paths}{out}{force}", quoted(folder))
    };
    let request = selection::Request {
        paths: &options.patch,
        has_model: true,
        namespaces: &options.namespaces,
        target: Some(options.system),
        command: &command,
        stop,
    };
    let selection = Selection::make(&mut found, &request)?;
    if let Some(first) = options.patch.first()
        && found.settings.is_empty()
    {
        let fix = "name the manifests or configuration files to change";
        return Err(bad(&first.display().to_string(), "it has no settings of a service", fix));
    }
    if options.system == System::Nginx {
        let others_beside = |file: &str| paths::others_beside(file, &found.settings);
        settings::check_included_folders(&found.settings, &others_beside)?;
    }
    let Some(out) = &options.out else { return Ok((found, selection)) };
    let name = out.display().to_string();
    if found.has_used(out) || (out.exists() && !out.is_file()) {
        let cause = "it is one of the files to patch, or no plain file";
        return Err(bad(&name, cause, "name a new file, as in --out changes.diff"));
    }
    if !options.force && out.symlink_metadata().is_ok() {
        let fix = "choose another name with --out, or replace it with --force";
        return Err(bad(&name, "the file exists", fix));
    }
    Ok((found, selection))
}
