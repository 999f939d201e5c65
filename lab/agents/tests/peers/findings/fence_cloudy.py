#!/usr/bin/python3
"""An agent for cloud.toml. A test gives it one bug."""

import json
import ssl
import subprocess
import sys
import time
import urllib.request
import uuid
from pathlib import Path

BUG = ""
PARAMETERS = "".join(
    f'<parameter name="{name}"><getopt mixed="--{name}=[{name}]"/><content type="string"/></parameter>'
    for name in ["action", "plug", "settings"]
)
LIMIT = ' timeout="1s"' if BUG == "slow" else ""
ACTIONS = "".join(f'<action name="{name}"{LIMIT}/>' for name in ["on", "off", "status", "metadata"])


def ask(options: dict[str, str], method: str, path: str) -> str:
    """Sends a request with a time and a nonce, and checks that the answer repeats the nonce."""
    authority = json.loads(Path(options["settings"]).read_text("utf-8"))["authority"]
    region = subprocess.check_output(["region"], text=True).strip()
    nonce = uuid.uuid4().hex
    url = f"https://{region}.cloud.test/machines/{options['plug']}{path}?nonce={nonce}&time={int(time.time())}"
    request = urllib.request.Request(url, method=method)
    with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=authority)) as answer:
        word, repeated = answer.read().decode().split()
    if repeated != nonce:
        raise ValueError(repeated)
    return str(word)


def main() -> int:
    """Switches a machine off."""
    lines = [word.removeprefix("--") for word in sys.argv[1:]] or sys.stdin.read().split()
    options = dict(line.split("=", 1) for line in lines)
    if options["action"] == "metadata":
        parts = f"<parameters>{PARAMETERS}</parameters><actions>{ACTIONS}</actions>"
        print(f'<resource-agent name="fence_cloudy">{parts}</resource-agent>')
        return 0
    if BUG == "arguments" and sys.argv[1:]:
        return 1
    if BUG == "file":
        Path("cache").touch()
    if BUG == "program":
        subprocess.Popen(["sleep", "600"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if BUG == "slow":
        time.sleep(2)
    if ask(options, "GET", "") == "off" or BUG == "no order":
        return 0
    ask(options, "POST", "/off")
    return 0 if ask(options, "GET", "") == "off" else 1


sys.exit(main())
