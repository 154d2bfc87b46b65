//! Takes: the server chooses the items that a worker claims, in `sql/takes.sql`.

use std::fmt::Display;

use bytes::Bytes;
use ha_core::Error;
use ha_core::spi::{Collection, Key, Name, Naming, Operation, Revision, Stamp, Take, Wanted};

use crate::call::{Data, Row};
use crate::txn::Kind;

/// How many fields a take has.
pub(crate) const FIELDS: usize = 25;
/// These bytes follow each field and each take. Neither UTF-8 nor a place contains them.
const FIELD_END: u8 = 0xfe;
const TAKE_END: u8 = 0xfd;

/// The takes of one call.
#[derive(Debug, Default)]
pub(crate) struct Takes {
    fields: Vec<u8>,
    /// The transaction of each.
    parts: Vec<usize>,
    /// The collections that they may write, each with its place.
    collections: Vec<(Vec<u8>, Collection)>,
}

/// What a take has done.
#[derive(Debug, Default)]
pub(crate) struct Taken {
    pub(crate) part: usize,
    pub(crate) operations: Vec<Operation>,
    /// How many items it has claimed.
    pub(crate) items: u64,
}

impl Takes {
    /// Adds the take of the transaction `part`. The numbers are those of the fields in `hatk_take_v2`.
    pub(crate) fn add(&mut self, data: &mut Data<'_>, part: usize, take: &Take, wanted: &Wanted) {
        let int = |number: usize| number.min(i32::MAX as usize - 1);
        let [items_at, items_bytes] = data.add_place(&wanted.items);
        // 1 to 4
        self.text(part);
        self.place(data, &wanted.ready);
        self.place(data, &wanted.later);
        self.text(format_args!("{items_at},{items_bytes}"));
        // 5 to 8
        self.text(int(wanted.items_max));
        self.text(int(wanted.operations_max / 2));
        self.text(wanted.bytes_max);
        self.text(u8::from(wanted.takes_suspect));
        // 9 to 11. In the name of a list a '-' follows the time, and '.' is the next character.
        self.text(format_args!("{:012x}.", wanted.now));
        self.text(int(wanted.items_max.max(Wanted::LATER_LISTS)) + 1);
        self.text(u8::from(wanted.is_sorted));
        // 12 to 14
        self.write(data, part, take.record(), None);
        // 15 to 18
        self.write(data, part, wanted.entry.key(), Some(&wanted.entry));
        self.text(hex::encode(wanted.announcement.as_deref().unwrap_or_default()));
        // 19 to 25
        self.write(data, part, &wanted.tally, wanted.tally_stamp.as_ref());
        self.text(u8::from(wanted.is_tally_changed));
        let [ready, claimed, unchanged @ ..] = wanted.counts;
        self.text(ready);
        self.text(claimed);
        self.text(hex::encode(Vec::from_iter(unchanged.into_iter().flat_map(signed_number))));
        self.fields.push(TAKE_END);
        self.parts.push(part);
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.fields
    }

    /// Reads the last columns of a commit's answer. `known` is the length of the data of the call.
    pub(crate) fn read(&self, row: &mut Row, known: usize) -> Result<Vec<Taken>, Error> {
        let steps = row.text()?;
        let added = Bytes::from(row.bytes()?);
        let counts = row.text()?;
        self.parse(&steps, &added, &counts, known).ok_or_else(|| row.malformed())
    }

    fn parse(&self, steps: &str, added: &Bytes, counts: &str, known: usize) -> Option<Vec<Taken>> {
        let mut counts = counts.split(',');
        let of_part = |part: &usize| {
            Some(Taken { part: *part, items: counts.next()?.parse().ok()?, ..Taken::default() })
        };
        let mut all: Vec<Taken> = self.parts.iter().map(of_part).collect::<Option<_>>()?;
        for step in steps.split_terminator(']') {
            let numbers = step.strip_prefix(",[")?.split(',').map(|number| number.parse().ok());
            let numbers: [u64; 9] = numbers.collect::<Option<Vec<_>>>()?.try_into().ok()?;
            let [place_at, place_bytes, name_at, name_bytes, value_bytes, kind, part, created, modified] =
                numbers;
            let range = |at: u64, bytes: u64| {
                let start = usize::try_from(at).ok()?.checked_sub(known + 1)?;
                Some(added.slice_ref(added.get(start..)?.get(..usize::try_from(bytes).ok()?)?))
            };
            let place = range(place_at, place_bytes)?;
            let (_, collection) = self.collections.iter().find(|(own, _)| *own == place)?;
            let key = collection.key(Name::parse(str::from_utf8(&range(name_at, name_bytes)?).ok()?).ok()?);
            let value = range(name_at.checked_add(name_bytes)?, value_bytes)?;
            let stamp =
                Stamp::new(key.clone(), Revision::new(created), Revision::new(modified), Bytes::new());
            let operation = match kind {
                _ if kind == Kind::Create as u64 => {
                    Operation::Create { key, value, owned: false, naming: Naming::Unique }
                }
                _ if kind == Kind::Update as u64 => Operation::Update { stamp, value },
                _ => Operation::Delete { stamp },
            };
            all.iter_mut().find(|taken| taken.part as u64 == part)?.operations.push(operation);
        }
        Some(all)
    }

    /// Three fields: the place and the name of `key`, and the last numbers of the step that writes it.
    fn write(&mut self, data: &Data<'_>, part: usize, key: &Key, stamp: Option<&Stamp>) {
        self.place(data, key.collection());
        self.text(key.name().as_str());
        let kind = if stamp.is_some() { Kind::Update } else { Kind::Create } as u8;
        let [created, modified] =
            stamp.map_or([0, 0], |it| [it.created(), it.modified()].map(Revision::as_u64));
        self.text(format_args!("{kind},{part},{created},{modified}"));
    }

    fn place(&mut self, data: &Data<'_>, collection: &Collection) {
        let place = data.place(collection);
        self.fields.extend(place.iter().chain(&[FIELD_END]));
        self.collections.push((place, collection.clone()));
    }

    fn text(&mut self, text: impl Display) {
        self.fields.extend(text.to_string().bytes().chain([FIELD_END]));
    }
}

/// A count of a tally, in the format that [`Wanted`] describes.
fn signed_number(count: i64) -> Vec<u8> {
    let mut number = (count << 1 ^ count >> 63).cast_unsigned();
    let mut bytes = Vec::new();
    while number > 127 {
        bytes.push(number.to_le_bytes()[0] | 128);
        number >>= 7;
    }
    bytes.push(number.to_le_bytes()[0]);
    bytes
}
