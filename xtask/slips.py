#!/usr/bin/env python3
"""Makes seeded one-line slips in the installed agents of ClusterLabs and in their library.

The slips exist only in a temporary folder. Each is compared with the original, up to the first finding.

With --no-strict, only what is worse is caught, as in docs/examples/pull-request.yml. Many slips then survive, because
they do no harm. --verify hunts each of those, to show what the choice of cases has missed.
"""

import argparse
import ast
import hashlib
import json
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# One or more agents for each protocol that has one in Python. One with several devices is compared on the device that
# is named here, which takes less time and can only catch less.
AGENTS = {
    "ipmilan": "generic/ipmi-2.0", "eaton_snmp": None, "ifmib": None, "ibmblade": None, "wti": "wti/nps",
    "ilo_ssh": None, "drac5": "dell/drac5", "rsa": None, "netio": None, "hds_cb": None, "ilo": None,
    "redfish": "generic/redfish", "vmware_rest": None, "zvmip": None, "powerman": None, "amt": None, "mpath": None,
    "sbd": None, "alom": None, "rsb": None, "hpblade": None, "brocade": None, "ilo_moonshot": None,
}
LIBRARIES = ["fencing.py", "fencing_snmp.py"]
INSTALLED_LIBRARY = "/usr/share/fence"
# The share of the slips that go into the library. Each of them costs as much as several others.
LIBRARY_SHARE = 0.02
# These only describe an agent, so a slip there cannot change what it does to a node.
DESCRIBING_FUNCTIONS = {"usage", "metadata", "show_docs", "_encode_html_entities", "_join_wrap"}
DESCRIBING_LINE = re.compile(r'\s*(logging\.|docs\b|all_opt\[[^]]*\]( = \{|\["(help|shortdesc|order)"\]))')
# The library's handler only closes standard output, which matters only on a full disk.
CLOSING_LINE = "atexit.register(atexit_handler)"
SWAPS = [
    ("==", "!="), (" not in ", " in "), (" and ", " or "), (">=", "<"), (" > ", " <= "), ("True", "False"),
    ('"on"', '"off"'), (" + 1", " - 1"), ("--power-timeout", "--shell-timeout"), ("--login-timeout", "--shell-timeout"),
]


@dataclass(frozen=True)
class Slip:
    """One line of a file, before and after the mistake."""

    file: str
    line: int
    before: str
    after: str


def variations(node: ast.stmt, text: str) -> Iterator[str]:
    """Returns the slips in the first line of a statement."""
    indentation = text[: len(text) - len(text.lstrip())]
    for one, other in SWAPS:
        if one in text:
            yield text.replace(one, other, 1)
        elif other in text and other != " in ":
            yield text.replace(other, one, 1)
    if isinstance(node, (ast.If, ast.While)) and (head := re.fullmatch(r"(\s*(?:if|elif|while)) (.*):\s*", text)):
        yield f"{head[1]} not ({head[2]}):"
    if isinstance(node, (ast.Expr, ast.Assign, ast.AugAssign, ast.Raise, ast.Return, ast.Break, ast.Continue)):
        yield indentation + "pass"
    for part in ast.walk(node):
        if isinstance(part, ast.Constant) and type(part.value) is int and part.lineno == node.lineno and text.isascii():
            yield f"{text[: part.col_offset]}{part.value + 1}{text[part.end_col_offset :]}"


def slips_of(tree: Path, file: str) -> list[Slip]:
    """Returns all slips in the functions of a file."""
    source = (tree / file).read_text()
    lines = source.split("\n")
    found = set()
    for function in ast.walk(ast.parse(source)):
        if not isinstance(function, ast.FunctionDef) or function.name in DESCRIBING_FUNCTIONS:
            continue
        for node in ast.walk(function):
            if not isinstance(node, ast.stmt) or node is function or DESCRIBING_LINE.match(lines[node.lineno - 1]):
                continue
            text = lines[node.lineno - 1]
            if text.strip() == CLOSING_LINE or (text.strip() == "return" and node is function.body[-1]):
                continue
            found |= {Slip(file, node.lineno, text, after) for after in variations(node, text) if after != text}
    return sorted(found, key=lambda slip: (slip.line, slip.after))


def apply(tree: Path, slip: Slip) -> str:
    """Returns the text of the file with the slip."""
    lines = (tree / slip.file).read_text().split("\n")
    lines[slip.line - 1] = slip.after
    return "\n".join(lines)


def changes_code(tree: Path, slip: Slip) -> bool:
    """A slip must compile, and must not be in a comment or in the documentation of a function."""

    def code(source: str) -> str:
        parsed = ast.parse(source)
        for node in ast.walk(parsed):
            if isinstance(node, ast.FunctionDef) and ast.get_docstring(node) is not None:
                node.body[0] = ast.Pass()
        return ast.dump(parsed)

    try:
        return code(apply(tree, slip)) != code((tree / slip.file).read_text())
    except SyntaxError:
        return False


def write_tree(tree: Path) -> None:
    """Turns the installed agents back into a source tree."""
    files = {f"agents/{name}/fence_{name}.py": Path(f"/usr/sbin/fence_{name}") for name in AGENTS}
    files |= {f"lib/{name}.py": Path(INSTALLED_LIBRARY, name) for name in LIBRARIES}
    for name, installed in files.items():
        text = re.sub(r"\A#!\S+", "#!@PYTHON@", installed.read_text()).replace(INSTALLED_LIBRARY, "@FENCEAGENTSLIBDIR@")
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)


def draw(tree: Path, seed: int, count: int) -> list[Slip]:
    """Draws slips in different lines. Each agent is as likely as any other."""
    generator = random.Random(seed)
    of_agents = [slips_of(tree, f"agents/{name}/fence_{name}.py") for name in AGENTS]
    of_library = [slip for name in LIBRARIES for slip in slips_of(tree, f"lib/{name}.py")]
    drawn: list[Slip] = []
    while len(drawn) < count:
        slip = generator.choice(of_library if generator.random() < LIBRARY_SHARE else generator.choice(of_agents))
        if all((other.file, other.line) != (slip.file, slip.line) for other in drawn) and changes_code(tree, slip):
            drawn.append(slip)
    return drawn


def compare(call: list[str], original: Path, slip: Slip) -> tuple[str, str]:
    """Returns what has failed the comparison, or `survives`, and the evidence."""
    with tempfile.TemporaryDirectory() as folder:
        tree, report = Path(folder, "tree"), Path(folder, "report.json")
        shutil.copytree(original, tree)
        (tree / slip.file).write_text(apply(original, slip))
        command = [*call, str(tree), f"--against={original}", "--first", f"--json={report}"]
        name = Path(slip.file).parent.name
        if name in AGENTS:
            command += [f"fence_{name}"] + [f"--device={device}" for device in [AGENTS[name]] if device]
        ended = subprocess.run(command, cwd=folder, input="", capture_output=True, text=True, check=False)
        if not report.exists():
            sys.exit(f"{slip}: fencelab ended with {ended.returncode} and wrote no report\n{ended.stderr}")
        found = json.loads(report.read_text())
    if any(part["reason"] == "interrupted" for part in found["untested"]):
        sys.exit(f"{slip}: fencelab was interrupted")
    failing = [finding for finding in found["findings"] if finding["expected"] is None]
    if ended.returncode == 0:
        remarks = [f"{finding['class']}: {finding['evidence']}" for finding in found["findings"][:1]]
        return "survives", "; ".join([line["gap"] for line in found["unreached"][:1]] + remarks)
    if failing:
        return "hardware" if failing[0]["class"] == "check-on-hardware" else "worse", failing[0]["evidence"]
    if found["troubles"]:
        # A difference that a second run did not show may be chance, so it says nothing about the slip.
        by_chance = {part["message"] for part in found["untested"] if part["reason"] == "disagreement"}
        certain = [trouble for trouble in found["troubles"] if trouble not in by_chance]
        return ("untested", certain[0]) if certain else ("survives", found["troubles"][0])
    return ("unreached", found["unreached"][0]["gap"]) if found["unreached"] else ("untested", ended.stdout[-200:])


def compare_once(call: list[str], original: Path, slip: Slip, results: Path) -> tuple[str, str]:
    """Returns the result that the folder `results` has kept, or else compares."""
    key = repr((call[1:], slip, apply(original, slip)))
    file = results / f"{hashlib.sha256(key.encode()).hexdigest()[:16]}.json"
    if not file.exists():
        file.with_suffix(".new").write_text(json.dumps(compare(call, original, slip)))
        file.with_suffix(".new").replace(file)
    result, evidence = json.loads(file.read_text())
    return result, evidence


def main() -> int:
    """Prints the result of each slip, and fails if one is missed, or if over one of ten survives --strict."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda path: Path(path).resolve(), help="the path of fencelab")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=200)
    parser.add_argument("--jobs", type=int, default=4, help="the number of comparisons at once")
    parser.add_argument("--only", type=int, nargs="+", metavar="NUMBER", help="run only the slips of these numbers")
    parser.add_argument("--strict", action=argparse.BooleanOptionalAction, default=True)
    parser.add_argument("--verify", action="store_true", help="a survivor that `fencelab hunt` catches is `missed`")
    parser.add_argument("--results", type=Path, help="the folder that keeps the results of each build")
    arguments = parser.parse_args()
    flags = ["--strict"] if arguments.strict else []
    build = hashlib.sha256(arguments.program.read_bytes()).hexdigest()[:12]

    with tempfile.TemporaryDirectory() as folder:
        original, kept = Path(folder, "original"), (arguments.results or Path(folder)) / build
        kept.mkdir(parents=True, exist_ok=True)
        write_tree(original)
        slips = list(enumerate(draw(original, arguments.seed, arguments.count), 1))

        def run(numbered: tuple[int, Slip]) -> str:
            (number, slip), start = numbered, time.monotonic()
            result, evidence = compare_once([str(arguments.program), "test", *flags], original, slip, kept)
            if result == "survives" and arguments.verify:
                hunted, why = compare_once([str(arguments.program), "hunt"], original, slip, kept)
                if hunted == "worse":
                    result, evidence = "missed", why
            place = f"{Path(slip.file).name}:{slip.line}"
            print(f"{number} {result} {time.monotonic() - start:.0f} s {place}\n  - {slip.before.strip()}\n"
                  f"  + {slip.after.strip()}\n  {evidence[:200]!r}", flush=True)
            return result

        with ThreadPoolExecutor(arguments.jobs) as pool:
            results = Counter(pool.map(run, [it for it in slips if not arguments.only or it[0] in arguments.only]))
    print(", ".join(f"{count} {result}" for result, count in results.most_common()))
    # Nobody has taken out the slips that are equivalent, so this is stricter than the aim.
    has_too_many = arguments.strict and results["survives"] * 10 > results.total()
    return 1 if has_too_many or results["missed"] else 0


if __name__ == "__main__":
    sys.exit(main())
