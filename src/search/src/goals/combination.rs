//! How the objectives of several scenarios become those of one measurement.

use hms_evolve::noise::objective::Aggregate;
use hms_inputs::Inputs;
use hms_study::pooling::{in_unit, loss};
use hms_study::trials::Measured;
use hms_trial::{Figure, Unit};

use super::{Goals, Target};

/// A scenario of a campaign.
#[derive(Clone, Debug)]
pub struct NamedScenario {
    /// Name of its file, without the ending.
    pub name: String,
    /// What is run; its stack and seed are placeholders.
    pub inputs: Inputs,
}

/// How results on several scenarios become one.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Combination {
    /// Their mean.
    #[default]
    Mean,
    /// The worst of them, in the direction of the objective.
    Worst,
    /// The mean of the worst share (above 0, up to 1).
    Tail(f64),
}

/// Lower limit for the unit in which losses count as multiples. With a smaller unit, negligible
/// losses would look large.
pub(crate) fn noticeable(unit: Unit) -> f64 {
    match unit {
        // One request in a thousand.
        Unit::Ratio => 1e-3,
        Unit::Seconds => 0.1,
        Unit::Count
        | Unit::PerSecond
        | Unit::PerNodeHour
        | Unit::PerNodeSecond
        | Unit::BytesPerNodeSecond
        | Unit::PerCall
        | Unit::ReplicaSeconds => 1.0,
    }
}

/// Combines the measurements of several scenarios into one; the first failure is the failure of the
/// whole. Losses count as multiples of `least`, by scenario and figure, if it is given there.
pub(crate) fn combine(
    goals: &Goals,
    found: Vec<Measured>,
    combination: Combination,
    least: &[Vec<Option<f64>>],
) -> Measured {
    let mut rows = found.into_iter().collect::<Result<Vec<_>, _>>()?;
    if rows.len() == 1 {
        return Ok(rows.remove(0));
    }

    let aggregate = match combination {
        Combination::Mean => Aggregate::Mean,
        Combination::Worst => Aggregate::Worst,
        Combination::Tail(share) => Aggregate::TailMean(share),
    };
    let value = |(place, figure): (usize, &Figure)| {
        let of = |(scenario, row): (usize, &Vec<Option<f64>>)| {
            let mut loss = goals.part(row, figure)?;
            loss.value /= least.get(scenario).and_then(|least| least[place]).unwrap_or(1.0);
            Some(loss)
        };
        let target = Target { aggregate, ..Target::single(figure.clone()) };
        let combined = target.over(rows.iter().enumerate().filter_map(of))?;
        // A run without a mistake has no time between mistakes.
        Some(in_unit(figure, loss(figure, combined))).filter(|value| !value.is_infinite())
    };
    Ok(goals.figures().iter().enumerate().map(value).collect())
}

#[cfg(test)]
mod tests {
    use hms_trial::{DEFINITIONS, ObjectiveKind};

    use super::*;

    const MITIGATION: ObjectiveKind = ObjectiveKind::ServiceRecoveryP95;

    fn goals() -> Goals {
        Goals { targets: vec![Target::single(MITIGATION.into())], constraints: Vec::new() }
    }

    /// A run of some seconds, with faults that were mitigated after this time, or never.
    fn run(seconds: f64, has_faults: bool, mitigation: Option<f64>) -> Measured {
        let mut row = vec![None; DEFINITIONS.len()];
        row[ObjectiveKind::RunLength.index()] = Some(seconds);
        row[ObjectiveKind::Recovered.index()] = has_faults.then_some(1.0);
        row[MITIGATION.index()] = mitigation;
        Ok(row)
    }

    #[test]
    fn never_to_mitigate_in_one_of_two_scenarios_is_worse_than_to_mitigate_late() {
        let loss = |second: Measured, combination| {
            let found = vec![run(100.0, true, Some(1.0)), second];
            let whole = combine(&goals(), found, combination, &[]);
            goals().losses(&whole).unwrap()[0].unwrap().value
        };
        for (combination, never, late) in [
            (Combination::Mean, 15.5, 10.5),
            (Combination::Worst, 30.0, 20.0),
            (Combination::Tail(0.5), 30.0, 20.0),
        ] {
            assert_eq!(loss(run(30.0, true, None), combination), never, "{combination:?}");
            assert_eq!(loss(run(30.0, true, Some(20.0)), combination), late, "{combination:?}");
        }
        assert_eq!(
            loss(run(30.0, false, None), Combination::Mean),
            1.0,
            "nothing called for mitigation in the second"
        );
    }

    #[test]
    fn the_worst_of_scenarios_is_found_by_what_others_lose_there() {
        let least = [10.0, 0.5].map(|least| {
            let mut row = vec![None; DEFINITIONS.len()];
            row[MITIGATION.index()] = Some(least);
            row
        });
        let found = [run(100.0, true, Some(20.0)), run(100.0, true, Some(2.0))];
        let of = |combination, least: &[Vec<Option<f64>>]| {
            let whole = combine(&goals(), found.to_vec(), combination, least).unwrap();
            MITIGATION.value_in(&whole).unwrap()
        };
        assert_eq!((of(Combination::Worst, &[]), of(Combination::Worst, &least)), (20.0, 4.0));
        assert_eq!(of(Combination::Mean, &least), 3.0);
    }
}
