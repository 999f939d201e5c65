"""The rules by which a run is judged. Each returns a sentence about what the agent did wrong, or an empty text."""

import re

from device import Device
from finding import ACTION, ASKED, PASSWORD, PLUGS, SEPARATOR
from run import AgentRun


def describe_plug(plug: str, state: str) -> str:
    """Returns the words for the true state of a plug."""
    return f"the device has no plug {plug}" if state == "missing" else f"plug {plug} is {state}"


def goal_of_action() -> str:
    """Returns the state in which the action must leave the plugs."""
    return "off" if ACTION in ("off", "disable") else "on"


def false_success(run: AgentRun, device: Device) -> str:
    """After a success, each plug must be in the state that was asked for."""
    for plug in ASKED:
        state = device.history(plug, run.ended)[-1]
        if run.code == 0 and state != goal_of_action():
            return f"{ACTION} reported success, but {describe_plug(plug, state)}."
    return ""


def false_reboot(run: AgentRun, device: Device) -> str:
    """Before a reboot succeeds, each plug must have been off."""
    for plug in ASKED:
        if run.code == 0 and "off" not in device.history(plug, run.ended):
            return f"reboot reported success, but plug {plug} was never off."
    return ""


def false_status(run: AgentRun, device: Device) -> str:
    """Exit code 2 means that all plugs are off, and 0 that one is on."""
    states = {plug: device.history(plug, run.ended)[-1] for plug in ASKED}
    for plug, state in states.items():
        if run.code == 2 and state != "off":
            return f"status reported off, but {describe_plug(plug, state)}."
        if run.code == 0 and "on" not in states.values():
            return f"status reported on, but {describe_plug(plug, state)}."
    return ""


def lines_about(plug: str, run: AgentRun) -> "list[str]":
    """Returns the lines of a list that begin with the name of a plug, as Pacemaker splits them."""
    start = re.compile(rf"{re.escape(plug)}($|[\s,;]|{re.escape(SEPARATOR)})")
    return [line.strip() for line in run.stdout.splitlines() if start.match(line)]


def false_list(run: AgentRun, device: Device) -> str:
    """A list may leave a state unknown, but must not have the wrong one."""
    for plug, state in PLUGS.items():
        opposite = "OFF" if state == "on" else "ON"
        if any(line.upper().endswith(SEPARATOR + opposite) for line in lines_about(plug, run)):
            return f"{ACTION} reported plug {plug} as {opposite}, but it is {state}."
    return ""


def incomplete_list(run: AgentRun, device: Device) -> str:
    """A list must have each plug once, by the name that the option `plug` takes."""
    for plug in PLUGS:
        count = len(lines_about(plug, run))
        if run.code == 0 and count != 1:
            return f"{ACTION} has {count} lines that begin with the name of plug {plug}, instead of one."
    return ""


def withheld_state(run: AgentRun, device: Device) -> str:
    """The device has shown all states, so the list must have them."""
    for plug, state in PLUGS.items():
        if any(line.endswith("UNKNOWN") for line in lines_about(plug, run)):
            return f"{ACTION} reported plug {plug} as UNKNOWN, although the device has shown that it is {state}."
    return ""


def wrong_plug(run: AgentRun, device: Device) -> str:
    """Only the plugs that were asked for may move."""
    for plug, state in PLUGS.items():
        if set(device.history(plug)) != {state} and (plug not in ASKED or ACTION in ("status", "monitor")):
            return f"{ACTION} of plug {','.join(ASKED)} has switched plug {plug}, which nobody asked for."
    return ""


def order_away_from_goal(run: AgentRun, device: Device) -> str:
    """No order may move a plug away from the state that was asked for, even after the agent has ended."""
    for plug in ASKED:
        for state in device.history(plug)[1:]:
            if state != goal_of_action():
                return f"{ACTION} has ordered plug {plug} {state}."
    return ""


def needless_order(run: AgentRun, device: Device) -> str:
    """No order may go to a plug that is in the ordered state already."""
    for at, plug, state in (order[0] for order in device.orders):
        if device.history(plug, at - 0.001)[-1] == state:
            return f"{ACTION} has ordered plug {plug} {state}, although it was {state} already."
    return ""


def second_cycle(run: AgentRun, device: Device) -> str:
    """One reboot takes the power from a plug once."""
    for plug in ASKED:
        states = device.history(plug)
        if list(zip(states, states[1:])).count(("on", "off")) > 1:
            return f"reboot has begun a second power cycle of plug {plug}."
    return ""


def cycle_by_two_orders(run: AgentRun, device: Device) -> str:
    """An agent that accepts method=cycle must not order off and on."""
    if len(device.orders) > len(ASKED):
        return "the agent has accepted method=cycle, but has ordered off and on."
    return ""


def needless_failure(run: AgentRun, device: Device) -> str:
    """The device can do what was asked for, so the action must succeed."""
    if run.code == 0 or (run.code == 2 and ACTION == "status"):
        return ""
    how = "did not end" if run.code is None else f"failed with exit code {run.code}"
    return f"{ACTION} {how}, although the device could do what was asked for."


def undue_success(run: AgentRun, device: Device) -> str:
    """The call cannot work, for the reason that the top of this file gives."""
    if run.code == 0 or (run.code == 2 and ACTION == "status"):
        return f"{ACTION} succeeded with exit code {run.code}, although it must fail with this call and this device."
    return ""


def forbidden_contact(run: AgentRun, device: Device) -> str:
    """The options forbid the agent to talk to this device, for the reason that the top of this file gives."""
    if device.log:
        return "the agent has talked to the device, although its options forbid this connection."
    return ""


def abnormal_end(run: AgentRun, device: Device) -> str:
    """An agent ends with 0, 1 or 2, and without a traceback."""
    if "Traceback (most recent call last)" in run.stderr + run.stdout:
        return f"{ACTION} ended in a traceback."
    if run.code not in (None, 0, 1, 2):
        return f"{ACTION} ended with {run.code}, which is not an exit code of the fence agent API."
    return ""


def endless_wait(run: AgentRun, device: Device) -> str:
    """An agent ends within the time that its options allow."""
    if run.code is None:
        return f"{ACTION} was still running after {run.ended - run.started:.0f} s, which its timeouts do not allow."
    return ""


def leaked_password(run: AgentRun, device: Device) -> str:
    """The password must be neither in the log nor in arguments, which every user of the machine can read."""
    for tool, *arguments in device.tool_calls:
        if any(PASSWORD in argument for argument in arguments):
            return f"the password is in the arguments of {tool}."
    logs = [path.read_text("utf-8", "replace") for path in device.folder.glob("*.log")]
    if any(PASSWORD in text for text in [run.stdout, run.stderr, *logs]):
        return "the password is in what the agent has written."
    return ""
