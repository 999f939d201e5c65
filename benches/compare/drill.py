#!/usr/bin/env python3
"""Measures the time and the memory of a command that drills a cluster. Run it on an idle machine.

Usage: drill.py COMMAND...
"""

import resource
import subprocess
import sys
import time
from pathlib import Path


def available_megabytes() -> int:
    """Reads the memory of the whole machine, because the nodes also keep files and queues in it."""
    lines = Path("/proc/meminfo").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("MemAvailable:")) // 1000


def main() -> int:
    """Runs the command, prints the figures, and returns its exit code."""
    before = least = available_megabytes()
    begun = time.monotonic()
    with subprocess.Popen(sys.argv[1:]) as drill:
        while drill.poll() is None:
            least = min(least, available_megabytes())
            time.sleep(0.5)

    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds, processor_seconds = time.monotonic() - begun, usage.ru_utime + usage.ru_stime
    print(f"{seconds:.0f} s, {processor_seconds:.0f} processor seconds, {before - least} MB")
    return drill.returncode


if __name__ == "__main__":
    sys.exit(main())
