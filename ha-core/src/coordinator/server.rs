//! Runs a server of the service as work that a shutdown lets finish.

use super::service::is_closed;
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::session::{Control, Counted, Shared, as_work};

const OPERATION: &str = "serve requests";

pub(super) async fn serve<E>(
    shared: &Shared,
    server: impl Future<Output = Result<(), E>>,
) -> Result<(), Error>
where
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    shared.refuse_fork(OPERATION, shared.identity().node.as_str())?;
    let _serving = Serving { shared, counted: Some(shared.servers().enter()) };
    tokio::select! {
        biased;
        served = as_work(server) => match served.map_err(E::into) {
            Err(error) if !(shared.is_shutting_down() && is_closed(&error)) => {
                Err(Error::new(ErrorKind::ServerFailed, OPERATION).because(&error).with_source(error))
            }
            _ => Ok(()),
        },
        () = shared.until_closing() => {
            log::warn!(
                "the shutdown no longer waits for a server; check that it is told to stop, and that its \
                 requests end in time"
            );
            Ok(())
        }
    }
}

/// Keeps a shutdown in its first phase.
struct Serving<'a> {
    shared: &'a Shared,
    counted: Option<Counted>,
}

impl Drop for Serving<'_> {
    fn drop(&mut self) {
        self.counted = None;
        self.shared.control(Control::Idle);
    }
}
