//! One run with holders: starts them, records the faults, and checks the merged history.

use std::collections::BTreeSet;
use std::fs::File;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha_core::spi::{Backend, Collection};

use super::recorder::{Recorder, recorded};
use super::{Holder, Site, Work, ghosts};
use crate::history::{Event, History, Phase, Target};
use crate::invariants::{Bounds, check_all};
use crate::servers::Folder;
use crate::timeout;

/// The name under which faults are recorded.
const NEMESIS: &str = "nemesis";

/// The safety invariants on holders and tokens, which a slow machine cannot violate. They also hold
/// in the history of an unfinished run.
const UNSAFE: &[&str] = &["L1", "L2", "L3", "L7", "L9", "L10", "E1", "E2", "E3"];

/// One run of several holder processes, with one history.
#[derive(Debug)]
pub struct Scene {
    folder: Folder,
    site: Site,
    recorder: Recorder,
    faults: AtomicU64,
}

impl Scene {
    /// Creates a scene whose holders use the store at `site`.
    ///
    /// # Panics
    /// If its folder or history file cannot be created.
    #[must_use]
    pub fn new(site: Site) -> Self {
        let folder = Folder::new("scene");
        let recorder = match Recorder::new(folder.path().join("nemesis.history"), NEMESIS, 1) {
            Ok(recorder) => recorder,
            Err(error) => panic!("record in {}: {error}", folder.path().display()),
        };
        Self { folder, site, recorder, faults: AtomicU64::new(0) }
    }

    /// The URL of the store.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.site.url
    }

    /// Starts incarnation number `incarnation` of `node`.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start(&self, node: &str, incarnation: u64, work: Work) -> Holder {
        Holder::start(&self.folder, &self.site, node, incarnation, work)
    }

    /// Starts the first incarnation of `node` with its own `url` for the same store. That URL may
    /// name fewer servers, or a proxy.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start_at(&self, url: &str, node: &str, work: Work) -> Holder {
        let site = Site { url: url.to_owned(), ..self.site.clone() };
        Holder::start(&self.folder, &site, node, 1, work)
    }

    /// Records the start of a fault on the link of `node`, or in the store if `node` is `None`.
    /// Returns the number of the fault.
    pub fn fault(&self, kind: &str, node: Option<&str>) -> u64 {
        let fault = self.faults.fetch_add(1, Ordering::SeqCst);
        let target = node.map_or(Target::Store, |node| Target::Node(node.to_owned()));
        self.recorder.record(Event::Fault { fault, kind: kind.to_owned(), target });
        fault
    }

    /// Records the end of a fault.
    pub fn healed(&self, fault: u64) {
        self.recorder.record(Event::Healed { fault });
    }

    /// Records that no more faults follow. From here on, the checkers also demand progress.
    pub fn calm(&self) {
        self.recorder.record(Event::Phase { phase: Phase::Liveness });
    }

    /// Records the session-owned entries that remain in the locks and elections of this run after
    /// `patience`. The checkers report them as ghosts.
    ///
    /// Call it after all holders have ended. Each holder checks for leftovers of its live session
    /// itself.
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

    /// The merged history so far, including holders that are gone.
    ///
    /// # Panics
    /// If the records of a process cannot be read.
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

    /// Checks all invariants on the history, and returns it.
    ///
    /// # Panics
    /// If an invariant is violated. The message lists the violations, and names the file with the
    /// whole history.
    pub fn judge(&self, bounds: &Bounds) -> History {
        let history = self.history();
        let Err(violations) = check_all(&history, bounds) else { return history };
        let file = self.folder.path().join("merged.jsonl");
        let kept = File::create(&file).and_then(|file| history.write_json_lines(file));
        let found: Vec<String> = violations.iter().map(ToString::to_string).collect();
        let is_unsafe = violations.iter().any(|violation| UNSAFE.contains(&violation.id));
        panic!(
            "{}{}\nthe history is in {} ({kept:?}); the file stays if the test fails",
            if is_unsafe { "unsafe: " } else { "" },
            found.join("\n"),
            file.display()
        );
    }
}

impl Drop for Scene {
    /// A test that times out never reaches [`Scene::judge`]. A violation in its history so far must
    /// still make the failure final.
    fn drop(&mut self) {
        let now = Recorder::now();
        let Some(since) = timeout::since_latest().filter(|_| std::thread::panicking()) else { return };
        // Since the timeout, the unwinding has killed holders without a record.
        let end = now.saturating_sub(u64::try_from(since.as_nanos()).unwrap_or_default());
        // The runner sees this panic although it is caught. An uncaught one would abort the process.
        drop(catch_unwind(AssertUnwindSafe(|| {
            let history =
                self.history().records().iter().filter(|record| record.at <= end).cloned().collect();
            for violation in check_all(&history, &Bounds::new(self.site.ttl)).err().unwrap_or_default() {
                assert!(!UNSAFE.contains(&violation.id), "unsafe: {violation}");
            }
        })));
    }
}

/// The collections in which the locks and elections of `history` keep session-owned entries.
fn collections_of(history: &History) -> BTreeSet<Collection> {
    let parts = |event: &Event| match event {
        Event::Asked { recipe, name, .. } => ghosts::collections(*recipe, name),
        _ => Vec::new(),
    };
    history.records().iter().flat_map(|record| parts(&record.event)).collect()
}
