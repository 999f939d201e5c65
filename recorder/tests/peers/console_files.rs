//! Sessions at a console that script, asciinema and pexpect record.

use std::path::PathBuf;
use std::process::Command;

use fencelab_peers::HANG_LIMIT;
use fencelab_recorder::import::console::{
    ConsoleFormat, ConsoleImport, ConsoleOptions, RecordingPaths, import_file,
};
use fencelab_recorder::import::recognise;
use fencelab_transcript::Side;
use fencelab_transcript::scan::SecretScan;

use crate::common::console::{CONSOLE, PASSWORD, assert_canonical, dialogue, turns, type_dialogue};
use crate::common::console_files::{device_text, serial, single_transcript};

/// A temporary folder in which a console session is recorded.
struct RecordingFolder {
    folder: tempfile::TempDir,
}

impl RecordingFolder {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("console.sh"), CONSOLE).unwrap();
        Self { folder }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Types the dialogue at a terminal that this program records.
    fn record_with(&self, program: &str, args: &[&str]) {
        let mut command = Command::new(program);
        type_dialogue(command.args(args).current_dir(self.folder.path()));
    }

    fn import(
        &self,
        file: &str,
        timing: Option<&str>,
        input: Option<&str>,
        options: &ConsoleOptions,
    ) -> ConsoleImport {
        let files = RecordingPaths {
            file: self.path(file),
            timing: timing.map(|name| self.path(name)),
            input: input.map(|name| self.path(name)),
        };
        let imported = import_file(&files, options).unwrap();
        for transcript in &imported.transcripts {
            let text = transcript.canonical();
            assert!(!text.contains(PASSWORD), "{text}");
            assert_eq!(transcript.find_leaks(&SecretScan::new().with("password", PASSWORD)), []);
            assert_canonical(transcript);
        }
        imported
    }
}

#[test]
fn script_with_what_was_typed() {
    let recorded = RecordingFolder::new();
    let files = ["--quiet", "--log-out", "out", "--log-in", "in", "--log-timing", "timing"];
    recorded.record_with("script", &[&files[..], &["--command", "sh console.sh"]].concat());
    let imported = recorded.import("out", Some("timing"), Some("in"), &serial());
    assert_eq!(turns(single_transcript(&imported)), dialogue());
    assert_eq!(imported.warnings, [""; 0]);
    let header = &single_transcript(&imported).header;
    assert_eq!((header.link.protocol.as_str(), header.link.transport.as_str()), ("serial", "serial"));
    assert!(header.captured.is_some() && header.link.port.is_none());
    // The same in one file for both directions.
    recorded.record_with(
        "script",
        &["--quiet", "--log-io", "io", "--log-timing", "both", "--command", "sh console.sh"],
    );
    let imported = recorded.import("io", Some("both"), None, &serial());
    assert_eq!((turns(single_transcript(&imported)), imported.warnings), (dialogue(), Vec::new()));
    // The file with the input is not given.
    let imported = recorded.import("out", Some("timing"), None, &serial());
    assert_eq!(
        imported.warnings,
        ["the typed input is in in; give that file with --input to include it in the transcript"]
    );
}

#[test]
fn script_with_the_output_only() {
    let recorded = RecordingFolder::new();
    for (arguments, timing) in [
        (&["--log-timing", "timing", "--logging-format", "classic"][..], Some("timing")),
        (&["--log-timing", "timing"], Some("timing")),
        (&[], None),
    ] {
        recorded.record_with(
            "script",
            &[&["--quiet", "--command", "sh console.sh"], arguments, &["out"]].concat(),
        );
        let imported = recorded.import("out", timing, None, &serial());
        let transcript = single_transcript(&imported);
        let recorded_turns = turns(transcript);
        assert_eq!(device_text(&recorded_turns), device_text(&dialogue()), "{arguments:?}");
        assert!(recorded_turns.iter().all(|(side, _)| *side == Side::Device));
        let open = transcript.canonical().lines().nth(1).unwrap().to_owned();
        assert!(open.contains("\"unheard\":\"a typescript of the terminal's output"), "{open}");
        std::fs::remove_file(recorded.path("out")).unwrap();
    }
}

#[test]
fn asciinema_with_and_without_what_was_typed() {
    let recorded = RecordingFolder::new();
    let rec = ["rec", "-q", "--overwrite", "-c", "sh console.sh"];
    recorded.record_with("asciinema", &[&rec[..], &["--stdin", "both.cast"]].concat());
    let imported = recorded.import("both.cast", None, None, &serial());
    assert_eq!((turns(single_transcript(&imported)), imported.warnings), (dialogue(), Vec::new()));
    recorded.record_with("asciinema", &[&rec[..], &["out.cast"]].concat());
    let imported = recorded.import("out.cast", None, None, &serial());
    assert_eq!(device_text(&turns(single_transcript(&imported))), device_text(&dialogue()));
}

#[test]
fn pexpect_in_one_file_and_in_two() {
    let recorded = RecordingFolder::new();
    let timeout = HANG_LIMIT.as_secs();
    let program = format!(
        "import pexpect\n\
         c = pexpect.spawn('sh console.sh', encoding='utf-8', timeout={timeout})\n\
         c.logfile, c.logfile_read, c.logfile_send = (open(n, 'w', newline='') for n in ('both', 'read', 'sent'))\n\
         for prompt, line in (('login: ', 'lab'), ('Password: ', '{PASSWORD}'), ('> ', 'st'), ('on\\r\\n> ', 'quit')):\n\
         \x20   c.expect_exact(prompt)\n\
         \x20   c.sendline(line)\n\
         c.expect(pexpect.EOF)\n"
    );
    // Debian's own interpreter has the module, since the fence agents need it.
    let run = Command::new("/usr/bin/python3")
        .args(["-c", &program])
        .current_dir(recorded.folder.path())
        .output()
        .unwrap();
    assert!(run.status.success(), "{} (Debian: python3-pexpect)", String::from_utf8_lossy(&run.stderr));
    // pexpect ends its lines in a line feed.
    let expected: Vec<_> = dialogue()
        .into_iter()
        .map(|(side, text)| if side == Side::Agent { (side, text.replace('\r', "\n")) } else { (side, text) })
        .collect();
    let pexpect = ConsoleOptions { format: Some(ConsoleFormat::Pexpect), ..serial() };
    for (file, input) in [("both", None), ("read", Some("sent"))] {
        let imported = recorded.import(file, None, input, &pexpect);
        assert_eq!(
            (turns(single_transcript(&imported)), imported.warnings),
            (expected.clone(), Vec::new()),
            "{file}"
        );
    }
    let received = std::fs::read(recorded.path("read")).unwrap();
    assert!(recognise(&received).is_err(), "nothing tells what it is");
}
