"""Run a command until standard input ends.

The test's process holds the other end of that pipe. The kernel closes it however that process ends, even
by SIGKILL, so no device outlives its test.
"""

import os
import subprocess
import sys
import threading


def _stop_at_end_of_input(child: "subprocess.Popen[bytes]") -> None:
    # Reading `sys.stdin` would hold its lock, which would break the shutdown of the interpreter.
    os.read(0, 1)
    child.terminate()


def _main() -> int:
    child = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL)
    threading.Thread(target=_stop_at_end_of_input, args=(child,), daemon=True).start()
    return child.wait()


if __name__ == "__main__":
    sys.exit(_main())
