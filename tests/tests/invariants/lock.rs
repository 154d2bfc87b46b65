//! Good and bad histories for the invariants of mutexes, read-write locks and semaphores.

use crate::{Table, judge};

pub(crate) const TABLES: &[&Table] = &[&L1, &L2, &L3, &L4, &L5, &L6, &L7, &L8, &L9, &L10, &L11];

#[test]
fn l1_tokens_grow() {
    judge(&L1);
}

const L1: Table = Table {
    id: "L1",
    good: &[
        ("nothing happens", ""),
        ("one holder for ever", "10 a ask 1; 20 a got 1 5; 9000 n idle"),
        ("one after the other", "10 a hold 1 5 20; 30 b hold 1 6 40; 50 a hold 2 7 60"),
        ("tokens with gaps", "10 a hold 1 5 20; 20 b hold 1 900 40"),
        ("the largest token", "10 a hold 1 18446744073709551614 20; 20 b hold 1 18446744073709551615 40"),
        (
            "two locks share a token",
            "10 a ask 1 x; 11 a got 1 5 1 x; 11 b ask 1 y; 12 b got 1 5 1 y; 20 a end 1 released",
        ),
        ("a lock and an election share a token", "10 a hold 1 5 20; 10 b lead 1 5 20"),
        (
            "the holder crashes and comes back",
            "10 a hold 1 5 20; 26 a ask 2; 26 a got 2 6; 30 a crash; 40 a/2 start; 2000 a/2 hold 1 7 2100",
        ),
        (
            "a frozen waiter is told of a grant that is over, after a later one",
            "10 a ask 1; 20 a freeze; 1500 b hold 1 9 1600; 1700 a thaw; 1700 a got 1 5; \
             1700 a until 1 1020; 1700 a end 1 expired; 1710 a told 1",
        ),
        (
            "grants in the order of neither question nor call number",
            "1 a ask 2; 2 b ask 1; 3 c ask 3; 10 c got 3 5; 20 c end 3 released; 21 b got 1 6; \
             30 b end 1 released; 31 a got 2 7; 40 a end 2 released",
        ),
        (
            "a store that fails over and goes on above",
            "10 a hold 1 50 20; 30 n fault 1 failover store; 40 n heal 1; 50 b hold 1 51 60",
        ),
    ],
    bad: &[
        ("a token twice", "10 a hold 1 5 20; 30 b hold 1 5 40"),
        ("a smaller token", "10 a hold 1 5 20; 30 b hold 1 4 40"),
        ("a smaller token, one between", "10 a hold 1 5 20; 30 b hold 1 9 40; 50 c hold 1 7 60"),
        ("the same process again with its old token", "10 a hold 1 5 20; 30 a hold 2 5 40"),
        (
            "a local hand-over keeps the token",
            "10 a ask 1; 10 a ask 2; 11 a got 1 5; 20 a end 1 released; 20 a got 2 5; 30 a end 2 released",
        ),
        (
            "the restarted node has its old token",
            "10 a ask 1; 10 a got 1 5; 20 a crash; 30 a/2 start; 2000 a/2 hold 1 5 2010",
        ),
        ("the token starts again at 1", "10 a hold 1 5 20; 30 b hold 1 1 40"),
        (
            "it goes back after a failover",
            "10 a hold 1 50 20; 30 n fault 1 failover store; 40 n heal 1; 50 b hold 1 7 60",
        ),
        ("a long time later", "10 a hold 1 5 20; 30 b hold 1 6 40; 900000 c hold 1 6 900010"),
        (
            "a grant that nobody believed in, with a token that another had",
            "10 a ask 1; 20 a freeze; 1500 b hold 1 9 1600; 1700 a thaw; 1700 a got 1 9; \
             1700 a until 1 1020; 1700 a end 1 expired",
        ),
        (
            "a later grant has the token of one that nobody believed in",
            "10 a ask 1; 1700 a got 1 9; 1700 a until 1 1020; 1800 b hold 1 9 1900",
        ),
        ("at the same instant", "10 a ask 1; 10 b ask 1; 20 a got 1 5; 20 b got 1 5"),
    ],
};

#[test]
fn l2_fenced_resources_refuse_stale_tokens() {
    judge(&L2);
}

const L2: Table = Table {
    id: "L2",
    good: &[
        ("nobody writes", "1 n idle"),
        ("one token writes often", "1 r wrote 5 ok; 2 r wrote 5 ok; 3 r wrote 5 ok"),
        ("growing tokens", "1 r wrote 5 ok; 2 r wrote 6 ok; 3 r wrote 9 ok"),
        ("a stale write is refused", "1 r wrote 5 ok; 2 r wrote 6 ok; 3 r wrote 5 no; 4 r wrote 6 ok"),
        ("a stale write of unknown fate", "1 r wrote 6 ok; 2 r wrote 5 ?; 3 r wrote 6 ok"),
        ("a new token is refused for another reason", "1 r wrote 9 no; 2 r wrote 5 ok"),
        ("tokens that were never granted here", "1 r wrote 77 ok; 2 r wrote 78 ok"),
        ("a counter", "1 r inc 5 1 ok; 2 r inc 5 2 ok; 3 r inc 6 3 ok"),
        ("a stale increment is refused", "1 r inc 5 1 ok; 2 r inc 6 2 ok; 3 r inc 5 2 no; 4 r inc 6 3 ok"),
        ("an increment of unknown fate that counted", "1 r inc 5 1 ok; 2 r inc 5 2 ?; 3 r inc 6 3 ok"),
        ("an increment of unknown fate that did not", "1 r inc 5 1 ok; 2 r inc 5 2 ?; 3 r inc 6 2 ok"),
        (
            "several of unknown fate",
            "1 r inc 5 1 ?; 2 r inc 5 2 ?; 3 r inc 6 2 ?; 4 r inc 7 4 ok; 5 r inc 7 5 ok",
        ),
        ("writes and increments mixed", "1 r wrote 5 ok; 2 r inc 5 1 ok; 3 r wrote 6 ok; 4 r inc 6 2 ok"),
    ],
    bad: &[
        ("a stale write", "1 r wrote 5 ok; 2 r wrote 6 ok; 3 r wrote 5 ok"),
        ("a stale write long after", "1 r wrote 6 ok; 90000 r wrote 5 ok"),
        ("a stale write after one that was refused", "1 r wrote 6 ok; 2 r wrote 5 no; 3 r wrote 5 ok"),
        ("a stale write at the same instant", "1 r wrote 6 ok; 1 r wrote 5 ok"),
        ("a stale increment", "1 r inc 6 1 ok; 2 r inc 5 2 ok"),
        ("a stale write after an increment", "1 r inc 6 1 ok; 2 r wrote 5 ok"),
        ("a lost increment", "1 r inc 5 1 ok; 2 r inc 6 1 ok"),
        ("a counter that goes back", "1 r inc 5 1 ok; 2 r inc 5 2 ok; 3 r inc 6 1 ok"),
        ("an increment of nobody", "1 r inc 5 1 ok; 2 r inc 6 3 ok"),
        ("more than those of unknown fate", "1 r inc 5 1 ok; 2 r inc 5 2 ?; 3 r inc 6 4 ok"),
        ("a refused increment counted", "1 r inc 5 1 ok; 2 r inc 4 2 no; 3 r inc 6 3 ok"),
        ("one of unknown fate counts once", "1 r inc 5 1 ?; 2 r inc 5 2 ok; 3 r inc 6 4 ok"),
        ("the first value is 1", "1 r inc 5 2 ok"),
    ],
};

#[test]
fn l3_believed_spans_are_disjoint() {
    judge(&L3);
}

const L3: Table = Table {
    id: "L3",
    good: &[
        ("nothing happens", "10 a ask 1; 20 a quit 1"),
        ("spans that touch", "10 a hold 1 5 20; 20 b hold 1 6 40; 40 c hold 1 7 50"),
        ("a span of no length", "10 a hold 1 5 10; 10 b hold 1 6 40"),
        (
            "the next holder begins at the deadline",
            "10 a ask 1; 10 a got 1 5; 90 a until 1 100; 100 a end 1 expired; 100 a told 1; \
             100 b hold 1 6 110",
        ),
        (
            "a deadline is moved",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 50 a until 1 200; 200 a end 1 expired; \
             201 a told 1; 200 b hold 1 6 210",
        ),
        (
            "the end is written late, the deadline counts",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 100 a freeze; 150 b hold 1 6 160; 500 a thaw; \
             500 a end 1 expired; 510 a told 1",
        ),
        (
            "a frozen holder, and another after its deadline",
            "10 a ask 1; 10 a got 1 5; 20 a freeze; 80 a until 1 80; 80 a end 1 expired; \
             90 b hold 1 6 95; 200 a thaw; 210 a told 1",
        ),
        ("a crash ends the belief", "10 a ask 1; 10 a got 1 5; 20 a crash; 20 b hold 1 6 30"),
        (
            "the loss is seen before the deadline",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 900; 50 a end 1 lost; 50 a told 1; 51 b hold 1 6 60",
        ),
        ("two locks at once", "10 a ask 1 x; 11 a got 1 5 1 x; 11 b ask 1 y; 12 b got 1 6 1 y; 20 n idle"),
        (
            "released before it is answered",
            "10 a ask 1; 10 a got 1 5; 20 a end 1 released; 25 b hold 1 6 30; 500 a released 1",
        ),
        (
            "a grant delivered after its deadline",
            "10 a ask 1; 300 b hold 1 9 400; 350 a got 1 5; 350 a until 1 250; 350 a told 1",
        ),
    ],
    bad: &[
        ("by a nanosecond's worth", "10 a hold 1 5 20; 19 b hold 1 6 40"),
        ("one within the other", "10 a hold 1 5 100; 20 b hold 1 6 30"),
        ("a holder that never lets go", "10 a ask 1; 10 a got 1 5; 900000 b hold 1 6 900001"),
        (
            "the deadline has not passed",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 99 b hold 1 6 110; 120 a end 1 expired",
        ),
        (
            "the deadline was moved",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 50 a until 1 200; 150 b hold 1 6 160",
        ),
        (
            "a frozen holder",
            "10 a ask 1; 10 a got 1 5; 20 a freeze; 50 b hold 1 6 60; 80 a until 1 80; 80 a end 1 expired",
        ),
        ("two callers of one process", "10 a hold 1 5 100; 50 a hold 2 6 120"),
        (
            "the third overlaps the first",
            "10 a hold 1 5 100; 10 b ask 1; 10 b got 1 6; 10 b end 1 released; 99 c hold 1 7 120",
        ),
        ("another overlaps before the crash", "10 a ask 1; 10 a got 1 5; 19 b hold 1 6 40; 20 a crash"),
        (
            "the restarted node does not wait for the other",
            "10 a hold 1 5 20; 30 b ask 1; 30 b got 1 6; 35 a crash; 40 a/2 start; 41 a/2 hold 1 7 50; \
             60 b end 1 released",
        ),
        ("with the same token", "10 a hold 1 5 20; 15 b hold 1 5 40"),
        ("at the same instant", "10 a hold 1 5 20; 10 b hold 1 6 20"),
    ],
};

#[test]
fn l4_losses_are_noticed_in_time() {
    judge(&L4);
}

const L4: Table = Table {
    id: "L4",
    good: &[
        (
            "told at the deadline",
            "10 a ask 1; 10 a got 1 5; 100 a until 1 100; 100 a end 1 expired; 100 a told 1; 900 n idle",
        ),
        (
            "told before the deadline",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 60 a end 1 lost; 60 a told 1; 900 n idle",
        ),
        (
            "told just in time",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 100 a end 1 expired; 150 a told 1; 900 n idle",
        ),
        (
            "released, so that there is nothing to tell",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 90 a end 1 released; 900 n idle",
        ),
        (
            "released after the deadline, before it had to be told",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 130 a end 1 released; 900 n idle",
        ),
        ("the history ends before", "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 140 n idle"),
        (
            "frozen over the deadline",
            "10 a ask 1; 10 a got 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 750 a told 1; 900 n idle",
        ),
        (
            "frozen just after the deadline, and again",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 120 a freeze; 500 a thaw; 520 a freeze; \
             800 a thaw; 850 a told 1; 900 n idle",
        ),
        (
            "still frozen at the end",
            "10 a ask 1; 10 a got 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; 900 n idle",
        ),
        (
            "crashed before it could be told",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 120 a crash; 900 n idle",
        ),
        (
            "the deadline was moved",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 90 a until 1 800; 900 a told 1; \
             800 a end 1 expired; 840 a told 1",
        ),
        (
            "cut off is no excuse, and it was told",
            "10 a ask 1; 10 a got 1 5; 20 n fault 1 cut a; 10 a until 1 100; 100 a end 1 expired; \
             149 a told 1; 900 n idle",
        ),
        ("told after the release as well", "10 a hold 1 5 20; 700 a told 1; 900 n idle"),
    ],
    bad: &[
        ("never told", "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 100 a end 1 expired; 900 n idle"),
        (
            "told too late",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 100 a end 1 expired; 151 a told 1; 900 n idle",
        ),
        ("the deadline passes unseen", "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 900 n idle"),
        ("cut off", "10 a ask 1; 10 a got 1 5; 20 n fault 1 cut a; 10 a until 1 100; 900 n idle"),
        (
            "the store is down",
            "10 a ask 1; 10 a got 1 5; 20 n fault 1 outage store; 10 a until 1 100; 900 n heal 1",
        ),
        (
            "released long after the deadline",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 151 a end 1 released; 900 n idle",
        ),
        (
            "seen lost, but the work is not told",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 900; 60 a end 1 lost; 120 a told 1",
        ),
        (
            "frozen, thawed, and not told",
            "10 a ask 1; 10 a got 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 751 a told 1; 900 n idle",
        ),
        (
            "frozen before, thawed in time",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 20 a freeze; 90 a thaw; 151 a told 1; 900 n idle",
        ),
        (
            "frozen after it should have been told",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 151 a freeze; 500 a thaw; 510 a told 1",
        ),
        (
            "crashed after it should have been told",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 160 a crash; 900 n idle",
        ),
        (
            "another node is frozen",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 50 b freeze; 500 b thaw; 510 a told 1",
        ),
        ("the second of two", "10 a hold 1 5 20; 30 a ask 2; 30 a got 2 6; 30 a until 2 100; 900 n idle"),
        ("yielded, but the work is not told", "10 a ask 1; 10 a got 1 5; 60 a end 1 yielded; 900 n idle"),
    ],
};

#[test]
fn l5_waiters_are_served_in_order() {
    judge(&L5);
}

const L5: Table = Table {
    id: "L5",
    good: &[
        (
            "overtaken by two places after all",
            "0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 b hold 2 6 630; 640 a got 1 7; \
             650 a end 1 released; 660 b hold 3 8 670",
        ),
        (
            "overtaken because it is broken for ever",
            "0 n fault 1 slow a; 0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 b hold 2 6 630; \
             640 b hold 3 7 650; 660 b hold 4 8 670",
        ),
        (
            "served within the bound",
            "0 n calm; 10 a hold 1 5 20; 30 b ask 1; 5000 b got 1 6; 9000 b end 1 released; 9900 n idle",
        ),
        ("no liveness phase, nobody served", "10 a ask 1; 99000 n idle"),
        (
            "the holder holds for long",
            "0 n calm; 10 a ask 1; 20 a got 1 5; 30 b ask 1; 90000 a end 1 released; 90100 b got 1 6",
        ),
        ("the waiter is cut off for ever", "5 n fault 1 cut a; 6 n calm; 10 a ask 1; 99000 n idle"),
        ("the waiter is frozen for ever", "5 a freeze; 6 n calm; 10 a ask 1; 99000 n idle"),
        ("the waiter has crashed", "5 a ask 1; 6 a crash; 7 n calm; 99000 n idle"),
        ("the waiter gives up in time", "0 n calm; 10 a ask 1; 4900 a quit 1; 99000 n idle"),
        ("the store stays broken", "5 n fault 1 outage store; 6 n calm; 10 a ask 1; 99000 n idle"),
        (
            "the last fault is healed late",
            "0 n calm; 5 n fault 1 cut b; 10 a ask 1; 6000 n heal 1; 10900 a got 1 5",
        ),
        ("a node starts late", "0 n calm; 10 a ask 1; 6000 b start; 10900 a got 1 5"),
        (
            "nodes in any order, callers of a node in theirs",
            "0 n calm; 10 a ask 1; 15 a ask 2; 20 b ask 1; 30 b got 1 5; 40 b end 1 released; \
             41 a got 1 6; 50 a end 1 released; 51 a got 2 7; 60 a end 2 released",
        ),
        (
            "a later caller is served, for the earlier gave up",
            "10 a ask 1; 20 a ask 2; 30 a quit 1; 40 a got 2 5; 50 a end 2 released",
        ),
        (
            "callers too close together to be told apart",
            "10 a ask 1; 11 a ask 2; 40 a got 2 5; 50 a end 2 released; 51 a got 1 6; 60 a end 1 released",
        ),
        (
            "overtaken by the places that were in front",
            "0 n calm; 1 a ask 1; 2 b ask 1; 3 b ask 2; 10 b got 1 5; 600 b end 1 released; \
             601 b got 2 6; 700 b end 2 released; 701 a got 1 7; 800 a end 1 released",
        ),
        (
            "overtaken by many nodes, once each",
            "0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 c hold 1 6 630; 640 d hold 1 7 650; \
             660 e hold 1 8 670; 680 a got 1 9; 690 a end 1 released",
        ),
        (
            "overtaken while its session was a new one",
            "0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 b hold 2 6 630; 640 a open s 1000; \
             650 b hold 3 7 660; 680 a got 1 9; 690 a end 1 released",
        ),
        (
            "behind its own process' other callers",
            "0 n calm; 1 a ask 1; 2 a ask 2; 600 b hold 1 5 610; 620 b hold 2 6 630; 640 a got 1 7; \
             650 a end 1 released; 660 b hold 3 8 670; 680 a got 2 9; 690 a end 2 released",
        ),
    ],
    bad: &[
        ("nobody is served", "0 n calm; 10 a ask 1; 6000 n idle"),
        ("served too late", "0 n calm; 10 a ask 1; 5100 a got 1 5; 5200 a end 1 released"),
        ("not served after the holder", "0 n calm; 10 a hold 1 5 20; 30 b ask 1; 6000 n idle"),
        (
            "not served after the holder crashed",
            "10 a ask 1; 20 a got 1 5; 30 b ask 1; 40 a crash; 50 n calm; 6000 n idle",
        ),
        ("a ghost in front: gives up after the bound", "0 n calm; 10 a ask 1; 5100 a quit 1"),
        (
            "another is served afterwards, but much too late",
            "0 n calm; 10 a ask 1; 20 b ask 1; 5100 b got 1 5; 5200 b end 1 released; 5201 a got 1 6",
        ),
        ("after the heal", "5 n fault 1 cut a; 10 a ask 1; 20 n heal 1; 20 n calm; 6000 n idle"),
        ("another node stays broken", "5 n fault 1 cut b; 6 n calm; 10 a ask 1; 6000 n idle"),
        (
            "after the deadline of a frozen holder",
            "10 b ask 1; 10 b got 1 5; 20 b freeze; 30 n calm; 30 a ask 1; 500 b until 1 500; \
             500 b end 1 expired; 6000 n idle",
        ),
        (
            "callers of one process out of order",
            "10 a ask 1; 20 a ask 2; 40 a got 2 5; 50 a end 2 released; 51 a got 1 6; 60 a end 1 released",
        ),
        (
            "the youngest of three first",
            "10 a ask 1; 20 a ask 2; 30 a ask 3; 40 a got 1 5; 50 a end 1 released; 51 a got 3 6; \
             60 a end 3 released; 61 a got 2 7",
        ),
        (
            "out of order while others wait as well",
            "10 b ask 1; 20 a ask 1; 30 a ask 2; 40 a got 2 5; 50 a end 2 released",
        ),
        (
            "overtaken again and again",
            "0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 b hold 2 6 630; 640 b hold 3 7 650; \
             680 a got 1 9; 690 a end 1 released",
        ),
        (
            "overtaken for ever, by two nodes in turn",
            "0 n calm; 1 a ask 1; 600 b hold 1 5 610; 620 c hold 1 6 630; 640 b hold 2 7 650; \
             660 c hold 2 8 670; 680 b hold 3 9 690; 700 c hold 3 10 710",
        ),
    ],
};

#[test]
fn l6_there_is_no_ghost_holder() {
    judge(&L6);
}

const L6: Table = Table {
    id: "L6",
    good: &[
        (
            "the release is under way for long",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 12 a got 1 5; \
             20 a end 1 released; 5000 s commit 6 s - -lock/m/x:5; 5001 a released 1",
        ),
        (
            "the entry is deleted at the last instant",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             2020 s commit 6 s - -lock/m/x:5; 9000 n idle",
        ),
        ("gave up, and nothing came", "10 a ask 1; 20 a quit 1; 9000 n idle"),
        ("gave up after it was granted", "10 a ask 1; 20 a got 1 5; 20 a quit 1; 30 a end 1 released"),
        (
            "gave up at the instant of another's grant",
            "10 a ask 1; 10 b ask 1; 20 a quit 1; 20 b got 1 5; 30 b end 1 released",
        ),
        ("gave up twice", "10 a ask 1; 20 a quit 1; 21 a quit 1"),
        (
            "the entry is deleted soon",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             1900 s commit 6 s - -lock/m/x:5; 9000 n idle",
        ),
        (
            "the late entry of a call that was given up",
            "1 a open s 1000; 10 a ask 1; 20 a quit 1; 500 s commit 5 s - +lock/m/x:5:5:s; \
             600 s commit 6 s - -lock/m/x:5; 9000 n idle",
        ),
        (
            "an entry serves the next caller",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             1500 a ask 2; 9000 a got 2 5; 9010 a end 2 released; 9011 s commit 6 s - -lock/m/x:5",
        ),
        (
            "an entry waits as long as its caller",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 90000 a quit 1; \
             90001 s commit 6 s - -lock/m/x:5",
        ),
        (
            "a crash, and the session expires",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a crash; \
             1900 s over s expired; 1900 s commit 6 - - -lock/m/x:5; 9000 n idle",
        ),
        (
            "a cut node cannot clean up at once",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             19 n fault 1 cut a; 5000 n heal 1; 5100 s commit 6 s - -lock/m/x:5",
        ),
        ("a persistent entry is left", "10 a hold 1 5 20; 9000 s left lock/m/x - dead"),
        (
            "an entry of somebody who waits is left",
            "1 a open s 1000; 10 a ask 1; 9000 s left lock/m/x s alive",
        ),
        (
            "an entry of a holder is left",
            "1 a open s 1000; 10 a ask 1; 11 a got 1 5; 9000 s left lock/m/x s alive",
        ),
        ("somebody else's collection", "1 a open s 1000; 9000 s left c/k s alive"),
    ],
    bad: &[
        ("granted after it gave up", "10 a ask 1; 20 a quit 1; 30 a got 1 5; 40 a end 1 released"),
        (
            "granted at the instant after it gave up",
            "10 a ask 1; 20 a quit 1; 20 a got 1 5; 30 a end 1 released",
        ),
        ("granted after it withdrew", "10 a ask 1; 20 a withdraw 1; 30 a got 1 5; 40 a end 1 released"),
        ("granted after its crash", "10 a ask 1; 20 a crash; 30 a got 1 5"),
        ("granted after it stopped", "10 a ask 1; 20 a stop; 30 a got 1 5"),
        (
            "granted twice",
            "10 a ask 1; 20 a got 1 5; 30 a end 1 released; 40 a got 1 6 2; 50 a end 2 released",
        ),
        (
            "an entry is left after it was given up",
            "1 a open s 1000; 10 a ask 1; 20 a quit 1; 9000 s left lock/m/x s alive",
        ),
        (
            "an entry is left after the release",
            "1 a open s 1000; 10 a hold 1 5 20; 9000 s left lock/m/x s alive",
        ),
        (
            "an entry is left, of another node than the one that waits",
            "1 a open s 1000; 10 a hold 1 5 20; 30 b ask 1; 9000 s left lock/m/x s alive",
        ),
        ("an entry of an unknown session is left", "10 a hold 1 5 20; 9000 s left lock/m/x q alive"),
        (
            "an entry stays after it was given up",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             2100 s commit 6 s - -lock/m/x:5",
        ),
        (
            "an entry stays for ever",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; 9000 n idle",
        ),
        (
            "a late entry stays",
            "1 a open s 1000; 10 a ask 1; 20 a quit 1; 500 s commit 5 s - +lock/m/x:5:5:s; 9000 n idle",
        ),
        (
            "an entry stays between two callers",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 20 a quit 1; \
             5000 a ask 2; 5010 a got 2 5; 5020 a end 2 released; 5021 s commit 6 s - -lock/m/x:5",
        ),
        (
            "a late entry of a crashed node stays",
            "1 a open s 1000; 10 a ask 1; 20 a crash; 25 a/2 start; \
             5000 s commit 5 s - +lock/m/x:5:5:s; 9000 n idle",
        ),
        (
            "a released entry stays",
            "1 a open s 1000; 10 a ask 1; 11 s commit 5 s - +lock/m/x:5:5:s; 12 a got 1 5; \
             20 a end 1 released; 21 a released 1; 9000 n idle",
        ),
    ],
};

#[test]
fn l7_stale_releases_change_nothing() {
    judge(&L7);
}

const L7: Table = Table {
    id: "L7",
    good: &[
        (
            "a leader updates its record",
            "1 a open s 1000; 10 a stand 1; 10 s commit 5 s - +election/e/record/leader:5:5:s; \
             11 a won 1 5; 15 s commit 6 s - +election/e/record/leader:5:6:s; 20 a end 1 released; \
             21 s commit 7 s - -election/e/record/leader:5; 22 a released 1",
        ),
        (
            "deleted at the instant of letting go",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; \
             20 a end 1 released; 20 s commit 6 s - -lock/m/x:5; 22 a released 1",
        ),
        ("released once", "10 a hold 1 5 20"),
        ("released twice", "10 a hold 1 5 20; 25 a released 1; 26 a released 1"),
        (
            "released after the loss",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a end 1 expired; 50 a told 1; \
             60 b hold 1 6 70; 80 a released 1",
        ),
        (
            "the deadline is recorded with the end",
            "10 a ask 1; 10 a got 1 5; 20 a end 1 released; 20 a until 1 900; 30 a released 1",
        ),
        (
            "an old deadline is repeated",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a end 1 expired; 51 a told 1; 60 a until 1 50",
        ),
        (
            "created and deleted by its owner",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; \
             20 a end 1 released; 21 s commit 6 s - -lock/m/x:5; 22 a released 1",
        ),
        (
            "the store removes it",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; \
             11 a until 1 900; 900 a told 1; 1900 s over s expired; 1900 s commit 6 - - -lock/m/x:5",
        ),
        (
            "an administrator removes it",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; \
             30 s commit 6 - - -lock/m/x:5; 40 a end 1 released; 41 a released 1",
        ),
        (
            "the next session of the same node cleans up",
            "1 a open s 1000; 10 s commit 5 s - +election/e/record/leader:5:5:s; 9 a stand 1; \
             11 a won 1 5; 20 a crash; 30 a/2 start; 31 a/2 open t 1000; \
             40 s commit 6 t - -election/e/record/leader:5",
        ),
        (
            "somebody else's entry elsewhere",
            "1 a open s 1000; 1 b open t 1000; 10 s commit 5 s - +c/k:5:5:s; 20 s commit 6 t - -c/k:5",
        ),
        (
            "a candidate resigns as one, and goes on waiting as another",
            "1 a open s 1000; 5 a stand 1; 10 s commit 5 s - +election/e/candidates/x:5:5:s; \
             20 s commit 6 s - -election/e/candidates/x:5 +election/e/candidates/y:6:6:s; 30 a quit 1; \
             40 s commit 7 s - -election/e/candidates/y:6",
        ),
        (
            "a hand-over: the place goes after the belief",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; 12 a ask 2; \
             20 a end 1 released; 21 s commit 6 s - -lock/m/x:5 +lock/m/y:6:6:s; 22 a released 1; \
             23 a got 2 6; 30 a end 2 released; 31 s commit 7 s - -lock/m/y:6",
        ),
    ],
    bad: &[
        (
            "a renewal extends what was lost",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a end 1 expired; 50 a told 1; 60 a until 1 90",
        ),
        ("a renewal extends what was released", "10 a hold 1 5 20; 30 a until 1 90"),
        (
            "extended after the release was answered",
            "10 a ask 1; 10 a got 1 5; 20 a released 1; 30 a until 1 90",
        ),
        ("believed in after the release", "10 a ask 1; 10 a got 1 5; 20 a released 1; 30 a end 1 released"),
        ("believed in for ever after the release", "10 a ask 1; 10 a got 1 5; 20 a released 1; 90 n idle"),
        (
            "another node deletes the entry",
            "1 a open s 1000; 1 b open t 1000; 9 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; \
             30 s commit 6 t - -lock/m/x:5",
        ),
        (
            "another node updates the entry",
            "1 a open s 1000; 1 b open t 1000; 9 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; \
             30 s commit 6 t - +lock/m/x:5:6:s",
        ),
        (
            "a stale resignation deletes the record of the next leader",
            "1 a open s 1000; 1 b open t 1000; 9 b stand 1; \
             10 s commit 5 t - +election/e/record/leader:5:5:t; 11 b won 1 5; \
             30 s commit 6 s - -election/e/record/leader:5",
        ),
        (
            "another node replaces the record",
            "1 a open s 1000; 1 b open t 1000; 9 b stand 1; \
             10 s commit 5 t - +election/e/record/leader:5:5:t; \
             30 s commit 6 s - +election/e/record/leader:6:6:s",
        ),
        (
            "a session that nobody knows deletes it",
            "1 a open s 1000; 9 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 30 s commit 6 q - -lock/m/x:5",
        ),
        (
            "its own process deletes it while it is held",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; \
             20 s commit 6 s - -lock/m/x:5; 30 a end 1 released",
        ),
        (
            "a new place is made before the old one is let go",
            "1 a open s 1000; 10 a ask 1; 10 s commit 5 s - +lock/m/x:5:5:s; 11 a got 1 5; 12 a ask 2; \
             20 s commit 6 s - -lock/m/x:5 +lock/m/y:6:6:s; 25 a end 1 released",
        ),
        (
            "a leader's record is deleted while it leads",
            "1 a open s 1000; 9 a stand 1; 10 s commit 5 s - +election/e/record/leader:5:5:s; \
             11 a won 1 5; 20 s commit 6 s - -election/e/record/leader:5; 30 a end 1 released",
        ),
    ],
};

#[test]
fn l8_locks_are_linearizable() {
    judge(&L8);
}

const L8: Table = Table {
    id: "L8",
    good: &[
        ("one after the other", "10 a hold 1 5 20; 30 b hold 1 6 40"),
        (
            "everybody asks at once",
            "1 a ask 1; 1 b ask 1; 1 c ask 1; 5 c got 1 5; 6 c end 1 released; 6 c released 1; \
             7 a got 1 6; 8 a end 1 released; 8 b got 1 7",
        ),
        (
            "the release is answered after the next grant",
            "10 a ask 1; 10 a got 1 5; 20 a end 1 released; 15 b ask 1; 21 b got 1 6; 90 a released 1",
        ),
        (
            "a release without an answer",
            "10 a ask 1; 10 a got 1 5; 20 a end 1 released; 15 b ask 1; 21 b got 1 6",
        ),
        ("an expiry", "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a told 1; 51 b hold 1 6 60"),
        (
            "a release of what has expired",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a told 1; 55 b ask 1; 60 b got 1 6; \
             70 a end 1 released; 75 a released 1; 90 b end 1 released",
        ),
        ("a crash", "10 a ask 1; 10 a got 1 5; 20 a crash; 30 b hold 1 6 40; 50 c hold 1 7 60"),
        ("callers that gave up", "10 a hold 1 5 20; 12 b ask 1; 15 b quit 1; 30 c hold 1 6 40"),
        (
            "a grant that was told too late",
            "10 a ask 1; 300 b hold 1 9 400; 350 a got 1 5; 350 a until 1 250; 350 a told 1",
        ),
        ("several locks", "10 a ask 1 x; 11 a got 1 5 1 x; 11 b ask 1 y; 12 b got 1 3 1 y; 20 n idle"),
        (
            "two expiries, of which nobody tells",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 50 a told 1; 60 b ask 1; 60 b got 1 6; \
             60 b until 1 90; 90 b told 1; 91 c hold 1 7 95",
        ),
        ("held at the end", "10 a hold 1 5 20; 30 b ask 1; 30 b got 1 6; 50 c ask 1"),
    ],
    bad: &[
        ("two holders", "10 a hold 1 5 20; 15 b hold 1 6 40"),
        ("two holders of which one never lets go", "10 a ask 1; 10 a got 1 5; 900 b hold 1 6 910"),
        ("a token twice", "10 a hold 1 5 20; 30 b hold 1 5 40"),
        ("a smaller token", "10 a hold 1 6 20; 30 b hold 1 5 40"),
        ("the deadline has not passed", "10 a ask 1; 10 a got 1 5; 10 a until 1 100; 99 b hold 1 6 110"),
        ("before the crash", "10 a ask 1; 10 a got 1 5; 15 b hold 1 6 18; 20 a crash"),
        (
            "granted twice after one release",
            "10 a hold 1 5 20; 21 b ask 1; 22 b got 1 6; 21 c ask 1; 23 c got 1 7",
        ),
        (
            "in a crowd",
            "1 a ask 1; 1 b ask 1; 1 c ask 1; 5 c got 1 5; 6 a got 1 6; 7 c end 1 released; \
             7 c released 1; 8 a end 1 released; 8 b got 1 7",
        ),
        (
            "a stale release frees the lock",
            "10 a ask 1; 10 a got 1 5; 10 a until 1 50; 51 b ask 1; 51 b got 1 6; 60 a end 1 released; \
             61 a released 1; 70 c hold 1 7 80",
        ),
        (
            "a caller that asked late has an early token",
            "10 a hold 1 5 20; 30 b hold 1 7 40; 50 c hold 1 6 60",
        ),
        (
            "the second lock only",
            "10 a ask 1 x; 11 a got 1 5 1 x; 12 a end 1 released; 11 b ask 1 y; 12 b got 1 3 1 y; \
             20 c ask 1 y; 21 c got 1 4 1 y",
        ),
        ("a token of 0", "10 a hold 1 0 20"),
    ],
};

#[test]
fn l9_shares_fit() {
    judge(&L9);
}

const L9: Table = Table {
    id: "L9",
    good: &[
        ("nothing happens", "10 a want 1; 20 a quit 1"),
        ("readers together", "10 a use 1 5 90 1/9; 20 b use 1 6 80 1/9; 30 a use 2 7 70 1/9"),
        ("writers one after the other", "10 a use 1 5 20 9/9; 20 b use 1 6 40 9/9"),
        (
            "readers, a writer, readers",
            "10 a use 1 5 20 1/9; 10 b use 1 6 25 1/9; 25 c use 1 7 30 9/9; 30 a use 2 8 40 1/9",
        ),
        ("all permits at once", "10 a use 1 5 90 1/3; 20 b use 1 6 90 1/3; 30 c use 1 7 90 1/3"),
        ("permits given back are taken", "10 a use 1 5 20 2/3; 15 b use 1 6 90 1/3; 20 c use 1 7 90 2/3"),
        ("one takes all", "10 a use 1 5 20 3/3; 20 b use 1 6 30 3/3"),
        (
            "a writer that goes on as a reader, and another reader",
            "10 a want 1; 10 a has 1 5 9/9; 20 a end 1 yielded; 20 a told 1; 20 a want 2; \
             25 a has 2 5 1/9; 25 b use 1 6 90 1/9; 80 a end 2 released",
        ),
        (
            "a frozen reader, and a writer after its deadline",
            "10 a want 1; 10 a has 1 5 1/9; 20 a freeze; 80 a until 1 80; 80 a end 1 expired; \
             90 b use 1 6 95 9/9; 200 a thaw; 210 a told 1",
        ),
        ("the permit of a crashed one", "10 a want 1; 10 a has 1 5 2/2; 20 a crash; 20 b use 1 6 30 2/2"),
        (
            "shares that are delivered too late",
            "10 a want 1; 300 b use 1 9 400 9/9; 350 a has 1 5 9/9; 350 a until 1 250; 350 a told 1",
        ),
        ("a mutex of its own beside it", "10 a use 1 5 90 3/3; 20 b hold 1 6 80"),
    ],
    bad: &[
        ("a writer beside a reader", "10 a use 1 5 90 1/9; 20 b use 1 6 80 9/9"),
        ("a reader beside a writer", "10 a use 1 5 90 9/9; 20 b use 1 6 80 1/9"),
        ("two writers", "10 a use 1 5 90 9/9; 20 b use 1 6 80 9/9"),
        ("two writers of one process", "10 a use 1 5 90 9/9; 20 a use 2 6 80 9/9"),
        (
            "a fourth of three",
            "10 a use 1 5 90 1/3; 20 b use 1 6 90 1/3; 30 c use 1 7 90 1/3; 40 a use 2 8 90 1/3",
        ),
        ("a weight that does not fit", "10 a use 1 5 90 2/3; 20 b use 1 6 90 2/3"),
        ("all beside one", "10 a use 1 5 90 1/3; 20 b use 1 6 90 3/3"),
        (
            "one of them is given back too late",
            "10 a use 1 5 21 2/3; 15 b use 1 6 90 1/3; 20 c use 1 7 90 1/3",
        ),
        ("a grant that says nothing takes all", "10 a want 1; 10 a has 1 5 1/1; 20 b use 1 6 30 1/9"),
        (
            "the deadline has not passed",
            "10 a want 1; 10 a has 1 5 1/9; 10 a until 1 100; 99 b use 1 6 110 9/9; 100 a end 1 expired",
        ),
        (
            "a writer while another goes on as a reader",
            "10 a want 1; 10 a has 1 5 9/9; 20 a end 1 yielded; 20 a want 2; 25 a has 2 5 1/9; \
             30 b use 1 6 40 9/9; 80 a end 2 released",
        ),
        ("before the crash", "10 a want 1; 10 a has 1 5 2/2; 15 b use 1 6 18 1/2; 20 a crash"),
        ("they disagree on what there is", "10 a use 1 5 90 1/3; 20 b use 1 6 90 3/4"),
    ],
};

#[test]
fn l10_tokens_of_shares_grow() {
    judge(&L10);
}

const L10: Table = Table {
    id: "L10",
    good: &[
        ("nothing happens", ""),
        (
            "readers in any order",
            "10 a want 1; 10 b want 1; 20 a has 1 6 1/9; 21 b has 1 5 1/9; 30 a end 1 released; \
             30 b end 1 released",
        ),
        ("writers grow", "10 a use 1 5 20 9/9; 20 b use 1 6 40 9/9"),
        ("a writer after readers", "10 a use 1 6 20 1/9; 10 b use 1 5 20 1/9; 30 c use 1 7 40 9/9"),
        (
            "permits in any order",
            "10 a want 1; 10 b want 1; 20 a has 1 6 1/3; 21 b has 1 5 2/3; 30 a end 1 released; \
             30 b end 1 released",
        ),
        (
            "asked before the other ended, at the same time",
            "10 a use 1 7 30 1/3; 15 b want 1; 16 b has 1 6 1/3; 40 b end 1 released",
        ),
        (
            "a writer that goes on as a reader",
            "10 a want 1; 10 a has 1 5 9/9; 20 a end 1 yielded; 20 a told 1; 20 a want 2; \
             25 a has 2 5 1/9; 30 b use 1 6 40 1/9; 80 a end 2 released; 90 c use 1 7 95 9/9",
        ),
        ("a place that was made for an earlier caller", "10 a use 1 6 20 1/3; 30 b use 1 5 40 1/3"),
        ("two locks share a token", "10 a use 1 5 20 1/3; 10 b hold 1 5 20"),
        ("tokens with gaps", "10 a use 1 5 20 3/3; 20 b use 1 900 40 3/3"),
        (
            "a grant that is told too late has an older token",
            "10 a want 1; 300 b use 1 9 400 9/9; 350 a has 1 5 9/9; 350 a until 1 250; 350 a told 1",
        ),
        (
            "the node comes back",
            "10 a want 1; 10 a has 1 5 1/1; 20 a crash; 30 a/2 start; 40 a/2 use 1 6 50 1/1",
        ),
    ],
    bad: &[
        ("a token twice", "10 a use 1 5 90 1/9; 20 b use 1 5 80 1/9"),
        ("a token twice, one after the other", "10 a use 1 5 20 1/9; 30 b use 1 5 80 1/9"),
        ("a token twice of one process", "10 a use 1 5 90 1/3; 20 a use 2 5 80 1/3"),
        ("a writer with a smaller token", "10 a use 1 6 20 9/9; 30 b use 1 5 40 9/9"),
        (
            "a reader with a smaller token than a writer before",
            "10 a use 1 6 20 9/9; 15 b want 1; 30 b has 1 5 1/9; 40 b end 1 released",
        ),
        (
            "a writer with a smaller token than a reader before",
            "10 a use 1 6 20 1/9; 15 b want 1; 30 b has 1 5 9/9; 40 b end 1 released",
        ),
        (
            "weights that do not fit, in the wrong order",
            "10 a use 1 6 20 2/3; 15 b want 1; 30 b has 1 5 2/3; 40 b end 1 released",
        ),
        (
            "a reader goes on as a writer",
            "10 a want 1; 10 a has 1 5 1/9; 20 a end 1 yielded; 20 a want 2; 25 a has 2 5 9/9; \
             80 a end 2 released",
        ),
        (
            "a writer goes on as a reader before it ends",
            "10 a want 1; 10 a has 1 5 9/9; 20 a want 2; 25 a has 2 5 1/9; 30 a end 1 yielded; \
             80 a end 2 released",
        ),
        (
            "another process goes on as a reader",
            "10 a want 1; 10 a has 1 5 9/9; 20 a end 1 yielded; 20 b want 1; 25 b has 1 5 1/9; \
             80 b end 1 released",
        ),
        (
            "it goes back after a failover",
            "10 a use 1 50 20 9/9; 30 n fault 1 failover store; 40 n heal 1; 50 b use 1 7 60 1/9",
        ),
        (
            "a grant that nobody believed in, with a token that another had",
            "10 a want 1; 300 b use 1 9 400 9/9; 350 a has 1 9 9/9; 350 a until 1 250",
        ),
    ],
};

#[test]
fn l11_nobody_starves() {
    judge(&L11);
}

const L11: Table = Table {
    id: "L11",
    good: &[
        ("nothing happens", "0 n calm; 9 n idle"),
        (
            "not judged before it is calm",
            "1 a want 1; 600 b use 1 5 610 1/9; 620 b use 2 6 630 1/9; 640 a has 1 7 9/9; \
             650 a end 1 released",
        ),
        (
            "two readers are let in by one release, the later caller hears of it first",
            "0 n calm; 1 a want 1; 550 b want 1; 600 b has 1 6 1/9; 601 a has 1 5 1/9; \
             610 b end 1 released; 610 a end 1 released",
        ),
        (
            "those who waited before are served before",
            "0 n calm; 1 b want 1; 1 b want 2; 2 a want 1; 600 b has 1 5 1/9; 610 b has 2 6 1/9; \
             620 b end 1 released; 620 b end 2 released; 630 a has 1 7 9/9; 640 a end 1 released",
        ),
        (
            "a place that was made for another caller serves one who came later",
            "0 n calm; 1 b want 1; 2 a want 1; 100 b quit 1; 550 b want 2; 600 b has 2 5 1/9; \
             610 b end 2 released; 630 a has 1 7 9/9; 640 a end 1 released",
        ),
        (
            "callers that came within the time of a commit",
            "0 n calm; 1 a want 1; 300 b want 1; 400 b want 2; 600 b has 1 5 1/9; 601 b has 2 6 1/9; \
             610 b end 1 released; 610 b end 2 released; 640 a has 1 7 9/9; 650 a end 1 released",
        ),
        (
            "the waiter is cut off for ever",
            "0 n fault 1 cut a; 0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 700 b use 2 6 710 1/9",
        ),
        (
            "the waiter is frozen for ever",
            "0 a freeze; 0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 700 b use 2 6 710 1/9",
        ),
        ("granted at once", "0 n calm; 1 a use 1 5 2 1/9; 600 b use 1 6 610 1/9; 620 b use 2 7 630 1/9"),
        (
            "it gave up before",
            "0 n calm; 1 a want 1; 590 a quit 1; 600 b use 1 6 610 1/9; 620 b use 2 7 630 1/9",
        ),
        (
            "behind its own process' other callers",
            "0 n calm; 1 a want 1; 2 a want 2; 40 a has 1 7 9/9; 650 a end 1 released; \
             660 b use 2 8 670 1/9; 680 a has 2 9 9/9; 690 a end 2 released",
        ),
        (
            "its session was a new one",
            "0 n calm; 1 a want 1; 600 a open s 1000; 650 b use 1 7 660 1/9; 680 a has 1 9 9/9; \
             690 a end 1 released",
        ),
        (
            "a writer goes on as a reader while another one waits",
            "0 n calm; 1 b want 1; 1 b has 1 5 9/9; 2 a want 1; 600 b end 1 yielded; 600 b told 1; \
             600 b want 2; 610 b has 2 5 1/9; 640 b end 2 released; 650 a has 1 7 9/9; \
             660 a end 1 released",
        ),
        ("another lock", "0 n calm; 1 a want 1 x; 600 b use 1 5 610 1/9; 620 b use 2 6 630 1/9"),
    ],
    bad: &[
        (
            "a reader overtakes a writer",
            "0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 640 a has 1 7 9/9; 650 a end 1 released",
        ),
        (
            "a writer overtakes a reader",
            "0 n calm; 1 a want 1; 600 b use 1 5 610 9/9; 640 a has 1 7 1/9; 650 a end 1 released",
        ),
        (
            "small weights overtake a large one",
            "0 n calm; 1 a want 1; 600 b use 1 5 610 1/3; 640 a has 1 7 3/3; 650 a end 1 released",
        ),
        ("it is never served", "0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 900 n idle"),
        (
            "one too many of those who waited before",
            "0 n calm; 1 b want 1; 2 a want 1; 600 b has 1 5 1/9; 610 b end 1 released; \
             620 b use 2 6 630 1/9; 640 a has 1 7 9/9; 650 a end 1 released",
        ),
        (
            "another one than those who waited before",
            "0 n calm; 1 b want 1; 2 a want 1; 600 b has 1 5 1/9; 610 b end 1 released; \
             620 c use 1 6 630 1/9; 640 a has 1 7 9/9; 650 a end 1 released",
        ),
        (
            "a reader is let through by those who read already",
            "0 n calm; 1 b want 1; 1 b has 1 4 1/9; 600 a want 1; 1200 b use 2 5 1210 1/9; \
             1220 b end 1 released; 1240 a has 1 7 9/9; 1250 a end 1 released",
        ),
        (
            "one who waited gave up long before",
            "0 n calm; 1 b want 1; 2 b quit 1; 600 a want 1; 1200 b use 2 5 1210 1/9; \
             1240 a has 1 7 9/9; 1250 a end 1 released",
        ),
        (
            "after the calm began",
            "1 a want 1; 10 n calm; 600 b use 1 5 610 1/9; 640 a has 1 7 9/9; 650 a end 1 released",
        ),
        (
            "two in turn",
            "0 n calm; 1 b want 1; 1 c want 1; 2 a want 1; 600 b has 1 5 1/9; 605 c has 1 6 1/9; \
             610 b end 1 released; 610 c end 1 released; 620 c use 2 7 630 1/9; 640 a has 1 8 9/9; \
             650 a end 1 released",
        ),
        ("it gives up long after", "0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 1300 a quit 1"),
        (
            "another node stays broken",
            "0 n fault 1 cut c; 0 n calm; 1 a want 1; 600 b use 1 5 610 1/9; 640 a has 1 7 9/9; \
             650 a end 1 released",
        ),
    ],
};
