//! Commands that users name, in one text or in words. No shell reads them.

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use rustix::fs::Access;

use crate::failure::{Cause, Failure, Result};

/// Words that mean something to a shell only.
const OPERATORS: &[&str] = &["|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>&1", ">/dev/null"];

/// A program and its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandLine {
    pub(crate) program: OsString,
    pub(crate) arguments: Vec<OsString>,
}

impl CommandLine {
    /// `None` without words.
    pub(crate) fn of(words: &[OsString]) -> Option<Self> {
        let (program, arguments) = words.split_first()?;
        Some(Self { program: program.clone(), arguments: arguments.to_vec() })
    }

    /// Fails unless the program is there and may be run, so that a typo holds nothing.
    pub(crate) fn check(&self) -> Result<()> {
        let program = Path::new(&self.program);
        let places: Vec<PathBuf> = if self.program.as_bytes().contains(&b'/') {
            vec![program.to_owned()]
        } else {
            let path = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
            std::env::split_paths(&path).map(|folder| folder.join(program)).collect()
        };
        if places.iter().any(|file| file.is_file() && rustix::fs::access(file, Access::EXEC_OK).is_ok()) {
            return Ok(());
        }
        let (cause, advice) = if !self.program.is_empty() && places.iter().any(|file| file.exists()) {
            (Cause::CannotRun, "this user may not execute it; see `chmod +x`")
        } else if self.program.as_bytes().contains(&b' ') {
            (Cause::NotFound, "there is no such program; give each word as an argument, or use `sh -c`")
        } else {
            (Cause::NotFound, "there is no such program; give its whole path, or set PATH")
        };
        Err(Failure::new(cause, format_args!("cannot run {program:?}: {advice}")))
    }

    pub(crate) fn mentions(&self, placeholder: &str) -> bool {
        self.arguments.iter().any(|argument| argument.to_string_lossy().contains(placeholder))
    }

    pub(crate) fn replacing(&self, placeholder: &str, value: &OsStr) -> Self {
        let replace = |argument: &OsString| {
            let text = argument.to_string_lossy();
            text.split(placeholder).map(OsStr::new).collect::<Vec<_>>().join(value)
        };
        Self { program: self.program.clone(), arguments: self.arguments.iter().map(replace).collect() }
    }
}

impl FromStr for CommandLine {
    type Err = &'static str;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        let words = shlex::split(text.trim()).ok_or("a quote is not closed")?;
        if words.iter().any(|word| OPERATORS.contains(&word.as_str())) {
            return Err("no shell reads it, so pipes and redirections do not work; write sh -c '…'");
        }
        Self::of(&words.into_iter().map(OsString::from).collect::<Vec<_>>()).ok_or("it is empty")
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.program.display())?;
        self.arguments.iter().try_for_each(|argument| write!(f, " {}", argument.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_group_words_and_a_shell_is_asked_for_by_name() {
        let line: CommandLine = " sh -c 'a | b'\r\n".parse().unwrap();
        assert_eq!(line.arguments, ["-c", "a | b"]);
        assert!("a | b".parse::<CommandLine>().unwrap_err().contains("sh -c"));
        assert!("'a".parse::<CommandLine>().is_err());
        assert!(" ".parse::<CommandLine>().is_err());
    }

    #[test]
    fn a_path_with_blanks_stays_one_argument() {
        let line: CommandLine = "check --file={file}".parse().unwrap();
        assert_eq!(line.replacing("{file}", OsStr::new("/a b")).arguments, ["--file=/a b"]);
    }
}
