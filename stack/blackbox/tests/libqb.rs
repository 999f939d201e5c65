//! libqb on both sides of the format, and damaged files.

use std::fs::File;
use std::path::Path;
use std::process::Command;

use fencelab_blackbox::{Recorder, parse, read};
use proptest::prelude::*;
use tracing_subscriber::prelude::*;

/// Runs a script with a `/dev/shm` of its own, because libqb uses fixed names there.
fn run(folder: &Path, script: &str) -> String {
    let script = format!("mount -t tmpfs tmpfs /dev/shm || exit; PATH=$PATH:/usr/sbin; {script}");
    let output = Command::new("unshare")
        .args(["--map-root-user", "--mount", "sh", "-c", &script])
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn messages(path: &Path) -> Vec<String> {
    let dump = read(path).unwrap();
    assert_eq!(dump.damaged, 0);
    dump.records.into_iter().map(|record| record.message).collect()
}

fn wrapped_ring(path: &Path) -> Vec<u8> {
    let file = File::options().read(true).write(true).create_new(true).open(path).unwrap();
    tracing::subscriber::with_default(
        tracing_subscriber::registry().with(Recorder::new(&file, 0).unwrap()),
        || {
            for number in 0..1000 {
                tracing::debug!(long = "ä".repeat(number % 400), number);
                tracing::trace!(number, below = -1, part = 0.25, text = "100%s\0", "{number}% done");
            }
        },
    );
    std::fs::read(path).unwrap()
}

#[test]
fn qb_blackbox_reads_our_ring_as_we_do() {
    let folder = tempfile::tempdir().unwrap();
    wrapped_ring(&folder.path().join("ring"));
    let (ours, theirs) = (messages(&folder.path().join("ring")), run(folder.path(), "qb-blackbox ring"));
    assert_eq!(ours.last().unwrap(), "999% done number=999 below=-1 part=0.25 text=100%s ");
    assert_eq!(theirs.lines().filter_map(|line| Some(line.split_once("):0: ")?.1)).collect::<Vec<_>>(), ours);
}

#[test]
fn the_dump_of_libqb_and_the_ring_of_a_killed_process_give_the_text_of_printf() {
    let (folder, source) =
        (tempfile::tempdir().unwrap(), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/writer.c"));
    let script = format!(
        "cc '{source}' -lqb && ./a.out; for part in header data; do cp /dev/shm/qb-*-$part blackbox-$part; done"
    );
    let printed = run(folder.path(), &script);
    assert!(messages(&folder.path().join("long"))[0].contains("too long"));
    for name in ["dump", "blackbox-header", "blackbox-data"] {
        let (read, lines) = (messages(&folder.path().join(name)), printed.lines().collect::<Vec<_>>());
        assert!(read.len() > 300);
        assert_eq!(read, lines[lines.len() - read.len()..]);
    }
}

#[test]
fn version_1_is_read_as_qb_blackbox_reads_it() {
    let words = |words: &[u32]| words.iter().flat_map(|word| word.to_le_bytes()).collect::<Vec<u8>>();
    let mut file = [
        &words(&[16384, 11, 0, 1, 16396, 36, 0xa1a1_a1a1, 7, 0])[..],
        b"\x06\x02\0\0\0f\0",
        &words(&[1_200_000_000, 0, 9]),
        b"n=%d\0\x2a\0\0\0",
    ]
    .concat();
    file.resize(20 + 65536, 0);
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("old"), file).unwrap();
    assert!(run(folder.path(), "qb-blackbox old").contains("f(7):0: n=42"));
    assert_eq!(messages(&folder.path().join("old")), ["n=42"]);
}

#[test]
fn a_damaged_byte_costs_at_most_one_record() {
    let whole = wrapped_ring(&tempfile::tempdir().unwrap().path().join("ring"));
    let count = parse(&whole).unwrap().records.len();
    let damage = prop::collection::vec(
        (prop_oneof![0..40_usize, 0..whole.len()], prop_oneof![any::<u8>(), Just(b'%'), Just(b'*')]),
        1..40,
    );
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let check = |damage: Vec<(usize, u8)>| {
        let mut bytes = whole.clone();
        damage.iter().for_each(|(at, byte)| bytes[*at] = *byte);
        let _ = parse(&bytes[..damage[0].0]);
        prop_assert!(parse(&bytes).unwrap().records.len() + damage.len() >= count);
        Ok(())
    };
    runner.run(&damage, check).unwrap();
}
