//! The first sentence of a summary: what was injected, and what clients saw of it.

use std::fmt;

use hms_machine::Duration;
use hms_machine::format::{self, counted};
use hms_scenario::model::Scenario;
use hms_trial::{ObjectiveKind, Outcome, Unit, omitted_requests};

use super::with_unit;

/// Smallest error rate that two decimals of a percentage can show.
const SMALLEST_SHOWN: f64 = 0.0001;

/// The facts that the sentence states.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Headline {
    faults: usize,
    /// `None` for a run without requests.
    error_rate: Option<f64>,
    /// That of the requests that were sent, if clients of closed loads omitted others.
    sent_error_rate: Option<f64>,
    outages: usize,
    outage_time: Duration,
    ends_in_outage: bool,
    missed_slos: usize,
}

impl Headline {
    pub(super) fn of(scenario: &Scenario, outcome: &Outcome, missed_slos: usize) -> Self {
        let has_omitted = omitted_requests(scenario, &outcome.recorder) > 0;
        Headline {
            faults: outcome.schedule.faults.len().max(outcome.incidents.len()),
            error_rate: outcome.value(ObjectiveKind::ClientLoss),
            sent_error_rate: outcome.value(ObjectiveKind::SentLoss).filter(|_| has_omitted),
            outages: outcome.outages.len(),
            outage_time: outcome
                .outages
                .iter()
                .fold(Duration::ZERO, |sum, outage| sum + outage.length),
            ends_in_outage: outcome.outages.iter().any(|outage| outage.end.is_none()),
            missed_slos,
        }
    }

    fn outages_clause(&self) -> String {
        if self.ends_in_outage {
            return "the run ended in an outage".to_owned();
        }
        match self.outages {
            0 => "clients saw no outage".to_owned(),
            1 => format!("clients saw 1 outage of {}", format::duration(self.outage_time)),
            count => format!(
                "clients saw {count} outages, {} in total",
                format::duration(self.outage_time)
            ),
        }
    }
}

impl fmt::Display for Headline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.faults {
            0 => f.write_str("Without faults, ")?,
            count => write!(f, "With {}, ", counted(count, "fault"))?,
        }
        match self.error_rate {
            None => f.write_str("the run measured no client requests")?,
            Some(rate) => {
                let failures = match self.sent_error_rate {
                    Some(sent) => format!(
                        "{} of sent requests failed ({} with those not sent)",
                        with_unit(sent, Unit::Ratio),
                        with_unit(rate, Unit::Ratio)
                    ),
                    None => failures_clause(rate),
                };
                write!(f, "{failures} and {}", self.outages_clause())?;
            }
        }
        match self.missed_slos {
            0 => f.write_str("."),
            1 => f.write_str("; 1 SLO was missed."),
            count => write!(f, "; {count} SLOs were missed."),
        }
    }
}

fn failures_clause(error_rate: f64) -> String {
    if error_rate == 0.0 {
        "no request failed".to_owned()
    } else if error_rate < SMALLEST_SHOWN {
        format!("under {} of requests failed", with_unit(SMALLEST_SHOWN, Unit::Ratio))
    } else {
        format!("{} of requests failed", with_unit(error_rate, Unit::Ratio))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_states_faults_error_rate_outages_and_missed_slos() {
        let calm = Headline { error_rate: Some(0.0), ..Headline::default() };
        let rough = Headline {
            faults: 3,
            error_rate: Some(0.25),
            outages: 2,
            outage_time: Duration::from_secs(12),
            ..calm
        };
        for (headline, expected) in [
            (calm, "Without faults, no request failed and clients saw no outage."),
            (
                Headline { faults: 1, error_rate: None, ..calm },
                "With 1 fault, the run measured no client requests.",
            ),
            (
                Headline { error_rate: Some(1e-6), missed_slos: 1, ..calm },
                "Without faults, under 0.01 % of requests failed and clients saw no outage; 1 SLO \
                 was missed.",
            ),
            (
                rough,
                "With 3 faults, 25.00 % of requests failed and clients saw 2 outages, 12.0 s in \
                 total.",
            ),
            (
                Headline { ends_in_outage: true, ..rough },
                "With 3 faults, 25.00 % of requests failed and the run ended in an outage.",
            ),
            (
                Headline { sent_error_rate: Some(0.075), outages: 1, ..rough },
                "With 3 faults, 7.50 % of sent requests failed (25.00 % with those not sent) and \
                 clients saw 1 outage of 12.0 s.",
            ),
        ] {
            assert_eq!(headline.to_string(), expected);
        }
    }
}
