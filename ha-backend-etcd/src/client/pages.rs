//! Reads the HTTP pages of a member. They show its quota and compaction, which no gRPC call does.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tower::{BoxError, Service};

use super::connection::Endpoint;
use super::connector::Connector;

/// The page `/metrics` has about 150 KiB.
const PAGE_MAX: u64 = 4 << 20;

/// Returns the response with its headers. Connecting may take `timeout`; the caller bounds the rest.
pub(crate) async fn read(endpoint: &Endpoint, path: &str, timeout: Duration) -> Result<String, BoxError> {
    let tls = endpoint.tls.as_ref().map(|tls| tls.client_for(b"http/1.1")).transpose()?;
    let uri = format!("http://{}", endpoint.address).parse()?;
    let connecting =
        Connector::new(timeout, Duration::from_secs(10), tls, endpoint.resolver.clone(), 0).call(uri);
    let mut stream = connecting.await?.into_inner();
    // The answer to HTTP/1.0 has no chunks, so its lines are whole.
    stream.write_all(format!("GET {path} HTTP/1.0\r\nHost: {}\r\n\r\n", endpoint.address).as_bytes()).await?;
    stream.flush().await?;
    let mut page = Vec::new();
    stream.take(PAGE_MAX).read_to_end(&mut page).await?;
    Ok(String::from_utf8_lossy(&page).into_owned())
}

/// The value of a metric without labels.
pub(crate) fn metric(page: &str, name: &str) -> Option<f64> {
    page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))?.trim().parse().ok()
}

/// The value of a flag in the command line that `/debug/vars` shows.
pub(crate) fn flag<'a>(page: &'a str, name: &str) -> Option<&'a str> {
    let line = page.lines().find(|line| line.starts_with("\"cmdline\""))?;
    let mut words = line.split(['"', ',', '=']).filter(|word| !word.is_empty());
    words.find(|word| word.trim_start_matches('-') == name)?;
    words.next()
}
