//! The cases in which the gate has rejected a candidate. Every later one has to pass them.

use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::{Cases, Figure, Judged, Rise, Stopped, Table};

use super::screening::Stall;
use crate::plan::conditions::Condition;

/// The worst cases of a setback, on which candidates are tried, and those of them that run first.
pub(super) const CASES: usize = 6;
const FIRST_CASES: usize = 2;
/// A candidate passes these cases if its rise, scaled to all cases, is at most this share of what
/// the gate rejects. It still meets the whole gate before it is recommended.
const MARGIN: f64 = 0.9;

/// A regression test for later candidates: the cases in which an earlier one has failed.
#[derive(Clone, Debug)]
pub(crate) enum Hazard {
    /// It was worse there, or did harm.
    Setback(Box<WorstCases>),
    /// The stall of such a setback, at any length. A milder wait escapes the one that has rejected
    /// a candidate, but may end just before a longer one does.
    AnyLength(Stall),
    /// It has exceeded a limit on these seeds.
    Limits(Condition, Vec<Seed>),
}

impl Hazard {
    /// The position of the service that has the fault, if it is one.
    pub(crate) fn service(&self) -> Option<usize> {
        match self {
            Hazard::Setback(cases) => cases.service,
            Hazard::AnyLength(stall) => stall.site.service(),
            Hazard::Limits(..) => None,
        }
    }
}

/// The few cases in which a setback was greatest.
#[derive(Clone, Debug)]
pub(crate) struct WorstCases {
    cases: Cases,
    figure: Figure,
    entry: usize,
    /// That candidate's mean rise in them, and the most that passes.
    rise: f64,
    allowed: f64,
    service: Option<usize>,
}

impl WorstCases {
    /// Keeps the worst cases of a `rise` that is `size` times what the gate rejects.
    pub(crate) fn new(
        judged: &Judged,
        rise: &Rise,
        size: f64,
        service: Option<usize>,
    ) -> WorstCases {
        let (cases, in_worst) = judged.worst_cases(rise, CASES);
        WorstCases {
            cases,
            figure: rise.figure,
            entry: rise.entry,
            rise: in_worst.max(f64::EPSILON),
            allowed: MARGIN * in_worst.max(0.0) / size.max(1.0),
            service,
        }
    }

    /// Their fault, such as `when cart is slow`.
    pub(super) fn condition(&self) -> &str {
        &self.cases.condition
    }

    /// Runs a stack in these cases. Returns the share of the setback by which it exceeds what is
    /// allowed (0 if it passes), and the number of trials.
    pub(super) fn excess(
        &self,
        table: &Table<'_>,
        stack: &Configuration,
    ) -> Result<(f64, usize), Stopped> {
        let all = self.cases.seeds.len();
        let rise_in = |count: usize| {
            let cases = Cases { seeds: self.cases.seeds[..count].to_vec(), ..self.cases.clone() };
            Ok(cases.compare(table, stack)?.paired.rise(self.figure, self.entry).by)
        };
        let excess = |rise: f64| (rise - self.allowed).max(0.0) / self.rise;

        // Most candidates keep all of the setback or none of it, which the first cases show. But
        // one collapse or duplicate write is harm, so only all cases can clear those.
        let first = FIRST_CASES.min(all);
        let rise = rise_in(first)?;
        let is_cleared = self.figure == Figure::Errors && rise <= self.allowed / 2.0;
        if is_cleared || rise >= self.rise {
            return Ok((excess(rise), first));
        }
        Ok((excess(rise_in(all)?), all))
    }
}
