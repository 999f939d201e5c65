"""Notices when a busy machine may have hidden the bug."""

import time
from pathlib import Path

from device import Device


def sleep_and_measure(device: Device, pid: int) -> None:
    """Sleeps briefly, and notes how long the agent has waited for a processor, or the machine has stood still."""
    time.sleep(0.02)
    try:
        waited = int(Path(f"/proc/{pid}/schedstat").read_bytes().split()[1]) / 1e9
    except OSError:
        waited = 0.0
    now = time.monotonic()
    last_pid, last_time, last_waited = device.load_sample
    device.load_sample = (pid, now, waited)
    lost = max(waited - last_waited, now - last_time - 0.04)
    # A slow start hides nothing, and an idle machine has short waits, too.
    if pid == last_pid and device.log and lost > 0.005:
        device.held_up += lost


def hold_up_margin(device: Device, has_succeeded: bool, ended: float) -> float:
    """Returns the seconds of hold-up that can hide a bug: half of the shortest time that mattered."""
    used = [row for row in device.rows if row["used"]]
    # The agent may have missed a pause in an answer, or the time until a plug moved after its last look.
    times = [0.5 if "cut_at" in row else row.get("waits", 0) for row in used]
    times += [at - device.last_request for order in device.orders for at, _, _ in order if at <= ended]
    # A failure may be due to a timeout, and those are whole seconds.
    times.append(float("inf") if has_succeeded else 1)
    return float(min(seconds for seconds in times if seconds >= 0.02)) / 2
