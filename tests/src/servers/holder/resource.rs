//! A fenced resource: it refuses a write whose token is older than the newest one it has accepted.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::history::{Answer, Event};
use crate::servers::Recorder;

/// A file that all holders of one name write to. It stores the largest accepted token.
pub(super) struct Resource {
    name: String,
    path: PathBuf,
    recorder: Arc<Recorder>,
}

impl Resource {
    /// The resource of `name`, in the folder of a run.
    pub(super) fn new(folder: &Path, name: &str, recorder: Arc<Recorder>) -> Self {
        Self { path: folder.join(format!("{name}.resource")), name: name.to_owned(), recorder }
    }

    /// Writes with `token`, and records whether the resource accepted it. Does nothing while
    /// another holder has the file locked, because that holder may be frozen.
    ///
    /// # Panics
    /// If the file cannot be used.
    pub(super) fn write(&self, token: u64) {
        match self.try_write(token) {
            Ok(()) => {}
            Err(error) => panic!("write to {}: {error}", self.path.display()),
        }
    }

    fn try_write(&self, token: u64) -> io::Result<()> {
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&self.path)?;
        if file.try_lock().is_err() {
            return Ok(());
        }
        let mut largest = [0; 8];
        let is_new = file.read_at(&mut largest, 0)? == 0;
        let answer = if is_new || token >= u64::from_be_bytes(largest) {
            file.write_all_at(&token.to_be_bytes(), 0)?;
            Answer::Accepted
        } else {
            Answer::Refused
        };
        // Records while the file is locked, so that the records have the order of the decisions.
        self.recorder.record(Event::Wrote { resource: self.name.clone(), token, answer });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::servers::{Folder, recorded};

    #[test]
    fn a_write_with_an_older_token_is_refused() {
        let folder = Folder::new("resource");
        let history = folder.path().join("a.history");
        let recorder = Arc::new(Recorder::new(&history, "a", 1).unwrap());
        let resource = Resource::new(folder.path(), "r", recorder);
        [7, 7, 9, 7, 9].into_iter().for_each(|token| resource.write(token));
        let answers: Vec<_> = recorded(&history)
            .records()
            .iter()
            .map(|record| matches!(record.event, Event::Wrote { answer: Answer::Accepted, .. }))
            .collect();
        assert_eq!(answers, [true, true, true, false, true]);
    }
}
