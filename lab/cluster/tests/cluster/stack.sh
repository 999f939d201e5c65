#!/bin/bash
# Runs as the first process of new namespaces. $1 is the folder of our programs.
set -eux
[ $$ = 1 ]
PATH=$1:$PATH:/usr/sbin
scripts=$PWD/packaging/init.d
for folder in /run /var/log /dev/shm; do mount -t tmpfs tmpfs $folder; done
for peer in ip snmpset stonith_admin; do command -v $peer || { echo "$peer is missing" && exit 1; }; done
ip link set lo up
cd /run
ends_with() { local code=0 && { "${@:2}" || code=$?; } && [ $code = "$1" ]; }

export DAEMON=/missing CONFIGURATION=/run/fenced.toml FENCELAB_PASSWORD=Kq7-secret
ends_with 5 "$scripts/fencelab-fenced" start
DAEMON=$1/fencelab-fenced
ends_with 6 "$scripts/fencelab-fenced" start
echo "password = $FENCELAB_PASSWORD" >fenced.toml
ends_with 1 "$scripts/fencelab-fenced" start
ends_with 1 grep $FENCELAB_PASSWORD /var/log/*
for plug in 3 11; do
  printf '%s\n' "[device.feed$plug]" 'agent = "fence_apc_snmp"' 'ip = "127.0.0.1"' 'ipport = 1161' \
    "community = '$FENCELAB_PASSWORD'" "pcmk_host_map = 'node1:$plug'" 'verbose = 1' 'login_timeout = 120' 'shell_timeout = 120'
done >fenced.toml
printf '%s\n' '[levels]' 'node1 = [["feed3", "feed11"]]' >>fenced.toml
printf '%s\n' site=192.0.2.1 site=192.0.2.2 arbitrator=127.0.0.1 >booth.conf
DAEMON=$1/fencelab-ticket CONFIGURATION='/run/booth.conf' fencelab stack init "$scripts/fencelab-ticket" --pidfile /run/fencelab-ticket.pid
for name in fencelab-arbiter fencelab-kdump fencelab-fenced; do
  DAEMON=$1/$name fencelab stack init "$scripts/$name" --pidfile "/run/$name.pid"
done
printf '%s\n' '#!/bin/sh' 'case $1 in stop) rm up ;; status) [ -e up ] || exit 3 ;; *) touch up ;; esac' | install /dev/stdin faulty
fencelab stack init faulty | grep 'wrong  stop while stopped: exit 1'

mkfifo ready
fencelab emulate apc/rpdu --port 1161 --power '3,11=echo {on|off} >>power' >ready &
read -r _ <ready
agent=(fence-agents fence_apc_snmp -a 127.0.0.1 -u 1161 -o list)
snmpset -t 120 -v1 -c $FENCELAB_PASSWORD 127.0.0.1:1161 1.3.6.1.4.1.318.1.1.12.3.4.1.1.2.3 s node1
"${agent[@]}" --login-timeout 120 --shell-timeout 120 -c $FENCELAB_PASSWORD | grep -x 3,node1
"${agent[@]}" --login-timeout 1 --shell-timeout 1 -c wrong 2>&1 | grep 'a wrong community'
"$scripts/fencelab-fenced" start
stonith_admin --reboot node1
stonith_admin --reboot node1 --tolerance 600
[ "$(xargs <power)" = 'on off on' ]
ends_with 105 stonith_admin --fence node2
stonith_admin --confirm node2
stonith_admin --history node2 --output-as xml | grep 'status="success"'
ends_with 70 stonith_admin --register shell --agent ../bin/sh
fencelab blackbox | grep "Operation 'reboot' targeting node1"
ends_with 1 grep -r $FENCELAB_PASSWORD /var/log /dev/shm/fencelab-0
