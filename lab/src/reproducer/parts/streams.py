"""What all devices on TCP share, with and without TLS."""

from __future__ import annotations

import contextlib
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any

from device import Device
from finding import HOST

# This key was made for these files, and protects nothing. No authority has signed the certificate.
TEST_CERTIFICATE = """
-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgiuRFsAp323z0RgQK
YjNZV9Xx6KaMVXdpGW1ZHkwDT0WhRANCAAQ/iosUHoB9itC7vfxIqmR4wHuPDLK1
yNSNFZWuD7Fyvbp/Uhl6+P/iv3G50UPenYdcO/3XvDeWrQYRYWo+r8Jm
-----END PRIVATE KEY-----
-----BEGIN CERTIFICATE-----
MIIChDCCAiugAwIBAgIUbzzU4M2++7SAVIf5sjeSRqBtR7gwCgYIKoZIzj0EAwIw
FjEUMBIGA1UEAwwLdGVzdCBkZXZpY2UwIBcNMjYxMjI5MDQyNDAzWhgPMjEyNjEy
MDUwNDI0MDNaMBYxFDASBgNVBAMMC3Rlc3QgZGV2aWNlMFkwEwYHKoZIzj0CAQYI
KoZIzj0DAQcDQgAEP4qLFB6AfYrQu738SKpkeMB7jwyytcjUjRWVrg+xcr26f1IZ
evj/4r9xudFD3p2HXDv917w3lq0GEWFqPq/CZqOCAVMwggFPMB0GA1UdDgQWBBQ1
/9Y3GP1xzxkDT10idDUM8rMbWDAfBgNVHSMEGDAWgBQ1/9Y3GP1xzxkDT10idDUM
8rMbWDAPBgNVHRMBAf8EBTADAQH/MIH7BgNVHREEgfMwgfCHBH8AAAGHEAAAAAAA
AAAAAAAAAAAAAAGCG2VjMi51cy1lYXN0LTEuYW1hem9uYXdzLmNvbYINYXBpLnVr
ZmFzdC5pb4IRYXBpLmhldHpuZXIuY2xvdWSCEWlhbS5jbG91ZC5pYm0uY29tghlw
cml2YXRlLmlhbS5jbG91ZC5pYm0uY29tght1cy1zb3V0aC5pYWFzLmNsb3VkLmli
bS5jb22CIXVzLXNvdXRoLnBvd2VyLWlhYXMuY2xvdWQuaWJtLmNvbYIpcHJpdmF0
ZS51cy1zb3V0aC5wb3dlci1pYWFzLmNsb3VkLmlibS5jb20wCgYIKoZIzj0EAwID
RwAwRAIgH1lEN/Rsvk2ujxFZOjWmJC2yYaU9rFeLU+S+qZ3CjP0CIEQ7M7hZ2Z+f
6IfkMnqHdKt73ru0edrMDCjofdRfs8+z
-----END CERTIFICATE-----
"""


def listen_on_loopback(device: Device, serve: Callable[[Device, socket.socket], None], port: int = 0) -> int:
    """Serves each connection in a thread, and returns the port."""
    listener = socket.create_server((HOST, port), family=socket.AF_INET6 if ":" in HOST else socket.AF_INET)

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


def over_tcp(serve: Callable[[Device, socket.socket], None]) -> Callable[[Device], None]:
    """Plays a device on a port of this machine."""

    def play(device: Device) -> None:
        device.port = listen_on_loopback(device, serve)

    return play


def over_tls(serve: Callable[[Device, socket.socket], None]) -> Callable[[Device], None]:
    """Plays a device on a port of this machine, with TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)

    def serve_encrypted(device: Device, connection: socket.socket) -> None:
        # An agent may refuse the certificate, or leave without a goodbye.
        with contextlib.suppress(ssl.SSLError), context.wrap_socket(connection, server_side=True) as encrypted:
            serve(device, encrypted)

    def play(device: Device) -> None:
        (device.folder / "test.pem").write_text(TEST_CERTIFICATE)
        context.load_cert_chain(device.folder / "test.pem")
        device.port = listen_on_loopback(device, serve_encrypted)

    return play


def send_answer(device: Device, connection: socket.socket, row: dict[str, Any]) -> None:
    """Sends the answer of a row, late or in two pieces if the row says so."""
    answer = row.get("answer", b"")
    data = answer if isinstance(answer, bytes) else device.fill_in(answer).encode()
    time.sleep(row.get("waits", 0))
    if "cut_at" in row:
        connection.sendall(data[: row["cut_at"]])
        time.sleep(0.5)
    if rest := data[row.get("cut_at", 0) :]:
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
