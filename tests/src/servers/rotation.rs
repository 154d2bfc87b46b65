//! Tests of passwords that change, for every store with a login.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_core::spi::Backend;
use ha_core::{Coordinator, CoordinatorBuilder, ErrorKind, PasswordSource, StoreUrl};
use tokio::time::{sleep, timeout};

use super::Folder;
use super::testbed::{LONG, NAMESPACE};
use crate::{InTime, timed_out};

/// Longer than logins share one result of a source.
const APART: Duration = Duration::from_millis(600);

/// A user of a store.
#[derive(Debug)]
pub struct Account {
    url: StoreUrl,
    password: &'static str,
    open: fn(&StoreUrl) -> Arc<dyn Backend>,
}

impl Account {
    /// `url` names the user, and the store accepts `password` for it. `open` builds the backend.
    #[must_use]
    pub fn new(url: &str, password: &'static str, open: fn(&StoreUrl) -> Arc<dyn Backend>) -> Self {
        Self { url: StoreUrl::parse(url).unwrap(), password, open }
    }

    /// A node whose password comes from `source`.
    pub fn node(&self, name: &str, source: PasswordSource) -> CoordinatorBuilder {
        let backend = (self.open)(&self.url.clone().with_password_source(source).unwrap());
        Coordinator::builder(backend).namespace(NAMESPACE).node(name).connect_timeout(LONG)
    }

    /// Tests that calls wait while the store and the password file disagree, and succeed once they
    /// agree. `rotate` gives the user the password that it gets, and ends the user's logins.
    pub async fn follow_a_file(&self, ttl: Duration, rotate: impl FnOnce(&str)) {
        const NEW: &str = "rotated-secret";
        let folder = Folder::new("password");
        let file = folder.path().join("password");
        fs::write(&file, format!("{}\n", self.password)).unwrap();
        let node = |name| self.node(name, PasswordSource::file(&file).unwrap()).ttl(ttl).connect();
        let running = node("running").await.unwrap();
        let held = running.mutex("held").unwrap().acquire_timeout(LONG).await.in_time();

        rotate(NEW);
        let (election, mutex) = (running.election("e").unwrap(), running.mutex("m").unwrap());
        let waiting = async { tokio::try_join!(election.campaign(), mutex.acquire()) };
        let catch_up = async {
            let refusal = node("new").await.unwrap_err();
            assert_eq!(refusal.kind(), ErrorKind::Denied, "{refusal}");
            assert!(!format!("{refusal:#?}").contains(self.password), "{refusal:#?}");
            fs::remove_file(&file).unwrap();
            held.lost().await;
            fs::write(&file, NEW).unwrap();
        };
        let both = Box::pin(async { tokio::join!(waiting, catch_up).0 });
        let granted = timeout(LONG, both).await;
        assert!(!held.is_valid(), "the grant outlives its session");
        let granted = granted.unwrap_or_else(|_| timed_out("the node does not log in again"));
        let (_leadership, guard) = granted.expect("a call failed during the rotation");
        assert!(guard.token() > held.token());
    }

    /// Tests that a session keeps its grants while its password function fails, panics and blocks.
    /// `disconnect` makes the node log in again.
    pub async fn outlast_a_broken_function(&self, disconnect: impl Fn()) {
        let (round, called_in) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let (password, now, called) = (self.password, Arc::clone(&round), Arc::clone(&called_in));
        let source = PasswordSource::from_fn(move || {
            let round = now.load(Ordering::SeqCst);
            called.store(round, Ordering::SeqCst);
            match round {
                0 => Ok(password.to_owned()),
                1 => Err("the vault is sealed".into()),
                2 => std::panic::resume_unwind(Box::new("the password function panics on purpose")),
                _ => block(),
            }
        });
        let node = self.node("node", source).ttl(Duration::from_secs(30)).connect().await.unwrap();
        let held = node.mutex("held").unwrap().acquire_timeout(LONG).await.in_time();
        for broken in 1..=3 {
            round.store(broken, Ordering::SeqCst);
            let log_in_again = async {
                while called_in.load(Ordering::SeqCst) != broken {
                    sleep(APART).await;
                    disconnect();
                    node.mutex("m").unwrap().acquire().await.unwrap().release().await.unwrap();
                }
            };
            timeout(LONG, Box::pin(log_in_again))
                .await
                .unwrap_or_else(|_| timed_out("the function is not called, or the login waits"));
            assert!(held.is_valid(), "the session was lost in round {broken}");
        }
        held.release().await.unwrap();
    }

    /// Tests that `connect` names a password function that fails or blocks from the start.
    pub async fn name_a_broken_function(&self) {
        let refusal = async |source, says: &str| {
            let node = self.node("unborn", source).connect_timeout(Duration::from_secs(5));
            let error = node.connect().await.unwrap_err();
            assert!(error.kind() == ErrorKind::Unavailable && error.reason().contains(says), "{error}");
        };
        tokio::join!(
            refusal(PasswordSource::from_fn(|| Err("the vault is sealed".into())), "the vault is sealed"),
            refusal(PasswordSource::from_fn(|| block()), "the password function gives no password"),
        );
    }
}

fn block() -> ! {
    loop {
        std::thread::park();
    }
}
