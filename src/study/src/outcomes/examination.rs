//! Finds what a change makes worse: looks at the sites of a grid, then closer at the suspicious
//! ones, and tests a few of these on new cases.
//!
//! **Contract.** A test uses none of the cases that raised the suspicion, and its level is divided
//! among all tests and looks (Bonferroni). So a change that makes nothing worse is flagged in at
//! most 5 % of the examinations, however many sites there are. Only harm that needs no test
//! comes on top: a new collapse, or a first duplicate write.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::ServiceId;
use hms_scenario::model::EpisodeKind;
use hms_trial::judgement::{Figure, Rise, Severity, is_new_collapse};

use super::cases::Judged;
use super::difference::p_of_rise;
use super::difference::{LEVEL, p_above};
use super::grid::{Fault, Grid, GridError, Side};
use super::ranked;
use super::reach::Touch;
use super::sample::repeats_writes;
use super::sites::{self, Choice, SERVICE_STALL};
use super::size::Size;

// The numbers of cases and sites are chosen by hand. More of them find rarer harm and take longer;
// the contract above holds for any choice. `tests/cli/review.rs` has harm that must be found.

/// Seeing no failure clears a site only if an error rate at the threshold would have caused this
/// many (the rule of three). A system with few requests gets more cases for that, up to a limit.
const FAILURES_TO_EXPECT: f64 = 3.0;
const CASES_QUIET_MAX: usize = 24;
/// A rare write that gains a retry may meet none of the first faults. So its service gets further
/// cases of these kinds, in rounds, until the affected replicas have had [`WRITES_TO_MEET`].
const FAILING_AFTER_WORK: [EpisodeKind; 3] =
    [EpisodeKind::Gray, EpisodeKind::Down, EpisodeKind::ServiceStall];
const CASES_RARE_WRITE: [usize; 3] = [10, 30, 90];
const WRITES_TO_MEET: f64 = 30.0;
/// About the mean length of an episode.
const FAULT_SECONDS: f64 = 15.0;
/// The rounds of further cases for the most suspicious sites, before any test.
const CLOSER_LOOKS: [CloserLook; 2] =
    [CloserLook { sites: 10, cases: 5 }, CloserLook { sites: 5, cases: 10 }];
/// A site with less [weight](Examination::weigh) than this gets no closer look.
const WEIGHT_MIN: f64 = 0.1;
/// The most suspicions that are tested.
const TESTS: usize = 4;
/// A rise is suspicious from this share of the threshold for *worse*.
const SUSPICIOUS_SIZE: f64 = 0.5;
/// The stages of a test. With fewer than 8 new cases, no look could reach its share of the level.
const LOOKS: [Look; 3] = [
    Look { cases: 10, size_min: SUSPICIOUS_SIZE },
    Look { cases: 22, size_min: 0.8 },
    Look { cases: 48, size_min: 1.0 },
];
/// The most suspicions that get further cases once the tests are used up.
const SUSPICIONS_MAX: usize = 12;
/// The significance level of each look of a test. Suspicions that the further cases do not clear
/// get one look each with the rest of [`LEVEL`], so that plain harm is found even after [`TESTS`] false leads.
const LOOK_LEVEL: f64 = 0.96 * LEVEL / (TESTS * LOOKS.len()) as f64;
const LATE_LEVEL: f64 = 0.04 * LEVEL / (SUSPICIONS_MAX - TESTS) as f64;

/// A round of further cases.
struct CloserLook {
    /// How many of the most suspicious sites take part.
    sites: usize,
    /// How many cases each has afterwards, at least.
    cases: usize,
}

/// A stage of a test, after which its p-value is read.
struct Look {
    /// The new cases of the test up to and including this stage.
    cases: usize,
    /// The test ends before this stage if the rise is below this share of the threshold.
    size_min: f64,
}

/// A figure that may be worse for the users of one entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Suspicion {
    /// The figure.
    pub figure: Figure,
    /// The position of the site.
    pub site: usize,
    /// The position of the entry.
    pub entry: usize,
}

/// How a test has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Test {
    /// The figure is worse.
    Significant,
    /// It looks worse, but the cases have ended before that was clear.
    Inconclusive,
    /// The difference is below the threshold.
    Small,
}

/// Two sides of a grid, and what tells them apart.
pub struct Examination<'g, 'a> {
    /// The trials so far.
    pub grid: &'g mut Grid<'a>,
    /// The baseline, and the change.
    pub sides: [Side; 2],
    /// A figure that the user accepts, and that raises no suspicion.
    pub accepted: Option<Figure>,
    /// The sites that are tried, each with its first cases.
    first_cases: Vec<(usize, usize)>,
    /// Those of the whole system and of the changed services.
    near: Vec<usize>,
    /// Says which services get faults or are simulated, if not all.
    pub note_on_sample: Option<String>,
}

impl<'g, 'a> Examination<'g, 'a> {
    /// Chooses the sites, and the length of their runs.
    pub fn new(grid: &'g mut Grid<'a>, sides: [Side; 2], touches: &[Touch]) -> Self {
        let Choice { first_cases, near, note_on_sample } = sites::choose(grid, sides, touches);
        Examination { grid, sides, accepted: None, first_cases, near, note_on_sample }
    }

    /// The sites that are tried.
    pub fn sites(&self) -> Vec<usize> {
        self.first_cases.iter().map(|(site, _)| *site).collect()
    }

    /// About how many trials of each size it takes if one suspicion needs a test, as multiples of a
    /// short run.
    pub fn expected_runs(&self) -> BTreeMap<Size, usize> {
        let mut runs = BTreeMap::new();
        for &(site, cases) in &self.first_cases {
            let site = &self.grid.sites[site];
            *runs.entry(site.size).or_default() += 2 * if site.is_long { 4 * cases } else { cases };
        }

        let closer: usize = CLOSER_LOOKS.iter().map(|look| look.sites * look.cases).sum();
        if let Some(commonest) = runs.values_mut().max() {
            *commonest += closer;
        }
        *runs.entry(Size::Whole).or_default() += 4 * LOOKS[0].cases;
        runs
    }

    /// The suspicions that are significant, or else those that are still open. Open ones of harm are
    /// always among them.
    pub fn run(&mut self) -> Result<Vec<(Suspicion, Test)>, GridError> {
        self.explore()?;
        self.repeat_harm_of_parts()?;

        let mut worse: Vec<Suspicion> = Vec::new();
        let mut open = Vec::new();
        let mut tests = 0;
        for (rank, suspicion) in self.suspicions().into_iter().enumerate() {
            // Once the verdict is clear, only clear harm of another kind is worth more cases.
            let is_costly = self.grid.sites[suspicion.site].is_long || self.grid.is_large();
            let is_told = worse.iter().any(|known| known.figure == suspicion.figure);
            if (is_costly && is_told) || (rank >= TESTS && !worse.is_empty()) {
                continue;
            }
            let size = self.rise_size(self.sides, suspicion);
            let result = if size < SUSPICIOUS_SIZE || (tests == TESTS && size < 1.0) {
                Test::Small
            } else if tests < TESTS {
                tests += 1;
                // Short stalls show nothing, so that the first look seldom settles one.
                let is_stall = self.grid.sites[suspicion.site].fault == SERVICE_STALL;
                self.test(self.sides, suspicion, worse.is_empty() || is_stall)?
            } else if rank < SUSPICIONS_MAX {
                match self.settle(suspicion)? {
                    Test::Inconclusive => {
                        self.test_in(&LOOKS[1..2], LATE_LEVEL, self.sides, suspicion)?
                    }
                    cleared => cleared,
                }
            } else if self.grid.is_on_part(suspicion.site) {
                self.settle(suspicion)?
            } else {
                Test::Inconclusive
            };
            match result {
                Test::Significant => worse.push(suspicion),
                Test::Inconclusive => open.push((suspicion, result)),
                Test::Small => {}
            }
        }

        self.repeat_harm_of_parts()?;
        let (proven, suspected): (Vec<_>, Vec<_>) = self
            .harm_below_threshold()
            .into_iter()
            .partition(|(_, test)| *test == Test::Significant);
        for (suspicion, _) in proven {
            if worse.iter().all(|known| known.figure != suspicion.figure) {
                worse.push(suspicion);
            }
        }

        worse.sort();
        let worse = Vec::from_iter(worse.into_iter().map(|found| (found, Test::Significant)));
        let mut all = if worse.is_empty() { open } else { worse };
        for (suspicion, test) in suspected {
            if all.iter().all(|(known, _)| known.figure != suspicion.figure) {
                all.push((suspicion, test));
            }
        }
        Ok(all)
    }

    /// One collapse or duplicate write is harm, and new cases may not show it again. So the cases in
    /// which a screening has one run again at the size of the judgement, until these have it too.
    fn repeat_harm_of_parts(&mut self) -> Result<(), GridError> {
        for figure in [Figure::Collapse, Figure::DuplicateWrites] {
            for site in self.sites() {
                if !self.grid.is_judged(site) && self.has_plain_harm(site, figure) {
                    self.grid.repeat_at(self.grid.judging(site), &self.sides, site)?;
                    if self.has_plain_harm(site, figure) {
                        break;
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether the cases of a site show harm that needs no test.
    fn has_plain_harm(&self, site: usize, figure: Figure) -> bool {
        let rise = self.rise(self.sides, self.weigh(self.sides, site, figure).0);
        rise.size(Severity::Harm) >= 1.0 && rise.needs_no_test() && Some(figure) != self.accepted
    }

    /// The collapses and duplicate writes that are harm, at any site that is not only screened. A
    /// single one can be below the threshold for *worse*, and only few suspicions are tested.
    fn harm_below_threshold(&self) -> Vec<(Suspicion, Test)> {
        let mut found = Vec::new();
        for site in self.sites().into_iter().filter(|site| self.grid.is_judged(*site)) {
            for figure in [Figure::Collapse, Figure::DuplicateWrites] {
                let (suspicion, _) = self.weigh(self.sides, site, figure);
                let rise = self.rise(self.sides, suspicion);
                if rise.size(Severity::Harm) < 1.0 || Some(figure) == self.accepted {
                    continue;
                }

                let p = p_of_rise(&self.grid.paired(self.sides, site), &rise);
                if rise.needs_no_test() || p <= LOOK_LEVEL {
                    found.push((suspicion, Test::Significant));
                } else if rise.size(Severity::Worse) >= 1.0 {
                    found.push((suspicion, Test::Inconclusive));
                }
            }
        }
        found
    }

    /// The mean change of a figure so far.
    pub fn rise(&self, sides: [Side; 2], suspicion: Suspicion) -> Rise {
        self.grid.paired(sides, suspicion.site).rise(suspicion.figure, suspicion.entry)
    }

    /// The entry that suffers most in a figure at a site, and how strongly the cases so far point
    /// to that. One case alone counts for less.
    pub fn weigh(&self, sides: [Side; 2], site: usize, figure: Figure) -> (Suspicion, f64) {
        let paired = self.grid.paired(sides, site);
        let rise = paired.worst(figure);
        let agreeing = paired.rises(figure, rise.entry).iter().filter(|by| **by > 0.0).count();
        let weight = rise.size(Severity::Worse) * agreeing as f64 / (paired.cases() + 1) as f64;
        (Suspicion { figure, site, entry: rise.entry }, weight)
    }

    /// The rise so far as a multiple of the threshold for *worse*.
    fn rise_size(&self, sides: [Side; 2], suspicion: Suspicion) -> f64 {
        self.rise(sides, suspicion).size(Severity::Worse)
    }

    fn cases(&self, site: usize) -> usize {
        self.grid.readings(self.sides[0], site).len()
    }

    /// Runs the cases that raise suspicions: the first ones, then the closer looks.
    fn explore(&mut self) -> Result<(), GridError> {
        self.grid.run(&self.sides, self.first_cases.clone())?;
        let mut quiet = Vec::new();
        for &site in &self.near {
            let threshold = Figure::Errors.worse_from(self.grid.sites[site].occasion, 0.0);
            let requests = self.grid.readings(self.sides[0], site)[0].requests().max(1.0);
            let cases = (FAILURES_TO_EXPECT / threshold / requests).ceil() as usize;
            quiet.push((site, cases.min(CASES_QUIET_MAX)));
        }
        self.grid.run(&self.sides, quiet)?;
        self.meet_rare_writes()?;
        for look in CLOSER_LOOKS {
            let sites = self.suspicious_sites().into_iter().take(look.sites);
            self.grid.run(&self.sides, sites.map(|site| (site, look.cases)))?;
        }
        Ok(())
    }

    /// Adds cases at the services whose writes gain a retry, until one is executed twice.
    fn meet_rare_writes(&mut self) -> Result<(), GridError> {
        if self.accepted == Some(Figure::DuplicateWrites) {
            return Ok(());
        }

        let versions = self.sides.map(|side| self.grid.version(side));
        let scenario = self.grid.model.scenario();
        let (writes, rates) = (scenario.writes(), scenario.request_rates());
        let mut wanted = Vec::new();
        for (index, service) in scenario.services.iter().enumerate() {
            if !repeats_writes(&service.name, versions) {
                continue;
            }
            let of_writes = rates[index]
                .iter()
                .enumerate()
                .filter(|(at, _)| writes.contains(&(ServiceId::from_index(index), *at)));
            let rate: f64 = of_writes.map(|(_, rate)| rate).sum();
            let cases = WRITES_TO_MEET * f64::from(service.replicas) / (rate * FAULT_SECONDS);

            let site = |kind| self.grid.position(Fault::Episode(kind), Some(&service.name));
            let sites = FAILING_AFTER_WORK.into_iter().filter_map(site);
            for site in sites {
                let first = self.grid.readings(self.sides[0], site).first();
                let divisor = first.map_or(1.0, |reading| reading.divisor);
                wanted.push((site, (divisor * cases).ceil() as usize));
            }
        }
        let tried = self.sites();
        wanted.retain(|(site, _)| tried.contains(site));

        for most in CASES_RARE_WRITE {
            if tried.iter().any(|site| self.has_plain_harm(*site, Figure::DuplicateWrites)) {
                break;
            }
            self.grid
                .run(&self.sides, wanted.iter().map(|(site, cases)| (*site, most.min(*cases))))?;
        }
        Ok(())
    }

    /// The sites that deserve a closer look, the most suspicious first.
    fn suspicious_sites(&self) -> Vec<usize> {
        let mut suspicious = Vec::new();
        for site in self.sites() {
            let weighed = Figure::ALL.map(|figure| self.weigh(self.sides, site, figure));
            let weight = weighed.into_iter().map(|(_, weight)| weight).fold(0.0, f64::max);
            if weight > WEIGHT_MIN {
                suspicious.push((site, weight));
            }
        }
        ranked(suspicious, |(_, weight)| *weight).into_iter().map(|(site, _)| site).collect()
    }

    /// The strongest of each figure, and then the others.
    fn suspicions(&self) -> Vec<Suspicion> {
        // No fault adds anything to a system that is down without one.
        let (calm, _) = self.weigh(self.sides, 0, Figure::Errors);
        let calm_errors = self.rise(self.sides, calm);
        if is_new_collapse(calm_errors.before, calm_errors.after) {
            return vec![calm];
        }
        let entries = self.grid.entries().len();
        let mut found = Vec::new();
        for site in self.sites() {
            for figure in Figure::ALL.into_iter().filter(|figure| Some(*figure) != self.accepted) {
                let (suspicion, weight) = self.weigh(self.sides, site, figure);
                let size = self.rise_size(self.sides, suspicion);
                // Harm without any fault shows at every site, and is the simplest account of them all.
                let is_calm = self.grid.sites[site].fault == Fault::None && size >= 1.0;
                if size >= SUSPICIOUS_SIZE {
                    found.push((suspicion, size, if is_calm { f64::INFINITY } else { weight }));
                }
                // The entry that seems to suffer most may be one with few requests, and be cleared.
                let paired = self.grid.paired(self.sides, site);
                for entry in
                    (0..entries).filter(|entry| *entry != suspicion.entry && figure.is_of_entry())
                {
                    let size = paired.rise(figure, entry).size(Severity::Worse);
                    if size >= 1.0 {
                        found.push((Suspicion { entry, ..suspicion }, size, 0.0));
                    }
                }
            }
        }
        let mut figures = BTreeSet::new();
        let (leading, others): (Vec<_>, Vec<_>) = ranked(found, |(_, _, weight)| *weight)
            .into_iter()
            .partition(|(suspicion, size, _)| figures.insert(suspicion.figure) && *size >= 1.0);
        leading.into_iter().chain(others).map(|(suspicion, ..)| suspicion).collect()
    }

    /// Tests on new cases whether the second side is worse. Unless it `is_thorough`, it takes only
    /// the first look.
    pub fn test(
        &mut self,
        sides: [Side; 2],
        suspicion: Suspicion,
        is_thorough: bool,
    ) -> Result<Test, GridError> {
        let looks = if is_thorough { &LOOKS[..] } else { &LOOKS[..1] };
        self.test_in(looks, LOOK_LEVEL, sides, suspicion)
    }

    fn test_in(
        &mut self,
        looks: &[Look],
        level: f64,
        sides: [Side; 2],
        suspicion: Suspicion,
    ) -> Result<Test, GridError> {
        let Suspicion { figure, site, entry } = suspicion;
        // The cases that raised the suspicion are counted at the first look, and are not tested.
        let mut seen = None;
        for look in looks {
            if self.rise_size(sides, suspicion) < look.size_min {
                return Ok(Test::Small);
            }
            self.grid.use_full_size(site);
            let seen = *seen.get_or_insert(self.cases(site));
            self.grid.run(&sides, [(site, seen + look.cases)])?;
            let p = p_above(&self.grid.paired(sides, site).rises(figure, entry)[seen..]);
            if p <= level && self.rise_size(sides, suspicion) >= 1.0 {
                return Ok(Test::Significant);
            }
        }
        Ok(if self.rise_size(sides, suspicion) >= 1.0 { Test::Inconclusive } else { Test::Small })
    }

    /// Adds cases while a figure looks worse. That can clear it, but proves nothing against it.
    fn settle(&mut self, suspicion: Suspicion) -> Result<Test, GridError> {
        self.grid.leave_part(&self.sides, suspicion.site)?;
        for Look { cases, .. } in LOOKS {
            self.grid.run(&self.sides, [(suspicion.site, cases)])?;
            if self.rise_size(self.sides, suspicion) < 1.0 {
                return Ok(Test::Small);
            }
        }
        Ok(Test::Inconclusive)
    }

    /// Runs it, and returns each finding with all its cases.
    pub fn findings(&mut self) -> Result<Vec<Judged>, GridError> {
        let mut findings = Vec::new();
        for (suspicion, test) in self.run()? {
            findings.push(Judged {
                cases: self.grid.cases(self.sides[0], suspicion.site)?,
                paired: self.grid.paired(self.sides, suspicion.site),
                rises: vec![(self.rise(self.sides, suspicion), test == Test::Significant)],
            });
        }
        Ok(findings)
    }
}

#[cfg(test)]
mod tests {
    use hms_inputs::{Inputs, Texts};
    use hms_machine::Seed;
    use hms_trial::Detail;

    use super::*;
    use crate::cache::Cache;
    use crate::outcomes::{Reach, Table};

    /// `web` calls fifteen services, and writes to the last.
    fn shop(settings: &str) -> Inputs {
        let mut scenario = String::from(
            "version = 1\nrun = { duration = \"31s\", warmup = \"1s\", running = true }\n\
             cluster = { nodes = 3 }\nepisodes = { down = 1, service_stall = 1 }\n\
             load = [{ service = \"web\", arrivals = \"5/s\", timeout = \"60s\" }]\n\
             [[service]]\nname = \"web\"\nreplicas = 2\n",
        );
        for leaf in 0..15 {
            let kind = format!("idempotent = {}", leaf < 14);
            scenario +=
                &format!("[[service.call]]\nservice = \"s{leaf}\"\ntimeout = \"60s\"\n{kind}\n");
        }
        for leaf in 0..15 {
            scenario += &format!("[[service]]\nname = \"s{leaf}\"\nreplicas = 3\n");
        }

        let stack = format!("version = 1\nextends = \"istio\"\n{settings}");
        let texts = Texts { scenario, files: Vec::new(), stack };
        Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
    }

    /// Calls `check` with the examination of a change, before it has run.
    fn examine(settings: &str, check: impl FnOnce(Examination<'_, '_>)) {
        examine_inputs(["", settings].map(shop), check);
    }

    fn examine_inputs([before, after]: [Inputs; 2], check: impl FnOnce(Examination<'_, '_>)) {
        let touches = Touch::between(before.stack(), after.stack());
        let cache = Cache::new();
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let mut grid = Grid::new(&table, &before, Reach::of(&before, &touches)).unwrap();
        let sides = [&before, &after].map(|side| grid.side(side).unwrap());
        check(Examination::new(&mut grid, sides, &touches));
    }

    #[test]
    fn harm_is_found_on_a_cone_and_judged_with_all_services() {
        examine("[[override]]\nservice = \"s7\"\nreplicas = 1", |mut examination| {
            let down = examination.grid.position(Fault::Episode(EpisodeKind::Down), Some("s7"));
            assert!(examination.grid.is_on_part(down.unwrap()));

            let found = examination.run().unwrap();
            assert!(found.iter().any(|(_, test)| *test == Test::Significant), "{found:?}");
            for (Suspicion { site, .. }, _) in found {
                assert_eq!(examination.grid.sites[site].size, Size::Whole);
            }
        });
    }

    #[test]
    fn a_duplicate_write_in_a_thinned_case_is_repeated_at_the_real_rate() {
        let scenario = "version = 1
            run = { duration = '31s', warmup = '1s', running = true }
            cluster.nodes = 3
            episodes.gray = 1
            load = [{ service = 'web', arrivals = '3000/s' }]
            [[service]]
            name = 'web'
            replicas = 2
            call = [{ service = 'pay', chance = 0.05 }]
            [[service]]
            name = 'pay'
            replicas = 2
            operation = [{ name = 'charge', idempotent = false }]";
        let inputs = ["", "[[override]]\nto = 'pay'\nretry.errors = true"].map(|settings| {
            let stack = format!("version = 1\nextends = 'istio'\n{settings}");
            let texts = Texts { scenario: scenario.to_owned(), files: Vec::new(), stack };
            Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
        });

        examine_inputs(inputs, |mut examination| {
            let gray = Fault::Episode(EpisodeKind::Gray);
            let site = examination.grid.position(gray, Some("pay")).unwrap();
            examination.grid.run(&examination.sides, [(site, 2)]).unwrap();
            assert!(matches!(examination.grid.sites[site].size, Size::Thinned(_)));
            let seed = examination.grid.seed(site, 0);

            examination.first_cases = vec![(site, 2)];
            examination.repeat_harm_of_parts().unwrap();
            assert_eq!(examination.grid.seed(site, 0), seed);
            let [(found, test)] = examination.harm_below_threshold()[..] else { panic!() };
            assert_eq!((found.figure, test), (Figure::DuplicateWrites, Test::Significant));
        });
    }

    #[test]
    fn a_rare_write_that_gains_a_retry_gets_cases_until_it_is_executed_twice() {
        let retries = "[[override]]\nto = 'pay'\nretry.errors = true";
        let scenario = "version = 1
            run = { duration = '31s', warmup = '1s', running = true }
            cluster.nodes = 3
            episodes.gray = 1
            load = [{ service = 'web', arrivals = '20/s' }]
            [[service]]
            name = 'web'
            call = [{ service = 'pay', chance = 0.002, idempotent = false }]
            [[service]]
            name = 'pay'
            replicas = 4";
        for seed in 1..=5 {
            let [before, after] = ["", retries].map(|settings| {
                let stack = format!("version = 1\nextends = 'istio'\n{settings}");
                let texts = Texts { scenario: scenario.to_owned(), files: Vec::new(), stack };
                Inputs::from_texts(texts, Seed(1_000 * seed), Detail::Changes).unwrap()
            });
            examine_inputs([before, after], |mut examination| {
                let found = examination.run().unwrap();
                let is_duplicate = |(found, test): &(Suspicion, Test)| {
                    (found.figure, *test) == (Figure::DuplicateWrites, Test::Significant)
                };
                assert!(found.iter().any(is_duplicate), "seed {seed}: {found:?}");
            });
        }
    }

    #[test]
    fn the_very_cases_in_which_a_cone_repeats_a_write_run_with_all_services() {
        let retries = "[[override]]\nto = \"s14\"\ntimeout = \"1s\"\nretry.timeouts = true";
        examine(retries, |mut examination| {
            examination.explore().unwrap();
            let is_harmed =
                |site: &usize| examination.has_plain_harm(*site, Figure::DuplicateWrites);
            let mut sites = examination.sites().into_iter().filter(is_harmed);
            let site = sites.find(|site| examination.grid.is_on_part(*site)).unwrap();
            let first_seed = examination.grid.seed(site, 0);

            examination.repeat_harm_of_parts().unwrap();
            assert_eq!(examination.grid.sites[site].size, Size::Whole);
            assert_eq!(examination.grid.seed(site, 0), first_seed);
            assert!(examination.has_plain_harm(site, Figure::DuplicateWrites));
        });
    }
}
