//! Where the tests happen.

use std::sync::Arc;
use std::time::Duration;

pub(crate) use ha_conformance::servers::Test;
use ha_conformance::servers::need;
use ha_conformance::servers::redis::{Redis, RedisBuilder};
use ha_conformance::servers::testbed::{self, Testbed};
pub(crate) use ha_conformance::servers::testbed::{LONG, NAMESPACE, grants, runtime};
use ha_core::spi::Session;

use crate::servers::{Servers, Topology, connect};

/// Longer than a failover takes, which begins a second after a primary has fallen silent.
pub(crate) const TTL: Duration = Duration::from_secs(6);

pub(crate) const TESTBED: Testbed<Servers> = Testbed::new(Servers::url, connect, TTL);

pub(crate) fn start(topology: Topology, builder: RedisBuilder) -> Servers {
    need(Servers::start(topology, builder))
}

/// One server.
pub(crate) fn one() -> Servers {
    start(Topology::One, Redis::builder())
}

/// A session of `node` at `url` that does not run out within a test.
pub(crate) async fn session(url: &str, node: &str) -> Arc<dyn Session> {
    testbed::session(&*connect(url), node).await
}
