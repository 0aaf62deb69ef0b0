//! Each kind of fault at each service, with its cases under several versions of the settings.
//!
//! **Contract.** A case is a seed whose episode falls into its site, so `hms run` repeats it in the
//! grid's model. All versions meet the same cases.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_inputs::cost::estimate;
use hms_inputs::shell::quoted;
use hms_inputs::{InputError, Inputs};
use hms_machine::sort::SharedSort;
use hms_machine::{Duration, Seed, ServiceId};
use hms_scenario::model::{Episode, EpisodeKind, Episodes, Scenario};
use hms_trial::judgement::{Impact, Occasion, Paired};
use serde::{Serialize, Serializer};

use super::cases::{Cases, Weights};
use super::reach::Reach;
use super::reading::{LONG_RUN, Reading};
use super::sites::OVERLOAD;
use super::size::{Extent, Size};
use super::table::{Stopped, Table};
use crate::units::time_text;

/// The measured time of an episode in a scenario that has none of its own.
const SHORT_RUN: Duration = Duration::from_secs(60);
/// No slow start makes a run longer than this.
const LONGEST_RUN: Duration = Duration::from_secs(3_600);
/// A run goes on for so long after a lasting fault: enough for a grace period, a backoff and a start.
const RECOVERY: Duration = Duration::from_secs(100);
/// The seeds of grids with different `--seed` begin so far apart.
const SEED_STRIDE: u64 = 100_000;
/// The search for the next case that a surge can overload ends after so many seeds. A site is only
/// added where such cases are far more frequent.
const OVERLOAD_SEEDS_MAX: u64 = 5_000;

/// A grid with fewer events ends within seconds, so [`Grid::time_of`] spends no trial on timing it.
const EVENTS_TIMED_MIN: f64 = 5e7;

/// A column of the grid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// No fault at all.
    None,
    /// The faults that the scenario states.
    Stated,
    /// An episode.
    Episode(EpisodeKind),
}

impl Fault {
    /// Its name in JSON: `none`, `stated`, or a key of `[episodes]`.
    pub fn name(self) -> &'static str {
        match self {
            Fault::None => "none",
            Fault::Stated => "stated",
            Fault::Episode(kind) => kind.name(),
        }
    }

    /// Its heading.
    pub fn title(self) -> &'static str {
        match self {
            Fault::None => "no fault",
            Fault::Stated => "stated faults",
            Fault::Episode(kind) => kind.title(),
        }
    }

    /// Such as `when a replica of cart hangs`.
    pub fn condition(self, service: Option<&str>) -> String {
        match self {
            Fault::None => "without any fault".to_owned(),
            Fault::Stated => "under the scenario's own faults".to_owned(),
            Fault::Episode(kind) => {
                let clause = kind.clause_at_service().replace('_', service.unwrap_or_default());
                format!("when {clause}")
            }
        }
    }

    /// What goes on in its cases.
    pub fn occasion(self) -> Occasion {
        match self {
            Fault::None => Occasion::Calm,
            Fault::Episode(EpisodeKind::Release) => Occasion::Release,
            Fault::Stated | Fault::Episode(_) => Occasion::Fault,
        }
    }
}

impl Serialize for Fault {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// Why a grid has no result.
#[derive(Debug, thiserror::Error)]
pub enum GridError {
    /// A version of the model is not valid.
    #[error(transparent)]
    Model(#[from] InputError),
    /// A trial has failed.
    #[error("a trial failed: {0}")]
    Trial(String),
    /// The caller has stopped it.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

/// A version of the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Side(usize);

/// Values of the scenario, as `--set` takes them.
type Sets = Vec<(String, String)>;

/// One kind of fault at one service.
#[derive(Clone, Debug)]
pub struct Site {
    /// `None` for the whole system.
    pub service: Option<String>,
    /// The kind.
    pub fault: Fault,
    /// The length of its faults, if that follows from the settings under test.
    pub length: Option<Duration>,
    /// What goes on in its cases.
    pub(super) occasion: Occasion,
    /// Whether it was added for a change, since the model's own episodes never fall into it.
    pub is_added: bool,
    /// Whether its runs are made longer. Set it before the first trial.
    pub is_long: bool,
    /// Less than whole while the site of a large model is only screened.
    pub size: Size,
    seeds: Vec<Seed>,
}

impl Site {
    /// A site to be [added](Grid::add), in a grid that begins at the size `screening`.
    pub(super) fn new(fault: Fault, service: Option<String>, screening: Size) -> Site {
        // Thinning rounds limits and workers up, so only the real rate shows what is too few.
        let size = match fault {
            Fault::None => Size::Whole,
            Fault::Episode(kind) if kind.is_of_loads() => screening.with_all_services(),
            Fault::Stated | Fault::Episode(_) => screening,
        };
        Site {
            service,
            fault,
            length: None,
            occasion: fault.occasion(),
            is_added: false,
            is_long: false,
            size,
            seeds: Vec::new(),
        }
    }

    /// Such as `when a replica of cart hangs`.
    pub fn condition(&self) -> String {
        let condition = self.fault.condition(self.service.as_deref());
        match self.length {
            Some(length) => format!("{condition} for {}", time_text(length.as_secs_f64())),
            None => condition,
        }
    }

    /// The `[episodes]` that draw only the faults of an added site, as an inline table. They name
    /// the service only if no seed would draw it otherwise, so that sites can share their model.
    fn episodes(&self, of_model: &Episodes) -> String {
        let mut keys = vec![format!("{}=1", self.fault.name())];
        let is_named = self.occasion == Occasion::Idle || of_model.service.is_some();
        keys.extend(limits(self.length, self.service.as_deref().filter(|_| is_named)));
        format!("{{{}}}", keys.join(","))
    }
}

/// The sites of a model, and their trials so far.
pub struct Grid<'a> {
    table: &'a Table<'a>,
    pub(super) reach: Reach,
    /// The part of the model that is within reach.
    pub model: Inputs,
    /// The first has no fault.
    pub sites: Vec<Site>,
    /// The trials so far.
    pub trials: usize,
    positions: BTreeMap<(Fault, Option<ServiceId>), usize>,
    /// The scenario that tells the episode of a seed.
    episodes: Arc<Scenario>,
    next_seed: u64,
    /// Added sites count their seeds apart, so the others meet the same cases under every change.
    next_added_seed: u64,
    /// The size at which a site begins.
    pub(super) screening: Size,
    /// Whether a site is judged on the services with which it was screened, and not whole.
    pub(super) judges_parts: bool,
    sides: Vec<Inputs>,
    /// The model with each list of values set. Sides that change only the stack share these.
    models: BTreeMap<Sets, Inputs>,
    inputs: BTreeMap<(Side, Sets), Inputs>,
    readings: BTreeMap<(Side, usize), Vec<Reading>>,
}

/// The values to set so that a model has only the faults of one column of the grid. They are the
/// same for all kinds of episode, since the seed picks the kind. The measured time is no less than
/// `least`.
fn sets(model: &Inputs, fault: Fault, least: Duration) -> Sets {
    let Scenario { faults, swarm, episodes, run, .. } = &**model.stated_scenario();
    let mut sets = Sets::new();
    let mut set = |path: &str, value: &str| sets.push((path.to_owned(), value.to_owned()));
    if let Fault::Episode(_) = fault {
        let has_pods = model.stack().probes.enabled;
        let usual = |kind: EpisodeKind| {
            let needs_pods = matches!(kind, EpisodeKind::Release | EpisodeKind::Drain);
            f64::from(!kind.is_rare() && (has_pods || !needs_pods))
        };
        let rate = |kind| episodes.as_ref().map_or(usual(kind), |episodes| episodes.rate(kind));
        let kinds = Vec::from_iter(EpisodeKind::ALL.into_iter().filter(|kind| rate(*kind) > 0.0));
        // A rare kind needs as many cases as any other.
        if episodes.is_none() || kinds.iter().any(|kind| rate(*kind) != rate(kinds[0])) {
            let mut keys = Vec::from_iter(kinds.iter().map(|kind| format!("{}=1", kind.name())));
            keys.extend(limits_of_episodes(model));
            set("episodes", &format!("{{{}}}", keys.join(",")));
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
    let stated = run.duration.saturating_sub(run.warmup);
    let usual = if episodes.is_some() { stated } else { stated.min(SHORT_RUN) };
    let measured = usual.max(least);
    if measured != stated {
        set("run.duration", &format!("{}s", (run.warmup + measured).as_secs_f64()));
    }
    sets
}

/// The keys of a model's `[episodes]` that are no rates, as in an inline table.
fn limits_of_episodes(model: &Inputs) -> Vec<String> {
    let scenario = model.stated_scenario();
    let Some(episodes) = &scenario.episodes else { return Vec::new() };
    let service = episodes.service.map(|id| scenario.services[id.index()].name.as_str());
    limits(episodes.length, service)
}

fn limits(length: Option<Duration>, service: Option<&str>) -> Vec<String> {
    let length = length.map(|length| format!("for=\"{}s\"", length.as_secs_f64()));
    let service = service.map(|name| format!("service={}", toml::Value::from(name)));
    length.into_iter().chain(service).collect()
}

/// Says so if a model has episodes but none that passes by itself, like the imports of earlier releases.
pub fn note_on_missing_episodes(scenario: &Scenario) -> Option<String> {
    let episodes = scenario.episodes.as_ref()?;
    if EpisodeKind::PASSING.into_iter().any(|kind| episodes.rate(kind) > 0.0) {
        return None;
    }
    let kinds = EpisodeKind::PASSING.into_iter().chain([EpisodeKind::FailFast]);
    let lines = Vec::from_iter(kinds.map(|kind| format!("`{} = 1`", kind.name())));
    Some(format!(
        "The model lacks the episodes of faults that pass by themselves, so short timeouts and \
         hasty probes can look harmless. Import again, or list these in [episodes] with the other kinds: {}.",
        lines.join(", ")
    ))
}

/// The column of an episode, and its service unless it concerns the whole system.
pub(super) fn key_of(episode: &Episode) -> (Fault, Option<ServiceId>) {
    (Fault::Episode(episode.kind), episode.service.filter(|_| episode.kind != EpisodeKind::Pair))
}

impl<'a> Grid<'a> {
    /// The sites of the part of a model that is within `reach`.
    ///
    /// # Errors
    /// [`GridError::Model`].
    pub fn new(table: &'a Table<'a>, model: &Inputs, reach: Reach) -> Result<Self, GridError> {
        let model = reach.narrow(model)?;
        let stated = Arc::clone(model.stated_scenario());
        let sets = sets(&model, Fault::Episode(EpisodeKind::Down), Duration::ZERO);
        let with_episodes = model.with_values(&sets)?;
        let scenario = Arc::clone(with_episodes.stated_scenario());
        let episodes = scenario.episodes.as_ref().expect("they were set");
        let mut keys = vec![(Fault::None, None)];
        if !stated.faults.is_empty() || stated.swarm.is_some() {
            keys.push((Fault::Stated, None));
        }
        for kind in EpisodeKind::ALL.into_iter().filter(|kind| episodes.rate(*kind) > 0.0) {
            let fault = Fault::Episode(kind);
            if !kind.has_service() {
                keys.push((fault, None));
            } else {
                keys.extend(episodes.targets(kind).iter().map(|service| (fault, Some(*service))));
            }
        }
        keys.shared_sort_by_key(|(fault, service)| (*service, *fault));
        let is_large = Size::is_large(&with_episodes);
        let screening = if is_large { Size::Thinned(Extent::All) } else { Size::Whole };
        let site = |&(fault, service): &(Fault, Option<ServiceId>)| {
            Site::new(fault, service.map(|id| stated.services[id.index()].name.clone()), screening)
        };
        let first_seed = model.seed().0.wrapping_mul(SEED_STRIDE);
        Ok(Grid {
            table,
            reach,
            sites: keys.iter().map(site).collect(),
            trials: 0,
            positions: keys.into_iter().zip(0..).collect(),
            episodes: scenario,
            next_seed: first_seed,
            next_added_seed: first_seed,
            screening,
            judges_parts: false,
            model,
            sides: Vec::new(),
            models: BTreeMap::from([(sets, with_episodes)]),
            inputs: BTreeMap::new(),
            readings: BTreeMap::new(),
        })
    }

    /// In a large model, judges each site on the services with which it was screened. That saves
    /// time, but leaves out the errors of the other services. Calm runs and surges are thinned as
    /// tests are, so a verdict at the real rate has to follow.
    #[must_use]
    pub fn judged_on_parts(mut self) -> Self {
        self.judges_parts = self.is_large();
        for site in &mut self.sites {
            if self.judges_parts && site.size != self.screening {
                site.size = Size::Dense(Extent::All);
            }
        }
        self
    }

    /// The size at which a site is judged.
    pub(super) fn judging(&self, position: usize) -> Size {
        if self.judges_parts { self.sites[position].size.for_tests() } else { Size::Whole }
    }

    /// Whether the cases of a site are more than a screening.
    pub(super) fn is_judged(&self, position: usize) -> bool {
        [self.judging(position), Size::Real(Extent::All)].contains(&self.sites[position].size)
    }

    /// Adds a version of the whole model.
    ///
    /// # Errors
    /// [`GridError::Model`].
    pub fn side(&mut self, version: &Inputs) -> Result<Side, GridError> {
        self.sides.push(self.reach.narrow(version)?);
        Ok(Side(self.sides.len() - 1))
    }

    /// A side's version of the part that is within reach.
    pub fn version(&self, Side(side): Side) -> &Inputs {
        &self.sides[side]
    }

    /// The model's own episodes, or else those that the grid has given it.
    pub(super) fn episodes(&self) -> &Episodes {
        let own = self.model.stated_scenario().episodes.as_ref();
        own.or(self.episodes.episodes.as_ref()).expect("they were set")
    }

    /// Adds a site that the model's own episodes never fall into, and returns its position.
    pub(super) fn add(&mut self, site: Site) -> usize {
        let is_costly = self.judges_parts && site.size == Size::Real(Extent::All);
        let size = if is_costly { Size::Dense(Extent::All) } else { site.size };
        self.sites.push(Site { is_added: true, size, ..site });
        self.sites.len() - 1
    }

    /// The names of its entries.
    pub fn entries(&self) -> Vec<&str> {
        let scenario = self.model.scenario();
        let entries = hms_trial::entries(scenario).into_iter();
        entries.map(|entry| scenario.services[entry.index()].name.as_str()).collect()
    }

    /// The size at which a site begins.
    pub fn screening(&self) -> Size {
        self.screening
    }

    /// About how long so many short runs of each size take on this machine. `None` if the model is
    /// so small that they take seconds.
    pub fn time_of(&self, runs: &BTreeMap<Size, usize>) -> Option<std::time::Duration> {
        let total = |each: &dyn Fn(Size) -> f64| -> f64 {
            runs.iter().map(|(size, count)| *count as f64 * each(*size)).sum()
        };
        if estimate(&self.model).events * total(&|_| 1.0) < EVENTS_TIMED_MIN {
            return None;
        }

        let seconds = total(&|size| size.seconds_of_run(&self.model));
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let workers = cores.min(self.table.runner().threads());
        std::time::Duration::try_from_secs_f64(seconds / workers as f64).ok()
    }

    /// The position of a site; `None` if the grid lacks it.
    pub fn position(&self, fault: Fault, service: Option<&str>) -> Option<usize> {
        self.sites.iter().position(|site| site.fault == fault && site.service.as_deref() == service)
    }

    /// Takes over a site of a grid that has a part of this model, at full size and without its
    /// cases. Returns its position.
    pub fn adopt(&mut self, other: &Site) -> usize {
        let site = Site { size: Size::Whole, seeds: Vec::new(), ..other.clone() };
        match self.position(site.fault, site.service.as_deref()) {
            Some(position) if !site.is_added => {
                self.sites[position] = site;
                position
            }
            _ => self.add(site),
        }
    }

    fn sets_of(&self, site: usize) -> Sets {
        let site = &self.sites[site];
        let mut sets = sets(&self.model, site.fault, self.measured_time(site));
        if site.is_added {
            sets.retain(|(path, _)| path != "episodes");
            sets.insert(0, ("episodes".to_owned(), site.episodes(self.episodes())));
        }
        sets
    }

    /// The length of a site's runs after their warm-up, if it has episodes.
    pub(super) fn measured_time(&self, site: &Site) -> Duration {
        let usual = self.episodes.run.duration.saturating_sub(self.episodes.run.warmup);
        match site.length {
            _ if !site.is_long => usual,
            // A fault begins within the first tenth of its run.
            Some(length) => {
                let seconds = (1.1 * length.as_secs_f64()).ceil() as u64;
                usual.max(Duration::from_secs(seconds) + RECOVERY)
            }
            None => usual.max(self.long_run(site)),
        }
    }

    /// The measured time of a long run. A slow start takes at most half of it.
    fn long_run(&self, site: &Site) -> Duration {
        let mut services = self.episodes.services.iter();
        let service = services.position(|service| Some(&service.name) == site.service.as_ref());
        match (site.fault, service) {
            (Fault::Episode(EpisodeKind::SlowStart), Some(service)) => {
                let slowest = self.episodes.slowest_start(ServiceId::from_index(service));
                slowest.saturating_mul(2).clamp(LONG_RUN, LONGEST_RUN)
            }
            _ => LONG_RUN,
        }
    }

    /// What a side runs at a site.
    ///
    /// # Errors
    /// [`GridError::Model`].
    pub fn inputs(&mut self, side: Side, site: usize) -> Result<&Inputs, GridError> {
        let key = (side, self.sets_of(site));
        if !self.inputs.contains_key(&key) {
            let inputs = self.with_sets(side, &self.sets_of(site))?;
            self.inputs.insert(key.clone(), inputs);
        }
        Ok(&self.inputs[&key])
    }

    fn with_sets(&mut self, Side(side): Side, sets: &Sets) -> Result<Inputs, GridError> {
        let version = &self.sides[side];
        if version.scenario_text() != self.model.scenario_text() {
            return Ok(version.with_values(sets)?);
        }
        if !self.models.contains_key(sets) {
            self.models.insert(sets.clone(), self.model.with_values(sets)?);
        }
        Ok(self.models[sets].with_stack(version.stack().clone()))
    }

    /// Gives each next seed to the site of its episode, until `site` has a seed for each case.
    fn find_seeds(&mut self, site: usize, cases: usize) {
        while self.sites[site].seeds.len() < cases {
            let seed = Seed(self.next_seed);
            self.next_seed = self.next_seed.wrapping_add(1);
            let episode = self.episodes.episode(seed).expect("it has episodes");
            let keys = [key_of(&episode), (Fault::None, None), (Fault::Stated, None)];
            for position in keys.iter().filter_map(|key| self.positions.get(key)) {
                self.sites[*position].seeds.push(seed);
            }
        }
    }

    /// The same for an added site, whose episodes are of its kind but may be at another service.
    fn find_added_seeds(&mut self, site: usize, cases: usize) -> Result<(), GridError> {
        let scenario = Arc::clone(self.inputs(Side(0), site)?.stated_scenario());
        while self.sites[site].seeds.len() < cases {
            let mut seed = Seed(self.next_added_seed);
            if self.sites[site].fault == OVERLOAD {
                seed = self.next_overloaded_seed(OVERLOAD_SEEDS_MAX).unwrap_or(seed);
            }
            self.next_added_seed = seed.0.wrapping_add(1);

            let site = &mut self.sites[site];
            let service = scenario.episode(seed).expect("it has episodes").service;
            if service.map(|id| &scenario.services[id.index()].name) == site.service.as_ref() {
                site.seeds.push(seed);
            }
        }
        Ok(())
    }

    /// The next seed for an added site whose case a surge can overload. The surge follows from the
    /// capacity, so all sides meet the same one only if they have the same capacity in that case.
    pub(super) fn next_overloaded_seed(&self, tries: u64) -> Option<Seed> {
        let seeds = (0..tries).map(|step| self.next_added_seed.wrapping_add(step));
        seeds.map(Seed).find(|seed| {
            let mut headrooms =
                self.sides.iter().map(|side| side.stated_scenario().headroom(*seed));
            let first = headrooms.next().flatten();
            first.is_some() && headrooms.all(|other| other == first)
        })
    }

    /// Runs the cases that each side still lacks. `wanted` lists sites, each with the number of
    /// cases that it should have in all.
    pub fn run(
        &mut self,
        sides: &[Side],
        wanted: impl IntoIterator<Item = (usize, usize)>,
    ) -> Result<(), GridError> {
        let mut open = Vec::new();
        for (site, cases) in BTreeMap::from_iter(wanted) {
            if self.sites[site].is_added {
                self.find_added_seeds(site, cases)?;
            } else {
                self.find_seeds(site, cases);
            }
            for &side in sides {
                for case in self.readings(side, site).len()..cases {
                    let seed = self.sites[site].seeds[case];
                    open.push((side, site, self.inputs(side, site)?.with_seed(seed)));
                }
            }
        }
        let conditions: Vec<String> =
            self.sites.iter().map(|site| site.fault.condition(site.service.as_deref())).collect();
        let runs = open
            .iter()
            .map(|(_, site, inputs)| (inputs, self.sites[*site].size, conditions[*site].as_str()));
        let readings = self.table.read_and_log(&Vec::from_iter(runs))?;
        self.trials += open.len();
        for ((side, site, _), reading) in open.into_iter().zip(readings) {
            // A trial that fails only with a change counts as if all requests had failed.
            let of_first = self.readings(Side(0), site).get(self.readings(side, site).len());
            let reading = reading.or_else(|why| {
                of_first.map(Reading::with_only_errors).ok_or(GridError::Trial(why))
            })?;
            self.readings.entry((side, site)).or_default().push(reading);
        }
        Ok(())
    }

    /// The trials so far, in the order of the cases.
    pub fn readings(&self, side: Side, site: usize) -> &[Reading] {
        self.readings.get(&(side, site)).map_or(&[], Vec::as_slice)
    }

    /// What they have done to the users.
    pub fn impacts(&self, side: Side, site: usize) -> Vec<Arc<Impact>> {
        self.readings(side, site).iter().map(|reading| Arc::clone(&reading.impact)).collect()
    }

    /// Two sides in the cases that both have met.
    pub fn paired(&self, [before, after]: [Side; 2], site: usize) -> Paired {
        let occasion = self.sites[site].occasion;
        let paired = Paired::new(occasion, self.impacts(before, site), self.impacts(after, site));
        let [old, new] = [before, after].map(|side| self.version(side));
        // The application's own retries are in the scenario.
        if old.scenario_digest() != new.scenario_digest() {
            return paired;
        }
        paired.caused_by(old.stated_scenario(), [old.stack(), new.stack()])
    }

    /// The cases that a side has met at a site.
    pub(super) fn cases(&mut self, side: Side, site: usize) -> Result<Cases, GridError> {
        let baseline = self.inputs(side, site)?.clone();
        let count = self.readings(side, site).len();
        let site = &self.sites[site];
        Ok(Cases {
            baseline,
            seeds: site.seeds[..count].to_vec(),
            weights: Weights::new(),
            size: site.size,
            occasion: site.occasion,
            condition: site.condition(),
        })
    }

    /// Whether sites are screened with fewer requests where they have too many.
    pub(super) fn is_large(&self) -> bool {
        self.screening != Size::Whole
    }

    /// Runs the cases of a site again with all services, if they were screened on a part.
    pub(super) fn leave_part(&mut self, sides: &[Side], position: usize) -> Result<(), GridError> {
        if !self.is_on_part(position) || self.is_judged(position) {
            return Ok(());
        }
        self.repeat_at(self.screening, sides, position)
    }

    /// Runs the cases of a site again at another size.
    pub(super) fn repeat_at(
        &mut self,
        size: Size,
        sides: &[Side],
        position: usize,
    ) -> Result<(), GridError> {
        let cases = self.readings(sides[0], position).len();
        self.sites[position].size = size;
        self.readings.retain(|(_, site), _| *site != position);
        self.run(sides, [(position, cases)])
    }

    pub(super) fn is_on_part(&self, position: usize) -> bool {
        self.sites[position].size.extent() != Extent::All
    }

    /// Ends the screening of a site: it begins again with new cases, and with all services and
    /// requests unless it is [judged on its part](Grid::judged_on_parts).
    pub fn use_full_size(&mut self, position: usize) {
        let judging = self.judging(position);
        let site = &mut self.sites[position];
        if site.size != judging {
            site.size = judging;
            site.seeds.clear();
            self.readings.retain(|(_, site), _| *site != position);
        }
    }

    /// The seed of a case.
    pub fn seed(&self, site: usize, case: usize) -> Seed {
        self.sites[site].seeds[case]
    }

    /// The episode of a case that has run, if it has one.
    pub fn episode(&self, side: Side, site: usize, case: usize) -> Option<Episode> {
        self.inputs[&(side, self.sets_of(site))].scenario().episode(self.seed(site, case))
    }

    /// The arguments of `hms run` that select a case.
    pub fn arguments(&self, site: usize, case: usize) -> String {
        let mut text = format!("--seed {}", self.seed(site, case).0);
        for (path, value) in self.sets_of(site) {
            text += &format!(" --set {}", quoted(format!("{path}={value}")));
        }
        text
    }
}
