//! The questions that an election answers.

use std::sync::Mutex;

use ha::ErrorKind;
use ha::election::Predecessor;
use ha::testing::Cluster;
use tokio::time::{sleep, timeout};

use crate::{SECOND, for_a_while};

#[tokio::test(start_paused = true)]
async fn each_node_is_told_who_leads_or_that_the_store_is_away() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (on_a, on_b) = (a.election("api").unwrap().address("a:80"), b.election("api").unwrap());
    assert_eq!(on_b.leader().await.unwrap(), None);
    let leadership = on_a.campaign().await.unwrap();
    for election in [&on_a, &on_b] {
        let leader = election.leader().await.unwrap().unwrap();
        assert_eq!(
            (&*leader.node, leader.address.as_deref(), leader.term),
            ("a", Some("a:80"), leadership.token())
        );
    }
    leadership.resign().await.unwrap();
    assert_eq!(on_b.leader().await.unwrap(), None);
    cluster.cut("b");
    assert_eq!(
        timeout(10 * SECOND, on_b.leader()).await.unwrap().unwrap_err().kind(),
        ErrorKind::Unavailable
    );
}

#[tokio::test(start_paused = true)]
async fn one_of_two_stores_tells_who_leads_but_not_that_nobody_does() {
    let stores = [Cluster::new(), Cluster::new()];
    let connect =
        async |node| [stores[0].connect(node).await.unwrap(), stores[1].connect(node).await.unwrap()];
    let (a, b) = (connect("a").await, connect("b").await);
    let [on_a, on_b] = [&a, &b].map(|[first, second]| first.election_on_two_stores("db", second).unwrap());
    assert_eq!(on_b.leader().await.unwrap(), None);
    let leadership = on_a.campaign().await.unwrap();
    assert_eq!(leadership.grant().predecessor(), Some(&Predecessor::First));
    stores[0].cut("a");
    sleep(30 * SECOND).await;
    assert_eq!(on_b.leader().await.unwrap().unwrap().term, leadership.token());
    assert_eq!(b[0].election("db").unwrap().leader().await.unwrap_err().kind(), ErrorKind::Unavailable);
    stores[1].cut("b");
    assert_eq!(on_b.leader().await.unwrap_err().kind(), ErrorKind::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn a_change_of_role_ends_the_wait() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    let election = a.election("api").unwrap();
    let leading = election.leading();
    for_a_while(SECOND, leading.changed_from(None)).await;
    let (role, leadership) = tokio::join!(leading.changed_from(None), election.campaign());
    let (role, leadership) = (role.unwrap(), leadership.unwrap());
    assert_eq!(role, Some(leadership.token()));
    for_a_while(60 * SECOND, leading.changed_from(role)).await;
    cluster.cut("a");
    assert_eq!(timeout(10 * SECOND, leading.changed_from(role)).await.unwrap().unwrap(), None);
    drop(leadership);
    let (after_shutdown, _) = tokio::join!(leading.changed_from(None), a.shutdown(SECOND));
    assert_eq!(after_shutdown.unwrap_err().kind(), ErrorKind::Closed);
}

#[tokio::test(start_paused = true)]
async fn a_handler_learns_how_the_last_term_ended() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let _crashed = a.election("api").unwrap().campaign().await.unwrap();
    cluster.crash("a");
    let seen = Mutex::new(None);
    let note = async |seen: &Mutex<_>, grant: ha::Grant| {
        *seen.lock().unwrap() = grant.predecessor().cloned();
        std::future::pending().await
    };
    for_a_while(60 * SECOND, b.election("api").unwrap().run_with(&seen, note)).await;
    assert_eq!(seen.into_inner().unwrap(), Some(Predecessor::Vanished { node: "a".into() }));
    assert_eq!(b.mutex("deploy").unwrap().acquire().await.unwrap().predecessor(), None);
}

#[tokio::test(start_paused = true)]
async fn of_two_nodes_that_try_at_once_one_leads_and_the_other_withdraws() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (on_a, on_b) = (a.election("api").unwrap(), b.election("api").unwrap());
    let both = Box::pin(async { tokio::try_join!(on_a.try_campaign(), on_b.try_campaign()) });
    let (of_a, of_b) = timeout(SECOND, both).await.unwrap().unwrap();
    of_a.xor(of_b).unwrap().resign().await.unwrap();
    sleep(5 * SECOND).await;
    assert_eq!(on_a.leader().await.unwrap(), None);
}

#[tokio::test(start_paused = true)]
async fn a_drained_node_that_tries_gets_an_error() {
    let a = Cluster::new().connect("a").await.unwrap();
    a.steer().drain("a").await.unwrap();
    let error = a.election("api").unwrap().try_campaign().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
}
