//! Makes recorded text safe to show in one line, or to use in a template.

/// Escapes control characters. A line break would end a comment in `device.toml`, and a terminal would act on an escape
/// sequence.
pub(crate) fn escape_controls(text: &str) -> String {
    text.chars().flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect()
}

/// Returns a template that stands for this text.
pub(crate) fn literal(text: &str) -> String {
    let is_special = text.ends_with('{') || ["{{", "{%", "{#"].iter().any(|start| text.contains(start));
    if is_special { text.replace('{', "{{ '{' }}") } else { text.to_owned() }
}
