//! Where the tests happen.

use std::time::Duration;

use ha_conformance::servers::need;
use ha_conformance::servers::testbed::Testbed;
pub(crate) use ha_conformance::servers::testbed::{LONG, NAMESPACE, Wrap, runtime, session};
use ha_conformance::servers::zookeeper::ZooKeeper;

pub(crate) use crate::url::{connect, url};

/// A grant survives an outage of a third of it. The others miss a frozen leader after two seconds.
pub(crate) const TTL: Duration = Duration::from_secs(15);

pub(crate) const TESTBED: Testbed<ZooKeeper> = Testbed::new(url, connect, TTL);

/// Three servers.
pub(crate) fn ensemble() -> ZooKeeper {
    servers(3)
}

/// So many servers, which know each other.
pub(crate) fn servers(members: usize) -> ZooKeeper {
    need(ZooKeeper::builder().members(members).start())
}
