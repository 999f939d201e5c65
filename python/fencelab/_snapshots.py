"""Copies of a device's state that cannot be changed without an effect or an error."""

from typing import Any, Callable


def _refuse_change(*_arguments: object, **_options: object) -> Any:
    message = "`plugs` is a copy of the state; switch a plug with set_plug(), or change dict(device.plugs)"
    raise TypeError(message)


class Plugs(dict):  # type: ignore[type-arg]
    """The state of the plugs at one moment.

    A change raises. If it switched the plug, a test that builds its expected state from this would always pass.
    """

    __setitem__ = __delitem__ = __ior__ = _refuse_change
    clear = pop = popitem = setdefault = update = _refuse_change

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
