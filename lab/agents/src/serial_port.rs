//! Leads a command that names a serial port to the terminal of the recorder or of a replay.

/// Puts `{path}` in place of a serial port in the arguments of a command.
pub(crate) fn replace_in_arguments(words: &mut [String], port: &str) {
    for word in words.iter_mut().skip(1) {
        *word = with_placeholder(word, port);
    }
}

/// Puts `{path}` in place of a serial port, but not of a longer name such as `/dev/ttyS10` for `/dev/ttyS1`.
fn with_placeholder(word: &str, port: &str) -> String {
    let is_part_of_path = |letter: char| letter.is_alphanumeric() || "/._-".contains(letter);
    let parts = word.split_inclusive(|letter| !is_part_of_path(letter));
    let replace = |part: &str| match part.strip_prefix(port) {
        Some(rest) if !port.is_empty() && !rest.starts_with(is_part_of_path) => format!("{{path}}{rest}"),
        _ => part.to_owned(),
    };
    if word == port { "{path}".to_owned() } else { parts.map(replace).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_whole_name_of_the_port_is_replaced() {
        let word = "cat /dev/ttyS10 >/dev/ttyS1; x --line=/dev/ttyS1,9600 /a/dev/ttyS1";
        assert_eq!(
            with_placeholder(word, "/dev/ttyS1"),
            "cat /dev/ttyS10 >{path}; x --line={path},9600 /a/dev/ttyS1"
        );
    }
}
