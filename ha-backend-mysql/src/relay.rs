//! Carries a TCP connection of the client library, and supervises its login.
//!
//! The library gives the password to any server that asks for it, cannot pin a certificate, and takes no stream
//! of ours. So it connects to a port on loopback that accepts one connection. The relay does the TLS, reads each
//! request of the login before the library does, and then copies bytes. ADR 50 has the reasons.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use ha_core::tls::TlsClient;
use ha_core::{ErrorKind, Secret};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::tls::{Tls, fingerprint};

const KEEPALIVE: Duration = Duration::from_secs(30);
const BUFFER_BYTES: usize = 64 << 10;
/// No packet of a login comes near this size.
const PACKET_MAX: usize = 64 << 10;

/// The part of the client's first packet before the user. Alone, it asks for TLS.
const HEAD_BYTES: usize = 32;
/// The capability of TLS, in the second byte of the capabilities.
const HAS_TLS: u8 = 0x08;

/// The first bytes of the server's packets.
const OK: u8 = 0x00;
const MORE: u8 = 0x01;
const SWITCH: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// The requests of `caching_sha2_password`. It needs the password itself after each restart of the server.
const CACHED: &[u8] = &[MORE, 3];
const UNCACHED: &[u8] = &[MORE, 4];

const NATIVE: &str = "mysql_native_password";
const SHA2: &str = "caching_sha2_password";

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The port that the library connects to.
#[derive(Debug)]
pub(crate) struct Relay {
    listener: TcpListener,
    /// The library sends it in front of the user, because any process of this machine could connect first.
    ticket: String,
}

/// The server of a login.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) host: &'a str,
    pub(crate) address: SocketAddr,
    pub(crate) tls: &'a Tls,
    /// `None` for plain text.
    pub(crate) client: Option<&'a TlsClient>,
    pub(crate) password: Option<&'a Secret>,
}

/// Why a login has failed before the server has judged it.
#[derive(Debug)]
pub(crate) struct Refusal {
    pub(crate) kind: ErrorKind,
    pub(crate) reason: String,
}

/// Both sides of a connection.
pub(crate) struct Link {
    library: Packets<TcpStream>,
    server: Packets<Box<dyn Stream>>,
    /// That of the server's certificate; `None` in plain text.
    fingerprint: Option<String>,
}

/// One side. The two number their packets differently, because the library does not see the request for TLS.
struct Packets<S> {
    stream: S,
    number: u8,
}

impl Relay {
    pub(crate) async fn listen() -> io::Result<Self> {
        let mut ticket = [0; 16];
        getrandom::fill(&mut ticket).map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Self { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?, ticket: hex::encode(ticket) })
    }

    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// What the library has to log in as.
    pub(crate) fn user(&self, user: &str) -> String {
        format!("{}{user}", self.ticket)
    }

    /// Carries the login until the server has accepted or refused it. The library then has that answer.
    pub(crate) async fn log_in(self, target: Target<'_>) -> Result<Link, Refusal> {
        let server = TcpStream::connect(target.address).await?;
        server.set_nodelay(true)?;
        SockRef::from(&server).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))?;
        let mut server = Packets { stream: server, number: 0 };
        let greeting = server.read().await?;
        let mut library = Packets { stream: self.listener.accept().await?.0, number: 0 };
        library.stream.set_nodelay(true)?;
        if greeting.first() == Some(&ERROR) {
            library.write(&greeting).await?;
            return Ok(Link { library, server: server.boxed(), fingerprint: None });
        }
        let offers_tls =
            offers_tls(&greeting).ok_or_else(|| io::Error::other("it does not speak MySQL's protocol"))?;
        library.write(&greeting).await?;
        let mut response = library.read().await?;
        let ticket = HEAD_BYTES..HEAD_BYTES + self.ticket.len();
        if response.get(ticket.clone()) != Some(self.ticket.as_bytes()) {
            return Err(
                io::Error::other("another process has connected in place of the client library").into()
            );
        }
        response.drain(ticket);
        let (server, fingerprint) = match target.client {
            Some(client) if offers_tls => {
                response[1] |= HAS_TLS;
                server.write(&response[..HEAD_BYTES]).await?;
                let stream =
                    client.connect(target.host, server.stream).await.map_err(Refusal::of_handshake)?;
                let fingerprint = fingerprint(stream.server_certificate().unwrap_or_default());
                target.tls.check_pin(&fingerprint).map_err(Refusal::denied)?;
                (Packets { stream, number: server.number }.boxed(), Some(fingerprint))
            }
            _ if target.tls.is_optional() => (server.boxed(), None),
            _ => return Err(Refusal::denied("the url asks for TLS, and the server has none")),
        };
        let mut link = Link { library, server, fingerprint };
        link.server.write(&response).await?;
        link.authenticate(target).await.map(|()| link)
    }
}

impl Link {
    /// Copies bytes until one side closes.
    pub(crate) async fn run(self) {
        let (mut library, mut server) = (self.library.stream, self.server.stream);
        drop(
            tokio::io::copy_bidirectional_with_sizes(&mut library, &mut server, BUFFER_BYTES, BUFFER_BYTES)
                .await,
        );
    }

    async fn authenticate(&mut self, target: Target<'_>) -> Result<(), Refusal> {
        let password = target.password.map_or("", Secret::expose);
        let may_reveal = target.tls.is_trusted() || password.is_empty();
        loop {
            let request = self.server.read().await?;
            let plugin = match &request[..] {
                [OK | ERROR, ..] => return Ok(self.library.write(&request).await?),
                [SWITCH, rest @ ..] => {
                    String::from_utf8_lossy(rest.split(|byte| *byte == 0).next().unwrap_or(rest))
                }
                _ => SHA2.into(),
            };
            if plugin != NATIVE && !(plugin == SHA2 && may_reveal) {
                if request != CACHED {
                    // A server counts abandoned logins against their host, but not wrong passwords.
                    drop(self.server.write(&[]).await);
                }
                return Err(self.refusal(&plugin));
            }
            if request == UNCACHED && self.fingerprint.is_some() {
                // The library does not know of the TLS, and would ask for a key to encrypt the password.
                self.server.write(&[password.as_bytes(), &[0]].concat()).await?;
                self.library.write(CACHED).await?;
                continue;
            }
            self.library.write(&request).await?;
            if request != CACHED {
                self.server.write(&self.library.read().await?).await?;
            }
        }
    }

    fn refusal(&self, plugin: &str) -> Refusal {
        if plugin != SHA2 {
            return Refusal::denied(format!(
                "the server asks for a login by {plugin:.40}; give the user {SHA2} or {NATIVE}"
            ));
        }
        let verify = match &self.fingerprint {
            Some(fingerprint) => format!(
                "pin its certificate with ssl_fingerprint={fingerprint} if `openssl x509 -noout -fingerprint \
                 -sha256 -in server-cert.pem` shows that on the server, or verify it with ssl_ca"
            ),
            None => "turn its TLS on, and verify it with ssl_ca or ssl_fingerprint".to_owned(),
        };
        Refusal::denied(format!(
            "the server asks for a login by {SHA2}, which could give the password to an impostor; {verify}, or \
             use unix_socket, or accept that with ssl_mode=preferred"
        ))
    }
}

impl<S: Stream + 'static> Packets<S> {
    fn boxed(self) -> Packets<Box<dyn Stream>> {
        Packets { stream: Box::new(self.stream), number: self.number }
    }

    async fn read(&mut self) -> io::Result<Vec<u8>> {
        let [length @ .., number] = self.stream.read_u32_le().await?.to_le_bytes();
        let length = length.iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte));
        if length > PACKET_MAX {
            return Err(io::Error::other("it does not speak MySQL's protocol"));
        }
        self.number = number.wrapping_add(1);
        let mut packet = vec![0; length];
        self.stream.read_exact(&mut packet).await.map(|_| packet)
    }

    async fn write(&mut self, packet: &[u8]) -> io::Result<()> {
        let length = packet.len().to_le_bytes();
        self.stream.write_all(&[&length[..3], &[self.number], packet].concat()).await?;
        self.number = self.number.wrapping_add(1);
        self.stream.flush().await
    }
}

impl Refusal {
    fn denied(reason: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Denied, reason: reason.into() }
    }

    fn of_handshake(error: io::Error) -> Self {
        if error.kind() != io::ErrorKind::InvalidData || !error.to_string().contains("certificate") {
            return error.into();
        }
        Self::denied(format!(
            "{error}; check ssl_ca and ssl_name in the url. The certificate that MySQL generates has no \
             subjectAltName; pin it with ssl_fingerprint"
        ))
    }
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Self {
        Self { kind: ErrorKind::Unavailable, reason: error.to_string() }
    }
}

/// Reads the capabilities in the first packet of a server. They follow its version, the id of the connection,
/// eight bytes of the nonce, and a zero.
fn offers_tls(greeting: &[u8]) -> Option<bool> {
    let version_end = greeting.iter().skip(1).position(|byte| *byte == 0)? + 2;
    Some(greeting.get(version_end + 4 + 8 + 1 + 1)? & HAS_TLS != 0)
}
