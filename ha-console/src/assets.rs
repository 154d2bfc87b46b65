//! Serves the files of `page/`, which are compiled in.

use axum::Router;
use axum::http::{Uri, header};
use axum::response::IntoResponse;
use axum::routing::get;

const SCRIPT: &str = "text/javascript; charset=utf-8";

const MODULES: &[(&str, &str)] = &[
    ("/actions.mjs", include_str!("../page/actions.mjs")),
    ("/app.mjs", include_str!("../page/app.mjs")),
    ("/dom.mjs", include_str!("../page/dom.mjs")),
    ("/findings.mjs", include_str!("../page/findings.mjs")),
    ("/format.mjs", include_str!("../page/format.mjs")),
    ("/holdings.mjs", include_str!("../page/holdings.mjs")),
    ("/lanes.mjs", include_str!("../page/lanes.mjs")),
    ("/live.mjs", include_str!("../page/live.mjs")),
    ("/parts.mjs", include_str!("../page/parts.mjs")),
    ("/route.mjs", include_str!("../page/route.mjs")),
    ("/search.mjs", include_str!("../page/search.mjs")),
    ("/views/dead-letters.mjs", include_str!("../page/views/dead-letters.mjs")),
    ("/views/elections.mjs", include_str!("../page/views/elections.mjs")),
    ("/views/groups.mjs", include_str!("../page/views/groups.mjs")),
    ("/views/items.mjs", include_str!("../page/views/items.mjs")),
    ("/views/jobs.mjs", include_str!("../page/views/jobs.mjs")),
    ("/views/locks.mjs", include_str!("../page/views/locks.mjs")),
    ("/views/nodes.mjs", include_str!("../page/views/nodes.mjs")),
    ("/views/overview.mjs", include_str!("../page/views/overview.mjs")),
    ("/views/partitions.mjs", include_str!("../page/views/partitions.mjs")),
    ("/views/slots.mjs", include_str!("../page/views/slots.mjs")),
    ("/views/timeline.mjs", include_str!("../page/views/timeline.mjs")),
    ("/views/work-sets.mjs", include_str!("../page/views/work-sets.mjs")),
];

pub(crate) fn router() -> Router {
    MODULES.iter().fold(Router::new().route("/", get(entry)), |router, &(path, text)| {
        router.route(path, get(move || async move { ([(header::CONTENT_TYPE, SCRIPT)], text) }))
    })
}

/// The page does not know whether its URL ends in a slash, so it cannot use relative paths. It
/// requests its first files through a query string, and `start.mjs` locates the rest.
async fn entry(uri: Uri) -> impl IntoResponse {
    let (kind, text) = match uri.query() {
        Some("start") => (SCRIPT, include_str!("../page/start.mjs")),
        Some("style") => ("text/css; charset=utf-8", include_str!("../page/style.css")),
        Some("icon") => ("image/svg+xml", include_str!("../page/icon.svg")),
        _ => ("text/html; charset=utf-8", include_str!("../page/index.html")),
    };
    ([(header::CONTENT_TYPE, kind)], text)
}
