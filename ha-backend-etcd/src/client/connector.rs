//! The socket of a connection: it resolves a name, and speaks TLS if the URL asks for it.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use ha_core::backend::Resolver;
use ha_core::runtime::BoxFuture;
use ha_core::tls::TlsClient;
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tower::{BoxError, Service};

/// A slower look-up serves a later attempt. It fails before the request times out, so that the error
/// names the step.
const LOOK_UP_TIMEOUT: Duration = Duration::from_millis(500);

/// A stream of bytes, with or without TLS.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// Makes one connection to a member.
#[derive(Clone)]
pub(super) struct Connector {
    tcp: HttpConnector<RotatingResolver>,
    tls: Option<TlsClient>,
    timeout: Duration,
}

impl Connector {
    /// Connecting may take `timeout`. TCP probes a silent connection every `keepalive`. `turn`
    /// chooses the first address of a name to try.
    pub(super) fn new(
        timeout: Duration,
        keepalive: Duration,
        tls: Option<TlsClient>,
        resolver: Resolver,
        turn: u64,
    ) -> Self {
        let mut tcp = HttpConnector::new_with_resolver(RotatingResolver { resolver, turn });
        // The connector must accept `https` too; TLS is added below.
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_keepalive(Some(keepalive));
        tcp.set_connect_timeout(Some(timeout));
        Self { tcp, tls, timeout }
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn ByteStream>>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Self::Response, BoxError>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.tcp.poll_ready(cx).map_err(Into::into)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let host = uri.host().unwrap_or_default().to_owned();
        let connecting = self.tcp.call(uri);
        let tls = self.tls.clone();
        let timeout = self.timeout;
        Box::pin(async move {
            let tcp = connecting.await?.into_inner();
            let bytes: Box<dyn ByteStream> = match tls {
                None => Box::new(tcp),
                Some(tls) => Box::new(tokio::time::timeout(timeout, tls.connect(&host, tcp)).await??),
            };
            Ok(TokioIo::new(bytes))
        })
    }
}

/// Resolves names, and lets each connection begin with another address.
///
/// One name may stand for several members. A frozen member still accepts connections, so a fixed
/// order would lead to it each time.
#[derive(Clone)]
struct RotatingResolver {
    resolver: Resolver,
    turn: u64,
}

impl Service<Name> for RotatingResolver {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let Self { resolver, turn } = self.clone();
        Box::pin(async move {
            // The connector sets the port.
            let addresses = resolver.resolve(name.as_str(), 0, LOOK_UP_TIMEOUT).await?;
            Ok(beginning_at(turn, addresses).into_iter())
        })
    }
}

/// Rotates the addresses so that the one whose turn it is comes first.
fn beginning_at(turn: u64, mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let count = u64::try_from(addresses.len().max(1)).unwrap_or(1);
    addresses.rotate_left(usize::try_from(turn % count).unwrap_or(0));
    addresses
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::beginning_at;

    #[test]
    fn each_connection_begins_with_another_address_of_a_name() {
        let address = |last| SocketAddr::from(([10, 0, 0, last], 2379));
        let addresses: Vec<_> = (0..3).map(address).collect();
        let first: Vec<_> = (5..9).map(|turn| beginning_at(turn, addresses.clone())[0]).collect();
        assert_eq!(first, [2, 0, 1, 2].map(address));
        assert_eq!(beginning_at(7, Vec::new()), []);
    }
}
