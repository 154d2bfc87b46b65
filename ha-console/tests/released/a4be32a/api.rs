//! Every item that was public at commit a4be32a, used as it could be.

use std::fmt::Debug;

use axum::Router;
use ha_console::{Console, Login};
use ha_core::{Coordinator, Error};

fn is<X: Debug + Send + Sync>() {}
fn is_clone<X: Clone>() {}

fn console(coordinator: Coordinator, login: Login, host: &str) -> Router {
    is::<Console>();
    Console::new(coordinator).allow_changes(login).show_payloads().allow_host(host).into_router()
}

fn logins(token: &str) -> [Result<Login, Error>; 2] {
    is::<Login>();
    is_clone::<Login>();
    [Login::new(token), Login::random()]
}

fn token(login: &Login) -> &str {
    login.token()
}
