#!/usr/bin/env python3
"""Runs `fencelab check` on the CIBs of Pacemaker's scheduler tests, and compares a sample with pacemaker-fenced.

For each cluster node of a sampled CIB, the real daemons are started under its name and asked to fence each other
node. All agents are replaced by one that switches nothing. It needs root, and runs in namespaces of its own.
"""

import argparse
import json
import os
import random
import re
import shutil
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

Report = dict[str, Any]

WORK = Path("/run/check")
LOG = WORK / "pacemaker.log"
MEMBERS_MAX = 5
# This is how `check` plays an agent that it does not know.
USUAL_METADATA = (
    '<resource-agent name="usual"><parameters><parameter name="port"/></parameters><actions>'
    + "".join(f'<action name="{name}"/>' for name in ("on", "off", "reboot", "status", "list"))
    + "</actions></resource-agent>"
)
AGENT = """#!/bin/sh
input=$(cat)
case "$* $input" in
  *metadata*) cat "/run/check/metadata/${0##*/}" ;;
  *action=list*)
    # Most plugins of cluster-glue list only the nodes in one of their options. Those of other makers may list any.
    plugin=$(echo "$input" | sed -n 's/^plugin=//p')
    option=$(grep "^$plugin[[:space:]]" /run/check/plugins.tsv | grep -Eo '[A-Za-z]+!?:(host|list|map)')
    hosts=$(echo "$input" | sed -n "s/^${option%%[!A-Za-z]*}=//p")
    if [ -n "$hosts" ]; then echo "$hosts" | sed -E 's/[:=][^ ,;]*//g'; else cat /run/check/plugs; fi ;;
esac
"""
COROSYNC = """totem {{
  version: 2
  cluster_name: check
  transport: udpu
  crypto_cipher: none
  crypto_hash: none
}}
system {{
  sched_rr: no
  move_to_root_cgroup: no
}}
quorum {{
  provider: corosync_votequorum
}}
nodelist {{
  node {{
    nodeid: 1
    name: {name}
    ring0_addr: 127.0.0.1
  }}
}}
"""


def run(*command: str | Path) -> subprocess.CompletedProcess[str]:
    """Runs a command, whatever its exit code."""
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300, check=False)


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    """Polls for up to a minute."""
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.2)


def isolate() -> None:
    """Starts this script again as the first process of new namespaces, with private folders."""
    if os.getpid() != 1:
        spaces = ["--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvp("unshare", ["unshare", *spaces, sys.executable, *sys.argv])
    os.environ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin"
    folders = "/run /dev/shm /var/lib /var/log /etc/corosync"
    script = f"""ip link set lo up
        for folder in {folders}; do mount -t tmpfs tmpfs $folder; done
        mkdir -p {WORK}/sbin {WORK}/metadata /var/lib/corosync
        install -d -o hacluster -g haclient /run/crm /var/lib/pacemaker/cib /var/lib/pacemaker/cores"""
    subprocess.run(["sh", "-ec", script], check=True)


def replace_agents(cibs: list[Path]) -> None:
    """Hides every fence agent behind one that has its metadata, and knows every node that it may."""
    shutil.copy(Path(__file__).resolve().parents[3] / "suites/check/plugins.tsv", WORK)
    used = {"fence_legacy"}
    for cib in cibs:
        types = (it.get("type", "") for it in ElementTree.parse(cib).iterfind(".//*[@class='stonith']"))
        used.update(name for name in types if re.fullmatch(r"\w+", name))
    for name in used | {path.name for path in Path("/usr/sbin").glob("fence_*")}:
        real = Path("/usr/sbin", name)
        is_known = name in used and name.startswith("fence_") and name != "fence_legacy" and real.exists()
        (WORK / "metadata" / name).write_text(run(real, "-o", "metadata").stdout if is_known else USUAL_METADATA)
        (WORK / "sbin" / name).write_text(AGENT)
        (WORK / "sbin" / name).chmod(0o755)
    subprocess.run(
        ["mount", "-t", "overlay", "overlay", "-o", f"lowerdir={WORK}/sbin:/usr/sbin", "/usr/sbin"], check=True
    )


@contextmanager
def fencer(cib: Path, name: str) -> Iterator[None]:
    """Runs pacemaker-fenced as the only member of a cluster with this CIB."""
    socket.sethostname(name)
    Path("/etc/corosync/corosync.conf").write_text(COROSYNC.format(name=name))
    store = Path("/var/lib/pacemaker/cib")
    for old in store.iterdir():
        old.unlink()
    shutil.chown(shutil.copy(cib, store / "cib.xml"), "hacluster", "haclient")
    LOG.write_text("")
    LOG.chmod(0o666)
    environment = os.environ | {"PCMK_logfile": str(LOG), "PCMK_logfacility": "none", "PCMK_cluster_type": "corosync"}
    daemons = []
    steps: list[tuple[list[str], Callable[[], bool]]] = [
        (["corosync", "-f"], lambda: run("corosync-cmapctl", "totem.version").returncode == 0),
        (["/usr/lib/pacemaker/pacemaker-based", "--stand-alone"], lambda: run("cibadmin", "-Qn").returncode == 0),
        (["/usr/lib/pacemaker/pacemaker-fenced"], lambda: "accepting connections" in LOG.read_text()),
    ]
    try:
        for command, is_ready in steps:
            quiet = subprocess.DEVNULL
            daemons.append(subprocess.Popen(command, env=environment, stdout=quiet, stderr=quiet))
            wait_for(command[0], is_ready)
        wait_for("the devices", lambda: "Updating device list from CIB" in LOG.read_text())
        yield
    finally:
        for daemon in daemons:
            daemon.kill()
            daemon.wait()
        subprocess.run("rm -rf /dev/shm/qb-* /run/corosync.pid", shell=True, check=True)


def differences(node: Report, runner: str) -> Iterator[str]:
    """Compares what the daemon on one node can use and does use for a target with the routes of the report."""
    routes = node["routes"]
    devices = [device for route in routes for device in route["devices"]]
    has_levels = any(route["level"] for route in routes)
    expected = {device["id"] for device in devices if runner in device["from"]}
    # Pacemaker appends the number of the instance to the id of a clone.
    capable = set(re.findall(r"(?m)^\s*(\S+?)(?::\d+)?$", run("stonith_admin", "--list", node["name"]).stdout))
    if has_levels:
        capable &= {device["id"] for device in devices}
    if capable != expected:
        yield f"Pacemaker can use {sorted(capable)}, and check names {sorted(expected)}"
    start = len(LOG.read_text())
    is_fenced = run("stonith_admin", "--reboot", node["name"]).returncode == 0
    pattern = r"Operation '(?:off|reboot)' \[\d+\].* targeting \S+ using (\S+?)(?::\d+)? returned 0"
    used = re.findall(pattern, LOG.read_text()[start:])
    ways = [[device["id"] for device in route["devices"]] for route in routes]
    ways = [way for way in ways if set(way) <= expected]
    if is_fenced != bool(ways) or (is_fenced and used not in (ways[:1] if has_levels else ways)):
        yield f"Pacemaker used {used} with success {is_fenced}, and check names {ways}"
    if is_fenced and node["fenceable"] == "no":
        yield "Pacemaker fenced a node that check calls unfenceable"


def members(cib: Path) -> list[str]:
    """Returns the names of the cluster nodes."""
    nodes = ElementTree.parse(cib).iterfind("configuration/nodes/node[@uname]")
    return [node.attrib["uname"] for node in nodes if node.get("type") != "remote"]


def compare(cib: Path, report: Report) -> tuple[int, list[str]]:
    """Returns the number of pairs of a runner and a target, and the differences."""
    targets = [node for node in report["nodes"] if node["fenceable"] != "guest"]
    plugs = [device["plug"] for node in targets for route in node["routes"] for device in route["devices"]]
    (WORK / "plugs").write_text("".join(f"{plug}\n" for plug in plugs + [node["name"] for node in targets] if plug))
    count, found = 0, []
    for runner in members(cib):
        with fencer(cib, runner):
            for node in targets:
                if node["name"] != runner:
                    count += 1
                    found += [f"{cib.name}: {runner} for {node['name']}: {it}" for it in differences(node, runner)]
    return count, found


def is_comparable(cib: Path, report: Report) -> bool:
    """Leaves out clusters without devices, large ones, watchdogs, and what check could not evaluate."""
    is_evaluated = all(finding["kind"] not in ("not-evaluated", "invalid-option") for finding in report["findings"])
    has_devices = any(node["routes"] for node in report["nodes"])
    return (
        is_evaluated
        and has_devices
        and "watchdog-timeout" not in cib.read_text()
        and 2 <= len(members(cib)) <= MEMBERS_MAX
    )


def has_choices(report: Report) -> bool:
    """Returns whether a node has levels or several devices."""
    return any(len(node["routes"]) > 1 or any(it["level"] for it in node["routes"]) for node in report["nodes"])


def main() -> int:
    """Returns 1 after a crash or a difference."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fencelab", type=Path, help="the program")
    parser.add_argument("cibs", type=Path, help="the folder cts/scheduler/xml of Pacemaker's source")
    parser.add_argument("--sample", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    isolate()
    cibs = sorted(options.cibs.glob("*.xml"))
    replace_agents(cibs)
    reports, codes, failures = {}, Counter[int](), []
    for cib in cibs:
        result = run(options.fencelab, "check", cib, "--json", "--html", WORK / "page.html")
        codes[result.returncode] += 1
        if result.returncode in (0, 1, 8):
            reports[cib] = json.loads(result.stdout)
        else:
            failures.append(f"{cib.name}: exit code {result.returncode}: {result.stderr.strip()}")
    print(f"{len(cibs)} CIBs, by exit code: {dict(codes)}", flush=True)
    comparable = [cib for cib, report in reports.items() if is_comparable(cib, report)]
    random.Random(options.seed).shuffle(comparable)
    # Few of them have levels or several devices, so those come first.
    comparable.sort(key=lambda cib: not has_choices(reports[cib]))
    sample, pairs = comparable[: options.sample], 0
    for cib in sample:
        count, found = compare(cib, reports[cib])
        print(f"{'wrong' if found else 'ok':6} {cib.name}", flush=True)
        pairs += count
        failures += found
    print(
        *failures,
        f"{len(sample)} of {len(comparable)} comparable CIBs, {pairs} requests, {len(failures)} failures",
        sep="\n",
    )
    return int(bool(failures) or len(sample) < options.sample)


if __name__ == "__main__":
    sys.exit(main())
