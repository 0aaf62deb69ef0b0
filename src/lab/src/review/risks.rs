//! The risks of today's settings: the worst sites, each with the setting that helps most when it is
//! tried on the same cases.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use hms_inputs::Inputs;
use hms_interop::repository::origins::Origins;
use hms_interop::source::Place;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::{Fault, Figure, Grid, Severity, Side, Size, Suspicion};
use hms_study::outcomes::{ranked, screen_on_parts};
use hms_study::remedies::{Remedy, has_fixed_replicas, usual};
use hms_trial::settings::Scope;

use super::edits::{self, Edit};
use super::error::Error;
use super::examples::{self, Replay, Watch, label, symptom, telling_case};
use super::result::{Cell, Finding, Kind, listed};
use crate::import::lock::Lock;

// These numbers are chosen by hand. More cases rank the sites more reliably and take longer.
// `tests/cli/review.rs` checks a map that they give.

/// The cases with which every fault of a single service is screened.
const CASES_FIRST: usize = 4;
/// The rounds of screening that follow.
const CLOSER_LOOKS: [CloserLook; 2] =
    [CloserLook { sites: 24, cases: 6 }, CloserLook { sites: 8, cases: CASES }];
/// The cases on which a finding and its remedy rest.
const CASES: usize = 8;
/// Every usual remedy is tried on at least this many cases.
const CASES_TRIED: usize = 3;
/// The most findings of each figure.
const FINDINGS: [(Figure, usize); 3] =
    [(Figure::Collapse, 1), (Figure::Errors, 3), (Figure::DuplicateWrites, 1)];
const NOTE_ON_CONES: &str = "A fault was tried on only the services that it can reach, so its error \
                             rate lacks the errors of the others. The findings ran on all services.";

/// A round that gives more cases to the sites with the most errors so far.
struct CloserLook {
    sites: usize,
    /// How many cases each of them has afterwards.
    cases: usize,
}

/// A map of the risks of a grid's model.
pub(super) struct Map<'g, 'a> {
    pub(super) grid: &'g mut Grid<'a>,
    pub(super) today: Side,
    pub(super) watch: Watch<'a>,
    /// The model's file, and the command that runs it.
    pub(super) file: &'a Path,
    pub(super) run: &'a str,
}

impl Map<'_, '_> {
    /// Lets a large system screen its faults on their cones. Returns a note if it does.
    pub(super) fn use_cones(&mut self) -> Option<&'static str> {
        // A cone leaves out the users of other entries, so its error rate would look higher.
        let has_one_entry = self.grid.entries().len() == 1;
        let sites = self.sites();
        (has_one_entry && screen_on_parts(self.grid, sites, &[self.today], &[], &[]))
            .then_some(NOTE_ON_CONES)
    }

    /// About how many trials of each size it takes.
    pub(super) fn expected_runs(&self) -> BTreeMap<Size, usize> {
        // A rough allowance for the closer looks and the further cases of the whole system.
        const FURTHER_TRIALS: usize = 80;
        let mut runs = BTreeMap::from([(self.grid.screening(), FURTHER_TRIALS)]);
        for site in &self.grid.sites {
            *runs.entry(site.size).or_default() += CASES_FIRST;
        }

        // Each finding tries about eight remedies.
        *runs.entry(Size::Whole).or_default() += FINDINGS.len() * CASES * (2 + CASES_TRIED);
        runs
    }

    pub(super) fn make(mut self, lock: &Lock) -> Result<(Vec<Cell>, Vec<Finding>), Error> {
        self.screen()?;
        let findings = self.findings(lock)?;
        let cells = self.sites().map(|site| self.cell(site)).collect();
        Ok((cells, findings))
    }

    fn sites(&self) -> Range<usize> {
        0..self.grid.sites.len()
    }

    /// Runs a few cases at every site, and more at the worst.
    fn screen(&mut self) -> Result<(), Error> {
        let first_cases = Vec::from_iter(self.sites().map(|site| {
            let is_whole_system = self.grid.sites[site].service.is_none();
            (site, if is_whole_system { CASES } else { CASES_FIRST })
        }));
        self.grid.run(&[self.today], first_cases)?;
        for look in CLOSER_LOOKS {
            let mut worst = ranked(self.sites(), |site| {
                self.mean(self.today, self.risk(*site, Figure::Errors))
            });
            worst.truncate(look.sites);
            self.grid.run(&[self.today], worst.into_iter().map(|site| (site, look.cases)))?;
        }
        Ok(())
    }

    /// The worst screened risks that also show at full size. Those that need no fault come first.
    fn findings(&mut self, lock: &Lock) -> Result<Vec<Finding>, Error> {
        let mut findings: Vec<Finding> = Vec::new();
        for (figure, count) in FINDINGS {
            let first = findings.len();
            for site in ranked(self.sites(), |site| self.severity(*site, figure)) {
                // One kind of fault tells the same story at most services.
                let is_alike = |finding: &Finding| {
                    self.grid.sites[finding.cell].fault == self.grid.sites[site].fault
                };
                let is_told = findings.iter().any(|finding| finding.cell == site)
                    || findings[first..].iter().any(is_alike);
                if findings.len() == first + count || is_told || self.severity(site, figure) < 1.0 {
                    continue;
                }
                self.grid.use_full_size(site);
                self.grid.run(&[self.today], [(site, CASES)])?;
                if self.severity(site, figure) >= 1.0 {
                    findings.push(self.finding(self.risk(site, figure), lock)?);
                }
            }
        }
        let mut findings = ranked(findings, |finding| finding.before);
        findings.shared_sort_by_key(|finding| {
            (self.grid.sites[finding.cell].fault != Fault::None, finding.harm)
        });
        Ok(findings)
    }

    fn cell(&self, site: usize) -> Cell {
        let entry = self.risk(site, Figure::Errors).entry;
        examples::cell(self.grid, &[self.today], site, Figure::Errors, entry)
    }

    fn mean(&self, side: Side, risk: Suspicion) -> f64 {
        risk.figure.mean(&self.grid.impacts(side, risk.site), risk.entry)
    }

    /// A figure at a site, for the entry at which it is highest today.
    fn risk(&self, site: usize, figure: Figure) -> Suspicion {
        let entries = 0..self.grid.readings(self.today, site)[0].impact.entries.len();
        ranked(entries.map(|entry| Suspicion { figure, site, entry }), |risk| {
            self.mean(self.today, *risk)
        })[0]
    }

    /// The mean of a figure at a site, as a multiple of the least rise from zero that counts as
    /// worse. From 1 on, it is worth a finding.
    fn severity(&self, site: usize, figure: Figure) -> f64 {
        self.mean(self.today, self.risk(site, figure))
            / figure.worse_from(self.grid.sites[site].fault.occasion(), 0.0)
    }

    fn finding(&mut self, risk: Suspicion, lock: &Lock) -> Result<Finding, Error> {
        let Suspicion { figure, site, entry } = risk;
        let case = telling_case(self.grid, &[self.today], site, figure, entry);
        let replay = Replay::of(self.grid, self.today, site, case, self.watch)?;
        let before = self.mean(self.today, risk);
        let entries = self.grid.entries();
        let entry = (entries.len() > 1).then(|| entries[entry].to_owned());
        let mut finding = Finding {
            kind: Kind::Risk,
            harm: figure,
            cell: site,
            sentence: format!("{} {}.", symptom(figure), self.grid.sites[site].condition()),
            cost: format!(
                "{}: {}, over {CASES} cases.",
                label(figure, entry.as_deref()),
                figure.text(before)
            ),
            entry,
            before,
            after: None,
            why: replay.why(figure),
            setting: None,
            remedy: None,
            place: None,
            replay: format!("{} {}", self.run, replay.arguments),
            replay_error_rate: replay.error_rate,
            accept: None,
        };
        let service =
            self.grid.sites[site].service.clone().or(replay.failed_at.map(|(service, _)| service));
        let Some(service) = service else { return Ok(finding) };
        if let Some((side, remedy)) = self.best_remedy(risk, &service)? {
            let edits = edits::of_remedy(&self.grid.model, &remedy);
            finding.remedy = Some(remedy);
            let after = self.mean(side, risk);
            let settings = listed(edits.iter().map(Edit::text));
            finding.after = Some(after);
            finding.setting = Some(format!("{service}: {} with {settings}", figure.text(after)));
            finding.place =
                locate(&self.grid.model, self.file, lock, &edits[0].scope, &edits[0].key);
        } else {
            let advice = if has_fixed_replicas(&self.grid.model, &service) {
                "a further pod would not have its data, so it needs replication with failover"
            } else {
                "none of the usual settings helps alone"
            };
            finding.setting = Some(format!("{service}: {advice}"));
            finding.place =
                locate(&self.grid.model, self.file, lock, &Scope::Service(service), "name");
        }
        Ok(finding)
    }

    /// The remedy that lowers a figure most, if that matters and it makes nothing worse at this site.
    fn best_remedy(
        &mut self,
        risk: Suspicion,
        service: &str,
    ) -> Result<Option<(Side, Remedy)>, Error> {
        let mut valid = Vec::new();
        for remedy in usual(&self.grid.model, service) {
            let edits = edits::of_remedy(&self.grid.model, &remedy);
            if !edits.is_empty()
                && let Ok(version) = edits::apply(&self.grid.model, &edits)
            {
                valid.push((self.grid.side(&version)?, remedy));
            }
        }
        let impacts = self.grid.impacts(self.today, risk.site);
        let first = impacts.iter().position(|impact| risk.figure.of(impact, risk.entry) > 0.0);
        let sides = Vec::from_iter(valid.iter().map(|(side, _)| *side));
        self.grid.run(&sides, [(risk.site, CASES_TRIED.max(1 + first.unwrap_or(0)))])?;
        valid.retain(|(side, _)| self.helps(*side, risk));
        for (side, remedy) in ranked(valid, |(side, _)| -self.mean(*side, risk)) {
            self.grid.run(&[side], [(risk.site, CASES)])?;
            if self.helps(side, risk) {
                return Ok(Some((side, remedy)));
            }
        }
        Ok(None)
    }

    /// Whether a side lowers the risk by enough to matter, and makes no figure worse at its site.
    fn helps(&self, side: Side, risk: Suspicion) -> bool {
        let without = self.grid.paired([side, self.today], risk.site).rise(risk.figure, risk.entry);
        let with = self.grid.paired([self.today, side], risk.site);
        without.size(Severity::Worse) >= 1.0
            && Figure::ALL.iter().all(|figure| with.worst(*figure).size(Severity::Worse) < 1.0)
    }
}

/// Where the imported files have a setting or its service, or else where the scenario does.
fn locate(model: &Inputs, file: &Path, lock: &Lock, scope: &Scope, key: &str) -> Option<Place> {
    let (_, service) = scope.keys().pop()?;
    // A probe has a timeout too, which is not that of the calls.
    let near = if matches!(scope, Scope::Service(_)) && key != "name" { key } else { "route" };
    let stated = lock.place(scope, key).or_else(|| lock.place_near(service, near));
    stated.map(|place| Origins::from_iter(lock.origins.clone()).of(&place)).or_else(|| {
        let index = model.scenario().services.iter().position(|known| known.name == service)?;
        let line_of =
            |key| hms_scenario::line_of(model.scenario_text(), &format!("service[{index}].{key}"));
        Some(Place {
            file: file.display().to_string(),
            line: line_of(key).or_else(|| line_of("name")),
        })
    })
}
