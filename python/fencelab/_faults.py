"""The list of a device's faults, whose changes reach the device."""

from typing import Any, Callable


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
