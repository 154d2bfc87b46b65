//! Reads the quota of a member from its page `/metrics`. Before etcd 3.6, no gRPC call shows it.

use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tower::{BoxError, Service};

use super::connection::Endpoint;
use super::connector::Connector;

/// The page has about 150 KiB.
const PAGE_MAX: u64 = 4 << 20;

/// Returns the quota in bytes. Connecting may take `timeout`; the caller bounds the rest.
pub(crate) async fn read(endpoint: &Endpoint, timeout: Duration) -> Result<u64, BoxError> {
    let tls = endpoint.tls.as_ref().map(|tls| tls.client_for(b"http/1.1")).transpose()?;
    let uri = format!("http://{}", endpoint.address).parse()?;
    let connecting = Connector::new(timeout, Duration::from_secs(10), tls, 0).call(uri);
    let mut stream = connecting.await?.into_inner();
    // The answer to HTTP/1.0 has no chunks, so its lines can be read as they come.
    stream
        .write_all(format!("GET /metrics HTTP/1.0\r\nHost: {}\r\n\r\n", endpoint.address).as_bytes())
        .await?;
    stream.flush().await?;
    let mut lines = BufReader::new(stream.take(PAGE_MAX)).lines();
    while let Some(line) = lines.next_line().await? {
        if let Some(number) = line.strip_prefix("etcd_server_quota_backend_bytes ") {
            let bytes: f64 = number.trim().parse()?;
            return if bytes >= 1.0 { Ok(bytes as u64) } else { Err("the quota is turned off".into()) };
        }
    }
    Err("the member does not serve its metrics on this port".into())
}
