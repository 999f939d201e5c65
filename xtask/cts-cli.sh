#!/bin/bash
# Runs the CIB groups of cts-cli with our cibadmin. Usage: cts-cli.sh PROGRAMS SOURCE
# cts-cli also compares messages, including trace lines of Pacemaker's C functions. Here each exit code and all XML must be equal.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
mkdir "$work/bin"
cp -r "$2/cts/cli" "$work"
printf '#!/bin/sh\necho >>%q\nexec %q admin "$@"\n' "$work/calls" "$1/fencelab-cib" | install /dev/stdin "$work/bin/cibadmin"
sed 's#@BASH_PATH@#/bin/bash#; s#@CRM_SCHEMA_DIRECTORY@#/usr/share/pacemaker#; s#@CRM_DAEMON_DIR@#/usr/lib/pacemaker#' "$2/cts/cts-cli.in" |
  install /dev/stdin "$work/cts-cli"
groups=(tools acls validity upgrade)
PATH=$work/bin:$PATH:/usr/sbin "$work/cts-cli" -s -t "${groups[*]}" 2>/dev/null | grep -v '^\* Passed'
# <failed> is part of an error message.
results() { sed '/^<failed>/,/^<.failed>/d; s/^Digest: //' "$1" | grep -E '^( *<|=#=#=#=|\* (Passed|Failed))'; }
for group in "${groups[@]}"; do
  diff -wu <(results "$2/cts/cli/regression.$group.exp") <(results "$work/cli/regression.$group.exp")
done
echo "The exit codes and the XML are as expected, with $(wc -l <"$work/calls") calls of our cibadmin."
