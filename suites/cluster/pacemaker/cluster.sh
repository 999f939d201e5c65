#!/bin/bash
# Three nodes of Pacemaker. Each has an emulated iLO 4, and a feed from each of two PDUs; n2 has both feeds on the first PDU.
# logs.sh runs this as the first process of new namespaces, followed by causes.sh.
set -euo pipefail
[ $$ = 1 ]
export PATH=$PROGRAMS:/usr/sbin:/usr/bin:/sbin:/bin
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
mkdir /run/lab
cd /run/lab
trap '[ -z "$KEEP" ] || { mkdir -p "$KEEP" && find . -type f \( -name "*.log" -o -name "*blackbox*" \) -exec cp --parents -t "$KEEP" {} +; }' EXIT

# Runs as the first process of a node. What an earlier boot has left in /dev/shm stays readable.
boot() {
  local shm=$1/shm.$EPOCHSECONDS
  read -r process _ </proc/self/stat
  mkdir -m 1777 "$shm"
  mount --bind "$shm" /dev/shm
  mount --bind "$1/lib" /var/lib
  mount --bind "$1/log" /var/log
  mount --bind etc /etc/corosync
  mount -t proc proc /proc
  mount -t tmpfs tmpfs /run
  install -d -o hacluster -g haclient /run/crm /var/lib/{corosync,pacemaker/{,cib,pengine,cores,blackbox}} /var/log/pacemaker
  hostname "$1"
  echo "$process" >"$1/pid"
  start_daemons "$1"
  # The node keeps its power when its daemons die.
  while true; do sleep 1000 || true; done
}

on() { timeout 150 nsenter --target "$(cat "$1/pid")" --mount --uts --ipc --net --pid "${@:2}"; }

await() {
  local until=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $until ] || { echo "Waited in vain for: $*" >&2 && return 1; }
    sleep 0.5
  done
}

device() {
  echo "<primitive id='$1' class='stonith' type='$2'><instance_attributes id='$1-options'>"
  for option in ip=192.0.2.100 "${@:3}"; do
    echo "<nvpair id='$1-${option%%=*}' name='${option%%=*}' value='${option#*=}'/>"
  done
  echo '</instance_attributes></primitive>'
}

level() { echo "<fencing-level id='$1-$2' target='$1' index='$2' devices='$3'/>"; }

# Only one node may use each BMC, so that requests have to travel between the daemons.
only() { echo "<rsc_location id='only-$1' rsc='$1'><rule id='rule-$1' score='-INFINITY'><expression id='not-$1' attribute='#uname' operation='ne' value='$2'/></rule></rsc_location>"; }

ip link set lo up
ip link add switch type bridge
ip address add 192.0.2.100/24 dev switch
ip link set switch up
mkdir etc
# Without wait_for_all, the two nodes that boot first could fence the third.
printf '%s\n' 'totem {' 'version: 2' 'cluster_name: lab' 'transport: udpu' 'token: 2000' '}' 'system {' 'sched_rr: no' '}' \
  'quorum {' 'provider: corosync_votequorum' 'wait_for_all: 1' '}' 'nodelist {' >etc/corosync.conf
feeds=('' '"1@3", "1@4"' '"2@3", "12@3"' '"3@3", "3@4"')
for n in 1 2 3; do
  mkdir -p "n$n"/{lib,log}
  ip netns add "n$n"
  ip link add "cable$n" type veth peer name eth0 netns "n$n"
  ip link set "cable$n" master switch up
  printf '%s\n' "address add 192.0.2.$n/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -netns "n$n" -batch -
  printf '%s\n' 'node {' "name: n$n" "nodeid: $n" "ring0_addr: 192.0.2.$n" '}' >>etc/corosync.conf
  # A node that is back before the result of its fencing would hear that result, and stop.
  printf '%s\n' "[node.n$n]" "plugs = ['system@$((n - 1))', ${feeds[n]}]" 'boot = "7s"' \
    "power = 'run:nsenter --net=/run/netns/n$n unshare --mount --uts --ipc --pid --fork --kill-child bash -e boot n$n'" >>nodes.toml
done
echo '}' >>etc/corosync.conf

# Starts the devices, which boot the nodes. Before that, a scenario writes cib.xml and defines `start_daemons`.
power_up() {
  { declare -f boot start_daemons && echo 'boot "$1"'; } >boot
  for n in 1 2 3; do install -D -o hacluster -g haclient -m 600 cib.xml "n$n/lib/pacemaker/cib/cib.xml"; done
  fencelab emulate hpe/ilo4 hpe/ilo4 hpe/ilo4 apc/rpdu apc/rpdu --nodes nodes.toml --listen 192.0.2.100 --expose --port 6231 \
    --control 8080 >emulate.log 2>&1 &
}
