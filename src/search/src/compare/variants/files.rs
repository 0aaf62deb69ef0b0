//! The files of a comparison of algorithms.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;

use hms_inputs::ledger::Ledger;
use hms_results::markdown::plain;
use hms_results::plots::{Format, Tone, draw_chart};

use super::{Ranking, SEARCHES, Searched, charts};
use crate::campaign::compared::slug;
use crate::storage::tables::{FOR_IOHANALYZER, Frame, LEADERS};
use crate::{EvolveError, REPORT, SearchPlan};

pub(super) fn write(
    plan: &SearchPlan,
    searches: &[Searched],
    ranking: &Ranking,
    set_aside: &dyn Fn(&Path),
) -> Result<(), EvolveError> {
    let folder = &ranking.out;
    let mut ledger = Ledger::of(folder);
    ledger
        .replace(Path::new(FOR_IOHANALYZER), for_iohanalyzer(plan, searches, ranking).as_bytes())?;
    leaders(plan, searches, ranking).write(folder, LEADERS, &[])?;

    let mut report = format!("# {}\n\n{}\n\n", plain(&plan.name()), plain(&ranking.headline()));
    for (position, row) in ranking.table().iter().enumerate() {
        let _ = writeln!(
            report,
            "| {} |",
            Vec::from_iter(row.iter().map(|field| plain(field))).join(" | ")
        );
        if position == 0 {
            let _ = writeln!(report, "{}|", "|---".repeat(row.len()));
        }
    }
    let _ = writeln!(report, "\n{}", ranking.notes().join(" "));
    let _ = writeln!(report, "\nEach search has its own folder in [{SEARCHES}]({SEARCHES}).");
    for (name, chart) in charts(folder)? {
        ledger.replace(
            Path::new(&format!("{name}.svg")),
            &draw_chart(&chart, Format::Svg, Tone::Light),
        )?;
        let _ = writeln!(report, "\n![{}]({name}.svg)", chart.title);
    }
    ledger.replace(Path::new(REPORT), report.as_bytes())?;
    Ok(ledger.finish(set_aside)?)
}

fn leaders(plan: &SearchPlan, searches: &[Searched], ranking: &Ranking) -> Frame {
    let mut rows = Vec::new();
    for search in searches {
        rows.extend(search.leaders.iter().map(|judged| (search, judged)));
    }
    let (searches, judged): (Vec<&Searched>, Vec<_>) = rows.into_iter().unzip();
    let leader = |row: usize| &judged[row].0;
    let judgement = |row: usize| judged[row].1;
    let objective = &ranking.objective;
    let mut frame = Frame::new(searches.len());
    frame.texts("algorithm", "Its algorithm.", |row| Some(searches[row].algorithm.clone()));
    frame.counts("repetition", "Its search, from 1.", |row| Some(searches[row].repetition.into()));
    frame.counts("trials", "It leads after so many trials.", |row| Some(leader(row).trials));
    frame.counts("budget", "The trials of the search.", |_| Some(ranking.trials));
    frame.switches("winner", "It still leads at the end.", |row| {
        std::ptr::eq(judged[row], searches[row].after(ranking.trials))
    });
    frame.texts("objective", "What is improved.", |_| Some(objective.clone().into()));
    frame.counts("seeds", "The fresh seeds of all rows.", |_| Some(ranking.fresh_seeds));
    frame.numbers("value", objective.symbol(), "Its objective on these.", |row| {
        Some(objective.value(judgement(row).value))
    });
    frame.switches("feasible", "It keeps the constraints there.", |row| judgement(row).feasible);
    let help = "Its loss there as a share of the baseline's; at least 1 unless it is feasible.";
    frame.numbers("loss", "", help, |row| Some(judgement(row).loss));
    let help = "The same on its search seeds, when it took the lead.";
    frame.numbers("search_loss", "", help, |row| Some(leader(row).loss));
    frame.texts("overrides", "Its changes, as a stack file has them.", |row| {
        Some(plan.space.difference(&leader(row).changes).text())
    });
    frame
}

/// The "custom CSV format" of IOHanalyzer. Its `read_pure_csv` ignores all that follows the first
/// evaluation that a run lacks, so the runs of an algorithm have rows at the same ones.
fn for_iohanalyzer(plan: &SearchPlan, searches: &[Searched], ranking: &Ranking) -> String {
    let name = plan.name().replace(|letter: char| !letter.is_alphanumeric(), "_");
    let genes = plan.genes().len();
    let mut text = "evaluations,search_loss,function,algorithm,dimension,run\n".to_owned();
    for of_algorithm in searches.chunks(ranking.repetitions as usize) {
        let all = of_algorithm.iter().flat_map(|search| &search.leaders);
        let mut steps = BTreeSet::from_iter(all.map(|(leader, _)| leader.trials.max(1)));
        steps.insert(ranking.trials);
        for search @ Searched { algorithm, repetition, .. } in of_algorithm {
            let algorithm = slug(algorithm);
            for trials in &steps {
                // It takes the least value so far, which on the fresh seeds would be a choice by them.
                let loss = search.after(*trials).0.loss;
                let _ = writeln!(text, "{trials},{loss},{name},{algorithm},{genes},{repetition}");
            }
        }
    }
    text
}
