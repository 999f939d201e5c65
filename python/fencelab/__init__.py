"""Emulated fencing devices for tests written in Python.

A device runs as a process of its own, on real sockets, as long as the ``with`` block::

    import subprocess
    import fencelab

    with fencelab.emulate("apc/rpdu-cli") as pdu:
        login = [f"ip={pdu.address}", f"ipport={pdu.port}", f"username={pdu.user}", f"password={pdu.password}"]
        options = "\\n".join([*login, "plug=3", "action=off"])
        subprocess.run(["./fence_mine"], input=options, encoding="utf-8", check=True)
        assert pdu.plugs["3"] == "off"

``plugs`` is the true state: what the plugs really do, whatever the device reports to its clients. With
pytest, the fixture ``fencelab_emulate`` does the same without a ``with`` block.
"""

from ._device import Device, Endpoint, Power, emulate
from ._errors import FencelabError

__all__ = ["Device", "Endpoint", "FencelabError", "Power", "emulate"]
