//! When an agent gets a work probe, by how long its work takes. A probe is late after
//! `checks.latency_ratio` times the usual time, and after more while that rests on few responses.

use hms_machine::{Duration, Instant};

use crate::health::checks::CheckConfiguration;

/// Weight of the newest response in the usual time.
const WEIGHT: f64 = 0.1;

/// Probes in a row that may outlast the usual time. Long work varies, but two probes that both take
/// many times as long mean a fault.
const LATE_MAX: u32 = 2;

/// The usual time of an agent that has never responded: the longest work that is expected.
const UNMEASURED: Duration = Duration::from_secs(60);

/// A long probe is followed by a pause of this many times its length, so that probes take at most
/// a fifth of one worker.
const PAUSE: u64 = 4;

/// An exponentially weighted mean, in which the first value counts no more than the others.
#[derive(Clone, Copy, Debug, Default)]
struct Mean {
    value: Duration,
    /// The sum of the weights, which grows from 0 towards 1.
    weight: f64,
}

impl Mean {
    fn add(&mut self, elapsed: Duration) {
        self.weight += WEIGHT * (1.0 - self.weight);
        let share = WEIGHT / self.weight;
        self.value = self.value.mul_f64(1.0 - share).saturating_add(elapsed.mul_f64(share));
    }

    /// What the true mean may be: ten times the value after one response, twice after seven. The
    /// first responses are too quick on average, since the slow ones are still under way.
    fn upper_bound(self) -> Duration {
        self.value.mul_f64(self.weight.recip())
    }
}

/// How an agent responds to work probes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pace {
    /// Smoothed time that a synthetic request takes.
    synthetic: Option<Mean>,
    /// The same for real requests, which may also wait for other services.
    real: Option<Mean>,
    /// When the newest probe that is under way was sent.
    asked: Option<Instant>,
    /// Probes in a row that got no response in time.
    late: u32,
    /// When the last probe ended and how long it took, if it succeeded.
    success: Option<(Instant, Duration)>,
}

impl Pace {
    /// A probe is sent, because none is under way or those that are come too late.
    pub(super) fn sent(&mut self, now: Instant) {
        self.success = None;
        if self.asked.replace(now).is_some() {
            self.late = self.late.saturating_add(1);
        }
    }

    /// Whether a probe has had no response yet.
    pub(super) fn is_under_way(&self) -> bool {
        self.asked.is_some()
    }

    /// A probe got a response; `elapsed`: how long its work took, if it succeeded.
    pub(super) fn handle_response(&mut self, elapsed: Option<Duration>, now: Instant) {
        self.forget();
        if let Some(elapsed) = elapsed {
            self.synthetic.get_or_insert_default().add(elapsed);
            self.success = Some((now, elapsed));
        }
    }

    /// Real requests got a response, after this time on average.
    pub(super) fn served(&mut self, elapsed: Duration) {
        self.late = 0;
        self.real.get_or_insert_default().add(elapsed);
    }

    /// The process has ended, and with it all that was under way.
    pub(super) fn forget(&mut self) {
        *self = Pace { synthetic: self.synthetic, real: self.real, ..Pace::default() };
    }

    /// Whether a response may still come: work that takes seconds is no failure where it always
    /// does.
    pub(super) fn waits(&self, configuration: &CheckConfiguration, now: Instant) -> bool {
        let Some(asked) = self.asked else { return false };
        let measured = self.means().map(Mean::upper_bound).min();
        let (usual, late_max) = measured.map_or((UNMEASURED, 1), |usual| (usual, LATE_MAX));
        self.late < late_max
            && now.saturating_since(asked) < usual.mul_f64(configuration.latency_ratio)
    }

    /// Whether to leave an agent alone that shows no sign of a fault. Work that is shorter than
    /// `checks.error_window` gets no pause, because its probes are needed to fill that window.
    pub(super) fn pauses(&self, configuration: &CheckConfiguration, now: Instant) -> bool {
        let Some(((at, last), usual)) = self.success.zip(self.usual()) else { return false };
        // One stalled probe raises the mean for long.
        let usual = usual.min(last);
        usual > configuration.error_window && now.saturating_since(at) < usual.saturating_mul(PAUSE)
    }

    /// The shorter of the two times: after a fault, one of them may still contain waits that are
    /// over.
    pub(super) fn usual(&self) -> Option<Duration> {
        self.means().map(|mean| mean.value).min()
    }

    fn means(&self) -> impl Iterator<Item = Mean> {
        self.synthetic.into_iter().chain(self.real)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    fn pace(usual: u64, asked: u64) -> Pace {
        let mut pace = Pace::default();
        for _ in 0..200 {
            pace.handle_response(Some(Duration::from_millis(usual)), at(0));
        }
        pace.sent(at(asked));
        pace
    }

    #[test]
    fn a_response_is_waited_for_as_long_as_the_work_usually_takes_and_some_times_more() {
        let configuration = CheckConfiguration::default();
        let (quick, long) = (pace(10, 1_000), pace(5_000, 1_000));
        assert!(quick.waits(&configuration, at(1_049)) && !quick.waits(&configuration, at(1_051)));
        assert!(long.waits(&configuration, at(25_999)) && !long.waits(&configuration, at(26_001)));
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
        long.handle_response(None, at(0));
        long.sent(at(60_000));
        assert!(long.waits(&configuration, at(60_200)));
    }

    #[test]
    fn the_fewer_responses_there_were_the_longer_the_next_is_waited_for() {
        let seconds_waited = |responses| {
            let mut pace = Pace::default();
            (0..responses).for_each(|_| pace.served(Duration::from_secs(1)));
            pace.sent(at(0));
            let times = (500..).step_by(1_000).map(at);
            times.take_while(|now| pace.waits(&CheckConfiguration::default(), *now)).count()
        };
        assert_eq!([0, 1, 7, 50].map(seconds_waited), [300, 50, 10, 5]);
    }

    #[test]
    fn only_a_long_probe_that_succeeds_is_followed_by_a_pause() {
        let pauses = |usual, is_ok: bool, now| {
            let mut pace = pace(usual, 0);
            pace.handle_response(is_ok.then_some(Duration::from_millis(usual)), at(0));
            pace.pauses(&CheckConfiguration::default(), at(now))
        };
        assert!(pauses(5_000, true, 19_900) && !pauses(5_000, true, 20_100));
        assert!(!pauses(5_000, false, 200) && !pauses(500, true, 200));
    }

    #[test]
    fn a_stalled_probe_does_not_delay_those_after_a_quick_one() {
        let mut pace = pace(10, 0);
        pace.handle_response(Some(Duration::from_secs(60)), at(0));
        pace.handle_response(Some(Duration::from_millis(10)), at(0));
        assert!(!pace.pauses(&CheckConfiguration::default(), at(200)));
    }

    #[test]
    fn waits_for_other_services_and_responses_that_a_fault_has_delayed_do_not_make_work_long() {
        let mut pace = Pace::default();
        pace.served(Duration::from_secs(2));
        assert_eq!(pace.usual(), Some(Duration::from_secs(2)));
        pace.handle_response(Some(Duration::from_millis(4)), at(0));
        pace.served(Duration::from_secs(2));
        assert_eq!(pace.usual(), Some(Duration::from_millis(4)));
        let mut hung = Pace::default();
        hung.served(Duration::from_millis(10));
        hung.handle_response(Some(Duration::from_secs(300)), at(0));
        assert_eq!(hung.usual(), Some(Duration::from_millis(10)));
    }
}
