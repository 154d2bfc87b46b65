//! Random cuts, kills and promotions on three servers, with a plain URL. No old primary is stopped.
//!
//! Each server has a candidate beside it, which a cut leaves with that server.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Direction, Proxy, Test};
use ha_core::{Coordinator, Grant};
use tokio::task::JoinSet;

use crate::cluster::{Member, three};
use crate::site::{TTL, node, soon};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("rounds", run: three_rounds_give_one_leader);

async fn three_rounds_give_one_leader() {
    play(1, 3).await;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Primary,
    Follows(usize),
    /// A standby of a server whose data has been replaced, and with it the slot.
    Stranded,
}

struct Sites {
    members: [Member; 3],
    roles: [Role; 3],
    /// The way from each candidate to each server.
    ways: [[Proxy; 3]; 3],
    killed: Option<usize>,
    cut_off: Option<usize>,
    random: u64,
}

type Terms = Arc<Mutex<[Option<Grant>; 3]>>;

/// Plays so many rounds. Fails if two lead, or if none does while a primary has its majority.
#[expect(clippy::print_stdout, reason = "a failure needs the rounds before it")]
pub(crate) async fn play(seed: u64, rounds: usize) {
    let members = three().await;
    let ways = [(); 3].map(|()| members.each_ref().map(|it| Proxy::start(it.server.address())));
    let (terms, mut tasks) = (Terms::default(), JoinSet::new());
    for (site, own) in ways.iter().enumerate() {
        let hosts = Vec::from_iter(own.iter().map(|way| way.address().to_string())).join(",");
        let candidate = node(&format!("postgres://app@{hosts}/app"), members[site].name, TTL).await;
        tasks.spawn(campaign(candidate, site, Arc::clone(&terms)));
    }
    let roles = [Role::Primary, Role::Follows(0), Role::Follows(0)];
    let mut sites = Sites { members, roles, ways, killed: None, cut_off: None, random: seed };
    sites.members[1].catch_up(&sites.members[0]).await;
    sites.members[2].catch_up(&sites.members[0]).await;
    let has_leader = || terms.lock().unwrap().iter().flatten().any(Grant::is_valid);
    for round in 0..rounds {
        sites.disturb().await;
        let has_majority = sites.has_majority();
        println!(
            "seed {seed}, round {round}: {:?}, killed {:?}, cut off {:?}, majority {has_majority}",
            sites.roles, sites.killed, sites.cut_off
        );
        // A term from before the round proves nothing.
        tokio::time::sleep(TTL).await;
        let led = async {
            while has_majority && !has_leader() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        soon(&format!("a leader in round {round} of seed {seed}"), led).await;
        tasks.try_join_next().transpose().unwrap();
    }
}

async fn campaign(candidate: Coordinator, site: usize, terms: Terms) {
    let election = candidate.election("e").unwrap();
    loop {
        let leadership = election.campaign().await.unwrap();
        {
            let mut terms = terms.lock().unwrap();
            terms[site] = None;
            assert!(!terms.iter().flatten().any(Grant::is_valid), "two lead");
            terms[site] = Some(Grant::clone(&leadership));
        }
        leadership.lost().await;
    }
}

impl Sites {
    fn draw(&mut self, count: usize) -> usize {
        self.random =
            self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.random >> 33).unwrap() % count
    }

    fn is_up(&self, site: usize) -> bool {
        self.killed != Some(site) && self.cut_off != Some(site)
    }

    fn has_majority(&self) -> bool {
        (0..3).any(|site| match self.roles[site] {
            Role::Follows(it) => self.is_up(site) && self.is_up(it) && self.roles[it] == Role::Primary,
            Role::Primary | Role::Stranded => false,
        })
    }

    /// Ends the faults of the last round, and makes new ones.
    async fn disturb(&mut self) {
        self.killed.take().inspect(|site| self.members[*site].server.launch());
        self.cut_off = None;
        let victim = self.draw(3);
        match self.draw(4) {
            0 => {
                self.members[victim].server.crash();
                self.killed = Some(victim);
            }
            1 | 2 => self.cut_off = Some(victim),
            _ => {}
        }
        self.connect();
        let up = Vec::from_iter((0..3).filter(|site| self.is_up(*site)));
        let chosen = up[self.draw(up.len())];
        if self.roles[chosen] != Role::Primary {
            self.members[chosen].promote().await;
            self.roles[chosen] = Role::Primary;
        }
        for site in up.into_iter().filter(|site| *site != chosen) {
            if self.roles[site] != Role::Follows(chosen) && self.draw(4) > 0 {
                let orphans = self.roles.iter_mut().filter(|it| **it == Role::Follows(site));
                orphans.for_each(|it| *it = Role::Stranded);
                self.connect();
                self.members[site].follow(&self.members[chosen]).await;
                self.roles[site] = Role::Follows(chosen);
            }
        }
        self.connect();
    }

    /// Silences the links that cross the cut, and heals the others. A standby of a standby is cut too.
    fn connect(&self) {
        let set = |link: &Proxy, is_open: bool| match is_open {
            true => link.heal(),
            false => [Direction::ToServer, Direction::ToClient].into_iter().for_each(|it| link.hold(it)),
        };
        let are_joined = |one, other| (self.cut_off == Some(one)) == (self.cut_off == Some(other));
        for (site, ways) in self.ways.iter().enumerate() {
            ways.iter().enumerate().for_each(|(server, way)| set(way, are_joined(site, server)));
            let link = &self.members[site].link;
            match self.roles[site] {
                Role::Follows(it) => set(link, are_joined(site, it) && self.roles[it] == Role::Primary),
                // It would fetch the history of another timeline with the number of its own, and exit.
                Role::Stranded => set(link, false),
                Role::Primary => {}
            }
        }
    }
}
