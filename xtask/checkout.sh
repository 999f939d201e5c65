#!/bin/sh
# Checks fencelab with a copy of a real source tree of fence-agents: checkout.sh FENCELAB TREE
set -eu
fencelab=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$2/." "$work/tree"
cd "$work/tree"
rm -rf .git
git init -q
git add --force .
git -c user.name=test -c user.email=test@example.org commit -qm base

fail() {
	cat "$work/output" >&2
	echo "checkout.sh: $1" >&2
	exit 1
}

# Sets $code. Whether a real agent has findings is not the question here.
test_tree() {
	code=0
	"$fencelab" test . --findings "$work/findings" --power on --fault '' "$@" >"$work/output" 2>&1 || code=$?
}

test_tree --action validate-all --verbose
grep -q '^library: .*/tree/.*lib/.*fencing\.py' "$work/output" || fail "the tree's library is not named"
[ "$(grep -c '^library:' "$work/output")" = 1 ] || fail 'another library was loaded'
if grep '^trouble:' "$work/output" | grep -qv 'not tested: .* lacks the module'; then fail 'an agent does not start'; fi
[ -z "$(git status --porcelain --ignored)" ] || fail 'something was written into the tree'

test_tree --changed HEAD
[ "$code" = 0 ] || fail 'an empty change does not pass'

for library in lib/fencing.py.py fence/agents/lib/fencing.py.py; do
	[ ! -e "$library" ] || echo 'def fence_action(*arguments, **names): return 0' >>"$library"
done
test_tree fence_apc --changed HEAD --action off
[ "$code" = 1 ] || fail "a library that never switches gives exit code $code"
