//! The user, group, environment and working directory of a task's commands.

use std::ffi::{CString, OsString};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use ha::setting::trimmed;
use nix::unistd::{Gid, Group, Uid, User};
use rustix::process::Resource;
use rustix::thread::CapabilitySet;

use crate::command_line::{CommandLine, is_program};
use crate::failure::{Cause, Failure, Result};
use crate::guard::{self, Identity, Place};

/// The longest argument or variable that Linux passes to a process.
pub(crate) const WORD_BYTES: usize = 128 * 1024 - 1;
/// The maximum length of a user or group name. Much longer names crash some NSS modules.
const NAME_BYTES: usize = 256;

#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Setup {
    /// Runs the commands of this task as this user, with its groups; hactl must run as root
    #[arg(long, value_parser = account, help_heading = "The command")]
    user: Option<Account>,
    /// Runs the commands with this group; default: the user's group
    #[arg(long, value_parser = group, help_heading = "The command")]
    group: Option<u32>,
    /// Sets an environment variable for the commands; may be repeated
    // Validated later, because a clap error would show a secret value.
    #[arg(long, value_name = "NAME=VALUE", help_heading = "The command")]
    env: Vec<String>,
    /// The working directory of the commands
    #[arg(long, visible_alias = "chdir", value_parser = folder, help_heading = "The command")]
    folder: Option<PathBuf>,
}

#[derive(Clone, Debug)]
struct Account {
    id: u32,
    /// `None` for a numeric id that is not in the user database, as is common in containers.
    listed: Option<User>,
    /// The groups that list the user as a member.
    groups: Vec<u32>,
}

impl Setup {
    /// Validates the setup, and the `commands` that will run in it.
    pub(crate) fn check<'a>(&self, commands: impl IntoIterator<Item = &'a CommandLine>) -> Result<()> {
        self.env.iter().try_for_each(|pair| check_variable(pair))?;
        if let Some(Account { id, listed: None, .. }) = self.user.as_ref()
            && self.group.is_none()
        {
            return Err(Failure::usage(format_args!(
                "user {id} has no group, because this host does not list it; add --group"
            )));
        }
        if self.identity().is_some() && !may_change_identity() {
            return Err(Failure::usage(
                "--user and --group need root with CAP_SETUID, CAP_SETGID and CAP_KILL; \
                 start hactl as root, or as that user and without these flags",
            ));
        }
        if let Some(folder) = self.folder.as_ref().filter(|folder| !folder.is_dir()) {
            return Err(Failure::usage(format_args!(
                "--folder {folder:?} is not a directory; create it, or name another one"
            )));
        }
        let path = self.pairs().into_iter().rfind(|(name, _)| *name == "PATH").map(|(_, path)| path);
        let folder = self.folder.as_deref().unwrap_or(Path::new(""));
        commands.into_iter().try_for_each(|command| {
            command.check_in(folder, path.clone())?;
            self.check_size(command)?;
            self.check_rights(command, &command.program_paths(folder, path.clone()))
        })
    }

    /// Rejects arguments and variables that are too large for the kernel to pass to `command`.
    fn check_size(&self, command: &CommandLine) -> Result<()> {
        let variables = self.variables();
        let variables = variables.iter().map(|(name, value)| (name.len() + 1 + value.len(), "a variable"));
        let sizes: Vec<_> =
            variables.chain(command.arguments.iter().map(|it| (it.len(), "an argument"))).collect();
        let refuse = |what: &str, size: usize, most: usize| {
            Err(Failure::usage(format_args!(
                "cannot run {:?}: {what} would take {size} bytes, and the kernel passes at most {most}; \
                 put the data into a file",
                command.program
            )))
        };
        if let Some((size, what)) = sizes.iter().find(|(size, _)| *size > WORD_BYTES) {
            return refuse(what, *size, WORD_BYTES);
        }
        // The limit from execve(2). Each string also needs a NUL byte and a pointer.
        let stack = rustix::process::getrlimit(Resource::Stack).current.and_then(|it| it.try_into().ok());
        let most = (stack.unwrap_or(usize::MAX) / 4).clamp(WORD_BYTES, 6 << 20);
        let total = sizes.iter().map(|(size, _)| size + 1 + size_of::<usize>()).sum();
        if total > most { refuse("its arguments and variables", total, most) } else { Ok(()) }
    }

    /// Checks the directory and the `program_paths` with the permissions of the task's user.
    fn check_rights(&self, command: &CommandLine, program_paths: &[PathBuf]) -> Result<()> {
        let Some(identity) = self.identity() else { return Ok(()) };
        // A script must also be readable by its interpreter.
        let scripts: Vec<&PathBuf> =
            program_paths.iter().filter(|file| is_program(file) && is_script(file)).collect();
        let can_run =
            |file: &PathBuf| is_program(file) && (!scripts.contains(&file) || File::open(file).is_ok());
        let obstacle = || match &self.folder {
            Some(folder) if !folder.join(".").exists() => {
                Some(format!("may not enter {folder:?}; see --folder and --user"))
            }
            _ if program_paths.iter().any(can_run) => None,
            _ => Some("may not execute it; see `chmod` for it and its folders, or change --user".to_owned()),
        };
        let obstacle =
            identity.impersonate(obstacle).map_err(Failure::own("assume the permissions of --user"))?;
        let user = self.user_name().unwrap_or_else(|| identity.user.to_string());
        obstacle.map_or(Ok(()), |obstacle| {
            Err(Failure::new(
                Cause::CannotRun,
                format_args!("cannot run {:?}: user {user} {obstacle}", command.program),
            ))
        })
    }

    /// The name or the number of `--user`.
    pub(crate) fn user_name(&self) -> Option<String> {
        let account = self.user.as_ref()?;
        Some(account.listed.as_ref().map_or_else(|| account.id.to_string(), |user| user.name.clone()))
    }

    /// The variables for a process that is started with this [`place`](Self::place).
    pub(crate) fn variables(&self) -> Vec<(String, OsString)> {
        let place = self.place();
        self.pairs().into_iter().map(|(name, value)| (place.hide(name), value)).collect()
    }

    /// If two variables have the same name, the later one wins.
    fn pairs(&self) -> Vec<(&str, OsString)> {
        let mut variables: Vec<(&str, OsString)> = Vec::new();
        if let Some(user) = self.user.as_ref().and_then(|account| account.listed.as_ref()) {
            let name = OsString::from(&user.name);
            variables.extend([("HOME", user.dir.clone().into()), ("USER", name.clone()), ("LOGNAME", name)]);
        }
        variables.extend(self.folder.iter().map(|folder| ("PWD", folder.into())));
        let pairs = self.env.iter().filter_map(|pair| pair.split_once('='));
        variables.extend(pairs.map(|(name, value)| (trimmed(name), value.into())));
        variables
    }

    pub(crate) fn place(&self) -> Place {
        Place { identity: self.identity(), folder: self.folder.clone() }
    }

    /// `None` if the commands can keep the identity of this process.
    fn identity(&self) -> Option<Identity> {
        let own_user = Uid::effective().as_raw();
        let own_group = Gid::effective().as_raw();
        let listed_group = || Some(self.user.as_ref()?.listed.as_ref()?.gid.as_raw());
        let user = self.user.as_ref().map_or(own_user, |account| account.id);
        let group = self.group.or_else(listed_group).unwrap_or(own_group);
        let memberships = self.user.iter().flat_map(|account| account.groups.clone());
        // As after a login, the primary group is a supplementary one too.
        let groups =
            listed_group().map(|_| group).into_iter().chain(memberships.filter(|it| *it != group)).collect();
        ((user, group) != (own_user, own_group)).then_some(Identity { user, group, groups })
    }
}

fn is_script(file: &Path) -> bool {
    let mut start = [0; 2];
    File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"#!"
}

/// Without `CAP_KILL`, a keeper could not kill the command. Also, only a process that was root
/// loses its capabilities when it switches user.
fn may_change_identity() -> bool {
    let needed = CapabilitySet::SETUID | CapabilitySet::SETGID | CapabilitySet::KILL;
    Uid::effective().is_root()
        && rustix::thread::capabilities(None).is_ok_and(|sets| sets.effective.contains(needed))
}

/// The errors omit the value, which may be a secret.
fn check_variable(pair: &str) -> Result<()> {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || "_.-".contains(it))
    };
    let pair = pair.split_once('=').map(|(name, value)| (trimmed(name), value));
    let Some((name, value)) = pair.filter(|(name, _)| is_name(name)) else {
        return Err(Failure::usage("write --env as NAME=VALUE, with letters, digits and `_` in the name"));
    };
    if guard::is_told(name) {
        return Err(Failure::usage(format_args!("--env {name}: hactl sets that variable; use another name")));
    }
    if value.contains('\0') {
        return Err(Failure::usage(format_args!(
            "--env {name}: no variable can hold a zero byte; remove it"
        )));
    }
    Ok(())
}

type Parsed<T> = std::result::Result<T, String>;

fn account(text: &str) -> Parsed<Account> {
    let name = short(text)?;
    let look_up = |error| format!("cannot look up the user: {error}");
    let listed = match id(name) {
        Some(id) => User::from_uid(id.into()).map_err(look_up)?,
        None if name.contains(':') => return Err("give the user alone, and the group with --group".into()),
        None => User::from_name(name).map_err(look_up)?,
    };
    let id = listed.as_ref().map(|user| user.uid.as_raw()).or(id(name));
    let id = id.ok_or("there is no such user; create it with `useradd --system`, or give a number")?;
    // `getgrouplist` always includes the given group, and `--group` may replace the primary one.
    let no_group = Gid::from_raw(u32::MAX);
    let groups = match listed.as_ref().and_then(|user| CString::new(&*user.name).ok()) {
        Some(name) => nix::unistd::getgrouplist(&name, no_group).map_err(look_up)?,
        None => Vec::new(),
    };
    Ok(Account {
        id,
        listed,
        groups: groups.into_iter().filter(|it| *it != no_group).map(Gid::as_raw).collect(),
    })
}

fn short(text: &str) -> Parsed<&str> {
    Some(trimmed(text))
        .filter(|name| name.len() <= NAME_BYTES)
        .ok_or(format!("a name has at most {NAME_BYTES} bytes"))
}

fn group(text: &str) -> Parsed<u32> {
    let name = short(text)?;
    if let Some(id) = id(name) {
        return Ok(id);
    }
    let listed = Group::from_name(name).map_err(|error| format!("cannot look up the group: {error}"))?;
    let group =
        listed.ok_or("there is no such group; create it with `groupadd --system`, or give a number")?;
    Ok(group.gid.as_raw())
}

/// To the kernel, the largest number means "no change".
fn id(text: &str) -> Option<u32> {
    text.parse().ok().filter(|id| *id != u32::MAX)
}

fn folder(text: &str) -> Parsed<PathBuf> {
    std::path::absolute(trimmed(text)).map_err(|error| format!("{error}; give the path of a folder"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_read_by_name_or_number_as_people_write_it() {
        for text in ["root", " root\r\n", "\"root\"", "0"] {
            assert_eq!(account(text).map(|account| account.id), Ok(0), "{text:?}");
        }
        for (text, remedy) in
            [("no-such-user", "useradd"), ("root:root", "--group"), ("4294967295", "useradd")]
        {
            assert!(account(text).unwrap_err().contains(remedy), "{text}");
        }
    }

    #[test]
    fn a_refused_variable_shows_no_value() {
        for pair in ["s3cret", "=s3cret", "A B=s3cret", "HA_TOKEN=s3cret", "A=s3cret\0"] {
            assert!(!check_variable(pair).unwrap_err().to_string().contains("s3cret"), "{pair}");
        }
        check_variable(" A = b=c").unwrap();
    }
}
