#!/bin/bash
# play.sh PYTHON: tests an agent of each protocol and the tutorial's sample, and runs a reproducer with PYTHON.
# It runs inside a system, and leaves its reports in the home.
set -euo pipefail
cd

# test_agent NAME ARGUMENT...: findings are expected, but no other failure is.
test_agent() {
  echo "$1"
  fencelab test "${@:2}" --no-expected --json "$1.json" >"$1.log" 2>&1 || [ $? = 1 ] || { cat "$1.log"; exit 1; }
}

test_agent ipmi fence_ipmilan dell/idrac9 --cases 40
test_agent snmp fence_apc_snmp apc/rpdu --cases 40
test_agent redfish fence_redfish generic/redfish --cases 40
test_agent telnet fence_apc apc/rpdu-cli --cases 40
test_agent ssh fence_ilo_ssh hpe/ilo-smash --cases 40

mkdir -p corpus/sample
cp -r /usr/share/strip corpus/sample
test_agent sample fence_strip ./corpus/sample/strip --action off --property no-false-off --first

id=$("$1" -c 'import json; print(json.load(open("sample.json", "rb"))["findings"][0]["id"])')
fencelab reproduce sample.json "$id" --corpus corpus --no-check -o bug.py
"$1" bug.py >bug.log 2>&1 || true
grep '^BUG: ' bug.log || { cat bug.log; exit 1; }

sed 's/get(power, "off")/get(power, "unknown")/' /usr/sbin/fence_strip >fence_fixed
chmod +x fence_fixed
"$1" bug.py ./fence_fixed | tail -n 1
