"""Programs that stand in for the tools of an agent, and ask the played device what to print."""

import json
import re
import shutil
import socket
import sys
import time
from collections.abc import Callable
from typing import Any

from device import Device
from finding import PASSWORD, TABLE, TOOLS
from streams import listen_on_loopback

# It hands its arguments and variables to the device, and does what the device answers.
TOOL_PROGRAM = """
import json, os, socket, sys
with socket.create_connection(ADDRESS) as connection:
    call = [[os.path.basename(sys.argv[0]), *sys.argv[1:]], dict(os.environ)]
    connection.sendall(json.dumps(call).encode() + b"\\n")
    result = json.loads(connection.makefile().read())
if "real" in result:
    os.execv(result["real"], sys.argv)
sys.stdout.write(result.get("stdout", ""))
sys.stderr.write(result.get("stderr", ""))
sys.exit(result.get("exit", 0))
"""


def install_stand_ins(device: Device, program: str, address: "tuple[str, int]") -> None:
    """Writes a program under the name of each tool, into the folder that is first on the agent's path."""
    for tool in TOOLS:
        (device.folder / tool).write_text(f"#!{sys.executable} -IS\nADDRESS = {address!r}{program}")
        (device.folder / tool).chmod(0o700)


def as_tools(respond: "Callable[[Device, list[str]], dict[str, Any]]") -> "Callable[[Device], None]":
    """Plays a device through the tools that the agent runs."""

    def serve(device: Device, connection: socket.socket) -> None:
        words, variables = json.loads(connection.makefile().readline())
        device.tool_calls.append(words)
        # A variable matters if a row begins with it.
        names = {name for row in TABLE for name in re.findall(r"^(\w+)=", row["request"])}
        words = [f"{name}={variables.get(name, '')}" for name in sorted(names)] + words
        connection.sendall(json.dumps(respond(device, words)).encode())

    def play(device: Device) -> None:
        port = listen_on_loopback(device, serve)
        device.port = device.port or port
        install_stand_ins(device, TOOL_PROGRAM, (device.fill_in("{host}"), port))

    return play


def with_watched_tools(play: "Callable[[Device], None]") -> "Callable[[Device], None]":
    """Notes the arguments of the real tools, which wipe them a moment after their start."""

    def play_and_watch(device: Device) -> None:
        play(device)
        as_tools(lambda _, words: {"real": shutil.which(words[0]) or words[0]})(device)

    return play_and_watch


def respond_as_program(device: Device, words: "list[str]") -> "dict[str, Any]":
    """Returns what the table has for a command line."""
    row = device.answer(" ".join(words).replace(PASSWORD, "********"))
    while row and "answer" not in row:
        # The real program never ended.
        time.sleep(60)
    result = row["answer"] if row else {"exit": 1}
    return {key: device.fill_in(value) if isinstance(value, str) else value for key, value in result.items()}


def respond_as_ipmitool(device: Device, words: "list[str]") -> "dict[str, Any]":
    """Does what ipmitool 1.8.19 does for `chassis power` and `raw`. The table has the messages of IPMI in hex."""
    controls = {"off": "Down/Off", "on": "Up/On", "cycle": "Cycle", "reset": "Reset", "diag": "Diag", "soft": "Soft"}
    command, rest = [], iter(words[1:])
    for word in rest:
        if word in ("-A", "-C", "-H", "-I", "-L", "-N", "-P", "-R", "-U", "-f", "-k", "-p", "-t", "-y"):
            next(rest, "")
        elif not word.startswith("-"):
            command.append(word)
    verb = command[-1] if command[:-1] in (["chassis", "power"], ["power"]) else ""
    if verb == "status":
        request = "00 01"
    elif verb in controls:
        request = f"00 02 {list(controls).index(verb):02x}"
    elif command[:1] == ["raw"]:
        request = " ".join(f"{int(word, 0):02x}" for word in command[1:])
    else:
        request = " ".join(["ipmitool", *command])
    # ipmitool sends a request four times if no answer comes.
    for _ in range(4):
        row = device.answer(request)
        if row is None or "answer" in row:
            break
        time.sleep(1)
    if row is None or "answer" not in row:
        return {"stderr": "No response from remote controller\n", "exit": 1}
    code, *data = bytes.fromhex(row["answer"])
    if code:
        reasons = {0xC0: "Node busy", 0xC1: "Invalid command", 0xC3: "Timeout", 0xD4: "Insufficient privilege level"}
        what = f"set Chassis Power Control to {controls[verb]}" if verb in controls else "get Chassis Power Status"
        return {"stderr": f"Unable to {what}: {reasons.get(code, f'Unknown (0x{code:02X})')}\n", "exit": 1}
    if verb == "status":
        # ipmitool reads a byte that is missing as 0.
        return {"stdout": f"Chassis Power is {'on' if data and data[0] & 1 else 'off'}\n"}
    if verb in controls:
        return {"stdout": f"Chassis Power Control: {controls[verb]}\n"}
    return {"stdout": "".join(f" {byte:02x}" for byte in data) + "\n"}
