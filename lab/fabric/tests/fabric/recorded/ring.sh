#!/bin/bash
# Runs two nodes of corosync on the bridge `ring` until they have formed a ring. Their key is ./authkey.
# Usage, in namespaces of its own: ring.sh LIBRARY CIPHER HASH
set -eu
PATH=$PATH:/usr/sbin

cat > corosync.conf <<END
totem {
    version: 2
    cluster_name: recorded
    token: 1000
    crypto_model: $1
    crypto_cipher: $2
    crypto_hash: $3
    keyfile: $PWD/authkey
}
system {
    sched_rr: no
    allow_knet_handle_fallback: yes
    state_dir: /run
}
logging {
    to_stderr: yes
    to_syslog: no
}
nodelist {
    node {
        ring0_addr: 10.9.0.1
        nodeid: 1
    }
    node {
        ring0_addr: 10.9.0.2
        nodeid: 2
    }
}
END

mkfifo log1
for node in 1 2; do
    unshare --net --mount sh -ec "
        mount -t tmpfs none /run
        mount -t tmpfs none /dev/shm
        ip link add eth0 type veth peer name node$node netns $$
        nsenter --net=/proc/$$/ns/net ip link set node$node master ring up
        ip address add 10.9.0.$node/24 dev eth0
        ip link set eth0 up
        ip link set lo up
        exec corosync -f -c corosync.conf" > "log$node" 2>&1 &
done
trap 'jobs -p | xargs -r kill -KILL' EXIT

log=
until [[ $log == *'Members joined: 2'*'Completed service synchronization'* ]]; do
    read -r -t 120 line
    echo "$line"
    log+=$line
done < log1
