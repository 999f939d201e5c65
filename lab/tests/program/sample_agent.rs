//! Versions of the sample agent in a folder of their own, and runs of the program there.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::Value;

use crate::process::{all_output, fencelab, run, workspace};

/// The device of the agent, and timeouts that no busy machine reaches.
pub(crate) const PDU: &str =
    "--device apc/rpdu-cli --option login_timeout=120 --option shell_timeout=120 --option power_timeout=120";

/// Replaces the agent's one bug.
pub(crate) const FIX: (&str, &str) = ("\t*) state=off ;;", "\t*) fail 'no state' ;;");

/// Makes `off` report success without an order.
pub(crate) const NO_ORDER: (&str, &str) = ("\tsend_command \"$1\"\n", "\treturn\n");

/// A temporary folder with a version of the sample agent, `./fence_mine`.
pub(crate) struct AgentFolder(tempfile::TempDir);

/// The output and the report of a run.
pub(crate) struct RunResult {
    pub(crate) code: Option<i32>,
    pub(crate) text: String,
    pub(crate) report: Value,
}

impl AgentFolder {
    pub(crate) fn new(changes: &[(&str, &str)]) -> Self {
        let workshop = Self(tempfile::tempdir().unwrap());
        workshop.write_agent(changes);
        workshop
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Writes the sample agent with these replacements.
    pub(crate) fn write_agent(&self, changes: &[(&str, &str)]) {
        let mut text = std::fs::read_to_string(workspace().join("docs/examples/fence_mine")).unwrap();
        for (old, new) in changes {
            assert!(text.contains(old), "the sample agent has no {old:?}");
            text = text.replacen(old, new, 1);
        }
        let path = self.path().join("fence_mine");
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs the program with these words and `--json NAME`.
    pub(crate) fn run(&self, name: &str, words: &str) -> RunResult {
        let output = run(fencelab().args(words.split(' ')).args(["--json", name]).current_dir(self.path()));
        let text = all_output(&output);
        let report = std::fs::read(self.path().join(name)).unwrap_or_else(|error| panic!("{error}: {text}"));
        RunResult { code: output.status.code(), text, report: serde_json::from_slice(&report).unwrap() }
    }
}

impl RunResult {
    /// Checks the exit code and a part of the output.
    #[track_caller]
    pub(crate) fn expect(self, code: i32, part: &str) -> Self {
        assert!(
            self.code == Some(code) && self.text.contains(part),
            "wanted {code} and {part:?}, got {:?}: {}",
            self.code,
            self.text
        );
        self
    }

    /// Returns the cell of a check.
    pub(crate) fn cell(&self, check: &str) -> &Value {
        self.report["table"].as_array().unwrap().iter().find(|cell| cell["check"] == check).unwrap()
    }
}
