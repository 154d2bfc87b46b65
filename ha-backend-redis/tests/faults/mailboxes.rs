//! Mailboxes: whom a commit reaches, and what a watch shows when its mailbox or its requests are
//! lost.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::kinds::{collection, key};
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::redis::Member;
use ha_conformance::timed_out;
use ha_conformance::verbs::Verbs;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Collection, Key, Name, Session, SessionRequest, Txn, WatchTarget};
use tokio::time::{sleep, timeout};

use crate::gateway::{Fate, Kind};
use crate::servers::{Servers, Ways, connect};
use crate::site::{self, LONG, Test};

pub(crate) const TESTS: &[Test] = &[
    ("mailboxes::a_commit_reaches_only_the_watchers_of_what_it_changed", only_watchers),
    ("mailboxes::a_large_commit_spares_the_many_watchers_of_other_entries", many_watchers),
    ("mailboxes::requests_that_are_lost_or_late_hide_nothing", lost_and_late),
    ("mailboxes::one_that_is_not_read_stays_small_and_hides_nothing", overflow),
    ("mailboxes::one_that_is_due_leaves_nothing_and_its_owner_catches_up", given_up),
    ("mailboxes::one_that_cannot_be_filled_fails_no_commit_and_hides_nothing", unfilled),
    ("mailboxes::a_broken_connection_costs_none", resumed),
    ("mailboxes::watches_go_on_beside_a_server_that_refuses_to_write", refusing),
    ("mailboxes::only_a_short_session_is_announced", announced),
    ("mailboxes::views_are_right_after_random_steps", || random_steps(false)),
    ("mailboxes::views_are_right_after_random_steps_and_losses", || random_steps(true)),
];

const MAILBOXES: &str = "ha:{faults}:mailboxes";

fn on_one_server(test: impl AsyncFnOnce(&Servers, &Member, &dyn Session)) {
    let servers = site::one();
    site::runtime().block_on(async {
        let writer = site::session(&servers.url(), "writer").await;
        let test = test(&servers, servers.primary_of(site::NAMESPACE), &*writer);
        timeout(LONG * 2, test).await.unwrap_or_else(|_| timed_out("it waits for ever"));
    });
}

fn request() -> SessionRequest {
    let name = |text| Name::parse(text).unwrap();
    SessionRequest::observer(name(site::NAMESPACE), name("node"), Arc::new(TokioRuntime::current().unwrap()))
}

async fn observer(url: &str) -> Arc<dyn Session> {
    connect(url).open_session(request()).await.unwrap()
}

async fn watch_all(session: &dyn Session) -> Mirror {
    Mirror::open(session, WatchTarget::Collection(collection())).await
}

async fn shows(mirror: &mut Mirror, name: &str) {
    let shown = timeout(LONG, mirror.until(|view| view.entry(&key(name)).is_some())).await;
    shown.unwrap_or_else(|_| timed_out(format!("{name} was not told")));
}

/// The key of the session's mailbox.
pub(crate) fn stream(server: &Member, session: &dyn Session) -> Option<String> {
    server.tell(&["KEYS", &format!("ha:{{faults}}:to:{}*", session.id())]).pop()
}

/// How many records were sent to the session's mailbox.
fn received(server: &Member, session: &dyn Session) -> usize {
    let last = server.tell(&["XREVRANGE", &stream(server, session).unwrap(), "+", "-", "COUNT", "1"]);
    last[0].split_once('-').unwrap().1.parse::<usize>().unwrap() - 1
}

/// What the server has about watches.
fn listed(server: &Member) -> Vec<String> {
    let mut found = server.tell(&["HKEYS", "ha:{faults}:state"]);
    found.retain(|field| field.starts_with('w'));
    found.extend(server.tell(&["ZRANGEBYLEX", "ha:{faults}:index", "[W", "(X"]));
    found
}

/// Ways on which readings of the mailbox wait while the flag is set. No request times out on them.
fn stalling(servers: &Servers) -> (Ways, String, Arc<AtomicBool>) {
    let flag = Arc::new(AtomicBool::new(true));
    let stalls = Arc::downgrade(&flag);
    let ways = Ways::to(servers, move |kind| {
        while kind == Kind::Mailbox && stalls.upgrade().is_some_and(|flag| flag.load(Ordering::SeqCst)) {
            std::thread::sleep(Duration::from_millis(5));
        }
        Fate::Pass
    });
    let url = format!("{}&timeout=60s", ways.url());
    (ways, url, flag)
}

fn only_watchers() {
    on_one_server(async |servers, server, writer| {
        let (both, one) = (observer(&servers.url()).await, site::session(&servers.url(), "one").await);
        let target = || WatchTarget::Entry(key("a"));
        let mut views = [
            watch_all(&*both).await,
            Mirror::open(&*both, target()).await,
            Mirror::open(&*one, target()).await,
        ];
        writer.put(&some_key(0), "").await;
        writer.put(&key("ab"), "").await;
        let stamp = writer.put(&key("a"), "").await;
        for view in &mut views {
            shows(view, "a").await;
        }
        assert_eq!([received(server, &*both), received(server, &*one)], [2, 1]);
        drop(views);
        one.renew().await.unwrap();
        writer.apply(Txn::new().delete(stamp)).await;
        assert_eq!(received(server, &*one), 1, "a closed watch is still served");
    });
}

fn many_watchers() {
    on_one_server(async |servers, server, writer| {
        let (concerned, other) = (observer(&servers.url()).await, observer(&servers.url()).await);
        let mut view = Mirror::open(&*concerned, WatchTarget::Entry(key("19"))).await;
        let mut others = Vec::new();
        for number in 20..60 {
            others.push(Mirror::open(&*other, WatchTarget::Entry(key(&number.to_string()))).await);
        }
        let create = |txn: Txn, number: u8| {
            txn.create_persistent(key(&number.to_string()), "", ha_core::spi::Naming::Unique)
        };
        writer.apply((0..20).fold(Txn::new(), create)).await;
        shows(&mut view, "19").await;
        assert_eq!(received(server, &*other), 0);
    });
}

fn lost_and_late() {
    const LATE: Duration = Duration::from_secs(2);
    on_one_server(async |servers, server, writer| {
        let (mut watchers, mut open) = (Vec::new(), Vec::new());
        let fates = [Fate::Delay(LATE), Fate::LoseRequest, Fate::LoseReply];
        for (which, fate) in fates.into_iter().flat_map(|fate| [(Kind::Listen, fate), (Kind::Watch, fate)]) {
            let next = Arc::new(Mutex::new(Some(fate)));
            let due = Arc::clone(&next);
            let ways = Ways::to(servers, move |kind| {
                due.lock().unwrap().take_if(|_| kind == which).unwrap_or(Fate::Pass)
            });
            let session = observer(&format!("{}&timeout=500ms", ways.url())).await;
            drop(watch_all(&*session).await);
            assert!(next.lock().unwrap().is_none(), "no request met {fate:?}");
            let view = watch_all(&*session).await;
            watchers.push((view, stream(server, &*session).unwrap()));
            open.push((session, ways));
        }
        sleep(LATE).await;
        writer.put(&key("a"), "").await;
        for (view, mailbox) in &mut watchers {
            assert_eq!(server.tell(&["EXISTS", mailbox]), ["1"], "a late request has ended it");
            shows(view, "a").await;
        }
    });
}

fn overflow() {
    on_one_server(async |servers, server, writer| {
        let (_ways, url, stalls) = stalling(servers);
        let session = observer(&url).await;
        let mut view = watch_all(&*session).await;
        writer.put(&key("first"), "").await;
        let mut stamp = writer.put(&key("often"), "").await;
        for _ in 0..2_000 {
            stamp = writer.apply(Txn::new().update(stamp, "")).await.stamps.remove(0).unwrap();
        }
        let length = server.tell(&["XLEN", &stream(server, &*session).unwrap()]).remove(0);
        assert!(length.parse::<usize>().unwrap() < 1_200, "{length} records");
        stalls.store(false, Ordering::SeqCst);
        shows(&mut view, "often").await;
        assert!(view.entry(&key("first")).is_some(), "the view has a gap");
    });
}

fn given_up() {
    on_one_server(async |servers, server, writer| {
        let (_ways, url, stalls) = stalling(servers);
        let session = observer(&url).await;
        let mut view = watch_all(&*session).await;
        server.tell(&["DEL", MAILBOXES]);
        writer.renew().await.unwrap();
        // As if its owner had stood still for a minute.
        let name = stream(server, &*session).unwrap().replace("ha:{faults}:to:", "");
        assert_eq!(server.tell(&["ZADD", MAILBOXES, "1", &name]), ["0"], "it would never be due");
        while stream(server, &*session).is_some() {
            writer.renew().await.unwrap();
        }
        assert_eq!(listed(server), [""; 0]);
        writer.put(&key("a"), "").await;
        // A new watch does not make the mailbox again behind the back of the first one.
        let mut later = watch_all(&*session).await;
        assert!(stream(server, &*session).is_some_and(|key| !key.ends_with(&name)), "it has no new mailbox");
        stalls.store(false, Ordering::SeqCst);
        writer.put(&key("b"), "").await;
        shows(&mut later, "b").await;
        shows(&mut view, "b").await;
        assert!(view.entry(&key("a")).is_some(), "the view has a gap");
    });
}

fn unfilled() {
    on_one_server(async |servers, server, writer| {
        let session = observer(&servers.url()).await;
        let mut view = watch_all(&*session).await;
        server.tell(&["ACL", "SETUSER", "default", "-xadd"]);
        writer.put(&key("a"), "").await;
        server.tell(&["ACL", "SETUSER", "default", "+xadd"]);
        writer.put(&key("b"), "").await;
        shows(&mut view, "b").await;
        assert!(view.entry(&key("a")).is_some(), "the view has a gap");
    });
}

fn resumed() {
    on_one_server(async |servers, server, writer| {
        let session = observer(&format!("{}&timeout=30s", servers.url())).await;
        let mut view = watch_all(&*session).await;
        let before = stream(server, &*session);
        server.tell(&["CLIENT", "KILL", "TYPE", "normal"]);
        writer.put(&key("a"), "").await;
        shows(&mut view, "a").await;
        assert_eq!((stream(server, &*session), view.items()), (before, 2));
    });
}

fn refusing() {
    on_one_server(async |servers, server, writer| {
        let stamp = writer.put(&key("a"), "").await;
        server.tell(&["CONFIG", "SET", "maxmemory", "1"]);
        let session = observer(&format!("{}&timeout=30s", servers.url())).await;
        let mut view = watch_all(&*session).await;
        writer.apply(Txn::new().delete(stamp)).await;
        view.until(|view| view.entries().is_empty()).await;
        server.tell(&["CONFIG", "SET", "maxmemory", "0"]);

        server.tell(&["CONFIG", "SET", "min-replicas-to-write", "1"]);
        let mut new = Mirror::unread(&*session, WatchTarget::Entry(key("b")));
        assert!(new.step().await && !new.is_current(), "a watch that cannot be listed has to say so");
        // Meanwhile the process asks for its mailbox.
        sleep(Duration::from_secs(4)).await;
        server.tell(&["CONFIG", "SET", "min-replicas-to-write", "0"]);
        writer.put(&key("b"), "").await;
        shows(&mut new, "b").await;
        shows(&mut view, "b").await;
        assert_eq!(received(server, &*session), 2, "it needed another mailbox");
    });
}

fn announced() {
    on_one_server(async |servers, server, writer| {
        let _view = watch_all(writer).await;
        for (seconds, records) in [(10, 0), (2, 1)] {
            let request = request().with_ttl(Duration::from_secs(seconds));
            connect(&servers.url()).open_session(request).await.unwrap().close().await.unwrap();
            assert_eq!(received(server, writer), records, "with a ttl of {seconds} s");
        }
    });
}

/// One of twelve entries in three collections.
fn some_key(number: usize) -> Key {
    let collection = Collection::parse(&[["p", "pq", "r"][number % 3]]).unwrap();
    collection.key(Name::parse(["a", "ab", "b", "ä"][number % 4]).unwrap())
}

/// Three sessions open and close watches while a fourth one writes. Some of their requests are
/// late.
fn random_steps(has_losses: bool) {
    on_one_server(async |servers, server, writer| {
        let count = Arc::new(AtomicUsize::new(0));
        let ways = Ways::to(servers, move |kind| {
            let is_late = kind != Kind::Other && count.fetch_add(1, Ordering::Relaxed).is_multiple_of(3);
            if is_late { Fate::Delay(Duration::from_millis(5)) } else { Fate::Pass }
        });
        let mut world = World { seed: 1, sessions: Vec::new(), views: Vec::new() };
        for node in ["a", "b", "c"] {
            world.sessions.push(site::session(&format!("{}&timeout=30s", ways.url()), node).await);
        }
        for _ in 0..30 {
            for _ in 0..30 {
                world.step(writer, has_losses.then_some(server)).await;
            }
            if has_losses {
                world.renew().await;
            }
            world.compare(writer).await;
        }
        world.views.clear();
        while !listed(server).is_empty() {
            world.renew().await;
        }
        for session in world.sessions {
            let is_first = stream(server, &*session).is_some_and(|key| key.ends_with("00000001"));
            assert_eq!(is_first, !has_losses, "only a loss takes another mailbox");
            session.close().await.unwrap();
            assert_eq!(stream(server, &*session), None);
        }
    });
}

struct World {
    seed: u64,
    sessions: Vec<Arc<dyn Session>>,
    views: Vec<(WatchTarget, Mirror)>,
}

impl World {
    fn below(&mut self, bound: usize) -> usize {
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.seed >> 33).unwrap() % bound
    }

    async fn step(&mut self, writer: &dyn Session, losing: Option<&Member>) {
        let (at, key) = (self.below(self.sessions.len()), some_key(self.below(12)));
        let session = Arc::clone(&self.sessions[at]);
        let watch = |target: WatchTarget, world: &mut Self| {
            world.views.push((target.clone(), Mirror::unread(&*session, target)));
        };
        match (self.below(30), losing) {
            (0..3, _) => watch(WatchTarget::Entry(key), self),
            (3..5, _) => watch(WatchTarget::Collection(key.collection().clone()), self),
            (5..11, _) if self.views.len() > 6 => {
                let at = self.below(self.views.len());
                self.views.swap_remove(at);
            }
            (11, _) => drop(session.renew().await.unwrap()),
            (12, Some(server)) => {
                let stream = stream(server, &*session).unwrap_or_default();
                let losses = [&["DEL", &stream][..], &["XTRIM", &stream, "MAXLEN", "0"], &["DEL", MAILBOXES]];
                server.tell(losses[self.below(losses.len())]);
            }
            _ => self.write(writer).await,
        }
    }

    async fn write(&mut self, writer: &dyn Session) {
        let (mut txn, first) = (Txn::new(), self.below(12));
        for key in (first..=first + self.below(5)).map(some_key) {
            // Some values are too long for a mailbox.
            let value = vec![b'x'; if self.below(40) == 0 { 5_000 } else { self.below(20) }];
            txn = match writer.read(&key).await {
                None => txn.create(key, value),
                Some(entry) if self.below(3) == 0 => txn.delete(entry.stamp().clone()),
                Some(entry) => txn.update(entry.stamp().clone(), value),
            };
        }
        writer.apply(txn).await;
    }

    async fn renew(&self) {
        for session in &self.sessions {
            session.renew().await.unwrap();
        }
    }

    /// Waits until each view shows what is stored. A mirror fails by itself if it goes back.
    async fn compare(&mut self, writer: &dyn Session) {
        for (target, view) in &mut self.views {
            let stored = match &*target {
                WatchTarget::Entry(key) => Vec::from_iter(writer.read(key).await),
                WatchTarget::Collection(collection) => writer.all(collection).await,
                other => panic!("{other:?}"),
            };
            let is_shown = timeout(LONG, view.until(|view| view.entries() == stored)).await.is_ok();
            if !is_shown {
                timed_out(format!("{target:?} is {stored:?}, and the watch shows {:?}", view.entries()));
            }
        }
    }
}
