//! Hexadecimal text as transcripts write it: lower case, no spaces, `xx` for a redacted byte.

use std::ops::Range;

use fencelab_base::hex::{decode_byte, encode};

/// All bytes as hex.
pub(crate) fn hex(bytes: &[u8]) -> String {
    encode(bytes)
}

/// All bytes as hex, those in `redacted` as `xx`.
pub(crate) fn hex_redacted(bytes: &[u8], redacted: Range<usize>) -> String {
    let mut text = encode(bytes);
    let end = redacted.end.min(bytes.len());
    if redacted.start < end {
        text.replace_range(redacted.start * 2..end * 2, &"xx".repeat(end - redacted.start));
    }
    text
}

/// Reads hex; a redacted byte (`xx`) becomes 0. `Err` says which character is wrong.
pub(crate) fn unhex(text: &str) -> Result<Vec<u8>, String> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else {
        return Err(format!("hex text of odd length {}", text.len()));
    };
    pairs
        .iter()
        .enumerate()
        .map(|(i, pair)| match pair {
            b"xx" => Ok(0),
            _ => decode_byte(pair).ok_or_else(|| format!("not a hex byte at character {}", i * 2 + 1)),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{hex_redacted, unhex};

    #[test]
    fn there_and_back() {
        assert_eq!(hex_redacted(&[0, 0xab, 0x1c], 1..2), "00xx1c");
        assert_eq!(hex_redacted(&[0, 0xab], 1..9), "00xx");
        assert_eq!(hex_redacted(&[0, 0xab], 5..9), "00ab");
        assert_eq!(unhex("00xx1c"), Ok(vec![0, 0, 0x1c]));
        assert_eq!(unhex("0"), Err("hex text of odd length 1".to_owned()));
        assert_eq!(unhex("00g1"), Err("not a hex byte at character 3".to_owned()));
    }
}
