//! The messages of telnet(1), ssh(1) and PuTTY, by which their output is distinguished from the device's.

/// Parts of the lines that ssh and PuTTY print before the device's output.
const GREETINGS: [&str; 35] = [
    "The authenticity of host",
    "key fingerprint is",
    "Host key fingerprint",
    "This host key is known by",
    "This key is not known by",
    "known_hosts:",
    "continue connecting",
    "(yes/no",
    "Please type 'yes'",
    "Warning: Permanently added",
    "Warning: the ",
    "Matching host key",
    "'s password:",
    ") Password:",
    "Enter passphrase for",
    "Permission denied, please try again.",
    "Authenticated to ",
    "Authenticated with ",
    "Pseudo-terminal will not be allocated",
    "** WARNING: connection is not using",
    "** This session may be vulnerable",
    "** The server may need to be upgraded",
    "@@@@@@@@",
    "REMOTE HOST IDENTIFICATION HAS CHANGED",
    "SHA256:",
    "Offending ",
    "login as: ",
    "Using username ",
    "Using keyboard-interactive",
    "Authenticating with ",
    "Access denied",
    "eyboard-interactive authentication prompts from server",
    "End of keyboard-interactive prompts from server",
    "| Password:",
    "banner message from server",
];

/// The beginnings of the last lines that telnet and ssh print.
const FAREWELLS: [&str; 6] = [
    "Connection closed by foreign host.",
    "Connection closed.",
    "Connection to ",
    "Shared connection to ",
    "Connection reset by ",
    "client_loop: ",
];

/// Returns whether ssh or PuTTY prints this line before the device's output.
pub(super) fn is_greeting(line: &str) -> bool {
    GREETINGS.iter().any(|words| line.contains(words))
}

/// Returns whether a client prints this line at the end of a session.
pub(super) fn is_farewell(line: &str) -> bool {
    let line = line.trim();
    let names_host = line.starts_with("Connection to ") || line.starts_with("Shared connection to ");
    FAREWELLS.iter().any(|words| line.starts_with(words)) && (!names_host || line.contains(" closed"))
}
