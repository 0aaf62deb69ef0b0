//! The first rounds of a race over episodes. A change acts in few of them, so each child runs those
//! in which it can cure the leader's failures, and its lead is scaled up to all.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use super::blame::Blame;
use super::{CHALLENGERS, SECOND_ROUND, Search};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::method::Part;
use crate::plan::seeds::Sample;
use crate::rating::rate_one;
use crate::rating::trials::{BASELINE, Trials, Variant};

/// The episodes of the first and of the second round, for each unit of the settings' `scale`.
const EPISODES: [usize; 2] = [2, 5];
/// With no more possible changes than a generation has children, each runs all episodes. A change
/// that is dismissed gets no second chance, and the trials would be left over.
const CHANGES_FEW: usize = 16;
/// Added to the leader's loss in an episode, since a child can do harm where nothing fails.
const LOSS_MIN: f64 = 0.02;

/// An episode, and how the leader fails in it.
struct Episode {
    seed: Seed,
    blame: Blame,
    weight: f64,
    /// From 0 to 1. The children of a generation share it, so similar ones run the same episodes.
    luck: f64,
}

/// A child against the leader.
struct Screened {
    child: Changes,
    /// An estimate of how much higher it scores over all episodes.
    lead: f64,
    has_acted: bool,
}

impl Search<'_> {
    /// The offspring that may challenge the leader, the best first.
    pub(super) fn screen(
        &mut self,
        trials: &mut Trials<'_>,
        offspring: &[Changes],
    ) -> Result<Vec<Changes>, Stopped> {
        let leader = self.leader().clone();
        let episodes = self.episodes(trials, &leader);
        let changes: usize = self.space.genes.iter().map(|gene| gene.values.len()).sum();
        let [few, more] = if changes <= CHANGES_FEW {
            [episodes.len(); 2]
        } else {
            EPISODES.map(|count| count * self.plan.seeds.scale)
        };
        let first = self.round(trials, &episodes, offspring, few)?;
        if let Some(guided) = self.strategy.guided() {
            for screened in first.iter().filter(|screened| screened.lead <= 0.0) {
                for gene in differing(&screened.child, &leader) {
                    guided.guide_mut().missed(gene, screened.has_acted);
                }
            }
        }
        let entrants = self.best_that_hold(trials, first, SECOND_ROUND)?;
        let second = self.round(trials, &episodes, &entrants, more)?;
        self.best_that_hold(trials, second, CHALLENGERS)
    }

    fn episodes(&mut self, trials: &Trials<'_>, leader: &Changes) -> Vec<Episode> {
        let seeds = self.active_seeds();
        let [baseline, of_leader] = [BASELINE, leader].map(|side| {
            trials.figures(side, (Condition::Scenario, seeds)).expect("both are feasible")
        });
        let episode = |(&seed, (baseline, of_leader))| Episode {
            seed,
            blame: Blame::new(
                &self.space.scenario,
                trials.reading(leader, seed).as_slice(),
                &self.scoring,
            ),
            // The root damps the worst episodes, which are often beyond any cure.
            weight: (self.scoring.loss(of_leader) + LOSS_MIN).sqrt()
                + self.scoring.harm(baseline, of_leader),
            luck: self.strategy.rng().open_uniform(),
        };
        seeds.iter().zip(baseline.iter().zip(&of_leader)).map(episode).collect()
    }

    /// Runs each child on `count` episodes of its own. The best comes first.
    fn round(
        &self,
        trials: &mut Trials<'_>,
        episodes: &[Episode],
        children: &[Changes],
        count: usize,
    ) -> Result<Vec<Screened>, Stopped> {
        let leader = &self.population[0].changes;
        let samples =
            Vec::from_iter(children.iter().map(|child| self.sample(episodes, child, count)));
        let both = || children.iter().zip(&samples);
        let variant = Variant::from(Condition::Scenario);
        trials.run_each(both().map(|(child, (seeds, _))| (child, variant.clone(), &seeds[..])))?;
        let overall = trials.mean(leader, (variant.clone(), self.active_seeds()));
        let price = self.scoring.price_of_change(&overall.expect("the leader is feasible"));
        let mut screened = Vec::new();
        for (child, (seeds, factor)) in both() {
            let mean = |changes| trials.mean(changes, (variant.clone(), &seeds[..]));
            let [Ok(baseline), Ok(of_leader), Ok(of_child)] = [BASELINE, leader, child].map(mean)
            else {
                continue;
            };
            let score = |figures| self.scoring.score(&baseline, figures, 0.0);
            // A change that is idle in these episodes may cure others. So a child earns nothing by
            // dropping one, which is left to the choice.
            let growth = (self.space.size(child) - self.space.size(leader)).max(0.0);
            let lead = factor * (score(&of_child) - score(&of_leader)) - price * growth;
            let lead = if of_child.collapses(&baseline) > 0 { f64::NEG_INFINITY } else { lead };
            screened.push(Screened {
                child: child.clone(),
                lead,
                has_acted: of_child != of_leader,
            });
        }
        screened.shared_sort_by(|first, second| second.lead.total_cmp(&first.lead));
        Ok(screened)
    }

    /// Draws `count` episodes for a child, preferring those in which it may gain most (priority
    /// sampling). Also returns the factor that scales a mean lead in them to all episodes, assuming
    /// that leads are proportional to the weights.
    fn sample(&self, episodes: &[Episode], child: &Changes, count: usize) -> (Vec<Seed>, f64) {
        let mut weighted = Vec::from_iter(
            episodes.iter().map(|episode| (self.weight_for(child, episode), episode)),
        );
        let priority = |(weight, episode): &(f64, &Episode)| episode.luck / weight;
        weighted.shared_sort_by(|first, second| priority(first).total_cmp(&priority(second)));
        let chosen = &weighted[..count.min(weighted.len())];
        let seeds = chosen.iter().map(|(_, episode)| episode.seed).collect();
        (seeds, mean_weight(&weighted) / mean_weight(chosen))
    }

    /// How much a child may gain in an episode: the weight of the leader's failures there, times the
    /// highest relevance among the genes in which the two differ.
    fn weight_for(&self, child: &Changes, episode: &Episode) -> f64 {
        if !self.plan.method.has(Part::Focus) {
            return 1.0;
        }
        let genes = differing(child, self.leader()).chain(differing(self.leader(), child));
        let cures = genes.map(|gene| episode.blame.relevance(&self.space.genes[gene]));
        episode.weight * cures.fold(f64::EPSILON, f64::max)
    }

    /// The first children that are ahead, and do not fail where the infeasible member of the
    /// population does: what has stopped one challenger is likely to stop its relatives.
    fn best_that_hold(
        &self,
        trials: &mut Trials<'_>,
        screened: Vec<Screened>,
        places: usize,
    ) -> Result<Vec<Changes>, Stopped> {
        let stopped = self.population.iter().find(|member| !member.is_feasible());
        let hazards = stopped.map(|member| trials.collapses(&member.changes)).unwrap_or_default();
        let only = stopped.and_then(|member| member.violated_in);
        let others = if only.is_some() { self.other_seeds() } else { &[] };
        let mut best = Vec::new();
        for Screened { child, lead, .. } in screened {
            if lead <= 0.0 || best.len() == places {
                break;
            }

            let sample = Sample { scenario: &[], others, only };
            if trials.collapses_in(&child, &hazards)? == 0
                && rate_one(trials, &self.scoring, &child, sample)?.is_feasible()
            {
                best.push(child);
            }
        }
        Ok(best)
    }
}

fn mean_weight(episodes: &[(f64, &Episode)]) -> f64 {
    episodes.iter().map(|(weight, _)| weight).sum::<f64>() / episodes.len() as f64
}

/// The genes of `changes` that `other` leaves alone or gives another value.
fn differing<'c>(changes: &'c Changes, other: &'c Changes) -> impl Iterator<Item = usize> + 'c {
    changes.iter().filter(|(gene, value)| other.get(gene) != Some(value)).map(|(gene, _)| *gene)
}
