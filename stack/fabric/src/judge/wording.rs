//! Formats figures and loads for people. Texts from a report stay as they are, so whoever prints them must escape them.

use crate::bench::{LoadKind, MeasuredCase};

/// Describes the load of a case.
pub fn describe_load(case: &MeasuredCase) -> String {
    describe(case.load, case.bytes, case.offer.as_deref())
}

/// Describes a load with its size and its variant.
pub fn describe(load: LoadKind, bytes: usize, offer: Option<&str>) -> String {
    let bytes = if bytes == 0 { String::new() } else { format!(" {}", format_size(bytes)) };
    format!("{}{bytes}{}", load.name(), offer.map_or(String::new(), |offer| format!(", {offer}")))
}

/// Formats a size in B, KiB or MiB.
pub fn format_size(bytes: usize) -> String {
    match bytes {
        bytes if bytes >= 1 << 20 && bytes.is_multiple_of(1 << 20) => format!("{} MiB", bytes >> 20),
        bytes if bytes >= 1 << 10 && bytes.is_multiple_of(1 << 10) => format!("{} KiB", bytes >> 10),
        bytes => format!("{bytes} B"),
    }
}

/// Formats a number with about three significant digits.
pub fn format_number(value: f64) -> String {
    let magnitude = value.abs();
    match magnitude {
        _ if magnitude == 0.0 => String::from("0"),
        _ if magnitude >= 100.0 => with_thousands(value),
        _ if magnitude >= 10.0 => format!("{value:.1}"),
        _ if magnitude >= 1.0 => format!("{value:.2}"),
        _ => format!("{value:.3}"),
    }
}

/// Formats a duration, to the millisecond.
pub fn format_seconds(value: f64) -> String {
    format!("{} s", (value * 1e3).round() / 1e3)
}

/// Rounds a number, and puts narrow spaces between its thousands.
fn with_thousands(value: f64) -> String {
    let digits = format!("{:.0}", value.abs());
    let mut text = String::from(if value < 0.0 { "-" } else { "" });
    for (index, digit) in digits.char_indices() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push('\u{202f}');
        }
        text.push(digit);
    }
    text
}

/// Joins names as in `a, b and c`.
pub(super) fn list(names: &[impl AsRef<str>]) -> String {
    let names = Vec::from_iter(names.iter().map(AsRef::as_ref));
    match names.split_last() {
        Some((last, first)) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => names.concat(),
    }
}
