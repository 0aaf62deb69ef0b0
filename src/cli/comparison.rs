//! Text output for a campaign: the planned runs, and afterwards the comparison of configurations.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::proof::{Estimate, Pooling};
use hms_machine::format::{counted, decimals_for, four_digits, trim_zeros};
use hms_study::campaign::{Campaign, Configuration, ConfigurationSummary, End, Overview, Summary};
use hms_study::objectives::label_of;
use hms_study::pooling::EPISODES_MIN;
use hms_study::presets::objective;
use hms_study::slos;
use hms_study::verdict::TargetStatus;
use hms_trial::{DEFINITIONS, Definition, Figure, ObjectiveKind, Unit};

use crate::style::{Style, paint};
use crate::summary::with_unit;

/// Digits of an id that are shown; enough to identify a run.
const ID_SHOWN: usize = 12;
/// The points of a sample that are shown.
const BEST_POINTS: usize = 3;
/// Failed runs that are listed; the others are only counted.
pub(crate) const FAILURES_SHOWN: usize = 12;

/// The planned runs.
pub(crate) fn plan(campaign: &Campaign, places: &[usize]) -> String {
    let mut text = String::new();
    let columns = Columns::new(campaign);
    let mut table = Table::new();
    let head = ["run", "#"]
        .map(str::to_owned)
        .into_iter()
        .chain(columns.heads())
        .chain(["replicate", "seed"].map(str::to_owned));
    table.load_style(NOTHING).set_header(head);
    for place in places {
        let run = campaign.run(*place);
        let fields = [run.id()[..ID_SHOWN].to_owned(), run.configuration.to_string()];
        let settings = columns.fields(&campaign.configurations[run.configuration]);
        table.add_row(
            fields
                .into_iter()
                .chain(settings)
                .chain([run.replicate.to_string(), run.inputs.seed().0.to_string()]),
        );
    }
    let _ = writeln!(text, "{}", table.trim_fmt());
    let _ = writeln!(text, "\n{}", size(campaign));
    if places.len() < campaign.run_count() {
        let _ = writeln!(text, "{} of them are shown.", places.len());
    }
    text
}

/// The comparison of configurations, best first.
pub(crate) fn table(campaign: &Campaign, overview: &Overview, wall: std::time::Duration) -> String {
    let mut text = String::new();
    let summary = &overview.summary;
    let hash = overview
        .results_hash
        .as_ref()
        .map_or_else(String::new, |hash| format!("  results {}", &hash[..16]));
    let title = paint(Style::Strong, &campaign.name);
    let _ = writeln!(text, "{title}  {}  {:.1} s{hash}", size(campaign), wall.as_secs_f64());
    if !campaign.description.is_empty() {
        let _ = writeln!(text, "{}", paint(Style::Dim, &campaign.description));
    }
    if let Some(design) = campaign.design() {
        // Points may be equal, since their values are rounded.
        let mut ranking = Vec::new();
        for &place in &summary.ranking {
            let settings = |at: usize| &campaign.configurations[at].settings;
            if ranking.len() < BEST_POINTS
                && ranking.iter().all(|at| settings(*at) != settings(place))
            {
                ranking.push(place);
            }
        }
        let best = Summary { ranking, ..summary.clone() };
        let _ = writeln!(text, "\n{}", crate::sample::importance(campaign, &design, summary));
        let _ = writeln!(text, "The best points:\n{}", side_by_side(campaign, &best));
        failed(&mut text, campaign, overview);
        return text;
    }
    let _ = writeln!(text, "\n{}\n", side_by_side(campaign, summary));
    let _ = writeln!(text, "{}", paint(Style::Dim, &legend(campaign, summary)));
    note_uncalled(&mut text, summary);
    note_stopped_pushes(&mut text, summary);
    note_identical(&mut text, campaign, &overview.identical);
    failed(&mut text, campaign, overview);
    text
}

/// The functions of scripts that some configurations have never asked.
fn note_uncalled(text: &mut String, summary: &Summary) {
    for (position, figure) in summary.figures.iter().enumerate() {
        let Some(function) = figure.counted_function() else { continue };
        let is_idle = |place: &usize| {
            summary.configurations[*place].means[position].is_some_and(|calls| calls.mean == 0.0)
        };
        let idle = Vec::from_iter(
            (0..summary.configurations.len()).filter(is_idle).map(|place| place.to_string()),
        );
        if !idle.is_empty() {
            let note = paint(Style::Bad, "note:");
            let _ = writeln!(
                text,
                "{note} `{function}` was never called in configuration {}",
                idle.join(", ")
            );
        }
    }
}

/// The pushes that did not stay. A configuration with such a push is not what its name says.
fn note_stopped_pushes(text: &mut String, summary: &Summary) {
    let fates = [
        (ObjectiveKind::PushesRefused, "refused"),
        (ObjectiveKind::PushesRolledBack, "rolled back"),
    ];
    for (kind, fate) in fates {
        let stopped = |(place, found): (usize, &ConfigurationSummary)| {
            let Estimate { mean, count, .. } = found.means[kind.index()]?;
            let pushes = (mean * count as f64).round();
            let runs = counted(count, "run");
            (pushes > 0.0).then(|| format!("{pushes} in {runs} of configuration {place}"))
        };
        let mut all: Vec<String> =
            summary.configurations.iter().enumerate().filter_map(stopped).collect();
        if all.len() > FAILURES_SHOWN {
            all.truncate(FAILURES_SHOWN);
            all.push(format!("and more (column `{}`)", kind.name()));
        }
        if !all.is_empty() {
            let note = paint(Style::Bad, "note:");
            let _ = writeln!(text, "{note} pushes were {fate}: {}", all.join(", "));
        }
    }
}

/// Configurations whose runs did not differ in a single event, and the settings that had no effect
/// on them.
fn note_identical(text: &mut String, campaign: &Campaign, groups: &[Vec<usize>]) {
    for group in groups {
        let first = &campaign.configurations[group[0]];
        let differs = |path: &&str| {
            group
                .iter()
                .any(|place| campaign.configurations[*place].setting(path) != first.setting(path))
        };
        let paths: Vec<&str> = campaign.varying_paths().into_iter().filter(differs).collect();
        let places: Vec<String> = group.iter().map(usize::to_string).collect();
        let places = places.join(", ");
        let _ = writeln!(
            text,
            "{} configurations {places} gave identical runs on every seed: {} had no effect on \
             them",
            paint(Style::Bad, "note:"),
            if paths.is_empty() { "the case".to_owned() } else { paths.join(", ") }
        );
    }
}

/// The objectives of one run.
pub(crate) fn one_run(campaign: &Campaign, place: usize, end: Option<&End>) -> String {
    let mut text = String::new();
    let run = campaign.run(place);
    let name = campaign.configurations[run.configuration].name();
    let title = paint(Style::Strong, run.id());
    let _ = writeln!(
        text,
        "{title}  configuration {}, replicate {}, seed {}\n{name}\n",
        run.configuration,
        run.replicate,
        run.inputs.seed().0
    );
    match end {
        None => text.push_str("It has not been run.\n"),
        Some(End::Failed(reason)) => {
            let _ = writeln!(text, "{} {reason}", paint(Style::Bad, "failed:"));
        }
        Some(End::Measured { trace_hash, events, objectives, further }) => {
            let _ = writeln!(text, "trace {trace_hash}, {events} events\n");
            for (definition, value) in DEFINITIONS.iter().zip(objectives) {
                let value =
                    value.map_or_else(|| "–".to_owned(), |value| with_unit(value, definition.unit));
                let _ = writeln!(text, "{:>22}  {value}", label_of(definition.name));
            }
            for (name, value) in further {
                let _ = writeln!(text, "{name:>22}  {}", plain(*value));
            }
        }
    }
    text
}

fn size(campaign: &Campaign) -> String {
    let configurations = campaign.configurations.len();
    let replicates = campaign.replicates;
    format!(
        "{} × {} = {}",
        counted(configurations, "configuration"),
        counted(replicates as usize, "replicate"),
        counted(campaign.run_count(), "run")
    )
}

fn side_by_side(campaign: &Campaign, summary: &Summary) -> String {
    let columns = Columns::new(campaign);
    let first = &campaign.objectives[0];
    let partial = summary.configurations.iter().any(|found| found.failed + found.missing > 0);
    let compares = campaign.design().is_none()
        && summary.configurations.iter().any(|found| found.baseline.is_some());
    let mut table = Table::new();
    let mut head = vec![String::new(), "#".to_owned()];
    head.extend(columns.heads());
    let texts = head.len();
    head.extend(partial.then(|| "runs".to_owned()));
    head.extend(campaign.objectives.iter().map(heading));
    head.extend(compares.then(|| format!("Δ {}", label_of(&first.name))));
    // The scenario's SLOs are judged even if the campaign does not name them.
    let share_met = objective(slos::SHARE_MET).filter(|share_met| {
        summary.configurations.iter().any(|found| found.means[position(share_met)].is_some())
    });
    head.extend(share_met.map(|_| "SLOs".to_owned()));
    let width = head.len();
    table.load_style(NOTHING).set_header(head);
    for (rank, place) in summary.ranking.iter().enumerate() {
        let configuration = &campaign.configurations[*place];
        let found = &summary.configurations[*place];
        let of = |figure: &Figure| found.means[summary.position(&figure.name)];
        let best = rank == 0 && of(first).is_some_and(|estimate| estimate.failed == 0);
        let mut row = vec![if best { "*" } else { "" }.to_owned(), place.to_string()];
        row.extend(columns.fields(configuration));
        row.extend(partial.then(|| format!("{}/{}", found.measured, campaign.replicates)));
        row.extend(campaign.objectives.iter().map(|figure| mean_in(of(figure), figure.unit)));
        let apart = found.differences[summary.position(&first.name)];
        row.extend(compares.then(|| difference_in(apart, first.unit)));
        row.extend(share_met.map(|share_met| {
            found.means[position(share_met)].map_or_else(String::new, slo_verdict)
        }));
        table.add_row(row);
    }
    for column in texts..width {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table.trim_fmt()
}

/// Whether the scenario's SLOs are met, and otherwise what share of them is.
pub(crate) fn slo_verdict(share: Estimate) -> String {
    let shown = measured(share, Unit::Ratio, "");
    match slos::judged(share).verdict {
        TargetStatus::Met => paint(Style::Good, "met"),
        TargetStatus::Missed => paint(Style::Bad, &format!("MISSED ({shown} met)")),
        TargetStatus::Inconclusive => format!("inconclusive ({shown} met)"),
    }
}

fn legend(campaign: &Campaign, summary: &Summary) -> String {
    let first = &campaign.objectives[0];
    let better = if first.maximise { "higher" } else { "lower" };
    let mut text = format!("* best by {} ({better} is better)", label_of(&first.name));
    if (campaign.replicates as usize) < EPISODES_MIN && campaign.has_episodes() {
        let _ =
            write!(text, "; with episodes, an interval (±, 95 %) takes {EPISODES_MIN} replicates");
    } else if campaign.replicates > 1 {
        text.push_str("; ±: 95 % interval of the mean over replicates");
    }
    if summary.configurations.iter().any(|found| found.missing > 0) {
        match summary.shared {
            0 => text.push_str("; no replicate has been run with every configuration yet"),
            shared => {
                let all = campaign.replicates;
                let _ = write!(
                    text,
                    "; compared on {shared} of {all} replicates, which every configuration has run"
                );
            }
        }
    }
    if summary.failed() > 0 {
        text.push_str("; a configuration with failed runs ranks after those without");
    }
    let shown =
        |found: &ConfigurationSummary, figure: &Figure| found.means[summary.position(&figure.name)];
    let mut shown = summary.configurations.iter().flat_map(|found| {
        campaign.objectives.iter().filter_map(move |figure| shown(found, figure))
    });
    if shown.any(|estimate| estimate.censored > 0) {
        text.push_str("; ≥: runs ended before what they were to time; ~: so did one side");
    }

    let baselines =
        BTreeSet::from_iter(summary.configurations.iter().filter_map(|found| found.baseline));
    if !baselines.is_empty() {
        let to = match baselines.first() {
            Some(only) if baselines.len() == 1 => format!("configuration {only}"),
            _ => "the first configuration under the same conditions".to_owned(),
        };
        let _ = write!(
            text,
            "; Δ: difference to {to} on the same seeds, ! where its interval excludes zero"
        );
    }
    text
}

fn failed(text: &mut String, campaign: &Campaign, overview: &Overview) {
    let count = overview.summary.failed();
    if count == 0 {
        return;
    }
    let _ = writeln!(text, "\n{}", paint(Style::Bad, &format!("{count} failed:")));
    for (place, reason) in overview.failures.iter().take(FAILURES_SHOWN) {
        let run = campaign.run(*place);
        let id = &run.id()[..ID_SHOWN];
        let _ = writeln!(
            text,
            "  {id}  configuration {}, replicate {}: {reason}",
            run.configuration, run.replicate
        );
    }
    if count > FAILURES_SHOWN {
        let _ = writeln!(
            text,
            "  … and {} more (column `reason` of runs.parquet)",
            count - FAILURES_SHOWN
        );
    }
}

/// A mean with its interval, or a dash.
pub(crate) fn mean(found: Option<Estimate>, objective: &Definition) -> String {
    mean_in(found, objective.unit)
}

/// The same in any unit.
pub(crate) fn mean_in(found: Option<Estimate>, unit: Unit) -> String {
    let Some(found) = found else { return "–".to_owned() };
    // The interval of a bound would say how well the end of the run is known.
    if found.censored > 0 {
        return measured(Estimate { half_width: None, ..found }, unit, "≥ ");
    }
    if let Some((low, high)) = found.interval().filter(|_| found.pooling == Pooling::Totals) {
        let (scale, name) = scale(unit, found.mean);
        let digits = digits(found.mean * scale, 3);
        let [mean, low, high] =
            [found.mean, low, high].map(|one| format!("{:.digits$}", one * scale));
        return format!("{mean} [{low}, {high}]{name}");
    }
    measured(found, unit, "")
}

/// A difference with its sign and its interval, marked if the interval excludes zero.
pub(crate) fn difference(found: Option<Estimate>, objective: &Definition) -> String {
    difference_in(found, objective.unit)
}

fn difference_in(found: Option<Estimate>, unit: Unit) -> String {
    let Some(found) = found else { return String::new() };
    // The seeds on which a side has failed might turn it around.
    let mark = if found.excludes_zero() && found.failed == 0 { " !" } else { "  " };
    if let Some((low, high)) = found.ends {
        return difference_of(Interval { estimate: found.mean, low, high }, unit) + mark;
    }

    let sign = if found.mean < 0.0 { "−" } else { "+" };
    let size = Estimate { mean: found.mean.abs(), ..found };
    if found.censored > 0 {
        return measured(Estimate { half_width: None, ..size }, unit, &format!("~ {sign}")) + "  ";
    }
    measured(size, unit, sign) + mark
}

/// A difference with its sign and the ends of its interval in one unit.
pub(crate) fn difference_of(found: Interval, unit: Unit) -> String {
    let values = [found.estimate, found.low, found.high];
    let finite = values.into_iter().filter(|value| value.is_finite());
    let largest = finite.map(f64::abs).fold(0.0, f64::max);
    let (scale, name) = scale(unit, largest);
    let digits = match 0.5 * (found.high - found.low) * scale {
        half if half > 0.0 && half.is_finite() => digits(half, 2),
        _ if largest == 0.0 => 0,
        half => digits(largest * scale, if half > 0.0 { 3 } else { 4 }),
    };

    let [estimate, low, high] = values.map(|value| {
        let sign = if value < 0.0 { "−" } else { "+" };
        if value.is_infinite() {
            return format!("{sign}∞");
        }
        format!("{sign}{:.digits$}", (value * scale).abs())
    });
    match (found.low.is_finite(), found.high.is_finite()) {
        (false, false) => "unknown".to_owned(),
        (true, false) if found.estimate == found.low => format!("≥ {low}{name}"),
        (false, true) if found.estimate == found.high => format!("≤ {high}{name}"),
        _ => format!("{estimate} [{low}, {high}]{name}"),
    }
}

/// Factor and name of the unit in which values up to `largest` are shown.
fn scale(unit: Unit, largest: f64) -> (f64, &'static str) {
    match unit {
        Unit::Ratio => (100.0, " %"),
        Unit::Seconds => time_scale(largest),
        Unit::Count
        | Unit::PerSecond
        | Unit::PerNodeHour
        | Unit::PerNodeSecond
        | Unit::BytesPerNodeSecond
        | Unit::PerCall
        | Unit::ReplicaSeconds => (1.0, ""),
    }
}

/// A mean with half its interval in one unit, with as many digits as the interval justifies:
/// `752.10 ± 0.87 ms`. Units other than those of time and ratio are in the column heading.
fn measured(found: Estimate, unit: Unit, sign: &str) -> String {
    let (scale, name) = scale(unit, found.mean.max(found.half_width.unwrap_or(0.0)));
    let mean = found.mean * scale;
    let half = found.half_width.map(|half| half * scale);
    match half {
        Some(half) if half > 0.0 => {
            let digits = digits(half, 2);
            format!("{sign}{mean:.digits$} ± {half:.digits$}{name}")
        }
        Some(_) => format!("{sign}{} ± 0{name}", plain(mean)),
        None => format!("{sign}{}{name}", plain(mean)),
    }
}

/// Up to four significant digits, without zeros at the end.
fn plain(value: f64) -> String {
    trim_zeros(&four_digits(value)).to_owned()
}

/// The decimals that give `value` this many significant digits; at most six.
fn digits(value: f64, significant: u8) -> usize {
    decimals_for(value, significant).min(6)
}

fn time_scale(seconds: f64) -> (f64, &'static str) {
    match seconds.abs() {
        s if s < 0.001 => (1e6, " us"),
        s if s < 1.0 => (1e3, " ms"),
        s if s < 120.0 => (1.0, " s"),
        s if s < 7_200.0 => (1.0 / 60.0, " min"),
        _ => (1.0 / 3_600.0, " h"),
    }
}

/// Name of an objective, with its unit where the values do not carry it.
pub(crate) fn headed(objective: &Definition) -> String {
    heading(&objective.into())
}

/// The same for any figure.
pub(crate) fn heading(objective: &Figure) -> String {
    match objective.unit {
        Unit::Ratio | Unit::Seconds | Unit::Count | Unit::PerCall | Unit::ReplicaSeconds => {
            label_of(&objective.name).to_owned()
        }
        unit @ (Unit::PerSecond
        | Unit::PerNodeHour
        | Unit::PerNodeSecond
        | Unit::BytesPerNodeSecond) => {
            format!("{}\n{}", objective.name, unit.symbol())
        }
    }
}

/// The place of an objective among the definitions.
pub(crate) fn position(objective: &Definition) -> usize {
    DEFINITIONS
        .iter()
        .position(|definition| definition.name == objective.name)
        .expect("objectives come from the definitions")
}

/// The settings that distinguish configurations.
struct Columns<'a> {
    scenario: bool,
    /// Whether they differ in their variant, which a campaign file calls `case`.
    variant: bool,
    paths: Vec<&'a str>,
}

impl<'a> Columns<'a> {
    fn new(campaign: &'a Campaign) -> Self {
        let first = &campaign.configurations[0];
        Columns {
            scenario: campaign.configurations.iter().any(|other| other.scenario != first.scenario),
            variant: campaign.configurations.iter().any(|other| other.case != first.case),
            // The settings of a variant are represented by its name.
            paths: campaign.axis_paths(),
        }
    }

    fn heads(&self) -> Vec<String> {
        let name = |path: &&str| path.split_once('.').map_or(*path, |(_, rest)| rest).to_owned();
        let fixed = [("scenario", self.scenario), ("case", self.variant)];
        fixed
            .into_iter()
            .filter(|(_, shown)| *shown)
            .map(|(name, _)| name.to_owned())
            .chain(self.paths.iter().map(name))
            .collect()
    }

    fn fields(&self, configuration: &Configuration) -> Vec<String> {
        let setting = |path: &&str| {
            configuration.setting(path).map_or_else(|| "·".to_owned(), |setting| setting.shown())
        };
        let mut fields = Vec::new();
        fields.extend(self.scenario.then(|| configuration.scenario.clone()));
        fields.extend(self.variant.then(|| configuration.case.clone().unwrap_or_default()));
        fields.extend(self.paths.iter().map(setting));
        fields
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_decides_how_many_digits_its_mean_is_worth() {
        let shown = |mean: f64, half_width: Option<f64>, unit| {
            measured(Estimate { mean, half_width, count: 5, ..Estimate::default() }, unit, "")
        };
        assert_eq!(shown(0.752_1, Some(0.000_87), Unit::Seconds), "752.10 ± 0.87 ms");
        assert_eq!(shown(0.999_987, Some(0.000_012), Unit::Ratio), "99.9987 ± 0.0012 %");
        assert_eq!(shown(178.3, Some(25.0), Unit::PerNodeSecond), "178 ± 25");
        assert_eq!(shown(1.0, Some(0.0), Unit::Ratio), "100 ± 0 %");
        assert_eq!(shown(4.9612, None, Unit::Seconds), "4.961 s");
        assert_eq!(shown(0.0, None, Unit::Count), "0");
        assert_eq!(shown(5_400.0, Some(600.0), Unit::Seconds), "90 ± 10 min");
    }

    #[test]
    fn a_difference_shows_the_ends_of_its_interval_in_one_unit() {
        let shown =
            |estimate, low, high, unit| difference_of(Interval { estimate, low, high }, unit);
        assert_eq!(shown(-0.012, -0.02, 0.001, Unit::Ratio), "−1.2 [−2.0, +0.1] %");
        assert_eq!(shown(0.25, 0.2, 0.31, Unit::Seconds), "+250 [+200, +310] ms");
        assert_eq!(shown(0.0, 0.0, 0.0, Unit::Seconds), "+0 [+0, +0] us");
    }

    #[test]
    fn a_difference_shows_its_sign_and_whether_it_is_one() {
        let objective = &DEFINITIONS[0];
        let shown = |mean| {
            difference(
                Some(Estimate { mean, half_width: Some(0.01), count: 3, ..Estimate::default() }),
                objective,
            )
        };
        assert_eq!([shown(-0.5), shown(0.001)], ["−50.0 ± 1.0 % !", "+0.1 ± 1.0 %  "]);
    }
}
