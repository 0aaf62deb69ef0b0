//! Which runs to make: new seeds, and variations of those that got into states which no run had
//! reached before.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::str::FromStr;

use hms_machine::sort::SharedSort;
use hms_machine::{Draw, NodeId, Purpose, Seed, Streams};

use super::case::{Case, Healing};
use super::{Failure, Tally, World, panic_text};
use crate::mutants::Mutation;
use crate::node::Raft;
use crate::testing::group::Group;

/// [`Trial::shortest_like`] makes at most so many runs, until so many of them have failed, and
/// shrinks so many of those.
const OTHER_RUNS: u64 = 10_000;
const OTHER_CASES: usize = 24;
const OTHERS_SHRUNK: usize = 4;

/// One run: a plan (the group, its settings, its kinds of faults), and the seed of its random
/// draws.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trial {
    /// Decides the plan.
    pub plan: Seed,
    /// Decides everything else; `None`: the plan's seed does.
    pub draw_seed: Option<Seed>,
    pub(super) mutation: Mutation,
}

impl Trial {
    /// The run of a seed.
    pub fn of(seed: Seed) -> Self {
        Trial { plan: seed, draw_seed: None, mutation: Mutation::default() }
    }

    /// The same plan with other random draws.
    #[must_use]
    pub fn again(self, draw_seed: Seed) -> Self {
        Trial { draw_seed: Some(draw_seed), ..self }
    }

    /// The same with servers that make a mistake.
    #[must_use]
    #[cfg(any(test, feature = "mutants"))]
    pub fn with(self, mutant: Option<crate::Mutant>) -> Self {
        Trial { mutation: Mutation { active: mutant }, ..self }
    }

    /// Of the election timeouts.
    pub(super) fn seed(&self) -> Seed {
        self.draw_seed.unwrap_or(self.plan)
    }

    /// Runs it.
    ///
    /// # Errors
    /// What went wrong.
    pub fn run(&self) -> Result<Tally, Failure> {
        run(&mut World::new(*self, false))
    }

    /// Runs it, and tells which states the group was in, as numbers.
    pub fn explore(&self) -> (Result<Tally, Failure>, BTreeSet<u64>) {
        let mut world = World::new(*self, false);
        world.outlines = Some(BTreeSet::new());
        let result = run(&mut world);
        (result, world.outlines.unwrap_or_default())
    }

    /// The shortest case that is found to break like `case`, which is that of this run.
    ///
    /// Leaving out steps makes no group smaller, and avoids no detour on which later steps depend.
    /// So other runs that break the same promise are shrunk as well: new seeds, and this plan with
    /// other random draws. `go_on` returns false to end the search for them.
    pub fn shortest_like(&self, case: &Case, failure: &Failure, go_on: impl Fn() -> bool) -> Case {
        let other = |seed| {
            if seed % 4 == 0 {
                self.again(Seed(seed))
            } else {
                Trial { plan: Seed(seed), draw_seed: None, ..*self }
            }
        };
        let failed = (0..OTHER_RUNS).take_while(|_| go_on()).filter_map(|seed| other(seed).case());
        let alike = failed.filter(|(case, other)| {
            other.is_like(failure) && case.run().is_err_and(|again| again.is_like(failure))
        });
        let mut others: Vec<Case> = alike.map(|(case, _)| case).take(OTHER_CASES).collect();
        others.shared_sort_by_key(|case| case.founders.voters.len() * case.steps.len());
        let shrunk = others.iter().take(OTHERS_SHRUNK).map(Case::shrink);
        shrunk.fold(
            case.shrink(),
            |best, other| if other.steps.len() < best.steps.len() { other } else { best },
        )
    }

    /// Runs it again and writes it down, if it fails.
    pub fn case(&self) -> Option<(Case, Failure)> {
        let mut world = World::new(*self, true);
        let failure = run(&mut world).err()?;
        let mut steps = world.stage.moments.unwrap_or_default();
        let is_stuck = matches!(failure, Failure::Stuck { .. });
        if is_stuck && world.is_calm {
            steps.truncate(world.steps_of_faults);
        }
        let healing = is_stuck.then_some(Healing { last: world.parameters.last });
        let (settings, founders) = (world.parameters.settings, world.parameters.founders);
        Some((
            Case { seed: self.seed(), settings, founders, steps, healing, mutation: self.mutation },
            failure,
        ))
    }
}

fn run(world: &mut World) -> Result<Tally, Failure> {
    catch_unwind(AssertUnwindSafe(|| world.run()))
        .unwrap_or_else(|cause| Err(Failure::Panic(panic_text(&*cause))))
}

/// `17`, or `17/4` for the plan of seed 17 with the random draws of seed 4.
impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.plan.0)?;
        self.draw_seed.map_or(Ok(()), |draw_seed| write!(f, "/{}", draw_seed.0))
    }
}

impl FromStr for Trial {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (plan, draw_seed) =
            text.split_once('/').map_or((text, None), |(plan, draw_seed)| (plan, Some(draw_seed)));
        let seed = |text: &str| {
            text.parse().map(Seed).map_err(|_| format!("`{text}` is no seed: write 17, or 17/4"))
        };
        Ok(Trial { draw_seed: draw_seed.map(seed).transpose()?, ..Trial::of(seed(plan)?) })
    }
}

/// Chooses runs.
#[derive(Clone, Debug)]
pub struct Explorer {
    next: u64,
    draw: Draw,
    known: BTreeSet<u64>,
    /// Runs that reached new states, with their number.
    parents: Vec<(Trial, usize)>,
}

impl Explorer {
    /// Begins with this seed.
    pub fn new(first: Seed) -> Self {
        let draw = Streams::new(first).draw(Purpose::named("raft/explorer"), 0, 0);
        Explorer { next: first.0, draw, known: BTreeSet::new(), parents: Vec::new() }
    }

    /// The next run: in half of the cases a new seed, otherwise the plan of an earlier run that
    /// reached many new states.
    pub fn choose(&mut self) -> Trial {
        let picks: Vec<(Trial, usize)> =
            (0..3).filter_map(|_| self.draw.pick(&self.parents).copied()).collect();
        let draw_seed = Seed(self.draw.next_u64() >> 32);
        match picks.into_iter().max_by_key(|(_, new)| *new) {
            Some((parent, _)) if self.draw.below(2) == 0 => parent.again(draw_seed),
            _ => {
                let seed = Seed(self.next);
                self.next = self.next.wrapping_add(1);
                Trial::of(seed)
            }
        }
    }

    /// Records which states a run reached. Returns how many of them are new.
    pub fn learn(&mut self, trial: Trial, states: &BTreeSet<u64>) -> usize {
        let before = self.known.len();
        self.known.extend(states);
        let new = self.known.len() - before;
        if new > 0 {
            self.parents.push((trial, new));
        }
        new
    }

    /// Number of states that were reached.
    pub fn states(&self) -> usize {
        self.known.len()
    }
}

/// The state of a group without its names and numbers: for each server its role, how its term, log
/// and commits compare with those of others, and what it knows of the members. Groups that differ
/// only in who is who have the same outline.
pub(super) fn outline(group: &Group<u64>) -> u64 {
    let rafts = || group.servers().values().filter_map(|server| server.raft.as_ref());
    let ranks = |value: fn(&Raft<u64>) -> (u64, u64)| {
        let mut values: Vec<(u64, u64)> = rafts().map(value).collect();
        values.sort_unstable();
        values.dedup();
        values
    };
    let term = |raft: &Raft<u64>| (raft.ballot().term.0, 0);
    let last = |raft: &Raft<u64>| (raft.log().last().term.0, raft.log().last().index.0);
    let commit = |raft: &Raft<u64>| (raft.commit().0, 0);
    let (terms, lasts, commits) = (ranks(term), ranks(last), ranks(commit));
    let rank = |values: &[(u64, u64)], value| values.partition_point(|other| *other < value);
    let mut servers: Vec<_> = rafts()
        .map(|raft| {
            let members = raft.configuration();
            let is_known = |id: Option<NodeId>| id.is_some_and(|id| id != raft.id());
            (
                raft.role(),
                (rank(&terms, term(raft)), rank(&lasts, last(raft)), rank(&commits, commit(raft))),
                (members.is_voter(raft.id()), members.is_joint(), members.voters.len()),
                (
                    is_known(raft.leader()),
                    raft.ballot().vote.is_some(),
                    raft.ballot().newcomer.is_some(),
                ),
            )
        })
        .collect();
    servers.sort_unstable();
    let mut hasher = DefaultHasher::new();
    for (role, ranks, members, ballot) in &servers {
        (*role as u8, ranks, members, ballot).hash(&mut hasher);
    }
    group.servers().len().hash(&mut hasher);
    hasher.finish()
}
