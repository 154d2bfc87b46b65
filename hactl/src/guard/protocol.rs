//! The messages between `hactl`, the guard and the keepers: one JSON message per packet.

use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut, Seek, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use rustix::io::Errno;
use rustix::net::{
    AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, SocketFlags, SocketType,
};
use rustix::process::Signal;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::place::Place;
use crate::clock::Instant;

/// From `hactl` to the guard.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Starts a keeper with this id, on the attached socket.
    Keep(u64),
    /// Kills that keeper and all its descendants.
    Abandon(u64),
    /// Starts a [`Reporter`] if `hactl` dies, one for each such request. The reporter and configuration are
    /// attached as files.
    ReportCrash,
    /// `hactl` is about to close the socket cleanly.
    Dismiss,
}

/// How the guard starts the `hactl` that ends the session of a dead one. The guard's own
/// environment is that of the commands, so it lacks the password.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reporter {
    pub(super) flags: Vec<String>,
    pub(super) environment: Vec<(OsString, OsString)>,
}

/// The command that a keeper starts. It is sent as a file, because arguments can exceed a packet.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Launch {
    pub(super) program: OsString,
    pub(super) arguments: Vec<OsString>,
    pub(super) environment: Vec<(String, OsString)>,
    /// The process group whose terminal the command may take.
    pub(super) terminal_of: Option<i32>,
    pub(super) place: Place,
    pub(super) stopped: Addressee,
}

/// Which processes get the stop signal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Addressee {
    /// The process group of the command.
    #[default]
    Group,
    /// Only the command, which stops its children itself.
    Command,
}

/// From `hactl` to a keeper, after the first [`Deadlines`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Order {
    Extend(Deadlines),
    Signal(i32),
    Stop { signal: i32, kill: Nanos },
}

/// A message to `hactl`. The last two variants mean that no process of the command is left.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Report {
    /// From the keeper: the command exited on its own; the rest of its group gets a grace period.
    Finished,
    /// From the keeper.
    Ended(Ended),
    /// From the guard, once the keeper is gone.
    Empty,
}

/// When a keeper stops its command, unless `hactl` extends the deadlines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Deadlines {
    pub(super) signal: i32,
    pub(super) stop: Nanos,
    pub(super) kill: Nanos,
}

impl Deadlines {
    /// Sends `signal` at `stop`, and SIGKILL at `kill`.
    pub(crate) fn new(signal: Signal, stop: Instant, kill: Instant) -> Self {
        Self { signal: signal.as_raw(), stop: stop.into(), kill: kill.into() }
    }

    pub(crate) fn kill_at(instant: Instant) -> Self {
        Self::new(Signal::KILL, instant, instant)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ended {
    /// `None` if the command never started, or if its keeper died.
    pub(crate) status: Option<Status>,
    pub(crate) reason: Reason,
}

impl Ended {
    pub(crate) fn is_success(self) -> bool {
        self.status == Some(Status::Exited(0))
    }
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.reason, self.status) {
            (Reason::Deadline, _) => f.write_str("its time was over"),
            (_, Some(Status::Exited(code))) => write!(f, "exit code {code}"),
            (_, Some(Status::Signaled(signal))) => write!(f, "signal {signal}"),
            (_, None) => f.write_str("killed"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Status {
    Exited(u8),
    Signaled(i32),
}

/// The first cause of a command's termination.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reason {
    Itself,
    /// Ctrl-C while the command had the terminal to itself.
    Interrupt,
    Asked,
    Deadline,
    /// Its keeper or the guard died.
    Abandoned,
}

/// An instant, in nanoseconds since boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Nanos(pub(super) u64);

impl From<Instant> for Nanos {
    fn from(instant: Instant) -> Self {
        Self(u64::try_from(instant.since_start().as_nanos()).unwrap_or(u64::MAX))
    }
}

impl From<Nanos> for Instant {
    fn from(nanos: Nanos) -> Self {
        Self::from_start(Duration::from_nanos(nanos.0))
    }
}

/// One end of a connection. No call blocks, so a frozen process cannot block its peer.
#[derive(Debug)]
pub(super) struct Socket(OwnedFd);

pub(super) enum Received<T> {
    Message(T, Vec<OwnedFd>),
    Nothing,
    Closed,
}

impl Socket {
    pub(super) fn pair() -> io::Result<(Self, Self)> {
        let (one, other) =
            rustix::net::socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?;
        Ok((Self(one), Self(other)))
    }

    /// The socket is standard input, as safe Rust cannot adopt a descriptor by its number.
    pub(super) fn from_parent() -> io::Result<Self> {
        io::stdin().as_fd().try_clone_to_owned().map(Self)
    }

    pub(super) fn send(&self, message: &impl Serialize, files: &[BorrowedFd<'_>]) -> io::Result<()> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(4))];
        let mut attached = SendAncillaryBuffer::new(&mut space);
        if !files.is_empty() {
            attached.push(SendAncillaryMessage::ScmRights(files));
        }
        let bytes = serde_json::to_vec(message)?;
        let flags = SendFlags::DONTWAIT | SendFlags::NOSIGNAL;
        rustix::net::sendmsg(&self.0, &[IoSlice::new(&bytes)], &mut attached, flags)?;
        Ok(())
    }

    pub(super) fn receive<T: DeserializeOwned>(&self) -> Received<T> {
        let mut bytes = [0; 256];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(4))];
        let mut attached = RecvAncillaryBuffer::new(&mut space);
        let flags = RecvFlags::DONTWAIT | RecvFlags::CMSG_CLOEXEC;
        let length =
            match rustix::net::recvmsg(&self.0, &mut [IoSliceMut::new(&mut bytes)], &mut attached, flags) {
                Ok(received) => received.bytes,
                Err(Errno::AGAIN) => return Received::Nothing,
                // A peer that exits with unread orders causes one reset. Its last report follows.
                Err(Errno::INTR | Errno::CONNRESET) => return self.receive(),
                Err(_) => return Received::Closed,
            };
        let files = attached.drain().flat_map(|message| match message {
            RecvAncillaryMessage::ScmRights(files) => files.collect(),
            _ => Vec::new(),
        });
        serde_json::from_slice(&bytes[..length])
            .map_or(Received::Closed, |message| Received::Message(message, files.collect()))
    }

    pub(super) fn close(&self) {
        super::tree::ignore(rustix::net::shutdown(&self.0, rustix::net::Shutdown::Both));
    }
}

impl AsFd for Socket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl From<OwnedFd> for Socket {
    fn from(descriptor: OwnedFd) -> Self {
        Self(descriptor)
    }
}

impl From<Socket> for OwnedFd {
    fn from(socket: Socket) -> Self {
        socket.0
    }
}

pub(super) fn memory_file(bytes: &[u8]) -> io::Result<OwnedFd> {
    let mut file = File::from(rustix::fs::memfd_create("hactl", rustix::fs::MemfdFlags::CLOEXEC)?);
    file.write_all(bytes)?;
    file.rewind()?;
    Ok(file.into())
}
