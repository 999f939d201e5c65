#!/bin/bash
# Makes the excerpts in suites/check/tests/logs from the logs that logs.sh has saved in the folder $1.
set -euo pipefail
tests=$(dirname "$(realpath "$0")")/../../../suites/check/tests/logs
wanted='fenced.*(Client|Requesting|Operation|eligible|Refreshing|stderr|Delaying|Received)|TOTEM.*(processor|left)|scheduled|[Qq]uorum (acq|is)'
wanted+='| fence_\w+\[[0-9]+\]: |schedulerd.*(warning|error|Fence)|controld.*(Peer|[Ff]encing \(|unfenced|alleged|giving|Result of (start|stop|monitor))'

excerpt() {
  mkdir -p "$tests/$2"
  for scenario in "$1"/*; do
    for node in "$scenario"/n?."$3"; do
      # shellcheck disable=SC2086 # The second name is a pattern.
      cat "$node" ${4:+${node%.*.log}.$4*}
    done | grep -E "$wanted" | grep -vE 'based|spare on|Please use|Executing|stderr: \[ ( |/usr)|Calculated|Forcing|cannot run|unrunnable' >"$tests/$2/${scenario##*/}.log"
  done
}

shopt -s nullglob
excerpt "$1/logs/bookworm" 2.1-journal short.log
excerpt "$1/logs/trixie" 3.0-files pacemaker.log corosync.log
