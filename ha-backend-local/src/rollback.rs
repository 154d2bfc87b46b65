//! Detects that the files of a store were deleted, moved or replaced.
//!
//! The processes that use the old files notice that later than a process that opens the new ones.
//! The folder beside the database stays, with the deadlines of holders that may still believe in
//! their grants. The file `mark` in it names the files that were used last. From it a process
//! learns whether to hold grants back, above which revision to resume, and whether the files belong
//! together.
//!
//! A backup that is written over the database keeps its inode. The writer finds that by the
//! revision that the [gate](crate::gate) records.

use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::files::access;
use crate::files::beside;

/// The inodes of the database, its log and the log's index; zero means missing. The kernel reuses
/// no inode while a process has the file open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inodes {
    pub(crate) database: u64,
    log: u64,
    index: u64,
}

impl Inodes {
    /// The files that are at `path` and beside it now.
    pub(crate) fn at(path: &Path) -> io::Result<Self> {
        let inode = |path: &Path| match fs::metadata(path) {
            Ok(found) => Ok(found.ino()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(error) => Err(error),
        };
        Ok(Self {
            database: inode(path)?,
            log: inode(&beside(path, "-wal"))?,
            index: inode(&beside(path, "-shm"))?,
        })
    }

    /// Whether the index of the log exists.
    pub(crate) fn has_index(self) -> bool {
        self.index != 0
    }

    /// Whether all three files exist.
    pub(crate) fn are_complete(self) -> bool {
        ![self.database, self.log, self.index].contains(&0)
    }
}

/// The record of the files that were used last.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Mark {
    pub(crate) files: Inodes,
    /// One of their revisions, from the last boot that used them.
    pub(crate) revision: i64,
}

impl Mark {
    /// Reads the mark in `folder`. It is empty if the folder is new, or if its writer died midway.
    pub(crate) fn read(folder: &Path) -> io::Result<Self> {
        let read = || io::read_to_string(access::options().read(true).open(path(folder))?);
        match read() {
            Ok(text) => Ok(Self::parse(&text).unwrap_or_default()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(error),
        }
    }

    /// Writes the mark into `folder`. The caller is inside the gate.
    pub(crate) fn write(self, folder: &Path) -> io::Result<()> {
        let Self { files: Inodes { database, log, index }, revision } = self;
        // Writing in place is safe, because a partial mark does not parse.
        let mut file = access::options().write(true).create(true).truncate(true).open(path(folder))?;
        access::copy_access(&file, folder);
        file.write_all(format!("{database} {log} {index} {revision}\n").as_bytes())
    }

    /// Whether `now` are the files that were used. SQLite keeps the log when the last connection
    /// closes. So a missing log was taken away, and tokens with it.
    pub(crate) fn is_of(self, now: Inodes) -> bool {
        now.log != 0 && (self.files.database, self.files.log) == (now.database, now.log)
    }

    /// Whether the marked log stands beside another database, or beside none. A move is then only
    /// half done.
    pub(crate) fn is_torn_by(self, now: Inodes) -> bool {
        let stays = |before: u64, now: u64| before != 0 && before == now;
        // This holds for an empty mark too: its writer may have died, or found the files moved
        // again.
        if now.database == 0 && (now.log, now.index) != (0, 0) {
            return true;
        }
        self.files.database != now.database
            && (stays(self.files.log, now.log) || stays(self.files.index, now.index))
    }

    fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.strip_suffix('\n')?.split(' ');
        let mut inode = || numbers.next()?.parse().ok();
        let files = Inodes { database: inode()?, log: inode()?, index: inode()? };
        let revision = numbers.next()?.parse().ok()?;
        numbers.next().is_none().then_some(Self { files, revision })
    }
}

fn path(folder: &Path) -> PathBuf {
    folder.join("mark")
}

#[cfg(test)]
mod tests {
    use super::{Inodes, Mark, path};
    use ha_conformance::servers::Folder;

    fn files(database: u64, log: u64, index: u64) -> Inodes {
        Inodes { database, log, index }
    }

    #[test]
    fn a_mark_is_read_as_it_was_written_and_a_part_of_it_is_none() {
        let folder = Folder::new("mark");
        assert_eq!(Mark::read(folder.path()).unwrap(), Mark::default());
        let mark = Mark { files: files(12, 345, 6), revision: 1_700_000_000_000_000 };
        mark.write(folder.path()).unwrap();
        assert_eq!(Mark::read(folder.path()).unwrap(), mark);
        let whole = std::fs::read(path(folder.path())).unwrap();
        for length in 0..whole.len() {
            std::fs::write(path(folder.path()), &whole[..length]).unwrap();
            assert_eq!(Mark::read(folder.path()).unwrap(), Mark::default(), "{length} bytes");
        }
    }

    #[test]
    fn other_files_are_told_from_those_that_were_closed() {
        let mark = Mark { files: files(1, 2, 3), revision: 0 };
        assert!(mark.is_of(files(1, 2, 3)) && mark.is_of(files(1, 2, 0)));
        assert!(
            !mark.is_of(files(1, 0, 3)) && !mark.is_of(files(1, 0, 0)),
            "its log may have been taken away"
        );
        assert!(
            !mark.is_of(files(7, 0, 0))
                && !mark.is_of(files(1, 8, 9))
                && !Mark::default().is_of(files(1, 0, 0))
        );
    }

    #[test]
    fn another_database_beside_the_same_log_is_half_of_a_move() {
        let mark = Mark { files: files(1, 2, 3), revision: 0 };
        assert!(
            mark.is_torn_by(files(7, 2, 3))
                && mark.is_torn_by(files(0, 2, 0))
                && mark.is_torn_by(files(7, 8, 3))
        );
        assert!(!mark.is_torn_by(files(1, 2, 3)) && !mark.is_torn_by(files(1, 0, 0)), "the same one");
        assert!(!mark.is_torn_by(files(7, 8, 9)) && !mark.is_torn_by(files(0, 0, 0)), "all of another one");
        assert!(!Mark::default().is_torn_by(files(7, 0, 0)), "nothing is known");
        assert!(Mark::default().is_torn_by(files(0, 8, 0)) && Mark::default().is_torn_by(files(0, 0, 9)));
    }
}
