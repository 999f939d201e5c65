#!/bin/bash
# Shared by the scripts of this folder. It runs the script again as the first process of new namespaces, so that nothing outlives
# it and no traffic leaves it. Node N has the address 192.0.2.N, and the script itself has 192.0.2.100.
# These scripts run servers that change their user, such as sshd, Samba and our own daemons. The harness of the drill has only one user.
set -Eeuo pipefail
if [ $$ != 1 ]; then
  exec timeout --foreground --signal KILL 600 unshare --mount --net --pid --fork --kill-child --mount-proc "$(realpath "$0")" "$@"
fi
SOURCE=$(realpath "${BASH_SOURCE[0]%/*}/../../..")
export PATH=${PROGRAMS:-$SOURCE/target/debug}:/usr/sbin:/usr/bin:/sbin:/bin
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mkdir /run/lab
cd /run/lab
ip link set lo up
trap '[ $BASHPID != 1 ] || { echo "wrong  ${0##*/}, line ${BASH_LINENO[*]} $LINENO: $BASH_COMMAND"; tail -n "${LOG_LINES:-15}" $(find . -maxdepth 2 -name "*.log"); } >&2' ERR
trap 'exit 130' INT TERM

await() {
  local until=$((SECONDS + 90))
  until "$@" >awaited.log 2>&1; do
    [ $SECONDS -lt $until ] || { echo "Waited in vain for: $*" >&2 && return 1; }
    sleep 0.2
  done
}

# prints PATTERN COMMAND...
prints() {
  local output
  output=$("${@:2}" 2>&1) || true
  [[ $output =~ $1 ]] || { echo "Expected $1 in: $output" >&2 && return 1; }
}

# exits CODE COMMAND...
exits() {
  local code=0
  "${@:2}" >exits.log 2>&1 || code=$?
  [ $code = "$1" ] || { echo "Expected exit code $1, not $code, of: ${*:2}" >&2 && return 1; }
}

ok() { echo "ok     $* (at $SECONDS s)"; }

first_process() {
  read -r process _ </proc/self/stat
  for folder in /var/lib /var/log /dev/shm; do
    mount -t tmpfs tmpfs $folder
  done
  mount --bind etc /etc/corosync
  mount -t proc proc /proc
  mount --rbind /run/lab /mnt
  mount -t tmpfs tmpfs /run
  install -d -o hacluster -g haclient /run/{lab,crm} /var/lib/{corosync,pacemaker/{,cib,pengine,cores,blackbox}} /var/log/{cluster,pacemaker}
  mount --move /mnt /run/lab
  hostname "n$1"
  echo "$process" >"n$1.pid"
  while true; do sleep 1000 || true; done
}

power_on() {
  local n
  if [ ! -e etc ]; then
    mkdir etc
    printf '%s\n' 'link add switch type bridge' 'address add 192.0.2.100/24 dev switch' 'link set switch up' | ip -batch -
    printf '%s\n' '127.0.0.1 localhost' '192.0.2.1 n1' '192.0.2.2 n2' '192.0.2.3 n3' >hosts
    mount --bind hosts /etc/hosts
  fi
  for n; do
    unshare --net --mount --uts --ipc --pid --fork bash -ec "$(declare -f first_process); first_process $n" 2>>power.log &
    disown
    await test -s "n$n.pid"
    ip link add "cable$n" master switch up type veth peer name eth0 netns "$(<"n$n.pid")" address "02:00:00:00:00:0$n"
    printf '%s\n' "address add 192.0.2.$n/24 dev eth0" 'link set eth0 up' 'link set lo up' | on "$n" ip -batch -
  done
}

power_off() {
  local n
  for n; do
    ip link delete "cable$n"
    kill -s KILL "$(<"n$n.pid")"
    rm "n$n.pid"
  done
}

on() { nsenter --target "$(<"n$1.pid")" --mount --uts --ipc --net --pid env --chdir=/run/lab "${@:2}"; }

# daemon NODE COMMAND...
daemon() {
  nsenter --target "$(<"n$1.pid")" --mount --uts --ipc --net --pid env --chdir=/run/lab "${@:2}" >>"n$1-${2##*/}.log" 2>&1 &
  disown
}

# Cuts a node off from the other nodes, but not from 192.0.2.100.
isolate() { on "$1" nft 'table cut { chain in { type filter hook input priority 0; iif eth0 ip saddr != 192.0.2.100 drop; }
  chain out { type filter hook output priority 0; oif eth0 ip daddr != 192.0.2.100 drop; }; }'; }
reconnect() { on "$1" nft delete table cut; }
