//! The bytes between us and a server: over TCP, TLS, or a socket of this machine.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ha_core::Error;
use ha_core::runtime::{Runtime, within};
use ha_core::tls::TlsClient;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream, lookup_host};
use tokio_util::sync::CancellationToken;

use crate::config::RedisConfig;
use crate::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::site::Address;
use crate::tls::RedisTls;

/// Both directions.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// After so long without a word the system asks the other side whether it is there, and again after each pause. Routers and
/// load balancers forget a connection that is silent for some minutes, and the next request would be lost on it.
const SILENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_secs(10);

/// Opens connections as a configuration says.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    pub(crate) config: Arc<RedisConfig>,
    pub(crate) runtime: Arc<dyn Runtime>,
}

impl Dialer {
    /// Reads the files for TLS again, since certificates are renewed while a session lives.
    pub(crate) fn security(&self) -> Result<Option<TlsClient>, Failure> {
        // The files may be half renewed, so the failure is transient.
        let failed = |error: Error| Failure::new(FailureKind::NotSent, error);
        self.config.tls.as_ref().map(RedisTls::load).transpose().map_err(failed)
    }

    /// Opens a connection and sends nothing on it. It ends when `broken` is cancelled.
    pub(crate) async fn dial(
        &self,
        address: &Address,
        security: Option<TlsClient>,
        broken: CancellationToken,
    ) -> Result<Connection, Failure> {
        let connecting = Box::pin(async {
            connect(address, security.as_ref(), self.runtime.random()).await.map_err(|error| {
                Failure::new(FailureKind::NotSent, format_args!("cannot connect to {address}: {error}"))
            })
        });
        let stream = self.in_time(address, self.config.timeout, connecting).await?;
        Ok(Connection::start(stream, &*self.runtime, broken))
    }

    /// Gives `asking` up after `limit`. It must change nothing on the server.
    pub(crate) async fn in_time<T>(
        &self,
        address: &Address,
        limit: Duration,
        asking: impl Future<Output = Result<T, Failure>> + Send,
    ) -> Result<T, Failure> {
        within(&*self.runtime, limit, asking).await.unwrap_or_else(|| {
            Err(Failure::new(FailureKind::NotSent, format_args!("{address} does not answer in {limit:?}")))
        })
    }
}

/// Connects, without a time limit of its own.
///
/// A name may lead to several servers, of which one is the primary. `random` says which of them is tried first.
async fn connect(
    address: &Address,
    security: Option<&TlsClient>,
    random: u64,
) -> io::Result<Box<dyn Duplex>> {
    let (host, port) = match address {
        Address::Socket(path) => return Ok(Box::new(UnixStream::connect(path).await?)),
        Address::Tcp { host, port } => (host.as_str(), *port),
    };
    let mut places: Vec<SocketAddr> = lookup_host((host, port)).await?.collect();
    mix(&mut places, random);
    let stream = TcpStream::connect(&places[..]).await?;
    SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(SILENCE).with_interval(PAUSE))?;
    // A request is one packet; nothing is gained by waiting for more.
    stream.set_nodelay(true)?;
    match security {
        Some(tls) => Ok(Box::new(tls.connect(host, stream).await?)),
        None => Ok(Box::new(stream)),
    }
}

/// Lets one of `places` be the first, by chance. The system sorts them by how well they are reached, so IPv6 and IPv4 stay apart.
fn mix(places: &mut [SocketAddr], random: u64) {
    let is_v4 = places.first().is_some_and(SocketAddr::is_ipv4);
    let alike = places.iter().take_while(|place| place.is_ipv4() == is_v4).count();
    let first = usize::try_from(random >> 32).unwrap_or(0) % alike.max(1);
    places[..alike].rotate_left(first);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::net::SocketAddr;

    use super::mix;

    #[test]
    fn each_server_of_a_name_has_its_turn_and_the_family_that_the_system_prefers_stays_first() {
        let places: [SocketAddr; 4] =
            ["[::1]:1", "[::2]:1", "10.0.0.1:1", "10.0.0.2:1"].map(|place| place.parse().unwrap());
        let first = |random: u64| {
            let mut places = places;
            mix(&mut places, random << 32);
            places[0]
        };
        assert_eq!((0..9).map(first).collect::<BTreeSet<_>>(), places[..2].iter().copied().collect());
        mix(&mut [], 7);
    }
}
