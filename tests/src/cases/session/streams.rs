//! Observers as streams: they yield what their `next` returns, and end with the coordinator.

use std::fmt::Debug;

use futures_util::{FutureExt, Stream, StreamExt, TryStreamExt};
use ha_core::election::Observation;
use ha_core::group::{Change, Profile};
use ha_core::inspect::Kind;
use ha_core::{ErrorKind, Event};

use crate::cases::common::COLLECTIONS;
use crate::fixtures::Context;
use crate::verbs::refused;

crate::case::cases! {
    "streams";
    a_stream_goes_on_where_next_stopped_and_ends_with_a_shutdown { guarantee: "G286" }
    a_stream_of_names_ends_after_its_last_page_or_an_error { guarantee: "G286", needs: [COLLECTIONS] }
}

/// Takes items as a stream, until one is `wanted`.
async fn find<S>(cx: &Context, stream: &mut S, wanted: impl Fn(&S::Item) -> bool)
where
    S: Stream + Send + Sync + Unpin + Debug,
{
    let found = stream.any(|item| std::future::ready(wanted(&item)));
    assert!(cx.within("the item arrives", 20, found).await, "{stream:?} has ended");
}

async fn assert_ends(cx: &Context, mut stream: impl Stream + Unpin) {
    cx.within("the stream ends", 20, stream.by_ref().count()).await;
    assert!(stream.next().await.is_none(), "a stream that has ended stays so");
}

async fn a_stream_goes_on_where_next_stopped_and_ends_with_a_shutdown(cx: Context) {
    let node = cx.node("node").await;
    let (election, group) = (node.election("timers").unwrap(), node.group("api").unwrap());
    let (shards, limits) = (node.partitions("shards", 2).unwrap(), node.store().documents("limits").unwrap());
    let (mut leaders, mut changes, mut layouts) = (election.observe(), group.changes(), shards.layouts());
    let (mut events, mut values) = (node.events(), limits.follow("cpu").unwrap());

    assert_eq!(leaders.next().await, Some(Observation::Vacant));
    assert!(matches!(changes.next().await, Some(Change::Resynced(_))));
    assert_eq!(layouts.next().await.unwrap().partitions(), 0);
    assert_eq!(values.next().await.unwrap().unwrap(), None);
    // A stream repeats nothing that `next` has returned. These waits are dropped, and lose nothing.
    assert!(StreamExt::next(&mut leaders).now_or_never().is_none());
    assert!(StreamExt::next(&mut changes).now_or_never().is_none());
    assert!(StreamExt::next(&mut layouts).now_or_never().is_none());
    assert!(StreamExt::next(&mut values).now_or_never().is_none());

    let leadership = election.campaign().await.unwrap();
    let held = (group.join(Profile::new()).await.unwrap(), shards.join().await.unwrap());
    assert!(limits.create("cpu", &80_u32).await.unwrap().is_done());
    let term = leadership.token();
    find(&cx, &mut leaders, |it| matches!(it, Observation::Leader(leader) if leader.term == term)).await;
    find(&cx, &mut events, |it| matches!(it, Event::Granted { token, .. } if *token == term)).await;
    find(&cx, &mut changes, |it| matches!(it, Change::Joined(_) | Change::Resynced(_))).await;
    find(&cx, &mut layouts, |it| it.partitions() == 2).await;
    find(&cx, &mut values, |it| matches!(it, Ok(Some(80)))).await;

    drop((leadership, held));
    node.shutdown(cx.ttl() * 10).await.unwrap();
    assert_ends(&cx, leaders).await;
    assert_ends(&cx, changes).await;
    assert_ends(&cx, layouts).await;
    assert_ends(&cx, values).await;
    assert_ends(&cx, events).await;
}

async fn a_stream_of_names_ends_after_its_last_page_or_an_error(cx: Context) {
    let node = cx.node("node").await;
    let names = node.inspect().names(Kind::Node);
    let pages = names.clone().into_stream().map_ok(|page| page.found);
    assert_eq!(pages.try_concat().await.unwrap(), ["node"]);
    node.shutdown(cx.ttl() * 10).await.unwrap();
    let mut failing = names.into_stream();
    refused(failing.next().await.unwrap(), ErrorKind::Closed);
    assert!(failing.next().await.is_none());
}
