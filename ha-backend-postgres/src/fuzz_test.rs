//! Fuzz targets for the entries of an answer, and for the certificate of a server.

use ha_core::fuzz;

use crate::keys::Row;
use crate::tls::end_point;

#[test]
fn a_mutated_entry_is_read_or_refused_without_a_panic() {
    let packed = [&[0; 7][..], &[1], &[0xff; 24], &[0, 1], b"a", b"value"].concat();
    assert!(Row::parse(&packed).is_some_and(|row| row.tag == 1 && row.is_removal()));
    let collection = ha_core::spi::Collection::parse(&["c"]).unwrap();
    fuzz::run(|random| drop(Row::parse(&random.mutate(&packed)).map(|row| row.into_entry(&collection))));
}

#[test]
fn a_mutated_certificate_is_hashed_or_refused_without_a_panic() {
    // An empty body with its length in the long form, and the identifier of ECDSA with SHA-384.
    let certificate = [0x30, 15, 0x30, 0x81, 0, 0x30, 10, 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 3];
    assert_eq!(end_point(&certificate).map(|hash| hash.len()), Some(48));
    fuzz::run(|random| drop(end_point(&random.mutate(&certificate))));
}
