"""The first statements of each reproducer. They come before its other imports, which may fail."""

import os
import sys
from typing import Any


def cannot_run(*error: Any) -> None:
    """Ends after an unexpected error. Python itself would exit with 1, which means that the bug is there."""
    try:
        sys.__excepthook__(*error)
        print(f"CANNOT TELL: this file cannot run here: {error[1]!a}", flush=True)
    finally:
        os._exit(2)


sys.excepthook = cannot_run
