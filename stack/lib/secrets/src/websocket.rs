//! Recognizes the frames of WebSocket (RFC 6455, 5.2).
//!
//! They cannot be searched for secrets: a client scrambles each frame with a key that it sends along, and both sides may compress.

/// The bits of the first byte that hold the opcode, and the two reserved bits that compression does not use.
const OPCODE_BITS: u8 = 0x3f;
/// The bit of the second byte that says that a key follows the length.
const MASK_BIT: u8 = 0x80;
/// The bits of the second byte that hold the length of the payload, or one of the next two values.
const LENGTH_BITS: u8 = 0x7f;
const LENGTH_IN_2_BYTES: u8 = 126;
const LENGTH_IN_8_BYTES: u8 = 127;
const KEY_LENGTH: usize = 4;

/// Returns whether some bytes consist of frames. The last one may be cut off, unless that makes the answer a guess.
pub(crate) fn is_frames(bytes: &[u8]) -> bool {
    // The first byte has 0x80 in the last frame of a message, 0x40 if the message is compressed, and the opcode. A fragment of a
    // message counts only if the second byte has the mask bit.
    let is_start = matches!(
        bytes,
        [0x81 | 0x82 | 0x88..=0x8a | 0xc1 | 0xc2, _, ..] | [0..=2 | 0x41 | 0x42 | 0x80, 0x80..=0xff, ..]
    );
    if !is_start || is_plain_binary(bytes) || std::str::from_utf8(bytes).is_ok() {
        return false;
    }
    let mut rest = bytes;
    while let Some(length) = frame_length(rest) {
        match rest.get(length..) {
            Some([]) => return true,
            Some(next) => rest = next,
            // The last frame is cut off. It counts if it is a long text from a client, which may arrive in several
            // pieces, or if it follows a whole frame and has the same first byte as the first one.
            None => {
                let is_long_text = matches!(rest, [0x81 | 0xc1, 0xfe, ..]);
                let follows_whole_frame = rest.len() < bytes.len();
                return is_long_text || follows_whole_frame && rest[0] == bytes[0];
            }
        }
    }
    false
}

/// Returns whether some bytes would be one frame that is neither scrambled, compressed nor text.
///
/// Such a frame is searched like any other binary data, and other protocols look the same, such as a SUBSCRIBE of MQTT.
fn is_plain_binary(bytes: &[u8]) -> bool {
    matches!(bytes, [0x82 | 0x88..=0x8a, ..MASK_BIT, ..]) && frame_length(bytes) == Some(bytes.len())
}

/// Returns the length of the frame that some bytes start with, including its header.
fn frame_length(bytes: &[u8]) -> Option<usize> {
    let ([first, second], rest) = bytes.split_first_chunk()?;
    // The opcodes 0 to 2 are continuation, text and binary. 8 to 10 are close, ping and pong.
    if !matches!(first & OPCODE_BITS, 0..=2 | 8..=10) {
        return None;
    }
    let (header_length, payload_length) = match second & LENGTH_BITS {
        LENGTH_IN_2_BYTES => (4, usize::from(u16::from_be_bytes(*rest.first_chunk()?))),
        LENGTH_IN_8_BYTES => (10, usize::try_from(u64::from_be_bytes(*rest.first_chunk()?)).ok()?),
        length => (2, usize::from(length)),
    };
    let key_length = if second & MASK_BIT == 0 { 0 } else { KEY_LENGTH };
    payload_length.checked_add(header_length + key_length)
}
