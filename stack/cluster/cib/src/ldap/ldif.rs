//! LDIF (RFC 2849), as ldapadd reads and ldapsearch writes it.

use std::fmt;

use data_encoding::BASE64;
use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};

use crate::{CibErrorKind, Result};

/// An LDAP entry, as a list of attributes and values. The first attribute is `dn`.
#[derive(Default)]
pub(super) struct LdifEntry(pub(super) Vec<(String, String)>);

impl LdifEntry {
    pub(super) fn add(&mut self, name: &str, value: impl ToString) {
        self.0.push((name.to_owned(), value.to_string()));
    }

    pub(super) fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
    }

    /// Returns the parts of its name in lower case, from the entry upwards.
    pub(super) fn name(&self) -> Vec<String> {
        let (_, dn) = &self.0[0];
        // An escaped comma is no separator, so escapes are first written in hexadecimal.
        dn.replace("\\\\", "\\5c")
            .replace("\\,", "\\2c")
            .split(',')
            .map(|part| part.trim().to_lowercase())
            .collect()
    }
}

impl fmt::Display for LdifEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, value) in &self.0 {
            if value.bytes().all(|byte| matches!(byte, b' '..=b'~'))
                && value.trim() == value
                && !value.starts_with([':', '<'])
            {
                writeln!(f, "{name}: {value}")?;
            } else {
                writeln!(f, "{name}:: {}", BASE64.encode(value.as_bytes()))?;
            }
        }
        writeln!(f)
    }
}

pub(super) fn parse(text: &str) -> Result<Vec<LdifEntry>> {
    let mut entries = Vec::<LdifEntry>::new();
    let mut lines = (1..).zip(text.lines()).peekable();
    while let Some((number, first)) = lines.next() {
        let error = |reason: &str| CibErrorKind::Invalid.because(format!("line {number}: {reason}"));
        let mut line = first.to_owned();
        while let Some((_, folded)) = lines.next_if(|(_, next)| next.starts_with(' ')) {
            line += &folded[1..];
        }
        if line.trim().is_empty() || line.starts_with('#') {
            continue;
        }
        if has_invalid_byte(&line) {
            return Err(error(INVALID_BYTE));
        }
        let (name, value) = line.split_once(':').ok_or_else(|| error("expected `name: value` of LDIF"))?;
        let value = match value.strip_prefix(':') {
            Some(encoded) => {
                let bytes = BASE64.decode(encoded.trim().as_bytes()).map_err(|_| error("wrong base64"))?;
                String::from_utf8_lossy(&bytes).into_owned()
            }
            None if value.starts_with('<') => return Err(error("values from files are not supported")),
            None => value.trim().to_owned(),
        };
        // ldapsearch ends its output with a line such as `result: 0 Success`.
        if name == "result" && !value.starts_with('0') {
            return Err(error(&format!("the search has failed with {value}")));
        }
        if name.eq_ignore_ascii_case("dn") {
            entries.push(LdifEntry::default());
        }
        if let Some(entry) = entries.last_mut() {
            entry.add(name, &value);
        }
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_byte_is_refused_only_outside_comments() {
        let error = parse("# K\n \u{fffd}ln\ndn: cn=k\u{fffd}ln\n").err().unwrap().to_string();

        assert!(error.contains(&format!("line 3: {INVALID_BYTE}")), "{error}");
    }
}
