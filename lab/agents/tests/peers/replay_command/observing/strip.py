"""A power strip at 192.0.2.5 and 192.0.2.6, which notes each line in the file `log`. Port 8080 only accepts."""

import socket
import socketserver
import subprocess
import sys
import threading
from pathlib import Path


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            with Path("log").open("ab") as log:
                log.write(line)
            self.wfile.write(b"OK\n")


console = socket.create_server(("192.0.2.5", 8080))
for host in "192.0.2.5", "192.0.2.6":
    server = socketserver.ThreadingTCPServer((host, 23), Session)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
sys.exit(subprocess.run(sys.argv[1:], check=False).returncode)
