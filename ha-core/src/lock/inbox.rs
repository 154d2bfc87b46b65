//! Where answers wait until their callers take them, or until they are worth nothing any more.
//!
//! A caller that has not taken its grant when the session ends still waits: it gets its turn back, before those of its process that asked
//! later. A channel could not give an answer back.

use std::collections::BTreeMap;
use std::sync::Mutex as StdMutex;
use std::task::{Context, Poll, Waker, ready};

use tokio::task::coop;

use super::held::Held;
use super::state::Patience;
use crate::error::Error;
use crate::runtime::{wake, wake_others};
use crate::sync::lock;

/// The answer to an acquire: a guard, or `None` for a caller that does not wait.
pub(super) type Answer = Result<Option<Held>, Error>;

/// The answers to the callers of one lock in one process.
#[derive(Default)]
pub(super) struct Inbox(StdMutex<BTreeMap<u64, Slot>>);

/// For one caller.
struct Slot {
    /// How long it waits for its turn; `None` if it does not wait for one.
    patience: Option<Patience>,
    /// It has let others go first whom it has woken.
    has_waited: bool,
    content: Content,
}

enum Content {
    Nothing(Option<Waker>),
    Answer(Answer),
}

impl Inbox {
    /// From now on there can be an answer for `caller`.
    pub(super) fn open(&self, caller: u64, patience: Option<Patience>) {
        lock(&self.0).insert(caller, Slot { patience, has_waited: false, content: Content::Nothing(None) });
    }

    /// The caller is gone. What was there for it is returned: a guard releases itself when it is dropped, which must not happen in here.
    #[must_use = "dropping it may release a lock"]
    pub(super) fn close(&self, caller: u64) -> Option<Answer> {
        match lock(&self.0).remove(&caller)?.content {
            Content::Answer(answer) => Some(answer),
            Content::Nothing(_) => None,
        }
    }

    /// Answers `caller`. The answer comes back if it is gone.
    #[must_use = "dropping it may release a lock"]
    pub(super) fn put(&self, caller: u64, answer: Answer) -> Option<Answer> {
        let mut slots = lock(&self.0);
        let Some(slot) = slots.get_mut(&caller) else { return Some(answer) };
        let before = std::mem::replace(&mut slot.content, Content::Answer(answer));
        drop(slots);
        if let Content::Nothing(Some(waker)) = before {
            wake(waker);
        }
        None
    }

    /// Takes the answer to `caller`, once; `None` if there cannot be one.
    ///
    /// Counts as what tokio expects of a task now and then: a loop over a lock that nobody else wants would never let go of its thread.
    pub(super) fn poll_take(&self, caller: u64, cx: &mut Context<'_>) -> Poll<Option<Answer>> {
        let budget = ready!(coop::poll_proceed(cx));
        // Once only: whoever goes on after it has woken somebody may hold that one up.
        let has_waited = lock(&self.0).get(&caller).is_none_or(|slot| slot.has_waited);
        let has_woken = !has_waited && wake_others();
        let mut slots = lock(&self.0);
        let Some(slot) = slots.get_mut(&caller) else { return Poll::Ready(None) };
        if let Content::Nothing(waker) = &mut slot.content {
            *waker = Some(cx.waker().clone());
            return Poll::Pending;
        }
        if has_woken {
            slot.has_waited = true;
            drop(slots);
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        budget.made_progress();
        match slots.remove(&caller).map(|slot| slot.content) {
            Some(Content::Answer(answer)) => Poll::Ready(Some(answer)),
            _ => Poll::Ready(None),
        }
    }

    /// Takes the grant of `place` back, if whoever has waited for it has not taken it yet. That caller goes on waiting.
    pub(super) fn take_back(&self, entry: u64) -> Option<(u64, Patience, Held)> {
        let mut slots = lock(&self.0);
        let untaken = slots.iter_mut().find_map(|(caller, slot)| match &slot.content {
            Content::Answer(Ok(Some(held))) if held.entry() == entry => Some((*caller, slot.patience?, slot)),
            _ => None,
        });
        let (caller, patience, slot) = untaken?;
        // Whoever was woken by the answer comes, finds nothing, and leaves its waker here.
        match std::mem::replace(&mut slot.content, Content::Nothing(None)) {
            Content::Answer(Ok(Some(held))) => Some((caller, patience, held)),
            content => {
                slot.content = content;
                None
            }
        }
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "these are tasks of a service")]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::{Arc, mpsc};
    use std::time::Duration;

    use super::*;
    use crate::runtime::{IoThread, Runtime};

    async fn take(inbox: &Inbox, caller: u64) {
        assert!(matches!(poll_fn(|cx| inbox.poll_take(caller, cx)).await, Some(Ok(None))));
    }

    #[tokio::test]
    async fn whoever_always_finds_an_answer_lets_others_run() {
        let (inbox, has_run) = (Inbox::default(), Arc::new(AtomicBool::new(false)));
        let other = Arc::clone(&has_run);
        tokio::spawn(async move { other.store(true, Ordering::Release) });
        for caller in 0..10_000 {
            inbox.open(caller, None);
            assert!(inbox.put(caller, Ok(None)).is_none());
            take(&inbox, caller).await;
        }
        assert!(has_run.load(Ordering::Acquire));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn whoever_works_after_its_answer_holds_up_nobody_else() {
        let (thread, inbox) = (IoThread::start().unwrap(), Arc::new(Inbox::default()));
        for round in 0..200 {
            let (first, second) = (2 * round, 2 * round + 1);
            let (done, is_done) = mpsc::channel();
            inbox.open(first, None);
            inbox.open(second, None);
            let (here, there, answering) = (Arc::clone(&inbox), Arc::clone(&inbox), Arc::clone(&inbox));
            let working = tokio::spawn(async move {
                take(&here, first).await;
                // It does not let go of its thread.
                is_done.recv_timeout(Duration::from_secs(5)).unwrap();
            });
            let waiting = tokio::spawn(async move {
                take(&there, second).await;
                done.send(()).unwrap();
            });
            while inbox.0.lock().unwrap().values().any(|slot| matches!(slot.content, Content::Nothing(None)))
            {
                tokio::task::yield_now().await;
            }
            let answers = async move {
                assert!(
                    answering.put(first, Ok(None)).is_none() && answering.put(second, Ok(None)).is_none()
                );
            };
            thread.runtime().spawn("test", Box::pin(answers));
            working.await.unwrap();
            waiting.await.unwrap();
        }
    }
}
