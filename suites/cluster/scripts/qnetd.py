#!/usr/bin/env python3
"""Compares `fencelab quorum` with real corosync, corosync-qdevice and corosync-qnetd on generated clusters.

Each seed gives a corosync.conf and some steps. They are played in private namespaces without a look at the
prediction, and then each node's votes after each step must be among the outcomes that fencelab prints. It needs root.
"""

import argparse
import json
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

ARBITER = "192.0.2.100"
STEPS = 7
# corosync-qdevice derives its heartbeat from this timeout, in seconds.
TIMEOUT = 2.5
HEARTBEAT = 0.8 * TIMEOUT
# A state counts as final if it lasts longer than the timer of lms, which is a quarter of the heartbeat.
QUIET = 0.6 * HEARTBEAT
SETTLE_LIMIT = 60
FOLDER = Path("/run/lab")

Step = tuple[str, list[list[int]]]
# For each running node: its id, whether it is quorate, the votes that it counts, and the votes that it needs.
State = list[list[int]]


class DisturbedError(Exception):
    """Something happened that is not in the plan, as when a busy machine makes corosync lose its token."""


@dataclass
class Plan:
    """What should be true of the network and the nodes."""

    size: int
    rings: list[list[int]]
    cut_off: set[int] = field(default_factory=set)
    failing: set[int] = field(default_factory=set)

    def nodes(self) -> list[int]:
        """Returns all nodes."""
        return list(range(1, self.size + 1))

    def running(self) -> list[int]:
        """Returns the nodes that run."""
        return sorted(node for ring in self.rings for node in ring)

    def ring(self, node: int) -> list[int]:
        """Returns the members of the ring of a node, or none if it is down."""
        return next((ring for ring in self.rings if node in ring), [])

    def apply(self, step: Step) -> None:
        """Changes the plan as `fencelab quorum` defines a step."""
        name, groups = step
        named = {node for group in groups for node in group}
        if name == "up":
            largest = sorted(self.rings, key=lambda ring: (-len(ring), ring))[:1]
            groups = [sorted(named.union(*largest))]
        if name in ("split", "up", "down", "leave"):
            moved = {node for group in groups for node in group}
            rest = [[node for node in ring if node not in moved] for ring in self.rings]
            self.rings = sorted([ring for ring in rest if ring] + (groups if name in ("split", "up") else []))
        elif name == "heal":
            self.rings = [self.running()]
        elif name.endswith("-arbiter"):
            self.cut_off = self.cut_off | named if name == "lose-arbiter" else self.cut_off - named
        else:
            self.failing = self.failing | named if name == "fail-heuristics" else self.failing - named


def option(step: Step) -> list[str]:
    """Returns a step as arguments of `fencelab quorum`."""
    name, groups = step
    return [f"--{name}"] + (["/".join(",".join(map(str, group)) for group in groups)] if groups else [])


def draw_file(dice: random.Random, size: int) -> str:
    """Returns a corosync.conf with a quorum device."""
    algorithm = dice.choice(["ffsplit", "lms"])
    quorum = ["provider: corosync_votequorum"] + ["wait_for_all: 1"] * (dice.random() < 0.15)
    device = ["model: net", f"timeout: {TIMEOUT * 1000:.0f}", f"sync_timeout: {TIMEOUT * 4000:.0f}"]
    device += ["votes: 1"] * (algorithm == "ffsplit" or dice.random() < 0.15)
    net = [f"host: {ARBITER}", "tls: off", f"algorithm: {algorithm}"]
    net += dice.choice([[], ["tie_breaker: highest"], [f"tie_breaker: {dice.randint(1, size)}"]])
    net += ["keep_active_partition_tie_breaker: off"] * (dice.random() < 0.3)
    mode = dice.choice(["off", "off", "on", "on", "sync"])
    heuristics = [f"mode: {mode}", "interval: 1000", "timeout: 9000", "exec_well: /usr/bin/test ! -e /run/ill"]
    lines = [
        "totem {",
        "version: 2",
        "cluster_name: lab",
        "transport: udpu",
        "token: 1500",
        "token_coefficient: 0",
        "}",
    ]
    lines += ["system {", "sched_rr: no", "}", "logging {", "to_syslog: no", "blackbox: off", "}"]
    lines += ["quorum {", *quorum, "device {", *device, "net {", *net, "}", "heuristics {", *heuristics, "}", "}", "}"]
    lines += ["nodelist {"]
    for node in range(1, size + 1):
        lines += ["node {", f"nodeid: {node}", f"ring0_addr: 192.0.2.{node}", "}"]
    return "\n".join([*lines, "}", ""])


def possible_steps(dice: random.Random, plan: Plan, has_heuristics: bool) -> Iterator[tuple[int, Step]]:
    """Yields one step of each kind that is possible now, with its weight."""
    running, largest = plan.running(), max(plan.rings, key=len)
    if len(largest) > 1:
        size = len(largest) // 2 if dice.random() < 0.7 else 1
        part = sorted(dice.sample(largest, size))
        yield 10 if len(plan.rings) == 1 else 3, ("split", [part, [n for n in largest if n not in part]])
    if len(plan.rings) > 1:
        yield 2, ("heal", [])
    if len(plan.rings) > 2:
        first, second = dice.sample(plan.rings, 2)
        yield 5, ("split", [sorted(first + second)])
    if len(running) > 1:
        yield 2, (dice.choice(["down", "leave"]), [[dice.choice(running)]])
    if down := [node for node in plan.nodes() if node not in running]:
        yield 3, ("up", [[dice.choice(down)]])
    if connected := [node for node in running if node not in plan.cut_off]:
        yield 3, ("lose-arbiter", [plan.nodes() if dice.random() < 0.25 else [dice.choice(connected)]])
    if plan.cut_off:
        yield 3 + 2 * len(plan.cut_off), ("reach-arbiter", [[dice.choice(sorted(plan.cut_off))]])
    if has_heuristics:
        node = dice.choice(running)
        yield 6, ("pass-heuristics" if node in plan.failing else "fail-heuristics", [[node]])


def draw(seed: int) -> tuple[int, str, list[Step]]:
    """Returns the number of nodes, the file and the steps of a seed."""
    dice = random.Random(seed)
    size = dice.choice([2, 2, 2, 3, 3, 4, 4, 4, 5])
    file, plan, steps = draw_file(dice, size), Plan(size, [list(range(1, size + 1))]), []
    for _ in range(STEPS):
        weights, choices = zip(*possible_steps(dice, plan, "mode: off" not in file))
        steps += dice.choices(choices, weights)
        plan.apply(steps[-1])
    return size, file, steps


def run(*command: str, text: str | None = None) -> None:
    """Runs a command that must succeed."""
    subprocess.run(command, input=text, text=True, check=True)


def output(*command: str) -> str:
    """Returns what a tool prints. It prints nothing while its daemon starts."""
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


class Node:
    """A machine with its own network and its own /run. The first namespace routes between the machines."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.log = FOLDER / f"corosync{number}.log"
        self.log.touch()
        self.rings_read = 0
        self.daemons: list[subprocess.Popen[bytes]] = []
        mounts = "for d in /run /dev/shm /var/lib/corosync; do mount -t tmpfs tmpfs $d; done"
        script = f"{mounts}; mkdir /run/corosync-qdevice; echo; exec sleep infinity"
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", script], stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline()
        self.enter = ["nsenter", "--target", str(self.holder.pid), "--net", "--mount"]
        self.illness = Path(f"/proc/{self.holder.pid}/root/run/ill")
        address, cable = f"192.0.2.{number}", f"cable{number}"
        outside = (
            f"link add {cable} up type veth peer name eth0 netns {self.holder.pid}\nroute add {address} dev {cable}"
        )
        run("ip", "-batch", "-", text=outside)
        inside = f"link set lo up\naddress add {address}/32 dev eth0\nlink set eth0 up\n"
        run(*self.enter, "ip", "-batch", "-", text=f"{inside}route add 192.0.2.0/24 via {ARBITER} dev eth0 onlink")

    def start(self, program: str) -> None:
        """Starts corosync or the device."""
        with (self.log if program == "corosync" else FOLDER / f"device{self.number}.log").open("ab") as log:
            self.daemons.append(subprocess.Popen([*self.enter, program, "-f"], stdout=log, stderr=log))

    def stop_one(self, is_clean: bool) -> None:
        """Ends the device, or corosync if the device has ended."""
        daemon = self.daemons.pop()
        daemon.terminate() if is_clean else daemon.kill()
        daemon.wait()

    def rings(self) -> list[list[int]]:
        """Returns each ring that corosync has completed here."""
        completed, _, _ = self.log.read_text().rpartition("Completed service synchronization")
        found = re.findall(r"Sync members\[\d+\]:([ \d]+)", completed)
        return [sorted(map(int, members.split())) for members in found]

    def state(self) -> list[int] | None:
        """Returns the row of this node in a State, if corosync answers."""
        text = output(*self.enter, "corosync-quorumtool", "-s", "-i")
        found = re.search(r"Quorate: +(\w+).*Total votes: +(\d+)\s+Quorum: +(\d+)", text, re.DOTALL)
        return [self.number, int(found[1] == "Yes"), int(found[2]), int(found[3])] if found else None


class Cluster:
    """The real programs. This must be the first process of new namespaces, so that nothing outlives it."""

    def __init__(self, size: int, file: str) -> None:
        assert os.getpid() == 1
        for point in ("/run", "/etc/corosync"):
            run("mount", "-t", "tmpfs", "tmpfs", point)
        for folder in (FOLDER, Path("/run/corosync-qnetd")):
            folder.mkdir()
        Path("/etc/corosync/corosync.conf").write_text(file)
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        run("ip", "-batch", "-", text=f"link set lo up\naddress add {ARBITER}/32 dev lo")
        self.plan = Plan(size, [list(range(1, size + 1))])
        self.repeats_heuristics = "mode: on" in file
        self.nodes = {number: Node(number) for number in self.plan.nodes()}
        self.without_device = set(self.nodes)
        self.ports: dict[int, str] = {}
        self.arbiter = self.start_arbiter()
        for node in self.nodes.values():
            node.start("corosync")
        self.start_devices()

    def start_arbiter(self) -> subprocess.Popen[bytes]:
        """Starts corosync-qnetd."""
        with (FOLDER / "qnetd.log").open("ab") as log:
            return subprocess.Popen(["corosync-qnetd", "-f", "-d", "-4", "-s", "off"], stdout=log, stderr=log)

    def start_devices(self) -> None:
        """Starts the missing devices after the rings have formed."""
        self.settle()
        for number in sorted(self.without_device.intersection(self.plan.running())):
            self.nodes[number].start("corosync-qdevice")
            self.without_device.remove(number)

    def wire(self) -> None:
        """Makes the network follow the plan, in one transaction."""
        plan = self.plan
        allowed = [f"ip saddr 192.0.2.{a} ip daddr 192.0.2.{b} accept" for r in plan.rings for a in r for b in r]
        silent = [node for node in plan.nodes() if node in plan.cut_off or not plan.ring(node)]
        chains = {
            "forward": [*allowed, "drop"],
            "input": [f"ip saddr 192.0.2.{node} drop" for node in silent],
            "output": [f"ip daddr 192.0.2.{node} drop" for node in silent],
        }
        lines = ["flush ruleset", "table ip cuts {"]
        for hook, rules in chains.items():
            lines += [f"chain cut_{hook} {{", f"type filter hook {hook} priority 0", *rules, "}"]
        run("nft", "-f", "-", text="\n".join([*lines, "}", ""]))

    def clients(self) -> dict[int, dict[str, str]]:
        """Returns what corosync-qnetd says about each connected node."""
        text = output("corosync-qnetd-tool", "-l")
        parts = re.split(r"Node ID (\d+):", text)[1:]
        return {
            int(n): dict(re.findall(r"^\s+([\w ]+):\s+(.*)", t, re.MULTILINE)) for n, t in zip(parts[::2], parts[1::2])
        }

    def follows_plan(self) -> bool:
        """Returns whether corosync and corosync-qnetd know all that the plan says."""
        plan = self.plan
        if any(self.nodes[number].rings()[-1:] != [plan.ring(number)] for number in plan.running()):
            return False
        clients = self.clients()
        if set(clients) != set(plan.running()) - plan.cut_off - self.without_device:
            return False
        for number, client in clients.items():
            members = sorted(map(int, re.findall(r"\d+", client.get("Membership node list", ""))))
            heuristics = "Fail" if number in plan.failing else "Pass"
            if members != plan.ring(number) or client.get("Vote", "Wait").startswith("Wait"):
                return False
            if self.repeats_heuristics and not client.get("Heuristics", "").startswith(heuristics):
                return False
        return True

    def settle(self) -> State:
        """Waits until the rings and connections are as planned and the votes no longer change."""
        deadline, last = time.monotonic() + SETTLE_LIMIT, None
        while time.monotonic() < deadline:
            states = [self.nodes[n].state() for n in self.plan.running()] if self.follows_plan() else [None]
            state = None if None in states else [state for state in states if state]
            if state is not None and state == last:
                return state
            last = state
            time.sleep(0.4 if state is None else QUIET)
        raise DisturbedError(f"the cluster does not reach {self.plan}")

    def check_history(self, allowed: dict[int, list[list[int]]] | None) -> None:
        """Fails if a node has been in other rings than the allowed ones, or has connected again by itself."""
        for number, node in self.nodes.items():
            rings = node.rings()
            new, node.rings_read = rings[node.rings_read :], len(rings)
            if allowed is not None and number in allowed and new != allowed[number]:
                raise DisturbedError(f"node {number} has been in the rings {new}")
        ports = {number: client["Client address"] for number, client in self.clients().items()}
        if any(self.ports.get(number, port) != port for number, port in ports.items()):
            raise DisturbedError("a device has lost its connection")
        self.ports = ports

    def take(self, step: Step) -> State:
        """Plays a step, and returns the state after it."""
        name, groups = step
        before = {number: self.plan.ring(number) for number in self.nodes}
        first = self.nodes[groups[0][0]] if groups else self.nodes[1]
        if name in ("down", "leave"):
            self.without_device.add(first.number)
        if name == "leave":
            first.stop_one(is_clean=True)
            self.settle()
            first.stop_one(is_clean=True)
        self.plan.apply(step)
        self.wire()
        if name == "down":
            first.stop_one(is_clean=False)
            first.stop_one(is_clean=False)
        elif name == "up":
            first.start("corosync")
            self.start_devices()
            if first.number in self.plan.cut_off:
                time.sleep(HEARTBEAT)
        elif name == "lose-arbiter":
            if len(groups[0]) > 1:
                self.arbiter.kill()
                self.arbiter.wait()
                self.arbiter = self.start_arbiter()
            # A device notices within two heartbeats that its echo is missing, and shows nothing if it keeps its vote.
            time.sleep(2 * HEARTBEAT)
        elif name == "fail-heuristics":
            first.illness.touch()
        elif name == "pass-heuristics":
            first.illness.unlink()
        state = self.settle()
        after = {number: self.plan.ring(number) for number in self.plan.running() if before[number]}
        self.check_history({number: [ring] * (ring != before[number]) for number, ring in after.items()})
        return state


def play(seed: int) -> dict[str, Any]:
    """Returns the state at the start and after each step, up to the first disturbance."""
    size, file, steps = draw(seed)
    states, disturbance = [], None
    try:
        cluster = Cluster(size, file)
        states.append(cluster.settle())
        cluster.check_history(None)
        for step in steps:
            states.append(cluster.take(step))
    except DisturbedError as error:
        disturbance = str(error)
    return {"seed": seed, "states": states, "disturbance": disturbance}


def play_in_namespaces(seed: int) -> dict[str, Any]:
    """Plays a seed in a new process with its own namespaces."""
    unshare = ["unshare", "--mount", "--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
    command = [*unshare, sys.executable, __file__, "--inside", "--seed", str(seed)]
    played: dict[str, Any] = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, timeout=900).stdout)
    return played


def predict(seed: int) -> list[list[State]]:
    """Returns the outcomes that fencelab gives for the start and each step."""
    _, file, steps = draw(seed)
    with tempfile.NamedTemporaryFile("w") as conf:
        conf.write(file)
        conf.flush()
        command = ["fencelab", "quorum", conf.name, "--json", *(word for step in steps for word in option(step))]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1, 8):
        sys.exit(f"seed {seed}: {done.stderr}")
    stages = [json.loads(line) for line in done.stdout.splitlines()]
    outcomes = [stage.get("outcomes", [stage]) for stage in stages]
    return [
        [[[n["id"], int(n["quorate"]), n["votes"], n["needed"]] for n in o["nodes"]] for o in all] for all in outcomes
    ]


def columns(state: State, *wanted: int) -> State:
    """Returns some columns of a state."""
    return [[row[column] for column in wanted] for row in state]


def is_listed(file: str, steps: list[Step], state: State, outcomes: list[State]) -> bool:
    """Returns whether docs/cluster/quorum.md lists this difference among the limits of the prediction."""

    def agrees_in(*wanted: int) -> bool:
        return any(columns(state, *wanted) == columns(outcome, *wanted) for outcome in outcomes)

    node, counted, needed = 0, 2, 3
    # Only which nodes wait for all differs.
    if "wait_for_all" in file and agrees_in(node, counted, needed):
        return True
    # A node that has started again does not expect the vote of the device yet, and the order of messages decides
    # whose expectation spreads.
    has_restart = any(name == "up" for name, _ in steps)
    return "votes: 1" in file and has_restart and agrees_in(node, counted) and not agrees_in(node, needed)


def compare(record: dict[str, Any], tally: Counter[str]) -> None:
    """Counts the steps that agree, and prints the first that does not."""
    seed = record["seed"]
    _, file, steps = draw(seed)
    tally.update(scenarios=1, disturbed=int(record["disturbance"] is not None))
    for count, (state, outcomes) in enumerate(zip(record["states"], predict(seed))):
        if state not in outcomes:
            tally["listed" if is_listed(file, steps[:count], state, outcomes) else "differ"] += 1
            words = " ".join(word for step in steps[:count] for word in option(step))
            print(f"seed {seed} differs after: {words}\n  {' '.join(file[file.index('quorum {') :].split())}")
            print(f"  [id, quorate, votes, needed]\n  corosync: {state}\n  fencelab: {outcomes}", flush=True)
            return
        tally.update(steps=int(count > 0), open=int(len(outcomes) > 1))


def main() -> int:
    """Returns 1 if a step differs, or if none could be compared."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--scenarios", type=int, default=3, help="the number of seeds")
    parser.add_argument("--jobs", type=int, default=3, help="the number of clusters that run at the same time")
    parser.add_argument("--records", type=Path, help="keep what corosync did in this file, and do not play it again")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    programs = os.environ.get("PROGRAMS", Path(__file__).resolve().parents[3] / "target/debug")
    os.environ["PATH"] = f"{programs}:/usr/sbin:/usr/bin:/sbin:/bin"
    if arguments.inside:
        print(json.dumps(play(arguments.seed)))
        return 0

    path: Path | None = arguments.records
    lines = path.read_text().splitlines() if path and path.exists() else []
    known = {record["seed"]: record for record in map(json.loads, lines)}

    def record_of(seed: int) -> dict[str, Any]:
        record = known.get(seed) or play_in_namespaces(seed)
        if path and seed not in known:
            with path.open("a") as file:
                file.write(json.dumps(record) + "\n")
        return record

    tally: Counter[str] = Counter()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for record in pool.map(record_of, range(arguments.seed, arguments.seed + arguments.scenarios)):
            compare(record, tally)
    print(
        f"{tally['scenarios']} scenarios, of which {tally['differ']} differ, {tally['listed']} differ as the manual"
        f" lists, and {tally['disturbed']} were disturbed."
        f" {tally['steps']} steps agree; for {tally['open']} of them fencelab gives several outcomes."
    )
    return int(tally["differ"] > 0 or tally["steps"] == 0)


if __name__ == "__main__":
    sys.exit(main())
