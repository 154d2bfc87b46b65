//! A server that forgets what it acknowledged last, in one namespace.
//!
//! What is kept is a copy of the keys. Going back to it is one script, which ends with the
//! beginning of the scripts of the backend: the server notices as it does when a process that has
//! seen more calls it. Only how long it holds grants back after that is said by the case.

use std::time::Duration;

use ha_conformance::servers::redis::Member;
use ha_core::spi::Name;

const PARTS: [&str; 4] = ["state", "deadlines", "index", "mailboxes"];
const KEEP: &str =
    "for key = 1, 4 do redis.call('DEL', KEYS[key + 4]) redis.call('COPY', KEYS[key], KEYS[key + 4]) end";
const BACK: &str = include_str!("forget.lua");
const BEGIN: &str = include_str!("../../src/scripts/begin.lua");
const MAILBOX: &str = include_str!("../../src/scripts/mailbox.lua");
const PROLOGUE: &str = include_str!("../../src/scripts/prologue.lua");
/// Until when grants are held back: as long as was asked for, not as long as the longest ttl.
const HOLD: &str =
    "call('HSET', STATE, 'head', sub(head, 1, 16) .. NEVER .. digits(now + ARGV[4]) .. sub(head, 49))";

/// Keeps the present state of `namespace`, of one instant.
pub(crate) fn record(server: &Member, namespace: &Name) {
    tell(server, KEEP, namespace, &[]);
}

/// Goes back to what was kept of `namespace`, or to nothing, and holds grants back for `hold`.
pub(crate) fn forget(server: &Member, namespace: &Name, hold: Duration) {
    let (script, hold) =
        ([BACK, BEGIN, MAILBOX, PROLOGUE, HOLD].join("\n"), format!("{:016}", hold.as_micros()));
    tell(server, &script, namespace, &["", "1", "s", &hold]);
}

/// Runs a script on the keys of `namespace` and on their copies.
fn tell(server: &Member, script: &str, namespace: &Name, arguments: &[&str]) {
    let keys = ["ha", "kept"].map(|owner| PARTS.map(|part| format!("{owner}:{{{namespace}}}:{part}")));
    let mut command = vec!["EVAL", script, "8"];
    command.extend(keys.iter().flatten().map(String::as_str));
    command.extend(arguments);
    server.tell(&command);
}
