//! Where recovery turns into collapse: for several loads, the least strength of a fault that causes
//! one.

use hms_machine::Seed;
use hms_results::plots::{Chart, ChartCurve};
use serde::Serialize;

use super::damage::{Effect, Probe};
use super::faults::{Fault, Faults, LEVELS};
use super::problem::StressError;
use super::shrink::lowest;

/// Percent of the scenario's load.
const LOADS: [u32; 5] = [60, 80, 100, 120, 140];

/// The trials along the boundary of one find.
#[derive(Clone, Debug, Serialize)]
pub struct Boundary {
    /// The name and unit of what was varied.
    pub strength: &'static str,
    /// The faults of the find; the first was varied.
    pub faults: String,
    /// All that were tried, by load.
    pub points: Vec<BoundaryPoint>,
}

/// One load and strength.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct BoundaryPoint {
    /// A multiple of the scenario's load.
    pub load: f64,
    /// In the unit of [`Boundary::strength`].
    pub strength: f64,
    /// Whether most seeds collapsed.
    pub collapses: bool,
    /// False where the load alone causes a collapse.
    pub has_fault: bool,
}

impl Boundary {
    /// Bisects the strength of the first fault at each load, or its duration if it has none.
    pub(super) fn find(
        probe: &Probe<'_>,
        faults: &Faults,
        seeds: &[Seed],
    ) -> Result<Boundary, StressError> {
        let first = faults[0];
        let majority = seeds.len() / 2 + 1;
        let mut points = Vec::new();
        for load in LOADS.map(|percent| f64::from(percent) / 100.0) {
            if probe.has_effect(&Faults::new(), Effect::Collapse, (majority, seeds), load)? {
                let (_, strength) =
                    probe.space.strength(Fault { strength: 0, duration: 0, ..first });
                points.push(BoundaryPoint { load, strength, collapses: true, has_fault: false });
                continue;
            }
            lowest(LEVELS + 1, |level| {
                let mut faults = faults.clone();
                faults[0] = if first.site.has_strength() {
                    Fault { strength: level, ..first }
                } else {
                    Fault { duration: level, ..first }
                };
                let collapses =
                    probe.has_effect(&faults, Effect::Collapse, (majority, seeds), load)?;
                let (_, strength) = probe.space.strength(faults[0]);
                points.push(BoundaryPoint { load, strength, collapses, has_fault: true });
                Ok::<_, StressError>(collapses)
            })?;
        }
        let (strength, _) = probe.space.strength(first);
        Ok(Boundary { strength, faults: probe.space.clause(faults), points })
    }

    pub(super) fn chart(&self, scenario: &str) -> Chart {
        let at = |point: &BoundaryPoint| [100.0 * point.load, point.strength];
        let dots = |name: &str, kind: (bool, bool)| ChartCurve {
            name: name.to_owned(),
            points: self
                .points
                .iter()
                .filter(|point| (point.collapses, point.has_fault) == kind)
                .map(at)
                .collect(),
            dots: true,
            ..ChartCurve::default()
        };
        let weakest = |of_load: &[BoundaryPoint]| {
            let collapsed =
                of_load.iter().filter(|point| point.collapses).map(|point| point.strength);
            [100.0 * of_load[0].load, collapsed.reduce(f64::min).unwrap_or(f64::NAN)]
        };
        let line = ChartCurve {
            name: "boundary".to_owned(),
            points: self
                .points
                .chunk_by(|point, next| point.load == next.load)
                .map(weakest)
                .collect(),
            dots: false,
            ..ChartCurve::default()
        };
        let mut curves =
            vec![dots("recovers", (false, true)), dots("collapses", (true, true)), line];
        let overloaded = dots("collapses without a fault", (true, false));
        curves.extend(Some(overloaded).filter(|curve| !curve.points.is_empty()));
        Chart {
            title: format!("{scenario}: recovery or collapse"),
            subtitle: format!("Load and strength varied around: {}", self.faults),
            across: "load (% of the scenario's)".to_owned(),
            up: self.strength.to_owned(),
            curves,
            ..Chart::default()
        }
    }
}
