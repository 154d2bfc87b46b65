//! Registries: entries that live as long as their node.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use ha_core::registry::{Change, Entry, Registry, Watch};
use ha_core::spi::{Collection, Scope, Session, Txn};
use ha_core::{Coordinator, Effect, ErrorKind};

use super::common::{
    COMMITS, CUT, ENDS_SESSIONS, INTERRUPT, RECONCILIATION, ROLLBACK, YIELDS, check_takeover_deadline,
    counted_node, script_commits, slow_node,
};
use crate::InTime;
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, Counting, Stopwatch, abandon_after, name, roll_back};
use crate::verbs::Verbs;

crate::case::cases! {
    "registry";
    entries_are_listed_by_prefix_and_each_node_changes_only_its_own { guarantee: "G408" }
    lost_requests_and_replies_lose_no_change { guarantee: "G408", needs: [COMMITS] }
    a_call_dropped_at_any_point_makes_its_change { guarantee: "G408", needs: [YIELDS] }
    a_watch_reports_exactly_the_differences_of_its_prefix { guarantee: "G409" }
    an_idle_watch_gets_thousands_of_changes_as_one { guarantee: "G409" }
    entries_that_grow_and_dwindle_never_flicker { guarantee: "G409" }
    a_gap_of_a_watch_is_reported_as_a_difference { guarantee: "G409", needs: [INTERRUPT] }
    the_entries_of_a_dead_node_vanish_together { guarantee: "G410" }
    a_shutdown_withdraws_the_entries_while_work_still_runs { guarantee: "G410" }
    entries_return_together_after_a_lost_session { guarantee: "G411", needs: [ENDS_SESSIONS] }
    a_page_that_was_deleted_by_hand_is_published_again { guarantee: "G411" }
    entries_return_when_a_second_process_of_their_node_has_gone { guarantee: "G411" }
    a_change_that_the_store_forgot_is_made_again { guarantee: "G411", needs: [ROLLBACK] }
    withdrawn_entries_that_a_rollback_restores_are_deleted { guarantee: "G411", needs: [RECONCILIATION] }
    a_view_keeps_its_entries_until_their_node_has_had_time_to_return { guarantee: "G412", needs: [CUT] }
    a_change_costs_a_watcher_the_same_bytes_with_ten_times_the_nodes { guarantee: "G413" }
    calls_beyond_the_limits_fail_and_change_nothing { guarantee: "G414" }
    a_full_store_fails_a_call_and_gets_the_entry_later { guarantee: "G414" }
}

fn registry(node: &Coordinator) -> Registry {
    node.registry("services").unwrap()
}

/// Publishes the keys `prefix/0000` and so on. About seventy of them fill a page.
async fn publish_many(node: &Coordinator, prefix: &str, count: usize) {
    let entries = (0..count).map(|n| (format!("{prefix}/{n:04}"), "x".repeat(40)));
    registry(node).publish_all(entries).await.unwrap();
}

fn texts(entries: &[Entry]) -> Vec<String> {
    entries.iter().map(|it| format!("{}@{}={}", it.key(), it.node(), it.text().unwrap())).collect()
}

/// Waits for a current view of `prefix` with exactly these entries.
async fn until_shown(cx: &Context, registry: &Registry, prefix: &str, wanted: &[&str]) {
    let shown = registry.wait_until(prefix, |view| texts(view.entries()) == wanted);
    cx.within(&format!("the view has {wanted:?}"), 20, shown).await.unwrap();
}

/// Waits for a current view with `count` entries, and returns a watch that has reported them.
async fn watch_from(cx: &Context, node: &Coordinator, count: usize) -> Watch {
    let registry = registry(node);
    cx.within("the view has all entries", 20, registry.wait_until("", |view| view.len() == count))
        .await
        .unwrap();
    let mut watch = registry.watch("");
    assert_eq!(watch.next().await.unwrap().published.len(), count);
    watch
}

/// The next change that has entries.
async fn next_change(cx: &Context, watch: &mut Watch) -> Change {
    loop {
        let change = cx.within("the watch reports a change", 20, watch.next()).await.unwrap();
        if !change.published.is_empty() || !change.withdrawn.is_empty() {
            return change;
        }
    }
}

async fn pages(judge: &dyn Session) -> Vec<ha_core::spi::Entry> {
    judge.all(&Collection::parse(&["registry", "services"]).unwrap()).await
}

async fn entries_are_listed_by_prefix_and_each_node_changes_only_its_own(cx: Context) {
    let (one, two) = (cx.node("one").await, cx.node("two").await);
    registry(&one).publish_all([("api/a", "1"), ("api/b", "2"), ("apis", "3"), ("API/a", "")]).await.unwrap();
    registry(&two).publish_json("api/a", &[4]).await.unwrap();
    let listed = registry(&two).list("api/").await.unwrap();
    assert_eq!(texts(&listed), ["api/a@one=1", "api/a@two=[4]", "api/b@one=2"]);
    assert_eq!(listed[1].json::<Vec<u8>>().unwrap(), [4]);

    registry(&two).withdraw("api/b").await.unwrap();
    registry(&two).withdraw_all("").await.unwrap();
    assert_eq!(texts(&registry(&two).list("api/").await.unwrap()), ["api/a@one=1", "api/b@one=2"]);
    registry(&one).publish("apis", "5").await.unwrap();
    registry(&one).withdraw_all("api/").await.unwrap();
    assert_eq!(texts(&registry(&one).list("").await.unwrap()), ["API/a@one=", "apis@one=5"]);
    assert_eq!(one.registry("other").unwrap().list("").await.unwrap(), []);
}

async fn lost_requests_and_replies_lose_no_change(cx: Context) {
    let node = cx.node("node").await;
    let each = [CommitFault::LoseReply, CommitFault::LoseRequest, CommitFault::Delay(cx.ttl() / 30)];
    script_commits(&cx, "node", &each.repeat(10)).await;
    let registry = registry(&node);
    for round in 0..4 {
        for value in ["first", "second"] {
            cx.within("the call returns", 20, registry.publish("api", value)).await.unwrap();
            assert_eq!(texts(&registry.list("").await.unwrap()), [format!("api@node={value}")], "{round}");
        }
        cx.within("the call returns", 20, registry.withdraw("api")).await.unwrap();
        assert_eq!(registry.list("").await.unwrap(), [], "{round}");
    }
}

async fn a_call_dropped_at_any_point_makes_its_change(cx: Context) {
    let node = slow_node(&cx).await;
    let registry = registry(&node);
    registry.publish("stays", "").await.unwrap();
    for polls in 1..20 {
        drop(abandon_after(polls, registry.publish("api", polls.to_string())).await);
        until_shown(&cx, &registry, "api", &[&format!("api@slow={polls}")]).await;
        drop(abandon_after(polls, registry.withdraw("api")).await);
        // This call finds no entry, and still has to wait for the write of the dropped one.
        registry.withdraw("api").await.unwrap();
        assert_eq!(registry.list("api").await.unwrap(), [], "after {polls} polls");
    }
}

async fn a_watch_reports_exactly_the_differences_of_its_prefix(cx: Context) {
    let node = cx.node("node").await;
    let observer = cx.builder("observer").observer().connect().await.in_time();
    let publishing = registry(&node);
    let mut watch = registry(&observer).watch("api/");
    let first = cx.within("the first change arrives", 20, watch.next()).await.unwrap();
    assert!(first.published.is_empty() && first.is_current);

    publishing.publish_all([("api/a", "1"), ("api/b", "2"), ("db", "3")]).await.unwrap();
    assert_eq!(texts(&next_change(&cx, &mut watch).await.published), ["api/a@node=1", "api/b@node=2"]);
    publishing.publish("db", "4").await.unwrap();
    publishing.publish("api/b", "5").await.unwrap();
    assert_eq!(texts(&next_change(&cx, &mut watch).await.published), ["api/b@node=5"]);
    publishing.withdraw("api/a").await.unwrap();
    let change = next_change(&cx, &mut watch).await;
    assert_eq!((change.published, texts(&change.withdrawn)), (vec![], vec!["api/a@node=1".to_owned()]));

    observer.shutdown(cx.ttl() * 10).await.in_time();
    while cx.within("the watch ends", 20, watch.next()).await.is_some() {}
}

async fn an_idle_watch_gets_thousands_of_changes_as_one(cx: Context) {
    let (node, watching) = (cx.node("node").await, cx.node("watching").await);
    registry(&node).publish_all([("gone", "1"), ("same", "2")]).await.unwrap();
    let mut watch = watch_from(&cx, &watching, 2).await;
    publish_many(&node, "api", 3_000).await;
    registry(&node).withdraw("gone").await.unwrap();
    until_shown(&cx, &registry(&watching), "gone", &[]).await;
    let _caught_up = watch_from(&cx, &watching, 3_001).await;
    let change = next_change(&cx, &mut watch).await;
    assert_eq!((change.published.len(), texts(&change.withdrawn)), (3_000, vec!["gone@node=1".to_owned()]));
}

async fn entries_that_grow_and_dwindle_never_flicker(cx: Context) {
    let (node, watching, judge) = (cx.node("node").await, cx.node("watching").await, cx.session().await);
    publish_many(&node, "stays", 5).await;
    publish_many(&node, "goes", 1_000).await;
    let mut watch = watch_from(&cx, &watching, 1_005).await;
    let changes = async {
        registry(&node).withdraw_all("goes/").await.unwrap();
        cx.until("the empty pages are deleted", 20, async || pages(&*judge).await.len() == 1).await;
        for n in 0..5 {
            registry(&node)
                .publish(&format!("stays/{n:04}"), vec![0; Registry::MAX_VALUE_BYTES])
                .await
                .unwrap();
        }
    };
    let follow = async {
        let mut grown = 0;
        while grown < 5 {
            let change = next_change(&cx, &mut watch).await;
            assert!(change.withdrawn.iter().all(|entry| entry.key().starts_with("goes/")));
            assert!(change.published.iter().all(|entry| entry.value().len() == Registry::MAX_VALUE_BYTES));
            grown += change.published.len();
        }
    };
    tokio::join!(changes, follow);
}

async fn a_gap_of_a_watch_is_reported_as_a_difference(cx: Context) {
    let (node, watching) = (cx.node("node").await, cx.node("watching").await);
    registry(&node).publish_all([("a", "1"), ("b", "2")]).await.unwrap();
    let mut watch = watch_from(&cx, &watching, 2).await;
    cx.inject(Fault::InterruptWatches(name("watching"))).await;
    registry(&node).publish("b", "3").await.unwrap();
    let change = next_change(&cx, &mut watch).await;
    assert_eq!((texts(&change.published), change.withdrawn), (vec!["b@node=3".to_owned()], vec![]));
}

async fn the_entries_of_a_dead_node_vanish_together(cx: Context) {
    let (other, watching) = (cx.node("other").await, cx.node("watching").await);
    let (doomed, thread) = cx.dying_node("doomed").await;
    publish_many(&other, "api", 10).await;
    // The publication begins with one page, and gets many more.
    publish_many(&doomed, "api", 10).await;
    publish_many(&doomed, "api", 1_000).await;
    let mut watch = watch_from(&cx, &watching, 1_010).await;
    let dead = Stopwatch::start();
    thread.stop();
    let change = next_change(&cx, &mut watch).await;
    assert_eq!(change.withdrawn.len(), 1_000);
    assert!(change.withdrawn.iter().all(|entry| entry.node() == "doomed"));
    check_takeover_deadline(&cx, &doomed, dead.elapsed());
}

async fn a_shutdown_withdraws_the_entries_while_work_still_runs(cx: Context) {
    let (node, watching) = (cx.node("node").await, cx.node("watching").await);
    publish_many(&node, "api", 200).await;
    let mut watch = watch_from(&cx, &watching, 200).await;
    let mut has_finished = false;
    let work = node.serve(async {
        assert_eq!(next_change(&cx, &mut watch).await.withdrawn.len(), 200);
        // An error would end the `try_join!` of a service, and with it the work.
        registry(&node).publish("late", "").await?;
        registry(&node).withdraw("api/0000").await?;
        assert_eq!(registry(&node).list("").await?, []);
        has_finished = true;
        Ok::<_, ha_core::Error>(())
    });
    let (served, shut_down) = tokio::join!(biased; work, node.shutdown(cx.ttl() * 40));
    shut_down.in_time();
    assert!(served.is_ok() && has_finished, "{served:?}");
    cx.within("a call returns after the shutdown", 5, registry(&node).withdraw("api/0000")).await.unwrap();
    assert_eq!(registry(&node).publish("late", "").await.unwrap_err().kind(), ErrorKind::Closed);
}

async fn entries_return_together_after_a_lost_session(cx: Context) {
    let (node, watching, judge) = (cx.node("node").await, cx.node("watching").await, cx.session().await);
    publish_many(&node, "api", 1_000).await;
    let mut watch = watch_from(&cx, &watching, 1_000).await;
    for round in 0..2 {
        judge.end(pages(&*judge).await[0].owner().unwrap()).await.unwrap();
        let marker = format!("round/{round}");
        let publishing = registry(&node);
        let publish = cx.within("the call returns", 20, publishing.publish(&marker, ""));
        let follow = async {
            loop {
                let change = next_change(&cx, &mut watch).await;
                let count =
                    |entries: &[Entry]| entries.iter().filter(|it| it.key().starts_with("api/")).count();
                assert!([0, 1_000].contains(&count(&change.published)), "{}", count(&change.published));
                assert!([0, 1_000].contains(&count(&change.withdrawn)), "{}", count(&change.withdrawn));
                if change.published.iter().any(|entry| entry.key() == marker) {
                    break;
                }
            }
        };
        tokio::join!(publish, follow).0.unwrap();
        assert_eq!(registry(&watching).view("api/").await.unwrap().len(), 1_000);
    }
}

async fn a_page_that_was_deleted_by_hand_is_published_again(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    publish_many(&node, "api", 200).await;
    let before = pages(&*judge).await;
    judge.apply(Txn::new().delete(before.last().unwrap().stamp().clone())).await;
    let is_replaced = async || {
        let now = pages(&*judge).await;
        now.len() == before.len() && now.iter().all(|page| page.created() > before[0].created())
    };
    cx.until("all pages are replaced", 20, is_replaced).await;
    cx.until("all entries are back", 20, async || registry(&node).list("").await.unwrap().len() == 200).await;
}

async fn entries_return_when_a_second_process_of_their_node_has_gone(cx: Context) {
    let (node, watching, judge) = (cx.node("node").await, cx.node("watching").await, cx.session().await);
    let watched = registry(&watching);
    registry(&node).publish("a", "first").await.unwrap();
    until_shown(&cx, &watched, "", &["a@node=first"]).await;
    // During a hold, two processes connect before either has the name. Without its entry, they do too.
    let names = judge.all(&Collection::parse(&["_ha", "nodes", "node"]).unwrap()).await;
    let identity = names.iter().find(|entry| entry.key().name().as_str() == "identity").unwrap();
    judge.apply(Txn::new().delete(identity.stamp().clone())).await;
    let second = cx.node("node").await;
    registry(&second).publish("a", "second").await.unwrap();
    until_shown(&cx, &watched, "", &["a@node=second"]).await;
    second.shutdown(cx.ttl() * 10).await.in_time();
    until_shown(&cx, &watched, "", &["a@node=first"]).await;
}

async fn a_change_that_the_store_forgot_is_made_again(cx: Context) {
    let node = cx.mortal_node("node").await;
    registry(&node).publish_all([("a", "1"), ("b", "2")]).await.unwrap();
    cx.inject(Fault::Record).await;
    registry(&node).publish("a", "3").await.unwrap();
    registry(&node).withdraw("b").await.unwrap();
    cx.inject(Fault::Forget(cx.ttl())).await;
    let is_right = async || registry(&node).list("").await.is_ok_and(|listed| texts(&listed) == ["a@node=3"]);
    cx.until("the store has the latest entries", 20, is_right).await;
}

async fn withdrawn_entries_that_a_rollback_restores_are_deleted(cx: Context) {
    let (node, judge) = (cx.mortal_node("node").await, cx.session().await);
    publish_many(&node, "api", 200).await;
    roll_back(&cx, &*judge, async { registry(&node).withdraw_all("").await.unwrap() }).await;
    cx.until("the restored pages are deleted", 10, async || pages(&*judge).await.is_empty()).await;
}

async fn a_view_keeps_its_entries_until_their_node_has_had_time_to_return(cx: Context) {
    let (back, gone, judge) =
        (cx.mortal_node("back").await, cx.mortal_node("gone").await, cx.session().await);
    let watching = cx.builder("watching").ttl(cx.ttl() * 4).connect().await.in_time();
    registry(&back).publish("api", "1").await.unwrap();
    registry(&gone).publish("api", "2").await.unwrap();
    let mut watch = watch_from(&cx, &watching, 2).await;
    let watched = registry(&watching);

    for node in ["watching", "back", "gone"] {
        cx.inject(Fault::Cut(name(node))).await;
    }
    cx.until("the view is not current", 20, async || !watched.view("").await.unwrap().is_current()).await;
    cx.until("the sessions have ended", 20, async || pages(&*judge).await.is_empty()).await;
    // A shorter interruption would count as a reconnect.
    tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;
    assert_eq!(watched.view("").await.unwrap().len(), 2);

    cx.inject(Fault::Heal(name("watching"))).await;
    cx.until("the watcher reaches the store", 20, async || watched.list("").await.is_ok()).await;
    cx.inject(Fault::Heal(name("back"))).await;
    let change = next_change(&cx, &mut watch).await;
    assert_eq!((change.published, texts(&change.withdrawn)), (vec![], vec!["api@gone=2".to_owned()]));
    until_shown(&cx, &watched, "", &["api@back=1"]).await;
}

async fn a_change_costs_a_watcher_the_same_bytes_with_ten_times_the_nodes(cx: Context) {
    let (watching, counts) = counted_node(&cx, "watching").await;
    let (idle, idle_counts) = counted_node(&cx, "idle").await;
    // Each node of a server costs a thread and connections.
    let few = if watching.capabilities().scope == Scope::Threads { 10 } else { 1 };
    registry(&idle).publish("idle", "").await.unwrap();
    let mut nodes = Vec::new();
    let mut costs = BTreeMap::new();
    for count in [few, few * 10] {
        let names: Vec<_> = (nodes.len()..count).map(|n| format!("node-{n:03}")).collect();
        nodes.extend(join_all(names.iter().map(|name| cx.node(name))).await);
        join_all(nodes.iter().map(|node| publish_many(node, "api", 100))).await;
        let mut watch = watch_from(&cx, &watching, count * 100 + 1).await;
        let before = cx.settled("the watch is quiet", || counts.watched_bytes()).await;
        let requests = counts.others();
        let seen_by_idle = cx.settled("the publisher is quiet", || idle_counts.watched_bytes()).await;
        registry(&nodes[0]).publish("api/0007", "y".repeat(40)).await.unwrap();
        assert_eq!(next_change(&cx, &mut watch).await.published.len(), 1);
        costs.insert(count, counts.watched_bytes() - before);
        assert_eq!((counts.others(), idle_counts.watched_bytes()), (requests, seen_by_idle));
    }
    assert_eq!(costs[&few], costs[&(few * 10)]);
    assert!((40..4_200).contains(&costs[&few]), "{costs:?}");
}

async fn calls_beyond_the_limits_fail_and_change_nothing(cx: Context) {
    let node = cx.node("node").await;
    let publishing = registry(&node);
    let refusal = async |entries: Vec<(String, Vec<u8>)>| publishing.publish_all(entries).await.unwrap_err();
    let many = |count: usize, bytes: usize| (0..count).map(|n| (n.to_string(), vec![0; bytes])).collect();
    for key in ["", "api\n", " api", "\u{feff}api", &"k".repeat(201)] {
        let entries = vec![("good".into(), vec![]), (key.into(), vec![])];
        assert_eq!(refusal(entries).await.kind(), ErrorKind::InvalidInput, "{key:?}");
    }
    for (count, bytes) in [(1, Registry::MAX_VALUE_BYTES + 1), (Registry::MAX_ENTRIES + 1, 0), (300, 16_000)]
    {
        assert_eq!(refusal(many(count, bytes)).await.kind(), ErrorKind::TooLarge, "{count} of {bytes} bytes");
    }
    assert_eq!(publishing.publish_json("load", &f64::NAN).await.unwrap_err().kind(), ErrorKind::InvalidInput);
    assert_eq!(publishing.list("").await.unwrap(), []);

    publishing.publish_all(many(Registry::MAX_ENTRIES, 1)).await.unwrap();
    let error = publishing.publish("one more", "").await.unwrap_err();
    assert!(error.to_string().contains("at most 10000 entries"), "{error}");
    publishing.publish("0", "replaced").await.unwrap();
    assert_eq!(publishing.list("").await.unwrap().len(), Registry::MAX_ENTRIES);

    let observer = cx.builder("observer").observer().connect().await.in_time();
    assert_eq!(registry(&observer).publish("api", "").await.unwrap_err().kind(), ErrorKind::Unsupported);
}

async fn a_full_store_fails_a_call_and_gets_the_entry_later(cx: Context) {
    let (backend, counts) = Counting::wrap(cx.connect_as("node"));
    let node = cx.builder_on(backend, "node").ttl(cx.ttl() * 5).connect().await.in_time();
    let registry = registry(&node);
    counts.set_full(true);
    let error = cx.within("the call fails", 20, registry.publish("api", "1")).await.unwrap_err();
    assert!(error.is_store_full() && error.effect() == Effect::Unknown, "{error}");
    let has_stall = async || node.health().stalls.iter().any(|stall| stall.recipe == "registry");
    cx.until("the node reports a stall", 30, has_stall).await;
    counts.set_full(false);
    until_shown(&cx, &registry, "", &["api@node=1"]).await;
}
