//! Chooses the faults that a change meets: each cell of the grid that it can reach, however rare.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use hms_machine::sort::SharedSort;
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::grid::{Failure, Length, Part};
use hms_scenario::model::{EpisodeKind, Episodes, Service};
use hms_settings::{CounterCase, Key, Value};
use hms_stack::overrides::Scope;
use hms_trial::genes::attempts::most_attempts;
use hms_trial::judgement::Occasion;
use hms_trial::part::Part as Services;
use hms_trial::settings::effective;

use super::grid::{Fault, Grid, Side, Site};
use super::ranked;
use super::reach::Touch;
use super::reactions::Reactions;
use super::sample::{self, SERVICES_SAMPLED};
use super::size::{Extent, Size};

// The numbers of cases and sites are chosen by hand. More of them find rarer harm and take longer.
// `tests/cli/review.rs` and `tests/cli/fault_grid.rs` have harm that must be found.

/// The first cases of a site: of the whole system, at a changed service, and at another one.
const CASES_WHOLE: usize = 10;
const CASES_NEAR: usize = 6;
const CASES_FAR: usize = 2;
/// Those of the whole system in the gate of a large one, whose verdict runs more of them.
const CASES_WHOLE_LARGE: usize = 4;
/// With more changed services than this, they get no more cases than others, and the closer looks
/// decide.
const SERVICES_FEW: usize = 3;
/// Faults are tried at so many callers and callees of changed services, and at so many services
/// besides, the nearest and busiest first. So the number of trials does not grow with the system.
const NEIGHBOURS_MAX: usize = 10;
const OTHER_SERVICES_MAX: usize = 10;
/// A fault is screened on its cone if that has at most this share of the services. A larger one
/// saves too little to be worth what it leaves out.
const CONE_SHARE_MAX: f64 = 0.7;
const NOTE_ON_PARTS: &str = "A fault was first tried on only the services that it can reach. The \
                             error rates of a first try lack the errors of the other services.";
const NOTE_ON_WHOLE: &str = "It was tried on all if the change looked worse there.";
/// Only the longer stalls punish a timeout or a limit, so two cases would often miss that. So many
/// services get as many stalls as the whole system gets cases.
const STALLING_MAX: usize = 4;
pub(super) const SERVICE_STALL: Fault = Fault::Episode(EpisodeKind::ServiceStall);
/// The first cases of an added site. Most of their faults have a fixed strength or length, so that
/// one case says much. Only some routes may do harm when they break, so these get more.
const CASES_ADDED: usize = 2;
const CASES_BROKEN_ROUTE: usize = 4;
/// Near the capacity, chance decides much of a case's error rate, unless it has many requests.
const CASES_OVERLOAD: usize = 6;
pub(super) const OVERLOAD: Fault = Fault::Episode(EpisodeKind::Overload);
const DRAIN: Fault = Fault::Episode(EpisodeKind::Drain);
/// An overload is tried if one of so many cases allows it. An import draws few workers in a third.
const OVERLOAD_SEEDS_TRIED: u64 = 50;
/// The length of a rare fault whose run is made longer: about the mean of a usual episode.
const RARE_LENGTH: Duration = Duration::from_secs(15);
/// The faults of a workload without requests. Each passes by itself, so a restart gains nothing.
const IDLE_KINDS: [EpisodeKind; 3] =
    [EpisodeKind::Stall, EpisodeKind::SlowStart, EpisodeKind::SlowCheck];

/// The sites that are tried for a change.
#[derive(Default)]
pub(super) struct Choice {
    /// Each with its first cases; those of one service follow each other.
    pub(super) first_cases: Vec<(usize, usize)>,
    /// The likely faults of the whole system and of the changed services.
    pub(super) near: Vec<usize>,
    /// Says which services have got faults or were simulated, if not all.
    pub(super) note_on_sample: Option<String>,
}

/// Chooses the sites and the length of their runs, and adds those that the grid lacks.
pub(super) fn choose(grid: &mut Grid<'_>, sides: [Side; 2], touches: &[Touch]) -> Choice {
    let reactions = Reactions::new(sides.map(|side| grid.version(side)), touches);
    let mut chooser = Chooser::new(grid, sides, touches);
    if chooser.grid.reach.has_users(chooser.grid.model.scenario()) {
        chooser.add_likely_faults();
        chooser.add_rare_faults();
    } else {
        chooser.choice.first_cases.push((0, CASES_FAR));
    }
    chooser.add_idle_workloads();
    chooser.add_lengths(&reactions);
    chooser.screen_on_parts();

    let Chooser { grid, mut choice, .. } = chooser;
    let services = &grid.model.scenario().services;
    choice.first_cases.shared_sort_by_key(|(position, _)| {
        let site = &grid.sites[*position];
        let service = services.iter().position(|known| Some(&known.name) == site.service.as_ref());
        (service, site.fault)
    });
    choice
}

struct Chooser<'g, 'a> {
    grid: &'g mut Grid<'a>,
    sides: [Side; 2],
    touches: &'g [Touch],
    /// The changed services that get faults, the busiest first.
    changed: Vec<String>,
    /// The other services that get faults, the nearest first.
    others: Vec<String>,
    choice: Choice,
}

impl<'g, 'a> Chooser<'g, 'a> {
    fn new(grid: &'g mut Grid<'a>, sides: [Side; 2], touches: &'g [Touch]) -> Self {
        let scenario = grid.model.scenario();
        let rates = scenario.services.iter().zip(scenario.request_rates());
        let by_rate = ranked(rates, |(_, rates)| rates.iter().sum());
        let names = by_rate.into_iter().map(|(service, _)| service.name.clone());
        let (changed, mut others): (Vec<_>, Vec<_>) =
            names.partition(|name| grid.reach.distance(name) == 0);

        others.shared_sort_by_key(|name| grid.reach.distance(name));
        let neighbours = others.partition_point(|name| grid.reach.distance(name) == 1);
        others.truncate(neighbours.min(NEIGHBOURS_MAX) + OTHER_SERVICES_MAX);

        let touched = changed.len();
        let changed = sample::of_changed(changed, sides.map(|side| grid.version(side)), touches);
        let note_on_sample = (changed.len() < touched).then(|| {
            format!(
                "The changes touch {touched} services. Single faults were tried at {} of them: {}.",
                changed.len(),
                changed.join(", ")
            )
        });
        let choice = Choice { note_on_sample, ..Choice::default() };
        Chooser { grid, sides, touches, changed, others, choice }
    }

    /// The model's own episodes.
    fn add_likely_faults(&mut self) {
        let mut stalling = Vec::from_iter(self.changed.iter().chain(&self.others));
        // A database is most likely to stall, and holds up all its callers.
        stalling.shared_sort_by_key(|name| !self.is_dependency(name));
        let has_stalls = self.touches.iter().any(is_punished_by_stalls);
        stalling.truncate(if has_stalls { STALLING_MAX } else { 0 });

        let judges_parts = self.grid.judges_parts;
        for (position, site) in self.grid.sites.iter_mut().enumerate() {
            // Only an added site picks the cases in which both sides meet the same overload.
            if site.fault == OVERLOAD {
                continue;
            }

            let is_touched = touches_at(self.touches, site).next().is_some();
            site.is_long = is_long(self.touches, site);
            let cases = match &site.service {
                None if judges_parts => CASES_WHOLE_LARGE,
                None => CASES_WHOLE,
                Some(name) if site.fault == SERVICE_STALL && stalling.contains(&name) => {
                    CASES_WHOLE
                }
                Some(name) if !self.changed.contains(name) && !self.others.contains(name) => {
                    continue;
                }
                Some(_) if !is_touched || self.changed.len() > SERVICES_FEW => CASES_FAR,
                Some(_) if site.is_long => CASES_NEAR / 2,
                Some(_) => CASES_NEAR,
            };
            self.choice.first_cases.push((position, cases));
            if is_touched {
                self.choice.near.push(position);
            }
        }
    }

    /// The rest of the grid.
    fn add_rare_faults(&mut self) {
        let episodes = self.grid.episodes().clone();
        for kind in EpisodeKind::ALL.into_iter().filter(|kind| kind.is_rare()) {
            let is_wanted = match kind {
                EpisodeKind::Overload => self.can_overload(&episodes),
                _ => episodes.rate(kind) == 0.0 && is_implied(kind, &episodes),
            };
            if !is_wanted {
                continue;
            }
            if !kind.has_service() {
                self.add_rare(kind, None);
            }
            // The settings of releases and evictions act under no fault of a service.
            if self.touches.iter().all(|touch| touch.key.starts_with("deployment.")) {
                continue;
            }
            for service in episodes.targets(kind) {
                let name = self.grid.model.scenario().services[service.index()].name.clone();
                if self.is_felt(&name, kind) {
                    self.add_rare(kind, Some(name));
                }
            }
        }
    }

    /// Whether the model has surges, and cases whose capacity they can exceed.
    fn can_overload(&self, episodes: &Episodes) -> bool {
        let has_surges =
            episodes.rate(EpisodeKind::Surge) + episodes.rate(EpisodeKind::Overload) > 0.0;
        has_surges
            && episodes.is_possible(EpisodeKind::Overload)
            && self.grid.next_overloaded_seed(OVERLOAD_SEEDS_TRIED).is_some()
    }

    fn add_rare(&mut self, kind: EpisodeKind, service: Option<String>) {
        let is_own = service.as_ref().is_none_or(|name| !self.is_dependency(name));
        let mut site = Site::new(Fault::Episode(kind), service, self.grid.screening);

        if is_own && kind.part() == Some(Part::Service) && self.gets_a_check(&site) {
            site.occasion = Occasion::Outage;
        }
        if kind.part() == Some(Part::Host) && self.only_adds_replicas() {
            site.occasion = Occasion::Spread;
        }

        // A boot or a start would last into the end of a short run, and look like a collapse.
        let restarts = is_own && matches!(kind, EpisodeKind::HostDown | EpisodeKind::Outage);
        site.is_long = restarts || is_long(self.touches, &site);
        site.length = site.is_long.then_some(RARE_LENGTH);
        self.add(site);
    }

    /// Whether the change gives some service more replicas, and none fewer.
    fn only_adds_replicas(&self) -> bool {
        let [before, after] = self.sides.map(|side| &self.grid.version(side).scenario().services);
        let mut counts = before.iter().zip(after).map(|(old, new)| new.replicas.cmp(&old.replicas));
        counts.clone().any(Ordering::is_gt) && !counts.any(Ordering::is_lt)
    }

    /// Whether the change switches a health check of the site's service on.
    fn gets_a_check(&self, site: &Site) -> bool {
        let Some(name) = site.service.clone() else { return false };
        let calls = Scope::Calls { from: None, to: Some(name.clone()), operation: None };
        let checks = [(calls, "active_check.enabled"), (Scope::Service(name), "probes.readiness")];
        checks.iter().any(|(scope, key)| {
            let values = self.sides.map(|side| {
                let version = self.grid.version(side);
                effective(version.scenario(), version.stack(), scope, key)
            });
            values == [false, true].map(|is_on| Some(Value::Switch(is_on)))
        })
    }

    /// No error rate shows what a change does to a worker or an operator, but its restarts do.
    fn add_idle_workloads(&mut self) {
        let scenario = self.grid.model.scenario();
        let mut workloads = Vec::new();
        for (service, rates) in scenario.services.iter().zip(scenario.request_rates()) {
            let can_restart = |touch: &Touch| touch.concerns(&service.name) && touch.can_restart();
            let is_idle = !service.external && rates.iter().all(|rate| *rate == 0.0);
            if is_idle && self.touches.iter().any(can_restart) {
                workloads.push(service.name.clone());
            }
        }

        let versions = self.sides.map(|side| self.grid.version(side));
        for name in sample::of_changed(workloads, versions, self.touches) {
            for kind in IDLE_KINDS {
                if !self.grid.episodes().is_possible(kind) {
                    continue;
                }
                // A screened run ends once its requests have settled, which is before any restart.
                let mut site = Site::new(Fault::Episode(kind), Some(name.clone()), Size::Whole);
                site.occasion = Occasion::Idle;
                site.is_long = is_long(self.touches, &site);
                self.add(site);
            }
        }
    }

    /// Repeats a site with a passing or a lasting fault, unless its usual lengths have that already.
    fn add_lengths(&mut self, reactions: &Reactions) {
        for (position, _) in self.choice.first_cases.clone() {
            let usual = self.grid.sites[position].clone();
            let Fault::Episode(kind) = usual.fault else { continue };
            let service = usual.service.as_deref();
            if service.is_some_and(|name| !self.is_felt(name, kind)) {
                continue;
            }

            // Faults of most kinds last from once to 2.7 times the shortest.
            let shortest = self.grid.episodes().shortest(kind, self.grid.measured_time(&usual));
            let typical = usual.length.unwrap_or(shortest.saturating_mul(2));
            let passing = reactions.length(kind, service, Length::Passing);
            let lasting = reactions.length(kind, service, Length::Lasting);
            let missing = [
                passing.filter(|length| *length < typical),
                lasting.filter(|length| *length > typical),
            ];
            for length in missing.into_iter().flatten() {
                let mut site = usual.clone();
                site.length = Some(length);
                site.is_long |= length > typical;
                self.add(site);
            }
        }
    }

    /// Lets the faults of services be screened on parts of the system, and says so.
    fn screen_on_parts(&mut self) {
        let sites = self.choice.first_cases.iter().map(|(site, _)| *site);
        if !self.changed.is_empty()
            && screen_on_parts(self.grid, sites, &self.sides, self.touches, &self.changed)
        {
            let sample = self.choice.note_on_sample.as_deref();
            let whole = (!self.grid.judges_parts).then_some(NOTE_ON_WHOLE);
            let notes = [sample, Some(NOTE_ON_PARTS), whole].into_iter().flatten();
            self.choice.note_on_sample = Some(Vec::from_iter(notes).join(" "));
        }
    }

    fn add(&mut self, site: Site) {
        let cases = match (site.fault, site.length) {
            (Fault::Episode(EpisodeKind::BrokenRoute), None) => CASES_BROKEN_ROUTE,
            (OVERLOAD, None) if !self.grid.judges_parts => CASES_OVERLOAD,
            _ => CASES_ADDED,
        };
        self.choice.first_cases.push((self.grid.add(site), cases));
    }

    /// Whether a fault strikes a changed service, or the whole of one that it depends on. To the
    /// changed service, a fault further down looks like one of these.
    fn is_felt(&self, service: &str, kind: EpisodeKind) -> bool {
        let services = &self.grid.model.scenario().services;
        let changed = services.iter().filter(|caller| self.changed.contains(&caller.name));
        let mut needed = changed.flat_map(|caller| {
            let checked = caller.needs.iter().chain(&caller.readiness_needs).copied();
            caller.calls().map(|call| call.service).chain(checked)
        });

        let is_tried = |names: &[String]| names.iter().any(|name| name == service);
        is_tried(&self.changed)
            || (is_tried(&self.others)
                && kind.part() == Some(Part::Service)
                && needed.any(|callee| services[callee.index()].name == service))
    }

    fn is_dependency(&self, name: &str) -> bool {
        let services = &self.grid.model.scenario().services;
        services.iter().any(|service| service.external && service.name == name)
    }
}

/// In a system of many services or requests, lets the faults of services at these sites be screened
/// on their cones, or on their slices. The `changed` services come busiest first. Returns whether any
/// site has either.
pub fn screen_on_parts(
    grid: &mut Grid<'_>,
    sites: impl Iterator<Item = usize>,
    sides: &[Side],
    touches: &[Touch],
    changed: &[String],
) -> bool {
    let scenario = Arc::clone(grid.model.scenario());
    if !grid.is_large() && scenario.services.len() <= SERVICES_SAMPLED {
        return false;
    }
    let position = |name: &String| {
        let position = scenario.services.iter().position(|service| service.name == *name);
        ServiceId::from_index(position.expect("sites are at services of the model"))
    };

    // Where calls are changed or repeated, a fault further down can raise the load.
    let is_touched = |service: &Service| touches.iter().any(|touch| touch.concerns(&service.name));
    let mut can_amplify: Vec<bool> = scenario.services.iter().map(is_touched).collect();
    for version in sides.iter().map(|side| grid.version(*side)) {
        for ((service, _), attempts) in most_attempts(version.stated_scenario(), version.stack()) {
            can_amplify[service] |= attempts > 1;
        }
    }

    let is_large = grid.is_large();
    let mut cones = BTreeMap::new();
    let mut has_part = false;
    for site in sites {
        let site = &mut grid.sites[site];
        // A drain strikes all services of a host, and the cone of an idle workload has no user.
        let is_local = site.occasion != Occasion::Idle && site.fault != DRAIN;
        let Some(name) = site.service.as_ref().filter(|_| is_local) else { continue };

        let cone = *cones.entry(name.clone()).or_insert_with(|| {
            let changed = changed.first().filter(|_| !changed.contains(name)).unwrap_or(name);
            let root = |name| Services::root(&scenario, position(name), &can_amplify);
            let fault = root(name)?;
            let changed = root(changed)?;
            let is_small = Services::cone(&scenario, [fault, changed]).share() <= CONE_SHARE_MAX;
            is_small.then_some(Extent::Cone { fault: fault.0, changed: changed.0 })
        });

        // While other replicas serve, few retries reach the services beside the fault.
        let has_others = scenario.services[position(name).index()].replicas > 1;
        let slice =
            (is_large && has_others && spares_other_replicas(site.fault)).then_some(Extent::Slice);
        if let Some(extent) = cone.or(slice) {
            site.size = if is_large { Size::Thinned(extent) } else { Size::Real(extent) };
            has_part = true;
        }
    }
    has_part
}

/// Whether a fault takes one replica at a time.
fn spares_other_replicas(fault: Fault) -> bool {
    let Fault::Episode(kind) = fault else { return false };
    kind.part() == Some(Part::Replica) || kind == EpisodeKind::SlowStart
}

/// Whether the review of a change tries a kind of fault in a model with these episodes.
pub fn is_reviewed(kind: EpisodeKind, episodes: &Episodes) -> bool {
    episodes.rate(kind) > 0.0 || (kind.is_rare() && is_implied(kind, episodes))
}

/// Whether a rare kind belongs to a model that does not list it: the same failure can happen
/// elsewhere, so `episodes = { hang = 1 }` still means that nothing returns errors.
fn is_implied(rare: EpisodeKind, episodes: &Episodes) -> bool {
    // Older imports have errors only by chance.
    let column = |kind: EpisodeKind| match kind.failure() {
        Some(Failure::FailsByChance) => Some(Failure::Fails),
        other => other,
    };
    let mut listed = EpisodeKind::ALL.into_iter().filter(|kind| episodes.rate(*kind) > 0.0);
    episodes.is_possible(rare) && listed.any(|kind| column(kind) == column(rare))
}

fn touches_at<'t>(touches: &'t [Touch], site: &Site) -> impl Iterator<Item = &'t Touch> {
    touches.iter().filter(|touch| site.service.as_ref().is_none_or(|name| touch.concerns(name)))
}

fn is_long(touches: &[Touch], site: &Site) -> bool {
    touches_at(touches, site).any(|touch| needs_time(touch, site.fault))
}

fn is_punished_by_stalls(touch: &Touch) -> bool {
    hms_settings::setting(&touch.key).is_some_and(|setting| {
        setting.counter_cases(None, setting.tunable().default).contains(&CounterCase::ServiceStall)
    })
}

/// Whether a change takes minutes to show under a fault.
fn needs_time(touch: &Touch, fault: Fault) -> bool {
    match fault {
        Fault::Episode(EpisodeKind::Hang | EpisodeKind::ServiceHang | EpisodeKind::Down) => {
            touch.key.starts_with("probes.")
        }
        Fault::Episode(EpisodeKind::SlowStart) => {
            [Key::Startup, Key::Liveness, Key::SupervisorStartTimeout]
                .iter()
                .any(|limit| touch.key.starts_with(limit.name()))
        }
        Fault::Episode(EpisodeKind::Surge) => touch.key.starts_with("autoscaler"),
        Fault::Episode(EpisodeKind::Drain) => touch.key.starts_with(Key::Budget.name()),
        // In a short run, a quicker release would replace more pods, and seem worse.
        Fault::Episode(EpisodeKind::Release) => true,
        Fault::None | Fault::Stated | Fault::Episode(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use hms_inputs::{Inputs, Texts};
    use hms_machine::Seed;
    use hms_scenario::model::grid::Cell;
    use hms_trial::Detail;

    use super::*;
    use crate::cache::Cache;
    use crate::outcomes::{Reach, Table};

    const SHOP: &str = r#"version = 1
run = { duration = "61s", warmup = "1s", running = true }
cluster = { nodes = 2, zones = 2 }
load = [{ service = "web", arrivals = "2/s", timeout = "10s", mix = { page = 1, cart = 1 } }]
[[service]]
name = "web"
replicas = 2
operation = [{ name = "page" }, { name = "cart", call = [{ service = "cache" }] }]
[[service]]
name = "cache"
external = true
"#;

    /// The probe acts after 20 to 30 s, and the ejection after about 5 s.
    const CHANGE: &str = "probes.readiness_timeout_seconds = 2\noutlier.enabled = true";

    fn shop(episodes: &str, settings: &str) -> Inputs {
        let texts = Texts {
            scenario: format!("{SHOP}{episodes}"),
            files: Vec::new(),
            stack: format!("version = 1\nextends = \"kubernetes\"\n{settings}"),
        };
        Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
    }

    /// The cells in which the first cases of the change have a fault.
    fn tried(episodes: &str) -> BTreeSet<Cell> {
        let [before, after] = ["", CHANGE].map(|settings| shop(episodes, settings));
        let touches = Touch::between(before.stack(), after.stack());
        let cache = Cache::new();
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let mut grid = Grid::new(&table, &before, Reach::of(&before, &touches)).unwrap();
        let sides = [&before, &after].map(|side| grid.side(side).unwrap());
        let first_cases = choose(&mut grid, sides, &touches).first_cases;
        grid.run(&sides[..1], first_cases.clone()).unwrap();

        let mut cells = BTreeSet::new();
        for (site, cases) in first_cases {
            let is_cache = grid.sites[site].service.as_deref() == Some("cache");
            for episode in (0..cases).filter_map(|case| grid.episode(sides[0], site, case)) {
                let seconds = (episode.end - episode.start).as_secs_f64();
                for cell in episode.kind.cells() {
                    let is_late = matches!(cell.failure, Failure::Slow | Failure::Silent);
                    let fits = match cell.length {
                        // Neither mechanism acts on a late route.
                        _ if is_late && cell.part == Part::Route => true,
                        Length::Passing => seconds < if is_late { 20.0 } else { 5.0 },
                        Length::Lasting => seconds > if is_late { 30.0 } else { 5.0 },
                    };
                    if fits && is_cache == (cell.part == Part::Dependency) {
                        cells.insert(*cell);
                    }
                }
            }
        }
        cells
    }

    #[test]
    fn each_cell_of_the_grid_is_tried_or_says_why_it_cannot_happen() {
        let tried = tried("");
        let manual = include_str!("../../../../docs/faults.md");
        let rows = manual.lines().filter(|line| line.starts_with("| **"));
        let table: Vec<_> = rows.flat_map(|row| row.split(" | ").skip(1)).collect();

        for (position, cell) in Cell::all().into_iter().enumerate() {
            let entry = table[position / 2];
            match cell.kinds() {
                Ok(kinds) => {
                    assert!(tried.contains(&cell), "{cell:?} is not tried");
                    assert!(kinds.iter().all(|kind| entry.contains(kind.name())), "{entry}");
                }
                Err(reason) => assert!(entry.contains(reason), "{entry}"),
            }
        }
    }

    #[test]
    fn both_sides_meet_the_same_overload_although_one_has_more_replicas() {
        // Either service can be the bottleneck of a case.
        let with_replicas = |replicas: u32| {
            let tight = "workers = [1, 4]\nwait = \"600ms\"";
            let scenario = SHOP
                .replace("replicas = 2", &format!("replicas = {replicas}\n{tight}"))
                .replace("external = true", &format!("external = true\n{tight}"));
            let texts = Texts {
                scenario: format!("{scenario}[episodes]\noverload = 1"),
                files: Vec::new(),
                stack: "version = 1\nextends = \"kubernetes\"".to_owned(),
            };
            Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
        };
        let [before, after] = [2, 3].map(with_replicas);
        let touches = Touch::between(before.stack(), shop("", CHANGE).stack());
        let cache = Cache::new();
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let mut grid = Grid::new(&table, &before, Reach::of(&before, &touches)).unwrap();
        let sides = [&before, &after].map(|side| grid.side(side).unwrap());

        let mut overloads = choose(&mut grid, sides, &touches).first_cases;
        overloads.retain(|(site, _)| grid.sites[*site].fault == OVERLOAD);
        grid.run(&sides, overloads.clone()).unwrap();
        assert!(!overloads.is_empty());
        for (site, cases) in overloads {
            for case in 0..cases {
                let [old, new] = sides.map(|side| grid.episode(side, site, case).unwrap().text);
                assert_eq!(old, new);
            }
        }
    }

    #[test]
    fn a_rare_kind_is_tried_unless_its_rate_is_zero_or_nothing_else_fails_in_that_way() {
        let tried = tried("[episodes]\nerrors = 1\ndown = 1\noutage = 0");
        let has = |kind: EpisodeKind| kind.cells().iter().any(|cell| tried.contains(cell));
        assert!(has(EpisodeKind::BrokenRoute));
        assert!(!has(EpisodeKind::Outage) && !has(EpisodeKind::Gray));
        assert!(has(EpisodeKind::HostDown) && !has(EpisodeKind::StuckRoute));
    }
}
