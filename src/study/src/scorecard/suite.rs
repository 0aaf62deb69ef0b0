//! The reference suite: each figure is measured in one fixed scenario that gives occasion for it.
//!
//! Seeds are run in rounds, each of which doubles their number, until all verdicts of a scenario
//! are decided. Every look at the verdicts is a chance of a wrong one, so there are few looks.
//!
//! Do not rank stacks by the time to detect: one that leaves
//! replicas down for longer has more faults excluded. The time to mitigate covers only faults with
//! an outage, so additional brief outages lower it. `random-pushes` runs for six minutes after its
//! faults end, does not count how long changes wait, and has no push that harms only ingresses.

use hms_inputs::Inputs;
use hms_machine::listed;

use super::figures::Figure;
use super::sample::Sample;
use super::whole::DURING_STACK_FAULTS;
use super::{Row, ScorecardError, Scored, all_figures, changes, row, run_samples, storage};
use crate::runner::Runner;

/// The seeds of the first round, which gives every row a value soon.
const FIRST_SEEDS: usize = 2;
/// No scenario is finished with fewer seeds.
const SEEDS_MIN: usize = 8;

listed! {
    /// A scenario of the suite. The scorecard has them in this order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Part {
        /// Detection, recovery, coordination and overhead, under faults of every kind.
        Healing,
        /// Breakers, which open only when a whole service fails.
        Breakers,
        /// Faults of the stack itself.
        StackFaults,
        /// Good and bad pushes.
        Rollouts,
        /// Conditions that need different settings.
        Optimizer,
    }
}

impl Part {
    /// The built-in scenario, and the built-in form of the full stack that it runs by default.
    pub fn built_in(self) -> (&'static str, &'static str) {
        match self {
            Part::Healing => ("lan-3-zones-swarm", "full"),
            Part::Breakers => ("failing-dependency", "full"),
            Part::StackFaults => ("stack-faults", "full"),
            Part::Rollouts => ("random-pushes", "full"),
            Part::Optimizer => ("shifting-load", "optimizing"),
        }
    }

    fn of(figure: &Figure) -> Part {
        match figure.id {
            _ if figure.criterion == DURING_STACK_FAULTS => Part::StackFaults,
            "CB-S1" | "CB-S2" => Part::Breakers,
            id if id.starts_with("AC-") => Part::Rollouts,
            id if id.starts_with("GA-") => Part::Optimizer,
            _ => Part::Healing,
        }
    }

    fn rows(self, samples: &[Sample]) -> Vec<Row> {
        let own = all_figures().filter(|(_, figure)| Part::of(figure) == self);
        own.map(|(place, figure)| row(figure, place, samples, samples.len())).collect()
    }

    /// Whether more seeds are needed. A figure that many runs could not measure is given up.
    fn is_open(self, samples: &[Sample]) -> bool {
        let is_undecided =
            |row: &Row| row.value.is_some() && row.pass.is_none() && !row.is_replaced;
        samples.len() < SEEDS_MIN || self.rows(samples).iter().any(is_undecided)
    }
}

/// Runs the parts of the suite, each with at most `seeds_max` seeds, until their verdicts are
/// decided or `watch` returns false. `jobs` is as in [`super::measure`], and `show` is told the
/// part and the number of seeds before each round. The results are in the order of the parts.
pub fn measure(
    parts: &[(Part, Inputs)],
    seeds_max: usize,
    jobs: usize,
    watch: &(dyn Fn() -> bool + Sync),
    show: &dyn Fn(Part, usize),
) -> Result<Vec<Scored>, ScorecardError> {
    let runner = Runner::new(jobs).map_err(|error| ScorecardError::Threads(error.0.to_string()))?;
    let mut samples: Vec<Vec<Sample>> = vec![Vec::new(); parts.len()];
    let mut open: Vec<usize> = (0..parts.len()).collect();
    while !open.is_empty() && watch() {
        for &at in &open {
            let (part, inputs) = &parts[at];
            let done = samples[at].len();
            let seeds = (2 * done).max(FIRST_SEEDS).min(seeds_max);
            if !watch() {
                break;
            }
            show(*part, seeds);
            let runs: Vec<_> = (done..seeds).map(|run| (inputs, run)).collect();
            // Later runs that have ended are those that are quick, so they would be no fair sample.
            for sample in run_samples(&runner, &runs, *part == Part::Optimizer, watch)
                .into_iter()
                .map_while(|result| result)
            {
                samples[at].push(sample?);
            }
        }
        open.retain(|&at| samples[at].len() < seeds_max && parts[at].0.is_open(&samples[at]));
    }
    if samples.iter().any(Vec::is_empty) {
        return Err(ScorecardError::Stopped);
    }
    let scored = |((part, inputs), samples): (&(Part, Inputs), &Vec<Sample>)| {
        let mut rows = part.rows(samples);
        match part {
            Part::Healing => rows.extend(storage::rows(inputs.stack())),
            Part::Rollouts => rows.push(changes::validation()),
            Part::Breakers | Part::StackFaults | Part::Optimizer => {}
        }
        Scored::new(samples.len(), rows, samples)
    };
    Ok(parts.iter().zip(&samples).map(scored).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;

    #[test]
    fn a_part_is_open_until_it_has_enough_seeds_and_no_inconclusive_row() {
        let runs = |count, failures| {
            vec![
                Sample { curable: failures, curable_at_once: failures, ..Sample::default() };
                count
            ]
        };
        assert!(Part::Healing.is_open(&runs(4, 100.0)));
        assert!(Part::Healing.is_open(&runs(8, 2.0)), "16 of 16 do not show 95 %");
        assert!(!Part::Healing.is_open(&runs(8, 100.0)));
        assert!(!Part::Rollouts.is_open(&runs(8, 2.0)), "it is not a figure of this part");
    }

    #[test]
    fn the_parts_together_have_each_row_of_a_scorecard_once() {
        let parts = Part::ALL.map(|part| (part, fixture::inputs(1)));
        let suite = measure(&parts, 1, 1, &|| true, &|_, _| ()).unwrap();
        let whole = super::super::measure(&[fixture::inputs(1)], 1, 1, &|| true).unwrap();
        let sorted = |rows: Vec<Row>| {
            let mut criteria: Vec<_> = rows.into_iter().map(|row| row.criterion).collect();
            criteria.sort();
            criteria
        };
        let of_suite = suite.into_iter().flat_map(|part| part.rows).collect();
        assert_eq!(sorted(of_suite), sorted(whole.rows));
    }
}
