//! How much of a run to drop, and how many runs to make.

use crate::proof::normal;

use super::{Moments, errors};

/// Values in a batch of MSER-5.
const BATCH: usize = 5;

/// How many values at the beginning of a series are warm-up, by MSER-5 (White, Simulation 69,
/// 1997): the cut that minimises the standard error of the remaining batch means. `None` if the
/// best cut of the first half is its end: the series is too short to settle.
pub fn warmup(series: &[f64]) -> Option<usize> {
    let half = series.len() / BATCH / 2;
    let mut rest = Moments::default();
    let mut least_error = f64::INFINITY;
    let mut best_cut = half;
    for (cut, batch) in series.as_chunks::<BATCH>().0.iter().enumerate().rev() {
        rest.add(batch.iter().sum::<f64>() / BATCH as f64);
        let error = rest.squares() / (rest.count() as f64 * rest.count() as f64);
        if cut <= half && error <= least_error {
            least_error = error;
            best_cut = cut;
        }
    }
    (best_cut < half).then_some(best_cut * BATCH)
}

/// The fewest replicates with this standard deviation whose t interval is at most `half_width`
/// (above 0) wide on either side (Law, "Simulation Modeling and Analysis", section 9.4.1).
pub fn sample_size(deviation: f64, half_width: f64, confidence: f64) -> usize {
    let needed = |errors: f64| {
        let root = errors * deviation / half_width;
        root * root
    };
    // The normal distribution needs fewer than Student's, by less than a hundred.
    let least = (needed(normal::quantile(0.5 + confidence / 2.0)) as usize).max(2);
    let most = least.saturating_add(100);
    (least..most)
        .find(|count| *count as f64 >= needed(errors(confidence, count - 1)))
        .unwrap_or(most)
}

/// The length of the shortest beginning of `values`, at least `least`, whose t interval is at most
/// `half_width` wide on either side. The order must be that of the seeds: short runs end first, so
/// the order of their ends would bias the mean.
pub fn enough(values: &[f64], half_width: f64, confidence: f64, least: usize) -> Option<usize> {
    let mut moments = Moments::default();
    values.iter().find_map(|value| {
        moments.add(*value);
        (moments.count() >= least && moments.estimate(confidence)?.half_width? <= half_width)
            .then_some(moments.count())
    })
}
