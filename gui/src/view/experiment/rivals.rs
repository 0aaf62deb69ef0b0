//! Who is better where: the paired differences of a sweep, in a sentence.

use std::collections::BTreeMap;

use hms_lab::campaign_charts::titles;
use hms_search::Objective;
use hms_study::campaign::Snapshot;

use super::{name_by, row_values};

/// The findings that a headline has room for.
const FINDINGS_MAX: usize = 2;

/// More ranges than this are counted, and not named.
const RANGES_MAX: usize = 2;

/// A rival against its baseline at one point of the axis.
struct Pair {
    /// The point in words; empty if only the rivals differ.
    point: String,
    /// The rival's configuration.
    configuration: usize,
    /// Negative where the rival is better, and 0 unless the interval excludes that.
    loss: f64,
}

/// The configuration with which another is compared.
pub fn baseline_of(sweep: &Snapshot, objective: &Objective, configuration: usize) -> Option<usize> {
    let [baseline] = row_values(sweep, objective, configuration, ["baseline"]);
    baseline.is_finite().then_some(baseline as usize)
}

/// The configuration to show beside another: its baseline, or for a baseline the first of its rivals.
pub fn rival_of(sweep: &Snapshot, objective: &Objective, configuration: usize) -> Option<usize> {
    let mut all = 0..sweep.campaign.configurations.len();
    baseline_of(sweep, objective, configuration)
        .or_else(|| all.find(|other| baseline_of(sweep, objective, *other) == Some(configuration)))
}

/// `None` if the sweep has no rivals: it only varies one value, or has measured no difference.
pub(super) fn sentence(sweep: &Snapshot, objective: &Objective) -> Option<String> {
    let factors = &sweep.layout.factors;
    if factors.len() == 1 && factors[0].path.contains('.') {
        return None;
    }
    let (rivals, has_failed) = pairs(sweep, objective);
    let ([_, baseline], _) = rivals.first_key_value()?;

    let mut findings = Vec::new();
    for ([rival, baseline], pairs) in &rivals {
        for (word, sign) in [("better", -1.0), ("worse", 1.0)] {
            let those = Vec::from_iter(pairs.iter().filter(|pair| sign * pair.loss > 0.0));
            let most =
                those.iter().max_by(|one, other| one.loss.abs().total_cmp(&other.loss.abs()));
            let Some(Pair { point, loss, .. }) = most else { continue };

            let by = objective.text(loss.abs()).replace(" %", " points");
            let ranges = ranges(sweep, pairs, |pair| sign * pair.loss > 0.0);
            let detail = match (those.len(), pairs.len()) {
                _ if point.is_empty() => format!("by {by}"),
                (1, _) => format!("by {by} at {point}"),
                (count, all) => match ranges {
                    Some(ranges) => format!("at {ranges}, by up to {by}"),
                    None => format!("at {count} of {all} values, by up to {by} ({point})"),
                },
            };
            findings.push((loss.abs(), format!("{rival} is {word} than {baseline} {detail}")));
        }
    }

    findings.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let more = if findings.len() > FINDINGS_MAX { " Table has more." } else { "" };
    let texts = findings.into_iter().take(FINDINGS_MAX).map(|(_, text)| text);
    let mut text = Vec::from_iter(texts).join("; ");
    if text.is_empty() {
        text = format!("no rival differs significantly from {baseline} on the same seeds");
    }
    let left_out = if has_failed { " Pairs with failed or cut-off runs are left out." } else { "" };
    Some(format!("{}: {text}.{more}{left_out}", titles::of_objective(objective)))
}

/// Where along the axis the pairs `are_meant`, such as `1s to 1.8s and 3s`. `None` unless the sweep
/// has one axis of rising numbers besides its rivals, and a few ranges say it.
fn ranges(sweep: &Snapshot, pairs: &[Pair], are_meant: impl Fn(&Pair) -> bool) -> Option<String> {
    let [rivals, axis] = &sweep.layout.factors[..] else { return None };
    let (numbers, _) = axis.numbers.as_ref().filter(|_| rivals.numbers.is_none())?;

    // A pair that was left out would hide within a range.
    let are_neighbours = |first: &Pair, second: &Pair| {
        first.configuration + 1 == second.configuration
            && numbers[first.configuration] < numbers[second.configuration]
            && are_meant(first) == are_meant(second)
    };
    let label = |pair: &Pair| axis.labels[pair.configuration].as_str();
    let texts: Vec<String> = (pairs.chunk_by(are_neighbours))
        .filter(|range| are_meant(&range[0]))
        .map(|range| match range {
            [first, .., last] => format!("{} to {}", label(first), label(last)),
            _ => label(&range[0]).to_owned(),
        })
        .collect();
    (texts.len() <= RANGES_MAX).then(|| texts.join(" and "))
}

/// The pairs by the names of rival and baseline, and whether any was left out.
fn pairs(sweep: &Snapshot, objective: &Objective) -> (BTreeMap<[String; 2], Vec<Pair>>, bool) {
    let is_maximised = objective.kind().is_some_and(|kind| kind.definition().maximise);
    let is_partial = |configuration| {
        row_values(sweep, objective, configuration, ["failed", "censored"])
            .iter()
            .any(|runs| *runs > 0.0)
    };

    let (mut rivals, mut is_any_left_out) = (BTreeMap::<_, Vec<Pair>>::new(), false);
    for own in 0..sweep.campaign.configurations.len() {
        let Some(baseline) = baseline_of(sweep, objective, own) else { continue };
        let columns = ["difference", "difference_low", "difference_high"];
        let [difference, low, high] = row_values(sweep, objective, own, columns);
        if is_partial(own) || is_partial(baseline) {
            is_any_left_out = true;
        } else if low.is_finite() {
            let differs = |labels: &[String]| labels[own] != labels[baseline];
            let names = [own, baseline].map(|side| name_by(sweep, side, differs));
            let point = name_by(sweep, own, |labels| !differs(labels));
            let difference = if low > 0.0 || high < 0.0 { difference } else { 0.0 };
            let loss = if is_maximised { -difference } else { difference };
            rivals.entry(names).or_default().push(Pair { point, configuration: own, loss });
        }
    }
    (rivals, is_any_left_out)
}
