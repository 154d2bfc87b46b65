//! The filters and tests that the engine lacks: for addresses, for shells, and for compatibility
//! with Ansible.

use std::net::Ipv6Addr;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use minijinja::value::{Kwargs, Rest, Value, ValueKind, ValueOrKwargs, from_args};
use minijinja::{Environment, Error, ErrorKind, State};
use regex_lite::{Captures, Regex, RegexBuilder};

use super::{json, missing};

type Result<T> = std::result::Result<T, Error>;

/// A string for which `int` and `float` return their default, or fail.
const NO_NUMBER: &str = "?";

/// Ansible and Python names that templates do not support, each with its replacement.
const SPELLINGS: &[(&[&str], &str)] = &[
    (&["ansible"], "leave out the prefix, such as `ansible.builtin.`"),
    (&["inventory_hostname", "inventory_hostname_short", "ansible_hostname", "ansible_fqdn"], "write `node`"),
    (&["groups", "hostvars", "ansible_play_hosts"], "write `members(\"GROUP\")`"),
    (&["lookup", "query", "ansible_env"], "write `env(\"NAME\")`, `get(…)` or `{% include … %}`"),
    (&["ansible_managed"], "write the comment itself"),
    (&["to_yaml", "to_nice_yaml"], "write `| to_json`, because YAML reads JSON"),
    (&["from_yaml"], "store JSON, and write `| from_json`"),
    (&["ipaddr", "ipv4", "ipv6", "ipwrap", "urlsplit"], "write `| address`, `| host` or `| port`"),
    (&["rsplit", "partition", "rpartition"], "write `| host` and `| port` for an address, or `| split`"),
    (&["ternary"], "write `A if TEST else B`"),
    (&["mandatory"], "leave it out, because each value is mandatory"),
    (&["dict2items", "iteritems"], "write `| items`, which gives pairs"),
    (&["has_key"], "write `KEY in MAP`"),
    (&["combine", "update"], "write `dict(A, **B)`"),
    (
        &["append", "extend"],
        "write `{% set ns = namespace(all=[]) %}` and `{% set ns.all = ns.all + [ITEM] %}`",
    ),
    (&["flatten"], "write `| sum(start=[])`"),
    (&["union"], "write `(A + B) | unique`"),
    (&["intersect"], "write `A | select(\"in\", B)`"),
    (&["difference"], "write `A | reject(\"in\", B)`"),
    (&["basename"], "write `| split(\"/\") | last`"),
    (&["dirname"], "write `| regex_replace(\"/[^/]*$\", \"\")`"),
    (&["json_query"], "write `| selectattr(…)` and `| map(attribute=…)`"),
];

/// Suggests a replacement for the unknown name that `text` mentions.
pub(super) fn spelling(text: &str) -> Option<&'static str> {
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words
        .find_map(|word| SPELLINGS.iter().find(|(names, _)| names.contains(&word)))
        .map(|(_, advice)| *advice)
}

/// Adds the filters and tests that handle missing values and raw bytes themselves.
pub(super) fn add(environment: &mut Environment<'static>) {
    environment.add_filter("bool", boolean);
    environment.add_filter("default", default);
    environment.add_filter("d", default);
    environment.add_filter("int", int);
    environment.add_filter("float", float);
    environment.add_filter("b64encode", |state: &State<'_, '_>, value: &Value| match value.as_bytes() {
        Some(bytes) => Ok(BASE64_STANDARD.encode(bytes)),
        None => missing::check(state, value).map(|()| BASE64_STANDARD.encode(value.to_string())),
    });
    environment.add_test("address", |value: &Value| value.as_str().and_then(Address::parse).is_some());
    // Where Python returns None, as `.get(…)` does, a template gets an undefined value.
    environment.add_test("none", |value: &Value| value.is_none() || value.is_undefined());
    for (name, is_anchored) in [("match", true), ("search", false), ("regex", false)] {
        environment.add_test(
            name,
            move |state: &State<'_, '_>, value: &Value, pattern: &str, named: Kwargs| {
                missing::check(state, value)?;
                let text = value.to_string();
                let (regex, subject) = compile(state, pattern, &text, &named)?;
                Ok::<_, Error>(regex.find(subject).is_some_and(|found| !is_anchored || found.start() == 0))
            },
        );
    }
}

/// Adds the filters that [`missing`] calls after its check. Each must be listed there.
pub(super) fn add_consumers(environment: &mut Environment<'static>) {
    environment.add_filter("address", |text: String| Address::of(&text).map(|it| it.whole.to_owned()));
    environment.add_filter("host", |text: String| Address::of(&text).map(|it| it.host.to_owned()));
    environment.add_filter("port", |text: String| {
        Address::of(&text).map(|it| it.port.map_or(Value::UNDEFINED, Value::from))
    });
    environment.add_filter("quote", |text: String| {
        shlex::try_quote(&text)
            .map(String::from)
            .map_err(|error| invalid(format!("{error}; use `| b64encode`")))
    });
    for (name, indent) in [("to_json", None), ("to_nice_json", Some(4))] {
        environment.add_filter(name, move |state: &mut State<'_, '_>, value: Value, named: Kwargs| {
            // Accept and ignore these options: keys are always sorted, and escaping makes no
            // difference to a parser.
            named.get::<Option<bool>>("sort_keys").and(named.get::<Option<bool>>("ensure_ascii"))?;
            let indent = named.get::<Option<usize>>("indent")?.or(indent);
            named.assert_all_used()?;
            state.apply_filter("tojson", &[value, indent.map_or(Value::from(false), Value::from)])
        });
    }
    environment.add_filter("from_json", |text: &str| {
        serde_json::from_str(text)
            .map(json::to_value)
            .map_err(|error| invalid(format!("it is not JSON: {error}")))
    });
    environment.add_filter("b64decode", |text: &str| {
        let decoded = BASE64_STANDARD.decode(text.split_ascii_whitespace().collect::<String>());
        decoded.map(text_or_bytes).map_err(|error| invalid(format!("it is not Base64: {error}")))
    });
    environment.add_filter("regex_escape", |text: String| regex_lite::escape(&text));
    environment.add_filter("regex_findall", regex_findall);
    environment.add_filter("regex_replace", regex_replace);
    environment.add_filter("regex_search", regex_search);
}

pub(super) fn text_or_bytes(bytes: Vec<u8>) -> Value {
    String::from_utf8(bytes).map_or_else(|error| Value::from_bytes(error.into_bytes()), Value::from)
}

/// `HOST` or `HOST:PORT`, limited to characters that are not special in any file format.
#[derive(Debug)]
struct Address<'a> {
    whole: &'a str,
    /// The host, without IPv6 brackets.
    host: &'a str,
    port: Option<u16>,
}

impl<'a> Address<'a> {
    fn of(text: &'a str) -> Result<Self> {
        Self::parse(text).ok_or_else(|| {
            invalid(format!(
                "{text:?} is not an address such as 10.0.0.1:80, [fd00::1]:80 or db.example; \
                 `hactl status groups` shows which member has it, and `is address` tests for it"
            ))
        })
    }

    fn parse(text: &'a str) -> Option<Self> {
        let whole = text.trim_ascii();
        let (host, rest) = match whole.strip_prefix('[') {
            Some(rest) => rest.split_once(']').filter(|(host, _)| host.parse::<Ipv6Addr>().is_ok())?,
            None => {
                Some(whole.split_at(whole.find(':').unwrap_or(whole.len()))).filter(|it| is_name(it.0))?
            }
        };
        let port = match rest.strip_prefix(':') {
            Some(digits) if digits.bytes().all(|byte| byte.is_ascii_digit()) => Some(digits.parse().ok()?),
            None if rest.is_empty() => None,
            _ => return None,
        };
        Some(Self { whole, host, port })
    }
}

/// Accepts a host name or IPv4 address. A command would parse a leading `-` as an option.
fn is_name(host: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
    host.starts_with(is_letter) && host.chars().all(|c| is_letter(c) || c == '.' || c == '-')
}

/// Stored values are strings, so `"false"` must be false.
fn boolean(value: &Value) -> bool {
    match value.as_bytes() {
        Some(text) => ["true", "yes", "on", "1"]
            .iter()
            .any(|word| text.trim_ascii().eq_ignore_ascii_case(word.as_bytes())),
        None => value.is_true(),
    }
}

/// The engine's `default`, also accepting a named second argument: `default("a", boolean=true)`.
fn default(state: &State<'_, '_>, value: &Value, arguments: Rest<ValueOrKwargs>) -> Result<Value> {
    let arguments = arguments.into_values();
    let (positional, named): (&[Value], Kwargs) = from_args(&arguments)?;
    let positional = positional.iter().cloned().chain(named.get::<Option<Value>>("boolean")?).collect();
    named.assert_all_used()?;
    minijinja::filters::default(state, value, Rest(positional))
}

/// Wraps the engine's `int`, which turns `nan` into 0 and saturates on overflow.
fn int(
    state: &State<'_, '_>,
    value: &Value,
    default: Option<Value>,
    base: Option<u32>,
    named: Kwargs,
) -> Result<Value> {
    let convert = |it: &Value| {
        minijinja::filters::int(state, it, default.clone(), base, named.clone()).map_err(no_number(value))
    };
    let given = trimmed(state, value)?;
    let number = convert(&given)?;
    let text = given.to_string();
    let is_made_up = |float: f64| {
        (float.is_nan() || float.abs() >= 2_f64.powi(127)) && number == Value::from(float as i128)
    };
    let is_exact = given.is_integer() || text.parse::<i128>().is_ok();
    if !is_exact && text.parse().is_ok_and(is_made_up) { convert(&NO_NUMBER.into()) } else { Ok(number) }
}

/// Wraps the engine's `float`, which accepts `nan` and `inf` as numbers.
fn float(state: &State<'_, '_>, value: &Value, default: Option<Value>, named: Kwargs) -> Result<Value> {
    let convert = |it: &Value| {
        minijinja::filters::float(state, it, default.clone(), named.clone()).map_err(no_number(value))
    };
    let number = convert(&trimmed(state, value)?)?;
    let is_endless = f64::try_from(number.clone()).is_ok_and(|float| !float.is_finite());
    if is_endless { convert(&NO_NUMBER.into()) } else { Ok(number) }
}

/// Trims the value, because `echo 7 | hactl store put …` also stores a newline.
fn trimmed(state: &State<'_, '_>, value: &Value) -> Result<Value> {
    missing::check(state, value)?;
    Ok(value.as_str().map_or_else(|| value.clone(), |text| text.trim().into()))
}

fn no_number(value: &Value) -> impl FnOnce(Error) -> Error {
    move |error| match (error.kind(), value.kind()) {
        (ErrorKind::InvalidOperation, ValueKind::String | ValueKind::Number) => {
            invalid(format!("{value:?} is not a number; give the filter a default, as in `| int(0)`"))
        }
        _ => error,
    }
}

/// Returns the regex, and the part of `text` to match against. As in Python, `$` also matches
/// before a trailing newline.
fn compile<'a>(
    state: &State<'_, '_>,
    pattern: &str,
    text: &'a str,
    named: &Kwargs,
) -> Result<(Regex, &'a str)> {
    let mut builder = RegexBuilder::new(pattern);
    builder.case_insensitive(named.get::<Option<bool>>("ignorecase")?.unwrap_or(false));
    builder.multi_line(named.get::<Option<bool>>("multiline")?.unwrap_or(false));
    named.assert_all_used()?;
    state.consume_fuel((pattern.len() as u64 + 1).saturating_mul(text.len() as u64 + 16) / 16)?;
    let regex =
        builder.build().map_err(|error| invalid(format!("cannot use the pattern {pattern:?}: {error}")))?;
    let subject = match text.strip_suffix('\n') {
        Some(line) if !regex.is_match(text) => line,
        _ => text,
    };
    Ok((regex, subject))
}

fn regex_replace(state: &State<'_, '_>, text: String, arguments: Rest<ValueOrKwargs>) -> Result<String> {
    let arguments = arguments.into_values();
    let (pattern, replacement, named): (&str, Option<String>, Kwargs) = from_args(&arguments)?;
    let count = named.get::<Option<usize>>("count")?.filter(|count| *count > 0).unwrap_or(usize::MAX);
    let (regex, subject) = compile(state, pattern, &text, &named)?;
    let mut replaced = String::new();
    let mut copied = 0;
    for groups in regex.captures_iter(subject).take(count) {
        let found = groups.get(0).map_or(copied..copied, |found| found.range());
        let expanded = expand(&regex, &groups, replacement.as_deref().unwrap_or_default())?;
        state.consume_fuel(1 + expanded.len() as u64 / 64)?;
        replaced.extend([&text[copied..found.start], &expanded]);
        copied = found.end;
    }
    Ok(replaced + &text[copied..])
}

/// Returns the first match, or a list of the groups named by the remaining arguments.
fn regex_search(state: &State<'_, '_>, text: String, arguments: Rest<ValueOrKwargs>) -> Result<Value> {
    let arguments = arguments.into_values();
    let (pattern, wanted, named): (&str, &[Value], Kwargs) = from_args(&arguments)?;
    let (regex, subject) = compile(state, pattern, &text, &named)?;
    let Some(groups) = regex.captures(subject) else { return Ok(Value::UNDEFINED) };
    if wanted.is_empty() {
        return Ok(groups[0].into());
    }
    let wanted = wanted.iter().map(|group| expand(&regex, &groups, &group.to_string()));
    Ok(wanted.collect::<Result<Vec<_>>>()?.into())
}

/// Returns, for each match, its text, its only group, or a list of its groups.
fn regex_findall(state: &State<'_, '_>, text: String, pattern: &str, named: Kwargs) -> Result<Vec<Value>> {
    let (regex, subject) = compile(state, pattern, &text, &named)?;
    let describe = |groups: Captures<'_>| {
        let text = |number| Value::from(groups.get(number).map_or("", |group| group.as_str()));
        if groups.len() <= 2 { text(groups.len() - 1) } else { (1..groups.len()).map(text).collect() }
    };
    Ok(regex.captures_iter(subject).map(describe).collect())
}

/// Expands `\1` and `\g<name>`, as Python does.
fn expand(regex: &Regex, groups: &Captures<'_>, replacement: &str) -> Result<String> {
    let mut expanded = String::new();
    let mut rest = replacement;
    while let Some((before, escape)) = rest.split_once('\\') {
        let digits = escape.bytes().take(2).take_while(u8::is_ascii_digit).count();
        let numbered = (digits > 0).then(|| escape.split_at(digits));
        let (text, after) = match numbered.or_else(|| escape.strip_prefix("g<")?.split_once('>')) {
            Some((name, after)) => {
                let number =
                    name.parse().ok().or_else(|| regex.capture_names().position(|it| it == Some(name)));
                let number = number.filter(|number| *number < groups.len());
                let number = number.ok_or_else(|| invalid(format!("the pattern has no group {name}")))?;
                (groups.get(number).map_or("", |group| group.as_str()), after)
            }
            None => [("n", "\n"), ("r", "\r"), ("t", "\t"), ("\\", "\\")]
                .into_iter()
                .find_map(|(letter, text)| Some((text, escape.strip_prefix(letter)?)))
                .unwrap_or(("\\", escape)),
        };
        expanded.extend([before, text]);
        rest = after;
    }
    if replacement.contains(|c| ('\u{1}'..='\u{7}').contains(&c)) {
        return Err(invalid(r"Jinja reads '\1' as a control character; write '\\1' for a group"));
    }
    Ok(expanded + rest)
}

fn invalid(detail: impl Into<String>) -> Error {
    Error::new(ErrorKind::InvalidOperation, detail.into())
}
