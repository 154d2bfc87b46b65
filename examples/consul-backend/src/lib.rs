//! An adapter of [`ha_core::cas`] for the key-value store of Consul.
//!
//! Call [`register`] first in `main`, and connect to `consul://127.0.0.1:8500`. It talks plain HTTP
//! to the local agent, with the password of the URL as its ACL token. It does not use Consul
//! sessions, because those take 20 s or more to expire.

mod agent;

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{TryStreamExt, stream};
use ha_core::backend::{self, CustomScheme, UrlOptions};
use ha_core::cas::{
    CasBackend, CasSettings, CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched,
};
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, Secret, StoreUrl};

use agent::{Agent, Pair};

/// Consul accepts 512 KiB in a transaction, in which the value is written in base64.
const BYTES_MAX: usize = 380_000;

/// Makes `consul://` URLs work in this process.
///
/// # Errors
/// `InvalidInput` if it has already been called.
pub fn register() -> Result<(), Error> {
    backend::register(CustomScheme::hosts("consul", 8500, "consul://127.0.0.1:8500"), |url| {
        let store = ConsulStore::from_url(url)?;
        let settings = store.settings.clone();
        Ok(Arc::new(CasBackend::new(Arc::new(store), settings)))
    })
}

/// The address of an agent, and the settings of the backend on it.
#[derive(Debug)]
#[non_exhaustive]
pub struct ConsulStore {
    /// The limits of the backend.
    pub settings: CasSettings,
    address: String,
    token: Option<Secret>,
}

impl ConsulStore {
    /// Parses `consul://:token@host:port?first_use=grant&hold=30s`. Only the host is required.
    ///
    /// # Errors
    /// `InvalidInput` for an unknown option, a path, or more than one host.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let options = UrlOptions::new(url, &["first_use", "hold"])?;
        let ([host], "") = (url.hosts(), url.path()) else {
            let error = Error::new(ha_core::ErrorKind::InvalidInput, "use the store url").on(url);
            return Err(error.because("it takes the address of one agent, and no path"));
        };
        let mut settings = CasSettings::new("consul", BYTES_MAX);
        settings.hold = options.duration("hold")?.unwrap_or(settings.hold);
        settings.trusts_first_use =
            options.choice("first_use", &[("grant", true), ("hold", false)])? == Some(true);
        let address = if host.port().is_some() { host.to_string() } else { format!("{host}:8500") };
        Ok(Self { settings, address, token: url.password().cloned() })
    }
}

#[async_trait]
impl CasStore for ConsulStore {
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        // A namespace may contain `/` or `..`.
        let escape = |byte: u8| match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' => char::from(byte).to_string(),
            _ => format!("_{byte:02x}"),
        };
        let prefix = format!("ha/{}/", request.namespace.as_str().bytes().map(escape).collect::<String>());
        let agent = Agent::new(&self.address, self.token.clone(), Arc::clone(&request.runtime));
        Ok(Arc::new(ConsulObjects { agent, prefix }))
    }
}

/// The keys `ha/<namespace>/state` and `ha/<namespace>/lease/<session>`.
#[derive(Clone, Debug)]
struct ConsulObjects {
    agent: Agent,
    prefix: String,
}

impl ConsulObjects {
    fn key(&self, id: &ObjectId) -> String {
        match id {
            ObjectId::State => format!("{}state", self.prefix),
            ObjectId::Lease(session) => format!("{}lease/{session}", self.prefix),
        }
    }

    /// Reads the keys that begin with `start`. Returns their objects, and the index of the answer.
    async fn get(&self, start: &str, query: &str) -> Result<(Vec<Object>, u64), Error> {
        let object = |pair: Pair| {
            let id = match pair.key.strip_prefix(&self.prefix)? {
                "state" => ObjectId::State,
                name => ObjectId::Lease(SessionId::parse(name.strip_prefix("lease/")?).ok()?),
            };
            Some(Object::new(id, version(&pair), pair.value))
        };
        let (pairs, index) = self.agent.get(start, query).await?;
        Ok((pairs.into_iter().filter_map(object).collect(), index))
    }
}

#[async_trait]
impl Objects for ConsulObjects {
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        // Without `consistent`, a leader that was replaced may answer.
        Ok(self.get(&self.key(id), "consistent").await?.0.pop())
    }

    async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        // Indexes are never reused, so the one of the last write also identifies the incarnation.
        let index = expected.map_or(0, |version| version.change.parse().unwrap_or(u64::MAX));
        Ok(self.agent.check_and_set(&self.key(id), index, &content).await?.as_ref().map(version))
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        self.agent.delete(&self.key(&ObjectId::Lease(session.clone()))).await
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        Ok(self.get(&format!("{}lease/", self.prefix), "recurse&consistent").await?.0)
    }

    /// A blocking query returns all keys once one has changed, so this compares two responses.
    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        let start = self.prefix.clone() + if watched == Watched::State { "state" } else { "lease/" };
        let first = (self.clone(), start, 0, BTreeMap::<ObjectId, Version>::new());
        let answers = stream::try_unfold(first, |(this, start, index, mut before)| async move {
            let (objects, index) = this.get(&start, &format!("recurse&index={index}")).await?;
            let now = objects.iter().map(|object| (object.id.clone(), object.version.clone())).collect();
            let written =
                objects.into_iter().filter(|it| before.remove(&it.id).as_ref() != Some(&it.version));
            let mut updates: Vec<Update> = written.map(Update::Written).collect();
            updates.extend(before.into_keys().map(Update::Deleted));
            Ok::<_, Error>(Some((
                stream::iter(updates.into_iter().map(Ok)),
                (this, start, index.max(1), now),
            )))
        });
        Ok(Box::pin(answers.try_flatten()))
    }
}

fn version(pair: &Pair) -> Version {
    Version::new(pair.create_index, pair.modify_index)
}
