//! The scenarios of the scripts in the folder `scripts`, as tests. Each builds a real cluster in namespaces of its own, which needs root.
//!
//! `cargo xtask ci cluster` installs the peers, builds our programs and runs all of these tests at the same time, with the
//! profile `scenarios` of nextest. `nodes.sh` ends a script after ten minutes.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

/// Runs a script as root, and panics if it fails. Blanks separate the arguments.
#[track_caller]
fn run_script(script: &str, arguments: &str) {
    let programs = fencelab_peers::programs_folder();
    let status = env_as_root()
        .arg(format!("PROGRAMS={}", programs.display()))
        // A site of booth can break its own rules when datagrams are lost, which must not fail CI.
        .arg("LOSS=0")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts").join(script))
        .args(arguments.split_whitespace())
        .status()
        .unwrap_or_else(|error| panic!("can't start {script} as root: {error}"));
    assert!(status.success(), "`{script} {arguments}` failed with {status}");
}

/// Returns a command that takes variables and a program, as `env` does, and runs the program as root.
fn env_as_root() -> Command {
    if std::fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0) {
        return Command::new("env");
    }
    let mut sudo = Command::new("sudo");
    // nextest runs tests in the background, where a password prompt would hang. Run `sudo true` first, as xtask does.
    sudo.arg("--non-interactive");
    sudo
}

#[test]
fn configuration() {
    run_script("configuration.sh", "");
}

#[test]
fn ocf() {
    run_script("ocf.sh", "");
}

mod quorum {
    use super::run_script;

    #[test]
    fn quorum_device() {
        run_script("quorum.sh", "by_command by_http master_wins downscale maintenance");
    }

    #[test]
    fn arbiters() {
        run_script("quorum.sh", "our_arbiter their_arbiter their_lms");
    }

    #[test]
    fn generated() {
        run_script("quorum.sh", "generated");
    }
}

mod resources {
    use super::run_script;

    #[test]
    fn bird_frr_dns() {
        run_script("resources.sh", "bird frr dns");
    }

    #[test]
    fn samba() {
        run_script("resources.sh", "samba");
    }
}

/// The three letters say which daemon runs on site 1, site 2 and the arbitrator: ours (`o`) or booth's (`b`).
mod tickets {
    use super::run_script;

    #[test]
    fn obb_failover() {
        run_script("tickets.sh", "obb failover");
    }

    #[test]
    fn bob_failover() {
        run_script("tickets.sh", "bob failover");
    }

    #[test]
    fn obo_their_client() {
        run_script("tickets.sh", "obo their_client");
    }

    #[test]
    fn ooo_reconnection() {
        run_script("tickets.sh", "ooo reconnection");
    }

    #[test]
    fn obb_revoke_notgranted() {
        run_script("tickets.sh", "obb revoke_notgranted");
    }

    #[test]
    fn ooo_manual() {
        run_script("tickets.sh", "ooo manual");
    }

    #[test]
    fn ooo_unreadable_cib() {
        run_script("tickets.sh", "ooo unreadable_cib");
    }

    #[test]
    fn ooo_daemon_basics() {
        run_script("tickets.sh", "ooo daemon_basics");
    }
}

mod ticket_histories {
    use super::run_script;

    #[test]
    fn revocation_while_a_site_is_down() {
        run_script("ticket-histories.sh", "--safety-only --mix obb --steps grant:1,fail:1,revoke:2,start:1");
    }

    #[test]
    fn generated() {
        run_script("ticket-histories.sh", "--safety-only --count 7 --length 5");
    }
}
