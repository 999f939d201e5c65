//! The credentials file of a lab: a `[section]` for each login, with lines `key = value`.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};
use fencelab_devices::DeviceLogin;

use crate::{Error, settings};

/// The logins by the names of their sections.
pub(crate) type LoginTable = BTreeMap<String, DeviceLogin>;

/// Reads the logins, and adds each wrong line to `mistakes`. Errors never quote the file.
pub(crate) fn read(path: &Path, mistakes: &mut Vec<String>) -> Result<LoginTable, Error> {
    let keys = [&DeviceLogin::OTHER_KEYS[..], &DeviceLogin::SECRET_KEYS].concat();
    let mut logins = LoginTable::new();
    let mut section = None;
    for (line_number, line) in (1..).zip(settings::read(path)?.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        // This ends the reading, because a faulty lab may still try its logins on the devices.
        if has_invalid_byte(line) {
            return Err(Error::Input(format!("{}:{line_number}:1: {INVALID_BYTE}", path.display())));
        }
        if let Some(name) = line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
            section = Some(logins.entry(unquoted(name).to_owned()).or_default());
            continue;
        }
        let pair = line.split_once('=').map(|(key, value)| (key.trim().to_lowercase(), value.trim()));
        let (Some(login), Some((key, value))) =
            (&mut section, pair.filter(|(key, _)| keys.contains(&key.as_str())))
        else {
            mistakes.push(format!(
                "{}:{line_number}:1: write [NAME], and below it lines KEY = VALUE; the keys are {}",
                path.display(),
                keys.join(", ")
            ));
            continue;
        };
        if unquoted(value) == value && value.contains(" #") {
            let place = path.display();
            tracing::warn!(
                "{place}:{line_number}: the `#` and what follows count as a part of `{key}`; put a comment on a line of its own, or the value in quotes"
            );
        }
        login.0.insert(key, unquoted(value).to_owned());
    }
    Ok(logins)
}

fn unquoted(text: &str) -> &str {
    let text = text.trim();
    ['"', '\''].iter().find_map(|quote| text.strip_prefix(*quote)?.strip_suffix(*quote)).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_byte_is_refused_only_outside_comments() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"# K\xf6ln\n[pdu]\npassword = K\xf6ln\n").unwrap();

        let error = read(file.path(), &mut Vec::new()).err().unwrap();

        assert_eq!(error.to_string(), format!("{}:3:1: {INVALID_BYTE}", file.path().display()));
    }
}
