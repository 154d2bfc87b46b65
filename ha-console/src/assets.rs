//! Serves the files of `page/`, which are compiled in.

use axum::Router;
use axum::http::{Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

const HTML: &str = "text/html; charset=utf-8";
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
    ("/views/rate-limits.mjs", include_str!("../page/views/rate-limits.mjs")),
    ("/views/registries.mjs", include_str!("../page/views/registries.mjs")),
    ("/views/slots.mjs", include_str!("../page/views/slots.mjs")),
    ("/views/timeline.mjs", include_str!("../page/views/timeline.mjs")),
    ("/views/work-sets.mjs", include_str!("../page/views/work-sets.mjs")),
];

/// A file of the page.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asset {
    content_type: &'static str,
    text: &'static str,
}

impl Asset {
    /// Whether this is the document, which loads the other files.
    pub(crate) fn is_page(self) -> bool {
        self.content_type == HTML
    }
}

impl IntoResponse for Asset {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, self.content_type)], self.text).into_response()
    }
}

pub(crate) fn router() -> Router {
    let root = Router::new().route("/", get(|uri: Uri| async move { entry(&uri) }));
    MODULES.iter().fold(root, |router, &(path, text)| {
        router.route(path, get(move || async move { Asset { content_type: SCRIPT, text } }))
    })
}

/// The file that [`router`] serves at `uri`.
pub(crate) fn find(uri: &Uri) -> Option<Asset> {
    if uri.path() == "/" {
        return Some(entry(uri));
    }
    let (_, text) = MODULES.iter().find(|(path, _)| *path == uri.path())?;
    Some(Asset { content_type: SCRIPT, text })
}

/// The page does not know whether its URL ends in a slash, so it cannot use relative paths. It
/// requests its first files through a query string, and `start.mjs` locates the rest.
fn entry(uri: &Uri) -> Asset {
    let (content_type, text) = match uri.query() {
        Some("start") => (SCRIPT, include_str!("../page/start.mjs")),
        Some("style") => ("text/css; charset=utf-8", include_str!("../page/style.css")),
        Some("icon") => ("image/svg+xml", include_str!("../page/icon.svg")),
        _ => (HTML, include_str!("../page/index.html")),
    };
    Asset { content_type, text }
}
