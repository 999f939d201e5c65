#!/bin/bash
# Our quorum device and arbiter with real corosync, corosync-qdevice and corosync-qnetd. Usage: quorum.sh [SCENARIO...]
# shellcheck source=nodes.sh
. "${0%/*}/nodes.sh"

# cluster SIZE LINE...
cluster() {
  mapfile -t nodes < <(seq "$1")
  power_on "${nodes[@]}"
  {
    printf '%s\n' 'totem {' 'version: 2' 'cluster_name: lab' 'transport: udpu' 'token: 1500' 'token_coefficient: 0' '}' \
      'system {' 'sched_rr: no' '}' 'quorum {' 'provider: corosync_votequorum' "${@:2}" '}' 'nodelist {'
    for n in "${nodes[@]}"; do printf '%s\n' 'node {' "nodeid: $n" "quorum_votes: ${VOTES:-1}" "ring0_addr: 192.0.2.$n" '}'; done
    echo '}'
  } >etc/corosync.conf
  for n in "${nodes[@]}"; do daemon "$n" corosync -f; done
  for n in "${nodes[@]}"; do await prints "Nodes: +$1" on "$n" corosync-quorumtool; done
}

devices() { for n; do daemon "$n" fencelab-qdevice; done; }
their_device() { on "$1" mkdir /run/corosync-qdevice && daemon "$1" corosync-qdevice -f -d; }
shows() { await prints "Quorate: +$2.*Total votes: +$3" on "$1" corosync-quorumtool; }

# Waits until corosync on every node says what `fencelab quorum` says after these steps.
as_predicted() {
  { fencelab quorum etc/corosync.conf --json "$@" || [ $? = 1 ]; } | tail -n 1 | python3 -c '
import json, sys
for n in json.load(sys.stdin)["nodes"]:
    print(n["id"], "Yes" if n["quorate"] else "No", "{votes}[[:space:]]+Quorum: +{needed}".format(**n))' >predicted
  while read -r n verdict votes; do shows "$n" "$verdict" "$votes"; done <predicted
}

often=('heuristics {' 'interval: 300' '}')

by_command() {
  cluster 3 'device {' 'model: command' 'command: echo $QDEVICE_MEMBERS | grep -q 3' '}'
  devices 1 2 3
  shows 1 Yes '5.*Flags: +Quorate Qdevice.* 2 +Qdevice'
  isolate 3
  as_predicted --split 1,2/3 --vote 3
  shows 3 Yes 3
}

by_http() {
  python3 -m http.server --bind 192.0.2.100 8000 >http.log 2>&1 &
  touch vote
  cluster 2 'device {' 'model: http' 'url: http://192.0.2.100:8000/vote' "${often[@]}" '}'
  DAEMON=$(command -v fencelab-qdevice) exits 0 on 1 fencelab stack init "$SOURCE/packaging/init.d/fencelab-qdevice" --pidfile /run/fencelab-qdevice.pid
  devices 1 2
  shows 1 Yes 3
  grep -q 'cluster=lab&node=1&members=1,2&ring=' http.log
  rm vote
  as_predicted --vote none
}

master_wins() {
  cluster 3 'device {' 'model: heuristics' 'master_wins: 1' 'heuristics {' 'exec_first: test $(hostname) = n1' '}' '}'
  devices 1 2 3
  as_predicted --vote 1
  isolate 3
  as_predicted --split 1,2/3 --vote 1
  shows 2 Yes 2
}

# Node 1 has our device and node 2 has corosync's. The heuristics move the vote between them.
arbitrated() {
  local arbiter=$!
  rm -f ill-*
  cluster 2 'device {' 'model: net' 'votes: 1' 'timeout: 5000' 'net {' 'host: 192.0.2.100' 'tls: off' "algorithm: $1" '}' \
    'heuristics {' 'mode: on' 'interval: 1000' 'exec_well: /bin/sh -c "! test -e /run/lab/ill-$(hostname)"' '}' '}'
  devices 1
  their_device 2
  as_predicted
  touch ill-n1
  isolate 2
  as_predicted --split 1/2 --vote 2
  if [ "$1" = ffsplit ]; then
    mv ill-n1 ill-n2
    as_predicted --split 1/2 --vote 1
  fi
  reconnect 2
  as_predicted
  kill $arbiter
  as_predicted --vote none
}

our_arbiter() {
  fencelab-arbiter --listen 192.0.2.100:5403 >arbiter.log 2>&1 &
  arbitrated "${1:-ffsplit}"
}

their_arbiter() {
  mkdir -p /run/corosync-qnetd
  corosync-qnetd -f -d -s off -4 >qnetd.log 2>&1 &
  arbitrated "${1:-ffsplit}"
}

our_lms() { our_arbiter lms; }
their_lms() { their_arbiter lms; }

# corosync-vqsim can neither shut a node down nor set the expected votes.
downscale() {
  cluster 4 'allow_downscale: 1'
  on 4 corosync-cfgtool -H >/dev/null
  as_predicted --leave 4
  on 1 corosync-quorumtool -e 3
  as_predicted --leave 4 --expect 3@1
  on 3 corosync-cfgtool -H >/dev/null
  as_predicted --leave 4 --expect 3@1 --leave 3
}

# The next two show faults of votequorum: both sides are quorate.
tie_breaker() {
  cluster 4 'auto_tie_breaker: 1'
  isolate 1
  as_predicted --split 1/2,3,4
  for n in 1 4; do printf 'route add blackhole 192.0.2.%s\n' 2 3 | on $n ip -batch -; done
  for n in 2 3; do printf 'route add blackhole 192.0.2.%s\n' 1 4 | on $n ip -batch -; done
  as_predicted --split 1/2,3,4 --split 2,3/4
  reconnect 1
  as_predicted --split 1/2,3,4 --split 2,3/4 --split 1,4
  shows 1 Yes 2 && shows 2 Yes 2
}

overflow() {
  VOTES=200 cluster 3
  isolate 3
  as_predicted --split 1,2/3
  shows 1 Yes 400 && shows 3 Yes 200
}

[ $# -gt 0 ] || set -- tie_breaker overflow by_command by_http master_wins our_arbiter their_arbiter our_lms their_lms downscale
power_on
for scenario; do
  $scenario
  power_off "${nodes[@]}"
  ok "quorum: $scenario"
  rm ./*.log
done
