"""Plays generated cases against the daemons that fencers.rs has started. Usage: compare.py FIRST-SEED COUNT NODES.

NODES is a list in JSON, in which nodes with Pacemaker's daemon and with ours alternate.

The orders that the agents get, with all their options, and the exit code of stonith_admin must be equal. Any other
outcome must be one of the differences that stack/cluster/fenced/README.md lists.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from xml.etree.ElementTree import tostring

from generate import Case, Generator

UNLISTED = "differs in a way that the manual does not list"


@dataclass
class Result:
    """What a request has caused."""

    code: int
    orders: list[dict[str, str]]
    message: str

    def __str__(self) -> str:
        orders = [" ".join(f"{name}={value}" for name, value in sorted(order.items())) for order in self.orders]
        return "\n    ".join([f"exit code {self.code} {self.message.strip()}", *orders])


class Cluster:
    """A cluster of one running node."""

    def __init__(self, enter: list[str], logs: str) -> None:
        self.enter = [*enter, "/usr/bin/env", "PATH=/usr/sbin:/usr/bin"]
        self.logs = Path(logs)

    def start(self, *command: str) -> subprocess.Popen[str]:
        """Starts a command on the node."""
        return subprocess.Popen([*self.enter, *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def configure(self, case: Case) -> None:
        """Replaces the CIB."""
        text = tostring(case.cib, encoding="unicode")
        process = self.start("cibadmin", "--replace", "--xml-text", text)
        output = process.communicate()[0]
        if process.returncode != 0:
            raise RuntimeError(f"cibadmin refuses the CIB {case.cib.attrib}: {output[:200]}")

    def await_configuration(self, case: Case) -> None:
        """Waits until our daemon has fetched the CIB. Pacemaker's gets each change before any later request."""
        line = f"The CIB has the version {case.cib.get('admin_epoch')}."
        deadline = time.monotonic() + 90
        while line not in (self.logs / "console.log").read_text():
            if time.monotonic() > deadline:
                raise RuntimeError(f"our daemon has not logged: {line}")
            time.sleep(0.02)

    def request(self, option: str, target: str) -> Result:
        """Runs stonith_admin. The calls of list and status are left out, because only Pacemaker caches lists."""
        calls = self.logs / "calls"
        calls.write_text("")
        process = self.start("stonith_admin", option, target, "--timeout", "60")
        message = process.communicate()[0]
        inputs = [dict(it.split("=", 1) for it in line.split("|")[:-1]) for line in calls.read_text().splitlines()]
        return Result(process.returncode, [it for it in inputs if it["action"] not in ("list", "status")], message)

    def capable(self, target: str) -> set[str]:
        """Returns the devices that can fence a node, with the instances of clones under the name of their primitive."""
        lines = self.start("stonith_admin", "--list", target).communicate()[0].splitlines()
        return {line.strip().split(":")[0] for line in lines if " " not in line.strip()}


def by_device(orders: list[dict[str, str]]) -> dict[str, list[dict[str, str]]]:
    """Groups orders by their devices."""
    return {order["tag"]: [it for it in orders if it["tag"] == order["tag"]] for order in orders}


def is_subsequence(part: list[dict[str, str]], whole: list[dict[str, str]]) -> bool:
    """Returns whether one list results from leaving out items of the other."""
    rest = iter(whole)
    return all(item in rest for item in part)


def have_equal_options(theirs: Result, ours: Result) -> bool:
    """Returns whether each device that both daemons have run got the same options, apart from the action."""
    known = {order["tag"]: {**order, "action": ""} for order in theirs.orders}
    return all({**it, "action": ""} == known[it["tag"]] for it in ours.orders if it["tag"] in known)


def is_backed(levels: list[list[str]], option: str, theirs: Result, ours: Result) -> bool:
    """Returns whether our success rests on all devices of a level, or else Pacemaker has failed too."""
    succeeded = {
        order["tag"]
        for order in ours.orders
        if order["action"] not in order.get("fails", "").split(",")
        and (order["action"] in ("on", "enable")) == (option == "--unfence")
    }
    return any(map(succeeded.issuperset, levels)) if ours.code == 0 else theirs.code != 0


def judge(case: Case, request: tuple[str, str], theirs: Result, ours: Result, pacemaker: Cluster) -> str:
    """Returns how two results relate. Each difference has its name in the manual."""
    option, target = request
    if (theirs.code, theirs.orders) == (ours.code, ours.orders):
        return "equal, fenced" if ours.code == 0 else "equal, failed"
    # Pacemaker knows the id of a node only after the node has joined.
    for order in ours.orders:
        if target != "n1" and order.get("nodeid") == target[1:]:
            del order["nodeid"]
    # Once a device has asked for the id, Pacemaker also passes it to the later devices of that request.
    has_asked = False
    for order in theirs.orders:
        if case.agent(order["tag"]) == "fence_storage":
            has_asked = True
        elif has_asked and order.get("nodeid") == target[1:]:
            del order["nodeid"]
    if (theirs.code, theirs.orders) == (ours.code, ours.orders):
        return "node id"
    if case.has_flaw and ours.code != 0 and not ours.orders and "cannot evaluate" in ours.message:
        return "refusal"
    same_result = (theirs.code == 0) == (ours.code == 0)
    if same_result and theirs.orders == ours.orders:
        return "exit code"
    # stonith_admin lists the devices for `off`.
    unable = ["fence_off"] if target == "n1" else ["fence_off", "fence_storage"]
    capable = {it for it in pacemaker.capable(target) if option != "--unfence" or case.agent(it) not in unable}
    their_devices, our_devices = by_device(theirs.orders), by_device(ours.orders)
    if not capable.issuperset(our_devices):
        return UNLISTED
    if target not in case.levels:
        agree = all(their_devices.get(name, orders) == orders for name, orders in our_devices.items())
        is_complete = ours.code == 0 or option == "--unfence" or their_devices == our_devices
        return "order of devices" if same_result and agree and is_complete else UNLISTED
    levels = case.levels[target]
    # A device whose list has just failed was missing then, although `status` finds it now.
    present = {it for it in capable if not case.has_option(it, "fails", "list")}
    if same_result and is_subsequence(ours.orders, theirs.orders) and not all(map(present.issuperset, levels)):
        return "incomplete level"
    if same_result and option == "--unfence" and their_devices == our_devices:
        return "order of devices"
    named = [device for level in levels for device in level]
    # A device that unfencing requires belongs to each level.
    is_rerun = any(len(our_devices.get(name, [])) > len(orders) for name, orders in their_devices.items())
    is_repeated = len(named) > len(set(named)) or (option == "--unfence" and is_rerun)
    if is_repeated and have_equal_options(theirs, ours) and is_backed(levels, option, theirs, ours):
        return "repeated device"
    return UNLISTED


def play(pacemaker: Cluster, fencelab: Cluster, seeds: range) -> Counter[str]:
    """Plays seeds on one pair of clusters."""
    tally: Counter[str] = Counter()
    with ThreadPoolExecutor(1) as beside:
        for seed in seeds:
            case = Generator(seed).case()
            configured = beside.submit(pacemaker.configure, case)
            fencelab.configure(case)
            fencelab.await_configuration(case)
            configured.result()
            for request in case.requests:
                pending = beside.submit(pacemaker.request, *request)
                ours, theirs = fencelab.request(*request), pending.result()
                verdict = judge(case, request, theirs, ours, pacemaker)
                tally[verdict] += 1
                if verdict == UNLISTED:
                    levels = case.levels.get(request[1])
                    print(f"seed {seed}, {request}, levels {levels}\n  theirs: {theirs}\n  ours: {ours}", flush=True)
    return tally


def main() -> int:
    """Plays the seeds, and prints how often each verdict came."""
    first, count = map(int, sys.argv[1:3])
    clusters = [Cluster(**node) for node in json.loads(sys.argv[3])]
    pairs = len(clusters) // 2
    shares = [range(first + pair, first + count, pairs) for pair in range(pairs)]
    with ThreadPoolExecutor(pairs) as pool:
        tallies = pool.map(play, clusters[::2], clusters[1::2], shares)
        tally = sum(tallies, Counter())
    print(f"{count} configurations from seed {first}, {sum(tally.values())} requests:", dict(sorted(tally.items())))
    return 1 if tally[UNLISTED] else 0


if __name__ == "__main__":
    sys.exit(main())
