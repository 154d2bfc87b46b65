//! A session that another process has ended hears that it is over, and never that its entries were
//! deleted.

use std::time::Duration;

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gateway};
use ha_core::ErrorKind;
use ha_core::spi::{Collection, Name, Naming, Txn, WatchEvent, WatchTarget};

use super::{Test, site};

pub(crate) const TESTS: &[Test] =
    &[("ended::a_watch_that_begins_when_its_session_is_over_tells_of_no_deletion", late_watches)];

const WATCH: &str = "/etcdserverpb.Watch/Watch";
const RANGE: &str = "/etcdserverpb.KV/Range";
/// Long enough for the session to be ended meanwhile.
const LATE: Duration = Duration::from_millis(500);

fn is_about_a_record(message: &[u8]) -> bool {
    message.windows(3).any(|part| part == b"/s/")
}

/// The stream of watches is late, and a read of the session's record is later still. So the read of
/// the entries comes first.
fn late_watches() {
    let etcd = site::start(Etcd::builder());
    site::runtime().block_on(async {
        let way = Gateway::start(etcd.member(0).client_address(), |call: &Call<'_>| match call.path {
            WATCH => Fate::Delay(LATE),
            RANGE if is_about_a_record(call.message) => Fate::DelayReply(LATE),
            _ => Fate::Pass,
        });
        let judge = site::session(&*site::connect(&site::url(&etcd)), "judge").await;
        let backend = site::connect(&format!("etcd://{}", way.address()));
        let collection = Collection::parse(&["ended"]).unwrap();
        let key = collection.key(Name::parse("entry").unwrap());
        for target in [WatchTarget::Entry(key.clone()), WatchTarget::Collection(collection)] {
            let session = site::session(&*backend, "node").await;
            let create = Txn::new().create_owned(key.clone(), "", Naming::Unique);
            assert!(session.commit(create).await.unwrap().is_committed());
            let mut events = session.watch(target);
            judge.end(session.id()).await.unwrap();
            while let Some(event) = events.next().await {
                assert!(matches!(event, WatchEvent::Interrupted), "it is told {event:?}");
            }
            let error = session.commit(Txn::new()).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::SessionLost, "{error}");
        }
        judge.close().await.unwrap();
    });
}
