//! The counter-cases of a candidate, with the passing faults that its waits just react to.

use std::collections::BTreeSet;

use hms_scenario::model::grid::Length;
use hms_study::outcomes::{Reactions, Touch};
use hms_trial::stress::counter_cases as by_table;
pub(crate) use hms_trial::stress::counter_cases::{
    PASSING_LEVELS, SERVICES_MAX, at_level, includes,
};

use super::faults::{Fault, FaultSpace};
use crate::genes::space::{Changes, Space};

/// The counter-cases of all changes, at the services that they touch.
pub(crate) fn counter_cases(faults: &FaultSpace, space: &Space, changes: &Changes) -> Vec<Fault> {
    let baseline = &faults.original;
    let candidate = baseline.with_stack(space.apply(changes));
    let touches = Touch::between(baseline.stack(), candidate.stack());
    let reactions = Reactions::new([baseline, &candidate], &touches);

    let mut found = by_table::counter_cases(faults, space, changes);
    for site in BTreeSet::from_iter(found.iter().map(|fault| fault.site)) {
        let service = site.service().map(|at| space.scenario.services[at].name.as_str());
        let passing = reactions.length(site.kind, service, Length::Passing);
        found.extend(passing.map(|length| faults.lasting(site, length)));
    }
    found.into_iter().collect()
}
