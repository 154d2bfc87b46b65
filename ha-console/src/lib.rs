//! A live web page for a platform: who leads, what moved when a node died, which queue is stuck.
//!
//! [`Console`] makes an [`axum::Router`] that a service can mount below any path. The page is a
//! part of this crate. It needs no build step, and loads nothing from elsewhere.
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
//! `hactl console` serves the same page by itself. The manual has more, in `docs/operating/console.md`.

// The way of a change from the store to the screen:
//
// `reader`   one task for each kind; decides what to read next
// `tracking` watches the locks that are calm, so that `reader` need not read them
// `thing`    reads one election, lock, …, and says which grants it has
// `history`  turns changed grants into the events of the timeline
// `mirror`   what all readers know, and what each browser still lacks
// `stream`   sends that in frames
// `page/`    the scripts, which `assets` serves
//
// Each request passes `guard` first. `items` and `actions` ask the store for one request.
mod actions;
mod assets;
mod console;
mod guard;
mod history;
mod items;
mod login;
mod mirror;
mod reader;
mod shared;
mod stream;
#[cfg(test)]
mod tests;
mod thing;
mod tracking;

pub use console::Console;
pub use login::Login;
