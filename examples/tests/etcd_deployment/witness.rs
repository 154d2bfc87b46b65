//! Keeps checking that the address, the bot and the datasource never run on two hosts at once.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::hosts::Host;
use crate::{SINGLETONS, VIP};

pub(crate) struct Witness(Arc<Mutex<Option<Seen>>>);

#[derive(Default)]
struct Seen {
    /// Each singleton, with the hosts on which it was seen at the same time.
    together: BTreeSet<(&'static str, Vec<usize>)>,
    /// The guards of a frozen host are frozen too, and kill its programs only after it resumes.
    excused: Option<usize>,
}

impl Witness {
    pub(crate) fn start(hosts: &[Host; 3]) -> Self {
        let seen = Arc::new(Mutex::new(Some(Seen::default())));
        let (keep, hosts) =
            (Arc::clone(&seen), hosts.each_ref().map(|host| (host.namespace.id(), host.folder.clone())));
        std::thread::spawn(move || {
            for thing in SINGLETONS.into_iter().cycle() {
                // Sample twice, so that a move during one sample raises no false alarm.
                let (first, second) = (holders(thing, &hosts), holders(thing, &hosts));
                let mut guard = keep.lock().unwrap();
                let Some(seen) = guard.as_mut() else { return };
                let counts = |index: &usize| {
                    second.contains(index) && (thing == "front" || seen.excused != Some(*index))
                };
                let both: Vec<_> = first.into_iter().filter(counts).collect();
                seen.together.insert((thing, both.clone()));
                drop(guard);
                // A test that times out never reaches `finish`. This makes its failure final.
                assert!(both.len() <= 1, "unsafe: {thing} runs on the hosts {both:?}");
                std::thread::sleep(Duration::from_millis(100));
            }
        });
        Self(seen)
    }

    /// Ignores this host's programs. Its address still counts, because the kernel removes that.
    pub(crate) fn excuse(&self, frozen: Option<usize>) {
        self.0.lock().unwrap().as_mut().unwrap().excused = frozen;
    }

    pub(crate) fn finish(self) {
        let seen = self.0.lock().unwrap().take().unwrap().together;
        assert!(seen.iter().all(|(_, hosts)| hosts.len() <= 1), "unsafe: {seen:?}");
        for thing in SINGLETONS {
            assert!(
                seen.iter().filter(|(it, hosts)| *it == thing && hosts.len() == 1).count() >= 2,
                "{seen:?}"
            );
        }
    }
}

fn holders(thing: &str, hosts: &[(u32, PathBuf); 3]) -> Vec<usize> {
    let read = |path: PathBuf| fs::read_to_string(path).unwrap_or_default();
    if thing == "front" {
        return (0..3)
            .filter(|at| read(format!("/proc/{}/net/fib_trie", hosts[*at].0).into()).contains(VIP))
            .collect();
    }
    let script = format!("{thing}.py");
    let processes = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let running =
        processes.filter(|process| read(process.join("cmdline")).split('\0').nth(1) == Some(&script));
    let folders: Vec<PathBuf> =
        running.filter_map(|process| fs::read_link(process.join("cwd")).ok()).collect();
    (0..3).filter(|at| folders.contains(&hosts[*at].1)).collect()
}
