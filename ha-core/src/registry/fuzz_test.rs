//! The fuzz target for a page of a registry.

use bytes::Bytes;

use super::record::{Page, encode};
use crate::fuzz::{self, entry};
use crate::spi::SessionId;

#[test]
fn a_page_is_read_back_and_a_mutated_one_yields_no_more_bytes_than_it_has() {
    fuzz::run(|random| {
        let node = random.text();
        let given = random.list(4, |random| (random.text(), Bytes::from(random.text())));
        let given: Vec<_> = given.iter().map(|(key, value)| (key.as_str(), value)).collect();
        let encoded = encode(&node, &SessionId::parse("s").unwrap(), 3, &given);

        let page = Page::decode(&entry(encoded.clone())).unwrap();
        let read: Vec<_> = page.entries.iter().map(|entry| (entry.key(), entry.value())).collect();
        assert_eq!((&*page.node, page.initial, read), (node.as_str(), 3, given));

        let mutated = entry(random.mutate(&encoded));
        if let Some(page) = Page::decode(&mutated) {
            let bytes: usize = page.entries.iter().map(|entry| entry.value().len()).sum();
            assert!(bytes < mutated.value().len());
        }
    });
}
