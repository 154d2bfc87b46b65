mod schedule;

use std::sync::Arc;
use std::time::Duration;

use super::Keepalive;
use crate::names::Name;
use crate::runtime::{Instant, Runtime};
use crate::session::format::Format;
use crate::session::keepalive::{Schedule, Step, Validity};
use crate::session::lifetime::LossReason;
use crate::session::shared::{Identity, Listener, Signal};
use crate::session::{Lifetime, Shared};
use crate::spi::{Backend, Lineage, Renewal, SessionRequest};
use crate::testing::model_test::{Connection, Manual, Unreliable};

const TTL: Duration = Duration::from_secs(10);

/// An engine that never finishes reconciling by itself.
struct Slow;

impl Listener for Slow {
    fn signal(self: Arc<Self>, _: Signal) {}

    fn is_idle(&self) -> bool {
        true
    }
}

struct Client {
    runtime: Manual,
    connection: Arc<Connection>,
    shared: Arc<Shared>,
    keepalive: Keepalive,
    slow: Arc<Slow>,
}

impl Client {
    fn new() -> Self {
        let (runtime, backend) = (Manual::default(), Unreliable::default());
        let clock: Arc<dyn Runtime> = Arc::new(runtime.clone());
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name("n"), name("a"), Arc::clone(&clock)).with_ttl(TTL);
        let session = runtime.block_on(backend.open_session(request)).unwrap();
        let identity = Identity {
            namespace: name("n"),
            node: name("a"),
            capabilities: [].into(),
            observer: false,
            guest: None,
            overrun: crate::OverrunPolicy::Report,
            ttl: TTL,
        };
        let (shared, _control) = Shared::new(identity, backend.capabilities().clone(), Arc::clone(&clock));
        let validity = Validity::new(TTL, 1_000);
        let schedule = Schedule::new(validity, clock.now());
        let life = Lifetime::new(session, clock, 1, Format::default(), schedule.deadline());
        let slow = Arc::new(Slow);
        let listener: Arc<dyn Listener> = slow.clone();
        shared.register(7, Arc::downgrade(&listener));
        let connection = backend.connection;
        Self {
            runtime,
            connection,
            shared,
            keepalive: Keepalive::new(life, Some(schedule), Some(validity)),
            slow,
        }
    }

    fn renewed(&mut self, sent: Instant, generation: u64) -> Option<LossReason> {
        self.keepalive.renewed(&self.shared, sent, Renewal::new(Lineage::new(generation)))
    }

    fn valid_until(&self) -> Instant {
        self.keepalive.life.valid_until()
    }
}

#[test]
fn a_renewal_counts_from_when_it_was_sent() {
    let mut client = Client::new();
    let (sent, before) = (client.runtime.now() + Duration::from_secs(1), client.valid_until());
    client.runtime.advance(Duration::from_secs(3));
    assert_eq!(client.renewed(sent, 0), None);
    assert_eq!(client.valid_until(), before + Duration::from_secs(1));
}

#[test]
fn a_renewal_that_shows_a_newer_history_extends_nothing_before_all_have_looked_again() {
    let mut client = Client::new();
    let before = client.valid_until();
    client.runtime.advance(Duration::from_secs(3));
    assert_eq!(client.renewed(client.runtime.now(), 1), None);
    assert_eq!(client.valid_until(), before);
    client.shared.reconciled(7, 1);
    assert_eq!(client.keepalive.reconciled(&client.shared), None);
    assert_eq!(client.valid_until(), before + Duration::from_secs(3));
    drop(client.slow);
}

#[test]
fn a_renewal_that_an_older_history_answered_extends_nothing() {
    let mut client = Client::new();
    let before = client.valid_until();
    client.shared.observe(Lineage::new(1));
    client.shared.reconciled(7, 1);
    client.runtime.advance(Duration::from_secs(3));
    assert_eq!(client.renewed(client.runtime.now(), 0), None);
    assert_eq!(client.valid_until(), before);
}

#[test]
fn a_renewal_that_waited_for_one_discontinuity_is_void_after_the_next() {
    let mut client = Client::new();
    let before = client.valid_until();
    client.runtime.advance(Duration::from_secs(3));
    assert_eq!(client.renewed(client.runtime.now(), 1), None);
    client.shared.observe(Lineage::new(2));
    client.shared.reconciled(7, 2);
    assert_eq!(client.keepalive.reconciled(&client.shared), None);
    assert_eq!(client.valid_until(), before);
}

#[test]
fn a_renewal_that_is_answered_after_the_deadline_revives_nothing() {
    let mut client = Client::new();
    let sent = client.runtime.now() + Duration::from_secs(5);
    client.runtime.advance(Duration::from_secs(10));
    assert_eq!(client.renewed(sent, 0), Some(LossReason::Expired));
    assert!(!client.keepalive.life.is_valid());
}

#[test]
fn a_session_whose_ttl_shrinks_is_believed_in_for_less() {
    let mut client = Client::new();
    let start = client.runtime.now();
    client.runtime.advance(Duration::from_secs(3));
    let (sent, shorter) = (client.runtime.now(), Validity::new(Duration::from_secs(4), 1_000));
    assert!(shorter.until(sent) < client.valid_until(), "the longer ttl would not be believed in for longer");
    client.keepalive.schedule.as_mut().unwrap().on_sent(sent);
    client.connection.shorter_ttl.set(Duration::from_secs(4)).unwrap();
    assert_eq!(client.renewed(sent, 0), None);
    assert_eq!(client.valid_until(), shorter.until(sent));

    let next = sent + shorter.period();
    assert_eq!(
        client.keepalive.schedule.as_mut().unwrap().step(sent),
        Step::Wait(next),
        "it is renewed more often"
    );
    client.runtime.advance(shorter.period());
    assert_eq!(client.renewed(next, 0), None);
    let late = start + Duration::from_secs(2);
    assert_eq!(client.renewed(late, 0), None, "an answer to an earlier renewal is late");
    assert_eq!(client.valid_until(), shorter.until(next));
}
