//! Recordings that are compressed or in an archive.

use std::io::Write;
use std::path::Path;

use crate::process::{all_output, fencelab, run};

const WALK: &[u8] = b"1.3.6.1.2.1.1.1.0|4|a strip\n1.3.6.1.2.1.1.5.0|4|rack 4\n";

/// Imports a path below a folder, and returns the exit code and all output.
fn import(folder: &Path, path: &str) -> (Option<i32>, String) {
    let output = run(fencelab().current_dir(folder).args(["import", path]));
    (output.status.code(), all_output(&output))
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Builds an archive without the checks that the library has for names.
fn tar(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, content) in files {
        let mut header = tar::Header::new_ustar();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_size(content.len() as u64);
        header.set_cksum();
        builder.append(&header, *content).unwrap();
    }
    builder.into_inner().unwrap()
}

#[test]
fn a_packed_walk_gives_the_transcript_of_the_plain_one() {
    let folder = tempfile::tempdir().unwrap();
    let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
    bzip2.write_all(WALK).unwrap();
    let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for name in ["a.snmprec", "__MACOSX/._a.snmprec"] {
        zip.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(WALK).unwrap();
    }
    let files = [
        ("a.snmprec", WALK.to_vec(), ""),
        ("a.snmprec.gz", gzip(WALK), ""),
        ("a.snmprec.bz2", bzip2.finish().unwrap(), ""),
        ("a.snmprec.xz", fencelab_base::hex::decode(XZ.as_bytes()).unwrap(), ""),
        ("one.zip", zip.finish().unwrap().into_inner(), ""),
        ("one.tgz", gzip(&tar(&[("./walks/a.snmprec", WALK), ("./walks/._a.snmprec", b"x")])), ""),
        ("two.tar", tar(&[("b.snmprec", b""), ("walks/a.snmprec", WALK)]), "/walks/a.snmprec"),
    ];
    let results = files.map(|(name, bytes, member)| {
        std::fs::write(folder.path().join(name), bytes).unwrap();
        import(folder.path(), &format!("{name}{member}"))
    });
    assert!(results[0].0 == Some(0) && results[0].1.contains("rack 4"), "{}", results[0].1);
    results.iter().for_each(|result| assert_eq!(*result, results[0]));
}

/// The walk, packed by the program xz.
const XZ: &str = "fd377a585a000004e6d6b446020021010c0000008f98419ce0003600295d00188b82cb5fbd17e5b14372e3291e37cefd1f33\
    6b25f74144212e16cb639bf37b9c3fb45c276c78000000000000f03c62d7ab64e1710001453764ab35151fb6f37d01000000\
    0004595a";

#[test]
fn a_bad_archive_is_refused_under_the_name_that_was_given() {
    let folder = tempfile::tempdir().unwrap();
    let whole = gzip(&tar(&[("a.snmprec", WALK)]));
    for (bytes, member, reason) in [
        (whole[..whole.len() - 4].to_vec(), "", "truncated"),
        (tar(&[("../a.snmprec", WALK)]), "", "points outside the archive"),
        (tar(&[("a", WALK), ("a", WALK)]), "", "cannot be unpacked"),
        (whole.clone(), "/b.snmprec", "no such file"),
        (gzip(b"no recording\n"), "", "format is not recognised"),
    ] {
        std::fs::write(folder.path().join("bad.gz"), bytes).unwrap();
        let (code, said) = import(folder.path(), &format!("bad.gz{member}"));
        assert!(code == Some(3) && said.contains(reason) && said.contains(" bad.gz"), "{reason}: {said}");
    }
}
