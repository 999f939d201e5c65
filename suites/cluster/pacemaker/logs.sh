#!/bin/bash
# Makes real Pacemaker write logs with known causes, for the tests of `fencelab check`. It needs root.
# Usage: logs.sh PROGRAMS FOLDER DEBIAN_RELEASE [SCENARIO...]
# The release is unpacked into FOLDER/systems, and the logs are saved in FOLDER/logs/RELEASE/SCENARIO.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
programs=$(realpath "$1")
folder=$(realpath -m "$2")
release=$3
shift 3
system=$folder/systems/$release

if [ ! -d "$system" ]; then
  packages=pacemaker,pacemaker-cli-utils,corosync,ipmitool,snmp,python3,python3-pexpect,python3-pycurl
  packages+=,bash,coreutils,dash,grep,procps,sed,util-linux
  if [ "$release" = bookworm ]; then packages+=,fence-agents; else packages+=,fence-agents-apc,fence-agents-apc-snmp,fence-agents-ipmilan; fi
  rm -rf "$system.part"
  mkdir -p "$system.part"
  # The package for remote nodes conflicts with that for cluster nodes, so apt does not take both.
  remote="cd \"\$1\" && APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq download pacemaker-remote && dpkg-deb -x pacemaker-remote*.deb ."
  mmdebstrap --quiet --variant=extract --include="$packages" --extract-hook="$remote" "$release" "$system.part"
  # The nodes get only /usr, and older releases keep some files outside it.
  for name in bin sbin lib lib64; do
    [ -L "$system.part/$name" ] || [ ! -d "$system.part/$name" ] || cp -a "$system.part/$name" "$system.part/usr"
  done
  mv "$system.part" "$system"
fi

play() {
  local saved=$folder/logs/$release/$1
  rm -rf "$saved"
  if env -i PROGRAMS="$programs" KEEP="${KEEP:+$KEEP/$1}" SYSTEM="$system" SCENARIO="$1" SAVED="$saved" \
    setpriv --pdeathsig KILL unshare --mount --net --pid --fork --kill-child --mount-proc \
    bash -c "$(cat "$here/cluster.sh" "$here/causes.sh")" >/dev/null; then
    echo "$release: saved the logs of $1"
  else
    echo "$release: $1 failed; KEEP=FOLDER saves the logs of its nodes"
    return 1
  fi
}

export -f play
export here programs folder release system
# A cluster mostly waits, so four can run at once.
if [ $# -gt 0 ]; then printf '%s\n' "$@"; else sed -n '/^case .SCENARIO/,$s/^  \([a-z-]*\)).*/\1/p' "$here/causes.sh"; fi |
  xargs -P 4 -I {} bash -c 'play {}'
