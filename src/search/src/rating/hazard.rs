//! The cases in which the gate has rejected a candidate. Every later one has to pass them.

use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::{Cases, Figure, Judged, Rise, Severity, Stopped, Table};

use crate::plan::conditions::Condition;

/// The worst cases of a setback, on which candidates are tried.
const CASES: usize = 6;
/// A candidate passes these cases if its rise, scaled to all cases, is at most this share of the
/// threshold. It still meets the whole gate before it is recommended.
const MARGIN: f64 = 0.5;

/// Where a candidate has failed.
#[derive(Debug)]
pub(crate) enum Hazard {
    /// It was worse there, or did harm.
    Setback(Box<WorstCases>),
    /// It has exceeded a limit on these seeds.
    Limits(Condition, Vec<Seed>),
}

impl Hazard {
    /// The position of the service that has the fault, if it is one.
    pub(crate) fn service(&self) -> Option<usize> {
        match self {
            Hazard::Setback(cases) => cases.service,
            Hazard::Limits(..) => None,
        }
    }
}

/// The few cases in which a setback was greatest.
#[derive(Debug)]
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
    /// Keeps the worst cases of a `rise` that has reached the threshold of `limit`.
    pub(crate) fn new(
        judged: &Judged,
        rise: &Rise,
        limit: Severity,
        service: Option<usize>,
    ) -> WorstCases {
        let (cases, in_worst) = judged.worst_cases(rise, CASES);
        let size = rise.size(limit).max(rise.size(Severity::Harm)).max(1.0);
        WorstCases {
            cases,
            figure: rise.figure,
            entry: rise.entry,
            rise: in_worst.max(f64::EPSILON),
            allowed: MARGIN * in_worst.max(0.0) / size,
            service,
        }
    }

    /// The trials that a candidate takes here.
    pub(super) fn trials(&self) -> usize {
        self.cases.seeds.len()
    }

    /// How much of the setback a stack keeps; 0 if it passes.
    pub(super) fn excess(&self, table: &Table<'_>, stack: &Configuration) -> Result<f64, Stopped> {
        let paired = self.cases.compare(table, stack)?.paired;
        let rise = paired.rise(self.figure, self.entry).by;
        Ok((rise - self.allowed).max(0.0) / self.rise)
    }
}
