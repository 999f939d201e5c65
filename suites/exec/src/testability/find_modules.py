"""Prints those of the modules in its arguments that this interpreter cannot find. It imports only their parents.

The first argument lists further folders to search.
"""

import importlib.util
import sys

sys.path[:0] = sys.argv[1].split(":")
for name in sys.argv[2:]:
    try:
        is_found = importlib.util.find_spec(name) is not None
    except ImportError:
        is_found = False
    if not is_found:
        print(name)
