//! Creates and checks an election on two stores.
//!
//! The second store is another namespace of the same server, so a dump has both halves.

use std::any::Any;
use std::sync::Arc;

use ha_core::election::{Election, TermEnd};
use ha_core::inspect::ElectionInfo;
use ha_core::spi::Backend;
use ha_core::steer::Answer;
use ha_core::{Coordinator, ErrorKind};

use super::{LONG, administrator_of, builder, until};
use crate::InTime;

/// The namespace that stands for the second store.
const PARTNER: &str = "partner";

/// Lets `one` resign a term and lead the next, until the result is dropped.
pub(super) async fn play(one: &Coordinator, backend: Arc<dyn Backend>) -> impl Any + Send + use<> {
    let second = on_partner(backend, one).await;
    let database = database(one, &second).address("10.0.0.1:5432");
    database.campaign().await.unwrap().resign_because("maintenance").await.unwrap();
    let leadership = database.campaign().await.unwrap();
    let has_both = async || inspect(one).await.two_stores.unwrap().can_fail_over;
    until("the leader has recorded both halves", has_both).await;
    (leadership, second)
}

/// Checks the leader and the terms. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let info = inspect(today).await;
    assert_eq!((&*info.leader.unwrap().node, info.address.as_deref()), ("box-1", Some("10.0.0.1:5432")));
    assert!(info.two_stores.unwrap().can_fail_over);
    let terms = Vec::from_iter(info.terms.iter().map(|term| (term.end, term.reason.as_deref())));
    assert_eq!(terms, [(TermEnd::Ongoing, None), (TermEnd::Resigned, Some("maintenance"))]);
}

/// Leads the next term. Call it after the sessions of the dump have ended in the first store.
pub(super) async fn judge(today: &Coordinator, backend: &impl Fn() -> Arc<dyn Backend>) {
    let alone = today.election("database").unwrap().campaign().await.unwrap_err();
    assert_eq!(alone.kind(), ErrorKind::Incompatible, "{alone}");

    end_sessions_of_partner(&*backend()).await;
    let second = on_partner(backend(), today).await;
    let first = inspect(today).await;
    let last_token = first.terms[0].token.unwrap();
    match second.inspect().election("database").await.unwrap().found {
        Some(other) => assert_eq!(first.two_stores.unwrap().partner, Some(other.two_stores.unwrap().id)),
        // A move takes only the first store along.
        None => assert_eq!(today.steer().unpair("database").await.unwrap(), Answer::Done),
    }
    let leadership = tokio::time::timeout(LONG, database(today, &second).campaign()).await.in_time().unwrap();
    assert!(leadership.token() > last_token, "{leadership:?} is not above {last_token}");
    leadership.resign().await.unwrap();
    second.shutdown(LONG).await.unwrap();
}

async fn end_sessions_of_partner(backend: &dyn Backend) {
    let administrator = administrator_of(backend, PARTNER).await;
    for session in administrator.move_hooks().unwrap().sessions().await.unwrap() {
        if session.node != "administrator" {
            administrator.end(&session.id).await.unwrap();
        }
    }
    administrator.close().await.unwrap();
}

async fn on_partner(backend: Arc<dyn Backend>, first: &Coordinator) -> Coordinator {
    builder(backend, first.node()).namespace(PARTNER).connect().await.unwrap()
}

async fn inspect(node: &Coordinator) -> ElectionInfo {
    node.inspect().election("database").await.unwrap().found.unwrap()
}

fn database(first: &Coordinator, second: &Coordinator) -> Election {
    first.election_on_two_stores("database", second).unwrap()
}
