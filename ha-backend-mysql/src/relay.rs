//! Carries a connection of the client library.
//!
//! The library gives the password to any server that asks for it, cannot pin a certificate, panics
//! at some answers, and takes no stream of ours. So it connects to a port on loopback that accepts
//! one connection. The relay passes on the packets of the [login](crate::login) one by one, and
//! then copies bytes. ADR 50 has the reasons.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const BUFFER_BYTES: usize = 64 << 10;
/// No packet of a login comes near this size.
const LOGIN_PACKET_MAX: usize = 64 << 10;
/// The length of a packet that another one continues.
const CONTINUED: usize = 0xff_ffff;

/// The part of the client's first packet before the user. Alone, it asks for TLS.
pub(crate) const HEAD_BYTES: usize = 32;

/// The first bytes of the server's packets.
pub(crate) const OK: u8 = 0x00;
pub(crate) const ERROR: u8 = 0xff;
const END: u8 = 0xfe;

const QUIT: u8 = 0x01;

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The port that the library connects to.
#[derive(Debug)]
pub(crate) struct Relay {
    listener: TcpListener,
    /// The library sends it in front of the user, because any process of this machine could connect first.
    ticket: String,
}

/// Both sides of a connection.
pub(crate) struct Link {
    pub(crate) library: Packets<TcpStream>,
    pub(crate) server: Packets<Box<dyn Stream>>,
}

/// One side. The two number their packets differently, because the library does not see the request for TLS.
pub(crate) struct Packets<S> {
    pub(crate) stream: S,
    pub(crate) number: u8,
}

impl Relay {
    pub(crate) async fn listen() -> io::Result<Self> {
        let mut ticket = [0; 16];
        getrandom::fill(&mut ticket).map_err(|error| io::Error::other(error.to_string()))?;
        Ok(Self { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?, ticket: hex::encode(ticket) })
    }

    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// What the library has to log in as.
    pub(crate) fn user(&self, user: &str) -> String {
        format!("{}{user}", self.ticket)
    }

    /// Sends the server's `greeting` to the library. Returns that side, and its response without the ticket.
    pub(crate) async fn greet(self, greeting: &[u8]) -> io::Result<(Packets<TcpStream>, Vec<u8>)> {
        let mut library = Packets::new(self.listener.accept().await?.0);
        library.stream.set_nodelay(true)?;
        library.write(greeting).await?;
        let mut response = library.read().await?;
        let ticket = HEAD_BYTES..HEAD_BYTES + self.ticket.len();
        if response.get(ticket.clone()) != Some(self.ticket.as_bytes()) {
            return Err(io::Error::other("another process has connected in place of the client library"));
        }
        response.drain(ticket);
        Ok((library, response))
    }
}

impl Link {
    /// Copies bytes until one side closes.
    pub(crate) async fn copy(&mut self) {
        let (mut requests, mut to_library) = self.library.stream.split();
        let (answers, mut to_server) = tokio::io::split(&mut self.server.stream);
        tokio::select! {
            _ = tokio::io::copy(&mut requests, &mut to_server) => {}
            _ = copy_answers(answers, &mut to_library) => {}
        }
    }
}

async fn copy_answers(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(BUFFER_BYTES);
    let mut answers = Answers::default();
    while from.read_buf(&mut buffer).await? > 0 && answers.admit(&buffer) {
        to.write_all(&buffer).await?;
        buffer.clear();
    }
    Ok(())
}

/// Finds the packets at which the library would panic. It reserves memory for any number of
/// columns, which the first packet of a result states. It also expects each row to have a byte.
#[derive(Debug, Default)]
struct Answers {
    /// What has arrived of a packet's header and its first byte.
    head: Vec<u8>,
    /// The bytes before the next header.
    rest: usize,
    is_in_result: bool,
    is_continued: bool,
}

impl Answers {
    /// Follows the next `bytes`. Returns false at a number of columns with eight bytes, and at an
    /// empty packet.
    fn admit(&mut self, mut bytes: &[u8]) -> bool {
        loop {
            let skipped = self.rest.min(bytes.len());
            self.rest -= skipped;
            let Some((byte, later)) = bytes[skipped..].split_first() else { return true };
            bytes = later;
            self.head.push(*byte);
            let (length, first) = match self.head[..] {
                [0, 0, 0, _] => (0, None),
                [low, middle, high, _, first] => (length([low, middle, high]), Some(first)),
                _ => continue,
            };
            self.head.clear();
            self.rest = length.saturating_sub(1);
            match first {
                _ if self.is_continued => {}
                // Such a packet ends a result.
                Some(END) if length < 9 || (self.is_in_result && length < CONTINUED) => {
                    self.is_in_result = false
                }
                Some(ERROR) => self.is_in_result = false,
                Some(OK) => {}
                None => return false,
                Some(END) if !self.is_in_result => return false,
                _ => self.is_in_result = true,
            }
            self.is_continued = length == CONTINUED;
        }
    }
}

fn length([low, middle, high]: [u8; 3]) -> usize {
    usize::from(low) | usize::from(middle) << 8 | usize::from(high) << 16
}

impl<S: Stream + 'static> Packets<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, number: 0 }
    }

    pub(crate) fn boxed(self) -> Packets<Box<dyn Stream>> {
        Packets { stream: Box::new(self.stream), number: self.number }
    }

    /// Reads a packet of the login.
    pub(crate) async fn read(&mut self) -> io::Result<Vec<u8>> {
        let [bytes @ .., number] = self.stream.read_u32_le().await?.to_le_bytes();
        if length(bytes) > LOGIN_PACKET_MAX {
            return Err(foreign_protocol());
        }
        self.number = number.wrapping_add(1);
        let mut packet = vec![0; length(bytes)];
        self.stream.read_exact(&mut packet).await.map(|_| packet)
    }

    pub(crate) async fn write(&mut self, packet: &[u8]) -> io::Result<()> {
        let length = packet.len().to_le_bytes();
        self.stream.write_all(&[&length[..3], &[self.number], packet].concat()).await?;
        self.number = self.number.wrapping_add(1);
        self.stream.flush().await
    }

    /// Ends the connection so that the server logs no warning, and lets it send what it still has
    /// to. These bytes cannot complete a call that was cut off, because a call ends with a
    /// parenthesis.
    pub(crate) async fn quit(&mut self) -> io::Result<()> {
        self.number = 0;
        self.write(&[QUIT]).await?;
        tokio::io::copy(&mut self.stream, &mut tokio::io::sink()).await.map(drop)
    }
}

pub(crate) fn foreign_protocol() -> io::Error {
    io::Error::other("it does not speak MySQL's protocol")
}

#[cfg(test)]
mod tests {
    use super::Answers;

    fn admits(packets: &[&[u8]], at_once: usize) -> bool {
        let framed = |packet: &&[u8]| [&packet.len().to_le_bytes()[..3], &[1], packet].concat();
        let mut answers = Answers::default();
        Vec::from_iter(packets.iter().flat_map(framed)).chunks(at_once).all(|bytes| answers.admit(bytes))
    }

    #[test]
    fn a_huge_number_is_refused_only_where_it_counts_columns() {
        let huge: &[u8] = b"\xfe\xff\xff\xff\xff\xff\xff\xff\x7f";
        let result: [&[u8]; 5] = [b"\x01", b"\x03def", b"\x00", b"\xfd\x01\0\0a", huge];
        let end: &[u8] = b"\xfe\0\0\x02\0";
        for at_once in [1, 3, 100] {
            assert!(admits(&[&result[..], &result, &[b"\0\0\0\x02\0\0\0"]].concat(), at_once));
            assert!(admits(&[b"\x01", b"\x03def", end, b"\xfc\x01\0a", end], at_once));
            assert!(!admits(&[huge], at_once) && !admits(&[b"\x01", b"\x03def", b""], at_once));
            assert!(!admits(&[&result[..], &[b"\0\0\0\x0a\0\0\0", huge]].concat(), at_once));
        }
    }
}
