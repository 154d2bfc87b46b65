//! The options for TLS, with the names and meanings that MySQL's clients and PyMySQL give them.

use std::path::PathBuf;

use ha_core::Error;
use ha_core::backend::UrlOptions;
use ha_core::tls::{TlsClient, TlsFiles, Verification};
use sha2::{Digest, Sha256};

pub(crate) const OPTIONS: &[&str] = &[
    "ssl-mode",
    "ssl_ca",
    "ssl_cert",
    "ssl_check_hostname",
    "ssl_disabled",
    "ssl_fingerprint",
    "ssl_key",
    "ssl_mode",
    "ssl_name",
    "ssl_verify_cert",
    "ssl_verify_identity",
];

/// How much a connection has to prove, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Disabled,
    Preferred,
    Required,
    VerifyCa,
    VerifyIdentity,
}

const MODES: &[(&str, Mode)] = &[
    ("disabled", Mode::Disabled),
    ("preferred", Mode::Preferred),
    ("required", Mode::Required),
    ("verify_ca", Mode::VerifyCa),
    ("verify_identity", Mode::VerifyIdentity),
];

#[derive(Clone, Debug)]
pub(crate) struct Tls {
    mode: Mode,
    /// Whether the URL says what it wants.
    is_chosen: bool,
    /// The [`fingerprint`]s of the certificates that a server may have; empty for any.
    pins: Vec<String>,
    authority: Option<PathBuf>,
    /// The name in the server's certificate, if it is not that of the host.
    name: Option<String>,
    /// The certificate of this client, and its key.
    identity: Option<(PathBuf, PathBuf)>,
}

impl Tls {
    pub(crate) fn from_options(options: UrlOptions<'_>) -> Result<Self, Error> {
        let authority = options.path("ssl_ca");
        let identity = match (options.path("ssl_cert"), options.path("ssl_key")) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => return Err(options.refuse("ssl_cert", "give both ssl_cert and ssl_key, or neither")),
        };
        let pins = pins(options)?;
        // The other options set a minimum. A mode below it would ignore what they ask for.
        let least = if flag(options, "ssl_verify_identity")? == Some(true)
            || flag(options, "ssl_check_hostname")? == Some(true)
        {
            Mode::VerifyIdentity
        } else if authority.is_some()
            || options.text("ssl_name").is_some()
            || flag(options, "ssl_verify_cert")? == Some(true)
        {
            Mode::VerifyCa
        } else if identity.is_some() || !pins.is_empty() {
            Mode::Required
        } else {
            Mode::Disabled
        };
        let chosen = chosen_mode(options)?;
        let mode = match chosen {
            Some(mode) => mode,
            None if least == Mode::VerifyCa && !skips_name(options)? => Mode::VerifyIdentity,
            None => least.max(Mode::Preferred),
        };
        if mode < least {
            let (word, _) = MODES[least as usize];
            return Err(
                options.refuse("ssl_mode", format_args!("the other ssl options need at least {word}"))
            );
        }
        if mode > Mode::Preferred && !ha_core::tls::IS_AVAILABLE {
            return Err(
                options.refuse("ssl_mode", "this build has no TLS; turn on the feature `tls` or `tls-ring`")
            );
        }
        let name = options.text("ssl_name").map(str::to_owned);
        Ok(Self { mode, is_chosen: chosen.is_some(), pins, authority, name, identity })
    }

    /// Whether a server without TLS is used in plain text.
    pub(crate) fn is_optional(&self) -> bool {
        self.mode <= Mode::Preferred
    }

    pub(crate) fn verifies_identity(&self) -> bool {
        self.mode == Mode::VerifyIdentity || !self.pins.is_empty()
    }

    /// Whether an authority or a pin vouches for each server.
    pub(crate) fn is_verified(&self) -> bool {
        self.mode >= Mode::VerifyCa || !self.pins.is_empty()
    }

    /// Whether a server is verified, or the user has chosen a mode that does not do so.
    pub(crate) fn is_trusted(&self) -> bool {
        self.is_chosen || self.is_verified()
    }

    /// Fails if the URL pins other certificates than the one with this `fingerprint`.
    pub(crate) fn check_pin(&self, fingerprint: &str) -> Result<(), String> {
        if self.pins.is_empty() || self.pins.iter().any(|pin| pin == fingerprint) {
            return Ok(());
        }
        Err(format!(
            "its certificate has the fingerprint {fingerprint}, which ssl_fingerprint does not list; add it if that \
             is the new certificate of your server"
        ))
    }

    /// The client of a new connection, or `None` for plain text. It reads the files each time, so renewed
    /// certificates need no restart.
    pub(crate) fn for_connection(&self) -> Result<Option<TlsClient>, Error> {
        let verification = match self.mode {
            Mode::Disabled => return Ok(None),
            Mode::Preferred if !ha_core::tls::IS_AVAILABLE => return Ok(None),
            Mode::Preferred | Mode::Required => Verification::Nothing,
            Mode::VerifyCa if self.authority.is_some() && self.name.is_none() => Verification::Authority,
            // A public authority signs for the owner of any name.
            Mode::VerifyCa | Mode::VerifyIdentity => Verification::Full,
        };
        let (certificate, key) = self.identity.clone().unzip();
        let files = TlsFiles::new(self.authority.clone(), certificate, key);
        Ok(Some(files.load_with("configure TLS for mysql", verification)?.domain(self.name.clone())))
    }
}

/// The fingerprint of a certificate in DER, as OpenSSL prints it.
pub(crate) fn fingerprint(certificate: &[u8]) -> String {
    with_colons(&Sha256::digest(certificate))
}

fn with_colons(digest: &[u8]) -> String {
    Vec::from_iter(digest.iter().map(|byte| format!("{byte:02X}"))).join(":")
}

/// Reads `ssl_fingerprint`, with or without colons.
fn pins(options: UrlOptions<'_>) -> Result<Vec<String>, Error> {
    let pin = |text: &str| {
        let digest = hex::decode(text.trim().replace(':', "")).ok().filter(|digest| digest.len() == 32);
        let reason =
            "it is the SHA-256 digest of a certificate in hexadecimal, or several with commas between them";
        digest.as_deref().map(with_colons).ok_or_else(|| options.refuse("ssl_fingerprint", reason))
    };
    options.text("ssl_fingerprint").into_iter().flat_map(|text| text.split(',')).map(pin).collect()
}

fn chosen_mode(options: UrlOptions<'_>) -> Result<Option<Mode>, Error> {
    if flag(options, "ssl_disabled")? == Some(true) {
        return Ok(Some(Mode::Disabled));
    }
    Ok(options.choice("ssl_mode", MODES)?.max(options.choice("ssl-mode", MODES)?))
}

fn skips_name(options: UrlOptions<'_>) -> Result<bool, Error> {
    Ok([flag(options, "ssl_verify_identity")?, flag(options, "ssl_check_hostname")?].contains(&Some(false)))
}

pub(crate) fn flag(options: UrlOptions<'_>, key: &str) -> Result<Option<bool>, Error> {
    let words = [("true", true), ("false", false), ("yes", true), ("no", false), ("1", true), ("0", false)];
    options.choice(key, &words)
}
