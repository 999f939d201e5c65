#!/usr/bin/env bash
# portable.sh [PROFILE]: builds target/portable/fencelab-ARCH-linux.tar.gz and its checksum, for any system with glibc 2.28 or later.
#
# The program cannot be static, because it opens libibverbs and loads its clock into agents. So Zig links it against an old glibc.
set -euo pipefail
cd "$(dirname "$0")/.."
profile=${1:-release}
glibc=2.28
triple=$(uname -m)-unknown-linux-gnu
target=${CARGO_TARGET_DIR:-target}

tools=$target/tools/zig
if [ ! -x "$tools/bin/cargo-zigbuild" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install --quiet cargo-zigbuild==0.24.1 ziglang==0.17.1
fi
FENCELAB_PACKAGING=1 PATH=$(realpath "$tools")/bin:$PATH cargo zigbuild --locked --profile "$profile" --target "$triple.$glibc" --package fencelab --bin fencelab
[ "$profile" != dev ] || profile=debug
built=$target/$triple/$profile

for file in "$built/fencelab" "$built"/build/fencelab-clock-*/out/preload.so; do
  newest=$(objdump --dynamic-syms "$file" | grep -o 'GLIBC_[0-9.]*' | cat - <(echo "GLIBC_$glibc") | sort -V | tail -n 1)
  if [ "$newest" != "GLIBC_$glibc" ]; then
    echo "error: $file needs $newest" >&2
    exit 1
  fi
done

output=$target/portable
archive=fencelab-$(uname -m)-linux.tar.gz
rm -rf "$output"
install -D --strip "$built/fencelab" "$output/tree/bin/fencelab"
install -D --mode 644 --target-directory "$output/tree/share/doc/fencelab" LICENSE-APACHE LICENSE-MIT
# `cargo xtask package` collects the notices of the libraries, which a release must contain.
if [ "$profile" = release ]; then
  install --mode 644 python/LICENSE-THIRD-PARTY "$output/tree/share/doc/fencelab"
fi
tar --create --gzip --owner 0 --group 0 --sort name --file "$output/$archive" --directory "$output/tree" bin share
rm -r "$output/tree"
(cd "$output" && sha256sum "$archive" >"$archive.sha256")
echo "$output/$archive"
