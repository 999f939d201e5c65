//! One shell for a page: in a folder that has what a reader brings along, with `fencelab` on its PATH, and in a network namespace
//! of its own, because pages use fixed ports.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use fencelab_peers::captures;
use tempfile::TempDir;

/// No command of a page takes longer than this.
const PATIENCE: Duration = Duration::from_secs(240);

/// Printed by the shell after each command, with its exit code.
const MARK: &str = "--- this command has ended with ";

/// The reader's own agent, in two versions, the examples of the manual, and captures of the reader's cluster.
fn brought_along() -> [(&'static str, PathBuf); 6] {
    let agent = || PathBuf::from("/usr/sbin/fence_apc_snmp");
    [
        ("fence_mine", agent()),
        ("old/fence_mine", agent()),
        ("new/fence_mine", agent()),
        ("docs", Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs")),
        ("corosync.pcap", captures::own("corosync/corosync3-knet-nocrypto.pcap")),
        ("ib.pcap", captures::own("infiniband/softroce-rping.pcap")),
    ]
}

pub(crate) struct Shell {
    bash: Child,
    keys: ChildStdin,
    lines: Receiver<String>,
    _home: TempDir,
}

impl Shell {
    pub(crate) fn start() -> Self {
        let home = TempDir::new().unwrap();
        let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
        for (name, file) in brought_along() {
            let link = home.path().join(name);
            std::fs::create_dir_all(link.parent().unwrap()).unwrap();
            std::os::unix::fs::symlink(file, link).unwrap();
        }
        let path = format!("{}:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", programs.display());
        let root = std::fs::metadata("/proc/self").unwrap().uid() == 0;
        let mut bash = Command::new("unshare")
            .args(if root { &["--net"][..] } else { &["--net", "--map-root-user"] })
            .args(["bash", "--noprofile", "--norc"])
            .current_dir(home.path())
            .env_clear()
            .envs([("PATH", path.as_str()), ("LANG", "C.UTF-8"), ("TERM", "dumb"), ("USER", "lab")])
            .env("HOME", home.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (sender, lines) = channel();
        let output = bash.stdout.take().unwrap();
        std::thread::spawn(move || {
            let mut output = BufReader::new(output);
            let mut line = Vec::new();
            while output.read_until(b'\n', &mut line).is_ok_and(|length| length > 0) {
                if sender.send(String::from_utf8_lossy(&line).trim_end().to_owned()).is_err() {
                    return;
                }
                line.clear();
            }
        });
        let keys = bash.stdin.take().unwrap();
        let mut shell = Self { bash, keys, lines, _home: home };
        // What runs in the background ends with the shell.
        shell.run("exec 2>&1; trap 'kill $(jobs -p); wait' EXIT; ip link set lo up");
        shell
    }

    /// Types a command; returns its exit code and what was printed until it ended. What runs in the background has said
    /// its first line by then.
    pub(crate) fn run(&mut self, command: &str) -> (i32, String) {
        // `$?` stays what the command has made it. Commands do not read what is typed next.
        writeln!(
            self.keys,
            "{{ {command}\n}} </dev/null\n__code=$?; echo; echo '{MARK}'$__code; (exit $__code)"
        )
        .unwrap();
        let mut printed = String::new();
        let mut ended = None;
        let waits = command.split(" #").next().is_some_and(|command| command.trim_end().ends_with('&'));
        while ended.is_none() || (waits && printed.trim().is_empty()) {
            let line = self
                .lines
                .recv_timeout(PATIENCE)
                .unwrap_or_else(|error| panic!("`{command}`: {error} after:\n{printed}"));
            match line.strip_prefix(MARK) {
                Some(code) => ended = code.parse().ok(),
                None => printed += &format!("{line}\n"),
            }
        }
        (ended.unwrap_or_default(), printed)
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ = writeln!(self.keys, "exit");
        let _ = self.bash.wait();
    }
}
