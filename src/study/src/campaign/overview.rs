//! What `hms sweep` and `hms merge` report about a campaign. Its size depends on the configurations
//! and the failures, and not on the runs.

use std::borrow::Borrow;
use std::path::{Path, PathBuf};

use super::identical::Traces;
use super::rows::{Digest, End};
use super::{Campaign, Summary};

/// The results of a campaign, as far as it has run.
#[derive(Clone, Debug, PartialEq)]
pub struct Overview {
    /// Where the results are.
    pub folder: PathBuf,
    /// Means, differences and ranking.
    pub summary: Summary,
    /// Digest of the results of all runs; `None` while some are missing.
    pub results_hash: Option<String>,
    /// Groups of configurations whose runs were the same, event by event, on every seed; only those
    /// with more than one member.
    pub identical: Vec<Vec<usize>>,
    /// Place and reason of the first runs that failed, as many as were asked for.
    /// [`Summary::failed`] counts all.
    pub failures: Vec<(usize, String)>,
}

impl Overview {
    /// Reads every run once, in the order of the campaign; `None` stands for a missing run.
    pub(super) fn new<T: Borrow<End>, E>(
        campaign: &Campaign,
        folder: &Path,
        summary: Summary,
        ends: impl Iterator<Item = Result<Option<T>, E>>,
        failures_max: usize,
    ) -> Result<Overview, E> {
        let mut digest = Some(Digest::default());
        let mut traces = Traces::new(campaign);
        let mut failures = Vec::new();
        for (run, end) in campaign.runs().zip(ends) {
            let end = end?;
            let end: Option<&End> = end.as_ref().map(Borrow::borrow);
            traces.add(run.configuration, end.and_then(End::trace_hash));
            match (&mut digest, end) {
                (Some(digest), Some(end)) => digest.add(run.id(), end),
                _ => digest = None,
            }
            if let Some(reason) = end.and_then(End::reason)
                && failures.len() < failures_max
            {
                failures.push((run.index, reason.to_owned()));
            }
        }
        let results_hash = digest.map(|digest| digest.finish());
        Ok(Overview {
            folder: folder.to_owned(),
            summary,
            results_hash,
            identical: traces.identical(campaign),
            failures,
        })
    }
}
