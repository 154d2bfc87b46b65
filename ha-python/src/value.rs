//! Turns results and errors into Python objects.

use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::OnceLock;

use ha::{Effect, Error, ErrorKind};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList};
use serde::Serialize;
use serde_json::Value;

use crate::home::Forked;

pub(crate) type Result<T, E = Raised> = std::result::Result<T, E>;

/// The exception for each kind of error. The one for `error` serves all other kinds.
static EXCEPTIONS: OnceLock<HashMap<String, Py<PyAny>>> = OnceLock::new();

#[pyfunction]
pub(crate) fn set_exceptions(classes: HashMap<String, Py<PyAny>>) {
    EXCEPTIONS.get_or_init(|| classes);
}

/// An error of the toolkit on its way to Python.
pub(crate) struct Raised(Error);

impl From<Error> for Raised {
    fn from(error: Error) -> Self {
        Self(error)
    }
}

impl From<Raised> for PyErr {
    fn from(Raised(error): Raised) -> Self {
        let is_fork = std::error::Error::source(&error).is_some_and(|source| source.is::<Forked>());
        let kind = if is_fork { "forked".to_owned() } else { word(error.kind()) };
        let message = format!("{error:?}");
        let class = EXCEPTIONS.get().and_then(|classes| classes.get(&kind).or_else(|| classes.get("error")));
        let Some(class) = class else { return PyRuntimeError::new_err(message) };
        // Only threads of Python get here, and they are attached already.
        Python::attach(|py| {
            let made = class.bind(py).call1((message,)).and_then(|exception| {
                exception.setattr("kind", kind)?;
                exception.setattr("maybe_applied", error.effect() == Effect::Unknown)?;
                Ok(exception)
            });
            made.map_or_else(|failure| failure, Self::from_value)
        })
    }
}

/// A result that becomes a Python object when Python fetches it.
pub(crate) trait Reply: Send + 'static {
    fn to_python(self: Box<Self>, py: Python<'_>) -> PyResult<Bound<'_, PyAny>>;
}

impl<T: for<'py> IntoPyObject<'py> + Send + 'static> Reply for T {
    fn to_python(self: Box<Self>, py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
        (*self).into_bound_py_any(py)
    }
}

/// Plain data, which Python gets as dictionaries, lists, texts and numbers.
pub(crate) struct Data(pub(crate) Value);

impl Data {
    pub(crate) fn of(value: impl Serialize) -> Self {
        // The reports of the toolkit all have a JSON form.
        Self(serde_json::to_value(value).unwrap_or_default())
    }
}

impl<'py> IntoPyObject<'py> for Data {
    type Target = PyAny;
    type Output = Bound<'py, PyAny>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        match self.0 {
            Value::Null => Ok(py.None().into_bound(py)),
            Value::Bool(value) => value.into_bound_py_any(py),
            Value::Number(number) => match number.as_i128() {
                Some(whole) => whole.into_bound_py_any(py),
                None => number.as_f64().into_bound_py_any(py),
            },
            Value::String(text) => text.into_bound_py_any(py),
            Value::Array(items) => PyList::new(py, items.into_iter().map(Self)).map(Bound::into_any),
            Value::Object(fields) => {
                let dictionary = PyDict::new(py);
                for (name, value) in fields {
                    dictionary.set_item(name, Self(value))?;
                }
                Ok(dictionary.into_any())
            }
        }
    }
}

/// The name of a variant as Python sees it: `SessionLost(..)` becomes `session-lost`. So a variant
/// that the core adds needs no line here.
pub(crate) fn word(variant: impl Debug) -> String {
    let mut word = String::new();
    for letter in format!("{variant:?}").chars().take_while(char::is_ascii_alphanumeric) {
        if letter.is_ascii_uppercase() && !word.is_empty() {
            word.push('-');
        }
        word.push(letter.to_ascii_lowercase());
    }
    word
}

/// The one of `all` that has this [`word`].
pub(crate) fn variant<T: Debug + Copy>(what: &str, text: &str, all: &[T]) -> Result<T, Error> {
    all.iter().copied().find(|one| word(one) == text).ok_or_else(|| {
        let words: Vec<String> = all.iter().map(word).collect();
        Error::new(ErrorKind::InvalidInput, format!("use the {what}"))
            .on(format_args!("{text:?}"))
            .because(format_args!("it is one of {}", words.join(", ")))
    })
}
