"""One snmp-ups for each pair. It is asked through its socket, as upsd would ask it."""

import os
import re
import socket
import subprocess
from pathlib import Path

from bench import HANG_LIMIT, UNPACKED, wait_until

# As root it would set its groups, which a user namespace forbids.
SNMP_UPS = ["unshare", "--map-user=1", "--map-group=1", UNPACKED / "lib/nut/snmp-ups", "-u", "root"]


class Client:
    def __init__(self, pairs):
        os.environ.update(NUT_STATEPATH=str(Path.cwd()), NUT_ALTPIDPATH=str(Path.cwd()))
        self.processes = {}
        self.streams = {}
        for pair in pairs:
            settings = [f"port={pair.host}:{pair.port}", f"community={pair.password}", "pollfreq=1"]
            # Otherwise it hangs up on a reader that is slower than itself.
            settings.append("synchronous=yes")
            command = [*SNMP_UPS, "-F", "-s", str(pair.number), *(f"-x{setting}" for setting in settings)]
            with Path(f"{pair.number}.log").open("w") as log:
                self.processes[pair.number] = subprocess.Popen(command, stdout=log, stderr=log)

    def connect(self, pair):
        stream = socket.socket(socket.AF_UNIX)

        def connects():
            assert self.processes[pair.number].poll() is None, Path(f"{pair.number}.log").read_text()
            return stream.connect_ex(f"snmp-ups-{pair.number}") == 0

        wait_until(connects, "snmp-ups listens")
        stream.settimeout(HANG_LIMIT)
        return stream, stream.makefile()

    def ask(self, pair, request=""):
        """Sends a request, and returns all variables and commands afterwards."""
        if pair.number not in self.streams:
            self.streams[pair.number] = self.connect(pair)
        stream, lines = self.streams[pair.number]
        stream.sendall(f"{request}DUMPALL\n".encode())
        text = ""
        for line in iter(lines.readline, "DUMPDONE\n"):
            assert line, "snmp-ups has closed its socket"
            text += line
        assert f'SETINFO driver.version.data "{pair.driver} ' in text, f"another MIB was recognised:\n{text}"
        return text

    def switch(self, pair, power):
        self.ask(pair, f"INSTCMD outlet.{pair.index}.load.{power}\n")

    def reads(self, _pair):
        return True

    def read(self, pair):
        text = self.ask(pair)
        states = dict(re.findall(r'SETINFO outlet\.(\d+)\.status "(.*)"', text))
        assert pair.index in states, text
        return states[pair.index]

    def drivers(self):
        command = [*SNMP_UPS, "-s", "list", "-xport=127.0.0.1:9", "-xmibs=--list"]
        names = re.findall(r"(?m)^ +\d+ \t(\S+)", subprocess.run(command, capture_output=True, text=True).stdout)
        assert names, "snmp-ups lists no MIBs"
        return names
