//! A gRPC proxy on which a test decides the fate of single requests.
//!
//! A [`Proxy`](super::Proxy) sees only bytes. To lose the reply of just the second commit, a test
//! must know where requests begin and end. HTTP/2 interleaves them on one connection, and
//! compresses their headers against earlier ones. So the gateway speaks HTTP/2 to both sides. This
//! file accepts connections, and `call` forwards each call.

mod call;

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use h2::client::SendRequest;
use tokio::net::TcpStream;
use tokio::sync::watch;

use super::launch::address::{self, Address};
use super::proxy::Listening;

/// The port of every gateway. Each gateway has its own address.
const PORT: u16 = 4001;

/// The flow-control window of streams and connections. No test sends this much, so no sender waits.
const WINDOW: u32 = 16 * 1024 * 1024;

/// Decides the fate of each message that a client sends.
type Rule = Arc<dyn Fn(&Call<'_>) -> Fate + Send + Sync>;

/// A proxy in front of a gRPC server without TLS, for any number of clients.
///
/// A request that has passed is carried out even if its client is gone, as a sent packet would be.
/// When the connection to the server breaks, the client's connection breaks too. To break only the
/// client's connections, put a [`Proxy`](super::Proxy) in front.
pub struct Gateway {
    address: SocketAddr,
    server: watch::Sender<SocketAddr>,
    listening: Mutex<Option<Listening>>,
}

impl Gateway {
    /// Starts a gateway to `server`. `rule` decides the fate of each message.
    ///
    /// # Panics
    /// If there is no address to listen on.
    #[must_use]
    pub fn start(server: SocketAddr, rule: impl Fn(&Call<'_>) -> Fate + Send + Sync + 'static) -> Self {
        let address = Address::free(&[PORT]).port(PORT);
        let server = watch::Sender::new(server);
        match listen(address, server.subscribe(), Arc::new(rule)) {
            Ok(listening) => Self { address, server, listening: Mutex::new(Some(listening)) },
            Err(error) => panic!("listen on {address}: {error}"),
        }
    }

    /// The address for clients.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all connections, and forwards new ones to `server`.
    pub fn lead_to(&self, server: SocketAddr) {
        self.server.send_replace(server);
    }
}

impl fmt::Debug for Gateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "gateway {} to {}", self.address, *self.server.borrow())
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        if let Some(listening) = self.listening.lock().unwrap_or_else(PoisonError::into_inner).take() {
            listening.end();
        }
    }
}

/// A message from a client: a whole unary request, or one message of a stream.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Call<'a> {
    /// The method, such as `/etcdserverpb.KV/Txn`.
    pub path: &'a str,
    /// The encoded message.
    pub message: &'a [u8],
    /// Whether the call has the header `token`, as a client of etcd sends it after a login.
    pub has_token: bool,
}

/// What the gateway does with a message and its reply.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Fate {
    /// Forwards both unchanged.
    Pass,
    /// The message never arrives, and the client gets no reply.
    LoseRequest,
    /// The message arrives, but the client gets no more replies on this stream.
    LoseReply,
    /// The message arrives after this delay, even if the client has cancelled by then.
    Delay(Duration),
    /// Each part of the reply is delayed by this time after the previous one: the headers, each
    /// message and the end.
    DelayReply(Duration),
    /// The message arrives once the gate is open, even if the client has cancelled by then.
    Hold(Gate),
    /// The message does not arrive. The client gets this gRPC status.
    Refuse(u16, &'static str),
    /// The message does not arrive. The client gets this reply, as if from the server.
    Answer(Bytes),
    /// The message arrives twice in sequence, and the client gets the second reply. A proxy that
    /// retries does this.
    Twice,
}

/// Holds requests back until it is opened. It then stays open.
#[derive(Clone)]
pub struct Gate(watch::Sender<bool>);

impl Gate {
    /// Creates a closed gate.
    #[must_use]
    pub fn new() -> Self {
        Self(watch::Sender::new(false))
    }

    /// Lets all waiting and future requests through.
    pub fn open(&self) {
        self.0.send_replace(true);
    }

    /// The number of requests that wait at the gate.
    #[must_use]
    pub fn waiting(&self) -> usize {
        if *self.0.borrow() { 0 } else { self.0.receiver_count() }
    }

    async fn pass(&self) {
        let mut is_open = self.0.subscribe();
        // This cannot fail, because `self` owns a sender.
        is_open.wait_for(|is_open| *is_open).await.map(drop).ok();
    }
}

impl Default for Gate {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self.0.borrow() { "open gate" } else { "closed gate" })
    }
}

fn listen(address: SocketAddr, server: watch::Receiver<SocketAddr>, rule: Rule) -> io::Result<Listening> {
    let listener = address::listen(address)?;
    listener.set_nonblocking(true)?;
    Listening::start(listener, move |client| {
        let (server, rule) = (server.clone(), Arc::clone(&rule));
        async move {
            // The client sees any error as a closed connection.
            drop(serve(client, server, rule).await);
        }
    })
}

/// Serves one connection until either side closes it or the gateway gets another server.
async fn serve(
    client: TcpStream,
    mut server: watch::Receiver<SocketAddr>,
    rule: Rule,
) -> Result<(), h2::Error> {
    let address = *server.borrow_and_update();
    let Ok((upstream, broken)) = connect(address).await else {
        drop(client.set_zero_linger());
        return Ok(());
    };
    drop(client.set_nodelay(true));
    tokio::select! {
        biased;
        _ = server.changed() => Ok(()),
        _ = broken => Ok(()),
        ended = accept(client, upstream, rule) => ended,
    }
}

/// Spawns a task for each call of the client, until the client closes the connection.
async fn accept(client: TcpStream, upstream: SendRequest<Bytes>, rule: Rule) -> Result<(), h2::Error> {
    let mut settings = h2::server::Builder::new();
    settings.initial_window_size(WINDOW).initial_connection_window_size(WINDOW);
    let mut connection = settings.handshake(client).await?;
    while let Some(accepted) = connection.accept().await {
        let (request, respond) = accepted?;
        tokio::spawn(call::forward(request, respond, upstream.clone(), Arc::clone(&rule)));
    }
    Ok(())
}

/// Connects to the server. The returned task ends when the connection breaks. The connection stays
/// open while it has a request in flight.
async fn connect(server: SocketAddr) -> io::Result<(SendRequest<Bytes>, tokio::task::JoinHandle<()>)> {
    let stream = TcpStream::connect(server).await?;
    stream.set_nodelay(true)?;
    let mut settings = h2::client::Builder::new();
    settings.initial_window_size(WINDOW).initial_connection_window_size(WINDOW);
    let (requests, connection) = settings.handshake(stream).await.map_err(io::Error::other)?;
    let driver = tokio::spawn(async move {
        // The requests on the connection get the error too.
        drop(connection.await);
    });
    Ok((requests, driver))
}

#[cfg(test)]
mod tests;
