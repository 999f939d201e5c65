//! Asks the `ssh` of this machine how far it comes without a login. It has the algorithms, the settings and the known hosts
//! that the installed agent uses, which the built-in agent has not.

use std::time::Duration;

use fencelab_base::shell::split_words;

use super::ProbeHost;
use super::endpoint::Endpoint;
use super::outcome::ProbeFailure;
use crate::agents::AgentOptions;
use crate::log::{self, CauseKind};

const TIME_LIMIT: Duration = Duration::from_secs(20);
/// The settings with which `ssh` offers no secret, and says why it ends. The first value of a setting counts.
const WITHOUT_LOGIN: [&str; 5] = [
    "PreferredAuthentications=none",
    "BatchMode=yes",
    "ControlPath=none",
    "ConnectTimeout=10",
    "LogLevel=INFO",
];
const WITHOUT_HOST_KEYS: [&str; 3] =
    ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "GlobalKnownHostsFile=/dev/null"];

/// Returns whether `ssh` comes as far as the login. It fails if `ssh` shows why it does not.
pub(super) fn reaches_login(
    host: &dyn ProbeHost,
    endpoint: &Endpoint,
    options: AgentOptions<'_>,
) -> Result<bool, ProbeFailure> {
    match ask(host, endpoint, options, &[]) {
        Some((CauseKind::LoginRefused, _)) => Ok(true),
        Some((CauseKind::HandshakeFailed, why)) => Err(ProbeFailure::Handshake { protocol: "SSH", why }),
        Some((CauseKind::BadOption, words)) => Err(ProbeFailure::SshOptions(words)),
        Some(_) => Ok(false),
        // The agent accepts a new key. So a key that is still refused after the agent has run has changed, or is forbidden.
        None => match ask(host, endpoint, options, &WITHOUT_HOST_KEYS) {
            Some((CauseKind::LoginRefused, _)) => Err(ProbeFailure::HostKey),
            _ => Ok(false),
        },
    }
}

/// Runs `ssh` as the agent does, with further settings. Returns why it has ended, and the line that says so.
fn ask(
    host: &dyn ProbeHost,
    endpoint: &Endpoint,
    options: AgentOptions<'_>,
    settings: &[&str],
) -> Option<(CauseKind, String)> {
    let mut words = split_words(options.get("ssh_path").unwrap_or("ssh")).ok()?;
    words.extend(WITHOUT_LOGIN.iter().chain(settings).map(|setting| format!("-o{setting}")));
    words.extend(options.is_set("inet4_only").then(|| "-4".to_owned()));
    words.extend(options.is_set("inet6_only").then(|| "-6".to_owned()));
    words.extend(options.explicit("username").map(|user| format!("-l{user}")));
    words.extend([format!("-p{}", endpoint.port), endpoint.host.clone()]);
    words.extend(split_words(options.get("ssh_options").unwrap_or_default()).ok()?);

    let answer = host.run_program(&words, TIME_LIMIT).ok()?;
    // Only the last line is that of `ssh`. A banner of the device may come before it.
    let (causes, line) = log::agent_causes("", answer.errors.lines().next_back().into_iter());
    Some((*causes.first()?, line?.to_owned()))
}
