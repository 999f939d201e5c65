"""The table of pairs, and the emulated device of each pair."""

from __future__ import annotations

import json
import os
import subprocess
import time
from dataclasses import dataclass, field
from http.client import HTTPConnection
from pathlib import Path

import tomllib

HANG_LIMIT = int(os.environ["HANG_LIMIT"])
HERE = Path(__file__).parent
# The root of the files of Debian's packages.
UNPACKED = Path(os.environ["UNPACKED"])


@dataclass
class Pair:
    """An entry of pairs.toml, which explains the keys."""

    number: int
    driver: str
    device: str
    face: str
    plug: str
    shape: str = ""
    index: str = ""
    port: int = 0
    user: str = "lab"
    password: str = "fencelab"
    command: str = ""
    settings: dict = field(default_factory=dict)
    only_reads: bool = False
    emulator: Emulator | None = None

    def __str__(self):
        return f"{self.driver} at {self.device} {self.shape}".strip()

    def start(self):
        self.index = self.index or self.plug
        self.host = f"127.0.1.{self.number}"
        self.emulator = Emulator(self)
        self.port = self.emulator.port


def read_pairs(client):
    pairs = []
    for group in tomllib.loads((HERE / "pairs.toml").read_text())[client]:
        for entry in group.pop("pairs"):
            pairs.append(Pair(number=len(pairs) + 1, **(group | entry)))
    return pairs


class Emulator:
    """A running `fencelab emulate`."""

    def __init__(self, pair):
        command = [os.environ["FENCELAB"], "emulate", pair.device, f"--listen={pair.host}", f"--port={pair.port}"]
        command += ["--control=127.0.0.1:0"] + ([f"--shape={pair.shape}"] if pair.shape else [])
        login = {"FENCELAB_USER": pair.user, "FENCELAB_PASSWORD": pair.password}
        self.process = subprocess.Popen(command, env=os.environ | login, stdout=subprocess.PIPE)
        ready = next((line for line in map(json.loads, self.process.stdout) if line["face"] == pair.face), None)
        assert ready, f"{pair}: the device does not start"
        self.port = ready["port"]
        self.control = ready["control"].removeprefix("http://")

    def ask(self, method, path, body=None):
        connection = HTTPConnection(self.control, timeout=HANG_LIMIT)
        connection.request(method, f"/devices/0/{path}", body)
        answer = connection.getresponse()
        content = answer.read()
        connection.close()
        assert answer.status < 300, content
        return content

    def changes(self):
        """Returns each true change of power so far."""
        return [(change["plug"], change["power"]) for change in json.loads(self.ask("GET", "timeline"))["changes"]]

    def switch(self, plug, power):
        self.ask("PUT", f"plugs/{plug}", json.dumps({"power": power}))

    def last_requests(self):
        requests = json.loads(self.ask("GET", "requests"))["requests"][-8:]
        return "".join(f"  {request['request']} -> {request['answer']}\n" for request in requests)


def wait_until(condition, what):
    """Polls, because neither the control interface nor a client announces a change."""
    end = time.monotonic() + HANG_LIMIT
    while not condition():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(0.5)
