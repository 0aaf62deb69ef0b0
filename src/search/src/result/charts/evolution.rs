//! The candidates of a search by generation: who descends from whom, what has become of each, and
//! which changes have spread.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::sort::SharedSort;
use hms_results::Columns;
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve, CurveRole};

use super::{YOURS, axis_name, dots};
use crate::goals::objective::Objective;
use crate::rating::fate::Fate;

/// The share of the distance between two generations over which the candidates of one are spread.
const SPREAD: f64 = 0.6;
/// The points of the curve from a parent to its child.
const LINK_POINTS: usize = 16;
/// With more generations, the axis has plain numbers.
const NAMED_GENERATIONS_MAX: usize = 20;
/// With more links between ancestors, only those of first parents are drawn: the others would cover
/// them.
const LINKS_MAX: usize = 200;
/// The places of the colors of parents, of unsafe candidates and of the ancestry.
const COLORS: [usize; 3] = [5, 4, 0];

/// A search as a family tree. Of a campaign with phases it has the last, since figures under other
/// conditions cannot share an axis.
#[derive(Clone, Debug, PartialEq)]
pub struct Evolution {
    /// The baseline, then all others in the order in which they were made.
    pub candidates: Vec<Individual>,
    /// The number of the last generation.
    pub generations: usize,
    /// The number of the seeds behind every value.
    pub seeds: usize,
    /// The position of the best candidate.
    pub leader: usize,
}

/// A candidate in the family tree.
#[derive(Clone, Debug, PartialEq)]
pub struct Individual {
    /// Its row in `history.parquet`.
    pub row: usize,
    /// The generation that made it.
    pub generation: usize,
    /// Its place on the axis of generations. Within one, later candidates stand further right.
    pub across: f64,
    /// The positions of its parents, which come before it.
    pub parents: Vec<usize>,
    /// The operator that made it.
    pub operator: String,
    /// Each objective on the shared seeds; empty if it has not run them all.
    pub values: Vec<f64>,
    /// Its changes to the baseline, in words.
    pub changes: Vec<String>,
    /// What has become of it.
    pub fate: Fate,
    /// The same in words, with the cause.
    pub reason: String,
    /// The last generation after which it was in the population.
    pub kept_until: Option<usize>,
}

/// How a change of one setting has spread.
#[derive(Clone, Debug, PartialEq)]
pub struct Spread {
    /// The change, with the value of the newest member that had it.
    pub change: String,
    /// For each generation from the first, the share of the population that changes this setting.
    pub shares: Vec<f64>,
}

impl Evolution {
    /// `None` if a column is missing. Releases up to 0.5 did not record fates, nor figures on shared
    /// seeds.
    pub(super) fn of(
        objectives: &[Objective],
        history: &Columns,
        generations: &Columns,
        has_ended: bool,
    ) -> Option<Evolution> {
        let shared =
            |objective: &Objective| history.number(&format!("shared_{}", objective.column()));
        let values: Vec<&[f64]> = objectives.iter().map(shared).collect::<Option<_>>()?;
        let born = history.number("generation")?;
        let parents = [history.number("parent_1")?, history.number("parent_2")?];
        let kept_until = history.number("kept_until")?;
        let operators = history.text("operator")?;
        let changes = history.text("text")?;
        let fates = history.text("fate")?;
        let reasons = history.text("reason")?;

        let phases = history.number("phase").unwrap_or_default();
        let first = phases.iter().position(|phase| Some(phase) == phases.last()).unwrap_or(0);
        let whole = |number: f64| number.is_finite().then_some(number as usize);
        let mut candidates = Vec::new();
        for row in first..history.rows {
            let parents = parents.iter().filter_map(|ids| whole(ids[row]));
            let values = values.iter().map(|column| Some(column[row]).filter(|v| v.is_finite()));
            candidates.push(Individual {
                row,
                generation: whole(born[row])?,
                across: born[row],
                parents: parents
                    .filter(|id| (first..row).contains(id))
                    .map(|id| id - first)
                    .collect(),
                operator: operators[row].clone(),
                values: values.collect::<Option<_>>().unwrap_or_default(),
                changes: changes[row].lines().map(str::to_owned).collect(),
                fate: Fate::named(&fates[row])?,
                reason: reasons[row].clone(),
                kept_until: whole(kept_until[row]),
            });
        }

        let (_baseline, children) = candidates.split_first_mut()?;
        for siblings in children.chunk_by_mut(|one, next| one.generation == next.generation) {
            let count = siblings.len() as f64;
            for (order, child) in siblings.iter_mut().enumerate() {
                child.across += SPREAD * ((order as f64 + 0.5) / count - 0.5);
            }
        }

        // With several objectives, the progress of a search tells of the best in the first. The best
        // in their sum may still be the baseline.
        let best = generations.number(&format!("best_{}", objectives[0].column()))?.last();
        let is_best =
            |member: &Individual| member.fate == Fate::Kept && member.values.first() == best;
        let leader = candidates.iter().position(|one| one.fate == Fate::Leads).unwrap_or(0);
        let is_told = candidates[leader].values.first() == best || (has_ended && leader > 0);

        Some(Evolution {
            leader: candidates.iter().position(is_best).filter(|_| !is_told).unwrap_or(leader),
            generations: generations.rows.checked_sub(1)?,
            seeds: whole(*generations.number("seeds")?.last()?)?,
            candidates,
        })
    }

    /// A candidate and its first parents, the oldest first.
    pub fn lineage(&self, candidate: usize) -> Vec<usize> {
        let parent = |at: &usize| self.candidates[*at].parents.first().copied();
        let mut line = Vec::from_iter(std::iter::successors(Some(candidate), parent));
        line.reverse();
        line
    }

    /// What a candidate has otherwise than its first parent, in words.
    pub fn step(&self, candidate: usize) -> Vec<String> {
        let child = &self.candidates[candidate];
        let inherited = child.parents.first().map_or(&[][..], |at| &self.candidates[*at].changes);

        let from_parent = |change: &String| {
            let old = inherited.iter().find(|old| setting(old) == setting(change));
            old.map_or_else(|| change.clone(), |old| step_between(old, change))
        };
        let new =
            child.changes.iter().filter(|change| !inherited.contains(change)).map(from_parent);
        let is_gone = |old: &&String| child.changes.iter().all(|own| setting(own) != setting(old));
        new.chain(inherited.iter().filter(is_gone).map(|old| format!("without {old}"))).collect()
    }

    /// The pairs of parent and child among the ancestors of a candidate.
    fn ancestry(&self, candidate: usize) -> Vec<[usize; 2]> {
        let mut open = BTreeSet::from([candidate]);
        let mut links = Vec::new();
        // Parents come before their children, so each ancestor is met once.
        while let Some(child) = open.pop_last() {
            for parent in &self.candidates[child].parents {
                open.insert(*parent);
                links.push([*parent, child]);
            }
        }
        links
    }

    /// Where a candidate stands; `None` if it has not run the shared seeds.
    pub fn point(&self, candidate: usize, objective: usize) -> Option<[f64; 2]> {
        let candidate = &self.candidates[candidate];
        Some([candidate.across, *candidate.values.get(objective)?])
    }

    /// The changes that any member has had, the most common in the last generation first.
    pub fn spread(&self) -> Vec<Spread> {
        let mut sizes = vec![0.0; self.generations];
        let mut all: BTreeMap<&str, Spread> = BTreeMap::new();
        for member in &self.candidates {
            let Some(last) = member.kept_until else { continue };
            let life = member.generation.saturating_sub(1)..last.min(self.generations);
            life.clone().for_each(|generation| sizes[generation] += 1.0);

            for change in &member.changes {
                let spread = all.entry(setting(change)).or_insert_with(|| Spread {
                    change: String::new(),
                    shares: vec![0.0; self.generations],
                });
                spread.change.clone_from(change);
                life.clone().for_each(|generation| spread.shares[generation] += 1.0);
            }
        }

        let mut all = Vec::from_iter(all.into_values());
        for spread in &mut all {
            for (members, size) in spread.shares.iter_mut().zip(&sizes) {
                *members /= f64::max(*size, 1.0);
            }
        }
        let rank =
            |spread: &Spread| [spread.shares.last().copied(), Some(spread.shares.iter().sum())];
        all.shared_sort_by(|one, other| rank(other).partial_cmp(&rank(one)).expect("none is NaN"));
        all
    }

    /// The chart of one objective, which is at a `position`, with the ancestry of a candidate.
    pub fn chart(&self, objective: &Objective, position: usize, candidate: usize) -> Chart {
        let scaled = |[across, value]: [f64; 2]| [across, objective.axis().0 * value];
        let point = |at: usize| self.point(at, position).map(scaled);
        let those = |is_wanted: fn(&Individual) -> bool| {
            let children = 1..self.candidates.len();
            children.filter(|at| is_wanted(&self.candidates[*at])).filter_map(point).collect()
        };
        let line =
            |name: &str, role, points| ChartCurve { dots: false, ..dots(name, role, points) };

        let end = self.generations as f64 + SPREAD / 2.0;
        let baseline =
            point(0).into_iter().flat_map(|[start, value]| [[start, value], [end, value]]);

        let mut links = self.ancestry(candidate);
        links.retain(|ends| ends.iter().all(|at| point(*at).is_some()));
        let lineage = self.lineage(candidate);
        let is_crowded = links.len() > LINKS_MAX;
        if is_crowded {
            links = lineage.array_windows().copied().collect();
        }
        let ends = links.iter().filter_map(|[parent, child]| point(*parent).zip(point(*child)));
        let ancestry =
            ends.flat_map(|(from, to)| link(from, to).into_iter().chain([[f64::NAN; 2]]));

        // A line that rises is mostly the repair of such an ancestor.
        let last_unsafe = lineage.iter().rfind(|at| self.candidates[**at].is_unsafe());
        let remark = last_unsafe.and_then(|at| {
            let ancestor = &self.candidates[*at];
            Some((point(*at)?, format!("candidate {} {}", ancestor.row, ancestor.reason)))
        });

        let colored = |curve, color| ChartCurve { color: Some(color), ..curve };
        let [of_parents, of_unsafe, of_ancestry] = COLORS;
        let is_dropped = |child: &Individual| !child.is_parent() && !child.is_unsafe();
        let line_name = if is_crowded { "first parents" } else { "ancestry" };
        let name = if candidate == self.leader { "leads" } else { "selected" };
        let mut curves = vec![
            dots("dropped", CurveRole::Reference, those(is_dropped)),
            colored(
                dots("kept as a parent", CurveRole::Data, those(Individual::is_parent)),
                of_parents,
            ),
            colored(
                dots("does harm or exceeds a limit", CurveRole::Data, those(Individual::is_unsafe)),
                of_unsafe,
            ),
            line(YOURS, CurveRole::Baseline, baseline.collect()),
            colored(line(line_name, CurveRole::Data, ancestry.collect()), of_ancestry),
            dots(name, CurveRole::Result, Vec::from_iter(point(candidate))),
        ];
        curves.retain(|curve| !curve.points.is_empty());

        let others = self.candidates.iter().filter(|one| one.values.is_empty()).count();
        let numbers = (1..=self.generations).map(|generation| generation.to_string());
        let mut ticks = Vec::from_iter(["start".to_owned()].into_iter().chain(numbers));
        if self.generations > NAMED_GENERATIONS_MAX {
            ticks.clear();
        }
        Chart {
            title: "Evolution".to_owned(),
            subtitle: format!(
                "All on the same {} search seeds, without {others} that ran only some of them",
                self.seeds
            ),
            across: "generation".to_owned(),
            up: axis_name(objective),
            curves,
            ticks,
            remarks: remark.into_iter().collect(),
            measurements: Some(self.sheet(objective, position)),
            ..Chart::default()
        }
    }

    /// A row for each candidate that has a value of the objective at a `position`.
    fn sheet(&self, objective: &Objective, position: usize) -> Sheet {
        let rows = || self.candidates.iter().filter(|candidate| position < candidate.values.len());
        let parent = |candidate: &Individual, which: usize| {
            Some(self.candidates[*candidate.parents.get(which)?].row as f64)
        };
        let value = |candidate: &Individual| objective.axis().0 * candidate.values[position];
        Sheet::default()
            .numbers("candidate", rows().map(|candidate| Some(candidate.row as f64)))
            .numbers("generation", rows().map(|candidate| Some(candidate.generation as f64)))
            .numbers("parent_1", rows().map(|candidate| parent(candidate, 0)))
            .numbers("parent_2", rows().map(|candidate| parent(candidate, 1)))
            .texts("fate", rows().map(|candidate| Some(candidate.fate.name())))
            .numbers(axis_name(objective), rows().map(|candidate| Some(value(candidate))))
    }
}

impl Individual {
    /// Whether it does harm or exceeds a limit.
    pub fn is_unsafe(&self) -> bool {
        matches!(self.fate, Fate::Harmful | Fate::OverLimit)
    }

    /// Whether it is or was in the population, and has not proved unsafe since.
    pub fn is_parent(&self) -> bool {
        self.kept_until.is_some() && !self.is_unsafe()
    }
}

/// A change without its new value, which is the same for all changes of one setting.
fn setting(change: &str) -> &str {
    // Places have arrows too, before the label and after the new value.
    let label = change.find(": ").unwrap_or(0);
    change[label..].find(" → ").map_or(change, |arrow| &change[..label + arrow])
}

/// Two changes of one setting as the step from the first to the second.
fn step_between(old: &str, new: &str) -> String {
    let with_baseline = setting(new);
    let label = new.find(": ").map_or(0, |colon| colon + 2);
    let known = hms_settings::all()
        .iter()
        .map(|row| row.label)
        .filter(|known| with_baseline[label..].starts_with(known));
    let end = known.map(|known| label + known.len()).max().unwrap_or(with_baseline.len());

    let value = old[with_baseline.len()..].trim_start_matches(" → ");
    let value = value.split_once(" (").map_or(value, |(value, _remarks)| value);
    format!("{} {value}{}", &new[..end], &new[with_baseline.len()..])
}

/// A curve that leaves and arrives horizontally.
fn link([left, from]: [f64; 2], [right, to]: [f64; 2]) -> Vec<[f64; 2]> {
    let point = |index: usize| {
        let way = index as f64 / LINK_POINTS as f64;
        let smooth = way * way * (3.0 - 2.0 * way);
        [left + way * (right - left), from + smooth * (to - from)]
    };
    (0..=LINK_POINTS).map(point).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn with_several_objectives_the_leader_is_the_candidate_of_the_headline() {
        let table = |numbers: &[(&str, [f64; 2])], texts: &[(&str, [&str; 2])]| Columns {
            rows: 2,
            numbers: numbers.iter().map(|(name, values)| ((*name).into(), values.into())).collect(),
            texts: texts
                .iter()
                .map(|(name, texts)| ((*name).into(), texts.map(Into::into).into()))
                .collect(),
            ..Columns::default()
        };
        let history = table(
            &[
                ("shared_client_loss", [0.211, 0.173]),
                ("generation", [0.0, 1.0]),
                ("parent_1", [f64::NAN, 0.0]),
                ("parent_2", [f64::NAN; 2]),
                ("kept_until", [1.0; 2]),
            ],
            &[
                ("operator", [""; 2]),
                ("text", [""; 2]),
                ("reason", [""; 2]),
                ("fate", ["leads", "kept"]),
            ],
        );
        let generations = table(&[("best_client_loss", [0.211, 0.173]), ("seeds", [6.0; 2])], &[]);
        let tree = Evolution::of(&[Objective::error_rate()], &history, &generations, false);
        assert_eq!(tree.unwrap().leader, 1);
    }

    #[test]
    fn a_step_begins_at_the_value_of_the_parent() {
        let change = |to: &str| format!("Failure detection: heartbeat interval 100 ms → {to}");
        assert_eq!(
            step_between(&change("25 ms (except for a → b)"), &change("50 ms")),
            "Failure detection: heartbeat interval 25 ms → 50 ms"
        );
    }
}
