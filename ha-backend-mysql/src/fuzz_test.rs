//! Fuzz targets for the rows of an answer, and for a URL.

use ha_core::fuzz;
use ha_core::spi::Collection;
use mysql_async::Value;

use crate::call::Row;
use crate::{MysqlConfig, page};

#[test]
fn mutated_entries_are_read_or_refused_without_a_panic() {
    let collection = Collection::parse(&["c"]).unwrap();
    let entries = |text: &[u8]| {
        let column = |bytes: &[u8]| if bytes.is_empty() { Value::NULL } else { Value::Bytes(bytes.to_vec()) };
        let columns = text.split(|byte| *byte == b',').map(column);
        page::entries(&collection, vec![Row::new("list", columns.collect())])
    };
    let row = b"name,9223372036854775807,18446744073709551615,3,value";
    assert_eq!(entries(row).unwrap()[0].value(), "value");
    fuzz::run(|random| drop(entries(&random.mutate(row))));
}

#[test]
fn a_mutated_url_is_read_or_refused_without_a_panic() {
    let read = |url: &str| MysqlConfig::from_url(&url.parse()?);
    let url =
        "mysql+pymysql://app:secret@db1,[::1]:3307/app?charset=utf8&timeout=5&poll=1s&ssl_mode=disabled";
    assert!(read(url).is_ok());
    fuzz::run(|random| drop(read(&random.mutate_text(url))));
}
