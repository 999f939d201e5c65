"""An emulated device, and the process that emulates it."""

import json
import os
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass  # novermin
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from . import _keeper, _program
from ._control import Control
from ._errors import FencelabError
from ._faults import Faults
from ._warnings import warn

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from types import TracebackType

if sys.version_info >= (3, 8):
    from typing import Literal  # novermin

    Power = Literal["on", "off"]  # novermin
else:
    Power = str

_POLL_SECONDS = 0.02


@dataclass(frozen=True)
class Endpoint:
    """The location of one protocol of a device: an address and a port, or the path of a serial line."""

    protocol: str
    address: "str | None" = None
    port: "int | None" = None
    path: "str | None" = None


class Device:
    """An emulated device. It runs until :meth:`close`, or until its ``with`` block or Python ends."""

    # A misspelt attribute, such as `fault`, raises an error.
    __slots__ = (
        "_control",
        "_differences_read",
        "_folder",
        "_log",
        "_login",
        "_process",
        "ca_file",
        "endpoints",
        "name",
    )

    name: str
    """The device's name, such as ``apc/rpdu``."""
    endpoints: "dict[str, Endpoint]"
    """Its protocols by name: ``ipmi``, ``redfish``, ``snmp``, ``telnet``, ``ssh``, ``serial``, ``rfc2217``."""
    ca_file: str
    """The path of the certificate with which a client of HTTPS can check that of the device."""

    def __init__(self, arguments: "list[str]", variables: "Mapping[str, str] | None" = None) -> None:
        self.name = ""
        self.endpoints = {}
        self._differences_read = 0
        self._folder = tempfile.TemporaryDirectory(prefix="fencelab-")
        self.ca_file = str(Path(self._folder.name) / "ca.pem")
        # The log goes to a file, because a pipe that nobody reads would fill up and block the program.
        self._log = tempfile.TemporaryFile()  # noqa: SIM115, closed with the device
        command = [sys.executable, "-I", "-S", _keeper.__file__, _program.find(), "emulate"]
        environment = {**os.environ, **(variables or {})}
        # In a session of its own the device survives Ctrl-C, so the test's last steps can still use it.
        self._process = subprocess.Popen(
            [*command, "--control=127.0.0.1:0", f"--ca={self.ca_file}", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            env=environment,
            start_new_session=True,
        )
        try:
            self._read_ready_line(environment)
        except BaseException:
            self._stop()
            raise

    def _read_ready_line(self, environment: "Mapping[str, str]") -> None:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            raise FencelabError(self._end().strip())
        ready = json.loads(line)
        self.name = ready["device"]
        # If the user has set a password, the line names its variable instead of showing it.
        password = ready["password"] if "password" in ready else environment[ready["password-env"]]
        self._login = str(ready["user"]), str(password)
        self._control = Control(ready["control"], ready["number"])
        faces = self._control.request("GET")["faces"]
        self.endpoints = {
            face["face"]: Endpoint(face["face"], face.get("address"), face.get("port"), face.get("path"))
            for face in faces
        }

    @property
    def user(self) -> str:
        """The user that the device accepts."""
        return self._login[0]

    @property
    def password(self) -> str:
        """Its password; also the community of SNMP 1 and 2c, and both passphrases of SNMP 3."""
        return self._login[1]

    @property
    def address(self) -> str:
        """The IP address of the device's first endpoint."""
        return str(self._first().address)

    @property
    def port(self) -> int:
        """The port of the device's first endpoint; ``endpoints`` has the others."""
        return int(self._first().port or 0)

    def _first(self) -> Endpoint:
        for endpoint in self.endpoints.values():
            if endpoint.port is not None:
                return endpoint
        message = f"{self.name} has no port, only {', '.join(self.endpoints)}; see `endpoints`"
        raise FencelabError(message)

    @property
    def plugs(self) -> "Mapping[str, Power]":
        """The true state of each plug, at this moment. It is read-only; :meth:`set_plug` switches a plug."""
        return MappingProxyType({plug["plug"]: plug["power"] for plug in self._control.request("GET", "/plugs")})

    def wait_for(self, plug: "str | int", power: Power, timeout: float = 30) -> None:
        """Return when a plug has this power.

        :raises FencelabError: when it still has the other one after ``timeout`` seconds
        """
        plug = str(plug)
        if power not in ("on", "off") or plug not in self.plugs:
            message = f"cannot wait for plug {plug} to be {power!r}; the plugs of {self.name} are {self.plugs}"
            raise FencelabError(message)
        deadline = time.monotonic() + timeout
        while self.plugs[plug] != power:
            _pause(deadline, f"plug {plug} of {self.name} is not {power} after {timeout} s")

    def settle(self, timeout: float = 60) -> None:
        """Return when the device has carried out all power commands that it is going to.

        :raises FencelabError: when a change is still pending after ``timeout`` seconds
        """
        deadline = time.monotonic() + timeout
        while self._control.request("GET")["next-change"] is not None:
            _pause(deadline, f"{self.name} is still switching after {timeout} s")

    def set_plug(self, plug: "str | int", power: Power) -> None:
        """Switch a plug at once, as if somebody pulled or connected the cable."""
        self._control.request("PUT", f"/plugs/{quote(str(plug), safe='')}", {"power": power})

    @property
    def faults(self) -> "list[str]":
        """The faults that the device has now. Change the list or assign another; an empty one removes all."""
        return Faults(self._control.request("GET", "/faults"), self._set_faults)

    @faults.setter
    def faults(self, faults: "Iterable[str]") -> None:
        self._set_faults([faults] if isinstance(faults, str) else list(faults))

    def _set_faults(self, faults: "list[str]") -> None:
        self._control.request("PUT", "/faults", faults)

    def differences(self) -> "list[str]":
        """Return where clients have left the transcript. :meth:`close` raises for those that were not read here."""
        differences = self._control.request("GET")["differences"]
        if differences is None:
            message = f"{self.name} is not a transcript, so nothing can differ from it"
            raise FencelabError(message)
        self._differences_read = len(differences)
        return list(differences)

    def timeline(self) -> "dict[str, Any]":
        """Return every change of power since the start with its cause, as docs/devices/control.md describes it."""
        return dict(self._control.request("GET", "/timeline"))

    def requests(self) -> "list[dict[str, Any]]":
        """Return the newest requests of clients: what was asked, what was answered, what it switched."""
        return list(self._control.request("GET", "/requests")["requests"])

    def close(self) -> None:
        """End the device, and warn of faults that never acted. Nothing happens if it has ended before.

        :raises FencelabError: when it serves a transcript, and a client has left that
        """
        if self._log.closed:
            return
        try:
            state = self._control.request("GET")
        finally:
            self._stop()
        differences = (state["differences"] or [])[self._differences_read :]
        if differences:
            raise FencelabError("the client differs from the transcript: " + "; ".join(differences))
        for fault in state["idle-faults"]:
            warn(f"the fault {fault} of {self.name} never acted")

    def _stop(self) -> None:
        if not self._log.closed:
            sys.stderr.write(self._end())

    def _end(self) -> str:
        """End the process, and return what it logged."""
        # This closes its input, which ends the device, and waits for that.
        self._process.communicate()
        self._folder.cleanup()
        with self._log as log:
            log.seek(0)
            return log.read().decode(errors="replace")

    def __enter__(self) -> "Device":
        return self

    def __exit__(
        self,
        kind: "type[BaseException] | None",
        error: "BaseException | None",
        traceback: "TracebackType | None",
    ) -> None:
        if error is None:
            self.close()
        else:
            self._stop()

    def __repr__(self) -> str:
        return f"<fencelab.Device {self.name}: {', '.join(self.endpoints)}>"


def _pause(deadline: float, failure: str) -> None:
    """Wait until the next look at a device, or raise if the time is over."""
    if time.monotonic() >= deadline:
        raise FencelabError(failure)
    time.sleep(_POLL_SECONDS)


def emulate(
    device: "str | os.PathLike[str]",
    *,
    plugs: "Mapping[str, Power] | None" = None,
    faults: "Iterable[str]" = (),
    delays: bool = True,
    user: "str | None" = None,
    password: "str | None" = None,
    corpus: "str | os.PathLike[str] | None" = None,
) -> Device:
    """Start an emulated device on a free port of 127.0.0.1, and return it when it is ready.

    :param device: a name that ``fencelab list`` shows, such as ``"apc/rpdu"``, a device's folder, or a transcript
    :param plugs: the power of plugs at the start; all others are on, or as the device's folder says
    :param faults: what goes wrong, such as ``["drop@from-device,status,first=2"]``; see ``fencelab list faults``
    :param delays: whether the device takes as long as the real one; if not, it answers and switches at once
    :param user: the user that the device accepts, in place of ``lab``
    :param password: its password, in place of ``fencelab``
    :param corpus: a folder with devices of your own
    :raises FencelabError: when there is no such device, plug or fault
    """
    if "" in (user, password):
        message = "the user and the password of an emulated device cannot be empty"
        raise FencelabError(message)
    # Other users of the machine could read a password in the arguments.
    login = {"FENCELAB_USER": user, "FENCELAB_PASSWORD": password}
    variables = {name: value for name, value in login.items() if value is not None}

    arguments = [] if corpus is None else [f"--corpus={Path(corpus)}"]
    arguments += [] if delays else ["--no-delays"]
    arguments += [f"--plug={plug}={power}" for plug, power in (plugs or {}).items()]
    arguments += [f"--fault={fault}" for fault in ([faults] if isinstance(faults, str) else faults)]
    return Device([*arguments, os.fspath(device)], variables)
