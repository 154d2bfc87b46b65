//! The password file of libpq, `~/.pgpass`. It is read for each login, so a password can be rotated.
//! It has no encoding, so it is read as bytes.

use std::fs::Metadata;
use std::path::Path;

use ha_core::log;

use crate::config::{Endpoint, Login, SOCKET_FOLDERS};
use crate::parameters::Password;
use crate::service_file::lines;

/// The password of the first line that fits: `host:port:database:user:password`.
pub(crate) fn password(login: &Login, user: &str, endpoint: &Endpoint) -> Option<Password> {
    let path = login.passfile.as_deref()?;
    let bytes = read(path)?;
    let (Endpoint::Tcp { host, port, .. } | Endpoint::Socket { folder: host, port }) = endpoint;
    let port = port.to_string();
    let database = login.database.as_deref().unwrap_or(user);
    let of_hosts = |hosts: &[&str]| find(&bytes, [hosts, &[&port], &[database], &[user]]);
    // `localhost` also stands for the default socket. That depends on the build of libpq, so it is
    // the second choice for any other.
    let (number, password) = match endpoint {
        Endpoint::Tcp { .. } => of_hosts(&[host]),
        Endpoint::Socket { .. } if SOCKET_FOLDERS.contains(&host.as_str()) => of_hosts(&[host, "localhost"]),
        Endpoint::Socket { .. } => of_hosts(&[host]).or_else(|| of_hosts(&["localhost"])),
    }?;
    Password::new(password, format!("line {number} of {}", path.display()))
}

/// As in libpq, a file that cannot be used is no error, because the server may ask for no password.
fn read(path: &Path) -> Option<Vec<u8>> {
    let file = path.metadata().ok()?;
    let reason = if !file.is_file() {
        "it is not a regular file".to_owned()
    } else if !is_private(&file) {
        "others can use it; chmod it to 600".to_owned()
    } else {
        match ha_core::setting::read_file(path) {
            Ok(bytes) => return Some(bytes),
            Err(error) => error.to_string(),
        }
    };
    log::warn!(path = %path.display(), reason, "the password file is ignored");
    None
}

/// Returns the number and the password of a line. `wanted` has the values that each of the first four
/// fields may have, besides `*`.
fn find(bytes: &[u8], wanted: [&[&str]; 4]) -> Option<(usize, Vec<u8>)> {
    lines(bytes).filter(|(_, line)| !line.starts_with(b"#")).find_map(|(number, mut line)| {
        while let Some(shorter) = line.strip_suffix(b"\r") {
            line = shorter;
        }
        for values in wanted {
            let (field, rest) = field(line);
            if !line.starts_with(b"*:") && !values.iter().any(|value| value.as_bytes() == field) {
                return None;
            }
            line = rest?;
        }
        Some((number, field(line).0))
    })
}

/// Splits at the first colon that no backslash escapes.
fn field(line: &[u8]) -> (Vec<u8>, Option<&[u8]>) {
    let mut field = Vec::new();
    let mut bytes = line.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b':' => return (field, Some(bytes.as_slice())),
            b'\\' => field.push(*bytes.next().unwrap_or(byte)),
            other => field.push(*other),
        }
    }
    (field, None)
}

#[cfg(unix)]
fn is_private(file: &Metadata) -> bool {
    use std::os::unix::fs::PermissionsExt;
    const OF_OTHERS: u32 = 0o077;
    file.permissions().mode() & OF_OTHERS == 0
}

#[cfg(not(unix))]
fn is_private(_: &Metadata) -> bool {
    true
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn the_first_line_that_fits_has_the_password() {
        let text = "db:5432:shop:app:first\r\n#*:*:*:*:comment\n\ndb:5432\n\
                    \\:\\:1:*:*:app:a\\:b\\\\c \n*:*:*:app:any";
        for (host, database, user, expected) in [
            ("db", "shop", "app", Some((1, "first"))),
            ("::1", "shop", "app", Some((5, "a:b\\c "))),
            ("db", "other", "app", Some((6, "any"))),
            ("db", "shop", "guest", None),
        ] {
            let found = find(text.as_bytes(), [&[host], &["5432"], &[database], &[user]]);
            assert_eq!(
                found,
                expected.map(|(line, password)| (line, password.into())),
                "{host} {database} {user}"
            );
        }
    }
}
