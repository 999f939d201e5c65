//! Reads the TOML files that people write, and the kinds of values in them.

use std::ops::Range;
use std::path::Path;

use fencelab_base::encoding;
use fencelab_base::input::InputKind;
use fencelab_base::position::TextPosition;
use fencelab_devices::spec::PlantSpec;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use toml::de::{DeTable, DeValue, Deserializer};

use crate::Error;

/// Reads a text. Its parser must refuse a value with an [invalid byte](encoding::has_invalid_byte).
pub(crate) fn read(path: &Path) -> Result<String, Error> {
    Ok(encoding::decode_with_unix_lines(&read_bytes(path)?))
}

/// Reads the text of a TOML file, in which only comments may have invalid bytes.
pub(crate) fn read_toml(path: &Path) -> Result<String, Error> {
    let bytes = read_bytes(path)?;
    if let Some(position) = encoding::find_invalid_in_toml(&bytes) {
        return Err(Error::Input(format!("{}:{position}: {}", path.display(), encoding::INVALID_BYTE)));
    }
    Ok(encoding::decode_with_unix_lines(&bytes))
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, Error> {
    InputKind::Settings
        .read(path)
        .map_err(|error| Error::Input(format!("cannot read {}: {error}", path.display())))
}

/// Reads TOML. An error does not quote its line, where somebody may have put a password.
pub(crate) fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, Error> {
    toml::from_str(text).map_err(|error| Error::Input(describe(path, text, &error)))
}

/// Like [`parse`], but leaves out each entry that is wrong, and adds its error to `mistakes`.
pub(crate) fn parse_valid_part<T: DeserializeOwned>(
    path: &Path,
    text: &str,
    mistakes: &mut Vec<String>,
) -> Result<T, Error> {
    let mut table = DeTable::parse(text).map_err(|error| Error::Input(describe(path, text, &error)))?;
    let mut consequences = Vec::new();
    loop {
        let error = match T::deserialize(Deserializer::from(table.clone())) {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        if !consequences.iter().any(|message| message == error.message()) {
            mistakes.push(describe(path, text, &error));
        }
        let Some(key) = error.span().and_then(|span| remove_entry(table.get_mut(), &span)) else {
            return Err(Error::Input(mistakes.join("\n")));
        };
        consequences.push(format!("missing field `{key}`"));
    }
}

fn describe(path: &Path, text: &str, error: &toml::de::Error) -> String {
    format!("{}:{}: {}", path.display(), TextPosition::from_span(text, error.span()), error.message().trim())
}

/// Removes the innermost entry whose key or value has this span, and returns its key.
fn remove_entry(table: &mut DeTable<'_>, span: &Range<usize>) -> Option<String> {
    if let Some(key) = table.iter_mut().find_map(|(_, value)| remove_inside(value.get_mut(), span)) {
        return Some(key);
    }
    let (key, _) = table.iter().find(|(key, value)| key.span() == *span || value.span() == *span)?;
    let key = key.clone();
    table.remove(&key);
    Some(key.into_inner().into_owned())
}

fn remove_inside(value: &mut DeValue<'_>, span: &Range<usize>) -> Option<String> {
    let items = match value {
        DeValue::Table(table) => return remove_entry(table, span),
        DeValue::Array(items) => items,
        _ => return None,
    };
    if let Some(key) = items.iter_mut().find_map(|item| remove_inside(item.get_mut(), span)) {
        return Some(key);
    }
    items.iter().find(|item| item.span() == *span)?;
    *items = items.iter().filter(|item| item.span() != *span).cloned().collect();
    Some(String::new())
}

/// A duration such as `10s`.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Seconds(pub(crate) f64);

impl TryFrom<String> for Seconds {
    type Error = fencelab_devices::duration::DurationError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        fencelab_devices::duration::parse(&text).map(|time| Self(time.as_secs_f64()))
    }
}

/// A power draw such as `60W`.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Watts(pub(crate) f64);

impl TryFrom<String> for Watts {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let number = text.trim().strip_suffix(['W', 'w']).and_then(|number| number.trim().parse().ok());
        number.filter(|watts| (0.0..1e6).contains(watts)).map(Self).ok_or("write a load such as \"60W\"")
    }
}

/// The name of a plug, which may be written as a text or as a number.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "toml::Value")]
pub(crate) struct PlugName {
    pub(crate) text: String,
    is_fraction: bool,
}

impl From<toml::Value> for PlugName {
    fn from(value: toml::Value) -> Self {
        let is_fraction = value.is_float();
        Self { text: value.as_str().map_or_else(|| value.to_string(), str::to_owned), is_fraction }
    }
}

impl PlugName {
    /// Fails if it could mean two plugs: as numbers, 1.1 and 1.10 are the same.
    pub(crate) fn check(&self, plant: &PlantSpec) -> Result<(), String> {
        let other = format!("{}0", self.text);
        if self.is_fraction && plant.index(&other).is_some() {
            return Err(format!(
                "write the plug in quotes, because the number may mean `{}` or `{other}`",
                self.text
            ));
        }
        Ok(())
    }
}
