#!/usr/bin/env python3
"""Prints CIBs with pcs and crmsh, and compares the drill's table for each text with its table for the XML.

A text must give the same table, or the drill must name the line that it could not apply. A text that differs because
its tool has left something out is counted apart. The status of each CIB is removed first, because neither tool prints
it. Texts that FOLDER already has are used again.

Usage: readers.py FENCELAB FOLDER FOLDER_OF_CIBS [SEED COUNT]
"""

import json
import os
import random
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree

# Larger configurations take longer, and have no other syntax.
PRIMITIVES_MAX = 20
PCS = "pcs -f cib.xml"
PRINTERS = {
    # This version of `pcs config` leaves out the attributes and the capacities of the nodes.
    "pcs.txt": f"{PCS} --corosync_conf corosync.conf config && {PCS} node attribute && {PCS} node utilization",
    "crm.txt": "CIB_file=cib.xml crm configure show",
}


def write_corosync_conf(cib: ElementTree.Element, folder: Path) -> bool:
    """Writes a corosync.conf for the members of a CIB, and returns whether there are several."""
    members = [node for node in cib.iterfind("configuration/nodes/node") if node.get("type") != "remote"]
    has_numbers = all(node.get("id", "").isdigit() for node in members)
    nodes = "".join(
        f"node {{\nname: {node.get('uname')}\nnodeid: {node.get('id') if has_numbers else number}\n"
        f"ring0_addr: 192.0.2.{number}\n}}\n"
        for number, node in enumerate(members, 1)
    )
    (folder / "corosync.conf").write_text(
        f"totem {{\nversion: 2\ncluster_name: grove\n}}\nnodelist {{\n{nodes}}}\n"
        f"quorum {{\nprovider: corosync_votequorum\ntwo_node: {int(len(members) == 2)}\n}}\n"
    )
    return len(members) > 1


def print_forms(source: Path, folder: Path) -> bool:
    """Writes a CIB and its texts into a folder, and returns whether both tools could print it."""
    try:
        cib = ElementTree.parse(source).getroot()
    except ElementTree.ParseError:
        return False
    folder.mkdir(parents=True)
    if not 0 < len(list(cib.iter("primitive"))) <= PRIMITIVES_MAX or not write_corosync_conf(cib, folder):
        return False

    for status in cib.iterfind("status"):
        status.clear()
    ElementTree.ElementTree(cib).write(folder / "cib.xml")
    environment = os.environ | {"CIB_file": "cib.xml"}
    subprocess.run(["cibadmin", "--upgrade", "--force"], cwd=folder, env=environment, capture_output=True, check=False)

    for name, command in PRINTERS.items():
        result = subprocess.run(["sh", "-c", command], cwd=folder, capture_output=True, check=False)
        if result.returncode != 0:
            return False
        (folder / name).write_bytes(result.stdout)
    return True


def predict(program: str, folder: Path, name: str) -> tuple[list[str], list[str]]:
    """Returns the rows of the table for one form, and the sentences that prevent a pass."""
    logs = folder / f"{name}-logs"
    shutil.rmtree(logs, ignore_errors=True)
    command = [program, "drill", name, "corosync.conf", "--runs", "0", "--logs", logs.name, "--json"]
    result = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    if not result.stdout:
        return [], []

    report = json.loads(result.stdout)
    rows = []
    for service in report["services"]:
        cells = sorted((cell["lost"], cell["fate"], cell["nodes"]) for cell in service["losses"])
        rows.append(f"{service['id']} {service['state']} {service['nodes']} {cells}")
    return sorted(rows), report["differences"]


def has_unprinted_value(folder: Path, name: str) -> bool:
    """Returns whether the tool has left a meta attribute out. pcs 0.11.5 prints only the first set of a resource."""
    text = (folder / name).read_text()
    resources = ElementTree.parse(folder / "cib.xml").iterfind("configuration/resources//*[meta_attributes]")
    later_sets = [pairs for resource in resources for pairs in resource.findall("meta_attributes")[1:]]
    return name == "pcs.txt" and any(f": {pairs.get('id')}\n" not in text for pairs in later_sets if len(pairs))


def compare(program: str, folder: Path) -> list[str]:
    """Returns the result for each text of a CIB. There is none if the XML itself gets no table."""
    expected, _ = predict(program, folder, "cib.xml")
    if not expected:
        return []

    results = []
    for name in PRINTERS:
        rows, differences = predict(program, folder, name)
        names_line = any(re.search(rf"line \d+ of {name}", sentence) for sentence in differences)
        result = "equal" if rows == expected else "named a line" if names_line else "WRONG"
        if result == "WRONG" and has_unprinted_value(folder, name):
            result = "the tool left a set out"
        print(f"{folder.name}, {name}: {result}", flush=True)
        if result == "WRONG":
            print(f"  XML only: {set(expected) - set(rows)}\n  text only: {set(rows) - set(expected)}")
        results.append(f"{name}: {result}")
    return results


def main() -> int:
    """Compares the CIBs, and returns 1 if a table is wrong or too few could be compared."""
    program, root = str(Path(sys.argv[1]).resolve()), Path(sys.argv[2])
    seed, count = map(int, sys.argv[4:] or ["0", "120"])
    sources = sorted(Path(sys.argv[3]).glob("*.xml"))
    random.Random(seed).shuffle(sources)

    results: Counter[str] = Counter()
    compared = 0
    for source in sources:
        folder = root / source.stem
        is_printed = (folder / "crm.txt").exists() if folder.exists() else print_forms(source, folder)
        if is_printed and (found := compare(program, folder)):
            results.update(found)
            compared += 1
        if compared == count:
            break

    print(f"{compared} CIBs were compared: {dict(sorted(results.items()))}")
    return int(compared < count or any(result.endswith("WRONG") for result in results))


if __name__ == "__main__":
    sys.exit(main())
