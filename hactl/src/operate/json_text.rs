//! Payloads and results: JSON that `hactl` passes on as text.
//!
//! Parsing it would round large numbers, turn `19.90` into `19.9`, and sort the keys.

use ha::work_set::WorkSet;
use serde_json::value::RawValue;

/// Validated JSON in its original form.
pub(super) type JsonText = Box<RawValue>;

/// The maximum payload size of a work-set.
pub(super) const MOST_BYTES: usize = WorkSet::<JsonText>::PAYLOAD_BYTES;

pub(super) fn null() -> JsonText {
    RawValue::NULL.to_owned()
}

/// Converts JSON that `hactl` generates itself.
pub(super) fn of(value: &serde_json::Value) -> JsonText {
    serde_json::value::to_raw_value(value).unwrap_or_else(|_| null())
}

/// Rejects JSON that a worker cannot parse, such as `1E400` or an unpaired surrogate.
pub(super) fn check(json: &RawValue) -> serde_json::Result<()> {
    serde_json::from_str::<serde_json::Value>(json.get()).map(drop)
}

/// Removes whitespace between tokens, so that a script can read the value as one line.
pub(super) fn one_line(json: &RawValue) -> JsonText {
    rewrite(json, str::to_owned)
}

/// Compacts `json` to one line. If that is too long, decodes escapes such as `\u00e4` too.
pub(super) fn to_store(json: &RawValue) -> JsonText {
    let line = one_line(json);
    if line.get().len() <= MOST_BYTES {
        return line;
    }
    rewrite(&line, |string| {
        let shortest = serde_json::from_str::<String>(string).and_then(|text| serde_json::to_string(&text));
        shortest.unwrap_or_else(|_| string.to_owned())
    })
}

/// Copies the tokens of `json`. Each string goes through `copy_string`, with its quotes.
fn rewrite(json: &RawValue, copy_string: impl Fn(&str) -> String) -> JsonText {
    let text = json.get();
    let mut line = String::new();
    let mut string_start = None;
    let mut is_escaped = false;
    for (at, character) in text.char_indices() {
        match (string_start, character) {
            (None, '"') => string_start = Some(at),
            (None, ' ' | '\t' | '\r' | '\n') => {}
            (None, _) => line.push(character),
            (Some(start), '"') if !is_escaped => {
                line += &copy_string(&text[start..=at]);
                string_start = None;
            }
            (Some(_), _) => is_escaped = character == '\\' && !is_escaped,
        }
    }
    RawValue::from_string(line).unwrap_or_else(|_| json.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(text: &str) -> String {
        to_store(&serde_json::from_str::<JsonText>(text).unwrap()).get().to_owned()
    }

    #[test]
    fn only_the_white_space_between_tokens_is_dropped() {
        let written = "{\r\n\t\"z\": [19.90, 1E400, -0],\n \"a \\\\\": \"\\\" \\u00e4 ö\", \"z\": 18446744073709551617 }";
        assert_eq!(
            stored(written),
            r#"{"z":[19.90,1E400,-0],"a \\":"\" \u00e4 ö","z":18446744073709551617}"#
        );
    }

    #[test]
    fn escaped_letters_do_not_make_a_payload_too_large() {
        let written = format!("[19.90, \"{}\"]", r"\u00e4".repeat(10_000));
        assert_eq!(stored(&written), format!("[19.90,\"{}\"]", "ä".repeat(10_000)));
    }
}
