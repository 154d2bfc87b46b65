//! Checks a server's certificate, and the authorities above it, against revocation lists.
//!
//! `rustls` does the check. This file arranges its input, so that the verdict is that of OpenSSL.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::danger::ServerCertVerifier;
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, ServerName, UnixTime};
use rustls::{CertificateError, RootCertStore};
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::crl::CertificateList;
use x509_cert::der::{self, Decode, Tag};

/// Accepts a chain only if each issuer has a current list, which does not name what it has issued.
#[derive(Debug)]
pub(super) struct Revocation {
    verifier: Arc<WebPkiServerVerifier>,
    intermediates: Vec<CertificateDer<'static>>,
}

impl Revocation {
    /// `intermediates` complete the chain that a server sends.
    pub(super) fn new(
        roots: RootCertStore,
        intermediates: Vec<CertificateDer<'static>>,
        mut lists: Vec<List>,
        provider: Arc<CryptoProvider>,
    ) -> Result<Self, VerifierBuilderError> {
        // Only the first list of an issuer is consulted, and an older one lacks later revocations.
        lists.sort_by_key(|list| Reverse(list.issued_at));
        let lists = lists.into_iter().map(|list| list.der);
        let builder = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider);
        Ok(Self {
            verifier: builder.with_crls(lists).enforce_revocation_expiration().build()?,
            intermediates,
        })
    }

    /// Verifies the chain, and with `checks_name` also the name.
    pub(super) fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        sent: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        checks_name: bool,
        now: UnixTime,
    ) -> Result<(), rustls::Error> {
        let intermediates = [sent, &self.intermediates].concat();
        match self.verifier.verify_server_cert(certificate, &intermediates, name, &[], now) {
            // The name is checked last, so the chain has passed.
            Err(rustls::Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) if !checks_name => Ok(()),
            verdict => verdict.map(drop),
        }
    }
}

/// A revocation list, with the time of its issue.
pub(super) struct List {
    der: CertificateRevocationListDer<'static>,
    issued_at: Duration,
}

impl List {
    pub(super) fn parse(der: CertificateRevocationListDer<'static>) -> Result<Self, der::Error> {
        let issued_at = CertificateList::<Raw>::from_der(&der)?.tbs_cert_list.this_update.to_unix_duration();
        Ok(Self { der, issued_at })
    }
}

/// Whether [`List::parse`] has met a list of version 1, which `rustls` cannot read either. That version
/// has no version field.
pub(super) fn is_of_version_1(error: &der::Error) -> bool {
    matches!(
        error.kind(),
        der::ErrorKind::TagUnexpected { expected: Some(Tag::Integer), actual: Tag::Sequence }
    )
}

/// For each of `authorities`, whether another one has issued it. Such a certificate must not be a
/// trust anchor, because the revocation of an anchor is not checked.
pub(super) fn are_intermediate(authorities: &[CertificateDer<'_>]) -> Result<Vec<bool>, der::Error> {
    let parsed = authorities.iter().map(|der| CertificateInner::<Raw>::from_der(der));
    let parsed = parsed.collect::<Result<Vec<_>, _>>()?;
    let signed = || parsed.iter().map(CertificateInner::tbs_certificate);
    let is_subject = |name| signed().any(|other| other.subject() == name);
    Ok(signed().map(|it| it.issuer() != it.subject() && is_subject(it.issuer())).collect())
}
