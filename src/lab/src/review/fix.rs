//! Confirms the remedies of some risks together, on cases that have not served to choose them: each
//! risk has to shrink significantly, and a review of all changes must find no harm.

use hms_inputs::Inputs;
use hms_machine::format::counted;
use hms_search::{Recommendation, Verdict as SearchVerdict};
use hms_study::cache::Cache;
use hms_study::outcomes::difference::{LEVEL, p_above};
use hms_study::outcomes::{Grid, Reach, Table};

use super::proposal::{Group, Proposal};
use super::result::{Change, Finding, Review, Verdict, listed};
use super::{Error, Event, Options, edits, examples, review_proposal};
use crate::Stop;

/// The fresh cases of each risk. The test needs six that differ, so a remedy that acts in every third
/// case usually passes.
const CASES: usize = 24;

/// What some remedies do together.
#[derive(Clone, Debug)]
pub struct Fix {
    /// The conclusion in a sentence or two.
    pub headline: String,
    /// For each risk, its figure without and with all remedies, in a sentence.
    pub gains: Vec<String>,
    /// The review of the changes.
    pub review: Review,
    /// The changes for an export, if they are confirmed.
    pub recommendation: Option<Recommendation>,
}

/// Judges the remedies of the findings at some positions of a model's `risks`.
///
/// # Errors
/// [`Error`]. Remedies that fail are no error: they get no [`Fix::recommendation`].
pub fn fix(
    model: &Inputs,
    risks: &Review,
    chosen: &[usize],
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Fix, Error> {
    let model = &model.with_seed(model.seed().derive("remedies", 0));
    let findings =
        Vec::from_iter(chosen.iter().filter_map(|position| risks.findings.get(*position)));
    let groups = groups_of(model, &findings);
    let all_edits = || groups.iter().flat_map(|group| &group.edits);
    let changes = Vec::from_iter(all_edits().filter_map(edits::Edit::as_override));
    let changed = edits::apply(model, all_edits())?;
    let proposal = Proposal { groups, ..Proposal::default() };
    let review = review_proposal(model, Some(proposal), &Options::default(), progress, stop)?;
    let (gains, unproven) = measure_gains([model, &changed], risks, &findings, stop)?;

    let is_confirmed = review.verdict == Verdict::NoHarmFound && unproven == 0;
    let headline = if is_confirmed {
        let cases = counted(review.cells.iter().map(|cell| cell.cases).sum(), "case");
        format!("Confirmed on fresh cases: each chosen risk is smaller, and {cases} show no harm.")
    } else if review.verdict == Verdict::NoHarmFound {
        format!(
            "Not confirmed: fresh cases show no significant gain for {}.",
            counted(unproven, "risk")
        )
    } else {
        format!("Not confirmed. {}", review.headline)
    };
    let verdict = SearchVerdict {
        finding: hms_search::Finding::Confirmed,
        warnings: Vec::new(),
        headlines: gains.clone(),
        conclusion: headline.clone(),
    };
    let recommendation =
        is_confirmed.then(|| Recommendation::of_review(model.clone(), changes, verdict));
    Ok(Fix { headline, gains, review, recommendation })
}

/// Each remedy once, although several risks may have it.
fn groups_of(model: &Inputs, findings: &[&Finding]) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    for finding in findings {
        let Some(remedy) = &finding.remedy else { continue };
        let edits = edits::of_remedy(model, remedy);
        let Some(service) = edits.first().and_then(edits::Edit::service) else { continue };
        let text = format!("{service}: {}", listed(edits.iter().map(edits::Edit::text)));
        if groups.iter().all(|group| group.change.text != text) {
            let change = Change {
                id: String::new(),
                text,
                place: finding.place.clone(),
                is_accepted: false,
            };
            groups.push(Group { change, edits });
        }
    }
    groups
}

/// A sentence for each finding, and how many of them have no significant gain.
fn measure_gains(
    [model, changed]: [&Inputs; 2],
    risks: &Review,
    findings: &[&Finding],
    stop: Stop<'_>,
) -> Result<(Vec<String>, usize), Error> {
    let cache = Cache::new();
    let watch = |_| !stop();
    let table = Table::new(&cache, 0, &watch)?;
    let mut grid = Grid::new(&table, model, Reach::whole(model))?;
    let sides @ [today, remedied] = [grid.side(model)?, grid.side(changed)?];
    let mut sentences = Vec::new();
    let mut unproven = 0;
    for finding in findings {
        let cell = &risks.cells[finding.cell];
        let Some(site) = grid.position(cell.fault, cell.service.as_deref()) else {
            unproven += 1;
            continue;
        };
        grid.use_full_size(site);
        grid.run(&sides, [(site, CASES)])?;
        let name = finding.entry.as_deref();
        let entry = grid.entries().iter().position(|entry| Some(*entry) == name).unwrap_or(0);
        let figure = finding.harm;
        let [before, after] =
            sides.map(|side| figure.text(figure.mean(&grid.impacts(side, site), entry)));
        let is_significant =
            p_above(&grid.paired([remedied, today], site).rises(figure, entry)) <= LEVEL / 2.0;
        unproven += usize::from(!is_significant);
        sentences.push(format!(
            "{} {}: {before} → {after} over {CASES} fresh cases{}.",
            examples::label(figure, name),
            grid.sites[site].condition(),
            if is_significant { "" } else { ", which is no significant gain" }
        ));
    }
    Ok((sentences, unproven))
}
