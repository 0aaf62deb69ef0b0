//! The criteria by which candidates are judged: the objectives, and the constraints that every
//! search has.

use std::borrow::Cow;
use std::sync::Arc;

use hms_evolve::proof::{CONFIDENCE, errors};
use hms_inputs::Inputs;
use hms_machine::statistics::average;
use hms_scenario::model::Scenario;
use hms_study::outcomes::difference::Question;
use hms_study::outcomes::{Figure, Reading};
use hms_study::pooling::{Observation, interval_of_cases};
use hms_trial::ObjectiveKind;

use super::conditions::Condition;
use crate::campaign::SearchCampaign;
use crate::campaign::settings::PAIRS_MIN;
use crate::goals::combination::{Combination, combine};
use crate::goals::figures::{Figures, standard_error};
use crate::goals::limits::Constraint;
use crate::goals::objective::Objective;
use crate::goals::{self, CLIENTS, Goals};

/// The limits on figures that a few failed requests decide.
const NOISY_LIMITS: [Constraint; 3] =
    [Constraint::ErrorRate, Constraint::AsyncCalls, Constraint::TailLatency];

/// What a controller spends. If its script states the objective, that weighs them.
const WEIGHED_BY_UTILITY: [Constraint; 4] = [
    Constraint::Replicas,
    Constraint::FullResponses,
    Constraint::MedianLatency,
    Constraint::TailLatency,
];

/// The objectives and constraints of a search.
#[derive(Clone, Debug, Default)]
pub(crate) struct Criteria {
    pub(crate) objectives: Vec<Objective>,
    /// Whether a candidate may execute more writes twice than the baseline.
    pub(crate) allows_duplicates: bool,
    /// If single replicas may get a second one: these added replicas as a share of today's. They
    /// have a lower price, and do not count towards the limit on replicas.
    pub(crate) second_replicas: f64,
    /// Whether the baseline is HMS's own stack, whose healing the search may change.
    heals: bool,
    /// Whether a service has state or a lease, so that two of its processes must not overlap.
    has_state: bool,
    /// The scenario, if its seeds draw assumed values or episodes. Harm in single cases counts then.
    pub(crate) family: Option<Arc<Scenario>>,
    /// The objectives and constraints of a campaign. The latter bind in its scenarios only.
    pub(crate) stated: Option<Arc<Goals>>,
    /// The objectives whose built-in limits a campaign removes or replaces by its own, or that a
    /// controller's utility weighs.
    lifted: Vec<String>,
    /// Whether only what the user has stated counts: no price, and no built-in limit.
    pub(crate) is_bare: bool,
    /// How the results of several scenarios become one.
    pub(crate) combination: Combination,
    /// By scenario and objective, the unit of a relative loss.
    pub(crate) units: Vec<Vec<Option<f64>>>,
}

/// How a candidate stands to the constraints that the user has written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Compliance {
    /// It misses none beyond chance, and is not shown to mend one.
    #[default]
    Unchanged,
    /// It misses none beyond chance, and is significantly nearer to one that the baseline misses.
    Repaired,
    /// It misses one beyond chance.
    Missed,
}

/// On each seed, by how much a candidate violates each constraint.
fn margins(goals: &Goals, baseline: &Figures, candidate: &Figures) -> Vec<Vec<Option<f64>>> {
    candidate.beside(baseline).iter().flat_map(|measurement| goals.margins(measurement)).collect()
}

/// Those of one constraint.
fn column(margins: &[Vec<Option<f64>>], constraint: usize) -> Vec<f64> {
    margins.iter().filter_map(|row| row[constraint]).collect()
}

/// Half the 95 % interval of a mean. Too few values could hide anything, so they excuse nothing.
fn chance(values: &[f64]) -> f64 {
    if values.len() < PAIRS_MIN {
        return 0.0;
    }
    errors(CONFIDENCE, values.len() - 1) * standard_error(values)
}

impl Criteria {
    pub(crate) fn new(
        inputs: &Inputs,
        objectives: Vec<Objective>,
        allows_duplicates: bool,
    ) -> Self {
        let heals = inputs.stack().systems.is_empty();
        let family = Some(inputs.stated_scenario().clone()).filter(|scenario| scenario.is_family());
        let mut parts = objectives.iter().flat_map(|objective| &objective.0.parts);
        let has_utility = hms_trial::control::period(inputs.stack()).is_some()
            && parts.any(|(part, _)| part.name.starts_with(hms_stack::script::PREFIX));
        let weighed = WEIGHED_BY_UTILITY.into_iter().filter(|_| has_utility);
        Criteria {
            lifted: weighed.map(|cost| cost.objectives()[0].name().to_owned()).collect(),
            objectives,
            allows_duplicates,
            heals,
            has_state: inputs.scenario().has_state(),
            family,
            ..Criteria::default()
        }
    }

    pub(crate) fn of_campaign(campaign: &SearchCampaign) -> Self {
        let goals = &campaign.goals;
        let written = goals.constraints.iter().filter(|constraint| !constraint.standing);
        let written = written.map(|constraint| constraint.objective.name.clone());
        let of_phases = campaign.phases.iter().flat_map(|phase| &phase.scenarios);
        let mut scenarios = campaign.scenarios.iter().chain(of_phases);
        Criteria {
            objectives: goals.targets.iter().cloned().map(Objective).collect(),
            allows_duplicates: campaign.space.allows_duplicates,
            second_replicas: 0.0,
            heals: campaign.genes.base().systems.is_empty(),
            has_state: scenarios.any(|named| named.inputs.scenario().has_state()),
            stated: Some(Arc::new(goals.clone())),
            lifted: written.chain(campaign.unconstrained.iter().cloned()).collect(),
            is_bare: false,
            combination: campaign.combination,
            units: Vec::new(),
            family: None,
        }
    }

    /// The same without prices and built-in limits.
    pub(super) fn only_stated(self) -> Self {
        let stated = self.stated.as_deref().cloned().map(|mut goals| {
            goals.constraints.retain(|constraint| !constraint.standing);
            Arc::new(goals)
        });
        Criteria { stated, is_bare: true, ..self }
    }

    /// The objectives, with the constraints that a campaign states.
    pub(crate) fn goals(&self) -> Arc<Goals> {
        self.stated.clone().unwrap_or_else(|| {
            let targets = self.objectives.iter().map(|objective| objective.0.clone()).collect();
            Arc::new(Goals { targets, constraints: Vec::new() })
        })
    }

    /// The figures of a seed, from its trial in each scenario, or why they are no numbers.
    pub(crate) fn figures(&self, readings: &[Reading]) -> Result<Figures, String> {
        let goals = self.goals();
        let combined = |units| {
            let rows = readings.iter().map(|reading| Ok(goals.measurement(reading)));
            combine(&goals, rows.collect(), self.combination, units)
        };

        // The losses may be relative to a campaign's units. The other figures never are.
        let measurement = combined(&self.units);
        let losses = goals.losses(&measurement)?;
        let measurements = vec![measurement?.into()];
        let figures = Figures::of(&combined(&[])?);

        let mut cases = Vec::new();
        if self.family.is_some() {
            cases.extend(readings.iter().map(|reading| Arc::clone(&reading.impact)));
        }
        let mut noticed = Vec::new();
        if self.stated.is_none() {
            noticed.extend(readings.iter().flat_map(Reading::noticed));
        }

        Ok(Figures {
            noticed,
            losses,
            measurements,
            cases,
            healing: figures.healing.filter(|_| self.heals),
            ..figures
        })
    }

    /// The figures over several seeds. They are means, except for objectives that ask for a tail.
    pub(crate) fn over(&self, seeds: &[Figures]) -> Figures {
        let pooled = |(at, objective): (usize, &Objective)| {
            let losses = seeds.iter().filter_map(|seed| {
                let loss = seed.losses.get(at).copied().flatten()?;
                Some(Observation { weight: seed.weight() * loss.weight, ..loss })
            });
            Some(Observation {
                value: objective.0.over(losses.clone())?,
                weight: losses.clone().map(|loss| loss.weight).sum(),
                is_censored: losses.clone().any(|loss| loss.is_censored),
            })
        };
        let losses = self.objectives.iter().enumerate().map(pooled).collect();
        Figures { losses, ..Figures::mean(seeds) }
    }

    /// The losses that a paired test of two sides compares in the objective at a position.
    pub(crate) fn pairs(
        &self,
        at: usize,
        before: &[Figures],
        after: &[Figures],
    ) -> Vec<(f64, f64)> {
        let weighted = |seed: &Figures| {
            seed.losses[at].map(|loss| Observation { value: seed.weight() * loss.value, ..loss })
        };
        let seeds = before.iter().zip(after).map(|(old, new)| [old, new].map(weighted));
        self.objectives[at].0.pairs(&seeds.collect::<Vec<_>>())
    }

    /// By how much a candidate misses each of a campaign's constraints; 0 if it does not.
    pub(crate) fn misses(&self, baseline: &Figures, candidate: &Figures) -> Vec<f64> {
        let Some(goals) = &self.stated else { return Vec::new() };
        let after = margins(goals, baseline, candidate);
        let miss = |(at, constraint): (usize, &goals::Constraint)| {
            let (miss, own) = (goals.violation_over(at, &after), column(&after, at));
            if !constraint.standing && own.is_empty() {
                // It cannot keep a constraint by no longer having its figure.
                let before = margins(goals, baseline, baseline);
                let has_lost_it = !column(&before, at).is_empty();
                return f64::from(has_lost_it) * (1.0 + goals.violation_over(at, &before).max(0.0));
            }
            let is_noisy =
                miss > 0.0 && constraint.standing && constraint.objective.name == CLIENTS;
            (miss - if is_noisy { chance(&own) } else { 0.0 }).max(0.0)
        };
        goals.constraints.iter().enumerate().map(miss).collect()
    }

    /// The sum of the [`Criteria::misses`] of the constraints that the user has written.
    pub(crate) fn written_miss(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let constraints = self.stated.iter().flat_map(|goals| &goals.constraints);
        let misses = constraints.zip(self.misses(baseline, candidate));
        misses.filter(|(constraint, _)| !constraint.standing).map(|(_, miss)| miss).sum()
    }

    /// What held-out seeds say about the constraints that the user has written.
    pub(crate) fn compliance(&self, baseline: &Figures, candidate: &Figures) -> Compliance {
        let Some(goals) = &self.stated else { return Compliance::Unchanged };
        let [before, after] = [baseline, candidate].map(|side| margins(goals, baseline, side));
        let [old_misses, misses] = [baseline, candidate].map(|side| self.misses(baseline, side));

        let mut found = Compliance::Unchanged;
        for (at, constraint) in
            goals.constraints.iter().enumerate().filter(|(_, one)| !one.standing)
        {
            let own = column(&after, at);
            let is_sure = match constraint.probability {
                Some(least) if !own.is_empty() => {
                    let kept = average(own.iter().map(|margin| f64::from(*margin <= 0.0)));
                    interval_of_cases(kept, own.len() as f64).1 < least
                }
                _ => misses[at] > chance(&own),
            };
            if is_sure {
                return Compliance::Missed;
            }

            // Under a probability, it only counts whether a seed breaks the limit.
            let counted =
                |margin: f64| constraint.probability.map_or(margin, |_| f64::from(margin > 0.0));
            let both = before.iter().zip(&after).filter_map(|(old, new)| old[at].zip(new[at]));
            let pairs = Vec::from_iter(both.map(|(old, new)| (counted(old), counted(new))));
            let is_nearer = misses[at] < old_misses[at] && !pairs.is_empty();
            if is_nearer && Question::rise(&pairs).alone().is_significant() {
                found = Compliance::Repaired;
            }
        }
        found
    }

    /// Whether the [`NOISY_LIMITS`] count only beyond chance. They do unless the search is about the
    /// error rate, where a candidate has to lower that anyway.
    fn allows_for_chance(&self) -> bool {
        !self.improves(ObjectiveKind::ClientLoss) && !self.improves(ObjectiveKind::SloExcess)
    }

    /// A candidate's figures as the limits judge them: a noisy one has only the rise beyond its interval.
    pub(crate) fn beyond_chance<'f>(
        &self,
        baseline: &Figures,
        candidate: &'f Figures,
    ) -> Cow<'f, Figures> {
        if !self.allows_for_chance() {
            return Cow::Borrowed(candidate);
        }
        let sure = |limit: Constraint| {
            let at = limit.objectives()[0].index();
            let pairs = baseline.measurements.iter().zip(&candidate.measurements);
            let rises = Vec::from_iter(pairs.filter_map(|(old, new)| Some(new[at]? - old[at]?)));
            let [before, after] = [baseline, candidate].map(|side| limit.of(side));
            (after - chance(&rises)).max(before.min(after))
        };
        let [error_rate, async_error_rate, latency_p99] = NOISY_LIMITS.map(sure);
        Cow::Owned(Figures { error_rate, async_error_rate, latency_p99, ..candidate.clone() })
    }

    /// Whether a noisy figure exceeds its limit on average, and is above the baseline's beyond chance.
    pub(crate) fn has_noisy_rise(&self, baseline: &Figures, candidate: &Figures) -> bool {
        let judged = self.beyond_chance(baseline, candidate);
        self.binding().filter(|limit| NOISY_LIMITS.contains(limit)).any(|limit| {
            limit.violation(baseline, candidate) > 0.0 && limit.of(&judged) > limit.of(baseline)
        })
    }

    /// The part of [`Criteria::violation_in`] that needs no confirmation: what is left if the noisy
    /// figures are the baseline's.
    pub(crate) fn sure_violation_in(
        &self,
        condition: Condition,
        baseline: &Figures,
        candidate: &Figures,
    ) -> f64 {
        if !self.allows_for_chance() {
            return self.violation_in(condition, baseline, candidate);
        }

        // A campaign's constraints read the measurements. One that the user has written stays.
        let excuse = |old: &[Option<f64>], new: &[Option<f64>]| {
            let mut values = new.to_vec();
            for limit in NOISY_LIMITS.into_iter().filter(|limit| !self.trades(*limit)) {
                let at = limit.objectives()[0].index();
                values[at] = old[at];
            }
            values.into()
        };
        let pairs = baseline.measurements.iter().zip(&candidate.measurements);
        let [error_rate, async_error_rate, latency_p99] =
            NOISY_LIMITS.map(|limit| limit.of(baseline).min(limit.of(candidate)));
        let excused = Figures {
            error_rate,
            async_error_rate,
            latency_p99,
            measurements: pairs.map(|(old, new)| excuse(old, new)).collect(),
            ..candidate.clone()
        };
        self.violation_in(condition, baseline, &excused)
    }

    /// Whether a figure is an objective, or a part of one.
    fn improves(&self, kind: ObjectiveKind) -> bool {
        let mut parts = self.objectives.iter().flat_map(|objective| &objective.0.parts);
        parts.any(|(part, _)| part.kind == Some(kind))
    }

    /// [`Criteria::violation`], and by how much more than the baseline a candidate misses a
    /// campaign's constraints. So the baseline is always feasible; the score puts its repair first.
    pub(crate) fn violation_in_scenario(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let both =
            self.misses(baseline, baseline).into_iter().zip(self.misses(baseline, candidate));
        let more: f64 = both.map(|(before, after)| (after - before).max(0.0) / (1.0 + after)).sum();
        // Otherwise it would gain by measuring nothing, as without a failure detector.
        self.violation(baseline, candidate) + more + candidate.unmeasured(baseline) as f64
    }

    /// The violation in a condition. A campaign's own constraints bind only in its scenarios.
    pub(crate) fn violation_in(
        &self,
        condition: Condition,
        baseline: &Figures,
        candidate: &Figures,
    ) -> f64 {
        match condition {
            Condition::Scenario => self.violation_in_scenario(baseline, candidate),
            _ => self.violation(baseline, candidate),
        }
    }

    /// The value of the objective at a position, and whether that is only a lower bound.
    pub(crate) fn reported(&self, figures: &Figures, at: usize) -> (f64, bool) {
        self.objectives[at].reported(figures.losses.get(at).copied().flatten())
    }

    /// Whether a cost is an objective, or left to a campaign. It then has neither limit nor price,
    /// so that the front shows what it buys.
    pub(crate) fn trades(&self, cost: Constraint) -> bool {
        let is_objective = cost.is_tradable() && self.improves(cost.objectives()[0]);
        let mut lifted = self.lifted.iter().filter_map(|name| ObjectiveKind::named(name));
        self.is_bare || is_objective || lifted.any(|kind| cost.objectives().contains(&kind))
    }

    /// Whether the user has accepted that a figure rises in a condition. A campaign's own limits hold
    /// in its scenarios, and excuse no errors elsewhere.
    pub(crate) fn accepts(&self, figure: Figure, condition: Option<Condition>) -> bool {
        match figure {
            Figure::Errors => {
                condition == Some(Condition::Scenario) && self.trades(Constraint::ErrorRate)
            }
            Figure::DuplicateWrites => self.allows_duplicates,
            Figure::AsyncLoss => condition.is_some() && self.trades(Constraint::AsyncCalls),
            Figure::Fallbacks => condition.is_some() && self.trades(Constraint::FullResponses),
            Figure::Latency => condition.is_some() && self.trades(Constraint::TailLatency),
            Figure::Collapse | Figure::LostReplicas | Figure::Restarts => false,
        }
    }

    /// By how much a candidate exceeds a limit; see [`Constraint::violation`].
    pub(crate) fn excess(&self, limit: Constraint, baseline: &Figures, candidate: &Figures) -> f64 {
        if limit == Constraint::StartedTwice && !self.has_state {
            return 0.0;
        }
        if limit != Constraint::Replicas {
            return limit.violation(baseline, candidate);
        }
        let replica_seconds =
            candidate.replica_seconds - self.second_replicas * baseline.replica_seconds;
        limit.violation(baseline, &Figures { replica_seconds, ..Figures::default() })
    }

    /// The limits that the user has not lifted.
    pub(crate) fn binding(&self) -> impl Iterator<Item = Constraint> {
        let is_lifted = |limit: Constraint| {
            self.trades(limit) || (limit == Constraint::DuplicateWrites && self.allows_duplicates)
        };
        Constraint::ALL.into_iter().filter(move |limit| !is_lifted(*limit))
    }

    /// A candidate's total constraint violation: its excess over each limit that binds, plus the
    /// share of cases with a new collapse.
    pub(crate) fn violation(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        if self.is_bare {
            return 0.0;
        }
        let collapsed = candidate.collapses(baseline) as f64 / baseline.cases.len().max(1) as f64;
        let judged = self.beyond_chance(baseline, candidate);
        self.binding().map(|limit| self.excess(limit, baseline, &judged)).sum::<f64>() + collapsed
    }
}
