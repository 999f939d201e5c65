//! Adapts a command that was written for the real device, where a network of its own is not enough.

use super::RecordArgs;
use crate::protocol::LinkName;

/// Programs that start the command in their arguments.
const WRAPPERS: [&str; 4] = ["env", "setsid", "sshpass", "timeout"];

/// The recorder and a replay have a host key of their own, which ssh would refuse or remember as that of the device.
const SSH_OPTIONS: [&str; 4] = [
    "-oStrictHostKeyChecking=no",
    "-oUserKnownHostsFile=/dev/null",
    "-oGlobalKnownHostsFile=/dev/null",
    "-oLogLevel=ERROR",
];

/// Returns the words of the command as the recorder runs them.
pub(super) fn adapt(args: &RecordArgs) -> Vec<String> {
    let mut words = args.command.clone();
    if words.iter().any(|word| word.contains("{port}") || word.contains("{path}")) {
        return words;
    }
    if args.link == LinkName::Serial {
        replace_serial_port(&mut words, args.device.split(',').next().unwrap_or_default());
    }
    if args.link == LinkName::Ssh {
        accept_host_key(&mut words);
    }
    words
}

/// Puts `{path}` in place of a serial port in the arguments of a command.
pub(in crate::verb) fn replace_serial_port(words: &mut [String], port: &str) {
    for word in words.iter_mut().skip(1) {
        *word = with_placeholder(word, port);
    }
}

/// Lets ssh accept any host key, and remember none.
pub(in crate::verb) fn accept_host_key(words: &mut Vec<String>) {
    if let Some(ssh) = position_of_ssh(words) {
        words.splice(ssh + 1..ssh + 1, SSH_OPTIONS.map(str::to_owned));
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

fn position_of_ssh(words: &[String]) -> Option<usize> {
    let names = Vec::from_iter(words.iter().map(|word| word.rsplit('/').next().unwrap_or(word)));
    let at = names.iter().position(|name| *name == "ssh")?;
    (at == 0 || WRAPPERS.contains(&names[0])).then_some(at)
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
