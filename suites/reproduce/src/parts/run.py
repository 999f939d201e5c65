"""Runs the agent against the played device, and turns the result into an exit code."""

import contextlib
import io
import os
import re
import shutil
import signal
import site
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from device import Device
from finding import AGENT, ARGUMENTS, ENVIRONMENT, INPUT, MUST_REACH, PASSWORD, SILENCE_LIMIT, TIME_LIMIT, TOOLS
from load import hold_up_margin, sleep_and_measure


class AgentRun(NamedTuple):
    """What the agent did. It has no exit code if it had to be killed."""

    agent: str
    code: "int | None"
    stdout: str
    stderr: str
    started: float
    ended: float


def fill_in_call(device: Device, text: str) -> str:
    """Fills in the placeholders of an option, a variable or a file."""
    text = device.fill_in(text).replace("{folder}", str(device.folder)).replace("{pid}", str(os.getpid()))
    return text.replace("{path}", os.environ.get("PATH", os.defpath)).replace("{password}", PASSWORD)


def kill_with_tools(process: "subprocess.Popen[bytes]") -> None:
    """Ends the agent and the programs that it has started."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def run_agent(agent: str, device: Device, arguments: "list[str]", lines: "list[str]") -> AgentRun:
    """Calls the agent as a cluster would, and kills it with all its tools when its time is over."""
    folder = device.folder
    # Few variables are passed on, so that the agent finds no credentials and no proxy.
    variables = {name: fill_in_call(device, value) for name, value in {"PATH": "{path}", **ENVIRONMENT}.items()}
    variables.update(PYTHONUSERBASE=site.getuserbase())
    variables.update(HOME=str(folder), TMPDIR=str(folder), LANG="C.UTF-8", PATH=f"{folder}:{variables['PATH']}")
    lines = [fill_in_call(device, line) for line in lines]
    arguments = [fill_in_call(device, argument) for argument in arguments]
    # An agent with other arguments than long options finds its tools on the path.
    for tool in TOOLS if all(argument.startswith("--") for argument in arguments) else []:
        if any(line.endswith(f"={folder / tool}") for line in lines + arguments):
            continue
        if arguments:
            arguments.append(f"--{tool}-path={folder / tool}")
        else:
            lines.append(f"{tool}_path={folder / tool}")
    (folder / "stdin").write_text("".join(line + "\n" for line in lines), encoding="utf-8")
    streams = [folder / name for name in ("stdin", "out", "err")]
    with streams[0].open() as stdin, streams[1].open("w") as out, streams[2].open("w") as err:
        device.own_files = set(folder.iterdir())
        # In the C locale, Python 3.6 would accept only ASCII.
        command = [word.encode("utf-8", "surrogateescape") for word in [agent, *arguments]]
        encoded = {name: value.encode("utf-8", "surrogateescape") for name, value in variables.items()}
        process = subprocess.Popen(
            command, stdin=stdin, stdout=out, stderr=err, cwd=folder, env=encoded, start_new_session=True
        )
    device.cleanup.callback(kill_with_tools, process)
    started = device.last_request = time.monotonic()
    while process.poll() is None and time.monotonic() < min(started + TIME_LIMIT, device.last_request + SILENCE_LIMIT):
        sleep_and_measure(device, process.pid)
    code, ended = process.returncode, time.monotonic()
    if code is None:
        kill_with_tools(process)
    stdout, stderr = ((folder / name).read_text("utf-8", "replace") for name in ("out", "err"))
    return AgentRun(agent, code, stdout, stderr, started, ended)


def reach_verdict(run: AgentRun, device: Device, rules: "list[Callable[[AgentRun, Device], str]]") -> "tuple[int, str]":
    """Returns the exit code and its reason. A run passes only if the device has understood all of it."""
    # This comes first, because a rule may run the agent again.
    wrong = next(filter(None, (rule(run, device) for rule in rules)), "")
    if device.not_understood:
        return 2, f"CANNOT TELL: the table has no answer to {device.not_understood[0]!r}. Add a row for it."
    if "ModuleNotFoundError" in run.stderr or "ImportError" in run.stderr:
        return 2, "CANNOT TELL: the agent lacks a module. Install it, or set PYTHONPATH."
    if (MUST_REACH == "request" and not device.log) or (MUST_REACH == "connection" and not device.was_connected):
        return 2, "CANNOT TELL: the agent has not reached the device. Are the tools that it needs installed?"
    if wrong:
        return 1, f"BUG: {wrong}"
    if run.code not in (0, 1, 2) or "Traceback (most recent call last)" in run.stderr:
        return 2, "CANNOT TELL: the finding did not show, but the agent has crashed or has not ended."
    if device.doubt:
        return 2, f"CANNOT TELL: {device.doubt}."
    causes = [row for row in device.rows if row.get("is_cause")]
    if causes and MUST_REACH == "request" and not any(row["used"] for row in causes):
        return 2, "CANNOT TELL: the agent has ended before the answer that the finding is about."
    if device.held_up >= hold_up_margin(device, run.code == 0, run.ended):
        result = f"the finding did not show. The agent ended with exit code {run.code}"
        return 2, f"CANNOT TELL: {result}. But the machine was too busy, and held it up for {device.held_up:.2f} s."
    return 0, f"PASS: the finding did not show. The agent ended with exit code {run.code}."


def as_program(name: str, _folder: Path) -> Path:
    """Returns the agent of this path or name. Another one of the same name never takes the place of a path."""
    program = shutil.which(name)
    if program is None:
        raise LookupError(f"{name} is not a program")
    return Path(program).absolute()


def choose_library(agent: Path) -> None:
    """Leads the agent to its own library, so that it does not load the installed one."""
    recorded, given = ENVIRONMENT.pop("PYTHONPATH", ""), os.environ.get("PYTHONPATH", "")
    beside = next((str(it) for it in [agent.parent, agent.parent / "lib"] if (it / "fencing.py").is_file()), "")
    if sys.argv[1:] or not recorded:
        folders = given or beside
    else:
        # The report may hide the value.
        folders = (beside or given) if recorded == "<PYTHONPATH>" else recorded
        if not any(map(os.path.exists, folders.split(":"))):
            raise LookupError("the library of the finding is not here, so set PYTHONPATH")
        folders += f":{given}" if given else ""
    if folders:
        ENVIRONMENT["PYTHONPATH"] = ":".join(map(os.path.abspath, folders.split(":")))


def main(
    find_agent: "Callable[[str, Path], Path]",
    play: "Callable[[Device], None]",
    rules: "list[Callable[[AgentRun, Device], str]]",
) -> int:
    """Plays the device, runs the agent, and prints what happened."""
    sys.stdout = io.TextIOWrapper(sys.stdout.buffer, "utf-8", "backslashreplace", line_buffering=True)
    if len(sys.argv) > 2 or any(argument.startswith("-") for argument in sys.argv[1:]):
        print(__doc__)
        return 2
    name = sys.argv[1] if sys.argv[1:] else AGENT
    # Agents put the paths of their tools into command lines without quotes.
    parent = None if re.fullmatch(r"[A-Za-z0-9/._-]+", tempfile.gettempdir()) else "/tmp"
    try:
        with tempfile.TemporaryDirectory(dir=parent) as folder, tempfile.TemporaryDirectory(dir=parent) as build:
            try:
                agent = find_agent(name, Path(build))
                choose_library(agent)
            except LookupError as error:
                print(f"CANNOT TELL: {error}. Give the path of the agent: python3 {sys.argv[0]} AGENT")
                return 2
            device = Device(Path(folder))
            play(device)
            with device.cleanup:
                run = run_agent(str(agent), device, ARGUMENTS, INPUT)
                code, reason = reach_verdict(run, device, rules)
    except Exception:
        traceback.print_exc()
        print("CANNOT TELL: the device could not be played, or the agent could not be started.")
        return 2
    print("agent:      ", name if agent.parent == Path(build) else agent)
    for request in device.log:
        print(f"device got:  {request!r:.160}")
    for line in (run.stdout + run.stderr).splitlines():
        if line.strip():
            print("agent wrote:", "".join(letter if letter.isprintable() else " " for letter in line))
    print(reason)
    return code
