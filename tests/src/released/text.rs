//! A readable text format for lines of arbitrary byte strings, called words.
//!
//! A word of printable ASCII without spaces, quotes and backslashes is written as it is. Any other
//! word is quoted, with unprintable bytes as `\xHH`, as `redis-cli` does. A line that starts with
//! `#` is a comment.

/// Formats `words` as one line.
pub fn line<W: AsRef<[u8]>>(words: impl IntoIterator<Item = W>) -> String {
    let words: Vec<String> = words.into_iter().map(|word| quote(word.as_ref())).collect();
    words.join(" ")
}

/// Parses the words of each line.
///
/// # Panics
/// If a quote is not closed, or an escape is invalid.
pub fn lines(text: &str) -> impl Iterator<Item = Vec<Vec<u8>>> {
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| words(line).unwrap_or_else(|| panic!("invalid quoting in the line {line}")))
}

fn quote(word: &[u8]) -> String {
    let is_plain = |byte: &u8| byte.is_ascii_graphic() && !b"\"\\".contains(byte);
    if !word.is_empty() && word[0] != b'#' && word.iter().all(is_plain) {
        return String::from_utf8_lossy(word).into_owned();
    }
    let mut quoted = String::from('"');
    for byte in word {
        match byte {
            b'"' | b'\\' => quoted.extend(['\\', char::from(*byte)]),
            b' '..=b'~' => quoted.push(char::from(*byte)),
            _ => quoted.push_str(&format!("\\x{byte:02x}")),
        }
    }
    quoted.push('"');
    quoted
}

fn words(line: &str) -> Option<Vec<Vec<u8>>> {
    let (mut words, mut rest) = (Vec::new(), line.trim_start());
    while !rest.is_empty() {
        let (word, behind) = match rest.strip_prefix('"') {
            Some(quoted) => unquote(quoted)?,
            None => {
                let end = rest.find(' ').unwrap_or(rest.len());
                (rest.as_bytes()[..end].to_vec(), &rest[end..])
            }
        };
        words.push(word);
        rest = behind.trim_start();
    }
    Some(words)
}

/// Parses a word up to its closing quote, and returns it with the rest of the line.
fn unquote(text: &str) -> Option<(Vec<u8>, &str)> {
    let (mut word, mut at) = (Vec::new(), 0);
    loop {
        match text.as_bytes().get(at)? {
            b'"' => return Some((word, &text[at + 1..])),
            b'\\' if text.as_bytes().get(at + 1)? == &b'x' => {
                word.push(u8::from_str_radix(text.get(at + 2..at + 4)?, 16).ok()?);
                at += 4;
            }
            b'\\' => {
                word.push(*text.as_bytes().get(at + 1)?);
                at += 2;
            }
            byte => {
                word.push(*byte);
                at += 1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{line, lines};

    #[test]
    fn any_bytes_are_read_as_they_were_written() {
        let all: Vec<u8> = (0..=255).collect();
        let words = [b"plain".to_vec(), Vec::new(), b"#no comment".to_vec(), br#"{"a": "\"}"#.to_vec(), all];
        let text = format!("# a comment\n\n{}\n", line(&words));
        assert_eq!(lines(&text).collect::<Vec<_>>(), [words]);
    }

    #[test]
    fn a_word_is_quoted_only_where_it_has_to_be() {
        assert_eq!(
            line(["lock/deploy", "{'a':1}", "two words", "\u{1}"]),
            r#"lock/deploy {'a':1} "two words" "\x01""#
        );
    }
}
