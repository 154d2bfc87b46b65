//! An HTTP service that appends fenced writes to a journal.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use axum::Router;
use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::header::{CONNECTION, CONTENT_LENGTH};
use axum::http::{Method, StatusCode};
use axum::response::IntoResponse;
use ha::Token;
use tokio_util::sync::CancellationToken;

use super::{Journal, Refusal};

/// The largest body of a request, in bytes.
const BODY_MAX: usize = 64 * 1024;
/// How long a connect, a response or the body of a request may take.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Accepts `POST` requests with a header `fencing-token`. The status is 204 if the line was
/// written, 409 for a stale token, 400 for a bad request, and 500 if the write failed.
#[derive(Debug)]
pub struct Receiver {
    address: SocketAddr,
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

impl Receiver {
    /// Serves `journal` on a free port of this machine, from a thread of its own.
    ///
    /// # Errors
    /// `Failed` when it cannot open a port or start a thread.
    pub fn start(journal: Journal) -> Result<Self, Refusal> {
        Self::spawn(Router::new().fallback(receive).with_state(Arc::new(journal))).map_err(Refusal::failed)
    }

    fn spawn(routes: Router) -> std::io::Result<Self> {
        let listener = TcpListener::bind(("127.0.0.1", 0))?;
        listener.set_nonblocking(true)?;
        let (address, stop) = (listener.local_addr()?, CancellationToken::new());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let serve = async { axum::serve(tokio::net::TcpListener::from_std(listener)?, routes).await };
        let serve = stop.clone().run_until_cancelled_owned(serve);
        let thread = std::thread::Builder::new().name("receiver".into()).spawn(move || {
            if let Some(Err(error)) = runtime.block_on(serve) {
                tracing::error!("the receiver has stopped: {error}");
            }
        })?;
        Ok(Self { address, stop, thread: Some(thread) })
    }

    /// Returns the address on which the receiver listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Receiver {
    /// Stops the server, so that its journal can be opened again.
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            drop(thread.join());
        }
    }
}

async fn receive(State(journal): State<Arc<Journal>>, request: Request) -> impl IntoResponse {
    let (status, body) = match token_and_text(request).await {
        Ok((token, text)) => match append(journal, token, text).await {
            Ok(()) => (StatusCode::NO_CONTENT, String::new()),
            Err(refusal @ Refusal::Stale(_)) => (StatusCode::CONFLICT, refusal.to_string()),
            Err(refusal) => (StatusCode::INTERNAL_SERVER_ERROR, refusal.to_string()),
        },
        Err(reason) => (StatusCode::BAD_REQUEST, format!("{reason:#}")),
    };
    // `send` reads until the connection closes.
    (status, [(CONNECTION, "close")], body)
}

async fn token_and_text(request: Request) -> anyhow::Result<(Token, String)> {
    ensure!(request.method() == Method::POST, "only POST is supported");
    let token = match Vec::from_iter(request.headers().get_all("fencing-token"))[..] {
        [token] => token.to_str()?.parse()?,
        _ => bail!("the request needs exactly one header `fencing-token`"),
    };
    let length = request.headers().get(CONTENT_LENGTH).context("a header `content-length` is missing")?;
    ensure!(length.to_str()?.parse::<usize>()? <= BODY_MAX, "the body is longer than {BODY_MAX} bytes");
    let body = tokio::time::timeout(TIMEOUT, to_bytes(request.into_body(), BODY_MAX)).await;
    Ok((token, String::from_utf8(body.context("the body is incomplete")??.into())?))
}

/// An append waits for the disk, so it runs off the server's thread.
async fn append(journal: Arc<Journal>, token: Token, text: String) -> Result<(), Refusal> {
    tokio::task::spawn_blocking(move || journal.append(token, &text)).await.map_err(Refusal::failed)?
}

/// Sends a line to a receiver, and returns the status of the response.
///
/// # Errors
/// `Failed` when no response arrives. The line may have been written. Send it again with the same
/// token, or check the journal.
pub fn send(receiver: SocketAddr, token: Token, text: &str) -> Result<u16, Refusal> {
    let mut stream = TcpStream::connect_timeout(&receiver, TIMEOUT).map_err(Refusal::failed)?;
    stream.set_read_timeout(Some(TIMEOUT)).map_err(Refusal::failed)?;
    let length = text.len();
    write!(
        stream,
        "POST / HTTP/1.1\r\nhost: {receiver}\r\nfencing-token: {token}\r\n\
         content-length: {length}\r\n\r\n{text}"
    )
    .map_err(Refusal::failed)?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map_err(Refusal::failed)?;
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
    status.ok_or_else(|| Refusal::failed("the response is not HTTP"))
}
