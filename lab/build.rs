//! Chooses how the program is linked.

use std::env;

/// Saves an unoptimized program from relocating 400,000 pointers at each start.
///
/// The program starts itself for each agent and for each stand-in of a tool, which is more than a hundred times in some
/// tests. Release builds and the programs of packages keep their random addresses.
fn main() {
    println!("cargo::rerun-if-env-changed=FENCELAB_PACKAGING");
    let variable = |name| env::var(name).unwrap_or_default();
    let is_for_development = variable("PROFILE") == "debug" && variable("FENCELAB_PACKAGING").is_empty();
    // A static program is linked with `-static-pie`, which contradicts this option.
    let is_dynamic = variable("CARGO_CFG_TARGET_ENV") == "gnu"
        && !variable("CARGO_CFG_TARGET_FEATURE").contains("crt-static");

    if is_for_development && is_dynamic {
        println!("cargo::rustc-link-arg=-no-pie");
    }
}
