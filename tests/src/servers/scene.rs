//! Holders, what is done to them, and the judgement of what came of it.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha_core::spi::{Backend, Collection};

use super::Folder;
use super::ghosts;
use super::holder::{Holder, Site, Work};
use super::recorder::{Recorder, recorded};
use crate::history::{Event, History, Phase, Target};
use crate::invariants::{Bounds, check_all};

/// The name under which faults are recorded.
const NEMESIS: &str = "nemesis";

/// The invariants that no machine is slow enough to violate: who holds what, and with which token. `cargo xtask ci` does not try a test once more that says so.
const UNSAFE: &[&str] = &["L1", "L2", "L3", "L9", "L10", "E1", "E2"];

/// One run: several processes, one history.
#[derive(Debug)]
pub struct Scene {
    folder: Folder,
    site: Site,
    recorder: Recorder,
    faults: AtomicU64,
}

impl Scene {
    /// Processes that find their store at `site`.
    ///
    /// # Panics
    /// If there is no place to record.
    #[must_use]
    pub fn new(site: Site) -> Self {
        let folder = Folder::new("scene");
        let recorder = match Recorder::new(folder.path().join("nemesis.history"), NEMESIS, 1) {
            Ok(recorder) => recorder,
            Err(error) => panic!("record in {}: {error}", folder.path().display()),
        };
        Self { folder, site, recorder, faults: AtomicU64::new(0) }
    }

    /// Where holders find their store.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.site.url
    }

    /// Starts the `incarnation`th life of `node`.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start(&self, node: &str, incarnation: u64, work: Work) -> Holder {
        Holder::start(&self.folder, &self.site, node, incarnation, work)
    }

    /// Starts the first life of `node`, which finds the same store at a `url` of its own: past fewer servers, or past a proxy.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start_at(&self, url: &str, node: &str, work: Work) -> Holder {
        let site = Site { url: url.to_owned(), ..self.site.clone() };
        Holder::start(&self.folder, &site, node, 1, work)
    }

    /// Something is being broken from now on: the store, or the way of one node to it.
    pub fn fault(&self, kind: &str, node: Option<&str>) -> u64 {
        let fault = self.faults.fetch_add(1, Ordering::SeqCst);
        let target = node.map_or(Target::Store, |node| Target::Node(node.to_owned()));
        self.recorder.record(Event::Fault { fault, kind: kind.to_owned(), target });
        fault
    }

    /// It works again.
    pub fn healed(&self, fault: u64) {
        self.recorder.record(Event::Healed { fault });
    }

    /// From now on nothing is broken any more, and what must happen is judged as well.
    pub fn calm(&self) {
        self.recorder.record(Event::Phase { phase: Phase::Liveness });
    }

    /// Looks through `backend` for places and records that a session still has in the locks and elections of this run, once all holders have ended. What is there after
    /// `patience` is recorded, and judged as a ghost. What is left while its session lives each holder looks for itself.
    ///
    /// # Panics
    /// If the store cannot be read.
    pub fn find_ghosts(&self, backend: &dyn Backend, patience: Duration) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let collections = collections_of(&self.history());
        let left = ghosts::left(backend, &self.site.namespace, collections, None, patience);
        for ghost in runtime.block_on(left).unwrap() {
            self.recorder.record_of("store", 1, Recorder::now(), ghost);
        }
    }

    /// All that happened so far, also to holders that are gone.
    ///
    /// # Panics
    /// If a process recorded nonsense.
    #[must_use]
    pub fn history(&self) -> History {
        let mut files: Vec<PathBuf> = match std::fs::read_dir(self.folder.path()) {
            Ok(entries) => entries.filter_map(|entry| Some(entry.ok()?.path())).collect(),
            Err(error) => panic!("list {}: {error}", self.folder.path().display()),
        };
        files.retain(|file| file.extension().is_some_and(|kind| kind == "history" || kind == "witness"));
        files.sort();
        History::merge(files.iter().map(|file| recorded(file)))
    }

    /// Judges all that happened.
    ///
    /// # Panics
    /// If something is violated: with what, and where the whole history is.
    pub fn judge(&self, bounds: &Bounds) -> History {
        let history = self.history();
        let Err(violations) = check_all(&history, bounds) else { return history };
        let file = self.folder.path().join("merged.jsonl");
        let kept = File::create(&file).and_then(|file| history.write_json_lines(file));
        let found: Vec<String> = violations.iter().map(ToString::to_string).collect();
        let is_unsafe = violations.iter().any(|violation| UNSAFE.contains(&violation.id));
        panic!(
            "{}{}\nthe history is in {} ({kept:?}), unless the test goes on",
            if is_unsafe { "unsafe: " } else { "" },
            found.join("\n"),
            file.display()
        );
    }
}

/// Where the locks and elections of a history have what belongs to a session.
fn collections_of(history: &History) -> BTreeSet<Collection> {
    let parts = |event: &Event| match event {
        Event::Asked { recipe, name, .. } => ghosts::collections(*recipe, name),
        _ => Vec::new(),
    };
    history.records().iter().flat_map(|record| parts(&record.event)).collect()
}
