//! Our agents against real servers, and beside the agents of ClusterLabs. A program that is missing fails the test.

mod ipmi_sim;
mod metadata;
mod options;
mod snmpd;
mod sshd;
#[path = "../support/mod.rs"]
mod support;
mod telnetd;

/// Returns the options that keep an agent's timeouts from expiring on a busy machine. A later option replaces them.
fn long_timeouts() -> [String; 3] {
    ["login", "shell", "power"]
        .map(|name| format!("--{name}-timeout={}", fencelab_peers::HANG_LIMIT.as_secs()))
}
