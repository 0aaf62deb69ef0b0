//! What plain numbers count. Times are written with their units.

/// The unit of a plain number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A count of these.
    Of(&'static str),
    /// A share of one.
    Share,
    /// A factor.
    Times,
}
