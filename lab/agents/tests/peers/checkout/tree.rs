//! A tiny source tree in the layout of fence-agents, in a git repository.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::process::{all_output, fencelab, run, succeed};

/// The library. It asks an APC PDU for the state of a plug.
pub(super) const LIBRARY: &str = r#"#!@PYTHON@
import os, socket, sys
RELEASE_VERSION = "@RELEASE_VERSION@"
TOOL = "@TOOL_PATH@"
ON = b": On"

def main():
    options = dict(line.strip().split("=", 1) for line in sys.stdin if "=" in line)
    if "STARTS" in os.environ:
        with open(os.environ["STARTS"], "a") as log, open("/proc/self/cmdline") as words:
            print(sys.argv[0] == os.path.join(os.path.dirname(__file__), "fence_apc"), ON, "fencelab_warm" in words.read(), file=log)
    if options["action"] == "metadata":
        names = "action ip ipport username password plug".split()
        parameters = "".join(f'<parameter name="{name}"><content type="string"/></parameter>' for name in names)
        actions = '<action name="status"/><action name="metadata"/>'
        print(f'<resource-agent name="x"><parameters>{parameters}</parameters><actions>{actions}</actions></resource-agent>')
        return
    assert TOOL == "/opt/tool"
    pdu = socket.create_connection((options["ip"], int(options["ipport"])))
    def until(prompt):
        answer = b""
        while prompt not in answer:
            answer += pdu.recv(4096) or sys.exit(1)
        return answer
    for prompt, line in [(b"Name : ", options["username"]), (b"Password  : ", options["password"]), (b"apc>", "olStatus " + options["plug"])]:
        until(prompt)
        pdu.sendall(line.encode() + b"\r\n")
    is_on = ON in until(b"apc>")
    pdu.sendall(b"exit\r\n")
    print("Status: ON" if is_on else "Status: OFF")
    sys.exit(0 if is_on else 2)
"#;

/// The options for one call of `status`.
pub(super) const ONE_CASE: &str = "--action status --power on --property no-false-status --fault=";

/// Returns a template that runs this code and then the library.
pub(super) fn agent(code: &str) -> String {
    format!(
        "#!@PYTHON@\nimport sys\nsys.path.append('@FENCEAGENTSLIBDIR@')\n{code}\nimport fencing\nfencing.main()\n"
    )
}

/// Returns a library that takes every plug for off.
pub(super) fn lying_library() -> String {
    LIBRARY.replace(": On", ": Up")
}

/// The tree, in a folder whose name has a blank. Reports go into the folder above it.
pub(super) struct TinyTree {
    pub(super) root: PathBuf,
    _folder: TempDir,
}

impl TinyTree {
    /// Makes a tree with one commit on `main`, and a branch that is checked out.
    pub(super) fn new() -> Self {
        let tree = Self::empty();
        tree.write("configure.ac", "AC_PATH_PROG([TOOL_PATH], [no-such-tool], [/opt/tool])\n");
        tree.write("agents/Makefile.am", "sbin_PROGRAMS += virt/fence_virt\n");
        tree.write("agents/virt/main.c", "");
        tree.write("lib/fencing.py.py", LIBRARY);
        tree.write("lib/outer.py.py", "import inner\n");
        tree.write("lib/inner.py.py", "");
        tree.write("agents/apc/fence_apc.py", &agent(""));
        tree.write(
            "agents/ilo/fence_ilo.py",
            &agent("import outer\ndocs = {'symlink': [('fence_ilo2', 'iLO 2')]}"),
        );
        let mark = format!("open({:?}, 'w')", tree.beside("started"));
        tree.write("agents/nowhere/fence_nowhere.py", &agent(&mark));
        tree.commit_first();
        tree
    }

    pub(super) fn empty() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap().join("the tree");
        std::fs::create_dir(&root).unwrap();
        TinyTree { root, _folder: folder }
    }

    pub(super) fn commit_first(&self) {
        self.git("init -q -b main");
        self.commit();
        self.git("switch -q -c topic");
    }

    pub(super) fn commit(&self) {
        self.git("add --all");
        self.git("-c user.name=test -c user.email=test@example.org commit -q -m change");
    }

    /// Writes a file with a shell. If this process did, the child of another thread could inherit the open file, which
    /// then cannot be run.
    pub(super) fn write(&self, file: &str, text: &str) {
        let path = self.root.join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let write = r##"printf '%s' "$1" >"$0" && case $1 in "#!/"*) chmod +x "$0" ;; esac"##;
        succeed(Command::new("sh").args(["-c", write]).arg(path).arg(text));
    }

    pub(super) fn git(&self, words: &str) -> String {
        let mut git = Command::new("git");
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").current_dir(&self.root);
        let output = run(git.args(words.split(' ')));
        assert!(output.status.success(), "git {words}: {}", all_output(&output));
        all_output(&output)
    }

    pub(super) fn beside(&self, name: &str) -> PathBuf {
        self.root.with_file_name(name)
    }

    /// Returns the path of a file of the tree as reports show it.
    pub(super) fn shown(&self, file: &str) -> String {
        self.root.join(file).display().to_string()
    }

    /// Runs `fencelab` in the tree.
    pub(super) fn fencelab(&self, words: &str) -> TreeRun {
        self.fencelab_with(words, &[])
    }

    pub(super) fn fencelab_with(&self, words: &str, paths: &[&Path]) -> TreeRun {
        let json = self.beside("report.json");
        let _ = std::fs::remove_file(&json);
        let mut command = fencelab();
        command.args(words.split(' ')).args(paths).args(["--json=../report.json", "--findings=../findings"]);
        let output = run(command.current_dir(&self.root));
        let report = std::fs::read(json).map(|bytes| serde_json::from_slice(&bytes).unwrap());
        TreeRun {
            code: output.status.code().unwrap(),
            text: all_output(&output),
            report: report.unwrap_or_default(),
        }
    }
}

/// The result of one run of `fencelab`.
pub(super) struct TreeRun {
    pub(super) code: i32,
    pub(super) text: String,
    pub(super) report: Value,
}

impl TreeRun {
    /// Checks the exit code and some words of the output.
    #[track_caller]
    pub(super) fn ends(self, code: i32, words: &str) -> Self {
        let unwrapped = self.text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(self.code == code && unwrapped.contains(words), "exit {}: {}", self.code, self.text);
        self
    }
}
