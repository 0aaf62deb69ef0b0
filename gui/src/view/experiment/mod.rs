//! An experiment: its form, its progress and its results.

mod design;
mod files;
mod rivals;
mod sample;

use std::path::PathBuf;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_lab::campaign_charts::{SweepChart, titles};
use hms_results::plots::Chart;
use hms_search::Objective;
use hms_search::charts::spread;
use hms_study::campaign::Snapshot;
use hms_trial::ObjectiveKind;

pub use self::design::{Compared, DETECTORS, Design, HASTE, Varied};
pub use self::files::CampaignFiles;
pub use self::rivals::{baseline_of, rival_of};
pub use self::sample::Sample;
use super::campaign::Outline;

/// The studies of the manual: the name of the built-in campaign, and its question.
pub const STUDIES: [(&str, &str); 6] = [
    ("admission", "Does admission control keep the goodput of an overloaded store?"),
    ("balancers", "Which load balancer has the shortest tail of latency?"),
    ("detectors", "What does each second of patience buy a failure detector?"),
    ("importance", "Which of seven settings decide how many requests fail?"),
    ("population-size", "Does a small population or a large one search better?"),
    ("crossovers", "Is it better to exchange whole genes, or to mix their values?"),
];
/// The study whose chart the manual draws with a logarithmic axis.
const LOGARITHMIC: &str = "balancers";

/// The state of the page.
#[derive(Default)]
pub struct Experiments {
    /// The form, once the page has seen the model.
    pub design: Option<Design>,
    /// Whether the form stands in place of the last result.
    pub is_editing: bool,
    /// What it can vary.
    pub choices: Vec<Varied>,
    /// The same of the scripts that it compares.
    pub script_choices: Vec<Varied>,
    /// The texts of the model that offers these.
    model: [String; 2],
    /// The campaign or folder that takes the place of the form.
    pub opened: Option<PathBuf>,
    /// What that asks for.
    pub outline: Outline,
    /// Its runs, and the seconds that they would take, once a worker has timed some.
    pub cost: Option<(usize, f64)>,
    /// The file of the campaign that was opened or started last; none after a change of form or model.
    pub campaign: Option<PathBuf>,
    /// What is plotted.
    pub measured: Vec<Objective>,
    /// The job of an experiment in progress.
    pub job: Option<u64>,
    /// Its runs so far, and in all.
    pub progress: [usize; 2],
    /// The time that the others will take, once some have ended.
    pub seconds_left: Option<f64>,
    /// What waits for the user's consent, with the seconds that it would take.
    pub waiting: Option<(Work, f64)>,
    /// The results so far.
    pub shown: Option<Arc<Snapshot>>,
    /// Their charts.
    pub charts: Vec<Plotted>,
    /// What the first of these shows.
    pub sentence: String,
}

/// What to run.
#[derive(Clone, Debug)]
pub enum Work {
    /// The campaign in this file.
    Campaign(PathBuf),
    /// What a sweep lacks.
    Rest(Arc<Snapshot>),
}

/// A chart of the results.
pub struct Plotted {
    /// The chart.
    pub chart: Chart,
    /// In a sweep, what it measures.
    pub objective: Option<Objective>,
    /// In a sweep, each point with its configuration.
    pub points: Vec<([f64; 2], usize)>,
}

impl Experiments {
    /// The shown sweep.
    pub fn sweep(&self) -> Option<&Arc<Snapshot>> {
        self.shown.as_ref()
    }

    /// Whether the page has the form, and not a result.
    pub fn shows_form(&self) -> bool {
        self.is_editing || (self.shown.is_none() && self.job.is_none())
    }

    /// Lets the form offer what a model has.
    pub fn suit(&mut self, model: &Inputs) {
        if self.model != [model.scenario_text(), model.stack_text()] {
            self.model = [model.scenario_text(), model.stack_text()].map(str::to_owned);
            if self.opened.is_none() {
                self.campaign = None;
                self.waiting = None;
            }
            self.choices = Varied::choices(model);
        }
        self.design.get_or_insert_with(|| Design::first(model, &self.choices));
        if self.measured.is_empty() {
            let others = if model.stack().health.enabled {
                [ObjectiveKind::SuspicionMean, ObjectiveKind::NeedlessRecoveries]
            } else {
                [ObjectiveKind::RestoreMean, ObjectiveKind::LatencyAllP99]
            };
            self.measured = [ObjectiveKind::ClientLoss]
                .into_iter()
                .chain(others)
                .map(Objective::from)
                .collect();
        }
    }

    /// Lets the form offer the parameters that the compared scripts have now.
    pub fn read_scripts(&mut self) {
        self.script_choices = match self.design.as_ref().map(|design| &design.compared) {
            Some(Compared::Stacks(sources)) => Varied::of_scripts(sources),
            _ => Vec::new(),
        };
    }

    /// The model is replaced. An experiment in progress goes on as one that was opened.
    pub fn forget_model(&mut self) {
        self.design = None;
        match self.job {
            Some(_) if self.opened.is_some() => {}
            Some(_) => {
                self.opened.clone_from(&self.campaign);
                self.outline = self.opened.as_deref().map(Outline::read).unwrap_or_default();
            }
            None => *self = Experiments::default(),
        }
    }

    /// Makes charts and sentence of the results.
    pub fn plot(&mut self) {
        self.charts.clear();
        let Some(sweep) = &self.shown else { return };
        let (layout, means) = (&sweep.layout, &sweep.means);

        // A failure detector is known by its mistakes against its time, and these span decades.
        if let [up, across, ..] = &self.measured[..]
            && up.is_rate()
            && layout.design.is_none()
        {
            self.charts.extend(SweepChart::against([across, up], layout, means).into_iter().map(
                |found| Plotted {
                    chart: Chart { is_logarithmic_up: true, ..found.chart },
                    objective: None,
                    points: Vec::new(),
                },
            ));
        }
        for objective in &self.measured {
            for SweepChart { mut chart, points } in SweepChart::all(objective, layout, means) {
                chart.is_logarithmic_up |=
                    sweep.campaign.name == LOGARITHMIC && chart.map.is_none();
                let objective = layout.design.is_none().then(|| objective.clone());
                self.charts.push(Plotted { chart, objective, points });
            }
            let scatters = SweepChart::scatters(objective, layout, means).into_iter();
            self.charts.extend(scatters.map(|SweepChart { chart, points }| Plotted {
                chart,
                objective: Some(objective.clone()),
                points,
            }));
        }

        let of_effects = |Plotted { chart, .. }: &Plotted| {
            let (objective, _) = chart.title.rsplit_once(": ")?;
            Some(format!("{objective}: {}", sample::sentence(chart)?))
        };
        let effects = self
            .charts
            .first()
            .filter(|first| layout.design.is_some() && first.objective.is_none());
        let found = effects.and_then(of_effects).or_else(|| {
            self.measured.iter().find_map(|objective| {
                let found =
                    fewer_mistakes(sweep, objective).or_else(|| rivals::sentence(sweep, objective));
                found.or_else(|| sentence(sweep, objective))
            })
        });
        self.sentence = found.unwrap_or_else(|| {
            "No run has measured this. Choose another figure under Measure.".to_owned()
        });
    }
}

/// By which factor a time between mistakes grows with each step along the last axis, if it always does.
fn fewer_mistakes(sweep: &Snapshot, objective: &Objective) -> Option<String> {
    let axis = sweep.layout.factors.last().filter(|_| objective.is_rate())?;
    let (numbers, _) = axis.numbers.as_ref()?;
    let mean = |place: usize| {
        let [mean, censored] = row_values(sweep, objective, place, ["mean", "censored"]);
        Some(mean).filter(|mean| mean.is_finite() && censored != 1.0)
    };

    let steps = (1..numbers.len()).filter(|place| numbers[*place] > numbers[place - 1]);
    let factors = Vec::from_iter(steps.filter_map(|place| Some(mean(place)? / mean(place - 1)?)));
    let [least, _, most] = spread(factors.into_iter()).filter(|[least, ..]| *least >= 1.5)?;
    let (title, values) =
        (titles::of_path(&axis.path), format!("{} to {}", axis.labels[0], axis.labels[1]));
    Some(format!(
        "{title}: each step, such as from {values}, gives {least:.0} to {most:.0} times fewer mistakes."
    ))
}

/// What tells a configuration from the others.
pub fn name_of(sweep: &Snapshot, configuration: usize) -> String {
    if sweep.layout.factors.is_empty() {
        return "the only configuration".to_owned();
    }
    name_by(sweep, configuration, |_| true)
}

/// The same by some factors, which are chosen by their labels in all configurations.
fn name_by(sweep: &Snapshot, configuration: usize, counts: impl Fn(&[String]) -> bool) -> String {
    let factors = sweep.layout.factors.iter().filter(|factor| counts(&factor.labels));
    let parts = factors.map(|factor| match &factor.labels[configuration] {
        label if factor.path.contains('.') => {
            format!("{} {label}", titles::of_path(&factor.path).to_lowercase())
        }
        label => label.clone(),
    });
    Vec::from_iter(parts).join(", ")
}

/// Some columns of the table of configurations, in the row of one objective and configuration.
pub fn row_values<const N: usize>(
    sweep: &Snapshot,
    objective: &Objective,
    configuration: usize,
    columns: [&str; N],
) -> [f64; N] {
    let table = &sweep.means;
    let each = table.rows / sweep.campaign.configurations.len();
    let first = table
        .text("objective")
        .and_then(|names| names[..each].iter().position(|name| name == objective.column()));
    columns.map(|column| {
        first
            .and_then(|first| table.number(column)?.get(configuration * each + first).copied())
            .unwrap_or(f64::NAN)
    })
}

/// The inputs of one run of a configuration. Equal replicates have equal seeds.
pub fn run_of(sweep: &Snapshot, configuration: usize, replicate: usize) -> Inputs {
    sweep.campaign.run(configuration * sweep.campaign.replicates as usize + replicate).inputs
}

/// The replicate of a configuration with the median value of an objective, or else its first.
pub fn median_replicate(sweep: &Snapshot, configuration: usize, objective: &Objective) -> usize {
    let count = sweep.campaign.replicates as usize;
    let first = configuration * count;
    let place = hms_study::objectives::place(objective.column());
    let mut runs = Vec::from_iter(
        (first..first + count)
            .filter_map(|run| Some((run, sweep.ends[run].as_ref()?.objectives()?[place?]?))),
    );
    runs.sort_by(|(_, first), (_, second)| first.total_cmp(second));
    runs.get(runs.len() / 2).map_or(0, |(run, _)| run - first)
}

/// The configurations with the lowest and the highest mean.
fn sentence(sweep: &Snapshot, objective: &Objective) -> Option<String> {
    let all = (0..sweep.campaign.configurations.len())
        .map(|place| (place, row_values(sweep, objective, place, ["mean", "low", "high"])));
    let mut all = Vec::from_iter(all.filter(|(_, [mean, ..])| mean.is_finite()));
    let has_some = |place: usize, column| row_values(sweep, objective, place, [column])[0] > 0.0;
    let measured = all.len();
    all.retain(|(place, _)| !has_some(*place, "failed"));
    let left_out =
        if all.len() < measured { " Configurations with failed runs are left out." } else { "" };
    all.sort_by(|(_, first), (_, second)| first[0].total_cmp(&second[0]));
    let (lowest, [least, _, above_least]) = *all.first()?;
    let (highest, [most, below_most, _]) = *all.last()?;
    let title = titles::of_objective(objective);
    if least == most {
        return Some(format!(
            "{title}: {} in every configuration that has measured it.",
            objective.text(least)
        ));
    }
    let mut doubt = if above_least < below_most { "" } else { " Their intervals overlap." };
    let censored = matches!(
        objective.kind(),
        Some(
            ObjectiveKind::RestoreMean | ObjectiveKind::RestoreP95 | ObjectiveKind::RestoreCensored
        )
    )
    .then(|| Objective::from(ObjectiveKind::RestoreCensored));
    // Not every table has a column for this.
    if all.iter().any(|(place, _)| has_some(*place, "censored"))
        || censored.is_some_and(|censored| {
            censored != *objective
                && all
                    .iter()
                    .any(|(place, _)| row_values(sweep, &censored, *place, ["mean"])[0] > 0.0)
        })
    {
        doubt = " Some runs ended before that, so their times are too short.";
    }
    let [lowest, highest] = [lowest, highest].map(|place| name_of(sweep, place));
    Some(format!(
        "{title}: from {} ({lowest}) to {} ({highest}).{doubt}{left_out}",
        objective.text(least),
        objective.text(most)
    ))
}
