//! TLS for backends: PEM files in, an encrypted stream out.
//!
//! All backends share this module, so the toolkit adds at most one TLS provider to a service. The
//! first of these features that is on chooses it:
//!
//! | feature | provider |
//! |---|---|
//! | `tls` | `aws-lc-rs` |
//! | `tls-ring` | `ring` |
//! | `tls-own-provider` | the default that the service has installed in `rustls` |
//!
//! With the first two, a [`TlsClient`] neither reads nor sets that default. Without any of them,
//! [`TlsFiles::load`] fails.

#[cfg(not(feature = "tls-own-provider"))]
#[path = "absent.rs"]
mod client;
#[cfg(feature = "tls-own-provider")]
mod client;
#[cfg(feature = "tls-own-provider")]
mod revocation;
#[cfg(feature = "tls-own-provider")]
mod system;

use std::path::PathBuf;

pub use client::{TlsClient, TlsStream};

use crate::error::{Error, ErrorKind};

/// A connection to a server whose certificate was rejected. Send no secret over it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Untrusted {
    /// What is wrong with the certificate.
    pub reason: std::io::Error,
    /// The connection.
    pub stream: TlsStream,
}

/// Whether this build has TLS.
pub const IS_AVAILABLE: bool = cfg!(feature = "tls-own-provider");

/// Makes the chosen provider the default of `rustls`, unless the process has one. Call it before a
/// client library does TLS itself: it would panic in a program with no provider, or with two.
///
/// # Errors
/// `Unsupported` if the build has no TLS, or the service has not installed its own provider.
pub fn ensure_default_provider(operation: &'static str) -> Result<(), Error> {
    client::ensure_default_provider(operation)
}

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
    /// Certificate revocation lists (CRLs) of version 2. If there are any, each authority in a
    /// server's chain needs a list that has not expired. Its newest list counts.
    pub revocation_lists: Vec<PathBuf>,
}

/// The settings of a handshake, for a store whose URLs can choose them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TlsOptions {
    /// What the client checks of a server's certificate.
    pub verification: Verification,
    /// The only version that the client offers. The default is both.
    pub version: Option<TlsVersion>,
    /// Whether the handshake names the host in plain text (SNI). The default is `true`.
    pub sends_name: bool,
}

/// A version of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TlsVersion {
    /// TLS 1.2.
    V1_2,
    /// TLS 1.3.
    V1_3,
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

impl TlsOptions {
    /// The defaults, with this `verification`.
    #[must_use]
    pub fn new(verification: Verification) -> Self {
        Self { verification, version: None, sends_name: true }
    }
}

impl TlsFiles {
    /// Names the files.
    #[must_use]
    pub fn new(ca: Option<PathBuf>, certificate: Option<PathBuf>, key: Option<PathBuf>) -> Self {
        Self { ca, certificate, key, revocation_lists: Vec::new() }
    }

    /// Reads the files. `operation` begins the text of an error, such as "configure TLS for redis".
    ///
    /// # Errors
    /// `InvalidInput`, with the name of the file that is missing, unreadable or not in PEM format.
    /// `Unsupported` if the build has no TLS, or the service has not installed its own provider.
    pub fn load(&self, operation: &'static str) -> Result<TlsClient, Error> {
        self.load_with(operation, Verification::Full)
    }

    /// Like [`load`](Self::load), for a store whose URLs can ask for a weaker `verification`.
    ///
    /// # Errors
    /// Those of `load`.
    pub fn load_with(&self, operation: &'static str, verification: Verification) -> Result<TlsClient, Error> {
        self.load_with_options(operation, TlsOptions::new(verification))
    }

    /// Like [`load`](Self::load), with all `options` of the handshake.
    ///
    /// # Errors
    /// Those of `load`. `InvalidInput` also for revocation lists with [`Verification::Nothing`].
    pub fn load_with_options(
        &self,
        operation: &'static str,
        options: TlsOptions,
    ) -> Result<TlsClient, Error> {
        if options.verification == Verification::Nothing && !self.revocation_lists.is_empty() {
            return Err(Error::new(ErrorKind::InvalidInput, operation)
                .because("a revocation list has no effect unless the server's certificate is verified"));
        }
        if self.certificate.is_some() != self.key.is_some() {
            return Err(Error::new(ErrorKind::InvalidInput, operation)
                .because("a certificate needs its key, and a key its certificate"));
        }
        TlsClient::new(self, operation, options)
    }
}

#[cfg(all(test, feature = "tls"))]
mod tests {
    use std::path::Path;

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
