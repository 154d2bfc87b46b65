//! The process of one node: its coordinator, its connection to the resource, and the rig's
//! commands.

use std::io::BufRead as _;
use std::sync::Arc;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::runtime::TokioRuntime;
use ha_core::{Coordinator, Error, ErrorKind};
use rustix::process::{Signal, set_parent_process_death_signal};
use serde::de::DeserializeOwned;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::outbox::Outbox;
use super::wire::{Errand, ToNode};
use super::{maintenance, sensors, timers};
use crate::chaos_rig::clock::Clock;
use crate::chaos_rig::failure::Failure;
use crate::chaos_rig::records::{PLATFORM, TIMERS};
use crate::chaos_rig::timeline::{Event, report};

/// How long a shutdown waits for the node's own work to end.
const SHUTDOWN: Duration = Duration::from_secs(1);

/// Runs this process as a node of the rig, until the rig asks it to shut down or exits.
///
/// # Errors
/// When the node cannot start. Later errors are reported to the rig.
pub fn live() -> Result<(), Failure> {
    in_a_child(async {
        let mut orders = listen();
        match orders.recv().await {
            Some(ToNode::Live(errand)) => serve(*errand, orders).await,
            _ => Err(Failure::new("--node is for processes that the platform starts itself")),
        }
    })
}

/// Runs `life` on this thread, in a child process that dies with the rig.
pub(super) fn in_a_child(life: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    // If the rig died, no process would be left to resume a frozen child.
    let failed = |error| Failure::new(format!("cannot set the parent death signal: {error}"));
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(failed)?;
    let failed = |error| Failure::new(format!("cannot start a tokio runtime: {error}"));
    let tokio = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    tokio.block_on(life)
}

/// Returns the commands that the rig sends, until it closes this process's input.
pub(super) fn listen<T: DeserializeOwned + Send + 'static>() -> mpsc::UnboundedReceiver<T> {
    let (heard, orders) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        let lines = std::io::stdin().lock().lines().map_while(Result::ok);
        let messages = lines.map_while(|line| serde_json::from_str(&line).ok());
        for message in messages {
            if heard.send(message).is_err() {
                return;
            }
        }
    });
    orders
}

/// The handles that the services of a node share.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) errand: Arc<Errand>,
    pub(super) clock: Clock,
    pub(super) coordinator: Coordinator,
    pub(super) outbox: Outbox,
}

async fn serve(errand: Errand, orders: mpsc::UnboundedReceiver<ToNode>) -> Result<(), Failure> {
    let clock = Clock::started(Arc::new(TokioRuntime::current()?), errand.start());
    let outbox = Outbox::new(clock.clone());
    // With a handler for SIGXFSZ, a write beyond the file size limit fails instead of killing the
    // process.
    let failed = |error| Failure::new(format!("cannot handle a signal: {error}"));
    let _survives = signal(SignalKind::from_raw(Signal::XFSZ.as_raw())).map_err(failed)?;
    let builder = ha::builder().namespace(errand.namespace.as_str()).node(errand.node.as_str());
    // The connection and the renewals run on a thread of their own, as in any service.
    let coordinator = match builder.ttl(errand.ttl).connect(&errand.url).await {
        Ok(coordinator) => coordinator,
        Err(error) => {
            outbox.tell(Event::Trouble { node: Some(errand.node), message: error.to_string() });
            return Ok(());
        }
    };
    let member = Member { errand: Arc::new(errand), clock, coordinator, outbox };
    member.tell(Event::Started { node: member.node() });
    let teller = member.clone();
    tokio::spawn(report(member.node(), member.coordinator.events(), move |event| teller.tell(event)));
    member.serve(timers::serve(member.clone()));
    member.serve(sensors::serve(member.clone()));
    member.serve(maintenance::serve(member.clone()));
    member.serve(belong(member.clone()));
    obey(&member, orders).await;
    Ok(())
}

impl Member {
    /// The name of the node.
    pub(super) fn node(&self) -> String {
        self.errand.node.clone()
    }

    /// Spawns a service of this node. Reports the error that stops it, unless that is a shutdown.
    fn serve(&self, service: impl Future<Output = Result<(), Error>> + Send + 'static) {
        let member = self.clone();
        tokio::spawn(async move {
            match service.await {
                Err(error) if error.kind() != ErrorKind::Closed => member.complain(&error),
                _ => {}
            }
        });
    }

    fn complain(&self, error: &Error) {
        self.tell(Event::Trouble { node: Some(self.node()), message: error.to_string() });
    }

    /// Reports an event to the rig.
    pub(super) fn tell(&self, event: Event) {
        self.outbox.tell(event);
    }
}

/// Keeps the node in the platform's group for as long as it lives, across sessions.
async fn belong(member: Member) -> Result<(), Error> {
    let profile = Profile::new().role("timers").role("sensors");
    let _membership = member.coordinator.group(PLATFORM)?.join(profile).await?;
    std::future::pending().await
}

/// Executes the rig's commands until a shutdown.
async fn obey(member: &Member, mut orders: mpsc::UnboundedReceiver<ToNode>) {
    while let Some(order) = orders.recv().await {
        match order {
            ToNode::Answer { number, answer } => member.outbox.answered(number, answer),
            ToNode::HandOver { to } => {
                let member = member.clone();
                // Spawn it, because the hand-over waits for work that needs this loop's answers.
                tokio::spawn(async move {
                    if let Err(error) = hand_over(&member.coordinator, &to).await {
                        member.complain(&error);
                    }
                });
            }
            ToNode::ShutDown => {
                let mut shutdown = std::pin::pin!(member.coordinator.shutdown(SHUTDOWN));
                let result = loop {
                    tokio::select! {
                        biased;
                        result = &mut shutdown => break result,
                        Some(order) = orders.recv() => {
                            if let ToNode::Answer { number, answer } = order {
                                member.outbox.answered(number, answer);
                            }
                        }
                    }
                };
                if let Err(error) = result {
                    member.complain(&error);
                }
                return member.tell(Event::Stopped { node: member.node() });
            }
            ToNode::Live(_) => {}
        }
    }
}

async fn hand_over(coordinator: &Coordinator, to: &str) -> Result<(), Error> {
    coordinator.election(TIMERS)?.transfer_to(to).await
}
