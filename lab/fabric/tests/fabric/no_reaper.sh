#!/bin/bash
# Runs the script in $1, and fails if that leaves a process behind, even a zombie. It must be the only child of a process 1 that
# reaps no orphans.
set -eu
is_zombie() { [[ $(<"/proc/$1/stat") == *') Z '* ]]; }

# This orphan must stay to the end. Otherwise process 1 does reap, and the test proves nothing.
orphan=$(
  sleep 1000 >/dev/null &
  echo $!
)
kill -s KILL "$orphan"
until is_zombie "$orphan"; do :; done

bash -euc "$1"

is_zombie "$orphan"
for process in /proc/[0-9]*; do
  case ${process#/proc/} in
  1 | "$$" | "$orphan") ;;
  *) echo "left behind: $(<"$process/stat")" && exit 1 ;;
  esac
done
