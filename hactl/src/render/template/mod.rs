//! Loads and runs templates, and explains their errors.
//!
//! | file | what it does |
//! |---|---|
//! | `code` | reads a file, and limits its size and depth |
//! | `functions` | gives a template the values of the store |
//! | `filters` | adds the filters for addresses and shells, and those of Ansible |
//! | `json` | turns stored JSON into values |
//! | `missing` | keeps missing values and bytes out of the text |
//!
//! Loading and running both block, so neither may happen on the runtime thread.

mod code;
mod filters;
mod functions;
mod json;
mod missing;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error as _;
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ha::spi::Visible;
use minijinja::{AutoEscape, Environment, Error, ErrorKind};

use super::edits::Seen;
use crate::failure::{Cause, Failure, Result};
use crate::source::Source;
use code::Code;
use functions::{Functions, Run};

/// Ends an endless loop within seconds, and is enough for tens of thousands of members.
const FUEL: u64 = 20_000_000;

/// Large enough for the deepest template that [`code`] accepts, regardless of `ulimit -s`. Only the
/// pages that a template touches use memory.
const STACK_BYTES: usize = 128 << 20;

const KNOWN: &str =
    "a template knows members, available, published, leader, get, list, rollout, env and node";

/// The values read in one pass. All templates of the pass see the same values.
pub(super) type Values = BTreeMap<Source, serde_json::Value>;

#[derive(Debug)]
pub(super) struct Template {
    /// The file name within the directory of `files`.
    name: String,
    files: Arc<Files>,
    environment: Environment<'static>,
    functions: Functions,
}

/// The result of running a template.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Text(String),
    Needs(Source),
}

/// A template and those that it includes.
#[derive(Debug)]
struct Files {
    folder: PathBuf,
    by_name: Mutex<BTreeMap<String, (Seen, Code)>>,
}

impl Template {
    /// Loads the template. Rejects syntax errors, and names that can never be defined.
    pub(super) fn load(path: &Path, machine: &str) -> Result<Self> {
        on_large_stack(|| Self::new(Seen::now(path), Code::read(path).map_err(Failure::usage)?, machine))
    }

    fn new(file: Seen, code: Code, machine: &str) -> Result<Self> {
        let name = file.path.file_name().unwrap_or_default().display().to_string();
        let folder = file.path.parent().unwrap_or(Path::new("")).to_owned();
        let text = code.text.clone();
        let checked = code.checked();
        let files = Arc::new(Files { folder, by_name: Mutex::new([(name.clone(), (file, code))].into()) });
        let functions = Functions::default();
        let environment = environment(machine, &functions, Arc::clone(&files));
        let mut template = Self { name: name.clone(), files, environment, functions };
        let added = template.environment.add_template_owned(name, checked);
        added.map_err(|error| template.failure(&error, &Run::default()))?;
        // A template that extends another one gets names from it.
        if !text.contains("extends") {
            template.check_names(&text)?;
        }
        Ok(template)
    }

    fn check_names(&self, text: &str) -> Result<()> {
        let parsed = self.environment.get_template(&self.name);
        let mut unknown: BTreeSet<String> =
            parsed.iter().flat_map(|it| it.undeclared_variables(false)).collect();
        unknown.retain(|name| self.environment.globals().all(|(global, _)| global != name));
        // A macro is declared only after its own body, and a name can be set in a branch.
        unknown.retain(|name| ["macro", "set"].iter().all(|word| !text.contains(&format!("{word} {name}"))));
        let Some(name) = unknown.first() else { return Ok(()) };
        let path = self.files.folder.join(&self.name);
        let advice = filters::spelling(name).unwrap_or(KNOWN);
        Err(Failure::usage(format_args!("{}: `{name}` is undefined; {advice}", path.display())))
    }

    pub(super) fn run(&self, values: Arc<Values>, minimums: Vec<(String, u32)>) -> Result<Step> {
        *self.functions.lock() = Run { values, minimums, ..Run::default() };
        on_large_stack(|| {
            let rendered = self.environment.get_template(&self.name).and_then(|template| template.render(()));
            let mut run = std::mem::take(&mut *self.functions.lock());
            match (run.unread.take(), run.too_few.take(), rendered) {
                (Some(source), _, _) => Ok(Step::Needs(source)),
                (_, Some(reason), _) => Err(Failure::new(Cause::No, reason)),
                (_, _, rendered) => rendered.map(Step::Text).map_err(|error| self.failure(&error, &run)),
            }
        })
    }

    /// The template's file and its includes, as they were when they were read.
    pub(super) fn files(&self) -> Vec<Seen> {
        self.files.lock().values().map(|(file, _)| file.clone()).collect()
    }

    fn failure(&self, mut error: &Error, run: &Run) -> Failure {
        while matches!(error.kind(), ErrorKind::BadInclude | ErrorKind::EvalBlock)
            && let Some(inner) = error.source().and_then(|source| source.downcast_ref())
        {
            error = inner;
        }
        let name = error.name().unwrap_or(&self.name);
        let line = error.line().unwrap_or(1);
        let kind = kind(error);
        let path = self.files.folder.join(name);
        let files = self.files.lock();
        // The engine's message for a missing operand would mention the inserted check.
        let detail = error.detail().filter(|detail| !detail.contains(code::OPERAND));
        let detail = detail.map(|detail| format!(": {detail}")).unwrap_or_default();
        let code = error.range().and_then(|range| files.get(name)?.1.excerpt(range));
        let code = code.map(|code| format!(" in {code:?}")).unwrap_or_default();
        let advice = advice(error, &code, run).map(|advice| format!("; {advice}")).unwrap_or_default();
        Failure::usage(Visible(format_args!("{}, line {line}: {kind}{detail}{code}{advice}", path.display())))
    }
}

impl Files {
    /// `None` if there is no such file.
    fn include(&self, name: &str) -> std::result::Result<Option<String>, String> {
        // The name can come from the store, and must not give access to arbitrary files.
        if !Path::new(name).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
        {
            return Err(format!(
                "{name:?} is outside the folder of the template; put it or a link to it there"
            ));
        }
        let file = Seen::now(&self.folder.join(name));
        if !file.path.exists() {
            return Ok(None);
        }
        let code = Code::read(&file.path)?;
        let checked = code.checked();
        self.lock().insert(name.to_owned(), (file, code));
        Ok(Some(checked))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Seen, Code)>> {
        self.by_name.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn environment(machine: &str, functions: &Functions, files: Arc<Files>) -> Environment<'static> {
    let mut environment = Environment::new();
    environment.set_syntax(code::syntax());
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_fuel(Some(FUEL));
    environment.set_debug(true);
    environment.set_loader(move |name| {
        files.include(name).map_err(|reason| Error::new(ErrorKind::InvalidOperation, reason))
    });
    environment.add_global("node", machine.to_owned());
    functions.add_to(&mut environment);
    filters::add(&mut environment);
    missing::add_checks(&mut environment);
    environment
}

/// Some filters wrap the error of a missing value in one of their own.
fn kind(error: &Error) -> ErrorKind {
    let inner = error.source().and_then(|source| source.downcast_ref()).map(Error::kind);
    inner.filter(|kind| *kind == ErrorKind::UndefinedError).unwrap_or(error.kind())
}

/// Suggests a fix for `error`, which occurred in `code`.
fn advice(error: &Error, code: &str, run: &Run) -> Option<String> {
    const DEFAULT: &str = "test it with `is defined`, or add `| default(…)`";
    let detail = error.detail().unwrap_or_default();
    Some(match kind(error) {
        ErrorKind::UndefinedError if run.missed.is_empty() => DEFAULT.into(),
        ErrorKind::UndefinedError => format!("not there: {}; {DEFAULT}", run.missed.join(", ")),
        ErrorKind::UnknownFilter
        | ErrorKind::UnknownTest
        | ErrorKind::UnknownMethod
        | ErrorKind::UnknownFunction => {
            let spelling = filters::spelling(if detail.is_empty() { code } else { detail });
            spelling.unwrap_or("the manual lists what a template can use, in docs/guides/templates.md").into()
        }
        ErrorKind::OutOfFuel => format!("a template may take {FUEL} steps; look for a loop that is too long"),
        ErrorKind::TemplateNotFound => "its name is relative to the directory of the template".into(),
        _ if detail == missing::NO_TEXT => {
            let names: String = run.binary.iter().map(|name| format!("see {name}; ")).collect();
            format!("{names}store it as UTF-8, or write it with `| b64encode`")
        }
        _ if detail.contains("% operator") && detail.contains("string") => {
            "write `\"%s\" | format(VALUE)`, or `| int` before you calculate".into()
        }
        _ => return None,
    })
}

fn on_large_stack<T: Send>(work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().name("template".into()).stack_size(STACK_BYTES);
        let thread =
            thread.spawn_scoped(scope, work).map_err(Failure::own("start a thread for a template"))?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

#[cfg(test)]
mod template_test;
