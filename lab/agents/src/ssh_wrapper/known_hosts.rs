//! Asks OpenSSH which keys the user knows for a host. Only OpenSSH reads the patterns and the hashed names of `known_hosts`.

use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use super::values_of;

/// In a `known_hosts` that stands in for the user's, this precedes the user's own lines.
pub(super) const USERS_LINE: &str = "#device ";

/// Returns the name under which ssh knows a host.
pub(super) fn host_name(host: &str, port: u16) -> String {
    if port == 22 { host.to_lowercase() } else { format!("[{}]:{port}", host.to_lowercase()) }
}

/// Returns whether a line makes its host known. An authority vouches only for certificates, which the recorder never asks for.
pub(super) fn is_trusting(line: &str) -> bool {
    !line.starts_with('@')
}

/// Returns the lines of a file that are about a host. `scratch` is a folder for a temporary file.
pub(super) fn file_lines(file: &Path, name: &str, scratch: &Path) -> io::Result<Vec<String>> {
    let text = String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default()).replace(USERS_LINE, "");
    lines_about(&text, name, scratch)
}

/// Returns the lines about a host that the `KnownHostsCommand` in the output of `ssh -G` prints (ssh_config(5)).
pub(super) fn command_lines(settings: &str, name: &str, scratch: &Path) -> io::Result<Vec<String>> {
    let Some(command) = values_of(settings, "knownhostscommand").next().filter(|it| *it != "none") else {
        return Ok(Vec::new());
    };
    let words = shlex::split(command).unwrap_or_default();
    let words = Vec::from_iter(words.iter().map(|word| expand_tokens(word, settings, name)));
    let (program, arguments) =
        words.split_first().ok_or_else(|| io::Error::other("KnownHostsCommand is empty"))?;

    let output =
        Command::new(program).args(arguments).stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("KnownHostsCommand has failed ({})", output.status)));
    }
    lines_about(&String::from_utf8_lossy(&output.stdout), name, scratch)
}

/// Fills in the tokens as ssh does when it asks before the handshake, and so has no key yet.
fn expand_tokens(word: &str, settings: &str, name: &str) -> String {
    let setting = |name| values_of(settings, name).next().unwrap_or_default().to_owned();
    let (mut expanded, mut signs) = (String::new(), word.chars());
    while let Some(sign) = signs.next() {
        expanded += &match (sign == '%').then(|| signs.next()).flatten() {
            Some('H') => name.to_owned(),
            Some('h') => setting("hostname"),
            Some('n') => setting("host"),
            Some('p') => setting("port"),
            Some('r') => setting("user"),
            Some('d') => std::env::home_dir().unwrap_or_default().display().to_string(),
            Some('I') => "ORDER".to_owned(),
            Some('f' | 'K' | 't') => "NONE".to_owned(),
            other => other.unwrap_or(sign).to_string(),
        };
    }
    expanded
}

fn lines_about(text: &str, name: &str, scratch: &Path) -> io::Result<Vec<String>> {
    if text.trim().is_empty() {
        return Ok(Vec::new());
    }
    let mut file = tempfile::NamedTempFile::new_in(scratch)?;
    file.write_all(text.as_bytes())?;
    let mut search = Command::new("ssh-keygen");
    // The caller's `PATH` may be one in which it has found only ssh.
    search.env("PATH", fencelab_exec::process::usual_path()).args(["-F", name, "-f"]).arg(file.path());
    let output = search.stdin(Stdio::null()).output().map_err(|error| {
        io::Error::new(error.kind(), format!("cannot run ssh-keygen to search known_hosts: {error}"))
    })?;

    // It exits with 1 if no line is about the host.
    if !matches!(output.status.code(), Some(0 | 1)) {
        let why = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("ssh-keygen cannot search known_hosts: {}", why.trim())));
    }
    let lines = String::from_utf8_lossy(&output.stdout);
    Ok(lines.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tokens_of_a_command_are_filled_in() {
        let settings = "host pdu\nhostname pdu7.example.com\nport 2222\n";

        assert_eq!(
            expand_tokens("%H:%h:%n:%p:%t:100%%", settings, "name"),
            "name:pdu7.example.com:pdu:2222:NONE:100%"
        );
    }
}
