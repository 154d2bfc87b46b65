//! Logging in by SASL with DIGEST-MD5 (RFC 2831), as ZooKeeper's servers do it.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};

use ha_core::Secret;
use md5::{Digest, Md5};

/// The service and host name that every server of ZooKeeper uses for DIGEST-MD5.
const SERVICE: &str = "zookeeper/zk-sasl-md5";
/// How often the nonce was used. Each login has a new one.
const COUNT: &str = "00000001";

/// The answer to a challenge, and the proof that a server with the same password returns.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) token: Vec<u8>,
    pub(super) expected: Vec<u8>,
}

/// Answers the challenge of a server; `None` if it is no challenge of DIGEST-MD5.
pub(super) fn respond(challenge: &[u8], user: &str, password: &Secret) -> Option<Response> {
    respond_as(SERVICE, challenge, (user, password), &unpredictable())
}

fn respond_as(
    service: &str,
    challenge: &[u8],
    (user, password): (&str, &Secret),
    own_nonce: &str,
) -> Option<Response> {
    let challenge = std::str::from_utf8(challenge).ok()?;
    let nonce = directive(challenge, "nonce")?;
    let realm = directive(challenge, "realm").unwrap_or_default();
    let secret = Md5::new()
        .chain_update(latin(user))
        .chain_update(b":")
        .chain_update(latin(&realm))
        .chain_update(b":")
        .chain_update(latin(password.expose()))
        .finalize();
    let session = Md5::new().chain_update(secret).chain_update(format!(":{nonce}:{own_nonce}")).finalize();
    let proof = |method: &str| {
        let method = hex::encode(Md5::digest(format!("{method}:{service}")));
        let text = format!("{}:{nonce}:{COUNT}:{own_nonce}:auth:{method}", hex::encode(session));
        hex::encode(Md5::digest(text))
    };
    let token = format!(
        "charset=utf-8,username=\"{}\",realm=\"{}\",nonce=\"{}\",nc={COUNT},cnonce=\"{own_nonce}\",\
         digest-uri=\"{service}\",maxbuf=65536,response={},qop=auth",
        quoted(user),
        quoted(&realm),
        quoted(&nonce),
        proof("AUTHENTICATE"),
    );
    Some(Response { token: token.into_bytes(), expected: format!("rspauth={}", proof("")).into_bytes() })
}

/// The value of `name` in a list such as `realm="a",nonce="b",qop=auth`.
fn directive(list: &str, name: &str) -> Option<String> {
    let mut rest = list;
    loop {
        let (key, behind) = rest.split_once('=')?;
        let mut value = String::new();
        let mut characters = behind.char_indices();
        let mut is_quoted = false;
        let end = loop {
            match characters.next() {
                None => break behind.len(),
                Some((at, ',')) if !is_quoted => break at,
                Some((_, '"')) => is_quoted = !is_quoted,
                Some((_, '\\')) if is_quoted => value.extend(characters.next().map(|(_, escaped)| escaped)),
                Some((_, character)) => value.push(character),
            }
        };
        if key.trim_matches([',', ' ']).eq_ignore_ascii_case(name) {
            return Some(value);
        }
        rest = &behind[end..];
    }
}

fn quoted(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"")
}

/// The bytes to hash: ISO 8859-1 if that has all the characters, otherwise UTF-8.
fn latin(text: &str) -> Vec<u8> {
    let latin: Result<Vec<u8>, _> =
        text.chars().map(|character| u8::try_from(u32::from(character))).collect();
    latin.unwrap_or_else(|_| text.as_bytes().to_vec())
}

/// A text that a server cannot predict. The operating system keys the standard library's hashers.
fn unpredictable() -> String {
    let word = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", word(), word())
}

#[cfg(test)]
mod tests {
    use super::{directive, latin, respond, respond_as, unpredictable};
    use ha_core::Secret;

    const CHALLENGE: &[u8] =
        br#"realm="zk-sasl-md5",nonce="a\"b,c=d",charset=utf-8,algorithm=md5-sess,qop="auth""#;

    #[test]
    fn a_challenge_is_read_as_it_is_quoted() {
        let text = std::str::from_utf8(CHALLENGE).unwrap();
        assert_eq!(directive(text, "realm").unwrap(), "zk-sasl-md5");
        assert_eq!(directive(text, "nonce").unwrap(), "a\"b,c=d");
        assert_eq!(directive(text, "QOP").unwrap(), "auth");
        assert_eq!(directive(text, "d"), None);
    }

    #[test]
    fn the_response_proves_the_password_without_showing_it() {
        let response =
            |password: &str| respond_as("s/h", CHALLENGE, ("app", &Secret::new(password)), "own").unwrap();
        let token = String::from_utf8(response("secret").token).unwrap();
        assert!(
            token.contains(r#"username="app",realm="zk-sasl-md5",nonce="a\"b,c=d",nc=00000001"#),
            "{token}"
        );
        assert!(!token.contains("secret"), "{token}");
        assert_ne!(response("secret"), response("Secret"));
    }

    #[test]
    fn the_example_of_the_standard_comes_out() {
        let challenge =
            br#"realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth",algorithm=md5-sess"#;
        let login = ("chris", &Secret::new("secret"));
        let response = respond_as("imap/elwood.innosoft.com", challenge, login, "OA6MHXh6VqTrRk").unwrap();
        let token = String::from_utf8(response.token).unwrap();
        assert!(token.contains("response=d388dad90d4bbd760a152321f2143af7"), "{token}");
        assert_eq!(response.expected, b"rspauth=ea40f60335c427b5527b84dbabcdfffd");
    }

    #[test]
    fn what_is_no_challenge_is_not_answered() {
        for challenge in [&b""[..], b"\xff", b"realm=\"x\"", b"=,=,=", b"nonce"] {
            assert_eq!(respond(challenge, "app", &Secret::new("secret")), None, "{challenge:?}");
        }
    }

    #[test]
    fn names_are_hashed_in_latin_letters_where_that_is_possible() {
        assert_eq!((latin("ü"), latin("€")), (vec![0xfc], "€".as_bytes().to_vec()));
        assert_ne!(unpredictable(), unpredictable());
    }
}
