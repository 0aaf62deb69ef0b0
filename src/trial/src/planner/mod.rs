//! The planner of continuous optimization: a genetic search on a twin of the running cluster.
//!
//! 1. `history` chooses what to replay of all that the nodes have seen.
//! 2. The `twin` has to reproduce what clients lost in that time, or nothing is proposed.
//! 3. The `search`, the genetic algorithm of `hms evolve`, varies the `genes` on one seed of the twin.
//! 4. The winner is proposed if it also wins on seeds that the search has not seen, and passes the `gate`.
//!
//! A plan begins with whatever CPU time it has. If that runs out, it leaves a [`Handover`], and the
//! next plan goes on from there with a twin of its own. One plan makes all of step 4.
//!
//! The twin has only open loads, and only the error rate is optimized.

mod gate;
mod genes;
mod history;
mod search;
mod twin;

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_evolve::algorithms::mixing::Remedies;
use hms_evolve::genome::ChangeList;
use hms_machine::change::{Document, Losses, PlanRequest, Proposal};
use hms_machine::format::percent;
use hms_machine::planning::{Briefing, Handover, Plan, Progress, Sighting, Trouble};
use hms_machine::statistics::mean_and_variance;
use hms_machine::{Duration, Seed};
use hms_scenario::model::Scenario;
use hms_stack::{Configuration, document};

use gate::Gate;
use genes::Genes;
use history::History;
use twin::{Replay, Twin};

/// What an event of the twin costs a simulated host, in nanoseconds: about what it costs a slow core.
const NANOS_PER_EVENT: u64 = 1_000;
/// The twin reproduces the errors if it is within this factor of them, beyond chance.
const FIDELITY: f64 = 2.0;
/// What each remedy of a candidate has to save, as a share of the present losses.
const PRICE: f64 = 0.03;
/// The fewest and the most held-out seeds that confirm a winner.
const HELD_OUT: [u64; 2] = [4, 8];
/// The saving on them must be so many times its standard error.
const T_MIN: f64 = 3.0;
/// The runs that are kept back for the confirmation: the fewest, and one more pair.
const RUNS_TO_CONFIRM: u64 = 2 * (HELD_OUT[0] + 1);
/// The same for pruning the winner.
const RUNS_TO_PRUNE: u64 = 5;
/// What it costs to try a harmful change the other way round: two runs, and its counter-cases. With
/// none kept back, plans in `testbeds/learning/reboots-then-loss.toml` run out of time.
const RUNS_TO_TURN: u64 = 5;
/// The simulated time that is kept back for the gate: that of about twenty counter-cases.
const TIME_FOR_GATE: Duration = Duration::from_secs(500);

/// Measures the CPU time of a plan.
pub trait Meter {
    /// The time since the plan began, in which the twin has had so many `events`.
    fn cpu(&self, events: u64) -> Duration;

    /// A run of the twin begins, or has ended.
    fn mark(&mut self, _begins: bool) {}
}

/// The CPU time of a simulated host, which follows from the events alone.
#[derive(Clone, Copy, Debug)]
pub struct ByEvents;

impl Meter for ByEvents {
    fn cpu(&self, events: u64) -> Duration {
        Duration::from_nanos(events.saturating_mul(NANOS_PER_EVENT))
    }
}

/// Answers a request of a simulated leader.
pub(crate) fn plan_in_simulation(
    scenario: &Scenario,
    installed: &Arc<Configuration>,
    request: &PlanRequest,
    briefing: &Briefing,
    seed: Seed,
) -> Plan {
    plan(scenario, installed, request, briefing, seed, &mut ByEvents)
}

/// Answers a request of a leader. Of the scenario it reads only the deployment.
pub fn plan(
    scenario: &Scenario,
    installed: &Configuration,
    request: &PlanRequest,
    briefing: &Briefing,
    seed: Seed,
    meter: &mut dyn Meter,
) -> Plan {
    let present = document::apply(installed, &request.document);
    let mut plan = Plan {
        proposal: Proposal {
            change: request.change,
            set: Document::new(),
            before: Losses::default(),
            after: Losses::default(),
        },
        progress: Progress::LacksEvidence,
        seen: Losses::default(),
        reason: String::new(),
        cpu: Duration::ZERO,
        handover: Handover::default(),
    };
    let history = match History::choose(&briefing.evidence, present.optimizer.window) {
        Ok(history) => history,
        Err(reason) => return Plan { reason, ..plan },
    };

    let horizon = present.optimizer.horizon;
    let twin = Twin::new(scenario, request, &briefing.evidence, &history, horizon);
    let deployment =
        Scenario { faults: Vec::new(), swarm: None, episodes: None, ..scenario.clone() };
    let mut planner = Planner {
        twin,
        present: &present,
        installed,
        genes: Genes::new(&Arc::new(deployment), &present, installed, &history.faults),
        briefing,
        seed,
        meter,
        events: 0,
        has_run_out: false,
        configurations: BTreeMap::new(),
        known: BTreeMap::new(),
        handover: briefing.handover.clone(),
    };
    let (progress, finding) = planner.work(&history, &mut plan.proposal);
    let reason = history.describe(scenario) + &finding;
    let cpu = planner.cpu();
    if let Progress::LacksTime(_) = progress {
        plan.handover = planner.handover;
    }
    Plan { progress, seen: history.seen, reason, cpu, ..plan }
}

/// A plan that is being made.
struct Planner<'a> {
    twin: Twin,
    present: &'a Configuration,
    installed: &'a Configuration,
    genes: Genes<'a>,
    briefing: &'a Briefing,
    seed: Seed,
    meter: &'a mut dyn Meter,
    /// The events of the twin so far.
    events: u64,
    /// Whether the budget has ended a run.
    has_run_out: bool,
    configurations: BTreeMap<ChangeList, Arc<Configuration>>,
    /// The runs of candidates, by seed.
    known: BTreeMap<(ChangeList, u64), Replay>,
    /// The work of this plan, and of those that it continues.
    handover: Handover,
}

impl Planner<'_> {
    /// Fills in the proposal. Returns how far it got, and what to say after the faults.
    fn work(&mut self, history: &History, proposal: &mut Proposal) -> (Progress, String) {
        let seen = history.seen;
        let baseline = self.calibrate(seen);
        let is_explained = baseline.as_ref().is_some_and(|baseline| {
            misfit(baseline.until_now, seen) <= FIDELITY || self.do_longer_waits_explain(history)
        });
        if self.has_run_out {
            return self.hand_over(self.briefing.budget.saturating_mul(self.runs_after_search()));
        }
        let Some(baseline) = baseline else {
            return (
                Progress::Unexplained,
                "; the simulation exceeds the limits of a run".to_owned(),
            );
        };
        if !is_explained {
            proposal.before = baseline.until_now;
            let [twin, clients] =
                [baseline.until_now, seen].map(|losses| percent(losses.share(), 1));
            return (
                Progress::Unexplained,
                format!("; the simulated error rate is {twin}, but clients saw {clients}"),
            );
        }

        (proposal.before, proposal.after) = (baseline.losses, baseline.losses);
        self.improve(&baseline, proposal)
    }

    /// Searches, and checks the winner, as far as the budget allows.
    fn improve(&mut self, baseline: &Replay, proposal: &mut Proposal) -> (Progress, String) {
        // The next plan has to calibrate its own twin.
        let calibration = self.cpu();
        let search = self.search(baseline);
        let needed = |planner: &Self, runs_to_search: u64| {
            calibration + planner.cost(runs_to_search + planner.runs_after_search(), &search.like)
        };
        let Some(mut winner) = search.winner.clone() else {
            return self.hand_over(needed(self, self.rest_of_generation()));
        };

        // Checks that are broken off count for nothing, so they begin only if they are likely to end.
        let runs_to_check = self.runs_after_search() - RUNS_TO_PRUNE;
        if !winner.is_empty() && !self.can_afford(runs_to_check, &search.like) {
            self.handover.winner = Some(winner);
            return self.hand_over(needed(self, 0));
        }

        let checks_began = self.cpu();
        let mut gate = Gate::new(&self.twin);
        if let Some(confirmed) = self.check(&mut winner, &mut gate, proposal) {
            *proposal = confirmed;
            return (Progress::Searched, gate.remark);
        }

        let (progress, finding) = if self.has_run_out {
            self.handover.winner = Some(winner);
            let checks = self.cpu() - checks_began + self.cost(RUNS_TO_CONFIRM, &search.like);
            self.hand_over(calibration + checks)
        } else if search.is_complete {
            (Progress::Searched, String::new())
        } else {
            if self.handover.tried.get(&winner) == Some(&None) {
                // Its longer form would only be pruned to it again.
                self.handover.tried.extend(search.winner.clone().map(|longer| (longer, None)));
            } else {
                // What the gate has left of the winner may be enough beside a further remedy.
                self.evaluate(&winner, baseline);
            }
            self.hand_over(needed(self, self.rest_of_generation()))
        };
        (progress, gate.remark + &finding)
    }

    /// The proposal of a winner that passes all checks. They leave of the `winner` what has passed so far.
    fn check(
        &mut self,
        winner: &mut ChangeList,
        gate: &mut Gate,
        blank: &Proposal,
    ) -> Option<Proposal> {
        *winner = self.prune(winner.clone())?;
        if !self.is_promising(winner) {
            return None;
        }
        gate.soften(self, winner)?;

        let confirmed = self.confirm(winner, blank);
        if confirmed.is_none() && !self.has_run_out {
            // On other held-out seeds, it could pass by chance.
            self.handover.tried.insert(winner.clone(), None);
        }
        confirmed
    }

    /// Ends a plan that the next one is to continue, once that has the `needed` CPU time.
    fn hand_over(&self, needed: Duration) -> (Progress, String) {
        let best = self.genes.document(&self.best_so_far());
        let values: Vec<_> = best.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        let start =
            if values.is_empty() { String::new() } else { format!(" from {}", values.join(", ")) };
        let seconds = needed.as_secs_f64();
        (
            Progress::LacksTime(needed),
            format!("; the next plan goes on{start} when it has {seconds:.1} s of CPU time"),
        )
    }

    /// The runs that the search leaves to the later steps.
    fn runs_after_search(&self) -> u64 {
        RUNS_TO_PRUNE
            + RUNS_TO_CONFIRM
            + TIME_FOR_GATE.as_nanos().div_ceil(self.twin.length().as_nanos())
    }

    fn cpu(&self) -> Duration {
        self.meter.cpu(self.events)
    }

    /// The CPU time of so many runs like this one.
    fn cost(&self, runs: u64, like: &Replay) -> Duration {
        self.cpu().mul_f64((runs * like.events) as f64 / self.events.max(1) as f64)
    }

    fn can_afford(&self, runs: u64, like: &Replay) -> bool {
        self.cpu() + self.cost(runs, like) <= self.briefing.budget
    }

    /// Runs a candidate on one of the twin's seeds; `None` if the budget has run out.
    fn run(&mut self, changes: &ChangeList, seed: u64) -> Option<Replay> {
        let key = (changes.clone(), seed);
        if !self.known.contains_key(&key) {
            let candidate = self.configuration(changes);
            let replay = self.run_on(None, &candidate, seed)?;
            self.known.insert(key.clone(), replay);
        }
        self.known.get(&key).cloned()
    }

    fn configuration(&mut self, changes: &ChangeList) -> Arc<Configuration> {
        let known = self.configurations.entry(changes.clone());
        Arc::clone(known.or_insert_with(|| Arc::new(self.genes.apply(changes))))
    }

    /// Runs a configuration on the twin, or on an `other` one.
    fn run_on(
        &mut self,
        other: Option<&Twin>,
        candidate: &Configuration,
        seed: u64,
    ) -> Option<Replay> {
        let seed = self.seed.derive("twin", seed);
        self.meter.mark(true);
        let is_spent = &mut |events| self.meter.cpu(self.events + events) >= self.briefing.budget;
        let (events, replay) = other.unwrap_or(&self.twin).run(candidate, seed, is_spent);
        self.meter.mark(false);
        self.events += events;
        self.has_run_out |= replay.is_none() && self.meter.cpu(self.events) >= self.briefing.budget;
        replay
    }

    /// Runs the present configuration. The twin keeps the measured service times if they bring it
    /// closer to what clients have `seen`: they include waits for a core, which it has by itself.
    fn calibrate(&mut self, seen: Losses) -> Option<Replay> {
        let stated = self.run_on(None, self.present, 0)?;
        let Some(other) = self.twin.with_measured_work(&self.briefing.evidence) else {
            return Some(stated);
        };

        let first = std::mem::replace(&mut self.twin, other);
        let measured = self.run_on(None, self.present, 0)?;
        if misfit(measured.until_now, seen) < misfit(stated.until_now, seen) {
            return Some(measured);
        }
        self.twin = first;
        Some(stated)
    }

    /// While stalls pass, the supervisors wait for a whole start, whatever their setting is. The twin
    /// does not, since it is to find the setting.
    fn do_longer_waits_explain(&mut self, history: &History) -> bool {
        let has_passed = |(_, fault): &(f64, Sighting)| {
            matches!(fault.trouble, Trouble::Stall(..)) && !fault.is_censored
        };
        if !history.faults.iter().any(has_passed) || self.present.supervisor.start_patience >= 1.0 {
            return false;
        }
        let mut patient = self.present.clone();
        patient.supervisor.start_patience = 1.0;
        let replay = self.run_on(None, &patient, 0);
        replay.is_some_and(|replay| misfit(replay.until_now, history.seen) <= FIDELITY)
    }

    /// The winner without the remedies that save nothing on a second seed; `None` if it is empty.
    fn prune(&mut self, mut winner: ChangeList) -> Option<ChangeList> {
        let remedies = self.genes.differing(&winner, &ChangeList::new());
        if remedies.len() <= 1 {
            return Some(winner).filter(|winner| !winner.is_empty());
        }

        let whole = self.run(&winner, 1)?;
        let mut loss = whole.losses.share();
        for remedy in remedies {
            if !self.can_afford(self.runs_after_search() - RUNS_TO_PRUNE + 1, &whole) {
                break;
            }
            let mut rest = winner.clone();
            rest.retain(|gene, _| self.genes.remedy_of(*gene) != remedy);
            if rest.is_empty() || !self.genes.space.is_valid(&rest) {
                continue;
            }
            let without = self.run(&rest, 1)?.losses.share();
            if without <= (1.0 + PRICE) * loss {
                (winner, loss) = (rest, without);
            }
        }
        Some(winner)
    }

    /// Whether a change of a promising winner can be tried the other way round, and the result still be
    /// confirmed.
    fn can_afford_turn(&self, winner: &ChangeList) -> bool {
        let held_out = self.known.get(&(winner.clone(), 2));
        held_out.is_some_and(|like| self.can_afford(RUNS_TO_TURN + RUNS_TO_CONFIRM, like))
    }

    /// Whether a candidate is worth its further changes on the first seed; `None` if the budget runs out.
    fn saves(&mut self, more: &ChangeList, fewer: &ChangeList) -> Option<bool> {
        let (with, without) = (self.run(more, 0)?.losses, self.run(fewer, 0)?.losses);
        Some((1.0 + PRICE) * with.share() < without.share())
    }

    /// Whether a winner is worth the gate: it saves half of a step's gain on the first held-out seeds.
    fn is_promising(&mut self, winner: &ChangeList) -> bool {
        let mut share = |changes: &ChangeList| {
            let losses = [2, 3].map(|seed| Some(self.run(changes, seed)?.losses));
            Some(losses.into_iter().sum::<Option<Losses>>()?.share())
        };
        share(winner).zip(share(&ChangeList::new())).is_some_and(|(after, before)| {
            after <= (1.0 - self.present.optimizer.gain / 2.0) * before
        })
    }

    /// The proposal of a winner, if it clearly beats the present configuration on held-out seeds.
    fn confirm(&mut self, winner: &ChangeList, blank: &Proposal) -> Option<Proposal> {
        let optimizer = self.present.optimizer;
        let set = Some(self.genes.document(winner)).filter(|set| !set.is_empty())?;
        let mut proposal = Proposal {
            change: blank.change,
            set,
            before: Losses::default(),
            after: Losses::default(),
        };

        let [fewest, most] = HELD_OUT;
        let (mut savings, mut added_duplicates) = (Vec::new(), 0);
        for seeds in 1..=most {
            let old = self.run(&ChangeList::new(), 1 + seeds)?;
            let new = self.run(winner, 1 + seeds)?;
            proposal.before = [proposal.before, old.losses].into_iter().sum();
            proposal.after = [proposal.after, new.losses].into_iter().sum();
            savings.push(old.losses.share() - new.losses.share());
            added_duplicates += new.duplicate_writes as i64 - old.duplicate_writes as i64;

            let saved = 1.0 - proposal.after.share() / proposal.before.share();
            if seeds > 1 && saved < optimizer.gain / 2.0 {
                return None;
            }
            if seeds >= fewest && is_above_zero(&savings) && optimizer.is_worthwhile(&proposal) {
                return (added_duplicates <= 0).then_some(proposal);
            }
        }
        None
    }
}

/// The factor by which two error rates differ, beyond two standard errors of their counts.
fn misfit(twin: Losses, seen: Losses) -> f64 {
    let counts = [twin.share() * seen.requests as f64, seen.lost as f64];
    let (fewer, more) = (counts[0].min(counts[1]), counts[0].max(counts[1]));
    (more - more.sqrt()) / (fewer + fewer.sqrt()).max(1.0)
}

/// Whether the mean of some values is clearly positive.
fn is_above_zero(values: &[f64]) -> bool {
    let (mean, variance) = mean_and_variance(values);
    mean > T_MIN * (variance / values.len() as f64).sqrt()
}
