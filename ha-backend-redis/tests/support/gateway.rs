//! A way to a server on which single commands are lost, lose their answers, or are late.
//!
//! The protocol answers in order, so that nothing can be lost *within* a connection: what loses a
//! command or an answer loses all that follows on the same one, as a broken network does. A command
//! that is late is passed on even if its sender has long given the connection up.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// What a command is, as far as faults tell them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Commit,
    /// A commit in which the server chooses what is taken.
    Take,
    Renewal,
    /// Makes a mailbox.
    Listen,
    /// Lists a watch and reads its target.
    Watch,
    /// A reading of a mailbox that waits.
    Mailbox,
    /// Sends the script of commits to a server that lacks it.
    Load,
    Other,
}

/// What becomes of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Pass,
    LoseRequest,
    LoseReply,
    Delay(Duration),
    /// It is delayed until the test sets this cell.
    Hold(&'static OnceLock<()>),
}

/// The first lines of the scripts that faults are about.
const SCRIPTS: [(&[u8], Kind); 5] = [
    (b"-- Commit\n", Kind::Commit),
    (b"-- Take\n", Kind::Take),
    (b"-- Renew\n", Kind::Renewal),
    (b"-- Listen\n", Kind::Listen),
    (b"-- Watch\n", Kind::Watch),
];

/// A call of a script that no server has.
const NO_SCRIPT: &[u8] = b"*3\r\n$7\r\nEVALSHA\r\n$1\r\n0\r\n$1\r\n0\r\n";

/// A way to a server, until this is dropped. Connections that are open last longer.
#[derive(Debug)]
pub(crate) struct Gateway {
    address: SocketAddr,
    is_closed: Arc<AtomicBool>,
}

type Decide = Arc<dyn Fn(Kind) -> Fate + Send + Sync>;

/// What stands for what in answers: addresses, each as long as the one in its place. An answer that
/// tells of them comes in one piece.
pub(crate) type Renames = Vec<(String, String)>;

/// The scripts that were loaded through this way, by their names.
#[derive(Debug, Default)]
struct Names(Mutex<BTreeMap<Vec<u8>, Kind>>);

impl Gateway {
    /// Passes on to `server` what `decide` lets pass.
    pub(crate) fn start(
        server: SocketAddr,
        renames: &Renames,
        decide: impl Fn(Kind) -> Fate + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let (decide, names): (Decide, _) = (Arc::new(decide), Arc::new(Names::default()));
        let renames = Arc::new(renames.clone());
        let is_closed = Arc::new(AtomicBool::new(false));
        let closed = Arc::clone(&is_closed);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                if closed.load(Ordering::SeqCst) {
                    return;
                }
                // Without the server the client sees its connection end, as it would without us.
                let Ok(upstream) = TcpStream::connect(server) else { continue };
                let (from, to) = (upstream.try_clone().unwrap(), client.try_clone().unwrap());
                let is_mute = Arc::new(AtomicBool::new(false));
                let (mute, renames) = (Arc::clone(&is_mute), Arc::clone(&renames));
                // A connection that breaks ends its threads, and that is all.
                std::thread::spawn(move || answers(from, to, &renames, &mute).ok());
                let (decide, names) = (Arc::clone(&decide), Arc::clone(&names));
                std::thread::spawn(move || commands(client, upstream, &decide, &names, &is_mute).ok());
            }
        });
        Self { address, is_closed }
    }

    /// Where it listens.
    pub(crate) fn address(&self) -> SocketAddr {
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

fn answers(
    mut from: TcpStream,
    mut to: TcpStream,
    renames: &Renames,
    is_mute: &AtomicBool,
) -> io::Result<()> {
    to.set_nodelay(true)?;
    let mut bytes = vec![0; 64 * 1024];
    loop {
        let count = from.read(&mut bytes)?;
        if count == 0 {
            return to.shutdown(Shutdown::Both);
        }
        renames.iter().for_each(|(old, new)| rename(&mut bytes[..count], old.as_bytes(), new.as_bytes()));
        if !is_mute.load(Ordering::SeqCst) {
            to.write_all(&bytes[..count])?;
        }
    }
}

fn rename(bytes: &mut [u8], old: &[u8], new: &[u8]) {
    let mut at = 0;
    while let Some(found) = bytes[at..].windows(old.len()).position(|window| window == old) {
        at += found;
        bytes[at..at + old.len()].copy_from_slice(new);
    }
}

fn commands(
    mut from: TcpStream,
    mut to: TcpStream,
    decide: &Decide,
    names: &Names,
    is_mute: &AtomicBool,
) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (mut bytes, mut piece) = (Vec::new(), vec![0; 64 * 1024]);
    loop {
        while let Some((length, parts)) = command(&bytes) {
            names.learn(&parts);
            let (needs_loading, kind) = (names.needs_loading(&parts), names.kind(&parts));
            let fate = if is_mute.load(Ordering::SeqCst) { Fate::Pass } else { decide(kind) };
            match fate {
                Fate::Pass => {}
                Fate::Delay(delay) => std::thread::sleep(delay),
                Fate::Hold(released) => *released.wait(),
                Fate::LoseReply => is_mute.store(true, Ordering::SeqCst),
                Fate::LoseRequest => return swallow(from),
            }
            to.write_all(if needs_loading { NO_SCRIPT } else { &bytes[..length] })?;
            bytes.drain(..length);
        }
        let count = from.read(&mut piece)?;
        if count == 0 {
            // What was passed on is done, whether or not anybody hears of it.
            return to.shutdown(Shutdown::Write);
        }
        bytes.extend_from_slice(&piece[..count]);
    }
}

/// Nothing of what still comes arrives anywhere.
fn swallow(mut from: TcpStream) -> io::Result<()> {
    let mut piece = vec![0; 64 * 1024];
    while from.read(&mut piece)? > 0 {}
    Ok(())
}

/// The first command in `bytes`, if it is complete: its length and its parts.
fn command(bytes: &[u8]) -> Option<(usize, Vec<&[u8]>)> {
    let mut at = 0;
    let number = |kind: u8, at: &mut usize| {
        let line = bytes.get(*at..)?;
        let end = line.windows(2).position(|pair| pair == b"\r\n")?;
        assert_eq!(line[0], kind, "a client sends lists of texts");
        *at += end + 2;
        std::str::from_utf8(&line[1..end]).unwrap().parse::<usize>().ok()
    };
    let count = number(b'*', &mut at)?;
    let mut parts = Vec::with_capacity(count);
    for _ in 0..count {
        let length = number(b'$', &mut at)?;
        parts.push(bytes.get(at..at + length)?);
        at += length + 2;
    }
    (at <= bytes.len()).then_some((at, parts))
}

impl Names {
    /// Notes the name of a script that is being loaded.
    fn learn(&self, parts: &[&[u8]]) {
        let [b"SCRIPT", b"LOAD", source] = parts else { return };
        let found = SCRIPTS.into_iter().find(|(line, _)| source.starts_with(line));
        let name = sha1_smol::Sha1::from(source).digest().to_string();
        self.known().insert(name.into_bytes(), found.map_or(Kind::Other, |(_, kind)| kind));
    }

    /// Whether a client calls a script that is not known here. It has to be told to send that.
    fn needs_loading(&self, parts: &[&[u8]]) -> bool {
        matches!(parts, [b"EVALSHA", name, ..] if !self.known().contains_key(*name))
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Kind>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn kind(&self, parts: &[&[u8]]) -> Kind {
        if parts.first() == Some(&&b"XREAD"[..]) && parts.contains(&&b"BLOCK"[..]) {
            return Kind::Mailbox;
        }
        if matches!(parts, [b"SCRIPT", b"LOAD", source] if source.starts_with(b"-- Commit\n")) {
            return Kind::Load;
        }
        let [b"EVALSHA", name, ..] = parts else { return Kind::Other };
        self.known().get(*name).copied().unwrap_or(Kind::Other)
    }
}
