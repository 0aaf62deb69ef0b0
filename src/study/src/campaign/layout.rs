//! What a stored sweep has varied and what it was to measure, for its charts.

use std::path::Path;

use hms_machine::sort::SharedSort;
use serde::Deserialize;

use super::folder::{CAMPAIGN, LAUNCH, Launch, Launched, SweepError, read};
use super::{Design, Setting};
use crate::expression::Value;

/// The design of a sweep.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The seeds of each configuration.
    pub replicates: u32,
    /// The figures that its campaign names; none if it leaves them to the default.
    pub objectives: Vec<String>,
    /// What differs between its configurations: scenario, variant, and the axes in the file's order.
    pub factors: Vec<Factor>,
    /// The points of its sample; `None` for a grid.
    pub design: Option<Design>,
}

/// Something that varies.
#[derive(Clone, Debug)]
pub struct Factor {
    /// `scenario`, `case`, or the path of an axis.
    pub path: String,
    /// Its value in each configuration, as the campaign writes it.
    pub labels: Vec<String>,
    /// The same as numbers with their unit, if all have the same one.
    pub numbers: Option<(Vec<f64>, &'static str)>,
}

/// The keys of a campaign that matter here. It may be that of an earlier release.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Stated {
    objectives: Vec<String>,
    axes: std::collections::BTreeMap<toml::Spanned<String>, toml::Value>,
}

impl Layout {
    /// Reads the folder of a sweep.
    ///
    /// # Errors
    /// [`SweepError`] if its campaign cannot be read.
    pub fn read(folder: &Path) -> Result<Layout, SweepError> {
        let damaged = |file: &str, problem: String| SweepError::Damaged {
            path: folder.join(file),
            problem,
            help: "Start again with --fresh and another --out",
        };
        let launch = Launch::parse(&read(&folder.join(LAUNCH))?)
            .map_err(|error| damaged(LAUNCH, error.to_string()))?;
        let text = read(&folder.join(CAMPAIGN))?;
        let stated: Stated =
            toml::from_str(&text).map_err(|error| damaged(CAMPAIGN, error.message().to_owned()))?;
        let all = &launch.configurations;
        let of_names = |path: &str, name: fn(&Launched) -> String| Factor {
            path: path.to_owned(),
            labels: all.iter().map(name).collect(),
            numbers: None,
        };
        let mut factors = vec![
            of_names("scenario", |launched| launched.scenario.clone()),
            of_names("case", |launched| launched.case.clone().unwrap_or_default()),
        ];
        let mut axes = Vec::from_iter(stated.axes.keys());
        axes.shared_sort_by_key(|path| path.span().start);
        for path in axes {
            let lacks_it = || damaged(LAUNCH, format!("it lacks a value of `{path}`"));
            factors.push(of_axis(path.get_ref(), all).ok_or_else(lacks_it)?);
        }
        factors.retain(|factor| factor.labels.iter().any(|label| *label != factor.labels[0]));
        let objectives =
            stated.objectives.iter().map(|name| crate::objectives::column_of(name).to_owned());
        let design = Design::read(&text, all.len(), |at, path| all[at].settings.get(path).cloned());
        Ok(Layout {
            replicates: launch.replicates,
            objectives: objectives.collect(),
            factors,
            design,
        })
    }
}

fn of_axis(path: &str, configurations: &[Launched]) -> Option<Factor> {
    let mut labels = Vec::new();
    let mut numbers = Vec::new();
    let mut units = Vec::new();
    let mut spellings = std::collections::BTreeMap::new();
    for configuration in configurations {
        let value: toml::Value = configuration.settings.get(path)?.parse().ok()?;
        if let Some((number, unit)) = Value::from_toml(&value).and_then(|value| value.in_unit()) {
            numbers.push(number);
            units.push(unit);
        }
        let setting = Setting { path: path.to_owned(), value };
        labels.push(spellings.entry(setting.meaning()).or_insert_with(|| setting.shown()).clone());
    }
    units.dedup();
    let is_numeric = numbers.len() == labels.len() && units.len() == 1;
    Some(Factor { path: path.to_owned(), labels, numbers: is_numeric.then(|| (numbers, units[0])) })
}
