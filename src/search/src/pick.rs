//! Confirms what a user has picked from a finished search: another point, or some of its changes.

use crate::campaign::settings::Baselines;
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::change::StoredChange;
use crate::plan::method::Stage;
use crate::plan::tolerance::Tolerance;
use crate::rating::rate;
use crate::result::files;
use crate::result::folder::StoredResult;
use crate::result::recommendation::plan_of;
use crate::stages::Run;
use crate::stages::answer::SearchResult;
use crate::stages::evolve::course::Course;
use crate::stages::front::Point;
use crate::stages::guard::Rejected;
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::{EvolveError, Folder};
use crate::work::{SearchOptions, Writing, analyze, run_in};

/// What a user wants to have confirmed in place of the winner.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Pick {
    /// The number of a point of the front; `None`: the one that is chosen.
    pub point: Option<usize>,
    /// The changes to leave out, by their [`StoredChange::text`].
    pub without: Vec<String>,
}

/// Confirms a pick from the finished search in `options.out`, and makes it that folder's result. It
/// is checked as a winner is, but never replaced.
///
/// # Errors
/// [`SearchError`]; the earlier result then stays.
pub fn pick(pick: &Pick, options: &SearchOptions<'_>) -> Result<SearchResult, SearchError> {
    let path = options.out;
    NoRecommendation::check(path)?;
    let folder = Folder::if_free(path).ok_or(EvolveError::Busy { folder: path.to_owned() })?;
    let stored = StoredResult::read(path)?.ok_or(NoRecommendation::Unfinished(path.to_owned()))?;
    confirm(&folder, &stored, pick, options, Writing::All, Course::default(), None)
}

/// Makes the pick that a folder holds again, from its trials. Only an `analysis` changes the folder.
/// `course` has the generations of the search.
pub(crate) fn again(
    folder: &Folder,
    stored: &StoredResult,
    course: Course,
    analysis: Option<Baselines>,
    options: &SearchOptions<'_>,
) -> Result<SearchResult, SearchError> {
    let without = stored.findings.left_out.iter().map(|change| change.text.clone()).collect();
    let has_news = analysis.is_some() || !files::is_whole(&folder.path);
    let writing = if has_news { Writing::News } else { Writing::Nothing };
    confirm(folder, stored, &Pick { point: None, without }, options, writing, course, analysis)
}

fn confirm(
    folder: &Folder,
    stored: &StoredResult,
    pick: &Pick,
    options: &SearchOptions<'_>,
    writing: Writing,
    course: Course,
    analysis: Option<Baselines>,
) -> Result<SearchResult, SearchError> {
    let path = folder.path.as_path();
    let findings = &stored.findings;
    let mut plan = plan_of(path, stored)?;
    let wrong = |cause: &str| SearchError::Request(format!("{}: {cause}", path.display()));
    let is_picked =
        |point: &&Point| pick.point.map_or(point.chosen, |number| number == point.point);
    let (picked, others): (Vec<_>, Vec<_>) = findings.front.iter().partition(is_picked);
    let Some(point) = picked.first() else {
        return Err(wrong(&match others.len() {
            0 => "the search has found no change, so its front has no point".to_owned(),
            count => format!("the front has no such point\n  fix: name one from 1 to {count}"),
        }));
    };
    let find = |changes: &[StoredChange]| match plan.find(changes) {
        (found, unknown) if unknown.is_empty() => Ok(found),
        _ => Err(wrong("this version has other settings\n  fix: search again")),
    };

    // The text of a change depends on the others, so the result may word it otherwise than the point.
    let shown = [&point.changes, &findings.changes, &findings.left_out].into_iter().flatten();
    let unwanted = shown.filter(|change| pick.without.contains(&change.text));
    let unwanted = find(&unwanted.cloned().collect::<Vec<_>>())?;
    let mut winner = find(&point.changes)?;
    winner.retain(|gene, _| !unwanted.contains_key(gene));
    if winner.is_empty() || !plan.space.is_valid(&winner) {
        return Err(wrong("no valid changes are left\n  fix: leave fewer out"));
    }
    let mut front: Vec<Changes> = vec![find(&point.changes)?];
    let mut second_answers = Vec::new();
    for other in others {
        let changes = find(&other.changes)?;
        match &other.setback {
            Some(setback) => {
                let setbacks = vec![setback.clone()];
                second_answers.push(Rejected { changes, guilty: Changes::new(), setbacks });
            }
            None => front.push(changes),
        }
    }
    if plan.space.has_second_replicas(&winner) {
        plan.criteria.second_replicas = plan.space.share_of_second_replicas();
    }
    let mut stages = vec![Stage::Guard, Stage::Confirm, Stage::OfferReplicas, Stage::Explain];
    stages.retain(|stage| plan.stages.contains(stage));
    run_in(folder, &plan, options, writing, |mut trials, surroundings| {
        if plan.objectives().is_empty() {
            trials.set_objectives(
                findings.objectives.iter().map(|outcome| outcome.objective.clone()).collect(),
            );
        }
        let mut run = Run::begin(trials, plan.last_phase(), surroundings)?;
        let mut candidates = [&[winner], &front[..]].concat();
        candidates.dedup();
        candidates.extend(second_answers.iter().map(|second| second.changes.clone()));
        run.finalists = rate(
            &mut run.trials,
            &run.search.scoring,
            &candidates,
            plan.seeds.validation_sample(),
        )?;
        run.front = front;
        run.course = course;
        run.effort = findings.effort;
        run.guard.tolerance = Tolerance::Picked;
        run.guard.rejected = second_answers;
        // The figures of a campaign's generations are not measured again.
        run.perform(&stages)?;

        // Only the generations meet other candidates.
        if let Some(result) = &mut run.result {
            result.held_back.clone_from(&findings.held_back);
            result.failures.clone_from(&findings.failures);
        }
        if let Some(which) = analysis {
            analyze(&mut run, which)?;
        }
        Ok(run)
    })
}
