"""Devices that speak SNMP without encryption (RFC 3416)."""

import socket
import time
from collections.abc import Callable
from typing import Any

from device import Device
from finding import HOST

SNMP_TAGS = {
    **{"integer": 0x02, "string": 0x04, "hex": 0x04, "null": 0x05, "oid": 0x06, "ip": 0x40, "counter": 0x41},
    **{"gauge": 0x42, "ticks": 0x43, "opaque": 0x44, "counter64": 0x46},
    **{"no-such-object": 0x80, "no-such-instance": 0x81, "end-of-mib-view": 0x82},
}


def ber_item(tag: int, *parts: bytes) -> bytes:
    """Encodes one item."""
    content = b"".join(parts)
    size = bytes([len(content)]) if len(content) < 128 else b"\x82" + len(content).to_bytes(2, "big")
    return bytes([tag]) + size + content


def ber_items(data: bytes) -> "list[tuple[int, bytes]]":
    """Splits bytes into items, each with its tag and its content."""
    items = []
    while data:
        start = 2 + (data[1] & 127 if data[1] > 127 else 0)
        size = int.from_bytes(data[2:start], "big") if start > 2 else data[1]
        items.append((data[0], data[start : start + size]))
        data = data[start + size :]
    return items


def encode_value(kind: str = "null", value: Any = "") -> bytes:
    """Encodes a value of the table."""
    if isinstance(value, int):
        content = value.to_bytes(value.bit_length() // 8 + 1, "big", signed=True)
    elif kind == "oid":
        first, second, *arcs = map(int, (value or "0.0").split("."))
        content = b""
        for arc in [40 * first + second, *arcs]:
            high = [arc >> shift & 127 | 128 for shift in (28, 21, 14, 7) if arc >> shift]
            content += bytes([*high, arc & 127])
    elif kind == "ip":
        content = socket.inet_aton(value)
    else:
        content = value.encode() if kind == "string" else bytes.fromhex(value)
    return ber_item(SNMP_TAGS.get(kind) or int(kind, 16), content)


def decode_value(tag: int, content: bytes) -> str:
    """Returns a value of a request as the table writes it."""
    if tag == SNMP_TAGS["oid"]:
        arcs = [0]
        for byte in content:
            arcs[-1] = arcs[-1] << 7 | byte & 127
            arcs += [0] if byte < 128 else []
        return ".".join(map(str, [*divmod(arcs[0], 40), *arcs[1:-1]]))
    if tag in (SNMP_TAGS["integer"], SNMP_TAGS["gauge"]):
        return str(int.from_bytes(content, "big", signed=True))
    return content.decode(errors="replace")


def answer_pdu(device: Device, tag: int, pdu: bytes) -> "bytes | None":
    """Returns the response to a request, or None if the device stays silent."""
    request_id, _, _, bindings = ber_items(pdu)
    words = [{0xA0: "get", 0xA1: "get-next", 0xA3: "set", 0xA5: "get-bulk"}[tag]]
    for _, binding in ber_items(bindings[1]):
        words += [decode_value(*item) for item in ber_items(binding)]
    row = device.answer(" ".join(filter(None, words)))
    if row is None or "answer" not in row:
        return None
    time.sleep(row.get("waits", 0))
    values = [ber_item(0x30, encode_value("oid", name), encode_value(*value)) for name, *value in row["answer"]]
    error = [encode_value("integer", number) for number in row.get("error", [0, 0])]
    return ber_item(0xA2, ber_item(*request_id), *error, ber_item(0x30, *values))


def answer_snmp(device: Device, message: bytes) -> "bytes | None":
    """Answers a message of SNMP 1 or 2c, whatever its community is."""
    version, community, pdu = ber_items(ber_items(message)[0][1])
    response = answer_pdu(device, *pdu)
    return response and ber_item(0x30, ber_item(*version), ber_item(*community), response)


def answer_snmp_3(device: Device, message: bytes) -> "bytes | None":
    """Answers a message of SNMP 3 that is neither signed nor encrypted (RFC 3412, RFC 3414)."""
    version, header, security, scope = ber_items(ber_items(message)[0][1])
    message_id, size, _, model = ber_items(header[1])
    their_engine, _, _, user, *_ = ber_items(ber_items(security[1])[0][1])
    _, context, pdu = ber_items(scope[1])
    engine, zero, empty = ber_item(4, b"\x80\0\0\0\4test"), encode_value("integer", 0), ber_item(4)
    if their_engine[1]:
        response = answer_pdu(device, *pdu)
    else:
        # The client asks for the id of the engine first, and gets it in a report.
        counter = ber_item(0x30, encode_value("oid", "1.3.6.1.6.3.15.1.1.4.0"), encode_value("counter", 1))
        response = ber_item(0xA8, ber_item(*ber_items(pdu[1])[0]), zero, zero, ber_item(0x30, counter))
    return response and ber_item(
        0x30,
        ber_item(*version),
        ber_item(0x30, ber_item(*message_id), ber_item(*size), ber_item(4, b"\0"), ber_item(*model)),
        ber_item(4, ber_item(0x30, engine, zero, zero, ber_item(*user), empty, empty)),
        ber_item(0x30, engine, ber_item(*context), response),
    )


def over_udp(respond: "Callable[[Device, bytes], bytes | None]") -> "Callable[[Device], None]":
    """Plays a device on a port of this machine."""

    def serve(device: Device, endpoint: socket.socket) -> None:
        while True:
            message, client = endpoint.recvfrom(65536)
            response = respond(device, message)
            if response:
                endpoint.sendto(response, client)

    def play(device: Device) -> None:
        endpoint = socket.socket(socket.AF_INET6 if ":" in HOST else socket.AF_INET, socket.SOCK_DGRAM)
        endpoint.bind((HOST, device.port))
        device.port = endpoint.getsockname()[1]
        device.in_background(serve, device, endpoint)

    return play
