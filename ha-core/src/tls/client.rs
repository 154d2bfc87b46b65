//! TLS for backends: PEM files in, an encrypted stream out.
//!
//! All backends share this module, so the toolkit adds only one TLS provider to a service. It names
//! that provider explicitly. The process-wide default of `rustls` belongs to the service, and may
//! be a different one.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::error::{Error, ErrorKind};

/// The PEM files that a TLS client reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TlsFiles {
    /// The certificate authorities that sign the servers' certificates. The default is those that
    /// the system trusts.
    pub ca: Option<PathBuf>,
    /// The client's own certificate, for servers that ask for one. It needs `key`.
    pub certificate: Option<PathBuf>,
    /// The private key of `certificate`.
    pub key: Option<PathBuf>,
}

/// What a client checks of a server's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verification {
    /// A trusted authority has signed it, and it names the host.
    Full,
    /// A trusted authority has signed it, for any name.
    Authority,
    /// Nothing. The connection is encrypted, but any server can pose as the right one.
    Nothing,
}

impl TlsFiles {
    /// Names the files.
    #[must_use]
    pub fn new(ca: Option<PathBuf>, certificate: Option<PathBuf>, key: Option<PathBuf>) -> Self {
        Self { ca, certificate, key }
    }

    /// Reads the files. `operation` begins the text of an error, such as "configure TLS for redis".
    ///
    /// # Errors
    /// `InvalidInput`, with the name of the file that is missing, unreadable or not in PEM format.
    pub fn load(&self, operation: &'static str) -> Result<TlsClient, Error> {
        self.load_with(operation, Verification::Full)
    }

    /// Like [`load`](Self::load), for a store whose URLs can ask for a weaker `verification`.
    ///
    /// # Errors
    /// Those of `load`.
    pub fn load_with(&self, operation: &'static str, verification: Verification) -> Result<TlsClient, Error> {
        if self.certificate.is_some() != self.key.is_some() {
            return Err(Error::new(ErrorKind::InvalidInput, operation)
                .because("a certificate needs its key, and a key its certificate"));
        }
        let files = Reader { operation };
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let algorithms = provider.signature_verification_algorithms;
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| files.refuse("no version of TLS can be used", error))?;
        let roots = || files.roots(self.ca.as_deref());
        let builder = if verification == Verification::Full {
            builder.with_root_certificates(roots()?)
        } else {
            let roots = (verification == Verification::Authority).then(roots).transpose()?;
            builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyName { roots, algorithms }))
        };
        let config = match (&self.certificate, &self.key) {
            (Some(certificate), Some(key)) => {
                let read = PrivateKeyDer::from_pem_file(key).map_err(|error| files.unusable(key, error))?;
                builder.with_client_auth_cert(files.certificates(certificate)?, read).map_err(|error| {
                    files.refuse("the certificate and the key do not belong together", error)
                })?
            }
            _ => builder.with_no_client_auth(),
        };
        Ok(TlsClient { config: Arc::new(config), domain: None })
    }
}

/// Encrypts connections to servers whose certificates it trusts.
#[derive(Clone)]
pub struct TlsClient {
    config: Arc<ClientConfig>,
    domain: Option<String>,
}

impl TlsClient {
    /// Expects this name in the servers' certificates instead of the host name.
    #[must_use]
    pub fn domain(mut self, domain: Option<String>) -> Self {
        self.domain = domain;
        self
    }

    /// Offers this protocol in the handshake (ALPN), such as `h2`.
    #[must_use]
    pub fn protocol(mut self, name: &[u8]) -> Self {
        Arc::make_mut(&mut self.config).alpn_protocols = vec![name.to_vec()];
        self
    }

    /// Does the handshake on a connection to `host`, a name or an address. It has no time limit of
    /// its own.
    ///
    /// # Errors
    /// If the server's certificate is not trusted or carries another name, or the connection fails.
    pub async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream> {
        let name = self.domain.as_deref().unwrap_or(host).trim_start_matches('[').trim_end_matches(']');
        let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
        // The handshake's future is large, and only needed for a moment.
        let handshake = Box::pin(TlsConnector::from(Arc::clone(&self.config)).connect(name, stream));
        match handshake.await {
            Ok(stream) => Ok(TlsStream(Box::new(stream))),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(io::Error::new(
                error.kind(),
                "the server hung up during the TLS handshake; does it speak TLS on this port?",
            )),
            Err(error) => Err(error),
        }
    }
}

impl fmt::Debug for TlsClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsClient").field("domain", &self.domain).finish_non_exhaustive()
    }
}

/// An encrypted connection.
#[derive(Debug)]
pub struct TlsStream(Box<tokio_rustls::client::TlsStream<TcpStream>>);

impl TlsStream {
    /// The server's certificate in DER, to which a login can bind itself.
    #[must_use]
    pub fn server_certificate(&self) -> Option<&[u8]> {
        Some(self.0.get_ref().1.peer_certificates()?.first()?.as_ref())
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

/// Accepts a certificate for any name, and without `roots` of any authority. The server still has
/// to prove that it has the key.
#[derive(Debug)]
struct AnyName {
    roots: Option<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for AnyName {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if let Some(roots) = &self.roots {
            let parsed = ParsedCertificate::try_from(certificate)?;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Reads certificate files, and builds errors that name the file.
struct Reader {
    operation: &'static str,
}

impl Reader {
    fn roots(&self, ca: Option<&Path>) -> Result<RootCertStore, Error> {
        let mut roots = RootCertStore::empty();
        if let Some(ca) = ca {
            for certificate in self.certificates(ca)? {
                roots.add(certificate).map_err(|error| self.unusable(ca, error))?;
            }
            return Ok(roots);
        }
        // Skip system certificates of a kind that is no longer supported.
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        if roots.is_empty() {
            return Err(Error::new(ErrorKind::InvalidInput, self.operation)
                .because("the system trusts no certificate authority; name one with ca"));
        }
        Ok(roots)
    }

    fn certificates(&self, path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
        let read: Result<Vec<_>, _> = CertificateDer::pem_file_iter(path).and_then(Iterator::collect);
        let found = read.map_err(|error| self.unusable(path, error))?;
        if found.is_empty() {
            return Err(self.about(path).because("there is no certificate in it"));
        }
        Ok(found)
    }

    fn about(&self, path: &Path) -> Error {
        Error::new(ErrorKind::InvalidInput, self.operation)
            .on(format_args!("with the file {}", path.display()))
    }

    fn unusable(&self, path: &Path, error: impl std::error::Error + Send + Sync + 'static) -> Error {
        self.about(path)
            .because(format_args!("{error}; is it there, in PEM, and may this user read it?"))
            .with_source(error)
    }

    fn refuse(&self, reason: &str, error: impl std::error::Error + Send + Sync + 'static) -> Error {
        Error::new(ErrorKind::InvalidInput, self.operation)
            .because(format_args!("{reason}: {error}"))
            .with_source(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPERATION: &str = "configure TLS";

    #[test]
    fn a_file_without_a_certificate_is_refused_by_its_name() {
        let ca = Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml");
        let error = TlsFiles::new(Some(ca), None, None).load(OPERATION).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        let text = error.to_string();
        assert!(text.contains("Cargo.toml") && text.contains("there is no certificate in it"), "{text}");
    }

    #[test]
    fn a_certificate_without_its_key_is_refused() {
        let files = TlsFiles::new(None, Some("cert.pem".into()), None);
        let error = files.load(OPERATION).unwrap_err().to_string();
        assert!(error.contains("a certificate needs its key"), "{error}");
    }
}
