//! Rows and arrays in the binary format of PostgreSQL. `sql/types.sql` declares the rows.
//!
//! The client library can do this only after it has looked the types up with prepared statements,
//! which a pooler may not support.

use std::error::Error;

use bytes::{Buf, BufMut, BytesMut};
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, to_sql_checked};

/// The type that each field and element claims to have. Since version 14 the server compares only
/// the ids of built-in types, because all others differ from one database to the next.
const ANY_TYPE: u32 = u32::MAX;

/// A value that can be sent.
pub(crate) trait Encode {
    /// Appends the value, without its length.
    fn encode(&self, out: &mut BytesMut) -> IsNull;
}

/// A value that can be received. Each method returns `None` for malformed input.
pub(crate) trait Decode: Sized {
    fn decode(bytes: &[u8]) -> Option<Self>;

    fn null() -> Option<Self> {
        None
    }
}

/// Appends a row with these `fields`.
pub(crate) fn row(out: &mut BytesMut, fields: &[&dyn Encode]) -> IsNull {
    out.put_i32(count(fields.len()));
    for field in fields {
        out.put_u32(ANY_TYPE);
        with_length(out, *field);
    }
    IsNull::No
}

fn with_length(out: &mut BytesMut, value: &(impl Encode + ?Sized)) {
    let start = out.len();
    out.put_i32(-1);
    if let IsNull::No = value.encode(out) {
        let length = count(out.len() - start - 4);
        out[start..start + 4].copy_from_slice(&length.to_be_bytes());
    }
}

/// A message of the protocol is shorter than 2 GB, and the client refuses a longer one.
fn count(number: usize) -> i32 {
    number.try_into().unwrap_or(i32::MAX)
}

/// The fields of a received row that were not read yet.
pub(crate) struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    pub(crate) fn of(row: &'a [u8]) -> Option<Self> {
        row.get(4..).map(Self)
    }

    pub(crate) fn read<T: Decode>(&mut self) -> Option<T> {
        let _type = self.0.try_get_u32().ok()?;
        next_value(&mut self.0)
    }
}

fn next_value<T: Decode>(bytes: &mut &[u8]) -> Option<T> {
    let Ok(length) = usize::try_from(bytes.try_get_i32().ok()?) else { return T::null() };
    T::decode(bytes.split_off(..length)?)
}

impl Encode for [u8] {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        out.put_slice(self);
        IsNull::No
    }
}

impl Encode for str {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        self.as_bytes().encode(out)
    }
}

impl Encode for bool {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        [u8::from(*self)].encode(out)
    }
}

impl Encode for i32 {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        self.to_be_bytes().encode(out)
    }
}

impl Encode for i64 {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        self.to_be_bytes().encode(out)
    }
}

impl<T: Encode + ?Sized> Encode for &T {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        T::encode(self, out)
    }
}

impl<T: Encode> Encode for Option<T> {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        self.as_ref().map_or(IsNull::Yes, |value| value.encode(out))
    }
}

impl<T> Encode for Vec<T>
where
    [T]: Encode,
{
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        self.as_slice().encode(out)
    }
}

impl<T: Encode> Encode for [T] {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        let (dimensions, has_nulls, first_index) = (1, 0, 1);
        out.put_i32(dimensions);
        out.put_i32(has_nulls);
        out.put_u32(ANY_TYPE);
        out.put_i32(count(self.len()));
        out.put_i32(first_index);
        self.iter().for_each(|element| with_length(out, element));
        IsNull::No
    }
}

impl Decode for bool {
    fn decode(bytes: &[u8]) -> Option<Self> {
        Some(*bytes.first()? != 0)
    }
}

impl Decode for i32 {
    fn decode(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self::from_be_bytes)
    }
}

impl Decode for i64 {
    fn decode(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self::from_be_bytes)
    }
}

impl Decode for u64 {
    fn decode(bytes: &[u8]) -> Option<Self> {
        i64::decode(bytes)?.try_into().ok()
    }
}

impl Decode for bytes::Bytes {
    fn decode(bytes: &[u8]) -> Option<Self> {
        Some(Self::copy_from_slice(bytes))
    }
}

impl<T: Decode> Decode for Option<T> {
    fn decode(bytes: &[u8]) -> Option<Self> {
        T::decode(bytes).map(Some)
    }

    fn null() -> Option<Self> {
        Some(None)
    }
}

impl<T: Decode> Decode for Vec<T> {
    fn decode(mut bytes: &[u8]) -> Option<Self> {
        let (dimensions, _has_nulls) = (bytes.try_get_i32().ok()?, bytes.try_get_i32().ok()?);
        let _type = bytes.try_get_u32().ok()?;
        if dimensions == 0 {
            return Some(Self::new());
        }
        let (length, _first_index) = (bytes.try_get_i32().ok()?, bytes.try_get_i32().ok()?);
        (0..length).map(|_| next_value(&mut bytes)).collect()
    }
}

/// An encoded argument of a procedure. The server infers its type.
#[derive(Debug)]
pub(crate) struct Argument(Option<BytesMut>);

impl Argument {
    pub(crate) fn new(value: impl Encode) -> Self {
        let mut bytes = BytesMut::new();
        Self(matches!(value.encode(&mut bytes), IsNull::No).then_some(bytes))
    }
}

impl ToSql for Argument {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        Ok(self.0.as_deref().encode(out))
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

/// A column of the type `record`, as it was received.
pub(crate) struct Record<'a>(pub(crate) &'a [u8]);

impl<'a> FromSql<'a> for Record<'a> {
    fn from_sql(_: &Type, bytes: &'a [u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self(bytes))
    }

    fn accepts(of: &Type) -> bool {
        *of == Type::RECORD
    }
}
