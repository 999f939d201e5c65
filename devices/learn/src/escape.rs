//! Makes recorded text safe to show in one line.

/// Escapes control characters. A line break would end a comment in `device.toml`, and a terminal would act on an escape
/// sequence.
pub(crate) fn escape_controls(text: &str) -> String {
    text.chars().flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect()
}
