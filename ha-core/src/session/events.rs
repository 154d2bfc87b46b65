//! The events of a coordinator, and the two ways in which a service receives them.

use std::fmt;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::{FusedStream, Stream};
use futures_util::stream::unfold;
use tokio::sync::broadcast;

use super::lifetime::LossReason;
use super::registration::Death;
use super::stalls::Stall;
use crate::contain::contain;
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::Feed;
use crate::sync::lock;
use crate::token::Token;

/// Something that happened to a coordinator or to one of its recipes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// A session was opened: the first one, or a new one after a loss.
    SessionOpened {
        /// The backend's id of the session.
        session: String,
        /// The ttl that the backend granted; `None` for an observer.
        ttl: Option<Duration>,
    },
    /// A renewal is late or failed. Grants stay valid for `remaining`.
    Suspect {
        /// How much longer grants are valid without a successful renewal.
        remaining: Duration,
        /// The backend's error, if there was one.
        cause: Option<String>,
    },
    /// A renewal succeeded after a late or failed one.
    Recovered,
    /// The session is lost, and every grant with it. The coordinator opens a new one automatically.
    SessionLost(LossReason),
    /// Opening a session failed. The coordinator retries.
    OpenFailed {
        /// The backend's error.
        cause: String,
    },
    /// The store may have lost commits. It grants nothing for the duration `hold`.
    Discontinuity {
        /// The store's generation, which grows with each rollback.
        generation: u64,
        /// How long new grants are held back.
        hold: Duration,
    },
    /// This node has acquired a grant.
    Granted {
        /// The kind of recipe, such as `"election"`.
        kind: &'static str,
        /// The name of the election, lock, …
        name: String,
        /// The fencing token.
        token: Token,
    },
    /// This node no longer holds a grant.
    Ended {
        /// The kind of recipe, such as `"election"`.
        kind: &'static str,
        /// The name of the election, lock, …
        name: String,
        /// The fencing token.
        token: Token,
        /// Why it ended.
        reason: LossReason,
    },
    /// Another session has the name of this node. If its process is proven dead, this node ends it
    /// at once. Otherwise this node waits for its end.
    Predecessor {
        /// The backend's id of that session.
        session: String,
        /// Why its process is known to be dead, if it is.
        death: Option<Death>,
    },
    /// This node has joined a group, for the first time or after a loss.
    Joined {
        /// The name of the group.
        group: String,
        /// The incarnation, larger than all before it.
        incarnation: Token,
    },
    /// This node is no longer a member of a group. It rejoins automatically, unless it has left or
    /// shuts down.
    Left {
        /// The name of the group.
        group: String,
        /// The incarnation that ended.
        incarnation: Token,
        /// Why it ended.
        reason: LossReason,
    },
    /// Work guarded by a grant kept running after the grant was lost, up to the instant at which
    /// others may hold it.
    Overrun {
        /// The grant that guarded the work.
        what: String,
    },
    /// This many events were missed, because they were not read in time.
    Missed(u64),
    /// The coordinator was shut down; the last event.
    Closed,
    /// An operator has [drained](crate::steer::Steering::drain) this node.
    Drained,
    /// An operator has undrained this node.
    Undrained,
    /// The work of a partition has panicked, or has returned although the partition was neither
    /// revoked nor lost. See [`restart_work`](crate::partition::Partitions::restart_work).
    PartitionWorkEnded {
        /// The name of the partitions.
        name: String,
        /// The number of the partition.
        partition: u32,
        /// The token under which the work ran.
        token: Token,
        /// Whether the work has panicked.
        panicked: bool,
    },
    /// The [planner](crate::partition::planner::Planner) of this member has panicked or taken too
    /// long. The member has resigned as assignor, and the next assignor plans again.
    PlannerFailed {
        /// The name of the partitions.
        name: String,
        /// What went wrong.
        cause: String,
    },
    /// Another process on this host has [crashed](crate::CoordinatorBuilder::crash_detection), and
    /// this node ends its session.
    CrashReported {
        /// The node that crashed.
        node: String,
        /// The backend's id of its session.
        session: String,
    },
    /// A recipe has stalled, or its stall has another cause.
    Stalled(Stall),
    /// A stall is over: the requests succeed again, or the recipe no longer needs them.
    Resumed {
        /// The kind of recipe, as in [`Stall::recipe`].
        recipe: &'static str,
        /// The name of the election, lock, …
        name: String,
    },
}

/// A [`Stream`] of the events of one coordinator, starting at the call to `events()`.
pub struct Events {
    feed: Feed<Event>,
}

impl Events {
    /// How many events are kept for a reader that is late.
    pub(super) const CAPACITY: usize = 256;

    pub(super) fn new(receiver: broadcast::Receiver<Event>) -> Self {
        let events = unfold(receiver, |mut receiver| async move {
            let event = match receiver.recv().await {
                Ok(event) => event,
                Err(broadcast::error::RecvError::Lagged(missed)) => Event::Missed(missed),
                Err(broadcast::error::RecvError::Closed) => return None,
            };
            Some((event, receiver))
        });
        Self { feed: Feed::new(events) }
    }

    /// The next event; `None` once the coordinator is gone, and in a fork.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Event> {
        self.feed.next().await
    }
}

impl Stream for Events {
    type Item = Event;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Event>> {
        self.feed.poll(cx)
    }
}

impl FusedStream for Events {
    fn is_terminated(&self) -> bool {
        self.feed.has_ended()
    }
}

impl fmt::Debug for Events {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Events").finish_non_exhaustive()
    }
}

/// How many events wait for an observer that is slow.
const WAITING_MAX: usize = 4_096;

/// Receives every event of a coordinator, for the logs, alarms and metrics of a service.
///
/// Give one to [`CoordinatorBuilder::report_to`](crate::CoordinatorBuilder::report_to). [`Events`]
/// offers the same events as a stream. To learn which node leads, use a
/// [`LeaderObserver`](crate::election::LeaderObserver) instead.
///
/// # Guarantees
/// * It receives each [`Event`] in order, from the first session to [`Event::Closed`]. The calls
///   run one at a time on a thread of their own, so a slow observer delays nothing else.
/// * While 4,096 events are queued, further ones are dropped, and [`Event::Missed`] reports how
///   many.
/// * A panic in it is logged, and it still receives the next event.
///
/// # Not promised
/// An event may arrive too late to act on. Work that must stop with a grant should wait for
/// [`Grant::lost`](crate::Grant::lost). A process that exits right after a shutdown may miss the
/// last events.
pub trait EventObserver: Send + Sync + 'static {
    /// Handles one event.
    fn on_event(&self, event: &Event);
}

/// An observer, as a setting.
#[derive(Clone)]
pub(crate) struct ObservedBy(pub(crate) Arc<dyn EventObserver>);

impl fmt::Debug for ObservedBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ObservedBy")
    }
}

/// The queue from the coordinator to the thread of its observer.
pub(crate) struct Reporter {
    queue: Mutex<Queue>,
    waiting: Arc<AtomicUsize>,
}

struct Queue {
    /// `None` after the last event.
    sender: Option<Sender<Event>>,
    missed: u64,
}

impl Reporter {
    /// Starts the thread of `observer`. It ends after the last event, or when the reporter is
    /// dropped.
    pub(crate) fn start(ObservedBy(observer): ObservedBy) -> Result<Self, Error> {
        let (sender, events) = channel();
        let waiting = Arc::new(AtomicUsize::new(0));
        let taken = Arc::clone(&waiting);
        std::thread::Builder::new()
            .name("ha-observer".into())
            .spawn(move || {
                for event in events {
                    tell(&*observer, &event);
                    taken.fetch_sub(1, Ordering::AcqRel);
                }
            })
            .map_err(|error| {
                Error::new(ErrorKind::Unavailable, "start the thread of the observer")
                    .because("check the limit on threads")
                    .with_source(error)
            })?;
        Ok(Self { queue: Mutex::new(Queue { sender: Some(sender), missed: 0 }), waiting })
    }

    pub(crate) fn report(&self, event: Event) {
        let mut queue = lock(&self.queue);
        let is_last = event == Event::Closed;
        if self.waiting.load(Ordering::Acquire) >= WAITING_MAX && !is_last {
            queue.missed += 1;
            return;
        }
        let missed = std::mem::take(&mut queue.missed);
        let Some(sender) = &queue.sender else { return };
        for event in (missed > 0).then_some(Event::Missed(missed)).into_iter().chain([event]) {
            self.waiting.fetch_add(1, Ordering::AcqRel);
            // The send fails only if the thread has ended.
            drop(sender.send(event));
        }
        if is_last {
            queue.sender = None;
        }
    }
}

impl fmt::Debug for Reporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reporter").field("waiting", &self.waiting).finish_non_exhaustive()
    }
}

fn tell(observer: &dyn EventObserver, event: &Event) {
    if contain(|| observer.on_event(event)).is_err() {
        log::error!(?event, "the observer panicked; it still gets the next event");
    }
}

#[cfg(test)]
mod tests {
    use super::{EventObserver, ObservedBy, Reporter, WAITING_MAX};
    use crate::session::events::Event;
    use std::sync::mpsc::{Receiver, Sender, channel};
    use std::sync::{Arc, Mutex};

    /// Forwards each event, then blocks until the test lets it proceed.
    struct Gated {
        told: Sender<Event>,
        go_on: Mutex<Receiver<()>>,
    }

    impl EventObserver for Gated {
        fn on_event(&self, event: &Event) {
            self.told.send(event.clone()).unwrap();
            self.go_on.lock().unwrap().recv().ok();
        }
    }

    fn start() -> (Reporter, Receiver<Event>, Sender<()>) {
        let ((told, seen), (go, go_on)) = (channel(), channel());
        let observer = Arc::new(Gated { told, go_on: Mutex::new(go_on) });
        (Reporter::start(ObservedBy(observer)).unwrap(), seen, go)
    }

    fn failed(cause: usize) -> Event {
        Event::OpenFailed { cause: cause.to_string() }
    }

    #[test]
    fn events_are_told_in_order_and_the_last_one_ends_it() {
        let (reporter, seen, go) = start();
        drop(go);
        for cause in 0..100 {
            reporter.report(failed(cause));
        }
        reporter.report(Event::Closed);
        reporter.report(failed(100));
        let seen: Vec<Event> = seen.iter().collect();
        let expected: Vec<Event> = (0..100).map(failed).chain([Event::Closed]).collect();
        assert_eq!(seen, expected);
    }

    #[test]
    fn a_slow_observer_holds_up_nobody_and_learns_how_many_it_missed() {
        let (reporter, seen, go) = start();
        for cause in 0..WAITING_MAX + 7 {
            reporter.report(failed(cause));
        }
        assert_eq!(seen.recv().unwrap(), failed(0), "it is still at the first one");
        drop(go);
        let told: Vec<Event> = seen.iter().take(WAITING_MAX - 1).collect();
        assert_eq!(told.last(), Some(&failed(WAITING_MAX - 1)));
        while reporter.waiting.load(std::sync::atomic::Ordering::Acquire) > 0 {
            std::thread::yield_now();
        }
        reporter.report(Event::Recovered);
        reporter.report(Event::Closed);
        let rest: Vec<Event> = seen.iter().collect();
        assert_eq!(rest, [Event::Missed(7), Event::Recovered, Event::Closed]);
    }

    struct Panicking(Sender<Event>);

    impl EventObserver for Panicking {
        fn on_event(&self, event: &Event) {
            self.0.send(event.clone()).unwrap();
            panic!("on purpose");
        }
    }

    #[test]
    fn an_observer_that_panics_is_told_the_next_event() {
        let (told, seen) = channel();
        let reporter = Reporter::start(ObservedBy(Arc::new(Panicking(told)))).unwrap();
        reporter.report(Event::Recovered);
        reporter.report(Event::Closed);
        assert_eq!(seen.iter().collect::<Vec<_>>(), [Event::Recovered, Event::Closed]);
    }
}
