//! Backups that are put back without a new inode. `moved` has those that replace the file.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use ha_conformance::history::Recipe;
use ha_conformance::servers::holder::Work;
use ha_core::ErrorKind;
use ha_core::spi::{Naming, Revision, Session, Txn};
use rusqlite::Connection;

use super::Test;
use super::site::{self, FOR_EVER, LONG, Place};

pub(crate) const TESTS: &[Test] = &[
    ("restore::a_copy_that_is_written_over_the_closed_file_gives_no_token_again", overwritten),
    ("restore::a_copy_of_the_whole_folder_gives_no_token_again", folder),
    ("restore::a_snapshot_of_all_files_gives_no_token_again_once_the_mark_is_deleted", snapshot),
    ("restore::rows_that_are_put_back_under_a_holder_hold_grants_back", || under_a_holder(false)),
    ("restore::rows_that_are_put_back_under_a_holder_fail_its_renewal", || under_a_holder(true)),
];

/// Has a process of its own use the store, and close it.
fn visit(place: &Place) {
    let scene = place.scene();
    let mut holder = scene.start("visitor", 1, Work::hold(Recipe::Mutex, "m"));
    holder.wait_for_grant(1, LONG);
    holder.end();
}

/// The revision in the database, which no process of the toolkit has open.
fn revision(place: &Place) -> Revision {
    // Without this, closing the connection would delete the log, which the backend notices.
    let flags = rusqlite::OpenFlags::SQLITE_OPEN_READ_ONLY;
    let database = Connection::open_with_flags(place.path(), flags).unwrap();
    let revision: i64 = database.query_row("SELECT revision FROM store", [], |row| row.get(0)).unwrap();
    Revision::new(revision.unsigned_abs())
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-aT").args([from, to]).status().unwrap().success());
}

/// Backs the folder up, uses the store, and lets `restore` put the backup back.
fn goes_on_above(restore: impl FnOnce(&Place, PathBuf)) {
    let (place, backup) = (Place::new(), Place::new());
    visit(&place);
    copy(place.folder(), backup.folder());
    (0..3).for_each(|_| visit(&place));
    let forgotten = revision(&place);
    restore(&place, backup.folder().to_owned());
    site::run(async {
        let session = site::session(&*place.backend(), FOR_EVER).await;
        let next = session.commit(Txn::new().create(site::key("next"), "")).await.unwrap();
        let next = next.committed().unwrap().revision;
        assert!(next > forgotten, "{next} after {forgotten}");
    });
}

fn overwritten() {
    goes_on_above(|place, backup| {
        for name in ["ha.db", "ha.db-wal"] {
            copy(&backup.join(name), &place.folder().join(name));
        }
    });
}

fn folder() {
    goes_on_above(|place, backup| {
        let aside = backup.with_extension("aside");
        fs::rename(place.folder(), &aside).unwrap();
        fs::rename(&backup, place.folder()).unwrap();
        fs::rename(aside, backup).unwrap();
    });
}

/// Each file gets its earlier content and keeps its inode, as in a rollback of the file system.
fn snapshot() {
    goes_on_above(|place, backup| {
        copy(&backup, place.folder());
        fs::remove_file(place.folder().join("ha.db-live/mark")).unwrap();
    });
}

async fn take(session: &dyn Session) -> Result<Revision, ha_core::Error> {
    let outcome = session.commit(Txn::new().create_owned(site::key("m"), "", Naming::Reusable)).await?;
    Ok(outcome.committed().unwrap().revision)
}

/// The rows go back in one transaction of SQLite, as with `.restore` of the program `sqlite3`.
fn under_a_holder(renews_first: bool) {
    let place = Place::new();
    site::run(async {
        let holder = site::session(&*place.backend(), FOR_EVER).await;
        let administrator = Connection::open(place.path()).unwrap();
        let for_each_table = |statements: &str| {
            let all = ["store", "sessions", "entries", "changes"].map(|table| statements.replace('$', table));
            administrator.execute_batch(&format!("BEGIN IMMEDIATE; {} COMMIT", all.concat())).unwrap();
        };
        for_each_table("CREATE TEMP TABLE old_$ AS SELECT * FROM $;");
        let forgotten = take(&*holder).await.unwrap();
        for_each_table("DELETE FROM $; INSERT INTO $ SELECT * FROM old_$;");
        if renews_first {
            assert_eq!(holder.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
        }
        let next = site::session(&*place.backend(), FOR_EVER).await;
        assert_eq!(take(&*next).await.unwrap_err().kind(), ErrorKind::Recovering);
        assert_eq!(holder.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
        let stored = next.commit(Txn::new().create(site::key("next"), "")).await.unwrap();
        assert!(stored.committed().unwrap().revision > forgotten);
    });
}
