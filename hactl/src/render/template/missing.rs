//! Keeps missing values and invalid UTF-8 out of rendered files.
//!
//! The engine refuses to print an undefined value, unless it is inside a list, and many of its
//! filters turn one into `null` or an empty string. So every conversion to text first checks the
//! whole value: printing, the filters in [`CONSUMERS`], methods, `~` and slices. The other filters
//! only test, count or rearrange. They pass a missing value through, so that `default` can still
//! replace it.

use std::sync::LazyLock;

use minijinja::value::{Kwargs, Rest, Value, ValueKind, ValueOrKwargs, from_args};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, State, UndefinedBehavior};

use super::code::{OPERAND, SLICED};
use super::{FUEL, filters, json};

/// The filters that turn their whole input into text or a number.
#[rustfmt::skip]
const CONSUMERS: &[&str] = &[
    "abs", "address", "b64decode", "capitalize", "e", "escape", "format", "from_json", "host", "indent",
    "join", "lines", "lower", "max", "min", "port", "pprint", "quote", "regex_escape", "regex_findall",
    "regex_replace", "regex_search", "replace", "round", "safe", "split", "string", "sum", "title",
    "to_json", "to_nice_json", "tojson", "trim", "upper", "urlencode",
];

/// The filters that treat a missing list as empty.
const COMBINERS: &[&str] = &["chain", "zip"];

/// The functions that treat a missing value as an omitted argument.
const BUILDERS: &[&str] = &["dict", "range"];

/// The depth limit. A namespace that contains itself is infinitely deep.
const DEEPEST: usize = 10_000;

pub(super) const NO_TEXT: &str = "a value is not UTF-8";

/// The original, unchecked filters. The engine offers no other access to a replaced filter.
///
/// A filter takes its escaping mode from its template, so each mode has an empty template.
static UNCHECKED: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    environment.set_fuel(Some(FUEL));
    environment.set_loader(|_| Ok(Some(String::new())));
    filters::add_consumers(&mut environment);
    environment
});

pub(super) fn add_checks(environment: &mut Environment<'static>) {
    environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    environment.set_formatter(|output, state, value| {
        check(state, value)?;
        minijinja::escape_formatter(output, state, value)
    });
    environment.add_function(OPERAND, |state: &State<'_, '_>, operand: Value| {
        check(state, &operand.get_item_by_index(0)?).map(|()| operand)
    });
    environment.set_unknown_method_callback(method);
    for name in CONSUMERS {
        environment.add_filter(*name, |state: &State<'_, '_>, arguments: Rest<ValueOrKwargs>| {
            consume(state, name, &arguments.into_values())
        });
    }
    for name in COMBINERS {
        environment.add_filter(*name, |state: &State<'_, '_>, lists: Rest<Value>| {
            lists.iter().try_for_each(|list| check_defined(state, list))?;
            apply(state, name, &lists)
        });
    }
    for (name, build) in UNCHECKED.globals().filter(|(name, _)| BUILDERS.contains(name)) {
        environment.add_function(name, move |state: &mut State<'_, '_>, arguments: Rest<ValueOrKwargs>| {
            let arguments = arguments.into_values();
            arguments.iter().try_for_each(|argument| check_defined(state, argument))?;
            build.call(state, &arguments)
        });
    }
}

/// Fails if the value, or any value inside it, is missing or not valid UTF-8.
pub(super) fn check(state: &State<'_, '_>, value: &Value) -> Result<(), Error> {
    let mut unseen = vec![(value.clone(), 0)];
    while let Some((value, depth)) = unseen.pop() {
        match value.kind() {
            _ if depth > DEEPEST => {
                let detail =
                    format!("a value is more than {DEEPEST} levels deep; check whether it contains itself");
                return Err(Error::new(ErrorKind::InvalidOperation, detail));
            }
            ValueKind::Undefined => check_defined(state, &value)?,
            ValueKind::Bytes => return Err(Error::new(ErrorKind::InvalidOperation, NO_TEXT)),
            // Passing an invalid value to a filter makes the engine report the error inside it.
            ValueKind::Invalid => drop(apply(state, "int", &[value])?),
            ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
                for item in value.try_iter().into_iter().flatten() {
                    state.consume_fuel(1)?;
                    let field =
                        (value.kind() == ValueKind::Map).then(|| value.get_item(&item)).transpose()?;
                    unseen.extend(field.into_iter().chain([item]).map(|inner| (inner, depth + 1)));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// `a if b` without `else` yields an undefined value that means empty text. Only the engine can
/// distinguish it from a missing value.
fn check_defined(state: &State<'_, '_>, value: &Value) -> Result<(), Error> {
    if value.is_undefined() { minijinja::filters::string(state, value).map(drop) } else { Ok(()) }
}

fn consume(state: &State<'_, '_>, filter: &str, arguments: &[Value]) -> Result<Value, Error> {
    let mut used = arguments.to_vec();
    if matches!(filter, "tojson" | "to_json" | "to_nice_json") {
        used = arguments.iter().map(json::with_nulls).collect();
        return used.iter().try_for_each(|it| check(state, it)).and_then(|()| apply(state, filter, &used));
    }
    if let Some(attribute) = attribute(filter, arguments)? {
        let attribute = Kwargs::from_iter([("attribute", attribute)]);
        used[0] = apply(state, "map", &[arguments[0].clone(), attribute.into()])?;
    }
    used.iter().try_for_each(|argument| check(state, argument))?;
    apply(state, filter, arguments)
}

/// The one attribute that the filter takes from each item, as in `join(",", attribute="address")`.
fn attribute(filter: &str, arguments: &[Value]) -> Result<Option<Value>, Error> {
    let position = match filter {
        "join" => 2,
        "sum" | "min" | "max" => 1,
        _ => return Ok(None),
    };
    let (positional, named): (&[Value], Kwargs) = from_args(arguments)?;
    let attribute = positional.get(position).cloned().or(named.peek("attribute")?);
    Ok(attribute.filter(|attribute| !attribute.is_none() && !positional.is_empty()))
}

fn apply(state: &State<'_, '_>, filter: &str, arguments: &[Value]) -> Result<Value, Error> {
    let template = UNCHECKED.get_template(match state.auto_escape() {
        AutoEscape::Html => "empty.html",
        AutoEscape::Json => "empty.json",
        _ => "empty",
    })?;
    let mut inner = template.new_state();
    let result = inner.apply_filter(filter, arguments)?;
    state.consume_fuel(inner.fuel_levels().map_or(0, |(consumed, _)| consumed))?;
    Ok(result)
}

/// Implements Python's methods for strings, maps and lists.
fn method(state: &mut State<'_, '_>, value: &Value, name: &str, arguments: &[Value]) -> Result<Value, Error> {
    check_defined(state, value)?;
    match (value.kind(), name) {
        (_, SLICED) => return Ok(value.clone()),
        // Python's `get` returns None, which would be written to the file as "None".
        (ValueKind::Map, "get") => {
            let (key, _): (&Value, Option<&Value>) = from_args(arguments)?;
            let found = Some(value.get_item(key)?).filter(|found| !found.is_undefined());
            return Ok(found.or_else(|| arguments.get(1).cloned()).unwrap_or_default());
        }
        (ValueKind::String | ValueKind::Bytes, _) => {
            arguments.iter().chain([value]).try_for_each(|it| check(state, it))?
        }
        _ => {}
    }
    minijinja_contrib::pycompat::unknown_method_callback(state, value, name, arguments)
}
