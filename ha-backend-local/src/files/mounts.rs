//! The file systems and mounts that can hold a store.
//!
//! On a network file system, neither the locks nor the shared memory of SQLite work between
//! machines. A database with two paths has a log beside each of them. Holders on one path then know
//! nothing of those on the other, and both overwrite the same pages.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use ha_core::{Error, ErrorKind};
use rustix::fs::{IFlags, Mode, OFlags, ioctl_getflags, ioctl_setflags};

use crate::error::OPEN;
use crate::files::folder_of;

/// The `statfs` types of file systems that other machines may write to at the same time.
const NETWORK: &[(u64, &str)] = &[
    (0x0000_6969, "NFS"),
    (0x0000_517B, "SMB"),
    (0xFF53_4D42, "CIFS"),
    (0xFE53_4D42, "SMB"),
    (0x0102_1997, "9P"),
    (0x00C3_6400, "Ceph"),
    (0x5346_414F, "AFS"),
    (0x6B41_4653, "AFS"),
    (0x0116_1970, "GFS2"),
    (0x7461_636F, "OCFS2"),
    (0x0BD0_0BD0, "Lustre"),
    (0x4750_4653, "GPFS"),
    (0x7375_7245, "Coda"),
    (0x0000_564C, "NCP"),
    (0x786F_4256, "a shared folder of VirtualBox"),
    (0x2003_0528, "OrangeFS"),
    (0x1983_0326, "BeeGFS"),
    (0xAAD7_AAEA, "PanFS"),
    (0x6163_6673, "ACFS"),
    (0x0131_11A8, "IBRIX"),
    (0xBEEF_DEAD, "StorNext"),
    (0xBACB_ACBC, "a shared folder of VMware"),
    (0x7C7C_6673, "a shared folder of Parallels"),
];

/// Such file systems behind FUSE. They share one `statfs` type, but the mount table names them.
const NETWORK_BY_FUSE: &[(&str, &str)] = &[
    ("fuse.glusterfs", "GlusterFS"),
    ("fuse.ceph", "Ceph"),
    ("fuse.ceph-fuse", "Ceph"),
    ("fuse.sshfs", "SSHFS"),
    ("fuse.juicefs", "JuiceFS"),
    ("fuse.moosefs", "MooseFS"),
    ("fuse.mfs", "MooseFS"),
    ("fuse.lizardfs", "LizardFS"),
    ("fuse.seaweedfs", "SeaweedFS"),
    ("fuse.s3fs", "S3"),
    ("fuse.gcsfuse", "Google Cloud Storage"),
    ("fuse.rclone", "rclone"),
];

/// Refuses a folder on a network file system, as far as its type is known.
pub(crate) fn refuse_network(folder: &Path) -> Result<(), Error> {
    // The type has 32 bits on every machine, and is signed on some.
    let kind = rustix::fs::statfs(folder).ok().map(|found| found.f_type.cast_unsigned() & 0xFFFF_FFFF);
    let by_fuse = || {
        let mounts = fs::read_to_string("/proc/self/mountinfo").ok()?;
        network_by_fuse(&mounts, mount_of(folder)?)
    };
    match kind.and_then(network).or_else(by_fuse) {
        None => Ok(()),
        Some(name) => {
            Err(Error::new(ErrorKind::Unsupported, OPEN).on(folder.display()).because(format_args!(
                "it is on {name}, where processes of other machines would not be excluded; use a local disk"
            )))
        }
    }
}

/// Refuses a database that has more than one path. A file that does not exist yet passes.
pub(crate) fn refuse_second_path(path: &Path) -> Result<(), Error> {
    let Ok(found) = fs::metadata(path) else { return Ok(()) };
    let refuse = |reason: std::fmt::Arguments<'_>| {
        Err(Error::new(ErrorKind::Unsupported, OPEN).on(path.display()).because(reason))
    };
    if found.nlink() > 1 {
        return refuse(format_args!(
            "the file has {} names (hard links), and processes that use another name have a log of their own, so \
             that two of them could hold the same lock; keep one name, `find` with `-samefile` shows the others",
            found.nlink()
        ));
    }
    if mount_of(path) != mount_of(folder_of(path)) {
        return refuse(format_args!(
            "the file is mounted without its folder, and processes that use it elsewhere have a log of their own, \
             so that two of them could hold the same lock; mount the folder instead"
        ));
    }
    Ok(())
}

/// The least size of a file that can be overwritten in place. Btrfs keeps shorter files in its
/// metadata.
pub(crate) const BLOCK: usize = 4096;

/// Lets an empty file be overwritten in place once it has a whole [`BLOCK`]. Otherwise btrfs needs
/// room for each write, and renewals would fail on a full disk.
pub(crate) fn keep_in_place(file: &File) {
    // Other file systems overwrite in place anyway, and refuse the flag.
    if let Ok(flags) = ioctl_getflags(file) {
        ioctl_setflags(file, flags | IFlags::NOCOW).ok();
    }
}

/// The id of the mount that holds `path`.
fn mount_of(path: &Path) -> Option<u64> {
    // Closing an `O_PATH` descriptor keeps the locks that SQLite has on the file.
    let place = rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty()).ok()?;
    let about = fs::read_to_string(format!("/proc/self/fdinfo/{}", place.as_raw_fd())).ok()?;
    about.lines().find_map(|line| line.strip_prefix("mnt_id:"))?.trim().parse().ok()
}

fn network(kind: u64) -> Option<&'static str> {
    NETWORK.iter().find(|(network, _)| *network == kind).map(|(_, name)| *name)
}

/// The network file system of the mount `id`, if it is one. The table has lines such as `36 35 98:0
/// / /mnt rw,noatime master:1 - fuse.sshfs host:/ rw`.
fn network_by_fuse(mounts: &str, id: u64) -> Option<&'static str> {
    let is_it = |line: &&str| line.split(' ').next().and_then(|first| first.parse().ok()) == Some(id);
    let (_, behind) = mounts.lines().find(is_it)?.split_once(" - ")?;
    let kind = behind.split(' ').next()?;
    NETWORK_BY_FUSE.iter().find(|(network, _)| *network == kind).map(|(_, name)| *name)
}

#[cfg(test)]
mod tests {
    use super::{mount_of, network, network_by_fuse, refuse_network, refuse_second_path};
    use ha_conformance::servers::Folder;
    use ha_core::ErrorKind;
    use std::fs;
    use std::path::Path;

    #[test]
    fn network_file_systems_are_known_and_local_ones_pass() {
        for (kind, name) in [
            (0x6969, "NFS"),
            (0xFF53_4D42, "CIFS"),
            (0x0102_1997, "9P"),
            (0x00C3_6400, "Ceph"),
            (0x1983_0326, "BeeGFS"),
            (0xAAD7_AAEA, "PanFS"),
            (0x6163_6673, "ACFS"),
            (0xBEEF_DEAD, "StorNext"),
        ] {
            assert_eq!(network(kind), Some(name));
        }
        // ext, xfs, btrfs, tmpfs, overlay, zfs.
        for kind in [0xEF53, 0x5846_5342, 0x9123_683E, 0x0102_1994, 0x794C_7630, 0x2FC1_2FC1] {
            assert_eq!(network(kind), None, "{kind:#x}");
        }
        refuse_network(Path::new("/dev")).unwrap();
    }

    #[test]
    fn behind_fuse_the_table_of_mounts_tells_a_network_from_a_disk() {
        let mounts = "\
            22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n\
            36 22 0:40 / /srv/a rw,noatime shared:2 master:1 - fuse.glusterfs one:/volume rw,user_id=0\n\
            361 22 0:41 / /srv/b\\040c rw - fuse.mergerfs a:b rw\n";
        assert_eq!(network_by_fuse(mounts, 36), Some("GlusterFS"));
        for id in [22, 361, 3, 7] {
            assert_eq!(network_by_fuse(mounts, id), None, "{id}");
        }
        assert!(mount_of(Path::new("/proc")).is_some(), "the kernel says where a path is mounted");
    }

    #[test]
    fn a_file_with_two_names_is_refused_by_both() {
        let folder = Folder::new("names");
        let (one, two) = (folder.path().join("one.db"), folder.path().join("two.db"));
        refuse_second_path(&one).unwrap();
        fs::write(&one, "").unwrap();
        refuse_second_path(&one).unwrap();
        fs::hard_link(&one, &two).unwrap();
        for path in [&one, &two] {
            let error = refuse_second_path(path).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Unsupported);
            assert!(error.to_string().contains("hard links"), "{error}");
        }
        fs::remove_file(&one).unwrap();
        refuse_second_path(&two).unwrap();
    }
}
