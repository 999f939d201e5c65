#!/bin/bash
# Measures how often `fencelab bench fabric --baseline` is right about an unchanged link, one at half its rate,
# and one that loses 1 % of its packets.
#
#   worse-link.sh FENCELAB FOLDER [ROUNDS] [OPTIONS OF THE BENCH]
#
# Each round has a baseline and a link of its own, between two network namespaces. FOLDER keeps the reports.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

fencelab=$1 folder=$2 rounds=${3:-10}
options=${4:---transport udp,tcp --parts pairs,rings --sizes 1024 --offer 100,flood --seconds 0.2 --iterations 200}
port=7400

on_both() {
    ip netns exec node1 "$@"
    ip netns exec node2 "$@"
}

start_nodes() {
    mount -t tmpfs tmpfs /run
    ip netns add node1
    ip netns add node2
    ip link add eth0 netns node1 type veth peer name eth0 netns node2
    on_both ip link set lo up
    # One segment in a packet, as on a wire.
    on_both ip link set eth0 gso_max_segs 1 up

    for node in 1 2; do
        ip -n "node$node" address add "10.77.0.$node/24" dev eth0
        exec {output}< <(ip netns exec "node$node" "$fencelab" bench node --expose --listen "10.77.0.$node:$port" 2>&1)
        read -r -u "$output"
    done
}

set_rate() {
    on_both tc qdisc replace dev eth0 root tbf rate "$1" burst 4k limit 128k
}

# Not every kernel has netem.
lose_packets() {
    on_both nft 'add table ip loss; add chain ip loss in { type filter hook prerouting priority -450; }
        add rule ip loss in iifname eth0 numgen random mod 100 0 drop'
}

# The verdict is read from the report, so a bench that fails counts as having none.
measure() {
    local name=$folder/$ROUND-$1
    shift
    rm -f "$name.json"
    # shellcheck disable=SC2086 # The options are several words.
    ip netns exec node1 "$fencelab" bench fabric --node "10.77.0.1:$port" --node "10.77.0.2:$port" \
        --waiting events --warm-up 10 $options --json "$name.json" "$@" >"$name.txt" 2>&1 || true
}

play_round() {
    local baseline=--baseline=$folder/$ROUND-baseline.json
    start_nodes
    set_rate 20mbit
    measure baseline
    measure unchanged-1 "$baseline"

    set_rate 10mbit
    measure half-rate "$baseline"

    set_rate 20mbit
    measure unchanged-2 "$baseline"

    lose_packets
    measure loss "$baseline"
}

# Prints the number of reports about a link ($1) that have a verdict ($2).
count() {
    for round in $(seq "$rounds"); do cat "$folder/$round-$1"*.json; done |
        jq --slurp --arg verdict "$2" 'map(select(.comparison.verdict == $verdict)) | length'
}

if [ -n "${ROUND-}" ]; then
    play_round
    exit
fi

# The rounds mostly wait, so five run at once. Their nodes end with their PID namespaces.
mkdir -p "$folder"
seq "$rounds" | xargs --verbose -P 5 -I{} env ROUND={} \
    unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@"

echo '| link | worse | same | better | undecided |'
echo '| --- | --- | --- | --- | --- |'
for link in unchanged half-rate loss; do
    echo "| $link | $(count $link worse) | $(count $link same) | $(count $link better) | $(count $link undecided) |"
done

# The targets: "worse" for at most 1 of 20 unchanged links, and for at least 9 of 10 of each other kind.
(($(count unchanged worse) * 10 <= rounds))
(($(count half-rate worse) * 10 >= rounds * 9 && $(count loss worse) * 10 >= rounds * 9))
