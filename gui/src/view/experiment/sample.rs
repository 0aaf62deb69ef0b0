//! A sampled sweep: its form, and what its effects say.

use hms_results::plots::Chart;
use hms_study::sensitivity::BLOCKS_MIN;
use toml_edit::{InlineTable, Value};

use super::design::{Varied, split_unit};

const OVERLAP: &str = "their intervals overlap. More points narrow them.";

/// Points from the ranges of several values.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// What varies, each with a range such as `1 to 5` or `5 ms to 250 ms, log`.
    pub ranges: Vec<Varied>,
    /// The configurations. They come in blocks of two more than there are ranges.
    pub points: usize,
}

impl Sample {
    /// A sample of the first two among some `choices` that are numbers.
    pub fn first(choices: &[Varied]) -> Sample {
        Sample {
            ranges: choices.iter().filter_map(Varied::as_range).take(2).collect(),
            points: 256,
        }
    }

    /// The number of its points in whole blocks.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn configurations(&self) -> Result<usize, String> {
        if self.ranges.is_empty() {
            return Err("Add a range.".to_owned());
        }
        self.ranges.iter().try_for_each(|varied| varied.range().map(drop))?;

        let block = self.ranges.len() + 2;
        if self.points < BLOCKS_MIN * block {
            return Err(format!("These ranges need at least {} points.", BLOCKS_MIN * block));
        }
        Ok(self.points / block * block)
    }
}

impl Varied {
    /// The same from its first value to its last; `None` unless these are two numbers.
    pub fn as_range(&self) -> Option<Varied> {
        let list = self.list().ok()?;
        let text = |value: &Value| value.to_string().trim().trim_matches('"').to_owned();
        let [low, high] = [list.iter().next()?, list.iter().last()?].map(text);

        let range = Varied { path: self.path.clone(), values: format!("{low} to {high}") };
        (low != high && range.range().is_ok()).then_some(range)
    }

    /// Its range as a campaign has it.
    pub(super) fn range(&self) -> Result<InlineTable, String> {
        let wrong = || "Write a range as “1 to 5”, or as “5 ms to 250 ms, log”.".to_owned();
        let (ends, scale) = self.values.split_once(',').unwrap_or((&self.values, ""));
        let (low, high) = ends.split_once(" to ").ok_or_else(wrong)?;

        let mut range = InlineTable::new();
        for (key, end) in [("low", low), ("high", high)] {
            split_unit(end).ok_or_else(wrong)?;
            let end = end.replace(' ', "");
            range.insert(key, end.parse().unwrap_or_else(|_| end.into()));
        }
        match scale.trim() {
            "" => {}
            "log" => _ = range.insert("scale", "log".into()),
            _ => return Err(wrong()),
        }
        Ok(range)
    }
}

/// The headline of a chart of effects. A setting matters most only if the interval of its total
/// effect lies above those of all others.
pub(super) fn sentence(effects: &Chart) -> Option<String> {
    let total = effects.curves.last()?;
    let [_, share] = *total.points.first()?;
    let ([low, high], others) = total.interval.split_first()?;
    let (name, other_names) = effects.ticks.split_first()?;

    let is_apart = |[_, other_high]: &[f64; 2]| other_high < low;
    let rivals = other_names.iter().zip(others).filter(|(_, interval)| !is_apart(interval));
    let rivals: Vec<&str> = rivals.map(|(name, _)| name.as_str()).collect();
    Some(match rivals[..] {
        [] => format!(
            "{name} matters most: its total effect is {share:.0} % of the variance \
             (95 % interval {low:.0} to {high:.0} %)."
        ),
        [rival] => format!("The effects of {name} and {rival} cannot be told apart: {OVERLAP}"),
        _ => format!(
            "The effects of {name} and {} others cannot be told apart: {OVERLAP}",
            rivals.len()
        ),
    })
}

#[cfg(test)]
mod tests {
    use hms_results::plots::ChartCurve;

    use super::*;

    #[test]
    fn no_setting_matters_most_while_the_intervals_overlap() {
        let of = |interval: [[f64; 2]; 3]| {
            let points = vec![[0.0, 60.0], [1.0, 30.0], [2.0, 20.0]];
            let total = ChartCurve { points, interval: interval.to_vec(), ..ChartCurve::default() };
            let ticks = ["Attempts", "Pause", "Timeout"].map(str::to_owned).to_vec();
            sentence(&Chart { ticks, curves: vec![total], ..Chart::default() }).unwrap()
        };

        assert!(
            of([[50.0, 70.0], [20.0, 40.0], [10.0, 30.0]]).starts_with("Attempts matters most")
        );
        let wide_third = of([[50.0, 70.0], [20.0, 40.0], [-15.0, 55.0]]);
        assert!(wide_third.starts_with("The effects of Attempts and Timeout cannot"));
        let all = of([[20.0, 100.0], [0.0, 60.0], [0.0, 40.0]]);
        assert!(all.starts_with("The effects of Attempts and 2 others cannot"));
    }

    #[test]
    fn a_range_has_two_numbers_and_may_be_logarithmic() {
        let varied = |values: &str| Varied { path: String::new(), values: values.to_owned() };
        let range = |values| varied(values).range().map(|range| range.to_string());

        assert_eq!(range("1 to 5").unwrap(), "{ low = 1, high = 5 }");
        assert_eq!(
            range("5 ms to 1 s, log").unwrap(),
            r#"{ low = "5ms", high = "1s", scale = "log" }"#
        );
        for wrong in ["", "1, 2", "on to off", "1 to 5, 3 values"] {
            assert!(range(wrong).is_err(), "{wrong}");
        }
        assert_eq!(varied("1 s, 2 s, 5 s").as_range(), Some(varied("1s to 5s")));
        assert_eq!(varied("false, true").as_range(), None);
    }
}
