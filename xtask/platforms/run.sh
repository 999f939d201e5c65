#!/bin/bash
# run.sh PROGRAM ROOTS [SYSTEM]...: runs the same agents as an ordinary user on other systems, and compares
# their findings with those on Debian 12. It needs root, and a PROGRAM that runs on Debian 12.
#
# The systems are kept in the folder ROOTS. For debian-11, RUST_SYSROOT and CARGO_HOME must name a toolchain
# and the fetched crates.
set -euo pipefail
[ $# -ge 2 ] || { sed -n '2,6s/^# \?//p' "$0" >&2; exit 2; }

here=$(dirname "$(realpath "$0")")
workspace=$(realpath "$here/../..")
program=$(realpath "$1")
mkdir -p "$2/reports"
roots=$(realpath "$2")
shift 2
[ $# -gt 0 ] || set -- debian-12 debian-11 unstable python-3.6
# shellcheck source=roots.sh
. "$here/roots.sh"

# Builds the program with the C library of Debian 11.
build_in_bullseye() {
  enter "$roots/bullseye" "$workspace" /source "${RUST_SYSROOT:?}" /rust "${CARGO_HOME:?}" /cargo -- \
    env --chdir=/source PATH=/rust/bin:/usr/bin:/bin CARGO_HOME=/cargo CARGO_INCREMENTAL=0 \
    cargo build --frozen --bin fencelab --target-dir /build
}

# install_lab ROOT PROGRAM: installs the program, the agents and the sample.
install_lab() {
  install "$2" "$1/usr/bin/fencelab"
  install "$here/play.sh" "$1/usr/bin/play"
  install "$roots"/bookworm/agents/usr/sbin/fence_* "$workspace/docs/examples/fence_strip" "$1/usr/sbin"
  cp -r "$roots/bookworm/agents/usr/share/fence" "$workspace/docs/examples/strip" "$1/usr/share"
  # Python 3.13 has dropped this module.
  sed -i 's/^from pipes import/from shlex import/' "$1/usr/sbin/fence_ipmilan"
}

# play SYSTEM ROOT PYTHON PATH [FOLDER PLACE]...: runs play.sh as the ordinary user, with only loopback.
# telnet looks up the name of the machine, which therefore must be in /etc/hosts.
play() {
  local home=$roots/reports/$1
  rm -rf "$home"
  install -d -o "$user_id" -g "$user_id" "$home"
  enter "$2" "$home" /home/tester "${@:5}" -- \
    unshare --net --uts sh -ec 'ip link set lo up; hostname localhost; exec "$@"' sh \
    setpriv --reuid="$user_id" --regid="$user_id" --clear-groups \
    env HOME=/home/tester PATH="$4" play "$3"
  fingerprint >"$home/fingerprint"
}

fingerprint() {
  cat "$program" "$here/play.sh" | sha256sum
}

run_system() {
  echo "=== $1"
  case $1 in
  debian-12)
    install_lab "$roots/bookworm" "$program"
    play "$1" "$roots/bookworm" python3 /usr/bin
    ;;
  debian-11)
    make_root bullseye gcc libc6-dev
    build_in_bullseye
    install_lab "$roots/bullseye" "$roots/bullseye/build/debug/fencelab"
    play "$1" "$roots/bullseye" python3 /usr/bin:/bin
    ;;
  unstable)
    local uutils=/usr/lib/cargo/bin/coreutils
    make_root sid rust-coreutils
    enter "$roots/sid" -- "$uutils/timeout" --version
    install_lab "$roots/sid" "$program"
    play "$1" "$roots/sid" python3 "$uutils:/usr/bin"
    ;;
  python-3.6)
    local python=/usr/libexec/platform-python
    make_old_python
    install_lab "$roots/bookworm" "$program"
    ln -sf /opt/python/bin/python3.6 "$roots/bookworm$python"
    sed -i "1s|^#!/usr/bin/python3.*|#!$python -tt|" "$roots"/bookworm/usr/sbin/fence_*
    play "$1" "$roots/bookworm" "$python" /usr/bin "$roots/python-3.6" /opt/python
    ;;
  *)
    echo "there is no system $1; choose debian-12, debian-11, unstable or python-3.6" >&2
    exit 2
    ;;
  esac
}

findings() {
  jq -r '.findings[] | "\(.agent) \(.id) \(.property) \(.action): \(.condition)"' "$roots/reports/$1"/*.json | sort
}

# Prints what is wrong with the reports of a system.
faults() {
  jq -r 'input_filename as $file
    | (.coverage[].clock | select(.["real-time"] != {} or .["virtual-time"] < 1) | "\($file): clocks \(.)"),
      (select(.sources | length < 2) | "\($file): the lines of the agent were not followed")' \
    "$roots/reports/$1"/*.json
  diff -U0 --label debian-12 --label "$1" <(findings debian-12) <(findings "$1") || true
}

make_root bookworm
unpack_agents
if [ "$1" != debian-12 ] && ! fingerprint | cmp -s - "$roots/reports/debian-12/fingerprint"; then
  set -- debian-12 "$@"
fi

code=0
for system; do
  run_system "$system"
  faults "$system" >"$roots/reports/$system/faults"
  if grep . "$roots/reports/$system/faults"; then
    echo "$system: FAILED; its reports are in $roots/reports/$system"
    code=1
  else
    echo "$system: $(findings "$system" | wc -l) findings as on Debian 12, and no case in real time"
  fi
done
exit $code
