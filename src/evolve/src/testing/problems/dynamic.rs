//! FDA1–3: fronts and optima that move with time.
//!
//! Farina, Deb and Amato, "Dynamic multiobjective optimization problems: test cases,
//! approximations, and applications", IEEE Transactions on Evolutionary Computation 8 (2004). 1:
//! the optimal genomes move, the front stays; 2: the front changes its shape; 3: both. Time is a
//! number that the caller sets; a change is one step of 1/10 (the paper's severity n_T = 10).

use std::f64::consts::PI;

use crate::genome::Bounds;
use crate::run::{Evaluation, Problem};

/// A problem at a moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Fda {
    number: u8,
    /// The moment.
    pub time: f64,
}

impl Fda {
    /// FDA`number` (1 to 3) at time 0; `None` for other numbers.
    pub fn new(number: u8) -> Option<Self> {
        (1..=3).contains(&number).then_some(Fda { number, time: 0.0 })
    }

    /// The problem after so many changes.
    pub fn after(self, changes: u64) -> Self {
        Fda { time: changes as f64 / 10.0, ..self }
    }

    /// Ranges of the variables: 20 for FDA1, 31 for FDA2, 30 for FDA3.
    pub fn bounds(self) -> Bounds {
        let count = match self.number {
            1 => 20,
            2 => 31,
            _ => 30,
        };
        let (mut low, high) = (vec![-1.0; count], vec![1.0; count]);
        low[0] = 0.0;
        Bounds::new(low, high).expect("the ranges of the paper are ranges")
    }

    fn wave(self) -> f64 {
        libm::sin(0.5 * PI * self.time)
    }

    /// The second objective of the front, given the first.
    pub fn front(self, first: f64) -> f64 {
        match self.number {
            1 => 1.0 - first.sqrt(),
            2 => {
                let h = 0.75 + 0.7 * self.wave();
                // With the last group at its best value, -1, its sum is that of squares around h.
                1.0 - libm::pow(first, 1.0 / (h + 15.0 * (1.0 + h) * (1.0 + h)))
            }
            _ => {
                let g = 1.0 + self.wave().abs();
                g * (1.0 - (first / g).sqrt())
            }
        }
    }

    /// Both objectives.
    pub fn objectives_of(self, x: &[f64]) -> [f64; 2] {
        let wave = self.wave();
        match self.number {
            1 => {
                let g = 1.0 + x[1..].iter().map(|x| (x - wave) * (x - wave)).sum::<f64>();
                [x[0], g * (1.0 - (x[0] / g).sqrt())]
            }
            2 => {
                let h = 0.75 + 0.7 * wave;
                let (second, third) = x[1..].split_at(15);
                let g = 1.0 + second.iter().map(|x| x * x).sum::<f64>();
                let power = h + third.iter().map(|x| (x - h) * (x - h)).sum::<f64>();
                [x[0], g * (1.0 - libm::pow(x[0] / g, 1.0 / power))]
            }
            _ => {
                let first = libm::pow(x[0].max(0.0), libm::pow(10.0, 2.0 * wave));
                let g = 1.0
                    + wave.abs()
                    + x[1..].iter().map(|x| (x - wave.abs()) * (x - wave.abs())).sum::<f64>();
                [first, g * (1.0 - (first / g).sqrt())]
            }
        }
    }
}

impl Problem for Fda {
    type Genome = Vec<f64>;

    fn objectives(&self) -> usize {
        2
    }

    fn evaluate(&self, genome: &Vec<f64>, evaluation: &mut Evaluation) {
        evaluation.objectives.extend(self.objectives_of(genome));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_optimum_moves_with_time() {
        for changes in [0, 3, 10, 27] {
            let first = Fda::new(1).unwrap().after(changes);
            let mut genome = vec![first.wave(); 20];
            genome[0] = 0.25;
            assert_eq!(first.objectives_of(&genome), [0.25, 0.5]);
            let third = Fda::new(3).unwrap().after(changes);
            let mut genome = vec![third.wave().abs(); 30];
            genome[0] = 0.4;
            let [f, value] = third.objectives_of(&genome);
            assert!((value - third.front(f)).abs() < 1e-12);
            let second = Fda::new(2).unwrap().after(changes);
            let mut genome = vec![0.0; 31];
            genome[16..].fill(-1.0);
            genome[0] = 0.3;
            let [f, value] = second.objectives_of(&genome);
            assert!((value - second.front(f)).abs() < 1e-12);
        }
    }
}
