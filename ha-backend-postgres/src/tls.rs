//! The TLS of the toolkit, in the form that the client asks for.

use std::future::{Ready, ready};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use ha_core::backend::lock;
use ha_core::runtime::BoxFuture;
use ha_core::tls::{TlsClient, TlsStream};
use ha_core::{Error, log};
use sha2::{Digest, Sha256, Sha384, Sha512};
use tokio::net::TcpStream;
use tokio_postgres::tls::{ChannelBinding, TlsConnect};

use crate::config::Tls;
use crate::methods::Guarded;

/// The TLS client of a session. As in libpq, each handshake reads the files again, so it sees renewed
/// certificates and revocation lists.
#[derive(Debug)]
pub(crate) struct Reloading {
    settings: Tls,
    latest: Mutex<TlsClient>,
}

/// One handshake with `host`.
pub(crate) struct Handshake {
    pub(crate) client: Arc<Reloading>,
    pub(crate) host: String,
    pub(crate) progress: Arc<Progress>,
}

/// How far the handshake of an attempt has come.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The server has agreed to TLS.
    pub(crate) has_begun: AtomicBool,
    /// Its certificate was accepted.
    pub(crate) has_succeeded: AtomicBool,
}

/// The handshake of a build without TLS. It fails, so a server that offers TLS gets no plain text.
pub(crate) struct NoProvider;

impl Reloading {
    pub(crate) fn new(settings: &Tls) -> Result<Self, Error> {
        Ok(Self { latest: Mutex::new(settings.load()?), settings: settings.clone() })
    }

    /// A file may be half written, so a session falls back to the last ones that could be read.
    fn current(&self) -> TlsClient {
        match self.settings.load() {
            Ok(client) => *lock(&self.latest) = client,
            Err(error) => log::warn!(%error, "the earlier content of the TLS files is used"),
        }
        lock(&self.latest).clone()
    }
}

impl TlsConnect<Guarded<TcpStream>> for Handshake {
    type Stream = Guarded<TlsStream>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Stream>>;

    fn connect(self, plain: Guarded<TcpStream>) -> Self::Future {
        self.progress.has_begun.store(true, Ordering::Relaxed);
        Box::pin(async move {
            let stream = self.client.current().connect(&self.host, plain.stream).await?;
            self.progress.has_succeeded.store(true, Ordering::Relaxed);
            Ok(Guarded::new(stream, plain.methods, false))
        })
    }
}

impl TlsConnect<Guarded<TcpStream>> for NoProvider {
    type Stream = Guarded<TlsStream>;
    type Error = io::Error;
    type Future = Ready<io::Result<Self::Stream>>;

    fn connect(self, _: Guarded<TcpStream>) -> Self::Future {
        ready(Err(io::Error::other("the server offers TLS, but this build has none")))
    }
}

impl tokio_postgres::tls::TlsStream for Guarded<TlsStream> {
    fn channel_binding(&self) -> ChannelBinding {
        end_point(&self.stream).map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}

/// The hash of the server's certificate by the function of its signature, as RFC 5929 defines it. It is
/// `None` for other signatures than those of RSA and ECDSA.
fn end_point(stream: &TlsStream) -> Option<Vec<u8>> {
    const RSA: &str = "1.2.840.113549.1.1";
    const ECDSA: &str = "1.2.840.10045.4.3";
    let certificate = stream.server_certificate()?;
    match stream.signature_algorithm()?.rsplit_once('.')? {
        (RSA, "4" | "5" | "11") | (ECDSA, "2") => Some(Sha256::digest(certificate).to_vec()),
        (RSA, "12") | (ECDSA, "3") => Some(Sha384::digest(certificate).to_vec()),
        (RSA, "13") | (ECDSA, "4") => Some(Sha512::digest(certificate).to_vec()),
        _ => None,
    }
}
