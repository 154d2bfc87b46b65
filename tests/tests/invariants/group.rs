//! Good and bad histories for the invariants of groups.

use crate::{Table, judge};

pub(crate) const TABLES: &[&Table] = &[&M1, &M2, &M3, &M4, &M5, &M6, &M7];

#[test]
fn m1_views_are_numbered() {
    judge(&M1);
}

const M1: Table = Table {
    id: "M1",
    good: &[
        ("nothing happens", ""),
        ("an empty view", "10 w view 1 1 all"),
        ("a member joins", "10 w view 1 1 all; 20 w view 1 2 one a:5"),
        ("a member leaves", "10 w view 1 1 all a:5; 20 w view 1 2 one"),
        ("a member says something else", "10 w view 1 1 all a:5; 20 w view 1 2 one a:5:1"),
        ("a node is restarted", "10 w view 1 1 all a:5; 20 w view 1 2 one a/2:6"),
        ("everything anew after a gap", "10 w view 1 1 all a:5; 20 w view 1 9 all b:6 c:7"),
        (
            "watchers count for themselves",
            "10 w view 1 1 all; 10 x view 1 40 all; 20 w view 1 2 one a:5; 20 x view 1 41 one a:5",
        ),
        ("two watchers of one process", "10 w view 1 1 all; 10 w view 2 1 all; 20 w view 2 2 one a:5"),
        ("everything anew, and nothing is new", "10 w view 1 1 all a:5; 20 w view 1 2 all a:5"),
        (
            "one after the other",
            "10 w view 1 1 all; 20 w view 1 2 one a:5; 30 w view 1 3 one a:5 b:6; 40 w view 1 4 one b:6",
        ),
    ],
    bad: &[
        ("the first is a change", "10 w view 1 1 one a:5"),
        ("a number twice", "10 w view 1 1 all; 20 w view 1 1 one a:5"),
        ("a number goes back", "10 w view 1 7 all; 20 w view 1 6 one a:5"),
        ("a change is left out", "10 w view 1 1 all; 20 w view 1 3 one a:5"),
        ("a change of nothing", "10 w view 1 1 all a:5; 20 w view 1 2 one a:5"),
        ("two come at once", "10 w view 1 1 all; 20 w view 1 2 one a:5 b:6"),
        ("one comes and one goes", "10 w view 1 1 all a:5; 20 w view 1 2 one b:6"),
        ("two go at once", "10 w view 1 1 all a:5 b:6; 20 w view 1 2 one"),
        ("everything anew under the same number", "10 w view 1 4 all; 20 w view 1 4 all a:5"),
        ("everything anew under a smaller number", "10 w view 1 4 all; 20 w view 1 1 all a:5"),
        ("a node twice", "10 w view 1 1 all a:5 a/2:6"),
        (
            "the second watcher misses a change",
            "10 w view 1 1 all; 10 w view 2 1 all; 20 w view 1 2 one a:5; 20 w view 2 4 one a:5",
        ),
    ],
};

#[test]
fn m2_the_dead_are_gone() {
    judge(&M2);
}

const M2: Table = Table {
    id: "M2",
    good: &[
        ("nothing happens", "1000 n calm; 9000 n idle"),
        (
            "a dead member goes",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 1000 n calm; \
             1500 w view 1 2 one; 9000 n idle",
        ),
        (
            "a member leaves",
            "5 n calm; 10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 7000 a leaves; 7010 a gone; \
             7900 w view 1 2 one; 20000 n idle",
        ),
        (
            "a member that was shut down",
            "1 n calm; 10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 7000 a stop; 7900 w view 1 2 one; \
             20000 n idle",
        ),
        (
            "a run that never gets calm",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 20000 n idle",
        ),
        (
            "the watcher is cut off for ever",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 100 n fault 1 cut w; \
             1000 n calm; 20000 n idle",
        ),
        (
            "the watcher is dead",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 200 w crash; 1000 n calm; \
             20000 n idle",
        ),
        (
            "it leaves and joins again",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a leaves; 110 a gone; \
             120 w view 1 2 one; 200 a joins; 210 a in 6; 220 w view 1 3 one a:6; 1000 n calm; \
             20000 n idle",
        ),
        (
            "it died before it was told that it is a member",
            "10 a joins; 20 w view 1 1 all a:5; 100 a crash; 1000 n calm; 1500 w view 1 2 one; 20000 n idle",
        ),
        (
            "it gave up before it was told that it is a member",
            "10 a joins; 20 w view 1 1 all a:5; 30 a leaves; 40 w view 1 2 one; 1000 n calm; 20000 n idle",
        ),
        (
            "another session carries it on",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 200 a in 6; 220 w view 1 2 one a:6; \
             1000 n calm; 20000 n idle",
        ),
        (
            "the run ends before it has to be gone",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 1000 n calm; 3000 n idle",
        ),
    ],
    bad: &[
        (
            "a dead member stays",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 1000 n calm; 20000 n idle",
        ),
        (
            "a member that was shut down stays",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a stop; 1000 n calm; 20000 n idle",
        ),
        (
            "a member that left stays",
            "5 n calm; 10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 7000 a leaves; 7010 a gone; \
             20000 n idle",
        ),
        (
            "a member that leaves stays, unanswered",
            "5 n calm; 10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 7000 a leaves; 20000 n idle",
        ),
        ("nobody knows it", "30 w view 1 1 all b:5; 1000 n calm; 20000 n idle"),
        (
            "it comes back from the dead",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 1000 n calm; \
             1500 w view 1 2 one; 8000 w view 1 3 one a:5; 20000 n idle",
        ),
        (
            "a join that was given up",
            "10 a joins; 20 a leaves; 30 w view 1 1 all; 1000 n calm; 8000 w view 1 2 one a:5; 20000 n idle",
        ),
        (
            "the second watcher",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 30 x view 1 1 all a:5; 100 a crash; \
             1000 n calm; 1500 w view 1 2 one; 20000 n idle",
        ),
        (
            "the incarnation before this one",
            "5 n calm; 10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 7000 a in 6; 20000 n idle",
        ),
        (
            "the process before this one",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 110 a/2 start; 120 a/2 joins; \
             130 a/2 in 6; 1000 n calm; 20000 n idle",
        ),
        (
            "everything anew, the dead as well",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 1000 n calm; \
             8000 w view 1 5 all a:5; 20000 n idle",
        ),
    ],
};

#[test]
fn m3_nobody_is_removed() {
    judge(&M3);
}

const M3: Table = Table {
    id: "M3",
    good: &[
        ("nothing happens", "1000 n calm; 9000 n idle"),
        ("a member stays", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 20000 n idle"),
        (
            "a member leaves",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 7000 a leaves; 7010 a gone; \
             7020 w view 1 2 one; 20000 n idle",
        ),
        (
            "a member gives up, and is gone at once",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 7000 a leaves; \
             7000 w view 1 2 one; 20000 n idle",
        ),
        (
            "a member dies",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 7000 a crash; \
             9000 w view 1 2 one; 20000 n idle",
        ),
        (
            "it lost its session before the run was settled",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 1500 w view 1 2 one; \
             1600 a in 6; 1700 w view 1 3 one a:6; 20000 n idle",
        ),
        (
            "a run that never gets calm",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 9000 w view 1 2 one; 20000 n idle",
        ),
        (
            "the watcher is cut off for ever",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 n fault 1 cut w; 1000 n calm; \
             9000 w view 1 2 one; 20000 n idle",
        ),
        (
            "the member is cut off for ever",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 n fault 1 cut a; 1000 n calm; \
             3000 w view 1 2 one; 20000 n idle",
        ),
        (
            "it says something else",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one a:5:1; \
             20000 n idle",
        ),
        (
            "everything anew",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 5 all a:5; \
             20000 n idle",
        ),
        (
            "it joins late, and leaves",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 8020 w view 1 2 one a:5; \
             9000 a leaves; 9010 w view 1 3 one; 20000 n idle",
        ),
    ],
    bad: &[
        (
            "a member is gone",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one; 20000 n idle",
        ),
        (
            "everything anew, without it",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 7 all; 20000 n idle",
        ),
        (
            "another incarnation",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one a:9; \
             20000 n idle",
        ),
        (
            "another incarnation, of which it was told",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 7990 a in 9; \
             8000 w view 1 2 one a:9; 20000 n idle",
        ),
        (
            "it comes back",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one; \
             8010 w view 1 3 one a:5; 20000 n idle",
        ),
        (
            "the second of two",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; 1000 n calm; \
             8000 w view 1 2 one a:5; 20000 n idle",
        ),
        (
            "for one watcher of two",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 30 x view 1 1 all a:5; 1000 n calm; \
             8000 x view 1 2 one; 20000 n idle",
        ),
        (
            "the late end of an earlier life",
            "10 a joins; 20 a in 5; 100 a crash; 110 a/2 start; 120 a/2 joins; 130 a/2 in 6; \
             140 w view 1 1 all a/2:6; 1000 n calm; 8000 w view 1 2 one; 20000 n idle",
        ),
        (
            "just after the bound",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 6001 w view 1 2 one; 20000 n idle",
        ),
        (
            "before it leaves",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one; \
             8001 a leaves; 20000 n idle",
        ),
        (
            "one that joined late",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 8020 w view 1 2 one a:5; \
             9000 w view 1 3 one; 20000 n idle",
        ),
    ],
};

#[test]
fn m4_views_agree() {
    judge(&M4);
}

const M4: Table = Table {
    id: "M4",
    good: &[
        ("nothing happens", "1000 n calm; 9000 n idle"),
        (
            "one watcher",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; 1000 n calm; \
             20000 n idle",
        ),
        (
            "two watchers",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 1000 n calm; 20000 n idle",
        ),
        (
            "in another order",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all b:6 a:5; 1000 n calm; 20000 n idle",
        ),
        (
            "under other numbers",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 77 all a:5 b:6; 1000 n calm; 20000 n idle",
        ),
        (
            "a run that never gets calm",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5; 20000 n idle",
        ),
        (
            "one is cut off for ever",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5; 40 n fault 1 cut x; 1000 n calm; 20000 n idle",
        ),
        (
            "one is dead",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5; 40 x crash; 1000 n calm; 20000 n idle",
        ),
        (
            "something has just changed",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 1000 n calm; 19500 c joins; 19900 c in 9; \
             19910 w view 1 2 one a:5 b:6 c:9; 20000 n idle",
        ),
        (
            "one has just begun",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; 1000 n calm; \
             18000 x view 1 1 all a:5; 20000 n idle",
        ),
        (
            "they differed for a while",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5; 1000 n calm; 1500 x view 1 2 one a:5 b:6; 20000 n idle",
        ),
    ],
    bad: &[
        (
            "one lacks a member",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5; 1000 n calm; 20000 n idle",
        ),
        (
            "one has one more",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6 c:7; 1000 n calm; 20000 n idle",
        ),
        (
            "another incarnation",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:7; 1000 n calm; 20000 n idle",
        ),
        (
            "another process",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b/2:6; 1000 n calm; 20000 n idle",
        ),
        (
            "another version",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6:1; 1000 n calm; 20000 n idle",
        ),
        (
            "one sees nobody",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all; 1000 n calm; 20000 n idle",
        ),
        (
            "the third of three",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 30 y view 1 1 all b:6; 1000 n calm; 20000 n idle",
        ),
        (
            "two of one process",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 w view 2 1 all b:6; 1000 n calm; 20000 n idle",
        ),
        (
            "one was told everything anew",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 1000 n calm; 8000 x view 1 5 all a:5; 20000 n idle",
        ),
        (
            "after a death",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 100 b crash; 1000 n calm; 1500 w view 1 2 one a:5; 20000 n idle",
        ),
        (
            "one is told of somebody who left",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6; \
             30 x view 1 1 all a:5 b:6; 1000 n calm; 7000 b leaves; 7010 b gone; \
             7100 x view 1 2 one a:5; 20000 n idle",
        ),
    ],
};

#[test]
fn m5_incarnations_grow() {
    judge(&M5);
}

const M5: Table = Table {
    id: "M5",
    good: &[
        ("the first of two processes has the name again", "30 w view 1 1 all a/2:6; 40 w view 1 2 one a:7"),
        (
            "the first of two processes is told late",
            "10 a joins; 15 a freeze; 20 a/2 start; 30 a/2 joins; 40 a/2 in 6; 50 a/2 leaves; \
             60 a thaw; 70 a in 5",
        ),
        ("nothing happens", "1000 n idle"),
        ("a life", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5"),
        (
            "another session carries it on",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a in 6; 110 w view 1 2 one a:6",
        ),
        (
            "a restart",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 110 a/2 start; 120 a/2 joins; \
             130 a/2 in 6; 140 w view 1 2 one a/2:6",
        ),
        (
            "it leaves and joins again",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a leaves; 110 a gone; 200 a joins; 210 a in 6",
        ),
        ("two nodes", "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5 b:6"),
        (
            "gone in between",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 w view 1 2 one; 50 a in 6; \
             60 w view 1 3 one a:6",
        ),
        (
            "the same once more, after a gap",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 w view 1 2 one; 60 w view 1 3 one a:5",
        ),
        (
            "the store forgot",
            "10 a joins; 20 a in 5; 25 a in 6; 30 w view 1 1 all a:6; 40 n rollback 1; \
             50 w view 1 2 all a:5; 60 a in 9; 70 w view 1 3 one a:9",
        ),
        (
            "a watcher that is behind",
            "10 a joins; 20 a in 5; 25 a in 6; 30 w view 1 1 all a:6; 40 x view 1 1 all a:5",
        ),
        ("with larger numbers of their own", "10 a joins; 20 a in 500; 30 b joins; 40 b in 7"),
    ],
    bad: &[
        ("a smaller one in another session", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a in 4"),
        ("the same in another session", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a in 5"),
        (
            "a smaller one after a restart",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 110 a/2 start; 120 a/2 joins; \
             130 a/2 in 4",
        ),
        (
            "the same after a restart",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 110 a/2 start; 120 a/2 joins; \
             130 a/2 in 5",
        ),
        (
            "a smaller one after it had left",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a leaves; 110 a gone; 200 a joins; 210 a in 3",
        ),
        ("two nodes are the same", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 b joins; 50 b in 5"),
        ("a watcher is shown an earlier one", "30 w view 1 1 all a:6; 40 w view 1 2 one a:5"),
        (
            "an earlier one, after it was gone",
            "30 w view 1 1 all a:6; 40 w view 1 2 one; 50 w view 1 3 one a:5",
        ),
        ("an earlier one, in a whole view", "30 w view 1 1 all a:6; 40 w view 1 9 all a:5"),
        ("one is two processes", "30 w view 1 1 all a:6; 40 w view 1 2 one a/2:6"),
        (
            "twice, and the store forgot once",
            "30 w view 1 1 all a:6; 35 n rollback 1; 40 w view 1 2 one a:5; 50 w view 1 3 one a:7; \
             60 w view 1 4 one a:6",
        ),
        ("before the store forgot", "30 w view 1 1 all a:6; 40 w view 1 2 one a:5; 50 n rollback 1"),
    ],
};

#[test]
fn m6_joins_are_seen() {
    judge(&M6);
}

const M6: Table = Table {
    id: "M6",
    good: &[
        ("nothing happens", "1000 n calm; 9000 n idle"),
        ("a member is seen", "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 20000 n idle"),
        (
            "a member is seen within a second",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 8900 w view 1 2 one a:5; \
             20000 n idle",
        ),
        (
            "it leaves before it has to be seen",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 8500 a leaves; 20000 n idle",
        ),
        ("a run that never gets calm", "10 w view 1 1 all; 8000 a joins; 8010 a in 5; 20000 n idle"),
        (
            "the watcher is cut off for ever",
            "10 w view 1 1 all; 20 n fault 1 cut w; 1000 n calm; 8000 a joins; 8010 a in 5; 20000 n idle",
        ),
        (
            "the member is cut off for ever",
            "10 w view 1 1 all; 10 a joins; 15 a in 5; 20 n fault 1 cut a; 1000 n calm; 20000 n idle",
        ),
        (
            "it waits for the end of its last life",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 12900 a in 5; 12910 w view 1 2 one a:5; \
             20000 n idle",
        ),
        (
            "a watcher that begins late",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 x view 1 1 all; \
             9000 x view 1 2 one a:5; 20000 n idle",
        ),
        (
            "the run ends before it has to be seen",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 8500 n idle",
        ),
        (
            "another session carries it on",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 1100 w view 1 2 one; \
             1200 a in 6; 1300 w view 1 3 one a:6; 20000 n idle",
        ),
    ],
    bad: &[
        ("it is never seen", "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 20000 n idle"),
        (
            "it is seen late",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 9500 w view 1 2 one a:5; \
             20000 n idle",
        ),
        (
            "it is not seen for a while",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one; \
             9000 w view 1 3 one a:5; 20000 n idle",
        ),
        (
            "not by the second watcher",
            "1000 n calm; 1010 w view 1 1 all; 1010 x view 1 1 all; 8000 a joins; 8010 a in 5; \
             8020 w view 1 2 one a:5; 20000 n idle",
        ),
        ("it never becomes a member", "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 20000 n idle"),
        ("it becomes none in a run that got calm later", "10 a joins; 1000 n calm; 20000 n idle"),
        (
            "the process before this one is seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 100 a crash; 110 a/2 start; 120 a/2 joins; \
             130 a/2 in 6; 1000 n calm; 20000 n idle",
        ),
        (
            "it is seen once it has left",
            "1000 n calm; 1010 w view 1 1 all; 8000 a joins; 8010 a in 5; 12000 a leaves; \
             12010 w view 1 2 one a:5; 20000 n idle",
        ),
        (
            "everything anew, without it",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 8 all; 20000 n idle",
        ),
        (
            "not in the end",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 19990 w view 1 2 one; 20000 n idle",
        ),
        (
            "a watcher that begins late never sees it",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 x view 1 1 all; 20000 n idle",
        ),
        (
            "one of two",
            "10 a joins; 10 b joins; 20 a in 5; 20 b in 6; 30 w view 1 1 all a:5; 1000 n calm; 20000 n idle",
        ),
    ],
};

#[test]
fn m7_updates_last() {
    judge(&M7);
}

const M7: Table = Table {
    id: "M7",
    good: &[
        ("nothing happens", "1000 n calm; 9000 n idle"),
        (
            "it is seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 a says 1; 50 w view 1 2 one a:5:1; \
             1000 n calm; 20000 n idle",
        ),
        (
            "it is seen within a second",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; \
             8900 w view 1 2 one a:5:1; 20000 n idle",
        ),
        (
            "only the last is seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; 8010 a says 2; \
             8020 w view 1 2 one a:5:2; 20000 n idle",
        ),
        (
            "it is seen before the member is told",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one a:5:1; \
             8100 a says 1; 20000 n idle",
        ),
        (
            "the member was never told",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 w view 1 2 one a:5:1; \
             20000 n idle",
        ),
        (
            "a run that never gets calm",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 a says 1; 20000 n idle",
        ),
        (
            "the watcher is cut off for ever",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 n fault 1 cut w; 50 a says 1; \
             1000 n calm; 20000 n idle",
        ),
        (
            "it leaves before it has to be seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; 8100 a leaves; \
             8200 w view 1 2 one; 20000 n idle",
        ),
        (
            "the store forgot",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 a says 1; 50 w view 1 2 one a:5:1; \
             60 n rollback 1; 70 w view 1 3 all a:5; 80 w view 1 4 one a:5:1; 1000 n calm; 20000 n idle",
        ),
        (
            "another process begins at zero",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 a says 1; 50 w view 1 2 one a:5:1; \
             100 a crash; 110 a/2 start; 120 a/2 joins; 130 a/2 in 6; 140 w view 1 3 one a/2:6; \
             1000 n calm; 20000 n idle",
        ),
        (
            "the run ends before it has to be seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; 8900 n idle",
        ),
    ],
    bad: &[
        ("an older one after a newer one", "30 w view 1 1 all a:5:2; 40 w view 1 2 one a:5:1"),
        ("an older one, in a whole view", "30 w view 1 1 all a:5:2; 40 w view 1 9 all a:5"),
        (
            "an older one, after it was gone",
            "30 w view 1 1 all a:5:2; 40 w view 1 2 one; 50 w view 1 3 one a:5:1",
        ),
        ("an older one, in another session", "30 w view 1 1 all a:5:2; 40 w view 1 2 one a:6"),
        (
            "twice, and the store forgot once",
            "30 w view 1 1 all a:5:2; 35 n rollback 1; 40 w view 1 2 one a:5:1; \
             50 w view 1 3 one a:5:2; 60 w view 1 4 one a:5:1",
        ),
        ("before the store forgot", "30 w view 1 1 all a:5:2; 40 w view 1 2 one a:5:1; 50 n rollback 1"),
        (
            "it is never seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; 20000 n idle",
        ),
        (
            "it is seen late",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; \
             9500 w view 1 2 one a:5:1; 20000 n idle",
        ),
        (
            "what was said before the run was calm",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 40 a says 1; 1000 n calm; 20000 n idle",
        ),
        (
            "only the last but one is seen",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 1000 n calm; 8000 a says 1; 8010 a says 2; \
             8020 w view 1 2 one a:5:1; 20000 n idle",
        ),
        (
            "not by the second watcher",
            "10 a joins; 20 a in 5; 30 w view 1 1 all a:5; 30 x view 1 1 all a:5; 1000 n calm; \
             8000 a says 1; 8020 w view 1 2 one a:5:1; 20000 n idle",
        ),
    ],
};
