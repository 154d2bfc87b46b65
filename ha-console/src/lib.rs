//! A live web page for a platform: who leads, what moved when a node died, which queue is stuck.
//!
//! [`Console`] builds an [`axum::Router`] that a service can mount under any path. The page is
//! embedded in this crate. It needs no build step and loads no external resources.
//!
//! ```no_run
//! use ha_console::{Console, Login};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let (builder, url) = ha::Config::from_env()?.into_builder()?;
//! let observer = builder.observer().connect_to(&url).await?;
//!
//! let login = Login::new(&std::fs::read_to_string("/etc/shop/console-token")?)?;
//! let console = Console::new(observer).allow_changes(login).into_router();
//!
//! let service = axum::Router::new().nest_service("/console", console);
//! axum::serve(tokio::net::TcpListener::bind("127.0.0.1:8080").await?, service).await?;
//! # Ok(())
//! # }
//! ```
//!
//! `hactl console` serves the same page standalone. See [`docs/operating/console.md`](ha_core::manual).

// How a change travels from the store to the screen:
//
// `reader`   one task for each kind; decides what to read next
// `tracking` watches idle locks, so that `reader` need not read them
// `thing`    reads one election, lock, …, and lists its grants
// `history`  turns changed grants into the events of the timeline
// `check`    finds all problems, as `hactl status --check` does, for the list in `problems`
// `mirror`   the current state, and the updates pending for each browser
// `stream`   sends those updates in frames
// `page/`    the scripts, which `assets` serves
//
// Every request passes `guard` and `login` first. `items` and `actions` access the store per request.
// Until the coordinator has connected, `waiting` answers instead.
mod actions;
mod assets;
mod check;
mod console;
mod guard;
mod history;
mod items;
mod login;
mod mirror;
mod problems;
mod reader;
mod shared;
mod stream;
#[cfg(test)]
mod tests;
mod thing;
mod tracking;
mod waiting;

pub use console::Console;
pub use login::Login;
