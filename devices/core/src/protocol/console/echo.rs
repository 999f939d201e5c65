//! Recognises the echo of a typed line.

/// Returns whether an output begins with the echo of a whole line.
///
/// Where the line reaches the edge of the terminal, readline sends a carriage return. It first sends a space, or else the
/// next character, which it then repeats.
#[must_use]
pub fn begins_with_echo(mut output: &[u8], mut line: &[u8]) -> bool {
    while let [typed, rest @ ..] = line {
        (output, line) = match output {
            [filler, b'\r', again, later @ ..] if again == typed && [*typed, b' '].contains(filler) => {
                (later, rest)
            }
            [echoed, later @ ..] if echoed == typed => (later, rest),
            _ => return false,
        };
    }
    matches!(output, [b'\r' | b'\n', ..] | [b' ', b'\r', ..])
}

/// Returns whether an output ends with the usual last character of a prompt, so that an echo may follow.
#[must_use]
pub fn ends_with_prompt_sign(output: &[u8]) -> bool {
    matches!(output.iter().rfind(|byte| **byte != b' '), Some(b'>' | b'#' | b'$'))
}

/// Returns each place at which an output has the echo of a line.
pub(super) fn find_echoes(output: &[u8], line: &str) -> impl Iterator<Item = usize> {
    (0..output.len())
        .filter(move |at| !line.trim().is_empty() && begins_with_echo(&output[*at..], line.as_bytes()))
}
