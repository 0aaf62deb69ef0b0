//! Which fault of which service hurts users, and what a change of the settings makes of that.
//!
//! ```text
//! files ─> proposal ─> edits ─┐
//!                             ├─> grid of cases ─> judgement, or risks ─> result ─> report
//! model ──────────────────────┘
//! ```
//!
//! An *edit* is one changed value. The edits of one service and topic form a *group*, which users
//! see as one change. A *side* is a version of the model. A *site* of the grid is one kind of fault
//! at one service, and becomes a [`Cell`] of the result.
//!
//! **Contract.** The result depends on the model, its seed and the files, and not on threads. No
//! file is written.
//!
//! Runs last four minutes where a changed probe, autoscaler or release needs the time. Large models
//! are screened with fewer requests, and their findings come from the full size.

mod blocked;
mod cluster;
mod differences;
mod doubts;
mod edits;
mod error;
mod evidence;
mod examples;
mod fix;
mod judgement;
mod proposal;
mod report;
mod result;
mod risks;
mod routes;
#[cfg(test)]
mod tests;
mod unlisted;
mod unseen_load;
mod upgrade;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hms_inputs::Inputs;
use hms_inputs::shell::quoted;
pub use hms_interop::source::Place;
use hms_machine::format::counted;
use hms_machine::sorted::SortedSet;
use hms_study::cache::Cache;
use hms_study::outcomes::{Examination, Grid, Reach, Size, Table, Touch, note_on_missing_episodes};
pub use hms_study::outcomes::{Fault, Figure};
use hms_study::remedies::{advice_on_probes, note_on_placement};
use hms_study::trials::Step;

pub use self::error::Error;
pub use self::fix::{Fix, fix};
use self::judgement::{Judgement, Subject};
use self::proposal::{Group, Proposal};
pub use self::result::{Cell, Change, Example, Finding, Kind, Remark, Review, Verdict};
use self::risks::Map;
use crate::import::lock::Lock;
use crate::{Stop, cost};

/// What is reviewed.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The model's scenario, as the user has named it.
    pub scenario: PathBuf,
    /// The stack that the user has named. Like `overrides`, it is only for commands that replay.
    pub stack: Option<PathBuf>,
    /// The values that the user has set.
    pub overrides: Vec<(String, String)>,
    /// Files and folders with all settings of the system. Without any, today's risks are mapped.
    pub with: Vec<PathBuf>,
    /// The ids of changes that count as a part of the baseline.
    pub accept: Vec<String>,
    /// Parallel trials; 0: one per core.
    pub jobs: usize,
}

impl Options {
    /// The command that runs the model with the files.
    fn run_command(&self) -> String {
        let mut words = vec![format!("hms run {}", quoted(&self.scenario))];
        words.extend(self.stack.iter().map(|stack| format!("--stack {}", quoted(stack))));
        words.extend(
            self.overrides
                .iter()
                .map(|(path, value)| format!("--set {}", quoted(format!("{path}={value}")))),
        );
        words.extend(self.with.iter().map(|path| format!("--with {}", quoted(path))));
        words.join(" ")
    }
}

/// The progress of a review.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The trials begin.
    Planned {
        /// About how many there are, if few suspicions need a test.
        trials: usize,
        /// About how long they take, unless that is only seconds.
        time: Option<Duration>,
    },
    /// A trial has ended.
    TrialEnded,
}

impl Event {
    fn planned(grid: &Grid<'_>, runs: BTreeMap<Size, usize>) -> Event {
        Event::Planned { trials: runs.values().sum(), time: grid.time_of(&runs) }
    }
}

/// The model in the file `scenario`, with the settings in some files.
pub fn with_files(
    model: Inputs,
    scenario: &Path,
    files: &[PathBuf],
    stop: Stop<'_>,
) -> Result<Inputs, Error> {
    if files.is_empty() {
        return Ok(model);
    }
    let proposal = Proposal::read(&model, scenario, files, stop)?;
    Ok(edits::apply(&model, proposal.groups.iter().flat_map(|group| &group.edits))?)
}

/// Reviews a model. `progress` is called from any thread.
///
/// # Errors
/// [`Error`]. Harm is no error: see [`Review::verdict`].
pub fn review(
    model: &Inputs,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Review, Error> {
    if model.scenario().loads.is_empty() {
        return Err(Error::NoLoad);
    }
    let proposal = match options.with.as_slice() {
        [] => None,
        files => Some(Proposal::read(model, &options.scenario, files, stop)?),
    };
    review_proposal(model, proposal, options, progress, stop)
}

/// Judges a proposal, or without one maps today's risks.
fn review_proposal(
    model: &Inputs,
    proposal: Option<Proposal>,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Review, Error> {
    let is_map = proposal.is_none();
    let Proposal { mut groups, not_modelled: mut not_judged, mut notes } =
        proposal.unwrap_or_default();
    for group in &mut groups {
        group.change.is_accepted = options.accept.contains(&group.change.id);
    }
    let changed = edits::apply(model, groups.iter().flat_map(|group| &group.edits))?;
    cost::check([model, &changed], usize::MAX, options.jobs)?;
    let advice = advice_on_probes(&changed);
    if is_map || advice != advice_on_probes(model) {
        notes.extend(advice.map(|text| Remark { text, place: None }));
    }
    let watch = |step: Step| {
        if let Step::Ended = step {
            progress(Event::TrialEnded);
        }
        !stop()
    };
    let cache = Cache::new();
    let table = &Table::new(&cache, options.jobs, &watch)?;
    let run = &options.run_command();
    let open = &reached_groups(model, &groups, &mut not_judged);
    let mut trials = 0;
    let (cells, findings) = if is_map {
        let grid = &mut Grid::new(table, model, Reach::whole(model))?;
        let mut map =
            Map { today: grid.side(model)?, grid, watch: &watch, file: &options.scenario, run };
        notes.extend(map.use_cones().map(|text| Remark { text: text.to_owned(), place: None }));
        progress(Event::planned(map.grid, map.expected_runs()));
        let lock = Lock::find(&options.scenario, model)?;
        notes.extend(note_on_placement(model).map(|text| Remark { text, place: None }));
        notes.extend(blocked::today(model));
        notes.extend(lock.iter().flat_map(evidence::notes_on));
        notes.extend(lock.iter().flat_map(upgrade::warnings));
        let found = map.make(&lock.unwrap_or_default())?;
        trials = grid.trials;
        found
    } else if open.is_empty() {
        Default::default()
    } else {
        let subject = Subject { table, watch: &watch, model, groups: &groups, open, run };
        let touches = Vec::from_iter(open.iter().flat_map(|group| groups[*group].touches()));
        let grid = &mut Grid::new(table, model, Reach::of(model, &touches))?;
        let sides = [grid.side(&subject.version(&[])?)?, grid.side(&changed)?];
        let examination = Examination::new(grid, sides, &touches);
        notes.extend(examination.note_on_sample.clone().map(|text| Remark { text, place: None }));
        progress(Event::planned(examination.grid, examination.expected_runs()));
        let found = Judgement::new(subject, examination).make(&mut not_judged)?;
        trials = grid.trials;
        found
    };
    let tried = SortedSet::from_iter(cells.iter().filter_map(|cell| cell.service.as_ref()));
    let is_partial = !is_map && !cells.is_empty();
    let services_left_out =
        if is_partial { model.scenario().services.len() - tried.len() } else { 0 };
    let mut blocked = blocked::by_change(model, &changed, &groups, &mut not_judged);
    let waits_for_ever = !blocked.is_empty();
    blocked.extend(unseen_load::by_change(model, &changed, &groups, &mut not_judged));
    let has_harm = findings.iter().any(|finding| finding.kind == Kind::New);
    let verdict = if is_map {
        Verdict::Risks
    } else if has_harm || !blocked.is_empty() {
        Verdict::Harm
    } else if !not_judged.is_empty() {
        Verdict::NotJudged
    } else if cells.is_empty() {
        Verdict::Unchanged
    } else {
        Verdict::NoHarmFound
    };
    Ok(Review {
        scenario: model.scenario().name.clone(),
        verdict,
        headline: if blocked.is_empty() {
            headline(verdict, &findings, &cells)
        } else if waits_for_ever {
            "The change does harm: Kubernetes can wait for ever.".to_owned()
        } else {
            "The change does harm: it leaves no room for the traced streams.".to_owned()
        },
        findings,
        blocked,
        changes: groups.into_iter().map(|group| group.change).collect(),
        not_judged,
        notes,
        cells,
        services_left_out,
        missing_episodes: note_on_missing_episodes(model.stated_scenario()),
        trials,
    })
}

/// The positions of the groups to judge: those that are not accepted, and that some request
/// reaches or that can restart a replica. Any other group gets a remark in `not_judged`.
fn reached_groups(model: &Inputs, groups: &[Group], not_judged: &mut Vec<Remark>) -> Vec<usize> {
    let mut open = Vec::new();
    for (position, group) in
        groups.iter().enumerate().filter(|(_, group)| !group.change.is_accepted)
    {
        let touches: Vec<_> = group.touches().collect();
        let has_users = Reach::of(model, &touches).has_users(model.scenario());
        if has_users || touches.iter().any(Touch::can_restart) {
            open.push(position);
        } else {
            let text = format!(
                "{}. No request of the model reaches it, so nothing tests it.",
                group.change.text
            );
            not_judged.push(Remark { text, place: group.change.place.clone() });
        }
    }
    open
}

fn headline(verdict: Verdict, findings: &[Finding], cells: &[Cell]) -> String {
    let cases = counted(cells.iter().map(|cell| cell.cases).sum(), "case");
    let first = findings
        .first()
        .map(|finding| finding.sentence[..1].to_lowercase() + &finding.sentence[1..]);
    match (verdict, first) {
        (Verdict::Risks, Some(first)) => format!("The greatest risk: {first}"),
        (Verdict::Risks, None) => format!("No fault hurt users much in {cases}."),
        (Verdict::Harm, first) => format!("The change does harm: {}", first.unwrap_or_default()),
        (Verdict::Unchanged, _) => "The files have no new change.".to_owned(),
        (Verdict::NotJudged, _) if cells.is_empty() => {
            "Not judged: the files change nothing that the model can test.".to_owned()
        }
        (Verdict::NotJudged, _) => format!(
            "Not fully judged: {cases} show no significant harm, but part of the change could not be judged."
        ),
        (Verdict::NoHarmFound, Some(first)) => format!("No harm found in {cases}, and {first}"),
        (Verdict::NoHarmFound, None) => format!("No harm found in {cases}."),
    }
}
