//! A login: its TLS, the plugins that a server may ask for, and how to leave a server that is refused.
//!
//! The library computes the proofs, but only for requests that are admitted here. No login is broken off: a
//! server blocks a host after a hundred broken ones, while it does not count wrong passwords.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use ha_core::Secret;
use ha_core::tls::TlsClient;
use mysql_async::ServerError;
use socket2::{SockRef, TcpKeepalive};
use spki::SubjectPublicKeyInfoOwned;
use spki::der::asn1::UintRef;
use spki::der::{Decode, DecodePem};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::relay::{ERROR, HEAD_BYTES, Link, OK, Packets, Relay, Stream, foreign_protocol};
use crate::tls::{Tls, fingerprint};

const KEEPALIVE: Duration = Duration::from_secs(30);
/// How long a refused server gets to end the login.
const FAREWELL: Duration = Duration::from_secs(1);

/// The capability to name a database, in the first byte of the capabilities, and that of TLS in the second.
const HAS_DATABASE: u8 = 0x08;
const HAS_TLS: u8 = 0x08;

/// The first bytes of the server's requests.
const MORE: u8 = 0x01;
const SWITCH: u8 = 0xfe;

/// The requests of `caching_sha2_password`. It needs the password itself after each restart of the server.
const CACHED: &[u8] = &[MORE, 3];
const UNCACHED: &[u8] = &[MORE, 4];

const NATIVE: &str = "mysql_native_password";
const SHA2: &str = "caching_sha2_password";
const CLEARTEXT: &str = "mysql_clear_password";
const ED25519: &str = "client_ed25519";
const PARSEC: &str = "parsec";

/// A login by `parsec` hashes 1,024 times 2 to this power at most, which blocks a thread for about a second.
const PARSEC_COST_MAX: u8 = 10;

type Server = Packets<Box<dyn Stream>>;

/// What a login needs to know.
#[derive(Clone, Copy)]
pub(crate) struct Login<'a> {
    pub(crate) way: Way<'a>,
    pub(crate) tls: &'a Tls,
    pub(crate) password: Option<&'a Secret>,
    pub(crate) connect_timeout: Duration,
}

#[derive(Clone, Copy)]
pub(crate) enum Way<'a> {
    /// `client` is `None` for plain text.
    Tcp {
        host: &'a str,
        address: SocketAddr,
        client: Option<&'a TlsClient>,
    },
    Socket(&'a str),
}

/// Why a login has failed.
#[derive(Debug)]
pub(crate) enum Refusal {
    ByServer(ServerError),
    /// The server is not one to log in to, for this reason.
    ByClient(String),
    Broken(io::Error),
}

/// A login whose connection is open, and encrypted if it is going to be.
struct Exchange<'a> {
    login: Login<'a>,
    link: Link,
    /// That of the server's certificate; `None` without TLS.
    fingerprint: Option<String>,
    /// The latest packet of the server.
    request: Vec<u8>,
}

impl Login<'_> {
    /// Logs the library in, which connects to `relay`.
    pub(crate) async fn run(self, relay: Relay) -> Result<Link, Refusal> {
        let (link, response, fingerprint) = match self.way {
            Way::Tcp { host, address, client } => self.open_tcp(relay, host, address, client).await?,
            Way::Socket(path) => {
                let mut server = open_socket(path).await?;
                let (greeting, _) = read_greeting(&mut server).await?;
                let (library, response) = relay.greet(&greeting).await?;
                (Link { library, server }, response, None)
            }
        };
        let mut exchange = Exchange { login: self, link, fingerprint, request: Vec::new() };
        match exchange.authenticate(&response).await {
            Ok(()) => Ok(exchange.link),
            Err(Refusal::ByClient(reason)) => {
                drop(timeout(FAREWELL, give_up(&mut exchange.link.server, exchange.request)).await);
                Err(Refusal::ByClient(reason))
            }
            Err(refusal) => Err(refusal),
        }
    }

    /// Returns the link, the library's response to the greeting, and the fingerprint of the certificate.
    async fn open_tcp(
        self,
        relay: Relay,
        host: &str,
        address: SocketAddr,
        client: Option<&TlsClient>,
    ) -> Result<(Link, Vec<u8>, Option<String>), Refusal> {
        let stream =
            timeout(self.connect_timeout, TcpStream::connect(address)).await.map_err(io::Error::from)??;
        stream.set_nodelay(true)?;
        SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE))?;
        let mut server = Packets::new(stream);
        let (greeting, offers_tls) = read_greeting(&mut server).await?;
        let (library, mut response) = relay.greet(&greeting).await?;
        let client = if offers_tls { client } else { None };
        let Some(client) = client else {
            if !self.tls.is_optional() {
                let reason = "the url asks for TLS, and the server has none".to_owned();
                return Err(decline(server.boxed(), &response, reason).await);
            }
            return Ok((Link { library, server: server.boxed() }, response, None));
        };
        response[1] |= HAS_TLS;
        server.write(&response[..HEAD_BYTES]).await?;
        let Packets { stream, number } = server;
        let stream = match client.connect_then_verify(host, stream).await.map_err(Refusal::of_handshake)? {
            Ok(stream) => stream,
            Err(untrusted) => {
                let reason = format!(
                    "{}; check ssl_ca and ssl_name in the url, or pin the certificate with ssl_fingerprint. The \
                     one that MySQL generates has no subjectAltName, and needs that",
                    untrusted.reason
                );
                return Err(
                    decline(Packets { stream: untrusted.stream, number }.boxed(), &response, reason).await
                );
            }
        };
        let fingerprint = fingerprint(stream.server_certificate().unwrap_or_default());
        let server = Packets { stream, number }.boxed();
        match self.tls.check_pin(&fingerprint) {
            Ok(()) => Ok((Link { library, server }, response, Some(fingerprint))),
            Err(reason) => Err(decline(server, &response, reason).await),
        }
    }

    fn password(&self) -> &str {
        self.password.map_or("", Secret::expose)
    }

    fn is_local(&self) -> bool {
        matches!(self.way, Way::Socket(_))
    }
}

impl Exchange<'_> {
    /// Carries the login from the library's `response` to the greeting, until the server has accepted it.
    async fn authenticate(&mut self, response: &[u8]) -> Result<(), Refusal> {
        self.send(response).await?;
        let plugin =
            if self.request.first() == Some(&SWITCH) { self.switch().await? } else { SHA2.to_owned() };
        if plugin == PARSEC {
            self.sign_with_salt().await?;
        } else if plugin == SHA2 && self.request.first() == Some(&MORE) {
            self.complete_sha2().await?;
        }
        match self.request.first() {
            Some(&OK) => Ok(self.link.library.write(&self.request).await?),
            _ => Err(Refusal::ByClient(format!(
                "the server asks for a further step after {plugin}; give the user a single plugin"
            ))),
        }
    }

    /// Follows a request for another plugin, and returns its name.
    async fn switch(&mut self) -> Result<String, Refusal> {
        let mut parts = self.request[1..].splitn(2, |byte| *byte == 0);
        let plugin = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
        let nonce_bytes = self.admit(&plugin)?;
        let nonce = parts.next().unwrap_or_default().get(..nonce_bytes).ok_or_else(foreign_protocol)?;
        // The library strips a last zero, also from a nonce that merely ends with one.
        let request = [&[SWITCH], plugin.as_bytes(), &[0], nonce, &[0]].concat();
        self.ask_library(&request).await.map(|()| plugin)
    }

    /// Returns the length of the nonce of `plugin`, if the server may ask for that one.
    fn admit(&self, plugin: &str) -> Result<usize, Refusal> {
        let Login { tls, .. } = self.login;
        let is_harmless = self.login.is_local() || self.login.password().is_empty();
        let reason = match plugin {
            NATIVE => return Ok(20),
            SHA2 if is_harmless || tls.is_trusted() => return Ok(20),
            CLEARTEXT if is_harmless || tls.is_verified() => return Ok(0),
            ED25519 | PARSEC if !self.login.password().is_empty() => return Ok(32),
            ED25519 | PARSEC => "which needs a password; give one".to_owned(),
            SHA2 => format!("{}, or accept that with ssl_mode=preferred", self.how_to_verify()),
            CLEARTEXT => format!("{}; it can also ask that of a mistyped user", self.how_to_verify()),
            _ => format!(
                "which this client lacks; check the name of the user, because a server can pick any plugin for an \
                 unknown one, or give the user {SHA2}, ed25519, {PARSEC} or {NATIVE}"
            ),
        };
        Err(Refusal::ByClient(format!(
            "the server asks for a login by {:.40}, {reason}",
            plugin.escape_debug()
        )))
    }

    fn how_to_verify(&self) -> String {
        let verify = match &self.fingerprint {
            Some(fingerprint) => format!(
                "pin its certificate with ssl_fingerprint={fingerprint} if `openssl x509 -noout -fingerprint \
                 -sha256 -in server-cert.pem` shows that on the server, or verify it with ssl_ca"
            ),
            None => "turn its TLS on, and verify it with ssl_ca or ssl_fingerprint".to_owned(),
        };
        format!("which could give the password to an impostor; {verify}, or use unix_socket")
    }

    async fn sign_with_salt(&mut self) -> Result<(), Refusal> {
        // The first releases with `parsec` send no prefix.
        match self.request.strip_prefix(&[MORE]).unwrap_or(&self.request) {
            [b'P', cost, ..] if *cost > PARSEC_COST_MAX => Err(Refusal::ByClient(format!(
                "the server asks for a login by {PARSEC} with more than {} iterations; set the password with fewer",
                1_024 << PARSEC_COST_MAX
            ))),
            [b'P', ..] => self.ask_library(&self.request.clone()).await,
            _ => Err(foreign_protocol().into()),
        }
    }

    async fn complete_sha2(&mut self) -> Result<(), Refusal> {
        self.admit(SHA2)?;
        let password = self.login.password();
        match &self.request[..] {
            CACHED => self.request = read_request(&mut self.link.server).await?,
            // The library does not know that the way is private, and would ask for a key.
            UNCACHED if self.fingerprint.is_some() || self.login.is_local() => {
                self.send(&[password.as_bytes(), &[0]].concat()).await?;
            }
            UNCACHED => {
                let password_bytes = password.len();
                self.ask_library(UNCACHED).await?;
                if room_of_key(&self.request).is_none_or(|room| room <= password_bytes) {
                    let reason = "the server has no RSA key that can encrypt this password; use TLS";
                    return Err(Refusal::ByClient(reason.to_owned()));
                }
                return self.ask_library(&self.request.clone()).await;
            }
            _ => return Err(foreign_protocol().into()),
        }
        Ok(self.link.library.write(CACHED).await?)
    }

    /// Passes `request` to the library, and its answer to the server.
    async fn ask_library(&mut self, request: &[u8]) -> Result<(), Refusal> {
        self.link.library.write(request).await?;
        let answer = self.link.library.read().await?;
        self.send(&answer).await
    }

    /// Sends `answer` to the server, and reads its next request.
    async fn send(&mut self, answer: &[u8]) -> Result<(), Refusal> {
        self.link.server.write(answer).await?;
        self.request = read_request(&mut self.link.server).await?;
        Ok(())
    }
}

/// Reads the next packet of the server. An error never reaches the library, which could take it for
/// a request.
async fn read_request(server: &mut Packets<impl Stream + 'static>) -> Result<Vec<u8>, Refusal> {
    let packet = server.read().await?;
    let (code, rest) = match &packet[..] {
        [ERROR, low, high, rest @ ..] => (u16::from_le_bytes([*low, *high]), rest),
        [ERROR, ..] => return Err(foreign_protocol().into()),
        _ => return Ok(packet),
    };
    let with_state = rest.strip_prefix(b"#").and_then(|rest| rest.split_at_checked(5));
    let [state, message] = <[_; 2]>::from(with_state.unwrap_or((b"HY000", rest)))
        .map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    Err(Refusal::ByServer(ServerError { code, message, state }))
}

/// Ends a login before the user is named. It sends an empty name behind the head of `response`.
async fn decline(mut server: Server, response: &[u8], reason: String) -> Refusal {
    let mut nameless = [&response[..HEAD_BYTES], &[0, 0], NATIVE.as_bytes(), &[0, 0]].concat();
    nameless[0] &= !HAS_DATABASE;
    let declining = async {
        server.write(&nameless).await?;
        let request = server.read().await?;
        give_up(&mut server, request).await
    };
    drop(timeout(FAREWELL, declining).await);
    Refusal::ByClient(reason)
}

/// Answers `request` and all that follow without a password, until the server has judged the login.
async fn give_up(server: &mut Server, mut request: Vec<u8>) -> io::Result<()> {
    loop {
        match &request[..] {
            [OK, ..] => return server.quit().await,
            [ERROR, ..] => return Ok(()),
            CACHED => {}
            // A signature of another length counts as a broken login.
            [SWITCH, plugin @ ..] if plugin.starts_with(ED25519.as_bytes()) => server.write(&[0; 64]).await?,
            _ => server.write(&[]).await?,
        }
        request = server.read().await?;
    }
}

/// How many bytes the RSA key in `packet` can encrypt; `None` if it is no usual key.
fn room_of_key(packet: &[u8]) -> Option<usize> {
    /// What OAEP adds, and a byte of the modulus that the library may not count.
    const PADDING: usize = 43;
    let pem = packet.strip_prefix(&[MORE]).filter(|pem| pem.starts_with(b"-----BEGIN PUBLIC KEY-----"))?;
    let key = SubjectPublicKeyInfoOwned::from_pem(pem).ok()?.subject_public_key;
    let numbers: [UintRef<'_>; 2] = Vec::from_der(key.as_bytes()?).ok()?.try_into().ok()?;
    let [modulus, exponent] = numbers.map(|number| number.as_bytes().len());
    if modulus > 2_048 || exponent > 8 {
        return None;
    }
    modulus.checked_sub(PADDING)
}

#[cfg(unix)]
async fn open_socket(path: &str) -> Result<Server, Refusal> {
    Ok(Packets::new(tokio::net::UnixStream::connect(path).await?).boxed())
}

#[cfg(not(unix))]
async fn open_socket(_: &str) -> Result<Server, Refusal> {
    Err(Refusal::ByClient("this system has no Unix sockets; name a host in the URL".to_owned()))
}

/// Reads the first packet of a server, and whether that offers TLS. The library panics at a version
/// with other digits than those of ASCII, and at a long nonce.
async fn read_greeting(server: &mut Packets<impl Stream + 'static>) -> Result<(Vec<u8>, bool), Refusal> {
    let greeting = read_request(server).await?;
    let mut parts = greeting.get(1..).unwrap_or_default().splitn(2, |byte| *byte == 0);
    let is_ascii = parts.next().unwrap_or_default().iter().take(16).all(u8::is_ascii);
    // The capabilities follow the id of the connection, eight bytes of the nonce, and a zero.
    let offers_tls = match parts.next().and_then(|rest| rest.get(4 + 8 + 1..)) {
        Some([_, capabilities, _, _, _, _, _, ..128, ..]) if is_ascii => capabilities & HAS_TLS != 0,
        _ => return Err(foreign_protocol().into()),
    };
    Ok((greeting, offers_tls))
}

impl Refusal {
    /// The two sides can lack a common version or cipher, which no retry mends.
    fn of_handshake(error: io::Error) -> Self {
        if error.kind() != io::ErrorKind::InvalidData {
            return error.into();
        }
        Self::ByClient(format!(
            "the TLS handshake has failed: {error}; the server needs TLS 1.2 with ECDHE or later, or \
             set ssl_mode=disabled"
        ))
    }
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Self {
        Self::Broken(error)
    }
}
