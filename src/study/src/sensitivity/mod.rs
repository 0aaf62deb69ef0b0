//! Which settings matter: the shares of a figure's variance that each explains.
//!
//! [`given`] works on any points, such as the candidates of a search. A sampled sweep has its points
//! in [`Block`]s, which also give each setting's total effect, with all its interactions.

pub mod given;

use serde::Serialize;

use self::given::{centred, direction, squares};
use hms_evolve::proof::{CONFIDENCE, errors};
use hms_machine::statistics::average;

/// The fewest blocks whose intervals say anything.
pub const BLOCKS_MIN: usize = 32;
/// The groups of blocks that the jackknife leaves out in turn.
const GROUPS: usize = 16;

/// Two independent points, and for each setting the first point with the second's value of it
/// (Saltelli et al., "Variance based sensitivity analysis of model output", Computer Physics
/// Communications 181, 2010). All its points have a figure.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// The values of the settings at the two points, and their figures. A text has no value.
    pub ends: [(Vec<Option<f64>>, f64); 2],
    /// The figures of the mixed points.
    pub mixed: Vec<f64>,
}

/// A share of the variance with its 95 % interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Share {
    /// The estimate.
    pub estimate: f64,
    /// The lower end.
    pub low: f64,
    /// The upper end.
    pub high: f64,
}

/// How much a setting matters.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Importance {
    /// The share that it explains alone.
    pub first_order: Share,
    /// The share that would vanish if it were fixed, with all its interactions.
    pub total: Share,
    /// The rank correlation of the setting's values with the figure; `None` if they are texts.
    pub direction: Option<f64>,
}

/// The importance of a setting; `None` if there are too few blocks, or nothing varies.
pub fn importance(blocks: &[Block], setting: usize) -> Option<Importance> {
    if blocks.len() < BLOCKS_MIN {
        return None;
    }

    let ends = blocks.iter().flat_map(|block| &block.ends);
    let (values, figures): (Vec<_>, Vec<_>) =
        ends.map(|(point, figure)| (point[setting], *figure)).unzip();
    Some(Importance {
        first_order: jackknife(blocks, error_of_first_order(blocks, setting), |blocks| {
            first_order(blocks, setting)
        })?,
        total: jackknife(blocks, 0.0, |blocks| total(blocks, setting))?,
        direction: values.iter().all(Option::is_some).then(|| direction(&values, &figures)),
    })
}

/// The figures at the independent points.
fn independent<'a>(blocks: &'a [&Block]) -> impl Iterator<Item = f64> + 'a {
    blocks.iter().flat_map(|block| &block.ends).map(|(_, figure)| *figure)
}

fn variance(blocks: &[&Block]) -> f64 {
    squares(&centred(&Vec::from_iter(independent(blocks)))) / (2 * blocks.len()) as f64
}

/// The estimator of Saltelli et al. (table 2b): how much the second point's figure goes with what its
/// value of the setting does to the first. Centred figures make it independent of their level.
fn first_order(blocks: &[&Block], setting: usize) -> f64 {
    average(products(blocks, setting)) / variance(blocks)
}

/// Its term for each block.
fn products(blocks: &[&Block], setting: usize) -> Vec<f64> {
    let mixed = blocks.iter().flat_map(|block| block.mixed.iter().copied());
    let middle = average(independent(blocks).chain(mixed));
    let product =
        |block: &&Block| (block.ends[1].1 - middle) * (block.mixed[setting] - block.ends[0].1);
    blocks.iter().map(product).collect()
}

/// Its standard error if the blocks were drawn at random (the delta method).
fn error_of_first_order(blocks: &[Block], setting: usize) -> f64 {
    let blocks = Vec::from_iter(blocks);
    let share = first_order(&blocks, setting);
    let figures = centred(&Vec::from_iter(independent(&blocks)));
    let terms = products(&blocks, setting).into_iter().zip(figures.chunks(2));
    let residuals =
        Vec::from_iter(terms.map(|(product, ends)| product - share * squares(ends) / 2.0));
    squares(&residuals).sqrt() / (blocks.len() as f64 * variance(&blocks))
}

/// Jansen's estimator (1999): half the mean square of what a change of the setting alone does.
fn total(blocks: &[&Block], setting: usize) -> f64 {
    let changes = Vec::from_iter(blocks.iter().map(|block| block.ends[0].1 - block.mixed[setting]));
    squares(&changes) / (2.0 * changes.len() as f64 * variance(blocks))
}

/// A statistic of all blocks, with the interval from leaving out each group of them. Its standard
/// error is taken as at least `least`.
fn jackknife(blocks: &[Block], least: f64, statistic: impl Fn(&[&Block]) -> f64) -> Option<Share> {
    let without = |group: usize| {
        let kept = blocks.iter().enumerate().filter(|(at, _)| at * GROUPS / blocks.len() != group);
        statistic(&Vec::from_iter(kept.map(|(_, block)| block)))
    };
    let (estimate, others) = (without(GROUPS), Vec::from_iter((0..GROUPS).map(without)));
    let variance = squares(&centred(&others)) * (GROUPS - 1) as f64 / GROUPS as f64;

    // Where a single group holds all variance, the others say nothing.
    let half = if variance.is_finite() {
        errors(CONFIDENCE, GROUPS - 1) * variance.sqrt().max(least)
    } else {
        1.0
    };
    let [low, high] = [estimate - half, estimate + half].map(|end| end.clamp(0.0, 1.0));
    estimate.is_finite().then_some(Share { estimate: estimate.clamp(0.0, 1.0), low, high })
}
