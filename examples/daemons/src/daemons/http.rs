//! The HTTP client of the daemons. It speaks plain HTTP, and does not follow redirects.

use std::time::Duration;

use anyhow::{Context as _, Result};
use axum::body::{Body, to_bytes};
use axum::http::{Request, Response, StatusCode, request};
use hyper_util::client::legacy::{self, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use serde_json::Value as Json;

/// The largest response body that the client reads.
const ANSWER_BYTES: usize = 1 << 20;

/// Sends requests over pooled connections. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Client {
    client: legacy::Client<HttpConnector, Body>,
    timeout: Duration,
}

impl Client {
    /// Makes a client with this timeout for each request.
    #[must_use]
    pub fn new(timeout: Duration) -> Self {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        Self { client: legacy::Client::builder(TokioExecutor::new()).build(connector), timeout }
    }

    /// Sends a `GET` request to `url`.
    ///
    /// # Errors
    /// As [`send`](Self::send).
    pub async fn get(&self, url: &str) -> Result<(StatusCode, Json)> {
        self.send(Request::get(url), None).await
    }

    /// Sends a request, and reads the response. A body that is not JSON becomes a JSON string.
    ///
    /// # Errors
    /// When the URL is bad, the connection breaks, or the response is late or longer than 1 MiB.
    pub async fn send(&self, request: request::Builder, body: Option<&Json>) -> Result<(StatusCode, Json)> {
        let request = match body {
            Some(body) => request.header("content-type", "application/json").body(body.to_string().into())?,
            None => request.body(Body::empty())?,
        };
        let answer = self.open(request).await?;
        let (status, body) = (answer.status(), to_bytes(answer.into_body(), ANSWER_BYTES));
        let body =
            tokio::time::timeout(self.timeout, body).await.context("reading the response timed out")??;
        Ok((status, json_or_text(&body)))
    }

    /// Sends a request, and returns the response with its headers and an unread body.
    ///
    /// # Errors
    /// When the URL is bad, the connection breaks, or the response is late.
    pub async fn open(&self, request: Request<Body>) -> Result<Response<Body>> {
        let answer = tokio::time::timeout(self.timeout, self.client.request(request));
        Ok(answer.await.context("the request timed out")??.map(Body::new))
    }
}

pub(super) fn json_or_text(bytes: &[u8]) -> Json {
    serde_json::from_slice(bytes).unwrap_or_else(|_| text(bytes).into())
}

/// Decodes `bytes`. Invalid UTF-8 is escaped as in `\xe9`, so that different inputs stay different.
pub(super) fn text(bytes: &[u8]) -> String {
    bytes.utf8_chunks().map(|chunk| format!("{}{}", chunk.valid(), chunk.invalid().escape_ascii())).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn bytes_that_are_no_utf_8_are_not_replaced() {
        assert_eq!(super::json_or_text(b"caf\xe9 \xc3\xa9"), r"caf\xe9 é");
    }
}
