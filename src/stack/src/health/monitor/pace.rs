//! How long an agent takes for its work, and so for how long the response to a work probe is waited
//! for.

use hms_machine::{Duration, Instant};

use crate::health::checks::CheckConfiguration;

/// Weight of the newest response in the usual time.
const WEIGHT: f64 = 0.1;

/// Probes in a row that may outlast the usual time. Long work varies, but two probes that both take
/// many times as long mean a fault.
const LATE_MAX: u32 = 2;

/// Time for the response of an agent of which nothing is known.
const FIRST_WAIT: Duration = Duration::from_secs(60);

/// How an agent responds to work probes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pace {
    /// Smoothed time that a synthetic request takes.
    synthetic: Option<Duration>,
    /// The same for real requests, which may also wait for other services.
    real: Option<Duration>,
    /// When the newest probe that is under way was sent.
    asked: Option<Instant>,
    /// Probes in a row that got no response in time.
    late: u32,
}

impl Pace {
    /// A probe is sent, because none is under way or those that are come too late.
    pub(super) fn sent(&mut self, now: Instant) {
        if self.asked.replace(now).is_some() {
            self.late = self.late.saturating_add(1);
        }
    }

    /// A probe got a response; `elapsed`: how long its work took, if it succeeded.
    pub(super) fn handle_response(&mut self, elapsed: Option<Duration>) {
        self.forget();
        self.synthetic =
            elapsed.map(|elapsed| smoothed(self.synthetic, elapsed)).or(self.synthetic);
    }

    /// Real requests got a response, after this time on average.
    pub(super) fn served(&mut self, elapsed: Duration) {
        self.late = 0;
        self.real = Some(smoothed(self.real, elapsed));
    }

    /// The process has ended, and with it all that was under way.
    pub(super) fn forget(&mut self) {
        (self.asked, self.late) = (None, 0);
    }

    /// Whether a response may still come: work that takes seconds is no failure where it always
    /// does.
    pub(super) fn waits(&self, configuration: &CheckConfiguration, now: Instant) -> bool {
        let (patience, late_max) = match self.usual() {
            Some(usual) => (usual.mul_f64(configuration.latency_ratio), LATE_MAX),
            // An agent that has never responded may do long work.
            None => (FIRST_WAIT, 1),
        };
        self.late < late_max && self.asked.is_some_and(|at| now.saturating_since(at) < patience)
    }

    /// The shorter of the two times: after a fault, one of them may still contain waits that are
    /// over.
    pub(super) fn usual(&self) -> Option<Duration> {
        self.synthetic.into_iter().chain(self.real).min()
    }
}

fn smoothed(usual: Option<Duration>, elapsed: Duration) -> Duration {
    usual.map_or(elapsed, |usual| {
        usual.mul_f64(1.0 - WEIGHT).saturating_add(elapsed.mul_f64(WEIGHT))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    fn pace(usual: u64, asked: u64) -> Pace {
        let mut pace = Pace::default();
        pace.handle_response(Some(Duration::from_millis(usual)));
        pace.sent(at(asked));
        pace
    }

    #[test]
    fn a_response_is_waited_for_as_long_as_the_work_usually_takes_and_some_times_more() {
        let configuration = CheckConfiguration::default();
        let (quick, long) = (pace(10, 1_000), pace(5_000, 1_000));
        assert!(quick.waits(&configuration, at(1_049)) && !quick.waits(&configuration, at(1_050)));
        assert!(long.waits(&configuration, at(25_999)) && !long.waits(&configuration, at(26_000)));
        assert!(!Pace::default().waits(&configuration, at(0)), "nothing was asked");
    }

    #[test]
    fn after_two_probes_without_a_response_in_time_every_further_one_counts_until_one_gets_a_response()
     {
        let configuration = CheckConfiguration::default();
        let mut long = pace(5_000, 0);
        long.sent(at(25_000));
        assert!(long.waits(&configuration, at(25_200)), "one probe may take long");
        long.sent(at(50_000));
        assert!(!long.waits(&configuration, at(50_200)));
        long.sent(at(50_200));
        assert!(!long.waits(&configuration, at(50_400)));
        long.handle_response(None);
        long.sent(at(60_000));
        assert!(long.waits(&configuration, at(60_200)));
    }

    #[test]
    fn an_agent_that_has_never_responded_has_a_minute_and_no_more() {
        let configuration = CheckConfiguration::default();
        let mut silent = Pace::default();
        silent.sent(at(0));
        assert!(
            silent.waits(&configuration, at(59_999)) && !silent.waits(&configuration, at(60_000))
        );
        silent.sent(at(60_000));
        assert!(!silent.waits(&configuration, at(60_200)));
    }

    #[test]
    fn waits_for_other_services_and_responses_that_a_fault_has_delayed_do_not_make_work_long() {
        let mut pace = Pace::default();
        pace.served(Duration::from_secs(2));
        assert_eq!(pace.usual(), Some(Duration::from_secs(2)));
        pace.handle_response(Some(Duration::from_millis(4)));
        pace.served(Duration::from_secs(2));
        assert_eq!(pace.usual(), Some(Duration::from_millis(4)));
        let mut hung = Pace::default();
        hung.served(Duration::from_millis(10));
        hung.handle_response(Some(Duration::from_secs(300)));
        assert_eq!(hung.usual(), Some(Duration::from_millis(10)));
    }
}
