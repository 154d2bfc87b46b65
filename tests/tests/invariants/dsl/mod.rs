//! A short notation for histories.
//!
//! Statements are separated by semicolons or line breaks. Each starts with a time in milliseconds
//! and a process: in `10 a ask 1`, node a asks at 10 ms. `a/2` is the second process of node a.
//!
//! ```text
//! Processes and faults
//!   start, stop, crash        the process starts, shuts down, or is killed
//!   freeze, thaw              the process is paused, or runs again
//!   idle                      nothing happens, but time passes
//!   fault 1 cut a             fault 1, of the kind `cut`, affects node a (or `store`)
//!   heal 1                    fault 1 ends
//!   calm, storm               the liveness phase begins, or the safety phase
//!   rollback 2                the store rolls back, and generation 2 begins
//!
//! Calls and grants
//!   ask 1                     call 1 asks for the mutex m
//!   got 1 7                   call 1 receives grant 1 with token 7
//!   hold 1 7 90               ask and got at once, then end and released at 90
//!   quit 1, withdraw 1        call 1 gives up, or withdraws
//!   until 1 80                grant 1 is valid until 80
//!   end 1 lost                grant 1 ends: released, lost, expired or yielded
//!   told 1                    the holder notices the loss
//!   released 1                the release is answered
//!   takes 1 1/9               grant 1 is a share: 1 of 9 permits
//!
//! The forms of ask, got and hold for other recipes
//!   stand, won, lead          the election e
//!   want, has, use            the shared lock s; has and use end with a share, such as 2/3
//!   seek, gets, own           the partition p/0
//!   pick, picks, work         a call for the work-set w, and a claim of w/0
//!   sit, sits, desk           a call for the slots d, and a grant of d/0
//!
//! Work-sets and partitions
//!   new w/0, known w/0        an addition is answered as new, or as known
//!   remove w/0                the process asks to remove the item
//!   tries 1 2                 claim 1 is attempt 2
//!   settle 1 4 complete       request 4 for claim 1: complete, fail, bury, release or extend
//!   settled 4 applied         its answer: applied, stale, failed, ? or done:7
//!   file w/0 x ready 5        session x (or -) commits a state of the item in revision 5:
//!                             ready[@time], claimed, done, dead or gone
//!   step x y 7                session x commits plan 7 (or -) while y (or -) is the assignor;
//!                             the name of a group may follow
//!
//! Resources, observers and groups
//!   wrote 7 ok                resource r answers a write with token 7: ok, no or ?
//!   inc 7 3 ok                the same for an increment to 3
//!   see 1 7 b                 observer 1 sees leader b in term 7 (or - for vacant, ? for unknown)
//!   unsee 1                   observer 1 is closed
//!   joins, leaves, gone       the process asks to join the group g, asks to leave, or has left
//!   in 5                      it is a member, as incarnation 5
//!   says 2                    version 2 of its profile is stored
//!   view 1 7 all a:5 b/2:6:3  watcher 1 receives view 7, whole (all) or as a change (one);
//!                             a member is node[/process]:incarnation[:version]
//!
//! Sessions, requests and watches
//!   open s 1000               session s opens with this ttl
//!   renew s 8 ok              a renewal that was sent at 8 is acknowledged (or ?)
//!   over s expired            the session ends: closed, expired or ended
//!   left c/k s dead           an entry is left at the end, and its owner s is dead (or alive)
//!   do 1 k new 4              request 1 on key k: get, new V, set C M V or del C;
//!                             a length such as #70000 may follow
//!   ans 1 ok 9                its answer: seen C M V, none, ok R, conflict, refused, failed
//!                             or unknown
//!   commit 9 a op1 CHANGES    session a (or -) commits request 1 (or -) in revision 9; a change
//!                             is +key:created:modified[:owner] or -key:created
//!   watch 1 c 0, unwatch 1    watch 1 of collection c (or entry c/k) opens at revision 0, or ends
//!   snap 1 9 CHANGES          watch 1 delivers a snapshot at revision 9
//!   chg 1 9 CHANGES, gap 1    watch 1 delivers changes, or is interrupted
//! ```

mod store;
mod work_set;

use ha_conformance::history::{
    Answer, EndReason, Event, History, Key, Phase, Recipe, Record, SessionEnd, Shown, Sight, Target,
};

const MS: u64 = 1_000_000;

/// Builds the history that `text` describes.
pub(crate) fn history(text: &str) -> History {
    let mut history = History::new();
    for line in text.split(['\n', ';']).map(str::trim).filter(|line| !line.is_empty()) {
        for record in Statement::new(line).records() {
            history.push(record);
        }
    }
    history
}

/// One statement, read word by word.
struct Statement<'t> {
    line: &'t str,
    words: std::str::SplitWhitespace<'t>,
}

impl<'t> Statement<'t> {
    fn new(line: &'t str) -> Self {
        Self { line, words: line.split_whitespace() }
    }

    fn fail(&self, what: &str) -> ! {
        panic!("{:?}: {what}", self.line)
    }

    fn maybe(&mut self) -> Option<&'t str> {
        self.words.next()
    }

    fn word(&mut self) -> &'t str {
        let word = self.words.next();
        word.unwrap_or_else(|| self.fail("a word is missing"))
    }

    fn number(&mut self) -> u64 {
        let word = self.word();
        self.parse(word)
    }

    fn parse(&self, word: &str) -> u64 {
        word.parse().unwrap_or_else(|_| self.fail(&format!("{word:?} is not a valid number")))
    }

    fn time(&mut self) -> u64 {
        self.number() * MS
    }

    fn text(&mut self) -> String {
        self.word().to_owned()
    }

    fn records(mut self) -> Vec<Record> {
        let at = self.time();
        let who = self.word();
        let (node, incarnation) = who.split_once('/').unwrap_or((who, "1"));
        let incarnation = self.parse(incarnation);
        let verb = self.word();
        let events = match verb {
            "hold" => self.held(Recipe::Mutex, at),
            "lead" => self.held(Recipe::Election, at),
            "own" => self.held(Recipe::Partition, at),
            "use" => self.held(Recipe::Shared, at),
            "work" => self.held(Recipe::Claim, at),
            "desk" => self.held(Recipe::Slot, at),
            "has" => self.shares(at),
            _ => vec![(at, self.event(verb))],
        };
        if let Some(word) = self.words.next() {
            self.fail(&format!("{word:?} follows the end of the statement"));
        }
        events.into_iter().map(|(at, event)| Record::new(at, node, incarnation, event)).collect()
    }

    fn held(&mut self, recipe: Recipe, at: u64) -> Vec<(u64, Event)> {
        let (call, token) = (self.number(), self.number());
        let end = self.time();
        let mut events = vec![
            (at, Event::Asked { recipe, name: asked_for(recipe), call }),
            (at, Event::Granted { recipe, name: name(recipe), call, grant: call, token }),
            (end, Event::Ended { grant: call, reason: EndReason::Released }),
            (end, Event::Released { grant: call }),
        ];
        if recipe == Recipe::Shared {
            events.insert(2, (at, self.share(call)));
        }
        events
    }

    fn shares(&mut self, at: u64) -> Vec<(u64, Event)> {
        let (call, token) = (self.number(), self.number());
        let (recipe, share) = (Recipe::Shared, self.share(call));
        vec![(at, Event::Granted { recipe, name: name(recipe), call, grant: call, token }), (at, share)]
    }

    fn share(&mut self, grant: u64) -> Event {
        let word = self.word();
        let Some((weight, permits)) = word.split_once('/') else { self.fail("a share is weight/permits") };
        Event::Shares { grant, weight: self.parse(weight), permits: self.parse(permits) }
    }

    fn event(&mut self, verb: &str) -> Event {
        match verb {
            "start" => Event::Started,
            "stop" => Event::Stopped,
            "crash" => Event::Crashed,
            "freeze" => Event::Frozen,
            "thaw" => Event::Thawed,
            // The index ignores the end of an unknown observer, so this record only lets time pass.
            "idle" => Event::ObserverEnded { observer: u64::MAX },
            "calm" => Event::Phase { phase: Phase::Liveness },
            "storm" => Event::Phase { phase: Phase::Safety },
            "heal" => Event::Healed { fault: self.number() },
            "rollback" => Event::Discontinuity { generation: self.number() },
            "fault" => Event::Fault {
                fault: self.number(),
                kind: self.text(),
                target: match self.word() {
                    "store" => Target::Store,
                    node => Target::Node(node.into()),
                },
            },
            "takes" => {
                let grant = self.number();
                self.share(grant)
            }
            "ask" | "want" | "stand" | "seek" | "pick" | "sit" | "got" | "won" | "gets" | "picks"
            | "sits" | "quit" | "withdraw" | "until" | "end" | "told" | "released" => self.holding(verb),
            "joins" | "in" | "says" | "leaves" | "gone" | "view" => self.group(verb),
            "step" => self.step(),
            "new" | "known" | "remove" | "tries" | "settle" | "settled" | "file" => self.work(verb),
            "see" | "unsee" | "wrote" | "inc" | "open" | "renew" | "over" | "left" => self.witness(verb),
            _ => self.store(verb),
        }
    }

    fn holding(&mut self, verb: &str) -> Event {
        let recipe = match verb {
            "stand" | "won" => Recipe::Election,
            "seek" | "gets" => Recipe::Partition,
            "pick" | "picks" => Recipe::Claim,
            "sit" | "sits" => Recipe::Slot,
            "want" => Recipe::Shared,
            _ => Recipe::Mutex,
        };
        let number = self.number();
        match verb {
            "ask" | "want" | "stand" | "seek" | "pick" | "sit" => {
                let name = self.maybe().map_or_else(|| asked_for(recipe), str::to_owned);
                Event::Asked { recipe, name, call: number }
            }
            "got" | "won" | "gets" | "picks" | "sits" => {
                let token = self.number();
                // By default a grant has the number of its call, and the default name of its
                // recipe.
                let grant = self.maybe().map_or(number, |word| self.parse(word));
                let name = self.maybe().map_or_else(|| name(recipe), str::to_owned);
                Event::Granted { recipe, name, call: number, grant, token }
            }
            "quit" => Event::GaveUp { call: number, reason: "cancelled".into() },
            "withdraw" => Event::Withdrawn { call: number },
            "until" => Event::ValidUntil { grant: number, until: self.time() },
            "told" => Event::LossNoticed { grant: number },
            "released" => Event::Released { grant: number },
            _ => {
                let reason = match self.word() {
                    "released" => EndReason::Released,
                    "lost" => EndReason::Lost,
                    "expired" => EndReason::Expired,
                    "yielded" => EndReason::Yielded,
                    word => self.fail(&format!("{word:?} is not a valid reason")),
                };
                Event::Ended { grant: number, reason }
            }
        }
    }

    fn group(&mut self, verb: &str) -> Event {
        let group = "g".to_owned();
        match verb {
            "joins" => Event::Joining { group },
            "in" => Event::Joined { group, incarnation: self.number() },
            "says" => Event::Updated { group, version: self.number() },
            "leaves" => Event::Leaving { group },
            "gone" => Event::Left { group },
            _ => {
                let (watcher, number) = (self.number(), self.number());
                let whole = match self.word() {
                    "all" => true,
                    "one" => false,
                    word => self.fail(&format!("{word:?} is neither all nor one")),
                };
                let words: Vec<&str> = self.words.by_ref().collect();
                let members = words.into_iter().map(|word| self.shown(word)).collect();
                Event::Viewed { watcher, group, number, whole, members }
            }
        }
    }

    fn shown(&self, word: &str) -> Shown {
        let parts: Vec<&str> = word.split(':').collect();
        let [who, incarnation, version @ ..] = &parts[..] else { self.fail("a member is node:incarnation") };
        let (node, process) = who.split_once('/').unwrap_or((who, "1"));
        let version = version.first().map_or(0, |version| self.parse(version));
        Shown::new(node, self.parse(process), self.parse(incarnation), version)
    }

    fn step(&mut self) -> Event {
        let session = self.text();
        let leader = Some(self.text()).filter(|leader| leader != "-");
        let number = Some(self.word()).filter(|number| *number != "-").map(|number| self.parse(number));
        let name = self.maybe().unwrap_or("p").to_owned();
        Event::Stepped { name, session, leader, number }
    }

    fn witness(&mut self, verb: &str) -> Event {
        match verb {
            "see" => {
                let observer = self.number();
                let sight = match self.word() {
                    "-" => Sight::Vacant,
                    "?" => Sight::Unknown,
                    term => Sight::Leader { term: self.parse(term), node: self.text() },
                };
                Event::Observed { observer, name: name(Recipe::Election), sight }
            }
            "unsee" => Event::ObserverEnded { observer: self.number() },
            "wrote" => Event::Wrote { resource: "r".into(), token: self.number(), answer: self.answer() },
            "inc" => Event::Incremented {
                resource: "r".into(),
                token: self.number(),
                value: self.number(),
                answer: self.answer(),
            },
            "open" => Event::SessionOpened { session: self.text(), ttl: self.time() },
            "renew" => {
                let (session, sent) = (self.text(), self.time());
                Event::Renewed { session, sent, acknowledged: self.answer() == Answer::Accepted }
            }
            "over" => {
                let session = self.text();
                let reason = match self.word() {
                    "closed" => SessionEnd::Closed,
                    "expired" => SessionEnd::Expired,
                    "ended" => SessionEnd::Ended,
                    word => self.fail(&format!("{word:?} is not a valid end")),
                };
                Event::SessionEnded { session, reason }
            }
            _ => {
                let key = self.word();
                let owner = Some(self.text()).filter(|owner| owner != "-");
                Event::Leftover { key: self.key(key), owner, owner_alive: self.word() == "alive" }
            }
        }
    }

    fn answer(&mut self) -> Answer {
        match self.word() {
            "ok" => Answer::Accepted,
            "no" => Answer::Refused,
            "?" => Answer::Unknown,
            word => self.fail(&format!("{word:?} is not a valid answer")),
        }
    }

    fn key(&self, path: &str) -> Key {
        match path.rsplit_once('/') {
            Some((collection, name)) => Key::new(collection, name),
            None => self.fail("a key is collection/name"),
        }
    }
}

fn name(recipe: Recipe) -> String {
    let name = match recipe {
        Recipe::Mutex => "m",
        Recipe::Shared => "s",
        Recipe::Partition => "p/0",
        Recipe::Claim => "w/0",
        Recipe::Slot => "d/0",
        _ => "e",
    };
    name.into()
}

/// The name in a call. For claims and slots it names the set, while the grant names one member of
/// it.
fn asked_for(recipe: Recipe) -> String {
    match recipe {
        Recipe::Claim => "w".into(),
        Recipe::Slot => "d".into(),
        recipe => name(recipe),
    }
}
