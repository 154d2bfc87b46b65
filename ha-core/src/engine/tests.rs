use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use super::{Engine, Item};
use crate::contain::contain;
use crate::engine::{Context, Driver, Input, Machine, Output};
use crate::memory::MemoryBackend;
use crate::names::{Collection, Key, Name};
use crate::runtime::{Instant, Runtime};
use crate::session::format::Format;
use crate::session::{Control, Identity, Lifetime, Shared, Signal};
use crate::spi::{Backend, Lineage, Listing, Revision, Session, SessionRequest, Txn};
use crate::sync::lock;
use crate::testing::model_test::{Manual, Unreliable};

/// The inputs of the probe, in one word each.
type Log = Arc<Mutex<Vec<String>>>;

/// A machine that logs its inputs, and does what a test asks of it.
#[derive(Debug)]
struct Probe {
    log: Log,
    busy: bool,
    wake: Option<Instant>,
    /// Whether it reconciles at once after a rollback.
    prompt: bool,
}

enum Ask {
    Busy(bool),
    Wake(Instant),
    Reconcile,
    /// To write something.
    Write,
    Panic,
}

impl Machine for Probe {
    type Request = Ask;
    type Delivery = ();

    fn on_input(&mut self, input: Input<Ask>, context: &Context<'_>, out: &mut Vec<Output<()>>) {
        let word = match input {
            Input::SessionUp { hold_until, .. } => format!("up {hold_until:?}"),
            Input::SessionDown => "down".into(),
            Input::Listed { .. } => "listed".into(),
            Input::Stale { .. } => "voided".into(),
            Input::Rollback { .. } => {
                out.extend(self.prompt.then_some(Output::Reconciled));
                "discontinuity".into()
            }
            Input::Tick => {
                self.wake = self.wake.filter(|at| *at > context.now);
                "tick".into()
            }
            Input::Closing => "closing".into(),
            Input::Request(Ask::Busy(busy)) => {
                self.busy = busy;
                "busy".into()
            }
            Input::Request(Ask::Wake(at)) => {
                self.wake = Some(at);
                "wake".into()
            }
            Input::Request(Ask::Reconcile) => {
                out.push(Output::Reconciled);
                "reconcile".into()
            }
            Input::Request(Ask::Write) => {
                out.push(Output::Commit { tag: 1, txn: Txn::new().create(note(), "") });
                "write".into()
            }
            Input::Request(Ask::Panic) => panic!("on purpose"),
            Input::Committed { outcome, .. } => match outcome {
                Ok(_) => "committed".into(),
                Err(error) => format!("{:?}", error.kind()),
            },
            Input::Watched { .. } => "watched".into(),
        };
        lock(&self.log).push(word);
    }

    fn next_wake(&self) -> Option<Instant> {
        self.wake
    }

    fn is_idle(&self) -> bool {
        !self.busy
    }
}

impl Driver for Probe {
    type Callers = ();

    fn deliver(_: &Arc<Engine<Self>>, (): (), _: Option<&Arc<Lifetime>>) {}
}

struct Client {
    runtime: Manual,
    shared: Arc<Shared>,
    controls: UnboundedReceiver<Control>,
    session: Arc<dyn Session>,
    engine: Option<Arc<Engine<Probe>>>,
    memory: MemoryBackend,
    log: Log,
    /// The latest session.
    life: Mutex<Option<Arc<Lifetime>>>,
}

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn note() -> Key {
    Collection::parse(&["notes"]).unwrap().key(name("a"))
}

impl Client {
    fn new(prompt: bool) -> Self {
        let (runtime, backend) = (Manual::default(), Unreliable::default());
        let clock: Arc<dyn Runtime> = Arc::new(runtime.clone());
        let request = SessionRequest::observer(name("n"), name("a"), Arc::clone(&clock))
            .with_ttl(Duration::from_secs(10));
        let session = runtime.block_on(backend.open_session(request)).unwrap();
        let identity = Identity {
            namespace: name("n"),
            node: name("a"),
            capabilities: [].into(),
            observer: false,
            guest: None,
            overrun: crate::OverrunPolicy::Report,
            ttl: Duration::from_secs(10),
        };
        let (shared, controls) = Shared::new(identity, backend.capabilities().clone(), clock);
        let log = Log::default();
        let probe = Probe { log: Arc::clone(&log), busy: false, wake: None, prompt };
        let engine = Some(Engine::start(&shared, crate::stored::Kind::Collection, name("probe"), probe, ()));
        Self {
            runtime,
            shared,
            controls,
            session,
            engine,
            memory: backend.memory,
            log,
            life: Mutex::default(),
        }
    }

    fn engine(&self) -> &Arc<Engine<Probe>> {
        self.engine.as_ref().unwrap()
    }

    /// A session of this number, as the supervisor announces it.
    fn up(&self, epoch: u64, lineage: Lineage) -> Signal {
        let runtime: Arc<dyn Runtime> = Arc::new(self.runtime.clone());
        let until = self.runtime.now() + Duration::from_secs(9);
        let life = Lifetime::new(Arc::clone(&self.session), runtime, epoch, Format::default(), until);
        *lock(&self.life) = Some(Arc::clone(&life));
        Signal::SessionUp { life, lineage }
    }

    /// A renewal that was sent now is answered.
    fn renewed(&self) {
        let life = lock(&self.life).clone();
        life.into_iter().for_each(|life| life.set_renewed_at(self.runtime.now()));
    }

    fn listed(&self, lineage: Lineage) -> Item<Ask> {
        let listing = Listing::new(Vec::new(), false, Revision::new(1), lineage);
        Item::Listed { epoch: 1, tag: 1, listing: Ok(listing) }
    }

    fn log(&self) -> Vec<String> {
        std::mem::take(&mut *lock(&self.log))
    }
}

#[test]
fn an_engine_with_something_to_do_outlives_its_handles_and_no_longer() {
    let mut client = Client::new(true);
    let engine = client.engine.take().unwrap();
    let weak: Weak<_> = Arc::downgrade(&engine);
    engine.request(Ask::Busy(true));
    drop(engine);
    let engine = weak.upgrade().expect("a release may have to be repeated");
    engine.request(Ask::Busy(false));
    drop(engine);
    assert!(weak.upgrade().is_none());
}

#[test]
fn an_engine_stays_for_a_ttl_to_delete_what_a_failover_brings_back() {
    let mut client = Client::new(true);
    let engine = client.engine.take().unwrap();
    let weak: Weak<_> = Arc::downgrade(&engine);
    engine.feed(Item::Signal(client.up(1, Lineage::default())));
    engine.request(Ask::Busy(true));
    engine.request(Ask::Busy(false));
    drop(engine);
    client.log();
    client.runtime.advance(Duration::from_secs(9));
    client.shared.observe(Lineage::new(1));
    assert_eq!(client.log(), ["discontinuity"]);
    client.renewed();
    client.runtime.advance(Duration::from_millis(1_100));
    assert!(weak.upgrade().is_some(), "the renewal does not tell of all that time");
    client.renewed();
    client.runtime.advance(Duration::from_millis(2_600));
    assert!(weak.upgrade().is_none());
}

#[test]
fn an_engine_stays_while_nobody_knows_what_the_store_has_forgotten() {
    let mut client = Client::new(true);
    let engine = client.engine.take().unwrap();
    engine.feed(Item::Signal(client.up(1, Lineage::default())));
    engine.request(Ask::Busy(true));
    engine.request(Ask::Busy(false));
    drop(engine);
    client.runtime.advance(Duration::from_secs(40));
    client.log();
    client.shared.observe(Lineage::new(1));
    assert_eq!(client.log(), ["discontinuity"]);
}

#[test]
fn a_newcomer_in_a_session_that_is_older_than_the_history_looks_for_what_that_brought_back() {
    let client = Client::new(true);
    let until = Instant::from_start(Duration::from_secs(7));
    client.engine().feed(Item::Signal(client.up(1, Lineage::new(3).held_until(until))));
    assert_eq!(client.log(), [format!("up {:?}", Some(until)), "discontinuity".into()]);
}

#[test]
fn an_engine_that_never_had_anything_to_do_goes_with_its_handle() {
    let mut client = Client::new(true);
    let engine = client.engine.take().unwrap();
    let weak: Weak<_> = Arc::downgrade(&engine);
    engine.feed(Item::Signal(client.up(1, Lineage::default())));
    drop(engine);
    assert!(weak.upgrade().is_none());
}

#[test]
fn an_engine_that_is_kept_for_a_failover_goes_when_its_session_does() {
    let mut client = Client::new(true);
    let engine = client.engine.take().unwrap();
    let weak: Weak<_> = Arc::downgrade(&engine);
    engine.feed(Item::Signal(client.up(1, Lineage::default())));
    engine.request(Ask::Busy(true));
    engine.request(Ask::Busy(false));
    drop(engine);
    client.shared.session_down(1);
    assert!(weak.upgrade().is_none());
}

#[test]
fn an_answer_that_is_the_first_to_tell_of_a_newer_history_comes_after_the_news() {
    let client = Client::new(true);
    client.engine().feed(Item::Signal(client.up(1, Lineage::default())));
    client.engine().feed(client.listed(Lineage::new(1)));
    // The signal of the engine that saw the rollback first arrives later, and changes nothing.
    client.engine().feed(Item::Signal(Signal::Rollback(Lineage::new(1))));
    assert_eq!(client.log(), ["up None", "discontinuity", "listed"]);
}

#[test]
fn an_answer_of_an_older_history_is_void() {
    let client = Client::new(true);
    client.engine().feed(Item::Signal(client.up(1, Lineage::new(2))));
    client.log();
    client.engine().feed(client.listed(Lineage::new(1)));
    assert_eq!(client.log(), ["voided"]);
}

#[test]
fn a_session_that_was_opened_in_an_older_history_does_not_end_the_hold_of_the_newer_one() {
    let client = Client::new(true);
    let until = Instant::from_start(Duration::from_secs(7));
    client.engine().feed(Item::Signal(Signal::Rollback(Lineage::new(2).held_until(until))));
    client.engine().feed(Item::Signal(client.up(1, Lineage::new(1))));
    assert_eq!(client.log(), ["discontinuity".into(), format!("up {:?}", Some(until))]);
}

#[test]
fn a_session_opened_in_a_hold_that_is_no_news_keeps_it() {
    let client = Client::new(true);
    let until = Instant::from_start(Duration::from_secs(7));
    client.engine().feed(Item::Signal(client.up(1, Lineage::new(0).held_until(until))));
    assert_eq!(client.log(), [format!("up {:?}", Some(until))]);
}

#[test]
fn what_belongs_to_a_session_that_is_over_is_dropped() {
    let client = Client::new(true);
    client.engine().feed(Item::Signal(client.up(1, Lineage::default())));
    client.engine().feed(Item::Signal(Signal::SessionDown { epoch: 1 }));
    client.engine().feed(client.listed(Lineage::default()));
    client.engine().feed(Item::Signal(client.up(1, Lineage::default())));
    client.engine().feed(Item::Signal(client.up(2, Lineage::default())));
    client.engine().feed(client.listed(Lineage::default()));
    assert_eq!(client.log(), ["up None", "down", "up None"]);
}

#[test]
fn looking_again_for_one_discontinuity_does_not_count_for_the_next() {
    let client = Client::new(false);
    client.shared.observe(Lineage::new(1));
    assert!(client.shared.is_reconciling());
    let id = client.engine().id;
    client.shared.observe(Lineage::new(2));
    client.shared.reconciled(id, 1);
    assert!(client.shared.is_reconciling(), "an answer to the first one");
    client.engine().request(Ask::Reconcile);
    assert!(!client.shared.is_reconciling());
}

#[test]
fn an_engine_that_is_gone_has_nothing_to_look_at() {
    let mut client = Client::new(false);
    client.shared.observe(Lineage::new(1));
    assert!(client.shared.is_reconciling());
    client.engine = None;
    assert!(!client.shared.is_reconciling());
}

#[test]
fn wake_ups_do_not_pile_up() {
    let client = Client::new(true);
    let late = client.runtime.now() + Duration::from_secs(3_600);
    for _ in 0..50 {
        client.engine().request(Ask::Wake(late));
        client.engine().request(Ask::Wake(client.runtime.now() + Duration::from_millis(20)));
        client.runtime.advance(Duration::from_millis(40));
    }
    assert!(client.log().iter().filter(|word| *word == "tick").count() >= 50);
    assert_eq!(client.runtime.tasks("tick"), 1);
}

#[test]
fn what_a_machine_asks_for_is_bound_to_the_history_that_it_has_seen() {
    let client = Client::new(true);
    client.engine().feed(Item::Signal(client.up(1, Lineage::default())));
    client.memory.faults().forget("n", 0, Duration::ZERO);
    client.log();
    // The store has rolled back, and the engine does not know yet.
    client.engine().request(Ask::Write);
    assert_eq!(client.log(), ["write", "discontinuity", "Recovering"]);
    assert_eq!(client.memory.entries("n", note().collection()), []);
    client.engine().request(Ask::Write);
    assert_eq!(client.log(), ["write", "committed"]);
}

#[test]
fn the_end_of_a_session_ends_the_wait_for_a_machine_that_reconciles() {
    let client = Client::new(false);
    client.engine().feed(Item::Signal(client.up(1, Lineage::default())));
    client.shared.observe(Lineage::new(1));
    assert!(client.shared.is_reconciling());
    client.engine().feed(Item::Signal(Signal::SessionDown { epoch: 1 }));
    assert!(!client.shared.is_reconciling());
}

#[test]
fn a_step_that_panics_shuts_the_coordinator_down() {
    let mut client = Client::new(true);
    client.engine().request(Ask::Busy(true));
    assert!(client.controls.try_recv().is_err());
    contain(|| client.engine().request(Ask::Panic)).unwrap_err();
    assert!(matches!(client.controls.try_recv(), Ok(Control::Shutdown { .. })));
}
