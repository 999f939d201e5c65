//! Compiles the library that keeps the tools of agents out of the user's home, so that this crate can contain it.

use std::env;
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=preload");
    let library = PathBuf::from(variable("OUT_DIR")).join("home.so");
    let target = variable("TARGET");
    if !target.contains("-linux-gnu") {
        std::fs::write(library, []).expect("the output folder can be written");
        return;
    }

    let mut rustc = Command::new(variable("RUSTC"));
    rustc.args(["preload/home.rs", "--crate-type=cdylib", "--edition=2024"]);
    rustc.args(["-Copt-level=2", "-Cpanic=abort", "-Clto", "-Cstrip=symbols"]);
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    let status = rustc.args(["--target", &target, "-o"]).arg(library).status().expect("rustc starts");
    assert!(status.success(), "the preloaded library does not compile");
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("cargo sets {name}"))
}
