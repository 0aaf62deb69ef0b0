//! Variations of boxes of numbers as one type, so that an adaptive choice can hold different ones.

use serde::{Deserialize, Serialize};

use super::crossover::{Blend, SimulatedBinary, Uniform};
use super::mutation::{Cauchy, Gaussian, Polynomial};
use super::{Applied, CovarianceVariation, DifferentialVariation, Pipeline, Variation};
use crate::genome::{Positional, Reals};
use crate::random::Rng;

/// One of the variations for boxes of numbers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RealOperator {
    /// SBX and polynomial mutation: coordinate by coordinate, near the parents.
    SimulatedBinary(Pipeline<SimulatedBinary, Polynomial>),
    /// BLX-alpha and normal steps that follow success: wider, for smooth valleys.
    Blend(Pipeline<Blend, Gaussian>),
    /// Exchange of coordinates and Cauchy steps: long jumps, for rugged landscapes.
    Exchange(Pipeline<Uniform, Cauchy>),
    /// Steps along differences: for landscapes whose axes are not the coordinates'.
    Differential(DifferentialVariation),
    /// Steps of a learned shape: for long valleys that lie across the coordinates.
    Covariance(CovarianceVariation),
}

impl RealOperator {
    /// All five with usual parameters for `variables` coordinates.
    ///
    /// A choice by survival sees little of the worth of the last, which keeps its own rate of
    /// survival below a fifth: for one objective in a long valley it is far better alone.
    pub fn usual(variables: usize) -> Vec<RealOperator> {
        let rate = 1.0 / variables.max(1) as f64;
        let polynomial = Polynomial { rate, eta: 20.0 };
        let gaussian = Gaussian { rate, sigma: 0.1, adaptation: 0.02 };
        vec![
            RealOperator::SimulatedBinary(Pipeline {
                crossover_rate: 0.9,
                crossover: SimulatedBinary::new(15.0),
                mutation: polynomial,
            }),
            RealOperator::Blend(Pipeline {
                crossover_rate: 0.9,
                crossover: Blend { alpha: 0.3 },
                mutation: gaussian,
            }),
            RealOperator::Exchange(Pipeline {
                crossover_rate: 0.9,
                crossover: Uniform,
                mutation: Cauchy { rate, scale: 0.01 },
            }),
            RealOperator::Differential(DifferentialVariation {
                factor: 0.7,
                crossover_rate: 1.0,
                mutation: polynomial,
            }),
            RealOperator::Covariance(CovarianceVariation::new(variables)),
        ]
    }
}

impl<S: Reals + Positional<Symbol = f64>> Variation<S> for RealOperator {
    fn vary(
        &mut self,
        space: &S,
        parents: [&Vec<f64>; 2],
        children: [&mut Vec<f64>; 2],
        rng: &mut Rng,
    ) -> Applied {
        match self {
            RealOperator::SimulatedBinary(inner) => inner.vary(space, parents, children, rng),
            RealOperator::Blend(inner) => inner.vary(space, parents, children, rng),
            RealOperator::Exchange(inner) => inner.vary(space, parents, children, rng),
            RealOperator::Differential(inner) => inner.vary(space, parents, children, rng),
            RealOperator::Covariance(inner) => inner.vary(space, parents, children, rng),
        }
    }

    fn learn(&mut self, applied: Applied, survived: bool) {
        match self {
            RealOperator::SimulatedBinary(inner) => Variation::<S>::learn(inner, applied, survived),
            RealOperator::Blend(inner) => Variation::<S>::learn(inner, applied, survived),
            RealOperator::Exchange(inner) => Variation::<S>::learn(inner, applied, survived),
            RealOperator::Differential(inner) => Variation::<S>::learn(inner, applied, survived),
            RealOperator::Covariance(inner) => Variation::<S>::learn(inner, applied, survived),
        }
    }
}
