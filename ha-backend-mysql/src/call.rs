//! The text of a call, and the rows of its answer.
//!
//! Arguments are numbers and hexadecimal literals, which mean the same in every `sql_mode` and
//! character set. Nothing is prepared, so a proxy may give each call another connection.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{Display, Write};

use ha_core::Error;
use ha_core::backend::{Places, RollbackState};
use ha_core::runtime::Instant;
use ha_core::spi::{Collection, Name};
use mysql_async::Value;

use crate::error::malformed;

/// A call of a procedure. The session adds the first five arguments, which all procedures have.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) operation: &'static str,
    pub(crate) procedure: &'static str,
    /// What the process knew of the store when it made the call.
    pub(crate) known: RollbackState,
    /// The further arguments, each behind a comma.
    pub(crate) arguments: String,
}

impl Call {
    pub(crate) fn number(mut self, number: impl Into<i128>) -> Self {
        _ = write!(self.arguments, ",{}", number.into().min(i64::MAX.into()));
        self
    }

    pub(crate) fn null(mut self) -> Self {
        self.arguments.push_str(",null");
        self
    }

    /// A list of numbers, separated by commas.
    pub(crate) fn list(mut self, numbers: impl IntoIterator<Item = u32>) -> Self {
        self.arguments.push_str(",'");
        join(&mut self.arguments, numbers);
        self.arguments.push('\'');
        self
    }

    /// An array of JSON, with an array of numbers for each row.
    pub(crate) fn rows<const N: usize>(mut self, rows: &[[i64; N]]) -> Self {
        self.arguments.push_str(",'[");
        for (at, row) in rows.iter().enumerate() {
            self.arguments.push_str(if at == 0 { "[" } else { ",[" });
            join(&mut self.arguments, row);
            self.arguments.push(']');
        }
        self.arguments.push_str("]'");
        self
    }

    pub(crate) fn bytes(mut self, bytes: &[u8]) -> Self {
        self.arguments.push(',');
        self.arguments.push_str(&literal(bytes));
        self
    }
}

fn join(text: &mut String, numbers: impl IntoIterator<Item = impl Display>) {
    for (at, number) in numbers.into_iter().enumerate() {
        _ = write!(text, "{}{number}", if at == 0 { "" } else { "," });
    }
}

pub(crate) fn literal(bytes: &[u8]) -> String {
    format!("x'{}'", hex::encode(bytes))
}

/// The places, names and values of a call, in one argument. The other arguments have ranges of it.
#[derive(Debug)]
pub(crate) struct Data<'a> {
    places: &'a Places,
    bytes: Vec<u8>,
    /// The range of each place that is in `bytes`.
    ranges: BTreeMap<Collection, [i64; 2]>,
}

impl<'a> Data<'a> {
    pub(crate) fn new(places: &'a Places) -> Self {
        Self { places, bytes: Vec::new(), ranges: BTreeMap::new() }
    }

    pub(crate) fn place(&self, collection: &Collection) -> Vec<u8> {
        self.places.place(collection.segments())
    }

    /// Returns the range of the place of `collection`.
    pub(crate) fn add_place(&mut self, collection: &Collection) -> [i64; 2] {
        if !self.ranges.contains_key(collection) {
            let range = self.add(&self.place(collection));
            self.ranges.insert(collection.clone(), range);
        }
        self.ranges[collection]
    }

    /// Returns the ranges of the place and of the name. The name is at the end.
    pub(crate) fn add_key(&mut self, collection: &Collection, name: &Name) -> [i64; 4] {
        let [place_at, place_bytes] = self.add_place(collection);
        let [name_at, name_bytes] = self.add(name.as_str().as_bytes());
        [place_at, place_bytes, name_at, name_bytes]
    }

    /// Appends `bytes`. Returns their position, which begins at 1, and their length.
    pub(crate) fn add(&mut self, bytes: &[u8]) -> [i64; 2] {
        let range = [self.bytes.len() + 1, bytes.len()].map(bigint);
        self.bytes.extend_from_slice(bytes);
        range
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }
}

/// A number as a `bigint`. No stored one is as large as those that do not fit.
pub(crate) fn bigint(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

/// The results of a request, in order.
#[derive(Debug)]
pub(crate) struct Results {
    pub(crate) operation: &'static str,
    /// When the request was sent.
    pub(crate) sent: Instant,
    pub(crate) sets: VecDeque<Vec<Row>>,
}

impl Results {
    pub(crate) fn rows(&mut self) -> Result<Vec<Row>, Error> {
        self.sets.pop_front().ok_or_else(|| malformed(self.operation))
    }

    pub(crate) fn row(&mut self) -> Result<Row, Error> {
        self.rows()?.pop().ok_or_else(|| malformed(self.operation))
    }
}

/// The unread columns of a row.
#[derive(Debug)]
pub(crate) struct Row {
    operation: &'static str,
    columns: std::vec::IntoIter<Value>,
}

impl Row {
    pub(crate) fn new(operation: &'static str, columns: Vec<Value>) -> Self {
        Self { operation, columns: columns.into_iter() }
    }

    pub(crate) fn optional_bytes(&mut self) -> Result<Option<Vec<u8>>, Error> {
        match self.columns.next() {
            Some(Value::Bytes(bytes)) => Ok(Some(bytes)),
            Some(Value::NULL) => Ok(None),
            _ => Err(self.malformed()),
        }
    }

    pub(crate) fn bytes(&mut self) -> Result<Vec<u8>, Error> {
        self.optional_bytes()?.ok_or_else(|| self.malformed())
    }

    pub(crate) fn text(&mut self) -> Result<String, Error> {
        String::from_utf8(self.bytes()?).ok().ok_or_else(|| self.malformed())
    }

    pub(crate) fn optional_number(&mut self) -> Result<Option<u64>, Error> {
        let Some(digits) = self.optional_bytes()? else { return Ok(None) };
        let number = str::from_utf8(&digits).ok().and_then(|digits| digits.parse().ok());
        number.map(Some).ok_or_else(|| self.malformed())
    }

    pub(crate) fn number(&mut self) -> Result<u64, Error> {
        self.optional_number()?.ok_or_else(|| self.malformed())
    }

    /// Takes the last column.
    pub(crate) fn last_number(&mut self) -> Result<u64, Error> {
        Self::new(self.operation, Vec::from_iter(self.columns.next_back())).number()
    }

    pub(crate) fn malformed(&self) -> Error {
        malformed(self.operation)
    }
}
