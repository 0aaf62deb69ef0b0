//! What a list of searches shows of each: system, method, seed and date.

use std::fs;
use std::path::Path;
use std::time::SystemTime;

use chrono::{DateTime, SecondsFormat, Utc};
use hms_inputs::files::{self, FileError};
use serde::{Deserialize, Serialize};

use crate::campaign::variant::Variant;
use crate::plan::SearchPlan;

pub(crate) const METHOD_FILE: &str = "method.json";
/// The file with the date. It is the only one that differs between two runs of the same search.
pub const DATE_FILE: &str = "started.txt";

/// A search in a few words.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct About {
    /// The name of its scenario, or of a campaign with several.
    pub system: String,
    /// The name of its baseline.
    pub baseline: String,
    /// Its algorithm, population and operators.
    pub method: Variant,
    /// Its master seed, as text, since many readers of JSON round large numbers.
    pub seed: String,
    /// When it began.
    #[serde(skip)]
    pub date: Option<SystemTime>,
}

impl About {
    /// Reads a folder; `None` if an earlier release has written it, or the file is damaged.
    pub fn read(folder: &Path) -> Option<About> {
        let about: About =
            serde_json::from_slice(&fs::read(folder.join(METHOD_FILE)).ok()?).ok()?;
        let date = fs::read_to_string(folder.join(DATE_FILE)).unwrap_or_default();
        Some(About {
            date: DateTime::parse_from_rfc3339(date.trim()).ok().map(Into::into),
            ..about
        })
    }
}

/// Describes the search in a folder. One that `is_continued` keeps its date.
pub(crate) fn write(folder: &Path, plan: &SearchPlan, is_continued: bool) -> Result<(), FileError> {
    let about = About {
        system: plan.system(),
        baseline: plan.baseline.clone(),
        method: Variant::of(&plan.settings),
        seed: plan.seed.0.to_string(),
        date: None,
    };
    let text = serde_json::to_vec_pretty(&about).expect("texts and numbers are JSON");
    files::replace(&folder.join(METHOD_FILE), &text)?;

    if is_continued && folder.join(DATE_FILE).is_file() {
        return Ok(());
    }
    let date = DateTime::<Utc>::from(SystemTime::now()).to_rfc3339_opts(SecondsFormat::Secs, true);
    files::replace(&folder.join(DATE_FILE), format!("{date}\n").as_bytes())
}
