"""The fixture ``fencelab_emulate``; pytest finds it by itself once the package is installed."""

from contextlib import ExitStack
from typing import TYPE_CHECKING, Callable

import pytest

from ._device import Device, emulate

if TYPE_CHECKING:
    from collections.abc import Iterator


@pytest.fixture
def fencelab_emulate() -> "Iterator[Callable[..., Device]]":
    """Provide a function like ``fencelab.emulate`` whose devices run until the end of the test."""
    with ExitStack() as devices:

        def start(*arguments: object, **options: object) -> Device:
            return devices.enter_context(emulate(*arguments, **options))  # type: ignore[arg-type]

        yield start
