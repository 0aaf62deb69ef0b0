//! Tests of `hms-trial`.

mod committed;
mod detection;
mod papers;
mod real_systems;
mod scaled;
mod scenarios;
mod stack_files;
mod systems;
