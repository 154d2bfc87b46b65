//! A ZooKeeper proxy that loses, delays or holds single requests.
//!
//! A [`Proxy`](crate::servers::Proxy) sees only bytes, and the other
//! [`Gateway`](crate::servers::Gateway) speaks gRPC. This one knows the framing of ZooKeeper.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// What the gateway does with one request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Fate {
    /// Forwards it unchanged.
    Pass,
    /// The connection breaks before the request arrives.
    LoseRequest,
    /// The request is carried out, and the connection breaks before its reply.
    LoseReply,
    /// The request arrives after this delay, even if the client is gone by then.
    Delay(Duration),
    /// The request and all later ones arrive once the gate is open.
    Hold(Gate),
    /// Neither this request nor any later one arrives, and no more replies come back. The
    /// connection stays open, even if the server closes its end.
    Silence,
}

/// Holds requests back until it is opened. It then stays open.
#[derive(Clone, Debug, Default)]
pub struct Gate(Arc<(Mutex<Queue>, Condvar)>);

#[derive(Debug, Default)]
struct Queue {
    is_open: bool,
    waiting: usize,
}

impl Gate {
    /// Lets all waiting and future requests through.
    pub fn open(&self) {
        self.queue().is_open = true;
        self.0.1.notify_all();
    }

    /// The number of requests that wait at the gate.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.queue().waiting
    }

    fn pass(&self) {
        let mut queue = self.queue();
        queue.waiting += 1;
        while !queue.is_open {
            queue = self.0.1.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
        queue.waiting -= 1;
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        lock(&self.0.0)
    }
}

/// Decides the fate of each request, on all connections.
type Rule = Arc<dyn Fn(&[u8]) -> Fate + Send + Sync>;

/// A proxy in front of one server. It listens until it is dropped.
#[derive(Debug)]
pub struct Gateway {
    address: SocketAddr,
    is_closed: Arc<AtomicBool>,
}

impl Gateway {
    /// Starts a gateway to `server`. `rule` gets each request without its length prefix, except for
    /// the handshake of a connection.
    ///
    /// # Panics
    /// If there is no address to listen on.
    #[must_use]
    pub fn start(server: SocketAddr, rule: impl Fn(&[u8]) -> Fate + Send + Sync + 'static) -> Self {
        let listening = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| {
            let address = listener.local_addr()?;
            Ok((listener, address))
        });
        let (listener, address) = listening.unwrap_or_else(|error| panic!("listen: {error}"));
        let (is_closed, rule): (_, Rule) = (Arc::new(AtomicBool::new(false)), Arc::new(rule));
        let closed = Arc::clone(&is_closed);
        std::thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                if closed.load(Ordering::SeqCst) {
                    return;
                }
                let rule = Arc::clone(&rule);
                // If the server is down, the client sees its connection close.
                std::thread::spawn(move || {
                    TcpStream::connect(server).map(|server| forward(client, server, rule))
                });
            }
        });
        Self { address, is_closed }
    }

    /// The address for clients.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        // Wakes the thread that is blocked in `accept`.
        drop(TcpStream::connect(self.address));
    }
}

/// The faults that the requests of a connection have set for its replies.
#[derive(Debug, Default)]
struct ReplyFaults {
    /// The xid of the request whose reply is to be lost.
    lost: Mutex<Option<i32>>,
    is_silent: AtomicBool,
}

/// Forwards one connection until either side closes it.
fn forward(client: TcpStream, server: TcpStream, rule: Rule) {
    let faults = Arc::new(ReplyFaults::default());
    let (Ok(from_server), Ok(to_client)) = (server.try_clone(), client.try_clone()) else { return };
    let of_answers = Arc::clone(&faults);
    let answers = std::thread::spawn(move || {
        drop(forward_answers(&from_server, &to_client, &of_answers));
        if !of_answers.is_silent.load(Ordering::SeqCst) {
            // Closes only the client's side, so that requests in flight still reach the server.
            to_client.shutdown(Shutdown::Both).ok();
        }
    });
    client.set_nodelay(true).ok();
    server.set_nodelay(true).ok();
    drop(forward_requests(&client, &server, &rule, &faults));
    client.shutdown(Shutdown::Both).ok();
    server.shutdown(Shutdown::Both).ok();
    answers.join().ok();
}

fn forward_requests(
    mut client: &TcpStream,
    mut server: &TcpStream,
    rule: &Rule,
    faults: &ReplyFaults,
) -> io::Result<()> {
    let mut greeting = [0; 4];
    client.read_exact(&mut greeting)?;
    server.write_all(&greeting)?;
    if greeting.iter().all(u8::is_ascii_lowercase) {
        // A four-letter command has no framing.
        return io::copy(&mut client, &mut server).map(drop);
    }
    server.write_all(&rest(&mut client, greeting)?)?;
    loop {
        let request = frame(&mut client)?;
        match rule(&request[4..]) {
            Fate::Pass => {}
            Fate::LoseRequest => return Ok(()),
            Fate::LoseReply => *lock(&faults.lost) = xid(&request[4..]),
            Fate::Delay(delay) => std::thread::sleep(delay),
            Fate::Hold(gate) => gate.pass(),
            Fate::Silence => {
                faults.is_silent.store(true, Ordering::SeqCst);
                loop {
                    frame(&mut client)?;
                }
            }
        }
        server.write_all(&request)?;
    }
}

fn forward_answers(mut server: &TcpStream, mut client: &TcpStream, faults: &ReplyFaults) -> io::Result<()> {
    let mut greeting = [0; 4];
    server.read_exact(&mut greeting)?;
    client.write_all(&greeting)?;
    if greeting[0] != 0 {
        // The reply to a four-letter command is plain text.
        return io::copy(&mut server, &mut client).map(drop);
    }
    client.write_all(&rest(&mut server, greeting)?)?;
    loop {
        let answer = frame(&mut server)?;
        let xid = xid(&answer[4..]);
        if xid.is_some() && *lock(&faults.lost) == xid {
            return Ok(());
        }
        if !faults.is_silent.load(Ordering::SeqCst) {
            client.write_all(&answer)?;
        }
    }
}

/// Reads the next message, including its length prefix.
fn frame(stream: &mut &TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    Ok([&length[..], &rest(stream, length)?].concat())
}

/// Reads the body of a message whose prefix was `length`.
fn rest(stream: &mut &TcpStream, length: [u8; 4]) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(u32::from_be_bytes(length)).map_err(io::Error::other)?];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// The xid, which pairs a request with its reply.
fn xid(message: &[u8]) -> Option<i32> {
    Some(i32::from_be_bytes(message.get(..4)?.try_into().ok()?))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
