//! `hactl partitions`: deletes partitions that no service uses any more.

use std::time::Duration;

use super::{Operator, steer};
use crate::failure::Result;
use crate::settings::{duration, name};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Deletes partitions that have no member; the name can then be used with any count
    Delete {
        #[arg(value_parser = name)]
        name: String,
        /// How long to wait for members that are still leaving
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s")]
        wait: Duration,
    },
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let Self::Delete { name, wait } = self;
        operator.warn_if_held_back();
        steer::report(operator, operator.node.steer().timeout(wait).delete_partitions(&name).await?)
    }
}
