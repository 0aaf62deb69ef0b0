//! Starts the nodes of a run, kills and stops them as the schedule says, and ends them.
//!
//! Contract:
//! - This process holds every port from the start to the end and lends it to its node. So no other
//!   program can get the port of a host that is down, and that host is silent, as one without
//!   power.
//! - Disks and logs are files without a name. They vanish with the last process, however it ends.
//! - A node and its agents form a process group. It is signalled only before its leader is reaped,
//!   so its id cannot be another's.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;

use hms_machine::{Bytes, Duration, Instant, NodeId};
use hms_scenario::model::FaultKind;
use hms_sim::world::{AlertRow, draws};
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::process::{
    Pid, Signal, WaitOptions, getpid, kill_process_group, set_child_subreaper, waitpgid,
};

use crate::collect::{LiveRun, collect};
use crate::control::{Assignment, FromNode, NodeRole, Ports, Role, Secret, Status, send_handles};
use crate::error::LiveError;
use crate::limits::{Capacity, Limits, fitting};
use crate::observation::{Observation, Row};
use crate::spec::{Program, RunSpec, Setup, Transition};
use crate::system::{RunClock, content, real};
use crate::wire;

/// Time between two looks at the nodes.
const POLL: Duration = Duration::from_millis(50);
/// How long a node may take to start or to finish; a busy machine takes seconds.
const PATIENCE: Duration = Duration::from_secs(30);
/// Records take about this many times their encoded size while they are judged.
const DECODED: u64 = 10;

/// Runs a plan, which takes as long as its scenario says. `watch` gets the time of the run, and
/// returns false to stop it.
///
/// The calling process becomes a subreaper, so that it can reap the agents of hosts that it kills.
pub fn run(
    spec: &RunSpec,
    program: &Program,
    limits: &Limits,
    watch: &mut dyn FnMut(Instant) -> bool,
) -> Result<LiveRun, LiveError> {
    run_with_alerts(spec, program, limits, watch, &mut |_| ())
}

/// As [`run`], and passes each alert to `on_alert` when a node sends it.
pub fn run_with_alerts(
    spec: &RunSpec,
    program: &Program,
    limits: &Limits,
    watch: &mut dyn FnMut(Instant) -> bool,
    on_alert: &mut dyn FnMut(&AlertRow),
) -> Result<LiveRun, LiveError> {
    let stack = spec.parse_stack()?;
    let setup = fitting(spec, limits, &Capacity::measure())?;
    set_child_subreaper(Some(getpid())).map_err(io::Error::from)?;
    let hosts = (0..setup.topology.nodes()).map(|_| Host::new()).collect::<io::Result<_>>()?;
    let secret = Secret::draw()?;
    let logs = Vec::new();
    let rows = Vec::new();
    let mut cluster = Cluster {
        spec,
        program,
        limits,
        setup: &setup,
        secret,
        hosts,
        logs,
        rows,
        late: Duration::ZERO,
        on_alert,
    };
    cluster.conduct(watch)?;
    let Cluster { hosts, logs, rows, late, .. } = cluster;
    drop(hosts);
    let logs = logs.into_iter().map(|log| content(&log)).collect::<io::Result<_>>()?;
    let mut run = collect(&setup, &stack, logs, rows)?;
    run.measurements.fault_lateness = late.as_secs_f64();
    Ok(run)
}

struct Cluster<'a> {
    spec: &'a RunSpec,
    program: &'a Program,
    limits: &'a Limits,
    setup: &'a Setup,
    secret: Secret,
    /// By node, ingress nodes included.
    hosts: Vec<Host>,
    /// One for each process of a node.
    logs: Vec<File>,
    rows: Vec<Row>,
    /// The longest that the beginning or end of a fault came after its time.
    late: Duration,
    on_alert: &'a mut dyn FnMut(&AlertRow),
}

struct Host {
    group: Option<Group>,
    /// Reaping may have to wait for the disk, so it is put off until the next boot.
    killed: Option<Group>,
    udp: UdpSocket,
    tcp: TcpListener,
    ports: Ports,
    disk: File,
    crashes: u32,
    pauses: u32,
    /// Counted as in the simulator, which draws boot times by it.
    life: u64,
    boots_at: Option<Instant>,
}

/// A node with its agents. They end when it is dropped.
struct Group {
    leader: Pid,
    socket: UnixStream,
    unread: Vec<u8>,
    status: Option<Status>,
}

impl Host {
    fn new() -> io::Result<Host> {
        let udp = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        let tcp = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let ports = Ports { udp: udp.local_addr()?.port(), tcp: tcp.local_addr()?.port() };
        Ok(Host {
            group: None,
            killed: None,
            udp,
            tcp,
            ports,
            disk: disk()?,
            crashes: 0,
            pauses: 0,
            life: 1,
            boots_at: None,
        })
    }
}

fn disk() -> io::Result<File> {
    tempfile::tempfile().map_err(|error| {
        let folder = std::env::temp_dir();
        io::Error::other(format!(
            "no file can be made in {} ({}): set TMPDIR to another folder",
            folder.display(),
            error.kind()
        ))
    })
}

impl Group {
    fn signal(&self, signal: Signal) {
        // It fails only if all of them have ended.
        let _ = kill_process_group(self.leader, signal);
    }

    /// Reads what the node has said; false if it has ended before the run.
    fn listen(&mut self, node: NodeId, on_alert: &mut dyn FnMut(&AlertRow)) -> io::Result<bool> {
        let open = self
            .socket
            .read_to_end(&mut self.unread)
            .is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        let mut rest = &self.unread[..];
        while let Some(message) = wire::take(&mut rest)? {
            match message {
                FromNode::Status(status) => self.status = Some(status),
                FromNode::Alert(at, alert) => on_alert(&AlertRow { at, node, alert }),
            }
        }
        self.unread = rest.to_vec();
        Ok(open || self.status.is_some_and(|status| status.done))
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        while rustix::io::retry_on_intr(|| waitpgid(self.leader, WaitOptions::empty())).is_ok() {}
    }
}

impl Cluster<'_> {
    fn conduct(&mut self, watch: &mut dyn FnMut(Instant) -> bool) -> Result<(), LiveError> {
        for index in 0..self.hosts.len() {
            self.boot(NodeId::from_index(index), None)?;
        }
        self.wait_for(|_| true, Instant::ZERO, watch)?;
        let clock = RunClock::start();
        let end = self.setup.end();
        for group in self.hosts.iter_mut().filter_map(|host| host.group.as_mut()) {
            group.socket.write_all(&wire::frame(&clock))?;
        }
        let mut transitions = self.setup.transitions().into_iter().peekable();
        loop {
            let now = clock.now().min(end);
            while let Some(transition) = transitions.next_if(|next| next.at <= now) {
                self.apply_fault(transition, clock)?;
            }
            if now == end {
                return self.wait_for(|status| status.done, end, watch);
            }
            let mut next = transitions.peek().map_or(end, |next| next.at).min(now + POLL);
            for index in 0..self.hosts.len() {
                match self.hosts[index].boots_at.filter(|_| self.hosts[index].pauses == 0) {
                    Some(at) if at <= now => self.boot(NodeId::from_index(index), Some(clock))?,
                    Some(at) => next = next.min(at),
                    None => {}
                }
            }
            self.look(now, watch)?;
            std::thread::sleep(clock.until(next));
        }
    }

    /// Waits until every running node has reported such a status.
    fn wait_for(
        &mut self,
        wanted: fn(Status) -> bool,
        now: Instant,
        watch: &mut dyn FnMut(Instant) -> bool,
    ) -> Result<(), LiveError> {
        let waited = RunClock::start();
        loop {
            self.look(now, watch)?;
            let missing = |host: &Host| {
                host.pauses == 0
                    && host.group.as_ref().is_some_and(|group| !group.status.is_some_and(wanted))
            };
            match self.hosts.iter().position(missing) {
                None => return Ok(()),
                Some(index) if waited.now() > Instant::ZERO + PATIENCE => {
                    return Err(LiveError::Node(NodeId::from_index(index)));
                }
                Some(_) => std::thread::sleep(real(POLL)),
            }
        }
    }

    /// Checks that the run may continue.
    fn look(
        &mut self,
        now: Instant,
        watch: &mut dyn FnMut(Instant) -> bool,
    ) -> Result<(), LiveError> {
        if !watch(now) {
            return Err(LiveError::Interrupted(now));
        }
        let mut processes = 0;
        let mut memory = 0;
        for (index, host) in self.hosts.iter_mut().enumerate() {
            // The temporary folder is often in memory.
            memory += host.disk.metadata()?.len();
            let Some(group) = &mut host.group else { continue };
            if !group.listen(NodeId::from_index(index), self.on_alert)? {
                return Err(LiveError::Node(NodeId::from_index(index)));
            }
            let status = group.status.unwrap_or_default();
            processes += status.processes;
            memory += status.memory;
        }
        for log in &self.logs {
            memory += DECODED * log.metadata()?.len();
        }
        self.limits.hold(processes, Bytes(memory))
    }

    /// Starts the process of a node. Without a clock it waits for one.
    fn boot(&mut self, node: NodeId, clock: Option<RunClock>) -> Result<(), LiveError> {
        let ports = self.hosts.iter().map(|host| host.ports).collect();
        let role = NodeRole {
            node,
            rebooted: clock.is_some(),
            program: self.program.clone(),
            secret: self.secret,
            ports,
        };
        let assignment = Assignment {
            parent: std::process::id(),
            spec: self.spec.clone(),
            role: Role::Node(role),
        };
        let host = &mut self.hosts[node.index()];
        (host.killed, host.boots_at) = (None, None);
        let log =
            File::from(memfd_create("hms-live", MemfdFlags::CLOEXEC).map_err(io::Error::from)?);
        let (mut command, socket) = self.program.command(&node.to_string())?;
        let leader = Pid::from_child(&command.process_group(0).spawn()?);
        drop(command);
        let socket = &mut host
            .group
            .insert(Group { leader, socket, unread: Vec::new(), status: None })
            .socket;
        socket.set_write_timeout(Some(real(PATIENCE)))?;
        socket.write_all(&wire::frame(&assignment)).map_err(|_| LiveError::Node(node))?;
        send_handles(socket, [host.udp.as_fd(), host.tcp.as_fd(), host.disk.as_fd(), log.as_fd()])?;
        if let Some(clock) = clock {
            socket.write_all(&wire::frame(&clock))?;
        }
        socket.set_nonblocking(true)?;
        self.logs.push(log);
        Ok(())
    }

    /// Carries out crashes and pauses. The nodes carry out all other faults.
    fn apply_fault(&mut self, transition: Transition, clock: RunClock) -> io::Result<()> {
        let fault = self.setup.schedule.get(transition.fault);
        self.late = self.late.max(clock.now().saturating_since(transition.at));
        for (index, host) in self.hosts.iter_mut().enumerate() {
            let node = NodeId::from_index(index);
            if !self.setup.targets_host(fault, node) {
                continue;
            }
            match (&fault.kind, transition.ends) {
                (FaultKind::Crash { disk_lost }, false) => {
                    (host.crashes, host.life, host.boots_at) =
                        (host.crashes + 1, host.life + 1, None);
                    if let Some(group) = host.group.take() {
                        group.signal(Signal::KILL);
                        self.rows.push(Row {
                            at: clock.now(),
                            node,
                            seen: Observation::Killed { fault: fault.id.0 },
                        });
                        host.killed = Some(group);
                    }
                    if *disk_lost {
                        host.disk = disk()?;
                    }
                }
                (FaultKind::Crash { .. }, true) => {
                    host.crashes -= 1;
                    if host.crashes == 0 {
                        host.life += 1;
                        let mut draw =
                            self.setup.streams.draw(draws::BOOT, u64::from(node.0), host.life);
                        let took = self.setup.scenario.cluster.hosts[index]
                            .boot
                            .sample_duration(&mut draw);
                        host.boots_at = Some(transition.at.saturating_add(took));
                    }
                }
                (FaultKind::Pause, ends) => {
                    host.pauses = if ends { host.pauses - 1 } else { host.pauses + 1 };
                    if host.pauses == u32::from(!ends) {
                        self.rows.push(Row {
                            at: clock.now(),
                            node,
                            seen: Observation::Paused(!ends),
                        });
                        host.group.iter().for_each(|group| {
                            group.signal(if ends { Signal::CONT } else { Signal::STOP })
                        });
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}
