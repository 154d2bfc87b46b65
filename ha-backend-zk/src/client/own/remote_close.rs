//! Closing the session of another process, which takes the password of that session.
//!
//! A server derives the password from the session's id, in a way that has not changed since its
//! first release. This module derives it too, resumes the session, and closes it at once. The
//! server then deletes all ephemeral nodes of the session in one transaction.
//!
//! Both transports use this module, since `zookeeper-client` cannot resume a session by its id.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;

use super::jute::{self, Decoder};
use super::{Credentials, LOGIN_NUMBER, OwnTransport, Socket};
use crate::client::login::Login;
use crate::client::servers::{ConnectError, Handshake, Server, Settings, Transport};
use crate::error::{FailureKind, code};
use ha_core::log;

/// What a server mixes into passwords.
const SALT: i64 = 0xB341_5C00;

/// The constants of `java.util.Random`.
const MULTIPLIER: u64 = 0x5_DEEC_E66D;
const INCREMENT: u64 = 0xB;
const MASK: u64 = (1 << 48) - 1;

/// The ttl that the handshake asks for.
const TTL: Duration = Duration::from_secs(4);
/// How long one server may take. With SASL that covers two connections and a dialogue.
const PATIENCE: Duration = Duration::from_secs(5);
const CLOSE_NUMBER: i32 = 1;

/// What became of an attempt to close a session. The caller checks whether the session is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemoteClose {
    /// A server took the request.
    Sent,
    /// The server does not know the session, or does not accept our password or login.
    Refused,
    /// No server answered.
    Unanswered,
}

/// Closes `session` on the first server that answers. It begins with the one that is `known` to run.
pub(crate) async fn close_remote_session(
    settings: &Settings,
    known: Option<Server>,
    session: i64,
) -> RemoteClose {
    let settings = &settings.for_next_login().await;
    let mut servers = Vec::from_iter(known);
    let mut names = settings.servers.iter();
    let mut tried = BTreeSet::new();
    loop {
        for server in servers {
            if tried.insert(server.address)
                && let Ok(outcome) = timeout(PATIENCE, Box::pin(close_at(settings, &server, session))).await
                && outcome != RemoteClose::Unanswered
            {
                return outcome;
            }
        }
        let Some(name) = names.next() else { return RemoteClose::Unanswered };
        servers = settings.resolve(name, PATIENCE).await.unwrap_or_default();
    }
}

async fn close_at(settings: &Settings, server: &Server, session: i64) -> RemoteClose {
    let credentials = Credentials { session, password: Bytes::copy_from_slice(&password(session)), seen: 0 };
    match close_in_one_write(settings, server, &credentials).await {
        // The server may insist on SASL. That is a dialogue, which does not fit into one write.
        Ok(RemoteClose::Refused) if matches!(settings.login, Login::Sasl(..)) => {
            close_after_login(settings, server, credentials).await
        }
        Ok(outcome) => outcome,
        Err(error) => {
            log::debug!(%server, %error, "cannot end a session on this server");
            RemoteClose::Unanswered
        }
    }
}

/// Sends the handshake, the login and the close together. The server hangs up on the session's
/// owner, which reconnects and takes the session back if it gets the time.
async fn close_in_one_write(
    settings: &Settings,
    server: &Server,
    credentials: &Credentials,
) -> io::Result<RemoteClose> {
    let mut socket = Socket::connect(settings, server).await?;
    let mut messages = jute::handshake(credentials, TTL);
    if let Login::Digest(user, password) = &settings.login {
        messages.extend(jute::digest_login(user, password).numbered(LOGIN_NUMBER));
    }
    messages.extend(jute::close().numbered(CLOSE_NUMBER));
    socket.write(&messages).await?;
    let mut greeting = socket.next_greeting().await?;
    let _version = greeting.int();
    let _ttl = greeting.int();
    let session = greeting.long();
    if session != Ok(credentials.session) {
        return Ok(RemoteClose::Refused);
    }
    // A server may also just hang up.
    while let Ok(answer) = socket.next_greeting().await {
        match number_and_status(answer) {
            // Asking again would keep the session alive. Any other refusal may pass soon, since the
            // session moves between connections while its owner lives.
            (_, code::LOGIN_REQUIRED | code::LOGIN_FAILED) => return Ok(RemoteClose::Refused),
            (CLOSE_NUMBER, _) => break,
            _ => {}
        }
    }
    Ok(RemoteClose::Sent)
}

async fn close_after_login(settings: &Settings, server: &Server, credentials: Credentials) -> RemoteClose {
    let handshake = Handshake { ttl: TTL, resume: Some(credentials), is_closing: true };
    match OwnTransport::connect(settings, server, &handshake).await {
        Ok(mut transport) => {
            // A server may just hang up.
            drop(transport.close().await);
            RemoteClose::Sent
        }
        Err(ConnectError::Failed(failure)) if failure.kind != FailureKind::Denied => RemoteClose::Unanswered,
        Err(_) => RemoteClose::Refused,
    }
}

/// The number of the request that `answer` belongs to, and its error code or 0.
fn number_and_status(mut answer: Decoder) -> (i32, i32) {
    let number = answer.int();
    let _transaction = answer.long();
    let status = answer.int();
    (number.unwrap_or(0), status.unwrap_or(0))
}

/// The password of a session: 16 bytes of Java's random generator, seeded with the id and the salt.
fn password(session: i64) -> [u8; 16] {
    let mut state = ((session ^ SALT).cast_unsigned() ^ MULTIPLIER) & MASK;
    let mut password = [0; 16];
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
    use ha_core::Secret;

    use super::{CLOSE_NUMBER, Credentials, Decoder, LOGIN_NUMBER, TTL, jute, number_and_status, password};

    #[test]
    fn the_password_is_the_one_that_java_makes() {
        // From `new java.util.Random(id ^ 0xB3415C00L).nextBytes(new byte[16])`.
        assert_eq!(password(0x0100_037c_1e0a_0004), JAVA);
    }

    const JAVA: [u8; 16] = [176, 214, 242, 78, 161, 76, 173, 121, 183, 81, 152, 119, 33, 57, 18, 243];

    #[test]
    fn frames_begin_with_their_length() {
        let hello =
            jute::handshake(&Credentials { session: 7, password: JAVA.to_vec().into(), seen: 0 }, TTL);
        let login = jute::digest_login("a", &Secret::new("b")).numbered(LOGIN_NUMBER);
        assert_eq!(jute::close().numbered(CLOSE_NUMBER), [0, 0, 0, 8, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xf5]);
        assert_eq!((hello.len(), hello[3]), (4 + 45, 45));
        assert_eq!(login[..16], [0, 0, 0, 29, 0xff, 0xff, 0xff, 0xfc, 0, 0, 0, 100, 0, 0, 0, 0]);
        assert_eq!(login[16..], *b"\0\0\0\x06digest\0\0\0\x03a:b");
    }

    #[test]
    fn an_answer_says_why_it_was_refused() {
        let answered = |answer: Vec<u8>| number_and_status(Decoder::new(answer.into()));
        let refused = [&[0, 0, 0, 1][..], &[0; 8], &(-124_i32).to_be_bytes()].concat();
        assert_eq!(answered(refused), (1, -124));
        assert_eq!(answered(Vec::new()), (0, 0), "nothing that we know");
    }
}
