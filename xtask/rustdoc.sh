#!/bin/bash
# rustdoc.sh ARGUMENTS: takes the place of rustdoc in `cargo test --doc`, and builds the documentation of a library for CI.
# cargo passes the dependencies that it has built for the tests. `cargo doc` would check all of them once more, which takes minutes.
set -eu
arguments=()
while [ $# -gt 0 ]; do
  case "$1 ${2-}" in
  "--test "*) ;;
  "--test-args "* | "--test-run-directory "*) shift ;;
  *) arguments+=("$1") ;;
  esac
  shift
done
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
rustdoc "${arguments[@]}" -D warnings --out-dir "$folder"
