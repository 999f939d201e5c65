"""Find the program ``fencelab``."""

import shutil
import sysconfig
from pathlib import Path

from ._errors import FencelabError


def find() -> str:
    """Return the path of the program: the one that was installed with this module, else the first in PATH."""
    own = Path(sysconfig.get_path("scripts")) / "fencelab"
    if own.is_file():
        return str(own)
    found = shutil.which("fencelab")
    if found is None:
        message = f"the program fencelab is neither {own} nor in PATH; the wheel of fencelab installs both"
        raise FencelabError(message)
    return found
