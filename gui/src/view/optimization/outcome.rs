//! The verdict of a search in words and tables. All its figures come from held-out seeds.

use hms_machine::format::counted;
use hms_search::folder::{Family, StoredResult};
use hms_search::summary::{Gain, Rated, Summary};
use hms_search::{Figures, Finding, RECOMMENDED, StressTest, Verdict, percent, with_bounds};

use super::{axis, label, value_text};
use crate::figures::NOTHING;
use crate::view::form::{Form, with_measure};
use crate::view::graph::Selection;
use crate::view::search::{Search, Winner};

/// The most objectives whose figures stand in the headline.
const LEADING_MAX: usize = 2;

/// A figure before and after.
#[derive(Clone, Debug)]
pub struct Line {
    /// What it is.
    pub name: String,
    /// Its value before and after.
    pub values: [String; 2],
    /// The gain with its interval, if that was measured.
    pub gain: String,
    /// Whether it is better or worse; `None` if that cannot be said.
    pub is_better: Option<bool>,
}

/// Figures under a title.
#[derive(Clone, Debug)]
pub struct Table {
    /// The title.
    pub title: &'static str,
    /// The figures.
    pub lines: Vec<Line>,
}

/// Findings that are no changes of settings, under a title.
#[derive(Clone, Debug)]
pub struct Advice {
    /// The title.
    pub title: &'static str,
    /// What they have in common.
    pub note: String,
    /// Each in a sentence, with the part of the model that has its field.
    pub findings: Vec<(String, Option<Selection>)>,
    /// The point of the front that takes this advice.
    pub point: Option<usize>,
}

/// A verdict.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The headline.
    pub sentence: String,
    /// The other main figures, and the conclusion.
    pub details: Vec<String>,
    /// What speaks against the changes.
    pub warnings: Vec<String>,
    /// What users and operators pay for them; `None` unless they are recommended.
    pub price: Option<String>,
    /// The second answer, the stress test, the values to measure, and the weak points.
    pub advice: Vec<Advice>,
    /// Whether the gain is confirmed and the SLOs are met. Otherwise nothing is green.
    pub is_good: bool,
    /// The gains and costs, and then other comparisons.
    pub tables: Vec<Table>,
    /// The stack files that can be run and exported, the recommended one first.
    pub stacks: Vec<Winner>,
}

impl Outcome {
    pub(super) fn of(result: &StoredResult, search: &Search) -> Outcome {
        let is_confirmed = result.verdict.finding.is_confirmed();
        let stacks =
            search.winners.iter().filter(|winner| is_confirmed && winner.name == RECOMMENDED);
        let mut tables = vec![gains_and_costs(result, search), other_conditions(result)];
        let family = result.findings.family.as_ref();
        tables.extend(family.filter(|family| !family.by_fault.is_empty()).map(by_fault));
        let with_presets = search.summary.as_ref().filter(|summary| summary.contenders.len() > 2);
        tables.extend(with_presets.map(|summary| contenders(summary, search)));
        tables.retain(|table| !table.lines.is_empty());

        // The gain leads if there is one, and else what to do.
        let Verdict { headlines, conclusion, warnings, .. } = result.verdict.clone();
        let mut details = headlines;
        let sentence = if is_confirmed && !details.is_empty() {
            let leading = result.findings.objectives.len().clamp(1, LEADING_MAX).min(details.len());
            details.push(conclusion);
            details.drain(..leading).collect::<Vec<_>>().join("\n")
        } else {
            conclusion
        };
        let misses_slos = is_confirmed && result.findings.misses_slos;
        details.extend(misses_slos.then(|| "The SLOs are still missed.".to_owned()));

        Outcome {
            sentence,
            details,
            warnings,
            price: is_confirmed.then(|| price(result)),
            advice: second_answer(result)
                .into_iter()
                .chain(result.findings.stress.as_ref().map(stress_test))
                .chain(family.into_iter().flat_map(advice))
                .collect(),
            is_good: is_confirmed && !result.findings.misses_slos,
            tables,
            stacks: stacks.cloned().collect(),
        }
    }

    /// The verdict of a search that has only a summary.
    pub(super) fn of_summary(search: &Search) -> Option<Outcome> {
        let mut stacks = search.winners.clone();
        stacks.sort_by_key(|winner| winner.name != RECOMMENDED);
        stacks.dedup_by(|next, previous| next.stack.is_some() && next.stack == previous.stack);
        let mut outcome = Outcome { stacks, ..Outcome::default() };
        let Some(summary) = &search.summary else {
            outcome.sentence = "This search has ended, but its folder has no verdict.".to_owned();
            return search.is_finished().then_some(outcome);
        };
        let Some(winner) = summary.contenders.first().filter(|_| summary.chosen > 0) else {
            outcome.sentence = "Nothing was chosen: every finalist failed on some seed.".to_owned();
            return Some(outcome);
        };
        outcome.sentence = format!("Measured on {} held-out seeds.", summary.seeds);
        if let Some(advice) = &summary.recommended {
            let name = if advice.name == winner.name { "the winner" } else { &advice.name };
            let reason = advice.reason.trim_end_matches('.');
            outcome.sentence = format!("Recommended: {name}, since {reason}.");
            outcome.warnings.clone_from(&advice.warnings);
        }
        outcome.warnings.extend(
            winner.missed.iter().map(|constraint| format!("The winner misses {constraint}.")),
        );
        let baseline = summary.baseline_place().map(|place| &summary.contenders[place]);
        let mut gains = baseline.iter().flat_map(|rated| &rated.winner_gains).flatten();
        outcome.is_good =
            winner.missed.is_empty() && gains.any(|gain| gain.shown && gain.share > 0.0);
        outcome.tables = vec![contenders(summary, search), ablation(summary, search)];
        Some(outcome)
    }
}

/// All sentences of the report on the price, and on the faults that the changes leave unrestored.
fn price(result: &StoredResult) -> String {
    let mut sentences = result.prices();
    let Some(recovery) = &result.recovery else {
        sentences.push("The folder does not say whether any fault takes longer.".to_owned());
        return format!("Price: {}", sentences.join(" "));
    };

    if sentences.is_empty() {
        let other = if result.verdict.warnings.is_empty() { "" } else { " other" };
        sentences.push(format!("No{other} fault that was tried is noticeably worse."));
    }
    sentences.extend(recovery.unrestored_text().filter(|_| recovery.optimized.censored() > 0));
    format!("Price: {}", sentences.join(" "))
}

impl Line {
    /// An error rate that has no interval, and so no color.
    fn of_errors(name: String, rates: [f64; 2]) -> Line {
        Line::measured(name, rates.map(percent), None)
    }

    fn measured(name: String, values: [String; 2], gain: Option<Gain>) -> Line {
        let is_better = gain.filter(|gain| gain.shown).map(|gain| gain.share > 0.0);
        Line { name, values, gain: gain.map_or_else(String::new, gain_text), is_better }
    }

    /// The same of values that may be lower `bounds`. The smaller one could then be the greater, so
    /// that has no color.
    fn bounded(self, values: [f64; 2], bounds: [bool; 2]) -> Line {
        let is_open = bounds[usize::from(values[1] < values[0])];
        let is_better = self.is_better.filter(|_| !is_open);
        Line { values: with_bounds(self.values, bounds), is_better, ..self }
    }
}

/// `31 % better (28 to 34)`, with the 95 % interval.
fn gain_text(Gain { share, low, high, shown }: Gain) -> String {
    let (shares, word) =
        if share < 0.0 { ([-share, -high, -low], "worse") } else { ([share, low, high], "better") };
    // Truncate, since rounding up to 100 % would claim that all errors are gone. Adding zero turns
    // -0 into 0.
    let [share, low, high] = shares.map(|share| (1e3 * share).trunc() / 10.0 + 0.0);
    if [share, low, high] == [0.0; 3] {
        return "no difference".to_owned();
    }
    let doubt = if shown { "" } else { ", not significant" };
    format!("{share} % {word} ({low} to {high}{doubt})")
}

fn gains_and_costs(result: &StoredResult, search: &Search) -> Table {
    let objectives = &result.findings.objectives;
    let mut lines = Vec::new();
    for measured in objectives {
        let shown = measured.finding != Finding::Inconclusive;
        let interval = measured.improvement.filter(|_| measured.baseline != measured.optimized);
        let gain =
            interval.map(|of| Gain { share: of.estimate, low: of.low, high: of.high, shown });
        let (name, text) = axis(search, measured.objective.column());
        let values = [measured.baseline, measured.optimized];
        lines.push(Line::measured(name, values.map(text), gain).bounded(values, measured.censored));
    }
    let comparison = result.in_scenario();
    for (kind, read) in Figures::GAINS_AND_COSTS {
        let is_objective =
            objectives.iter().any(|measured| measured.objective.kind() == Some(kind));
        let values = read(&comparison.baseline).zip(read(&comparison.optimized));
        let Some(values) = values.filter(|values| !is_objective && *values != (0.0, 0.0)) else {
            continue;
        };

        let (name, text) = axis(search, kind.name());
        let gain = result.findings.improvements.get(kind.name()).map(|interval| {
            let shown = interval.low > 0.0 || interval.high < 0.0;
            Gain { share: interval.estimate, low: interval.low, high: interval.high, shown }
        });
        let values = <[f64; 2]>::from(values);
        let bounds = result.recovery.as_ref().map_or([false; 2], |times| times.bounds_of(kind));
        lines.push(Line::measured(name, values.map(text), gain).bounded(values, bounds));
    }
    Table { title: "Gains and costs", lines }
}

fn by_fault(family: &Family) -> Table {
    let lines = family.by_fault.iter().map(|rates| {
        let name = format!("error rate when {} ({})", rates.fault, counted(rates.cases, "case"));
        Line::of_errors(name, [rates.baseline, rates.optimized])
    });
    Table { title: "By fault", lines: lines.collect() }
}

/// The answer that is only offered: with more replicas, or else the bolder one.
fn second_answer(result: &StoredResult) -> Option<Advice> {
    let front = &result.findings.front;
    let with_replicas =
        front.iter().find_map(|point| Some((point, point.second_replicas.as_ref()?.sentences())));
    let bolder = front.iter().find_map(|point| {
        Some((
            point,
            vec![format!("It gains more, but it is worse {}.", point.setback.as_ref()?.text())],
        ))
    });
    let (point, sentences) = with_replicas.or(bolder)?;
    let changes = point.changes.iter().map(|change| change.text.clone());
    Some(Advice {
        title: "Second answer",
        note: "It has a price, so the search only offers it.".to_owned(),
        findings: sentences.into_iter().chain(changes).map(|text| (text, None)).collect(),
        point: Some(point.point),
    })
}

fn advice(family: &Family) -> Vec<Advice> {
    let to_measure =
        family.to_measure.iter().map(|assumed| (assumed.text.clone(), owner(&assumed.path)));
    let weak_points = family
        .weak_points
        .iter()
        .map(|weak| (weak.text.clone(), Some(Selection::Service(weak.service.clone()))));
    let mut all = vec![
        Advice {
            title: "To measure",
            note: "The gain depends most on these assumed values.".to_owned(),
            findings: to_measure.collect(),
            point: None,
        },
        Advice {
            title: "Weak points",
            note: "These are not part of the changes or of their gain.".to_owned(),
            findings: weak_points.collect(),
            point: None,
        },
    ];
    all.retain(|advice| !advice.findings.is_empty());
    all
}

/// The service or load of a path such as `service.cart.workers`.
fn owner(path: &str) -> Option<Selection> {
    match path.rsplit_once('.')?.0.split_once('.')? {
        ("service", name) => Some(Selection::Service(name.to_owned())),
        ("load", name) => Some(Selection::Load(name.to_owned())),
        _ => None,
    }
}

fn other_conditions(result: &StoredResult) -> Table {
    let lines = result.findings.conditions[1..].iter().map(|comparison| {
        let name = format!("error rate {}", comparison.condition.phrase());
        let rates = [comparison.baseline.error_rate, comparison.optimized.error_rate];
        let is_better = (!comparison.violated.is_empty()).then_some(false);
        Line { is_better, ..Line::of_errors(name, rates) }
    });
    Table { title: "Other conditions", lines: lines.collect() }
}

fn stress_test(stress: &StressTest) -> Advice {
    Advice {
        title: "Stress test",
        note: stress.sentence(),
        findings: stress.cases.iter().map(|finding| (finding.sentence(), None)).collect(),
        point: None,
    }
}

/// A campaign's winner against the baseline, the presets and its other choices.
fn contenders(summary: &Summary, search: &Search) -> Table {
    let mut others: Vec<_> = summary.contenders.iter().enumerate().skip(1).collect();
    others.sort_by_key(|(place, _)| Some(*place) != summary.baseline_place());
    let mut lines = Vec::new();
    for (_, other) in others {
        for (place, objective) in summary.objectives.iter().enumerate() {
            let value = |rated: &Rated| match rated.values.get(place) {
                Some(Some(value)) => value_text(search, &objective.name, *value),
                Some(None) | None => NOTHING.to_owned(),
            };
            let missed = other.missed.iter().map(|constraint| format!("; it misses {constraint}"));
            let name = format!("{} against {}", label(&objective.name), other.name);
            let values = [value(other), value(&summary.contenders[0])];
            let gain = other.winner_gains.get(place).copied().flatten();
            lines.push(Line::measured(name + &String::from_iter(missed), values, gain));
        }
    }
    Table { title: "The winner against other stacks", lines }
}

/// The changes of a campaign's winner, with what each has gained if that was measured.
fn ablation(summary: &Summary, search: &Search) -> Table {
    let mut lines = Vec::new();
    for step in &summary.changes {
        let gains = summary.objectives.iter().zip(&step.gains).filter_map(|(objective, gain)| {
            Some(format!("{}: {}", label(&objective.name), gain_text((*gain)?)))
        });
        let together = if step.parameters.len() > 1 { "together: " } else { "" };
        let gain = format!("{together}{}", gains.collect::<Vec<_>>().join("; "));
        for parameter in &step.parameters {
            let values = [parameter.from.clone(), with_measure(&parameter.name, &parameter.to)];
            lines.push(Line {
                name: parameter.name.clone(),
                values,
                gain: gain.clone(),
                is_better: None,
            });
        }
    }
    let winner = search.winners.first().and_then(|winner| winner.stack.as_ref());
    if lines.is_empty()
        && let Some(base) = &search.base
        && let Some(winner) = winner
    {
        let fields = Form::of(base).fields.into_iter().zip(Form::of(winner).fields);
        // Other parameters differ only if their defaults have changed since.
        let is_gene = |name| search.history.notes.contains_key(name);
        for (old, new) in
            fields.filter(|(old, new)| old.value != new.value && is_gene(old.tunable.name))
        {
            let values = [old.value.to_string(), new.value.to_string()];
            lines.push(Line::measured(old.tunable.name.to_owned(), values, None));
        }
    }
    Table { title: "What the winner changes", lines }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_is_not_called_a_gain() {
        let gain = Gain { share: -0.1, low: -0.2, high: -0.05, shown: true };
        assert_eq!(gain_text(gain), "10 % worse (5 to 20)");
    }
}
