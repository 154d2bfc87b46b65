//! The client crates that a backend can use instead of its own transport.

use std::process::Command;

use crate::failure::Failure;
use crate::setup;
use crate::workspace::Workspace;

/// The client that a test program is built with and uses to reach its server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Transport {
    /// The transports of the features `etcd`, `zk` and `redis`.
    Default,
    /// It is used whenever it is compiled in, so it needs a separate build.
    EtcdClient,
    /// The default build includes it, and the URL selects it.
    ZookeeperClient,
    /// The crate `kube`, which the default build leaves out.
    Kube,
}

impl Transport {
    /// The transport whose build includes this one.
    pub(crate) fn build(self) -> Self {
        if self == Self::ZookeeperClient { Self::Default } else { self }
    }

    /// `cargo` on all members, with the features and the tools of this transport.
    pub(crate) fn cargo(self, workspace: &Workspace, subcommand: &[&str]) -> Result<Command, Failure> {
        match self {
            Self::Default | Self::ZookeeperClient => Ok(workspace.cargo_on_all(subcommand)),
            Self::EtcdClient => with_etcd_client(workspace, workspace.cargo_on_all(subcommand)),
            Self::Kube => Ok(workspace.cargo_with_kubernetes(subcommand)),
        }
    }

    /// The suffix of a program's command line in the log.
    pub(crate) fn remark(self) -> &'static str {
        match self {
            Self::Default | Self::Kube => "",
            Self::EtcdClient => "  # on etcd-client",
            Self::ZookeeperClient => "  # on zookeeper-client",
        }
    }

    /// The variable that makes a test program choose it.
    pub(crate) fn variable(self) -> Option<(&'static str, &'static str)> {
        (self == Self::ZookeeperClient).then_some(("HA_TEST_ZK_CLIENT", "zookeeper-client"))
    }
}

/// Adds the feature `etcd-client` and its `protoc` to a command of cargo.
pub(crate) fn with_etcd_client(workspace: &Workspace, mut cargo: Command) -> Result<Command, Failure> {
    cargo.args(["--features", "ha-backend-etcd/etcd-client"]).env("PROTOC", setup::protoc(workspace)?);
    Ok(cargo)
}
