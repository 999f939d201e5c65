"""pdudaemon's drivers, called as its runner calls them."""

import importlib
import importlib.util
import os
import sys
from pathlib import Path

# These are no drivers.
PARTS = {"__init__", "acmebase", "apcbase", "driver", "hiddevice", "localbase", "strategies", "test_numatousb"}
# cyberpower81001 gives snmpset a name from this module, which Debian does not ship.
SMI = "SNMPv2-SMI DEFINITIONS ::= BEGIN enterprises OBJECT IDENTIFIER ::= { iso 3 6 1 4 1 } END\n"


class Client:
    def __init__(self, pairs):
        Path("mibs").mkdir()
        Path("mibs/SNMPv2-SMI.txt").write_text(SMI)
        os.environ["MIBDIRS"] = str(Path("mibs").absolute())
        # The package itself is not run, because it imports its server and the libraries of all drivers.
        package = importlib.util.find_spec("pdudaemon")
        sys.modules["pdudaemon"] = importlib.util.module_from_spec(package)
        self.folder = Path(package.origin).with_name("drivers")
        for pair in pairs:
            importlib.import_module(f"pdudaemon.drivers.{pair.driver}")

    def switch(self, pair, power):
        settings = {"driver": pair.driver, "username": pair.user, "password": pair.password, "telnetport": pair.port}
        settings |= pair.settings
        driver = sys.modules["pdudaemon.drivers.driver"].PDUDriver.select(settings["driver"])
        host = f"{pair.host}:{pair.port}" if pair.face == "http" else pair.host
        driver(host, settings).handle(power, int(pair.index))

    def reads(self, _pair):
        return False

    def drivers(self):
        return {module.stem for module in self.folder.glob("*.py")} - PARTS
