//! Active health checks by the caller, as HAProxy makes them (`check inter fall rise`,
//! `observe layer7 on-error mark-down`).
//!
//! The caller asks each replica whether it is up, one interval after the previous check has ended.
//! A check that gets no response in time has failed. Checks are HTTP requests to a path
//! of their own: they do not see errors of real requests, but may wait behind them.

use hms_machine::{Duration, Instant};

use crate::tunables::{mins, ms, parameters, secs};

parameters! {
    /// Parameters of active health checks. The defaults are those of HAProxy.
    pub struct ActiveCheckConfiguration("active_check") {
        enabled: bool = switch(false),
            "Each caller checks the replicas that it calls, and sends no calls to those that are \
             down (HAProxy: `check` with `option httpchk`).";
        interval: Duration = duration(ms(10), mins(10), secs(2)),
            "Time between two checks of a replica (`inter`). Shorter: \
             faster detection, more checks.";
        timeout: Duration = duration(ms(0), mins(10), ms(0)),
            "Time after which a check without a response has failed (Envoy: `timeout`). 0: the \
             interval, as in HAProxy.";
        fall: u32 = integer(1, 100, 3),
            "Failed checks in a row that mark a replica as down (`fall`).";
        rise: u32 = integer(1, 100, 2),
            "Passed checks in a row that mark a replica as up again (`rise`).";
        observe: bool = switch(false),
            "Failed calls mark a replica as down too, even the last one (`observe layer7 on-error \
             mark-down`). As in HAProxy 2.6, an error or a timeout that is retried does not \
             count.";
        error_limit: u32 = integer(1, 1_000, 10),
            "Failed calls in a row that mark a replica as down, with `observe` (`error-limit`). A \
             passed check begins the count again.";
    }
}

/// One caller's checks of the replicas of one service. Replicas are known by their position.
#[derive(Clone, Debug)]
pub struct ActiveChecks {
    configuration: ActiveCheckConfiguration,
    /// Empty while checks are off.
    replicas: Vec<Replica>,
}

#[derive(Clone, Copy, Debug)]
struct Replica {
    up: bool,
    /// Checks in a row whose result contradicts `up`.
    contrary: u32,
    /// Failed calls in a row. Without `observe` they are counted, but do nothing.
    errors: u32,
    /// When the check that is under way was sent.
    sent: Option<Instant>,
    /// When that check times out, or the next one is sent.
    due: Instant,
}

/// What the caller has to do about a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckAction {
    /// Send it a check.
    Send,
    /// It gets no more calls.
    Down,
    /// It gets calls again.
    Up,
}

impl ActiveChecks {
    /// Checks `replicas` replicas, all of which count as up.
    pub fn new(configuration: ActiveCheckConfiguration, replicas: usize, now: Instant) -> Self {
        let mut checks = ActiveChecks { configuration, replicas: Vec::new() };
        checks.resize(replicas, now);
        checks
    }

    /// Takes other parameters, but stays on or off.
    pub(crate) fn reconfigure(&mut self, new: ActiveCheckConfiguration) {
        if !self.configuration.observe {
            self.replicas.iter_mut().for_each(|replica| replica.errors = 0);
        }
        self.configuration =
            ActiveCheckConfiguration { enabled: self.configuration.enabled, ..new };
    }

    /// Spreads the first checks evenly over the next interval. `phase`, from 0 to 1, is the place
    /// of the first replica in it. It should be drawn, since a real fault begins at any point
    /// between two checks.
    pub fn start(&mut self, now: Instant, phase: f64) {
        let count = self.replicas.len() as f64;
        for (position, replica) in self.replicas.iter_mut().enumerate() {
            let share = (phase + position as f64 / count).fract();
            replica.due = now.saturating_add(self.configuration.interval.mul_f64(share));
        }
    }

    /// Checks so many replicas from now on. Added ones count as up, and are checked at once.
    pub fn resize(&mut self, replicas: usize, now: Instant) {
        if self.configuration.enabled {
            let added = Replica { up: true, contrary: 0, errors: 0, sent: None, due: now };
            self.replicas.resize(replicas, added);
        }
    }

    /// Whether a replica may get calls.
    pub fn is_up(&self, position: usize) -> bool {
        self.replicas.get(position).is_none_or(|replica| replica.up)
    }

    /// Whether all replicas may get calls.
    pub fn all_up(&self) -> bool {
        self.replicas.iter().all(|replica| replica.up)
    }

    /// When [`ActiveChecks::on_timeout`] is due next.
    pub fn deadline(&self) -> Option<Instant> {
        self.replicas.iter().map(|replica| replica.due).min()
    }

    /// Sends the checks that are due, and counts those that have timed out.
    pub fn on_timeout(&mut self, now: Instant, mut act: impl FnMut(usize, CheckAction)) {
        for position in 0..self.replicas.len() {
            let replica = &mut self.replicas[position];
            if replica.due > now {
                continue;
            }
            if let Some(sent) = replica.sent {
                self.checked(position, sent, false, now)
                    .into_iter()
                    .for_each(|action| act(position, action));
            } else {
                replica.sent = Some(now);
                let ActiveCheckConfiguration { timeout, interval, .. } = self.configuration;
                replica.due =
                    now.saturating_add(if timeout.is_zero() { interval } else { timeout });
                act(position, CheckAction::Send);
            }
        }
    }

    /// The check that was sent at `sent` has ended. A late response is ignored.
    pub fn checked(
        &mut self,
        position: usize,
        sent: Instant,
        ok: bool,
        now: Instant,
    ) -> Option<CheckAction> {
        let replica =
            self.replicas.get_mut(position).filter(|replica| replica.sent == Some(sent))?;
        replica.sent = None;
        replica.due = now.saturating_add(self.configuration.interval);
        if ok {
            replica.errors = 0;
        }
        replica.contrary = if ok == replica.up { 0 } else { replica.contrary + 1 };
        let needed = if replica.up { self.configuration.fall } else { self.configuration.rise };
        if replica.contrary < needed {
            return None;
        }
        (replica.up, replica.contrary) = (ok, 0);
        Some(if ok { CheckAction::Up } else { CheckAction::Down })
    }

    /// The calls to a replica that have failed since its last good call or check; `None` while
    /// checks are off.
    pub(crate) fn failures_in_a_row(&self, position: usize) -> Option<u32> {
        self.replicas.get(position).map(|replica| replica.errors)
    }

    /// A call to the replica has succeeded or failed.
    pub fn observe(&mut self, position: usize, ok: bool) -> Option<CheckAction> {
        let replica = self.replicas.get_mut(position)?;
        replica.errors = if ok { 0 } else { replica.errors + 1 };
        if !self.configuration.observe || replica.errors < self.configuration.error_limit {
            return None;
        }
        (replica.errors, replica.contrary) = (0, 0);
        std::mem::replace(&mut replica.up, false).then_some(CheckAction::Down)
    }

    /// Forgets all failures, and reports the replicas that were down.
    pub fn forget(&mut self, mut was_down: impl FnMut(usize)) {
        for (position, replica) in self.replicas.iter_mut().enumerate() {
            (replica.errors, replica.contrary) = (0, 0);
            if !std::mem::replace(&mut replica.up, true) {
                was_down(position);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ON: ActiveCheckConfiguration = ActiveCheckConfiguration {
        timeout: Duration::ZERO,
        enabled: true,
        interval: secs(1),
        fall: 2,
        rise: 3,
        observe: true,
        error_limit: 2,
    };

    /// Runs the next check of the only replica; `None`: it gets no response.
    fn check(checks: &mut ActiveChecks, response: Option<bool>) -> Option<CheckAction> {
        let now = checks.deadline().expect("checks are on");
        checks.on_timeout(now, |_, action| assert_eq!(action, CheckAction::Send));
        let Some(ok) = response else {
            let mut verdict = None;
            checks.on_timeout(now + ON.interval, |_, action| verdict = Some(action));
            assert_eq!(
                checks.checked(0, now, true, now + ON.interval),
                None,
                "a late answer is ignored"
            );
            return verdict;
        };
        checks.checked(0, now, ok, now)
    }

    #[test]
    fn a_replica_falls_and_rises_by_results_in_a_row() {
        let mut checks = ActiveChecks::new(ON, 1, Instant::ZERO);
        let falling = [Some(false), Some(true), Some(false), None]
            .map(|response| check(&mut checks, response));
        assert_eq!(falling, [None, None, None, Some(CheckAction::Down)]);
        let rising = [true, false, true, true, true].map(|ok| check(&mut checks, Some(ok)));
        assert_eq!(rising, [None, None, None, None, Some(CheckAction::Up)]);
    }

    #[test]
    fn failed_calls_mark_even_the_last_replica_as_down_unless_a_check_passes_between_them() {
        let mut checks = ActiveChecks::new(ON, 1, Instant::ZERO);
        assert_eq!(checks.observe(0, false), None);
        check(&mut checks, Some(true));
        assert_eq!(
            [checks.observe(0, false), checks.observe(0, false)],
            [None, Some(CheckAction::Down)]
        );
        let mut blind =
            ActiveChecks::new(ActiveCheckConfiguration { observe: false, ..ON }, 1, Instant::ZERO);
        assert_eq!([blind.observe(0, false), blind.observe(0, false)], [None, None]);
    }
}
