#!/bin/bash
# Makes real Pacemaker write logs with known causes, for the tests of `fencelab check`. It needs root to unpack a release.
# Usage: logs.sh PROGRAMS FOLDER DEBIAN_RELEASE [SCENARIO...]
# The release is unpacked into FOLDER/systems, and the logs are saved in FOLDER/logs/RELEASE/SCENARIO.
set -euo pipefail
programs=$(realpath "$1")
folder=$(realpath -m "$2")
release=$3
shift 3
system=$folder/systems/$release

if [ ! -d "$system" ]; then
  packages=pacemaker,pacemaker-cli-utils,corosync,ipmitool,snmp,python3,python3-pexpect,python3-pycurl
  packages+=,bash,coreutils,dash,grep,procps,sed,mount,systemd,util-linux
  if [ "$release" = bookworm ]; then packages+=,fence-agents; else packages+=,fence-agents-apc,fence-agents-apc-snmp,fence-agents-ipmilan; fi
  rm -rf "$system.part"
  mkdir -p "$system.part"
  # The package for remote nodes conflicts with that for cluster nodes, so apt does not take both.
  remote="cd \"\$1\" && APT_CONFIG=\$MMDEBSTRAP_APT_CONFIG apt-get -qq download pacemaker-remote && dpkg-deb -x pacemaker-remote*.deb ."
  mmdebstrap --quiet --variant=extract --include="$packages" --extract-hook="$remote" "$release" "$system.part"
  mv "$system.part" "$system"
fi

exec "$programs/examples/pacemaker" causes "$system" "$folder/logs/$release" "$@"
