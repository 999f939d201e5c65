"""The namespaces in which an agent can reach neither a network, nor a disk, nor the `/run` of this machine."""

import os
from collections.abc import Callable
from pathlib import Path

from device import Device
from finding import BLOCK_DEVICES, FILES
from network import bind_file, call_libc, leave_network, replace_home
from run import fill_in_call


def enter_namespaces() -> None:
    """Moves this process into new namespaces, whose only network is a loopback of their own."""
    leave_network(0, 0)
    # The agent is root here. Without capabilities, it cannot take away what covers the real files.
    for capability in range(int(Path("/proc/sys/kernel/cap_last_cap").read_text("ascii")) + 1):
        call_libc("prctl", 24, capability, 0, 0, 0)  # PR_CAPBSET_DROP


def cover_real_files() -> None:
    """Hides the devices, the runtime files and the credentials of this machine, and adds the disks."""
    # These must be opened before they are covered. O_PATH does not touch the device itself.
    only_path = 0o10000000  # O_PATH, which some builds of Python lack
    kept = {name: os.open(f"/dev/{name}", only_path) for name in ["null", "zero", "random", "urandom"]}
    nodes = sorted(filter(Path.is_block_device, Path("/dev").iterdir()), key=lambda it: "loop" not in it.name)
    if BLOCK_DEVICES and not nodes:
        raise OSError("/dev has no block device that could stand in for the disks")
    borrowed = {path: os.open(nodes[0], only_path) for path in BLOCK_DEVICES}
    for folder in {Path(it).resolve() for it in ["/dev", "/run", "/var/run", "/sys/block", "/etc/openstack"]}:
        if folder.is_dir():
            call_libc("mount", "tmpfs", str(folder), "tmpfs", 0, None)
    for name, descriptor in kept.items():
        bind_file(f"/proc/self/fd/{descriptor}", f"/dev/{name}")
    Path("/dev/shm").mkdir()
    Path("/dev/fd").symlink_to("/proc/self/fd")
    for path in filter(os.path.isfile, ["/etc/boto.cfg", "/etc/ovh.conf", "/proc/sysrq-trigger"]):
        bind_file("/dev/null", path)
    for path, descriptor in borrowed.items():
        # Only the real root can make a node. On a mount with `nodev`, a borrowed one cannot be opened.
        bind_file(f"/proc/self/fd/{descriptor}", path)
        call_libc("mount", None, path, None, 0x1000 | 0x20 | 0xF, None)  # MS_BIND, MS_REMOUNT, ro,nosuid,nodev,noexec
        if not os.statvfs(path).f_flag & os.ST_NODEV:
            raise OSError(f"{path} would lead to a real disk")


def write_files(device: Device) -> None:
    """Writes the files of the device. Some of them have its address."""
    for name, text in FILES.items():
        path = (device.folder / name).resolve()
        if not any(Path(it) in path.parents for it in ["/run", "/sys/block", str(device.folder.resolve())]):
            raise OSError(f"{path} would be a real file")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(fill_in_call(device, text), encoding="utf-8")
        path.chmod(0o700 if text.startswith("#!") else 0o600)


def in_sandbox(play: "Callable[[Device], None]") -> "Callable[[Device], None]":
    """Plays a device where the agent can reach nothing else. If that cannot be had, the agent is not started."""

    def enter_and_play(device: Device) -> None:
        try:
            enter_namespaces()
            cover_real_files()
            replace_home(device.folder)
        except (OSError, AttributeError) as error:
            print("This file needs Linux with user namespaces. `unshare -Urnm true` shows whether you have them.")
            print(f"CANNOT TELL: there is no sandbox ({error}), so the agent was not started.")
            raise SystemExit(2) from error
        play(device)
        write_files(device)

    return enter_and_play
