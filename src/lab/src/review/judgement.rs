//! Judges changes: looks at every cell, then closer at the suspicious ones, tests a few of these on
//! new cases, and finds the change that is to blame by leaving out one at a time.
//!
//! **Contract.** A test uses none of the cases that raised the suspicion, and its level is divided
//! among all tests and looks (Bonferroni). So a change that makes nothing worse is flagged in at
//! most 5 % of the reviews, however many cells there are.

use std::collections::{BTreeMap, BTreeSet};

use hms_scenario::model::EpisodeKind;
use hms_study::paired_comparison::{LEVEL, p_above};

use super::error::Error;
use super::matrix::{Matrix, Side, ranked};
use super::proposal::Group;
use super::result::{Cell, Fault, Finding, Harm, Kind, Remark};

/// The first cases of a cell: of the whole system, at a changed service, and at another one.
const CASES_WHOLE: usize = 10;
const CASES_NEAR: usize = 6;
const CASES_FAR: usize = 2;
/// With more changed services than this, they get no more cases than others, and the
/// closer looks decide.
const SERVICES_FEW: usize = 3;
/// The closer looks: so many cells get so many cases.
const ROUNDS: [(usize, usize); 2] = [(10, 5), (5, 10)];
/// A cell with less weight than this gets no closer look.
const WEIGHT_MIN: f64 = 0.1;
/// The most suspicions that are tested.
const TESTS: usize = 4;
/// The new cases after which a test is read, each with the size below which it is given up before.
const LOOKS: [(usize, f64); 3] = [(10, 0.5), (22, 0.8), (48, 1.0)];
/// The least cases on which changes are left out.
const CASES_BLAME: usize = 3;
/// The most cells in which a change gets the chance to act.
const CELLS_TRIED: usize = 12;

pub(super) struct Judgement<'m, 'a> {
    matrix: &'m mut Matrix<'a>,
    groups: &'m [Group],
    /// The positions of the groups that are not accepted.
    open: Vec<usize>,
    /// The baseline, and the change.
    sides: [Side; 2],
    /// The sides with some of the open groups; `None` if they are not valid without the others.
    partial: BTreeMap<Vec<usize>, Option<Side>>,
}

/// How a test has ended.
#[derive(PartialEq)]
enum Test {
    Significant,
    Inconclusive,
    Small,
}

impl<'m, 'a> Judgement<'m, 'a> {
    pub(super) fn new(matrix: &'m mut Matrix<'a>, groups: &'m [Group]) -> Result<Self, Error> {
        let open = Vec::from_iter((0..groups.len()).filter(|at| !groups[*at].change.is_accepted));
        let accepted = groups.iter().filter(|group| group.change.is_accepted);
        let before = matrix.side(accepted.flat_map(|group| &group.edits))?;
        let after = matrix.side(groups.iter().flat_map(|group| &group.edits))?;
        let partial = BTreeMap::from([(Vec::new(), Some(before)), (open.clone(), Some(after))]);
        Ok(Judgement { matrix, groups, open, sides: [before, after], partial })
    }

    /// `run` is the command that runs the changed model.
    pub(super) fn make(
        mut self,
        run: &str,
        not_judged: &mut Vec<Remark>,
    ) -> Result<(Vec<Cell>, Vec<Finding>), Error> {
        self.explore()?;
        let mut findings: Vec<Finding> = Vec::new();
        let mut harmed = BTreeSet::new();
        let mut doubts = Vec::new();
        for (cell, harm) in self.suspicions() {
            // Once the verdict is clear, only clear harm is worth more cases.
            let is_costly = self.matrix.sites[cell].is_long || self.matrix.is_large();
            if is_costly && harmed.iter().any(|(known, _)| *known == harm) {
                continue;
            }
            let looks = if harmed.is_empty() { &LOOKS[..] } else { &LOOKS[..1] };
            match self.test(self.sides, cell, harm, looks)? {
                Test::Significant => _ = harmed.insert((harm, cell)),
                Test::Inconclusive => doubts.push((cell, harm)),
                Test::Small => {}
            }
        }
        for &(harm, cell) in &harmed {
            findings.push(self.finding(Kind::New, cell, harm, run)?);
        }
        let mut findings = self.most_serious(findings);
        for (cell, harm) in doubts.into_iter().take(usize::from(harmed.is_empty())) {
            let text =
                format!("Inconclusive {}. {}", self.matrix.condition(cell), self.cost(cell, harm));
            not_judged.push(Remark { text, place: None });
        }
        let reversed = [self.sides[1], self.sides[0]];
        let best = ranked(self.cells(), |cell| self.weight(reversed, *cell, Harm::Errors))[0];
        if !harmed.contains(&(Harm::Collapse, best))
            && self.test(reversed, best, Harm::Errors, &LOOKS[..1])? == Test::Significant
        {
            findings.push(self.finding(Kind::Better, best, Harm::Errors, run)?);
        }
        for group in self.open.clone() {
            if !self.acts(group)? {
                let change = &self.groups[group].change;
                let text = format!(
                    "{}. It made no difference in the cases tried, so they do not test it.",
                    change.text
                );
                not_judged.push(Remark { text, place: change.place.clone() });
            }
        }
        let cell = |cell| {
            let harm = harmed.iter().find(|(_, own)| *own == cell).map(|(harm, _)| *harm);
            Cell {
                is_harmed: harm.is_some(),
                ..self.matrix.cell(&self.sides, cell, harm.unwrap_or(Harm::Errors))
            }
        };
        Ok((self.cells().map(cell).collect(), findings))
    }

    fn cells(&self) -> std::ops::Range<usize> {
        0..self.matrix.sites.len()
    }

    fn cases(&self, cell: usize) -> usize {
        self.matrix.samples(self.sides[0], cell).len()
    }

    fn is_near(&self, group: usize, cell: usize) -> bool {
        let services =
            self.groups[group].edits[0].service().zip(self.matrix.sites[cell].service.as_deref());
        services.is_none_or(|(changed, affected)| changed == affected)
    }

    /// How strongly the cases so far point to a harm. One case alone counts for less.
    fn weight(&self, sides: [Side; 2], cell: usize, harm: Harm) -> f64 {
        let [before, after] = sides.map(|side| self.matrix.samples(side, cell));
        let agreeing = harm.rises(before, after).iter().filter(|rise| **rise > 0.0).count();
        self.matrix.size(sides, cell, harm) * agreeing as f64 / (self.cases(cell) + 1) as f64
    }

    fn explore(&mut self) -> Result<(), Error> {
        let mut services =
            Vec::from_iter(self.open.iter().map(|at| self.groups[*at].edits[0].service()));
        services.dedup();
        let is_wide = services.len() > SERVICES_FEW || services.contains(&None);
        let is_large = self.matrix.is_large();
        let mut wanted = Vec::new();
        for cell in self.cells() {
            let near = self.open.iter().filter(|group| self.is_near(**group, cell));
            let topics = Vec::from_iter(near.map(|group| self.groups[*group].edits[0].topic()));
            let site = &mut self.matrix.sites[cell];
            let is = |kind| site.fault == Fault::Episode(kind);
            site.is_long = (topics.contains(&"probes")
                && (is(EpisodeKind::Hang) || is(EpisodeKind::Down)))
                || (topics.contains(&"autoscaler") && is(EpisodeKind::Surge))
// In a short run, a quicker release would replace more pods, and seem worse.
|| (!topics.is_empty() && is(EpisodeKind::Release));
            let cases = match site.service {
                None if is_large && site.divisor == 1 => CASES_FAR,
                None => CASES_WHOLE,
                Some(_) if topics.is_empty() || is_wide => CASES_FAR,
                Some(_) if site.is_long => CASES_NEAR / 2,
                Some(_) => CASES_NEAR,
            };
            wanted.push((cell, cases));
        }
        self.matrix.run(&self.sides, wanted)?;
        for (count, cases) in ROUNDS {
            let worst = |cell: &usize| {
                Harm::ALL
                    .map(|harm| self.weight(self.sides, *cell, harm))
                    .into_iter()
                    .fold(0.0, f64::max)
            };
            let cells = ranked(self.cells().filter(|cell| worst(cell) > WEIGHT_MIN), worst);
            self.matrix
                .run(&self.sides, cells.into_iter().take(count).map(|cell| (cell, cases)))?;
        }
        Ok(())
    }

    /// The strongest of each harm, and then the next strongest.
    fn suspicions(&self) -> Vec<(usize, Harm)> {
        let size = |cell, harm| self.matrix.size(self.sides, cell, harm);
        // No fault adds anything to a system that is down without one.
        let [before, after] =
            self.sides.map(|side| Harm::Errors.mean(self.matrix.samples(side, 0)));
        if hms_search::is_collapse(before, after) {
            return vec![(0, Harm::Errors)];
        }
        let all = self.cells().flat_map(|cell| Harm::ALL.map(|harm| (cell, harm)));
        let all = all.filter(|&(cell, harm)| size(cell, harm) >= LOOKS[0].1);
        // Harm without any fault shows in every cell, and is the simplest account of them all.
        let all = ranked(all, |&(cell, harm)| {
            let is_calm = self.matrix.sites[cell].fault == Fault::None && size(cell, harm) >= 1.0;
            if is_calm { f64::INFINITY } else { self.weight(self.sides, cell, harm) }
        });
        let leads = |one: &(usize, Harm)| {
            size(one.0, one.1) >= 1.0 && all.iter().find(|other| other.1 == one.1) == Some(one)
        };
        let (first, rest): (Vec<_>, Vec<_>) = all.iter().copied().partition(leads);
        first.into_iter().chain(rest).take(TESTS).collect()
    }

    /// Tests on new cases whether the second side is worse.
    fn test(
        &mut self,
        sides: [Side; 2],
        cell: usize,
        harm: Harm,
        looks: &[(usize, f64)],
    ) -> Result<Test, Error> {
        let mut seen = None;
        for (more, least) in looks {
            if self.matrix.size(sides, cell, harm) < *least {
                return Ok(Test::Small);
            }
            self.matrix.use_full_size(cell);
            let seen = *seen.get_or_insert(self.cases(cell));
            self.matrix.run(&sides, [(cell, seen + more)])?;
            let [before, after] = sides.map(|side| &self.matrix.samples(side, cell)[seen..]);
            let is_significant =
                p_above(&harm.rises(before, after)) <= LEVEL / (TESTS * LOOKS.len()) as f64;
            if is_significant && self.matrix.size(sides, cell, harm) >= 1.0 {
                return Ok(Test::Significant);
            }
        }
        Ok(if self.matrix.size(sides, cell, harm) >= 1.0 {
            Test::Inconclusive
        } else {
            Test::Small
        })
    }

    /// The baseline with those of the open groups that `keep` selects.
    fn with_only(&mut self, keep: impl Fn(usize) -> bool) -> Option<Side> {
        let kept = Vec::from_iter(self.open.iter().copied().filter(|group| keep(*group)));
        let groups =
            self.groups.iter().enumerate().filter(|(at, it)| it.change.is_accepted || keep(*at));
        *self
            .partial
            .entry(kept)
            .or_insert_with(|| self.matrix.side(groups.flat_map(|(_, it)| &it.edits)).ok())
    }

    /// The group with the largest part in a difference: alone, and on top of all others.
    fn blame(&mut self, cell: usize, harm: Harm) -> Result<usize, Error> {
        let [before, after] = self.sides;
        let rises = harm.rises(self.matrix.samples(before, cell), self.matrix.samples(after, cell));
        let mean = rises.iter().sum::<f64>() / rises.len() as f64;
        // At least one of the cases has to show it.
        let cases =
            CASES_BLAME.max(1 + rises.iter().position(|rise| rise / mean >= 1.0).unwrap_or(0));
        let mut parts = Vec::new();
        for group in self.open.clone() {
            let alone = self.with_only(|other| other == group).map(|side| [before, side]);
            let on_top = self.with_only(|other| other != group).map(|side| [side, after]);
            let mut part = 0.0;
            for sides in alone.into_iter().chain(on_top) {
                self.matrix.run(&sides, [(cell, cases)])?;
                let [without, with] = sides.map(|side| &self.matrix.samples(side, cell)[..cases]);
                part += harm.rises(without, with).iter().sum::<f64>() / mean;
            }
            parts.push((group, part));
        }
        Ok(ranked(parts, |(_, part)| *part)[0].0)
    }

    /// Whether users notice in any case if a group is left out.
    fn acts(&mut self, group: usize) -> Result<bool, Error> {
        let Some(without) = self.with_only(|other| other != group) else { return Ok(true) };
        let [before, after] = self.sides;
        let differs = |matrix: &Matrix<'_>, side, cell| {
            matrix
                .samples(side, cell)
                .iter()
                .zip(matrix.samples(after, cell))
                .position(|(one, other)| one != other)
        };
        let near = self.cells().filter(|cell| self.is_near(group, *cell));
        let mut untried = Vec::from_iter(
            near.filter_map(|cell| {
                Some((
                    cell,
                    CASES_BLAME.max(1 + differs(self.matrix, before, cell)?).min(self.cases(cell)),
                ))
            })
            .take(CELLS_TRIED),
        )
        .into_iter();
        while self.cells().all(|cell| differs(self.matrix, without, cell).is_none()) {
            let Some(next) = untried.next() else { return Ok(false) };
            self.matrix.run(&[without], [next])?;
        }
        Ok(true)
    }

    fn cost(&self, cell: usize, harm: Harm) -> String {
        let [before, after] =
            self.sides.map(|side| harm.text(harm.mean(self.matrix.samples(side, cell))));
        format!("{}: {before} → {after}, over {} cases.", harm.words().1, self.cases(cell))
    }

    fn finding(
        &mut self,
        kind: Kind,
        cell: usize,
        harm: Harm,
        run: &str,
    ) -> Result<Finding, Error> {
        let change = &self.groups[self.blame(cell, harm)?].change;
        let case = self.matrix.telling_case(&self.sides, cell, harm);
        let [before, after] = self.sides.map(|side| self.matrix.samples(side, cell));
        let is_new = kind == Kind::New;
        let what = match harm {
            Harm::Errors if is_new => "More requests fail",
            Harm::Errors => "Fewer requests fail",
            other => other.words().0,
        };
        Ok(Finding {
            kind,
            harm,
            cell,
            sentence: format!("{what} {}.", self.matrix.condition(cell)),
            cost: self.cost(cell, harm),
            before: harm.mean(before),
            after: Some(harm.mean(after)),
            why: if is_new { after[case].why(harm) } else { None },
            setting: Some(change.text.clone()),
            place: change.place.clone(),
            replay: format!("{run} {}", self.matrix.arguments(cell, case)),
            replay_error_rate: after[case].errors,
            accept: is_new.then(|| change.id.clone()),
        })
    }

    /// One finding for each change and harm. Harm that needs no fault comes first.
    fn most_serious(&self, findings: Vec<Finding>) -> Vec<Finding> {
        let mut findings = ranked(findings, |it| it.after.unwrap_or_default() - it.before);
        findings.sort_by_key(|it| (self.matrix.sites[it.cell].fault != Fault::None, it.harm));
        let mut seen = BTreeSet::new();
        findings.retain(|it| seen.insert((it.accept.clone(), it.harm)));
        findings
    }
}
