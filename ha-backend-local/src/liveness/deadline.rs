//! The deadlines of sessions, outside of the database.
//!
//! Each session has a small file with its deadline. Only the session writes it, without any lock.
//! So a process that is stopped in the middle of a transaction blocks all commits, but ends no
//! session.
//!
//! This is safe because of the order of the steps:
//!
//! * A process that ends sessions holds the write lock, reads the clock, and *then* the file. It
//!   ends the session if the deadline there has passed.
//! * A renewal writes the new deadline and *then* reads the clock.
//!
//! If the old deadline has not passed by then, no process can have found it passed, and later
//! readers see the new one. The renewal counts. Otherwise the session confirms it under the write
//! lock.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use ha_core::backend::lock;
use ha_core::log;

use crate::clock::{Boot, MachineClock, Moment};
use crate::files::access;
use crate::files::mounts::{BLOCK, keep_in_place};
use crate::keys::SessionNumber;

/// The prefix of the name of a deadline file.
const PREFIX: &str = "session-";

/// What a renewal writes: `magic, boot (16 bytes), deadline, checksum`.
const BYTES: usize = 40;
/// The size with the ttl, which follows and is written once.
const BYTES_WITH_TTL: usize = BYTES + 8;
const MAGIC: u64 = u64::from_le_bytes(*b"ha life\x01");

/// What a deadline file shows to another process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// The session lives until then, unless it is renewed.
    Deadline(Moment),
    /// This process cannot read the file, and sees only when it was written last.
    Written(SystemTime),
    /// The file is missing or invalid, which proves nothing.
    Nothing,
}

/// The contents of a deadline file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Record {
    boot: Boot,
    deadline: Moment,
    /// The first release does not write it.
    ttl: Option<Duration>,
}

/// The deadline file of a session of this process.
#[derive(Debug)]
pub(crate) struct DeadlineFile {
    file: File,
    path: PathBuf,
    boot: Boot,
    /// No process that ends sessions reads an earlier deadline than this one.
    deadline: Mutex<Moment>,
}

/// The outcome of a renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Renewed {
    /// The renewal counts, unless the session was ended for another reason.
    InTime,
    /// The old deadline had passed, so another process may be ending the session.
    AfterDeadline,
}

impl DeadlineFile {
    /// Creates the file of the session `number`. It lives until `deadline`, and each renewal adds
    /// `ttl`.
    pub(crate) fn create(
        folder: &Path,
        boot: Boot,
        number: SessionNumber,
        deadline: Moment,
        ttl: Duration,
    ) -> io::Result<Self> {
        // An attempt that was rolled back may have left a file.
        remove(folder, number);
        let path = path(folder, number);
        let file = access::options().write(true).create_new(true).open(&path)?;
        access::copy_access(&file, folder);
        keep_in_place(&file);
        let mut bytes = encode(boot, deadline).to_vec();
        bytes.extend_from_slice(&u64::try_from(ttl.as_nanos()).unwrap_or(u64::MAX).to_le_bytes());
        bytes.resize(BLOCK, 0);
        file.write_all_at(&bytes, 0)?;
        Ok(Self { file, path, boot, deadline: Mutex::new(deadline) })
    }

    /// Extends the deadline to `deadline`.
    ///
    /// # Errors
    /// If the file cannot be written. Also if it was deleted or moved, since other processes then
    /// miss the write.
    pub(crate) fn renew(&self, clock: MachineClock, deadline: Moment) -> io::Result<Renewed> {
        let mut before = lock(&self.deadline);
        let next = deadline.max(*before);
        self.file.write_all_at(&encode(self.boot, next), 0)?;
        if !self.is_found()? {
            let reason = "the file of the session was deleted or moved";
            return Err(io::Error::new(io::ErrorKind::NotFound, reason));
        }
        let in_time = clock.now() < *before;
        *before = next;
        Ok(if in_time { Renewed::InTime } else { Renewed::AfterDeadline })
    }

    /// Whether the file is still at its path, where other processes read it.
    fn is_found(&self) -> io::Result<bool> {
        let id = |found: fs::Metadata| (found.dev(), found.ino());
        match fs::metadata(&self.path) {
            Ok(found) => Ok(id(found) == id(self.file.metadata()?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// What the file of the session `number` shows.
///
/// The boot in the file does not matter: the number comes from the database, and never repeats.
pub(crate) fn inspect(folder: &Path, number: SessionNumber) -> Evidence {
    let path = path(folder, number);
    match read(&path) {
        Ok(found) => found.map_or(Evidence::Nothing, |record| Evidence::Deadline(record.deadline)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Evidence::Nothing,
        // The file belongs to another user, or this process may open no more files.
        Err(error) => {
            log::debug!(session = number.text(), %error, "cannot read the deadline of a session");
            fs::symlink_metadata(&path)
                .and_then(|found| found.modified())
                .map_or(Evidence::Nothing, Evidence::Written)
        }
    }
}

/// Removes the file of a session that is over.
pub(crate) fn remove(folder: &Path, number: SessionNumber) {
    if let Err(error) = fs::remove_file(path(folder, number))
        && error.kind() != io::ErrorKind::NotFound
    {
        log::debug!(session = number.text(), %error, "cannot remove the file of a session that is over");
    }
}

/// The latest deadline among the sessions that may still believe in their grants. Removes the files
/// of all other sessions.
///
/// A session counts if it is of this boot, or if its deadline is at most a ttl away. A container
/// can have another id for the same boot.
///
/// # Errors
/// Also if a file cannot be read, since the life of its session is then unknown.
pub(crate) fn latest_deadline(folder: &Path, boot: Boot, clock: MachineClock) -> io::Result<Option<Moment>> {
    let mut latest = None;
    for file in files(folder)? {
        let before = clock.now();
        let found = match read(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            found => found.map_err(|error| {
                let reason = format!("{error} for {}; remove it once its process has ended", file.display());
                io::Error::new(error.kind(), reason)
            })?,
        };
        match found {
            Some(record) if record.boot == boot || record.is_renewed(before, clock) => {
                latest = latest.max(Some(record.deadline));
            }
            _ => fs::remove_file(file)?,
        }
    }
    Ok(latest)
}

fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(PREFIX) {
            found.push(entry.path());
        }
    }
    Ok(found)
}

fn path(folder: &Path, number: SessionNumber) -> PathBuf {
    folder.join(format!("{PREFIX}{}", number.text()))
}

impl Record {
    fn is_renewed(&self, before: Moment, clock: MachineClock) -> bool {
        self.ttl.is_some_and(|ttl| is_renewed(self.deadline, ttl, before, clock))
    }
}

/// Whether a live session of this boot can have this `deadline`, which was read after `before`. A
/// deadline of an earlier boot has usually passed, or is more than a ttl away.
pub(crate) fn is_renewed(deadline: Moment, ttl: Duration, before: Moment, clock: MachineClock) -> bool {
    before < deadline && deadline <= clock.now() + ttl
}

/// Reads the file at `path`; `None` if it is invalid.
fn read(path: &Path) -> io::Result<Option<Record>> {
    // An invalid file may have been read during a write, so it is read again.
    read_once(path).and_then(|found| if found.is_some() { Ok(found) } else { read_once(path) })
}

fn read_once(path: &Path) -> io::Result<Option<Record>> {
    let mut bytes = [0; BYTES_WITH_TTL];
    let length = access::options().read(true).open(path)?.read_at(&mut bytes, 0)?;
    Ok(bytes.get(..length).and_then(decode))
}

fn encode(boot: Boot, deadline: Moment) -> [u8; BYTES] {
    let mut bytes = [0; BYTES];
    bytes[..8].copy_from_slice(&MAGIC.to_le_bytes());
    bytes[8..24].copy_from_slice(&boot.0);
    bytes[24..32].copy_from_slice(&deadline.0.to_le_bytes());
    bytes[32..].copy_from_slice(&checksum(deadline).to_le_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<Record> {
    let word = |at: usize| Some(u64::from_le_bytes(bytes.get(at..at + 8)?.try_into().ok()?));
    let boot = Boot(bytes.get(8..24)?.try_into().ok()?);
    let deadline = Moment(word(24)?);
    let fits = word(0)? == MAGIC && word(32)? == checksum(deadline);
    fits.then(|| Record { boot, deadline, ttl: word(BYTES).map(Duration::from_nanos) })
}

/// Detects a deadline that was read during a write.
fn checksum(deadline: Moment) -> u64 {
    deadline.0.wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(29) ^ MAGIC
}

#[cfg(test)]
mod tests {
    use super::{
        BYTES, Boot, DeadlineFile, Evidence, Record, Renewed, decode, encode, inspect, latest_deadline, path,
        remove,
    };
    use crate::clock::{MachineClock, Moment};
    use crate::keys::SessionNumber;
    use ha_conformance::servers::Folder;
    use std::path::Path;
    use std::time::Duration;

    const TTL: Duration = Duration::from_secs(60);

    fn boot() -> Boot {
        Boot::parse("0f0e0d0c-0b0a-0908-0706-050403020100").unwrap()
    }

    fn create(folder: &Path, number: i64, deadline: Moment) -> DeadlineFile {
        DeadlineFile::create(folder, boot(), SessionNumber(number), deadline, TTL).unwrap()
    }

    #[test]
    fn a_renewal_counts_only_while_no_process_can_have_found_the_deadline_passed() {
        let folder = Folder::new("life");
        let clock = MachineClock::find().unwrap();
        let start = clock.now();
        let file = create(folder.path(), 7, start + Duration::from_secs(60));
        assert_eq!(file.renew(clock, start + Duration::from_secs(90)).unwrap(), Renewed::InTime);
        assert_eq!(
            inspect(folder.path(), SessionNumber(7)),
            Evidence::Deadline(start + Duration::from_secs(90))
        );

        let overdue = create(folder.path(), 8, start);
        assert_eq!(overdue.renew(clock, start + Duration::from_secs(90)).unwrap(), Renewed::AfterDeadline);
        assert_eq!(overdue.renew(clock, start).unwrap(), Renewed::InTime);
        let kept = Evidence::Deadline(start + Duration::from_secs(90));
        assert_eq!(inspect(folder.path(), SessionNumber(8)), kept, "never earlier");
    }

    #[test]
    fn a_file_that_is_not_at_its_path_renews_nothing() {
        let folder = Folder::new("life");
        let clock = MachineClock::find().unwrap();
        let file = create(folder.path(), 7, clock.now() + Duration::from_secs(60));
        let renew = || file.renew(clock, clock.now() + Duration::from_secs(90));
        let there = folder.path().join("there");
        std::fs::rename(path(folder.path(), SessionNumber(7)), &there).unwrap();
        assert!(renew().is_err(), "moved");
        std::fs::write(path(folder.path(), SessionNumber(7)), "another one").unwrap();
        assert!(renew().is_err(), "replaced");
        std::fs::rename(&there, path(folder.path(), SessionNumber(7))).unwrap();
        assert_eq!(renew().unwrap(), Renewed::InTime);
        remove(folder.path(), SessionNumber(7));
        assert!(renew().is_err(), "deleted");
    }

    #[test]
    fn a_torn_file_proves_nothing_and_one_without_a_ttl_is_read() {
        let bytes = encode(boot(), Moment(77));
        let whole = Record { boot: boot(), deadline: Moment(77), ttl: None };
        assert_eq!(decode(&bytes), Some(whole), "as releases without a ttl wrote it");
        for at in (0..BYTES).filter(|at| !(8..24).contains(at)) {
            let mut torn = bytes;
            torn[at] ^= 1;
            assert_eq!(decode(&torn), None, "byte {at}");
        }
        for length in 0..BYTES {
            assert_eq!(decode(&bytes[..length]), None, "{length} bytes");
        }
        assert_eq!(Boot::parse("0f0e0d0c"), None);
    }

    #[test]
    fn a_replaced_file_waits_for_this_boot_under_any_id_and_not_for_an_earlier_one() {
        let folder = Folder::new("life");
        let clock = MachineClock::find().unwrap();
        let now = clock.now();
        let latest = |boot: &str| latest_deadline(folder.path(), Boot::parse(boot).unwrap(), clock).unwrap();
        let there = |number| path(folder.path(), SessionNumber(number)).exists();
        std::fs::write(path(folder.path(), SessionNumber(1)), "short").unwrap();
        create(folder.path(), 2, Moment(77));
        assert_eq!(latest("0f0e0d0c-0b0a-0908-0706-050403020100"), Some(Moment(77)));
        assert!(!there(1) && there(2));

        // A container has another id for the boot.
        let container = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";
        create(folder.path(), 3, now + TTL / 2);
        create(folder.path(), 4, now + TTL * 2);
        std::fs::write(path(folder.path(), SessionNumber(5)), encode(boot(), now + TTL / 2)).unwrap();
        assert_eq!(latest(container), Some(now + TTL / 2));
        assert!(there(3) && !there(2) && !there(4) && !there(5), "what an earlier boot left is removed");
    }
}
