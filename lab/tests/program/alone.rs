//! The program on a machine that has nothing else of fencelab.

use crate::process::{fencelab, succeed, workspace};

#[test]
fn the_corpus_is_inside_the_program() {
    let source = workspace().canonicalize().unwrap();
    for folder in [source.join("transcripts/corpus"), source.join("lab/../transcripts/corpus")] {
        let mut grep = std::process::Command::new("grep");
        let found = grep.arg("-qF").arg(&folder).arg(env!("CARGO_BIN_EXE_fencelab")).status().unwrap();
        assert_eq!(found.code(), Some(1), "the program looks for devices in {}", folder.display());
    }
    // The regression suite reads device.toml, the recorded transcripts, and expected.toml.
    let empty = tempfile::tempdir().unwrap();
    let mut test = fencelab();
    test.args(["test", "openipmi/ipmi_sim", "--agent", "builtin", "--suite", "regression"]);
    let text = succeed(test.current_dir(empty.path()));
    assert!(text.contains("all holds"), "{text}");
    assert_eq!(std::fs::read_dir(empty.path()).unwrap().count(), 0, "it unpacks nothing");
}
