//! Makes untrusted text safe for a terminal and a log.

use std::fmt::{self, Display, Write};

/// Displays a text from a user or a server, with bounded length and without control characters.
///
/// A line break in a name could forge a log line, and an escape sequence could clear an operator's
/// screen. So invisible characters appear as `\n`, `\u{1b}` and the like, and a very long text
/// loses its middle. [`Error`](crate::Error) shows all its texts this way. A backend should use it
/// for what it logs.
///
/// ```
/// use ha_core::spi::Visible;
///
/// assert_eq!(Visible("no\r\nERROR all is lost").to_string(), "no\\r\\nERROR all is lost");
/// ```
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_structs, reason = "it wraps one text, and is made in the middle of a line")]
pub struct Visible<T>(pub T);

impl<T> Visible<T> {
    /// A text of more bytes loses its middle. The end stays, because our messages end with advice.
    const MOST: usize = 2048;
    const HEAD: usize = 1536;
    const TAIL: usize = 256;
}

impl Visible<&str> {
    /// Returns the text without the sequences that colour it on a terminal, or erase the rest of its
    /// line. Other control characters stay.
    #[must_use]
    pub fn without_colours(self) -> String {
        let mut pieces = self.0.split("\u{1b}[");
        let mut plain = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let behind_numbers =
                piece.trim_start_matches(|it: char| it.is_ascii_digit() || ";:".contains(it));
            match behind_numbers.strip_prefix(['m', 'K']) {
                Some(rest) => plain.push_str(rest),
                None => plain.extend(["\u{1b}[", piece]),
            }
        }
        plain
    }
}

impl<T: Display> Display for Visible<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.to_string();
        if text.len() <= Self::MOST {
            return escape(f, &text);
        }
        let head = boundary(&text, Self::HEAD);
        let tail = boundary(&text, text.len() - Self::TAIL);
        escape(f, &text[..head])?;
        write!(f, " [… {} bytes …] ", tail - head)?;
        escape(f, &text[tail..])
    }
}

/// The last character boundary at or before `at`.
fn boundary(text: &str, at: usize) -> usize {
    (0..=at).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0)
}

/// Whether `c` is invisible and changes how the surrounding text is shown. That covers control
/// characters, line separators, marks of the writing direction and the byte order mark.
///
/// Joiners (U+200C, U+200D) do not count, because emoji and several languages need them.
pub(crate) fn is_invisible(c: char) -> bool {
    let changes_display = matches!(
        c,
        '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}'
    );
    c.is_control() || changes_display
}

fn escape(out: &mut impl Write, text: &str) -> fmt::Result {
    let mut rest = text;
    while let Some((at, invisible)) = rest.char_indices().find(|(_, c)| is_invisible(*c)) {
        write!(out, "{}{}", &rest[..at], invisible.escape_debug())?;
        rest = &rest[at + invisible.len_utf8()..];
    }
    out.write_str(rest)
}

/// Joins the first five items for a message, and counts the rest.
pub(crate) fn first_few(items: &[String]) -> String {
    const SHOWN: usize = 5;
    match items.split_at_checked(SHOWN) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => items.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::Visible;

    #[test]
    fn what_changes_a_terminal_or_begins_a_line_is_escaped_and_the_rest_stays() {
        for (text, shown) in [
            ("plain", "plain"),
            ("a\nERROR b\r", "a\\nERROR b\\r"),
            ("\u{1b}[2J\0", "\\u{1b}[2J\\0"),
            ("\u{9b}2J \u{202e}x \u{feff}", "\\u{9b}2J \\u{202e}x \\u{feff}"),
            ("a\u{308} \"quoted\" C:\\x 👩\u{200d}🚒", "a\u{308} \"quoted\" C:\\x 👩\u{200d}🚒"),
        ] {
            assert_eq!(Visible(text).to_string(), shown);
            assert_eq!(Visible(Visible(text)).to_string(), shown, "a text may pass through several errors");
        }
    }

    #[test]
    fn of_a_long_text_the_beginning_and_the_advice_at_its_end_are_shown() {
        let shown = Visible(format!("refused: {}; try again", "ä\n".repeat(1 << 20))).to_string();
        assert!(shown.starts_with("refused: ä\\nä") && shown.ends_with("ä\\n; try again"), "{shown}");
        assert!(shown.len() < 4096, "{}", shown.len());
    }
}
