//! The TLS client on `rustls`.

use std::fmt;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, InvalidMessage, RootCertStore, SignatureScheme,
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use x509_cert::certificate::{CertificateInner, Raw, Version};
use x509_cert::der::{Decode, Encode};

use super::revocation::{self, List, Revocation};
use super::system::system_roots;
use super::{TlsFiles, TlsOptions, TlsVersion, Untrusted, Verification};
use crate::error::{Error, ErrorKind};
use crate::setting;

pub(super) fn ensure_default_provider(operation: &'static str) -> Result<(), Error> {
    if CryptoProvider::get_default().is_none() {
        // An error means that another thread was first.
        drop(Arc::unwrap_or_clone(provider(operation)?).install_default());
    }
    Ok(())
}

fn provider(operation: &'static str) -> Result<Arc<CryptoProvider>, Error> {
    chosen_provider().ok_or_else(|| {
        Error::new(ErrorKind::Unsupported, operation).because(
            "rustls has no default provider; call `install_default` on yours first in `main`, \
             or turn on the feature `tls-ring` of ha-toolkit",
        )
    })
}

fn chosen_provider() -> Option<Arc<CryptoProvider>> {
    #[cfg(feature = "tls")]
    return Some(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
    #[cfg(all(feature = "tls-ring", not(feature = "tls")))]
    return Some(Arc::new(rustls::crypto::ring::default_provider()));
    #[cfg(not(any(feature = "tls", feature = "tls-ring")))]
    return CryptoProvider::get_default().cloned();
}

/// Encrypts connections to servers whose certificates it trusts.
#[derive(Clone)]
pub struct TlsClient {
    config: Arc<ClientConfig>,
    verifier: Arc<dyn ServerCertVerifier>,
    domain: Option<String>,
}

impl TlsClient {
    pub(super) fn new(files: &TlsFiles, operation: &'static str, options: TlsOptions) -> Result<Self, Error> {
        let reader = Reader { operation };
        let provider = provider(operation)?;
        let algorithms = provider.signature_verification_algorithms;
        let versions: &[_] = match options.version {
            None => rustls::DEFAULT_VERSIONS,
            Some(TlsVersion::V1_2) => &[&rustls::version::TLS12],
            Some(TlsVersion::V1_3) => &[&rustls::version::TLS13],
        };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(versions)
            .map_err(|error| reader.refuse("no version of TLS can be used", error))?;
        let roots = || reader.roots(files.ca.as_deref());
        let checks_name = options.verification == Verification::Full;
        let own = |check| Arc::new(Verifier { check, algorithms });
        let verifier: Arc<dyn ServerCertVerifier> = match options.verification {
            Verification::Nothing => own(Check::Nothing),
            _ if !files.revocation_lists.is_empty() => {
                own(Check::Revocation { lists: reader.revocation(files, provider)?, checks_name })
            }
            Verification::Authority => own(Check::Authority(roots()?)),
            Verification::Full => WebPkiServerVerifier::builder_with_provider(Arc::new(roots()?), provider)
                .build()
                .map_err(|error| reader.refuse("the authorities cannot be used", error))?,
        };
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::clone(&verifier));
        let mut config = match (&files.certificate, &files.key) {
            (Some(certificate), Some(key)) => {
                let read = PrivateKeyDer::from_pem_slice(&reader.read(key)?)
                    .map_err(|error| reader.unusable(key, error))?;
                builder.with_client_auth_cert(reader.certificates(certificate)?, read).map_err(|error| {
                    reader.refuse("the certificate and the key do not belong together", error)
                })?
            }
            _ => builder.with_no_client_auth(),
        };
        config.enable_sni = options.sends_name;
        Ok(Self { config: Arc::new(config), verifier, domain: None })
    }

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
        handshake(Arc::clone(&self.config), self.name(host)?, stream).await
    }

    /// Like [`connect`](Self::connect), but it judges the certificate after the handshake. So the
    /// caller can take its leave of a server that counts broken handshakes against a host. That
    /// server sees the client's certificate in any case.
    ///
    /// # Errors
    /// If the connection fails. The inner error is for a certificate that is not trusted.
    pub async fn connect_then_verify(
        &self,
        host: &str,
        stream: TcpStream,
    ) -> io::Result<Result<TlsStream, Untrusted>> {
        let name = self.name(host)?;
        let mut config = ClientConfig::clone(&self.config);
        let algorithms = config.crypto_provider().signature_verification_algorithms;
        config.dangerous().set_certificate_verifier(Arc::new(Verifier { check: Check::Nothing, algorithms }));
        let stream = handshake(Arc::new(config), name.clone(), stream).await?;
        let verified = match stream.0.get_ref().1.peer_certificates() {
            Some([own, rest @ ..]) => {
                self.verifier.verify_server_cert(own, rest, &name, &[], UnixTime::now())
            }
            _ => Err(rustls::Error::NoCertificatesPresented),
        };
        Ok(match verified {
            Ok(_) => Ok(stream),
            Err(error) => {
                let reason = with_likely_cause(io::Error::new(io::ErrorKind::InvalidData, error));
                Err(Untrusted { reason, stream })
            }
        })
    }

    fn name(&self, host: &str) -> io::Result<ServerName<'static>> {
        let name = self.domain.as_deref().unwrap_or(host).trim_start_matches('[').trim_end_matches(']');
        ServerName::try_from(name.to_owned()).map_err(io::Error::other)
    }
}

async fn handshake(
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    stream: TcpStream,
) -> io::Result<TlsStream> {
    // Its future is large, and only needed for a moment.
    let handshake = Box::pin(TlsConnector::from(config).connect(name, stream));
    Ok(TlsStream(Box::new(handshake.await.map_err(with_likely_cause)?)))
}

/// Rewords the errors of a handshake that a server without TLS, or with an old certificate, causes.
fn with_likely_cause(error: io::Error) -> io::Error {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};

    let of_rustls = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    let symptom = match (error.kind(), of_rustls) {
        // A server that closes its socket before it has read the whole greeting causes a reset.
        (UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe, _) => "hung up",
        (_, Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType))) => {
            "answered in another protocol"
        }
        (_, Some(rustls::Error::InvalidCertificate(cause))) if is_about_version(cause) => {
            let text = "invalid peer certificate: it has version 1 of X.509, which cannot be verified; issue one \
                        with a subjectAltName, which makes it version 3";
            return io::Error::new(error.kind(), text);
        }
        _ => return error,
    };
    let text = format!("the server {symptom} during the TLS handshake; does it speak TLS on this port?");
    io::Error::new(error.kind(), text)
}

/// `rustls` passes that error of its parser on as a foreign one.
fn is_about_version(error: &CertificateError) -> bool {
    matches!(error, CertificateError::Other(other) if other.to_string() == "UnsupportedCertVersion")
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
    /// The object identifier of the algorithm that has signed the server's certificate, such as
    /// `1.2.840.10045.4.3.2`. Channel binding depends on it.
    #[must_use]
    pub fn signature_algorithm(&self) -> Option<String> {
        let certificate = CertificateInner::<Raw>::from_der(self.server_certificate()?).ok()?;
        Some(certificate.signature_algorithm().oid.to_string())
    }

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

/// Checks less or more than `rustls` does by default. The server always has to prove that it has the
/// key.
#[derive(Debug)]
struct Verifier {
    check: Check,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug)]
enum Check {
    Nothing,
    /// One of these authorities has signed the certificate, for any name.
    Authority(RootCertStore),
    Revocation {
        lists: Revocation,
        checks_name: bool,
    },
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match &self.check {
            Check::Nothing => {}
            Check::Authority(roots) => {
                let parsed = ParsedCertificate::try_from(certificate)?;
                let algorithms = self.algorithms.all;
                verify_server_cert_signed_by_trust_anchor(&parsed, roots, intermediates, now, algorithms)?;
            }
            Check::Revocation { lists, checks_name } => {
                lists.verify(certificate, intermediates, name, *checks_name, now)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let Some(old) = of_version_1(certificate) else {
            return verify_tls12_signature(message, certificate, signature, &self.algorithms);
        };
        let key = old.tbs_certificate().subject_public_key_info().subject_public_key.raw_bytes();
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| *algorithms);
        if algorithms.any(|it| it.verify_signature(key, message, signature.signature()).is_ok()) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let Some(old) = of_version_1(certificate) else {
            return verify_tls13_signature(message, certificate, signature, &self.algorithms);
        };
        let key = old.tbs_certificate().subject_public_key_info().to_der();
        let key = key.ok().ok_or(CertificateError::BadEncoding)?;
        verify_tls13_signature_with_raw_key(message, &key.into(), signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// `rustls` cannot read such a certificate, even if only its key is needed. `openssl x509 -req` makes them
/// before release 3.2.
fn of_version_1(certificate: &[u8]) -> Option<CertificateInner<Raw>> {
    CertificateInner::from_der(certificate).ok().filter(|it| it.tbs_certificate().version() == Version::V1)
}

/// Reads certificate files, and builds errors that name the file.
struct Reader {
    operation: &'static str,
}

impl Reader {
    fn roots(&self, ca: Option<&Path>) -> Result<RootCertStore, Error> {
        if let Some(ca) = ca {
            let mut roots = RootCertStore::empty();
            for certificate in self.certificates(ca)? {
                roots.add(certificate).map_err(|error| self.unusable(ca, error))?;
            }
            return Ok(roots);
        }
        let roots = system_roots();
        if roots.is_empty() {
            return Err(Error::new(ErrorKind::InvalidInput, self.operation)
                .because("the system trusts no certificate authority; name one with ca"));
        }
        Ok(roots)
    }

    fn revocation(&self, files: &TlsFiles, provider: Arc<CryptoProvider>) -> Result<Revocation, Error> {
        let mut roots = RootCertStore::empty();
        let mut intermediates = Vec::new();
        if let Some(ca) = &files.ca {
            let authorities = self.certificates(ca)?;
            let kinds =
                revocation::are_intermediate(&authorities).map_err(|error| self.unusable(ca, error))?;
            for (certificate, is_intermediate) in authorities.into_iter().zip(kinds) {
                if is_intermediate {
                    intermediates.push(certificate);
                } else {
                    roots.add(certificate).map_err(|error| self.unusable(ca, error))?;
                }
            }
        } else {
            roots = self.roots(None)?;
        }
        let mut lists = Vec::new();
        for path in &files.revocation_lists {
            lists.extend(self.revocation_lists(path)?);
        }
        Revocation::new(roots, intermediates, lists, provider).map_err(|error| {
            let paths: Vec<_> =
                files.revocation_lists.iter().map(|path| path.display().to_string()).collect();
            self.refuse(&format!("the revocation lists in {} cannot be used", paths.join(", ")), error)
        })
    }

    fn revocation_lists(&self, path: &Path) -> Result<Vec<List>, Error> {
        let read: Result<Vec<_>, _> =
            CertificateRevocationListDer::pem_slice_iter(&self.read(path)?).collect();
        let found = read.map_err(|error| self.unusable(path, error))?;
        if found.is_empty() {
            return Err(self.about(path).because("there is no revocation list in it, in PEM"));
        }
        let refusal = |error| {
            if !revocation::is_of_version_1(&error) {
                return self.unusable(path, error);
            }
            self.about(path).because(
                "it has a revocation list of version 1, which this client cannot check; issue one of \
                 version 2, as `openssl ca` does if its configuration has `crlnumber`",
            )
        };
        found.into_iter().map(List::parse).collect::<Result<_, _>>().map_err(refusal)
    }

    fn certificates(&self, path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
        let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.read(path)?).collect();
        let found = read.map_err(|error| self.unusable(path, error))?;
        if found.is_empty() {
            return Err(self.about(path).because("there is no certificate in it"));
        }
        Ok(found)
    }

    fn read(&self, path: &Path) -> Result<Vec<u8>, Error> {
        setting::read_file(path).map_err(|error| self.unusable(path, error))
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
