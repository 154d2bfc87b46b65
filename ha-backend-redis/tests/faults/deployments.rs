//! What each deployment gives while something breaks: every cell of the table in the manual is a
//! test, also where two hold the same thing.
//!
//! In each of them one process holds a lock, and another one waits for it. The holder hears only
//! what the old primary says, or nothing at all; the other one is well. So the next grant comes as
//! early as it ever does, and the belief of the first holder ends as late as it ever does.

use std::time::Duration;

use ha_conformance::history::{Answer, Event, Recipe};
use ha_conformance::invariants::ALL;
use ha_conformance::servers::holder::Work;
use ha_conformance::servers::redis::{Member, Redis, RedisBuilder};
use ha_conformance::servers::{Direction, Proxy, Scene};

use crate::gateway::Fate;
use crate::servers::{Servers, Topology, Ways};
use crate::site::{self, LONG, NAMESPACE, TESTBED, TTL};
use crate::turns::fail_over;

/// How the servers are set up, and what a renewal takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Setup {
    One,
    Unacknowledged,
    Limited,
    Acknowledged,
    Cluster,
}

/// The setups, as the manual calls them.
const SETUPS: [(Setup, &str); 5] = [
    (Setup::One, "one server"),
    (Setup::Unacknowledged, "sentinels, `acks=0`"),
    (Setup::Limited, "sentinels, `acks=0`, `min-replicas-to-write 1`, and a longer `hold`"),
    (Setup::Acknowledged, "sentinels"),
    (Setup::Cluster, "cluster"),
];

/// What happens to the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blow {
    Killed,
    Emptied,
    Frozen,
    Replaced,
    CutOff,
    Forwards,
    Back,
}

/// One column of the table.
struct Column {
    blow: Blow,
    /// What happens to the primary, in words.
    says: &'static str,
    /// In which setups two may hold the same thing after it, and for how long.
    overlapping: &'static [Setup],
    length: Length,
}

/// For how long two may hold the same thing: in words, and at most. Without a bound it is until the
/// old primary is not cut off any more.
type Length = (&'static str, Option<Duration>);

const NEVER: Length = ("", None);
/// Sentinels tell an old primary after some ten seconds what it is, and its last renewal is good
/// for a ttl.
const UNTIL_TOLD: Length = ("some 10 s, and a ttl", Some(Duration::from_secs(25)));

const COLUMNS: [Column; 7] = [
    column(Blow::Killed, "is killed", &[], NEVER),
    column(Blow::Emptied, "comes back empty", &[], NEVER),
    column(Blow::Frozen, "stands still, is replaced, and goes on", &[Setup::Unacknowledged], UNTIL_TOLD),
    column(Blow::Replaced, "is replaced as planned", &[Setup::Unacknowledged], UNTIL_TOLD),
    column(
        Blow::CutOff,
        "is cut off, with the holder on its side",
        &[Setup::Unacknowledged],
        ("until it is not", None),
    ),
    column(Blow::Forwards, "has its clock stepped forwards", &[], NEVER),
    column(Blow::Back, "has its clock stepped back", &[], NEVER),
];

const fn column(blow: Blow, says: &'static str, overlapping: &'static [Setup], length: Length) -> Column {
    Column { blow, says, overlapping, length }
}

/// How far clocks are stepped forwards, in milliseconds: beyond the end of every session.
const STEP: i64 = 15_000;
/// How far they are stepped back: no waiter would wait for so long.
const STEP_BACK: i64 = 3_600_000;

/// How often an overlap is to be shown, on a machine that may be too busy for it.
const TRIES: usize = 3;

/// How long two holders are left to overlap, in cases where only healing the fault ends that.
const OVERLAP: Duration = Duration::from_millis(500);

/// By how much a busy machine may be late.
const SLACK: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Cell {
    setup: Setup,
    blow: Blow,
    /// Whether two may hold the same thing, and for how long at most.
    overlaps: bool,
    longest: Option<Duration>,
}

pub(crate) fn cells() -> impl Iterator<Item = Cell> {
    let of_setup = |setup| {
        let cell = move |column: &Column| {
            let overlaps = column.overlapping.contains(&setup);
            Cell { setup, blow: column.blow, overlaps, longest: column.length.1 }
        };
        COLUMNS.iter().map(cell)
    };
    SETUPS.into_iter().flat_map(move |(setup, _)| of_setup(setup))
}

/// The table in the manual is the one that is tested here.
pub(crate) fn the_manual_says_so() {
    let line = |cells: Vec<&str>| format!("| {} |\n", cells.join(" | "));
    let heads = COLUMNS.iter().map(|column| column.says);
    let mut table = line(["the primary…"].into_iter().chain(heads).collect());
    table.push_str(&format!("|{}\n", "---|".repeat(COLUMNS.len() + 1)));
    for (setup, name) in SETUPS {
        let cell = |column: &Column| match column.overlapping.contains(&setup) {
            true => column.length.0,
            false => "no",
        };
        table.push_str(&line([name].into_iter().chain(COLUMNS.iter().map(cell)).collect()));
    }
    assert!(
        include_str!("../../../docs/stores/redis.md").contains(&table),
        "the manual lacks this table:\n{table}"
    );
}

impl Cell {
    pub(crate) fn is_of_a_common_setup(self) -> bool {
        matches!(self.setup, Setup::One | Setup::Acknowledged)
    }

    pub(crate) fn name(self) -> String {
        let what = if self.overlaps { "two_hold_it" } else { "nobody_overlaps" };
        format!("deployments::{:?}::{:?}::{what}", self.setup, self.blow).to_lowercase()
    }

    pub(crate) fn test(self) {
        if (self.setup, self.blow) == (Setup::One, Blow::CutOff) {
            return alone();
        }
        let is_shown = (0..TRIES).any(|_| self.attempt());
        assert!(is_shown, "each time the first holder had given up");
    }

    /// False if an overlap was to be shown, and the servers took longer to replace the primary than
    /// the first holder believes.
    fn attempt(self) -> bool {
        let servers = site::start(self.setup.deployment(), self.builder());
        let (scene, ways) =
            (TESTBED.scene_at(self.setup.url(&servers.url())), Ways::to(&servers, |_| Fate::Pass));
        let keep = || Work::hold(Recipe::Mutex, "kept");
        let mut first = scene.start_at(&self.setup.url(&ways.url()), "first", keep());
        first.wait_for_grant(1, LONG);
        let mut second = scene.start("second", 1, keep());
        second.wait_for("waiting", 1, LONG, |event| matches!(event, Event::Asked { .. }));
        // Its place is in the queue by then, and the holder believes for as long as it ever does.
        let is_renewed = |event: &Event| matches!(event, Event::ValidUntil { .. });
        let renewals = first.count(is_renewed);
        first.wait_for("renewed", renewals + 2, LONG, is_renewed);

        let primary = servers.primary_of(NAMESPACE);
        let fault = scene.fault(&format!("{:?}", self.blow), None);
        self.leave(&ways, &servers, primary);
        self.strike(&servers, primary);
        if self.blow == Blow::Emptied {
            // The queue has no entry left, and the waiter is to be next.
            first.wait_for_loss(LONG);
            ways.servers.iter().for_each(hold);
        }
        second.wait_for_grant(1, LONG);
        if self.overlaps {
            if first.count(is_loss) > 0 {
                return false;
            }
            match self.longest {
                Some(longest) => first.wait_for_loss(longest + SLACK),
                None => std::thread::sleep(OVERLAP),
            }
        }
        self.heal(&servers, primary);
        ways.servers.iter().chain(&ways.sentinels).for_each(Proxy::heal);
        first.wait_for_loss(LONG);
        scene.healed(fault);
        second.end();
        first.wait_for_grant(2, LONG);
        first.end();
        self.judge(&scene);
        true
    }

    fn builder(self) -> RedisBuilder {
        let builder = Redis::builder();
        let builder = match self.setup {
            Setup::Limited => builder.setting("min-replicas-to-write 1").setting("min-replicas-max-lag 1"),
            _ => builder,
        };
        match self.blow {
            Blow::Emptied => builder.without_persistence(),
            Blow::Forwards | Blow::Back => builder.own_clocks(),
            _ => builder,
        }
    }

    /// Leaves the holder only the way to the primary, or none.
    fn leave(self, ways: &Ways, servers: &Servers, primary: &Member) {
        ways.sentinels.iter().for_each(Proxy::cut);
        let is_heard = match self.blow {
            Blow::Killed | Blow::Forwards | Blow::Back => false,
            // No server replaces it, so the holder has to be the one that is missing.
            Blow::Frozen | Blow::Replaced => self.setup != Setup::One,
            Blow::Emptied | Blow::CutOff => true,
        };
        let Servers::Cluster(cluster) = servers else {
            if !is_heard {
                ways.servers.iter().for_each(hold);
            }
            return;
        };
        for (way, server) in ways.servers.iter().zip(cluster.servers()) {
            if !is_heard || server.address() != primary.address() {
                hold(way);
            }
        }
    }

    fn strike(self, servers: &Servers, primary: &Member) {
        match self.blow {
            Blow::Killed => {
                primary.kill();
                if self.setup == Setup::One {
                    primary.start();
                }
            }
            Blow::Emptied => {
                primary.kill();
                primary.start();
            }
            Blow::Frozen => {
                primary.stop();
                if self.setup == Setup::One {
                    std::thread::sleep(TTL / 2);
                } else {
                    servers.primary_of(NAMESPACE);
                }
                primary.resume();
            }
            Blow::Replaced if self.setup == Setup::One => {
                primary.end();
                primary.start();
            }
            Blow::Replaced => fail_over(servers),
            Blow::CutOff => match servers {
                Servers::Watched(_) => primary.cut_off(),
                Servers::Cluster(cluster) => cluster.cut_off(index_of(cluster.servers(), primary)),
            },
            Blow::Forwards => primary.set_clock_ahead(STEP),
            Blow::Back => primary.set_clock_ahead(-STEP_BACK),
        }
    }

    fn heal(self, servers: &Servers, primary: &Member) {
        match (self.blow, servers) {
            (Blow::Killed, _) if self.setup != Setup::One => primary.start(),
            (Blow::CutOff, Servers::Watched(_)) => primary.rejoin(),
            (Blow::CutOff, Servers::Cluster(cluster)) => cluster.rejoin(index_of(cluster.servers(), primary)),
            _ => {}
        }
    }

    /// Judges by all invariants. Where two may hold the same thing, the one about that has to find
    /// it, and the resource that they write to has to refuse the first one.
    fn judge(self, scene: &Scene) {
        let mut bounds = TESTBED.bounds();
        bounds.exclusive_in_time = !self.overlaps;
        let history = scene.judge(&bounds);
        let count = |is_one: fn(&Event) -> bool| {
            history.records().iter().filter(|record| is_one(&record.event)).count()
        };
        assert!(count(|event| matches!(event, Event::Wrote { answer: Answer::Accepted, .. })) >= 3);
        if self.overlaps {
            let exclusion = ALL.iter().find(|invariant| invariant.id == "L3").unwrap();
            assert!(
                exclusion.check(&history, &TESTBED.bounds()).is_err(),
                "it was not recorded that two hold it"
            );
            let refused = count(|event| matches!(event, Event::Wrote { answer: Answer::Refused, .. }));
            assert!(refused > 0, "the first one wrote nothing while the second one held it");
        }
    }
}

/// One server that is cut off from all processes but the holder. No server replaces it, and the
/// others wait.
fn alone() {
    let servers = site::start(Topology::One, Redis::builder());
    let (scene, ways) = (TESTBED.scene_at(servers.url()), Ways::to(&servers, |_| Fate::Pass));
    let keep = || Work::hold(Recipe::Mutex, "kept");
    let mut first = scene.start("first", 1, keep());
    first.wait_for_grant(1, LONG);
    let mut second = scene.start_at(&ways.url(), "second", keep());
    second.wait_for("waiting", 1, LONG, |event| matches!(event, Event::Asked { .. }));
    let fault = scene.fault("CutOff", None);
    ways.servers.iter().for_each(hold);
    std::thread::sleep(TTL * 3 / 2);
    assert_eq!((first.count(is_loss), site::grants(&second)), (0, 0));
    ways.servers.iter().for_each(Proxy::heal);
    scene.healed(fault);
    first.end();
    second.wait_for_grant(1, LONG);
    second.end();
    scene.judge(&TESTBED.bounds());
}

impl Setup {
    fn deployment(self) -> Topology {
        match self {
            Self::One => Topology::One,
            Self::Unacknowledged | Self::Limited | Self::Acknowledged => Topology::Sentinels,
            Self::Cluster => Topology::Cluster,
        }
    }

    fn url(self, url: &str) -> String {
        match self {
            Self::One | Self::Acknowledged | Self::Cluster => url.to_owned(),
            Self::Unacknowledged => format!("{url}&acks=0"),
            // The longest ttl, and how long a primary keeps serving without its replicas.
            Self::Limited => format!("{url}&acks=0&hold={}s", TTL.as_secs() + 3),
        }
    }
}

fn is_loss(event: &Event) -> bool {
    matches!(event, Event::LossNoticed { .. })
}

fn hold(way: &Proxy) {
    way.hold(Direction::ToServer);
    way.hold(Direction::ToClient);
}

fn index_of(servers: &[Member], one: &Member) -> usize {
    servers.iter().position(|server| server.address() == one.address()).unwrap()
}
