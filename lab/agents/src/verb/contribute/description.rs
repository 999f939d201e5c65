//! Edits the identity and the lists of a `device.toml`, and leaves its comments and its layout as they are.

use anyhow::{Context as _, bail};
use fencelab_transcript::DeviceIdentity;
use toml_edit::{Array, DocumentMut, Item, Value};

/// A list of the table `[device]`.
#[derive(Clone, Copy)]
pub(super) enum DeviceList {
    Evidence,
    Checked,
    /// `from` of the provenance.
    Sources,
}

impl DeviceList {
    fn path(self) -> &'static [&'static str] {
        match self {
            Self::Evidence => &["device", "evidence"],
            Self::Checked => &["device", "checked"],
            Self::Sources => &["device", "provenance", "from"],
        }
    }
}

/// Returns the value of a key, which is made if it is missing.
fn entry<'a>(document: &'a mut DocumentMut, path: &[&str]) -> anyhow::Result<&'a mut Item> {
    let found = path.iter().try_fold(document.as_item_mut(), Item::get_mut);
    found.with_context(|| format!("device.toml has no table for `{}`", path.join(".")))
}

/// Replaces the vendor and the model, and the firmware if it is known.
pub(super) fn set_identity(text: &mut String, identity: &DeviceIdentity) -> anyhow::Result<()> {
    let mut document: DocumentMut = text.parse()?;
    let firmware = identity.firmware.as_ref().map(|firmware| ("firmware", firmware));
    for (key, name) in [("vendor", &identity.vendor), ("model", &identity.model)].into_iter().chain(firmware)
    {
        let old = entry(&mut document, &["device", key])?;
        let mut new = Value::from(name);
        *new.decor_mut() = old.as_value().map(Value::decor).cloned().unwrap_or_default();
        *old = new.into();
    }
    *text = document.to_string();
    Ok(())
}

/// Removes the needless escape from a name such as `web\-1` in a pattern, where cleaning would not find it.
pub(super) fn with_plain_dashes(text: &str) -> String {
    let mut plain = String::new();
    for part in text.split_inclusive(r"\-") {
        plain += part;
        let Some(before) = plain.strip_suffix(r"\-") else { continue };
        let is_in_class = before.matches(['[', ']', '\'']).next_back() == Some("[");
        if before.ends_with(char::is_alphanumeric) && !is_in_class {
            plain.remove(before.len());
        }
    }
    plain
}

/// Appends an entry to a list, which is made if it is missing.
pub(super) fn append(text: &mut String, list: DeviceList, new: Value) -> anyhow::Result<()> {
    let mut document: DocumentMut = text.parse()?;
    match (entry(&mut document, list.path())?.or_insert(Array::new().into()), new) {
        (Item::ArrayOfTables(tables), Value::InlineTable(table)) => tables.push(table.into_table()),
        (Item::Value(Value::Array(entries)), new) => push_alike(entries, new),
        _ => bail!("`{}` in device.toml is not a list", list.path().join(".")),
    }
    *text = document.to_string();
    Ok(())
}

/// Appends an entry, on a line of its own if the others have theirs.
fn push_alike(entries: &mut Array, mut new: Value) {
    let is_in_lines = entries
        .iter()
        .any(|it| it.decor().prefix().and_then(|gap| gap.as_str()).is_some_and(|gap| gap.contains('\n')));
    if let Some(last) = entries.iter_mut().last() {
        // What stands before the closing bracket stays there.
        let end = last.decor().suffix().cloned().unwrap_or_default();
        last.decor_mut().set_suffix("");
        new = new.decorated(if is_in_lines { "\n  " } else { " " }, end);
    }
    entries.push_formatted(new);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dash_keeps_its_escape_only_in_a_class() {
        assert_eq!(with_plain_dashes(r"'web\-1 [a\-z] db\-2'"), r"'web-1 [a\-z] db-2'");
    }

    #[test]
    fn entries_are_added_between_the_comments() {
        let mut text =
            "[device]\nvendor = \"A\"\nmodel = \"P8\" # or P9\nprovenance = { from = [\n  \"a\", # ]\n] }\n"
                .to_owned();
        for (list, entry) in
            [(DeviceList::Evidence, "1"), (DeviceList::Evidence, "2"), (DeviceList::Sources, "b")]
        {
            append(&mut text, list, entry.into()).unwrap();
        }
        let expected = "[device]\nvendor = \"A\"\nmodel = \"P8\" # or P9\nprovenance = { from = [\n  \"a\",\n  \"b\", # ]\n] }\nevidence = [\"1\", \"2\"]\n";
        assert_eq!(text, expected);
    }
}
