//! User-supplied commands, given as one string or as a list of words. They run without a shell.

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use rustix::fs::{Access, AtFlags, CWD};
use rustix::io::Errno;

use crate::failure::{Cause, Failure, Result};

/// Shell operators. They are rejected unless quoted.
const OPERATORS: &[&str] = &["|", "||", "&", "&&", ";", "<", ">", ">>", "2>", "2>&1", ">/dev/null"];

/// Characters that a shell interprets anywhere in a word. They cause only a warning, because
/// programs use them too, as in `grep -E ok|up` or in a URL.
const SYNTAX: &str = "|&;<>`*";

/// A program and its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandLine {
    pub(crate) program: OsString,
    pub(crate) arguments: Vec<OsString>,
    /// The first character that a shell would have interpreted.
    shell_syntax: Option<char>,
}

impl CommandLine {
    /// Returns `None` if `words` is empty.
    pub(crate) fn of(words: &[OsString]) -> Option<Self> {
        let (program, arguments) = words.split_first()?;
        Some(Self { program: program.clone(), arguments: arguments.to_vec(), shell_syntax: None })
    }

    /// Fails unless the program exists and is executable, to catch a typo before taking a grant.
    pub(crate) fn check(&self) -> Result<()> {
        self.check_in(Path::new(""), None)
    }

    /// Like `check`, for a command that starts in `folder` and may have its own `path`.
    pub(crate) fn check_in(&self, folder: &Path, path: Option<OsString>) -> Result<()> {
        self.warn_of_shell_syntax();
        let program = Path::new(&self.program);
        let program_paths = self.program_paths(folder, path);
        if program_paths.iter().any(|file| is_program(file)) {
            return Ok(());
        }
        let (cause, advice) = if !self.program.is_empty() && program_paths.iter().any(|file| file.exists()) {
            (Cause::CannotRun, "this user may not execute it; see `chmod +x`")
        } else if self.program.as_bytes().contains(&b' ') {
            (
                Cause::NotFound,
                "there is no such program; pass each word as a separate argument, or use `sh -c`",
            )
        } else {
            (Cause::NotFound, "there is no such program; give its full path, or set PATH")
        };
        Err(Failure::new(cause, format_args!("cannot run {program:?}: {advice}")))
    }

    /// The candidate paths of the program, in search order.
    pub(crate) fn program_paths(&self, folder: &Path, path: Option<OsString>) -> Vec<PathBuf> {
        if self.program.as_bytes().contains(&b'/') {
            return vec![folder.join(&self.program)];
        }
        let path = path.or_else(|| std::env::var_os("PATH")).unwrap_or_else(|| "/bin:/usr/bin".into());
        std::env::split_paths(&path).map(|place| folder.join(place).join(&self.program)).collect()
    }

    /// The warning leaves the arguments out, because they may hold a secret.
    pub(crate) fn warn_of_shell_syntax(&self) {
        if let Some(character) = self.shell_syntax {
            tracing::warn!(
                "{:?} gets `{character}` as plain text, because no shell reads its line; \
                 write sh -c '…' for a shell, or put the word in single quotes if that is intended",
                self.program
            );
        }
    }

    /// The program, for texts that are stored or logged. The arguments may hold a secret.
    pub(crate) fn name(&self) -> String {
        quoted(&self.program)
    }

    pub(crate) fn mentions(&self, placeholder: &str) -> bool {
        self.arguments.iter().any(|argument| argument.to_string_lossy().contains(placeholder))
    }

    pub(crate) fn replacing(&self, placeholder: &str, value: &OsStr) -> Self {
        let replace = |argument: &OsString| {
            let text = argument.to_string_lossy();
            text.split(placeholder).map(OsStr::new).collect::<Vec<_>>().join(value)
        };
        Self { arguments: self.arguments.iter().map(replace).collect(), ..self.clone() }
    }
}

impl FromStr for CommandLine {
    type Err = &'static str;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        let words = shlex::split(text.trim()).ok_or("a quote is not closed")?;
        let written = written_words(text.trim());
        if written.iter().any(|word| OPERATORS.contains(&word.text.as_str())) {
            return Err("no shell reads it, so pipes and redirections do not work; \
                        write sh -c '…', or quote the word if it is an argument");
        }
        let line =
            Self::of(&words.into_iter().map(OsString::from).collect::<Vec<_>>()).ok_or("it is empty")?;
        Ok(Self { shell_syntax: shell_syntax(&written), ..line })
    }
}

/// Shows the words as a person would type them.
impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&quoted(&self.program))?;
        self.arguments.iter().try_for_each(|argument| write!(f, " {}", quoted(argument)))
    }
}

/// Whether the effective user of this thread may execute `file`.
pub(crate) fn is_program(file: &Path) -> bool {
    // Before Linux 5.8, only the real user can be checked. Missing permission then shows at spawn.
    let access = rustix::fs::accessat(CWD, file, Access::EXEC_OK, AtFlags::EACCESS);
    file.is_file() && matches!(access, Ok(()) | Err(Errno::NOSYS))
}

fn quoted(word: &OsStr) -> String {
    let is_plain = |character: char| character.is_alphanumeric() || "_-+=.,:/@%".contains(character);
    match word.to_str() {
        Some(text) if !text.is_empty() && text.chars().all(is_plain) => text.to_owned(),
        Some(text) => format!("'{}'", text.replace('\'', r"'\''")),
        None => format!("{word:?}"),
    }
}

/// A word with its quotes.
#[derive(Debug, Default)]
struct WrittenWord {
    text: String,
    /// The first unquoted character that a shell would interpret.
    bare_syntax: Option<char>,
    /// Whether a shell would expand something between its double quotes.
    has_quoted_variable: bool,
}

/// Splits `text` where `shlex` does, and keeps what `shlex` drops: how each word was quoted.
fn written_words(text: &str) -> Vec<WrittenWord> {
    let mut words = Vec::new();
    let mut word = WrittenWord::default();
    let mut quote = None;
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let next = characters.peek().copied().unwrap_or(' ');
        let expands = character == '$' && (next.is_ascii_alphanumeric() || "_{(?$".contains(next));
        let is_home = character == '~' && next == '/' && word.text.is_empty();
        match (quote, character) {
            (None, ' ' | '\t' | '\n') => {
                words.push(std::mem::take(&mut word));
                continue;
            }
            (None, '#') if word.text.is_empty() => {
                characters.find(|character| *character == '\n');
                continue;
            }
            (None | Some('"'), '\\') => {
                word.text.push(character);
                word.text.extend(characters.next());
                continue;
            }
            (None, '\'' | '"') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            (Some('"'), _) => word.has_quoted_variable |= expands,
            (None, _) if expands || is_home || SYNTAX.contains(character) => {
                word.bare_syntax.get_or_insert(character);
            }
            _ => {}
        }
        word.text.push(character);
    }
    words.push(word);
    words
}

fn shell_syntax(words: &[WrittenWord]) -> Option<char> {
    // In `sh -c "echo $HOME"` the variable does reach a shell.
    let begins_script = |word: &WrittenWord| word.text.starts_with('-') && word.text.ends_with('c');
    let has_variable =
        words.iter().take_while(|word| !begins_script(word)).any(|word| word.has_quoted_variable);
    words.iter().find_map(|word| word.bare_syntax).or(has_variable.then_some('$'))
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
    fn a_quoted_operator_is_an_argument() {
        for (text, last) in [("grep -q '|'", "|"), (r"find -exec true {} \;", ";"), ("test a \">\"", ">")] {
            let line: CommandLine = text.parse().unwrap();
            assert_eq!((line.arguments.last().unwrap().to_str(), line.shell_syntax), (Some(last), None));
        }
        assert!("grep '|' f | wc".parse::<CommandLine>().is_err());
    }

    #[test]
    fn shell_syntax_within_a_word_is_noticed_and_passed_on() {
        let cases = [
            ("true 2>/dev/null", '>'),
            ("grep -E ok|up", '|'),
            ("curl http://h/?a=1&b=2", '&'),
            ("echo 'x'; exit 1", ';'),
            ("test $HOME = /", '$'),
            ("test \"${HOME}\" = /", '$'),
            ("test `id` = 0", '`'),
            ("test -e /run/*.pid", '*'),
            ("test -e ~/ready", '~'),
        ];
        for (text, character) in cases {
            let line: CommandLine = text.parse().unwrap();
            assert_eq!(line.shell_syntax, Some(character), "{text}");
            assert_eq!(line.arguments.len() + 1, text.split(' ').count(), "{text}");
        }
    }

    #[test]
    fn text_that_a_shell_would_leave_alone_gets_no_warning() {
        let texts = [
            "sh -ec \"echo $HOME >f\"",
            "grep ok$ a~/b",
            r"echo \$a '$b' {file}",
            "true # a | b",
            r#"echo "\" | ""#,
        ];
        for text in texts {
            assert_eq!(text.parse::<CommandLine>().unwrap().shell_syntax, None, "{text}");
        }
    }

    #[test]
    fn a_line_is_shown_so_that_it_reads_as_the_same_words() {
        let line =
            CommandLine::of(&["sh", "-c", "echo 'a b' | wc", "", "--to=ä"].map(OsString::from)).unwrap();
        assert_eq!(line.to_string().parse(), Ok(line));
        assert_eq!(quoted(OsStr::from_bytes(b"caf\xe9")), r#""caf\xE9""#);
    }

    #[test]
    fn a_path_with_blanks_stays_one_argument() {
        let line: CommandLine = "check --file={file}".parse().unwrap();
        assert_eq!(line.replacing("{file}", OsStr::new("/a b")).arguments, ["--file=/a b"]);
    }
}
