#!/usr/bin/env python3
"""Plants seeded mistakes in sound clusters. None may survive a drill, and most must get the advice that undoes them.

Usage: mistakes.py FENCELAB NEW_FOLDER [SEED COUNT]
"""

import json
import random
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

SERVICES = """pcs property set dc-deadtime=5s
pcs resource create db ocf:heartbeat:pgsql op monitor interval=10s promotable
pcs resource create vip ocf:heartbeat:IPaddr2 ip=192.0.2.50 op monitor interval=10s
pcs constraint colocation add vip with promoted db-clone
pcs constraint order promote db-clone then start vip
pcs constraint location db-clone rule role=Promoted score=50 '#uname' eq alder
"""
BMC = "fence_ipmilan username=fence password=example lanplus=1"
PDU = "fence_apc_snmp community=example 'pcmk_host_map=alder:1;birch:2;cedar:3'"
PAIR, TRIO = "pcs cluster setup grove alder birch\n", "pcs cluster setup grove alder birch cedar\n"
SOUND = {
    "bmc": f"""{PAIR}pcs stonith create fence {BMC} ip=198.51.100.1 pcmk_host_list=alder pcmk_delay_base=15s
pcs stonith create fence-birch {BMC} ip=198.51.100.2 pcmk_host_list=birch
""",
    "pdu": f"{TRIO}pcs stonith create fence {PDU} ip=198.51.100.11\n",
    "disk": f"""{PAIR}pcs stonith sbd device setup device=/dev/sdb watchdog-timeout=5 msgwait-timeout=10
pcs stonith sbd enable device=/dev/sdb
pcs stonith create fence fence_sbd devices=/dev/sdb 'pcmk_delay_base=alder:15s;birch:0s'
""",
    "watchdog": f"{TRIO}pcs stonith sbd enable\npcs property set stonith-watchdog-timeout=10s\n",
}
ALL = " ".join(SOUND)
STATUS = """<node_state uname="{other}"><transient_attributes><instance_attributes>
<nvpair name="%s" value="%s"/></instance_attributes></transient_attributes></node_state>"""
# The share of the mistakes whose advice must undo them.
ADVICE_AIM = 0.8
SIDE_BY_SIDE = 4


@dataclass
class Mistake:
    """An edit, the clusters that it harms, the event that shows that, and a pattern for the right advice.

    A line with `{other}` is written for each node but alder. `{seconds}` is a short time.
    """

    edit: str
    clusters: str
    event: str
    advice: str


MISTAKES = [
    Mistake("pcs property set stonith-enabled=false", "bmc pdu", "hang", "stonith-enabled=true"),
    Mistake("pcs property set stonith-timeout={seconds}s", "disk", "hang", "stonith-timeout="),
    Mistake("pcs property set no-quorum-policy=ignore", "pdu", "split", "no-quorum-policy"),
    Mistake("pcs resource ban vip {other}", ALL, "hang", "delete cli-ban-vip"),
    Mistake("pcs constraint location db-clone avoids {other}", ALL, "hang", "that location-db-clone"),
    Mistake("pcs constraint location vip rule score=-INFINITY '#uname' ne alder", ALL, "hang", "that location-vip"),
    Mistake("pcs resource update vip op stop on-fail=block", ALL, "stop-fails", "on-fail=fence"),
    Mistake("pcs node attribute {other} standby=on", ALL, "hang", "unstandby"),
    Mistake(STATUS % ("fail-count-vip#start_0", "INFINITY"), ALL, "hang", "cleanup vip"),
    Mistake(STATUS % ("master-db", "-INFINITY"), ALL, "hang", "replication of db"),
    Mistake("pcs stonith update fence pcmk_delay_base=", "bmc disk", "split", "pcmk_delay_(base|max)="),
    Mistake("pcs stonith update fence username= password=", "bmc", "hang", "username|login|lacks an option"),
    Mistake("pcs stonith update fence 'pcmk_host_map=alder:2;birch:2;cedar:3'", "pdu", "hang", "plug|pcmk_host_map"),
    Mistake("pcs stonith disable fence", "bmc pdu disk", "hang", "enable fence"),
    Mistake(f"pcs stonith create second {PDU} ip=198.51.100.12", "pdu", "hang", "level add"),
    Mistake(
        "pcs stonith sbd device setup device=/dev/sdb watchdog-timeout=4{seconds} msgwait-timeout=10",
        "disk",
        "hang",
        "create the header again",
    ),
    Mistake("pcs property set stonith-watchdog-timeout={seconds}s", "watchdog", "hang", "stonith-watchdog-timeout=10"),
    Mistake("SBD_PACEMAKER=no\nSBD_SYNC_RESOURCE_STARTUP=no", "disk", "disk-loss", "SBD_PACEMAKER=yes"),
    Mistake("pcs property set stonith-watchdog-timeout=0", "watchdog", "hang", "stonith-watchdog-timeout"),
]


def drill(program: str, folder: Path, text: str, events: str) -> tuple[int, str]:
    """Drills one cluster, and returns the exit code and the advice."""
    folder.mkdir(parents=True)
    (folder / "cluster.txt").write_text(text)
    command = [program, "drill", "cluster.txt", "--event", events, "--runs", "2" if "split" in events else "1"]
    command += ["--jobs", "2", "--logs", "logs", "--json", "drill.json"]
    result = subprocess.run(command, cwd=folder, capture_output=True, check=False)

    answer = json.loads((folder / "drill.json").read_text())["answer"]
    print(f"{folder.name}: exit {result.returncode}. {answer['what']} Do: {answer['advice']}", flush=True)
    return result.returncode, answer["advice"] or ""


def plant(program: str, root: Path, seed: int, number: int) -> tuple[int, bool]:
    """Drills one mistake, and returns the exit code and whether the advice undoes it."""
    dice = random.Random(f"{seed} {number}")
    mistake = MISTAKES[number % len(MISTAKES)]
    cluster = dice.choice(mistake.clusters.split())
    others = ["birch", "cedar"] if "cedar" in SOUND[cluster] else ["birch"]
    seconds = dice.randint(1, 4)
    lines = dict.fromkeys(mistake.edit.format(other=other, seconds=seconds) for other in others)

    text = SOUND[cluster] + SERVICES + "\n".join(lines) + "\n"
    code, advice = drill(program, root / f"{number}-{cluster}", text, mistake.event)
    return code, re.search(mistake.advice, advice) is not None


def drill_sound(program: str, root: Path, cluster: str) -> int:
    """Drills a cluster without a mistake, and returns the exit code."""
    return drill(program, root / cluster, SOUND[cluster] + SERVICES, "split,hang,stop-fails")[0]


def main() -> int:
    """Drills all clusters, and returns 1 if an aim is missed."""
    program, root = str(Path(sys.argv[1]).resolve()), Path(sys.argv[2])
    seed, count = map(int, sys.argv[3:] or ["0", "30"])
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        sound = pool.map(partial(drill_sound, program, root), SOUND)
        planted = list(pool.map(partial(plant, program, root, seed), range(count)))
        passed = sum(code == 0 for code in sound)

    survived = [number for number, (code, _) in enumerate(planted) if code == 0]
    misadvised = [number for number, (_, is_undone) in enumerate(planted) if not is_undone]
    print(f"{passed} of {len(SOUND)} sound clusters survive, and {len(survived)} of {count} with a mistake: {survived}")
    print(f"The advice undoes {count - len(misadvised)} of the {count} mistakes, and not {misadvised}")
    return int(passed < len(SOUND) or bool(survived) or len(misadvised) > (1 - ADVICE_AIM) * count)


if __name__ == "__main__":
    sys.exit(main())
