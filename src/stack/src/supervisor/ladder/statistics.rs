//! Success statistics of recovery actions, per cause and rung.

use hms_machine::sorted::SortedMap;
use hms_machine::{Cause, Rung};

use super::LadderConfiguration;

/// The record of one rung against one cause.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Record {
    /// Tries, faded.
    pub tries: f64,
    /// Successes among them.
    pub successes: f64,
    /// How often the rung was passed over for its record since it was last tried.
    pub skipped: u32,
}

/// The records.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Statistics {
    records: SortedMap<(Cause, Rung), Record>,
}

impl Record {
    /// Chance that the next try succeeds, by Laplace's rule of succession: 1/2 without experience.
    pub fn rate(&self) -> f64 {
        (self.successes + 1.0) / (self.tries + 2.0)
    }
}

impl Statistics {
    /// The record of a rung against a cause.
    pub fn record(&self, cause: Cause, rung: Rung) -> Record {
        self.records.get(&(cause, rung)).copied().unwrap_or_default()
    }

    /// A try has ended.
    pub(super) fn record_try(
        &mut self,
        configuration: &LadderConfiguration,
        cause: Cause,
        rung: Rung,
        verified: bool,
    ) {
        let record = self.records.entry((cause, rung)).or_default();
        record.tries += 1.0;
        record.successes += f64::from(u8::from(verified));
        let memory = f64::from(configuration.memory);
        if record.tries > memory {
            record.successes *= memory / record.tries;
            record.tries = memory;
        }
    }

    /// Whether the rung is worth a try by its record. Refusals are counted, so that the rung is
    /// tried again now and then.
    pub(super) fn recommends(
        &mut self,
        configuration: &LadderConfiguration,
        cause: Cause,
        rung: Rung,
    ) -> bool {
        // Isolation is not a recovery and has no record.
        let Some(record) = self.records.get_mut(&(cause, rung)).filter(|_| rung != Rung::Isolate)
        else {
            return true;
        };
        let judged = record.tries >= f64::from(configuration.skip_tries);
        if judged
            && record.rate() < configuration.skip_below
            && record.skipped + 1 < configuration.explore_every
        {
            record.skipped += 1;
            return false;
        }
        record.skipped = 0;
        true
    }
}
