#!/usr/bin/env python3
"""Drills seeded setups, and compares each outcome with what `fencelab check` says of the files and of the logs.

Usage: oracle.py FENCELAB NEW_FOLDER [FIRST_SEED COUNT]
"""

import json
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

NAMES = ["alder", "birch", "cedar"]
LOGIN = "username=fence password=example"
BMCS = {
    "fence_ipmilan": f"{LOGIN} lanplus=1 cipher=3",
    "fence_ilo4": f"{LOGIN} cipher=3",
    "fence_redfish": f"{LOGIN} ssl_insecure=1",
}
SHARED = {"fence_apc_snmp": "community=example", "fence_virsh": LOGIN}
MISTAKES = ["short-timeout", "no-fencing", "no-device", "shared-plug", "no-wait-for-all", "second-feed", "cycle"]
# The share of the sound setups that must pass with their logs.
LOGS_AIM = 0.9
SIDE_BY_SIDE = 4


@dataclass
class Outcome:
    """The exit codes for one setup."""

    seed: int
    drill: int
    check: int
    check_with_logs: int


def device_commands(dice: random.Random, nodes: list[str], agent: str, mistake: str) -> tuple[list[str], str]:
    """Returns the commands for the devices, and the option that delays the fencing of the first node."""
    delay = dice.choice(["", "pcmk_delay_base=5s", "pcmk_delay_base=15s", "pcmk_delay_base=15s"]) * (len(nodes) == 2)
    fenced = nodes[1:] if mistake == "no-device" else nodes
    more = {"short-timeout": "pcmk_reboot_timeout=1s", "cycle": "method=cycle" * (agent in BMCS)}.get(mistake, "")
    if agent in BMCS:
        commands = [
            f"pcs stonith create bmc-{node} {agent} ip=198.51.100.{nodes.index(node) + 1} {BMCS[agent]} "
            f"pcmk_host_list={node} {more} {delay * (node == nodes[0])}"
            for node in fenced
        ]
        return commands, delay

    prefix = "vm-" * (agent == "fence_virsh")
    plugs = {node: f"{prefix}{nodes.index(node) + 1}" for node in fenced}
    if mistake == "shared-plug":
        plugs[nodes[1]] = plugs[nodes[0]]
    host_map = ";".join(f"{node}:{plug}" for node, plug in plugs.items())
    delays = f"'{delay.replace('=', f'={nodes[0]}:')};{nodes[1]}:0s'" if delay else ""
    count = 2 if mistake == "second-feed" and agent == "fence_apc_snmp" else 1
    commands = [
        f"pcs stonith create device{number} {agent} ip=198.51.100.1{number} {SHARED[agent]} "
        f"'pcmk_host_map={host_map}' {more} {delays}"
        for number in range(count)
    ]
    return commands, delay


def write_setup(seed: int, folder: Path) -> tuple[str, str]:
    """Writes the files of a cluster, and returns its description and its event."""
    dice = random.Random(seed)
    nodes = NAMES[: dice.choice([2, 2, 3])]
    agent = dice.choice([*BMCS, *SHARED])
    mistake = dice.choice(MISTAKES) if dice.random() < 0.4 else ""
    devices, delay = device_commands(dice, nodes, agent, mistake)
    commands = [
        f"pcs cluster setup grove {' '.join(nodes)}",
        *devices,
        "pcs property set dc-deadtime=10s" + " stonith-enabled=false" * (mistake == "no-fencing"),
        "pcs resource create db ocf:heartbeat:Dummy op monitor interval=10s",
        f"pcs constraint location db prefers {nodes[0]}=50",
    ]
    quorum = "two_node: 1\n" + "wait_for_all: 0\n" * (mistake == "no-wait-for-all") if len(nodes) == 2 else ""
    members = "".join(
        f"node {{\nname: {node}\nnodeid: {number}\nring0_addr: 192.0.2.{number}\n}}\n"
        for number, node in enumerate(nodes, 1)
    )

    folder.mkdir(parents=True)
    (folder / "cluster.txt").write_text("\n".join(commands) + "\n")
    (folder / "corosync.conf").write_text(
        f"totem {{\nversion: 2\ncluster_name: grove\n}}\nnodelist {{\n{members}}}\n"
        f"quorum {{\nprovider: corosync_votequorum\n{quorum}}}\n"
    )
    event = dice.choice(["split", "split", "hang", "stop-fails"])
    return " ".join(filter(None, [f"{len(nodes)} nodes", agent, delay, mistake, event])), event


def compare(program: str, root: Path, seed: int) -> Outcome:
    """Checks and drills one setup, and prints its line."""
    folder = root / str(seed)
    description, event = write_setup(seed, folder)

    def run(verb: str, name: str, *words: str) -> int:
        command = [program, verb, "cluster.txt", "corosync.conf", "--json", f"{name}.json", *words]
        return subprocess.run(command, cwd=folder, capture_output=True, check=False).returncode

    check = run("check", "check")
    drill = run("drill", "drill", "--event", event, "--node", NAMES[0], "--runs", "1", "--boot", "15", "--logs", "logs")
    report = json.loads((folder / "drill.json").read_text())
    runs = [played["logs"] for scenario in report["scenarios"] for played in scenario["runs"]]
    logs = [str(log.relative_to(folder)) for name in runs for log in sorted(folder.glob(f"logs/{name}/*/*.log"))]
    with_logs = run("check", "logs", "--no-rehearsal", *(log for log in logs if not log.endswith("console.log")))

    print(f"{seed}: {description}: drill {drill}, check {check}, with logs {with_logs}. {report['answer']['what']}")
    sys.stdout.flush()
    return Outcome(seed, drill, check, with_logs)


def main() -> int:
    """Compares all setups, and returns 1 if an aim is missed."""
    program, root = str(Path(sys.argv[1]).resolve()), Path(sys.argv[2])
    first, count = map(int, sys.argv[3:] or ["0", "40"])
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        outcomes = list(pool.map(partial(compare, program, root), range(first, first + count)))

    failed = [outcome for outcome in outcomes if outcome.drill == 1]
    missed = [outcome.seed for outcome in failed if outcome.check == 0]
    sound = [outcome for outcome in outcomes if outcome.drill == 0 and outcome.check == 0]
    doubted = [outcome.seed for outcome in sound if outcome.check_with_logs != 0]
    print(f"{sum(outcome.drill not in (0, 1) for outcome in outcomes)} of {count} setups were not drilled.")
    print(f"check passes {len(missed)} of the {len(failed)} that fail: {missed}")
    print(f"With their logs, it passes {len(sound) - len(doubted)} of the {len(sound)} sound ones, and not {doubted}")
    return int(bool(missed) or not failed or not sound or len(doubted) > (1 - LOGS_AIM) * len(sound))


if __name__ == "__main__":
    sys.exit(main())
