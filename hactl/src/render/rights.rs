//! File metadata: owner, mode, ACL and other attributes.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};

use rustix::fs::{IFlags, XattrFlags, fgetxattr, flistxattr, fremovexattr, fsetxattr};
use rustix::io::Errno;

const ACCESS_LIST: &[u8] = b"system.posix_acl_access";

/// Signatures of the old content, which would make the kernel reject the new content.
const SIGNATURES: [&[u8]; 2] = [b"security.ima", b"security.evm"];

/// The `chattr` flags that an owner may set and that do not prevent a rename.
const FLAGS: IFlags = IFlags::NODUMP.union(IFlags::NOATIME).union(IFlags::SYNC);

/// The kernel's limit for one extended attribute, and for the list of their names.
const ATTRIBUTE_BYTES: usize = 64 << 10;

/// The values of `--owner` and `--mode`. `None` means unchanged.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rights {
    pub(super) user: Option<u32>,
    pub(super) group: Option<u32>,
    pub(super) mode: Option<u32>,
}

impl Rights {
    pub(super) fn of(file: &File) -> io::Result<Self> {
        let file = file.metadata()?;
        Ok(Self { user: Some(file.uid()), group: Some(file.gid()), mode: Some(file.mode() & 0o7777) })
    }

    /// Fills unset fields from `others`.
    pub(super) fn or(self, others: Self) -> Self {
        Self {
            user: self.user.or(others.user),
            group: self.group.or(others.group),
            mode: self.mode.or(others.mode),
        }
    }

    /// Describes the changes to `present`, in Git's diff format. Empty if there are none.
    pub(super) fn difference(self, present: Self) -> String {
        let describe = |rights: Self| {
            let [user, group, mode] = [rights.user, rights.group, rights.mode].map(Option::unwrap_or_default);
            [format!("owner {user}:{group}"), format!("mode {mode:04o}")]
        };
        let pairs = describe(present).into_iter().zip(describe(self.or(present)));
        pairs.filter(|(old, new)| old != new).map(|(old, new)| format!("old {old}\nnew {new}\n")).collect()
    }

    /// Changes only what differs, so that a user who does not own the file can call it too.
    pub(super) fn give(self, file: &File) -> io::Result<()> {
        let present = Self::of(file)?;
        let rights = self.or(present);
        if (rights.user, rights.group) != (present.user, present.group) {
            // Changing the owner clears capabilities and the set-user-ID bit.
            let attributes = Attributes::of(file);
            rights.give_owner(file)?;
            if let Err(error) = attributes.and_then(|attributes| attributes.give(file)) {
                tracing::warn!("a file may have lost a permission with its change of owner: {error}");
            }
        }
        rights.give_mode(file)
    }

    pub(super) fn give_owner(self, file: &File) -> io::Result<()> {
        let present = Self::of(file)?;
        if (self.or(present).user, self.or(present).group) == (present.user, present.group) {
            return Ok(());
        }
        let user = if self.user == present.user { None } else { self.user };
        let group = if self.group == present.group { None } else { self.group };
        fchown(file, user, group).map_err(failed("give it its owner and group"))
    }

    pub(super) fn give_mode(self, file: &File) -> io::Result<()> {
        match self.mode {
            Some(mode) if self.mode != Self::of(file)?.mode => {
                file.set_permissions(Permissions::from_mode(mode)).map_err(failed("give it its mode"))
            }
            _ => Ok(()),
        }
    }
}

/// The extended attributes of a file, including its ACL and SELinux label.
#[derive(Debug)]
pub(super) struct Attributes {
    by_name: BTreeMap<Vec<u8>, Vec<u8>>,
    flags: IFlags,
}

impl Attributes {
    pub(super) fn of(file: &File) -> io::Result<Self> {
        let mut names = vec![0; ATTRIBUTE_BYTES];
        let mut value = vec![0; ATTRIBUTE_BYTES];
        let length = match flistxattr(file, &mut names[..]) {
            Err(Errno::NOTSUP | Errno::NOSYS) => 0,
            listed => listed.map_err(failed("list its extended attributes"))?,
        };
        let mut by_name = BTreeMap::new();
        for name in
            names[..length].split(|byte| *byte == 0).filter(|it| !it.is_empty() && !SIGNATURES.contains(it))
        {
            match fgetxattr(file, name, &mut value[..]) {
                Err(Errno::NODATA | Errno::NOTSUP) => {}
                read => {
                    let length =
                        read.map_err(failed(format!("read its attribute {}", name.escape_ascii())))?;
                    by_name.insert(name.to_vec(), value[..length].to_vec());
                }
            }
        }
        Ok(Self { by_name, flags: flags(file) & FLAGS })
    }

    /// Call this after setting the content and owner, because changing either clears capabilities.
    pub(super) fn give(&self, file: &File) -> io::Result<()> {
        let present = Self::of(file)?;
        // A new file inherits an ACL from its directory, which the old file may not have had.
        if present.by_name.contains_key(ACCESS_LIST) && !self.by_name.contains_key(ACCESS_LIST) {
            fremovexattr(file, ACCESS_LIST).map_err(failed("remove the access list of its folder"))?;
        }
        let mut missing: Vec<_> =
            self.by_name.iter().filter(|(name, value)| present.by_name.get(*name) != Some(value)).collect();
        // Set the ACL last: it can remove the write permission that other attributes need.
        missing.sort_by_key(|(name, _)| name.starts_with(b"system."));
        for (name, value) in missing {
            fsetxattr(file, &name[..], value, XattrFlags::empty())
                .map_err(failed(format!("give it its attribute {}", name.escape_ascii())))?;
        }
        if present.flags != self.flags {
            rustix::fs::ioctl_setflags(file, flags(file).difference(FLAGS) | self.flags)
                .map_err(failed("give it its flags of `chattr`"))?;
        }
        Ok(())
    }
}

/// Empty if the file system does not support flags.
fn flags(file: &File) -> IFlags {
    rustix::fs::ioctl_getflags(file).unwrap_or(IFlags::empty())
}

fn failed<E: Into<io::Error>>(attempt: impl std::fmt::Display) -> impl FnOnce(E) -> io::Error {
    move |error| {
        let error = error.into();
        io::Error::new(error.kind(), format!("this user cannot {attempt}: {error}"))
    }
}
