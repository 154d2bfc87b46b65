//! The settings of a console, and its routes.

use std::sync::Arc;

use axum::extract::Request;
use axum::routing::{get, post};
use axum::{Router, middleware};
use ha_core::Coordinator;

use crate::login::{self, Login, MayView};
use crate::shared::{Access, Shared};
use crate::{actions, assets, check, guard, items, reader, stream, waiting};

/// Builds the router of a console. By default the page is read-only and shows no payloads.
///
/// # Guarantees
/// * All browsers share the coordinator's session. While no browser is open, the console reads only
///   nodes, elections and operator commands.
/// * A request is refused unless its `Host` is loopback or [allowed](Self::allow_host).
///   Cross-origin requests are refused too.
/// * Viewing needs the token of the [`login`](Self::login), unless the console is [`public`](Self::public).
///   With neither, it shows nothing.
/// * A change needs [`allow_changes`](Self::allow_changes), and the token of that login.
/// * Item payloads, headers and results, and the values in registries, never leave the process without
///   [`show_payloads`](Self::show_payloads).
///
/// # Not promised
/// The console does not support TLS.
#[derive(Debug)]
#[must_use = "a console does nothing until `into_router`"]
pub struct Console {
    coordinator: Coordinator,
    access: Access,
}

impl Console {
    /// Creates a console for the namespace of `coordinator`.
    ///
    /// Give it a dedicated [observer](ha_core::CoordinatorBuilder::observer). A service's node
    /// works too, but the console's reads then share a queue with the service's.
    pub fn new(coordinator: Coordinator) -> Self {
        Self { coordinator, access: Access::default() }
    }

    /// Lets a user with the token of `login` view the console. A link that ends in `#login=TOKEN` logs in.
    pub fn login(mut self, login: Login) -> Self {
        self.access.login = Some(login);
        self
    }

    /// Lets every client view the console. Use it behind the service's own login. Changes still
    /// need the token.
    pub fn public(mut self) -> Self {
        self.access.is_public = true;
        self
    }

    /// Like [`login`](Self::login), and that user may also transfer, drain, pause, redrive, cancel,
    /// delete dead letters and run jobs.
    ///
    /// An observer opens a session for each change, so it needs write permission.
    pub fn allow_changes(mut self, login: Login) -> Self {
        self.access.allows_changes = true;
        self.login(login)
    }

    /// Shows item payloads, headers and results, and the values in registries, to every user who can see
    /// the page.
    pub fn show_payloads(mut self) -> Self {
        self.access.shows_payloads = true;
        self
    }

    /// Also accepts requests for this name or address, such as `ops.example.com` or `10.0.0.5`.
    ///
    /// Write it as it appears in the address bar, with the port if a proxy rewrites `Host`. A
    /// scheme and a path are ignored.
    pub fn allow_host(mut self, host: &str) -> Self {
        self.access.hosts.push(guard::authority_of(host));
        self
    }

    /// Returns routes to serve until the coordinator has connected.
    ///
    /// They answer with 503 and the text of `reason`. A browser gets a page that shows this text, and
    /// that continues once the real console answers. `hosts` are the names given to
    /// [`allow_host`](Self::allow_host). No connection is kept open, so the real console can take over
    /// the port at any time.
    pub fn waiting(
        hosts: impl IntoIterator<Item = impl AsRef<str>>,
        reason: impl Fn() -> String + Clone + Send + Sync + 'static,
    ) -> Router {
        let hosts = hosts.into_iter().map(|host| guard::authority_of(host.as_ref())).collect();
        let answer = move |request: Request| std::future::ready(waiting::answer(&request, &reason()));
        Router::new().fallback(answer).layer(middleware::from_fn_with_state(hosts, guard::check))
    }

    /// Starts watching the store, and returns the routes. Mount them with [`Router::nest_service`].
    ///
    /// The console stops when the router and all its connections are dropped, or when the
    /// coordinator shuts down. A graceful shutdown of the server waits for the clients of
    /// `api/events`, so shut the coordinator down first.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn into_router(self) -> Router {
        let shared = Arc::new(Shared::new(self.coordinator, self.access));
        if shared.access.login.is_none() && !shared.access.is_public {
            tracing::warn!("the console shows nothing until it gets `Console::login` or `Console::public`");
        }
        reader::start_all(&shared);
        check::start(&shared);
        let api = Router::new()
            .route("/api/events", get(stream::events))
            .route("/api/frame", post(stream::frame))
            .route("/api/look", post(stream::look))
            .route("/api/work-set", post(items::work_set))
            .route("/api/items", post(items::page))
            .route("/api/dead-letters", post(items::dead_letters))
            .route("/api/item", post(items::one))
            .route_layer(middleware::from_extractor_with_state::<MayView, _>(Arc::clone(&shared)))
            .route("/api/login", post(login::log_in))
            .route("/api/actions", post(actions::perform));
        let guard = middleware::from_fn_with_state(shared.access.hosts.as_slice().into(), guard::check);
        api.with_state(shared).merge(assets::router()).layer(guard)
    }
}
