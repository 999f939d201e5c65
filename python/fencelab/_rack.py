"""The devices of a recorded rack."""

from contextlib import ExitStack
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING

from ._device import Device, emulate
from ._errors import FencelabError

if TYPE_CHECKING:
    import os
    from collections.abc import ItemsView, Iterator, KeysView, Mapping, ValuesView
    from types import TracebackType


class Rack:
    """Emulated devices by the names of their transcripts. They run until :meth:`close` or the end of ``with``."""

    def __init__(self, devices: "Mapping[str, Device]", running: ExitStack) -> None:
        self._devices = MappingProxyType(dict(devices))
        self._running = running

    def __getitem__(self, name: str) -> Device:
        return self._devices[name]

    def __iter__(self) -> "Iterator[str]":
        return iter(self._devices)

    def __len__(self) -> int:
        return len(self._devices)

    def keys(self) -> "KeysView[str]":
        """Return the names of the devices."""
        return self._devices.keys()

    def values(self) -> "ValuesView[Device]":
        """Return the devices."""
        return self._devices.values()

    def items(self) -> "ItemsView[str, Device]":
        """Return each name with its device."""
        return self._devices.items()

    def close(self) -> None:
        """End all devices.

        :raises FencelabError: when a client has left the transcript of one
        """
        self._running.close()

    def __enter__(self) -> "Rack":
        return self

    def __exit__(
        self,
        kind: "type[BaseException] | None",
        error: "BaseException | None",
        traceback: "TracebackType | None",
    ) -> None:
        self._running.__exit__(kind, error, traceback)

    def __repr__(self) -> str:
        return f"<fencelab.Rack: {', '.join(self)}>"


def is_rack(folder: "str | os.PathLike[str]") -> bool:
    """Return whether this is a folder of transcripts, and not that of a described device."""
    return any(Path(folder).glob("*.jsonl")) and not (Path(folder) / "device.toml").exists()


def emulate_rack(folder: "str | os.PathLike[str]", **options: object) -> Rack:
    """Start a device for each transcript that ``fencelab record`` has written into a folder.

    :param options: those of :func:`emulate`, for all devices
    :raises FencelabError: when the folder has no transcripts, or one cannot be served
    """
    if not is_rack(folder):
        message = (
            f"{folder} is not a folder of transcripts; "
            "record one with `fencelab record --device A --device B -o FOLDER`"
        )
        raise FencelabError(message)
    with ExitStack() as running:
        files = sorted(Path(folder).glob("*.jsonl"))
        devices = {file.stem: running.enter_context(emulate(file, **options)) for file in files}  # type: ignore[arg-type]
        return Rack(devices, running.pop_all())
