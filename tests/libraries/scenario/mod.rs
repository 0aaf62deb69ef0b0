//! Tests of `hms-scenario`.

mod committed;
mod errors;
mod exports;
mod fallback_responses;
mod reference;
mod robustness;
mod walking;
