"""Hypervisors with binary protocols of their own."""

import hashlib
import os
import socket

from device import Device
from finding import PASSWORD
from streams import over_tcp, receive_exactly, send_answer


def serve_smapi(device: Device, connection: socket.socket) -> None:
    """Answers a request to z/VM. It consists of texts, and each of them begins with its length."""
    data = receive_exactly(connection, int.from_bytes(receive_exactly(connection, 4), "big"))
    words = []
    while data:
        end = 4 + int.from_bytes(data[:4], "big")
        words.append(data[4:end].decode(errors="replace").replace(PASSWORD, "********"))
        data = data[end:]
    row = device.answer(" ".join(filter(None, words)))
    send_answer(device, connection, row or {"hangs_up": True})
    connection.recv(1)


def serve_virtd(device: Device, connection: socket.socket) -> None:
    """Answers a request to fence_virtd, after each side has signed a challenge of the other."""
    request = receive_exactly(connection, 176)
    proof = hashlib.sha256(PASSWORD.encode() + receive_exactly(connection, 64)).digest()
    connection.sendall(proof.ljust(64, b"\0") + os.urandom(64))
    receive_exactly(connection, 64)
    verb = ["null", "off", "reboot", "on", "status", "monitor", "list"][request[0]]
    machine = request[4:68].partition(b"\0")[0].decode(errors="replace")
    row = device.answer(f"{verb} {machine}".strip())
    send_answer(device, connection, row or {"hangs_up": True})
    connection.recv(1)


def play_virtd(device: Device) -> None:
    """Plays fence_virtd, and gives the agent its key."""
    (device.folder / "lab.key").write_text(PASSWORD, encoding="utf-8")
    over_tcp(serve_virtd)(device)
