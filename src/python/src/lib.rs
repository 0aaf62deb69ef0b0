//! `hms._native`: the calls from Python into the laboratory and the command.
//!
//! Only plain values and Arrow streams cross. The interface for users, with defaults and
//! documentation, is the Python code in `hms/`; the types of this module are in `hms/_native.pyi`.

mod benchmark;
mod campaigns;
mod charts;
mod command;
mod control;
mod episode;
mod errors;
mod export;
mod import;
mod optimizer;
mod plan;
mod problem;
mod review;
mod run;
mod signals;
mod statistics;
mod store;
mod table;
mod workers;

#[pyo3::pymodule]
mod _native {
    #[pymodule_export]
    use crate::{
        benchmark::Benchmark,
        campaigns::{confirm, evolve, sweep},
        charts::charts,
        command::{clean_up, command, simulator_version},
        control::ControlledRun,
        episode::Episode,
        export::export_settings,
        import::{ModelCheck, import_system},
        optimizer::{Optimizer, hypervolume},
        plan::{Plan, PlanFolder},
        problem::Problem,
        review::review,
        run::{Inputs, Run},
        statistics::{
            bootstrap_interval, effect_size, enough, holm, paired_test, quantile_interval,
            sample_size, superiority, t_interval, warmup,
        },
        table::Table,
        workers::run_job,
    };
}
