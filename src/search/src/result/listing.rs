//! All searches in a folder of results, each in a few facts. Only small files are read.

use std::error::Error;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use chrono::{DateTime, Utc};
use serde::Deserialize;

use super::about::About;
use super::folder::{StoredResult, has_ended};
use super::launch::{self, Launch};
use super::summary::Summary;
use crate::campaign::variant::Variant;
use crate::goals::objective::Objective;
use crate::stages::verdict::{Finding, Outcome};
use crate::storage::tables::{GENERATIONS, HISTORY, LEADERS};
use crate::storage::{RESULT_FILE, SCENARIO_SEARCH, SEARCHES, TRIAL_LOG};

/// The last bytes of every whole Parquet file.
const PARQUET_END: [u8; 4] = *b"PAR1";

/// A search, or a comparison of methods.
#[derive(Clone, Debug, PartialEq)]
pub struct Listed {
    /// Where it is.
    pub folder: PathBuf,
    /// The name of its scenario or campaign.
    pub system: String,
    /// Its method, as far as the folder has it.
    pub method: Variant,
    /// Its master seed.
    pub seed: Option<u64>,
    /// When it began. Of an earlier release, it is when its last trial ended.
    pub date: Option<SystemTime>,
    /// Equal for searches that differ only in method and seed; `None` if it cannot be repeated.
    pub problem: Option<u64>,
    /// How far it is.
    pub state: State,
}

/// How far a search is.
#[derive(Clone, Debug, PartialEq)]
pub enum State {
    /// It has its verdict, with the held-out figure if the folder has that.
    Ended(Option<HeldOut>),
    /// It is running, or was stopped.
    Unfinished,
    /// A file cannot be read, for this cause.
    Damaged(String),
    /// It is a comparison of methods, whose searches are listed too.
    Comparison {
        /// Whether all have ended.
        has_ended: bool,
    },
}

/// The first objective on the held-out seeds.
#[derive(Clone, Debug, PartialEq)]
pub struct HeldOut {
    /// What it is.
    pub objective: Objective,
    /// The baseline's value.
    pub baseline: f64,
    /// The value of what is recommended, which may be the baseline.
    pub value: f64,
    /// Whether each of the two is only a lower bound.
    pub censored: [bool; 2],
}

impl HeldOut {
    /// The value in percent of the baseline's, unless that is 0.
    pub fn percent(&self) -> Option<f64> {
        Some(100.0 * self.value / self.baseline).filter(|percent| percent.is_finite())
    }
}

/// The searches in the folders of `parent`, with those of comparisons.
pub fn list(parent: &Path) -> Vec<Listed> {
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    // `latest` is a link to one of the others.
    let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    folders.flat_map(|entry| within(&entry.path())).collect()
}

/// The search in a folder, or the comparison with its searches.
pub fn within(folder: &Path) -> Vec<Listed> {
    let has = |file: &str| folder.join(file).exists();
    let mut found = list(&folder.join(SEARCHES));
    if [SCENARIO_SEARCH, TRIAL_LOG, GENERATIONS, LEADERS].into_iter().any(has) {
        let mut listed = Listed::read(folder);
        if let Some(search) = found.first() {
            listed.system.clone_from(&search.system);
        }
        found.push(listed);
    }
    found
}

impl Listed {
    /// Its date and time in UTC, such as `2027-01-05 12:30`.
    pub fn date_text(&self) -> Option<String> {
        Some(DateTime::<Utc>::from(self.date?).format("%Y-%m-%d %H:%M").to_string())
    }

    fn read(folder: &Path) -> Listed {
        let modified = || fs::metadata(folder.join(TRIAL_LOG)).and_then(|log| log.modified()).ok();
        let mut listed = Listed {
            folder: folder.to_owned(),
            system: folder.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            method: Variant::default(),
            seed: None,
            date: None,
            problem: launch::problem_in(folder),
            state: state(folder).unwrap_or_else(|cause| State::Damaged(cause.to_string())),
        };

        if let Some(About { system, method, seed, date, .. }) = About::read(folder) {
            listed = Listed { system, method, seed: seed.parse().ok(), date, ..listed };
        } else if let Ok(Some(launch)) = Launch::read(folder) {
            listed.system.clone_from(&launch.inputs.scenario().name);
            listed.method = launch.request.method();
            listed.seed = Some(launch.inputs.seed().0);
        }
        Listed { date: listed.date.or_else(modified), ..listed }
    }
}

fn state(folder: &Path) -> Result<State, Box<dyn Error>> {
    #[derive(Deserialize)]
    struct Answer {
        verdict: Finding,
        objectives: Vec<Outcome>,
    }

    let has = |file: &str| folder.join(file).is_file();
    let has_ended = has_ended(folder);
    for table in [GENERATIONS, HISTORY, LEADERS] {
        if has(table) || (has_ended && table != LEADERS) {
            check_end(&folder.join(table)).map_err(|cause| format!("{table}: {cause}"))?;
        }
    }
    if has(LEADERS) || folder.join(SEARCHES).is_dir() {
        return Ok(State::Comparison { has_ended: has(LEADERS) });
    } else if !has_ended {
        return Ok(State::Unfinished);
    } else if !has(RESULT_FILE) {
        return Ok(State::Ended(Summary::read(folder)?.and_then(|summary| of_summary(&summary))));
    }

    let answer = match serde_json::from_slice(&fs::read(folder.join(RESULT_FILE))?) {
        Ok(answer) => answer,
        // Only the slower reader upgrades it.
        Err(_) => {
            let result = StoredResult::read(folder)?.ok_or("its result has gone")?;
            Answer { verdict: result.verdict.finding, objectives: result.findings.objectives }
        }
    };
    let held_out = |Outcome { objective, baseline, optimized, censored, .. }| {
        let side = usize::from(answer.verdict.is_confirmed());
        HeldOut {
            objective,
            baseline,
            value: [baseline, optimized][side],
            censored: [censored[0], censored[side]],
        }
    };
    Ok(State::Ended(answer.objectives.first().cloned().map(held_out)))
}

/// The figures of a search that has only its summary.
fn of_summary(summary: &Summary) -> Option<HeldOut> {
    let value = |place: usize| *summary.contenders.get(place)?.values.first()?;
    let is_recommended =
        |name: &str| summary.recommended.as_ref().is_none_or(|advice| advice.name == name);
    Some(HeldOut {
        objective: Objective::named(&summary.objectives.first()?.name)?,
        baseline: value(summary.baseline_place()?)?,
        censored: [false; 2],
        value: value(summary.contenders.iter().position(|rated| is_recommended(&rated.name))?)?,
    })
}

pub(super) fn check_end(table: &Path) -> Result<(), Box<dyn Error>> {
    let (mut file, mut end) = (File::open(table)?, [0; 4]);
    let read = file.seek(SeekFrom::End(-4)).and_then(|_| file.read_exact(&mut end));
    if read.is_ok() && end == PARQUET_END { Ok(()) } else { Err("the file is cut short".into()) }
}
