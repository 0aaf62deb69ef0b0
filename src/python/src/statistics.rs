//! The laboratory's statistics. `hms.statistics` has checked the arguments.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_evolve::proof::{self, Moments, paired};
use hms_machine::Seed;
use pyo3::prelude::*;

use crate::errors::invalid;

/// Random sign flips of a test that is not exact.
const FLIPS: usize = 20_000;

/// Estimate, lower end, upper end.
fn ends(interval: Option<Interval>) -> PyResult<(f64, f64, f64)> {
    interval
        .map(|found| (found.estimate, found.low, found.high))
        .ok_or_else(|| invalid("these values give no interval"))
}

#[pyfunction]
pub(crate) fn t_interval(values: Vec<f64>, confidence: f64) -> PyResult<(f64, f64, f64)> {
    let found = proof::estimate(&values, confidence);
    ends(found.and_then(|found| {
        found.interval().map(|(low, high)| Interval { estimate: found.mean, low, high })
    }))
}

#[pyfunction]
pub(crate) fn bootstrap_interval(
    py: Python<'_>,
    values: Vec<f64>,
    confidence: f64,
    seed: u64,
) -> PyResult<(f64, f64, f64)> {
    ends(py.detach(|| {
        Bootstrap { confidence, ..Bootstrap::default() }.mean(&values, &mut Rng::new(Seed(seed), 0))
    }))
}

#[pyfunction]
pub(crate) fn quantile_interval(
    values: Vec<f64>,
    share: f64,
    confidence: f64,
) -> PyResult<(f64, f64, f64)> {
    ends(proof::quantile_interval(&values, share, confidence))
}

#[pyfunction]
pub(crate) fn paired_test(
    py: Python<'_>,
    differences: Vec<f64>,
    method: &str,
    seed: u64,
) -> PyResult<f64> {
    py.detach(|| match method {
        "sign-flip" => Ok(paired::sign_flip(&differences, FLIPS, &mut Rng::new(Seed(seed), 0))),
        "wilcoxon" => Ok(paired::wilcoxon(&differences)),
        "t" => {
            let negated: Vec<f64> = differences.iter().map(|difference| -difference).collect();
            Ok(2.0 * paired::t_above(&differences).min(paired::t_above(&negated)))
        }
        _ => Err(invalid(format!("there is no test `{method}`: choose sign-flip, wilcoxon or t"))),
    })
}

#[pyfunction]
pub(crate) fn holm(p_values: Vec<f64>) -> Vec<f64> {
    proof::holm(&p_values)
}

#[pyfunction]
pub(crate) fn effect_size(differences: Vec<f64>) -> Option<f64> {
    Moments::of(&differences).effect_size()
}

#[pyfunction]
pub(crate) fn superiority(first: Vec<f64>, second: Vec<f64>) -> f64 {
    proof::superiority(&first, &second)
}

#[pyfunction]
pub(crate) fn warmup(series: Vec<f64>) -> Option<usize> {
    proof::warmup(&series)
}

#[pyfunction]
pub(crate) fn sample_size(deviation: f64, half_width: f64, confidence: f64) -> usize {
    proof::sample_size(deviation, half_width, confidence)
}

#[pyfunction]
pub(crate) fn enough(
    values: Vec<f64>,
    half_width: f64,
    confidence: f64,
    least: usize,
) -> Option<usize> {
    proof::enough(&values, half_width, confidence, least)
}
