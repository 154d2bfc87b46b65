//! The fuzz target of the parser of exports.

use std::collections::BTreeMap;

use super::file::{End, FileReader, FileWriter, Header, VERSION};
use super::read::Batch;
use super::rules::rule_of;
use crate::error::Error;
use crate::fuzz::{self, Random};
use crate::names::{Collection, Name};

fn batches(random: &mut Random) -> Vec<Batch> {
    let name = |random: &mut Random| Name::parse(&format!("n{}", random.text())).unwrap();
    let mut batches = BTreeMap::new();
    for _ in 0..random.below(4) {
        let own = name(random);
        let segments = [&["store", own.as_str()][..], &["work", own.as_str(), "keyed", "item"]];
        let collection = Collection::parse(random.pick(&segments)).unwrap();
        let entries = (0..=random.below(3)).map(|_| (name(random), random.bytes().into())).collect();
        let rule = rule_of(&collection).unwrap();
        batches.insert(collection.clone(), Batch { collection, rule, entries });
    }
    batches.into_values().collect()
}

fn read(file: &[u8]) -> Result<(Header, Vec<Batch>, End), Error> {
    let mut file = crate::setting::decoded(file);
    let (mut reader, mut batches) = (FileReader::begin(&mut file)?, Vec::new());
    while let Some(batch) = reader.next(&mut file)? {
        batches.push(batch);
    }
    Ok((reader.header, batches, reader.end.unwrap().0))
}

#[test]
fn an_export_is_read_whole_or_refused() {
    fuzz::run(|random| {
        let header = Header { version: VERSION, namespace: random.text(), ..Header::default() };
        let (batches, mut file) = (batches(random), Vec::new());
        let entries = batches.iter().map(|batch| batch.entries.len() as u64).sum();
        let end = End { entries, last_token: random.number() };
        let mut writer = FileWriter::begin(&mut file, header.clone()).unwrap();
        batches.iter().for_each(|batch| writer.write(batch).unwrap());
        writer.end(end).unwrap();
        let whole = (header, batches, end);
        assert_eq!(read(&file).unwrap(), whole);

        let from_windows = format!("\u{feff}{}\r\n", String::from_utf8_lossy(&file).replace('\n', "\r\n"));
        assert_eq!(read(from_windows.as_bytes()).unwrap(), whole);
        // Only the last line break may be missing.
        assert!(read(&file[..random.below(file.len() - 1)]).is_err());
        if let Ok(found) = read(&random.mutate(&file)) {
            assert_eq!(found, whole);
        }
    });
}
