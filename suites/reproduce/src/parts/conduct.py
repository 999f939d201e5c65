"""The rules about more than the result of one call. Like the others, each returns what the agent did wrong."""

import contextlib
import os
import re
import signal
import time
from pathlib import Path

from device import Device
from finding import ACTION, ARGUMENTS, INPUT, LOGOUT, PLUGS
from run import AgentRun, run_agent


def other_result_with_stdin(run: AgentRun, device: Device) -> str:
    """The same options on standard input must give the same exit code, output and changes of plugs."""
    moves = [device.history(plug) for plug in PLUGS]
    device.orders.clear()
    for row in device.rows:
        row["used"] = 0
    options = [argument[2:].partition("=") for argument in ARGUMENTS]
    lines = [f"{name.replace('-', '_')}={value if sign else 1}" for name, sign, value in options]
    other = run_agent(run.agent, device, [], lines)
    if run.code != other.code:
        return f"{ACTION} ended with {run.code} with arguments, and with {other.code} with standard input."
    if moves != [device.history(plug) for plug in PLUGS]:
        return f"{ACTION} has switched other plugs with arguments than with standard input."
    if run.stdout != other.stdout and not any(line.startswith("verbose") for line in lines):
        return f"{ACTION} printed {run.stdout!r} with arguments, and {other.stdout!r} with standard input."
    return ""


def missed_deadline(run: AgentRun, device: Device) -> str:
    """An action ends within the timeout that the metadata states, or else within Pacemaker's default."""
    metadata = run_agent(run.agent, device, [], ["action=metadata"]).stdout
    stated = re.search(rf'<action (?=[^>]*name="{ACTION}")[^>]*timeout="([^"]*)"', metadata)
    timeout = stated[1] if stated else "20s" if ACTION == "monitor" else "60s"
    parts = re.fullmatch(r"\s*(\d+)\s*(us|ms|s|m|h|)(?:ec|in|r)?\s*", timeout.lower())
    if not parts:
        return f"the timeout of {ACTION} in the metadata is no time that Pacemaker can read."
    if run.ended - run.started > int(parts[1]) * {"us": 1e-6, "ms": 1e-3, "m": 60, "h": 3600}.get(parts[2], 1):
        return f"{ACTION} was still running after its limit of {timeout}."
    return ""


def open_session(run: AgentRun, device: Device) -> str:
    """An agent logs out, also after a failure."""
    if not any(row["used"] for row in device.rows if row["request"] == LOGOUT):
        return f"{ACTION} has left its session open."
    return ""


def leftover_file(run: AgentRun, device: Device) -> str:
    """No new file stays in the agent's home and temporary folder, except those of its options and its tools."""
    of_tools = [".ssh", ".rnd", "__pycache__", ".snmp", "cert_indexes", "mib_indexes", "snmpapp.conf"]
    of_options = [part for option in INPUT + ARGUMENTS for part in option.partition("=")[2].split("/")]
    for path in sorted(set(device.folder.iterdir()) - device.own_files):
        if path.name not in of_tools + of_options:
            return f"{ACTION} has left the file {path.name!r} behind."
    return ""


def leftover_program(run: AgentRun, device: Device) -> str:
    """No program of the agent still runs 2 s after its end. Only these have the agent's new home."""

    def survivors() -> "dict[int, str]":
        found = {}
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if os.fsencode(f"HOME={device.folder}") in (process / "environ").read_bytes().split(b"\0"):
                    found[int(process.name)] = (process / "comm").read_text("utf-8", "replace").strip()
        return found

    while survivors() and time.monotonic() < run.ended + 2:
        time.sleep(0.1)
    left = survivors()
    for number in left:
        with contextlib.suppress(ProcessLookupError):
            os.kill(number, signal.SIGKILL)
    return f"{ACTION} has left {sorted(left.values())} running." if left else ""
