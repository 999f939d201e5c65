//! Splits the input of a daemon's fuzz target into steps.

/// Returns the kind and the bytes of each step. A step is its length in two bytes in little-endian order, one byte for its kind,
/// and its bytes. The last one may be shorter than it says, so every input is valid.
pub(crate) fn steps(mut input: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    let pieces = std::iter::from_fn(move || {
        let (length, rest) = input.split_first_chunk()?;
        let piece;
        (piece, input) = rest.split_at(usize::from(u16::from_le_bytes(*length)).min(rest.len()));
        Some(piece)
    });
    pieces.filter_map(|piece| piece.split_first().map(|(kind, bytes)| (*kind, bytes)))
}
