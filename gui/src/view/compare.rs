//! Comparison of two sets of runs, in the terms of `hms compare`: paired by scenario and seed, with
//! intervals by resampling and p-values corrected for the number of questions; the first row in
//! which two runs differ, and the series that differ most.

use std::sync::Arc;

use hms_lab::compare::Objectives;
use hms_lab::comparison::{self, Better, Compared, Comparison, Difference, Side, differing};
use hms_study::pooling::Pool;
use hms_study::statistics::Estimate;
use hms_trial::{DEFINITIONS, Definition, Figure, TraceRow};

use super::RunId;
use super::run::RunView;

/// Seeds that are added to a comparison at once. If one side is better on all of them, the
/// difference is significant even after the correction for a dozen objectives: 12 · 2 / 2^10 <
/// 0.05.
pub const MORE_SEEDS: u32 = 10;

/// A request for a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Question {
    /// The run that is shown.
    pub shown: RunId,
    /// The other.
    pub other: RunId,
    /// Number of runs in the window: further replicates may have been added.
    pub runs: usize,
    /// Every objective, instead of the few by which stacks are judged; the correction is then
    /// stricter.
    pub every: bool,
}

/// An objective on both sides.
#[derive(Clone, Debug)]
pub struct Row {
    /// What is measured.
    pub objective: &'static Definition,
    /// Mean of each side: over the paired runs if there are any, else over all runs of each.
    pub means: [Option<Estimate>; 2],
    /// The result of `hms compare` for it, if the sides have paired runs.
    pub compared: Option<Compared>,
}

impl Row {
    /// The verdict as the panel shows it. Exported tables keep the words of [`Row::verdict`].
    pub fn label(&self) -> &'static str {
        match self.verdict() {
            "differs in this world: this is better" => "differs on this seed: this is better",
            "differs in this world: other is better" => "differs on this seed: other is better",
            "not shown" => "not significant",
            same => same,
        }
    }

    /// The verdict from the point of view of `this`, the first side. A single seed gives no
    /// verdict, only the direction of the difference.
    pub fn verdict(&self) -> &'static str {
        let Some(compared) = &self.compared else { return "–" };
        match (compared.better, compared.pairs, compared.ahead) {
            (Better::First, ..) => "this is better",
            (Better::Second, ..) => "other is better",
            (Better::Same, ..) => "the same",
            (Better::Inconclusive, 1, (1, _)) => "differs in this world: this is better",
            (Better::Inconclusive, 1, (_, 1)) => "differs in this world: other is better",
            (Better::Inconclusive, 0 | 1, _) => "–",
            (Better::Inconclusive, ..) => "not shown",
        }
    }
}

/// A series of two runs, and how far they are apart in it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Apart {
    /// The series.
    pub name: &'static str,
    /// Mean distance of the two, as a share of the range of both: 0 if they are the same.
    pub share: f64,
}

/// The result of a comparison.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The request.
    pub question: Question,
    /// The first row of the trace in which the two runs differ.
    pub parted: Option<usize>,
    /// Every series that both have, the one that differs most first.
    pub series: Vec<Apart>,
    /// Objective by objective.
    pub rows: Vec<Row>,
    /// The number of paired runs.
    pub paired_runs: usize,
    /// Runs of the first side only, and of the second only.
    pub left_out: (usize, usize),
    /// Scenarios of one name that are not the same text.
    pub scenarios: Vec<String>,
    /// Differences between the stacks.
    pub differences: Vec<Difference>,
}

/// The runs of one scenario and stack in a window: replicates, which differ only in their seeds.
fn replicates<'a>(runs: &'a [Arc<RunView>], of: &RunView) -> Vec<&'a RunView> {
    let same = |run: &&RunView| {
        let inputs = &run.chronicle.inputs;
        let wanted = &of.chronicle.inputs;
        run.forked == of.forked
            && inputs.scenario_text() == wanted.scenario_text()
            && inputs.stack() == wanted.stack()
    };
    runs.iter().map(Arc::as_ref).filter(same).collect()
}

/// The sets that two runs belong to: their replicates, unless they are replicates of each other.
pub fn sets<'a>(
    runs: &'a [Arc<RunView>],
    shown: &'a RunView,
    other: &'a RunView,
) -> [Vec<&'a RunView>; 2] {
    let sets = [replicates(runs, shown), replicates(runs, other)];
    if sets[0].iter().any(|run| run.id == other.id) { [vec![shown], vec![other]] } else { sets }
}

/// The run that another one is compared with, if the user has chosen none: the original of a fork,
/// else the newest run that is not a replicate, else the newest other one.
pub fn partner(runs: &[Arc<RunView>], shown: &RunView) -> Option<RunId> {
    let others = || runs.iter().rev().map(Arc::as_ref).filter(|run| run.id != shown.id);
    let original =
        shown.forked.map(|(original, _)| original).filter(|id| others().any(|run| run.id == *id));
    let same = replicates(runs, shown);
    let foreign = || {
        others().find(|run| same.iter().all(|replicate| replicate.id != run.id)).map(|run| run.id)
    };
    original.or_else(foreign).or_else(|| others().next().map(|run| run.id))
}

/// Compares runs of a window; none if one of them was removed. Takes time in proportion to the
/// traces.
pub fn compare_runs(runs: &[Arc<RunView>], question: Question) -> Option<Answer> {
    let find = |id: RunId| runs.iter().find(|run| run.id == id).map(Arc::as_ref);
    let shown = find(question.shown)?;
    let other = find(question.other)?;
    let sets = sets(runs, shown, other);
    let side = |runs: &[&RunView]| {
        Side::of_runs(
            "",
            runs.iter().map(|run| (&run.chronicle.inputs, &run.chronicle.objectives[..])),
        )
    };
    let asked = if question.every { Objectives::All } else { Objectives::Default };
    let objectives = asked.figures(&[]).expect("no figure is named");
    let found = comparison::compare(&side(&sets[0])?, &side(&sets[1])?, &objectives);
    Some(Answer {
        question,
        parted: first_difference(&shown.chronicle.trace, &other.chronicle.trace),
        series: series(shown, other),
        rows: rows(&sets, &objectives, found.as_ref()),
        paired_runs: found.as_ref().map_or(0, |found| found.pairs),
        left_out: found.as_ref().map_or((sets[0].len(), sets[1].len()), |found| found.left_out),
        scenarios: found.map_or_else(Vec::new, |found| found.scenarios),
        differences: differing(shown.chronicle.inputs.stack(), other.chronicle.inputs.stack()),
    })
}

fn rows(sets: &[Vec<&RunView>; 2], objectives: &[Figure], found: Option<&Comparison>) -> Vec<Row> {
    let over = |runs: &[&RunView], kind| {
        let values = |run: &&RunView| -> Vec<_> {
            DEFINITIONS.iter().map(|definition| run.chronicle.value(definition.kind)).collect()
        };
        let runs: Vec<_> = runs.iter().map(values).collect();
        Pool::of(kind, runs.iter().map(Vec::as_slice)).estimate()
    };
    let alone = |objective: &Figure| {
        let kind = objective.kind?;
        let means = sets.each_ref().map(|runs| over(runs, kind));
        Some(Row { objective: kind.definition(), means, compared: None })
    };
    let paired = |compared: &Compared| {
        let objective = compared.objective.kind?.definition();
        Some(Row { objective, means: compared.means, compared: Some(compared.clone()) })
    };
    match found {
        Some(found) => found.objectives.iter().filter_map(paired).collect(),
        None => objectives.iter().filter_map(alone).collect(),
    }
}

/// How far two runs are apart in each series, the most different first.
fn series(shown: &RunView, other: &RunView) -> Vec<Apart> {
    let of = |name: &str| other.chronicle.columns.iter().find(|column| column.name == name);
    let both = shown
        .chronicle
        .columns
        .iter()
        .filter_map(|column| Some((column.name, &column.values, &of(column.name)?.values)));
    let mut found: Vec<Apart> =
        both.map(|(name, left, right)| Apart { name, share: apart(left, right) }).collect();
    found.sort_by(|left, right| right.share.total_cmp(&left.share));
    found
}

/// Mean distance of two series as a share of the range of both. Where only one has a value, they
/// are as far apart as possible.
fn apart(left: &[f64], right: &[f64]) -> f64 {
    let finite = || left.iter().chain(right).copied().filter(|value| value.is_finite());
    let range = finite().fold(f64::NEG_INFINITY, f64::max) - finite().fold(f64::INFINITY, f64::min);
    let count = left.len().min(right.len());
    if count == 0 {
        return 0.0;
    }
    let distance = |(left, right): (&f64, &f64)| match (left.is_finite(), right.is_finite()) {
        (true, true) if range > 0.0 => (left - right).abs() / range,
        (true, true) | (false, false) => 0.0,
        (true, false) | (false, true) => 1.0,
    };
    left.iter().zip(right).map(distance).sum::<f64>() / count as f64
}

/// The first row in which two traces differ; none if they are the same.
fn first_difference(left: &[TraceRow], right: &[TraceRow]) -> Option<usize> {
    let differs =
        |(left, right): (&TraceRow, &TraceRow)| (left.at, left.kind) != (right.at, right.kind);
    let place = left.iter().zip(right).position(differs);
    place.or_else(|| (left.len() != right.len()).then(|| left.len().min(right.len())))
}

#[cfg(test)]
mod tests {
    use hms_study::presets::{JUDGED, objective};
    use hms_trial::DEFINITIONS;

    use super::*;
    use crate::view::fixture::chronicle;
    use crate::view::run::Origin;

    fn run(id: u64, stack: &str, seed: u64) -> Arc<RunView> {
        Arc::new(RunView::new(RunId(id), Origin::default(), chronicle(stack, seed)))
    }

    #[test]
    fn the_window_says_what_the_command_says() {
        let slow = "version = 1\n[health]\nheartbeat = \"333ms\"\n";
        let runs: Vec<_> = (0..3)
            .flat_map(|seed| [run(2 * seed, "", seed), run(2 * seed + 1, slow, seed)])
            .collect();
        let question =
            Question { shown: RunId(0), other: RunId(1), runs: runs.len(), every: false };
        let answer = compare_runs(&runs, question).unwrap();
        assert_eq!(
            (answer.paired_runs, answer.left_out, answer.rows.len()),
            (3, (0, 0), JUDGED.len())
        );
        assert_eq!(
            answer
                .differences
                .iter()
                .map(|difference| difference.name.as_str())
                .collect::<Vec<_>>(),
            ["health.heartbeat"]
        );
        let folder = tempfile::tempdir().unwrap();
        let stored = |runs: &[&Arc<RunView>]| {
            let mut sides = runs.iter().map(|run| {
                let path = folder.path().join(run.id.0.to_string());
                let inputs = &run.chronicle.inputs;
                let outcome = inputs.trial().run().unwrap();
                hms_results::write(&path, inputs, &outcome, &hms_results::Build::default())
                    .unwrap();
                comparison::open(path.to_str().unwrap()).unwrap()
            });
            let first = sides.next().unwrap();
            sides.fold(first, |mut side, other| {
                side.runs.extend(other.runs);
                side
            })
        };
        let (even, odd): (Vec<_>, Vec<_>) = runs.iter().partition(|run| run.id.0 % 2 == 0);
        let asked: Vec<_> =
            JUDGED.iter().filter_map(|name| Some(objective(name)?.into())).collect();
        let command = comparison::compare(&stored(&even), &stored(&odd), &asked).unwrap();
        for (row, expected) in answer.rows.iter().zip(&command.objectives) {
            let here = row.compared.as_ref().unwrap();
            assert_eq!(
                (here.p_corrected, here.difference, here.better),
                (expected.p_corrected, expected.difference, expected.better)
            );
        }
    }

    #[test]
    fn one_paired_run_has_no_verdict_but_says_what_differs_there() {
        let off = hms_trial::render_stack(&hms_study::presets::switched_off());
        let runs = [run(1, "", 1), run(2, &off, 1)];
        let answer = compare_runs(
            &runs,
            Question { shown: RunId(1), other: RunId(2), runs: 2, every: true },
        )
        .unwrap();
        assert_eq!(answer.paired_runs, 1);
        let count =
            |verdict: &str| answer.rows.iter().filter(|row| row.verdict() == verdict).count();
        assert!(
            count("differs in this world: this is better") > 0,
            "without healing a replica stays down"
        );
        assert_eq!((count("not shown"), count("this is better")), (0, 0));
        assert!(
            answer.series.is_sorted_by(|left, right| left.share >= right.share)
                && answer.series[0].share > 0.0
        );
        assert!(
            compare_runs(
                &runs,
                Question { shown: RunId(1), other: RunId(1), runs: 2, every: true }
            )
            .unwrap()
            .series[0]
                .share
                == 0.0
        );
    }

    #[test]
    fn series_are_apart_by_their_distance_in_their_range() {
        assert_eq!(apart(&[1.0, 2.0, f64::NAN], &[1.0, 2.0, f64::NAN]), 0.0);
        assert_eq!(apart(&[0.0, 10.0], &[5.0, 10.0]), 0.25);
        assert_eq!(apart(&[f64::NAN, 3.0], &[3.0, 3.0]), 0.5);
        assert_eq!(apart(&[], &[1.0]), 0.0);
    }

    #[test]
    fn a_fork_is_compared_with_its_original_and_a_replicate_with_the_other_side() {
        let slow = "version = 1\n[health]\nheartbeat = \"333ms\"\n";
        let origin =
            Origin { forked: Some((RunId(1), hms_machine::Instant::ZERO)), ..Origin::default() };
        let fork = Arc::new(RunView::new(RunId(4), origin, chronicle(slow, 1)));
        let runs = [run(1, "", 1), run(2, slow, 1), run(3, "", 2), fork];
        let of = |place: usize| partner(&runs, &runs[place]);
        assert_eq!(of(3), Some(RunId(1)), "the original, though others are newer");
        assert_eq!(partner(&runs[..3], &runs[2]), Some(RunId(2)), "the first is a replicate of it");
        assert_eq!(
            partner(&[run(1, "", 1), run(3, "", 2)], &runs[2]),
            Some(RunId(1)),
            "there is nothing else"
        );
        assert_eq!(partner(&runs[..1], &runs[0]), None);
    }

    #[test]
    fn sides_without_a_common_seed_have_means_and_no_verdict() {
        let runs = [run(1, "", 1), run(2, "version = 1\n[health]\nheartbeat = \"333ms\"\n", 2)];
        let answer = compare_runs(
            &runs,
            Question { shown: RunId(1), other: RunId(2), runs: 2, every: true },
        )
        .unwrap();
        assert_eq!(
            (answer.paired_runs, answer.left_out, answer.rows.len()),
            (0, (1, 1), DEFINITIONS.len() - 1),
            "all but the length of the run"
        );
        let availability =
            answer.rows.iter().find(|row| row.objective.name == "availability").unwrap();
        assert!(availability.means.iter().all(Option::is_some) && availability.compared.is_none());
        assert!(answer.parted.is_some());
        assert!(
            compare_runs(
                &runs,
                Question { shown: RunId(1), other: RunId(9), runs: 2, every: true }
            )
            .is_none()
        );
    }
}
