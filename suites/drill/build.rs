//! Compiles the library that stands in for the hardware of sbd, so that this crate can contain it.

use std::env;
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=preload");
    let library = PathBuf::from(variable("OUT_DIR")).join("sbd.so");
    let target = variable("TARGET");
    // The library declares the numbers and layouts of these systems. Elsewhere, SBD is not drilled.
    if !["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"].contains(&target.as_str()) {
        std::fs::write(library, []).expect("the output folder can be written");
        return;
    }

    let mut rustc = Command::new(variable("RUSTC"));
    rustc.args(["preload/sbd.rs", "--crate-type=cdylib", "--edition=2024", "--target", &target]);
    rustc.args(["-Copt-level=2", "-Cpanic=abort", "-Clto", "-Cstrip=symbols"]);
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    assert!(
        rustc.arg("-o").arg(library).status().expect("rustc starts").success(),
        "sbd.rs does not compile"
    );
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("cargo sets {name}"))
}
