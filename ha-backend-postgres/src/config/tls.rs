//! What the parameters of libpq ask of TLS, and the files that they name.

use std::io::ErrorKind::{NotADirectory, NotFound};
use std::path::{Path, PathBuf};

use ha_core::tls::{TlsClient, TlsFiles, TlsOptions, TlsVersion, Verification};
use ha_core::{Error, ErrorKind};

use crate::parameters::Parameters;

const CONFIGURE: &str = "configure TLS for postgres";

#[derive(Clone, Debug)]
pub(crate) struct Tls {
    pub(crate) mode: SslMode,
    /// Whether the URL says what it wants.
    pub(crate) is_chosen: bool,
    /// The authorities. Without them, `verify-full` uses those of the system.
    pub(super) ca: Option<File>,
    certificate: Option<File>,
    key: Option<File>,
    revocation_list: Option<File>,
    revocation_folder: Option<File>,
    version: Option<TlsVersion>,
    sends_name: bool,
}

/// The weakest is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    /// The mode of node-postgres: like `Require`, but a file of authorities is not used.
    NoVerify,
    Require,
    VerifyCa,
    VerifyFull,
}

#[derive(Clone, Debug)]
pub(super) struct File {
    pub(super) path: PathBuf,
    /// Where the user has named it; `None` for a default in `~/.postgresql`.
    origin: Option<String>,
}

impl Tls {
    /// `has_network` is false if all servers are behind Unix sockets, which have no TLS.
    pub(super) fn new(libpq: &Parameters<'_>, home: Option<&Path>, has_network: bool) -> Result<Self, Error> {
        let named =
            |key: &str| Some(File { path: libpq.text(key)?.into(), origin: Some(libpq.origin(key).into()) });
        let usual = |name: &str| Some(File { path: home?.join(".postgresql").join(name), origin: None });
        let sends_certificate =
            libpq.choice("sslcertmode", &[("allow", true), ("disable", false)])?.unwrap_or(true);
        let mut ca = named("sslrootcert").or_else(|| usual("root.crt").filter(File::is_there));
        let mut certificate = named("sslcert").or_else(|| usual("postgresql.crt"));
        let key = named("sslkey").or_else(|| usual("postgresql.key"));
        // Prisma has the authority in `sslcert`.
        let has_key = sends_certificate && key.as_ref().is_some_and(File::is_there);
        let is_of_prisma = libpq.is_in_url("sslaccept") || (libpq.is_in_url("schema") && !has_key);
        let names_authority =
            named("sslcert").is_some_and(|file| libpq.is_in_url("sslcert") || file.is_there());
        if is_of_prisma && names_authority && named("sslkey").is_none() {
            ca = certificate.take();
        }
        let chosen = ssl_mode(libpq)?;
        let names_system = libpq.text("sslrootcert") == Some("system");
        // Those other clients verify with the authorities of the system, unless they are given one.
        let is_of_other_client = libpq.text("ssl").or(libpq.text("sslaccept")).is_some();
        let trusts_system =
            names_system || (is_of_other_client && ca.is_none() && chosen == Some(SslMode::VerifyFull));
        let mode = chosen.unwrap_or(if trusts_system { SslMode::VerifyFull } else { SslMode::Prefer });
        if trusts_system && mode != SslMode::VerifyFull {
            let reason = "public authorities sign for any name, so sslrootcert=system needs verify-full";
            return Err(libpq.refuse("sslmode", reason));
        }
        if trusts_system || mode == SslMode::NoVerify {
            ca = None;
        }
        if ca.is_none() && !trusts_system && has_network && mode != SslMode::Disable {
            check_without_authorities(libpq, mode)?;
        }
        check_npgsql(libpq)?;
        let revocation_folder = named("sslcrldir");
        let uses_usual_list = ca.is_some() && revocation_folder.is_none();
        Ok(Self {
            mode: negotiated(libpq, mode)?,
            is_chosen: chosen.is_some() || trusts_system,
            ca,
            certificate: if sends_certificate { certificate } else { None },
            key,
            revocation_list: named("sslcrl")
                .or_else(|| if uses_usual_list { usual("root.crl") } else { None }),
            revocation_folder,
            version: version(libpq)?,
            sends_name: libpq.text("sslsni").is_none_or(|text| text.starts_with('1')),
        })
    }

    /// Reads the files as they are now.
    pub(crate) fn load(&self) -> Result<TlsClient, Error> {
        // As in libpq, a certificate that does not exist is none, and then its key is not needed.
        let certificate = self.certificate.as_ref().filter(|file| file.is_there());
        let key = self.key.as_ref().filter(|key| certificate.is_some() && key.is_there());
        if let Some(certificate) = certificate
            && key.is_none()
        {
            return Err(
                certificate.error("this certificate has no key; name its file with sslkey or PGSSLKEY")
            );
        }
        if let Some(ca) = self.ca.as_ref().filter(|file| !file.is_there()) {
            return Err(ca.error("it does not exist, so the server cannot be verified"));
        }
        let path = |file: Option<&File>| file.map(|file| file.path.clone());
        let mut files = TlsFiles::new(path(self.ca.as_ref()), path(certificate), path(key));
        files.revocation_lists = self.revocation_lists()?;
        // As in libpq, a file of authorities is used in every mode.
        let mut options = TlsOptions::new(match self.mode {
            SslMode::VerifyFull => Verification::Full,
            _ if self.ca.is_some() => Verification::Authority,
            _ => Verification::Nothing,
        });
        options.version = self.version;
        options.sends_name = self.sends_name;
        files.load_with_options(CONFIGURE, options)
    }

    /// The files of the revocation lists. Unlike in libpq, one that the user has named must exist.
    pub(crate) fn revocation_lists(&self) -> Result<Vec<PathBuf>, Error> {
        let mut paths = Vec::new();
        match &self.revocation_list {
            Some(list) if list.is_there() => paths.push(list.path.clone()),
            Some(list) if list.origin.is_some() => {
                return Err(list.error("it does not exist, so revoked certificates cannot be detected"));
            }
            _ => {}
        }
        let Some(folder) = &self.revocation_folder else { return Ok(paths) };
        let listed =
            folder.path.read_dir().and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut listed: Vec<PathBuf> = listed.map_err(|error| folder.error(&error.to_string()))?;
        listed.retain(|path| is_hashed_list(path));
        if listed.is_empty() && paths.is_empty() {
            return Err(
                folder.error("it has no revocation list with a hashed name; run `openssl rehash` on it")
            );
        }
        listed.sort();
        Ok([paths, listed].concat())
    }
}

impl File {
    /// A named file that cannot be examined counts as there, so that reading it reports the cause.
    fn is_there(&self) -> bool {
        match self.path.metadata() {
            Ok(file) => file.is_file() || self.origin.is_some(),
            Err(error) => self.origin.is_some() && !matches!(error.kind(), NotFound | NotADirectory),
        }
    }

    fn error(&self, reason: &str) -> Error {
        let origin = self.origin.as_deref().unwrap_or("the default of libpq");
        Error::new(ErrorKind::InvalidInput, CONFIGURE)
            .on(format_args!("with {}, from {origin}", self.path.display()))
            .because(reason)
    }
}

/// Whether OpenSSL would read the file from a folder of lists: its name is like `1a2b3c4d.r0`.
fn is_hashed_list(path: &Path) -> bool {
    let number = path.extension().and_then(|extension| extension.to_str()?.strip_prefix('r'));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Refuses the settings that have no effect without authorities.
fn check_without_authorities(libpq: &Parameters<'_>, mode: SslMode) -> Result<(), Error> {
    let reason = "it needs authorities; add sslrootcert=FILE, or sslrootcert=system with verify-full";
    if mode >= SslMode::VerifyCa {
        return Err(libpq.refuse("sslmode", reason));
    }
    let revocation = ["sslcrl", "sslcrldir"].into_iter().find(|key| libpq.text(key).is_some());
    revocation.map_or(Ok(()), |key| Err(libpq.refuse(key, reason)))
}

/// Applies `sslnegotiation=direct`. The usual negotiation is as safe, if it cannot end in plain text.
fn negotiated(libpq: &Parameters<'_>, mode: SslMode) -> Result<SslMode, Error> {
    let is_direct = libpq.choice("sslnegotiation", &[("postgres", false), ("direct", true)])? == Some(true);
    match mode {
        SslMode::Disable if is_direct => {
            Err(libpq.refuse("sslnegotiation", "direct needs TLS; change sslmode"))
        }
        SslMode::Allow | SslMode::Prefer if is_direct => Ok(SslMode::Require),
        mode => Ok(mode),
    }
}

/// Refuses the checks of Npgsql that its `Ssl Mode` does not name.
fn check_npgsql(libpq: &Parameters<'_>) -> Result<(), Error> {
    libpq.allow("trust_server_certificate", &["true"])?;
    libpq.allow("check_certificate_revocation", &["false"])
}

/// The mode that the parameters ask for, if any does.
fn ssl_mode(libpq: &Parameters<'_>) -> Result<Option<SslMode>, Error> {
    use SslMode::{Allow, Disable, NoVerify, Prefer, Require, VerifyCa, VerifyFull};
    #[rustfmt::skip]
    let modes = [
        ("disable", Disable), ("allow", Allow), ("prefer", Prefer), ("require", Require),
        ("verify-ca", VerifyCa), ("verify-full", VerifyFull), ("no-verify", NoVerify),
    ];
    // JDBC has `ssl=true`, and asyncpg has the modes there.
    let ssl = libpq.choice("ssl", &[&modes[..], &[("true", VerifyFull), ("false", Prefer)]].concat())?;
    let accepts =
        libpq.choice("sslaccept", &[("strict", Some(VerifyFull)), ("accept_invalid_certs", None)])?;
    let required = libpq.choice("requiressl", &[("1", Require), ("0", Prefer)])?;
    let is_required_later = required == Some(Require) && libpq.follows_in_url("requiressl", "sslmode");
    // A weak mode from the environment does not override a strong one in the URL.
    let mode = match libpq.choice("sslmode", &modes)? {
        Some(mode) if libpq.is_in_url("sslmode") && !is_required_later => Some(mode),
        from_elsewhere => from_elsewhere.max(ssl).max(required),
    };
    Ok(if mode == Some(Disable) && libpq.is_in_url("sslmode") { mode } else { mode.max(accepts.flatten()) })
}

/// The only version that is allowed, if the limits exclude one of the two that the client has.
fn version(libpq: &Parameters<'_>) -> Result<Option<TlsVersion>, Error> {
    const MIN: &str = "ssl_min_protocol_version";
    const MAX: &str = "ssl_max_protocol_version";
    let minors = [("TLSv1", 0), ("TLSv1.1", 1), ("TLSv1.2", 2), ("TLSv1.3", 3)];
    let limit = |key| libpq.text(key).map_or(Ok(None), |_| libpq.choice(key, &minors));
    match (limit(MIN)?.unwrap_or(2).max(2), limit(MAX)?.unwrap_or(3)) {
        (2, 3) => Ok(None),
        (2, 2) => Ok(Some(TlsVersion::V1_2)),
        (3, 3) => Ok(Some(TlsVersion::V1_3)),
        _ => Err(libpq.refuse(MAX, format_args!("it is at least TLSv1.2, and not below {MIN}"))),
    }
}
