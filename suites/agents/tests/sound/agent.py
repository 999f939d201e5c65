"""What the sound agents share: the fence agent API, and the logic of the actions.

A sound agent shows that a device can be fenced without a finding. It is a subclass of `Agent` that lists its options
and implements `state`, `order` and `plugs`, and it ends with `sys.exit(MyAgent.main())`. The variable `LIE` plants one
of its `LIES`, which the search must then find. `accepted-is-done` needs no code: the agent only lists it.

`NAME.toml` beside an agent tells lab/agents/tests/peers/sound.rs what to run:

    agent  = "fence_sound_aws"
    device = "aws/ec2"
    cases  = 150                      # The size of each hunt. Only a campaign hunts.

    [[lie]]
    name     = "stopping-is-off"      # The value of LIE.
    property = "no-false-off"         # A hunt for this property must find the lie.
    case     = ["--action", "off", "--power", "on", "--fault", "not-done@off"]

`case` are the options of `fencelab test` for one quick case, which fails with the lie and passes without it.
"""

from __future__ import annotations

import http.client
import json
import os
import signal
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from dataclasses import dataclass
from typing import Any, ClassVar


class ActionError(Exception):
    """The action cannot succeed. The text has no secrets."""


class TemporaryError(ActionError):
    """A later attempt may succeed, as after throttling or a lost connection."""


@dataclass(frozen=True)
class Option:
    """An option of the agent."""

    name: str
    default: str | None = None
    required: bool = False
    kind: str = "string"


@dataclass(frozen=True)
class Answer:
    """An HTTP response of any status."""

    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self) -> Any:
        """Return the content as JSON."""
        try:
            return json.loads(self.body)
        except ValueError:
            raise TemporaryError("the answer is not JSON") from None


COMMON_OPTIONS = (
    Option("action", "off", required=True),
    Option("plug", required=True),
    Option("power_timeout", "20", kind="second"),
    Option("shell_timeout", "3", kind="second"),
    Option("stonith_status_sleep", "1", kind="second"),
)
PLUG_ACTIONS = ("on", "off", "reboot", "status")


class Agent:
    """A fence agent that reports a state only when the device has shown it."""

    OPTIONS: ClassVar[tuple[Option, ...]] = ()
    ACTIONS: ClassVar[tuple[str, ...]] = (*PLUG_ACTIONS, "list", "monitor")
    LIES: ClassVar[tuple[str, ...]] = ()

    def __init__(self, options: dict[str, str], lie: str | None) -> None:
        self.options = options
        self.lie = lie

    def state(self, plug: str) -> str:
        """Return "on", "off", or "unknown" for each other state. A plug that does not exist is a `ActionError`."""
        raise NotImplementedError

    def order(self, plug: str, goal: str) -> None:
        """Ask the device to switch a plug "on" or "off"."""
        raise NotImplementedError

    def plugs(self) -> list[str]:
        """Return the names of all plugs, from all pages."""
        raise NotImplementedError

    def switch(self, plug: str, goal: str) -> None:
        """Bring a plug into a state, and wait until the device shows it."""
        if self.state(plug) == goal:
            return
        self.order(plug, goal)
        if self.lie == "accepted-is-done":
            return
        deadline = time.monotonic() + self.seconds("power_timeout")
        while True:
            try:
                if self.state(plug) == goal:
                    return
            except TemporaryError:
                pass
            if time.monotonic() >= deadline:
                raise ActionError(f"the plug is not {goal} in time")
            time.sleep(self.seconds("stonith_status_sleep"))

    def seconds(self, name: str) -> float:
        """Return the value of a timing option. A timeout of 0 is no limit."""
        value = float(self.options[name])
        return 86400.0 if value <= 0 and name.endswith("_timeout") else value

    def request(
        self,
        method: str,
        url: str,
        body: bytes | None = None,
        headers: dict[str, str] | None = None,
        authority: str | None = None,
    ) -> Answer:
        """Send a request, through the proxy that the environment names. `authority` is a file of certificates."""
        request = urllib.request.Request(url, body, headers or {}, method=method)
        context = ssl.create_default_context(cafile=authority) if url.startswith("https:") else None
        if context and self.options.get("ssl_insecure", "").lower() in ("1", "yes", "on", "true"):
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            with _Deadline(self.seconds("shell_timeout")):
                try:
                    response = urllib.request.urlopen(request, context=context)
                except urllib.error.HTTPError as error:
                    response = error
                with response:
                    answer = Answer(response.getcode(), response.headers, response.read())
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise TemporaryError(f"no answer: {type(error).__name__}") from None
        if answer.status == 429 or answer.status >= 500:
            raise TemporaryError(f"HTTP status {answer.status}")
        return answer

    def tool(self, *words: str, timeout: float | None = None) -> tuple[int, str]:
        """Run a program, and return its exit code and its output."""
        limit = timeout or self.seconds("shell_timeout")
        try:
            ended = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, timeout=limit, check=False)
        except (OSError, subprocess.TimeoutExpired) as error:
            raise TemporaryError(f"no answer from {words[0]}: {type(error).__name__}") from None
        return ended.returncode, ended.stdout.decode(errors="replace")

    def _act(self, action: str) -> int:
        if action == "status":
            state = self.state(self.options["plug"])
            if state == "unknown":
                raise ActionError("the plug is neither on nor off")
            print(f"Status: {state.upper()}")
            return 0 if state == "on" else 2
        if action in ("list", "monitor"):
            names = self.plugs()
            if action == "list":
                print("".join(f"{name},\n" for name in names), end="")
        if action in ("off", "reboot"):
            self.switch(self.options["plug"], "off")
        if action in ("on", "reboot"):
            self.switch(self.options["plug"], "on")
        return 0

    @classmethod
    def main(cls) -> int:
        """Run the action that the arguments or the input ask for, and return the exit code."""
        known = {option.name: option for option in (*COMMON_OPTIONS, *cls.OPTIONS)}
        options = {name: it.default for name, it in known.items() if it.default is not None}
        options.update((name, value) for name, value in _read_options() if name in known and value)
        action = options["action"].lower()
        if action == "metadata":
            print(_metadata(list(known.values()), cls.ACTIONS))
            return 0
        lie = os.environ.get("LIE") or None
        missing = [name for name, it in known.items() if it.required and name not in options]
        missing = [name for name in missing if name != "plug" or action in PLUG_ACTIONS]
        try:
            if lie is not None and lie not in cls.LIES:
                # This is no failure of the action: a test must not take a misspelt lie for an honest agent.
                raise SystemExit(f"there is no lie {lie}")
            if missing or action not in (*cls.ACTIONS, "validate-all"):
                raise ActionError(f"the option {missing[0]} is missing" if missing else "there is no such action")
            return 0 if action == "validate-all" else cls(options, lie)._act(action)
        except ActionError as error:
            print(f"Failed: {error}", file=sys.stderr)
        except (AttributeError, LookupError, SyntaxError, TypeError, ValueError) as error:
            print(f"Failed: an answer has an unexpected form ({type(error).__name__})", file=sys.stderr)
        return 1


class _Deadline:
    """Limits a whole exchange. The timeout of a socket starts again with each byte."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds

    def __enter__(self) -> None:
        signal.signal(signal.SIGALRM, self._expire)
        signal.setitimer(signal.ITIMER_REAL, self.seconds)

    def __exit__(self, *_: object) -> None:
        signal.setitimer(signal.ITIMER_REAL, 0)

    @staticmethod
    def _expire(*_: object) -> None:
        raise TimeoutError


def _read_options() -> list[tuple[str, str]]:
    if len(sys.argv) > 1:
        pairs = (word.removeprefix("--").partition("=") for word in sys.argv[1:])
        return [(name.replace("-", "_"), value) for name, _, value in pairs]
    lines = (line.strip().partition("=") for line in sys.stdin if not line.lstrip().startswith("#"))
    return [(name.replace("-", "_"), _unquote(value)) for name, _, value in lines]


def _unquote(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] == '"' else value


def _metadata(options: list[Option], actions: tuple[str, ...]) -> str:
    lines = ['<?xml version="1.0" ?>', '<resource-agent name="fence_sound" shortdesc="A sound agent for tests">']
    lines += ["<longdesc>A test fixture.</longdesc>", "<vendor-url></vendor-url>", "<parameters>"]
    for it in options:
        default = "" if it.default is None else f' default="{it.default}"'
        lines.append(
            f'<parameter name="{it.name}" unique="0" required="{int(it.required)}">'
            f'<getopt mixed="--{it.name.replace("_", "-")}=[value]" /><content type="{it.kind}"{default} />'
            f'<shortdesc lang="en">{it.name}</shortdesc></parameter>'
        )
    lines += ["</parameters>", "<actions>"]
    # An agent without reboot cuts a node off, and each node lets itself in again when it joins.
    marks = {} if "reboot" in actions else {"on": 'on_target="1" automatic="1" '}
    lines += [f'<action name="{name}" {marks.get(name, "")}/>' for name in (*actions, "metadata", "validate-all")]
    return "\n".join([*lines, "</actions>", "</resource-agent>"])
