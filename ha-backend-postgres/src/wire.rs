//! Rows and arrays in the binary format of PostgreSQL. `sql/types.sql` declares the rows.
//!
//! The client library can do this only after it has looked the types up with prepared statements,
//! which a pooler may not support.

use std::error::Error;
use std::fmt;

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

/// A value that can be received.
pub(crate) trait Decode: Sized {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch>;

    fn null() -> Result<Self, Mismatch> {
        Err(Mismatch::new("it is null"))
    }
}

/// How an answer differs from what this release expects.
#[derive(Debug)]
pub(crate) struct Mismatch(String);

impl Mismatch {
    pub(crate) fn new(what: impl fmt::Display) -> Self {
        Self(what.to_string())
    }

    fn truncated() -> Self {
        Self::new("it is missing or cut short")
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<bytes::TryGetError> for Mismatch {
    fn from(_: bytes::TryGetError) -> Self {
        Self::truncated()
    }
}

/// Declares a struct that is `sent` or `received` as a composite type of the schema.
///
/// The protocol carries no names of fields. So each such struct gets a test, which compares the names
/// and the order of its fields with the `create type` in `sql/`.
macro_rules! composite {
    (
        $(#[$meta:meta])*
        $visibility:vis struct $name:ident $(<$lifetime:lifetime>)?, $direction:ident as ha.$sql:ident {
            $($(#[$field_meta:meta])* $field_visibility:vis $field:ident: $type:ty,)*
        }
    ) => {
        $(#[$meta])*
        $visibility struct $name $(<$lifetime>)? { $($(#[$field_meta])* $field_visibility $field: $type,)* }

        $crate::wire::composite!(@$direction $name $(<$lifetime>)?, $sql, $($field)*);

        #[cfg(test)]
        mod $sql {
            #[test]
            fn has_the_fields_of_its_type_in_the_schema() {
                assert_eq!($crate::wire::tests::fields_of(stringify!($sql)), [$(stringify!($field)),*]);
            }
        }
    };
    (@sent $name:ident $(<$lifetime:lifetime>)?, $sql:ident, $($field:ident)*) => {
        impl $(<$lifetime>)? $crate::wire::Encode for $name $(<$lifetime>)? {
            fn encode(&self, out: &mut bytes::BytesMut) -> tokio_postgres::types::IsNull {
                $crate::wire::row(out, &[$(&self.$field),*])
            }
        }
    };
    (@received $name:ident, $sql:ident, $($field:ident)*) => {
        impl $crate::wire::Decode for $name {
            fn decode(bytes: &[u8]) -> Result<Self, $crate::wire::Mismatch> {
                let mut fields = $crate::wire::Fields::of(bytes)?;
                Ok(Self { $($field: fields.read(concat!(stringify!($sql), ".", stringify!($field)))?),* })
            }
        }
    };
}
pub(crate) use composite;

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
    pub(crate) fn of(mut row: &'a [u8]) -> Result<Self, Mismatch> {
        let _count = row.try_get_i32()?;
        Ok(Self(row))
    }

    /// Reads the next field. A mismatch calls it `name`.
    pub(crate) fn read<T: Decode>(&mut self, name: &str) -> Result<T, Mismatch> {
        let value = self.0.try_get_u32().map_err(Mismatch::from).and_then(|_type| next_value(&mut self.0));
        value.map_err(|mismatch| Mismatch(format!("{name}: {mismatch}")))
    }
}

fn next_value<T: Decode>(bytes: &mut &[u8]) -> Result<T, Mismatch> {
    let Ok(length) = usize::try_from(bytes.try_get_i32()?) else { return T::null() };
    T::decode(bytes.split_off(..length).ok_or_else(Mismatch::truncated)?)
}

fn exactly<const SIZE: usize>(bytes: &[u8], sql_type: &str) -> Result<[u8; SIZE], Mismatch> {
    bytes.try_into().map_err(|_size| Mismatch(format!("{} bytes are no {sql_type}", bytes.len())))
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
        let dimensions = 1;
        let has_nulls = 0;
        let first_index = 1;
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
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        Ok(exactly(bytes, "bool")? != [0])
    }
}

impl Decode for i32 {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        exactly(bytes, "int").map(Self::from_be_bytes)
    }
}

impl Decode for i64 {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        exactly(bytes, "bigint").map(Self::from_be_bytes)
    }
}

impl Decode for u64 {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        let number = i64::decode(bytes)?;
        number.try_into().map_err(|_range| Mismatch(format!("{number} is negative")))
    }
}

impl Decode for bytes::Bytes {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        Ok(Self::copy_from_slice(bytes))
    }
}

impl<T: Decode> Decode for Option<T> {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        T::decode(bytes).map(Some)
    }

    fn null() -> Result<Self, Mismatch> {
        Ok(None)
    }
}

impl<T: Decode> Decode for Vec<T> {
    fn decode(mut bytes: &[u8]) -> Result<Self, Mismatch> {
        let dimensions = bytes.try_get_i32()?;
        let _has_nulls = bytes.try_get_i32()?;
        let _type = bytes.try_get_u32()?;
        if dimensions == 0 {
            return Ok(Self::new());
        }
        let length = bytes.try_get_i32()?;
        let _first_index = bytes.try_get_i32()?;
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

#[cfg(test)]
pub(crate) mod tests {
    /// The names of the fields of the type `ha.{name}`, in their order.
    pub(crate) fn fields_of(name: &str) -> Vec<String> {
        let lines = include_str!("sql/types.sql").lines().chain(include_str!("sql/tables.sql").lines());
        let sql: String = lines.flat_map(|line| line.split("--").next()).collect();
        let (_, rest) = sql.split_once(&format!("create type ha.{name} as (")).unwrap();
        let fields = rest.split_once(')').unwrap().0.split(',');
        fields.map(|field| field.split_whitespace().next().unwrap().to_owned()).collect()
    }
}
