//! Reading a [`Config`] from a file, in whatever format the service has.
//!
//! Each error names its field, also in formats that report no line number. Texts are read by the
//! same functions as those of variables.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

use super::{Config, SETTINGS, SWITCHES};

const FIELDS: &[&str] = &{
    let mut fields = [""; SETTINGS.len()];
    let mut at = 0;
    while at < fields.len() {
        fields[at] = SETTINGS[at].0;
        at += 1;
    }
    fields
};

impl<'de> Deserialize<'de> for Config {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_struct("Config", FIELDS, Fields)
    }
}

struct Fields;

impl<'de> Visitor<'de> for Fields {
    type Value = Config;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the settings of the toolkit, such as `url`")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Config, M::Error> {
        let mut config = Config::default();
        let mut seen = Vec::new();
        let mut has_password = false;
        while let Some(key) = map.next_key::<String>()? {
            if key == "redacted" {
                return Err(M::Error::custom(
                    "`redacted`: these settings were written without their secrets; restore the `url` and \
                     the `password`, and remove this field",
                ));
            }
            let Some(field) = FIELDS.iter().copied().find(|field| *field == key) else {
                return Err(M::Error::unknown_field(&key, FIELDS));
            };
            if seen.contains(&field) {
                return Err(M::Error::duplicate_field(field));
            }
            seen.push(field);
            let named = |reason: String| M::Error::custom(format!("`{field}`: {reason}"));
            let said = map.next_value_seed(Field(field)).map_err(|error| {
                // The message of a format shows the value.
                let is_secret = field == "password";
                named(if is_secret {
                    "it is not a string; write it in quotes".into()
                } else {
                    error.to_string()
                })
            })?;
            match said {
                Said::Nothing if field == "namespace" => {
                    tracing::warn!(
                        "`namespace` has no value in the configuration; the namespace is `default`"
                    );
                }
                Said::Nothing => {}
                Said::Text(_) if field.starts_with("password") && has_password => {
                    return Err(named(
                        "there is a `password` and a `password_file`; keep one of them".into(),
                    ));
                }
                Said::Text(text) => {
                    has_password |= field.starts_with("password");
                    config.set(field, &text).map_err(named)?;
                }
                Said::List(texts) => {
                    let names = texts.iter().map(|text| super::parse_name(text)).collect::<Result<_, _>>();
                    config.capabilities = names.map_err(named)?;
                }
            }
        }
        Ok(config)
    }
}

/// What was found in place of a value.
enum Said {
    Nothing,
    Text(String),
    List(Vec<String>),
}

/// The value of one field.
#[derive(Clone, Copy)]
struct Field(&'static str);

impl Field {
    fn is_list(self) -> bool {
        self.0 == "capabilities"
    }

    fn is_duration(self) -> bool {
        matches!(self.0, "ttl" | "renew_every" | "connect_timeout")
    }
}

impl<'de> DeserializeSeed<'de> for Field {
    type Value = Said;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Said, D::Error> {
        // A text is asked for where one is meant: YAML then gives `node: 007` as it is written.
        if self.is_list() || SWITCHES.contains(&self.0) {
            deserializer.deserialize_any(self)
        } else {
            deserializer.deserialize_option(self)
        }
    }
}

impl<'de> Visitor<'de> for Field {
    type Value = Said;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            field if field.is_list() => "a list of texts",
            field if field.is_duration() => "a number with its unit, in quotes, like \"10s\"",
            Self(field) if SWITCHES.contains(field) => "true or false",
            _ => "a text in quotes",
        })
    }

    fn visit_none<E: Error>(self) -> Result<Said, E> {
        Ok(Said::Nothing)
    }

    fn visit_unit<E: Error>(self) -> Result<Said, E> {
        Ok(Said::Nothing)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Said, D::Error> {
        deserializer.deserialize_string(self)
    }

    fn visit_bool<E: Error>(self, is_on: bool) -> Result<Said, E> {
        if !SWITCHES.contains(&self.0) {
            return Err(E::invalid_type(serde::de::Unexpected::Bool(is_on), &self));
        }
        Ok(Said::Text(is_on.to_string()))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Said, E> {
        Ok(Said::Text(text.to_owned()))
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<Said, S::Error> {
        if !self.is_list() {
            return Err(S::Error::invalid_type(serde::de::Unexpected::Seq, &self));
        }
        let mut texts = Vec::new();
        while let Some(text) = list.next_element()? {
            texts.push(text);
        }
        Ok(Said::List(texts))
    }
}
