//! Good and bad histories for the invariants of partitions.

use crate::{Table, judge};

pub(crate) const TABLES: &[&Table] = &[&PT1, &PT2, &PT3, &PT4, &PT5, &PT6, &PT7];

/// Two members own two of four partitions each, and then `rest` happens.
macro_rules! two {
    ($rest:literal) => {
        concat!(
            "10 a seek 1 x/0; 10 a seek 2 x/1; 10 a seek 3 x/2; 10 a seek 4 x/3; ",
            "10 b seek 1 x/0; 10 b seek 2 x/1; 10 b seek 3 x/2; 10 b seek 4 x/3; ",
            "20 a gets 1 5 1 x/0; 20 a gets 2 5 2 x/1; 20 b gets 3 6 3 x/2; 20 b gets 4 6 4 x/3; ",
            $rest
        )
    };
}

/// Like `two`, and a third member joins at 5 s.
macro_rules! third {
    ($rest:literal) => {
        concat!(two!("5000 c seek 1 x/0; 5000 c seek 2 x/1; 5000 c seek 3 x/2; 5000 c seek 4 x/3; "), $rest)
    };
}

/// Like `third`, and the third member receives a partition and leaves at 9 s.
macro_rules! gone {
    ($rest:literal) => {
        concat!(
            third!("5010 a end 2 released; 5010 a seek 5 x/1; 5020 c gets 2 9 2 x/1; "),
            "9000 c quit 1; 9000 c quit 2; 9000 c quit 3; 9000 c quit 4; ",
            $rest
        )
    };
}

#[test]
fn p1_one_owner() {
    judge(&PT1);
}

const PT1: Table = Table {
    id: "PT1",
    good: &[
        ("nobody owns it", "10 a seek 1; 20 a quit 1"),
        ("one after the other", "10 a own 1 5 20; 30 b own 1 6 40"),
        ("tokens that touch", "10 a own 1 5 20; 20 b own 1 6 40"),
        (
            "a move: the record of the end comes late, the deadline is short",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 20; 21 b own 1 6 30; 50 a end 1 released",
        ),
        ("a crash ends the token", "10 a seek 1; 10 a gets 1 5; 20 a crash; 20 b own 1 6 30"),
        (
            "the next is assigned at the deadline of a cut owner",
            "10 a seek 1; 10 a gets 1 5; 15 n fault 1 cut a; 10 a until 1 90; 90 a end 1 expired; \
             90 a told 1; 90 b own 1 6 99",
        ),
        ("two partitions", "10 a seek 1 x; 11 a gets 1 5 1 x; 11 b seek 1 y; 12 b gets 1 6 1 y"),
        ("an owner and a holder", "10 a own 1 5 50; 20 b hold 1 6 40"),
        ("the same node again", "10 a own 1 5 20; 20 a own 2 6 40; 40 a own 3 7 50"),
        (
            "told of its assignment when the token was over",
            "10 a seek 1; 300 b own 1 9 400; 350 a gets 1 5; 350 a until 1 250; 350 a told 1",
        ),
        ("one token", "10 a own 1 5 20"),
        ("growing tokens", "10 a own 1 5 20; 30 b own 1 6 40; 50 a own 2 7 60"),
        ("tokens with gaps", "10 a own 1 5 20; 30 b own 1 600 40"),
        (
            "two partitions share a token",
            "10 a seek 1 x; 11 a gets 1 5 1 x; 11 b seek 1 y; 12 b gets 1 5 1 y",
        ),
        ("a partition and a lock share a token", "10 a own 1 5 20; 30 b hold 1 5 40"),
        (
            "the restarted owner",
            "10 a seek 1; 11 a gets 1 5; 20 a crash; 30 a/2 start; 2000 a/2 own 1 6 2010",
        ),
        (
            "told too late of an old token",
            "10 a seek 1; 300 b own 1 9 400; 350 a gets 1 5; 350 a until 1 250; 350 a told 1",
        ),
        ("a wish in vain between", "10 a own 1 5 20; 22 b seek 1; 25 b quit 1; 30 c own 1 6 40"),
        ("after an outage", "10 a own 1 5 20; 22 n fault 1 outage store; 25 n heal 1; 30 c own 1 6 40"),
        ("the first token is large", "10 a own 1 1000000 20; 30 b own 1 1000001 40"),
        (
            "moved by force: the owner before has not heard of it",
            "10 a seek 1; 11 a gets 1 5; 11 a takes 1 1/9; 20 b seek 1; 21 b gets 1 6; \
             21 b takes 1 1/9; 90 a end 1 lost; 90 a told 1",
        ),
        (
            "moved by force: the owner before hears late of the older one",
            "10 a seek 1; 20 b seek 1; 21 b gets 1 6; 21 b takes 1 1/9; 30 a gets 1 5; 30 a takes 1 1/9",
        ),
        (
            "two groups have partitions of one number",
            "10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 11 b seek 1 y/0; 12 b gets 1 6 1 y/0",
        ),
    ],
    bad: &[
        ("two owners", "10 a own 1 5 20; 19 b own 1 6 40"),
        (
            "moved by force, and one token for two",
            "10 a seek 1; 20 b seek 1; 21 b gets 1 6; 21 b takes 1 1/9; 30 a gets 1 6; 30 a takes 1 1/9",
        ),
        ("a token within another", "10 a own 1 5 90; 20 b own 1 6 40"),
        ("two grants of one node", "10 a own 1 5 30; 20 a own 2 6 40"),
        ("an owner that never ends", "10 a seek 1; 10 a gets 1 5; 900000 b own 1 6 900010"),
        (
            "the deadline of a cut owner has not passed",
            "10 a seek 1; 10 a gets 1 5; 15 n fault 1 cut a; 10 a until 1 90; 89 b own 1 6 99",
        ),
        (
            "of a frozen one",
            "10 a seek 1; 10 a gets 1 5; 15 a freeze; 80 b own 1 6 99; 90 a until 1 90; 90 a end 1 expired",
        ),
        (
            "the last renewal is forgotten",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 50; 40 a until 1 90; 60 b own 1 6 70",
        ),
        ("before the crash", "10 a seek 1; 10 a gets 1 5; 19 b own 1 6 40; 20 a crash"),
        ("both with one token", "10 a own 1 5 20; 15 b own 1 5 40"),
        (
            "the third with the first",
            "10 a own 1 5 90; 10 b seek 1; 10 b gets 1 6; 10 b end 1 released; 80 c own 1 7 99",
        ),
        ("one token, two owners", "10 a own 1 5 20; 30 b own 1 5 40"),
        ("one token twice", "10 a own 1 5 20; 30 a own 2 5 40"),
        ("a smaller token", "10 a own 1 5 20; 30 b own 1 4 40"),
        ("a smaller token after others", "10 a own 1 5 20; 30 b own 1 8 40; 50 c own 1 7 60"),
        (
            "a record of the old session is adopted",
            "10 a seek 1; 10 a gets 1 5; 20 a crash; 30 a/2 start; 40 a/2 seek 1; 41 a/2 gets 1 5",
        ),
        (
            "tokens begin again",
            "10 a own 1 500 20; 22 n fault 1 failover store; 25 n heal 1; 30 b own 1 1 40",
        ),
        ("at one instant", "10 a seek 1; 10 b seek 1; 20 a gets 1 5; 20 b gets 1 5"),
        ("much later", "10 a own 1 5 20; 90000 b own 1 5 90001"),
        (
            "in the second partition only",
            "10 a seek 1 x; 11 a gets 1 5 1 x; 11 b seek 1 y; 12 b gets 1 6 1 y; 13 b end 1 released; \
             14 c seek 1 y; 15 c gets 1 6 1 y",
        ),
        (
            "told too late of a token that another has",
            "10 a seek 1; 300 b own 1 9 400; 350 a gets 1 9; 350 a until 1 250",
        ),
        (
            "moved by force with an old token",
            "10 a seek 1; 11 a gets 1 5; 11 a takes 1 1/9; 20 b seek 1; 21 b gets 1 5; 21 b takes 1 1/9",
        ),
        (
            "only one of the two may be moved by force",
            "10 a seek 1; 11 a gets 1 5; 11 a takes 1 1/9; 20 b seek 1; 21 b gets 1 6",
        ),
    ],
};

#[test]
fn p2_every_partition_is_owned() {
    judge(&PT2);
}

const PT2: Table = Table {
    id: "PT2",
    good: &[
        ("nobody wants it", "1 n calm; 9000 n idle"),
        ("assigned within the bound", "1 n calm; 10 a seek 1; 5000 a gets 1 5; 9900 n idle"),
        ("an owner stays, members wait", "1 n calm; 10 a seek 1; 10 a gets 1 5; 20 b seek 1; 99000 n idle"),
        ("the member is broken for ever", "1 n fault 1 cut a; 2 n calm; 10 a seek 1; 99000 n idle"),
        ("the member withdraws", "1 n calm; 10 a seek 1; 5000 a quit 1; 99000 n idle"),
        ("no liveness phase", "10 a seek 1; 99000 n idle"),
        ("back to the safety phase", "1 n calm; 2 n storm; 10 a seek 1; 99000 n idle"),
        (
            "the owner dies, another owns it",
            "1 n calm; 10 a seek 1; 10 a gets 1 5; 20 b seek 1; 4000 a crash; 6000 b gets 1 6; 99000 n idle",
        ),
        (
            "another one is free for a moment",
            "1 n calm; 10 a own 1 5 20; 30 b seek 1; 4900 b gets 1 6; 9000 n idle",
        ),
        ("the member is frozen for ever", "1 a freeze; 2 n calm; 10 a seek 1; 99000 n idle"),
    ],
    bad: &[
        ("nobody is assigned", "1 n calm; 10 a seek 1; 6000 n idle"),
        ("assigned too late", "1 n calm; 10 a seek 1; 5100 a gets 1 5; 5200 a end 1 released"),
        ("nobody after the end", "1 n calm; 10 a own 1 5 20; 30 b seek 1; 6000 n idle"),
        (
            "nobody after the crash",
            "10 a seek 1; 10 a gets 1 5; 20 b seek 1; 30 a crash; 40 n calm; 6000 n idle",
        ),
        ("a ghost owns it until the member gives up", "1 n calm; 10 a seek 1; 6000 a quit 1"),
        ("nobody after the heal", "5 n fault 1 cut a; 10 a seek 1; 20 n heal 1; 21 n calm; 6000 n idle"),
        ("the other node stays broken", "5 n fault 1 cut b; 6 n calm; 10 a seek 1; 6000 n idle"),
        (
            "a hint to a member that is gone",
            "1 n calm; 10 a own 1 5 20; 11 b seek 1; 15 c seek 1; 21 c quit 1; 6000 n idle",
        ),
        (
            "the second partition",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 12 a seek 2 x/1; 9000 n idle",
        ),
        (
            "after it was lost",
            "1 n calm; 10 a seek 1; 10 a gets 1 5; 20 a end 1 lost; 20 a told 1; 21 a seek 2; 9000 n idle",
        ),
    ],
};

#[test]
fn p3_given_up_for_good() {
    judge(&PT3);
}

const PT3: Table = Table {
    id: "PT3",
    good: &[
        ("given up", "10 a own 1 5 20; 900 n idle"),
        ("given up without an answer", "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 900 n idle"),
        ("answered late", "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 900 a released 1"),
        ("answered twice", "10 a own 1 5 20; 30 a released 1"),
        ("lost, then given up", "10 a seek 1; 10 a gets 1 5; 20 a end 1 lost; 20 a told 1; 30 a released 1"),
        ("wants it again, and owns it again", "10 a own 1 5 20; 20 a own 2 6 40"),
        (
            "wants it again while the end is under way",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 21 a seek 2; 30 a released 1; \
             31 a gets 2 6; 40 a end 2 released",
        ),
        ("told of the loss after the end", "10 a own 1 5 20; 21 a told 1"),
        (
            "the deadline is recorded at the end",
            "10 a seek 1; 10 a gets 1 5; 20 a until 1 90; 20 a end 1 released; 21 a released 1",
        ),
        (
            "the deadline is recorded after the end, at the same instant",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 20 a until 1 90; 21 a released 1",
        ),
        (
            "the deadline passes while the end is under way",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 50; 20 a end 1 released; 80 a released 1",
        ),
        ("given up", "10 a own 1 5 20; 900 n idle"),
        (
            "cut off, told at the deadline",
            "10 a seek 1; 10 a gets 1 5; 15 n fault 1 cut a; 10 a until 1 100; 100 a end 1 expired; \
             100 a told 1; 900 n idle",
        ),
        (
            "told just in time",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 100 a end 1 expired; 150 a told 1; 900 n idle",
        ),
        (
            "told before the deadline",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 900; 50 a end 1 lost; 50 a told 1; 900 n idle",
        ),
        (
            "frozen over the deadline",
            "10 a seek 1; 10 a gets 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 740 a told 1; 900 n idle",
        ),
        ("crashed", "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 90 a crash; 900 n idle"),
        (
            "given up just after the deadline",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 140 a end 1 released; 900 n idle",
        ),
        (
            "renewed for ever",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 90 a until 1 900; 800 a until 1 1700; 900 n idle",
        ),
        ("the history ends before", "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 149 n idle"),
        (
            "handed over, and the work is told",
            "10 a seek 1; 10 a gets 1 5; 50 a end 1 yielded; 51 a told 1; 900 n idle",
        ),
    ],
    bad: &[
        ("renewed after the end", "10 a own 1 5 20; 30 a until 1 90"),
        (
            "renewed after the loss",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 lost; 20 a told 1; 30 a until 1 90",
        ),
        (
            "renewed after the deadline",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 20; 20 a end 1 expired; 20 a told 1; 30 a until 1 90",
        ),
        ("believed in after the end", "10 a seek 1; 10 a gets 1 5; 20 a released 1; 30 a end 1 released"),
        ("believed in for ever after the end", "10 a seek 1; 10 a gets 1 5; 20 a released 1; 900 n idle"),
        (
            "up to the deadline after the end",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 50; 20 a released 1; 90 n idle",
        ),
        (
            "one wish is granted twice",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 30 a gets 1 6 2; 40 a end 2 released",
        ),
        (
            "granted twice after the loss",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 lost; 20 a told 1; 30 a gets 1 6 2; 40 a end 2 released",
        ),
        (
            "granted twice with one token",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 20 a released 1; 30 a gets 1 5 2; \
             40 a end 2 released",
        ),
        (
            "renewed long after the end, which was never answered",
            "10 a seek 1; 10 a gets 1 5; 20 a end 1 released; 9000 a until 1 9900",
        ),
        (
            "cut off, and never told",
            "10 a seek 1; 10 a gets 1 5; 15 n fault 1 cut a; 10 a until 1 100; 100 a end 1 expired; \
             900 n idle",
        ),
        (
            "told too late",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 100 a end 1 expired; 151 a told 1; 900 n idle",
        ),
        ("the deadline passes unseen", "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 900 n idle"),
        (
            "an outage",
            "10 a seek 1; 10 a gets 1 5; 20 n fault 1 outage store; 10 a until 1 100; 900 n heal 1",
        ),
        (
            "seen lost, but the work is not told",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 900; 50 a end 1 lost; 900 n idle",
        ),
        (
            "thawed, and not told",
            "10 a seek 1; 10 a gets 1 5; 50 a freeze; 100 a until 1 100; 100 a end 1 expired; \
             700 a thaw; 760 a told 1; 900 n idle",
        ),
        (
            "given up much too late",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 300 a end 1 released; 900 n idle",
        ),
        (
            "crashed too late to excuse it",
            "10 a seek 1; 10 a gets 1 5; 10 a until 1 100; 200 a crash; 900 n idle",
        ),
        (
            "handed over, but the work is not told",
            "10 a seek 1; 10 a gets 1 5; 50 a end 1 yielded; 900 n idle",
        ),
        ("the second grant", "10 a own 1 5 20; 30 a seek 2; 30 a gets 2 6; 30 a until 2 100; 900 n idle"),
    ],
};

#[test]
fn p4_balanced() {
    judge(&PT4);
}

const PT4: Table = Table {
    id: "PT4",
    good: &[
        (
            "one each",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 x/1; 10 b seek 2 x/0; 30000 n idle",
        ),
        (
            "one more",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 x/1; 10 b seek 2 x/0; 10 a seek 3 x/2; 11 a gets 3 7 3 x/2; 10 b seek 3 x/2; \
             30000 n idle",
        ),
        (
            "alone",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             30000 n idle",
        ),
        (
            "too soon to tell",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 9000 n idle",
        ),
        (
            "no liveness phase",
            "10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 30000 n idle",
        ),
        (
            "the poor one is broken",
            "1 n fault 1 cut b; 2 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; \
             11 a gets 2 6 2 x/1; 10 b seek 1 x/0; 10 b seek 2 x/1; 30000 n idle",
        ),
        (
            "the poor one has left",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 20 b quit 1; 20 b quit 2; 30000 n idle",
        ),
        (
            "the poor one has crashed",
            "10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 20 b crash; 30 n calm; 30000 n idle",
        ),
        (
            "two groups",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 y/0; 11 b gets 1 5 1 y/0; 10 b seek 2 y/1; 11 b gets 2 6 2 y/1; 30000 n idle",
        ),
        (
            "even in the end",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 9000 a end 2 released; 9000 a released 2; \
             9010 b gets 2 9 2 x/1; 30000 n idle",
        ),
    ],
    bad: &[
        (
            "all and nothing",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 30000 n idle",
        ),
        (
            "three and one",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 a seek 3 x/2; 11 a gets 3 7 3 x/2; 10 b seek 1 x/3; 11 b gets 1 8 1 x/3; 30000 n idle",
        ),
        (
            "the third has nothing",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 x/1; 10 b seek 2 x/0; 10 a seek 3 x/2; 11 a gets 3 7 3 x/2; 10 b seek 3 x/3; \
             11 b gets 3 8 3 x/3; 10 c seek 1 x/0; 30000 n idle",
        ),
        (
            "a broken one does not excuse it",
            "1 n fault 1 cut c; 2 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; \
             11 a gets 2 6 2 x/1; 10 b seek 1 x/0; 10 b seek 2 x/1; 10 c seek 1 x/0; 30000 n idle",
        ),
        (
            "healed, and still uneven",
            "1 n fault 1 cut b; 2 n heal 1; 3 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; \
             10 a seek 2 x/1; 11 a gets 2 6 2 x/1; 10 b seek 1 x/0; 10 b seek 2 x/1; 30000 n idle",
        ),
        (
            "uneven after a crash",
            "10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 x/1; 10 b seek 2 x/0; 10 a seek 3 x/2; 11 a gets 3 7 3 x/2; 10 c seek 1 x/0; \
             10 c seek 2 x/2; 20 b crash; 30 n calm; 30000 n idle",
        ),
        (
            "one of two groups",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 y/0; 11 a gets 2 5 2 y/0; 10 a seek 3 y/1; 11 a gets 3 6 3 y/1; \
             10 b seek 2 y/0; 30000 n idle",
        ),
        (
            "uneven in the end",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 b seek 1 x/1; 11 b gets 1 6 1 x/1; \
             10 a seek 2 x/1; 10 b seek 2 x/0; 9000 b end 1 released; 9000 b released 1; \
             9001 b seek 3 x/1; 9010 a gets 2 9 2 x/1; 30000 n idle",
        ),
        (
            "as soon as it can be told",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             10 b seek 1 x/0; 10 b seek 2 x/1; 10012 n idle",
        ),
        (
            "the second life has nothing",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 6 2 x/1; \
             12 b crash; 13 b/2 start; 14 b/2 seek 1 x/0; 30000 n idle",
        ),
    ],
};

#[test]
fn p5_moves_are_few() {
    judge(&PT5);
}

const PT5: Table = Table {
    id: "PT5",
    good: &[
        ("nobody comes", two!("9000 n idle")),
        (
            "one moves to the one who comes",
            third!("5010 a end 2 released; 5010 a seek 5 x/1; 5020 c gets 2 9 2 x/1; 9000 n idle"),
        ),
        (
            "two move, which is one more than its share",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5020 c gets 2 9 2 x/1; \
                 5030 b end 4 released; 5030 b seek 5 x/3; 5040 c gets 4 10 4 x/3; 9000 n idle"
            ),
        ),
        ("one moves when one goes", gone!("9010 c end 2 released; 9020 a gets 5 12 5 x/1; 15000 n idle")),
        ("it goes to the other one", gone!("9010 c end 2 released; 9020 b gets 2 12 2 x/1; 15000 n idle")),
        (
            "the owner is granted anew what it has",
            third!(
                "5005 a end 1 released; 5005 a seek 6 x/0; 5006 a gets 6 8 6 x/0; \
                 5010 a end 2 released; 5010 a seek 5 x/1; 5020 c gets 2 9 2 x/1; 9000 n idle"
            ),
        ),
        (
            "everything moves, but a node is cut off",
            third!(
                "4000 n fault 1 cut b; 5010 a end 2 released; 5010 a seek 5 x/1; \
                 5010 b end 3 released; 5010 b seek 5 x/2; 5010 a end 1 released; 5010 a seek 6 x/0; \
                 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 5020 b gets 1 9 1 x/0; 9000 n idle"
            ),
        ),
        (
            "everything moves, but another one goes meanwhile",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; 5010 b seek 5 x/2; \
                 5010 a end 1 released; 5010 a seek 6 x/0; 5020 c gets 2 9 2 x/1; \
                 5020 a gets 3 9 3 x/2; 5020 b gets 1 9 1 x/0; 5500 b quit 1; 5500 b quit 2; \
                 5500 b quit 4; 5500 b quit 5; 9000 n idle"
            ),
        ),
        (
            "everything moves, but one crashed a moment before",
            third!(
                "5005 d start; 5006 d crash; 5010 a end 2 released; 5010 a seek 5 x/1; \
                 5010 b end 3 released; 5010 b seek 5 x/2; 5010 a end 1 released; 5010 a seek 6 x/0; \
                 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 5020 b gets 1 9 1 x/0; 9000 n idle"
            ),
        ),
        (
            "a partition moved before, when the group had not settled",
            "10 a seek 1 x/0; 10 b seek 1 x/0; 20 a gets 1 5 1 x/0; 30 a end 1 released; \
             30 a seek 2 x/0; 40 b gets 1 6 1 x/0; 9000 n idle",
        ),
        (
            "a member loses its session: what it had moves as well",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 lost; 5010 b told 3; \
                 5010 b seek 5 x/2; 5010 a end 1 released; 5010 a seek 6 x/0; 5020 c gets 2 9 2 x/1; \
                 5020 a gets 3 9 3 x/2; 5020 b gets 1 9 1 x/0; 9000 n idle"
            ),
        ),
        (
            "the history ends before it is settled",
            third!("5010 a end 2 released; 5010 a seek 5 x/1; 5020 n idle"),
        ),
    ],
    bad: &[
        (
            "two of the others swap",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; 5010 b seek 5 x/2; \
                 5010 a end 1 released; 5010 a seek 6 x/0; 5020 c gets 2 9 2 x/1; \
                 5020 a gets 3 9 3 x/2; 5020 b gets 1 9 1 x/0; 9000 n idle"
            ),
        ),
        (
            "one goes from one of the others to another",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; 5010 b seek 5 x/2; \
                 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 9000 n idle"
            ),
        ),
        (
            "all go to the one who comes, and two go back",
            third!(
                "5010 a end 1 released; 5010 a end 2 released; 5010 b end 3 released; \
                 5010 b end 4 released; 5010 a seek 5 x/0; 5010 b seek 5 x/2; 5010 b seek 6 x/3; \
                 5010 a seek 6 x/1; 5020 c gets 1 9 1 x/0; 5020 c gets 2 9 2 x/1; \
                 5020 c gets 3 9 3 x/2; 5020 c gets 4 9 4 x/3; 5030 c end 1 released; \
                 5030 c end 3 released; 5030 c end 4 released; 5030 c seek 5 x/0; 5030 c seek 6 x/2; \
                 5030 c seek 7 x/3; 5040 a gets 5 11 5 x/0; 5040 b gets 5 11 6 x/2; \
                 5040 b gets 6 11 7 x/3; 9000 n idle"
            ),
        ),
        (
            "one goes, and the others swap",
            gone!(
                "9010 c end 2 released; 9010 a end 1 released; 9010 a seek 6 x/0; \
                 9010 b end 3 released; 9010 b seek 5 x/2; 9020 a gets 3 12 3 x/2; \
                 9020 b gets 1 12 1 x/0; 9020 a gets 5 12 5 x/1; 15000 n idle"
            ),
        ),
        (
            "one goes, and what it had makes another one move",
            gone!(
                "9010 c end 2 released; 9010 b end 3 released; 9010 b seek 5 x/2; \
                 9020 a gets 3 12 3 x/2; 9020 b gets 2 12 2 x/1; 15000 n idle"
            ),
        ),
        (
            "the only one goes on with half, and both change",
            "10 a seek 1 x/0; 10 a seek 2 x/1; 20 a gets 1 5 1 x/0; 20 a gets 2 5 2 x/1; \
             5000 b seek 1 x/0; 5000 b seek 2 x/1; 5010 a end 1 released; 5010 a end 2 released; \
             5010 a seek 3 x/0; 5010 a seek 4 x/1; 5020 b gets 1 6 1 x/0; 5020 b gets 2 6 2 x/1; \
             5030 b end 1 released; 5030 b seek 3 x/0; 5040 a gets 3 7 3 x/0; 5050 a end 3 released; \
             5050 a seek 5 x/0; 5060 b gets 3 8 3 x/0; 5070 b end 2 released; 5070 b seek 4 x/1; \
             5080 a gets 4 9 4 x/1; 9000 n idle",
        ),
        (
            "slowly, one after the other",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5600 c gets 2 9 2 x/1; \
                 5700 b end 3 released; 5700 b seek 5 x/2; 6200 a gets 3 10 3 x/2; \
                 6300 a end 1 released; 6300 a seek 6 x/0; 6900 b gets 1 11 1 x/0; 9900 n idle"
            ),
        ),
        (
            "a disturbance long before excuses nothing",
            concat!(
                "1 n fault 1 cut a; 2 n heal 1; ",
                third!(
                    "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; \
                     5010 b seek 5 x/2; 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 9000 n idle"
                )
            ),
        ),
        (
            "nor does one afterwards",
            third!(
                "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; 5010 b seek 5 x/2; \
                 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 9000 b crash; 9000 n idle"
            ),
        ),
        (
            "another group is none of its business",
            concat!(
                "10 d seek 1 y/0; 10 d gets 1 5 1 y/0; ",
                third!(
                    "5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; \
                     5010 b seek 5 x/2; 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 9000 n idle"
                )
            ),
        ),
        (
            "the process that starts is not a disturbance",
            third!(
                "5001 d start; 5010 a end 2 released; 5010 a seek 5 x/1; 5010 b end 3 released; \
                 5010 b seek 5 x/2; 5020 c gets 2 9 2 x/1; 5020 a gets 3 9 3 x/2; 9000 n idle"
            ),
        ),
    ],
};

#[test]
fn p6_nothing_moves_for_nothing() {
    judge(&PT6);
}

const PT6: Table = Table {
    id: "PT6",
    good: &[
        ("kept", "1 n calm; 10 a seek 1; 11 a gets 1 5; 30000 n idle"),
        (
            "lost before it is settled",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 9000 a end 1 lost; 9000 a told 1; 30000 n idle",
        ),
        ("no liveness phase", "10 a seek 1; 11 a gets 1 5; 20000 a end 1 lost; 20000 a told 1; 30000 n idle"),
        (
            "its member has left",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a quit 1; 20000 a end 1 released; 30000 n idle",
        ),
        (
            "its process has ended",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a stop; 20000 a end 1 released; 30000 n idle",
        ),
        ("its process has crashed", "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a crash; 30000 n idle"),
        (
            "given away on purpose",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 yielded; 20000 a told 1; 30000 n idle",
        ),
        (
            "on a node that is broken",
            "1 n fault 1 cut a; 2 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 lost; \
             20000 a told 1; 30000 n idle",
        ),
        (
            "a new fault",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 19000 n fault 1 cut b; 19001 n heal 1; \
             20000 a end 1 lost; 20000 a told 1; 21000 n idle",
        ),
        ("given for the first time", "1 n calm; 20000 a seek 1; 20001 a gets 1 5; 30000 n idle"),
    ],
    bad: &[
        ("lost", "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 lost; 20000 a told 1; 30000 n idle"),
        (
            "revoked",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 released; 20000 a released 1; 30000 n idle",
        ),
        (
            "expired",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 11 a until 1 20000; 20000 a end 1 expired; \
             20000 a told 1; 30000 n idle",
        ),
        (
            "moved to another",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 12 b seek 1; 20000 a end 1 released; \
             20010 b gets 1 6; 30000 n idle",
        ),
        (
            "moved there and back",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 12 b seek 1; 20000 a end 1 released; \
             20001 a seek 2; 20010 b gets 1 6; 20020 b end 1 released; 20030 a gets 2 7; 30000 n idle",
        ),
        (
            "a new grant of its own",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 released; 20001 a seek 2; \
             20002 a gets 2 6; 30000 n idle",
        ),
        (
            "another node is broken",
            "1 n fault 1 cut b; 2 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 lost; \
             20000 a told 1; 30000 n idle",
        ),
        (
            "after it was healed",
            "1 n fault 1 cut a; 2 n heal 1; 3 n calm; 10 a seek 1; 11 a gets 1 5; 20000 a end 1 lost; \
             20000 a told 1; 30000 n idle",
        ),
        (
            "given up by another wish",
            "1 n calm; 10 a seek 1; 11 a gets 1 5; 12 a seek 2; 19000 a quit 2; 20000 a end 1 lost; \
             20000 a told 1; 30000 n idle",
        ),
        (
            "the second partition",
            "1 n calm; 10 a seek 1 x/0; 11 a gets 1 5 1 x/0; 10 a seek 2 x/1; 11 a gets 2 5 2 x/1; \
             20000 a end 2 released; 30000 n idle",
        ),
    ],
};

#[test]
fn p7_only_the_elected_assigns() {
    judge(&PT7);
}

const PT7: Table = Table {
    id: "PT7",
    good: &[
        ("nobody assigns", "9 n idle"),
        ("one step", "10 s step x x 5"),
        ("growing numbers", "10 s step x x 5; 20 s step x x 6; 30 s step x x 700"),
        ("another one goes on", "10 s step x x 5; 20 s step y y 6"),
        ("the first one comes back", "10 s step x x 5; 20 s step y y 6; 30 s step x x 7"),
        ("two groups have numbers of their own", "10 s step x x 5 p; 20 s step y y 5 q; 30 s step x x 6 p"),
        ("the store went back, the numbers do not", "10 s step x x 5; 20 s rollback 2; 30 s step x x 9"),
        ("after a crash", "5 a start; 10 s step x x 5; 20 a crash; 30 s step y y 6"),
        ("in a storm", "1 n fault 1 cut a; 10 s step x x 5; 20 n heal 1; 30 s step x x 6"),
        ("at one instant", "10 s step x x 5; 10 s step x x 6"),
        ("a step leaves the plan alone", "10 s step x x 5; 20 s step x x -; 30 s step x x 6"),
        ("one process assigns two groups", "10 s step x x 5 p; 20 s step x x 4 q"),
    ],
    bad: &[
        ("nobody is elected", "10 s step x - 5"),
        ("another one is elected", "10 s step x y 5"),
        ("a late step of the deposed one", "10 s step x x 5; 20 s step y y 6; 30 s step x y 7"),
        ("a late step while nobody is elected", "10 s step x x 5; 20 s step x - 6"),
        (
            "the same number after a step that left the plan alone",
            "10 s step x x 5; 20 s step x x -; 30 s step x x 5",
        ),
        ("a number twice", "10 s step x x 5; 20 s step x x 5"),
        ("a smaller number", "10 s step x x 5; 20 s step x x 4"),
        ("a smaller number of another one", "10 s step x x 5; 20 s step y y 4"),
        (
            "a late step of the same one after it planned anew",
            "10 s step x x 5; 20 s step x x 7; 30 s step x x 6",
        ),
        (
            "numbers begin again after the store went back",
            "10 s step x x 5; 20 s rollback 2; 30 s step x x 1",
        ),
        ("in the second group", "10 s step x x 5 p; 20 s step x x 6 q; 30 s step x x 6 q"),
        ("neither leader nor number", "10 s step x - -"),
    ],
};
