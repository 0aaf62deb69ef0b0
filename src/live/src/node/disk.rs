//! The thread that writes and flushes the file of a host, and the faults of that disk.
//!
//! Writes that wait share one flush. What could not be written stays in memory and goes with the
//! next write, so the file has no gaps.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, mpsc};

use hms_machine::{
    AgentEvent, AgentId, Bytes, DiskReading, Duration, Input, Instant, NodeId, Purpose,
};
use hms_scenario::model::{DiskFailure, FaultKind};
use hms_sim::faults::ScheduledFault;

use super::agents::ProcessId;
use super::links::Payload;
use super::replication::{StateMessage, Unconfirmed};
use super::store::Stored;
use super::{Driver, Event, Events};
use crate::observation::{Observation, sample};
use crate::spec::Setup;
use crate::system::{RunClock, real};
use crate::wire;

const ERRORS: Purpose = Purpose::named("live/disk-errors");

/// What follows a write.
pub(super) enum Then {
    Nothing,
    Persisted(u64),
    Built(ProcessId),
    Appended(ProcessId, Unconfirmed),
    Checkpointed(ProcessId),
    Send(NodeId, AgentId, StateMessage),
}

struct Write {
    bytes: Vec<u8>,
    flush: bool,
    then: Then,
}

/// Writes that have ended together.
pub(super) struct Written {
    thens: Vec<Then>,
    ok: bool,
    took: Duration,
    flushed: bool,
    length: u64,
}

pub(super) struct Disk {
    writes: mpsc::Sender<Write>,
    counters: DiskReading,
    waiting: usize,
    /// When the write that is under way began.
    since: Instant,
}

impl Disk {
    pub(super) fn open(
        file: File,
        node: NodeId,
        setup: Arc<Setup>,
        clock: RunClock,
        events: Events,
    ) -> io::Result<Disk> {
        let length = file.metadata()?.len();
        let space = rustix::fs::fstatvfs(&file)?;
        let capacity = Bytes(length.saturating_add(space.f_bavail.saturating_mul(space.f_frsize)));
        let (writes, queue) = mpsc::channel();
        let mut writer =
            Writer { file, length, unwritten: Vec::new(), dirty: false, node, setup, clock };
        std::thread::Builder::new().name("disk".to_owned()).spawn(move || {
            while let Ok(first) = queue.recv() {
                let written =
                    writer.write(std::iter::once(first).chain(queue.try_iter()).collect());
                if events.send(Event::Written(written)).is_err() {
                    return;
                }
            }
        })?;
        let counters = DiskReading { used: Bytes(length), capacity, ..DiskReading::default() };
        Ok(Disk { writes, counters, waiting: 0, since: Instant::ZERO })
    }

    pub(super) fn reading(&self, now: Instant) -> DiskReading {
        DiskReading {
            pending: if self.waiting > 0 { now - self.since } else { Duration::ZERO },
            ..self.counters
        }
    }
}

fn faults(setup: &Setup, node: NodeId, now: Instant) -> impl Iterator<Item = &ScheduledFault> {
    let of_disks = setup
        .active(now)
        .filter(|fault| matches!(fault.kind, FaultKind::Disk(_) | FaultKind::SlowDisk { .. }));
    of_disks.filter(move |fault| setup.targets_host(fault, node))
}

struct Writer {
    file: File,
    length: u64,
    unwritten: Vec<u8>,
    /// Something was written and not flushed.
    dirty: bool,
    node: NodeId,
    setup: Arc<Setup>,
    clock: RunClock,
}

impl Writer {
    fn write(&mut self, writes: Vec<Write>) -> Written {
        writes.iter().for_each(|write| self.unwritten.extend_from_slice(&write.bytes));
        self.dirty |= !self.unwritten.is_empty();
        let began = self.clock.now();
        let flushed = self.dirty && writes.iter().any(|write| write.flush);
        let ok = !self.dirty || self.write_under_faults(flushed).is_ok();
        let thens = writes.into_iter().map(|write| write.then).collect();
        Written { thens, ok, took: self.clock.now() - began, flushed, length: self.length }
    }

    fn write_under_faults(&mut self, flush: bool) -> io::Result<()> {
        let mut slowdown = 1.0;
        for fault in faults(&self.setup, self.node, self.clock.now()) {
            let mut draw =
                self.setup.streams.draw(ERRORS, self.node.0.into(), self.clock.now().as_nanos());
            match fault.kind {
                FaultKind::SlowDisk { factor } => slowdown *= factor,
                FaultKind::Disk(DiskFailure::Stall) => {
                    std::thread::sleep(self.clock.until(fault.end.unwrap_or(self.setup.end())))
                }
                FaultKind::Disk(DiskFailure::Full) => return Err(io::ErrorKind::StorageFull.into()),
                FaultKind::Disk(DiskFailure::Errors { share }) if draw.chance(share) => {
                    return Err(io::ErrorKind::Other.into());
                }
                _ => {}
            }
        }
        let began = self.clock.now();
        self.file.write_all_at(&self.unwritten, self.length)?;
        self.length += std::mem::take(&mut self.unwritten).len() as u64;
        if flush {
            self.file.sync_data()?;
            self.dirty = false;
        }
        std::thread::sleep(real((self.clock.now() - began).mul_f64(slowdown - 1.0)));
        Ok(())
    }
}

impl Driver {
    /// Changes the store at once, and the disk in order. Without a change it waits for the earlier
    /// ones.
    pub(super) fn write(&mut self, change: Option<Stored>, flush: bool, then: Then) {
        let bytes = change.as_ref().map(wire::frame).unwrap_or_default();
        if let Some(change) = change {
            self.store.apply(change);
            if faults(&self.setup, self.id, self.now()).next().is_some() {
                self.observe(Observation::Hindered { failed: false });
            }
        }
        if self.disk.waiting == 0 {
            self.disk.since = self.now();
        }
        self.disk.waiting += 1;
        self.disk
            .writes
            .send(Write { bytes, flush, then })
            .expect("the thread lives as long as the process");
    }

    pub(super) fn written(&mut self, written: Written) {
        let Written { thens, ok, took, flushed, length } = written;
        (self.disk.waiting, self.disk.since) = (self.disk.waiting - thens.len(), self.now());
        let counters = &mut self.disk.counters;
        counters.operations += u64::from(!ok || flushed || counters.used.0 != length);
        counters.errors += u64::from(!ok);
        counters.busy += took;
        counters.used = Bytes(length);
        if !ok {
            self.observe(Observation::Hindered { failed: true });
        } else if flushed {
            counters.syncs += 1;
            counters.syncs_busy += took;
            sample(&mut self.usage.fsyncs, took);
        }
        for then in thens {
            match then {
                Then::Built(process) | Then::Appended(process, _) | Then::Checkpointed(process)
                    if !self.runs(process) => {}
                Then::Persisted(token) => self.inputs.push_back(if ok {
                    Input::Persisted { token }
                } else {
                    Input::PersistFailed { token }
                }),
                Then::Built(process) => self.state_built(process.agent, ok),
                Then::Appended(process, entry) => self.appended(process.agent, entry, ok),
                Then::Checkpointed(process) => {
                    self.notify(process.agent, AgentEvent::Checkpointed { ok })
                }
                Then::Send(to, agent, message) if ok => {
                    self.send(to, Payload::State(agent, message))
                }
                Then::Send(..) | Then::Nothing => {}
            }
        }
    }
}
