//! Short programs that use up the write budget of the compare-and-swap backend, as on Kubernetes.

use super::BUDGETS_ARE_SHARED;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::cas::{CasBackend, CasSettings};
use ha_core::work_set::Item;
use ha_core::{Coordinator, Error};

use super::scene::Scene;
use super::{NAME, Node};
use crate::sim::world::objects::SimObjects;

const KILL_AT: Duration = Duration::from_secs(50);
const ITEMS: &str = "items";

impl Node {
    pub(super) async fn connect_within_budget(&self, name: &str) -> Coordinator {
        let mut settings = CasSettings::new("simulated", 1 << 20);
        // The real burst only takes longer to use up.
        settings.write_burst = 4 << 20;
        settings.trusts_first_use = true;
        loop {
            let objects = SimObjects {
                cluster: Arc::clone(&self.cluster),
                store: Arc::clone(&self.own.objects),
                link: Arc::clone(&self.process.link),
            };
            let backend = Arc::new(CasBackend::new(Arc::new(objects), settings.clone()));
            if let Ok(node) = self.cluster.builder(&self.process, backend).node(name).connect().await {
                return node;
            }
            self.sleep(Duration::from_millis(100)).await;
        }
    }

    pub(super) async fn work_within_budget(&self, node: &Coordinator) -> Result<(), Error> {
        if self.process.index == 0 {
            self.sleep_until(KILL_AT).await;
            self.crash(&self.process, None);
            return std::future::pending().await;
        }
        self.sleep_until(Scene::SICK_AT).await;
        node.work_set::<u8>(ITEMS)?.run_with(1, (), |(), _| self.attempt(Duration::from_millis(500))).await
    }

    /// Runs three loops of a program that takes a lock, and counts the items that are done meanwhile.
    pub(super) async fn use_up_budget(&self, node: &Coordinator) -> Result<(), Error> {
        let work = node.work_set::<u8>(ITEMS)?;
        work.add_all((0..400).map(|number| Item::new(format!("{number:030}"), 0))).await?;
        let run_in_loop = async |number: usize| {
            self.sleep_until(Scene::SICK_AT).await;
            loop {
                let program = self.connect_within_budget(&format!("program-{number}")).await;
                if let Ok(guard) = async { program.mutex(&format!("{NAME}-{number}"))?.acquire().await }.await
                {
                    self.sleep(Duration::from_millis(500)).await;
                    drop(guard.release().await);
                }
                drop(program.shutdown(Duration::from_secs(5)).await);
            }
        };
        let count = async {
            self.sleep_until(KILL_AT).await;
            let before = work.stats().await?.done;
            self.sleep(Duration::from_secs(60)).await;
            let done = work.stats().await?.done - before;
            if done < 10 {
                self.truth().violation(format!("{BUDGETS_ARE_SHARED}: {done} items are done in a minute"));
            }
            Ok(())
        };
        tokio::select! {
            biased;
            counted = count => counted,
            _ = join_all((0..3).map(run_in_loop)) => Ok(()),
        }
    }
}
