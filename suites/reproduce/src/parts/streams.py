"""What all devices on TCP share, with and without TLS."""

import contextlib
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any

from device import Device
from finding import HOST, TEST_CERTIFICATE


def listen_on_loopback(device: Device, serve: "Callable[[Device, socket.socket], None]", port: int = 0) -> int:
    """Serves each connection in a thread, and returns the port."""
    listener = socket.socket(socket.AF_INET6 if ":" in HOST else socket.AF_INET)
    listener.bind((HOST, port))
    listener.listen()

    def serve_and_close(connection: socket.socket) -> None:
        device.was_connected = True
        with connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            serve(device, connection)

    def accept_all() -> None:
        while True:
            device.in_background(serve_and_close, listener.accept()[0])

    device.in_background(accept_all)
    return int(listener.getsockname()[1])


def over_tcp(serve: "Callable[[Device, socket.socket], None]") -> "Callable[[Device], None]":
    """Plays a device on a port of this machine."""

    def play(device: Device) -> None:
        device.port = listen_on_loopback(device, serve, device.port)

    return play


def over_tls(serve: "Callable[[Device, socket.socket], None]") -> "Callable[[Device], None]":
    """Plays a device on a port of this machine, with TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)

    def serve_encrypted(device: Device, connection: socket.socket) -> None:
        # An agent may refuse the certificate, or leave without a goodbye.
        with contextlib.suppress(ssl.SSLError), context.wrap_socket(connection, server_side=True) as encrypted:
            serve(device, encrypted)

    def play(device: Device) -> None:
        (device.folder / "test.pem").write_text(TEST_CERTIFICATE)
        context.load_cert_chain(device.folder / "test.pem")
        device.port = listen_on_loopback(device, serve_encrypted, device.port)

    return play


def send_answer(device: Device, connection: socket.socket, row: "dict[str, Any]") -> None:
    """Sends the answer of a row, late or in two pieces if the row says so."""
    answer = row.get("answer", b"")
    data = answer if isinstance(answer, bytes) else device.fill_in(answer).encode()
    time.sleep(row.get("waits", 0))
    if "cut_at" in row:
        connection.sendall(data[: row["cut_at"]])
        time.sleep(0.5)
    rest = data[row.get("cut_at", 0) :]
    if rest:
        connection.sendall(rest)
    if row.get("hangs_up"):
        raise EOFError


def receive_exactly(connection: socket.socket, count: int) -> bytes:
    """Waits for a number of bytes."""
    data = b""
    while len(data) < count:
        more = connection.recv(min(count - len(data), 65536))
        if not more:
            raise EOFError
        data += more
    return data
