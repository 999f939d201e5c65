"""One powermand with a device for each pair, which is asked as its client pm asks it."""

import os
import re
import socket
import subprocess
from pathlib import Path

from bench import HANG_LIMIT, HERE, UNPACKED, wait_until

SCRIPTS = UNPACKED / "etc/powerman"
PORT = 10101


def read_answer(stream):
    answer = b""
    while not answer.endswith(b"powerman> "):
        received = stream.recv(4096)
        assert received, "powermand has hung up"
        answer += received
    return answer.decode()


class Client:
    def __init__(self, pairs):
        lines = [f'listen "127.0.0.1:{PORT}"']
        for driver in sorted({pair.driver for pair in pairs}):
            # Some scripts give up after three seconds, which a busy machine may need. Nothing else is changed.
            script = (SCRIPTS / f"{driver}.dev").read_text()
            lines.append(re.sub(r"(?m)^\s*timeout\s+[\d.]+", f"timeout {HANG_LIMIT}", script))
        for pair in pairs:
            names = vars(pair) | {"here": HERE, "unpacked": UNPACKED}
            target = f"{pair.command} |&" if pair.command else "{host}:{port}"
            lines.append(f'device "d{pair.number}" "{pair.driver}" "{target.format(**names)}"')
            lines.append(f'node "n{pair.number}" "d{pair.number}" "{pair.index.format(**names)}"')
        Path("powerman.conf").write_text("\n".join(lines) + "\n")
        askpass = Path("askpass").absolute()
        askpass.write_text("#!/bin/sh\necho fencelab\n")
        askpass.chmod(0o700)
        os.environ.update(SSH_ASKPASS=str(askpass), SSH_ASKPASS_REQUIRE="force")
        self.daemon = subprocess.Popen([UNPACKED / "usr/sbin/powermand", "-f", "-c", "powerman.conf"])
        # One after the other, because the daemon's queue of new connections is short.
        self.streams = {pair.number: self.connect() for pair in pairs}

    def connect(self):
        stream = socket.socket()

        def connects():
            assert self.daemon.poll() is None, "powermand has ended"
            return stream.connect_ex(("127.0.0.1", PORT)) == 0

        wait_until(connects, "powermand listens")
        # The daemon's own timeout comes first, and says more.
        stream.settimeout(2 * HANG_LIMIT)
        read_answer(stream)
        return stream

    def ask(self, verb, pair):
        stream = self.streams[pair.number]
        stream.sendall(f"{verb} n{pair.number}\r\n".encode())
        answer = read_answer(stream)
        assert re.search(r"(?m)^1\d\d ", answer), answer
        return answer

    def switch(self, pair, power):
        # ipmipower drops an order for a BMC that has not answered its first ping yet, and powerman does not notice.
        if pair.driver == "ipmipower":
            wait_until(lambda: self.read(pair) in ("on", "off"), "ipmipower has found the BMC")
        self.ask(power, pair)

    def reads(self, pair):
        return "script status" in (SCRIPTS / f"{pair.driver}.dev").read_text()

    def read(self, pair):
        return re.search(r"(?m)^302 (\w+): +n\d+", self.ask("status", pair))[1]

    def drivers(self):
        return [script.stem for script in SCRIPTS.glob("*.dev")]
