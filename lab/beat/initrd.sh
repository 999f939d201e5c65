#!/bin/sh
# Makes an initrd whose only file is the heartbeat, statically linked, as /init. It needs rustc and cpio.
set -eu
output=${1:?usage: initrd.sh FILE}
source=$(dirname "$0")/src
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
rustc --edition 2024 --crate-type lib --crate-name fencelab_beat --out-dir "$work" "$source/lib.rs"
rustc --edition 2024 -C target-feature=+crt-static -C strip=symbols -L "$work" --extern fencelab_beat -o "$work/init" "$source/main.rs"
echo init | cpio --quiet --directory "$work" --create --format newc >"$output"
