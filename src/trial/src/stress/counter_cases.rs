//! The cells of the grid that the table of settings names as the price of a candidate's changes.

use std::collections::BTreeSet;

use hms_scenario::model::EpisodeKind;
use hms_scenario::model::grid::{Failure, Part};
use hms_settings::CounterCase;

use super::faults::{Fault, FaultGrid, LEVELS, Site};
use crate::genes::space::{Changes, Space};
use crate::ranked;

/// A change of many services meets its counter-cases at so many of them, the busiest first.
pub const SERVICES_MAX: usize = 3;
/// A stall or a delay tells two waits apart only if it ends between them. Adaptive detectors have
/// no fixed wait, so these faults are tried at several levels.
pub const PASSING_LEVELS: [u8; 4] = [3, 6, 12, LEVELS];

/// The counter-cases of all changes, at the services that they touch.
pub fn counter_cases(faults: &FaultGrid, space: &Space, changes: &Changes) -> BTreeSet<Fault> {
    let rates = space.scenario.request_rates();
    let mut sites = BTreeSet::new();
    for (&gene, &value) in changes {
        let gene = &space.genes[gene];
        let cases = gene.setting.counter_cases(gene.baseline, gene.values[value]);
        for kind in EpisodeKind::ALL {
            if !cases.iter().any(|case| includes(*case, kind)) {
                continue;
            }
            let touched = faults.sites.iter().copied().filter(|site| {
                site.kind == kind && site.service().is_none_or(|at| gene.services.contains(&at))
            });
            let rate = |site: &Site| site.service().map_or(0.0, |at| rates[at].iter().sum());
            sites.extend(ranked(touched, rate).into_iter().take(SERVICES_MAX));
        }
    }

    // The full fault lasts as long as the budget allows.
    let at_site = |site: Site| {
        let passing = PASSING_LEVELS.into_iter().filter_map(move |level| at_level(site, level));
        passing.chain([Fault::full(site)])
    };
    sites.into_iter().flat_map(at_site).collect()
}

/// Whether a kind lies in the part of the grid that a counter-case stands for. Every candidate runs
/// without faults anyway, and a search changes the settings of releases and drains only if its
/// scenario has one.
pub fn includes(case: CounterCase, kind: EpisodeKind) -> bool {
    use {Failure::*, Part::*};
    let within = |parts: &[Part], failures: &[Failure]| {
        let mut cells = kind.cells().iter();
        cells.any(|cell| parts.contains(&cell.part) && failures.contains(&cell.failure))
    };
    match case {
        CounterCase::Down => within(&[Replica], &[Refuses]),
        CounterCase::Gray => within(&[Replica], &[Fails, FailsByChance]),
        CounterCase::SlowReplica => within(&[Replica], &[Slow]),
        CounterCase::HostCrash => within(&[Host], &[Refuses]),
        CounterCase::HostPause => within(&[Host], &[Silent]),
        CounterCase::Errors => within(&[Service, Route], &[Refuses, Fails, FailsByChance]),
        CounterCase::SlowService => within(&[Service, Route], &[Slow]),
        CounterCase::ServiceStall => within(&[Service, Route], &[Silent]),
        CounterCase::SlowCheck => within(&[HealthEndpoint], &[Slow]),
        CounterCase::Stall => kind == EpisodeKind::Stall,
        CounterCase::Hang | CounterCase::Stuck => kind == EpisodeKind::Hang,
        CounterCase::SlowStart => kind == EpisodeKind::SlowStart,
        CounterCase::Surge => kind == EpisodeKind::Surge,
        CounterCase::Release | CounterCase::Drain | CounterCase::Calm => false,
    }
}

/// A stall of this length, or a delay of this strength; `None` for any other fault.
pub fn at_level(site: Site, level: u8) -> Option<Fault> {
    let full = Fault::full(site);
    match site.kind {
        EpisodeKind::Stall | EpisodeKind::ServiceStall | EpisodeKind::HostPause => {
            Some(Fault { duration: level, ..full })
        }
        _ => site.is_delay().then_some(Fault { strength: level, ..full }),
    }
}
