//! `--console`: serves the page of `ha-console` beside a run.

use std::net::{Ipv4Addr, TcpListener};

use ha_console::{Console, Login};
use ha_core::runtime::{IoThread, Runtime};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;

use super::failure::Failure;
use super::site::{CONSOLE, Site};
use super::store::Store;

/// The port of `hactl console`. If it is in use, the system chooses another.
const PORT: u16 = 7070;

/// A console that runs until this is dropped.
pub(super) struct Served {
    /// `None` once it is served.
    listener: Option<TcpListener>,
    login: Login,
    /// The scenario measures milliseconds, so the console does not share its thread.
    thread: IoThread,
    /// Keeps a temporary store beyond the end of the run.
    store: Option<Store>,
}

impl Served {
    /// Passes the URL to `announce`, and waits until a browser connects. The clock of the run must
    /// start after that.
    pub(super) fn wait_for_browser(announce: impl FnOnce(&str)) -> Result<Self, Failure> {
        let login = Login::random()?;
        let listen = || {
            let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
            let listener = bind(PORT).or_else(|_in_use| bind(0))?;
            listener.set_nonblocking(true)?;
            announce(&format!("http://{}/#login={}", listener.local_addr()?, login.token()));
            // The connection stays in the queue of the listener until the console runs.
            retry_on_intr(|| poll(&mut [PollFd::new(&listener, PollFlags::IN)], None))?;
            std::io::Result::Ok(listener)
        };
        let failed = |error| Failure::new(format!("cannot listen for the console: {error}"));
        Ok(Self { listener: Some(listen().map_err(failed)?), login, thread: IoThread::start()?, store: None })
    }

    /// Shows the platform of `site`.
    pub(super) async fn show(&mut self, site: &Site) -> Result<(), Failure> {
        let Some(listener) = self.listener.take() else { return Ok(()) };
        let console = Console::new(site.connect(CONSOLE, ha::Builder::observer).await?);
        let console = console.login(self.login.clone()).show_payloads();
        let serve = async move {
            let listener = tokio::net::TcpListener::from_std(listener)?;
            axum::serve(listener, console.into_router()).await
        };
        let task = async move {
            if let Err(error) = serve.await {
                tracing::error!(%error, "the console has stopped");
            }
        };
        self.thread.runtime().spawn("console", Box::pin(task));
        self.store = Some(site.store.clone());
        Ok(())
    }
}
