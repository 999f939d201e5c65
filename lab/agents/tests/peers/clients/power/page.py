"""Checks lab/agents/tests/peers/clients/power/README.md against the table of pairs and the installed drivers."""

import re

from bench import HERE

PAGE = HERE / "README.md"


def rows(pairs):
    """Returns the beginning of the page's row for each driver."""
    devices = {}
    for pair in pairs:
        title = f"{pair.device} ({pair.shape})" if pair.shape else pair.device
        devices.setdefault(pair.driver, {})[title] = None
    return [f"| `{driver}` | {', '.join(titles)} |" for driver, titles in devices.items()]


def check(client, pairs, drivers):
    section = next(part for part in PAGE.read_text().split("\n## ") if part.lower().startswith(client))
    works, left_out = section.split("| left out |")
    expected = rows(pairs)
    assert re.findall(r"(?m)^\| `[^|]*\|[^|]*\|", works) == expected, "\n".join([f"{PAGE} must list:", *expected])
    # A name may end with a star.
    patterns = [name.replace("*", ".*") for name in re.findall(r"`([\w*-]+)`", left_out)]
    unpaired = set(drivers) - {pair.driver for pair in pairs}
    missing = [driver for driver in sorted(unpaired) if not any(re.fullmatch(name, driver) for name in patterns)]
    assert not missing, f"{PAGE} does not say why these are left out: {missing}"
