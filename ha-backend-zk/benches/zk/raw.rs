//! The client alone, doing what a recipe at least has to do.

use std::time::Duration;

use ha_backend_zk::raw::{Client, Watcher};
use ha_conformance::figures::{self, Failure, failed};

/// What is handed over.
const TURN: &str = "/raw-turn";
const TRIP: &str = "/raw-round-trip";

pub(crate) struct Raw {
    client: Client,
}

impl Raw {
    async fn enter(&self, queue: &str) -> Result<(String, Vec<String>), Failure> {
        let (directory, prefix) = (format!("/{queue}"), format!("/{queue}/place-"));
        let (created, children) =
            tokio::join!(biased; self.client.own_in_order(&prefix), self.client.children(&directory));
        Ok((created?.replacen(&format!("{directory}/"), "", 1), children?))
    }
}

impl figures::Raw for Raw {
    type Turn = Watcher;

    async fn connect(address: &str) -> Result<Self, Failure> {
        let client = Client::connect(&[address.to_owned()], Duration::from_secs(10)).await?;
        let raw = Self { client };
        raw.prepare(&TRIP[1..]).await?;
        Ok(raw)
    }

    async fn prepare(&self, queue: &str) -> Result<(), Failure> {
        Ok(self.client.create(&format!("/{queue}"), b"").await?)
    }

    /// Creates a queue entry and lists the queue in one round trip, then deletes the entry.
    async fn pair(&self, queue: &str) -> Result<(), Failure> {
        let (place, names) = self.enter(queue).await?;
        if names.iter().any(|name| *name < place) {
            return Err(failed("take a lock that nobody else wants"));
        }
        Ok(self.client.delete(&format!("/{queue}/{place}")).await?)
    }

    /// The usual recipe: each waiter watches its predecessor.
    async fn contended_pair(&self, queue: &str) -> Result<(), Failure> {
        let (place, mut names) = self.enter(queue).await?;
        while let Some(before) = names.into_iter().filter(|name| *name < place).max() {
            if let Some(watcher) = self.client.watch(&format!("/{queue}/{before}")).await? {
                watcher.changed().await;
            }
            // The one before may have died in the middle of the queue.
            names = self.client.children(&format!("/{queue}")).await?;
        }
        Ok(self.client.delete(&format!("/{queue}/{place}")).await?)
    }

    async fn round_trip(&self) -> Result<(), Failure> {
        Ok(self.client.check_and_write(TRIP).await?)
    }

    async fn await_turn(&self) -> Result<Watcher, Failure> {
        self.client.own(TURN).await?;
        self.client.watch(TURN).await?.ok_or_else(|| failed("find the turn that was taken"))
    }

    async fn hand_over(&self, next: &Self, turn: Watcher) -> Result<(), Failure> {
        let created = async {
            turn.changed().await;
            next.client.own(TURN).await
        };
        tokio::try_join!(self.client.delete(TURN), created)?;
        Ok(())
    }

    async fn add(&self, names: &[String], value: &[u8]) -> Result<(), Failure> {
        Ok(self.client.create_all(&paths(names), value).await?)
    }

    async fn claim_and_complete(&self, names: &[String], value: &[u8]) -> Result<(), Failure> {
        for version in 0..2 {
            self.client.write_all(&paths(names), value, version).await?;
        }
        Ok(())
    }
}

fn paths(names: &[String]) -> Vec<String> {
    names.iter().map(|name| format!("/{name}")).collect()
}
