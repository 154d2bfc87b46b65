//! Partitions that restart all the time, on a store whose values hold only a few tokens.

use super::RESTARTS_WEAR_NOTHING;
use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::partition::{OwnedPartition, Partitions};
use ha_core::{Coordinator, Error, Token};

use super::scene::{Recipe, Scene};
use super::truth::Run;
use super::{NAME, Node};

/// Three pages of tokens.
const COUNT: u32 = 150;
/// A record has a profile and a few sets. With a set for each of its partitions, it has twice as much.
const RECORD_BYTES_MAX: usize = 200;

impl Node {
    fn large_set(&self, node: &Coordinator) -> Result<Partitions, Error> {
        if self.scene().recipe == Recipe::Names {
            node.named_partitions(NAME)
        } else {
            node.partitions(NAME, COUNT)
        }
    }

    pub(super) async fn restart_partitions(&self, node: &Coordinator) -> Result<(), Error> {
        let set = self.large_set(node)?;
        let mut ownership = loop {
            match set.join().await {
                Ok(ownership) => break ownership,
                Err(_outage) => self.sleep(Duration::from_millis(200)).await,
            }
        };
        while let Some(owned) = ownership.next().await {
            let run = Run { process: self.process.clone(), grant: owned.grant(), is_useful: true };
            self.truth().start(&self.cluster, owned.partition().name(), run);
            self.spawn(self.clone().restart_soon(owned));
        }
        Ok(())
    }

    async fn restart_soon(self, owned: OwnedPartition) {
        let restart_at = self.now() + self.millis(100, 30_000);
        let restart = async {
            self.sleep_until(restart_at).await;
            if restart_at > self.scene().recovers_at() {
                std::future::pending().await
            }
        };
        tokio::select! {
            biased;
            _ = owned.lost() => {}
            () = owned.revoked() => {}
            () = restart => return owned.restart(),
        }
        if self.now() > Scene::SICK_AT && !self.scene().has_faults() {
            self.truth().violation(format!(
                "{RESTARTS_WEAR_NOTHING}: {owned:?} ends, although only others have restarted"
            ));
        }
    }

    /// Follows the layout all the time. In the end, compares it and a report with the grants.
    pub(super) async fn watch_records(&self, node: &Coordinator) -> Result<(), Error> {
        let set = self.large_set(node)?;
        let mut layouts = set.layouts();
        let is_named = self.scene().recipe == Recipe::Names;
        while self.now() < self.scene().recovers_at() + Duration::from_secs(15) {
            if is_named {
                // The store may lose the list.
                drop(set.names().set(1, (0..COUNT).map(|number| number.to_string())).await);
            }
            self.sleep(Duration::from_secs(2)).await;
        }
        self.sleep_until(self.scene().is_well_at()).await;
        let grants = self.truth().grants(&self.cluster);
        let granted = BTreeMap::from_iter(grants.iter().map(|(name, grant)| (name.clone(), grant.token())));
        let (Some(layout), Some(info)) = (layouts.next().await, node.inspect().partitions(NAME).await?.found)
        else {
            self.truth().violation(format!("{RESTARTS_WEAR_NOTHING}: the partitions are gone"));
            return Ok(());
        };
        let name_of = |number: u32| layout.name_of(number).map_or_else(|| number.to_string(), str::to_owned);
        let assigned = info.owners.iter().flat_map(|owner| &owner.assigned);
        let reported = BTreeMap::from_iter(assigned.map(|(number, token)| (name_of(*number), *token)));
        let shown: BTreeMap<String, Token> = (0..COUNT)
            .filter_map(|number| Some((name_of(number), layout.owner_of(number)?.token?)))
            .collect();
        if granted.len() != COUNT as usize || reported != granted || shown != granted {
            self.truth().violation(format!(
                "{RESTARTS_WEAR_NOTHING}: {granted:?} run, but reports have {reported:?} and {shown:?}"
            ));
        }
        self.check_sizes();
        Ok(())
    }

    /// After faults, a record may still have the names of its latest grants.
    fn check_sizes(&self) {
        let records = self.stored(&["partition", NAME, "assigned"]);
        let largest = records.iter().map(|record| record.value().len()).max().unwrap_or(0);
        if largest > RECORD_BYTES_MAX && !self.scene().has_faults() {
            self.truth().violation(format!("{RESTARTS_WEAR_NOTHING}: a record has {largest} bytes"));
        }
    }
}
