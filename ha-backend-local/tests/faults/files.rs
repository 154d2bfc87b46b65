//! Files that are not what they should be.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_conformance::history::{Event, Recipe};
use ha_conformance::servers::Folder;
use ha_conformance::servers::holder::Work;
use ha_core::ErrorKind;
use ha_core::runtime::{Runtime, TokioRuntime};
use ha_core::spi::{Naming, Txn};
use rusqlite::Connection;

use super::Test;
use super::site::{self, LONG, Place, TTL};
use super::start;

pub(crate) const TESTS: &[Test] = &[
    ("files::a_file_of_another_program_is_refused_and_left_as_it_is", foreign),
    ("files::a_newer_format_is_refused_and_left_as_it_is", newer),
    ("files::a_file_that_cannot_be_written_is_refused", read_only),
    ("files::a_folder_that_cannot_be_written_is_refused", no_permission),
    ("files::a_folder_that_is_not_there_is_refused", no_folder),
    ("files::a_file_with_a_second_name_is_refused_by_that_name", second_name),
    ("files::a_renewal_does_not_count_once_a_link_leads_to_another_store", relinked),
    (OTHERS[0], hidden),
    (OTHERS[1], hidden_and_stopped),
    ("files::a_deleted_file_ends_its_sessions_and_the_next_one_waits_for_their_deadlines", deleted),
];

/// Tests with processes of another user, which only root can start.
pub(crate) const OTHERS: [&str; 2] = [
    "files::a_session_whose_deadline_another_user_cannot_read_lives_while_it_is_renewed",
    "files::and_is_over_when_it_was_not_renewed_for_its_ttl",
];

/// The error of opening the store, and what is left in the file.
fn refused(place: &Place) -> (ErrorKind, Vec<u8>) {
    let error =
        site::run(async { site::try_session(&*place.backend(), Duration::from_secs(9)).await.unwrap_err() });
    assert!(error.to_string().contains(place.folder().to_str().unwrap()), "{error}");
    (error.kind(), fs::read(place.path()).unwrap_or_default())
}

fn foreign() {
    let place = Place::new();
    let text = "a file of another program, long enough to have a header of its own ".repeat(20);
    fs::write(place.path(), &text).unwrap();
    assert_eq!(refused(&place), (ErrorKind::Incompatible, text.into_bytes()));

    let place = Place::new();
    Connection::open(place.path())
        .unwrap()
        .execute_batch("CREATE TABLE mine(x); INSERT INTO mine VALUES (1)")
        .unwrap();
    let before = fs::read(place.path()).unwrap();
    assert_eq!(refused(&place), (ErrorKind::Incompatible, before));
}

fn relinked() {
    let (old, new, links) = (Place::new(), Place::new(), Folder::new("links"));
    let link = links.path().join("current");
    symlink(old.folder(), &link).unwrap();
    site::run(async {
        let backend = site::connect(&format!("local://{}/ha.db", link.display()));
        let session = site::session(&*backend, LONG).await;
        session.renew().await.unwrap();
        fs::remove_file(&link).unwrap();
        symlink(new.folder(), &link).unwrap();
        let rival = site::session(&*backend, LONG).await;
        let error = session.renew().await.expect_err("sessions of one url live in two stores");
        assert!(error.to_string().contains("no longer leads"), "{error}");
        rival.renew().await.unwrap();
    });
}

fn newer() {
    let place = Place::new();
    let newer = "PRAGMA application_id = 1751213154; PRAGMA user_version = 2; CREATE TABLE store(x)";
    Connection::open(place.path()).unwrap().execute_batch(newer).unwrap();
    let before = fs::read(place.path()).unwrap();
    assert_eq!(refused(&place), (ErrorKind::Incompatible, before));
}

/// What a visitor without root's rights says of the store.
fn visited(place: &Place) -> String {
    start::visit(&place.url(), 1, "exec \"$@\"", start::is_root())
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

fn create(place: &Place) {
    site::run(async {
        site::session(&*place.backend(), Duration::from_secs(9)).await.close().await.unwrap();
    });
}

/// Lets every user use the store.
fn open_to_all(place: &Place) {
    set_mode(place.folder(), 0o777);
    let live = place.folder().join("ha.db-live");
    set_mode(&live, 0o777);
    for file in ["gate", "bell", "mark"] {
        set_mode(&live.join(file), 0o666);
    }
    for file in ["ha.db", "ha.db-wal", "ha.db-shm"] {
        set_mode(&place.folder().join(file), 0o666);
    }
}

fn read_only() {
    let place = Place::new();
    create(&place);
    open_to_all(&place);
    set_mode(&place.path(), 0o444);
    let said = visited(&place);
    assert!(said.contains("open Denied"), "{said}");
    set_mode(&place.path(), 0o666);
    // SQLite gives files that it creates beside a read-only database the same mode.
    for file in ["ha.db-wal", "ha.db-shm"].map(|file| place.folder().join(file)) {
        if file.exists() {
            set_mode(&file, 0o666);
        }
    }
    let said = visited(&place);
    assert!(said.contains("done"), "{said}");
}

fn second_name() {
    let (place, elsewhere) = (Place::new(), Place::new());
    site::run(async {
        let session = site::session(&*place.backend(), Duration::from_secs(60)).await;
        fs::hard_link(place.path(), elsewhere.path()).unwrap();
        let said = start::visit(&elsewhere.url(), 1, "exec \"$@\"", false);
        assert!(said.contains("open Unsupported") && said.contains("hard links"), "{said}");
        fs::remove_file(elsewhere.path()).unwrap();
        site::store(&*session, "after", "").await;
        let said = start::visit(&place.url(), 1, "exec \"$@\"", false);
        assert!(said.contains("done"), "with one name: {said}");
    });
}

fn hidden() {
    let place = Place::new();
    create(&place);
    open_to_all(&place);
    site::run(async {
        let session = site::session(&*place.backend(), TTL).await;
        set_mode(&place.folder().join(format!("ha.db-live/session-{}", session.id())), 0o600);
        let url = place.url();
        let visitor = std::thread::spawn(move || start::stay_as_nobody(&url, TTL * 4));
        for _ in 0..12 {
            tokio::time::sleep(TTL / 3).await;
            session.renew().await.unwrap();
        }
        let said = visitor.join().unwrap();
        assert!(said.contains("done"), "{said}");
    });
}

fn hidden_and_stopped() {
    let place = Place::new();
    create(&place);
    open_to_all(&place);
    let scene = place.scene();
    let mut holder = scene.start("a", 1, Work::hold(Recipe::Mutex, "m"));
    holder.wait_for_grant(1, LONG);
    let files = fs::read_dir(place.folder().join("ha.db-live")).unwrap().map(|file| file.unwrap().path());
    let sessions: Vec<PathBuf> = files.filter(|file| file.to_string_lossy().contains("session-")).collect();
    let [file] = &sessions[..] else { panic!("{sessions:?}") };
    set_mode(file, 0o600);
    holder.freeze();
    let said = start::stay_as_nobody(&place.url(), TTL * 4);
    assert!(
        said.contains("done") && !file.exists(),
        "it was ended when it had not been renewed for so long: {said}"
    );
    holder.thaw();
    holder.wait_for("told", 1, LONG, |event| matches!(event, Event::LossNoticed { .. }));
    holder.end();
}

fn no_permission() {
    let place = Place::new();
    set_mode(place.folder(), 0o555);
    let said = visited(&place);
    set_mode(place.folder(), 0o755);
    assert!(said.contains("open Denied") && said.contains("its folder"), "{said}");
}

fn no_folder() {
    let folder = Folder::new("local");
    let url = format!("local://{}/none/ha.db", folder.path().display());
    let error = site::run(async {
        site::try_session(&*site::connect(&url), Duration::from_secs(9)).await.unwrap_err()
    });
    assert_eq!(error.kind(), ErrorKind::InvalidInput, "{error}");
}

fn deleted() {
    const TTL: Duration = Duration::from_secs(3);
    let place = Place::new();
    site::run(async {
        let backend = place.backend();
        let old = site::session(&*backend, TTL).await;
        let take = || Txn::new().create_owned(site::key("leader"), "", Naming::Reusable);
        let before = old.commit(take()).await.unwrap().committed().unwrap();
        for suffix in ["", "-wal", "-shm"] {
            fs::remove_file(place.folder().join(format!("ha.db{suffix}"))).unwrap();
        }
        // A holder learns of it by its next renewal. A new session waits until then.
        assert_eq!(old.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
        assert_eq!(old.commit(take()).await.unwrap_err().kind(), ErrorKind::SessionLost);
        let new = site::session(&*backend, TTL).await;
        let error = new.commit(take()).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Recovering, "{error}");
        site::store(&*new, "data", "passes").await;
        let runtime = TokioRuntime::current().unwrap();
        let until = error.until().unwrap();
        while runtime.now() < until {
            new.renew().await.unwrap();
            runtime.sleep_until(until.min(runtime.now() + TTL / 6)).await;
        }
        let after = new.commit(take()).await.unwrap().committed().unwrap();
        assert!(after.revision > before.revision, "{} after {}", after.revision, before.revision);
    });
}
