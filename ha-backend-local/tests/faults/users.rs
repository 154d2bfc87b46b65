//! Users of one machine: who may use a store, and what others can do to it.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, lchown, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use ha_conformance::servers::Folder;
use ha_core::ErrorKind;

use super::Test;
use super::site::{self, LONG, Place};
use super::start;

pub(crate) const TESTS: &[Test] = &[
    ("users::a_new_store_is_closed_to_those_who_may_not_write_it", closed),
    ("users::what_an_earlier_release_left_open_beside_the_database_is_closed", left_open),
    ("users::a_group_that_may_write_the_database_may_use_all_of_it", group),
    ("users::no_link_in_the_folder_beside_the_database_is_followed", link),
    (OTHERS[0], locked),
    (OTHERS[1], foreign),
    (OTHERS[2], shared),
];

/// Tests with files and processes of another user, which only root can make.
pub(crate) const OTHERS: [&str; 3] = [
    "users::one_who_may_not_write_the_store_cannot_stop_its_commits",
    "users::what_another_user_laid_in_a_folder_of_all_is_refused",
    "users::several_share_a_store_by_its_group_under_any_umask",
];

/// The id of a user and a group that own nothing else.
const NOBODY: u32 = 65_534;

/// Each file and folder of the store, with its mode.
fn modes(place: &Place) -> Vec<(PathBuf, u32)> {
    let live = place.folder().join("ha.db-live");
    let inside =
        |folder: &Path| fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()).collect::<Vec<_>>();
    let all: Vec<PathBuf> = [inside(place.folder()), inside(&live)].concat();
    assert!(all.len() >= 8, "{all:?}");
    all.into_iter().map(|path| (path.clone(), fs::metadata(path).unwrap().mode() & 0o777)).collect()
}

fn visit_with(place: &Place, umask: &str) {
    let said = start::visit(&place.url(), 1, &format!("umask {umask}; exec \"$@\""), false);
    assert!(said.contains("done"), "{said}");
}

fn closed() {
    let place = Place::new();
    visit_with(&place, "022");
    for (path, mode) in modes(&place) {
        assert_eq!(mode & 0o077, 0, "{} has {mode:o}", path.display());
    }
}

fn left_open() {
    let place = Place::new();
    visit_with(&place, "022");
    for (path, mode) in modes(&place) {
        // As files are made where nothing else is said.
        let open = if path.is_dir() { 0o755 } else { 0o644 };
        fs::set_permissions(&path, fs::Permissions::from_mode(mode | open)).unwrap();
    }
    visit_with(&place, "022");
    for name in ["", "gate", "bell", "mark"] {
        let mode = fs::metadata(place.folder().join("ha.db-live").join(name)).unwrap().mode();
        assert_eq!(mode & 0o077, 0, "{name} has {mode:o}");
    }
}

fn group() {
    let place = Place::new();
    visit_with(&place, "007");
    let expected = |path: &Path| if path.is_dir() { 0o770 } else { 0o660 };
    for (path, mode) in modes(&place) {
        assert_eq!(mode, expected(&path), "{} has {mode:o}", path.display());
    }
    // A service with a strict umask leaves files that the others of the group can use.
    visit_with(&place, "077");
    for (path, mode) in modes(&place) {
        assert_eq!(mode, expected(&path), "{} has {mode:o}", path.display());
    }
}

fn link() {
    for name in ["mark", "gate", "bell"] {
        let place = Place::new();
        let (live, text) = (place.folder().join("ha.db-live"), place.folder().join("text"));
        fs::create_dir(&live).unwrap();
        fs::write(&text, "of another program").unwrap();
        symlink(&text, live.join(name)).unwrap();
        let error = site::run(async { site::try_session(&*place.backend(), LONG).await.unwrap_err() });
        assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
        assert!(error.to_string().contains("a link"), "{error}");
        assert_eq!(fs::read_to_string(&text).unwrap(), "of another program", "{name}");
    }
}

/// By a lock that needs no more than the right to read.
fn locked() {
    let place = Place::new();
    visit_with(&place, "022");
    for file in ["ha.db", "ha.db-wal", "ha.db-shm", "ha.db-live/gate"] {
        let mut read = Command::new("cat");
        std::os::unix::process::CommandExt::uid(&mut read, NOBODY);
        let read = read.arg(place.folder().join(file)).output().unwrap();
        assert!(!read.status.success(), "{file} can be read, and thus locked");
    }
    visit_with(&place, "022");
}

fn foreign() {
    let all = Folder::new("all");
    fs::set_permissions(all.path(), fs::Permissions::from_mode(0o1777)).unwrap();
    let refused = |name: &str| {
        let url = format!("local://{}/{name}", all.path().display());
        let error = site::run(async { site::try_session(&*site::connect(&url), LONG).await.unwrap_err() });
        assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
        assert!(error.to_string().contains("user 65534"), "{error}");
    };
    // A folder in which links to our files may wait.
    let live = all.path().join("one.db-live");
    fs::create_dir(&live).unwrap();
    chown(&live, Some(NOBODY), Some(NOBODY)).unwrap();
    refused("one.db");
    // A database that is somewhere else.
    let (link, target) = (all.path().join("two.db"), Folder::new("target"));
    symlink(target.path().join("made.db"), &link).unwrap();
    lchown(&link, Some(NOBODY), Some(NOBODY)).unwrap();
    refused("two.db");
    assert_eq!(fs::read_dir(target.path()).unwrap().count(), 0);
    // A database or a log that the other user can read, and a folder of that user.
    for (planted, store) in [("three.db", "three.db"), ("four.db-wal", "four.db"), ("five", "five/ha.db")] {
        let path = all.path().join(planted);
        if store.contains('/') { fs::create_dir(&path) } else { fs::write(&path, "") }.unwrap();
        chown(&path, Some(NOBODY), Some(NOBODY)).unwrap();
        refused(store);
    }
}

/// The folder and the file are made as the manual says.
fn shared() {
    const MAKE: &str =
        "chown :70000 \"$1\" && chmod 2770 \"$1\" && install -g 70000 -m 660 /dev/null \"$1/ha.db\"";
    let place = Place::new();
    let made = Command::new("sh").args(["-c", MAKE, "sh"]).arg(place.folder()).status().unwrap();
    assert!(made.success());
    for user in [70_001, 70_002, 70_001] {
        let user = format!("umask 077; exec setpriv --reuid={user} --regid=70000 --clear-groups -- \"$@\"");
        let said = start::visit(&place.url(), 1, &user, false);
        assert!(said.contains("done"), "{said}");
    }
}
