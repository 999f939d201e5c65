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
  { fencelab quorum etc/corosync.conf --json "$@" || [[ $? = [18] ]]; } | tail -n 1 | python3 -c '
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

# Makes certificates with corosync's tools, and converts them for our daemons.
certificates() {
  [ ! -e etc/qnetd ] || return 0
  mount --bind etc /etc/corosync
  mkdir -p etc/qnetd etc/qdevice/net
  local arbiter=/etc/corosync/qnetd node=/etc/corosync/qdevice/net
  corosync-qnetd-certutil -i
  corosync-qdevice-net-certutil -i -c $arbiter/nssdb/qnetd-cacert.crt
  corosync-qdevice-net-certutil -r -n lab
  corosync-qnetd-certutil -s -c $node/nssdb/qdevice-net-node.crq -n lab
  corosync-qdevice-net-certutil -M -c $arbiter/nssdb/cluster-lab.crt
  openssl pkcs12 -in $node/nssdb/qdevice-net-node.p12 -passin pass: -nodes -out $node/fencelab.pem
  pk12util -d $arbiter/nssdb -n 'QNetd Cert' -W '' -o arbiter.p12
  openssl pkcs12 -in arbiter.p12 -passin pass: -nodes -out $arbiter/fencelab.pem
} >certificates.log 2>&1

# arbitrated ALGORITHM TLS: node 1 has our device and node 2 has corosync's. The heuristics move the vote between them.
arbitrated() {
  local arbiter=$!
  rm -f ill-*
  cluster 2 'device {' 'model: net' 'votes: 1' 'timeout: 5000' 'net {' 'host: 192.0.2.100' "tls: $2" "algorithm: $1" '}' \
    'heuristics {' 'mode: on' 'interval: 1000' 'exec_well: /bin/sh -c "! test -e /run/lab/ill-$(hostname)"' '}' '}'
  devices 1
  their_device 2
  as_predicted
  touch ill-n1
  isolate 2
  as_predicted --fail-heuristics 1 --split 1/2
  if [ "$1" = ffsplit ]; then
    mv ill-n1 ill-n2
    as_predicted --fail-heuristics 1 --split 1/2 --pass-heuristics 1 --fail-heuristics 2
  fi
  reconnect 2
  as_predicted
  kill $arbiter
  as_predicted --lose-arbiter all
}

our_arbiter() {
  certificates
  fencelab-arbiter >arbiter.log 2>&1 &
  arbitrated "${1:-ffsplit}" required
  grep -q 'node 2 of "lab", with TLS' arbiter.log
}

qnetd() {
  certificates
  mkdir -p /run/corosync-qnetd
  corosync-qnetd -f -d -s "$1" -4 >qnetd.log 2>&1 &
}

their_arbiter() {
  qnetd req
  arbitrated ffsplit on
  grep -q 'Connected to the arbiter with TLS' n1-fencelab-qdevice.log
}

our_lms() { our_arbiter lms; }

their_lms() {
  qnetd off
  arbitrated lms on
  grep -q 'WARN Connected to the arbiter in clear text' n1-fencelab-qdevice.log
}

# Node 3 shuts down and is removed, and then a device is stopped. Waiting for any timeout would take longer than `await` allows.
maintenance() {
  fencelab-arbiter --listen 192.0.2.100:5403 --tls off >arbiter.log 2>&1 &
  local arbiter=$!
  cluster 3 'device {' 'model: net' 'votes: 1' 'timeout: 120000' 'sync_timeout: 120000' 'net {' 'host: 192.0.2.100' 'tls: off' '}' '}'
  daemon 1 sh -c 'echo $$ >device.pid && exec fencelab-qdevice'
  devices 2
  their_device 3
  as_predicted
  prints 'Uid:[[:space:]]+[1-9]' on 1 cat "/proc/$(<device.pid)/status"
  on 3 corosync-cfgtool -H >/dev/null
  await grep -q 'The partition 1,2 has the vote' n1-sh.log
  { head -n -6 etc/corosync.conf && echo '}'; } >smaller && cat smaller >etc/corosync.conf
  await on 1 corosync-cfgtool -R
  isolate 2
  as_predicted --split 1/2
  on 1 sh -c 'kill "$(cat device.pid)"'
  shows 1 No 1
  kill $arbiter
}

generated() {
  nodes=()
  "$SOURCE/suites/cluster/scripts/qnetd.py" --scenarios 3 | tee generated.log
}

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

[ $# -gt 0 ] || set -- tie_breaker overflow by_command by_http master_wins our_arbiter their_arbiter our_lms their_lms maintenance downscale generated
power_on
for scenario; do
  $scenario
  power_off "${nodes[@]}"
  ok "quorum: $scenario"
  rm ./*.log
done
