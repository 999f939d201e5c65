//! Makes recorded text safe to show in one line, or to use in a template.

pub(crate) use fencelab_player::difference::escape_controls;

/// Returns a template that stands for this text.
pub(crate) fn literal(text: &str) -> String {
    let is_special = text.ends_with('{') || ["{{", "{%", "{#"].iter().any(|start| text.contains(start));
    if is_special { text.replace('{', "{{ '{' }}") } else { text.to_owned() }
}
