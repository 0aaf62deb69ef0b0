//! The process of an agent: a [`Service`] behind its node.
//!
//! The node works as a sidecar. Requests come from it, and calls and journal entries go to it, so
//! that its admission, balancing, breakers, retries and replication apply to any service.

mod stated;

use std::io;
use std::os::unix::net::UnixStream;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hms_machine::Duration;
use hms_machine::sorted::SortedMap;
use thiserror::Error;
use tokio::sync::oneshot;

use crate::control::{AgentRole, FromAgent, ToAgent, Work};
use crate::spec::Setup;
use crate::system::process_cpu;
use crate::wire::{self, Blob, Outbox};
use stated::Stated;

/// The code for the service of this name. `None`: it does the work that the scenario states.
pub type Services = fn(name: &str) -> Option<Box<dyn Service>>;

/// The future response to a request.
pub type Answer<'a> = Pin<Box<dyn Future<Output = Result<Vec<u8>, Failed>> + Send + 'a>>;

/// A request, a call or an append has not succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the request has failed")]
pub struct Failed;

/// One replica of a service. It runs on one thread: code that blocks fails its liveness probes, and
/// a panic ends the process.
pub trait Service: Send + Sync {
    /// Responds to a request. As many run at a time as the service has `workers`.
    fn handle(&self, request: Request) -> Answer<'_>;

    /// Changes the state by an entry: when it is appended, and again after a restart.
    fn apply(&self, _entry: &[u8]) {}

    /// The state after all entries so far, for a checkpoint. A service with `apply` needs this and
    /// `restore` as well.
    fn snapshot(&self) -> Vec<u8> {
        Vec::new()
    }

    /// Takes the state of a checkpoint, before the later entries are applied.
    fn restore(&self, _snapshot: &[u8]) {}
}

/// A request that the node has admitted.
#[derive(Clone)]
pub struct Request {
    work: Work,
    agent: Arc<Agent>,
}

struct Agent {
    role: AgentRole,
    setup: Arc<Setup>,
    service: Box<dyn Service>,
    node: Outbox,
    pending: Mutex<Pending>,
}

#[derive(Default)]
struct Pending {
    tokens: u64,
    results: SortedMap<u64, oneshot::Sender<Option<Blob>>>,
    /// CPU time that has been charged.
    cpu: Duration,
}

impl Request {
    /// What the caller has sent. The clients of a load send zeros.
    pub fn body(&self) -> &[u8] {
        &self.work.body.0
    }

    /// Whether the node only tests the service. A probe should do the usual work, and call and
    /// append nothing.
    pub fn is_probe(&self) -> bool {
        self.work.probe
    }

    /// Calls another service through the stack. A fallback response is empty.
    ///
    /// # Errors
    /// If no attempt succeeded, or the stack made none, for example because of open breakers.
    ///
    /// # Panics
    /// If the scenario has no such `call` for this service: it states the timeout and the retries.
    pub async fn call(&self, service: &str, body: Vec<u8>) -> Result<Vec<u8>, Failed> {
        let setup = &self.agent.setup;
        let own = setup.service(self.agent.role.agent);
        let call = own
            .calls()
            .position(|call| setup.scenario.services[call.service.index()].name == service);
        let call = call
            .unwrap_or_else(|| panic!("the scenario has no call from {} to {service}", own.name));
        result(self.begin_call(call, body)).await
    }

    /// Applies an entry, and waits until it is as durable as the scenario and the stack demand.
    ///
    /// # Errors
    /// If the disk or the state replicas did not confirm it in time, or the service has no
    /// `journal`. It may be kept all the same.
    pub async fn append(&self, entry: Vec<u8>) -> Result<(), Failed> {
        self.append_step(entry, false).await
    }

    /// Only the last step of a request may release its worker, or more than `workers` could run.
    async fn append_step(&self, entry: Vec<u8>, is_last: bool) -> Result<(), Failed> {
        self.agent.service.apply(&entry);
        let (token, receiver) = self.agent.expect();
        let job = self.work.job;
        let entry = entry.into();
        self.agent.node.send(&FromAgent::Append { job, token, entry, is_last });
        result(receiver).await.map(drop)
    }

    fn begin_call(&self, call: usize, body: Vec<u8>) -> oneshot::Receiver<Option<Blob>> {
        let (token, receiver) = self.agent.expect();
        self.agent.node.send(&FromAgent::Call {
            job: self.work.job,
            token,
            call,
            body: body.into(),
        });
        receiver
    }
}

async fn result(receiver: oneshot::Receiver<Option<Blob>>) -> Result<Vec<u8>, Failed> {
    receiver.await.ok().flatten().map(|body| body.0.to_vec()).ok_or(Failed)
}

impl Agent {
    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn expect(&self) -> (u64, oneshot::Receiver<Option<Blob>>) {
        let (sender, receiver) = oneshot::channel();
        let pending = &mut *self.pending();
        pending.tokens += 1;
        pending.results.insert(pending.tokens, sender);
        (pending.tokens, receiver)
    }

    /// CPU time since this was asked last.
    fn spent(&self) -> Duration {
        let now = process_cpu();
        now.saturating_sub(std::mem::replace(&mut self.pending().cpu, now))
    }

    async fn respond(self: Arc<Self>, work: Work, own_code: bool) {
        let job = work.job;
        let request = Request { work, agent: Arc::clone(&self) };
        let fails = own_code && stated::goes_wrong(&request);
        let mut response: Answer<'_> =
            if fails { Box::pin(async { Err(Failed) }) } else { self.service.handle(request) };
        // Requests take turns. Each is charged for its own turns and for the input and output
        // before them.
        let mut cpu = Duration::ZERO;
        let timed = std::future::poll_fn(|cx| {
            let progress = response.as_mut().poll(cx);
            cpu += self.spent();
            progress
        });
        let body = timed.await;
        self.node.send(&FromAgent::Answer { job, body: body.ok().map(Blob::from), cpu });
    }
}

/// Serves the node until that has gone.
pub(crate) async fn serve(
    socket: UnixStream,
    setup: Arc<Setup>,
    role: AgentRole,
    services: Services,
) -> io::Result<()> {
    let (mut messages, node) = wire::split(socket)?;
    let model = setup.service(role.agent);
    let own = services(&model.name);
    let own_code = own.is_some();
    let service = own.unwrap_or_else(|| Box::new(Stated::new(model)));
    let agent =
        Arc::new(Agent { role, setup, service, node: node.clone(), pending: Mutex::default() });
    tokio::spawn(async move {
        tokio::time::sleep(role.clock.until(role.started_up)).await;
        node.send(&FromAgent::StartedUp);
    });
    while let Some(message) = messages.next().await {
        match message {
            ToAgent::Load { snapshot, entries } => {
                let agent = Arc::clone(&agent);
                tokio::spawn(async move {
                    snapshot.iter().for_each(|snapshot| agent.service.restore(&snapshot.0));
                    entries.iter().for_each(|entry| agent.service.apply(&entry.0));
                    if !own_code {
                        stated::replay(&agent, entries.len()).await;
                    }
                    agent.spent();
                    agent.node.send(&FromAgent::Loaded);
                });
            }
            ToAgent::Probe { probe, asked } => agent.node.send(&FromAgent::Probed { probe, asked }),
            ToAgent::Work(work) => drop(tokio::spawn(Arc::clone(&agent).respond(work, own_code))),
            ToAgent::Result { token, body } => {
                // The service need not wait for a result.
                let _ = agent.pending().results.remove(&token).map(|sender| sender.send(body));
            }
            ToAgent::Checkpoint => {
                agent.node.send(&FromAgent::Snapshot(agent.service.snapshot().into()))
            }
        }
    }
    Ok(())
}
