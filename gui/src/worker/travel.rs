//! Restores instants of a run: a thread owns the snapshots and answers one request after the other.
//! Of several waiting requests for an instant, only the last counts.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};

use hms_inspect::session::{Fork, Session, beliefs, flights, readings};
use hms_machine::{Duration, Instant, NodeId};
use hms_sim::kernel::RunError;
use hms_sim::world::Event;

use super::trial::run_fork;
use super::{Desk, Job, Report, Workers};
use crate::view::RunId;
use crate::view::live::{FLIGHTS_MAX, cuts};
use crate::view::run::{Flow, Led, Moment, Origin, RunView, changes};

/// A request.
pub enum Ask {
    /// Restore an instant, and return this node's beliefs there.
    Seek(Instant, Option<NodeId>),
    /// Step this many events forward or back.
    Step(i64, Option<NodeId>),
    /// Start a fork at an instant, under this name, with this desk.
    Fork(Box<Branch>),
    /// Answer a query of metrics, as this job.
    Query(String, Job),
}

/// A fork that is to be started.
pub struct Branch {
    /// The name of its run.
    pub id: RunId,
    /// Its first instant.
    pub at: Instant,
    /// Its changes.
    pub fork: Fork,
    /// The job that runs it; the job ends when the branch is dropped.
    pub job: Job,
}

/// Access to the instants of a run. When the last copy is dropped, the thread and its snapshots are
/// dropped too.
#[derive(Clone)]
pub struct Travel {
    sender: Sender<Ask>,
}

impl Travel {
    /// Starts the thread.
    pub(super) fn start(desk: &Desk, run: Arc<RunView>, session: Session) -> Option<Travel> {
        let (sender, receiver) = channel();
        let desk = desk.clone();
        let body = move || {
            let work = std::panic::AssertUnwindSafe(|| serve(&desk, &run, session, &receiver));
            if let Err(panic) = std::panic::catch_unwind(work) {
                desk.show_error(format!(
                    "Going to an instant failed: {}. This is a bug in hms; the run itself is \
                         unharmed.",
                    super::panic_message(&*panic)
                ));
            }
        };
        std::thread::Builder::new()
            .name("time travel".to_owned())
            .spawn(body)
            .ok()
            .map(|_| Travel { sender })
    }

    /// Sends a request. The answer comes as a report. If the thread is gone there is no answer, and
    /// the user gets a message at once if that is known.
    pub fn ask(&self, ask: Ask) -> bool {
        self.sender.send(ask).is_ok()
    }

    /// Access to a thread that is gone.
    #[cfg(test)]
    pub(crate) fn gone() -> Travel {
        Travel { sender: channel().0 }
    }
}

fn serve(desk: &Desk, run: &Arc<RunView>, mut session: Session, asks: &Receiver<Ask>) {
    let mut metrics = None;
    let mut next = None;
    while let Some(mut ask) = next.take().or_else(|| asks.recv().ok()) {
        // While the user drags a slider, only its last position matters.
        while let Ask::Seek(..) = ask {
            match asks.try_recv() {
                Ok(later @ Ask::Seek(..)) => ask = later,
                other => {
                    next = other.ok();
                    break;
                }
            }
        }
        let found = match ask {
            Ask::Seek(instant, node) => session.seek(instant).map(|_| (node, Led::Asked)),
            Ask::Step(by, node) => step(&mut session, by).map(|event| (node, Led::Stepped(event))),
            Ask::Query(query, job) => {
                super::metrics::run_query(&job, run.id, &mut session, &mut metrics, query);
                continue;
            }
            Ask::Fork(branch) => {
                branch_off(run, &mut session, *branch);
                continue;
            }
        };
        match found {
            Ok((node, led)) => {
                desk.report(Report::Moment(Box::new(moment(run, &session, node, led))))
            }
            Err(error) => desk.show_error(error.to_string()),
        }
    }
}

/// Starts a fork, on a thread of its own.
fn branch_off(run: &RunView, session: &mut Session, branch: Branch) {
    let Branch { id, at, fork, job } = branch;
    let recording = match session.fork(&run.chronicle, at, &fork) {
        Ok(recording) => recording,
        Err(error) => return job.show_error(error.to_string()),
    };
    let delayed = fork.delayed_settings(run.chronicle.inputs.stack());
    if !delayed.is_empty() {
        job.show_error(delayed_message(&delayed));
    }
    let origin = Origin {
        forked: Some((run.id, at)),
        changes: Some(changes(&run.chronicle.inputs, recording.inputs())),
        configuration: fork.stack.is_none().then(|| run.configuration.clone()),
        ..Origin::default()
    };
    let desk = job.clone();
    let spawned = std::thread::Builder::new().name("fork".to_owned()).spawn(move || {
        let work = std::panic::AssertUnwindSafe(|| run_fork(&job, id, origin, recording));
        if let Err(panic) = std::panic::catch_unwind(work) {
            job.show_error(format!(
                "A fork failed: {}. The rest of the app still works; this is a bug in hms.",
                super::panic_message(&*panic)
            ));
        }
    });
    if let Err(error) = spawned {
        desk.show_error(format!("No thread could be started: {error}."));
    }
}

/// Says that a fork does not apply some settings.
fn delayed_message(settings: &[&str]) -> String {
    const NAMED: usize = 4;
    let mut names = settings[..settings.len().min(NAMED)].join(", ");
    if settings.len() > NAMED {
        names += &format!(" and {} more", settings.len() - NAMED);
    }
    format!(
        "The fork cannot apply {names} for certain: running hosts may keep their old values until \
         they boot again. Run the scenario from its start to measure them."
    )
}

/// Steps this many events forward or back; returns the event that was dispatched last.
fn step(session: &mut Session, by: i64) -> Result<Option<String>, RunError> {
    let events = session.present().events();
    let target = events.saturating_add_signed(by - 1);
    if by <= 0 {
        // The last event before the target is dispatched separately, so that it can be named.
        let wanted = events.saturating_add_signed(by);
        if session.seek_event(wanted.saturating_sub(1))?.events() >= wanted {
            // This is the first instant that can be restored: no event leads to it, and dispatching
            // one would pass it.
            return Ok(None);
        }
    } else if target > events {
        session.seek_event(target)?;
    }
    Ok(session.step()?.map(|dispatched| {
        format!(
            "{} (event {}, seq {})",
            Event::kind_name(dispatched.fingerprint),
            dispatched.index + 1,
            dispatched.seq
        )
    }))
}

/// Readings of a node are shown so far back: as long as its stack keeps each second by default.
const READINGS: Duration = Duration::from_secs(600);

fn moment(run: &RunView, session: &Session, node: Option<NodeId>, led: Led) -> Moment {
    let world = session.present();
    let rows = session.rows();
    let begin = Instant::from_nanos(world.now().as_nanos().saturating_sub(READINGS.as_nanos()));
    Moment {
        run: run.id,
        now: world.now(),
        events: world.events(),
        rows,
        truth: run.truth.after(&run.chronicle.trace, rows),
        beliefs: node.and_then(|node| beliefs(world, node)),
        readings: node.map_or_else(Vec::new, |node| readings(world, node, begin)),
        cuts: cuts(world),
        flights: flights(world, FLIGHTS_MAX),
        led,
    }
}

/// Runs a run again with snapshots. A result that differs from the recording becomes the run
/// `spare`, so that no view mixes the two.
pub fn restore(desk: &Desk, run: &Arc<RunView>, spare: RunId) {
    let inputs = &run.chronicle.inputs;
    let watch = &mut |now: Instant, end: Instant| {
        desk.report(Report::Restoring(
            run.id,
            (now.as_secs_f64() / end.as_secs_f64().max(1e-9)) as f32,
        ));
        !desk.control.stops()
    };
    match Session::again(inputs, 400, watch) {
        Ok((again, session)) if again.hash == run.chronicle.hash => {
            if let Some(flow) = Flow::of(&again) {
                run.flow.get_or_init(|| flow);
            }
            if let Some(travel) = Travel::start(desk, Arc::clone(run), session) {
                desk.report(Report::Restored(run.id, travel));
            }
        }
        Ok((again, session)) => {
            let mut recomputed = RunView::new(spare, Origin::default(), again);
            recomputed.label.push_str(" (recomputed)");
            recomputed.story.sentence.insert_str(0, "Recomputed with the current model. ");
            let recomputed = Arc::new(recomputed);
            desk.report(Report::Recomputed(Arc::clone(&recomputed)));
            if let Some(travel) = Travel::start(desk, recomputed, session) {
                desk.report(Report::Restored(spare, travel));
            }
        }
        Err(RunError::Interrupted { .. }) => {}
        Err(error) => desk.show_error(error.to_string()),
    }
}

impl Workers {
    /// A job for work that another thread does.
    pub fn job(&mut self) -> Job {
        self.next += 1;
        let desk = Desk {
            job: self.next,
            control: Arc::default(),
            sender: self.sender.clone(),
            waker: Arc::clone(&self.waker),
        };
        self.controls.insert(desk.job, Arc::clone(&desk.control));
        Job(desk)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hms_inputs::Inputs;
    use hms_inspect::session::Chronicle;
    use hms_machine::Seed;

    use super::*;

    const SCENARIO: &str = r#"version = 1
name = "short"

[run]
duration = "2s"
warmup = "0s"

[cluster]
nodes = 3

[[service]]
name = "api"
replicas = 2

[[load]]
name = "users"
service = "api"
arrivals = "20/s"
timeout = "500ms"

[[fault]]
kind = "pause"
at = "500ms"
for = "200ms"
target = { node = 1 }
"#;

    const AT: Instant = Instant::from_nanos(1_000_000_000);

    fn made() -> (Chronicle, Session) {
        let inputs =
            Inputs::from_edited(SCENARIO, "", Path::new(""), Seed(1), Default::default()).unwrap();
        Session::again(&inputs, 4, &mut |_, _| true).unwrap()
    }

    #[test]
    fn forks_of_runs_that_fail_end_all_the_same() {
        let mut workers = Workers::default();
        let keeper = workers.job();
        let (mut chronicle, session) = made();
        // A fork copies the past from the trace: it panics without one.
        let rows = chronicle.trace.split_off(0).len();
        assert!(rows > 0);
        chronicle.episodes.clear();
        let run = Arc::new(RunView::new(RunId(1), Origin::default(), chronicle));
        let travel = Travel::start(&keeper, run, session).unwrap();
        let mut open: Vec<u64> = Vec::new();
        for id in [2, 3] {
            let job = workers.job();
            open.push(job.job);
            travel.ask(Ask::Fork(Box::new(Branch {
                id: RunId(id),
                at: AT,
                fork: Fork::default(),
                job,
            })));
        }
        let mut failed = false;
        while !failed || !open.is_empty() {
            match workers.wait(std::time::Duration::from_secs(60)) {
                Some(Report::Done(job)) => open.retain(|known| *known != job),
                Some(Report::Error(text)) => failed |= text.contains("Going to an instant failed"),
                Some(_) => {}
                None => panic!("still open: {open:?}"),
            }
        }
    }

    #[test]
    fn nothing_leads_back_behind_the_first_snapshot() {
        let (chronicle, mut session) = made();
        session.seek(Instant::ZERO).unwrap();
        let first = session.seek_event(0).unwrap().events();
        assert_eq!(
            (first, step(&mut session, -1).unwrap(), session.present().events()),
            (0, None, 0)
        );
        let mut recording = session.fork(&chronicle, AT, &Fork::default()).unwrap();
        recording.advance(Instant::MAX, &mut || true).unwrap();
        let (_, mut fork) = recording.finish();
        let first = fork.seek(AT).unwrap().events();
        for (by, events, named) in [
            (-1, 0, false),
            (1, 1, true),
            (-1, 0, false),
            (3, 3, true),
            (-1, 2, true),
            (-100, 0, false),
        ] {
            assert_eq!(step(&mut fork, by).unwrap().is_some(), named, "{by}");
            assert_eq!(fork.present().events() - first, events, "{by}");
        }
    }
}
