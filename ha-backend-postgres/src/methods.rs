//! Which login methods a server may ask for.
//!
//! The server chooses the method, and the client library answers any. With `password` it would send the
//! password, and with `md5` a hash that is about as useful. So the stream reads the server's first message
//! before the library does.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The names that libpq's `require_auth` has, each with the code of the server's request.
const METHODS: [(&str, i32); 7] =
    [("none", 0), ("password", 3), ("md5", 5), ("gss", 7), ("sspi", 9), ("scram-sha-256", 10), ("oauth", -1)];

/// The type of a message, its length, and the code of a request.
const HEAD_BYTES: usize = 9;

/// The methods that a server may ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Methods {
    Any,
    /// Those by which a server learns nothing that logs in.
    Safe,
    /// Those of `require_auth`.
    Required(Vec<&'static str>),
}

/// A stream that fails if the login asks for another method than the allowed ones.
#[derive(Debug)]
pub(crate) struct Guarded<S> {
    pub(crate) stream: S,
    pub(crate) methods: Methods,
    /// The bytes before the first message: the answer to the request for TLS.
    skipped: usize,
    head: Vec<u8>,
}

impl Methods {
    /// Reads the value of `require_auth`: a list of methods, or a list of methods that each begin with `!`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_negated = text.starts_with('!');
        let named = text.split(',').map(|word| if is_negated { word.strip_prefix('!') } else { Some(word) });
        let named: Vec<&str> = named.collect::<Option<_>>()?;
        let known = METHODS.map(|(name, _)| name);
        let allowed = known.into_iter().filter(|name| named.contains(name) != is_negated);
        named.iter().all(|name| known.contains(name)).then(|| Self::Required(allowed.collect()))
    }

    /// Returns the reason why the request with this `code` is refused.
    fn refusal(&self, code: i32) -> Option<String> {
        let (method, _) = METHODS.into_iter().find(|(_, it)| *it == code)?;
        match self {
            Self::Safe if ["password", "md5"].contains(&method) => Some(format!(
                "the server asks for a login by {method}, which could give the password to an impostor; let it use \
                 scram-sha-256, or verify it with sslmode=verify-full, or accept that with require_auth={method}"
            )),
            Self::Required(allowed) if !allowed.contains(&method) => {
                Some(format!("the server asks for a login by {method}, which require_auth does not allow"))
            }
            _ => None,
        }
    }
}

impl<S> Guarded<S> {
    pub(crate) fn new(stream: S, methods: Methods, asks_for_tls: bool) -> Self {
        Self { stream, methods, skipped: usize::from(asks_for_tls), head: Vec::new() }
    }

    /// The library takes any other first message for an error.
    fn check(&self) -> io::Result<()> {
        let Some([b'R', _, _, _, _, code @ ..]) = self.head[self.skipped..].first_chunk::<HEAD_BYTES>()
        else {
            return Ok(());
        };
        self.methods.refusal(i32::from_be_bytes(*code)).map_or(Ok(()), |reason| Err(io::Error::other(reason)))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Guarded<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        let missing = self.skipped + HEAD_BYTES - self.head.len();
        if missing > 0 {
            self.head.extend(buffer.filled()[before..].iter().take(missing));
            if self.head.len() == self.skipped + HEAD_BYTES {
                self.check().inspect_err(|_| buffer.set_filled(before))?;
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Guarded<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt as _;

    use super::*;

    #[tokio::test]
    async fn a_request_is_judged_before_its_last_byte_is_passed_on() {
        let required = |text| Methods::parse(text).unwrap();
        for (methods, code, is_allowed) in [
            (Methods::Safe, 0, true),
            (Methods::Safe, 3, false),
            (Methods::Safe, 5, false),
            (Methods::Safe, 10, true),
            (Methods::Any, 3, true),
            (required("md5,password"), 5, true),
            (required("scram-sha-256"), 0, false),
            (required("!none,!md5"), 3, true),
            (required("!none,!md5"), 5, false),
        ] {
            let bytes = [b'N', b'R', 0, 0, 0, 8, 0, 0, 0, code];
            let mut stream = Guarded::new(&bytes[..], methods.clone(), true);
            stream.read_exact(&mut [0; HEAD_BYTES]).await.unwrap();
            assert_eq!(stream.read_u8().await.is_ok(), is_allowed, "{methods:?} {code}");
        }
    }

    #[test]
    fn what_libpq_refuses_in_require_auth_is_refused() {
        for text in ["scram", "md5,!none", "!md5,none", "md5,", "MD5"] {
            assert_eq!(Methods::parse(text), None, "{text}");
        }
    }
}
