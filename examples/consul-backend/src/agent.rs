//! The three Consul HTTP API calls that the adapter needs.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use ha_core::runtime::Runtime;
use ha_core::{Error, ErrorKind, Secret};
use http::header::RETRY_AFTER;
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::json;

#[derive(Clone, Debug)]
pub(crate) struct Agent {
    client: Client<HttpConnector, Full<Bytes>>,
    address: String,
    token: Option<Secret>,
    runtime: Arc<dyn Runtime>,
}

/// A key with its value.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Pair {
    pub(crate) key: String,
    #[serde(deserialize_with = "from_base64")]
    pub(crate) value: Vec<u8>,
    pub(crate) create_index: u64,
    pub(crate) modify_index: u64,
}

impl Agent {
    pub(crate) fn new(address: &str, token: Option<Secret>, runtime: Arc<dyn Runtime>) -> Self {
        Self {
            client: Client::builder(TokioExecutor::new()).build_http(),
            address: address.to_owned(),
            token,
            runtime,
        }
    }

    /// Returns the pairs, and the index at which the next blocking query waits.
    pub(crate) async fn get(&self, key: &str, query: &str) -> Result<(Vec<Pair>, u64), Error> {
        let answer = self.send(Method::GET, &format!("kv/{key}?{query}"), String::new()).await?;
        let index = answer.headers().get("x-consul-index").and_then(|it| it.to_str().ok()?.parse().ok());
        let index =
            index.ok_or_else(|| self.error(ErrorKind::Incompatible).because("it is no Consul agent"))?;
        Ok((if answer.status() == StatusCode::NOT_FOUND { Vec::new() } else { self.parse(&answer)? }, index))
    }

    /// Writes the key if its last write had `index`, or creates it with 0. Only a transaction
    /// reports the new index.
    pub(crate) async fn check_and_set(
        &self,
        key: &str,
        index: u64,
        value: &[u8],
    ) -> Result<Option<Pair>, Error> {
        #[derive(Deserialize)]
        #[serde(rename_all = "PascalCase")]
        struct Answer {
            results: Option<[Written; 1]>,
            errors: Option<serde_json::Value>,
        }
        #[derive(Deserialize)]
        struct Written {
            #[serde(rename = "KV")]
            pair: Pair,
        }
        let value = BASE64_STANDARD.encode(value);
        // Consul skips a write that changes nothing, yet reports a new index. So the flags change.
        let write = json!({ "Verb": "cas", "Key": key, "Index": index, "Flags": index, "Value": value });
        let body = json!([{ "KV": write }]);
        let answer: Answer = self.parse(&self.send(Method::PUT, "txn", body.to_string()).await?)?;
        match (answer.results, answer.errors.unwrap_or_default().to_string()) {
            (Some([written]), _) => Ok(Some(written.pair)),
            (None, errors) if errors.contains("index is stale") => Ok(None),
            (None, errors) => Err(self.error(ErrorKind::Denied).because(errors)),
        }
    }

    pub(crate) async fn delete(&self, key: &str) -> Result<(), Error> {
        self.send(Method::DELETE, &format!("kv/{key}"), String::new()).await.map(drop)
    }

    async fn send(&self, method: Method, path: &str, body: String) -> Result<Response<Bytes>, Error> {
        let mut request = Request::builder().method(method).uri(format!("http://{}/v1/{path}", self.address));
        if let Some(token) = &self.token {
            request = request.header("x-consul-token", token.expose());
        }
        let request = request
            .body(Full::from(body))
            .map_err(|it| self.error(ErrorKind::InvalidInput).with_source(it))?;
        // The agent may have executed a request whose answer is missing.
        let unknown = || self.error(ErrorKind::Unavailable);
        let (head, body) =
            self.client.request(request).await.map_err(|it| unknown().with_source(it))?.into_parts();
        let body = body.collect().await.map_err(|it| unknown().with_source(it))?.to_bytes();
        let kind = match head.status.as_u16() {
            200 | 404 | 409 => return Ok(Response::from_parts(head, body)),
            403 => ErrorKind::Denied,
            413 => ErrorKind::TooLarge,
            _ => ErrorKind::Unavailable,
        };
        let error = self.error(kind).because(format_args!(
            "{}: {:.200}",
            head.status,
            String::from_utf8_lossy(&body)
        ));
        let pause = head.headers.get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse::<u32>().ok());
        let until = pause.map(|seconds| self.runtime.now() + Duration::from_secs(seconds.into()));
        Err(until.into_iter().fold(error, Error::with_until))
    }

    fn parse<T: DeserializeOwned>(&self, answer: &Response<Bytes>) -> Result<T, Error> {
        serde_json::from_slice(answer.body())
            .map_err(|cause| self.error(ErrorKind::Unavailable).with_source(cause))
    }

    fn error(&self, kind: ErrorKind) -> Error {
        Error::new(kind, "call the Consul agent").on(&self.address)
    }
}

/// An empty value is `null`.
fn from_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    BASE64_STANDARD
        .decode(Option::<String>::deserialize(deserializer)?.unwrap_or_default())
        .map_err(D::Error::custom)
}
