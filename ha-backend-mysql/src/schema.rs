//! The tables and procedures of a store, and their installation.
//!
//! The names of the procedures carry their version, so that a later release can install its own
//! beside them. Each statement can be repeated, so processes that start together need no lock.

use std::fmt::Write;

use crate::connection::Connection;
use crate::error::Failure;
use crate::take;

const FILES: [&str; 7] = [
    include_str!("sql/tables.sql"),
    include_str!("sql/history.sql"),
    include_str!("sql/sessions.sql"),
    include_str!("sql/takes.sql"),
    include_str!("sql/commits.sql"),
    include_str!("sql/waits.sql"),
    include_str!("sql/reads.sql"),
];

/// A procedure keeps the mode that it was created in, whatever that of the server or its caller is.
const MODE: &str = "set session sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'";

const CREATE_IF_MISSING: &str = "create procedure /*!80029 if not exists */ /*M! if not exists */ ";

/// The abbreviations in the files. SQL cannot name an expression once for several statements, and a call of
/// a procedure costs as much as a query.
const ABBREVIATIONS: &[(&str, &str)] = &[
    (
        // MariaDB scans a row from its start for each column, so the long numbers come last.
        "$step",
        "'$[*]' columns ($of_key, value_bytes int path '$[4]', kind int path '$[5]', part int path '$[6]', \
         created bigint path '$[7]', modified bigint path '$[8]')",
    ),
    ("$key", "'$[*]' columns ($of_key)"),
    ("$range", "'$[*]' columns ($of_place)"),
    ("$of_key", "$of_place, name_at int path '$[2]', name_bytes int path '$[3]'"),
    ("$of_place", "step for ordinality, place_at int path '$[0]', place_bytes int path '$[1]'"),
    (
        "$state_tables",
        "hatk_space n left join hatk_session s on s.space = n.space and s.id = in_session \
         left join hatk_primary p on p.id = 1 left join hatk_store t on t.id = 1",
    ),
    ("$state", "n.generation, n.revision, greatest(n.hold_until - $now, 0), if(in_session = 0, 0, s.epoch)"),
    ("$is_serving", "(in_session = 0 or p.claimed <=> t.claimed)"),
    (
        // The store names this server, and the namespace needs no maintenance.
        "$is_ready",
        "t.format = 1 and t.server = own_server and t.started = own_start \
         and t.installed = coalesce(own_tables, t.installed) and n.claimed >= t.claimed and n.due >= $now \
         and n.generation >= known_generation and n.revision >= known_revision \
         and not (n.generation = 0 and known_revision between 1 and n.origin - 1)",
    ),
    ("$place", "substring(data, s.place_at, s.place_bytes)"),
    ("$name", "substring(data, s.name_at, s.name_bytes)"),
    ("$value", "substring(data, s.name_at + s.name_bytes, s.value_bytes)"),
    ("$now", "timestampdiff(microsecond, '1970-01-01 00:00:00', utc_timestamp(6))"),
    ("$is_read_only", "(@@read_only not in ('0', 'OFF') or @@innodb_read_only)"),
    (
        "$is_watched",
        "(find_in_set(crc32(place), watched) or find_in_set(crc32(concat(place, name)), watched))",
    ),
    // The server's `completion_type` could add either. Setting that variable ties a connection of ProxySQL to
    // one server.
    ("commit;", "commit and no chain no release;"),
    ("rollback;", "rollback and no chain no release;"),
];

/// Creates what is missing.
pub(crate) async fn install(connection: &mut Connection, operation: &'static str) -> Result<(), Failure> {
    for statement in std::iter::once(MODE.to_owned()).chain(statements()) {
        match connection.query(operation, &statement).await {
            Err(failure) if !failure.is_duplicate_routine() => return Err(failure),
            _ => {}
        }
    }
    Ok(())
}

pub(crate) fn script(database: &str) -> String {
    let mut script = format!("use {};\n{MODE};\ndelimiter //\n", quote(database));
    for statement in statements() {
        // Dropping a procedure would revoke its grants. Each server reads only its own comment.
        let statement = statement.replacen("create procedure ", CREATE_IF_MISSING, 1);
        _ = writeln!(script, "{statement}//");
    }
    script + "delimiter ;\n"
}

pub(crate) fn grants(database: &str, user: &str, host: &str) -> String {
    let account = format!("{}@{}", quote(user), quote(host));
    let database = quote(database);
    let mut script = String::new();
    for statement in statements() {
        if let Some(table) = name_behind("create table if not exists ", &statement) {
            _ = writeln!(script, "grant select, insert, update, delete on {database}.{table} to {account};");
        }
        if let Some(procedure) = name_behind("create procedure ", &statement) {
            _ = writeln!(script, "grant execute on procedure {database}.{procedure} to {account};");
        }
    }
    script
}

/// The statements of the files, without comments. Each begins a line with `create`.
fn statements() -> Vec<String> {
    let mut statements: Vec<String> = Vec::new();
    for line in FILES.iter().flat_map(|file| file.lines()) {
        if line.starts_with("create ") {
            statements.push(String::new());
        }
        if let Some(statement) = statements.last_mut()
            && !line.trim_start().starts_with("--")
        {
            statement.extend([line, "\n"]);
        }
    }
    let expand = |statement: String| {
        let statement = statement.trim_end().trim_end_matches(';').to_owned();
        let statement = ABBREVIATIONS.iter().fold(statement, |text, (short, long)| text.replace(short, long));
        (1..=take::FIELDS).rev().fold(statement, |text, number| {
            let field = format!("substring_index(substring_index(take, x'fe', {number}), x'fe', -1)");
            text.replace(&format!("${number}"), &field)
        })
    };
    statements.into_iter().map(expand).collect()
}

fn name_behind<'a>(words: &str, statement: &'a str) -> Option<&'a str> {
    statement.strip_prefix(words)?.split([' ', '(']).next()
}

fn quote(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_stay_names_in_the_scripts() {
        let grants = super::grants("a`b", "x`; drop", "%");
        assert!(grants.contains("on `a``b`.hatk_entry to `x``; drop`@`%`;"), "{grants}");
        assert!(super::script("a`b").starts_with("use `a``b`;"));
    }

    #[test]
    fn the_probe_is_installed_last() {
        assert!(super::statements().last().unwrap().starts_with("create procedure hatk_probe_v2("));
    }
}
