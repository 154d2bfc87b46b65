//! The answers of a console whose coordinator has not connected yet.
//!
//! A browser gets the usual page, which polls until the console is there. The header `Refresh` cannot
//! replace that, because it does not reload an address that has a fragment.

use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};

use crate::assets;
use crate::shared::Refusal;

pub(crate) fn answer(request: &Request, reason: &str) -> Response {
    const STATUS: StatusCode = StatusCode::SERVICE_UNAVAILABLE;
    let accepted = request.headers().get(header::ACCEPT).and_then(|types| types.to_str().ok());
    let wants_page = accepted.is_some_and(|types| types.contains("text/html"));
    let response = match assets::find(request.uri()) {
        Some(asset) if !asset.is_page() => asset.into_response(),
        Some(page) if wants_page => (STATUS, page).into_response(),
        _ if request.uri().path().starts_with("/api/") => {
            Refusal(STATUS, format!("the console waits for the store: {reason}")).into_response()
        }
        _ => (STATUS, format!("The console waits for the store: {reason}.\n")).into_response(),
    };
    ([(header::RETRY_AFTER, "2"), (header::CONNECTION, "close")], response).into_response()
}
