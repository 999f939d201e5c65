"""Devices that read lines: over telnet, in place of ssh, or inside TLS."""

import html
import re
import socket
from collections.abc import Iterator

from device import Device
from finding import PASSWORD
from streams import listen_on_loopback, send_answer
from tools import install_stand_ins

# It asks for the password as ssh does, and then connects its terminal to the device without encryption.
SSH_PROGRAM = """
import os, select, socket, tty
tty.setraw(0)
os.write(1, b"lab@device's password: ")
while not os.read(0, 1024).endswith((b"\\r", b"\\n")):
    pass
os.write(1, b"\\r\\n")
device = socket.create_connection(ADDRESS).detach()
while True:
    source = select.select([0, device], [], [])[0][0]
    data = os.read(source, 65536)
    if not data:
        break
    os.write(device if source == 0 else 1, data)
os.write(1, b"Connection to device closed.\\r\\n")
"""


def received_lines(connection: socket.socket) -> "Iterator[str]":
    """Yields the lines of the agent, without the commands of telnet. CR, LF, and both together end a line."""
    data, ended_with_return = b"", False
    for more in iter(lambda: connection.recv(4096), b""):
        data = re.sub(rb"\xff\xfa.*?\xff\xf0|\xff[\xfb-\xfe].|\x00", b"", data + more, flags=re.DOTALL)
        for match in re.finditer(rb"([^\r\n]*)([\r\n])", data):
            data = data[len(match[0]) :]
            if match[0] != b"\n" or not ended_with_return:
                yield match[1].decode(errors="replace")
            ended_with_return = match[2] == b"\r"


def serve_lines(device: Device, connection: socket.socket) -> None:
    """Greets the agent, and answers each of its lines."""
    previous = "(connect)"
    send_answer(device, connection, device.answer(previous) or {})
    for line in received_lines(connection):
        line = line.replace(PASSWORD, "********").replace(html.escape(PASSWORD), "********").strip()
        is_listed = any(row["request"] == line and row.get("after", previous) == previous for row in device.rows)
        # An SSH client at a telnet port gets nowhere either.
        if not is_listed and (line.lower() in ("exit", "quit", "logout") or line.startswith("SSH-2.0")):
            return
        if line or is_listed:
            send_answer(device, connection, device.answer(line, previous) or {"hangs_up": True})
        previous = line or previous


def serve_telnet(device: Device, connection: socket.socket) -> None:
    """Tells the client that the device echoes and needs no go-ahead (RFC 857, RFC 858), and reads lines."""
    connection.sendall(b"\xff\xfb\x01\xff\xfb\x03")
    serve_lines(device, connection)


def in_place_of_ssh(device: Device) -> None:
    """Plays a console behind a program that the agent takes for ssh."""
    device.port = listen_on_loopback(device, serve_lines)
    install_stand_ins(device, SSH_PROGRAM, (device.fill_in("{host}"), device.port))
