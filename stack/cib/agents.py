#!/usr/bin/env python3
"""Prints agents.tsv from the metadata of the fence agents that are installed."""

import subprocess
from pathlib import Path
from xml.etree import ElementTree

HEADER = """\
# The actions and parameters of ClusterLabs' fence-agents 4.12.1, written by agents.py.
# An action is NAME, then + if it is automatic, and @ if it runs on its target.
# A parameter is NAME, then ! if it is required, <OLD if it replaces a name, :TYPE, and =DEFAULT.
# A type is # for a whole number, or the choices with | between them.
# Other types, and choices with spaces, are left out."""


def action(element: ElementTree.Element) -> str:
    """Returns an action as the table has it."""
    marks = [("automatic", "+"), ("on_target", "@")]
    return element.attrib["name"] + "".join(mark for name, mark in marks if element.get(name) == "1")


def parameter(element: ElementTree.Element) -> str:
    """Returns a parameter as the table has it."""
    text = element.attrib["name"]
    if element.get("required") == "1":
        text += "!"
    if old := element.get("obsoletes"):
        text += f"<{old}"
    if any(content.get("type") in ("integer", "second") for content in element.iterfind("content")):
        text += ":#"
    elif choices := [option.attrib["value"] for option in element.iterfind("content/option")]:
        text += "" if " " in "".join(choices) else ":" + "|".join(choices)
    for content in element.iterfind("content[@default]"):
        # Paths and prompts differ between systems, and nothing needs them.
        if content.attrib["default"].replace(".", "").isalnum():
            text += "=" + content.attrib["default"]
        elif element.get("required") == "1":
            text = text.replace("!", "")
    return text


print(HEADER)
for path in sorted(Path("/usr/sbin").glob("fence_*")):
    if path.name in ("fence_ack_manual", "fence_legacy", "fence_virtd"):
        continue
    output = subprocess.run([path, "-o", "metadata"], capture_output=True, check=True, stdin=subprocess.DEVNULL)
    root = ElementTree.fromstring(output.stdout)
    actions, parameters = map(action, root.iter("action")), map(parameter, root.iter("parameter"))
    print(path.name, " ".join(actions), " ".join(parameters), sep="\t")
