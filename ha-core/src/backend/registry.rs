//! The backends that other crates have registered for their URLs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::error::{Error, ErrorKind};
use crate::spi::Backend;
use crate::sync::lock;
use crate::url::{CustomScheme, StoreUrl};

type Open = Arc<dyn Fn(&StoreUrl) -> Result<Arc<dyn Backend>, Error> + Send + Sync>;

static BACKENDS: Mutex<BTreeMap<&'static str, Open>> = Mutex::new(BTreeMap::new());

/// Makes URLs of `scheme` lead to a backend of your own, in this whole process.
///
/// From then on [`StoreUrl`] parses them, and `ha::Config`, `ha::builder` and `ha::config::open`
/// call `open` for them. So call it first in `main`, before the configuration is read. `open`
/// checks the options, and connects to nothing.
///
/// ```
/// use std::sync::Arc;
/// use ha_core::backend::{self, CustomScheme};
/// use ha_core::{StoreUrl, memory::MemoryBackend};
///
/// let scheme = CustomScheme::hosts("consul", 8500, "consul://10.0.0.1:8500");
/// backend::register(scheme, |url| {
///     url.reject_unknown(&[])?;
///     Ok(Arc::new(MemoryBackend::new())) // Yours, for `url.hosts()`.
/// })?;
///
/// let url = StoreUrl::parse("consul://10.0.0.1,10.0.0.2")?;
/// assert_eq!((url.scheme_name(), url.hosts().len()), ("consul", 2));
/// backend::open_registered(&url)?;
/// # Ok::<_, ha_core::Error>(())
/// ```
///
/// # Errors
/// `InvalidInput` if the name is no scheme, is built in, or is registered already.
pub fn register(
    scheme: CustomScheme,
    open: impl Fn(&StoreUrl) -> Result<Arc<dyn Backend>, Error> + Send + Sync + 'static,
) -> Result<(), Error> {
    // Locked first, so that no thread finds a URL that parses and has no backend.
    let mut backends = lock(&BACKENDS);
    backends.insert(scheme.add()?, Arc::new(open));
    Ok(())
}

/// The backend that was [registered](register) for the scheme of `url`. Connects to nothing.
///
/// # Errors
/// `Unsupported` for a built-in scheme, and those of the registered function.
pub fn open_registered(url: &StoreUrl) -> Result<Arc<dyn Backend>, Error> {
    let open = lock(&BACKENDS).get(url.scheme_name()).cloned().ok_or_else(|| {
        Error::new(ErrorKind::Unsupported, "connect to")
            .on(url)
            .because("its scheme is built in, not registered; open it with `ha::config::open`")
    })?;
    open(url)
}
