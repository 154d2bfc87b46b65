//! Notifies the processes that watch what a commit changed, and hardly any other.
//!
//! A *bell* is a file that processes watch with inotify. Each [`Topic`] has one. Its first listener
//! creates it, and a writer rings it by opening it. Every process hears the common bell, which a
//! writer rings by writing to it. It rings when a session begins or ends.
//!
//! A listener adds its watch before it reads, and a writer rings after it commits. So a change is
//! either read or heard. A writer can be stopped between the commit and the ring, so each process
//! also polls now and then. A process that cannot listen polls often.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use crate::files::access;
use crate::files::mounts::{BLOCK, keep_in_place};
use crate::keys::Place;
use ha_core::log;

/// How often a process polls while it hears its bells.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How often a process polls while it cannot hear them.
const POLL_INTERVAL_FAST: Duration = Duration::from_millis(6);

/// Names a bell. Targets share topics by a hash, which bounds the number of files.
///
/// The hash and the two numbers are part of the format. Processes that disagree hear each other
/// late.
///
/// Gain: beside eight processes that watch something else, a writer commits 3.4 times as fast as
/// with the common bell alone. Those processes use a seventieth of the processor time (test
/// profile).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Topic(u16);

impl Topic {
    const COUNT: u64 = 4_096;
    /// The entries of one collection share so many topics.
    const PER_COLLECTION: u64 = 32;

    /// Any change in a collection.
    pub(crate) fn of_collection(place: &Place) -> Self {
        Self::of(place, Self::PER_COLLECTION)
    }

    /// A bulk change in a collection, which does not list its entries.
    pub(crate) fn of_bulk(place: &Place) -> Self {
        Self::of(place, Self::PER_COLLECTION + 1)
    }

    pub(crate) fn of_entry(place: &Place, name: &[u8]) -> Self {
        Self::of(place, hash(name) % Self::PER_COLLECTION)
    }

    fn of(place: &Place, offset: u64) -> Self {
        // Each collection has its own odd step, so two collections share few topics, if any.
        let drawn = hash(place.as_bytes());
        Self((drawn.wrapping_add(offset * (drawn >> 32 | 1)) % Self::COUNT) as u16)
    }

    fn path(self, folder: &Path) -> PathBuf {
        folder.join(format!("bell-{:03x}", self.0))
    }
}

/// FNV-1a, with its upper bits folded into the lower ones.
fn hash(bytes: &[u8]) -> u64 {
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    let mixed = bytes.iter().fold(0xcbf2_9ce4_8422_2325, mix);
    mixed ^ mixed >> 29
}

/// The processes that have to hear of some commits.
#[derive(Debug, Default)]
pub(crate) struct Recipients {
    pub(crate) topics: BTreeSet<Topic>,
    pub(crate) is_everyone: bool,
}

impl Recipients {
    pub(crate) fn add(&mut self, other: Self) {
        self.topics.extend(other.topics);
        self.is_everyone |= other.is_everyone;
    }
}

/// Rings the bells for the writer.
#[derive(Debug)]
pub(crate) struct Notifier {
    folder: PathBuf,
    common: File,
}

impl Notifier {
    /// Opens the common bell, and creates it if needed.
    pub(crate) fn open(folder: &Path) -> io::Result<Self> {
        let common = access::options().write(true).create(true).truncate(false).open(common(folder))?;
        if common.metadata()?.len() == 0 {
            keep_in_place(&common);
            common.write_all_at(&[b'!'; BLOCK], 0)?;
        }
        Ok(Self { folder: folder.to_owned(), common })
    }

    /// Gives the common bell to the users who may write `model`.
    pub(crate) fn copy_access(&self, model: &Path) {
        access::copy_access(&self.common, model);
    }

    /// Rings the bells of `recipients`. It works on a full disk, because no bell grows.
    pub(crate) fn ring(&self, recipients: &Recipients) {
        if !recipients.is_everyone && recipients.topics.iter().all(|topic| self.ring_topic(*topic)) {
            return;
        }
        if let Err(error) = self.common.write_all_at(b"!", 0) {
            log::debug!(%error, "cannot notify other processes of the local store; they see the commit later");
        }
    }

    /// Returns whether all listeners were reached. A topic without a file has none.
    fn ring_topic(&self, topic: Topic) -> bool {
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        matches!(rustix::fs::open(topic.path(&self.folder), flags, Mode::empty()), Ok(_) | Err(Errno::NOENT))
    }
}

/// Listens to the bells for the reader.
#[derive(Debug)]
pub(crate) struct Listener {
    folder: PathBuf,
    instance: Option<OwnedFd>,
    /// The topics that are heard, each with its inotify watch.
    heard: BTreeMap<Topic, i32>,
    /// The topics that are wanted but not heard.
    missing: BTreeSet<Topic>,
    /// The topics whose bells this process has replaced. It does so once, or two users would
    /// replace each other's bells for ever.
    replaced: BTreeSet<Topic>,
    has_warned: bool,
}

impl Listener {
    /// Begins to listen to the common bell.
    pub(crate) fn open(folder: &Path) -> Self {
        let listen = || {
            let instance = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC)?;
            inotify::add_watch(&instance, common(folder), WatchFlags::MODIFY)?;
            Ok::<_, Errno>(instance)
        };
        let instance = listen().inspect_err(|error| {
            log::warn!(%error, "no inotify for the local store, so this process polls it every {POLL_INTERVAL_FAST:?}; raise \
                fs.inotify.max_user_instances");
        });
        Self {
            folder: folder.to_owned(),
            instance: instance.ok(),
            heard: BTreeMap::new(),
            missing: BTreeSet::new(),
            replaced: BTreeSet::new(),
            has_warned: false,
        }
    }

    /// Also wakes the reader when the file at `path` is moved or deleted.
    pub(crate) fn watch_over(&self, path: &Path) {
        let Some(instance) = &self.instance else { return };
        // ATTRIB reports the deletion of a file that is still open.
        let gone = WatchFlags::MOVE_SELF | WatchFlags::DELETE_SELF | WatchFlags::ATTRIB;
        if let Err(error) = inotify::add_watch(instance, path, gone) {
            log::debug!(%error, "cannot watch the file of the local store; a move is noticed later");
        }
    }

    /// Listens to these topics from the next [`take`](Self::take) on, and to no others.
    pub(crate) fn want(&mut self, mut topics: BTreeSet<Topic>) {
        let Some(instance) = &self.instance else { return };
        self.heard.retain(|topic, watch| {
            let stays = topics.remove(topic);
            if !stays {
                // The watch of a deleted file is gone already.
                inotify::remove_watch(instance, *watch).ok();
            }
            stays
        });
        self.missing = topics;
    }

    /// Whether a bell has rung since the last call, or may have rung unheard. The caller reads
    /// afterwards.
    pub(crate) fn take(&mut self) -> bool {
        let Some(instance) = &self.instance else { return true };
        let mut has_rung = false;
        let mut buffer = [MaybeUninit::uninit(); 1024];
        let mut events = inotify::Reader::new(instance, &mut buffer);
        while let Ok(event) = events.next() {
            if !event.events().contains(ReadFlags::IGNORED) {
                has_rung = true;
            } else if let Some((&topic, _)) = self.heard.iter().find(|(_, watch)| **watch == event.wd()) {
                // A cleaner has deleted the file.
                self.heard.remove(&topic);
                self.missing.insert(topic);
                has_rung = true;
            }
        }
        while let Some(topic) = self.missing.first().copied() {
            match listen(instance, &self.folder, topic, &mut self.replaced) {
                Ok(watch) => drop((self.heard.insert(topic, watch), self.missing.remove(&topic))),
                Err(_) if self.has_warned => return true,
                Err(error) => {
                    self.has_warned = true;
                    log::warn!(%error, "cannot watch a notification file of the local store, so this process polls it every \
                        {POLL_INTERVAL_FAST:?}; look at fs.inotify.max_user_watches, and at the disk");
                    return true;
                }
            }
        }
        has_rung
    }

    /// The descriptor that becomes readable when a bell rings.
    pub(crate) fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.instance.as_ref().map(AsFd::as_fd)
    }

    /// The longest sleep while no bell rings.
    pub(crate) fn poll_interval(&self) -> Duration {
        if self.instance.is_some() && self.missing.is_empty() { POLL_INTERVAL } else { POLL_INTERVAL_FAST }
    }
}

/// Watches the bell of `topic`, and creates it if needed.
fn listen(
    instance: &OwnedFd,
    folder: &Path,
    topic: Topic,
    replaced: &mut BTreeSet<Topic>,
) -> io::Result<i32> {
    let path = topic.path(folder);
    let watch = || inotify::add_watch(instance, &path, WatchFlags::OPEN | WatchFlags::DONT_FOLLOW);
    match watch() {
        Err(Errno::NOENT) => {}
        // The bell dates from before the store was shared with this user. Its listeners change to
        // the new one.
        Err(Errno::ACCESS) if replaced.insert(topic) => fs::remove_file(&path)?,
        result => return Ok(result?),
    }
    match access::options().write(true).create_new(true).open(&path) {
        Ok(file) => access::copy_access(&file, folder),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
        Err(error) => return Err(error),
    }
    Ok(watch()?)
}

fn common(folder: &Path) -> PathBuf {
    folder.join("bell")
}

#[cfg(test)]
mod tests {
    use ha_conformance::servers::Folder;

    use super::{Listener, Notifier, Recipients, Topic};
    use crate::keys::Place;

    fn only(topic: Topic) -> Recipients {
        Recipients { topics: [topic].into(), is_everyone: false }
    }

    fn listening(folder: &Folder, topic: Topic) -> Listener {
        let mut listener = Listener::open(folder.path());
        listener.want([topic].into());
        assert!(!listener.take());
        listener
    }

    #[test]
    fn a_topic_is_heard_by_its_listeners_and_the_common_bell_by_all() {
        let folder = Folder::new("bells");
        let notifier = Notifier::open(folder.path()).unwrap();
        let mut listeners = [Topic(1), Topic(2)].map(|topic| listening(&folder, topic));
        notifier.ring(&only(Topic(1)));
        notifier.ring(&only(Topic(3)));
        assert_eq!(listeners.each_mut().map(Listener::take), [true, false]);
        listeners[0].want([].into());
        notifier.ring(&only(Topic(1)));
        assert_eq!(listeners.each_mut().map(Listener::take), [false, false]);
        notifier.ring(&Recipients { is_everyone: true, ..Recipients::default() });
        assert_eq!(listeners.each_mut().map(Listener::take), [true, true]);
    }

    #[test]
    fn a_deleted_bell_is_created_again() {
        let folder = Folder::new("bells");
        let (notifier, mut listener) = (Notifier::open(folder.path()).unwrap(), listening(&folder, Topic(1)));
        std::fs::remove_file(Topic(1).path(folder.path())).unwrap();
        assert!(listener.take(), "a commit may have gone unheard");
        assert!(!listener.take());
        notifier.ring(&only(Topic(1)));
        assert!(listener.take());
    }

    #[test]
    fn a_bell_that_cannot_be_rung_is_replaced_by_the_common_one() {
        let folder = Folder::new("bells");
        let notifier = Notifier::open(folder.path()).unwrap();
        std::os::unix::fs::symlink("elsewhere", Topic(1).path(folder.path())).unwrap();
        let mut listener = listening(&folder, Topic(1));
        notifier.ring(&only(Topic(1)));
        assert!(listener.take());
    }

    #[test]
    fn topics_are_those_that_other_releases_use() {
        let place = Place::from_bytes(b"\x02ha\x05locks".to_vec());
        let topics = [Topic::of_collection(&place), Topic::of_bulk(&place), Topic::of_entry(&place, b"a")];
        assert_eq!(topics, [Topic(0xa5e), Topic(0xf4b), Topic(0x426)]);
    }
}
