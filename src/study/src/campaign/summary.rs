//! The results of a campaign: means with intervals per configuration, differences pair by pair, and
//! a ranking.

use std::borrow::Borrow;
use std::convert::Infallible;

use hms_machine::sort::SharedSort;
use hms_trial::{DEFINITIONS, Definition};

use super::Campaign;
use super::rows::End;
use crate::objectives::given;
use crate::statistics::{CONFIDENCE, Estimate, MeanPass, VariancePass};

/// The results of a campaign, as far as it has run.
#[derive(Clone, Debug, PartialEq)]
pub struct Summary {
    /// One per configuration, in the order of the campaign.
    pub configurations: Vec<ConfigurationSummary>,
    /// Places of the configurations, best first by the campaign's first objective; ties and
    /// configurations without a value follow by place.
    pub ranking: Vec<usize>,
    /// Replicates that every configuration has run. Others are left out of the comparison: a hard
    /// seed that only some have met would make these look worse. While there are none, every run
    /// counts.
    pub shared: usize,
}

/// The results of a configuration.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConfigurationSummary {
    /// Runs that ran to their end.
    pub measured: usize,
    /// Runs that failed.
    pub failed: usize,
    /// Runs that are not there.
    pub missing: usize,
    /// Per objective, in the order of [`DEFINITIONS`]: the mean over replicates, in which a
    /// censored time counts as the worst value; `None` if there was nothing to measure.
    pub means: Vec<Option<Estimate>>,
    /// Per objective: the mean difference to [`ConfigurationSummary::baseline`], replicate by
    /// replicate.
    pub differences: Vec<Option<Estimate>>,
    /// The first configuration with the same scenario; its runs have the same seeds. `None` for
    /// that one itself.
    pub baseline: Option<usize>,
}

impl Summary {
    /// Calculates the summary from the runs, in the order of the campaign; `None` stands for a
    /// missing run.
    pub(super) fn new(campaign: &Campaign, ends: &[Option<End>]) -> Summary {
        let replicates = campaign.replicates as usize;
        let is_shared = |replicate: &usize| {
            ends.iter().skip(*replicate).step_by(replicates).all(Option::is_some)
        };
        let shared: Vec<usize> = (0..replicates).filter(is_shared).collect();
        let compared: Vec<usize> =
            if shared.is_empty() { (0..replicates).collect() } else { shared.clone() };
        let runs = |configuration: usize| {
            &ends[configuration * replicates..(configuration + 1) * replicates]
        };
        let replicates_of = |configuration: usize| {
            let runs = runs(configuration);
            compared.iter().map(move |replicate| Ok::<_, Infallible>(runs[*replicate].as_ref()))
        };
        let Ok(mut summary) = Summary::of_replicates(campaign, shared.len(), replicates_of);
        // The counts include the replicates that are not compared.
        for (place, found) in summary.configurations.iter_mut().enumerate() {
            (found.measured, found.failed, found.missing) = (0, 0, 0);
            runs(place).iter().for_each(|end| found.count(end.as_ref()));
        }
        summary
    }

    /// Calculates the summary without holding the runs in memory. `replicates_of` gives the same
    /// replicates of any configuration, in their order.
    pub(super) fn of_replicates<T: Borrow<End>, E, Runs: Iterator<Item = Result<Option<T>, E>>>(
        campaign: &Campaign,
        shared: usize,
        replicates_of: impl Fn(usize) -> Runs,
    ) -> Result<Summary, E> {
        let places = 0..campaign.configurations.len();
        let configurations: Vec<_> = places
            .map(|place| ConfigurationSummary::new(campaign, place, &replicates_of))
            .collect::<Result<_, E>>()?;
        let ranking = ranking(&configurations, campaign.objectives[0]);
        Ok(Summary { configurations, ranking, shared })
    }

    /// How many runs failed.
    pub fn failed(&self) -> usize {
        self.configurations.iter().map(|found| found.failed).sum()
    }
}

impl ConfigurationSummary {
    fn new<T: Borrow<End>, E, Runs: Iterator<Item = Result<Option<T>, E>>>(
        campaign: &Campaign,
        place: usize,
        replicates_of: &impl Fn(usize) -> Runs,
    ) -> Result<ConfigurationSummary, E> {
        let scenario = &campaign.configurations[place].scenario;
        let baseline = campaign
            .configurations
            .iter()
            .position(|other| other.scenario == *scenario)
            .filter(|first| *first != place);
        let mut found = ConfigurationSummary { baseline, ..ConfigurationSummary::default() };
        for end in replicates_of(place) {
            found.count(end?.as_ref().map(Borrow::borrow));
        }
        let mut first = vec![MeanPass::default(); 2 * DEFINITIONS.len()];
        for_each_value(campaign, place, baseline, replicates_of, |series, value| {
            first[series].add(value)
        })?;
        let mut second: Vec<VariancePass> = first.into_iter().map(MeanPass::finish).collect();
        for_each_value(campaign, place, baseline, replicates_of, |series, value| {
            second[series].add(value)
        })?;
        found.means = second.into_iter().map(|pass| pass.finish(CONFIDENCE)).collect();
        found.differences = found.means.split_off(DEFINITIONS.len());
        Ok(found)
    }

    fn count(&mut self, end: Option<&End>) {
        match end {
            Some(End::Measured { .. }) => self.measured += 1,
            Some(End::Failed(_)) => self.failed += 1,
            None => self.missing += 1,
        }
    }
}

/// Calls `visit` with every value of a configuration and the number of its series: first the
/// objectives, then their differences to the baseline.
fn for_each_value<T: Borrow<End>, E, Runs: Iterator<Item = Result<Option<T>, E>>>(
    campaign: &Campaign,
    place: usize,
    baseline: Option<usize>,
    replicates_of: &impl Fn(usize) -> Runs,
    mut visit: impl FnMut(usize, f64),
) -> Result<(), E> {
    let horizon =
        |place: usize| campaign.configurations[place].inputs.scenario().run.duration.as_secs_f64();
    let own_horizon = horizon(place);
    let baseline_horizon = horizon(baseline.unwrap_or(place));
    let mut baseline_runs = baseline.map(replicates_of).into_iter().flatten();
    for end in replicates_of(place) {
        let end = end?;
        let paired = baseline_runs.next().transpose()?.flatten();
        let Some(values) = end.as_ref().and_then(|end| end.borrow().objectives()) else { continue };
        let paired = paired.as_ref().and_then(|end| end.borrow().objectives());
        for objective in 0..DEFINITIONS.len() {
            let Some(value) = given(objective, values, own_horizon) else { continue };
            visit(objective, value);
            if let Some(before) =
                paired.and_then(|values| given(objective, values, baseline_horizon))
            {
                visit(DEFINITIONS.len() + objective, value - before);
            }
        }
    }
    Ok(())
}

fn ranking(configurations: &[ConfigurationSummary], by: &'static Definition) -> Vec<usize> {
    let objective = by.kind.index();
    let key = |place: &usize| {
        let mean = configurations[*place].means[objective]
            .map(|estimate| estimate.mean)
            .filter(|mean| !mean.is_nan());
        mean.map(|mean| if by.maximise { -mean } else { mean })
    };
    let mut places: Vec<usize> = (0..configurations.len()).collect();
    places.shared_sort_by(|left, right| match (key(left), key(right)) {
        (Some(left), Some(right)) => left.total_cmp(&right),
        (Some(_), None) => std::cmp::Ordering::Less,
        (None, Some(_)) => std::cmp::Ordering::Greater,
        (None, None) => std::cmp::Ordering::Equal,
    });
    places
}
