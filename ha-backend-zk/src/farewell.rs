//! Ending the session of another process, which takes the session's password.
//!
//! A server makes the password of a session from its id, in a way that has not changed since the
//! first release, so it can be made here as well. A connection that goes on with the session and
//! closes it at once ends it: all that it owns goes in one transaction.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::client::{FailureKind, Login, Settings, Wire, close_after_login};

/// What a server mixes into passwords.
const SALT: i64 = 0xB341_5C00;

/// What `java.util.Random` calculates with.
const MULTIPLIER: u64 = 0x5_DEEC_E66D;
const INCREMENT: u64 = 0xB;
const MASK: u64 = (1 << 48) - 1;

const PASSWORD_BYTES: usize = 16;
/// What is asked for, and the number that its answer comes with.
const CLOSE: i32 = -11;
const CLOSE_ID: i32 = 1;
const LOGIN: i32 = 100;
const LOGIN_ID: i32 = -4;
/// Refusals of a client that has not logged in, or not so that the server takes it. Any other one
/// may be over soon: the session moves to and fro while its process lives.
const NOBODY: [i32; 2] = [-124, -115];
/// An answer of a server is this long at most, here.
const ANSWER_BYTES_MAX: usize = 1_024;

/// What became of an attempt to end a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Farewell {
    /// The server took the request.
    Said,
    /// The server does not know the session, or not by this password.
    Refused,
    /// No server answered.
    Unheard,
}

/// Ends `session`, on the first server that answers.
pub(crate) async fn say(settings: &Arc<Settings>, session: i64) -> Farewell {
    let said = say_in_one_write(settings, session).await;
    if said != Farewell::Refused || !matches!(settings.login, Login::Sasl(..)) {
        return said;
    }
    // The server may insist on SASL. That is a dialogue, which cannot be sent in one write.
    match close_after_login(settings, session, &password(session)).await {
        Ok(()) => Farewell::Said,
        Err(failure) if failure.kind == FailureKind::Denied => Farewell::Refused,
        Err(_unheard) => Farewell::Unheard,
    }
}

async fn say_in_one_write(settings: &Settings, session: i64) -> Farewell {
    for server in &settings.servers {
        match say_to(settings, server, session).await {
            Ok(true) => return Farewell::Said,
            Ok(false) => return Farewell::Refused,
            Err(error) => tracing::debug!(server, %error, "cannot end a session there"),
        }
    }
    Farewell::Unheard
}

/// True if the server let us go on with the session, and took the request to close it.
async fn say_to(settings: &Settings, server: &str, session: i64) -> io::Result<bool> {
    let mut stream = settings.secure(server, TcpStream::connect(server).await?).await?;
    // All at once: the server hangs up on the present owner of the session, which comes back to
    // take it from us.
    let login = match &settings.login {
        Login::Digest(user, password) => login(&format!("{user}:{}", password.expose())),
        Login::Anonymous | Login::Sasl(..) => Vec::new(),
    };
    stream.write_all(&[connect(session), login, close()].concat()).await?;
    stream.flush().await?;
    let answer = frame(&mut stream).await?;
    // Version, ttl, session: 0 for one that the server refuses.
    let granted = answer.get(8..16).and_then(|bytes| bytes.try_into().ok()).map_or(0, i64::from_be_bytes);
    if granted != session {
        return Ok(false);
    }
    while let Ok(answer) = frame(&mut stream).await {
        let (id, refusal) = answered(&answer);
        if NOBODY.contains(&refusal) {
            // To go on asking would keep the session alive.
            return Ok(false);
        }
        if id == CLOSE_ID {
            break;
        }
    }
    // A server may also just hang up.
    Ok(true)
}

/// What an answer is about, and why it was refused: 0 if it was not. The number of a transaction
/// stands in between.
fn answered(answer: &[u8]) -> (i32, i32) {
    let number = |at: usize| {
        answer.get(at..at + 4).and_then(|bytes| bytes.try_into().ok()).map_or(0, i32::from_be_bytes)
    };
    (number(0), number(12))
}

async fn frame(stream: &mut Box<dyn Wire>) -> io::Result<Vec<u8>> {
    let length = usize::try_from(stream.read_i32().await?).unwrap_or(usize::MAX);
    if length > ANSWER_BYTES_MAX {
        return Err(io::Error::other("the answer is not one of ZooKeeper"));
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    Ok(bytes)
}

/// The request to go on with `session`.
fn connect(session: i64) -> Vec<u8> {
    const TTL_MS: i32 = 4_000;
    let mut body = Vec::new();
    // The version of the protocol, and the latest transaction seen: none, so that no server is too
    // far behind for us.
    body.extend(0_i32.to_be_bytes());
    body.extend(0_i64.to_be_bytes());
    body.extend(TTL_MS.to_be_bytes());
    body.extend(session.to_be_bytes());
    body.extend(16_i32.to_be_bytes());
    body.extend(password(session));
    // A server that can only read is of no use.
    body.push(0);
    framed(&body)
}

/// The request to be taken for the user with this `user:password`.
fn login(user: &str) -> Vec<u8> {
    let mut body = [LOGIN_ID.to_be_bytes(), LOGIN.to_be_bytes(), 0_i32.to_be_bytes()].concat();
    for text in ["digest", user] {
        body.extend(framed(text.as_bytes()));
    }
    framed(&body)
}

fn close() -> Vec<u8> {
    framed(&[CLOSE_ID.to_be_bytes(), CLOSE.to_be_bytes()].concat())
}

fn framed(body: &[u8]) -> Vec<u8> {
    let length = i32::try_from(body.len()).unwrap_or(i32::MAX);
    [&length.to_be_bytes()[..], body].concat()
}

/// The password of a session: 16 bytes of Java's generator of random numbers, with the id and the
/// salt as its seed.
fn password(session: i64) -> [u8; PASSWORD_BYTES] {
    let mut state = ((session ^ SALT).cast_unsigned() ^ MULTIPLIER) & MASK;
    let mut password = [0; PASSWORD_BYTES];
    for word in password.chunks_exact_mut(4) {
        state = (state.wrapping_mul(MULTIPLIER).wrapping_add(INCREMENT)) & MASK;
        let [.., a, b, c, d] = (state >> 16).to_be_bytes();
        // Java takes the lowest byte first.
        word.copy_from_slice(&[d, c, b, a]);
    }
    password
}

#[cfg(test)]
mod tests {
    use super::{answered, close, connect, login, password};

    #[test]
    fn the_password_is_the_one_that_java_makes() {
        // From `new java.util.Random(id ^ 0xB3415C00L).nextBytes(new byte[16])`.
        assert_eq!(password(0x0100_037c_1e0a_0004), JAVA);
    }

    const JAVA: [u8; 16] = [176, 214, 242, 78, 161, 76, 173, 121, 183, 81, 152, 119, 33, 57, 18, 243];

    #[test]
    fn frames_begin_with_their_length() {
        assert_eq!(close(), [0, 0, 0, 8, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xf5]);
        assert_eq!((connect(7).len(), connect(7)[3]), (4 + 45, 45));
        assert_eq!(login("a:b")[..16], [0, 0, 0, 29, 0xff, 0xff, 0xff, 0xfc, 0, 0, 0, 100, 0, 0, 0, 0]);
        assert_eq!(login("a:b")[16..], *b"\0\0\0\x06digest\0\0\0\x03a:b");
    }

    #[test]
    fn an_answer_says_why_it_was_refused() {
        let refused = [&[0, 0, 0, 1][..], &[0; 8], &(-124_i32).to_be_bytes()].concat();
        assert_eq!(answered(&refused), (1, -124));
        assert_eq!(answered(&[]), (0, 0), "nothing that we know");
    }
}
