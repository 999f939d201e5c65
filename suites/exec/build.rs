//! Compiles the libraries that are loaded into other people's programs, so that this crate can contain them.

use std::env;
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=preload");
    println!("cargo::rerun-if-changed=../../stack/lib/clock/preload/lists.rs");
    compile("home");
    compile("observe");
    compile("redirect");
}

fn compile(name: &str) {
    let library = PathBuf::from(variable("OUT_DIR")).join(format!("{name}.so"));
    let target = variable("TARGET");
    if !target.contains("-linux-gnu") {
        std::fs::write(library, []).expect("the output folder can be written");
        return;
    }

    let mut rustc = Command::new(variable("RUSTC"));
    rustc.args([&format!("preload/{name}.rs"), "--crate-type=cdylib", "--edition=2024"]);
    rustc.args(["-Copt-level=2", "-Cpanic=abort", "-Clto", "-Cstrip=symbols"]);
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    let status = rustc.args(["--target", &target, "-o"]).arg(library).status().expect("rustc starts");
    assert!(status.success(), "the preloaded library does not compile");
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("cargo sets {name}"))
}
