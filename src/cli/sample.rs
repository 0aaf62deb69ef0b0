//! Text output for a sampled sweep: its invalid points, and which settings matter.

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_study::campaign::{Campaign, Design, Summary};
use hms_study::objectives::label_of;
use hms_study::sensitivity::{BLOCKS_MIN, Share};

use crate::output;
use crate::summary::with_unit;

/// The invalid points whose reasons are shown.
const REASONS_SHOWN: usize = 3;
/// A weaker rank correlation is no direction.
const DIRECTION_MIN: f64 = 0.15;

/// Says so if points of a sample are invalid or excluded.
pub(crate) fn invalid_points(campaign: &Campaign) -> Option<String> {
    let (all, left_out) = campaign.design()?.counts();
    let reasons = std::collections::BTreeSet::from_iter(&campaign.invalid);
    let reasons = reasons.into_iter().take(REASONS_SHOWN).map(|reason| format!("\n  {reason}"));
    (left_out > 0).then(|| {
        format!(
            "{left_out} of {all} points are invalid or excluded, and are left out. The effects hold \
             for the rest, in which the settings are no longer independent.{}",
            String::from_iter(reasons)
        )
    })
}

/// For each objective, the settings with their effects.
pub(crate) fn importance(campaign: &Campaign, design: &Design, summary: &Summary) -> String {
    let share = |share: Share| {
        let [estimate, low, high] = [share.estimate, share.low, share.high].map(|end| 100.0 * end);
        format!("{estimate:.0} [{low:.0}, {high:.0}] %")
    };
    let mut text = String::new();
    for figure in &campaign.objectives {
        let name = label_of(&figure.name);
        let found = design.importance(|at| summary.mean(at, &figure.name));
        let missing = design.missing(|at| summary.mean(at, &figure.name));
        if missing > 0 {
            let note = format!(
                "{missing} of {} points have no value of {name}, and their blocks are left out. In the \
                 rest, the settings are no longer independent.",
                design.counts().0
            );
            text += &format!("{}\n", output::wrapped("", &note).trim_end());
        }
        if found.is_empty() {
            let note = format!(
                "{name}: the effects of {} cannot be measured, since it does not vary or fewer than \
                 {BLOCKS_MIN} blocks have it at all their points.",
                design.paths.join(", ")
            );
            text += &format!("{}\n\n", output::wrapped("", &note).trim_end());
            continue;
        }

        let mut table = Table::new();
        let head = format!("effect on {name}");
        table.load_style(NOTHING).set_header([&head, "first-order", "total", "a higher value"]);
        for (path, found) in found {
            let way = match found.direction {
                Some(DIRECTION_MIN..) => "raises it",
                Some(direction) if direction <= -DIRECTION_MIN => "lowers it",
                _ => "",
            };
            table.add_row([
                path.to_owned(),
                share(found.first_order),
                share(found.total),
                way.to_owned(),
            ]);
        }
        table
            .column_iter_mut()
            .skip(1)
            .take(2)
            .for_each(|column| column.set_cell_alignment(CellAlignment::Right));

        // Shares alone look the same if the figure hardly varies.
        let means =
            || (0..summary.configurations.len()).filter_map(|at| summary.mean(at, &figure.name));
        let [least, most] = [f64::min, f64::max]
            .map(|end| with_unit(means().reduce(end).expect("it has effects"), figure.unit));
        text += &format!(
            "{}\nOver the points, it lies between {least} and {most}.\n\n",
            table.trim_fmt()
        );
    }
    text + &output::wrapped(
        "",
        "Shares of the variance over the ranges, with 95 % intervals. First-order: what a setting \
         explains alone. Total: with all its interactions.",
    )
}
