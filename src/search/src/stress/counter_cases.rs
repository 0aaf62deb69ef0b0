//! The faults that the table of settings names as the price of a candidate's changes.

use std::collections::BTreeSet;

use hms_settings::CounterCase;
use hms_study::outcomes::ranked;

use super::faults::{Fault, FaultSpace, LEVELS, Site};
use crate::genes::space::{Changes, Space};

/// A change of many services meets its counter-cases at so many of them, the busiest first.
const SERVICES_MAX: usize = 3;
/// A fault that passes tells two waits apart only if it ends between them, so it has several levels.
const PASSING_LEVELS: [u8; 4] = [3, 6, 12, LEVELS];

/// The counter-cases of all changes, at the services that they touch.
pub(crate) fn counter_cases(faults: &FaultSpace, space: &Space, changes: &Changes) -> Vec<Fault> {
    let rates = space.scenario.request_rates();
    let mut sites = BTreeSet::new();
    for (&gene, &value) in changes {
        let gene = &space.genes[gene];
        let services = ranked(gene.services.iter().copied(), |at| rates[*at].iter().sum());
        for counter_case in gene.setting.counter_cases(gene.baseline, gene.values[value]) {
            let places = match counter_case {
                CounterCase::Surge => &Vec::from_iter(0..space.scenario.loads.len()),
                _ => &services,
            };
            let own = places.iter().filter_map(|place| site_of(counter_case, *place));
            sites.extend(own.filter(|site| faults.sites.contains(site)).take(SERVICES_MAX));
        }
    }
    sites.into_iter().flat_map(variants).collect()
}

/// The site of a counter-case at a service or load. Every candidate runs without faults anyway, and a search
/// changes the settings of releases and drains only if its scenario has one.
fn site_of(counter_case: CounterCase, at: usize) -> Option<Site> {
    Some(match counter_case {
        CounterCase::Stall => Site::ReplicaStalls(at),
        CounterCase::ServiceStall => Site::Stall(at),
        CounterCase::SlowStart => Site::SlowStart(at),
        CounterCase::SlowCheck => Site::SlowChecks(at),
        CounterCase::HostPause => Site::HostPause,
        CounterCase::HostCrash => Site::HostDown,
        CounterCase::Down => Site::ReplicaDown(at),
        CounterCase::Hang | CounterCase::Stuck => Site::ReplicaHangs(at),
        CounterCase::Gray => Site::ReplicaErrors(at),
        CounterCase::SlowReplica => Site::SlowReplica(at),
        CounterCase::SlowService => Site::Slow(at),
        CounterCase::Errors => Site::Errors(at),
        CounterCase::Surge => Site::Surge(at),
        CounterCase::Release | CounterCase::Drain | CounterCase::Calm => return None,
    })
}

fn variants(site: Site) -> Vec<Fault> {
    let full = Fault::full(site);
    match site {
        Site::Stall(_) | Site::ReplicaStalls(_) | Site::HostPause => {
            PASSING_LEVELS.map(|duration| Fault { duration, ..full }).to_vec()
        }
        Site::SlowChecks(_) => PASSING_LEVELS.map(|strength| Fault { strength, ..full }).to_vec(),
        // No factor of the budget makes a quick service slow enough for a timeout.
        Site::Slow(at) => {
            let delays =
                PASSING_LEVELS.map(|strength| Fault { site: Site::Delay(at), strength, ..full });
            [full].into_iter().chain(delays).collect()
        }
        Site::ReplicaErrors(at) => vec![full, Fault::full(Site::ReplicaFailsFast(at))],
        _ => vec![full],
    }
}
