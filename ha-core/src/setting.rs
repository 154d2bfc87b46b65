//! Reads settings as people and tools write them in files, variables and URLs.
//!
//! The toolkit and its backends, including those in other repositories, read every setting through
//! these functions. So they all accept the same spellings.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use std::time::Duration;

use encoding_rs_io::DecodeReaderBytesBuilder;
use jiff::SpanRelativeTo;
use jiff::fmt::friendly::SpanParser;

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
const NO_DURATION: &str = "a duration has whole numbers with the units d, h, m, s or ms, in that order; \
                           the last can be like 1.5, unless it counts days";

/// Reads a duration: numbers with their units, the largest unit first, with or without spaces. The
/// last number can have a fraction, unless it counts days.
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
    if text.ends_with(|c: char| c.is_ascii_digit()) {
        return Err("a duration needs a unit");
    }
    // In other tools a capital `M` means a month, and a comma separates thousands.
    if text.contains(',') || text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "M") {
        return Err(NO_DURATION);
    }
    let span = SpanParser::new().parse_span(text.to_ascii_lowercase());
    let length = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    // The library's errors quote the text.
    let length = length.map_err(|_quotes_the_text| NO_DURATION)?;
    let nanos =
        u64::try_from(length.as_nanos()).map_err(|_out_of_range| "it is negative, or longer than 500 years");
    nanos.map(Duration::from_nanos)
}

/// Decodes a file as editors save it. The result is UTF-8 without a byte order mark, also if the file
/// is UTF-16 with one. The bytes of any other file pass unchanged.
pub fn decoded(file: impl Read) -> impl BufRead {
    BufReader::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file))
}

/// Reads a whole [`decoded`] file as text.
///
/// ```
/// assert_eq!(ha_core::setting::read_text(&b"\xff\xfeo\0k\0"[..], 100)?, "ok");
/// # Ok::<_, std::io::Error>(())
/// ```
///
/// # Errors
/// `FileTooLarge` if the text has more than `most_bytes`, `InvalidData` if it is not UTF-8, and those of
/// `file`. No error shows the text.
pub fn read_text(file: impl Read, most_bytes: usize) -> io::Result<String> {
    let mut bytes = Vec::new();
    decoded(file).take((most_bytes as u64).saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() > most_bytes {
        return Err(io::Error::new(
            io::ErrorKind::FileTooLarge,
            format!("it has more than {most_bytes} bytes"),
        ));
    }
    String::from_utf8(bytes).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.split(|byte| *byte == b'\n').count();
        io::Error::new(io::ErrorKind::InvalidData, format!("line {line} is not UTF-8; save it as UTF-8"))
    })
}

/// Reads a whole [`decoded`] file whose format prescribes no encoding, such as PEM.
///
/// # Errors
/// If the file cannot be read.
pub fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    decoded(File::open(path)?).read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::{NO_DURATION, duration, password, read_text, trimmed};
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
    fn a_text_is_the_same_however_an_editor_has_saved_it() {
        let text = "ä\r\n🚒";
        let units = || "\u{feff}".encode_utf16().chain(text.encode_utf16());
        for file in [
            text.into(),
            format!("\u{feff}{text}").into_bytes(),
            units().flat_map(u16::to_le_bytes).collect(),
            units().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(read_text(&file[..], text.len()).unwrap(), text, "{file:?}");
            let error = read_text(&file[..], text.len() - 1).unwrap_err();
            assert_eq!(error.to_string(), "it has more than 7 bytes");
        }
        let error = read_text(&b"a\n\xe4"[..], 9).unwrap_err();
        assert_eq!(error.to_string(), "line 2 is not UTF-8; save it as UTF-8");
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
            ("1D 12H", 129_600_000),
            ("5 MIN", 300_000),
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
            ("s", NO_DURATION),
            ("trustno", NO_DURATION),
            ("PT10S", NO_DURATION),
            ("1,500ms", NO_DURATION),
            ("10M", NO_DURATION),
            ("10M 5s", NO_DURATION),
            ("10 years", NO_DURATION),
            ("1mo", NO_DURATION),
            ("30s1m", NO_DURATION),
            ("1s1s", NO_DURATION),
            ("1.2.3s", NO_DURATION),
            ("1.5d", NO_DURATION),
            ("99999999999999999999s", NO_DURATION),
            ("١s", NO_DURATION),
            ("-1s", "negative"),
            ("1s ago", "negative"),
            ("300000d", "500 years"),
        ] {
            let error = duration(text).unwrap_err().to_string();
            assert!(
                error.contains(reason)
                    && error.contains("like 10s, 500ms or 1m30s")
                    && !error.contains("trustno"),
                "{text:?}: {error}"
            );
        }
    }
}
