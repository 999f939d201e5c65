#!/usr/bin/env bash
# check-clock.sh FENCELAB [AGENT]: fails unless this program tests the sample agent entirely in virtual time.
#
# The demo cannot show that, because it also succeeds in real time. This needs only bash and coreutils.
set -euo pipefail
fencelab=${1:?usage: check-clock.sh FENCELAB [AGENT]}
agent=${2:-$(dirname "$0")/../docs/examples/fence_mine}

# Plays `off` with these further arguments.
check() {
  local output status=0
  output=$("$fencelab" test "$agent" apc/rpdu-cli --suite properties --action off --power on --verbose "$@" 2>&1) || status=$?
  # The summary may be wrapped.
  case $status:$(tr -s '\n ' ' ' <<<"$output") in
    *'ran in real time'*) ;;
    0:*'ran in virtual time'*) return ;;
  esac

  echo "$output" >&2
  echo "error: the run with $* did not pass in virtual time; its output is above" >&2
  exit 1
}

check --cases 1
# The device stays silent, so the clock has to end a wait.
check --fault drop
echo "The virtual clock works."
