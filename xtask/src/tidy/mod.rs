//! Workspace rules beyond rustc and clippy. Each rule has one file and one line in [`CHECKS`].
//!
//! A rule takes text and reports [`Problem`]s. It opens no file, so its tests can pass in strings.

use std::fmt;
use std::fs;
use std::path::PathBuf;

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::tidy::source::Source;
use crate::workspace::Workspace;

mod guarantees;
mod layers;
mod links;
mod logging;
mod machine_names;
mod manifests;
mod select_order;
mod source;
mod spi_docs;
mod statements;
mod wrappers;

type Check = fn(&Tree) -> Vec<Problem>;

const CHECKS: &[(&str, Check)] = &[
    ("manifests", manifests::check),
    ("layers", layers::check),
    ("select order", select_order::check),
    ("statements", statements::check),
    ("logging", logging::check),
    ("machine names", machine_names::check),
    ("guarantees", guarantees::check),
    ("links", links::check),
    ("docs of the contract", spi_docs::check),
    ("wrappers", wrappers::check),
];

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let tree = Tree::load(workspace)?;
    let mut count = 0;
    for (name, check) in CHECKS {
        for problem in check(&tree) {
            println!("{problem} [{name}]");
            count += 1;
        }
    }
    if count > 0 {
        return Err(Failure::new(format!("problems in the sources, listed above: {count}")));
    }
    println!("{} files, {} rules", tree.files.len(), CHECKS.len());
    Ok(Verdict::Passed)
}

/// The text files of the project.
#[derive(Debug)]
struct Tree {
    files: Vec<File>,
    /// The paths of all files, including binary ones.
    paths: Vec<PathBuf>,
}

#[derive(Debug)]
struct File {
    /// Relative to the root, with `/` between the parts.
    path: String,
    text: String,
    /// For Rust files.
    source: Option<Source>,
}

impl Tree {
    fn load(workspace: &Workspace) -> Result<Self, Failure> {
        let mut files = Vec::new();
        for path in workspace.files()? {
            let bytes = fs::read(workspace.root().join(&path))
                .map_err(Failure::because(format!("read {}", path.display())))?;
            // A file that is not UTF-8 counts as binary, and no rule reads it.
            if let Ok(text) = String::from_utf8(bytes) {
                files.push(File::new(path.to_string_lossy().into_owned(), text));
            }
        }
        Ok(Self { files, paths: workspace.files()? })
    }

    #[cfg(test)]
    fn of(files: &[(&str, &str)]) -> Self {
        Self {
            files: files
                .iter()
                .map(|(path, text)| File::new((*path).to_owned(), (*text).to_owned()))
                .collect(),
            paths: files.iter().map(|(path, _)| path.into()).collect(),
        }
    }

    /// Whether `path` is a file or a folder.
    fn has(&self, path: &str) -> bool {
        self.paths.iter().any(|file| file.starts_with(path))
    }

    fn file(&self, path: &str) -> Option<&File> {
        self.files.iter().find(|file| file.path == path)
    }

    /// The Rust files below `directory`, which ends with `/`. An empty string matches all.
    fn rust<'a>(&'a self, directory: &'a str) -> impl Iterator<Item = (&'a File, &'a Source)> {
        let below = self.files.iter().filter(move |file| file.path.starts_with(directory));
        below.filter_map(|file| Some((file, file.source.as_ref()?)))
    }
}

impl File {
    fn new(path: String, text: String) -> Self {
        let source = path.ends_with(".rs").then(|| Source::parse(&text));
        Self { path, text, source }
    }

    fn problem(&self, line: usize, message: impl Into<String>) -> Problem {
        Problem { path: self.path.clone(), line: Some(line), message: message.into() }
    }

    fn problem_as_a_whole(&self, message: impl Into<String>) -> Problem {
        Problem { path: self.path.clone(), line: None, message: message.into() }
    }
}

/// A rule violation, shown as `path:line: message`.
#[derive(Debug, PartialEq)]
struct Problem {
    path: String,
    line: Option<usize>,
    message: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "{}:{line}: {}", self.path, self.message),
            None => write!(f, "{}: {}", self.path, self.message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_is_shown_with_its_place() {
        let file = File::new("a/b.rs".to_owned(), String::new());
        assert_eq!(file.problem(3, "is bad").to_string(), "a/b.rs:3: is bad");
        assert_eq!(file.problem_as_a_whole("is bad").to_string(), "a/b.rs: is bad");
    }

    #[test]
    fn every_rule_is_in_the_list() {
        let tree = Tree::load(&Workspace::load().unwrap()).unwrap();
        let rules = tree.rust("xtask/src/tidy/").filter(|(_, source)| source.code().contains("fn check("));
        assert_eq!(rules.count(), CHECKS.len());
    }
}
