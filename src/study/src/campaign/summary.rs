//! The results of a campaign: means with intervals per configuration, differences pair by pair, and
//! a ranking.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use hms_machine::sort::SharedSort;
use hms_trial::{Figure, Observable};

use super::file::SCENARIO;
use super::rows::End;
use super::{Campaign, Configuration, Setting};
use crate::pooling::{Contrast, Observation, Pair, Pool};
use hms_evolve::proof::Estimate;

/// The results of a campaign, as far as it has run.
#[derive(Clone, Debug, PartialEq)]
pub struct Summary {
    /// All that was measured: [`Campaign::figures`].
    pub figures: Vec<Figure>,
    /// One per configuration, in the order of the campaign.
    pub configurations: Vec<ConfigurationSummary>,
    /// Places of the configurations, best first by the campaign's first objective; ties and
    /// configurations without a value follow by place. One with failed runs comes after all with
    /// fewer, since its mean may lack the hard seeds.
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
    /// For each of [`Summary::figures`], the estimate; `None` if there was nothing to measure.
    pub means: Vec<Option<Estimate>>,
    /// For each, the mean difference to [`ConfigurationSummary::baseline`], replicate by replicate.
    pub differences: Vec<Option<Estimate>>,
    /// Its first rival under the same conditions, whose runs have the same seeds. `None` for that one
    /// itself.
    pub baseline: Option<usize>,
    /// By what it is ranked: its [loss](Pool::loss) in the campaign's first objective.
    loss: Option<f64>,
}

impl Summary {
    /// The pooled value of a figure in a configuration, unless one of its runs has failed or is missing.
    pub fn mean(&self, configuration: usize, figure: &str) -> Option<f64> {
        let found = Some(&self.configurations[configuration])
            .filter(|found| found.failed + found.missing == 0)?;
        Some(found.means[self.position(figure)]?.mean)
    }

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
            compared.iter().map(move |replicate| Ok::<_, !>(runs[*replicate].as_ref()))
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
        let figures = campaign.figures();
        let mut summary =
            Summary { figures, configurations: Vec::new(), ranking: Vec::new(), shared };
        let ranked_by = summary.position(&campaign.objectives[0].name);
        for (place, baseline) in baselines(campaign).into_iter().enumerate() {
            let sides = Sides { figures: &summary.figures, place, baseline };
            let mut found = sides.summarize(ranked_by, &replicates_of)?;
            let scenario = campaign.configurations[place].inputs.stated_scenario();
            for estimate in found.means.iter_mut().chain(&mut found.differences).flatten() {
                *estimate = crate::pooling::in_scenario(scenario, *estimate);
            }
            summary.configurations.push(found);
        }

        summary.ranking = summary.rank(ranked_by);
        Ok(summary)
    }

    /// The place of one of the campaign's figures among the estimates.
    ///
    /// # Panics
    /// If the campaign has no figure of this name.
    pub fn position(&self, name: &str) -> usize {
        let position = self.figures.iter().position(|figure| figure.name == name);
        position.expect("a campaign has the figures that it names")
    }

    fn rank(&self, by: usize) -> Vec<usize> {
        let key = |place: &usize| {
            let found = &self.configurations[*place];
            // The true time is longer than one that is censored, which decides between equal ones.
            let censored = found.means[by].map_or(0, |estimate| estimate.censored);
            let censored = if self.figures[by].maximise { 0 } else { censored };
            Some((found.failed, found.loss?, censored))
        };

        let mut places: Vec<usize> = (0..self.configurations.len()).collect();
        places.shared_sort_by(|left, right| match (key(left), key(right)) {
            (Some(left), Some(right)) => left.partial_cmp(&right).expect("no loss is NaN"),
            (left, right) => left.is_none().cmp(&right.is_none()),
        });
        places
    }

    /// How many runs failed.
    pub fn failed(&self) -> usize {
        self.configurations.iter().map(|found| found.failed).sum()
    }
}

impl ConfigurationSummary {
    fn count(&mut self, end: Option<&End>) {
        match end {
            Some(End::Measured { .. }) => self.measured += 1,
            Some(End::Failed(_)) => self.failed += 1,
            None => self.missing += 1,
        }
    }
}

/// For each configuration, the first one with the same scenario and the same conditions, unless that
/// is itself.
///
/// Cases are rivals at each point of the axes. Without cases, the axes of the stack are rivals under
/// those of the scenario; and if there are none, the latter are.
fn baselines(campaign: &Campaign) -> Vec<Option<usize>> {
    let all = &campaign.configurations;
    let mut conditions = campaign.axis_paths();
    if all.iter().all(|other| other.case == all[0].case) {
        let has_rivals = conditions.iter().any(|path| !path.starts_with(SCENARIO));
        conditions.retain(|path| has_rivals && path.starts_with(SCENARIO));
    }

    let mut first = BTreeMap::new();
    let baseline = |(place, one): (usize, &Configuration)| {
        let values = conditions.iter().map(|path| one.setting(path).map(Setting::meaning));
        let key = (one.scenario.clone(), Vec::from_iter(values));
        Some(*first.entry(key).or_insert(place)).filter(|first| *first != place)
    };
    all.iter().enumerate().map(baseline).collect()
}

/// A configuration and its baseline, by their places.
struct Sides<'a> {
    figures: &'a [Figure],
    place: usize,
    baseline: Option<usize>,
}

impl Sides<'_> {
    /// Reads the runs twice: for the pools, and then for the differences, which depend on those.
    fn summarize<T: Borrow<End>, E, Runs: Iterator<Item = Result<Option<T>, E>>>(
        &self,
        ranked_by: usize,
        replicates_of: &impl Fn(usize) -> Runs,
    ) -> Result<ConfigurationSummary, E> {
        let mut found = ConfigurationSummary { baseline: self.baseline, ..Default::default() };
        let observed = || self.figures.iter().map(Figure::observed);
        let mut pools: Vec<Pool> = observed().map(Pool::new).collect();
        let mut contrasts: Vec<Contrast> = observed().map(Contrast::new).collect();
        let mut failed_pairs = 0;
        self.for_each_pair(replicates_of, |ends @ [_, own]| {
            found.count(own);
            failed_pairs += usize::from(ends.iter().flatten().any(|end| end.reason().is_some()));
            for (position, figure) in self.figures.iter().enumerate() {
                pools[position].add(observe(figure, own));
                contrasts[position].add(observe_pair(figure, ends));
            }
        })?;

        let mut differences = vec![Pool::new(Observable::Number); self.figures.len()];
        if self.baseline.is_some() {
            self.for_each_pair(replicates_of, |ends| {
                for (position, figure) in self.figures.iter().enumerate() {
                    let pair = observe_pair(figure, ends);
                    let is_censored = pair.iter().flatten().any(|side| side.is_censored);
                    let difference = |(before, after): (f64, f64)| Observation {
                        is_censored,
                        ..Observation::plain(after - before)
                    };
                    differences[position].add(contrasts[position].values(pair).map(difference));
                }
            })?;
        }

        let mean = |pool: &Pool| Some(Estimate { failed: found.failed, ..pool.estimate()? });
        let difference = |(contrast, differences): (&Contrast, &Pool)| {
            Some(Estimate { failed: failed_pairs, ..contrast.difference(differences)? })
        };
        Ok(ConfigurationSummary {
            means: pools.iter().map(mean).collect(),
            differences: contrasts.iter().zip(&differences).map(difference).collect(),
            loss: pools[ranked_by].loss(&self.figures[ranked_by]),
            ..found
        })
    }

    /// Calls `visit` with the baseline's run and the configuration's own, replicate by replicate.
    fn for_each_pair<T: Borrow<End>, E, Runs: Iterator<Item = Result<Option<T>, E>>>(
        &self,
        replicates_of: &impl Fn(usize) -> Runs,
        mut visit: impl FnMut([Option<&End>; 2]),
    ) -> Result<(), E> {
        let mut of_baseline = self.baseline.into_iter().flat_map(replicates_of);
        for own in replicates_of(self.place) {
            let ends = [of_baseline.next().transpose()?.flatten(), own?];
            visit(ends.each_ref().map(|end| end.as_ref().map(Borrow::borrow)));
        }
        Ok(())
    }
}

fn observe(figure: &Figure, end: Option<&End>) -> Option<Observation> {
    Observation::of_figure(figure, end?.objectives()?, end?.further()?)
}

/// A pair says nothing unless both of its runs have ended well.
fn observe_pair(figure: &Figure, ends: [Option<&End>; 2]) -> Pair {
    let are_measured = ends.iter().all(|end| end.is_some_and(|end| end.reason().is_none()));
    ends.map(|end| observe(figure, end.filter(|_| are_measured)))
}
