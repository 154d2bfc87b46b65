//! The password file of libpq, `~/.pgpass`. It is read for each login, so a password can be rotated.

use std::path::Path;

use ha_core::{Secret, log};

use crate::config::{Endpoint, Login};

/// The password of the first line that fits: `host:port:database:user:password`.
pub(crate) fn password(login: &Login, endpoint: &Endpoint) -> Option<Secret> {
    let path = login.passfile.as_deref()?;
    let text = std::fs::read_to_string(path).ok()?;
    if !is_private(path) {
        log::warn!(path = %path.display(), "the password file is ignored, because others can use it; chmod it to 600");
        return None;
    }
    let of_system = || ["USER", "LOGNAME", "USERNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    let user = login.user.clone().or_else(of_system).unwrap_or_default();
    let (hosts, port) = match endpoint {
        Endpoint::Tcp { host, port, .. } => (vec![host.as_str()], port),
        Endpoint::Socket { folder, port } => (vec![folder.as_str(), "localhost"], port),
    };
    find(&text, [&hosts, &[&port.to_string()], &[login.database.as_ref().unwrap_or(&user)], &[&user]])
}

/// `wanted` has the values that each of the first four fields may have, besides `*`.
fn find(text: &str, wanted: [&[&str]; 4]) -> Option<Secret> {
    let lines = text.trim_start_matches('\u{feff}').lines().filter(|line| !line.starts_with('#'));
    lines.map(fields).find_map(|fields| {
        let fits =
            wanted.iter().zip(&fields).all(|(values, field)| field == "*" || values.contains(&&**field));
        fields.get(4).filter(|_| fits).map(Secret::new)
    })
}

/// Splits at each colon that no backslash escapes.
fn fields(line: &str) -> Vec<String> {
    let (mut fields, mut field, mut characters) = (Vec::new(), String::new(), line.chars());
    while let Some(character) = characters.next() {
        match character {
            ':' => fields.push(std::mem::take(&mut field)),
            '\\' => field.push(characters.next().unwrap_or('\\')),
            other => field.push(other),
        }
    }
    fields.push(field);
    fields
}

#[cfg(unix)]
fn is_private(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    const OF_OTHERS: u32 = 0o077;
    path.metadata().is_ok_and(|file| file.permissions().mode() & OF_OTHERS == 0)
}

#[cfg(not(unix))]
fn is_private(_: &Path) -> bool {
    true
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn the_first_line_that_fits_has_the_password() {
        let text = "\u{feff}db:5432:shop:app:first\r\n#*:*:*:*:comment\n\ndb:5432\n\
                    \\:\\:1:*:*:app:a\\:b\\\\c \n*:*:*:app:any";
        for (host, database, user, expected) in [
            ("db", "shop", "app", Some("first")),
            ("::1", "shop", "app", Some("a:b\\c ")),
            ("db", "other", "app", Some("any")),
            ("db", "shop", "guest", None),
        ] {
            let found = find(text, [&[host], &["5432"], &[database], &[user]]);
            assert_eq!(
                found.as_ref().map(|password| password.expose()),
                expected,
                "{host} {database} {user}"
            );
        }
    }
}
