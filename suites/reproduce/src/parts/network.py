"""The network namespace that keeps an agent from each real device, cloud and metadata service."""

import contextlib
import ctypes
import fcntl
import os
import pwd
import socket
import struct
from collections.abc import Callable
from pathlib import Path

from device import Device


def call_libc(name: str, *arguments: "str | int | None") -> None:
    """Makes a system call that Python 3.6 has no function for."""
    values = [ctypes.c_ulong(it) if isinstance(it, int) else it and os.fsencode(it) for it in arguments]
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*values) != 0:
        raise OSError(f"{name}: {os.strerror(ctypes.get_errno())}")


def bind_file(source: str, target: str) -> None:
    """Shows a file or a folder at another path."""
    if not Path(target).exists():
        Path(target).parent.mkdir(parents=True, exist_ok=True)
        Path(target).touch()
    call_libc("mount", source, target, None, 0x1000, None)  # MS_BIND


def leave_network(user: int, group: int) -> None:
    """Moves this process into a new network that has only loopback, with mounts of its own. It has these ids there."""
    uid_map, gid_map = f"{user} {os.geteuid()} 1", f"{group} {os.getegid()} 1"
    call_libc("unshare", 0x10000000 | 0x40000000)  # CLONE_NEWUSER, CLONE_NEWNET
    for name, text in [("setgroups", "deny"), ("uid_map", uid_map), ("gid_map", gid_map)]:
        Path("/proc/self", name).write_text(text, encoding="ascii")
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS, IFF_UP
    call_libc("unshare", 0x20000)  # CLONE_NEWNS
    call_libc("mount", None, "/", None, 0x4000 | 0x40000, None)  # MS_REC, MS_PRIVATE


def replace_home(folder: Path) -> None:
    """Keeps the user's settings and keys from tools that look up the home in the password file, as ssh does."""
    with contextlib.suppress(KeyError, PermissionError):
        user = pwd.getpwuid(os.geteuid())
        entry = f"{user.pw_name}:x:{user.pw_uid}:{user.pw_gid}::{folder}:/bin/sh\n"
        (folder / "passwd").write_bytes(os.fsencode(entry) + Path("/etc/passwd").read_bytes())
        bind_file(str(folder / "passwd"), "/etc/passwd")
        # A directory service may answer before that file is read.
        if Path(user.pw_dir, ".ssh").is_dir():
            call_libc("mount", "tmpfs", f"{user.pw_dir}/.ssh", "tmpfs", 0, None)


def at_port(port: int, play: "Callable[[Device], None]") -> "Callable[[Device], None]":
    """Plays a device at its usual port, for an agent that takes no other."""

    def play_there(device: Device) -> None:
        device.port = port
        play(device)

    return play_there


def without_network(play: "Callable[[Device], None]") -> "Callable[[Device], None]":
    """Plays a device where the agent can reach no other host. If that cannot be had, the agent is not started."""

    def leave_and_play(device: Device) -> None:
        has_network = [name for _, name in socket.if_nameindex()] != ["lo"]
        try:
            leave_network(os.geteuid(), os.getegid())
            replace_home(device.folder)
        except (OSError, AttributeError) as error:
            if has_network:
                print("Allow user namespaces, or run this file with only loopback, as in `docker run --network none`.")
                print(f"CANNOT TELL: the network cannot be left ({error}), so the agent was not started.")
                raise SystemExit(2) from error
        play(device)

    return leave_and_play
