//! All that is known of the searches of earlier releases. The rest of HMS sees today's types.
//!
//! | module | job |
//! |---|---|
//! | this one | results, inputs, verdicts, and the names of algorithms |
//! | `first_format` | the verdict in the report of the first release |
//! | `campaign_charts` | the charts of campaigns, from before they were searches like any other |
//! | `measured` | the values that a search had measured, where it wrote others |
//! | `inheritance` | continues an unfinished search |
//!
//! **Contract.** Reading never changes a folder. Only `inheritance` writes, and only for `--resume`.

mod campaign_charts;
mod first_format;
pub(crate) mod inheritance;
mod measured;

use std::path::Path;
use std::{fs, io};

use hms_results::ResultsError;
use hms_study::outcomes::{Extent, Size};
use serde::{Deserialize, Deserializer};
use toml::Spanned;

pub(super) use self::campaign_charts::{charts, front};
pub use self::measured::check_stack_file;
use super::folder::{Findings, StoredResult, is_in};
use super::launch::Launch;
use super::recommendation::Stored;
use super::summary::Summary;
use crate::REPORT;
use crate::campaign::Frozen;
use crate::goals::objective::Objective;
use crate::plan::request::Request;
use crate::stages::front::Point;
use crate::stages::verdict::Outcome;
use crate::storage::RESULT_FILE;
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::tables::FRONT;

/// The file in which releases up to 0.7 kept a [`Summary`].
pub(crate) const SUMMARY: &str = "verdict.json";

/// The former names of algorithms, each with its present one.
const ALGORITHMS: [(&str, &str); 5] = [
    ("nsga-two", "nsga2"),
    ("nsga-three", "nsga3"),
    ("spea-two", "spea2"),
    ("shade", "l-shade"),
    ("cma", "cma-es"),
];

/// Whether the search in a folder has ended.
pub fn has_ended(folder: &Path) -> bool {
    // The first campaigns wrote no answer, and their front last.
    folder.join(RESULT_FILE).is_file() || (folder.join(FRONT).is_file() && !is_in(folder))
}

/// Reads the size of a verdict. Releases up to 0.7 wrote `OneIn(1)` for runs that end once they have
/// settled.
pub(super) fn size<'de, D: Deserializer<'de>>(stored: D) -> Result<Size, D::Error> {
    let value = serde_json::Value::deserialize(stored)?;
    if value.get("OneIn").is_some() {
        return Ok(Size::Real(Extent::All));
    }
    serde_json::from_value(value).map_err(serde::de::Error::custom)
}

/// Completes and corrects a stored result.
pub(super) fn result(folder: &Path, findings: &mut Findings, stored: &mut Stored) {
    // The figures are worth showing even if the folder no longer has the measured values.
    let correction = stored.restore_measured(folder).unwrap_or_default();
    stored.verdict.warnings.extend(correction);

    if let Some(family) = &findings.family {
        findings.effort.earlier_verdicts = family.earlier_verdicts;
    }
    if findings.objectives.is_empty() {
        findings.add_objective(stored);
    }
    request(&mut findings.request);
}

impl Findings {
    /// Adds what the results of release 0.3 lack. They have one of two objectives.
    fn add_objective(&mut self, stored: &Stored) {
        let objective = stored.objective.clone();
        let scenario = &self.conditions[0];
        let [baseline, optimized] = [&scenario.baseline, &scenario.optimized].map(|figures| {
            if objective == Objective::slo_excess() {
                figures.slo_excess
            } else {
                figures.error_rate
            }
        });
        let improvement = self.improvement;
        let p = self.p;
        let finding = stored.verdict.finding;
        self.objectives = vec![Outcome {
            objective,
            baseline,
            optimized,
            censored: [false; 2],
            improvement,
            p,
            finding,
        }];
        let changes = self.changes.clone();
        let winner = Point {
            bounds: Vec::new(),
            point: 1,
            values: vec![optimized],
            chosen: true,
            changes,
            setback: None,
            second_replicas: None,
        };
        self.front = Vec::from_iter((!self.changes.is_empty()).then_some(winner));
        self.front_baseline = vec![baseline];
        self.misses_slos = scenario.optimized.slo_excess > 0.0;
        self.request.allow_duplicate_writes = stored.allows_duplicates;
    }
}

/// The inputs of a search that has not stored them as such; `None` unless it has a result.
pub(super) fn launch(folder: &Path) -> Result<Option<Launch>, NoRecommendation> {
    let Some(StoredResult { inputs, findings, .. }) = StoredResult::read(folder)? else {
        return Ok(None);
    };
    Ok(Some(Launch {
        campaign: Stored::read(folder)?.0.take_campaign(&inputs, folder)?,
        inputs,
        baseline: findings.baseline,
        request: findings.request,
        start: Vec::new(),
    }))
}

/// The verdict of a search whose answer has none; `None` if the search has not ended. The first
/// release wrote no [`SUMMARY`], so the verdict of its searches comes from their report.
pub(super) fn summary(folder: &Path) -> Result<Option<Summary>, ResultsError> {
    let path = folder.join(SUMMARY);
    match fs::read(&path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(io::Error::from),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Ok(first_format::parse(&fs::read_to_string(folder.join(REPORT)).unwrap_or_default()))
        }
        Err(error) => Err(error),
    }
    .map_err(ResultsError::io("read", &path))
}

/// Gives the algorithm of a stored request its present name.
pub(super) fn request(request: &mut Request) {
    if let Some(present) = request.algorithm.as_deref().and_then(present_name) {
        request.algorithm = Some(present.to_owned());
    }
}

/// A stored campaign, with the present name of its algorithm.
pub(super) fn campaign(mut frozen: Frozen) -> Frozen {
    frozen.text = campaign_text(frozen.text);
    frozen
}

fn campaign_text(mut text: String) -> String {
    #[derive(Deserialize)]
    struct Campaign {
        search: Search,
    }
    #[derive(Deserialize)]
    struct Search {
        algorithm: Spanned<String>,
    }

    if let Ok(Campaign { search: Search { algorithm } }) = toml::from_str(&text)
        && let Some(present) = present_name(algorithm.get_ref())
    {
        text.replace_range(algorithm.span(), &format!("\"{present}\""));
    }
    text
}

fn present_name(name: &str) -> Option<&'static str> {
    ALGORITHMS.iter().find(|(former, _)| *former == name).map(|(_, present)| *present)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::file::AlgorithmName;

    #[test]
    fn a_stored_campaign_gets_the_present_name_of_its_algorithm() {
        let text =
            |name: &str| format!("name = 'shade'\n[search]\nalgorithm = \"{name}\"  # cma\n");
        for (former, present) in ALGORITHMS {
            assert_eq!(campaign_text(text(former)), text(present));
            assert!(
                AlgorithmName::named(present).is_some() && AlgorithmName::named(former).is_none()
            );
        }
        assert_eq!(campaign_text(text("nsga2")), text("nsga2"));
    }

    #[test]
    fn a_damaged_verdict_is_refused_by_the_name_of_its_file() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(SUMMARY), "{ \"campaign\": ").unwrap();
        assert!(Summary::read(folder.path()).unwrap_err().to_string().contains(SUMMARY));
    }
}
