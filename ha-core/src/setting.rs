//! Reads settings as people and tools write them in files, variables and URLs.
//!
//! The toolkit and its backends, including those in other repositories, read every setting through
//! these functions. So they all accept the same spellings.

use std::time::Duration;

use crate::error::{Error, ErrorKind};
use crate::visible::is_invisible;

/// Strips the characters that surround a setting by accident.
///
/// Editors end a file with a line break. Windows ends each line with `\r\n`, and begins a file with
/// a byte order mark. `docker --env-file` keeps quotes. So this drops white space and invisible
/// characters at both ends, and then one pair of quotes.
///
/// ```
/// use ha_core::setting;
///
/// assert_eq!(setting::trimmed("\u{feff}platform\r\n"), "platform");
/// assert_eq!(setting::trimmed("\"platform\""), "platform");
/// assert_eq!(setting::trimmed("box 1's"), "box 1's");
/// ```
#[must_use]
pub fn trimmed(text: &str) -> &str {
    let is_blank = |c: char| c.is_whitespace() || is_invisible(c);
    let text = text.trim_matches(is_blank);
    let quoted = ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote));
    quoted.map_or(text, |inner| inner.trim_matches(is_blank))
}

/// Strips one line break from the end of a password. Any other character may be part of the
/// password.
#[must_use]
pub fn password(text: &str) -> &str {
    // A shell leaves a lone `\r` of a Windows line break.
    let line_breaks = ["\r\n", "\n", "\r"];
    line_breaks.into_iter().find_map(|line_break| text.strip_suffix(line_break)).unwrap_or(text)
}

/// How to write a duration, for messages.
const EXAMPLES: &str = "write it like 10s, 500ms or 1m30s";

/// The units of a duration, each with its length in nanoseconds.
const UNITS: [(&[&str], u128); 5] = [
    (&["ms", "msec", "msecs", "millis", "millisecond", "milliseconds"], 1_000_000),
    (&["s", "sec", "secs", "second", "seconds"], 1_000_000_000),
    (&["m", "min", "mins", "minute", "minutes"], 60 * 1_000_000_000),
    (&["h", "hr", "hrs", "hour", "hours"], 3_600 * 1_000_000_000),
    (&["d", "day", "days"], 86_400 * 1_000_000_000),
];

/// Reads a duration: numbers with their units, the largest unit first, with or without spaces.
///
/// ```
/// use std::time::Duration;
/// use ha_core::setting;
///
/// for text in ["90s", "90 s", "1m30s", "1.5 min"] {
///     assert_eq!(setting::duration(text)?, Duration::from_secs(90));
/// }
/// assert!(setting::duration("90").is_err());
/// # Ok::<_, ha_core::Error>(())
/// ```
///
/// # Errors
/// `InvalidInput` for a number without a unit, an unknown unit, or any other text that is not a
/// duration. The error does not show the text, which may be a misplaced secret.
pub fn duration(text: &str) -> Result<Duration, Error> {
    read_duration(trimmed(text)).map_err(|reason| {
        Error::new(ErrorKind::InvalidInput, "read a duration").because(format_args!("{reason}; {EXAMPLES}"))
    })
}

fn read_duration(text: &str) -> Result<Duration, &'static str> {
    if text.is_empty() {
        return Err("it is empty");
    }
    let mut rest = text;
    let mut nanos = 0_u128;
    let mut smallest = u128::MAX;
    while !rest.is_empty() {
        let (number, behind) = split(rest, |c| c.is_ascii_digit() || c == '.');
        let (unit, behind) = split(behind.trim_start(), char::is_alphabetic);
        if number.is_empty() {
            return Err("a duration is a number with its unit");
        }
        if unit.is_empty() {
            return Err("a duration needs a unit");
        }
        let length = length_of(unit).ok_or("its unit is none of ms, s, m, h and d")?;
        if length >= smallest {
            return Err("its units are not in order, the largest first and each of them once");
        }
        nanos = nanos.saturating_add(times(number, length)?);
        smallest = length;
        rest = behind.trim_start();
    }
    u64::try_from(nanos).map(Duration::from_nanos).map_err(|_too_large| "it is longer than 500 years")
}

/// Splits `text` after the leading characters that satisfy `belongs`.
fn split(text: &str, belongs: impl Fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|c| !belongs(c)).unwrap_or(text.len()))
}

fn length_of(unit: &str) -> Option<u128> {
    // In other tools a capital `M` means a month.
    let unit = if unit == "M" { return None } else { unit.to_ascii_lowercase() };
    UNITS.into_iter().find(|(names, _)| names.contains(&unit.as_str())).map(|(_, length)| length)
}

/// Multiplies `number`, which may have a fraction, by a unit of `length` nanoseconds.
fn times(number: &str, length: u128) -> Result<u128, &'static str> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number(whole) || !is_number(fraction) {
        return Err("it needs a valid number, such as 10 or 1.5");
    }
    // Further digits are less than a nanosecond.
    let fraction = &fraction[..fraction.len().min(15)];
    let parse = |digits: &str| digits.parse::<u64>().map_err(|_too_large| "its number is too large");
    let part =
        u128::from(parse(fraction)?) * length / 10_u128.pow(u32::try_from(fraction.len()).unwrap_or(0));
    Ok(u128::from(parse(whole)?) * length + part)
}

#[cfg(test)]
mod tests {
    use super::{duration, password, trimmed};
    use std::time::Duration;

    #[test]
    fn what_editors_shells_and_tools_leave_around_a_setting_is_dropped() {
        for written in [
            "platform",
            "platform\n",
            "platform\r\n",
            "platform\r",
            " platform\t",
            "\u{feff}platform",
            "platform\0",
            "platform\u{a0}",
            "\u{200b}platform\u{2028}",
            "\"platform\"",
            "'platform'\r\n",
            "\" platform \"",
        ] {
            assert_eq!(trimmed(written), "platform", "{written:?}");
        }
    }

    #[test]
    fn what_stands_within_a_setting_stays() {
        for text in ["plat form", "a\tb", "\"a\" b", "'a\"", "o'", "\"", "👩\u{200d}🚒", "a\u{308}"] {
            assert_eq!(trimmed(text), text);
        }
        for empty in ["", " \r\n", "\"\"", "' '"] {
            assert_eq!(trimmed(empty), "", "{empty:?}");
        }
    }

    #[test]
    fn a_password_loses_one_line_break_at_its_end_and_nothing_else() {
        for (written, meant) in [
            ("secret\n", "secret"),
            ("secret\r\n", "secret"),
            ("secret\r", "secret"),
            ("secret\n\n", "secret\n"),
            (" \"se\ncret\" ", " \"se\ncret\" "),
            ("\n", ""),
        ] {
            assert_eq!(password(written), meant, "{written:?}");
        }
    }

    #[test]
    fn durations_are_read_as_people_write_them() {
        for (text, millis) in [
            ("0s", 0),
            ("500ms", 500),
            ("500 ms", 500),
            ("10s", 10_000),
            ("10 s\n", 10_000),
            ("10S", 10_000),
            ("10sec", 10_000),
            ("10 Seconds", 10_000),
            ("1.5s", 1_500),
            ("0.25 h", 900_000),
            ("1m30s", 90_000),
            ("1h 2m 3s 4ms", 3_723_004),
            ("2m", 120_000),
            ("1d", 86_400_000),
            ("\"10s\"", 10_000),
        ] {
            assert_eq!(duration(text).unwrap(), Duration::from_millis(millis), "{text}");
        }
    }

    #[test]
    fn what_is_no_duration_is_refused_with_an_example() {
        for (text, reason) in [
            ("", "empty"),
            ("10", "needs a unit"),
            ("1m30", "needs a unit"),
            ("s", "a number with its unit"),
            ("soon", "a number with its unit"),
            ("-1s", "a number with its unit"),
            ("+1s", "a number with its unit"),
            ("PT10S", "a number with its unit"),
            ("1,5s", "needs a unit"),
            ("10M", "unit is none of"),
            ("10 years", "unit is none of"),
            ("30s1m", "in order"),
            ("1s1s", "in order"),
            ("1.2.3s", "it needs a valid number"),
            (".5s", "it needs a valid number"),
            ("1.s", "it needs a valid number"),
            ("99999999999999999999s", "too large"),
            ("18446744073709551615h", "500 years"),
            ("١s", "a number with its unit"),
        ] {
            let error = duration(text).unwrap_err().to_string();
            assert!(
                error.contains(reason) && error.contains("like 10s, 500ms or 1m30s"),
                "{text:?}: {error}"
            );
        }
    }
}
