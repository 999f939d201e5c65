"""Copies of a device's state. Changing one has an effect, or gives a warning if the change is lost."""

import sys
from typing import Any, Callable

from ._warnings import warn


def _calling_instruction() -> "tuple[int, int]":
    """Return what identifies the instruction that called the caller: its frame, and its place in the code."""
    frame = sys._getframe(1).f_back
    return (0, -1) if frame is None else (id(frame), frame.f_lasti)


def _noting(name: str) -> Any:
    """Return the method of ``dict`` with this name, which also notes where it was called."""

    def change(plugs: "Plugs", *arguments: object, **options: object) -> object:
        plugs.changed_at = _calling_instruction()
        return getattr(dict, name)(plugs, *arguments, **options)

    return change


class Plugs(dict):  # type: ignore[type-arg]
    """The state of the plugs at one moment.

    A change does not switch a plug, or else a test that builds its expected state from this would always pass.
    ``device.plugs["3"] = "off"`` drops the copy in the instruction that changes it, so that gives a warning.
    """

    changed_at: "tuple[int, int] | None" = None

    __setitem__ = _noting("__setitem__")
    __delitem__ = _noting("__delitem__")
    clear = _noting("clear")
    update = _noting("update")

    def __del__(self) -> None:
        if self.changed_at == _calling_instruction():
            warn("this changes only a copy of `plugs`; call set_plug() to switch a plug")

    def __reduce__(self) -> Any:
        return dict, (dict(self),)


def _sending(name: str) -> Any:
    """Return the method of ``list`` with this name, which first sends its result to the device."""

    def change(faults: "Faults", *arguments: object, **options: object) -> object:
        changed = list(faults)
        result = getattr(changed, name)(*arguments, **options)
        faults.send(changed)
        list.__init__(faults, changed)
        return faults if result is changed else result

    return change


class Faults(list):  # type: ignore[type-arg]
    """The faults of a device at one moment. A change replaces those of the device."""

    def __init__(self, faults: "list[str]", send: "Callable[[list[str]], None]") -> None:
        super().__init__(faults)
        self.send = send

    __setitem__ = _sending("__setitem__")
    __delitem__ = _sending("__delitem__")
    __iadd__ = _sending("__iadd__")
    __imul__ = _sending("__imul__")
    append = _sending("append")
    clear = _sending("clear")
    extend = _sending("extend")
    insert = _sending("insert")
    pop = _sending("pop")
    remove = _sending("remove")
    reverse = _sending("reverse")
    sort = _sending("sort")

    def __reduce__(self) -> Any:
        return list, (list(self),)
