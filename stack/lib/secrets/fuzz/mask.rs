//! What the fuzz target of the masking does with its input, shared with the test that replays the corpus.

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{MaskingReview, SecretMasker, http};

/// The corpus has it in many encodings.
const PASSWORD: &str = "Tom&Jerry \"é\"";

/// Masks the input as what one side of a connection said, and as a log. Nothing may panic, the audit must not find the password
/// afterwards, text must stay text, and a complete message must stay complete.
pub(crate) fn take(input: &[u8]) {
    let mut masker = SecretMasker::default();
    masker.known.add("password", PASSWORD.as_bytes());
    let (masked, _) = http::mask(&masker, input);
    let before = http::split(input).0;
    let after = http::split(&masked).0;
    for message in &after {
        assert!(is_clean(&message.content(), &masker));
    }
    // A secret can be anywhere in the head, also in a field that frames the message.
    let head = |bytes: &[u8]| bytes.split(|byte| *byte == b'\n').take_while(|line| line.len() > 1).count();
    if let [message] = &before[..]
        && message.is_complete
        && message.bytes.len() == input.len()
        && head(input) == head(&masked)
        && masked.split(|byte| *byte == b'\n').take(head(input)).all(|line| !line.contains(&b'*'))
    {
        assert!(after.first().is_some_and(|message| message.is_complete));
    }
    if let Ok(text) = std::str::from_utf8(input) {
        let log = masker.mask(text, Some(FieldFinder::new(TextSyntax::Log)));
        assert!(text.contains('\u{fffd}') || !log.contains('\u{fffd}'));
        assert!(is_clean(log.as_bytes(), &masker));
    }
    http::learn(&mut masker, input);
    for (text, syntax) in http::texts(&http::mask(&masker, input).0) {
        MaskingReview::default().add_text("", &text, syntax);
    }
}

/// The audit joins what looks like chunks anywhere, and the masking only in a message.
fn is_clean(text: &[u8], masker: &SecretMasker) -> bool {
    let has_chunks = text.windows(7).any(|word| word.eq_ignore_ascii_case(b"chunked"));
    has_chunks || masker.known.audit().leaks(text).is_empty()
}
