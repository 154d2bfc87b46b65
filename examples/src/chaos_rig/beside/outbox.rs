//! A node's connection to the resource.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::oneshot;

use super::gate::Stale;
use super::wire::{Answer, FromNode, Question};
use crate::chaos_rig::clock::Clock;
use crate::chaos_rig::records::Write;
use crate::chaos_rig::schedule::Emitted;
use crate::chaos_rig::timeline::{Event, EventRecord, say};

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

/// The questions that wait for an answer, by number.
#[derive(Debug, Default)]
struct Asked {
    last: u64,
    waiting: BTreeMap<u64, oneshot::Sender<Answer>>,
}

impl Outbox {
    pub(super) fn new(clock: Clock) -> Self {
        Self { clock, asked: Arc::default() }
    }

    /// Reports to the rig that `event` happens now.
    pub(super) fn tell(&self, event: Event) {
        say(&FromNode::Event(EventRecord { at: self.clock.now(), event }));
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
                say(&FromNode::TicksUnderWay);
            }
            outbox.clock.sleep(ON_ITS_WAY).await;
            // The sender may have stopped waiting.
            answer.send(outbox.ask(token, Question::Write(write)).await).ok();
        };
        tokio::spawn(delivery);
        Sent(answered)
    }

    /// Delivers the resource's answer to the question with this number.
    pub(super) fn answered(&self, number: u64, answer: Answer) {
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
        say(&FromNode::Ask { number, token, question });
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
