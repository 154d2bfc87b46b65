//! Writes the values of users as JSON, and refuses those that JSON cannot represent.

use bytes::{BufMut, BytesMut};
use serde::Serialize;
use serde::ser::{self, Error as _};
use serde_json::Error;

/// Appends `value` to `buffer`.
///
/// `serde_json` writes NaN and the infinities as `null`, and has no hook to prevent that. So if the
/// text contains `null`, a second pass searches the value for such a number.
pub(crate) fn write<V: Serialize + ?Sized>(buffer: &mut BytesMut, value: &V) -> Result<(), Error> {
    let start = buffer.len();
    serde_json::to_writer(buffer.writer(), value)?;
    if buffer[start..].windows(4).any(|text| text == b"null") {
        let mut search = Search::default();
        // A value that can be serialized only once fails here. Its first text is then accepted.
        value.serialize(&mut search).ok();
        if let Some(number) = search.found {
            return Err(Error::custom(format_args!("JSON has no number {number}; use an `Option`, or text")));
        }
    }
    Ok(())
}

/// A serializer that writes nothing, and looks for a number that is not finite.
#[derive(Default)]
struct Search {
    found: Option<f64>,
}

/// Methods for values that hold no float.
macro_rules! leaves {
    ($($method:ident($($argument:ty),*))*) => {$(
        fn $method(self $(, _: $argument)*) -> Result<(), Error> {
            Ok(())
        }
    )*};
}

/// Methods that begin a value of several parts.
macro_rules! compounds {
    ($($method:ident($($argument:ty),*))*) => {$(
        fn $method(self $(, _: $argument)*) -> Result<Self, Error> {
            Ok(self)
        }
    )*};
}

/// Methods that look into one value.
macro_rules! wrappers {
    ($($method:ident($($argument:ty),*))*) => {$(
        fn $method<V: Serialize + ?Sized>(self $(, _: $argument)*, value: &V) -> Result<(), Error> {
            value.serialize(self)
        }
    )*};
}

/// The traits that take the parts of a value.
macro_rules! parts {
    ($($compound:ident { $($method:ident($($argument:ty),*))* })*) => {$(
        impl ser::$compound for &mut Search {
            type Ok = ();
            type Error = Error;

            $(fn $method<V: Serialize + ?Sized>(&mut self $(, _: $argument)*, part: &V) -> Result<(), Error> {
                part.serialize(&mut **self)
            })*

            leaves! { end() }
        }
    )*};
}

impl ser::Serializer for &mut Search {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    fn serialize_f32(self, number: f32) -> Result<(), Error> {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, number: f64) -> Result<(), Error> {
        if !number.is_finite() {
            self.found = Some(number);
        }
        Ok(())
    }

    leaves! {
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
        serialize_none() serialize_unit() serialize_unit_struct(&'static str)
        serialize_unit_variant(&'static str, u32, &'static str)
    }

    wrappers! {
        serialize_some() serialize_newtype_struct(&'static str)
        serialize_newtype_variant(&'static str, u32, &'static str)
    }

    compounds! {
        serialize_seq(Option<usize>) serialize_map(Option<usize>) serialize_tuple(usize)
        serialize_tuple_struct(&'static str, usize) serialize_struct(&'static str, usize)
        serialize_tuple_variant(&'static str, u32, &'static str, usize)
        serialize_struct_variant(&'static str, u32, &'static str, usize)
    }
}

parts! {
    SerializeSeq { serialize_element() }
    SerializeTuple { serialize_element() }
    SerializeTupleStruct { serialize_field() }
    SerializeTupleVariant { serialize_field() }
    SerializeMap { serialize_key() serialize_value() }
    SerializeStruct { serialize_field(&'static str) }
    SerializeStructVariant { serialize_field(&'static str) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn written(value: &impl Serialize) -> Result<String, Error> {
        let mut buffer = BytesMut::new();
        write(&mut buffer, value).map(|()| String::from_utf8(buffer.to_vec()).unwrap())
    }

    #[test]
    fn a_number_that_is_not_finite_is_refused_wherever_it_stands() {
        #[derive(Serialize)]
        enum Reading {
            Point { at: (u128, Option<f32>) },
        }
        let deep = |number| BTreeMap::from([("a", vec![Reading::Point { at: (1, number) }])]);
        assert!(written(&f64::NAN).unwrap_err().to_string().contains("no number NaN"));
        assert!(written(&deep(Some(f32::NEG_INFINITY))).unwrap_err().to_string().contains("-inf"));
        assert_eq!(written(&deep(None)).unwrap(), r#"{"a":[{"Point":{"at":[1,null]}}]}"#);
    }

    #[test]
    fn floats_are_read_back_bit_by_bit() {
        for step in 0..1_000 {
            let number = 106.392_701_014_092_41 + f64::from(step) / 7.0;
            let back: f64 = serde_json::from_str(&written(&number).unwrap()).unwrap();
            assert_eq!(back.to_bits(), number.to_bits(), "{number}");
        }
    }
}
