//! Good and bad histories for the invariants of elections.

use crate::{Table, judge};

pub(crate) const TABLES: &[&Table] = &[&E1, &E2, &E3, &E4, &E5, &E6, &E7, &E8];

#[test]
fn e1_one_leads() {
    judge(&E1);
}

const E1: Table = Table {
    id: "E1",
    good: &[
        ("nobody leads", "10 a stand 1; 20 a quit 1"),
        ("one after the other", "10 a lead 1 5 20; 30 b lead 1 6 40"),
        ("terms that touch", "10 a lead 1 5 20; 20 b lead 1 6 40"),
        (
            "a transfer: the record of the end comes late, the deadline is short",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 20; 21 b lead 1 6 30; 50 a end 1 released",
        ),
        ("a crash ends the term", "10 a stand 1; 10 a won 1 5; 20 a crash; 20 b lead 1 6 30"),
        (
            "the next is elected at the deadline of a cut leader",
            "10 a stand 1; 10 a won 1 5; 15 n fault 1 cut a; 10 a until 1 90; 90 a end 1 expired; \
             90 a told 1; 90 b lead 1 6 99",
        ),
        ("two elections", "10 a stand 1 x; 11 a won 1 5 1 x; 11 b stand 1 y; 12 b won 1 6 1 y"),
        ("a leader and a holder", "10 a lead 1 5 50; 20 b hold 1 6 40"),
        ("the same node again", "10 a lead 1 5 20; 20 a lead 2 6 40; 40 a lead 3 7 50"),
        (
            "told of its election when the term was over",
            "10 a stand 1; 300 b lead 1 9 400; 350 a won 1 5; 350 a until 1 250; 350 a told 1",
        ),
    ],
    bad: &[
        ("two leaders", "10 a lead 1 5 20; 19 b lead 1 6 40"),
        ("a term within another", "10 a lead 1 5 90; 20 b lead 1 6 40"),
        ("two leaders of one node", "10 a lead 1 5 30; 20 a lead 2 6 40"),
        ("a leader that never ends", "10 a stand 1; 10 a won 1 5; 900000 b lead 1 6 900010"),
        (
            "the deadline of a cut leader has not passed",
            "10 a stand 1; 10 a won 1 5; 15 n fault 1 cut a; 10 a until 1 90; 89 b lead 1 6 99",
        ),
        (
            "of a frozen one",
            "10 a stand 1; 10 a won 1 5; 15 a freeze; 80 b lead 1 6 99; 90 a until 1 90; 90 a end 1 expired",
        ),
        (
            "the last renewal is forgotten",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 50; 40 a until 1 90; 60 b lead 1 6 70",
        ),
        ("before the crash", "10 a stand 1; 10 a won 1 5; 19 b lead 1 6 40; 20 a crash"),
        ("both with one term", "10 a lead 1 5 20; 15 b lead 1 5 40"),
        (
            "the third with the first",
            "10 a lead 1 5 90; 10 b stand 1; 10 b won 1 6; 10 b end 1 released; 80 c lead 1 7 99",
        ),
    ],
};

#[test]
fn e2_terms_grow() {
    judge(&E2);
}

const E2: Table = Table {
    id: "E2",
    good: &[
        ("one term", "10 a lead 1 5 20"),
        ("growing terms", "10 a lead 1 5 20; 30 b lead 1 6 40; 50 a lead 2 7 60"),
        ("terms with gaps", "10 a lead 1 5 20; 30 b lead 1 600 40"),
        ("two elections share a term", "10 a stand 1 x; 11 a won 1 5 1 x; 11 b stand 1 y; 12 b won 1 5 1 y"),
        ("an election and a lock share a term", "10 a lead 1 5 20; 30 b hold 1 5 40"),
        (
            "the restarted leader",
            "10 a stand 1; 11 a won 1 5; 20 a crash; 30 a/2 start; 2000 a/2 lead 1 6 2010",
        ),
        (
            "told too late of an old term",
            "10 a stand 1; 300 b lead 1 9 400; 350 a won 1 5; 350 a until 1 250; 350 a told 1",
        ),
        ("a campaign in vain between", "10 a lead 1 5 20; 22 b stand 1; 25 b quit 1; 30 c lead 1 6 40"),
        ("after an outage", "10 a lead 1 5 20; 22 n fault 1 outage store; 25 n heal 1; 30 c lead 1 6 40"),
        ("the first term is large", "10 a lead 1 1000000 20; 30 b lead 1 1000001 40"),
    ],
    bad: &[
        ("one term, two leaders", "10 a lead 1 5 20; 30 b lead 1 5 40"),
        ("one term twice", "10 a lead 1 5 20; 30 a lead 2 5 40"),
        ("a smaller term", "10 a lead 1 5 20; 30 b lead 1 4 40"),
        ("a smaller term after others", "10 a lead 1 5 20; 30 b lead 1 8 40; 50 c lead 1 7 60"),
        (
            "a record of the old session is adopted",
            "10 a stand 1; 10 a won 1 5; 20 a crash; 30 a/2 start; 40 a/2 stand 1; 41 a/2 won 1 5",
        ),
        (
            "terms begin again",
            "10 a lead 1 500 20; 22 n fault 1 failover store; 25 n heal 1; 30 b lead 1 1 40",
        ),
        ("at one instant", "10 a stand 1; 10 b stand 1; 20 a won 1 5; 20 b won 1 5"),
        ("much later", "10 a lead 1 5 20; 90000 b lead 1 5 90001"),
        (
            "in the second election only",
            "10 a stand 1 x; 11 a won 1 5 1 x; 11 b stand 1 y; 12 b won 1 6 1 y; 13 b end 1 released; \
             14 c stand 1 y; 15 c won 1 6 1 y",
        ),
        (
            "told too late of a term that another has",
            "10 a stand 1; 300 b lead 1 9 400; 350 a won 1 9; 350 a until 1 250",
        ),
    ],
};

#[test]
fn e3_leadership_does_not_return() {
    judge(&E3);
}

const E3: Table = Table {
    id: "E3",
    good: &[
        ("resigned", "10 a lead 1 5 20; 900 n idle"),
        ("resigned without an answer", "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 900 n idle"),
        ("answered late", "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 900 a released 1"),
        ("answered twice", "10 a lead 1 5 20; 30 a released 1"),
        ("lost, then resigned", "10 a stand 1; 10 a won 1 5; 20 a end 1 lost; 20 a told 1; 30 a released 1"),
        ("stands again, and leads again", "10 a lead 1 5 20; 20 a lead 2 6 40"),
        (
            "stands again while the resignation is under way",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 21 a stand 2; 30 a released 1; \
             31 a won 2 6; 40 a end 2 released",
        ),
        ("told of the loss after the resignation", "10 a lead 1 5 20; 21 a told 1"),
        (
            "the deadline is recorded at the end",
            "10 a stand 1; 10 a won 1 5; 20 a until 1 90; 20 a end 1 released; 21 a released 1",
        ),
        (
            "the deadline is recorded after the end, at the same instant",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 20 a until 1 90; 21 a released 1",
        ),
        (
            "the deadline passes while the resignation is under way",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 50; 20 a end 1 released; 80 a released 1",
        ),
    ],
    bad: &[
        ("renewed after the resignation", "10 a lead 1 5 20; 30 a until 1 90"),
        (
            "renewed after the loss",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 lost; 20 a told 1; 30 a until 1 90",
        ),
        (
            "renewed after the deadline",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 20; 20 a end 1 expired; 20 a told 1; 30 a until 1 90",
        ),
        (
            "believed in after the resignation",
            "10 a stand 1; 10 a won 1 5; 20 a released 1; 30 a end 1 released",
        ),
        (
            "believed in for ever after the resignation",
            "10 a stand 1; 10 a won 1 5; 20 a released 1; 900 n idle",
        ),
        (
            "up to the deadline after the resignation",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 50; 20 a released 1; 90 n idle",
        ),
        (
            "one campaign is won twice",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 30 a won 1 6 2; 40 a end 2 released",
        ),
        (
            "won twice after the loss",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 lost; 20 a told 1; 30 a won 1 6 2; 40 a end 2 released",
        ),
        (
            "won twice with one term",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 20 a released 1; 30 a won 1 5 2; \
             40 a end 2 released",
        ),
        (
            "renewed long after the resignation, which was never answered",
            "10 a stand 1; 10 a won 1 5; 20 a end 1 released; 9000 a until 1 9900",
        ),
    ],
};

#[test]
fn e4_observers_go_forward() {
    judge(&E4);
}

const E4: Table = Table {
    id: "E4",
    good: &[
        ("a store that forgot just now", "10 o see 1 9 b; 30 n rollback 2; 30 o see 1 5 a"),
        ("growing terms", "10 o see 1 5 a; 20 o see 1 6 b; 30 o see 1 9 a"),
        ("the same twice", "10 o see 1 5 a; 20 o see 1 5 a"),
        ("vacant between", "10 o see 1 -; 20 o see 1 5 a; 30 o see 1 -; 40 o see 1 6 a"),
        ("unknown, then the same", "10 o see 1 5 a; 20 o see 1 ?; 30 o see 1 5 a"),
        ("terms are skipped", "10 o see 1 5 a; 20 o see 1 50 b"),
        ("two observers at different places", "10 o see 1 6 a; 20 o see 2 5 b; 30 o see 2 6 a"),
        (
            "the leader is told before it knows itself",
            "5 a stand 1; 10 o see 1 5 a; 20 a won 1 5; 30 a end 1 released",
        ),
        ("a term whose grant nobody was told of", "10 o see 1 5 a; 20 b lead 1 6 30; 25 o see 1 6 b"),
        (
            "a store that forgot",
            "10 o see 1 5 a; 20 o see 1 9 b; 30 n rollback 2; 40 o see 1 5 a; 50 o see 1 10 b",
        ),
        ("the newest in the end", "1 n calm; 10 a stand 1; 20 a won 1 5; 30 o see 1 5 a; 9000 n idle"),
        ("vacant in the end", "1 n calm; 20 a lead 1 5 40; 30 o see 1 5 a; 50 o see 1 -; 9000 n idle"),
        ("unknown in the end", "1 n calm; 20 a lead 1 5 40; 30 o see 1 5 a; 50 o see 1 ?; 9000 n idle"),
        (
            "closed before the end",
            "1 n calm; 10 o see 1 -; 15 o unsee 1; 16 a stand 1; 20 a won 1 5; 9000 n idle",
        ),
        (
            "cut off for ever",
            "1 n fault 1 cut o; 2 n calm; 10 o see 1 -; 16 a stand 1; 20 a won 1 5; 9000 n idle",
        ),
        ("the end comes too soon to tell", "1 n calm; 10 o see 1 -; 16 a stand 1; 20 a won 1 5; 4000 n idle"),
    ],
    bad: &[
        (
            "ends at an older term of the same leader",
            "1 n calm; 10 a lead 1 5 20; 12 o see 1 5 a; 30 a stand 2; 31 a won 2 6; 9000 n idle",
        ),
        (
            "ends at the right term of another",
            "1 n calm; 10 a stand 1; 11 a won 1 5; 12 o see 1 5 b; 9000 n idle",
        ),
        ("a smaller term", "10 o see 1 6 a; 20 o see 1 5 b"),
        ("a smaller term, vacant between", "10 o see 1 6 a; 15 o see 1 -; 20 o see 1 5 b"),
        ("a smaller term, unknown between", "10 o see 1 6 a; 15 o see 1 ?; 20 o see 1 5 b"),
        ("two leaders of one term", "10 o see 1 6 a; 20 o see 1 6 b"),
        ("a term goes on after it had ended", "10 o see 1 6 a; 15 o see 1 -; 20 o see 1 6 a"),
        (
            "back twice for one discontinuity",
            "10 o see 1 9 a; 30 n rollback 2; 40 o see 1 5 b; 50 o see 1 4 a",
        ),
        ("back before the discontinuity", "10 o see 1 9 a; 20 o see 1 5 b; 30 n rollback 2"),
        ("not the leader", "10 a lead 1 5 90; 20 o see 1 5 b"),
        ("not told of the newest", "1 n calm; 10 o see 1 -; 16 a stand 1; 20 a won 1 5; 9000 n idle"),
        (
            "ends at the term before",
            "1 n calm; 10 a lead 1 5 20; 12 o see 1 5 a; 30 b stand 1; 31 b won 1 6; 9000 n idle",
        ),
        ("not told that the leader resigned", "1 n calm; 20 a lead 1 5 40; 30 o see 1 5 a; 9000 n idle"),
        (
            "the second observer",
            "1 n calm; 16 a stand 1; 20 a won 1 5; 21 o see 1 5 a; 10 p see 1 -; 9000 n idle",
        ),
    ],
};

#[test]
fn e5_leaders_step_down() {
    judge(&E5);
}

const E5: Table = Table {
    id: "E5",
    good: &[
        ("resigned", "10 a lead 1 5 20; 900 n idle"),
        (
            "cut off, told at the deadline",
            "10 a stand 1; 10 a won 1 5; 15 n fault 1 cut a; 10 a until 1 100; 100 a end 1 expired; \
             100 a told 1; 900 n idle",
        ),
        (
            "told just in time",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 100 a end 1 expired; 150 a told 1; 900 n idle",
        ),
        (
            "told before the deadline",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 900; 50 a end 1 lost; 50 a told 1; 900 n idle",
        ),
        (
            "frozen over the deadline",
            "10 a stand 1; 10 a won 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 740 a told 1; 900 n idle",
        ),
        ("crashed", "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 90 a crash; 900 n idle"),
        (
            "resigned just after the deadline",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 140 a end 1 released; 900 n idle",
        ),
        (
            "renewed for ever",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 90 a until 1 900; 800 a until 1 1700; 900 n idle",
        ),
        ("the history ends before", "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 149 n idle"),
        (
            "handed over, and the work is told",
            "10 a stand 1; 10 a won 1 5; 50 a end 1 yielded; 51 a told 1; 900 n idle",
        ),
    ],
    bad: &[
        (
            "cut off, and never told",
            "10 a stand 1; 10 a won 1 5; 15 n fault 1 cut a; 10 a until 1 100; 100 a end 1 expired; \
             900 n idle",
        ),
        (
            "told too late",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 100 a end 1 expired; 151 a told 1; 900 n idle",
        ),
        ("the deadline passes unseen", "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 900 n idle"),
        (
            "an outage",
            "10 a stand 1; 10 a won 1 5; 20 n fault 1 outage store; 10 a until 1 100; 900 n heal 1",
        ),
        (
            "seen lost, but the work is not told",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 900; 50 a end 1 lost; 900 n idle",
        ),
        (
            "thawed, and not told",
            "10 a stand 1; 10 a won 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 760 a told 1; 900 n idle",
        ),
        (
            "resigned much too late",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 300 a end 1 released; 900 n idle",
        ),
        (
            "crashed too late to excuse it",
            "10 a stand 1; 10 a won 1 5; 10 a until 1 100; 200 a crash; 900 n idle",
        ),
        (
            "handed over, but the work is not told",
            "10 a stand 1; 10 a won 1 5; 50 a end 1 yielded; 900 n idle",
        ),
        ("the second term", "10 a lead 1 5 20; 30 a stand 2; 30 a won 2 6; 30 a until 2 100; 900 n idle"),
    ],
};

#[test]
fn e6_somebody_leads() {
    judge(&E6);
}

const E6: Table = Table {
    id: "E6",
    good: &[
        ("nobody stands", "1 n calm; 9000 n idle"),
        ("elected within the bound", "1 n calm; 10 a stand 1; 5000 a won 1 5; 9900 n idle"),
        (
            "a leader stays, candidates wait",
            "1 n calm; 10 a stand 1; 10 a won 1 5; 20 b stand 1; 99000 n idle",
        ),
        ("the candidate is broken for ever", "1 n fault 1 cut a; 2 n calm; 10 a stand 1; 99000 n idle"),
        ("the candidate withdraws", "1 n calm; 10 a stand 1; 5000 a withdraw 1; 99000 n idle"),
        ("no liveness phase", "10 a stand 1; 99000 n idle"),
        ("back to the safety phase", "1 n calm; 2 n storm; 10 a stand 1; 99000 n idle"),
        ("elected before the outage", "10 a stand 1; 20 a won 1 5; 30 n fault 1 outage store; 40 n heal 1"),
        (
            "the answer arrives in the outage",
            "10 a stand 1; 30 n fault 1 outage store; 31 a won 1 5; 40 n heal 1",
        ),
        ("elected after the outage", "30 n fault 1 outage store; 35 a stand 1; 40 n heal 1; 50 a won 1 5"),
        ("another fault than an outage", "30 n fault 1 slow store; 35 a stand 1; 36 a won 1 5; 40 n heal 1"),
        (
            "the leader dies, another leads",
            "1 n calm; 10 a stand 1; 10 a won 1 5; 20 b stand 1; 4000 a crash; 6000 b won 1 6; 99000 n idle",
        ),
    ],
    bad: &[
        ("nobody is elected", "1 n calm; 10 a stand 1; 6000 n idle"),
        ("elected too late", "1 n calm; 10 a stand 1; 5100 a won 1 5; 5200 a end 1 released"),
        ("nobody after the resignation", "1 n calm; 10 a lead 1 5 20; 30 b stand 1; 6000 n idle"),
        (
            "nobody after the crash",
            "10 a stand 1; 10 a won 1 5; 20 b stand 1; 30 a crash; 40 n calm; 6000 n idle",
        ),
        ("a ghost leads until the candidate gives up", "1 n calm; 10 a stand 1; 6000 a quit 1"),
        ("nobody after the heal", "5 n fault 1 cut a; 10 a stand 1; 20 n heal 1; 21 n calm; 6000 n idle"),
        ("the other node stays broken", "5 n fault 1 cut b; 6 n calm; 10 a stand 1; 6000 n idle"),
        (
            "a hint to a candidate that is gone",
            "1 n calm; 10 a lead 1 5 20; 11 b stand 1; 15 c stand 1; 21 c withdraw 1; 6000 n idle",
        ),
        ("elected in the outage", "30 n fault 1 outage store; 35 a stand 1; 36 a won 1 5; 40 n heal 1"),
        ("elected in an outage that does not end", "30 n fault 1 outage store; 35 a stand 1; 9000 a won 1 5"),
        (
            "in the second outage",
            "10 n fault 1 outage store; 20 n heal 1; 30 n fault 2 outage store; 35 a stand 1; \
             36 a won 1 5; 40 n heal 2",
        ),
    ],
};

#[test]
fn e7_there_is_no_ghost_leader() {
    judge(&E7);
}

const E7: Table = Table {
    id: "E7",
    good: &[
        ("withdrew, and was not elected", "10 a stand 1; 20 a withdraw 1; 9000 n idle"),
        ("the campaign was dropped", "10 a stand 1; 20 a quit 1; 30 b lead 1 5 40"),
        (
            "withdrew after it had led",
            "10 a stand 1; 20 a won 1 5; 30 a end 1 released; 30 a released 1; 40 a withdraw 1",
        ),
        ("elected, then crashed", "10 a stand 1; 20 a won 1 5; 30 a crash; 9000 n idle"),
        (
            "another candidate of the same node is elected",
            "10 a stand 1; 11 a stand 2; 20 a withdraw 1; 30 a won 2 5; 40 a end 2 released",
        ),
        ("the restarted node is elected", "10 a stand 1; 20 a crash; 30 a/2 start; 2100 a/2 lead 1 5 2200"),
        (
            "candidate and record go when it resigns",
            "1 a open s 1000; 10 a stand 1; 11 s commit 5 s - +election/e/candidates/x:5:5:s; \
             12 s commit 6 s - +election/e/record/leader:6:6:s; 13 a won 1 6; 20 a end 1 released; \
             25 s commit 7 s - -election/e/candidates/x:5 -election/e/record/leader:6; 26 a released 1; \
             9000 n idle",
        ),
        (
            "a leader entry that nobody was told of is deleted",
            "1 a open s 1000; 10 a stand 1; 20 a quit 1; \
             300 s commit 5 s - +election/e/record/leader:5:5:s; \
             700 s commit 6 s - -election/e/record/leader:5; 9000 n idle",
        ),
        (
            "a crashed leader's entries go with its session",
            "1 a open s 1000; 10 a stand 1; 11 s commit 5 s - +election/e/record/leader:5:5:s; \
             12 a won 1 5; 20 a crash; 1950 s over s expired; \
             1950 s commit 6 - - -election/e/record/leader:5; 9000 n idle",
        ),
        (
            "the tenure is persistent",
            "1 a open s 1000; 10 a stand 1; 11 s commit 5 s - +election/e/record/tenure:5:5; \
             12 a quit 1; 9000 s left election/e/record/tenure - dead",
        ),
        (
            "a standing candidate is left",
            "1 a open s 1000; 10 a stand 1; 9000 s left election/e/candidates/x s alive",
        ),
    ],
    bad: &[
        ("elected after it withdrew", "10 a stand 1; 20 a withdraw 1; 30 a won 1 5; 40 a end 1 released"),
        (
            "elected after its campaign was dropped",
            "10 a stand 1; 20 a quit 1; 30 a won 1 5; 40 a end 1 released",
        ),
        ("elected after its crash", "10 a stand 1; 20 a crash; 30 a won 1 5"),
        ("elected after it stopped", "10 a stand 1; 20 a stop; 30 a won 1 5"),
        ("elected long after it withdrew", "10 a stand 1; 20 a withdraw 1; 90000 a won 1 5"),
        (
            "the record of a dropped campaign is left",
            "1 a open s 1000; 10 a stand 1; 20 a quit 1; 9000 s left election/e/record/leader s alive",
        ),
        (
            "a candidate is left after it was withdrawn",
            "1 a open s 1000; 10 a stand 1; 20 a withdraw 1; 9000 s left election/e/candidates/x s alive",
        ),
        (
            "a candidate is left after it led",
            "1 a open s 1000; 10 a lead 1 5 20; 9000 s left election/e/candidates/x s alive",
        ),
        (
            "a candidate stays",
            "1 a open s 1000; 10 a stand 1; 11 s commit 5 s - +election/e/candidates/x:5:5:s; \
             20 a withdraw 1; 9000 n idle",
        ),
        (
            "a ghost leads: the grant lands after the campaign was dropped",
            "1 a open s 1000; 10 a stand 1; 20 a quit 1; \
             30 s commit 5 s - +election/e/record/leader:5:5:s; 9000 n idle",
        ),
        (
            "a record stays after the resignation",
            "1 a open s 1000; 10 a stand 1; 11 s commit 5 s - +election/e/record/leader:5:5:s; \
             12 a won 1 5; 20 a end 1 released; 9000 n idle",
        ),
        (
            "a crashed node is elected by a late request",
            "1 a open s 1000; 10 a stand 1; 20 a crash; 30 a/2 start; \
             3000 s commit 5 s - +election/e/record/leader:5:5:s; 9000 n idle",
        ),
    ],
};

#[test]
fn e8_nobody_flaps() {
    judge(&E8);
}

const E8: Table = Table {
    id: "E8",
    good: &[
        ("a leader for ever", "1 n calm; 10 a stand 1; 20 a won 1 5; 990000 n idle"),
        ("it resigns", "1 n calm; 10 a lead 1 5 20000; 20001 b lead 1 6 40000"),
        (
            "it hands over",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 20000 a end 1 yielded; 20000 a told 1; \
             20001 b lead 1 6 40000",
        ),
        ("lost in the safety phase", "10 a stand 1; 20 a won 1 5; 9000 a end 1 lost; 9000 a told 1"),
        (
            "lost before the bound has passed",
            "10 a stand 1; 20 a won 1 5; 30 n calm; 4000 a end 1 expired; 4000 a told 1; \
             4001 b lead 1 6 40000",
        ),
        (
            "lost to a cut",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 n fault 1 cut a; 9900 a end 1 expired; 9900 a told 1",
        ),
        (
            "lost while frozen",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 a freeze; 9900 a end 1 expired; 9950 a thaw; \
             9950 a told 1",
        ),
        (
            "lost by a node that is broken for ever",
            "1 n fault 1 slow a; 2 n calm; 10 a stand 1; 20 a won 1 5; 9900 a end 1 expired; 9900 a told 1",
        ),
        ("crashed", "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 a crash; 9900 b lead 1 6 9950"),
        (
            "lost after a late restart of another node",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 b start; 9900 a end 1 lost; 9900 a told 1",
        ),
        ("a mutex is lost", "1 n calm; 10 a ask 1; 20 a got 1 5; 9900 a end 1 lost; 9900 a told 1"),
    ],
    bad: &[
        (
            "it expires for nothing",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 a end 1 expired; 9000 a told 1",
        ),
        ("it is lost for nothing", "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 a end 1 lost; 9000 a told 1"),
        (
            "after a fault that was healed long ago",
            "1 n fault 1 cut a; 2 n heal 1; 3 n calm; 10 a stand 1; 20 a won 1 5; \
             9000 a end 1 expired; 9000 a told 1",
        ),
        (
            "another node is broken",
            "1 n fault 1 cut b; 3 n calm; 10 a stand 1; 20 a won 1 5; 9000 a end 1 expired; 9000 a told 1",
        ),
        (
            "again and again",
            "1 n calm; 9000 a stand 1; 9000 a won 1 5; 9100 a end 1 lost; 9100 a told 1; \
             9200 b stand 1; 9200 b won 1 6; 9300 b end 1 lost; 9300 b told 1",
        ),
        (
            "to a newcomer that takes over",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 9000 b stand 1; 9001 a end 1 lost; 9001 a told 1; \
             9002 b won 1 6",
        ),
        (
            "after ten quiet minutes",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 600000 a end 1 expired; 600000 a told 1",
        ),
        (
            "when a candidate withdraws",
            "1 n calm; 10 a stand 1; 20 a won 1 5; 30 b stand 1; 9000 b withdraw 1; 9001 a end 1 lost; \
             9001 a told 1",
        ),
        (
            "the second leader",
            "1 n calm; 10 a lead 1 5 9000; 9001 b stand 1; 9001 b won 1 6; 9900 b end 1 lost; 9900 b told 1",
        ),
        ("just after the bound", "1 n calm; 10 a stand 1; 20 a won 1 5; 5002 a end 1 lost; 5002 a told 1"),
    ],
};
