//! Sampled sweeps: points from the ranges of the axes, in place of a grid.
//!
//! The points come in the [blocks](crate::sensitivity::Block) that tell which settings matter. They
//! follow from the campaign's text alone, so a stored sweep finds its design again.

use std::collections::BTreeMap;

use hms_evolve::algorithms::{Algorithm, Sobol};
use hms_evolve::genome::Bounds;
use hms_evolve::scores::Measured;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use schemars::JsonSchema;
use serde::Deserialize;

use super::file;
use crate::expression::Value;
use crate::sensitivity::{self, Block, Importance};

/// The most settings of a sample.
pub(super) const SETTINGS_MAX: usize = 50;

/// Points from the ranges of the axes, in place of all their combinations.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "sample")]
pub(super) struct Sample {
    /// The number of configurations. It is rounded down to blocks of two more than there are axes.
    #[schemars(range(min = 1, max = 20_000))]
    pub(super) points: u32,
    /// `sobol` (Sobol's sequence) or `latin` (a Latin hypercube).
    #[serde(default)]
    #[schemars(extend("default" = "sobol"))]
    pub(super) method: Method,
}

/// How the points are spread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(super) enum Method {
    /// Sobol's sequence.
    #[default]
    Sobol,
    /// A Latin hypercube.
    Latin,
}

impl Sample {
    /// Its points in the unit cube. Each block has the first point, the mixed ones, and the second.
    pub(super) fn points(self, settings: usize, seed: u64) -> Vec<Vec<f64>> {
        let blocks = self.points as usize / (settings + 2);
        let cube = Bounds::cube(2 * settings, 0.0, 1.0).expect("there are settings");
        let seed = Seed(seed).derive("sample", 0);
        let mut pairs = draw(Sobol::new(cube, 1, 1, seed), blocks);
        if self.method == Method::Latin {
            latinize(&mut pairs, 2 * settings);
        }

        let mut points = Vec::new();
        for (first, second) in pairs.iter().map(|pair| pair.split_at(settings)) {
            points.push(first.to_vec());
            points.extend(
                (0..settings).map(|at| [&first[..at], &second[at..=at], &first[at + 1..]].concat()),
            );
            points.push(second.to_vec());
        }
        points
    }
}

fn draw(mut sampler: impl Algorithm<Genome = Vec<f64>>, count: usize) -> Vec<Vec<f64>> {
    let next = |_| {
        let asked = sampler.ask().expect("a sampler always has a point");
        let (id, point) = (asked.id, asked.genome.clone());
        sampler.tell(id, Measured::feasible(&[0.0]));
        point
    };
    (0..count).map(next).collect()
}

/// Moves the points into a slice each along every axis, in the order that they have there (Saka,
/// Gunzburger and Burkardt 2007). Slices that are paired at random would spread the points over single
/// axes only, while a total effect depends on several at once.
fn latinize(points: &mut [Vec<f64>], axes: usize) {
    let slices = points.len() as f64;
    for axis in 0..axes {
        let mut shares: Vec<&mut f64> = points.iter_mut().map(|point| &mut point[axis]).collect();
        shares.shared_sort_by(|left, right| left.total_cmp(right));
        for (slice, share) in shares.into_iter().enumerate() {
            *share = (slice as f64 + 0.5) / slices;
        }
    }
}

/// The numbers between two ends.
#[derive(Clone, Debug)]
pub(super) struct Range {
    ends: [f64; 2],
    /// The unit as the lower end writes it.
    unit: String,
    is_whole: bool,
    is_logarithmic: bool,
}

impl Range {
    /// What a file has to write.
    pub(super) const FORM: &str = "{ low = …, high = … }, and perhaps scale = \"log\"";

    /// Reads `{ low, high, scale }`, or says what is wrong with it.
    pub(super) fn read(table: &toml::Table) -> Result<Range, String> {
        if let Some(key) =
            table.keys().find(|key| !["low", "high", "scale"].contains(&key.as_str()))
        {
            return Err(format!("a range has no `{key}`"));
        }
        let is_logarithmic = match table.get("scale").map(toml::Value::as_str) {
            None | Some(Some("linear")) => false,
            Some(Some("log")) => true,
            Some(_) => return Err("`scale` is `linear` or `log`".to_owned()),
        };

        let amount = |value: &toml::Value| {
            Value::from_toml(value)?.in_unit().filter(|(number, _)| number.is_finite())
        };
        let end = |key: &str| {
            let value = table.get(key).ok_or(format!("the range has no `{key}`"))?;
            Ok::<_, String>((
                value,
                amount(value).ok_or(format!("`{key}` is no number or quantity"))?,
            ))
        };
        let ((written, (low, kind)), (other, (high, other_kind))) = (end("low")?, end("high")?);
        let is_digit = |letter: char| letter.is_ascii_digit() || "+-._".contains(letter);
        let unit = written.as_str().unwrap_or_default().trim_start_matches(is_digit).to_owned();
        let size = match written {
            toml::Value::String(_) => amount(&format!("1{unit}").into()).map(|(size, _)| size),
            _ => Some(1.0),
        };

        let Some(size) = size.filter(|size| kind == other_kind && *size > 0.0) else {
            return Err("the ends of the range are not in one kind of unit".to_owned());
        };
        if low >= high {
            return Err("`low` is not below `high`".to_owned());
        }
        if is_logarithmic && low <= 0.0 {
            return Err("a logarithmic range has to begin above 0".to_owned());
        }
        let is_whole = written.is_integer() && other.is_integer();
        if is_whole && high - low == 1.0 {
            return Err(format!(
                "whole ends give only whole numbers: write {low}.0 and {high}.0, or a list of the two"
            ));
        }
        Ok(Range { ends: [low / size, high / size], unit, is_whole, is_logarithmic })
    }

    /// The value at a share of the way, to four digits.
    pub(super) fn at(&self, share: f64) -> toml::Value {
        let [low, last] = self.ends;
        // Each whole number gets the stretch up to the next.
        let high = last + f64::from(self.is_whole);
        let number = match self.is_logarithmic {
            true => low * libm::pow(high / low, share),
            false => low + (high - low) * share,
        };
        if self.is_whole {
            return (number.floor().min(last) as i64).into();
        }

        // A narrow range needs the digits of its width.
        let digits = 3 + libm::log10(number.abs() / (high - low)).clamp(0.0, 12.0) as usize;
        let number: f64 = format!("{number:.digits$e}").parse().expect("it was just written");
        match (number.clamp(low, high), self.unit.as_str()) {
            (number, "") => number.into(),
            (number, unit) => format!("{number}{unit}").into(),
        }
    }
}

/// The points of a sampled sweep, with their configurations.
#[derive(Clone, Debug)]
pub struct Design {
    /// The paths of the axes.
    pub paths: Vec<String>,
    points: Vec<Point>,
}

/// The value of each setting unless that is a text, and the configuration unless the point is invalid or
/// excluded.
type Point = (Vec<Option<f64>>, Option<usize>);

/// What a value counts as when values are put in order. A switch that is on is the higher one.
fn number(value: &toml::Value) -> Option<f64> {
    match Value::from_toml(value)? {
        Value::Truth(is_on) => Some(f64::from(is_on)),
        other => Some(other.in_unit()?.0),
    }
}

impl Design {
    /// That of a campaign's text; `None` unless it is sampled. `value` gives the TOML text that each
    /// of its `configurations` has at a path.
    pub(super) fn read(
        text: &str,
        configurations: usize,
        value: impl Fn(usize, &str) -> Option<String>,
    ) -> Option<Design> {
        let parsed = file::parse(text).ok()?;
        let paths = Vec::from_iter(parsed.axes.iter().map(|axis| axis[0].path.clone()));
        let count = parsed.points.as_ref()?.len();

        let values = |at: usize| paths.iter().map(|path| value(at, path)).collect();
        let places: BTreeMap<Vec<Option<String>>, usize> =
            (0..configurations).map(|at| (values(at), at)).collect();
        let point = |at: usize| {
            let values = || parsed.axes.iter().map(|axis| &axis[at].value.value);
            let texts = Vec::from_iter(values().map(|value| Some(value.to_string())));
            (values().map(number).collect(), places.get(&texts).copied())
        };
        Some(Design { points: (0..count).map(point).collect(), paths })
    }

    /// The number of its points, and of those that have no configuration.
    pub fn counts(&self) -> (usize, usize) {
        (self.points.len(), self.points.iter().filter(|(_, place)| place.is_none()).count())
    }

    /// The valid points that have no value of a `figure`, such as those whose runs have failed.
    pub fn missing(&self, figure: impl Fn(usize) -> Option<f64>) -> usize {
        let places = self.points.iter().filter_map(|(_, place)| *place);
        places.filter(|place| !figure(*place).is_some_and(f64::is_finite)).count()
    }

    /// The settings with their importance, the most important first; none if it is not known. `figure`
    /// gives the value of a configuration. Only blocks count whose points all have one.
    pub fn importance(&self, figure: impl Fn(usize) -> Option<f64>) -> Vec<(&str, Importance)> {
        let of = |(_, place): &Point| figure((*place)?).filter(|value| value.is_finite());
        let block = |points: &[Point]| {
            let [first, mixed @ .., second] = points else { unreachable!("a block has two ends") };
            let ends = [(first.0.clone(), of(first)?), (second.0.clone(), of(second)?)];
            Some(Block { ends, mixed: mixed.iter().map(of).collect::<Option<_>>()? })
        };
        let blocks = Vec::from_iter(self.points.chunks(self.paths.len() + 2).filter_map(block));

        let known = self.paths.iter().enumerate();
        let known = known
            .filter_map(|(at, path)| Some((path.as_str(), sensitivity::importance(&blocks, at)?)));
        crate::outcomes::ranked(known, |(_, found)| found.total.estimate)
    }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::PI;

    use super::*;

    fn design(sample: Sample, settings: usize, seed: u64) -> Design {
        let points = sample.points(settings, seed).into_iter().enumerate();
        Design {
            paths: (0..settings).map(|at| at.to_string()).collect(),
            points: points
                .map(|(at, point)| (point.into_iter().map(Some).collect(), Some(at)))
                .collect(),
        }
    }

    /// Ishigami and Homma (1990), with a = 7 and b = 0.1.
    fn ishigami(point: &[Option<f64>]) -> f64 {
        let [x, y, z] = [0, 1, 2].map(|at| PI * (2.0 * point[at].unwrap() - 1.0));
        libm::sin(x) * (1.0 + 0.1 * z * z * z * z) + 7.0 * libm::sin(y) * libm::sin(y)
    }

    /// The first-order and the total effect of each of its variables, in closed form.
    fn known() -> [[f64; 2]; 3] {
        let fourth = 0.1 * PI * PI * PI * PI;
        let (x, y) = (0.5 * (1.0 + fourth / 5.0) * (1.0 + fourth / 5.0), 49.0 / 8.0);
        let both = fourth * fourth * (1.0 / 18.0 - 1.0 / 50.0);
        [[x, x + both], [y, y], [0.0, both]].map(|parts| parts.map(|part| part / (x + y + both)))
    }

    fn assert_closed_form(method: Method) {
        let design = design(Sample { points: 5 * 8_192, method }, 3, 1);
        let found = design.importance(|at| Some(ishigami(&design.points[at].0)));

        assert_eq!(Vec::from_iter(found.iter().map(|(path, _)| *path)), ["0", "1", "2"]);
        for ((_, found), [first_order, total]) in found.iter().zip(known()) {
            assert!((found.first_order.estimate - first_order).abs() < 0.02, "{found:?}");
            assert!((found.total.estimate - total).abs() < 0.02, "total effect of {found:?}");
        }
    }

    #[test]
    fn the_importance_from_sobol_points_is_that_of_the_closed_form() {
        assert_closed_form(Method::Sobol);
    }

    #[test]
    fn the_importance_from_a_latin_hypercube_is_that_of_the_closed_form() {
        assert_closed_form(Method::Latin);
    }

    #[test]
    fn a_latin_hypercube_has_one_point_in_each_slice_of_each_axis() {
        let points = Sample { points: 5 * 37, method: Method::Latin }.points(3, 1);

        for (end, axis) in [0, 4].into_iter().flat_map(|end| (0..3).map(move |axis| (end, axis))) {
            let slices: std::collections::BTreeSet<usize> =
                points.chunks(5).map(|block| (37.0 * block[end][axis]) as usize).collect();
            assert!(slices.into_iter().eq(0..37));
        }
    }

    #[test]
    fn nine_of_ten_intervals_of_a_small_sample_hold_the_closed_form() {
        for method in [Method::Sobol, Method::Latin] {
            let mut held = [0; 2];
            for seed in 0..50 {
                let design = design(Sample { points: 5 * 128, method }, 3, seed);
                for (path, found) in design.importance(|at| Some(ishigami(&design.points[at].0))) {
                    let truth = known()[path.parse::<usize>().unwrap()];
                    for (kind, share) in [found.first_order, found.total].iter().enumerate() {
                        held[kind] += usize::from((share.low..=share.high).contains(&truth[kind]));
                    }
                }
            }
            assert!(held.iter().all(|held| *held >= 135), "{method:?}: {held:?} of 150");
        }
    }

    /// A stored sweep finds its configurations by these values.
    #[test]
    fn the_points_of_a_campaign_stay_the_same() {
        let range = Range::read(&toml::toml! { low = "10ms" high = "2s" scale = "log" }).unwrap();
        let first = |method| {
            let points = Sample { points: 96, method }.points(1, 1);
            [0, 2, 95].map(|at| range.at(points[at][0]).to_string()).join(" ")
        };
        insta::assert_snapshot!([Method::Sobol, Method::Latin].map(first).join("\n"));
    }
}
