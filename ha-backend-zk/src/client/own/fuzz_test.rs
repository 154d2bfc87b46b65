//! Fuzz targets for what a server of ZooKeeper sends.

use ha_core::Secret;
use ha_core::fuzz::{self, Random};

use super::jute::{Decoder, Encoder};
use super::sasl;
use crate::keys;

#[test]
fn fields_are_read_back_and_a_mutated_list_is_no_longer_than_its_answer() {
    fuzz::run(|random| {
        let (number, bytes) = (random.number().cast_signed(), random.bytes());
        let texts = random.list(5, Random::text);
        let head = Encoder::bare().long(number).bytes(&bytes).int(texts.len() as i32);
        let wire = texts.iter().fold(head, |request, text| request.text(text)).seal().split_off(4);
        let read = |wire: &[u8]| {
            let mut answer = Decoder::new(wire.to_vec().into());
            (answer.long(), answer.bytes(), answer.texts())
        };
        assert_eq!(read(&wire), (Ok(number), Ok(bytes.into()), Ok(texts)));
        let mutated = random.mutate(&wire);
        assert!(read(&mutated).2.unwrap_or_default().len() <= mutated.len() / 4);
    });
}

#[test]
fn no_challenge_is_answered_with_the_password() {
    let challenge = br#"realm="zk-sasl-md5",nonce="a\"b,c=d",charset=utf-8,qop="auth""#;
    let respond = |challenge: &[u8]| sasl::respond(challenge, "app", &Secret::new("trustno1"));
    assert!(respond(challenge).is_some());
    fuzz::run(|random| {
        if let Some(response) = respond(&random.mutate(challenge)) {
            assert!(!String::from_utf8_lossy(&response.token).contains("trustno1"));
        }
    });
}

#[test]
fn a_value_is_read_back_and_a_mutated_one_names_no_other_path() {
    fuzz::run(|random| {
        let (companion, bytes) = (random.pick(&["", "100037c1e0a0004.1a.0"]), random.bytes());
        let sealed = keys::seal(companion, &bytes);
        assert!(!keys::open(&random.mutate(&sealed).into()).companion.contains('/'));
        let stored = keys::open(&sealed.into());
        assert_eq!((&*stored.companion, &*stored.value), (companion, &*bytes));
    });
}
