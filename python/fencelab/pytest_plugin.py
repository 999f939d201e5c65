"""The fixture ``fencelab_emulate``; pytest finds it by itself once the package is installed."""

from contextlib import ExitStack
from typing import TYPE_CHECKING, Callable

import pytest

from ._device import Device, emulate
from ._rack import Rack, emulate_rack, is_rack

if TYPE_CHECKING:
    import os
    from collections.abc import Iterator


@pytest.fixture
def fencelab_emulate() -> "Iterator[Callable[..., Device | Rack]]":
    """Provide a function like ``fencelab.emulate`` whose devices run until the end of the test.

    For the folder of a recorded rack, it is like ``fencelab.emulate_rack``.
    """
    with ExitStack() as devices:

        def start(device: "str | os.PathLike[str]", **options: object) -> "Device | Rack":
            if is_rack(device):
                return devices.enter_context(emulate_rack(device, **options))
            return devices.enter_context(emulate(device, **options))  # type: ignore[arg-type]

        yield start
