//! The cases of each cell, and their trials under several versions of the settings.
//!
//! **Contract.** A case is a seed whose episode falls into the cell, so `hms run` repeats it. All
//! versions meet the same cases, and no trial runs twice.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_inputs::shell::quoted;
use hms_machine::{Duration, Seed, ServiceId};
use hms_scenario::model::{EpisodeKind, Scenario};
use hms_study::runner::Runner;
use hms_study::trials::{self, Step};
use hms_trial::scaled::Scale;

use super::edits::{self, Edit};
use super::error::Error;
use super::result::{Cell, Example, Fault, Harm};
use super::sample::Sample;

/// The measured time of an episode in a scenario that has none of its own.
const SHORT: Duration = Duration::from_secs(60);
/// Probes, autoscalers and releases take about a minute. In so long a run, they have the time.
const LONG: Duration = Duration::from_secs(240);
/// The seeds of reviews with different `--seed` begin so far apart.
const SEED_STRIDE: u64 = 100_000;

/// A version of the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Side(usize);

/// Values of the scenario, as `--set` takes them.
type Sets = Vec<(String, String)>;

/// A cell while its cases are run.
pub(super) struct Site {
    pub(super) service: Option<String>,
    pub(super) fault: Fault,
    /// Set it before the first trial.
    pub(super) is_long: bool,
    /// Of the request rate, while the cell of a large model is only screened.
    pub(super) divisor: u32,
    seeds: Vec<Seed>,
}

pub(super) struct Matrix<'a> {
    pub(super) model: &'a Inputs,
    /// The first has no fault.
    pub(super) sites: Vec<Site>,
    positions: BTreeMap<(Fault, Option<ServiceId>), usize>,
    /// The scenario that tells the episode of a seed.
    episodes: Arc<Scenario>,
    next_seed: u64,
    sides: Vec<Vec<Edit>>,
    scenarios: BTreeMap<Sets, Inputs>,
    inputs: BTreeMap<(Side, Sets), Inputs>,
    samples: BTreeMap<(Side, usize), Vec<Sample>>,
    pub(super) trials: usize,
    runner: Runner,
    watch: &'a (dyn Fn(Step) -> bool + Sync),
}

/// What makes a model run one column of the matrix. It is the same for all kinds of episode.
fn sets(model: &Inputs, fault: Fault, is_long: bool) -> Sets {
    let Scenario { faults, swarm, episodes, run, .. } = &**model.stated_scenario();
    let mut sets = Sets::new();
    let mut set = |path: &str, value: &str| sets.push((path.to_owned(), value.to_owned()));
    if let Fault::Episode(_) = fault {
        let has_pods = model.stack().probes.enabled;
        let usual = |kind| f64::from(kind != EpisodeKind::Release || has_pods);
        let rate = |kind| episodes.as_ref().map_or(usual(kind), |own| own.rate(kind));
        let kinds = Vec::from_iter(EpisodeKind::ALL.into_iter().filter(|kind| rate(*kind) > 0.0));
        // A rare kind needs as many cases as any other.
        if episodes.is_none() || kinds.iter().any(|kind| rate(*kind) != rate(kinds[0])) {
            let rates = Vec::from_iter(kinds.iter().map(|kind| format!("{}=1", kind.name())));
            set("episodes", &format!("{{{}}}", rates.join(",")));
        }
    } else if episodes.is_some() {
        set("episodes", "");
    }
    if fault == Fault::Stated {
        return sets;
    }
    if !faults.is_empty() {
        set("fault", "");
    }
    if swarm.is_some() {
        set("swarm", "");
    }
    let own = run.duration.saturating_sub(run.warmup);
    let usual = if episodes.is_some() { own } else { own.min(SHORT) };
    let measured = if is_long { usual.max(LONG) } else { usual };
    if measured != own {
        set("run.duration", &format!("{}s", (run.warmup + measured).as_secs_f64()));
    }
    sets
}

impl<'a> Matrix<'a> {
    pub(super) fn new(
        model: &'a Inputs,
        runner: Runner,
        watch: &'a (dyn Fn(Step) -> bool + Sync),
    ) -> Result<Self, Error> {
        let own = model.stated_scenario();
        let sets = sets(model, Fault::Episode(EpisodeKind::Down), false);
        let inputs = model.with_values(&sets)?;
        let scenario = Arc::clone(inputs.stated_scenario());
        let episodes = scenario.episodes.as_ref().expect("they were set");
        let mut keys = vec![(Fault::None, None)];
        if !own.faults.is_empty() || own.swarm.is_some() {
            keys.push((Fault::Stated, None));
        }
        for kind in EpisodeKind::ALL.into_iter().filter(|kind| episodes.rate(*kind) > 0.0) {
            if matches!(kind, EpisodeKind::Surge | EpisodeKind::Pair) {
                keys.push((Fault::Episode(kind), None));
            } else {
                keys.extend(
                    episodes.targets(kind).iter().map(|id| (Fault::Episode(kind), Some(*id))),
                );
            }
        }
        keys.sort_by_key(|(fault, service)| (*service, *fault));
        let divisor = hms_search::screening_divisor(&inputs);
        let site = |&(fault, service): &(Fault, Option<ServiceId>)| Site {
            service: service.map(|id| own.services[id.index()].name.clone()),
            fault,
            is_long: false,
            // Limits do not scale exactly, and one that is too low shows here.
            divisor: if fault == Fault::None { 1 } else { divisor },
            seeds: Vec::new(),
        };
        Ok(Matrix {
            model,
            sites: keys.iter().map(site).collect(),
            positions: keys.into_iter().zip(0..).collect(),
            episodes: scenario,
            next_seed: model.seed().0.wrapping_mul(SEED_STRIDE),
            sides: Vec::new(),
            scenarios: BTreeMap::from([(sets, inputs)]),
            inputs: BTreeMap::new(),
            samples: BTreeMap::new(),
            trials: 0,
            runner,
            watch,
        })
    }

    /// Adds the model with these edits, if that is valid.
    pub(super) fn side<'e>(
        &mut self,
        edits: impl IntoIterator<Item = &'e Edit>,
    ) -> Result<Side, Error> {
        let edits = Vec::from_iter(edits.into_iter().cloned());
        let side = Side(self.sides.len());
        self.inputs.insert((side, Sets::new()), edits::apply(self.model, &edits)?);
        self.sides.push(edits);
        Ok(side)
    }

    fn sets_of(&self, cell: usize) -> Sets {
        sets(self.model, self.sites[cell].fault, self.sites[cell].is_long)
    }

    fn inputs_of(&mut self, side: Side, cell: usize) -> Result<Inputs, Error> {
        let sets = self.sets_of(cell);
        if !self.scenarios.contains_key(&sets) {
            self.scenarios.insert(sets.clone(), self.model.with_values(&sets)?);
        }
        let scenario = &self.scenarios[&sets];
        Ok(match self.inputs.entry((side, sets)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(free) => {
                free.insert(edits::apply(scenario, &self.sides[side.0])?).clone()
            }
        })
    }

    /// Deals seeds to their cells until this one has so many.
    fn find_seeds(&mut self, cell: usize, cases: usize) {
        while self.sites[cell].seeds.len() < cases {
            let seed = Seed(self.next_seed);
            self.next_seed = self.next_seed.wrapping_add(1);
            let episode = self.episodes.episode(seed).expect("it has episodes");
            let fault = Fault::Episode(episode.kind);
            let keys = [
                (fault, episode.service.filter(|_| episode.kind != EpisodeKind::Pair)),
                (Fault::None, None),
                (Fault::Stated, None),
            ];
            for position in keys.iter().filter_map(|key| self.positions.get(key)) {
                self.sites[*position].seeds.push(seed);
            }
        }
    }

    /// Runs the first so many cases of some cells under each of the sides.
    pub(super) fn run(
        &mut self,
        sides: &[Side],
        wanted: impl IntoIterator<Item = (usize, usize)>,
    ) -> Result<(), Error> {
        let mut open = Vec::new();
        for (cell, cases) in BTreeMap::from_iter(wanted) {
            self.find_seeds(cell, cases);
            for &side in sides {
                let inputs = Arc::new(self.inputs_of(side, cell)?);
                let seeds =
                    self.sites[cell].seeds[..cases].iter().skip(self.samples(side, cell).len());
                open.extend(seeds.map(|seed| (side, cell, Arc::clone(&inputs), *seed)));
            }
        }
        let samples = self.runner.try_map(&open, |(_, cell, inputs, seed)| {
            let scale = Scale::new(self.model.stated_scenario(), self.sites[*cell].divisor);
            let trial = scale.apply(inputs.with_seed(*seed).trial());
            let mut sample = None;
            let ended = trials::run_and_read(&trial, self.watch, |outcome| {
                sample = Some(Sample::of(&trial.scenario, outcome, self.sites[*cell].is_long));
                Vec::new()
            });
            ended.transpose().map_err(Error::Trial)?;
            sample.ok_or(Error::Interrupted)
        })?;
        self.trials += open.len();
        for ((side, cell, ..), sample) in open.into_iter().zip(samples) {
            self.samples.entry((side, cell)).or_default().push(sample);
        }
        Ok(())
    }

    /// The trials so far, in the order of the cases.
    pub(super) fn samples(&self, side: Side, cell: usize) -> &[Sample] {
        self.samples.get(&(side, cell)).map_or(&[], Vec::as_slice)
    }

    /// Whether cells are screened with fewer requests.
    pub(super) fn is_large(&self) -> bool {
        self.sites.iter().any(|site| site.divisor > 1)
    }

    /// Ends the screening of a cell: it begins again, with new cases and all requests.
    pub(super) fn use_full_size(&mut self, cell: usize) {
        let site = &mut self.sites[cell];
        if site.divisor > 1 {
            site.divisor = 1;
            site.seeds.clear();
            self.samples.retain(|(_, own), _| *own != cell);
        }
    }

    /// As [`Harm::size`], over the cases that both sides have met.
    pub(super) fn size(&self, [before, after]: [Side; 2], cell: usize, harm: Harm) -> f64 {
        harm.size(self.sites[cell].fault, self.samples(before, cell), self.samples(after, cell))
    }

    /// Such as `when a replica of cart hangs`.
    pub(super) fn condition(&self, cell: usize) -> String {
        self.sites[cell].fault.condition(self.sites[cell].service.as_deref())
    }

    /// The arguments of `hms run` that select a case.
    pub(super) fn arguments(&self, cell: usize, case: usize) -> String {
        let seed = format!("--seed {}", self.sites[cell].seeds[case].0);
        self.sets_of(cell).iter().fold(seed, |text, (path, value)| {
            format!("{text} --set {}", quoted(format!("{path}={value}")))
        })
    }

    /// The case with the most harm under one side, or with the greatest difference between two.
    pub(super) fn telling_case(&self, sides: &[Side], cell: usize, harm: Harm) -> usize {
        let first = self.samples(sides[0], cell);
        let values = match sides.get(1) {
            Some(other) => harm.rises(first, self.samples(*other, cell)),
            None => first.iter().map(|sample| harm.of(sample)).collect(),
        };
        let sign = values.iter().sum::<f64>().signum();
        ranked(0..values.len(), |case| sign * values[*case])[0]
    }

    /// The result of a cell under one side or two, with an example of this harm.
    pub(super) fn cell(&self, sides: &[Side], cell: usize, harm: Harm) -> Cell {
        let Site { service, fault, seeds, .. } = &self.sites[cell];
        let mean = |side: &Side| Harm::Errors.mean(self.samples(*side, cell));
        let is_worse = |sides| self.size(sides, cell, Harm::Errors) >= 1.0;
        let case = self.telling_case(sides, cell, harm);
        let episode = self.scenarios[&self.sets_of(cell)].scenario().episode(seeds[case]);
        Cell {
            service: service.clone(),
            fault: *fault,
            cases: self.samples(sides[0], cell).len(),
            before: mean(&sides[0]),
            after: sides.get(1).map(mean),
            differs: matches!(*sides, [one, other] if is_worse([one, other]) || is_worse([other, one])),
            is_harmed: false,
            is_long: self.sites[cell].is_long,
            is_scaled: self.sites[cell].divisor > 1,
            example: Example {
                seed: seeds[case],
                fault: episode.as_ref().map(|it| [it.start, it.end].map(|at| at.as_secs_f64())),
                text: episode.map_or_else(|| fault.title().to_owned(), |it| it.text),
                curves: sides
                    .iter()
                    .map(|side| self.samples(*side, cell)[case].curve.clone())
                    .collect(),
            },
        }
    }
}

/// The items by descending score; equal ones keep their order.
pub(super) fn ranked<T>(items: impl IntoIterator<Item = T>, score: impl Fn(&T) -> f64) -> Vec<T> {
    let mut scored = Vec::from_iter(items.into_iter().map(|item| (score(&item), item)));
    scored.sort_by(|one, other| other.0.total_cmp(&one.0));
    scored.into_iter().map(|(_, item)| item).collect()
}
