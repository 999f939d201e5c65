"""Devices that speak HTTP."""

import base64
import http.client
import io
import json
import re
import socket
import urllib.parse
from xml.etree import ElementTree

from device import Device
from finding import PASSWORD
from streams import send_answer


def plain_xml(document: str) -> str:
    """Writes XML with namespaces in place of prefixes, with sorted attributes, and without blanks around texts."""
    # SOAP has prefixes in the values of this attribute, too.
    typed = "{http://www.w3.org/2001/XMLSchema-instance}type"
    prefixes, parts = [], []
    for event, item in list(ElementTree.iterparse(io.StringIO(document), ["start-ns", "end-ns", "start", "end"])):
        if event == "start-ns":
            prefixes.append(item)
        elif event == "end-ns":
            prefixes.pop()
        elif event == "end":
            parts.append(f"</{item.tag}>{(item.tail or '').strip()}")
        else:
            if typed in item.attrib:
                prefix, _, kind = item.attrib[typed].rpartition(":")
                item.set(typed, f"{dict(prefixes).get(prefix, prefix)}:{kind}")
            attributes = "".join(f' {key}="{value}"' for key, value in sorted(item.items()))
            parts.append(f"<{item.tag}{attributes}>{(item.text or '').strip()}")
    return "".join(parts)


def plain_request(request: str) -> str:
    """Removes the differences that mean nothing to a server: escapes, blanks, and the order of fields."""
    line, _, body = request.partition("\n")
    # A request to a proxy has the whole URL.
    line, _, query = re.sub(r" http://[^/]+/", " /", line, count=1).partition("?")
    # Each field gets a line, so that {any} ends with its field.
    line, body = "\n&".join([line, *sorted(query.split("&"))]), body.strip()
    try:
        if body.startswith("<"):
            body = plain_xml(body)
        elif body.startswith(("{", "[")):
            body = json.dumps(json.loads(body), sort_keys=True).replace(json.dumps(PASSWORD)[1:-1], "********")
        else:
            fields = sorted(urllib.parse.parse_qsl(body, keep_blank_values=True))
            body = "\n".join(f"{key!r}={'********' if value == PASSWORD else value!r}" for key, value in fields)
    except (ValueError, ElementTree.ParseError):
        return "(malformed)"
    return f"{urllib.parse.unquote(line)}\n{body}".replace(PASSWORD, "********")


def serve_http(device: Device, connection: socket.socket) -> None:
    """Answers the requests of one connection."""
    with connection.makefile("rb") as reader:
        for line in (raw.decode("latin-1") for raw in reader):
            headers = http.client.parse_headers(reader)
            if headers["Expect"]:
                connection.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
            body = reader.read(int(headers.get("Content-Length", "0"))).decode(errors="replace")
            request = f"{line.rpartition(' ')[0]}\n{body}".strip()
            scheme, _, login = headers.get("Authorization", "").partition(" ")
            is_wrong = scheme == "Basic" and not base64.b64decode(login).endswith(f":{PASSWORD}".encode())
            if is_wrong or plain_request(request) == "(malformed)":
                device.log.append(f"{request} (refused)")
                status = "401 Unauthorized" if is_wrong else "400 Bad Request"
                connection.sendall(f"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n".encode())
                continue
            row = device.answer(request, plain=plain_request) or {"hangs_up": True}
            if "head" in row:
                content = row.get("answer", "")
                if isinstance(content, str):
                    content = re.sub(r"{any\d+}", lambda it: device.values.get(it[0], "0"), content)
                    content = device.fill_in(content).encode()
                head = "".join(f"{device.fill_in(field)}\r\n" for field in row["head"])
                row = {**row, "answer": f"{head}Content-Length: {len(content)}\r\n\r\n".encode() + content}
            send_answer(device, connection, row)
