//! The stream of watches on its own: silent while everything else is answered, and refused again
//! and again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use ha_backend_etcd::client::messages::{RangeRequest, RangeResponse};
use ha_conformance::kinds::{collection, key};
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gateway};
use ha_conformance::timed_out;
use ha_conformance::verbs::{Verbs, only_stamp};
use ha_core::spi::{Naming, Txn, WatchTarget};
use prost::Message as _;

use super::bare::ask;
use super::operator::{Operator, protect};
use super::{Test, site, wire};

pub(crate) const TESTS: &[Test] = &[
    ("watches::a_stream_that_tells_nothing_any_more_is_left_for_another_one", silent),
    ("watches::a_stream_that_tells_of_the_past_is_not_believed", late),
    ("watches::a_server_that_shows_empty_pages_is_asked_less_and_less_often", empty_pages),
    ("watches::a_stream_that_is_refused_is_asked_for_less_and_less_often", refused),
];

const READ: &str = "/etcdserverpb.KV/Range";
const WATCH: &str = "/etcdserverpb.Watch/Watch";

fn silent() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let falls_silent = Arc::new(AtomicBool::new(false));
        let rule = Arc::clone(&falls_silent);
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let is_it = call.path == WATCH && rule.swap(false, Ordering::SeqCst);
            if is_it { Fate::LoseReply } else { Fate::Pass }
        });
        let watcher = site::session(&*site::connect(&format!("etcd://{}", way.address())), "watcher").await;
        let writer = site::session(&*site::connect(&site::url(&etcd)), "writer").await;
        let mut mirror = Mirror::open(&*watcher, WatchTarget::Collection(collection())).await;
        falls_silent.store(true, Ordering::SeqCst);
        // The next request on the stream is the last one that is answered.
        let other = watcher.watch(WatchTarget::Entry(key("other")));
        while falls_silent.load(Ordering::SeqCst) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        let written = writer.own(&key("written"), "").await;
        let told = mirror.until(|mirror| mirror.entry(&key("written")).is_some());
        tokio::time::timeout(site::LONG, told).await.unwrap_or_else(|_| timed_out("the watch stays silent"));
        assert_eq!(mirror.entry(&key("written")).unwrap().stamp(), &written);
        // Nothing but the stream was silent: the session has lived all the time.
        watcher.renew().await.unwrap();
        drop(other);
        watcher.close().await.unwrap();
        writer.close().await.unwrap();
    });
}

/// As from a member that was frozen and resumes where it was.
fn late() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let falls_behind = Arc::new(AtomicBool::new(false));
        let rule = Arc::clone(&falls_behind);
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let is_it = call.path == WATCH && rule.swap(false, Ordering::SeqCst);
            if is_it { Fate::DelayReply(Duration::from_secs(3)) } else { Fate::Pass }
        });
        let watcher = site::session(&*site::connect(&format!("etcd://{}", way.address())), "watcher").await;
        let writer = site::session(&*site::connect(&site::url(&etcd)), "writer").await;
        let mut written = writer.put(&key("a"), "first").await;
        let mut mirror = Mirror::open(&*watcher, WatchTarget::Collection(collection())).await;
        falls_behind.store(true, Ordering::SeqCst);
        let other = watcher.watch(WatchTarget::Entry(key("other")));
        while falls_behind.load(Ordering::SeqCst) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        for value in ["past", "present"] {
            written = only_stamp(writer.apply(Txn::new().update(written.clone(), value)).await);
            // The session hears of the store by other ways.
            watcher.renew().await.unwrap();
            tokio::time::sleep(Duration::from_millis(700)).await;
        }
        let told = mirror.until(|mirror| {
            let value = mirror.entry(&key("a")).map(|entry| entry.value().clone());
            assert_ne!(value.as_deref(), Some(&b"past"[..]), "it had been overwritten for long");
            value.as_deref() == Some(b"present")
        });
        tokio::time::timeout(site::LONG, told).await.unwrap_or_else(|_| timed_out("the watch never arrives"));
        drop(other);
        watcher.close().await.unwrap();
        writer.close().await.unwrap();
    });
}

fn empty_pages() {
    /// More entries than the backend reads at once.
    const ENTRIES: usize = 1_100;
    /// The field of a read that says as of which revision: later pages have it.
    const REVISION: u64 = 4;
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let writer = site::session(&*site::connect(&site::url(&etcd)), "writer").await;
        for chunk in (0..ENTRIES).collect::<Vec<_>>().chunks(100) {
            let create = |txn: Txn, number: &usize| {
                txn.create_persistent(key(&format!("{number:04}")), "", Naming::Reusable)
            };
            writer.apply(chunk.iter().fold(Txn::new(), create)).await;
        }
        let header = ask(&etcd, RangeRequest { key: b"now".into(), ..RangeRequest::default() }).await.header;
        let empty = RangeResponse { header, kvs: Vec::new(), more: true }.encode_to_vec();
        let (is_empty, pages) = (Arc::new(AtomicBool::new(true)), Arc::new(AtomicUsize::new(0)));
        let rule = (Arc::clone(&is_empty), Arc::clone(&pages));
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let is_later = call.path == READ && wire::number(call.message, REVISION) > 0;
            if !is_later || !rule.0.load(Ordering::SeqCst) {
                return Fate::Pass;
            }
            rule.1.fetch_add(1, Ordering::SeqCst);
            Fate::Answer(empty.clone().into())
        });
        let watcher = site::session(&*site::connect(&format!("etcd://{}", way.address())), "watcher").await;
        let calm = async {
            tokio::time::sleep(Duration::from_secs(3)).await;
            let pages = pages.load(Ordering::SeqCst);
            assert!((2..40).contains(&pages), "{pages} pages in three seconds");
            is_empty.store(false, Ordering::SeqCst);
        };
        let opening = Mirror::open(&*watcher, WatchTarget::Collection(collection()));
        let (mirror, ()) = tokio::join!(tokio::time::timeout(site::LONG, opening), calm);
        assert_eq!(mirror.unwrap_or_else(|_| timed_out("the watch does not begin")).entries().len(), ENTRIES);
        watcher.close().await.unwrap();
        writer.close().await.unwrap();
    });
}

fn refused() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        protect(&etcd);
        let streams = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&streams);
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            // It is read before, to see whether that is allowed.
            counted.fetch_add(usize::from([READ, WATCH].contains(&call.path)), Ordering::SeqCst);
            Fate::Pass
        });
        let session =
            site::session(&*site::connect(&format!("etcd://app:secret-of-app@{}", way.address())), "node")
                .await;
        // The user can no longer read, but can still write, so the session stays alive.
        Operator::root(&etcd).does("role revoke-permission app --prefix=true /ha/");
        let watch = session.watch(WatchTarget::Collection(collection()));
        tokio::time::sleep(Duration::from_secs(3)).await;
        let asked = streams.load(Ordering::SeqCst);
        assert!(
            (2..40).contains(&asked),
            "{asked} reads and messages on streams of watches in three seconds"
        );
        drop(watch);
    });
}
