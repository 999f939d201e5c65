#!/bin/sh
# virt.sh real|emulated PROGRAMS ROOT-OF-FENCE-VIRTD: see virt.rs.
set -eu
PATH=$2:$PATH:/usr/sbin
ip link set lo up
printf fencelab >key
printf another >wrong
daemons=
trap 'kill $daemons' EXIT

if [ "$1" = real ]; then
  # libvirt's driver for tests has one machine, which exists only inside the daemon.
  machine='test'
  for listener in 'tcp 1229 127.0.0.1' 'multicast 1230 225.0.0.12'; do
    read -r name port address <<END
$listener
END
    cat >"$name.conf" <<END
fence_virtd { listener = "$name"; backend = "libvirt"; module_path = "$(echo "$3"/usr/lib/*/fence-virt)"; }
listeners { $name { key_file = "$PWD/key"; address = "$address"; port = "$port"; interface = "lo"; } }
backends { libvirt { uri = "test:///default"; } }
END
    "$3/usr/sbin/fence_virtd" -F -f "$name.conf" -p "$PWD/$name.pid" &
    daemons="$daemons $!"
    until ss -Hlntu | grep -q ":$port "; do kill -0 $!; done
  done
else
  machine=vm2
  mkfifo ready
  fencelab emulate libvirt/fence-virtd --port 1229 >ready &
  daemons=$!
  exec 3<ready
  read -r _ <&3
fi

# exits CODE ARGUMENT...
exits() {
  expected=$1 code=0
  shift
  $agent "$@" || code=$?
  [ "$code" = "$expected" ] || { echo "$agent $*: exit $code instead of $expected"; exit 1; }
}

for theirs in 'fence_virt -T 127.0.0.1' 'fence_xvm -p 1230 -r 10'; do
  for agent in "$theirs" "fence-agents $theirs"; do
    exits 1 -k wrong -o off -H $machine -t 1
    exits 0 -k key -o status -H $machine -c sha512
    exits 0 -k key -o off -H $machine
    exits 2 -k key -o status -H $machine
    exits 0 -k key -o on -H $machine
    exits 0 -k key -o monitor
    exits 1 -k key -o off -H unknown
    $agent -k key -o list-status | grep -i "^${machine}[ ,].*on$"
  done
  # The daemon says "off" for a name that it does not know.
  exits 1 -k key -o status -H unknown
  agent=$theirs
  exits 2 -k key -o status -H unknown
done
