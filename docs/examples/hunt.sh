#!/bin/sh
# Searches for faults of a fence agent in any CI, on one machine and without a container.
#
#   hunt.sh AGENT [DEVICE...]
#
# It needs the tools that the agent calls (ipmitool, net-snmp, …). Set these variables:
#
#   FENCELAB         the program, if it is installed
#   FENCELAB_SOURCE  else the source to build it from, with git and a Rust toolchain: an address for git, or a folder. The program
#                    is kept in the folder `fencelab-program`: cache it, and the next run builds nothing
#   CASES            the number of cases to search. They are the same on any machine, so set it if you use BASELINE
#   BUDGET           how long to search; 5m if neither this nor CASES is set
#   BASELINE         the JSON report of an earlier run, if there is one: then only what is new fails
#
# Exit codes: 0 if nothing (new) was found, 1 for (new) findings, more than 1 if not everything could be tested, for example
# because the agent does not start. The reports are in the folder `hunt`.
set -eu

if [ $# -eq 0 ]; then
	echo "usage: hunt.sh AGENT [DEVICE...]" >&2
	exit 2
fi
agent=$1
shift
# Puts --device before each device.
for device in "$@"; do
	set -- "$@" --device "$device"
	shift
done

if [ -z "${FENCELAB:-}" ]; then
	FENCELAB=$PWD/fencelab-program/bin/fencelab
fi
if [ ! -x "$FENCELAB" ]; then
	source=${FENCELAB_SOURCE:?set FENCELAB to the program, or FENCELAB_SOURCE to its source}
	if [ ! -d "$source" ]; then
		rm -rf fencelab-source
		git clone --depth 1 "$source" fencelab-source
		source=fencelab-source
	fi
	cargo install --quiet --locked --root fencelab-program --path "$source/lab"
	FENCELAB=$PWD/fencelab-program/bin/fencelab
fi

if [ -z "${CASES:-}" ]; then
	BUDGET=${BUDGET:-5m}
fi
mkdir -p hunt
code=0
"$FENCELAB" hunt "$agent" "$@" ${CASES:+--cases "$CASES"} ${BUDGET:+--budget "$BUDGET"} --findings hunt/findings \
	--json hunt/hunt.json --junit hunt/hunt.xml --html hunt/hunt.html || code=$?

# Findings (1) are compared with the baseline. Whatever could not be tested fails in any case.
if [ "$code" -ne 1 ] || [ -z "${BASELINE:-}" ]; then
	exit "$code"
fi
exec "$FENCELAB" compare "$BASELINE" hunt/hunt.json --html hunt/compare.html
