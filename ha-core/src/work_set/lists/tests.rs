use std::time::Duration;

use super::{
    Bundle, Cancellations, List, Origin, Part, Retention, Terms, behind, behind_time, claims_name, done_name,
    due_name, has_suspects, is_prefetched, max_abandons_of, origin_of, priority_of, ready_name, ready_since,
    retention_of, suspects_name, time_of, tolerance_of, worker_of,
};
use crate::names::Name;

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

#[test]
fn lists_are_read_as_they_were_written() {
    let list = List { bytes: 9, ids: vec![name("a"), name("ü/\0"), name(&"x".repeat(200))] };
    assert_eq!(List::measure(&list.encode()), Some((9, 3)));
    assert_eq!(List::decode(&list.encode()), Some(list));
    let mut bundle = Bundle::default();
    for (list, id) in [("l", "a"), ("l", "b"), ("m", "c")] {
        bundle.add(&name(list), &name(id));
    }
    assert_eq!((bundle.len(), bundle.parts.len()), (3, 2));
    assert_eq!(Bundle::decode(&bundle.encode()), Some(bundle));
}

/// Scripts of stores use this format, as `spi::Wanted` says. A change needs another `FORMAT`.
#[test]
fn lists_and_their_names_are_laid_out_as_the_contract_says() {
    let list = List { bytes: 200, ids: vec![name("a"), name("bc")] };
    assert_eq!(&list.encode()[..], b"\x01\xc8\x01\x02\x01a\x02bc");
    let parts = vec![Part { list: name("l"), ids: list.ids }, Part { list: name("m"), ids: vec![name("d")] }];
    assert_eq!(&Bundle::of(parts).encode()[..], b"\x01\x01l\x02\x01a\x02bc\x01m\x01\x01d");
    assert_eq!(ready_name(5, 31, &name("w"), 7).as_str(), "122-00000000001f-w.00000007");
    assert_eq!(due_name(31, -128, &name("w"), 7).as_str(), "00000000001f-255-w.00000007");
}

#[test]
fn what_was_not_written_so_is_refused() {
    for value in [&b""[..], b"{}", b"\x01", b"\x01\x00", b"\x01\x00\x05ab", b"\xff\xff\xff"] {
        assert_eq!((List::decode(value), List::measure(value)), (None, None), "{value:?}");
    }
    for value in [&b"\x01\x00\x01\x05ab"[..], b"\x01\x00\x01\x00x", b"\x01\x00\x01\x01ax"] {
        assert_eq!(List::decode(value), None, "{value:?}");
    }
    for value in
        [&b""[..], b"{}", b"\x01\x01", b"\x01\x01l", b"\x01\x01l\x02\x01a", b"\x01\x01l\xff\xff\xff\x01a"]
    {
        assert_eq!(Bundle::decode(value), None, "{value:?}");
    }
}

#[test]
fn names_are_in_the_order_in_which_items_are_taken() {
    let worker = name("s1-4");
    let of = |priority, at, number| ready_name(priority, at, &worker, number);
    let in_order =
        [of(127, 9, 1), of(5, 1, 300), of(5, 2, 4), of(5, 2, 256), of(0, 0, 1), of(-1, 0, 1), of(-128, 0, 1)];
    assert!(in_order.is_sorted(), "{in_order:?}");
    assert_eq!(in_order.map(|name| priority_of(&name, false).unwrap()), [127, 5, 5, 5, 0, -1, -128]);
    let due = [due_name(0, -3, &worker, 1), due_name(255, 100, &worker, 1), due_name(256, 100, &worker, 1)];
    assert!(due.is_sorted(), "{due:?}");
    assert_eq!(due.each_ref().map(|name| time_of(name).unwrap()), [0, 255, 256]);
    assert_eq!(due.each_ref().map(|name| priority_of(name, true).unwrap()), [-3, 100, 100]);
    assert_eq!(
        (time_of(&name("x-y")), time_of(&name("x")), priority_of(&name("x"), false)),
        (None, None, None)
    );
}

#[test]
fn what_belongs_to_a_worker_is_adjacent() {
    let (one, ten) = (name("s-1"), name("s-10"));
    let mut names =
        vec![name("s-1.00000001"), name("s-1.ffffffff"), name("s-10.00000001"), name("s-2.00000001")];
    let workers: Vec<_> = names.iter().map(|name| worker_of(name).unwrap()).collect();
    assert_eq!(workers, [one.clone(), one.clone(), ten, name("s-2")]);
    names.retain(|name| *name > behind(&one));
    assert_eq!(names, [name("s-10.00000001"), name("s-2.00000001")]);
    assert_eq!(worker_of(&name("s")), None);
}

#[test]
fn names_carry_options_behind_all_that_earlier_releases_read() {
    let worker = name("a.b-s");
    for prefetches in [false, true] {
        let origin = Origin { node: u32::MAX, since: 1 << 41 };
        let terms = Terms { max_abandons: 10, is_prefetched: prefetches, origin, tolerance: None };
        let claims = claims_name(&worker, 7, terms);
        assert_eq!((origin_of(&claims), tolerance_of(&claims)), (Some(origin), None));
        assert_eq!((worker_of(&claims), max_abandons_of(&claims)), (Some(worker.clone()), Some(10)));
        assert_eq!(is_prefetched(&claims), prefetches);
    }
    let retention = Retention { time: Duration::from_secs(1), count: 9 };
    let done = done_name(500, retention, &worker, 7);
    assert_eq!((time_of(&done), retention_of(&done)), (Some(500), Some(retention)));
    assert!(behind_time(499) < done && done < behind_time(500));
    let plain = ready_name(5, 31, &worker, 7);
    let suspects = suspects_name(&plain);
    assert!(has_suspects(&suspects) && !has_suspects(&plain));
    assert_eq!((priority_of(&suspects, false), ready_since(&suspects)), (Some(5), Some(31)));
    let earlier = name("00000000001f-a.b-1.00000007");
    assert_eq!((max_abandons_of(&earlier), retention_of(&earlier)), (None, None));
}

#[test]
fn earlier_releases_find_no_worker_in_the_name_of_a_list_with_a_tolerance() {
    let worker = name("s-1");
    let tolerance = Some(Duration::from_secs(90));
    let claims = claims_name(&worker, 7, Terms { max_abandons: 10, tolerance, ..Terms::default() });
    assert!(!claims.as_str().contains('.') && claims < behind(&worker));
    assert_eq!((worker_of(&claims), tolerance_of(&claims)), (Some(worker), tolerance));
    assert_eq!((max_abandons_of(&claims), origin_of(&claims)), (Some(10), None));
}

#[test]
fn cancellations_keep_the_latest_commits_that_fit() {
    let next = |entry: Cancellations, id: &str| entry.followed_by(vec![name(id)], 15);
    let entry = ["a", "b", "c", "d"].into_iter().fold(Cancellations::default(), next);
    assert_eq!(
        entry,
        Cancellations { count: 4, ids: vec![name("d")], earlier: vec![vec![name("c")], vec![name("b")]] }
    );
}
