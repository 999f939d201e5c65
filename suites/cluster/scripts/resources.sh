#!/bin/bash
# Our resource agents with real bird, FRR, BIND, CTDB and Samba. Usage: resources.sh [SCENARIO...]
# shellcheck source=nodes.sh
. "${0%/*}/nodes.sh"

# agent NODE AGENT ACTION NAME=VALUE...
agent() {
  local parameters=("${@:4}")
  on "$1" env OCF_RESKEY_CRM_meta_timeout=120000 "${parameters[@]/#/OCF_RESKEY_}" fencelab-resources "$2" "$3"
}

bird_on() {
  echo "router id $1; protocol device {} protocol direct { ipv4; interface \"lo\"; }
    protocol bgp by_bgp { local as $1; neighbor 192.0.2.$((3 - $1)) as $((3 - $1)); connect delay time 1; connect retry time 1; ipv4 { import all; export where source = RTS_DEVICE; }; }
    protocol ospf by_ospf { ipv4 { export where source = RTS_DEVICE; }; area 0 { interface \"eth0\" { type ptp; hello 1; dead 20; retransmit 2; }; }; }" >"bird$1.conf"
  on "$1" mkdir /run/bird
  daemon "$1" bird -d -c "bird$1.conf"
}

# Node 1 announces, and the bird on node 2 is its peer.
routes() {
  local last=0
  bird_on 2
  for protocol in bgp ospf; do
    ip=198.51.100.$((++last))
    vip() { agent 1 $protocol-vip "$1" "ip=$ip" "daemon=$scenario"; }
    peer_has() { await prints "^BIRD[^$]*"$'\n'"$1 of" on 2 birdc "show route where net = $ip/32 table master4 protocol by_$protocol count"; }
    exits 7 vip monitor
    agent 1 $protocol-vip stop "ip=$ip" daemon=bird2
    vip start
    peer_has 1
    exits 6 agent 1 $protocol-vip stop "ip=$ip" daemon=bird2
    vip monitor
    vip stop
    peer_has 0
    exits 7 vip monitor
    vip start
    on 2 birdc disable by_$protocol >/dev/null
    await exits 1 vip monitor
    vip stop
  done
}

bird() {
  bird_on 1
  routes
}

frr() {
  on 1 install -d -o frr -g frr /run/frr
  on 1 mount -t tmpfs tmpfs /var/tmp
  printf '%s\n' 'router bgp 1' 'bgp router-id 0.0.0.1' 'no bgp ebgp-requires-policy' 'neighbor 192.0.2.2 remote-as 2' 'address-family ipv4' 'redistribute connected' >bgpd.conf
  printf '%s\n' 'interface eth0' 'ip ospf area 0' 'ip ospf network point-to-point' 'ip ospf hello-interval 1' 'ip ospf dead-interval 20' \
    'router ospf' 'ospf router-id 0.0.0.1' 'redistribute connected' >ospfd.conf
  touch zebra.conf
  for program in zebra bgpd ospfd; do on 1 /usr/lib/frr/$program -d -f "$PWD/$program.conf" 2>>frr.log; done
  routes
}

dns() {
  tsig-keygen lab >key
  printf '%s\n' '@ 5 SOA ns root 1 9 9 9 9' '@ 5 NS ns' 'ns 5 A 192.0.2.3' >zone
  echo 'include "key"; controls {}; options { recursion no; dnssec-validation no; }; zone lab.test { type primary; file "zone"; allow-update { key lab; }; };' >named.conf
  daemon 3 named -4 -g -c named.conf
  site() { agent "$1" dns-switch "$2" hostname=www.lab.test "ip=198.51.100.$1" server=192.0.2.3 keyfile=key "${@:3}"; }
  points_to() { prints "^$1\$" dig +short @192.0.2.3 www.lab.test; }
  await exits 7 site 1 monitor
  exits 1 site 1 start keyfile=
  site 1 start
  points_to 198.51.100.1
  exits 7 site 2 monitor ip=198.51.100.1
  prints 'add that to the parameter replaces' site 2 start
  # Site 2 takes over after the stop at site 1 has read the records, and before it updates them.
  install -D /dev/stdin slow/nsupdate <<<$'#!/bin/sh\nread -r _ <gate\nexec /usr/bin/nsupdate "$@"'
  mkfifo gate
  PATH=$PWD/slow:$PATH site 1 stop &
  site 2 start ip=198.51.100.1 3>gate
  wait $!
  points_to 198.51.100.1
  exits 7 site 1 monitor
  site 2 start replaces=198.51.100.1
  points_to 198.51.100.2
  # Without dig, only a node that has not set the address knows that the agent is stopped.
  on 2 mount --bind /dev/null /usr/bin/dig
  exits 1 site 2 monitor
  prints 'dig is not installed' site 2 stop CRM_meta_timeout=500
  on 2 umount /usr/bin/dig
  site 2 stop
  points_to ''
  on 2 mount --bind /dev/null /usr/bin/dig
  exits 7 site 2 monitor
  site 2 stop
}

# Node 1 has ctdbd and no smbd. As a daemon, smbd returns 0 before it is known whether it stays.
restarts_smbd() {
  mkdir failing
  printf '%s\n' '#!/bin/sh' 'mkdir failed 2>/dev/null || exec /usr/sbin/smbd' >failing/smbd
  printf '%s\n' '#!/bin/sh' >failing/nmbd
  chmod +x failing/*
  PATH=$PWD/failing:$PATH agent 1 ctdb-samba start
  [ -d failed ]
  agent 1 ctdb-samba monitor
  PATH=$PWD/failing:$PATH prints 'nmbd was started 3 times' agent 1 ctdb-samba start daemons=nmbd
}

samba() {
  local starts=()
  cp -a /etc/ctdb ctdb
  printf '192.0.2.%s\n' 1 2 3 >ctdb/nodes
  printf '%s\n' '[cluster]' "cluster lock = $PWD/lock" '[legacy]' 'realtime scheduling = false' '[logging]' "location = file:$PWD/ctdb.log" >ctdb/ctdb.conf
  printf '%s\n' KeepaliveInterval=2 RerecoveryTimeout=1 >ctdb/ctdb.tunables
  printf '%s\n' '[global]' 'clustering = yes' 'netbios name = lab' 'map to guest = bad user' '[lab]' "path = $PWD/ctdb" 'guest ok = yes' >smb.conf
  for n in 1 2 3; do
    on $n mkdir -p /var/lib/{ctdb/{volatile,persistent,state},samba/private} /var/log/samba /run/samba
    on $n sh -ec 'mount --bind ctdb /etc/ctdb; mount --bind smb.conf /etc/samba/smb.conf; mount -t tmpfs tmpfs /var/cache'
    agent $n ctdb-samba start &
    starts+=($!)
  done
  for start in "${starts[@]}"; do wait "$start"; done
  await prints '( OK.*){3}' on 1 ctdb status
  power_off 3
  until prints '( OK.*){2}DISCONNECTED.*NORMAL' on 1 timeout 1 ctdb status 2>/dev/null; do
    for n in 1 2; do agent $n ctdb-samba monitor CRM_meta_timeout=4000; done
    [ $((++looks)) -lt 500 ]
    sleep 0.2
  done
  for n in 1 2; do await prints ctdb.tunables on $n smbclient -s /dev/null -N "//n$n/lab" -c ls; done
  # The helpers of smbd may end by themselves before they are killed.
  on 1 pkill -KILL 'smbd|cleanupd'
  await exits 1 on 1 pgrep 'smbd|cleanupd'
  exits 1 agent 1 ctdb-samba monitor
  restarts_smbd
  for n in 1 2; do
    agent $n ctdb-samba stop CRM_meta_timeout=20000
    await exits 1 on $n pgrep 'smbd|ctdbd'
  done
  power_on 3
}

looks=0
[ $# -gt 0 ] || set -- bird frr dns samba
for scenario; do
  power_on 1 2 3
  $scenario
  power_off 1 2 3
  ok "resources: $scenario"
  rm ./*.log
done
