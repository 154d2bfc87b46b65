//! A disk that is full, or fills up.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::thread;
use std::time::Duration;

use ha_conformance::servers::Folder;
use ha_conformance::timed_out;
use ha_core::spi::{Page, Txn};
use ha_core::{Effect, ErrorKind};

use super::Test;
use super::site::{self, LONG, Place, TTL};
use super::start;

pub(crate) const TESTS: &[Test] = &[
    ("disk::a_full_disk_refuses_commits_whole_and_ends_no_session", full),
    (COPYING, copying),
    ("disk::the_log_of_two_busy_processes_stays_short", short_log),
    ("disk::a_store_that_is_used_does_not_get_old", young),
];

/// Needs the right to mount, and the program that makes such a file system.
pub(crate) const COPYING: &str = "disk::nor_does_one_whose_file_system_copies_what_is_written";

/// The first argument of a process that fills the disk that its store is on.
const FILL: &str = "--fill";

/// Files of at most 1 MiB, in blocks of 512 bytes: to the process it is like a disk that is full.
const SMALL: &str = "trap '' XFSZ; ulimit -f 2048; exec \"$@\"";

fn full() {
    let place = Place::new();
    site::run(async {
        let session = site::session(&*place.backend(), Duration::from_secs(60)).await;
        site::store(&*session, "before", "").await;
        let said = start::visit(&place.url(), 100, SMALL, false);
        let (_, done) = said.split_once("commit Unavailable NotApplied ").unwrap_or_else(|| panic!("{said}"));
        let done: usize = done.split_whitespace().next().unwrap().parse().unwrap();
        assert!(done > 0 && said.contains("renew true"), "{said}");
        let listing = session.list(&site::collection(), Page::by_name(1_000)).await.unwrap();
        assert_eq!(listing.entries().len(), done + 1, "what was answered is there, and nothing else");
        site::store(&*session, "after", "").await;
    });
}

/// Fills a disk with a file.
fn fill(file: &Path) {
    let mut file = File::create(file).unwrap();
    for size in [1 << 20, 4096, 1] {
        let bytes = vec![7; size];
        while file.write(&bytes).is_ok_and(|written| written > 0) {}
    }
}

/// A process with a store in the folder that it is told.
pub(crate) fn filler() -> Option<ExitCode> {
    let orders: Vec<String> = std::env::args().skip(1).collect();
    let [order, folder] = &orders[..] else { return None };
    if order != FILL {
        return None;
    }
    let folder = Path::new(folder);
    site::run(async {
        let backend = site::connect(&format!("local://{}/ha.db", folder.display()));
        let session = site::session(&*backend, TTL).await;
        site::store(&*session, "before", "").await;
        // What was written so far has its place.
        rustix::fs::sync();
        fill(&folder.join("rest"));
        let large = || Txn::new().create(site::key("large"), vec![7; 60_000]);
        for _ in 0..12 {
            let error = session.commit(large()).await.unwrap_err();
            assert_eq!(
                (error.kind(), error.effect()),
                (ErrorKind::Unavailable, Effect::NotApplied),
                "{error}"
            );
            session.renew().await.unwrap();
            rustix::fs::sync();
            tokio::time::sleep(TTL / 4).await;
        }
        fs::remove_file(folder.join("rest")).unwrap();
        rustix::fs::sync();
        assert!(session.commit(large()).await.unwrap().is_committed());
        println!("done");
    });
    Some(ExitCode::SUCCESS)
}

/// The program that makes a file system which writes nothing in its place.
pub(crate) fn maker() -> Option<PathBuf> {
    let tools = std::env::var_os("HA_TEST_TOOLS").map(PathBuf::from);
    let folders = tools.into_iter().chain(["/usr/sbin", "/sbin", "/usr/bin"].map(PathBuf::from));
    folders.map(|folder| folder.join("mkfs.btrfs")).find(|program| program.exists())
}

fn copying() {
    let folder = Folder::new("btrfs");
    let (image, disk) = (folder.path().join("image"), folder.path().join("disk"));
    fs::create_dir(&disk).unwrap();
    File::create(&image).unwrap().set_len(160 << 20).unwrap();
    let made = Command::new(maker().unwrap()).arg("-q").arg(&image).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    // Only this process sees the mount, so that it ends with it.
    let visitor = Command::new("unshare")
        .args(["-m", "sh", "-c", "mount -o loop \"$1\" \"$2\" && exec \"$3\" \"$4\" \"$2\"", "sh"])
        .args([&image, &disk, &std::env::current_exe().unwrap()])
        .arg(FILL)
        .output()
        .unwrap();
    let said =
        format!("{}{}", String::from_utf8_lossy(&visitor.stdout), String::from_utf8_lossy(&visitor.stderr));
    assert!(said.contains("done"), "{:?} {said}", visitor.status);
}

/// Each writes more than the log may have.
fn short_log() {
    const MOST: u64 = 64 << 20;
    let place = Place::new();
    let url = place.crowded_url();
    let writers = ["a", "b"].map(|node| {
        let url = url.clone();
        let named = format!("export {}={node}; exec \"$@\"", start::NAME);
        thread::spawn(move || start::visit(&url, 900, &named, false))
    });
    let mut longest = 0;
    while !writers.iter().all(|writer| writer.is_finished()) {
        longest = fs::metadata(place.folder().join("ha.db-wal")).map_or(0, |log| log.len()).max(longest);
        thread::sleep(Duration::from_millis(2));
    }
    for writer in writers {
        let said = writer.join().unwrap();
        assert!(said.contains("done"), "{said}");
    }
    assert!(longest < MOST, "the log had {longest} bytes");
    assert!(longest > 0);
}

fn young() {
    let place = Place::new();
    site::run(async {
        site::session(&*place.backend(), LONG).await.close().await.unwrap();
        let old = Command::new("find")
            .arg(place.folder())
            .args(["-exec", "touch", "-d", "11 days ago", "{}", "+"])
            .status();
        assert!(old.unwrap().success());
        let session = site::session(&*place.backend(), LONG).await;
        let find_old = || {
            let found = Command::new("find")
                .arg(place.folder().join("ha.db-live"))
                .arg(place.path())
                .args(["-mtime", "+9"])
                .output();
            String::from_utf8(found.unwrap().stdout).unwrap()
        };
        let all_young = async {
            while !find_old().is_empty() {
                tokio::time::sleep(Duration::from_millis(10)).await
            }
        };
        if tokio::time::timeout(LONG, all_young).await.is_err() {
            timed_out(format!("a cleaner would delete {}", find_old()));
        }
        session.renew().await.unwrap();
    });
}
