//! A managed service as a test describes it: one address, behind it a real server, and answers of
//! its own to some commands.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

/// The service's own answer to a command, if it has one. The command is in one line, its parts
/// between blanks.
type Answer = Arc<dyn Fn(&str) -> Option<String> + Send + Sync>;

/// A service. Connections last as long as both sides want them.
pub(crate) struct Service {
    address: SocketAddr,
    server: Arc<Mutex<SocketAddr>>,
}

impl Service {
    /// Passes commands on to `server`, except those that `answer` knows an answer to.
    pub(crate) fn start(
        server: SocketAddr,
        answer: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let (server, answer): (_, Answer) = (Arc::new(Mutex::new(server)), Arc::new(answer));
        let leads_to = Arc::clone(&server);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (server, answer) = (*leads_to.lock().unwrap(), Arc::clone(&answer));
                // A connection that breaks ends its thread, and that is all.
                std::thread::spawn(move || serve(&client, server, &answer).ok());
            }
        });
        Self { address, server }
    }

    /// Where clients find it.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// New connections lead to another server. Those that are open stay where they are.
    pub(crate) fn lead_to(&self, server: SocketAddr) {
        *self.server.lock().unwrap() = server;
    }
}

fn serve(client: &TcpStream, server: SocketAddr, answer: &Answer) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut commands, mut replies) = (BufReader::new(client), BufReader::new(&server));
    let (mut to_client, mut to_server) = (client, &server);
    loop {
        let command = read(&mut commands)?;
        // Every second line says how long the next one is.
        let text = String::from_utf8_lossy(&command);
        let parts: Vec<&str> = text.split("\r\n").skip(2).step_by(2).collect();
        let reply = match answer(&parts.join(" ")) {
            Some(reply) => reply.into_bytes(),
            None => {
                to_server.write_all(&command)?;
                read(&mut replies)?
            }
        };
        to_client.write_all(&reply)?;
    }
}

/// Reads one command or reply, with all that is in it.
fn read(from: &mut impl BufRead) -> io::Result<Vec<u8>> {
    let (mut whole, mut missing) = (Vec::new(), 1_usize);
    while missing > 0 {
        missing -= 1;
        let start = whole.len();
        if from.read_until(b'\n', &mut whole)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let line = String::from_utf8_lossy(&whole[start..]).into_owned();
        let number = || line[1..].trim_end().parse::<usize>().ok();
        match whole[start] {
            b'*' => missing += number().unwrap_or(0),
            b'$' => {
                // Nothing has no length.
                let Some(length) = number() else { continue };
                from.take(length as u64 + 2).read_to_end(&mut whole)?;
            }
            _ => {}
        }
    }
    Ok(whole)
}
