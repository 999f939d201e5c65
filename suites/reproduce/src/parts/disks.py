"""Shared disks. Persistent reservations are played by their rules, because a fixed agent sends other commands."""

import getopt
import time
from typing import Any

from device import Device
from finding import ACTION, ASKED, DISKS, NODE, NODE_KEYS, PLUGS
from run import AgentRun
from tools import as_tools, respond_as_program


def respond_as_sbd(device: Device, words: "list[str]") -> "dict[str, Any]":
    """Returns what the table has for a call of sbd. The slots show the last message, whether or not it is obeyed."""
    messages = [request for request in device.log if " message " in request]
    row = device.answer(" ".join(words), after=messages[-1] if messages else "") or {}
    time.sleep(row.get("waits", 0))
    while row and "answer" not in row:
        # The real program never ended.
        time.sleep(60)
    return dict(row.get("answer", {"exit": 1}))


class SharedDisk:
    """A disk as in SPC-4, with the type "write exclusive, registrants only". Keys belong to a node and a path."""

    def __init__(self, facts: "dict[str, Any]") -> None:
        self.paths: "list[str]" = facts["paths"]
        self.multipath = facts.get("multipath")
        self.failed = [tuple(pair) for pair in facts.get("failed", [])]
        self.keys = {(node, path): int(NODE_KEYS[node], 16) for node in facts["registered"] for path in self.paths}
        self.holder = (facts["holder"], self.paths[0]) if "holder" in facts else None
        self.generation = len(self.keys)

    def working_paths(self, node: str) -> "list[str]":
        """Returns the paths over which a node reaches the disk."""
        return [path for path in self.paths if (node, path) not in self.failed]

    def can_write(self, node: str, path: str) -> bool:
        """Returns whether a write would be accepted. Without a reservation, nobody needs a key."""
        return self.holder is None or (node, path) in self.keys

    def change(self, path: str, action: str, key: int, other_key: int) -> bool:
        """Carries out a PERSISTENT RESERVE OUT. Returns False for a reservation conflict."""
        sender = (NODE, path)
        registers = action in ("register", "register-ignore")
        if action != "register-ignore" and self.keys.get(sender, 0 if registers else None) != key:
            return False
        if action == "reserve":
            self.holder = self.holder or sender
            return self.holder == sender
        if registers:
            self.keys[sender] = other_key
        elif other_key not in self.keys.values():
            return False
        else:
            takes_over = self.holder is not None and self.keys[self.holder] == other_key
            self.holder = sender if takes_over else self.holder
            # A node that preempts its own key loses it too, unless it takes the reservation.
            lost = [it for it in self.keys if self.keys[it] == other_key and not (takes_over and it == sender)]
            self.keys.update(dict.fromkeys(lost, 0))
        self.keys = {owner: value for owner, value in self.keys.items() if value}
        self.holder = self.holder if self.holder in self.keys else None
        self.generation += 1
        return True

    def describe(self, action: str, is_multipath: bool) -> str:
        """Returns what sg_persist or mpathpersist prints for the keys or for the reservation."""
        kind = "Write Exclusive, registrants only"
        if action == "read-keys" and self.keys:
            text = "\t" * is_multipath + f"{len(self.keys)} registered reservation "
            text += "key follows:" if len(self.keys) == 1 else "keys follow:"
            text += "".join(f"\n    {key:#x}" for key in self.keys.values())
        elif action == "read-keys":
            text = "\t0 registered reservation key." if is_multipath else "there are NO registered reservation keys"
        elif self.holder is None:
            text = "there is NO reservation held" + " " * is_multipath
        elif is_multipath:
            text = f"Reservation follows:\n   Key = {self.keys[self.holder]:#x}\n  scope = LU_SCOPE, type = {kind}"
        else:
            text = f"Reservation follows:\n    Key={self.keys[self.holder]:#x}\n    scope: LU_SCOPE,  type: {kind}"
        return f"  PR generation={self.generation:#x}, {text}\n"


SHARED_DISKS = [SharedDisk(facts) for facts in DISKS]


# Each change of what a node can write: the node, the path, and whether it can write now.
ACCESS_CHANGES: "list[tuple[str, str, bool]]" = []


def read_disk_call(words: "list[str]") -> "tuple[str, str, int, int]":
    """Returns the device, the action and both keys of a call. Raises an error for all that the disks do not play."""
    actions = {"k": "read-keys", "r": "read-reservation", "G": "register", "I": "register-ignore", "R": "reserve"}
    actions.update(P="preempt", A="preempt-abort")
    names = {"i": "in", "o": "out", "n": "no-inquiry", "y": "readonly", "Z": "param-aptpl", **actions}
    names.update(d="device=", K="param-rk=", S="param-sark=", T="prout-type=")
    letters = "".join(letter + ":" * name.endswith("=") for letter, name in names.items())
    pairs, operands = getopt.gnu_getopt(words[1:], letters, list(names.values()))
    given = {names.get(option[1:], option[2:]).rstrip("="): value for option, value in pairs}
    (name,) = [*operands, given["device"]] if "device" in given else operands
    if words[0] == "sg_turs" and not given:
        return name, "test", 0, 0
    (action,) = [it for it in actions.values() if it in given]
    key, other_key = (int(given.get(it, "0"), 16) for it in ("param-rk", "param-sark"))
    is_read = action.startswith("read")
    is_typed = is_read or action.startswith("register") or given.get("prout-type") == "5"
    if ("in" in given, "out" in given) != (is_read, not is_read) or not is_typed or words[0] == "sg_turs":
        raise ValueError(action)
    return name, action, key, other_key


def ask_disk(words: "list[str]") -> "dict[str, Any]":
    """Does what sg3_utils 1.46 and multipath-tools 0.9.4 do."""
    name, action, key, other_key = read_disk_call(words)
    (disk,) = [it for it in SHARED_DISKS if name in (*it.paths, it.multipath)]
    paths = [path for path in disk.working_paths(NODE) if name in (path, disk.multipath)]
    is_multipath, is_read = words[0] == "mpathpersist", action.startswith("read")
    if is_multipath and (name != disk.multipath or not paths):
        return {"stderr": "Persistent Reserve command failed\n", "exit": 13}
    if not paths:
        # The real tools succeed here, and print their empty buffer as if the disk had filled it.
        empty = SharedDisk({"paths": [], "registered": []}).describe(action, is_multipath)
        return {"stdout": empty * is_read, "stderr": "transport: Host_status=0x0e [DID_TRANSPORT_DISRUPTED]\n"}
    if is_read or action == "test":
        return {"stdout": disk.describe(action, is_multipath) * is_read}
    is_configured = int(NODE_KEYS[NODE], 16) in (key, other_key) or (action, other_key) == ("register-ignore", 0)
    if is_multipath and not is_configured:
        return {"stdout": "PR out: command failed\n", "stderr": "configured reservation key doesn't match\n", "exit": 1}
    # Only mpathpersist registers all paths.
    paths = paths if is_multipath and action.startswith("register") else paths[:1]
    results = [disk.change(path, action, key, other_key) for path in paths]
    return {} if all(results) else {"stderr": "PR out: Reservation conflict\n", "exit": 11 if is_multipath else 24}


def write_access() -> "dict[tuple[str, str], bool]":
    """Returns for each node and path whether the node can write there."""
    return {(node, path): it.can_write(node, path) for it in SHARED_DISKS for node in NODE_KEYS for path in it.paths}


def respond_as_disks(device: Device, words: "list[str]") -> "dict[str, Any]":
    """Answers from the table if it has a row for the call, and otherwise from the disks."""
    request = " ".join(words)
    if words[0] in ("sg_persist", "mpathpersist") and "-V" not in words:
        device.doubt = ""
    row = next((it for it in device.rows if it["request"] == request and it["used"] != it.get("times")), None)
    if words[0] not in ("sg_persist", "sg_turs", "mpathpersist") or (row and row["answer"] != "(the disks answer)"):
        return respond_as_program(device, words)
    with device.lock:
        device.log.append(request)
        now = device.last_request = time.monotonic()
        if row:
            row["used"] += 1
        before, open_paths = write_access(), [path for it in SHARED_DISKS if not it.holder for path in it.paths]
        try:
            result = ask_disk(words)
        except (ValueError, getopt.GetoptError):
            device.not_understood.append(request)
            return {"exit": 1}
        after = write_access()
        for (node, path), can_write in after.items():
            # A new reservation has to shut out the nodes that have no key.
            if can_write != before[node, path] and path not in open_paths:
                ACCESS_CHANGES.append((node, path, can_write))
        for plug in PLUGS:
            state = "on" if any(after[node, path] for node, path in after if node == plug) else "off"
            if state != device.history(plug)[-1]:
                device.orders.append([(now, plug, state)])
        return result


def play_reservations(device: Device) -> None:
    """Plays the disks through their tools. A plug is a node, which is on while it can write to any disk."""
    device.doubt = "the agent has not asked any disk for its keys"
    as_tools(respond_as_disks)(device)


def stray_access(run: AgentRun, device: Device) -> str:
    """No action may change what another node can write, not even for one path or for a moment."""
    for node, path, can_write in ACCESS_CHANGES:
        if node not in ASKED or ACTION in ("status", "monitor"):
            what = f"let {node} write to {path}" if can_write else f"cut {node} off from {path}"
            return f"{ACTION} of {','.join(ASKED)} has {what}, which nobody asked for."
    return ""


def partial_unfencing(run: AgentRun, device: Device) -> str:
    """After a successful `on`, the node has its own key on each working path, and each disk has a reservation."""
    for disk in SHARED_DISKS if run.code == 0 else []:
        for path in disk.working_paths(NODE):
            if disk.keys.get((NODE, path)) != int(NODE_KEYS[NODE], 16):
                return f"on reported success, but {NODE} is not registered with its own key on {path}."
            if disk.holder is None:
                return f"on reported success, but {path} has no reservation, so every node can write to it."
    return ""
