//! Policies of the health part on data from the field.

mod nab;
mod perseus;
