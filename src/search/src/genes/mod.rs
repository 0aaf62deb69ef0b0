//! Genomes and configurations: the parameters of the stack as genes, and back.
//!
//! [`Genes`] knows the range and scale of each parameter that is searched (from the walk over the
//! parameters, narrowed by reach and by the campaign), where a gene has no effect because its
//! component is off, and the values of all other parameters (the baseline).
//!
//! **Contract.** [`Genes::decode`] is total: every row of numbers gives a configuration that the
//! stack accepts, without conflicts. If the values of two parameters are not allowed together, both
//! are moved, step by step, towards the baseline, which is free of conflicts. This repair may leave
//! a narrowed range, but never that of the parameter. Numbers are rounded to three digits: a
//! heartbeat of 123.456789 ms has no use, and configurations that are practically equal are
//! measured only once.

mod conflicts;
pub(crate) mod policies;
pub(crate) mod rules;
pub(crate) mod wanted;

pub(crate) use conflicts::repair;
use hms_evolve::genome::Record;
use hms_evolve::genome::record::{
    Condition, Domain, Gene, GeneError, Scale as GeneScale, Value as GeneValue,
};
use hms_inputs::effects::dependencies::{Dependence, dependence, switch_of};
use hms_inputs::parameters::{number, parameters, with_values};
use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_settings::Key;
use hms_stack::{Configuration, Scale, Tunable, Value};
pub(crate) use hms_trial::genes::{attempts, dial, difference, space, traced};

/// End of the logarithmic part of a range that includes zero: below this share of the greatest
/// value, a gene means zero.
pub(crate) const ZERO_BELOW: f64 = 1e-3;

/// How far numbers may move if a campaign does not say, as a factor.
pub(crate) const REACH: f64 = 10.0;
/// Equal steps through a range. Over two decades, each is a factor of about 1.5.
const STEPS: u32 = 12;
/// The same for an algorithm as published, which takes its numbers for continuous. Three digits
/// allow no more.
const FINE_STEPS: u32 = 1_000;

/// A narrowed range of a parameter.
#[derive(Clone, Debug, PartialEq)]
pub struct Range {
    /// Parameter.
    pub name: &'static str,
    /// Least and greatest value, inside the parameter's own; for durations in seconds.
    pub numbers: Option<(f64, f64)>,
    /// The choices that are left.
    pub choices: Option<Vec<&'static str>>,
    /// How its values are spread, if not as usual.
    pub scale: Option<Scale>,
}

/// A parameter that is a gene.
#[derive(Clone, Debug)]
struct GeneParameter {
    tunable: Tunable,
    /// Added to whole numbers, so that a logarithmic range begins at 1 or more.
    shift: i64,
    /// Below this many seconds a duration is zero.
    zero_below: f64,
}

/// The parameters that are searched.
#[derive(Clone, Debug)]
pub struct Genes {
    record: Record,
    places: Vec<GeneParameter>,
    base: Configuration,
}

impl Genes {
    /// Genes for the parameters called `names`, in the order of the walk, except that parameters on
    /// which others depend come first. Parameters that can never matter (their component is off in
    /// `base` and its switch is not a gene) are left out. `reach` bounds how far a number may move
    /// from `base`, as a factor; `ranges` override it.
    ///
    /// # Errors
    /// [`GeneError`] where a range is empty.
    pub fn new(
        base: Configuration,
        names: &[&str],
        reach: f64,
        ranges: &[Range],
    ) -> Result<Genes, GeneError> {
        let mut chosen: Vec<(u8, Gene, GeneParameter)> = Vec::new();
        let all = parameters(&base);
        let is_gene = |name: &str| names.contains(&name);
        for (tunable, value) in all.iter().filter(|(tunable, _)| is_gene(tunable.name)) {
            let decided = |on: &str, values: &[GeneValue]| {
                let present =
                    all.iter().find(|(other, _)| other.name == on).map(|(_, value)| *value);
                present.is_none_or(|present| values.contains(&plain(present, 0)))
            };
            let switch = switch_of(tunable.name);
            let on = vec![GeneValue::Switch(true)];
            let choice = dependence(tunable.name).map(|found| (found.on, admitting(found, ranges)));
            let dead_switch = switch != tunable.name && !is_gene(&switch) && !decided(&switch, &on);
            let dead_choice = choice.as_ref().is_some_and(|(on, values)| {
                if is_gene(on) { values.is_empty() } else { !decided(on, values) }
            });
            if dead_switch || dead_choice {
                continue;
            }
            let (depth, condition) = match choice.filter(|(on, _)| is_gene(on)) {
                Some((on, values)) => (2, Some(Condition { gene: on.to_owned(), values })),
                None if switch != tunable.name && is_gene(&switch) => {
                    (1, Some(Condition { gene: switch, values: on }))
                }
                None => (0, None),
            };
            let range = ranges.iter().find(|range| range.name == tunable.name);
            let (domain, place) = domain(tunable, *value, reach, range);
            let unit = if matches!(tunable.default, Value::Duration(_)) { "s" } else { "" };
            let gene =
                Gene { name: tunable.name.to_owned(), unit: unit.to_owned(), domain, condition };
            chosen.push((depth, gene, place));
        }
        chosen.shared_sort_by_key(|(depth, _, _)| *depth);
        let places = chosen.iter().map(|(_, _, place)| place.clone()).collect();
        let record = Record::new(chosen.into_iter().map(|(_, gene, _)| gene).collect())?;
        Ok(Genes { record, places, base })
    }

    /// The space of genomes.
    pub fn record(&self) -> &Record {
        &self.record
    }

    /// The parameters that are genes, in the order of the genome.
    pub fn tunables(&self) -> impl ExactSizeIterator<Item = &Tunable> {
        self.places.iter().map(|place| &place.tunable)
    }

    /// The configuration that supplies everything outside the genes.
    pub fn base(&self) -> &Configuration {
        &self.base
    }

    /// Which genes matter in a genome.
    pub fn active(&self, genome: &[f64]) -> Vec<bool> {
        self.record.active(genome)
    }

    /// The configuration that a genome stands for.
    pub fn decode(&self, genome: &[f64]) -> Configuration {
        let decoded = self.record.decode(genome);
        let values: Vec<(&str, Value)> = self
            .places
            .iter()
            .zip(decoded)
            .filter_map(|(place, value)| Some((place.tunable.name, place.value(&value?))))
            .collect();
        repair(with_values(&self.base, &values), &self.base)
    }

    /// The genome nearest to a configuration: a value outside a gene's range is moved to the end of
    /// the range.
    pub fn encode(&self, configuration: &Configuration) -> Vec<f64> {
        let present = parameters(configuration);
        let values: Vec<Option<GeneValue>> = self
            .places
            .iter()
            .zip(self.record.genes())
            .map(|(place, gene)| {
                let value = present
                    .iter()
                    .find(|(tunable, _)| tunable.name == place.tunable.name)
                    .map(|(_, value)| *value)?;
                clamped(&gene.domain, plain(value, place.shift))
            })
            .collect();
        self.record.encode(&values).expect("values were moved into the ranges of their genes")
    }
}

impl GeneParameter {
    /// The parameter's value for a gene's.
    fn value(&self, value: &GeneValue) -> Value {
        let found = match (self.tunable.default, value) {
            (Value::Duration(_), GeneValue::Real(seconds)) => {
                Value::Duration(self.duration(*seconds))
            }
            (Value::Integer(_), GeneValue::Integer(count)) => {
                Value::Integer(u32::try_from(count - self.shift).unwrap_or(0))
            }
            (Value::Real(_), GeneValue::Real(number)) => Value::Real(rounded(*number)),
            (Value::Switch(_), GeneValue::Switch(on)) => Value::Switch(*on),
            (Value::Choice(present), GeneValue::Choice(name)) => Value::Choice(
                self.tunable
                    .choices
                    .iter()
                    .find(|known| *known == name)
                    .copied()
                    .unwrap_or(present),
            ),
            (
                Value::Duration(_)
                | Value::Integer(_)
                | Value::Real(_)
                | Value::Switch(_)
                | Value::Choice(_),
                _,
            ) => {
                unreachable!("the gene of {} is of its kind", self.tunable.name)
            }
        };
        // Rounding may have moved the value just outside the range.
        if self.tunable.admits(found) { found } else { nearest(&self.tunable, found) }
    }

    fn duration(&self, seconds: f64) -> Duration {
        if seconds < self.zero_below {
            Duration::ZERO
        } else {
            Duration::from_nanos((rounded(seconds) * 1e9).round() as u64)
        }
    }
}

/// Three significant digits.
pub(crate) fn rounded(number: f64) -> f64 {
    format!("{number:.2e}").parse().expect("a number that was written can be read")
}

/// The end of the range that a value has left.
fn nearest(tunable: &Tunable, value: Value) -> Value {
    let low = number(tunable.low).zip(number(value)).is_some_and(|(low, value)| value < low);
    if low { tunable.low } else { tunable.high }
}

/// The values of a choice under which a parameter matters, as far as the narrowed range contains
/// them.
fn admitting(dependence: &Dependence, ranges: &[Range]) -> Vec<GeneValue> {
    let left = ranges
        .iter()
        .find(|range| range.name == dependence.on)
        .and_then(|range| range.choices.as_ref());
    let wanted =
        dependence.values.iter().filter(|name| left.is_none_or(|left| left.contains(*name)));
    wanted.map(|name| GeneValue::Choice((*name).to_owned())).collect()
}

/// The value in the engine's terms.
fn plain(value: Value, shift: i64) -> GeneValue {
    match value {
        Value::Duration(duration) => GeneValue::Real(duration.as_secs_f64()),
        Value::Integer(count) => GeneValue::Integer(i64::from(count) + shift),
        Value::Real(number) => GeneValue::Real(number),
        Value::Switch(on) => GeneValue::Switch(on),
        Value::Choice(name) => GeneValue::Choice(name.to_owned()),
    }
}

fn clamped(domain: &Domain, value: GeneValue) -> Option<GeneValue> {
    match (domain, value) {
        (Domain::Real { low, high, .. }, GeneValue::Real(number)) => {
            Some(GeneValue::Real(number.clamp(*low, *high)))
        }
        (Domain::Integer { low, high, .. }, GeneValue::Integer(count)) => {
            Some(GeneValue::Integer(count.clamp(*low, *high)))
        }
        (Domain::Choice(names), GeneValue::Choice(name)) => {
            names.contains(&name).then_some(GeneValue::Choice(name))
        }
        (Domain::Switch, GeneValue::Switch(on)) => Some(GeneValue::Switch(on)),
        (Domain::Real { .. } | Domain::Integer { .. } | Domain::Switch | Domain::Choice(_), _) => {
            None
        }
    }
}

/// The values of a gene: the parameter's own range, limited to `reach` around `value`; or the
/// campaign's range.
fn domain(
    tunable: &Tunable,
    value: Value,
    reach: f64,
    range: Option<&Range>,
) -> (Domain, GeneParameter) {
    let mut place = GeneParameter { tunable: *tunable, shift: 0, zero_below: 0.0 };
    let choices =
        range.and_then(|range| range.choices.clone()).unwrap_or_else(|| tunable.choices.to_vec());
    let bounds = || {
        let least = number(tunable.low).unwrap_or(0.0);
        let most = number(tunable.high).unwrap_or(0.0);
        if let Some(numbers) = range.and_then(|range| range.numbers) {
            return numbers;
        }
        // The user has chosen that range too.
        if tunable.name.starts_with(hms_stack::script::PREFIX) {
            return (least, most);
        }
        let at = number(value).unwrap_or(0.0);
        // Zero has no multiples: a number with the value zero may take any value.
        // An unset start timeout, though, is a minute for most services.
        let usual =
            if at == 0.0 && tunable.name == Key::SupervisorStartTimeout.name() { 60.0 } else { at };
        let high = if usual > 0.0 { (usual * reach).min(most) } else { most };
        let low = if tunable.scale == Scale::Logarithmic && at > 0.0 {
            (at / reach).max(least)
        } else {
            least
        };
        (low, high)
    };
    let stated = range.and_then(|range| range.scale);
    let spread = scale(stated.unwrap_or(tunable.scale));
    let domain = match tunable.default {
        Value::Switch(_) => Domain::Switch,
        Value::Choice(_) => Domain::Choice(choices.into_iter().map(str::to_owned).collect()),
        Value::Integer(_) => {
            let (low, high) = bounds();
            let low = low.ceil() as i64;
            let high = high.floor() as i64;
            place.shift = if low < 1 { 1 - low } else { 0 };
            Domain::Integer { low: low + place.shift, high: high + place.shift, scale: spread }
        }
        Value::Real(_) => {
            let (low, high) = bounds();
            Domain::Real { low, high, scale: if low > 0.0 { spread } else { GeneScale::Linear } }
        }
        Value::Duration(_) => {
            let (mut low, high) = bounds();
            let is_linear = stated == Some(Scale::Linear);
            if low <= 0.0 && high > 0.0 && !is_linear {
                place.zero_below = high * ZERO_BELOW;
                low = 0.5 * place.zero_below;
            }
            Domain::Real {
                low,
                high,
                scale: if low > 0.0 && !is_linear {
                    GeneScale::Logarithmic
                } else {
                    GeneScale::Linear
                },
            }
        }
    };
    (domain, place)
}

fn scale(scale: Scale) -> GeneScale {
    match scale {
        Scale::Linear => GeneScale::Linear,
        Scale::Logarithmic => GeneScale::Logarithmic,
    }
}

/// The values that a search tries for a setting: the `usual` ones within `reach` of the baseline's
/// or within `range`, and [`STEPS`] over all of that if the campaign states either. `is_fine` always
/// adds [`FINE_STEPS`].
pub(crate) fn values_within(
    tunable: &Tunable,
    baseline: Option<Value>,
    mut usual: Vec<Value>,
    (reach, range): (Option<f64>, Option<&Range>),
    is_fine: bool,
) -> Vec<Value> {
    if baseline.is_none() && range.is_none() {
        return usual;
    }
    let (domain, place) =
        domain(tunable, baseline.unwrap_or(tunable.default), reach.unwrap_or(REACH), range);
    usual.retain(|value| {
        let value = plain(*value, place.shift);
        clamped(&domain, value.clone()) == Some(value)
    });
    let gene = Gene { name: tunable.name.to_owned(), unit: String::new(), domain, condition: None };
    if (is_fine || reach.is_some() || range.is_some() || usual.is_empty())
        && let Ok(record) = Record::new(vec![gene])
    {
        let count = if is_fine { FINE_STEPS } else { STEPS };
        let steps =
            (0..=count).flat_map(|step| record.decode(&[f64::from(step) / f64::from(count)]));
        usual.extend(steps.flatten().map(|value| place.value(&value)));
    }
    usual
}
