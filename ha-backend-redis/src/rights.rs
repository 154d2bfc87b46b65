//! Checks that the user has the rights that a session needs later. A watch could not report a missing
//! right, and a script that is denied in the middle has done half of its work.

use crate::connection::{Connection, command};
use crate::error::{Failure, FailureKind};
use crate::keys::Keyspace;

/// Queues the commands now.
pub(crate) fn check(
    connection: &Connection,
    keyspace: &Keyspace,
) -> impl Future<Output = Result<(), Failure>> + Send + use<> {
    let stream = keyspace.stream("-");
    let [state, deadlines, index, stream] =
        [keyspace.state(), keyspace.deadlines(), keyspace.index(), &stream].map(str::as_bytes);
    // These commands change nothing.
    let commands = [
        vec![&b"HGET"[..], state, b"-"],
        vec![b"HDEL", state, b"-"],
        vec![b"ZREM", index, b"-"],
        vec![b"ZSCORE", index, b"-"],
        vec![b"ZRANGE", deadlines, b"0", b"0"],
        vec![b"ZRANGEBYSCORE", deadlines, b"1", b"0"],
        vec![b"ZRANGEBYLEX", index, b"(-", b"(-"],
        vec![b"ZREVRANGEBYLEX", index, b"(-", b"(-"],
        vec![b"XREAD", b"COUNT", b"1", b"STREAMS", stream, b"$"],
        vec![b"XADD", stream, b"NOMKSTREAM", b"*", b"x", b""],
        vec![b"XTRIM", stream, b"MINID", b"0"],
        vec![b"DEL", stream],
    ];
    let answers = Vec::from(commands.map(|parts| connection.send(command(&parts))));
    async move {
        for answer in answers {
            // These kinds say nothing about rights. If they matter, the script reports them in more
            // detail.
            if let Err(failure) = answer.await
                && !matches!(
                    failure.kind,
                    FailureKind::Incompatible | FailureKind::Refused | FailureKind::Elsewhere
                )
            {
                return Err(failure);
            }
        }
        Ok(())
    }
}
