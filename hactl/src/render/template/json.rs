//! The values that `from_json` returns. A null counts as missing, except in filters that emit JSON.

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::value::{Enumerator, Object, ObjectRepr, Serde, Value};
use minijinja::{Error, ErrorKind};

/// A JSON array or object.
#[derive(Debug)]
struct Container {
    with_gaps: Value,
    with_nulls: Value,
}

impl Object for Container {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        self.with_gaps.as_object().map_or(ObjectRepr::Plain, |it| it.repr())
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.with_gaps.as_object()?.get_value(key)
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        self.with_gaps.as_object().map_or(Enumerator::Empty, |it| it.enumerate())
    }
}

/// A number that the parser rounded becomes an error, raised only if the template uses it.
pub(super) fn to_value(json: serde_json::Value) -> Value {
    let or_null = |it: &Value| if it.is_undefined() { Value::from(()) } else { with_nulls(it) };
    match json {
        serde_json::Value::Null => Value::UNDEFINED,
        serde_json::Value::Array(items) => {
            let items: Vec<_> = items.into_iter().map(to_value).collect();
            let with_nulls = items.iter().map(or_null).collect::<Vec<_>>().into();
            Value::from_object(Container { with_gaps: items.into(), with_nulls })
        }
        serde_json::Value::Object(fields) => {
            let fields: BTreeMap<_, _> = fields.into_iter().map(|(name, it)| (name, to_value(it))).collect();
            let with_nulls = fields.iter().map(|(name, it)| (name.clone(), or_null(it)));
            let with_nulls = with_nulls.collect::<BTreeMap<_, _>>().into();
            Value::from_object(Container { with_gaps: fields.into(), with_nulls })
        }
        _ if json.is_f64() && json.as_f64().is_some_and(|number| number.abs() >= 2_f64.powi(53)) => {
            let detail = "a number of the JSON is too large to stay exact; store it in quotes";
            Error::new(ErrorKind::InvalidOperation, detail).into()
        }
        other => Serde(other).into(),
    }
}

/// Restores the nulls in a list or map from [`to_value`]. Other values are unchanged.
pub(super) fn with_nulls(value: &Value) -> Value {
    value.downcast_object_ref::<Container>().map_or(value, |it| &it.with_nulls).clone()
}
