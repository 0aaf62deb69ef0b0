//! Which settings matter: the shares of a figure's variance that each explains.
//!
//! [`given`] works on any points, such as the candidates of a search. A sampled sweep has its points
//! in [`Block`]s, which also give each setting's total effect, with all its interactions.

pub mod given;

use serde::Serialize;

use self::given::{centred, classes, direction, explained, squares};
use hms_evolve::proof::{CONFIDENCE, errors};

/// The fewest blocks whose intervals say anything.
pub const BLOCKS_MIN: usize = 32;
/// The groups of blocks that the jackknife leaves out in turn.
const GROUPS: usize = 16;

/// Two independent points, and for each setting the first point with the second's value of it
/// (Saltelli et al., "Variance based sensitivity analysis of model output", Computer Physics
/// Communications 181, 2010). A figure is `None` at a point that has none.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// The coordinates of the two points, and their figures.
    pub ends: [(Vec<f64>, Option<f64>); 2],
    /// The figures of the mixed points.
    pub mixed: Vec<Option<f64>>,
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
    /// The rank correlation of the setting with the figure.
    pub direction: f64,
}

/// The importance of a setting; `None` if too few blocks have its figures, or nothing varies.
pub fn importance(blocks: &[Block], setting: usize) -> Option<Importance> {
    let pairs = blocks.iter().filter(|block| block.ends[0].1.and(block.mixed[setting]).is_some());
    if pairs.count() < BLOCKS_MIN {
        return None;
    }

    let (values, figures) = independent(&Vec::from_iter(blocks), setting);
    // Finer classes follow a curve better, and hold fewer points each.
    let count = figures.len().isqrt();
    Some(Importance {
        first_order: jackknife(blocks, |blocks| first_order(blocks, setting, count))?,
        total: jackknife(blocks, |blocks| total(blocks, setting))?,
        direction: direction(&values, &figures),
    })
}

/// The values of a setting at the independent points that have a figure, and these figures.
fn independent(blocks: &[&Block], setting: usize) -> (Vec<Option<f64>>, Vec<f64>) {
    let ends = blocks.iter().flat_map(|block| &block.ends);
    ends.filter_map(|(point, figure)| Some((Some(point[setting]), (*figure)?))).unzip()
}

/// The share between so many classes of the setting, less what they explain by chance. Chance is
/// what tells the first points of the blocks from the second: an even sample leaves less to it than
/// a random one.
fn first_order(blocks: &[&Block], setting: usize, count: usize) -> f64 {
    let (values, figures) = independent(blocks, setting);
    let (classes, figures) = (classes(&values, count), centred(&figures));

    let ends = blocks.iter().flat_map(|block| block.ends.iter().zip([1.0, -1.0]));
    let signs = ends.filter_map(|((_, figure), sign)| figure.and(Some(sign)));
    let opposed = Vec::from_iter(figures.iter().zip(signs).map(|(figure, sign)| sign * figure));
    (explained(&classes, &figures) - explained(&classes, &opposed)) / squares(&figures)
}

/// Jansen's estimator (1999): half the mean square of what a change of the setting alone does.
fn total(blocks: &[&Block], setting: usize) -> f64 {
    let changes = blocks.iter().filter_map(|block| Some(block.ends[0].1? - block.mixed[setting]?));
    let (changes, (_, figures)) = (Vec::from_iter(changes), independent(blocks, setting));
    let variance = squares(&centred(&figures)) / figures.len() as f64;
    squares(&changes) / (2.0 * changes.len() as f64 * variance)
}

/// A statistic of all blocks, with the interval from leaving out each group of them.
fn jackknife(blocks: &[Block], statistic: impl Fn(&[&Block]) -> f64) -> Option<Share> {
    let without = |group: usize| {
        let kept = blocks.iter().enumerate().filter(|(at, _)| at * GROUPS / blocks.len() != group);
        statistic(&Vec::from_iter(kept.map(|(_, block)| block)))
    };
    let (estimate, others) = (without(GROUPS), Vec::from_iter((0..GROUPS).map(without)));
    let variance = squares(&centred(&others)) * (GROUPS - 1) as f64 / GROUPS as f64;

    // Where a single group holds all variance, the others say nothing.
    let half =
        if variance.is_finite() { errors(CONFIDENCE, GROUPS - 1) * variance.sqrt() } else { 1.0 };
    let [low, high] = [estimate - half, estimate + half].map(|end| end.clamp(0.0, 1.0));
    estimate.is_finite().then_some(Share { estimate: estimate.clamp(0.0, 1.0), low, high })
}
