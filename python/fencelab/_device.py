"""An emulated device, and the process that emulates it."""

import json
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass  # novermin
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from . import _keeper, _program
from ._control import Control
from ._errors import FencelabError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from types import TracebackType

if sys.version_info >= (3, 8):
    from typing import Literal  # novermin

    Power = Literal["on", "off"]  # novermin
else:
    Power = str


@dataclass(frozen=True)
class Endpoint:
    """The location of one protocol of a device: an address and a port, or the path of a serial line."""

    protocol: str
    address: "str | None" = None
    port: "int | None" = None
    path: "str | None" = None


class Device:
    """An emulated device. It runs until :meth:`close`, or until its ``with`` block or Python ends."""

    name: str = ""
    """The device's name, such as ``apc/rpdu``."""
    user: str
    """The user that the device accepts."""
    password: str
    """Its password; also the community of SNMP 1 and 2c, and both passphrases of SNMP 3."""
    endpoints: "dict[str, Endpoint]"
    """Its protocols by name: ``ipmi``, ``snmp``, ``telnet``, ``ssh``, ``serial``, ``rfc2217``."""

    def __init__(self, arguments: "list[str]") -> None:
        # The log goes to a file, because a pipe that nobody reads would fill up and block the program.
        self._log = tempfile.TemporaryFile()  # noqa: SIM115, closed with the device
        command = [sys.executable, "-I", "-S", _keeper.__file__, _program.find(), "emulate"]
        # In a session of its own the device survives Ctrl-C, so the test's last steps can still use it.
        self._process = subprocess.Popen(
            [*command, "--control=127.0.0.1:0", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            start_new_session=True,
        )
        self.endpoints = {}
        try:
            self._read_ready_line()
        except BaseException:
            self.close()
            raise

    def _read_ready_line(self) -> None:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        if not line:
            raise FencelabError(self._end().strip())
        ready = json.loads(line)
        self.name = ready["device"]
        self.user = ready["user"]
        # If the user has set a password, the line names its variable instead of showing it.
        self.password = ready["password"] if "password" in ready else os.environ[ready["password-env"]]
        self._control = Control(ready["control"], ready["number"])
        faces = self._control.request("GET")["faces"]
        self.endpoints = {
            face["face"]: Endpoint(face["face"], face.get("address"), face.get("port"), face.get("path"))
            for face in faces
        }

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
    def plugs(self) -> "dict[str, Power]":
        """The true state of each plug, at this moment."""
        return {plug["plug"]: plug["power"] for plug in self._control.request("GET", "/plugs")}

    def set_plug(self, plug: "str | int", power: Power) -> None:
        """Switch a plug at once, as if somebody pulled or connected the cable."""
        self._control.request("PUT", f"/plugs/{quote(str(plug), safe='')}", {"power": power})

    @property
    def faults(self) -> "list[str]":
        """The faults that the device has now. Assign a list to replace them; an empty one removes all."""
        return list(self._control.request("GET", "/faults"))

    @faults.setter
    def faults(self, faults: "Iterable[str]") -> None:
        self._control.request("PUT", "/faults", [faults] if isinstance(faults, str) else list(faults))

    def timeline(self) -> "dict[str, Any]":
        """Return every change of power since the start with its cause, as docs/devices/control.md describes it."""
        return dict(self._control.request("GET", "/timeline"))

    def requests(self) -> "list[dict[str, Any]]":
        """Return the newest requests of clients: what was asked, what was answered, what it switched."""
        return list(self._control.request("GET", "/requests")["requests"])

    def close(self) -> None:
        """End the device. Nothing happens if it has ended before."""
        if not self._log.closed:
            sys.stderr.write(self._end())

    def _end(self) -> str:
        """End the process, and return what it logged."""
        # This closes its input, which ends the device, and waits for that.
        self._process.communicate()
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
        self.close()

    def __repr__(self) -> str:
        return f"<fencelab.Device {self.name}: {', '.join(self.endpoints)}>"


def emulate(
    device: "str | os.PathLike[str]",
    *,
    plugs: "Mapping[str, Power] | None" = None,
    faults: "Iterable[str]" = (),
    corpus: "str | os.PathLike[str] | None" = None,
) -> Device:
    """Start an emulated device on a free port of 127.0.0.1, and return it when it is ready.

    :param device: a name that ``fencelab list`` shows, such as ``"apc/rpdu"``, or a folder with a device.toml
    :param plugs: the power of plugs at the start; all others are on, or as the device's folder says
    :param faults: what goes wrong, such as ``["drop@from-device,status,first=2"]``; ``fencelab list`` has all
    :param corpus: a folder with devices of your own
    :raises FencelabError: when there is no such device, plug or fault
    """
    arguments = [] if corpus is None else [f"--corpus={Path(corpus)}"]
    arguments += [f"--plug={plug}={power}" for plug, power in (plugs or {}).items()]
    arguments += [f"--fault={fault}" for fault in ([faults] if isinstance(faults, str) else faults)]
    return Device([*arguments, "--", os.fspath(device)])
