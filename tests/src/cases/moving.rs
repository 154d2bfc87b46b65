//! Moves between the store under test and one in memory.

use std::io::Cursor;
use std::pin::pin;
use std::sync::Arc;

use ha_core::memory::MemoryBackend;
use ha_core::moving::{Endpoint, Mover, Progress};
use ha_core::spi::{Backend, SessionId};
use ha_core::work_set::{Added, Status};
use ha_core::{Coordinator, ErrorKind, Token};
use tokio::sync::watch;

use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, Counting, HOUR, name};
use crate::verbs::refused;

crate::case::cases! {
    "moving";
    a_namespace_moves_away_and_back_with_its_data { guarantee: "G378", needs: [COLLECTIONS] }
    the_names_of_partitions_keep_running_after_a_move { guarantee: "G378", needs: [COLLECTIONS] }
    the_target_waits_until_the_nodes_of_the_source_have_stopped { guarantee: "G379", needs: [COLLECTIONS] }
    a_retired_source_admits_children_and_operators_and_waits_for_them { guarantee: "G386", needs: [COLLECTIONS] }
    a_move_is_called_off_while_its_target_is_full { guarantee: "G380", needs: [COLLECTIONS] }
    a_source_reopens_only_above_the_tokens_of_its_target { guarantee: "G378", needs: [COLLECTIONS] }
    a_dropped_move_continues_and_cannot_be_called_off_once_done { guarantee: "G380", needs: [COLLECTIONS] }
    a_move_that_is_called_off_leaves_the_source_in_use { guarantee: "G380", needs: [COLLECTIONS] }
    a_target_in_use_and_the_source_itself_are_refused { guarantee: "G381", needs: [COLLECTIONS] }
    only_a_whole_export_is_imported { guarantee: "G382", needs: [COLLECTIONS] }
    the_hooks_list_the_sessions_of_the_namespace { guarantee: "G383" }
}

/// One of the two stores of a move.
#[derive(Clone)]
struct Place<'a> {
    cx: &'a Context,
    /// `None` for the store under test.
    memory: Option<MemoryBackend>,
}

impl Place<'_> {
    fn backend(&self, node: &str) -> Arc<dyn Backend> {
        self.memory.clone().map_or_else(|| self.cx.connect_as(node), |memory| Arc::new(memory))
    }

    fn end(&self) -> Endpoint {
        Endpoint::new(self.backend("mover")).named(if self.memory.is_some() { "elsewhere" } else { "here" })
    }

    async fn connect(&self, node: &str) -> Result<Coordinator, ha_core::Error> {
        // A move may have to wait for a hold, which lasts for the longest ttl.
        self.cx.builder_on(self.backend(node), node).ttl(self.cx.ttl()).connect().await
    }

    /// Stores an open item, a done one and two values. Returns the latest token.
    async fn fill(&self) -> Token {
        let node = self.connect("founder").await.unwrap();
        let items = node.work_set::<u32>("orders").unwrap();
        _ = items.add("done", &1).await.unwrap();
        assert!(items.next(1).await.unwrap()[0].complete(&7).await.unwrap().is_applied());
        _ = items.add("open", &2).await.unwrap();
        for name in ["older", "newer"] {
            assert!(node.store().documents("values").unwrap().create(name, &0).await.unwrap().is_done());
        }
        let token = node.election("books").unwrap().campaign().await.unwrap().token();
        node.shutdown(HOUR).await.unwrap();
        token
    }

    /// Checks what [`fill`](Self::fill) has stored, and that tokens are above `floor`. Returns the latest.
    async fn check(&self, floor: Token) -> Token {
        let node = self.connect("heir").await.unwrap();
        let items = node.work_set::<u32>("orders").unwrap();
        let Added::Known(Status::Done(result)) = items.add("done", &1).await.unwrap() else {
            panic!("the done item is forgotten");
        };
        assert_eq!(result.decode::<u32>().unwrap(), 7);
        assert_eq!(items.get("open").await.unwrap().unwrap().status(), Status::Ready);
        let values = node.store().collection("values").unwrap();
        let created = async |name| values.get(name).await.unwrap().unwrap().created();
        assert!(created("older").await < created("newer").await, "the values have changed their order");
        let token = node.election("books").unwrap().campaign().await.unwrap().token();
        assert!(token > floor, "the token {token} follows {floor}");
        node.shutdown(HOUR).await.unwrap();
        token
    }

    async fn assert_closed(&self, words: &str) {
        let error = self.connect("latecomer").await.unwrap_err();
        assert!(error.kind() == ErrorKind::Incompatible && error.to_string().contains(words), "{error}");
    }
}

fn places(cx: &Context) -> (Place<'_>, Place<'_>) {
    (Place { cx, memory: None }, Place { cx, memory: Some(MemoryBackend::new()) })
}

fn mover(cx: &Context) -> Mover {
    let mover = Mover::new(cx.namespace().as_str()).unwrap().runtime(cx.request("mover").runtime);
    mover.ttl(cx.ttl()).connect_timeout(cx.ttl() * 10)
}

/// Polls a move until it waits for the node `holder`, and then calls `meanwhile` with it.
async fn while_waiting(from: &Place<'_>, to: &Place<'_>, meanwhile: impl AsyncFnOnce()) {
    let (tell, mut told) = watch::channel(Progress::Verifying);
    let mover = mover(from.cx).on_progress(move |step| drop(tell.send_replace(step.clone())));
    let is_waiting =
        |step: &Progress| matches!(step, Progress::WaitingForNodes { nodes } if nodes == &["holder"]);
    let (from, to) = (from.end(), to.end());
    tokio::select! {
        biased;
        () = async { told.wait_for(is_waiting).await.map(drop).unwrap(); Box::pin(meanwhile()).await } => {}
        moved = mover.move_namespace(&from, &to) => panic!("the move has not waited: {moved:?}"),
    }
}

async fn a_namespace_moves_away_and_back_with_its_data(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let token = here.fill().await;
    let planned = mover(&cx).dry_run(&here.end(), &elsewhere.end()).await.unwrap();
    let token = here.check(token).await;

    let moved = mover(&cx).move_namespace(&here.end(), &elsewhere.end()).await.unwrap();
    assert_eq!((planned.items, planned.last_token, moved.items, moved.was_done), (2, None, 2, false));
    here.assert_closed("a move to elsewhere").await;
    let token = elsewhere.check(token).await;

    mover(&cx).move_namespace(&elsewhere.end(), &here.end()).await.unwrap();
    elsewhere.assert_closed("a move to here").await;
    here.check(token).await;
}

async fn the_names_of_partitions_keep_running_after_a_move(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let run = async |place: &Place<'_>, added: &[&str], count: usize| {
        let node = place.connect("member").await.unwrap();
        let partitions = node.named_partitions("sensors").unwrap();
        partitions.names().add(added.iter().copied()).await.unwrap();
        let (mut ownership, mut owned) = (partitions.join().await.unwrap(), Vec::new());
        while owned.len() < count {
            owned.push(cx.within("a partition starts", 10, ownership.next()).await.unwrap());
        }
        owned.sort_by_key(|partition| partition.name().to_owned());
        let tokens = Vec::from_iter(owned.drain(..).map(|it| (it.name().to_owned(), it.token())));
        drop(ownership);
        node.shutdown(HOUR).await.unwrap();
        tokens
    };
    let first = run(&here, &["b", "a"], 2).await;
    mover(&cx).move_namespace(&here.end(), &elsewhere.end()).await.unwrap();
    let second = run(&elsewhere, &["c"], 3).await;
    mover(&cx).move_namespace(&elsewhere.end(), &here.end()).await.unwrap();
    let third = run(&here, &["a"], 3).await;
    for (before, after) in first.iter().zip(&second).chain(second.iter().zip(&third)) {
        assert!(before.0 == after.0 && before.1 < after.1, "{after:?} follows {before:?}");
    }
}

async fn the_target_waits_until_the_nodes_of_the_source_have_stopped(cx: Context) {
    let (here, elsewhere) = places(&cx);
    for (from, to) in [(&here, &elsewhere), (&elsewhere, &here)] {
        let holder = from.connect("holder").await.unwrap();
        let guard = holder.mutex("deploy").unwrap().acquire().await.unwrap();
        let mut newcomer = Box::pin(to.connect("newcomer"));
        while_waiting(from, to, async || {
            from.assert_closed("it is retired").await;
            cx.not_within("a node connects to the target", cx.ttl() / 2, &mut newcomer).await;
            // The nodes of the source work until they stop, and the copy has what they write.
            _ = holder.work_set::<u8>("late").unwrap().add(&guard.token().to_string(), &0).await.unwrap();
        })
        .await;
        let token = guard.token();
        drop(guard);
        holder.shutdown(HOUR).await.unwrap();
        mover(&cx).move_namespace(&from.end(), &to.end()).await.unwrap();

        let newcomer = cx.within("the waiting node connects", 10, newcomer).await.unwrap();
        assert!(newcomer.mutex("deploy").unwrap().acquire().await.unwrap().token() > token);
        assert!(newcomer.work_set::<u8>("late").unwrap().get(&token.to_string()).await.unwrap().is_some());
        newcomer.shutdown(HOUR).await.unwrap();
    }
}

async fn a_retired_source_admits_children_and_operators_and_waits_for_them(cx: Context) {
    let (here, elsewhere) = places(&cx);
    if cx.observer().await.move_hooks().is_none() {
        // Only the hooks show whether a parent lives.
        return;
    }
    let holder = here.connect("holder").await.unwrap();
    let parent = holder.mutex("deploy").unwrap().acquire().await.unwrap().grant().session().clone();
    let child_of = async |name| cx.builder(name).ttl(cx.ttl()).parent_session(parent.clone()).connect().await;
    let operator = async || cx.builder("operator").observer().operator().connect().await;

    let (tell, told) = watch::channel(Progress::Verifying);
    let mover = mover(&cx).on_progress(move |step| drop(tell.send_replace(step.clone())));
    let waits_for = async |node: &str| {
        let is_waiting =
            |step: &Progress| matches!(step, Progress::WaitingForNodes { nodes } if nodes == &[node]);
        told.clone().wait_for(is_waiting).await.map(drop).unwrap();
    };
    let meanwhile = async {
        waits_for("holder").await;
        let child = child_of("child").await.unwrap();
        holder.shutdown(HOUR).await.unwrap();
        waits_for("child").await;
        refused(child_of("orphan").await, ErrorKind::Incompatible);
        operator().await.unwrap().shutdown(HOUR).await.unwrap();
        _ = child.work_set::<u8>("late").unwrap().add("receipt", &0).await.unwrap();
        child.shutdown(HOUR).await.unwrap();
    };
    let (from, to) = (here.end(), elsewhere.end());
    let (moved, ()) = tokio::join!(biased; mover.move_namespace(&from, &to), Box::pin(meanwhile));
    assert_eq!(moved.unwrap().items, 1);
    refused(operator().await, ErrorKind::Incompatible);
}

async fn a_move_is_called_off_while_its_target_is_full(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let token = here.fill().await;
    let (backend, counts) = Counting::wrap(elsewhere.backend("mover"));
    let (from, to, fills) = (here.end(), Endpoint::new(backend), Arc::clone(&counts));
    let filling = mover(&cx).on_progress(move |step| {
        if matches!(step, Progress::Copying { .. }) {
            fills.set_full(true);
        }
    });
    assert!(filling.move_namespace(&from, &to).await.unwrap_err().is_store_full());
    assert!(mover(&cx).call_off(&from, &to).await.unwrap());
    here.check(token).await;

    counts.set_full(false);
    refused(mover(&cx).move_namespace(&from, &to).await, ErrorKind::InUse);
    assert!(mover(&cx).call_off(&from, &to).await.unwrap());
    elsewhere.assert_closed("was called off").await;
}

async fn a_source_reopens_only_above_the_tokens_of_its_target(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let token = here.fill().await;
    mover(&cx).move_namespace(&here.end(), &elsewhere.end()).await.unwrap();
    let base = elsewhere.check(token).await.as_u64() + 1_000_000;
    refused(mover(&cx).reopen(&here.end()).await, ErrorKind::InvalidInput);
    refused(mover(&cx).reopen_above(&here.end(), token.as_u64()).await, ErrorKind::InvalidInput);
    assert!(mover(&cx).reopen_above(&here.end(), base).await.unwrap());
    here.check(Token::from(base)).await;
}

async fn a_dropped_move_continues_and_cannot_be_called_off_once_done(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let (token, from, to) = (elsewhere.fill().await, elsewhere.end(), here.end());
    for stop_at in ["retired", "copied", "verifying"] {
        let (tell, mut told) = watch::channel(false);
        let report =
            move |step: &Progress| tell.send_modify(|seen| *seen |= step.to_string().contains(stop_at));
        let mover = mover(&cx).on_progress(report);
        tokio::select! {
            biased;
            _ = told.wait_for(|seen| *seen) => {}
            moved = mover.move_namespace(&from, &to) => panic!("no step {stop_at:?} before {moved:?}"),
        }
    }
    assert!(!mover(&cx).move_namespace(&from, &to).await.unwrap().was_done);
    assert!(mover(&cx).move_namespace(&from, &to).await.unwrap().was_done);
    refused(mover(&cx).call_off(&from, &to).await, ErrorKind::InUse);
    elsewhere.assert_closed("it is retired").await;
    here.check(token).await;
}

async fn a_move_that_is_called_off_leaves_the_source_in_use(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let (token, holder) = (elsewhere.fill().await, elsewhere.connect("holder").await.unwrap());
    assert!(!mover(&cx).call_off(&elsewhere.end(), &here.end()).await.unwrap());
    let mut newcomer = pin!(here.connect("newcomer"));
    while_waiting(&elsewhere, &here, async || {
        cx.not_within("a node connects", cx.ttl() / 2, &mut newcomer).await
    })
    .await;

    assert!(mover(&cx).call_off(&elsewhere.end(), &here.end()).await.unwrap());
    let error = cx.within("the waiting node gives up", 10, newcomer).await.unwrap_err();
    assert!(error.to_string().contains("was called off"), "{error}");
    let token = elsewhere.check(token).await;

    holder.shutdown(HOUR).await.unwrap();
    mover(&cx).move_namespace(&elsewhere.end(), &here.end()).await.unwrap();
    here.check(token).await;
}

async fn a_target_in_use_and_the_source_itself_are_refused(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let assert_refused = async |from: &Place<'_>, words: &str| {
        let error = mover(&cx).move_namespace(&from.end(), &here.end().named("there")).await.unwrap_err();
        assert!(error.kind() == ErrorKind::InUse && error.to_string().contains(words), "{error}");
    };
    let (token, early) = (elsewhere.fill().await, here.connect("early").await.unwrap());
    assert_refused(&elsewhere, "early").await;
    early.shutdown(HOUR).await.unwrap();
    let own_token = here.fill().await;
    assert_refused(&elsewhere, "has data").await;
    assert_refused(&here, "it is the source").await;
    elsewhere.check(token).await;
    here.check(own_token).await;
}

async fn only_a_whole_export_is_imported(cx: Context) {
    let (here, elsewhere) = places(&cx);
    let (token, mut file) = (here.fill().await, Vec::new());
    mover(&cx).export(&here.end(), &mut file).await.unwrap();
    let import =
        async |file: &[u8], to: &Place<'_>, base| mover(&cx).import(Cursor::new(file), &to.end(), base).await;
    refused(import(&file, &elsewhere, None).await, ErrorKind::InvalidInput);
    refused(import(&file, &elsewhere, Some(0)).await, ErrorKind::InvalidInput);
    let base = token.as_u64() * 2 + 1_000_000;
    import(&file, &elsewhere, Some(base)).await.unwrap();
    assert!(elsewhere.check(token).await.as_u64() > base);

    // The copy of a source that stays in use is no ancestor of it, so the way back needs a new store.
    let (third, mut file) = (places(&cx).1, Vec::new());
    let token = here.check(token).await;
    mover(&cx).retire_and_export(&here.end(), &mut file).await.unwrap();
    here.assert_closed("an export has retired it").await;
    refused(import(&file[..file.len() - 20], &third, None).await, ErrorKind::Corrupt);
    import(&file, &third, None).await.unwrap();
    third.check(token).await;
}

async fn the_hooks_list_the_sessions_of_the_namespace(cx: Context) {
    let (session, closed, _observer) = (cx.session_of("open").await, cx.session().await, cx.observer().await);
    closed.close().await.unwrap();
    let backend = cx.connect_as("neighbour");
    let neighbour = cx.builder_on(backend, "neighbour").namespace(format!("{}-2", cx.namespace()));
    let _neighbour = neighbour.connect().await.unwrap();
    let asking = cx.session_of("asking").await;
    // Hooks are optional. A move without them waits for the names of nodes.
    let Some(hooks) = asking.move_hooks() else { return };
    let listed = hooks.sessions().await.unwrap();
    let node_of = |id: &SessionId| listed.iter().find(|open| open.id == *id).map(|open| name(&open.node));
    assert_eq!((node_of(session.id()), node_of(closed.id())), (Some(name("open")), None), "{listed:?}");
    assert!(listed.iter().all(|open| open.node != "neighbour"), "{listed:?}");
}
