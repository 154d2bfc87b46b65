//! The process of one node: its coordinator, its connection to the resource, and the rig's
//! commands.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::runtime::TokioRuntime;
use ha_core::{Coordinator, Error, ErrorKind};
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot};

use super::resource::Stale;
use super::wire::{Answer, FromNode, NodeConfig, Question, ToNode};
use super::{in_a_child, listen, services};
use crate::clock::Clock;
use crate::failure::Failure;
use crate::records::{PLATFORM, TIMERS, Write};
use crate::schedule::Emitted;
use crate::timeline::{Event, EventRecord, forward_events, send_to_rig};

/// How long a shutdown waits for the node's own work to end.
const SHUTDOWN: Duration = Duration::from_secs(1);

/// Runs this process as a node of the rig, until the rig asks it to shut down or exits.
///
/// # Errors
/// When the node cannot start. Later errors are reported to the rig.
pub fn live() -> Result<(), Failure> {
    in_a_child(async {
        let mut commands = listen();
        match commands.recv().await {
            Some(ToNode::Live(config)) => serve(*config, commands).await,
            _ => Err(Failure::new("--node is for processes that the platform starts itself")),
        }
    })
}

/// The handles that the services of a node share.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) config: Arc<NodeConfig>,
    pub(super) clock: Clock,
    pub(super) coordinator: Coordinator,
    pub(super) outbox: Outbox,
}

async fn serve(config: NodeConfig, commands: mpsc::UnboundedReceiver<ToNode>) -> Result<(), Failure> {
    let clock = Clock::started(Arc::new(TokioRuntime::current()?), config.start());
    let outbox = Outbox::new(clock.clone());
    // With a handler for SIGXFSZ, a write beyond the file size limit fails instead of killing the
    // process.
    let failed = |error| Failure::new(format!("cannot handle a signal: {error}"));
    let _survives = signal(SignalKind::from_raw(Signal::XFSZ.as_raw())).map_err(failed)?;
    let builder = ha::builder().namespace(config.namespace.as_str()).node(config.node.as_str());
    // The connection and the renewals run on a thread of their own, as in any service.
    let coordinator = match builder.ttl(config.ttl).connect(&config.url).await {
        Ok(coordinator) => coordinator,
        Err(error) => {
            outbox.report(Event::Trouble { node: Some(config.node), message: error.to_string() });
            return Ok(());
        }
    };
    let member = Member { config: Arc::new(config), clock, coordinator, outbox };
    member.report(Event::Started { node: member.node() });
    let reporter = member.clone();
    tokio::spawn(forward_events(member.node(), member.coordinator.events(), move |event| {
        reporter.report(event)
    }));
    member.serve(services::timers(member.clone()));
    member.serve(services::sensors(member.clone()));
    member.serve(services::maintenance(member.clone()));
    member.serve(stay_member(member.clone()));
    execute_commands(&member, commands).await;
    Ok(())
}

impl Member {
    /// The name of the node.
    pub(super) fn node(&self) -> String {
        self.config.node.clone()
    }

    /// Spawns a service of this node. Reports the error that stops it, unless that is a shutdown.
    fn serve(&self, service: impl Future<Output = Result<(), Error>> + Send + 'static) {
        let member = self.clone();
        tokio::spawn(async move {
            match service.await {
                Err(error) if error.kind() != ErrorKind::Closed => member.report_error(&error),
                _ => {}
            }
        });
    }

    fn report_error(&self, error: &Error) {
        self.report(Event::Trouble { node: Some(self.node()), message: error.to_string() });
    }

    /// Reports an event to the rig.
    pub(super) fn report(&self, event: Event) {
        self.outbox.report(event);
    }
}

/// Keeps the node in the platform's group for as long as it lives, across sessions.
async fn stay_member(member: Member) -> Result<(), Error> {
    let profile = Profile::new().role("timers").role("sensors");
    let _membership = member.coordinator.group(PLATFORM)?.join(profile).await?;
    std::future::pending().await
}

/// Executes the rig's commands until a shutdown.
async fn execute_commands(member: &Member, mut commands: mpsc::UnboundedReceiver<ToNode>) {
    while let Some(command) = commands.recv().await {
        match command {
            ToNode::Answer { number, answer } => member.outbox.answered(number, answer),
            ToNode::HandOver { to } => {
                let member = member.clone();
                // Spawn it, because the hand-over waits for work that needs this loop's answers.
                tokio::spawn(async move {
                    if let Err(error) = hand_over(&member.coordinator, &to).await {
                        member.report_error(&error);
                    }
                });
            }
            ToNode::ShutDown => {
                let mut shutdown = std::pin::pin!(member.coordinator.shutdown(SHUTDOWN));
                let result = loop {
                    tokio::select! {
                        biased;
                        result = &mut shutdown => break result,
                        Some(command) = commands.recv() => {
                            if let ToNode::Answer { number, answer } = command {
                                member.outbox.answered(number, answer);
                            }
                        }
                    }
                };
                if let Err(error) = result {
                    member.report_error(&error);
                }
                return member.report(Event::Stopped { node: member.node() });
            }
            ToNode::Live(_) => {}
        }
    }
}

async fn hand_over(coordinator: &Coordinator, to: &str) -> Result<(), Error> {
    coordinator.election(TIMERS)?.transfer_to(to).await
}

/// How long a write takes to arrive.
const ON_ITS_WAY: Duration = Duration::from_millis(15);

/// Sends writes to the resource, and events to the rig.
///
/// A write cannot be taken back once it is sent. The loss of leadership ends the task that waits
/// for the answer, but the bytes stay in the connection. So checking the grant before sending is
/// not enough, and the resource must check the token.
#[derive(Clone, Debug)]
pub(super) struct Outbox {
    clock: Clock,
    asked: Arc<Mutex<Asked>>,
}

/// The pending requests, by number.
#[derive(Debug, Default)]
struct Asked {
    last: u64,
    waiting: BTreeMap<u64, oneshot::Sender<Answer>>,
}

impl Outbox {
    fn new(clock: Clock) -> Self {
        Self { clock, asked: Arc::default() }
    }

    /// Reports to the rig that `event` happens now.
    fn report(&self, event: Event) {
        send_to_rig(&FromNode::Event(EventRecord { at: self.clock.now(), event }));
    }

    /// Asks which ticks were emitted, as a new leader with this token.
    pub(super) async fn emitted(&self, token: u64) -> Result<Emitted, Stale> {
        match self.ask(token, Question::Emitted).await {
            Answer::Emitted(emitted) => Ok(emitted),
            Answer::Stale(highest) => Err(Stale { highest }),
            // The resource never answers this way, and the caller could not continue.
            Answer::Counter(_) | Answer::Written => std::future::pending().await,
        }
    }

    /// Reads the counter, as a new holder of the maintenance mutex with this token.
    pub(super) async fn counter(&self, token: u64) -> Result<u64, Stale> {
        match self.ask(token, Question::Counter).await {
            Answer::Counter(counter) => Ok(counter),
            Answer::Stale(highest) => Err(Stale { highest }),
            Answer::Emitted(_) | Answer::Written => std::future::pending().await,
        }
    }

    /// Sends a write. Waiting for its answer is optional.
    pub(super) fn send(&self, token: u64, write: Write) -> Sent {
        let (answer, answered) = oneshot::channel();
        let outbox = self.clone();
        let delivery = async move {
            if matches!(write, Write::Ticks(_)) {
                // This is the worst moment for the sender to be frozen, so the rig waits for it.
                send_to_rig(&FromNode::TicksUnderWay);
            }
            outbox.clock.sleep(ON_ITS_WAY).await;
            // The sender may have stopped waiting.
            answer.send(outbox.ask(token, Question::Write(write)).await).ok();
        };
        tokio::spawn(delivery);
        Sent(answered)
    }

    /// Delivers the resource's answer to the request with this number.
    fn answered(&self, number: u64, answer: Answer) {
        if let Some(waiting) = self.lock().waiting.remove(&number) {
            // The caller may have stopped waiting.
            waiting.send(answer).ok();
        }
    }

    async fn ask(&self, token: u64, question: Question) -> Answer {
        let (answer, answered) = oneshot::channel();
        let number = {
            let mut asked = self.lock();
            asked.last += 1;
            let number = asked.last;
            asked.waiting.insert(number, answer);
            number
        };
        send_to_rig(&FromNode::Ask { number, token, question });
        arrived(answered).await
    }

    fn lock(&self) -> MutexGuard<'_, Asked> {
        self.asked.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A write that was sent.
#[derive(Debug)]
pub(super) struct Sent(oneshot::Receiver<Answer>);

impl Sent {
    /// Waits for the answer.
    pub(super) async fn wait(self) -> Result<(), Stale> {
        match arrived(self.0).await {
            Answer::Stale(highest) => Err(Stale { highest }),
            _ => Ok(()),
        }
    }
}

async fn arrived(answered: oneshot::Receiver<Answer>) -> Answer {
    match answered.await {
        Ok(answer) => answer,
        // The connection is gone, and the process ends.
        Err(_) => std::future::pending().await,
    }
}
