//! Where the tests happen.

use std::time::Duration;

use ha_conformance::servers::etcd::{Etcd, EtcdBuilder};
use ha_conformance::servers::need;
use ha_conformance::servers::testbed::Testbed;
pub(crate) use ha_conformance::servers::testbed::{LONG, NAMESPACE, Wrap, runtime, session};

pub(crate) use crate::url::{connect, url};

/// As short as the work of these tests allows: a frozen leader hangs its callers for 7 s.
pub(crate) const TTL: Duration = Duration::from_secs(3);

pub(crate) const TESTBED: Testbed<Etcd> = Testbed::new(url, connect, TTL);

/// Three members.
pub(crate) fn cluster() -> Etcd {
    start(Etcd::builder().members(3))
}

pub(crate) fn start(builder: EtcdBuilder) -> Etcd {
    need(builder.start())
}
