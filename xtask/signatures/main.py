#!/usr/bin/env python3
"""Generates the signatures of agents' errors, or measures them on another release of the agents.

Each run is kept, so the same command goes on after an interruption.
"""

import argparse
import json
import random
import re
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import table
from experiments import CONTROL, EXPERIMENTS, Agent, Experiment, Lab, Run, experiments_for, find_agents, save

TABLE = Path(__file__).resolve().parents[2] / "suites/check/signatures.tsv"
# The newest agents are not compiled, and their fence_ibmz does not run with their urllib3. The installed ones teach
# in their place, and so are not measured.
INSTALLED_TEACHERS = {"fence_ibmz", "fence_xvm"}
SHORT_LIST_MAX = 5
# A report shows a limited number of fencings.
RUNS_PER_LOG = 150
SYMPTOMS = {"agent-crashed", "no-session", "object-unknown", "status-unreadable"}
DEBUGGING = re.compile(r"^[\d-]+ [\d:,]+ (?:DEBUG|INFO):.*?(?=^[\d-]+ [\d:,]+ |\Z)", re.MULTILINE | re.DOTALL)


def play(lab: Lab, plan: dict[Agent, list[Experiment]], jobs: int) -> list[Run]:
    """Play the experiments of each agent that works on its healthy device."""

    def play_agent(agent: Agent) -> list[Run]:
        control = lab.run(agent, CONTROL)
        runs = [lab.run(agent, experiment) for experiment in plan[agent] if control.exit == 0]
        result = f"{sum(run.has_failed for run in runs)} failures" if runs else "does not work on the healthy device"
        sys.stderr.write(f"{agent.program.name} on {agent.device}: {result}\n")
        return [control, *runs]

    with ThreadPoolExecutor(jobs) as pool:
        return [run for runs in pool.map(play_agent, plan) for run in runs]


def log_of(number: int, run: Run) -> str:
    """Return what Pacemaker logs for a run that is not verbose."""
    start, pid = f"Mar {1 + number // 24:02} {number % 24:02}:00:00 alder pacemaker-fenced[9]:", 1000 + number
    said = DEBUGGING.sub("", run.stderr).splitlines()
    lines = [f"warning: {run.agent.program.name}[{pid}] stderr: [ {line} ]" for line in said]
    lines.append(f"error: Operation 'off' [{pid}] targeting n{number} using d{number} returned 1")
    return "".join(f"{start} {line}\n" for line in lines)


def named_causes(fencelab: Path, runs: list[Run]) -> list[set[str]]:
    """Return the causes that `fencelab check` names for each run."""
    with tempfile.NamedTemporaryFile("w", suffix=".log") as log:
        log.writelines(log_of(number, run) for number, run in enumerate(runs))
        log.flush()
        report = json.loads(subprocess.run([fencelab, "check", log.name, "--json"], capture_output=True).stdout)

    causes = {fencing["target"]: fencing["causes"] for fencing in report["fencings"]}
    return [
        {name for cause in causes[f"n{number}"] for name in cause.get("candidates") or [cause["kind"]]}
        for number in range(len(runs))
    ]


def grade(cause: str, named: set[str]) -> str:
    """Return how good an answer is."""
    if cause not in named:
        return "false" if named - SYMPTOMS else "no cause"
    if len(named) == 1:
        return "exact"
    return "short list" if len(named) <= SHORT_LIST_MAX else "long list"


def measure(fencelab: Path, runs: list[Run]) -> bool:
    """Print how well the failures are explained, and return whether 9 of 10 are, and none falsely."""
    failures = [run for run in runs if run.has_failed]
    grades: Counter[str] = Counter()
    for start in range(0, len(failures), RUNS_PER_LOG):
        part = failures[start : start + RUNS_PER_LOG]
        for run, named in zip(part, named_causes(fencelab, part)):
            result = grade(run.experiment.cause, named)
            grades[result] += 1
            if result not in ("exact", "short list"):
                print(f"{result}: {run.agent.program.name}, {run.experiment.name}: {' '.join(sorted(named))}")

    print(f"{len(failures)} failures:", ", ".join(f"{count} {name}" for name, count in grades.most_common()))
    return not grades["false"] and 10 * (grades["exact"] + grades["short list"]) >= 9 * len(failures) > 0


def draw(agents: list[Agent], count: int, seed: int) -> dict[Agent, list[Experiment]]:
    """Draw pairs of an agent and an experiment."""
    pairs = [(agent, it) for agent in agents for it in experiments_for(agent) if it in EXPERIMENTS]
    plan: dict[Agent, list[Experiment]] = {}
    for agent, experiment in random.Random(seed).sample(pairs, min(count, len(pairs))):
        plan.setdefault(agent, []).append(experiment)
    return plan


def main() -> int:
    """Do one of the two steps, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("step", choices=["generate", "measure"])
    parser.add_argument("program", type=Path, help="the path of fencelab")
    parser.add_argument("agents", type=Path, help="the folder of the agents; for generate, that of newest-agents.sh")
    parser.add_argument("results", type=Path, help="the folder that keeps the runs of these agents")
    parser.add_argument("--sample", type=int, default=120, help="the number of experiments that measure draws")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=4)
    given = parser.parse_args()

    lab = Lab(given.program.resolve(), given.results.resolve())
    agents = [it for it in find_agents(lab.fencelab, given.agents.resolve()) if INSTALLED_TEACHERS.isdisjoint(it.names)]
    if given.step == "measure":
        return 0 if measure(lab.fencelab, play(lab, draw(agents, given.sample, given.seed), given.jobs)) else 1

    agents += [it for it in find_agents(lab.fencelab, Path("/usr/sbin")) if INSTALLED_TEACHERS & set(it.names)]
    runs = play(lab, {agent: experiments_for(agent) for agent in agents}, given.jobs)
    failures = [run for run in runs if run.has_failed]
    taught = len({run.agent for run in failures})
    if 4 * taught <= 3 * len(agents):
        sys.exit(f"Only {taught} of {len(agents)} agents work here, so the table stays. See the runs in {lab.results}.")
    save(TABLE, table.generate(runs, (given.agents / "version").read_text().strip()))
    print(f"Wrote {TABLE.name} from {len(failures)} failures of {taught} agents.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
