//! Tests of `hms-dataset`.

mod any_text;
mod committed;
mod exports;
mod headerless;
mod shared_data;
mod synth;
