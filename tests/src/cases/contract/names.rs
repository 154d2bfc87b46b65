//! A backend keeps names and values byte for byte.

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ha_core::spi::{Capabilities, Collection, Name, Naming, Page, Txn, WatchTarget};
use ha_core::{Effect, ErrorKind};

use crate::fixtures::{AWKWARD, Context, awkward_namespaces, longest_namespaces, name, outlasting_stalls};
use crate::mirror::Mirror;
use crate::verbs::{Verbs, names, only_stamp};

crate::case::cases! {
    "names";
    any_text_is_a_name_of_its_own { guarantee: "G9" }
    any_text_is_a_segment_of_its_own { guarantee: "G9" }
    any_text_is_a_namespace_of_its_own { guarantee: "G9" }
    names_of_the_greatest_length_are_kept_apart_by_their_last_byte { guarantee: "G9" }
    a_collection_shows_no_entries_of_collections_with_longer_names { guarantee: "G9" }
    a_watch_sees_no_entries_of_collections_with_similar_names { guarantee: "G9" }
    a_watch_of_an_entry_sees_no_entries_with_similar_names { guarantee: "G9" }
    values_come_back_byte_by_byte { guarantee: "G10" }
    an_empty_value_is_a_value { guarantee: "G10" }
    values_of_the_greatest_size_are_stored { guarantee: "G10" }
    a_value_beyond_the_capabilities_is_refused_before_sending { guarantee: "G11" }
}

async fn any_text_is_a_name_of_its_own(cx: Context) {
    let session = cx.session().await;
    let collection = cx.collection("c");
    for text in AWKWARD {
        let txn = Txn::new().create_persistent(collection.key(name(text)), *text, Naming::Reusable);
        session.apply(txn).await;
    }
    let mut expected = AWKWARD.to_vec();
    expected.sort_unstable();
    let entries = session.all(&collection).await;
    assert_eq!(names(&entries), expected, "each name must be listed once, in byte order");
    for entry in entries {
        assert_eq!(entry.value(), entry.key().name().as_str());
        session.apply(Txn::new().delete(entry.stamp().clone())).await;
    }
    assert!(session.all(&collection).await.is_empty());
}

async fn any_text_is_a_segment_of_its_own(cx: Context) {
    let session = cx.session().await;
    for text in AWKWARD {
        session.own(&Collection::parse(&[text]).unwrap().key(name("a")), text).await;
        session.own(&Collection::parse(&["c", text, "d"]).unwrap().key(name("a")), text).await;
    }
    for text in AWKWARD {
        for segments in [&[*text][..], &["c", text, "d"]] {
            let entries = session.all(&Collection::parse(segments).unwrap()).await;
            let values: Vec<_> = entries.iter().map(|entry| entry.value().as_ref()).collect();
            assert_eq!(values, [text.as_bytes()], "{segments:?}");
        }
    }
}

async fn any_text_is_a_namespace_of_its_own(cx: Context) {
    let backend = cx.connect_as("node");
    let ttl = cx.calm_ttl(&*backend);
    let namespaces = [awkward_namespaces(cx.namespace()), longest_namespaces(cx.namespace())].concat();
    let request = |namespace: &str| {
        let mut request = cx.request("node");
        request.namespace = name(namespace);
        request
    };
    let write = async |namespace: &String| {
        let session = outlasting_stalls(|| backend.open_session(request(namespace).with_ttl(ttl))).await;
        let found = session.all(&cx.collection("c")).await;
        assert!(found.is_empty(), "the new namespace {namespace:?} has {found:?}");
        session
            .apply(Txn::new().create_persistent(cx.key("c", "a"), namespace.clone(), Naming::Reusable))
            .await;
        session.own(&cx.key("owned", "a"), "").await;
        drop(session.close().await);
    };
    let read = async |namespace: &String| {
        let observer = outlasting_stalls(|| backend.open_session(request(namespace))).await;
        let entries = observer.all(&cx.collection("c")).await;
        let values: Vec<_> = entries.iter().map(|entry| entry.value().as_ref()).collect();
        assert_eq!(values, [namespace.as_bytes()], "in {namespace:?}");
        drop(observer.close().await);
    };
    // A store may allow only a few connections, and `Context::open` would keep all sessions.
    stream::iter(&namespaces).for_each_concurrent(4, write).await;
    stream::iter(&namespaces).for_each_concurrent(4, read).await;
}

async fn names_of_the_greatest_length_are_kept_apart_by_their_last_byte(cx: Context) {
    let session = cx.session().await;
    let long = |last: &str| "/".repeat(Name::MAX_BYTES - last.len()) + last;
    let texts = [long("a"), long("b"), long("%"), long("ä"), "日".repeat(66), "x".repeat(Name::MAX_BYTES)];
    let segments = [long("s"), long("t"), long("u"), long("v")];
    let collection = Collection::parse(&segments.each_ref().map(String::as_str)).unwrap();
    for text in &texts {
        session
            .apply(Txn::new().create_persistent(collection.key(name(text)), text.clone(), Naming::Reusable))
            .await;
    }
    let mut expected = texts.to_vec();
    expected.sort_unstable();
    let entries = session.all(&collection).await;
    assert_eq!(names(&entries), expected);
    assert!(entries.iter().all(|entry| entry.value() == entry.key().name().as_str()));
}

/// Collections whose names are prefixes of each other, or are equal once their segments are joined.
const NESTED: &[&[&str]] = &[
    &["q"],
    &["q", "a"],
    &["q", "a", "b"],
    &["q", "a/b"],
    &["q/a"],
    &["q/a", "b"],
    &["qa"],
    &["q", "a", "b", "c"],
];

async fn a_collection_shows_no_entries_of_collections_with_longer_names(cx: Context) {
    let session = cx.session().await;
    for segments in NESTED {
        let collection = Collection::parse(segments).unwrap();
        for entry in ["a", "b", "a/b"] {
            let value = format!("{segments:?}");
            session
                .apply(Txn::new().create_persistent(collection.key(name(entry)), value, Naming::Reusable))
                .await;
        }
    }
    for segments in NESTED {
        let collection = Collection::parse(segments).unwrap();
        let value = format!("{segments:?}");
        for page in [Page::by_name(10), Page::oldest(10), Page::newest(10)] {
            let listing = session.list(&collection, page).await.unwrap();
            let mut shown = names(listing.entries());
            shown.sort_unstable();
            assert_eq!(shown, ["a", "a/b", "b"], "in {segments:?}");
            assert!(
                listing.entries().iter().all(|entry| *entry.value() == value),
                "in {segments:?}: {listing:?}"
            );
        }
    }
}

async fn a_watch_sees_no_entries_of_collections_with_similar_names(cx: Context) {
    let session = cx.session().await;
    let mut mirrors = Vec::new();
    for segments in NESTED {
        let collection = Collection::parse(segments).unwrap();
        mirrors
            .push((collection.clone(), Mirror::open(&*session, WatchTarget::Collection(collection)).await));
    }
    for segments in NESTED {
        let collection = Collection::parse(segments).unwrap();
        for entry in ["a", "last"] {
            session.put(&collection.key(name(entry)), "").await;
        }
    }
    for (collection, mirror) in &mut mirrors {
        let last = collection.key(name("last"));
        cx.within("the watch shows the last entry", 20, mirror.until(|mirror| mirror.entry(&last).is_some()))
            .await;
        let entries = mirror.entries();
        assert_eq!(names(&entries), ["a", "last"], "in {collection}");
        assert!(entries.iter().all(|entry| entry.key().collection() == collection), "{entries:?}");
    }
}

async fn a_watch_of_an_entry_sees_no_entries_with_similar_names(cx: Context) {
    let session = cx.session().await;
    let mut mirror = Mirror::open(&*session, WatchTarget::Entry(cx.key("c", "a/b"))).await;
    for other in ["a", "a/", "a/b/c", "a/bc", "A/B", "a/b\0"] {
        session.put(&cx.key("c", other), "").await;
    }
    let stamp = session.put(&cx.key("c", "a/b"), "").await;
    cx.within("the watch shows the entry", 20, mirror.until(|mirror| !mirror.entries().is_empty())).await;
    let entries = mirror.entries();
    assert_eq!(entries.iter().map(|entry| entry.stamp()).collect::<Vec<_>>(), [&stamp]);
}

async fn values_come_back_byte_by_byte(cx: Context) {
    let session = cx.session().await;
    let every_byte: Vec<u8> = (0..=u8::MAX).collect();
    for (at, value) in [every_byte, vec![0; 100], vec![255; 100], b"\r\n".to_vec()].into_iter().enumerate() {
        let key = cx.key("c", &at.to_string());
        let created =
            session.apply(Txn::new().create_persistent(key.clone(), value.clone(), Naming::Unique)).await;
        assert_eq!(*session.read(&key).await.unwrap().value(), value);
        let reversed: Bytes = value.into_iter().rev().collect();
        session.apply(Txn::new().update(only_stamp(created), reversed.clone())).await;
        assert_eq!(*session.read(&key).await.unwrap().value(), reversed);
    }
}

async fn an_empty_value_is_a_value(cx: Context) {
    let session = cx.session().await;
    let key = cx.key("c", "a");
    let stamp = session.own(&key, "").await;
    let entry = session.read(&key).await.unwrap();
    assert!(entry.value().is_empty());
    session.refuse(Txn::new().absent(key.clone())).await;
    let stamp = only_stamp(session.apply(Txn::new().update(stamp, "something")).await);
    session.apply(Txn::new().update(stamp, "")).await;
    assert!(session.read(&key).await.unwrap().value().is_empty());
}

fn of_bytes(count: usize) -> Bytes {
    (0..count).map(|at| u8::try_from(at % 251).unwrap_or(0)).collect()
}

async fn values_of_the_greatest_size_are_stored(cx: Context) {
    let session = cx.session().await;
    let most = cx.connect().1.capabilities().value_bytes_max;
    assert!(
        most >= Capabilities::VALUE_BYTES,
        "a backend must store 64 KiB, but this one stores {most} bytes"
    );
    let value = of_bytes(most.min(1 << 20));
    let key = cx.key("c", "a");
    let created =
        session.apply(Txn::new().create_persistent(key.clone(), value.clone(), Naming::Unique)).await;
    assert!(*session.read(&key).await.unwrap().value() == value, "the value must come back whole");
    session.apply(Txn::new().update(only_stamp(created), value.slice(1..))).await;
    assert!(*session.read(&key).await.unwrap().value() == value.slice(1..), "the value must come back whole");
}

async fn a_value_beyond_the_capabilities_is_refused_before_sending(cx: Context) {
    let session = cx.session().await;
    let too_long = of_bytes(cx.connect().1.capabilities().value_bytes_max + 1);
    let stamp = session.put(&cx.key("c", "kept"), "before").await;
    for txn in [
        Txn::new().create_persistent(cx.key("c", "new"), too_long.clone(), Naming::Unique),
        Txn::new().create_owned(cx.key("c", "new"), too_long.clone(), Naming::Unique),
        Txn::new().update(stamp.clone(), too_long),
    ] {
        let txn = txn.create_persistent(cx.key("c", "other"), "", Naming::Unique);
        let error = session.fail(txn).await;
        assert_eq!((error.kind(), error.effect()), (ErrorKind::TooLarge, Effect::NotApplied), "{error}");
    }
    let entries = session.all(&cx.collection("c")).await;
    assert_eq!((names(&entries), entries[0].stamp()), (vec!["kept"], &stamp));
}
