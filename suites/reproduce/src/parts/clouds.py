"""Services of clouds. An agent with a built-in address is led to the played device by a proxy or by `/etc/hosts`."""

import contextlib
import os
import socket
import ssl
from pathlib import Path

from device import Device
from finding import DIRECT_NAMES, HOST, SERVICE_NAMES, SERVICE_PORT, TEST_CERTIFICATE, TRUST_STORES
from network import bind_file
from streams import listen_on_loopback, receive_exactly
from web import serve_http


def install_authority(certificate: Path) -> None:
    """Makes the sandbox trust only this certificate. libcurl reads no variable for its authorities."""
    trusted = certificate.with_name("trusted")
    trusted.mkdir()
    for name in TRUST_STORES["names"]:
        (trusted / name).write_text(TEST_CERTIFICATE)

    for bundle in filter(os.path.isfile, TRUST_STORES["files"]):
        bind_file(str(certificate), bundle)
    for store in filter(os.path.isdir, TRUST_STORES["folders"]):
        bind_file(str(trusted), store)


def play_service(device: Device) -> None:
    """Plays the service and the proxy that leads to it, on one port. The proxy never opens a connection."""
    certificate = device.folder / "test.pem"
    certificate.write_text(TEST_CERTIFICATE)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    install_authority(certificate)
    if DIRECT_NAMES:
        (device.folder / "hosts").write_text(f"{HOST} localhost {' '.join(DIRECT_NAMES)}\n")
        bind_file(str(device.folder / "hosts"), "/etc/hosts")

    def serve(device: Device, connection: socket.socket) -> None:
        if connection.recv(1, socket.MSG_PEEK) == b"C":
            head = b""
            while not head.endswith(b"\r\n\r\n"):
                head += receive_exactly(connection, 1)
            name = head.split()[1].decode().rpartition(":")[0]
            if name not in SERVICE_NAMES:
                device.not_understood.append(f"CONNECT {name}")
                return
            connection.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
        if connection.recv(1, socket.MSG_PEEK) != b"\x16":
            serve_http(device, connection)
            return
        try:
            encrypted = context.wrap_socket(connection, server_side=True)
        except ssl.SSLError as error:
            device.doubt = f"the agent has not accepted the test certificate ({error.reason})"
            return
        # An agent may leave without a goodbye.
        with contextlib.suppress(ssl.SSLError), encrypted:
            serve_http(device, encrypted)

    device.port = listen_on_loopback(device, serve, SERVICE_PORT)
