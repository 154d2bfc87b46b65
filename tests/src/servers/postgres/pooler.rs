//! PgBouncer in transaction mode.

use std::fs;
use std::net::{SocketAddr, TcpStream};

use super::installation::{hand_over, is_root};
use super::{PAUSE, PORT, Postgres, WITHIN};
use crate::fixtures::Stopwatch;
use crate::harness::Missing;
use crate::servers::{Address, Folder, Process, Program};
use crate::timed_out;

/// A pooler that lends a connection to the database `app` for one transaction at a time.
#[derive(Debug)]
pub struct PgBouncer {
    _process: Process,
    address: SocketAddr,
    _folder: Folder,
}

impl PgBouncer {
    /// Starts a pooler with this many `connections` to `server`, for the role `app`.
    ///
    /// # Errors
    /// [`Missing`], if this machine has no `pgbouncer`.
    pub fn start(server: &Postgres, connections: usize) -> Result<Self, Missing> {
        let program = Program::find("pgbouncer")?;
        let (address, folder) = (Address::free(&[PORT]).port(PORT), Folder::new("pgbouncer"));
        let (users, settings) = (folder.path().join("users"), folder.path().join("pgbouncer.ini"));
        let text = format!(
            "[databases]\napp = host={} port={PORT}\n[pgbouncer]\nlisten_addr = {}\nlisten_port = {PORT}\n\
             unix_socket_dir =\nauth_type = trust\nauth_file = {}\npool_mode = transaction\n\
             default_pool_size = {connections}\nmax_client_conn = 900\n{}",
            server.address().ip(),
            address.ip(),
            users.display(),
            if is_root() { "user = nobody\n" } else { "" },
        );
        fs::write(&settings, text).unwrap();
        fs::write(&users, "\"app\" \"\"\n").unwrap();
        hand_over(folder.path(), 0o755);
        let mut process = Process::start("pgbouncer", program.path(), [settings], folder.path().join("log"));
        let watch = Stopwatch::start();
        while TcpStream::connect(address).is_err() {
            assert!(process.is_running(), "pgbouncer:\n{}", process.log_tail());
            if watch.elapsed() >= WITHIN {
                timed_out(format!("pgbouncer:\n{}", process.log_tail()));
            }
            std::thread::sleep(PAUSE);
        }
        Ok(Self { _process: process, address, _folder: folder })
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}
