"""The played device: the true state of its plugs, and the choice of a row of the table."""

import contextlib
import re
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from finding import HOST, PLUGS, TABLE


def match_request(wanted: str, request: str) -> "dict[str, str] | None":
    """Returns the text that a request has for each {any} of a row, or None if it does not fit."""
    parts = re.split(r"({any\d*})", wanted)
    match = re.fullmatch("(.*)".join(map(re.escape, parts[::2])), request)
    return dict(zip(parts[1::2], match.groups())) if match else None


class Device:
    """Answers from the table, and keeps what really happens to the plugs."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.own_files: "set[Path]" = set()
        self.cleanup = contextlib.ExitStack()
        self.port = 0
        self.was_connected = False
        # The seconds that the run has lost to a busy machine, and the last sample: process, time and its wait.
        self.held_up = 0.0
        self.load_sample = (0, 0.0, 0.0)
        self.lock = threading.Lock()
        self.rows = [dict(row, used=0) for row in TABLE]
        # Each order is a list of changes: when, which plug, and to which state.
        self.orders: "list[list[tuple[float, str, str]]]" = []
        # What the agent has sent for each {any}.
        self.values: "dict[str, str]" = {}
        self.tool_calls: "list[list[str]]" = []
        self.not_understood: "list[str]" = []
        # Why this run cannot pass, even if no rule is broken.
        self.doubt = ""
        self.log: "list[str]" = []
        self.last_request = time.monotonic()

    def history(self, plug: str, until: float = float("inf")) -> "list[str]":
        """Returns the states that a plug has had. Without a time, also those that it was ordered to take later."""
        changes = sorted((change for order in self.orders for change in order), key=lambda change: change[0])
        states = [state for at, name, state in changes if name == plug and at <= until]
        return [PLUGS.get(plug, "missing"), *states]

    def is_in(self, plug: str, state: str, exactly: bool) -> bool:
        """Returns whether a plug is in a state now. One that has an order to follow is exactly "turning" on or off."""
        past = self.history(plug, time.monotonic())
        coming = [later for later in self.history(plug)[len(past) :] if later != past[-1]]
        return state == (f"turning {coming[0]}" if coming and exactly else past[-1])

    def answer(self, request: str, after: str = "", plain: "Callable[[str], str]" = str) -> "dict[str, Any] | None":
        """Returns the first row that fits, and carries it out. `plain` removes the differences that mean nothing."""
        with self.lock:
            self.last_request = time.monotonic()
            self.log.append(request)
            text = plain(request)
            known = [(row, plain(self.fill_in(row["request"]))) for row in self.rows]
            rows = [row for row, wanted in known if wanted == text]
            rows = rows or [row for row, wanted in known if match_request(wanted, text)]
            rows = [row for row in rows if plain(row.get("after", after)) == plain(after)]
            rows = [row for row in rows if row["used"] != row.get("times")]
            for exactly in (True, False):
                for row in rows:
                    if all(self.is_in(plug, state, exactly) for plug, state in row.get("when", {}).items()):
                        row["used"] += 1
                        self.values.update(match_request(plain(self.fill_in(row["request"])), text) or {})
                        if "switches" in row:
                            now = time.monotonic()
                            self.orders.append([(now + wait, plug, state) for plug, state, wait in row["switches"]])
                        return row
            self.not_understood.append(request)
            return None

    def fill_in(self, text: str) -> str:
        """Puts the address of the device into a text."""
        return text.replace("{host}", HOST).replace("{port}", str(self.port))

    def in_background(self, work: "Callable[..., None]", *arguments: Any) -> None:
        """Runs a part of the device in a thread. A mistake there must never look like a fixed agent."""

        def guarded() -> None:
            try:
                work(*arguments)
            except (ConnectionError, EOFError):
                # An agent may hang up at any time.
                pass
            except Exception as error:
                self.not_understood.append(f"something that led to {error!r}")

        threading.Thread(target=guarded, daemon=True).start()
