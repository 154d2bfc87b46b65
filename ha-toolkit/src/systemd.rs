//! Reports the status of a service to systemd, for units with `Type=notify`.
//!
//! Say `READY=1` once the node is connected, not once it leads. Otherwise a standby never counts as
//! started. A service that waits for its store without end says it before it connects, or the boot
//! waits too.
//!
//! ```
//! # fn main() -> Result<(), ha::Error> {
//! ha::systemd::notify("READY=1")?;
//! # Ok(())
//! # }
//! ```

use std::ffi::OsStr;
use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use ha_core::{Error, ErrorKind};

/// Sends `state`, such as `READY=1`, `WATCHDOG=1` or `STOPPING=1`, and never waits. Does nothing in
/// a process that has no variable `NOTIFY_SOCKET`.
///
/// # Errors
/// `Unavailable` when the socket does not accept the message.
pub fn notify(state: &str) -> Result<(), Error> {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return Ok(()) };
    send(&socket, state).map_err(|error| {
        Error::new(ErrorKind::Unavailable, "notify the service manager at")
            .on(socket.display())
            .because(&error)
            .with_source(error)
    })
}

fn send(socket: &OsStr, state: &str) -> io::Result<()> {
    let address = match socket.as_encoded_bytes().strip_prefix(b"@") {
        #[cfg(target_os = "linux")]
        Some(name) => <SocketAddr as std::os::linux::net::SocketAddrExt>::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_nonblocking(true)?;
    sender.send_to_addr(state.as_bytes(), &address).map(drop)
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::os::linux::net::SocketAddrExt as _;

    use super::*;

    #[test]
    fn a_state_arrives_at_a_path_and_at_an_abstract_name() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify").display().to_string();
        for (socket, address) in [
            (path.clone(), SocketAddr::from_pathname(&path)),
            (format!("@{path}"), SocketAddr::from_abstract_name(&path)),
        ] {
            assert!(send(socket.as_ref(), "READY=1").is_err(), "the socket is not there yet");
            let manager = UnixDatagram::bind_addr(&address.unwrap()).unwrap();
            send(socket.as_ref(), "READY=1").unwrap();
            let mut heard = [0; 7];
            manager.recv(&mut heard).unwrap();
            assert_eq!(&heard, b"READY=1");
        }
    }
}
