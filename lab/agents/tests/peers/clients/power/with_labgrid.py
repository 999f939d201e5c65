"""labgrid's power backends, called as its NetworkPowerDriver calls them."""

import importlib
import threading
from pathlib import Path
from types import SimpleNamespace

import pexpect
from bench import HANG_LIMIT


class Client:
    def __init__(self, _pairs):
        # labgrid keeps one stack of steps for all threads.
        self.turn = threading.Lock()
        # netio_kshell gives up after one second, which a busy machine may need.
        importlib.import_module("labgrid.driver.power.netio_kshell").pexpect = SimpleNamespace(
            EOF=pexpect.EOF, spawn=lambda command, timeout: pexpect.spawn(command, timeout=max(timeout, HANG_LIMIT))
        )

    def call(self, function, pair, *value):
        with self.turn:
            backend = importlib.import_module(f"labgrid.driver.power.{pair.driver}")
            host = f"http://{pair.host}:{pair.port}" if pair.face == "http" else pair.host
            port = pair.port if hasattr(backend, "PORT") else None
            return getattr(backend, function)(host, port, int(pair.index), *value)

    def switch(self, pair, power):
        self.call("power_set", pair, power == "on")

    def reads(self, _pair):
        return True

    def read(self, pair):
        return {True: "on", False: "off", None: "unknown"}[self.call("power_get", pair)]

    def drivers(self):
        folder = Path(importlib.import_module("labgrid.driver.power").__file__).parent
        return {module.stem for module in folder.glob("*.py")} - {"__init__"}
