//! The ways to put old state back, on Redis and on Valkey.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::servers::{Proxy, need};
use ha_core::ErrorKind;
use ha_core::spi::{Collection, Committed, Name, Naming, Session, Txn};

use crate::site::{self, Test};

pub(crate) const TESTS: &[Test] = &[
    ("restore::an_old_rdb_file_begins_a_generation", || is_noticed_by_all(Way::Rdb)),
    ("restore::an_old_append_only_file_begins_a_generation", || is_noticed_by_all(Way::Aof)),
    ("restore::a_reload_is_noticed_only_by_a_process_that_saw_more", || is_noticed_by_holders(Way::Reload)),
    ("restore::restored_keys_are_noticed_only_by_a_process_that_saw_more", || {
        is_noticed_by_holders(Way::Keys)
    }),
    ("restore::a_swap_is_noticed_only_by_a_process_that_saw_more", || is_noticed_by_holders(Way::Swap)),
];

const PROGRAMS: [&str; 2] = ["redis-server", "valkey-server"];

/// Keeps the `DUMP` of each key in the database 1. A script does it, because dumps are binary.
const DUMP: &str = "for _, key in ipairs(redis.call('KEYS', '*')) do \
    local dump = redis.call('DUMP', key) \
    redis.call('SELECT', 1) redis.call('SET', key, dump) redis.call('SELECT', 0) end";
const RESTORE: &str = "redis.call('SELECT', 1) for _, key in ipairs(redis.call('KEYS', '*')) do \
    local dump = redis.call('GET', key) \
    redis.call('SELECT', 0) redis.call('RESTORE', key, 0, dump, 'REPLACE') redis.call('SELECT', 1) end";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Rdb,
    Aof,
    Reload,
    Keys,
    Swap,
}

impl Way {
    fn back_up(self, server: &Member) {
        match self {
            Self::Rdb | Self::Reload => drop(server.tell(&["SAVE"])),
            Self::Aof => copy(&folder(server).join("appendonlydir"), &folder(server).join("backup")),
            Self::Keys => drop(server.tell(&["EVAL", DUMP, "0"])),
            Self::Swap => {
                for key in server.tell(&["KEYS", "*"]) {
                    server.tell(&["COPY", &key, &key, "DB", "1"]);
                }
            }
        }
    }

    fn restore(self, server: &Member) {
        match self {
            Self::Rdb | Self::Aof => {
                let folder = folder(server);
                server.kill();
                if self == Self::Aof {
                    copy(&folder.join("backup"), &folder.join("appendonlydir"));
                }
                server.start();
            }
            Self::Reload => drop(server.tell(&["DEBUG", "RELOAD", "NOSAVE"])),
            Self::Keys => drop(server.tell(&["EVAL", RESTORE, "0"])),
            Self::Swap => drop(server.tell(&["SWAPDB", "0", "1"])),
        }
    }
}

fn folder(server: &Member) -> PathBuf {
    server.tell(&["CONFIG", "GET", "dir"]).remove(1).into()
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-aT").args([from, to]).status().unwrap().success());
}

async fn take(session: &dyn Session, name: &str) -> Result<Committed, ha_core::Error> {
    let key = Collection::parse(&["things"])?.key(Name::parse(name)?);
    let outcome = session.commit(Txn::new().create_owned(key, "", Naming::Reusable)).await?;
    Ok(outcome.committed().unwrap())
}

/// A server that has forgotten the grant of a holder.
struct Restored {
    redis: Redis,
    holder: Arc<dyn Session>,
    /// Cuts the holder off. Otherwise its background requests would reveal the rollback.
    proxy: Proxy,
    forgotten: Committed,
}

impl Restored {
    async fn by(way: Way, program: &str) -> Self {
        let builder = Redis::builder().program(program).setting("enable-debug-command yes");
        let builder = if way == Way::Aof {
            builder.setting("appendfsync always")
        } else {
            builder.without_persistence()
        };
        let redis = need(builder.start());
        let server = redis.server(0);
        let proxy = Proxy::start(server.address());
        let holder = new_process(proxy.address()).await;
        take(&*holder, "kept").await.unwrap();
        way.back_up(server);
        let forgotten = take(&*holder, "lost").await.unwrap();
        proxy.cut();
        way.restore(server);
        assert_ne!(server.tell(&["DBSIZE"]), ["0"], "nothing was restored");
        Self { redis, holder, proxy, forgotten }
    }

    async fn holds_grants_back(&self) {
        let next = new_process(self.redis.server(0).address()).await;
        assert_eq!(take(&*next, "lost").await.unwrap_err().kind(), ErrorKind::Recovering);
        assert!(next.renew().await.unwrap().lineage.generation() > self.forgotten.lineage.generation());
    }
}

async fn new_process(address: SocketAddr) -> Arc<dyn Session> {
    site::session(&format!("redis://{address}?first_use=grant&timeout=10s"), "node").await
}

fn is_noticed_by_all(way: Way) {
    for program in PROGRAMS {
        site::runtime().block_on(async { Restored::by(way, program).await.holds_grants_back().await });
    }
}

fn is_noticed_by_holders(way: Way) {
    for program in PROGRAMS {
        site::runtime().block_on(async {
            let restored = Restored::by(way, program).await;
            restored.proxy.heal();
            restored.holder.renew().await.unwrap();
            restored.holds_grants_back().await;

            let restored = Restored::by(way, program).await;
            let next = take(&*new_process(restored.redis.server(0).address()).await, "lost").await;
            let next = next.expect("the server has noticed, so the documentation may promise more");
            assert!(next.revision > restored.forgotten.revision, "a token has come again");
        });
    }
}
