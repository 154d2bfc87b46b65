//! The accept loop of proxies and gateways.

use std::io;
use std::net::TcpListener;
use std::sync::mpsc;

use tokio::net::TcpStream;
use tokio::sync::oneshot;

use super::runtime;

/// An open listener.
#[derive(Debug)]
pub(in crate::servers) struct Listening {
    end: oneshot::Sender<()>,
    ended: mpsc::Receiver<()>,
}

impl Listening {
    /// Spawns `serve` for each connection. `listener` must be non-blocking.
    pub(in crate::servers) fn start<F>(
        listener: TcpListener,
        serve: impl Fn(TcpStream) -> F + Send + 'static,
    ) -> io::Result<Self>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let _inside = runtime().enter();
        let listener = tokio::net::TcpListener::from_std(listener)?;
        let (end, mut is_to_end) = oneshot::channel();
        let (has_ended, ended) = mpsc::channel();
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    biased;
                    _ = &mut is_to_end => break,
                    accepted = listener.accept() => {
                        if let Ok((client, _)) = accepted {
                            tokio::spawn(serve(client));
                        }
                    }
                }
            }
            drop(listener);
            // The receiver is gone if the process is about to exit.
            has_ended.send(()).ok();
        });
        Ok(Self { end, ended })
    }

    /// Closes the listener, and waits until it accepts no more connections.
    pub(in crate::servers) fn end(self) {
        drop(self.end);
        self.ended.recv().ok();
    }
}
