//! Good and bad histories for the invariants of the store and its sessions.

use crate::{Table, judge};

pub(crate) const TABLES: &[&Table] = &[&K1, &K2, &K3, &K4, &K5, &K6, &K7];

#[test]
fn k1_entries_are_linearizable() {
    judge(&K1);
}

const K1: Table = Table {
    id: "K1",
    good: &[
        ("absent", "1 a do 1 k get; 2 a ans 1 none"),
        ("written and read", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 seen 5 5 7"),
        (
            "read while it is written: before",
            "1 a do 1 k new 7; 2 b do 2 k get; 3 b ans 2 none; 4 a ans 1 ok 5",
        ),
        (
            "read while it is written: after",
            "1 a do 1 k new 7; 2 b do 2 k get; 3 b ans 2 seen 5 5 7; 4 a ans 1 ok 5",
        ),
        (
            "an unknown creation that took effect",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 seen 5 5 7",
        ),
        (
            "an unknown creation that took effect late",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 none; 5 b do 3 k get; \
             6 b ans 3 seen 5 5 7",
        ),
        (
            "an unknown creation without effect",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k new 8; 4 b ans 2 ok 5",
        ),
        (
            "a request without an answer",
            "1 a do 1 k new 7; 3 b do 2 k new 8; 4 b ans 2 conflict; 5 b do 3 k get; 6 b ans 3 seen 5 5 7",
        ),
        (
            "updated by its stamp",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; \
             5 a do 3 k set 5 5 9; 6 a ans 3 conflict; 7 a do 4 k get; 8 a ans 4 seen 5 6 8",
        ),
        (
            "deleted and created again",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k del 5; 4 b ans 2 ok 6; 5 a do 3 k new 9; \
             6 a ans 3 ok 8; 7 a do 4 k del 5; 8 a ans 4 conflict",
        ),
        (
            "an unknown update shows up",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 unknown; \
             5 a do 3 k set 5 5 9; 6 a ans 3 conflict; 7 a do 4 k get; 8 a ans 4 seen 5 6 8",
        ),
        (
            "an unknown creation is deleted by one who saw it",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; \
             5 b do 3 k del 5; 6 b ans 3 ok 6; 7 b do 4 k get; 8 b ans 4 none",
        ),
        (
            "two creations at once: one wins",
            "1 a do 1 k new 7; 1 b do 2 k new 8; 4 a ans 1 conflict; 4 b ans 2 ok 5",
        ),
        (
            "keys have nothing to do with each other",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 l get; 4 b ans 2 none",
        ),
        (
            "failed and refused do nothing",
            "1 a do 1 k new 7; 2 a ans 1 failed; 3 a do 2 k new 8 #70000; 4 a ans 2 refused; \
             5 b do 3 k get; 6 b ans 3 none",
        ),
    ],
    bad: &[
        ("written, then absent", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 none"),
        (
            "read before it is written",
            "1 b do 2 k get; 2 b ans 2 seen 5 5 7; 3 a do 1 k new 7; 4 a ans 1 ok 5",
        ),
        (
            "absent again without a deletion",
            "1 a do 1 k new 7; 9 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; 5 b do 3 k get; \
             6 b ans 3 none",
        ),
        ("two creations win", "1 a do 1 k new 7; 1 b do 2 k new 8; 4 a ans 1 ok 5; 4 b ans 2 ok 6"),
        ("a creation conflicts with nothing", "1 a do 1 k new 7; 4 a ans 1 conflict"),
        (
            "an update of an old state",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; \
             5 a do 3 k set 5 5 9; 6 a ans 3 ok 7",
        ),
        (
            "an update of what is deleted",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k del 5; 4 b ans 2 ok 6; 5 a do 3 k set 5 5 9; \
             6 a ans 3 ok 7",
        ),
        (
            "an update conflicts with the very state",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 conflict",
        ),
        (
            "a deletion of another incarnation",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k del 4; 4 b ans 2 ok 6",
        ),
        (
            "a stale read",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; 5 a do 3 k get; \
             6 a ans 3 seen 5 5 7",
        ),
        (
            "reads go back and forth",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 3 c do 3 k get; \
             4 c ans 3 seen 5 6 8; 5 c do 4 k get; 6 c ans 4 seen 5 5 7; 9 b ans 2 ok 6",
        ),
        ("a value of nobody", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 seen 5 5 99"),
        (
            "an unknown creation that came and went",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; \
             5 b do 3 k get; 6 b ans 3 none",
        ),
        (
            "deleted and still there",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k del 5; 4 b ans 2 ok 6; 5 a do 3 k get; \
             6 a ans 3 seen 5 5 7",
        ),
    ],
};

#[test]
fn k2_a_version_is_replaced_once() {
    judge(&K2);
}

const K2: Table = Table {
    id: "K2",
    good: &[
        ("one update", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6"),
        (
            "a chain of updates",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; \
             5 a do 3 k set 5 6 9; 6 a ans 3 ok 7",
        ),
        (
            "the second conflicts",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 3 c do 3 k set 5 5 9; \
             4 b ans 2 ok 6; 5 c ans 3 conflict",
        ),
        (
            "the second fails",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 3 c do 3 k set 5 5 9; \
             4 b ans 2 ok 6; 5 c ans 3 failed",
        ),
        (
            "the second is unknown",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 3 c do 3 k set 5 5 9; \
             4 b ans 2 ok 6; 5 c ans 3 unknown",
        ),
        (
            "two keys at one revision",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 1 b do 2 l new 8; 2 b ans 2 ok 5; 3 a do 3 k set 5 5 9; \
             4 a ans 3 ok 6; 3 b do 4 l set 5 5 10; 4 b ans 4 ok 6",
        ),
        (
            "updated, then deleted by its incarnation",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; 5 a do 3 k del 5; \
             6 a ans 3 ok 7",
        ),
        (
            "deleted, created, deleted",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 ok 6; 5 a do 3 k new 8; \
             6 a ans 3 ok 7; 7 a do 4 k del 7; 8 a ans 4 ok 8",
        ),
        (
            "the second deletion conflicts",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 3 b do 3 k del 5; 4 a ans 2 ok 6; \
             4 b ans 3 conflict",
        ),
        ("revisions with gaps", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 900"),
    ],
    bad: &[
        (
            "two updates of one state",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 3 c do 3 k set 5 5 9; \
             4 b ans 2 ok 6; 5 c ans 3 ok 7",
        ),
        (
            "one client updates twice",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 ok 6; \
             5 a do 3 k set 5 5 9; 6 a ans 3 ok 7",
        ),
        (
            "two deletions of one incarnation",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 3 b do 3 k del 5; 4 a ans 2 ok 6; \
             4 b ans 3 ok 7",
        ),
        (
            "two deletions far apart",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 ok 6; 9000 b do 3 k del 5; \
             9001 b ans 3 ok 7",
        ),
        (
            "an update with the revision of its stamp",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 ok 5",
        ),
        (
            "an update with an older revision",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 ok 4",
        ),
        (
            "a deletion with an older revision",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 ok 3",
        ),
        ("a creation at revision 0", "1 a do 1 k new 7; 2 a ans 1 ok 0"),
        (
            "two writes of a key in one revision",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; \
             5 a do 3 k set 5 6 9; 5 a ans 3 ok 7; 6 a do 4 k set 5 7 10; 7 a ans 4 ok 8; \
             8 a do 5 k del 5; 9 a ans 5 ok 8",
        ),
        (
            "created twice in one revision",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k new 8; 4 b ans 2 ok 5",
        ),
        (
            "in the third generation",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 ok 6; \
             5 a do 3 k set 5 6 9; 6 a ans 3 ok 7; 5 c do 4 k set 5 6 10; 6 c ans 4 ok 8",
        ),
    ],
};

#[test]
fn k3_sessions_expire_in_time_and_for_good() {
    judge(&K3);
}

const K3: Table = Table {
    id: "K3",
    good: &[
        (
            "created and gone at the instant of the end",
            "10 a open s 1000; 500 s commit 5 s - +c/k:5:5:s; 500 s over s closed; \
             500 s commit 6 - - -c/k:5; 900 n idle",
        ),
        ("renewed for ever", "10 a open s 1000; 500 a renew s 499 ok; 900 a renew s 899 ok; 1100 n idle"),
        (
            "expires a ttl after its last renewal",
            "10 a open s 1000; 500 a renew s 499 ok; 1499 s over s expired",
        ),
        ("expires at the end of the slack", "10 a open s 1000; 500 a renew s 499 ok; 2500 s over s expired"),
        ("never renewed", "10 a open s 1000; 1010 s over s expired"),
        (
            "an unanswered renewal counted",
            "10 a open s 1000; 500 a renew s 400 ok; 1400 a renew s 900 ?; 3300 s over s expired",
        ),
        (
            "an unanswered renewal did not count",
            "10 a open s 1000; 500 a renew s 499 ok; 1400 a renew s 900 ?; 1499 s over s expired",
        ),
        ("closed early", "10 a open s 1000; 20 s over s closed"),
        ("ended by another", "10 a open s 1000; 20 s over s ended"),
        (
            "the store was down, and let it live longer",
            "10 a open s 1000; 500 a renew s 499 ok; 900 n fault 1 outage store; 4000 n heal 1; \
             5900 s over s expired",
        ),
        (
            "what it owned goes with it",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; \
             1500 s commit 6 - - -c/k:5; 9000 n idle",
        ),
        (
            "what it owned goes, recorded before the end",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s commit 6 - - -c/k:5; \
             1500 s over s expired; 9000 n idle",
        ),
        (
            "what it owned was gone before",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 30 s commit 6 s - -c/k:5; \
             1500 s over s expired; 9000 n idle",
        ),
        (
            "another session has the name now",
            "10 a open s 1000; 10 b open t 9000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; \
             1500 s commit 6 - - -c/k:5; 1600 s commit 7 t - +c/k:7:7:t",
        ),
        (
            "persistent entries stay",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5; 1500 s over s expired; 9000 s left c/k - dead",
        ),
        (
            "a slow opening says nothing about when it was sent",
            "5 n fault 1 slow store; 900 n heal 1; 900 a open s 1000; 1200 s over s expired",
        ),
        (
            "the store forgot",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; \
             1500 s commit 6 - - -c/k:5; 1600 n rollback 2; 1600 s commit 7 - - +c/k:5:5:s; \
             2900 s commit 8 - - -c/k:5",
        ),
    ],
    bad: &[
        ("expires before its ttl", "2000 a open s 1000; 2400 s over s expired"),
        (
            "expires before a ttl after its last renewal",
            "10 a open s 1000; 500 a renew s 499 ok; 1498 s over s expired",
        ),
        (
            "expires a ttl after the renewal before the last",
            "10 a open s 1000; 500 a renew s 499 ok; 900 a renew s 899 ok; 1500 s over s expired",
        ),
        ("expires right after a renewal", "10 a open s 1000; 500 a renew s 499 ok; 501 s over s expired"),
        ("lives too long", "10 a open s 1000; 500 a renew s 499 ok; 2501 s over s expired"),
        ("closed much too late", "10 a open s 1000; 500 a renew s 499 ok; 9000 s over s closed"),
        (
            "lives for ever",
            "10 a open s 1000; 500 a renew s 499 ok; 10 b open t 1000; 1200 s over t closed; 9000 n idle",
        ),
        (
            "what it owned stays",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; 9000 n idle",
        ),
        (
            "what it owned stays for a moment",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; \
             1501 s commit 6 - - -c/k:5",
        ),
        (
            "one of two entries stays",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 21 s commit 6 s - +c/l:6:6:s; \
             1500 s over s expired; 1500 s commit 7 - - -c/k:5; 9000 n idle",
        ),
        (
            "it creates something after its end",
            "10 a open s 1000; 20 s over s closed; 30 s commit 5 s - +c/k:5:5:s",
        ),
        (
            "its entry comes back",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 1500 s over s expired; \
             1500 s commit 6 - - -c/k:5; 1600 s commit 7 - - +c/k:5:5:s",
        ),
        (
            "an entry of a dead session is left",
            "10 a open s 1000; 20 s over s closed; 9000 s left c/k s dead",
        ),
        (
            "closed, and what it owned stays",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 30 s over s closed; 40 s commit 6 s - -c/k:5",
        ),
    ],
};

#[test]
fn k4_the_loss_of_a_session_is_reported() {
    judge(&K4);
}

const K4: Table = Table {
    id: "K4",
    good: &[
        ("renewed while it lives", "10 a open s 1000; 500 a renew s 499 ok; 1000 s over s closed"),
        ("a renewal after the end fails", "10 a open s 1000; 500 s over s closed; 600 a renew s 550 ?"),
        (
            "a renewal that was sent before the end is answered after it",
            "10 a open s 1000; 500 s over s closed; 600 a renew s 499 ok",
        ),
        ("sent at the instant of the end", "10 a open s 1000; 500 s over s closed; 600 a renew s 500 ok"),
        (
            "another session goes on",
            "10 a open s 1000; 10 b open t 1000; 500 s over s closed; 600 b renew t 599 ok",
        ),
        (
            "the next session of the same process",
            "10 a open s 1000; 500 s over s ended; 510 a open t 1000; 600 a renew t 599 ok; \
             610 s commit 5 t - +c/k:5:5",
        ),
        ("committed before the end", "10 a open s 1000; 20 s commit 5 s - +c/k:5:5; 500 s over s closed"),
        (
            "committed at the instant of the end",
            "10 a open s 1000; 500 s commit 5 s - +c/k:5:5; 500 s over s closed",
        ),
        (
            "the store itself commits",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5:s; 500 s over s closed; 500 s commit 6 - - -c/k:5",
        ),
        ("a session of which only renewals are known", "10 a renew s 9 ok; 20 a renew s 19 ok"),
        ("the end is recorded twice", "10 a open s 1000; 500 s over s closed; 600 s over s expired"),
    ],
    bad: &[
        ("a renewal after the end succeeds", "10 a open s 1000; 500 s over s closed; 600 a renew s 501 ok"),
        ("long after the end", "10 a open s 1000; 1500 s over s expired; 90000 a renew s 89999 ok"),
        ("after it was ended by another", "10 a open s 1000; 500 s over s ended; 600 a renew s 550 ok"),
        (
            "the second renewal after the end",
            "10 a open s 1000; 500 s over s ended; 600 a renew s 550 ?; 700 a renew s 650 ok",
        ),
        (
            "one that was sent before, and one after",
            "10 a open s 1000; 500 s over s ended; 600 a renew s 499 ok; 700 a renew s 650 ok",
        ),
        (
            "a server that is cut off from its leader goes on answering",
            "10 a open s 1000; 1200 n fault 1 cut a; 1500 s over s expired; 1600 a renew s 1599 ok; \
             1700 a renew s 1699 ok",
        ),
        ("a commit after the end", "10 a open s 1000; 500 s over s closed; 600 s commit 5 s - +c/k:5:5"),
        (
            "a late deletion after the end",
            "10 a open s 1000; 20 s commit 5 s - +c/k:5:5; 500 s over s closed; 501 s commit 6 s - -c/k:5",
        ),
        (
            "a commit after the expiry",
            "10 a open s 1000; 1500 s over s expired; 1600 s commit 5 s - +c/k:5:5",
        ),
        (
            "a commit without effect after the end",
            "10 a open s 1000; 500 s over s ended; 600 s commit 5 s - +c/z:5:5",
        ),
    ],
};

#[test]
fn k5_doubt_surfaces() {
    judge(&K5);
}

const K5: Table = Table {
    id: "K5",
    good: &[
        ("failed, and never seen", "1 a do 1 k new 7; 2 a ans 1 failed; 3 b do 2 k get; 4 b ans 2 none"),
        ("unknown, and seen", "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 seen 5 5 7"),
        ("unknown, and never seen", "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 none"),
        ("never answered, and seen", "1 a do 1 k new 7; 3 b do 2 k get; 4 b ans 2 seen 5 5 7"),
        ("applied, and in the log", "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 5"),
        ("unknown, and in the log", "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 unknown"),
        (
            "failed, and not in the log",
            "1 a do 1 k new 7; 2 a ans 1 failed; 3 a do 2 k new 8; 3 s commit 5 - op2 +c/k:5:5; \
             4 a ans 2 ok 5",
        ),
        ("a log that names no requests", "1 a do 1 k new 7; 1 s commit 5 - - +c/k:5:5; 2 a ans 1 ok 5"),
        (
            "a failed request is repeated under another number",
            "1 a do 1 k new 7; 2 a ans 1 failed; 3 a do 2 k new 7; 4 a ans 2 ok 5; 5 a do 3 k get; \
             6 a ans 3 seen 5 5 7",
        ),
        (
            "one value on two keys",
            "1 a do 1 k new 7; 2 a ans 1 failed; 3 a do 2 l new 7; 4 a ans 2 ok 5; 5 a do 3 l get; \
             6 a ans 3 seen 5 5 7",
        ),
        (
            "a failed deletion",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 failed; 5 a do 3 k get; \
             6 a ans 3 seen 5 5 7",
        ),
    ],
    bad: &[
        ("failed, and seen", "1 a do 1 k new 7; 2 a ans 1 failed; 3 b do 2 k get; 4 b ans 2 seen 5 5 7"),
        (
            "failed, and seen long after",
            "1 a do 1 k new 7; 2 a ans 1 failed; 3 b do 2 k get; 4 b ans 2 none; 9000 b do 3 k get; \
             9001 b ans 3 seen 5 5 7",
        ),
        (
            "a conflict, and seen",
            "1 a do 1 k new 7; 2 a ans 1 conflict; 3 b do 2 k get; 4 b ans 2 seen 5 5 7",
        ),
        (
            "a failed update is seen",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 failed; 5 b do 3 k get; \
             6 b ans 3 seen 5 6 8",
        ),
        (
            "seen while it is under way, then failed",
            "1 a do 1 k new 7; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; 9 a ans 1 failed",
        ),
        ("failed, and in the log", "1 a do 1 k new 7; 2 a ans 1 failed; 3 s commit 5 - op1 +c/k:5:5"),
        ("a conflict, and in the log", "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 conflict"),
        ("a failed deletion is in the log", "1 a do 1 k del 4; 1 s commit 5 - op1 -c/k:4; 2 a ans 1 failed"),
        (
            "applied, and not in the log",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 l new 8; 3 s commit 6 - op2 +c/l:6:6; 4 a ans 2 ok 6",
        ),
        ("applied in another revision", "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 6"),
        (
            "a failed request of another client",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k set 5 5 8; 4 b ans 2 failed; \
             5 c do 3 k set 5 5 9; 6 c ans 3 conflict; 7 c do 4 k get; 8 c ans 4 seen 5 6 8",
        ),
    ],
};

#[test]
fn k6_requests_are_applied_once() {
    judge(&K6);
}

const K6: Table = Table {
    id: "K6",
    good: &[
        ("applied once", "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 5"),
        ("not applied", "1 a do 1 k new 7; 2 a ans 1 failed"),
        (
            "two requests",
            "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; \
             3 s commit 6 - op2 +c/k:5:6; 4 a ans 2 ok 6",
        ),
        ("commits that name no request", "1 s commit 5 - - +c/k:5:5; 2 s commit 6 - - +c/k:5:6"),
        (
            "read often",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; 5 b do 3 k get; \
             6 b ans 3 seen 5 5 7",
        ),
        (
            "an unknown request is applied once, late",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 900 s commit 5 - op1 +c/k:5:5",
        ),
        (
            "an unknown update is read twice",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 unknown; \
             5 b do 3 k get; 6 b ans 3 seen 5 6 8; 7 b do 4 k get; 8 b ans 4 seen 5 6 8",
        ),
        ("one value on two keys", "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 l new 7; 4 a ans 2 ok 6"),
        (
            "two values of a key",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 ok 6; 5 a do 3 k new 8; \
             6 a ans 3 ok 7",
        ),
        ("the log of another client's request", "1 s commit 5 - op77 +c/k:5:5; 2 s commit 6 - op78 +c/k:5:6"),
    ],
    bad: &[
        (
            "applied twice",
            "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 5; 3 s commit 6 - op1 +c/k:5:6",
        ),
        (
            "a late copy after the answer",
            "1 a do 1 k new 7; 1 s commit 5 - op1 +c/k:5:5; 2 a ans 1 ok 5; 3 s commit 6 - - -c/k:5; \
             9000 s commit 7 - op1 +c/k:7:7",
        ),
        (
            "an unknown request is applied twice",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 s commit 5 - op1 +c/k:5:5; \
             4 s commit 6 - - -c/k:5; 5 s commit 7 - op1 +c/k:7:7",
        ),
        (
            "a request that nobody invoked here is applied twice",
            "1 s commit 5 - op77 +c/k:5:5; 2 s commit 6 - op77 +c/k:5:6",
        ),
        (
            "a deletion is applied twice",
            "1 a do 1 k del 4; 1 s commit 5 - op1 -c/k:4; 2 a ans 1 ok 5; 3 s commit 6 - op1 -c/k:4",
        ),
        (
            "one value is read with two revisions",
            "1 a do 1 k new 7; 2 a ans 1 unknown; 3 b do 2 k get; 4 b ans 2 seen 5 5 7; \
             5 b do 3 k get; 6 b ans 3 seen 8 8 7",
        ),
        (
            "the answer says another revision than the read",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 b do 2 k get; 4 b ans 2 seen 6 6 7",
        ),
        (
            "an update is applied again",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8; 4 a ans 2 ok 6; 5 b do 3 k get; \
             6 b ans 3 seen 5 9 8",
        ),
        (
            "created again after a deletion by a repeated copy",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k del 5; 4 a ans 2 ok 6; 5 b do 3 k get; \
             6 b ans 3 seen 9 9 7",
        ),
        (
            "two clients read two revisions",
            "1 a do 1 k new 7; 2 b do 2 k get; 3 c do 3 k get; 4 b ans 2 seen 5 5 7; 4 c ans 3 seen 6 6 7",
        ),
    ],
};

#[test]
fn k7_limits_are_kept() {
    judge(&K7);
}

const K7: Table = Table {
    id: "K7",
    good: &[
        ("small", "1 a do 1 k new 7 #1; 2 a ans 1 ok 5"),
        ("empty", "1 a do 1 k new 7 #0; 2 a ans 1 ok 5"),
        ("the largest", "1 a do 1 k new 7 #65536; 2 a ans 1 ok 5"),
        ("too large", "1 a do 1 k new 7 #65537; 2 a ans 1 refused"),
        ("much too large", "1 a do 1 k new 7 #512000000; 2 a ans 1 refused"),
        (
            "too large for an update",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8 #70000; 4 a ans 2 refused; \
             5 a do 3 k get; 6 a ans 3 seen 5 5 7",
        ),
        ("too large, and failed for another reason", "1 a do 1 k new 7 #70000; 2 a ans 1 failed"),
        ("the largest fails for another reason", "1 a do 1 k new 7 #65536; 2 a ans 1 failed"),
        (
            "refused, then written smaller",
            "1 a do 1 k new 7 #70000; 2 a ans 1 refused; 3 a do 2 k new 8 #60000; 4 a ans 2 ok 5; \
             5 a do 3 k get; 6 a ans 3 seen 5 5 8",
        ),
        (
            "the same value on another key",
            "1 a do 1 k new 7 #70000; 2 a ans 1 refused; 3 a do 2 l new 7; 4 a ans 2 ok 5; \
             5 a do 3 l get; 6 a ans 3 seen 5 5 7",
        ),
    ],
    bad: &[
        ("too large, and applied", "1 a do 1 k new 7 #65537; 2 a ans 1 ok 5"),
        ("too large, and compared", "1 a do 1 k new 7 #65537; 2 a ans 1 conflict"),
        (
            "an update too large, and applied",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8 #70000; 4 a ans 2 ok 6",
        ),
        ("the largest is refused", "1 a do 1 k new 7 #65536; 2 a ans 1 refused"),
        ("a small one is refused", "1 a do 1 k new 7 #10; 2 a ans 1 refused"),
        ("a deletion is refused", "1 a do 1 k del 5 #0; 2 a ans 1 refused"),
        (
            "refused, and read",
            "1 a do 1 k new 7 #70000; 2 a ans 1 refused; 3 a do 2 k get; 4 a ans 2 seen 5 5 7",
        ),
        (
            "refused, and read long after",
            "1 a do 1 k new 7 #70000; 2 a ans 1 refused; 9000 a do 2 k get; 9001 a ans 2 seen 5 5 7",
        ),
        (
            "refused, and in the log",
            "1 a do 1 k new 7 #70000; 2 a ans 1 refused; 3 s commit 5 - op1 +c/k:5:5",
        ),
        (
            "an update is refused, and read",
            "1 a do 1 k new 7; 2 a ans 1 ok 5; 3 a do 2 k set 5 5 8 #70000; 4 a ans 2 refused; \
             5 a do 3 k get; 6 a ans 3 seen 5 6 8",
        ),
    ],
};
