//! Genetic optimization: genomes, operators, algorithms behind one `ask` and `tell`, noise, proof,
//! indicators and test problems.
//!
//! NSGA-II finds the trade-off between x² and (x − 2)², which is every x from 0 to 2:
//!
//! ```standalone_crate
//! use hms_evolve::algorithms::{Algorithm, standard};
//! use hms_evolve::genome::Bounds;
//! use hms_evolve::scores::Measured;
//! use hms_machine::Seed;
//!
//! let space = Bounds::new(vec![-10.0], vec![10.0])?;
//! let (population_size, objectives) = (20, 2);
//! let settings = standard::generational(population_size, objectives);
//! let mut search = standard::nsga2(space, settings, Seed(1));
//!
//! for _ in 0..1_000 {
//!     let candidate = search.ask().expect("every earlier result was told");
//!     let (id, x) = (candidate.id, candidate.genome[0]);
//!     search.tell(id, Measured::feasible(&[x * x, (x - 2.0) * (x - 2.0)]));
//! }
//!
//! let population = search.population();
//! let pareto_front = population.front();
//! assert!(pareto_front.len() >= 10);
//! assert!(pareto_front.iter().all(|&row| (-0.1..2.1).contains(&population.genomes[row][0])));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! There are three roles. A *problem* evaluates a genome. An *algorithm* chooses the genome to try
//! next; it is a plain value, a pure function of its settings, its seed and the results that it was
//! told, and it can be stored and continued bit for bit. A *driver* connects the two, with whatever
//! threads, machines and clocks it likes; the crate itself has none of these.
//!
//! ```text
//!   genome + operators + survival ──> algorithm ──ask──> driver ──> problem
//!                                        ^                  │
//!                                        └─────── tell ─────┘
//! ```
//!
//! Where to begin: [`genome`] for what can be evolved, [`algorithms::standard`] for ready
//! algorithms, [`run::Run`] for a search with its records, [`noise`] when two evaluations of the
//! same genome give different results, [`proof`] for statistical tests of claims.
//! `examples/own_genome.rs` evolves a genome type that the crate does not know.
//!
//! Everything is minimised. A failed evaluation is data. The crate knows nothing of what is
//! optimized, and has no thread, clock, file or environment.
//!
//! The tests hold each algorithm to published figures. Two shortfalls are known: on DTLZ4, one seed
//! of 20 loses an end of NSGA-III's Pareto front, and on FDA3, one change of 48 takes eleven
//! generations to follow instead of ten.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

pub mod algorithms;
mod eigen;
pub mod genome;
pub mod indicators;
mod linear;
pub mod noise;
pub mod operators;
pub mod proof;
mod random;
pub mod run;
pub mod scores;
pub mod survival;
pub mod testing;

pub use random::{Rng, weighted_position};
