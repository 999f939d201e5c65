//! Quirks: unusual behaviour of real devices, each a named part of a description (`quirks.toml`).

use std::ops::Range;
use std::sync::LazyLock;

use serde::Deserialize;
use toml::Spanned;
use toml::de::{DeTable, DeValue, ValueDeserializer};

use crate::basis::{Sighting, SourceBasis};
use crate::error::suggest;

/// The only table of a quirk that names no protocol.
const SEEN_ON: &str = "seen-on";

/// An unusual behaviour of a device, which can be added to a description.
#[derive(Debug)]
pub struct Quirk {
    /// Its name in descriptions and shapes.
    pub name: &'static str,
    /// What the device does.
    pub what: &'static str,
    /// Where that was observed or is documented.
    pub source: &'static str,
    /// How real that source makes it.
    pub basis: SourceBasis,
    /// The product on which it was seen, if it was.
    pub seen_on: Option<Sighting>,
    /// What is expected of an agent.
    pub agent: ExpectedBehaviour,
    /// The table of `[face]` that it belongs to.
    pub face: &'static str,
    /// Whether it shows only if a client restarts a server that is off. It is then tried only with scripts that restart.
    pub needs_restart_from_off: bool,
    keys: &'static DeTable<'static>,
}

/// The behaviour that is expected of an agent on a device with a quirk, or on a variant of a device.
#[derive(Clone, Copy, Debug, Eq, PartialEq, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectedBehaviour {
    /// Every action works.
    Succeeds,
    /// An action may fail, but must end in time and must not lie.
    MayFail,
    /// In addition, "off" from the device does not excuse an agent that has not sent the order.
    Orders,
}

impl ExpectedBehaviour {
    /// Returns the word for it in a description.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Succeeds => "succeeds",
            Self::MayFail => "may-fail",
            Self::Orders => "orders",
        }
    }
}

// The test that compares the manual with the quirks fails if one of them cannot be read.
static TABLE: LazyLock<DeTable<'static>> = LazyLock::new(|| {
    DeTable::parse(include_str!("quirks.toml")).map(Spanned::into_inner).unwrap_or_default()
});

impl Quirk {
    /// Returns all quirks in the order of their file.
    #[must_use]
    pub fn all() -> &'static [Self] {
        static ALL: LazyLock<Vec<Quirk>> = LazyLock::new(|| {
            let mut entries: Vec<_> = TABLE.iter().collect();
            entries.sort_by_key(|(name, _)| name.span().start);
            entries
                .into_iter()
                .filter_map(|(name, entry)| Quirk::read(name.get_ref(), entry.get_ref()))
                .collect()
        });
        &ALL
    }

    /// Returns the quirk of this name.
    ///
    /// # Errors
    /// There is none; the text suggests another name.
    pub fn named(name: &str) -> Result<&'static Self, String> {
        Self::all().iter().find(|quirk| quirk.name == name).ok_or_else(|| {
            let hint = suggest(name, Self::all().iter().map(|quirk| quirk.name)).unwrap_or_default();
            format!("there is no quirk `{name}`; {hint}")
        })
    }

    /// Reads an entry of `quirks.toml`, such as this one. The table in it names the protocol and holds the
    /// keys.
    ///
    /// ```toml
    /// [no-power-state]
    /// what = "…"
    /// source = "…"
    /// basis = "documented"
    /// agent = "may-fail"
    /// redfish.rule = [{ on = { request = "status" }, answer = { state = "no-power-state" } }]
    /// ```
    fn read(name: &'static str, entry: &'static DeValue<'static>) -> Option<Self> {
        let text = |key: &str| entry.get(key)?.get_ref().as_str();
        let mut values = entry.as_table()?.iter().filter(|(key, _)| key.get_ref() != SEEN_ON);
        let (face, keys) = values.find_map(|(key, value)| Some((key, value.get_ref().as_table()?)))?;
        let agent = match text("agent")? {
            "succeeds" => ExpectedBehaviour::Succeeds,
            "may-fail" => ExpectedBehaviour::MayFail,
            "orders" => ExpectedBehaviour::Orders,
            _ => return None,
        };
        let basis = SourceBasis::ALL.into_iter().find(|basis| Some(basis.name()) == text("basis"))?;
        Some(Self {
            name,
            what: text("what")?,
            source: text("source")?,
            basis,
            seen_on: entry
                .get(SEEN_ON)
                .cloned()
                .map(ValueDeserializer::from)
                .map(Sighting::deserialize)
                .transpose()
                .ok()?,
            agent,
            face: face.get_ref(),
            needs_restart_from_off: text("needs") == Some("restart-from-off"),
            keys,
        })
    }

    /// Adds its keys to a table of `[face]`, as if they were written at `span`. Its rules come before the table's own.
    ///
    /// Each of its rules gets the source of the quirk. Any other key replaces that of the table.
    pub(crate) fn add_to(&self, table: &mut DeTable<'_>, span: &Range<usize>) {
        for (key, value) in self.keys {
            let mut value = with_span(value.get_ref(), span);
            if let ("rule", DeValue::Array(rules)) = (&**key.get_ref(), value.get_mut()) {
                for rule in rules.iter_mut() {
                    if let DeValue::Table(rule) = rule.get_mut() {
                        let source = Spanned::new(span.clone(), DeValue::String(self.source.into()));
                        rule.insert(Spanned::new(span.clone(), "source".into()), source);
                    }
                }
                let existing = table.get("rule").and_then(|existing| existing.get_ref().as_array());
                for rule in existing.into_iter().flatten() {
                    rules.push(rule.clone());
                }
            }
            table.insert(Spanned::new(span.clone(), key.get_ref().clone()), value);
        }
    }
}

/// Returns a copy of a value in which everything is at `span`.
pub(crate) fn with_span<'a>(value: &DeValue<'a>, span: &Range<usize>) -> Spanned<DeValue<'a>> {
    let value = match value {
        DeValue::Array(items) => {
            DeValue::Array(items.iter().map(|item| with_span(item.get_ref(), span)).collect())
        }
        DeValue::Table(table) => DeValue::Table(
            table
                .iter()
                .map(|(key, value)| {
                    (Spanned::new(span.clone(), key.get_ref().clone()), with_span(value.get_ref(), span))
                })
                .collect(),
        ),
        other => other.clone(),
    };
    Spanned::new(span.clone(), value)
}
