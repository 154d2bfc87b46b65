//! A way to a ZooKeeper server on which single requests are lost, held, or never answered.
//!
//! A [`Proxy`](crate::servers::Proxy) sees bytes, and the other [`Gateway`](crate::servers::Gateway) speaks gRPC; here somebody knows where ZooKeeper's requests begin and end.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// What happens to one request.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Fate {
    /// Nothing happens to it.
    Pass,
    /// It never arrives: the connection breaks in front of it.
    LoseRequest,
    /// It is done, and the connection breaks in front of its answer.
    LoseReply,
    /// It arrives so much later, also if the client is gone by then.
    Delay(Duration),
    /// It arrives once the gate is open, and so does everything behind it.
    Hold(Gate),
    /// It never arrives, nor does anything behind it, and nothing is answered any more. The connection stays open, also if the server closes its end.
    Silence,
}

/// Holds requests back until it is opened, for good.
#[derive(Clone, Debug, Default)]
pub struct Gate(Arc<(Mutex<Queue>, Condvar)>);

#[derive(Debug, Default)]
struct Queue {
    is_open: bool,
    waiting: usize,
}

impl Gate {
    /// Lets everything through that waits, and all that comes.
    pub fn open(&self) {
        self.queue().is_open = true;
        self.0.1.notify_all();
    }

    /// How many requests wait in front of it.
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

/// Decides about the requests of all connections.
type Judge = Arc<dyn Fn(&[u8]) -> Fate + Send + Sync>;

/// A listener in front of a server, until this is dropped.
#[derive(Debug)]
pub struct Gateway {
    address: SocketAddr,
    is_closed: Arc<AtomicBool>,
}

impl Gateway {
    /// Leads to `server`; `judge` is asked about every request, without its length, but the first one of a connection.
    ///
    /// # Panics
    /// If there is no address to listen on.
    #[must_use]
    pub fn start(server: SocketAddr, judge: impl Fn(&[u8]) -> Fate + Send + Sync + 'static) -> Self {
        let listening = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| {
            let address = listener.local_addr()?;
            Ok((listener, address))
        });
        let (listener, address) = listening.unwrap_or_else(|error| panic!("listen: {error}"));
        let (is_closed, judge): (_, Judge) = (Arc::new(AtomicBool::new(false)), Arc::new(judge));
        let closed = Arc::clone(&is_closed);
        std::thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                if closed.load(Ordering::SeqCst) {
                    return;
                }
                let judge = Arc::clone(&judge);
                // If the server is down the client sees its connection closed.
                std::thread::spawn(move || {
                    TcpStream::connect(server).map(|server| lead(client, server, judge))
                });
            }
        });
        Self { address, is_closed }
    }

    /// Where clients connect to.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        // Wakes the listener up.
        drop(TcpStream::connect(self.address));
    }
}

/// What the requests of a connection mean for its answers.
#[derive(Debug, Default)]
struct Fated {
    /// The number of the request whose answer is to be lost.
    lost: Mutex<Option<i32>>,
    is_silent: AtomicBool,
}

/// Leads one connection, until either side ends it.
fn lead(client: TcpStream, server: TcpStream, judge: Judge) {
    let fated = Arc::new(Fated::default());
    let (Ok(from_server), Ok(to_client)) = (server.try_clone(), client.try_clone()) else { return };
    let of_answers = Arc::clone(&fated);
    let answers = std::thread::spawn(move || {
        drop(forward_answers(&from_server, &to_client, &of_answers));
        if !of_answers.is_silent.load(Ordering::SeqCst) {
            // The server may still get what is on its way to it.
            to_client.shutdown(Shutdown::Both).ok();
        }
    });
    client.set_nodelay(true).ok();
    server.set_nodelay(true).ok();
    drop(forward_requests(&client, &server, &judge, &fated));
    client.shutdown(Shutdown::Both).ok();
    server.shutdown(Shutdown::Both).ok();
    answers.join().ok();
}

fn forward_requests(
    mut client: &TcpStream,
    mut server: &TcpStream,
    judge: &Judge,
    fated: &Fated,
) -> io::Result<()> {
    let mut greeting = [0; 4];
    client.read_exact(&mut greeting)?;
    server.write_all(&greeting)?;
    if greeting.iter().all(u8::is_ascii_lowercase) {
        // A question of four letters, which is no message.
        return io::copy(&mut client, &mut server).map(drop);
    }
    server.write_all(&rest(&mut client, greeting)?)?;
    loop {
        let request = frame(&mut client)?;
        match judge(&request[4..]) {
            Fate::Pass => {}
            Fate::LoseRequest => return Ok(()),
            Fate::LoseReply => *lock(&fated.lost) = number(&request[4..]),
            Fate::Delay(delay) => std::thread::sleep(delay),
            Fate::Hold(gate) => gate.pass(),
            Fate::Silence => {
                fated.is_silent.store(true, Ordering::SeqCst);
                loop {
                    frame(&mut client)?;
                }
            }
        }
        server.write_all(&request)?;
    }
}

fn forward_answers(mut server: &TcpStream, mut client: &TcpStream, fated: &Fated) -> io::Result<()> {
    let mut greeting = [0; 4];
    server.read_exact(&mut greeting)?;
    client.write_all(&greeting)?;
    if greeting[0] != 0 {
        // The answer to a question of four letters: text.
        return io::copy(&mut server, &mut client).map(drop);
    }
    client.write_all(&rest(&mut server, greeting)?)?;
    loop {
        let answer = frame(&mut server)?;
        let number = number(&answer[4..]);
        if number.is_some() && *lock(&fated.lost) == number {
            return Ok(());
        }
        if !fated.is_silent.load(Ordering::SeqCst) {
            client.write_all(&answer)?;
        }
    }
}

/// The next message, with its length in front.
fn frame(stream: &mut &TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    Ok([&length[..], &rest(stream, length)?].concat())
}

/// What follows the length of a message.
fn rest(stream: &mut &TcpStream, length: [u8; 4]) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(u32::from_be_bytes(length)).map_err(io::Error::other)?];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// The number by which a request and its answer belong together.
fn number(message: &[u8]) -> Option<i32> {
    Some(i32::from_be_bytes(message.get(..4)?.try_into().ok()?))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
