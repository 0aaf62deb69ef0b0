//! Tests of `hms-metrics`.

mod documentation;
mod promtool;
