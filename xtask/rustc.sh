#!/bin/bash
# rustc.sh RUSTC ARGUMENTS: compiles a crate of this workspace for CI.
# clippy's driver lints the crate while it compiles it. `cargo clippy` would check all crates and their dependencies once more,
# which takes about 6 minutes on two processors.
# It needs bash, because dash removes variables such as CARGO_BIN_EXE_fencelab-cib from the environment.
set -eu
# cargo gives a test the optimization of its library, and optimizing most tests takes longer than running them.
# Only the searches compute for a long time in their own code.
case " $* " in
*" --crate-name searches "* | *" --crate-name simulations "*) ;;
*" --test "*) set -- "$@" -C opt-level=0 ;;
esac
exec clippy-driver "$@" -D warnings
