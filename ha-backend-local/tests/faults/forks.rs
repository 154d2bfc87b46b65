//! Processes that fork after they have opened a store, as daemons do.

use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::InTime;
use ha_core::spi::{Naming, Txn, WatchTarget};
use rustix::process::{Signal, WaitOptions, getpid, kill_process, wait};

use super::Test;
use super::site::{self, LONG, Place, TTL};
use super::start;

pub(crate) const TESTS: &[Test] =
    &[("forks::a_child_is_told_so_at_once_and_its_parent_loses_nothing", forked)];

/// The first argument of a process that forks.
const FORK: &str = "--fork";

/// Less than a request waits for the file.
const AT_ONCE: Duration = Duration::from_millis(400);

/// A process that opens a store, forks, and lets both try what they can do.
pub(crate) fn parent() -> Option<ExitCode> {
    let orders: Vec<String> = std::env::args().skip(1).collect();
    let [order, url] = &orders[..] else { return None };
    if order != FORK {
        return None;
    }
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let backend = site::connect(url);
    let in_parent = runtime();
    let session = in_parent.block_on(site::session(&*backend, TTL));
    let take = |name: &str| Txn::new().create_owned(site::key(name), "", Naming::Reusable);
    assert!(in_parent.block_on(session.commit(take("before"))).unwrap().is_committed());
    let own = getpid();
    // Handled by this thread before it continues.
    kill_process(own, Signal::USR2).unwrap();
    if getpid() == own {
        wait(WaitOptions::empty()).unwrap();
        in_parent.block_on(async {
            tokio::time::sleep(TTL / 2).await;
            session.renew().await.unwrap();
            assert!(session.commit(take("after")).await.unwrap().is_committed());
        });
        println!("parent done");
        return Some(ExitCode::SUCCESS);
    }
    runtime().block_on(async {
        let answers = async {
            let mut watch = session.watch(WatchTarget::Collection(site::collection()));
            assert!(watch.next().await.is_none());
            let errors = [
                session.renew().await.unwrap_err(),
                session.commit(take("child")).await.unwrap_err(),
                site::try_session(&*backend, TTL).await.unwrap_err(),
            ];
            assert!(errors.iter().all(|error| error.to_string().contains("forked")), "{errors:?}");
            session.close().await.unwrap();
        };
        tokio::time::timeout(AT_ONCE, answers).await.in_time();
    });
    drop((session, backend));
    println!("child done");
    std::process::exit(0)
}

fn forked() {
    let place = Place::new();
    let said = start::said_by(&mut start::able_to_fork(&[FORK, &place.url()]));
    assert!(said.contains("child done") && said.contains("parent done"), "{said}");
    let said = start::visit(&place.url(), 1, "exec \"$@\"", false);
    assert!(said.contains("done"), "{said}");
    site::run(async {
        let session = site::session(&*place.backend(), LONG).await;
        let absent = session.commit(Txn::new().absent(site::key("child"))).await.unwrap();
        assert!(absent.is_committed(), "{absent:?}");
    });
}
