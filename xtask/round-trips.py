#!/usr/bin/env python3
"""Takes installed agents of ClusterLabs through `fencelab new`, with an emulated device in place of a real one.

Each agent must get a verdict. For some, the unsafe causes of `off` on the draft are also compared with those on the
original device. Two causes are the same if they have the same line of the agent.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import tomllib

Json = dict[str, Any]

AGENTS = Path("/usr/sbin")
FALSE_OFF = ["--suite", "properties", "--action", "off", "--property", "no-false-off"]


@dataclass
class Pair:
    """An entry of round-trips.toml."""

    agent: str
    device: str
    endpoint: str = ""
    shape: str = ""
    compares_causes: bool = False
    # The number of causes that need a state of which neither the recordings nor the agent know.
    hidden_causes: int = 0
    options: dict[str, str] = field(default_factory=dict)


@dataclass
class Outcome:
    """The result of one pair. A cause is known by its line, and has its title."""

    pair: Pair
    problem: str = ""
    original: dict[str, str] = field(default_factory=dict)
    draft: dict[str, str] = field(default_factory=dict)


@contextmanager
def emulated(program: str, pair: Pair, folder: Path) -> Iterator[tuple[Json, list[str]]]:
    """Serves the device, and yields its endpoint and the names of its plugs."""
    command = [program, "emulate", pair.device, "--control", "127.0.0.1:0", "--ca", str(folder / "ca.pem")]
    command += ["--shape", pair.shape] if pair.shape else []
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
        assert process.stdout
        try:
            endpoint = next(it for it in map(json.loads, process.stdout) if pair.endpoint in ("", it["face"]))
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            plugs = json.load(direct.open(f"{endpoint['control']}/devices/0/plugs"))
            yield endpoint, [it["plug"] for it in plugs]
        finally:
            process.terminate()


def record(program: str, pair: Pair, folder: Path, test_options: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs `new`, which leaves the draft and the report of its test in the folder."""
    with emulated(program, pair, folder) as (endpoint, plugs):
        variables = dict(os.environ, HOME=str(folder), SSL_CERT_FILE=str(folder / "ca.pem"))
        options = {"ip": "{host}", "ipport": "{port}", "username": "lab", "password": "fencelab"}
        # The machine may be busy, and the recording runs in real time.
        options |= {"shell_timeout": "15", "login_timeout": "30"} | pair.options
        values = {"host": "127.0.0.1", "port": endpoint.get("port"), "programs": endpoint.get("stand-ins")}
        lines = "".join(f"{name}={value.format(**values)}\n" for name, value in options.items() if value)

        command = [program, "new", "--yes", "-o", "draft", "--json", "draft.json", *test_options]
        if values["programs"]:
            variables["PATH"] = f"{values['programs']}:{variables['PATH']}"
            programs = sorted(it.name for it in Path(values["programs"]).iterdir() if it.name != "sudo")
            command += ["--link", "command", "--device", ",".join(programs)]
        else:
            command += ["--device", f"127.0.0.1:{values['port']}"]
        command += ["--plug", plugs[:3][-1]] if len(plugs) > 1 else []

        return subprocess.run([*command, "--", str(AGENTS / pair.agent)], input=lines, cwd=folder, env=variables,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def unsafe_causes(report: Json) -> dict[str, str]:
    """Returns the title of each unsafe cause by the place of its gravest finding."""
    findings = {finding["id"]: finding for finding in report["findings"]}
    causes = {}
    for cause in report["causes"]:
        finding = findings[cause["findings"][0]]
        if cause["harm"] == "unsafe":
            place = finding["place"]
            key = f"{Path(place['path']).name}:{place['line']}" if place else cause["title"]
            causes[key] = cause["title"]
    return causes


def play(program: str, pair: Pair, root: Path) -> Outcome:
    """Makes a draft and tests the agent on it, and then on the original."""
    folder = root / pair.agent
    folder.mkdir()
    said = record(program, pair, folder, FALSE_OFF if pair.compares_causes else ["--cases", "2"]).stdout
    (folder / "new.txt").write_text(said)

    if not (folder / "draft.json").exists():
        return Outcome(pair, said.strip().splitlines()[-1])
    report = json.loads((folder / "draft.json").read_text())
    faults = [it["message"] for it in report["untested"] if it["reason"] == "unproved-draft"]
    if faults or not report["verdicts"]:
        return Outcome(pair, faults[0] if faults else "there is no verdict")
    if not pair.compares_causes:
        return Outcome(pair)

    command = [program, "test", str(AGENTS / pair.agent), pair.device, *FALSE_OFF, "--json", "original.json"]
    subprocess.run(command, cwd=folder, capture_output=True, check=False)
    return Outcome(pair, "", unsafe_causes(json.loads((folder / "original.json").read_text())), unsafe_causes(report))


def describe(outcome: Outcome) -> str:
    """Returns a line for a pair, and one for each cause that only one side shows."""
    if outcome.problem:
        return f"{outcome.pair.agent}: NO VERDICT: {outcome.problem}"

    if not outcome.pair.compares_causes:
        return f"{outcome.pair.agent}: a verdict"

    original, draft = outcome.original, outcome.draft
    lines = [f"{outcome.pair.agent}: a verdict, with {len(original.keys() & draft)} of {len(original)} unsafe causes"]
    lines += [f"  only on the original: {key}: {title}" for key, title in original.items() if key not in draft]
    lines += [f"  only on the draft: {key}: {title}" for key, title in draft.items() if key not in original]
    return "\n".join(lines)


def main() -> int:
    """Plays the pairs, and returns 1 unless all go as round-trips.toml says."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of fencelab")
    parser.add_argument("agents", nargs="*", help="play only these agents")
    args = parser.parse_args()

    table = tomllib.loads(Path(__file__).with_suffix(".toml").read_text())
    pairs = [Pair(agent, **entry) for agent, entry in table.items() if not args.agents or agent in args.agents]
    root = Path(tempfile.mkdtemp(prefix="round-trips-"))
    program = str(Path(args.program).resolve())

    outcomes = []
    # A recording mostly waits for its device.
    with ThreadPoolExecutor(2 * (os.cpu_count() or 1)) as pool:
        for outcome in pool.map(lambda pair: play(program, pair, root), pairs):
            print(describe(outcome), flush=True)
            outcomes.append(outcome)

    verdicts = sum(not it.problem for it in outcomes)
    known = sum(len(it.original) for it in outcomes)
    shown = sum(len(it.original.keys() & it.draft) for it in outcomes)
    further = sum(len(it.draft.keys() - it.original) for it in outcomes)
    print(f"{verdicts} of {len(outcomes)} agents have a verdict. The drafts show {shown} of {known} unsafe causes, "
          f"and {further} that their originals do not. The files are in {root}.")
    hidden = sum(pair.hidden_causes for pair in pairs)
    return int(verdicts < len(outcomes) or shown + hidden != known or further > 0)


if __name__ == "__main__":
    sys.exit(main())
