#!/usr/bin/env python3
"""Runs the check of docs/examples/pull-request.yml on merged pull requests of fence-agents and on reverted fixes.

It only reads the clone. The first python3 on PATH should have the SDKs of the clouds, or the check installs them.
"""

import argparse
import hashlib
import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

CHECK = Path(__file__).resolve().parent.parent / "packaging/ci/test.sh"
# These are model-labelled, from the diffs. Any other pull request that adds no agent counts as good.
REGRESSIONS = {640, 654, 656}
FIXES = {
    "cdu": "44f4303a", "gce": "fbcfcbe0", "ibm_vpc": "293b3961", "lpar": "16ef08ed", "mpath": "99c5c328",
    "nutanix_ahv": "03c599c9", "redfish": "755627fa", "rhevm": "bdf23a5f", "sbd": "f37e5ba0", "scsi": "cb57f1c2",
    "vmware_rest": "0296bc85", "vmware_soap": "116fb7d1",
}
# A pull request that was merged by a rebase has no number in its subject.
REBASED = {"8cca52e1": 650}
MEDIAN_SECONDS = 30
MOST_SECONDS = 240


@dataclass(frozen=True)
class Change:
    """A commit, or its revert. A new agent is neither good nor bad."""

    name: str
    commit: str
    kind: Literal["good", "regression", "new agent", "revert"]


@dataclass(frozen=True)
class Result:
    """What the check has said about a change."""

    exit_code: int
    seconds: float
    cases: int
    remark: str


def git(folder: Path, *words: str) -> str:
    """Returns the output of a command of git."""
    identity = ["-c", "user.name=campaign", "-c", "user.email=campaign@example.org", "-c", "commit.gpgSign=false"]
    ended = subprocess.run(["git", "-C", str(folder), *identity, *words], capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        sys.exit(f"git {words[0]} failed in {folder}; name a full clone of fence-agents\n{ended.stderr}")
    return ended.stdout


def pull_requests(clone: Path, numbers: range) -> list[Change]:
    """Returns those that touch an agent or the library, the newest first."""
    changes = []
    for line in git(clone, "log", "--first-parent", "--format=%H %s", "--", "agents", "lib").splitlines():
        commit, _, subject = line.partition(" ")
        named = re.search(r"^Merge pull request #(\d+)|\(#(\d+)\)$", subject)
        number = int(named[1] or named[2]) if named else REBASED.get(commit[:8], -1)
        if number not in numbers:
            continue

        if git(clone, "diff", "--name-only", "--diff-filter=A", f"{commit}^", commit, "--", "agents/*/fence_*"):
            changes.append(Change(str(number), commit, "new agent"))
        else:
            changes.append(Change(str(number), commit, "regression" if number in REGRESSIONS else "good"))
    return changes


def processor_seconds() -> float:
    """Returns the time of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def check(program: Path, clone: Path, change: Change, kept: Path) -> Result:
    """Runs the workflow's script on a change, and leaves its output and its reports in `kept`."""
    with tempfile.TemporaryDirectory() as folder, (kept / "output.txt").open("w") as output:
        tree = Path(folder, "fence-agents")
        git(clone, "clone", "--shared", "--no-checkout", ".", str(tree))
        git(tree, "checkout", "--detach", change.commit)
        if change.kind == "revert":
            git(tree, "revert", "--no-edit", "HEAD")

        Path(folder, "fencelab").symlink_to(program)
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("FENCELAB_", "GITHUB_"))}
        variables |= {"PATH": f"{folder}:{os.environ['PATH']}", "FENCELAB_AGENT": ".", "FENCELAB_AGAINST": "HEAD^"}
        before = processor_seconds()
        code = subprocess.call([CHECK], cwd=tree, env=variables, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        seconds = processor_seconds() - before

        if not (tree / "fencelab-report/report.json").exists():
            sys.exit(f"{change.name}: the check ended with {code} and wrote no report; see {output.name}")
        shutil.copytree(tree / "fencelab-report", kept, dirs_exist_ok=True)

    report = json.loads((kept / "report.json").read_text())
    if any(part["reason"] == "interrupted" for part in report["untested"]):
        sys.exit(f"{change.name}: the check was interrupted; run the campaign again to go on")

    remarks = []
    for finding in report["findings"]:
        if finding["expected"] is None:
            place = finding.get("place")
            remarks.append((f"{Path(place['path']).name}:{place['line']}: " if place else "") + finding["evidence"])
    remarks += report["troubles"] + [omitted["reason"] for omitted in report["omitted"]]
    return Result(code, seconds, report["cases"], remarks[0] if remarks else "")


def result_of(program: Path, clone: Path, change: Change, kept: Path) -> Result:
    """Returns the result of an earlier run, or else checks the change."""
    file = kept / "result.json"
    if not file.exists():
        kept.mkdir(parents=True, exist_ok=True)
        file.with_suffix(".new").write_text(json.dumps(asdict(check(program, clone, change, kept))))
        file.with_suffix(".new").replace(file)
    return Result(**json.loads(file.read_text()))


def summarize(results: dict[Change, Result]) -> bool:
    """Prints both kinds of error and the times, and returns whether the errors are within the aims."""
    good = [change for change in results if change.kind == "good"]
    bad = [change for change in results if change.kind in ("regression", "revert")]
    wrongly_red = [change for change in good if results[change].exit_code != 0]
    # A check that breaks down is red, but has caught nothing.
    missed = [change for change in bad if results[change].exit_code != 1]

    print(f"\nGood changes that are red: {len(wrongly_red)} of {len(good)}", *(it.name for it in wrongly_red))
    print(f"Bad changes that are not caught: {len(missed)} of {len(bad)}", *(it.name for it in missed))
    print("Without any case:", " ".join(it.name for it in results if results[it].cases == 0) or "none")
    for title, is_revert in [("Pull requests", False), ("Reverted fixes", True)]:
        if seconds := [results[it].seconds for it in results if (it.kind == "revert") == is_revert]:
            print(f"{title}: median {statistics.median(seconds):.0f} processor seconds (aim: {MEDIAN_SECONDS}), "
                  f"at most {max(seconds):.0f} (aim: {MOST_SECONDS})")

    has_regressions = all(change.kind != "regression" for change in missed)
    return len(wrongly_red) * 20 <= len(good) and len(missed) * 10 <= len(bad) and has_regressions


def main() -> int:
    """Fails if more than 1 of 20 good changes is red, or a regression or more than 1 of 10 bad changes is not."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda path: Path(path).resolve(), help="the path of fencelab")
    parser.add_argument("clone", type=Path, help="a clone of ClusterLabs/fence-agents")
    parser.add_argument("--results", type=Path, required=True, help="the folder that keeps the results of each build")
    parser.add_argument("--first", type=int, default=613, help="the number of the first pull request")
    parser.add_argument("--last", type=int, default=656, help="the number of the last one")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="run only these, such as 626 or revert-cdu")
    arguments = parser.parse_args()

    changes = pull_requests(arguments.clone, range(arguments.first, arguments.last + 1))
    changes += [Change(f"revert-{agent}", commit, "revert") for agent, commit in FIXES.items()]
    if unknown := set(arguments.only or []) - {change.name for change in changes}:
        parser.error(f"there is no change {min(unknown)}; there is: {' '.join(change.name for change in changes)}")

    folder = arguments.results / hashlib.sha256(arguments.program.read_bytes() + CHECK.read_bytes()).hexdigest()[:12]
    print(f"The results are kept in {folder}.", flush=True)
    results = {}
    for change in changes:
        if not arguments.only or change.name in arguments.only:
            result = results[change] = result_of(arguments.program, arguments.clone, change, folder / change.name)
            print(f"{change.name:18} {change.kind:10} exit {result.exit_code} {result.seconds:4.0f} s "
                  f"{result.cases:5} cases  {result.remark[:120]!r}", flush=True)
    return 0 if summarize(results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("interrupted; run the campaign again to go on")
