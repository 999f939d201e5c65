"""Makes real agents fail for known causes on emulated devices, and keeps what they write."""

import json
import re
import shlex
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

# The families of protocols, by the first endpoint of a device. The others are consoles.
FAMILIES = {"ipmi": "ipmi", "snmp": "snmp", "command": "program", "http": "web", "https": "web", "redfish": "web"}
FAMILIES |= {"reservations": "disk", "sbd": "disk", "xvm": "virt"}
TLS = ("https", "redfish", "tls")
STREAMS = (*TLS, "http", "ssh", "telnet", "smapi")
NETWORK = (*STREAMS, "ipmi", "snmp")
DENIED = {"ipmi": "insufficient-privilege", "snmp": "no-access", "web": "http-403"}
BUSY = {"ipmi": "node-busy", "snmp": "gen-err", "web": "http-503"}
HEALTHY = "healthy"
SECONDS_MAX = 300
# Disks are reached through programs, but fail for causes of their own.
DISK_FACES = {"fence_mpath": "reservations", "fence_scsi": "reservations", "fence_sbd": "sbd"}
DISKS = ("reservations", "sbd")
# The action `off` of these agents fails even on a healthy device.
WORKING_ACTIONS = {"fence_ironic": "status", "fence_ovh": "monitor", "fence_raritan_px3": "status"}
# Without a certificate of its own, this agent refuses its options before it sees that of the device.
MISLEADING = {("fence_docker", "untrusted")}
# This agent takes no names of nodes, and does not look for volume groups.
MISLEADING |= {("fence_mpath", "own-key"), ("fence_mpath", "no-groups")}

# It keeps the agent's whole output, and saves the processes for metadata and coverage. The agent's source follows it,
# because fencelab reads there whether a sandbox is needed.
WRAPPER = """#!/bin/sh
input=$(sed -E {edit})
case "$* $input" in *metadata*) exec cat {folder}/metadata ;; esac
{program} 2>{folder}/stderr {redirection} <<END
$input
{added}
END
code=$?
echo $code >{folder}/exit
exit $code
"""


@dataclass(frozen=True)
class Agent:
    """A program with all its names, and the device that it runs on."""

    program: Path
    names: tuple[str, ...]
    device: str
    face: str

    @property
    def family(self) -> str:
        """The family of its protocol."""
        return FAMILIES.get(self.face, "console")


@dataclass(frozen=True)
class Experiment:
    """One way to bring about a cause, which is named as in the reports of `fencelab check`."""

    name: str
    cause: str
    faces: tuple[str, ...] = (*NETWORK, "command")
    fault: str = ""
    flag: str = ""
    # A script of sed for the agent's input, and further lines of it.
    edit: str = ""
    added: str = ""
    # A device in place of the agent's usual one.
    device: str = ""


@dataclass(frozen=True)
class Run:
    """What an agent did in an experiment. It has no exit code if it did not start or did not end."""

    agent: Agent
    experiment: Experiment
    exit: int | None
    stderr: str

    @property
    def has_failed(self) -> bool:
        """Whether the cause of the experiment made the agent fail."""
        return bool(self.exit) and self.experiment != CONTROL


CONTROL = Experiment(HEALTHY, HEALTHY)
EXPERIMENTS = (
    Experiment("closed-port", "device-unreachable", NETWORK, flag="--call=closed-port"),
    Experiment("unknown-host", "device-unreachable", NETWORK, flag="--call=unknown-host"),
    Experiment("far-end-down", "device-unreachable", ("command",), fault="error(unreachable)"),
    Experiment("silence", "no-answer", fault="drop"),
    Experiment("hang-up", "connection-lost", STREAMS, fault="close"),
    Experiment("wrong-password", "login-refused", flag="--login=wrong-password"),
    Experiment("unknown-user", "login-refused", ("ipmi",), flag="--login=unknown-user"),
    Experiment("no-rights", "not-permitted", flag="--login=no-rights"),
    Experiment("read-only", "not-permitted", fault="error({denied})@control", added="power_timeout=2"),
    Experiment("untrusted", "certificate-refused", TLS, flag="--call=certificate=untrusted"),
    Experiment("ipmi-1.5", "wrong-protocol", ("ipmi",), added="lanplus=0", device="hpe/ilo5"),
    Experiment("other-cipher", "wrong-protocol", ("ipmi",), added="cipher=17"),
    Experiment("other-plug", "plug-unknown", edit="s/^(plug=.*)..$/\\197/; s/^plug=.$/plug=97/"),
    Experiment("busy", "device-error", fault="error({busy})@status"),
    Experiment("slow-power", "power-unchanged", fault="not-done@off", added="power_timeout=2"),
    Experiment("no-tool", "tool-missing", ("ipmi", "snmp", "command", *DISKS), added="{tools}"),
    Experiment("no-such-disk", "disk-unusable", DISKS, added="devices=/dev/nonexistent"),
    Experiment("not-a-disk", "disk-unusable", DISKS, added="devices=/dev/null"),
    Experiment("failed-paths", "disk-unusable", DISKS, fault="error(unreachable)@status"),
    # fence_sbd examines its disks only in a monitor.
    Experiment("no-header", "disk-unusable", ("sbd",), fault="error(unreachable)", added="action=monitor"),
    Experiment("monitor-no-disk", "disk-unusable", ("sbd",), added="action=monitor\ndevices=/dev/nonexistent"),
    Experiment("monitor-other-file", "disk-unusable", ("sbd",), added="action=monitor\ndevices=/dev/null"),
    Experiment("no-disks", "bad-option", DISKS, edit="/^devices=/d", added="vgs_path=/bin/true"),
    Experiment("no-groups", "disk-unusable", ("reservations",), edit="/^devices=/d", added="vgs_path=/bin/false"),
    Experiment("other-node", "plug-unknown", DISKS, edit="s/^plug=.*/plug=alder97/"),
    Experiment("no-key", "bad-option", ("reservations",), edit="/^(plug|port|nodename|key)=/d"),
    Experiment("zero-key", "bad-option", ("reservations",), added="key=0"),
    Experiment("own-key", "own-key", ("reservations",), edit="s/^plug=.*/plug=node1/"),
    Experiment("no-reservations", "reservation-failed", ("reservations",), fault="error(syntax)@status"),
    Experiment("key-stays", "reservation-failed", ("reservations",), fault="not-done@off"),
    Experiment("no-daemon", "device-unreachable", ("xvm",), flag="--call=closed-port"),
    Experiment("other-key", "login-refused", ("xvm",), flag="--login=wrong-password"),
    Experiment("denied-machine", "not-permitted", ("xvm",), fault="error(denied)"),
    Experiment("other-machine", "plug-unknown", ("xvm",), edit="s/^(plug|port)=.*/port=alder97/"),
    Experiment("busy-host", "device-error", ("xvm",), fault="error(busy)"),
)
# What agents say to these comes from libraries and tools that they share, so a few agents stand for the others.
REPRESENTATIVES = {f"fence_{it}" for it in ("apc", "apc_snmp", "ipmilan", "pve", "redfish", "virsh", "vmware_soap")}
SHARED_EXPERIMENTS = (
    Experiment("no-route", "device-unreachable", NETWORK, flag="--call=no-route"),
    Experiment("connect-timeout", "no-answer", STREAMS, flag="--call=connect-timeout"),
    Experiment("late-silence", "no-answer", fault="drop@status"),
    # Under Pacemaker an agent waits longer, and so gets the error of ipmitool.
    Experiment("long-silence", "no-answer", ("ipmi",), fault="drop", added="power_timeout=100"),
    Experiment("silence-1.5", "no-answer", ("ipmi",), fault="drop", added="lanplus=0\npower_timeout=100"),
    Experiment("no-route-1.5", "device-unreachable", ("ipmi",), flag="--call=no-route", added="lanplus=0"),
    Experiment("wrong-password-1.5", "login-refused", ("ipmi",), flag="--login=wrong-password", added="lanplus=0"),
    # With systems_uri, the first request is that for the power state.
    Experiment("late-login", "login-refused", ("redfish",), fault="error(http-401)@status"),
    Experiment("other-system", "plug-unknown", ("redfish",), added="systems_uri=/redfish/v1/Systems/97"),
    Experiment("other-name", "certificate-refused", TLS, flag="--call=certificate=other-name"),
    Experiment("expired", "certificate-refused", TLS, flag="--call=certificate=expired"),
    Experiment("node-as-plug", "plug-unknown", edit="s/^plug=.*/plug=alder97/"),
    Experiment("no-client", "tool-missing", ("ssh", "telnet"), added="{tools}"),
    Experiment("no-options", "bad-option", edit="/metadata/!d", added="action=validate-all"),
    Experiment("bad-values", "bad-option", added="action=validate-all\npower_wait=x\nretry_on=x\nmethod=x"),
    Experiment("bad-action", "bad-option", added="action=x"),
    Experiment("no-key-file", "bad-option", ("ssh", "telnet"), added="identity_file=/nonexistent/key"),
)


def experiments_for(agent: Agent) -> list[Experiment]:
    """Return the experiments that fit the agent's protocol."""
    shared = SHARED_EXPERIMENTS if set(agent.names) & REPRESENTATIVES else ()
    fitting = [experiment for experiment in (*EXPERIMENTS, *shared) if agent.face in experiment.faces]
    return [experiment for experiment in fitting if (agent.program.name, experiment.name) not in MISLEADING]


def find_agents(fencelab: Path, folder: Path) -> list[Agent]:
    """Return the agents in a folder that have a device. Files with the same content are one agent."""
    listed = subprocess.run([fencelab, "list", "devices", "--json"], capture_output=True, check=True)
    devices = json.loads(listed.stdout)["devices"]
    copies: dict[bytes, list[str]] = {}
    for path in sorted(folder.glob("fence_*")):
        copies.setdefault(path.read_bytes(), []).append(path.name)

    agents = []
    for names in copies.values():
        pairs = [(name, device) for name in names for device in devices if name in device["agents"]]
        if pairs:
            name, device = min(pairs, key=lambda pair: (pair[0] not in REPRESENTATIVES, len(pair[1]["faces"])))
            agents.append(Agent(folder / name, tuple(names), device["id"], DISK_FACES.get(name, device["faces"][0])))
    return agents


def save(path: Path, text: str) -> None:
    """Write a file, so that an interruption leaves no part of it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(".partial")
    partial.write_text(text)
    partial.replace(path)


@dataclass(frozen=True)
class Lab:
    """Plays each experiment once, and keeps its result in a folder."""

    fencelab: Path
    results: Path

    def run(self, agent: Agent, experiment: Experiment) -> Run:
        """Return the kept result, or else play the experiment."""
        path = self.results / agent.program.name / f"{experiment.name}.json"
        if not path.exists():
            with tempfile.TemporaryDirectory() as folder:
                save(path, json.dumps(self._play(agent, experiment, Path(folder))))
        kept = json.loads(path.read_text())
        return Run(agent, experiment, kept["exit"], kept["stderr"])

    def _metadata(self, agent: Agent) -> str:
        path = self.results / agent.program.name / "metadata.xml"
        if not path.exists():
            # The libraries of clouds look for credentials, so this needs a sandbox too.
            command = [str(self.fencelab), "emulate", agent.device, "--", str(agent.program), "-o", "metadata"]
            printed = subprocess.run(command, capture_output=True, text=True, check=False, timeout=SECONDS_MAX)
            save(path, "".join(printed.stdout.partition("</resource-agent>")[:2]))
        return path.read_text()

    def _play(self, agent: Agent, experiment: Experiment, folder: Path) -> dict[str, object]:
        metadata = self._metadata(agent)
        (folder / "metadata").write_text(metadata)
        tools = re.findall(r'<parameter name="(\w+)_path"', metadata)
        added = experiment.added.format(tools="\n".join(f"{tool}_path=/nonexistent/{tool}" for tool in tools))
        # An agent for IPMI shows the errors of its tool only in this way.
        added += "\nverbose=1" if agent.family == "ipmi" else ""

        wrapper = folder / agent.program.name
        words = {"edit": experiment.edit, "folder": folder, "program": agent.program}
        quoted = {name: shlex.quote(str(word)) for name, word in words.items()}
        # The compiled agents print their errors to standard output.
        is_script = agent.program.read_bytes().startswith(b"#!")
        script = WRAPPER.format(added=added, redirection="" if is_script else ">&2", **quoted)
        wrapper.write_text(script + (agent.program.read_text() if is_script else ""))
        wrapper.chmod(0o755)

        fault = experiment.fault.format(denied=DENIED.get(agent.family, "denied"), busy=BUSY.get(agent.family, "busy"))
        command = ["env", f"XDG_STATE_HOME={folder}", "timeout", "--kill-after=10", str(SECONDS_MAX)]
        command += [str(self.fencelab), "test", experiment.device or agent.device]
        command += [f"--agent={wrapper}", f"--fault={fault}", f"--action={WORKING_ACTIONS.get(wrapper.name, 'off')}"]
        # A finding would be played again, so only a property is checked that these experiments do not break.
        command += ["--power=on", "--property=right-plug", *experiment.flag.split()]
        if agent.program.is_relative_to(Path.home()):
            # A sandbox hides the home, apart from such folders. The agent's Python lies beside its folder.
            command.append(f"--env=PYTHONPATH={agent.program.parents[1]}")
        ended = subprocess.run(command, cwd=folder, capture_output=True, text=True, errors="replace", check=False)
        if not (folder / "exit").exists():
            return {"exit": None, "stderr": "", "fencelab": (ended.stdout + ended.stderr)[-2000:]}
        return {"exit": int((folder / "exit").read_text()), "stderr": (folder / "stderr").read_text(errors="replace")}
