//! Real corosync with encryption is recorded live and replayed.

use std::path::Path;
use std::process::Command;

use fencelab_fabric::bench::LoadKind;
use fencelab_peers::ProgramOutput;

const KEY_PART: &str = "the key of this cluster ";

/// Records the forming of a ring into ring.jsonl, in namespaces that end with the recorder.
fn record(folder: &Path, key: &str, encryption: &str) -> ProgramOutput {
    std::fs::write(folder.join("authkey"), KEY_PART.repeat(11)).unwrap();
    std::fs::write(folder.join("ring.sh"), include_str!("recorded/ring.sh")).unwrap();
    let script = format!(
        "PATH=$PATH:/usr/sbin; ip link add ring up type bridge; \
         \"$0\" record --link corosync --interface ring --authkey {key} -o ring.jsonl -- bash ring.sh {encryption}"
    );

    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-ec"]);
    fencelab_peers::run(unshare.args([&script, env!("CARGO_BIN_EXE_fencelab")]).current_dir(folder))
}

fn assert_all_is_replayed(folder: &Path, load: LoadKind) {
    let options = "--transport tcp --nodes 2 --parts rings --repeat 1 --seconds 0.05 --token 120000";
    let report = crate::measure(&format!("{options} --load {}", folder.join("ring.jsonl").display()));

    let recorded = report.recorded.unwrap().figures["received"];
    let case = &report.transports[0].cases[0];
    assert!(recorded > 0.0);
    assert_eq!((case.load, case.median("received")), (load, Some(recorded)));
}

#[test]
fn with_its_key_a_ring_is_replayed_as_a_ring() {
    let folder = tempfile::tempdir().unwrap();
    let ran = record(folder.path(), "authkey", "nss aes256 sha256");
    assert_eq!(ran.code, Some(0), "{}", ran.text());

    let written = std::fs::read_to_string(folder.path().join("ring.jsonl")).unwrap() + &ran.text();
    assert!(written.contains("is formed of nodes 1, 2"), "{written}");
    assert!(!written.contains("encrypted") && !written.contains(KEY_PART), "{written}");
    assert_all_is_replayed(folder.path(), LoadKind::Ring);
}

#[test]
fn with_a_wrong_key_the_sizes_and_times_are_saved_and_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let ran = record(folder.path(), "ring.sh", "openssl aes128 sha512");
    assert_eq!(ran.code, Some(3), "{}", ran.text());
    assert!(ran.text().contains("the key decrypts none"), "{}", ran.text());
    assert_all_is_replayed(folder.path(), LoadKind::Replay);
}
