"""Compares the calls that calls.rs has recorded with the table from which fencelab makes such calls.

Usage: compare.py TABLE VERSION CALL-FILE...
"""

from __future__ import annotations

import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import tomllib

ACTIONS = {"off", "on", "reboot", "status", "monitor", "list", "metadata", "validate-all"}
# The variables with which calls.rs starts the programs.
INHERITED = {"LANG": "C.UTF-8", "PATH": "/usr/sbin:/usr/bin"}
PASSWORD = ' a "b" #c=d '


@dataclass
class Call:
    """One call of the recording agent."""

    parameters: list[str]
    arguments: list[str]
    lines: list[tuple[str, str]]
    variables: dict[str, str]

    @staticmethod
    def read(path: str) -> Call:
        """Reads a file that fence_recorder has written."""
        rows = [line.partition(" ") for line in Path(path).read_text().splitlines()]

        def texts(kind: str) -> list[str]:
            return [text for word, _, text in rows if word == kind]

        def pairs(kind: str) -> list[tuple[str, str]]:
            return [(name, value) for name, _, value in (text.partition("=") for text in texts(kind))]

        return Call(texts("agent")[0].split("_")[2:], texts("argument"), pairs("stdin"), dict(pairs("variable")))


def expected_options(call: Call, table: dict[str, Any]) -> dict[str, str]:
    """Returns the options that the table predicts. The option `ip` holds the name of the device in calls.rs."""
    given = dict(call.lines)
    action = given["action"]
    if action == "metadata":
        return {"action": action}
    device = given["ip"]
    options = {"action": action, "ip": device}
    if device not in ("registered", "validated"):
        options["password"] = PASSWORD
    if device == "fixed":
        options["plug"] = "7"
    if action in ("monitor", "list"):
        return options
    # The device `asked` is asked about both nodes.
    node = {"own": "n1", "validated": "node1", "asked": given.get("nodename", "")}.get(device, "n2")
    options["nodename"] = node
    if "nodeid" in call.parameters and table["passes-node-id"]:
        options["nodeid"] = "1"
    listed = [name for name in table["plug-options"] if name in call.parameters]
    name = listed[0] if listed else table.get("plug-fallback")
    if name:
        options.setdefault(name, "7" if device.startswith(("mapped", "asked", "own", "registered")) else node)
    return options


def differences(call: Call, table: dict[str, Any]) -> list[str]:
    """Returns what the call has done against the table."""
    found = []
    if call.arguments:
        found.append(f"it has the arguments {call.arguments}")
    options = expected_options(call, table)
    if sorted(call.lines) != sorted(options.items()):
        found.append(f"its options are not {options}")
    order = [name for name, _ in call.lines if name in ("nodename", "ip", "action", "port", "plug")]
    if order != [name for name in ("nodename", "ip", "action", "port", "plug") if name in order]:
        found.append("its options have another order")
    # The controller also reads the metadata, in a call that the table is not about.
    if call.variables.get("PCMK_service") == "pacemaker-controld" and call.lines == [("action", "metadata")]:
        return found
    caller = "validation" if call.variables.get("PCMK_service") == "stonith_admin" else "daemon"
    if changed := set(call.variables.items()) ^ set((INHERITED | table[caller]).items()):
        found.append(f"these variables differ: {sorted(changed)}")
    return [f"{call.lines}: {text}" for text in found]


def main() -> int:
    """Prints each difference, and returns the exit code."""
    tables = tomllib.loads(Path(sys.argv[1]).read_text())
    version = sys.argv[2].split()[1]
    table = tables["three-zero" if version.startswith("3.0.0") else {"2": "two", "3": "three"}[version[0]]]
    calls = [Call.read(path) for path in sys.argv[3:]]
    found = [text for call in calls for text in differences(call, table)]
    if missing := ACTIONS - {dict(call.lines)["action"] for call in calls}:
        found.append(f"no call has the actions {sorted(missing)}")
    if not any("nodeid" in call.parameters and "nodename" in dict(call.lines) for call in calls):
        found.append("no agent with the option nodeid was called for a node")
    print(*found, f"{len(calls)} calls of {sys.argv[2]} were compared with those of {table['source']}", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
