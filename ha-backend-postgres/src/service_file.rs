//! The service files of libpq, `~/.pg_service.conf` and that of the system. They have no encoding,
//! so they are read as bytes.

use std::path::{Path, PathBuf};

/// One `key=value` of a service.
pub(crate) struct Line {
    pub(crate) key: String,
    pub(crate) value: Vec<u8>,
    /// Its number and its file, for errors.
    pub(crate) place: String,
}

/// The files in which a service is looked up, in this order.
pub(crate) struct ServiceFiles {
    /// The file of `PGSERVICEFILE`. Unlike the others, it has to exist.
    pub(crate) named: Option<PathBuf>,
    /// The user's file, which counts only if none is named.
    pub(crate) of_user: Option<PathBuf>,
    pub(crate) of_system: PathBuf,
}

impl ServiceFiles {
    /// The lines of the first section with this name. A file that cannot be read is an error,
    /// because the next one may name another database.
    pub(crate) fn service(self, name: &str) -> Result<Vec<Line>, String> {
        let own = self.named.or(self.of_user.filter(|path| path.exists()));
        for path in own.into_iter().chain(Some(self.of_system).filter(|path| path.exists())) {
            let bytes = ha_core::setting::read_file(&path).map_err(|error| {
                format!(
                    "the service file {} cannot be read: {error}; check its permissions, and PGSERVICEFILE",
                    path.display()
                )
            })?;
            if let Some(section) = section(&bytes, name) {
                return section.map(|(number, line)| parse(line, number, &path)).collect();
            }
        }
        Err("its service is in neither PGSERVICEFILE, ~/.pg_service.conf nor PGSYSCONFDIR".into())
    }
}

/// The lines of a file, with their numbers.
pub(crate) fn lines(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    (1..).zip(bytes.split(|byte| *byte == b'\n'))
}

/// The lines that set something. As in libpq, any text may follow the `]` of a heading.
fn section<'a>(bytes: &'a [u8], name: &str) -> Option<impl Iterator<Item = (usize, &'a [u8])> + use<'a>> {
    let mut lines = lines(bytes).map(|(number, line)| (number, line.trim_ascii()));
    lines.find(|(_, line)| line.starts_with(format!("[{name}]").as_bytes()))?;
    let section = lines.take_while(|(_, line)| !line.starts_with(b"["));
    Some(section.filter(|(_, line)| !line.is_empty() && !line.starts_with(b"#")))
}

fn parse(line: &[u8], number: usize, path: &Path) -> Result<Line, String> {
    let place = format!("line {number} of {}", path.display());
    if line.starts_with(b"ldap") {
        return Err(format!(
            "{place} names an LDAP server, which this client cannot ask; write the options there"
        ));
    }
    let at = line.iter().position(|byte| *byte == b'=').ok_or_else(|| format!("{place} is not key=value"))?;
    let key = String::from_utf8_lossy(line[..at].trim_ascii()).into_owned();
    if key == "service" {
        return Err(format!("{place} names another service; services cannot be nested"));
    }
    Ok(Line { key, value: line[at + 1..].trim_ascii().to_vec(), place })
}
