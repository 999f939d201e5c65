//! Tells a client, which must find the recorder's keys in its files, from a tool such as `cp` or `sed`, which would spread them.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use fencelab_exec::observer::ProgramCall;
use regex::bytes::regex;

/// Parts of the names of the libraries that speak TLS.
const TLS_LIBRARIES: [&str; 6] = ["libssl", "libgnutls", "libnss3", "libmbed", "libwolfssl", "libjvm"];
/// Parts of the paths of the libraries with which a client of SSH is loaded, such as libssh or Paramiko.
const SSH_LIBRARIES: [&str; 3] = ["libssh", "/cryptography/", "libjvm"];

/// Returns whether a running program has code for TLS, in a library or built in.
pub(super) fn may_speak_tls(call: &ProgramCall) -> bool {
    if call.name() == "openssl" {
        return call.arguments.get(1).is_some_and(|verb| verb == "s_client");
    }
    let files = loaded_files(call);
    // Tools load libcrypto for its checksums.
    let mut others = files.iter().filter(|file| !file.to_string_lossy().contains("libcrypto"));
    has_any(&files, &TLS_LIBRARIES)
        || others.any(|file| fs::read(file).is_ok_and(|code| regex!("CERTIFICATE").is_match(&code)))
}

/// Returns whether a running program has loaded a library for SSH.
pub(super) fn may_speak_ssh(call: &ProgramCall) -> bool {
    has_any(&loaded_files(call), &SSH_LIBRARIES)
}

fn has_any(files: &BTreeSet<PathBuf>, parts: &[&str]) -> bool {
    files.iter().any(|file| parts.iter().any(|part| file.to_string_lossy().contains(part)))
}

/// Returns the files whose code a program has in its memory.
fn loaded_files(call: &ProgramCall) -> BTreeSet<PathBuf> {
    let maps = fs::read(format!("/proc/{}/maps", call.process)).unwrap_or_default();
    let maps = String::from_utf8_lossy(&maps);
    let code = maps.lines().filter(|line| line.contains(" r-xp "));
    code.filter_map(|line| Some(line[line.find('/')?..].into())).collect()
}
