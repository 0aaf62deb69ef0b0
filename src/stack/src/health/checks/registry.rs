//! The registry of checks: schedules their readings and reports changes of their status.
//!
//! [`Checks::due`] returns the readings to request now, [`Checks::report`] takes readings,
//! requested or not, and both report changes of status. A requested reading that has not arrived
//! when the next is due counts as missed, unless `due` itself was called late: then the monitor was
//! stopped, not the subject (Dadgar et al. 2018, Lifeguard's local health).

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

use hms_machine::{Cause, Draw, Duration, Instant, Level};

use super::{Check, Reading, ReadingKind, Standard, Status, Subject, SubjectKey};
use crate::collections::VecMap;

/// A policy that looks at readings of many subjects through checks.
#[derive(Clone, Debug, Default)]
pub struct Checks {
    /// By subject, in the order of registration.
    entries: VecMap<SubjectKey, Vec<Entry>>,
    agenda: BinaryHeap<Reverse<Appointment>>,
    registered: u64,
}

/// When the next reading of a check is due. The earliest comes first, then the oldest check.
#[derive(Clone, Copy, Debug)]
struct Appointment {
    due: Instant,
    id: u64,
    subject: Subject,
    /// Position of the check among those of its subject.
    position: usize,
}

impl Appointment {
    fn key(&self) -> u128 {
        u128::from(self.due.as_nanos()) << 64 | u128::from(self.id)
    }
}

impl PartialEq for Appointment {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Appointment {}

impl PartialOrd for Appointment {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Appointment {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

/// How readings come to a check.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Schedule {
    /// They are asked for.
    Pull {
        /// What to ask for.
        what: ReadingKind,
        /// Time from one to the next.
        every: Duration,
        /// Share, 0..1, by which each of these times is lengthened or shortened at random.
        jitter: f64,
        /// When to ask first.
        first: Instant,
    },
    /// They come by themselves, or were asked for by another check.
    Push,
}

/// A check to register.
#[derive(Debug)]
pub struct Registration {
    /// What the check is called, in reports.
    pub name: &'static str,
    /// The subject.
    pub subject: Subject,
    /// How readings come to it.
    pub schedule: Schedule,
    /// The judge.
    pub check: Box<dyn Check>,
}

/// A reading to ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Due {
    /// The subject.
    pub subject: Subject,
    /// What.
    pub what: ReadingKind,
}

/// The status of a check has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    /// What the check is called.
    pub name: &'static str,
    /// The subject.
    pub subject: Subject,
    /// Before.
    pub from: Status,
    /// Now.
    pub to: Status,
}

#[derive(Clone, Debug)]
struct Entry {
    name: &'static str,
    subject: Subject,
    schedule: Schedule,
    check: Box<dyn Check>,
    status: Status,
    /// A bit for each kind of reading that the check uses or asks for.
    kinds: u16,
    /// Whether a reading was asked for and has not come.
    asked: bool,
}

impl Checks {
    /// A registry without checks.
    pub fn new() -> Self {
        Checks::default()
    }

    /// Adds a check; its status is unknown until its first reading.
    pub fn register(&mut self, registration: Registration) {
        let Registration { name, subject, schedule, check } = registration;
        let id = self.registered;
        self.registered += 1;
        let entries = self.entries.get_or_default(subject.key());
        let position = entries.len();
        if let Schedule::Pull { first, .. } = schedule {
            self.agenda.push(Reverse(Appointment { due: first, id, subject, position }));
        }
        let is_asked_for = |kind| matches!(schedule, Schedule::Pull { what, .. } if what == kind);
        let kinds =
            ReadingKind::ALL.into_iter().filter(|kind| check.uses(*kind) || is_asked_for(*kind));
        let kinds = kinds.map(|kind| 1 << kind as u16).sum();
        let entry =
            Entry { name, subject, schedule, check, status: Status::Unknown, kinds, asked: false };
        entries.push(entry);
    }

    /// Takes all checks of a subject off: it has left, or starts anew and is to be registered
    /// again.
    pub fn remove(&mut self, subject: Subject) {
        if self.entries.remove(&subject.key()).is_some() {
            self.agenda.retain(|Reverse(appointment)| appointment.subject != subject);
        }
    }

    /// Gives other parameters to all checks. Their periods change after the next reading.
    pub(crate) fn reconfigure(&mut self, standard: &Standard) {
        for entry in self.entries.values_mut().flatten() {
            entry.check.reconfigure(standard);
            if let Schedule::Pull { what, every, jitter, .. } = &mut entry.schedule {
                (*every, *jitter) = (standard.period(*what), standard.checks.jitter);
            }
        }
    }

    /// When to call [`Checks::due`] next.
    pub fn deadline(&self) -> Option<Instant> {
        self.agenda.peek().map(|Reverse(first)| first.due)
    }

    /// Readings to ask for by `now`, in order of their times, and what follows from those that did
    /// not come. `draw` gives the jitter.
    pub fn due(
        &mut self,
        now: Instant,
        draw: &mut Draw,
        mut ask: impl FnMut(Due),
        mut report: impl FnMut(Change),
    ) {
        while let Some(mut first) = self.agenda.peek_mut().filter(|first| first.0.due <= now) {
            let Appointment { due, subject, position, .. } = first.0;
            let entries = self.entries.get_mut(&subject.key());
            let entry = &mut entries.expect("the agenda names checks that are there")[position];
            let Schedule::Pull { what, every, jitter, .. } = entry.schedule else {
                unreachable!("only checks that ask are on the agenda")
            };
            ask(Due { subject: entry.subject, what });
            let step = every
                .mul_f64(1.0 + jitter * (2.0 * draw.uniform() - 1.0))
                .max(Duration::from_nanos(1));
            let late = now.saturating_since(due) >= every;
            let missed = std::mem::replace(&mut entry.asked, true) && !late;
            // From the time at which it was due, so that wake-ups that are a little late do
            // not add up; a long sleep is not caught up.
            let next = due.saturating_add(step);
            first.0.due = if next > now { next } else { now.saturating_add(step) };
            if missed {
                let status = entry.check.missed(now);
                entry.turn(status, &mut report);
            }
        }
    }

    /// A requested reading is not needed, because there is better information.
    pub fn excuse(&mut self, subject: Subject, kind: ReadingKind) {
        for entry in self.entries.get_mut(&subject.key()).into_iter().flatten() {
            if let Schedule::Pull { what, .. } = entry.schedule {
                entry.asked &= what != kind;
            }
        }
    }

    /// Hands a reading to all checks of its subject.
    pub fn report(
        &mut self,
        subject: Subject,
        reading: &Reading,
        now: Instant,
        mut report: impl FnMut(Change),
    ) {
        let Some(entries) = self.entries.get_mut(&subject.key()) else { return };
        let kind = reading.kind();
        for entry in entries.iter_mut().filter(|entry| entry.kinds & 1 << kind as u16 != 0) {
            let status = entry.check.observe(reading, now);
            if let Schedule::Pull { what, .. } = entry.schedule {
                entry.asked &= what != kind;
            }
            entry.turn(status, &mut report);
        }
    }

    /// The worst status of a subject's checks; of equally bad ones that of the check registered
    /// first. Unknown if no check has one.
    pub fn status(&self, subject: Subject) -> Status {
        let statuses = self.of(subject).map(|(_, status)| status);
        // A check without readings does not hide the status of the others.
        statuses
            .filter(|status| *status != Status::Unknown)
            .reduce(Status::worse)
            .unwrap_or(Status::Unknown)
    }

    /// Whether all faults of a subject with such a cause are about to be over, or there are none.
    pub fn mending(&self, subject: Subject, such: impl Fn(Cause) -> bool) -> bool {
        let entries = self.entries.get(&subject.key()).into_iter().flatten();
        let mut bad = entries.filter(|entry| {
            entry.status.level() >= Level::Degraded && entry.status.cause().is_some_and(&such)
        });
        bad.all(|entry| entry.check.mending())
    }

    /// Every check of a subject with its status, in the order of registration.
    pub fn of(&self, subject: Subject) -> impl Iterator<Item = (&'static str, Status)> + '_ {
        self.entries
            .get(&subject.key())
            .into_iter()
            .flatten()
            .map(|entry| (entry.name, entry.status))
    }

    /// Whether a subject has a check.
    pub fn watches(&self, subject: Subject) -> bool {
        self.entries.contains_key(&subject.key())
    }

    /// All subjects that have checks.
    pub fn subjects(&self) -> impl Iterator<Item = Subject> + '_ {
        self.entries.values().filter_map(|entries| Some(entries.first()?.subject))
    }
}

impl Entry {
    fn turn(&mut self, status: Option<Status>, report: &mut impl FnMut(Change)) {
        let Some(to) = status else { return };
        let from = std::mem::replace(&mut self.status, to);
        if from != to {
            report(Change { name: self.name, subject: self.subject, from, to });
        }
    }
}
