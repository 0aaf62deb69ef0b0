//! The verdict of a search of the first release, which kept it only in the tables of `report.md`.
//!
//! Those reports no longer change. Their values have four significant digits, and their gains a
//! tenth of a percent. They recommend nothing.

use hms_study::presets::DEFAULT;

use crate::plan::change::Changed;
use crate::result::summary::{AblationRow, Gain, Measure, Rated, Summary};
use crate::stages::analysis::contenders::BASE;

/// Heading of the columns with gains, which only that release wrote.
const GAINS: &str = "knee improves it by";
/// A difference is significant up to this corrected p-value.
const SIGNIFICANCE: f64 = 0.05;

/// `None` if the text is no such report, or is damaged.
pub(super) fn parse(report: &str) -> Option<Summary> {
    const VERDICT: &str = "## Verdict on ";
    let rows = table(report, VERDICT);
    let (head, rows) = rows.split_first()?;
    // The columns are the configuration, a value and a gain for each objective, and the
    // constraints.
    let objective = |pair: &[&str]| (pair.get(1) == Some(&GAINS)).then(|| measure(pair[0]));
    let objectives: Vec<Measure> =
        head.get(1..head.len() - 1)?.chunks(2).map(objective).collect::<Option<_>>()?;
    let chosen = rows.iter().position(|row| row[0] == DEFAULT)?;
    if objectives.is_empty() || rows.iter().any(|row| row.len() != head.len()) {
        return None;
    }
    let contenders: Vec<Rated> =
        rows.iter().enumerate().map(|(place, row)| contender(row, place < chosen)).collect();
    let scenarios = rest_of_line(report, "- Scenarios: ")?.split('`').skip(1).step_by(2);
    Some(Summary {
        campaign: rest_of_line(report, "# ")?.to_owned(),
        scenarios: scenarios.map(str::to_owned).collect(),
        seeds: rest_of_line(report, VERDICT)?.split(' ').next()?.parse().ok()?,
        best_presets: (0..objectives.len())
            .map(|objective| best_preset(&contenders, chosen, objective))
            .collect(),
        changes: changes(report, objectives.len()),
        objectives,
        contenders,
        chosen,
        recommended: None,
    })
}

/// The rest of the first line that begins with `start`.
fn rest_of_line<'a>(report: &'a str, start: &str) -> Option<&'a str> {
    report.lines().find_map(|line| line.strip_prefix(start))
}

/// The fields of the table right below the line that begins with `start`, with its heading row.
fn table<'a>(report: &'a str, start: &str) -> Vec<Vec<&'a str>> {
    let below = report
        .lines()
        .skip_while(|line| !line.starts_with(start))
        .skip(1)
        .skip_while(|line| line.is_empty());
    let rows = below
        .map_while(|line| line.strip_circumfix('|', '|'))
        .filter(|row| !row.starts_with("---"));
    rows.map(|row| row.split('|').map(str::trim).collect()).collect()
}

/// Parses a heading such as `detection_p99 [s]` or `cost`.
fn measure(heading: &str) -> Measure {
    let (name, unit) = heading
        .strip_suffix(']')
        .and_then(|heading| heading.rsplit_once(" ["))
        .unwrap_or((heading, ""));
    Measure { name: name.to_owned(), unit: unit.to_owned() }
}

fn contender(row: &[&str], is_chosen: bool) -> Rated {
    let pairs = || row[1..row.len() - 1].chunks(2);
    let constraints = row[row.len() - 1];
    Rated {
        name: row[0].to_owned(),
        values: pairs().map(|pair| number(pair[0])).collect(),
        // Each miss begins with its constraint as code, and has a comma in its interval.
        missed: match constraints {
            "kept" => Vec::new(),
            missed => missed.replace(", `", "\n`").lines().map(str::to_owned).collect(),
        },
        winner_gains: if is_chosen {
            Vec::new()
        } else {
            pairs().map(|pair| gain(pair[1])).collect()
        },
    }
}

fn number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

/// Parses a field such as `+65.1 % [+57.8, +71.1]`, which for a contender is followed by
/// `, p = 0.003 (better)` or `(not shown)`.
fn gain(field: &str) -> Option<Gain> {
    let (share, rest) = field.split_once(" % [")?;
    let (interval, test) = rest.split_once(']')?;
    let (low, high) = interval.split_once(", ")?;
    let share = number(share)? / 100.0;
    let low = number(low)? / 100.0;
    let high = number(high)? / 100.0;
    let shown = match test.strip_prefix(", p = ") {
        // That release also wrote `not shown` where the winner was significantly worse.
        Some(test) => {
            let p = number(test.trim_start_matches('<').split(' ').next()?)?;
            test.ends_with("(better)") || (high < 0.0 && p <= SIGNIFICANCE)
        }
        None => low > 0.0 || high < 0.0,
    };
    Some(Gain { share, low, high, shown })
}

/// The preset that meets every constraint and that the winner gains least against, which is the one
/// with the least loss.
fn best_preset(contenders: &[Rated], chosen: usize, objective: usize) -> Option<usize> {
    let presets = contenders
        .iter()
        .enumerate()
        .skip(chosen)
        .filter(|(_, contender)| ![DEFAULT, BASE].contains(&contender.name.as_str()));
    let gains =
        presets.filter(|(_, preset)| preset.missed.is_empty()).filter_map(|(place, preset)| {
            // A preset without any loss has a value, and no gain can be a share of that.
            let share = preset.winner_gains[objective].map_or(f64::NEG_INFINITY, |gain| gain.share);
            preset.values[objective].map(|_| (place, share))
        });
    gains
        .min_by(|(_, first), (_, second)| first.total_cmp(second))
        .map(|(place, _)| place)
        .filter(|_| chosen > 0)
}

/// The steps from the baseline to the winner. The last may stand for all remaining parameters,
/// which a second table lists.
fn changes(report: &str, objectives: usize) -> Vec<AblationRow> {
    let changed = |row: &[&str]| match row {
        [name, from, to, ..] => Some(Changed {
            name: name.trim_matches('`').to_owned(),
            from: (*from).to_owned(),
            to: (*to).to_owned(),
        }),
        _ => None,
    };
    let others = table(report, "<details><summary>The others");
    let step = |row: &Vec<&str>| AblationRow {
        parameters: if row[0].starts_with('`') {
            changed(row).into_iter().collect()
        } else {
            others.iter().skip(1).filter_map(|row| changed(row)).collect()
        },
        gains: (0..objectives).map(|objective| gain(row.get(3 + objective)?)).collect(),
    };
    table(report, "## What moved").iter().skip(1).map(step).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORT: &str = "\
# two

## Verdict on 12 held-out seeds

| configuration | availability [ratio] | knee improves it by | detection_p99 [s] | knee improves it by | constraints |
|---|---|---|---|---|---|
| knee | 0.9900 |  | 2.000 |  | kept |
| best-detection_p99 | 0.9000 |  | 5.000e-4 |  | kept |
| default | 0.9800 | +50.0 % [+40.0, +60.0], p = <0.001 (better) | 1.000 | -100.0 % [-120.0, -80.0], p = 0.010 (not shown) | kept |
| base | 0.9900 | +0.0 % [-5.0, +5.0], p = 1.000 (not shown) | 1.000 | -100.0 % [-120.0, -80.0], p = 0.200 (not shown) | kept |
| broken | failed | cannot be said: one of the two failed | failed | cannot be said: one of the two failed | kept |
| eager | 0.9950 | -100.0 % [-150.0, -50.0], p = 0.300 (not shown) | 9.000 | +77.8 % [+70.0, +80.0], p = 0.001 (better) | `a <= 1` missed by 1 [0, 2] %, `b <= 1` missed by 2 % |
| slow | 0.9000 | +90.0 % [+80.0, +95.0], p = 0.001 (better) | 4.000 | +50.0 % [+40.0, +60.0], p = 0.001 (better) | kept |

## What was searched

- Scenarios: `one`, `other` (Mean over scenarios).
";

    #[test]
    fn several_objectives_a_baseline_and_failures_are_read() {
        let found = parse(REPORT).unwrap();
        assert_eq!((found.seeds, found.chosen, found.baseline_place()), (12, 2, Some(3)));
        assert_eq!(found.scenarios, ["one", "other"]);
        assert_eq!(
            found.objectives[1],
            Measure { name: "detection_p99".to_owned(), unit: "s".to_owned() }
        );
        assert_eq!(found.contenders[1].values, [Some(0.9), Some(0.0005)]);
        assert_eq!(
            (&found.contenders[4].values, &found.contenders[4].winner_gains),
            (&vec![None; 2], &vec![None; 2])
        );
        assert_eq!(found.contenders[5].missed.len(), 2);
        assert_eq!(found.best_presets, [Some(6), Some(6)]);
    }

    #[test]
    fn a_significant_loss_is_significant() {
        let found = parse(REPORT).unwrap();
        let shown = |place: usize| {
            found.contenders[place]
                .winner_gains
                .iter()
                .map(|gain| gain.unwrap().shown)
                .collect::<Vec<_>>()
        };
        assert_eq!((shown(2), shown(3)), (vec![true, true], vec![false, false]));
    }

    #[test]
    fn a_report_that_is_cut_off_or_of_another_format_gives_no_verdict() {
        let end = REPORT.find("- Scenarios").unwrap();
        assert!((0..end).all(|length| parse(&REPORT[..length]).is_none()));
        assert_eq!(parse(&REPORT.replace(GAINS, "gain")), None);
    }
}
