//! Translates the lines of other walk tools into net-snmp's notation.

/// The text before the object, between object and type, and between type and value.
const FORMS: [[&[u8]; 3]; 2] = [
    // SnmpSoft's SnmpWalk.
    [b"OID=", b", Type=", b", Value="],
    // iReasoning's MIB browser.
    [b"Name/OID: ", b"; Value (", b"): "],
];

/// Their names of types, in lower case and without spaces, each with net-snmp's name.
const TYPES: [(&str, &str); 16] = [
    ("octetstring", "STRING"),
    ("string", "STRING"),
    ("integer", "INTEGER"),
    ("integer32", "INTEGER"),
    ("gauge", "Gauge32"),
    ("gauge32", "Gauge32"),
    ("unsigned32", "Gauge32"),
    ("counter", "Counter32"),
    ("counter32", "Counter32"),
    ("counter64", "Counter64"),
    ("timeticks", "Timeticks"),
    ("oid", "OID"),
    ("objectid", "OID"),
    ("objectidentifier", "OID"),
    ("ipaddress", "IpAddress"),
    ("bits", "BITS"),
];

/// Returns the object of a line, and its type and value in net-snmp's notation.
pub(super) fn start(line: &[u8]) -> Option<(&[u8], Vec<u8>)> {
    FORMS.iter().find_map(|[before, type_before, value_before]| {
        let (object, rest) = cut(line.strip_prefix(*before)?, type_before)?;
        let (kind, value) = cut(rest, value_before)?;
        let kind: String = kind
            .iter()
            .filter(|byte| **byte != b' ')
            .map(|byte| char::from(byte.to_ascii_lowercase()))
            .collect();
        let (_, kind) = TYPES.iter().find(|(name, _)| *name == kind)?;
        Some((object, [kind.as_bytes(), b": ", value].concat()))
    })
}

/// Splits a text at the first occurrence of `words`.
fn cut<'a>(text: &'a [u8], words: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = memchr::memmem::find(text, words)?;
    Some((text.get(..at)?, text.get(at + words.len()..)?))
}
