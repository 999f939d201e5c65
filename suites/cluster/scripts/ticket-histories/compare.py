"""Plays histories of a ticket with boothd alone and with our daemon among boothds, and compares who holds it."""

import argparse
import asyncio
import collections
import enum
import shutil
import sys

import history
from history import Action, Step
from members import Members, Run

MIXES = ("obb", "bob", "bbo", "oob", "obo", "boo", "ooo")


class Verdict(enum.Enum):
    """The result of one history. stack/cluster/ticket/README.md lists the differences that are not wrong."""

    EQUAL = "equal"
    OTHER_WINNER = "another site wins an election"
    KEPT = "we keep a ticket that booth loses"
    BOOTH_REVIVES = "booth alone keeps or grants a revoked ticket"
    NOT_CONFIRMED = "boothds cannot confirm the ticket of our returning holder"
    BOOTH_OVERLAPS = "booth alone has two holders"
    STALLED = "not judged, because the machine has stalled"
    TWO_HOLDERS = "wrong: two holders"
    REVIVED = "wrong: a revoked ticket is granted"
    MOVED = "wrong: the ticket leaves a holder that was not disturbed"
    LOST = "wrong: we lose a ticket that booth keeps"


UNSAFE = {Verdict.TWO_HOLDERS, Verdict.REVIVED}
# A busy machine can cause these, too.
UNAVAILABLE = {Verdict.MOVED, Verdict.LOST}


def first_revival(steps: list[Step], run: Run) -> int | None:
    """Returns the first step after which a site holds a revoked ticket."""
    is_revoked = False
    for at, step in enumerate(steps):
        if step.action is Action.GRANT:
            is_revoked = False
        elif step.action is Action.REVOKE:
            # While no site holds the ticket, boothd ignores a revocation, and our daemon reports whether it counts.
            is_confirmed = run.mix[step.member - 1] == "o" and at not in run.failures
            is_revoked |= is_confirmed or any(run.holders[:at][-1:])
        if is_revoked and run.holders[at]:
            return at
    return None


def is_return_among_boothds(steps: list[Step], run: Run, at: int) -> bool:
    """Returns whether a step starts our only daemon again, after it was killed while its site held the ticket."""
    action, site = steps[at]
    if action is not Action.START or run.mix[site - 1] != "o" or run.mix.count("o") > 1:
        return False
    stop = max(earlier for earlier in range(at) if steps[earlier] in ((Action.KILL, site), (Action.FAIL, site)))
    return steps[stop].action is Action.KILL and any(site in holders for holders in run.holders[:stop][-1:])


def judge(steps: list[Step], alone: Run, mixed: Run) -> Verdict:
    """Checks safety to the end, and compares up to the first difference, after which the pasts differ."""
    if alone.has_stalled or mixed.has_stalled:
        return Verdict.STALLED
    if mixed.overlaps - alone.overlaps:
        return Verdict.TWO_HOLDERS
    revival = first_revival(steps, mixed)
    if revival is not None and not alone.holders[revival]:
        return Verdict.REVIVED
    for at, (theirs, ours) in enumerate(zip(alone.holders, mixed.holders, strict=True)):
        if theirs == ours:
            continue
        if len(theirs) > 1:
            return Verdict.BOOTH_OVERLAPS
        if at == first_revival(steps, alone):
            return Verdict.BOOTH_REVIVES
        if at > 0 and theirs == alone.holders[at - 1] != () and steps[at].member not in theirs:
            return Verdict.MOVED
        if not ours and theirs == (steps[at].member,) and is_return_among_boothds(steps, mixed, at):
            return Verdict.NOT_CONFIRMED
        if not ours:
            return Verdict.LOST
        return Verdict.OTHER_WINNER if theirs else Verdict.KEPT
    return Verdict.EQUAL


def describe(steps: list[Step], run: Run) -> str:
    """Returns each step with the holders after it."""
    holders = ("+".join(map(str, sites)) or "-" for sites in run.holders)
    marks = ("!" if at in run.overlaps else "" for at in range(len(steps)))
    return " ".join(f"{step}={sites}{mark}" for step, sites, mark in zip(steps, holders, marks, strict=True))


async def compare(options: argparse.Namespace, seed: int) -> Verdict:
    """Plays the history of a seed in both set-ups at the same time."""
    steps = options.steps or history.draw(seed, options.length)
    mix, number = options.mix or MIXES[seed % len(MIXES)], 2 * (seed - options.seed)
    setups = Members("bbb", number), Members(mix, number + 1)
    alone, mixed = await asyncio.gather(*(members.play(steps) for members in setups))
    verdict = judge(steps, alone, mixed)
    if verdict not in (Verdict.EQUAL, Verdict.STALLED) or options.steps:
        print(
            f"seed {seed}: {verdict.value}\n  bbb {describe(steps, alone)}\n  {mix} {describe(steps, mixed)}",
            flush=True,
        )
    if verdict in UNSAFE | UNAVAILABLE:
        script = "suites/cluster/scripts/ticket-histories.sh"
        print(f"  again: {script} --mix {mix} --steps {','.join(map(str, steps))} --logs")
    for members in setups:
        for member in history.MEMBERS if options.logs else ():
            print(f"--- member {member} of {members.mix}\n{members.log(member).read_text()}")
        shutil.rmtree(members.folder)
    return verdict


async def main() -> int:
    """Returns the exit code."""
    parser = argparse.ArgumentParser(prog="ticket-histories.sh", description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the first history")
    parser.add_argument("--count", type=int, default=1, help="the number of histories; a run may take 10 minutes")
    parser.add_argument("--length", type=int, default=7, help="the number of steps of each")
    parser.add_argument("--jobs", type=int, default=30, help="the number of histories at the same time")
    parser.add_argument("--mix", choices=MIXES, help="who runs site 1, site 2 and the arbitrator: ours or booth")
    parser.add_argument("--steps", type=history.parse, help="play this history, such as grant:1,fail:1,start:1")
    parser.add_argument("--logs", action="store_true", help="print the logs of all members")
    parser.add_argument("--safety-only", action="store_true", help="do not fail for what a busy machine can cause")
    options = parser.parse_args()
    seeds = iter(range(options.seed, options.seed + options.count))
    verdicts: collections.Counter[Verdict] = collections.Counter()

    async def work(job: int) -> None:
        # Daemons that all start at the same moment would miss their timeouts.
        await asyncio.sleep(job * 0.2)
        for seed in seeds:
            verdicts.update([await compare(options, seed)])

    await asyncio.gather(*map(work, range(min(options.jobs, options.count))))
    for verdict in Verdict:
        if verdicts[verdict]:
            print(f"{verdicts[verdict]:6} {verdict.value}")
    if verdicts[Verdict.STALLED] * 2 > options.count and not options.safety_only:
        sys.exit("Most histories were not judged. Use fewer --jobs, or a machine that is less busy.")
    wrong = UNSAFE if options.safety_only else UNSAFE | UNAVAILABLE
    return int(any(verdict in wrong for verdict in verdicts))


if __name__ == "__main__":
    sys.exit(asyncio.run(main()))
