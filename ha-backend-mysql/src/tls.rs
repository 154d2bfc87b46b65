//! The options for TLS, with the names and meanings that MySQL's clients and PyMySQL give them.

use std::path::PathBuf;

use ha_core::Error;
use ha_core::backend::UrlOptions;
use mysql_async::SslOpts;

pub(crate) const OPTIONS: &[&str] = &[
    "ssl-mode",
    "ssl_ca",
    "ssl_cert",
    "ssl_check_hostname",
    "ssl_disabled",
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
#[cfg_attr(not(feature = "tls-own-provider"), expect(dead_code, reason = "a url with files is refused then"))]
pub(crate) struct Tls {
    mode: Mode,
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
        } else if identity.is_some() {
            Mode::Required
        } else {
            Mode::Disabled
        };
        let mode = match chosen_mode(options)? {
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
        if mode > Mode::Preferred && !cfg!(feature = "tls-own-provider") {
            return Err(
                options.refuse("ssl_mode", "this build has no TLS; turn on the feature `tls` or `tls-ring`")
            );
        }
        Ok(Self { mode, authority, name: options.text("ssl_name").map(str::to_owned), identity })
    }

    /// Whether a server without TLS is used in plain text.
    pub(crate) fn is_optional(&self) -> bool {
        self.mode <= Mode::Preferred
    }

    pub(crate) fn verifies_identity(&self) -> bool {
        self.mode == Mode::VerifyIdentity
    }

    /// The options of a new connection, or `None` for plain text. It reads the files each time, so
    /// renewed certificates need no restart. The error says which file is unusable.
    #[cfg(feature = "tls-own-provider")]
    pub(crate) fn for_connection(&self) -> Result<Option<SslOpts>, String> {
        if self.mode == Mode::Disabled {
            return Ok(None);
        }
        ha_core::tls::ensure_default_provider("configure TLS").map_err(|error| error.reason().to_owned())?;
        let mut roots = Vec::new();
        if let Some(authority) = &self.authority {
            roots.push(read("ssl_ca", authority)?.into());
        }
        let mut identity = None;
        if let Some((chain, key)) = &self.identity {
            let chain = read("ssl_cert", chain)?;
            identity = Some(mysql_async::ClientIdentity::new(chain.into(), read("ssl_key", key)?.into()));
        }
        let options = SslOpts::default()
            .with_root_certs(roots)
            .with_disable_built_in_roots(self.authority.is_some())
            .with_client_identity(identity)
            .with_danger_tls_hostname_override(self.name.clone())
            .with_danger_accept_invalid_certs(self.mode < Mode::VerifyCa)
            .with_danger_skip_domain_validation(self.mode < Mode::VerifyIdentity);
        Ok(Some(options))
    }

    #[cfg(not(feature = "tls-own-provider"))]
    pub(crate) fn for_connection(&self) -> Result<Option<SslOpts>, String> {
        Ok(None)
    }
}

/// Reads the file of an `option`. The library would report its faults as those of the server.
#[cfg(feature = "tls-own-provider")]
fn read(option: &str, path: &std::path::Path) -> Result<Vec<u8>, String> {
    /// The first byte of anything in DER.
    const SEQUENCE: u8 = 0x30;
    let file = format!("{option}={}", path.display());
    let bytes = ha_core::setting::read_file(path).map_err(|error| format!("cannot read {file}: {error}"))?;
    if bytes.first() != Some(&SEQUENCE) && !String::from_utf8_lossy(&bytes).contains("-----BEGIN ") {
        return Err(format!("{file} is not in the format PEM"));
    }
    Ok(bytes)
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
