//! Configurations of a campaign that do not differ in anything that happens: found before a run by
//! what the stack and the scenario rule out, and afterwards by the trace hashes.

use std::collections::{BTreeMap, BTreeSet};

use hms_inputs::effects::{no_effect, warnings};

use super::file::STACK;
use super::{Campaign, Configuration};

/// This many configurations all get the whole pass, which takes a millisecond for each. A later one
/// gets it if it is the first with some scenario, case or value.
const CHECKED_IN_FULL: usize = 1_000;

/// Why settings of a campaign have no effect: one line for each parameter that varies, and the
/// other [warnings] of its configurations.
pub fn without_effect(campaign: &Campaign) -> Vec<String> {
    let mut told = Vec::new();
    for path in campaign.varying_paths() {
        let Some(name) = path.strip_prefix(STACK) else { continue };
        let with_setting = campaign
            .configurations
            .iter()
            .filter(|configuration| configuration.setting(path).is_some());
        let all = with_setting.clone().count();
        let reasons: Vec<String> = with_setting
            .map(Configuration::inputs)
            .filter_map(|inputs| no_effect(inputs.stack(), &[inputs.scenario().as_ref()], name))
            .collect();
        if let Some(reason) = reasons.first() {
            let many = if reasons.len() < all {
                format!(" in {} of {all} configurations", reasons.len())
            } else {
                String::new()
            };
            told.push(format!("{path} has no effect{many}: {reason}"));
        }
    }

    let mut places: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    let checked = to_check(campaign);
    for configuration in &checked {
        for warning in warnings::of_inputs(configuration.inputs()) {
            places.entry(warning).or_default().push(configuration.index);
        }
    }

    let varying = campaign.varying_paths();
    let is_told = |warning: &str| {
        let mut names = varying.iter().filter_map(|path| path.strip_prefix(STACK));
        names.any(|name| warning.starts_with(&format!("{name} has no effect")))
    };
    let is_sample = checked.len() < campaign.configurations.len();
    for (warning, places) in places.into_iter().filter(|(warning, _)| !is_told(warning)) {
        // A value that all configurations share is there for those in which it acts.
        let is_parameter =
            warning.split_once(' ').is_some_and(|(_, rest)| rest.starts_with("has no"));
        match places[..] {
            _ if places.len() == checked.len() => told.push(warning),
            _ if is_parameter => {}
            [first, ..] if is_sample => {
                told.push(format!("in configuration {first} and maybe later ones, {warning}"));
            }
            [only] => told.push(format!("in configuration {only}, {warning}")),
            _ => told.push(format!("in {} configurations, {warning}", places.len())),
        }
    }
    told
}

/// The configurations whose warnings are looked for. They have every value of every axis.
fn to_check(campaign: &Campaign) -> Vec<&Configuration> {
    let mut seen = BTreeSet::new();
    let mut checked = Vec::new();
    for configuration in &campaign.configurations {
        let place = (&configuration.scenario, &configuration.case);
        let known = seen.len();
        seen.insert((place, None));
        let values =
            configuration.settings.iter().map(|setting| (&setting.path, setting.value.to_string()));
        seen.extend(values.map(|value| (place, Some(value))));
        if checked.len() < CHECKED_IN_FULL || seen.len() > known {
            checked.push(configuration);
        }
    }
    checked
}

/// For each configuration, a digest of the trace hashes of its runs; `None` if one of them is
/// missing or has failed.
pub(super) struct Traces(Vec<Option<blake3::Hash>>);

impl Traces {
    pub(super) fn new(campaign: &Campaign) -> Traces {
        Traces(vec![Some(blake3::hash(&[])); campaign.configurations.len()])
    }

    /// Adds the next run of a configuration.
    pub(super) fn add(&mut self, configuration: usize, trace_hash: Option<&str>) {
        let digest = &mut self.0[configuration];
        *digest = digest
            .zip(trace_hash)
            .map(|(before, hash)| blake3::keyed_hash(before.as_bytes(), hash.as_bytes()));
    }

    /// Groups of configurations whose runs were the same; only those with more than one member.
    pub(super) fn identical(&self, campaign: &Campaign) -> Vec<Vec<usize>> {
        let mut groups: BTreeMap<(&str, &[u8; 32]), Vec<usize>> = BTreeMap::new();
        for (configuration, digest) in campaign.configurations.iter().zip(&self.0) {
            if let Some(digest) = digest {
                groups
                    .entry((&configuration.scenario, digest.as_bytes()))
                    .or_default()
                    .push(configuration.index);
            }
        }
        let mut groups: Vec<Vec<usize>> =
            groups.into_values().filter(|group| group.len() > 1).collect();
        groups.sort();
        groups
    }
}
