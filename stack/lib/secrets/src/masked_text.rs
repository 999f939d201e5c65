//! Compares a text with a masked one, in which each mask stands for one value.

use crate::ordinary::is_delimiter;
use crate::{PLACEHOLDER, SHORTEST, find, position};

const CDATA_START: &[u8] = b"<![CDATA[";
const CDATA_END: &[u8] = b"]]>";

/// Returns whether a text equals a masked one, apart from one value in the place of each mask.
#[must_use]
pub fn fits_masks(masked: &[u8], mut text: &[u8]) -> bool {
    let mut compared = 0;
    while let Some(start) = find(masked, compared, PLACEHOLDER.as_bytes()) {
        let Some(rest) = text.strip_prefix(&masked[compared..start]) else { return false };
        compared = start + PLACEHOLDER.len();
        let Some(length) = value_length(&masked[..start], &masked[compared..], rest) else { return false };
        text = &rest[length..];
    }
    masked[compared..] == *text
}

/// Returns the length of the value at the start of `text`, which stands for the mask between `before` and `after`.
fn value_length(before: &[u8], after: &[u8], text: &[u8]) -> Option<usize> {
    // The whole text of an XML element is one value, whatever signs and blanks it has.
    if before.ends_with(CDATA_START) && after.starts_with(CDATA_END) {
        return find(text, 0, CDATA_END).filter(|length| *length > 0);
    }
    if before.trim_ascii_end().ends_with(b">") && after.trim_ascii_start().starts_with(b"</") {
        let length = text[..element_text_length(text)?].trim_ascii_end().len();
        return (length > 0).then_some(length);
    }

    let is_angle = |byte: &&u8| b"<>".contains(byte);
    let is_in_element =
        before.iter().rfind(is_angle) == Some(&b'>') && after.iter().find(is_angle) == Some(&b'<');
    let ends_argument = |byte: u8| byte.is_ascii_whitespace() || is_in_element && byte == b'<';
    let length = match (before.last(), after.first()) {
        // A whole argument may have any signs.
        (Some(b' '), None | Some(b' ')) => position(text, 0, ends_argument),
        (Some(b' ' | b'>'), Some(b' ' | b'<')) if is_in_element => position(text, 0, ends_argument),
        (Some(quote @ (b'"' | b'\'')), Some(next)) if quote == next => {
            position(text, 0, |byte| byte == *quote || ends_argument(byte))
        }
        // The mask may stand for only the first part of a word.
        _ => position(text, 0, is_delimiter).saturating_sub(position(after, 0, is_delimiter)),
    };
    (length >= SHORTEST).then_some(length)
}

/// Returns the length of an XML text up to the next tag. Some clients write CDATA only if a value has signs.
fn element_text_length(text: &[u8]) -> Option<usize> {
    let mut end = find(text, 0, b"<")?;
    while text[end..].starts_with(CDATA_START) {
        end = find(text, find(text, end, CDATA_END)?, b"<")?;
    }
    Some(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mask_stands_for_one_word() {
        let masked = b"/api/********/3?k=********.x&to=off";

        assert!(fits_masks(masked, b"/api/Maple41Tq/3?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api/Maple41Tq/4?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api/Maple41Tq/4/3?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api//3?k=walnut.x&to=off"));
    }

    #[test]
    fn a_masked_argument_may_have_any_signs_but_is_one_argument() {
        assert!(fits_masks(b"unlock ******** 3", b"unlock a7;Kq/x2 3"));
        assert!(fits_masks(b"unlock '********' 3", b"unlock 'a7;Kq/x2' 3"));
        assert!(!fits_masks(b"unlock ******** 3", b"unlock walnut 4 3"));
    }

    #[test]
    fn a_masked_text_of_xml_may_have_any_signs_but_no_tags() {
        for (masked, text, fits) in [
            ("<a>********</a>", "<a>x&amp;y/z=: 9</a>", true),
            ("<a>********</a>", "<a>x</a>", true),
            ("<a>\n ********\n</a>", "<a>\n x/y z\n</a>", true),
            ("<a>********</a>", "<a><![CDATA[x</a>y]]></a>", true),
            ("<a><![CDATA[********]]></a>", "<a><![CDATA[x<y/]z]]></a>", true),
            ("<a>******** 3</a>", "<a>x&amp;y/z 3</a>", true),
            ("<a>unlock ********</a>", "<a>unlock x&amp;y/z</a>", true),
            ("<a key='********'/>", "<a key='x&amp;y/z'/>", true),
            ("<a>********</a>", "<a></a>", false),
            ("<a>********</a>", "<a><![CDATA[walnut</a>", false),
            ("<a>********</a>", "<a>walnut</a><a>off</a>", false),
            ("<a>********</a><b>3</b>", "<a>walnut</a><b>4</b>", false),
            ("<a>unlock ********</a>", "<a>unlock walnut 4</a>", false),
            ("<a>unlock ******** 3</a>", "<a>unlock walnut</a><a>off 3</a>", false),
        ] {
            assert_eq!(fits_masks(masked.as_bytes(), text.as_bytes()), fits, "{text}");
        }
    }
}
