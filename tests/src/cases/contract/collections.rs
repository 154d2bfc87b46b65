//! Listing the collections whose names begin with a prefix.

use std::collections::BTreeSet;

use ha_core::spi::{Collection, CollectionPage, Naming, Session, Txn};

use crate::cases::common::{COLLECTIONS, LINEARIZABLE};
use crate::fixtures::{AWKWARD, Context, name};
use crate::verbs::Verbs;

crate::case::cases! {
    "collections";
    what_follows_a_prefix_is_found_and_nothing_else_is { guarantee: "G15", needs: [COLLECTIONS] }
    pages_find_every_collection_once { guarantee: "G15", needs: [COLLECTIONS] }
    a_name_is_found_once_however_much_is_below_it { guarantee: "G15", needs: [COLLECTIONS] }
    a_new_collection_is_found_at_once { guarantee: "G15", needs: [COLLECTIONS, LINEARIZABLE] }
    an_observer_finds_collections_and_an_empty_namespace_has_none { guarantee: "G15", needs: [COLLECTIONS] }
}

/// Lists the segments that follow `prefix`, in pages of `limit`. Fails if a segment comes twice.
async fn found(session: &dyn Session, prefix: &[&str], limit: usize) -> BTreeSet<String> {
    let mut shown = BTreeSet::new();
    let mut page = CollectionPage::below(prefix, limit).unwrap();
    loop {
        let names = session.collections(page.clone()).await.unwrap();
        assert!(names.names().len() <= limit, "the page exceeds its limit of {limit}: {names:?}");
        for name in names.names() {
            assert!(shown.insert(name.as_str().to_owned()), "{name:?} comes twice below {prefix:?}");
        }
        let Some(next) = names.next() else { return shown };
        page = page.from(next.clone());
    }
}

/// Creates an entry in the collection of these segments.
async fn fill(session: &dyn Session, segments: &[&str]) {
    session.put(&Collection::parse(segments).unwrap().key(name("entry")), "").await;
}

fn set(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

async fn what_follows_a_prefix_is_found_and_nothing_else_is(cx: Context) {
    let session = cx.session().await;
    for text in AWKWARD {
        fill(&*session, &["c", text]).await;
        fill(&*session, &[text, "x", text]).await;
    }
    let mut top = set(AWKWARD);
    top.insert("c".to_owned());
    assert_eq!(found(&*session, &[], 1_000).await, top);
    assert_eq!(found(&*session, &["c"], 1_000).await, set(AWKWARD));
    for text in AWKWARD {
        assert_eq!(found(&*session, &[text], 10).await, set(&["x"]), "below {text:?}");
        assert_eq!(found(&*session, &[text, "x"], 10).await, set(&[text]), "below {text:?}");
        assert_eq!(found(&*session, &["c", text], 10).await, set(&[]), "below c and {text:?}");
    }
}

async fn pages_find_every_collection_once(cx: Context) {
    let session = cx.session().await;
    let expected: Vec<String> = (0..25).map(|at| format!("{at}")).collect();
    for (at, text) in expected.iter().enumerate() {
        fill(&*session, &["c", text]).await;
        if at % 3 == 0 {
            fill(&*session, &["c", text, "more"]).await;
        }
    }
    // These collections sort right before and after the prefix.
    for other in ["b", "c0", "d"] {
        fill(&*session, &[other, "other"]).await;
    }
    let expected: BTreeSet<String> = expected.into_iter().collect();
    for limit in [1, 2, 7, 24, 25, 26] {
        assert_eq!(found(&*session, &["c"], limit).await, expected, "in pages of {limit}");
    }
}

async fn a_name_is_found_once_however_much_is_below_it(cx: Context) {
    /// More entries than a server returns in one answer.
    const ENTRIES: usize = 1_100;
    let session = cx.session().await;
    for start in (0..ENTRIES).step_by(100) {
        let mut txn = Txn::new();
        for at in start..start + 100 {
            let collection = if at % 2 == 0 { &["c", "large"][..] } else { &["c", "large", "larger"] };
            let key = Collection::parse(collection).unwrap().key(name(&at.to_string()));
            txn = txn.create_persistent(key, "", Naming::Unique);
        }
        session.apply(txn).await;
    }
    for small in ["a", "larger", "z"] {
        fill(&*session, &["c", small, "x", "y"]).await;
    }
    // An entry of the prefix itself belongs to no collection below it.
    fill(&*session, &["c"]).await;
    for limit in [1, 3, 100] {
        let shown = found(&*session, &["c"], limit).await;
        assert_eq!(shown, set(&["a", "large", "larger", "z"]), "in pages of {limit}");
    }
}

async fn a_new_collection_is_found_at_once(cx: Context) {
    let (writer, reader) = (cx.session().await, cx.session().await);
    for round in 0..20 {
        let text = round.to_string();
        fill(&*writer, &["c", &text]).await;
        assert!(found(&*reader, &["c"], 100).await.contains(&text), "round {round}");
    }
}

async fn an_observer_finds_collections_and_an_empty_namespace_has_none(cx: Context) {
    let observer = cx.observer().await;
    assert_eq!(found(&*observer, &["c"], 10).await, set(&[]));
    let session = cx.session().await;
    session.own(&cx.key("a", "entry"), "").await;
    let prefix = cx.collection("a");
    let prefix = prefix.segments()[0].as_str();
    cx.until("the observer finds the collection", 20, async || {
        found(&*observer, &[prefix], 10).await == set(&["a"])
    })
    .await;
}
