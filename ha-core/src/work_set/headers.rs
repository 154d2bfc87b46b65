//! The headers of an item, and how they are stored behind its payload.
//!
//! Headers are stored as white space, which a reader of JSON skips. So a worker of a release
//! without headers reads the payload as ever, and keeps the headers when it retries, rescues or
//! redrives the item. No other part of a record survives all of that.
//!
//! The payload never ends in white space. A line feed follows it, then the headers as a JSON
//! object. Each byte of that object takes four characters of [`DIGITS`], the highest two bits
//! first.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::error::{Error, ErrorKind};

/// Strings that are stored with an item in addition to its payload, such as the context of a trace.
pub type Headers = BTreeMap<String, String>;

/// The largest size of the headers of an item, in bytes of JSON.
pub(super) const HEADER_BYTES: usize = 4 * 1024;
const DIGITS: [u8; 4] = *b" \t\r\n";

/// Returns `payload` with the headers of the item `id` behind it.
pub(super) fn append(payload: Bytes, headers: &Headers, id: &str) -> Result<Bytes, Error> {
    if headers.is_empty() {
        return Ok(payload);
    }
    let json = serde_json::to_vec(headers).unwrap_or_default();
    if json.len() > HEADER_BYTES {
        return Err(Error::new(ErrorKind::TooLarge, "add item").on(format_args!("{id:?}")).because(
            format_args!(
                "its headers have {} bytes as JSON, at most {HEADER_BYTES} fit; put larger data into the payload",
                json.len()
            ),
        ));
    }
    let digits =
        json.iter().flat_map(|byte| [6, 4, 2, 0].map(|shift| DIGITS[usize::from(byte >> shift & 3)]));
    Ok(payload.iter().copied().chain([b'\n']).chain(digits).collect())
}

/// The headers behind a stored payload. There are none if any other white space follows it.
pub(super) fn of(payload: &[u8]) -> Headers {
    let digit = |byte: &u8| (0..).zip(DIGITS).find_map(|(value, digit)| (digit == *byte).then_some(value));
    let end = payload.iter().rposition(|byte| digit(byte).is_none()).map_or(0, |last| last + 1);
    let Some(digits) = payload[end..].strip_prefix(b"\n") else { return Headers::new() };
    let byte = |digits: &[u8]| digits.iter().filter_map(digit).fold(0, |byte: u8, bits: u8| byte << 2 | bits);
    serde_json::from_slice(&digits.chunks(4).map(byte).collect::<Vec<_>>()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{HEADER_BYTES, Headers, append, of};
    use bytes::Bytes;
    use serde_json::value::RawValue;

    #[test]
    fn headers_are_read_back_and_a_reader_of_the_payload_does_not_see_them() {
        let headers =
            Headers::from([("traceparent".into(), "00-ab-01".into()), ("ü \n".into(), String::new())]);
        for json in ["1", "\"text \"", "{\"a\": [null]}"] {
            let stored = append(Bytes::from(json), &headers, "i").unwrap();
            assert_eq!(of(&stored), headers);
            assert_eq!(serde_json::from_slice::<&RawValue>(&stored).unwrap().get(), json);
            assert!(of(json.as_bytes()).is_empty() && of(format!("{json}\n ").as_bytes()).is_empty());
        }
    }

    #[test]
    fn the_stored_form_stays() {
        let stored = append(Bytes::from("1"), &Headers::from([(String::new(), String::new())]), "i").unwrap();
        assert_eq!(stored, "1\n\t\n\r\n \r \r \r \r \n\r\r \r \r \r \r\t\n\n\t");
    }

    #[test]
    fn oversized_headers_are_refused_with_their_size() {
        let headers = Headers::from([("a".into(), "b".repeat(HEADER_BYTES))]);
        let error = append(Bytes::from("1"), &headers, "i").unwrap_err().to_string();
        assert!(error.contains("4104 bytes") && error.contains("at most 4096"), "{error}");
    }
}
