//! Reads a file with one name on each line, and notices one that was written in another form.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::Path;

use ha::partition::Names;

use crate::failure::{Failure, Result};
use crate::settings::name;

/// More than the longest list takes.
const FILE_BYTES: usize = 16 << 20;

#[derive(Debug, Default)]
pub(super) struct NameFile {
    pub(super) names: Vec<String>,
    /// What the file looks like, if not like a list of names.
    pub(super) form: Option<&'static str>,
}

impl NameFile {
    pub(super) fn read(path: &Path) -> Result<Self> {
        let refuse = |why: String| Failure::usage(format_args!("cannot read names from {path:?}: {why}"));
        let text = read_text(path).map_err(refuse)?.replace("\r\n", "\n");
        let lines = text.split(['\n', '\r']).map(str::trim);
        let lines = Vec::from_iter(lines.zip(1..).filter(|(line, _)| !line.is_empty()));
        let form = form_of(&Vec::from_iter(lines.iter().map(|(line, _)| *line)));
        let hint = form.map(|form| format!("; the file looks like {form}, but needs one name on each line"));
        let hint = hint.unwrap_or_default();
        let parse = |(line, number): &(&str, u32)| {
            name(line).map_err(|why| refuse(format!("line {number}: {why}{hint}")))
        };
        Ok(Self { names: lines.iter().map(parse).collect::<Result<_>>()?, form })
    }
}

fn read_text(path: &Path) -> std::result::Result<String, String> {
    let input: Box<dyn Read> = match path.to_str() {
        Some("-") => Box::new(std::io::stdin()),
        _ => Box::new(File::open(path).map_err(|error| error.to_string())?),
    };
    match ha::setting::read_text(input, FILE_BYTES) {
        Ok(text) if text.contains('\0') => Err("it is not text; save it as UTF-8".to_owned()),
        Err(error) if error.kind() == ErrorKind::FileTooLarge => {
            Err(format!("it is too long; a list has at most {} names", Names::MAX))
        }
        read => read.map_err(|error| error.to_string()),
    }
}

/// Guesses the form of a file from its `lines`, which are trimmed and not empty.
fn form_of(lines: &[&str]) -> Option<&'static str> {
    let first = *lines.first()?;
    let data = Vec::from_iter(lines.iter().copied().filter(|line| !line.starts_with('#')));
    let most =
        |is_meant: fn(&str) -> bool| 2 * data.iter().filter(|line| is_meant(line)).count() > data.len();
    if first.starts_with('<') && lines.iter().any(|line| line.ends_with('>')) {
        Some("HTML")
    } else if first.starts_with(['[', '{']) && lines.last()?.ends_with([']', '}']) {
        Some("JSON")
    } else if first.split_whitespace().eq(["NAME", "NODE"]) {
        Some("the output of `hactl partitions list`")
    } else if first == "---" || most(is_yaml) {
        Some("YAML")
    } else if most(is_csv) {
        Some("CSV")
    } else {
        None
    }
}

fn is_yaml(line: &str) -> bool {
    line.starts_with("- ") || line.ends_with(':') || line.contains(": ")
}

/// A name such as `cn=a,dc=b` has commas too.
fn is_csv(line: &str) -> bool {
    let is_quoted = line.len() > 1 && line.starts_with('"') && line.ends_with('"');
    let separators = [',', ';', '\t'];
    is_quoted || (line.contains(separators) && !line.split(separators).all(|field| field.contains('=')))
}

#[cfg(test)]
mod tests {
    fn form_of(text: &str) -> Option<&'static str> {
        super::form_of(&Vec::from_iter(text.lines().map(str::trim)))
    }

    #[test]
    fn the_usual_mistakes_are_named() {
        for (form, texts) in [
            ("JSON", &[r#"["a","b"]"#, "[\n \"a\",\n \"b\"\n]", r#"{"error": "not found"}"#, "[]"][..]),
            ("YAML", &["- a\n- b", "# sensors\nsensors:\n  - a", "---\na", "a: 1\nb: 2"]),
            ("CSV", &["a,b,c", "a,\nb,", "name;zone\na;1", "\"a\"\n\"b\""]),
            ("HTML", &["<html>\n<h1>502 Bad Gateway</h1>\nnginx\n</html>", "<!DOCTYPE html>\nOops"]),
            ("the output of `hactl partitions list`", &["NAME  NODE\na     h1"]),
        ] {
            texts.iter().for_each(|text| assert_eq!(form_of(text), Some(form), "{text}"));
        }
    }

    #[test]
    fn odd_names_are_no_mistake() {
        for text in ["cn=a,dc=b\ncn=c,dc=b", "[::1]:80\n[::2]:80", "https://a/b\n-x", "a\nb\nc,d", "#a", ""] {
            assert_eq!(form_of(text), None, "{text}");
        }
    }
}
