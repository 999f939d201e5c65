"""Services of clouds. An agent with a built-in address is led to the played device by a proxy or by `/etc/hosts`."""

from __future__ import annotations

import contextlib
import os
import socket
import ssl

from device import Device
from finding import DIRECT_NAMES, HOST, SERVICE_NAMES, SERVICE_PORT, TEST_CERTIFICATE
from sandbox import bind_file
from streams import listen_on_loopback, receive_exactly
from web import serve_http


def play_service(device: Device) -> None:
    """Plays the service and the proxy that leads to it, on one port. The proxy never opens a connection."""
    certificate = device.folder / "test.pem"
    certificate.write_text(TEST_CERTIFICATE)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    # libcurl reads no variable for its authorities. Only the sandbox sees this change.
    for bundle in filter(os.path.isfile, ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"]):
        bind_file(str(certificate), bundle)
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
