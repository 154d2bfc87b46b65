//! The types of a build without TLS. They have no values, so backends compile unchanged.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use super::{TlsFiles, TlsOptions, Untrusted};
use crate::error::{Error, ErrorKind};

pub(super) fn ensure_default_provider(operation: &'static str) -> Result<(), Error> {
    Err(no_tls(operation))
}

fn no_tls(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unsupported, operation).because(
        "this build has no TLS; turn on the feature `tls`, `tls-ring` or `tls-own-provider` of ha-toolkit \
         or of the backend",
    )
}

/// Encrypts connections. This build has no TLS, so it cannot make one.
#[derive(Clone, Debug)]
pub struct TlsClient(Infallible);

impl TlsClient {
    pub(super) fn new(_: &TlsFiles, operation: &'static str, _: TlsOptions) -> Result<Self, Error> {
        Err(no_tls(operation))
    }

    /// Expects this name in the servers' certificates instead of the host name.
    #[must_use]
    pub fn domain(self, _domain: Option<String>) -> Self {
        self
    }

    /// Offers this protocol in the handshake.
    #[must_use]
    pub fn protocol(self, _name: &[u8]) -> Self {
        self
    }

    /// Does the handshake on a connection.
    ///
    /// # Errors
    /// None in this build.
    pub async fn connect(&self, _host: &str, _stream: TcpStream) -> io::Result<TlsStream> {
        match self.0 {}
    }

    /// Does the handshake on a connection, and then judges the certificate.
    ///
    /// # Errors
    /// None in this build.
    pub async fn connect_then_verify(
        &self,
        _host: &str,
        _stream: TcpStream,
    ) -> io::Result<Result<TlsStream, Untrusted>> {
        match self.0 {}
    }
}

/// An encrypted connection. This build has no TLS, so it cannot make one.
#[derive(Debug)]
pub struct TlsStream(Infallible);

impl TlsStream {
    /// The object identifier of the algorithm that has signed the server's certificate, such as
    /// `1.2.840.10045.4.3.2`. Channel binding depends on it.
    #[must_use]
    pub fn signature_algorithm(&self) -> Option<String> {
        match self.0 {}
    }

    /// The server's certificate in DER.
    #[must_use]
    pub fn server_certificate(&self) -> Option<&[u8]> {
        match self.0 {}
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.0 {}
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, _: &[u8]) -> Poll<io::Result<usize>> {
        match self.0 {}
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.0 {}
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.0 {}
    }
}
