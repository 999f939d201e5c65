//! Runs the commands of a page in one shell, with `fencelab` on its PATH and in a folder with the files that
//! a reader would have.

#![allow(dead_code, reason = "each test program uses a part of it")]

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

use fencelab_peers::{HANG_LIMIT, captures};
use tempfile::TempDir;

use super::page;
use crate::process::workspace;

/// The commands that `cargo xtask ci` runs in steps of its own.
const STEPS_OF_CI: [&str; 3] = ["cargo install --path lab", "cargo xtask ci", "cargo xtask package"];

/// Printed by the shell after each command, with its exit code.
const MARK: &str = "--- this command has ended with ";

/// Returns the files that a reader would have: the examples of the manual, and captures of a cluster.
fn brought_along() -> [(&'static str, PathBuf); 3] {
    [
        ("docs", workspace().join("docs")),
        ("corosync.pcap", captures::own("corosync/corosync3-knet-nocrypto.pcap")),
        ("ib.pcap", captures::own("infiniband/softroce-rping.pcap")),
    ]
}

/// A running bash into which the commands of a page are typed.
pub(crate) struct PageShell {
    bash: Child,
    keys: ChildStdin,
    lines: Receiver<String>,
    _home: TempDir,
}

impl PageShell {
    /// Starts a shell in a network namespace of its own, where every port is free.
    pub(crate) fn isolated() -> Self {
        let unshare = ["unshare", "--net", "--map-root-user"];
        let mut shell = Self::start(if nix::unistd::geteuid().is_root() { &unshare[..2] } else { &unshare });
        shell.succeed("ip link set lo up");
        shell
    }

    /// Starts bash through `wrapper`, a command such as `unshare --net`, which may be empty.
    pub(crate) fn start(wrapper: &[&str]) -> Self {
        let home = TempDir::new().unwrap();
        let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
        for (name, file) in brought_along() {
            std::os::unix::fs::symlink(file, home.path().join(name)).unwrap();
        }
        let path = format!("{}:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", programs.display());
        let words = [wrapper, &["bash", "--noprofile", "--norc"]].concat();
        let mut bash = Command::new(words[0])
            .args(&words[1..])
            .current_dir(home.path())
            .env_clear()
            .envs([("PATH", path.as_str()), ("LANG", "C.UTF-8"), ("TERM", "dumb"), ("USER", "lab")])
            .env("HOME", home.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap_or_else(|error| panic!("{}: {error}; is it installed?", words[0]));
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
        shell.succeed("exec 2>&1; trap 'kill $(jobs -p); wait' EXIT");
        shell
    }

    /// Runs the demo, and changes into the folder that it leaves.
    pub(crate) fn in_demo_folder(mut self) -> Self {
        self.succeed("fencelab demo --keep demo && cd demo");
        self
    }

    /// Types the commands of a page, and checks that each prints what the page shows.
    pub(crate) fn follow(mut self, name: &str) {
        let text = std::fs::read_to_string(workspace().join(name)).unwrap();
        let commands = page::commands(&text);
        assert!(!commands.is_empty(), "{name} has no `console` block");
        for page::PageCommand { line, typed, shown } in commands {
            if STEPS_OF_CI.contains(&typed.split(" #").next().unwrap_or_default().trim_end()) {
                continue;
            }
            let (code, printed) = self.run(&typed);
            // The processors limit the links between namespaces, so their load decides the verdict of the fabric's gate.
            let is_busy = code == 8 && printed.contains("fell short of the baseline");
            assert!(code <= 1 || is_busy, "{name}:{line}: `{typed}` ended with {code}:\n{printed}");
            if let Some(missing) = page::missing(&shown, &printed) {
                panic!("{name}:{line}: `{typed}` does not print `{missing}`, but:\n{printed}");
            }
        }
    }

    /// Types a command that must end with 0.
    pub(crate) fn succeed(&mut self, command: &str) {
        let (code, printed) = self.run(command);
        assert_eq!(code, 0, "`{command}`:\n{printed}");
    }

    /// Types a command, and returns its exit code and its output. A command in the background has printed its
    /// first line by then.
    pub(crate) fn run(&mut self, command: &str) -> (i32, String) {
        // `$?` keeps the command's exit code, and the command cannot read what is typed next.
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
                .recv_timeout(HANG_LIMIT)
                .unwrap_or_else(|error| panic!("`{command}`: {error} after:\n{printed}"));
            match line.strip_prefix(MARK) {
                Some(code) => ended = code.parse().ok(),
                None => printed += &format!("{line}\n"),
            }
        }
        (ended.unwrap_or_default(), printed)
    }
}

impl Drop for PageShell {
    fn drop(&mut self) {
        let _ = writeln!(self.keys, "exit");
        let _ = self.bash.wait();
    }
}
