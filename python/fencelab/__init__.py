"""Emulated fencing devices for tests written in Python.

A device runs as a process of its own, on real sockets, as long as the ``with`` block::

    import subprocess
    import fencelab

    with fencelab.emulate("supermicro/x11") as bmc:
        login = ["-H", bmc.address, "-p", str(bmc.port), "-U", bmc.user, "-P", bmc.password]
        subprocess.run(["ipmitool", "-I", "lanplus", *login, "chassis", "power", "off"], check=True)
        bmc.wait_for("system", "off")

``plugs`` is the true state: what the plugs really do, whatever the device reports to its clients. With
pytest, the fixture ``fencelab_emulate`` does the same without a ``with`` block.
"""

from ._device import Device, Endpoint, Power, emulate
from ._errors import FencelabError
from ._rack import Rack, emulate_rack

__all__ = ["Device", "Endpoint", "FencelabError", "Power", "Rack", "emulate", "emulate_rack"]
