//! The program on a machine that has nothing else of fencelab.

use insta::assert_snapshot;

use crate::fixture::Fixture;
use crate::process::workspace;

/// Searches overlapping pieces as text. Without optimization, that is far faster than comparing at each byte.
fn contains(bytes: &[u8], text: &str) -> bool {
    const STEP: usize = 1 << 20;
    let piece = |start: usize| &bytes[start..bytes.len().min(start + STEP + text.len())];
    (0..bytes.len()).step_by(STEP).any(|start| String::from_utf8_lossy(piece(start)).contains(text))
}

#[test]
fn the_corpus_is_inside_the_program() {
    let source = workspace().canonicalize().unwrap();
    let program = std::fs::read(env!("CARGO_BIN_EXE_fencelab")).unwrap();
    for folder in [source.join("transcripts/corpus"), source.join("lab/../transcripts/corpus")] {
        let folder = folder.to_str().unwrap();
        assert!(!contains(&program, folder), "the program looks for devices in {folder}");
    }
    assert!(contains(&program, "FENCELAB_CORPUS"), "the search misses a text that is there");
}

/// The regression suite reads device.toml, the recorded transcripts, and expected.toml.
#[test]
fn the_embedded_corpus_is_used_without_unpacking() {
    let fixture = Fixture::new();

    let run = fixture.run("test openipmi/ipmi_sim --agent builtin --suite regression");

    assert_snapshot!(run.assert_success());
    assert_eq!(fixture.list("."), [""; 0]);
}
