//! Tests of `hms-stack`.

mod datasets;
mod node;
