//! The choice after a search on a scaled model: the survivors race at a larger size.

use hms_machine::sort::SharedSort;
use hms_stack::Value;
use hms_study::outcomes::Stopped;

use super::choice::{self, cases_by, choose_among};
use super::evolve::Search;
use super::evolve::race::Track;
use crate::genes::dial::Dial;
use crate::genes::space::{Changes, Space};
use crate::plan::budget::FINALISTS;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rate, rate_one};

/// The cases in which a leader's rivals are screened. A few hold most of the errors that it leaves.
const WORST_CASES: usize = 7;

/// Chooses between the leader and its rivals at the larger size, which the later stages keep.
pub(super) fn choose(
    trials: &mut Trials<'_>,
    search: &mut Search<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let plan = trials.plan;
    let seeds = &plan.seeds.validation[..];
    let finalists = trials.at(plan.sizes.search, |trials| choice::entrants(trials, search));
    trials.resize(plan.sizes.survivors);

    // Gains are shares of the baseline's loss, which differs at this size.
    let batch = (Condition::Scenario, seeds);
    trials.run(&[], &[batch])?;
    let unit = trials.mean(BASELINE, batch).unwrap_or_else(|_| search.scoring.unit.clone());
    let scoring = &Scoring { unit, ..search.scoring.clone() };

    let leader = search.leader();
    let mut worst = cases_by(trials, leader, seeds, |_, after| scoring.loss(after))?;
    worst.truncate(WORST_CASES);
    let worst = Sample::new(&worst, &[]);
    let to_beat = rate_one(trials, scoring, leader, worst)?.score;

    // The constraints are on means over all cases, so the worst cases cannot judge them.
    let rivals = [finalists, with_other_counts(&plan.space, leader)].concat();
    let mut ahead = rate(trials, scoring, &rivals, worst)?;
    ahead.retain(|rival| rival.score > to_beat);
    ahead.shared_sort_by(|first, second| second.score.total_cmp(&first.score));

    let mut entrants = vec![leader.clone()];
    entrants.extend(ahead.into_iter().take(FINALISTS - 1).map(|rival| rival.changes));
    entrants.retain(|entrant| !entrant.is_empty());
    choose_among(trials, search, &Track { seeds, scoring: scoring.clone() }, &entrants)
}

/// The leader with each count or limit one value lower and higher, since these scale badly.
fn with_other_counts(space: &Space, leader: &Changes) -> Vec<Changes> {
    let mut rivals = Vec::new();
    for dial in Dial::all(space) {
        if matches!(dial.widest().values[0], Value::Integer(_)) && !dial.part(leader).is_empty() {
            rivals.extend([-1, 1].into_iter().filter_map(|steps| dial.turned(leader, steps)));
        }
    }
    rivals.retain(|rival| space.is_valid(rival));
    rivals
}
