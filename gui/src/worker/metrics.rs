//! Answers queries of a run's metrics. The first one simulates the run again, and reads its nodes
//! on the way.

use hms_inspect::metrics::{MetricsError, RunMetrics};
use hms_inspect::session::Session;

use super::{Desk, Report};
use crate::view::RunId;
use crate::view::metrics::QueryResult;

/// Reports the result; `kept` holds the metrics between queries.
pub(super) fn run_query(
    desk: &Desk,
    run: RunId,
    session: &mut Session,
    kept: &mut Option<RunMetrics>,
    query: String,
) {
    let metrics = match kept.take().map_or_else(|| read(desk, session), Ok) {
        Ok(metrics) => kept.insert(metrics),
        Err(_) if desk.control.stops() => return,
        Err(error) => return desk.show_error(format!("The metrics cannot be read: {error}.")),
    };
    let series = metrics.query(&query, metrics.end()).map_err(|error| error.to_string());
    desk.report(Report::Queried(Box::new(QueryResult::new(run, query, series, metrics.list()))));
}

/// Leaves the session at its event, from which the user may step on.
fn read(desk: &Desk, session: &mut Session) -> Result<RunMetrics, MetricsError> {
    let events = session.present().events();
    let metrics = RunMetrics::of_session(session, &mut |_| !desk.control.stops());
    session.seek_event(events)?;
    metrics
}
