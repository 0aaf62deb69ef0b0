//! Playing a run that has ended: the selected instant moves on by itself.

use hms_machine::{Duration, Instant};

use super::run::{Band, FAULTS_SHOWN};

/// After a fault begins, this many simulated seconds are played at [`SLOW_SPEED`].
pub const SLOW_FOR: f64 = 4.0;
const SLOW_SPEED: f64 = 1.5;

/// State of the player.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Player {
    /// Whether the instant moves.
    pub plays: bool,
    /// Simulated seconds per second.
    pub speed: f64,
}

/// At this speed, a fault and its repair take seconds to watch.
const SPEED: f64 = 20.0;

impl Default for Player {
    fn default() -> Self {
        Player { plays: false, speed: SPEED }
    }
}

impl Player {
    /// The instant after `seconds` of wall time, and whether the end has been reached. The player
    /// stops at the beginning of each fault, and shows what follows slowly.
    pub fn advanced(
        &self,
        from: Instant,
        seconds: f64,
        end: Instant,
        faults: &[Band],
    ) -> (Instant, bool) {
        let now = from.as_secs_f64();
        let faults = if faults.len() < FAULTS_SHOWN { faults } else { &[] };
        let is_slow = faults.iter().any(|fault| (fault.from..fault.from + SLOW_FOR).contains(&now));
        let speed = if is_slow { self.speed.min(SLOW_SPEED) } else { self.speed };
        let mut step = (seconds * speed).max(0.0);
        if let Some(next) = faults.iter().find(|fault| fault.from > now) {
            // A microsecond more, so that rounding does not leave the player before the fault.
            step = step.min(next.from - now + 1e-6);
        }
        let next = from.saturating_add(Duration::from_secs_f64(step));
        (next.min(end), next >= end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_instant_moves_with_the_speed_and_stays_at_the_end() {
        let player = Player { plays: true, speed: 20.0 };
        let at = |seconds: u64| Instant::from_nanos(seconds * 1_000_000_000);
        assert_eq!(player.advanced(at(10), 0.5, at(180), &[]), (at(20), false));
        assert_eq!(player.advanced(at(175), 0.5, at(180), &[]), (at(180), true));
    }

    #[test]
    fn the_player_slows_down_at_a_fault_and_speeds_up_again() {
        let player = Player { plays: true, speed: 20.0 };
        let faults =
            [Band { from: 15.0, until: 40.0, name: String::new(), caption: String::new() }];
        let after = |from: f64| {
            let from = Instant::ZERO + Duration::from_secs_f64(from);
            let (next, _) = player.advanced(from, 1.0, Instant::MAX, &faults);
            (next.as_secs_f64() * 1e3).round() / 1e3
        };
        assert_eq!([after(10.0), after(15.0), after(20.0)], [15.0, 16.5, 40.0]);
    }
}
