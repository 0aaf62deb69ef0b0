//! Tests of `hms-trial`.

mod call_scripts;
mod committed;
mod controllers;
mod counter_cases;
mod detection;
mod laws;
mod live_record;
mod papers;
mod parts;
mod real_systems;
mod scenarios;
mod scripts;
mod stack_files;
mod systems;
