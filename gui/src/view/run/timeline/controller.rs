//! The lanes of a controller: the replicas and the dimmer that each service has had.

use hms_results::plots::{ControlledService, Period};

use super::Track;
use crate::view::lanes::{Lane, Look, Subject};

/// No row of the trace begins such a span, so they are numbered from here on.
const BEYOND_TRACE: u32 = 1 << 31;

/// A lane for each value that has changed. Its spans have the values as their names.
pub(super) fn lanes(services: &[ControlledService], length: f64) -> impl Iterator<Item = Lane> {
    let replicas: fn(&Period) -> Option<f64> = |period| Some(period.replicas);
    let values = [("replicas", replicas), ("dimmer", |period| period.dimmer)];
    services.iter().zip(0..).flat_map(move |(service, id)| {
        values.into_iter().filter_map(move |(what, value)| {
            let mut track = Track::default();
            let mut names = Vec::new();
            let spans = service.periods.chunk_by(|one, next| value(one) == value(next));
            for (periods, row) in spans.zip(BEYOND_TRACE..) {
                names.push((row, format!("{}", (100.0 * value(&periods[0])?).round() / 100.0)));
                track.close(periods[0].from);
                track.set(Some(Look::Action), periods[0].from, row);
            }

            let name = format!("{what} of {}", service.name);
            let has_changed = names.len() > 1;
            has_changed.then(|| track.lane(name, Subject::Service(id), length).with_names(names))
        })
    })
}
