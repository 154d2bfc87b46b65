//! The clients through which a test program can reach its server, and the builds that have them.

use std::process::Command;

use crate::failure::Failure;
use crate::setup;
use crate::workspace::Workspace;

/// The client that a test program uses to reach its server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Transport {
    /// What the backend uses if the URL names no client.
    Default,
    /// The crate `etcd-client`, which the packages use. The URL names it, so a build that lacks it
    /// fails instead of testing the other transport.
    EtcdClient,
    /// Our own client for etcd, which a build without `protoc` uses.
    OwnEtcdClient,
    ZookeeperClient,
    Kube,
}

impl Transport {
    /// The build that includes this transport.
    pub(crate) fn build(self) -> Build {
        if self == Self::Kube { Build::WithKube } else { Build::Usual }
    }

    /// The variable that makes a test program add this transport to its URLs.
    pub(crate) fn variable(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Default | Self::Kube => None,
            Self::EtcdClient => Some(("HA_TEST_ETCD_CLIENT", "etcd-client")),
            Self::OwnEtcdClient => Some(("HA_TEST_ETCD_CLIENT", "own")),
            Self::ZookeeperClient => Some(("HA_TEST_ZK_CLIENT", "zookeeper-client")),
        }
    }
}

/// A choice of members and features.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Build {
    /// The default members.
    Usual,
    /// Also the members and features that need `kube`, which takes minutes to build.
    WithKube,
}

impl Build {
    /// `cargo` on these members. It adds `etcd-client` and its `protoc`, if `workspace` asks for it.
    pub(crate) fn cargo(self, workspace: &Workspace, subcommand: &[&str]) -> Result<Command, Failure> {
        let mut cargo = workspace.cargo_on_all(subcommand);
        if self == Self::WithKube {
            cargo.args(["--workspace", "--features=hactl/kubernetes,ha-python/kubernetes"]);
        }
        if workspace.has_etcd_client() {
            cargo.arg("--features=ha-backend-etcd/etcd-client").env("PROTOC", setup::protoc(workspace)?);
        }
        Ok(cargo)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command;

    #[test]
    fn only_a_workspace_that_asks_for_it_needs_protoc() {
        for build in [Build::Usual, Build::WithKube] {
            let line = command::line(&build.cargo(&Workspace::load().unwrap(), &["test"]).unwrap());
            assert!(!line.contains("PROTOC") && !line.contains("etcd-client"), "{line}");
        }
    }
}
