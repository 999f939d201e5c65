//! Reads the variants of a description, and applies one to the parsed text before any check.

mod operations;

use std::ops::Range;
use std::sync::LazyLock;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::basis::SourceBasis;
use crate::error::suggest;
use crate::quirk::{ExpectedBehaviour, with_span};
use crate::spec::reader::{self, ReadError};
use crate::variant::{DeviceVariant, is_name};

/// The tables of a description that a variant can change.
const CHANGED: [&str; 3] = ["device", "plant", "face"];

/// The keys from which the options and the plug of a call are derived.
const CALL_KEYS: [&str; 5] = ["device", "plant", "face.ipmi", "face.snmp", "face.console.over"];

/// The endpoints whose protocol defines the power commands, so that a description does not list them.
const WITH_ALL_ORDERS: [&str; 3] = ["face.ipmi", "face.redfish", "face.ribcl"];

/// The lists whose entries a variant changes one by one. It replaces any other list as a whole.
const ENTRY_LISTS: [&str; 7] = ["mode", "command", "request", "call", "object", "state", "rule"];

/// A `[[variant]]` entry.
#[derive(Clone, Debug)]
pub(super) struct WrittenVariant<'a> {
    pub(super) facts: DeviceVariant,
    /// Its tables of [`CHANGED`].
    keys: DeTable<'a>,
    span: Range<usize>,
}

// The test that compares the manual with these variants fails if they cannot be read.
static COMMON: LazyLock<Vec<WrittenVariant<'static>>> = LazyLock::new(|| {
    let mut table =
        DeTable::parse(include_str!("../variants.toml")).map(Spanned::into_inner).unwrap_or_default();
    take(&mut table, true).unwrap_or_default()
});

impl DeviceVariant {
    /// Returns the variants that fit many devices, each with the name of the table in `[face]` that it changes, if any.
    pub fn common() -> impl Iterator<Item = (Option<&'static str>, &'static Self)> {
        COMMON.iter().map(|variant| (variant.faces().next(), &variant.facts))
    }
}

/// Removes the variants from a description, and returns them, followed by those for the states of its operations and the
/// common ones that fit. A variant of the device hides any other of the same name.
pub(super) fn take_all<'a>(description: &mut DeTable<'a>) -> Result<Vec<WrittenVariant<'a>>, ReadError> {
    let mut variants = take(description, false)?;
    for derived in operations::derive(description)? {
        if !variants.iter().any(|known| known.facts.name == derived.facts.name) {
            variants.push(derived);
        }
    }
    // An error in a common variant is shown at the endpoints, because its own text is in no file of the user.
    let span = description.get("face").map_or(0..0, Spanned::span);
    for common in COMMON.iter().filter(|common| common.fits(description)) {
        if !variants.iter().any(|known| known.facts.name == common.facts.name) {
            let mut moved =
                WrittenVariant { facts: common.facts.clone(), keys: DeTable::new(), span: span.clone() };
            if let DeValue::Table(keys) = with_span(&DeValue::Table(common.keys.clone()), &span).into_inner()
            {
                moved.keys = keys;
            }
            if let Some(source) = common.source_in(description) {
                source.clone_into(&mut moved.facts.source);
            }
            variants.push(moved);
        }
    }
    Ok(variants)
}

/// Returns the variant of this name.
pub(super) fn named<'v, 'a>(
    variants: &'v [WrittenVariant<'a>],
    name: &str,
) -> Result<&'v WrittenVariant<'a>, ReadError> {
    variants.iter().find(|variant| variant.facts.name == name).ok_or_else(|| {
        let names: Vec<&str> = variants.iter().map(|variant| variant.facts.name.as_str()).collect();
        let hint = if names.is_empty() { None } else { suggest(name, names) };
        let hint = hint.unwrap_or_else(|| "it has no variants".to_owned());
        ReadError { message: format!("the device has no variant `{name}`; {hint}"), span: None }
    })
}

/// Removes the variants from a file, and returns them.
fn take<'a>(description: &mut DeTable<'a>, are_common: bool) -> Result<Vec<WrittenVariant<'a>>, ReadError> {
    let Some(list) = description.remove("variant") else { return Ok(Vec::new()) };
    let Some(entries) = list.get_ref().as_array() else {
        return Err(error(&list.span(), "`variant` is not a list; write [[variant]]".to_owned()));
    };
    let mut variants: Vec<WrittenVariant<'a>> = Vec::new();
    for entry in entries {
        let mut variant = WrittenVariant::read(entry.clone())?;
        variant.facts.is_common = are_common;
        // Common variants may share a name. A device gets the first one that fits.
        if !are_common && variants.iter().any(|other| other.facts.name == variant.facts.name) {
            return Err(error(
                &variant.span,
                format!("the variant `{}` is defined twice", variant.facts.name),
            ));
        }
        variants.push(variant);
    }
    Ok(variants)
}

impl<'a> WrittenVariant<'a> {
    fn read(mut entry: Spanned<DeValue<'a>>) -> Result<Self, ReadError> {
        let span = entry.span();
        let mut keys = DeTable::new();
        if let DeValue::Table(table) = entry.get_mut() {
            for name in CHANGED {
                if let Some(value) = table.remove(name) {
                    keys.insert(Spanned::new(value.span(), name.into()), value);
                }
            }
        }
        let mut facts: DeviceVariant = reader::read(&entry)?;
        facts.changes_call = facts.slow
            || facts.removes.iter().any(|path| path.starts_with("device.options"))
            || CALL_KEYS.iter().any(|path| has(&keys, path));
        let problem = if !is_name(&facts.name) {
            "has a wrong name; use small letters, digits, `-` and `.`"
        } else if facts.source.trim().is_empty() {
            "has no source; name the document, issue or recording that shows it"
        } else if facts.what.trim().is_empty() {
            "does not say what differs; write one sentence in `what`"
        } else if facts.basis == SourceBasis::Tolerated && facts.agent != ExpectedBehaviour::MayFail {
            "rests only on what one agent tolerates, which cannot bind another; write agent = \"may-fail\""
        } else if facts.seen_on.is_some() && facts.basis != SourceBasis::Seen {
            "has `seen-on`, but was not seen; write basis = \"seen\", or remove `seen-on`"
        } else if keys.is_empty() && facts.removes.is_empty() && facts.replaces.is_empty() {
            "changes nothing; give it `face`, `plant`, `device`, `replaces` or `removes`"
        } else {
            return Ok(Self { facts, keys, span });
        };
        Err(error(&span, format!("the variant `{}` {problem}", facts.name)))
    }

    /// Returns the names of the tables of `[face]` that it changes.
    fn faces(&self) -> impl Iterator<Item = &str> {
        let faces = self.keys.get("face").and_then(|faces| faces.get_ref().as_table());
        faces.into_iter().flat_map(DeTable::keys).map(|name| &**name.get_ref())
    }

    /// Returns whether a description has the endpoints that it changes, and the keys that it needs.
    fn fits(&self, description: &DeTable<'_>) -> bool {
        self.faces().all(|face| has(description, &format!("face.{face}")))
            && self.facts.needs.iter().chain(&self.facts.source_in).all(|path| has(description, path))
            && self.facts.needs_orders.iter().all(|order| has_order(description, order))
    }

    /// Returns the source that a description has for it.
    fn source_in<'d>(&self, description: &'d DeTable<'_>) -> Option<&'d str> {
        value_at(description, self.facts.source_in.as_ref()?)?.as_str()
    }

    /// Changes a description: first it replaces texts, then it removes keys, and then it adds its own.
    pub(super) fn apply(&self, description: &mut DeTable<'a>) -> Result<(), ReadError> {
        let missing = |what: &str, text: &str| {
            let name = &self.facts.name;
            error(
                &self.span,
                format!("the variant `{name}` {what} `{text}`, which the description does not have"),
            )
        };
        if let Some(path) = self.facts.needs.iter().find(|path| !has(description, path)) {
            return Err(missing("needs", path));
        }
        for (old, new) in &self.facts.replaces {
            let was_replaced = !old.is_empty()
                && description.get_mut("face").is_some_and(|faces| replace(faces.get_mut(), old, new));
            if !was_replaced {
                return Err(missing("replaces", old));
            }
        }
        for path in &self.facts.removes {
            let was_removed = remove(description, path);
            if !was_removed {
                return Err(missing("removes", path));
            }
        }
        merge(description, &self.keys, &self.facts.source);
        Ok(())
    }
}

fn error(span: &Range<usize>, message: String) -> ReadError {
    ReadError { message, span: Some(span.clone()) }
}

/// Returns whether a table has the key at a path such as `face.console.login`.
fn has(table: &DeTable<'_>, path: &str) -> bool {
    value_at(table, path).is_some()
}

fn value_at<'t, 'a>(table: &'t DeTable<'a>, path: &str) -> Option<&'t DeValue<'a>> {
    match path.split_once('.') {
        Some((first, rest)) => value_at(table.get(first)?.get_ref().as_table()?, rest),
        None => table.get(path).map(Spanned::get_ref),
    }
}

/// Returns whether a description has a power command, such as `soft-off`.
fn has_order(description: &DeTable<'_>, order: &str) -> bool {
    WITH_ALL_ORDERS.iter().any(|path| has(description, path))
        || value_at(description, "face").is_some_and(|faces| names_order(faces, order))
}

/// Returns whether any key `orders` in a value names a power command, as its text or, in SNMP, as a key of its table.
fn names_order(value: &DeValue<'_>, order: &str) -> bool {
    let orders = value.get("orders").map(Spanned::get_ref);
    if orders.is_some_and(|orders| orders.as_str() == Some(order) || orders.get(order).is_some()) {
        return true;
    }

    match value {
        DeValue::Array(items) => items.iter().any(|item| names_order(item.get_ref(), order)),
        DeValue::Table(table) => table.values().any(|inner| names_order(inner.get_ref(), order)),
        _ => false,
    }
}

/// Removes the key or the entry at a path. Returns whether it was there.
///
/// In a list, a part of the path is the name of an entry: `face.console.mode.cli.pager` is the key `pager` of
/// the mode `cli`.
fn remove(table: &mut DeTable<'_>, path: &str) -> bool {
    let Some((first, rest)) = path.split_once('.') else { return table.remove(path).is_some() };
    match table.get_mut(first).map(Spanned::get_mut) {
        Some(DeValue::Table(inner)) => remove(inner, rest),
        Some(DeValue::Array(entries)) => {
            let is_named =
                |entry: &Spanned<DeValue<'_>>, name: &str| entry_name(entry.get_ref()) == Some(name);
            // A name may contain dots, so the whole rest of the path is tried as a name first.
            if entries.iter().any(|entry| is_named(entry, rest)) {
                *entries = entries.iter().filter(|entry| !is_named(entry, rest)).cloned().collect();
                return true;
            }
            let Some((name, rest)) = rest.split_once('.') else { return false };
            let entry = entries.iter_mut().find(|entry| is_named(entry, name)).map(Spanned::get_mut);
            if let Some(DeValue::Table(inner)) = entry { remove(inner, rest) } else { false }
        }
        _ => false,
    }
}

/// Replaces a part of every text in a value. Returns whether any text had it.
fn replace(value: &mut DeValue<'_>, old: &str, new: &str) -> bool {
    let inner: Vec<&mut Spanned<DeValue<'_>>> = match value {
        DeValue::String(text) if text.contains(old) => {
            *text = text.replace(old, new).into();
            return true;
        }
        DeValue::Array(items) => items.iter_mut().collect(),
        DeValue::Table(table) => table.iter_mut().map(|(_, value)| value).collect(),
        _ => return false,
    };
    let mut was_found = false;
    for value in inner {
        was_found |= replace(value.get_mut(), old, new);
    }
    was_found
}

/// Adds keys to a table. A table joins the one that is there, and any other value replaces it.
///
/// The lists of [`ENTRY_LISTS`] are joined too. `source` is given to each new rule or state that has none of
/// its own.
fn merge<'a>(table: &mut DeTable<'a>, keys: &DeTable<'a>, source: &str) {
    for (key, value) in keys {
        let name: &str = key.get_ref();
        let merged = match (table.remove(name), value.get_ref()) {
            (Some(mut existing), DeValue::Table(added)) if existing.get_ref().is_table() => {
                if let DeValue::Table(existing) = existing.get_mut() {
                    merge(existing, added, source);
                }
                existing
            }
            (existing, DeValue::Array(added)) if ENTRY_LISTS.contains(&name) => {
                let existing = existing
                    .iter()
                    .filter_map(|existing| existing.get_ref().as_array())
                    .flatten()
                    .cloned()
                    .collect();
                let entries = merge_entries(name, existing, added, source);
                Spanned::new(value.span(), DeValue::Array(entries.into_iter().collect()))
            }
            _ => value.clone(),
        };
        table.insert(key.clone(), merged);
    }
}

/// Adds entries to a list. One with a known name joins that entry. New ones come first, so that they take precedence,
/// except for modes, of which the first is the one after the login.
fn merge_entries<'a>(
    list: &str,
    mut existing: Vec<Spanned<DeValue<'a>>>,
    entries: &[Spanned<DeValue<'a>>],
    source: &str,
) -> Vec<Spanned<DeValue<'a>>> {
    let mut added = Vec::new();
    for entry in entries {
        let name = entry_name(entry.get_ref());
        let known =
            existing.iter_mut().find(|existing| name.is_some() && entry_name(existing.get_ref()) == name);
        if let (Some(DeValue::Table(known)), DeValue::Table(keys)) =
            (known.map(Spanned::get_mut), entry.get_ref())
        {
            merge(known, keys, source);
            continue;
        }
        let mut entry = entry.clone();
        let span = entry.span();
        if let ("rule" | "state", DeValue::Table(keys)) = (list, entry.get_mut())
            && !keys.contains_key("source")
        {
            let source = Spanned::new(span.clone(), DeValue::String(source.to_owned().into()));
            keys.insert(Spanned::new(span, "source".into()), source);
        }
        added.push(entry);
    }
    if list == "mode" { [existing, added].concat() } else { [added, existing].concat() }
}

/// Returns the name of an entry, which for a command or a request without one is its pattern.
fn entry_name<'v>(entry: &'v DeValue<'_>) -> Option<&'v str> {
    entry.get("name").or_else(|| entry.get("match"))?.get_ref().as_str()
}
