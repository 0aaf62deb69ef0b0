//! Ranks the algorithms by their winners, and says how sure that is.

use std::path::{Path, PathBuf};

use hms_evolve::proof::paired::wilcoxon;
use hms_evolve::proof::{CONFIDENCE, Friedman, holm};
use hms_machine::sort::SharedSort;
use serde::Serialize;

use super::Searched;
use crate::campaign::compared::Compared;
use crate::compare::Judgement;
use crate::{Objective, SearchPlan};

const LEVEL: f64 = 1.0 - CONFIDENCE;
/// What the infinite violation of a failed trial counts as.
const VIOLATION_MAX: f64 = 1e6;

/// The result of a comparison of algorithms.
#[derive(Clone, Debug, Serialize)]
pub struct Ranking {
    /// Its folder.
    pub out: PathBuf,
    /// What all of them improve.
    pub objective: Objective,
    /// The baseline's value of it on the fresh seeds.
    pub baseline: f64,
    /// The number of those seeds.
    pub fresh_seeds: u64,
    /// The budget of each search.
    pub trials: u64,
    /// The searches of each algorithm.
    pub repetitions: u32,
    /// The best first.
    pub algorithms: Vec<Ranked>,
    /// Of Friedman's test that all are alike.
    pub p: f64,
    /// Whether they ran without the additions of HMS.
    pub as_published: bool,
}

/// The winners of one algorithm on the fresh seeds.
#[derive(Clone, Debug, Serialize)]
pub struct Ranked {
    /// Its name.
    pub algorithm: String,
    /// The folders of its searches.
    pub searches: Vec<PathBuf>,
    /// Over the repetitions; 1 is the best.
    pub mean_rank: f64,
    /// The mean of their objective.
    pub value: f64,
    /// Their [`Judgement::loss`], by repetition.
    pub losses: Vec<f64>,
    /// By what they are ranked: the same, but an infeasible winner is behind every feasible one.
    #[serde(skip)]
    fitness: Vec<f64>,
    /// The mean trials of the generations that count. The one that crosses the budget does not, and a
    /// search ends sooner if it finds no new candidate.
    pub trials_used: u64,
    /// How many of them keep the constraints.
    pub feasible: usize,
    /// Of Wilcoxon's test against the best algorithm, with Holm's correction for all pairs.
    pub p: Option<f64>,
}

impl Ranking {
    pub(super) fn new(
        plan: &SearchPlan,
        compared: &Compared,
        searches: &[Searched],
        folder: &Path,
    ) -> Ranking {
        let objective = plan.objectives()[0].clone();
        let repetitions = compared.repetitions as usize;
        let winners = Vec::from_iter(searches.iter().map(|search| search.after(compared.trials).1));
        let by_algorithm: Vec<&[Judgement]> = winners.chunks(repetitions).collect();

        // The feasibility rules of Deb (2000): an infeasible winner is as bad as the worst of all, and
        // worse by its violation.
        let worst = winners.iter().map(|winner| winner.loss).fold(1.0, f64::max);
        let fitness = |winner: &Judgement| match winner.feasible {
            true => winner.loss,
            false => worst + winner.violation.min(VIOLATION_MAX),
        };
        let block =
            |repetition: usize| by_algorithm.iter().map(|all| fitness(&all[repetition])).collect();
        let test = Friedman::of(&Vec::from_iter((0..repetitions).map(block)));
        let mut algorithms = Vec::new();
        for (position, winners) in by_algorithm.iter().enumerate() {
            let sum: f64 = winners.iter().map(|winner| winner.value).sum();
            let of_algorithm = &searches[position * repetitions..][..repetitions];
            let trials: u64 = of_algorithm.iter().map(|search| search.trials_used).sum();
            algorithms.push(Ranked {
                algorithm: compared.variants[position].label(),
                searches: of_algorithm.iter().map(|search| search.folder.clone()).collect(),
                mean_rank: test.mean_ranks[position],
                value: objective.value(sum / repetitions as f64),
                losses: winners.iter().map(|winner| winner.loss).collect(),
                fitness: winners.iter().map(fitness).collect(),
                feasible: winners.iter().filter(|winner| winner.feasible).count(),
                trials_used: trials / repetitions as u64,
                p: None,
            });
        }
        algorithms.shared_sort_by(|first, second| first.mean_rank.total_cmp(&second.mean_rank));
        let p_values = holm(&test_pairs(&algorithms));
        for (ranked, p) in algorithms[1..].iter_mut().zip(p_values) {
            ranked.p = Some(p);
        }
        Ranking {
            out: folder.to_owned(),
            baseline: objective.value(winners[0].baseline),
            objective,
            fresh_seeds: plan.settings.held_out,
            trials: compared.trials,
            repetitions: compared.repetitions,
            algorithms,
            p: test.p,
            as_published: plan.settings.as_published,
        }
    }

    /// The answer in one sentence.
    pub fn headline(&self) -> String {
        let test = format!("Friedman's test, p = {:.4}", self.p);
        if self.p > LEVEL {
            return format!("The algorithms do not differ significantly ({test}).");
        }
        let first = self.algorithms[0].mean_rank;
        let best = self.algorithms.iter().take_while(|ranked| ranked.mean_rank == first);
        let names = Vec::from_iter(best.map(|ranked| ranked.algorithm.as_str())).join(" and ");
        format!("The algorithms differ ({test}). Best mean rank: {names}.")
    }

    /// A header, and a row for each algorithm.
    pub fn table(&self) -> Vec<Vec<String>> {
        let header = [
            "algorithm",
            "mean rank",
            "mean loss",
            &self.objective.phrase(),
            "feasible",
            "trials used",
            "p",
        ];
        let mut rows = vec![Vec::from(header.map(str::to_owned))];
        for ranked in &self.algorithms {
            rows.push(vec![
                ranked.algorithm.clone(),
                format!("{:.2}", ranked.mean_rank),
                format!("{:.2}", ranked.losses.iter().sum::<f64>() / f64::from(self.repetitions)),
                self.objective.text(ranked.value),
                format!("{} of {}", ranked.feasible, self.repetitions),
                ranked.trials_used.to_string(),
                ranked.p.map_or("–".to_owned(), |p| format!("{p:.3}")),
            ]);
        }
        rows
    }

    /// How to read the table.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = vec![
            format!(
                "All winners ran the same {} fresh seeds, on which the baseline has {}. A loss is a \
                 winner's figure divided by that. A winner that breaks a constraint counts as at \
                 least 1, and ranks behind the feasible ones.",
                self.fresh_seeds,
                self.objective.text(self.baseline)
            ),
            "p compares an algorithm with the first (Wilcoxon's test, with Holm's correction)."
                .to_owned(),
        ];
        notes.push(match self.as_published {
            true => "All ran as published.".to_owned(),
            false => {
                "The report of each search names what HMS has added to its algorithm.".to_owned()
            }
        });
        // The least p-value of n repetitions is 2 / 2^n, times the number of pairs.
        let count = self.algorithms.len();
        let needed = ((count * (count - 1)) as f64 / LEVEL).log2().ceil();
        if f64::from(self.repetitions) < needed {
            notes.push(format!(
                "A single pair can differ significantly only with {needed} repetitions or more."
            ));
        }
        notes
    }
}

/// The p-values of all pairs, beginning with those of the first algorithm.
fn test_pairs(algorithms: &[Ranked]) -> Vec<f64> {
    let mut p_values = Vec::new();
    for (position, first) in algorithms.iter().enumerate() {
        for second in &algorithms[position + 1..] {
            let differences =
                first.fitness.iter().zip(&second.fitness).map(|(first, second)| second - first);
            p_values.push(wilcoxon(&Vec::from_iter(differences)));
        }
    }
    p_values
}
