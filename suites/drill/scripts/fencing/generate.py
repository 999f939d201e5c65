"""Draws a fencing configuration, and requests for it, from a seed. `generate.py SEED` prints them."""

from __future__ import annotations

import random
import sys
from dataclasses import dataclass
from typing import TypeVar
from xml.etree.ElementTree import Element, SubElement, tostring

T = TypeVar("T")

NODES = ["n1", "n2", "n3"]
SCORES = ["-INFINITY", "-INFINITY", "-10", "0", "5", "20", "INFINITY"]
# Each has an attribute, the values to compare it with, and the types that they can have.
COMPARISONS: list[tuple[str, list[str], list[str | None]]] = [
    ("#uname", ["n1", "N1", "n2"], [None, "string"]),
    ("#id", ["1", "2"], [None, "integer"]),
    ("#kind", ["cluster", "remote"], [None]),
    ("#is_dc", ["true", "false"], [None]),
    ("#cluster-name", ["east", "west"], [None]),
    ("#site-name", ["east", "north"], [None]),
    ("rack", ["7", "07", "10", "7.5", "x"], [None, "string", "integer", "number"]),
    ("release", ["1.9", "1.10", "1.10.0"], [None, "version", "number"]),
    ("absent", ["1"], [None]),
]
# None of them changes its value during a run.
DATES = [
    ({"operation": "gt", "start": "2001-02-03"}, None, {}),
    ({"operation": "gt", "start": "2201-034 10:00:00 +01:00"}, None, {}),
    ({"operation": "lt", "end": "2201-W05-2"}, None, {}),
    ({"operation": "lt", "end": "2001-02-03T04:05:06Z"}, None, {}),
    ({"operation": "in_range", "start": "2001-01-01", "end": "2201-01-01"}, None, {}),
    ({"operation": "in_range", "start": "2001-01-01"}, "duration", {"years": "200"}),
    ({"operation": "in_range", "start": "2001-01-01"}, "duration", {"months": "3", "weeks": "1"}),
    ({"operation": "date_spec"}, "date_spec", {"years": "2001-2200", "weekdays": "1-7"}),
    ({"operation": "date_spec"}, "date_spec", {"years": "2001", "hours": "0-23"}),
]
OPTIONS = [
    ("pcmk_reboot_action", ["off", "cycle"]),
    ("pcmk_off_action", ["poweroff"]),
    ("pcmk_on_action", ["enable"]),
    ("action", ["off", "reboot", "poweroff", ""]),
    ("pcmk_host_argument", ["none", "vm", "plug"]),
    ("pcmk_host_check", ["none", "status", "static-list", "dynamic-list"]),
    ("pcmk_off_timeout", ["90"]),
    ("pcmk_action_limit", ["-1", "2"]),
    ("pcmk_delay_base", ["0", "n1:5s;n2:0"]),
    ("pcmk_other", ["1"]),
    ("priority", ["1", "2"]),
    ("port", ["9"]),
    ("nodename", ["fixed"]),
    ("nodeid", ["77"]),
    ("password", ["a b=c", ""]),
]
# Pacemaker ignores or misreads these, and our daemon refuses them.
FLAWS = [
    ("pcmk_host_map", "n2:1,n3:2"),
    ("pcmk_host_map", "n2:my guest"),
    ("pcmk_host_check", "static"),
    ("pcmk_delay_max", "soon"),
]


@dataclass
class Case:
    """A configuration with its requests."""

    cib: Element
    # Each has an option of stonith_admin and a target.
    requests: list[tuple[str, str]]
    # The devices of each level, for the nodes that have levels.
    levels: dict[str, list[list[str]]]
    has_flaw: bool

    def agent(self, device: str) -> str:
        """Returns the agent of a device."""
        elements = {it.get("id"): it for it in self.cib.iter() if it.tag in ("primitive", "template")}
        return elements[elements[device].get("template", device)].attrib["type"]

    def has_option(self, device: str, name: str, value: str) -> bool:
        """Returns whether a device itself has an option with a value."""
        return self.cib.find(f".//primitive[@id='{device}']//nvpair[@name='{name}'][@value='{value}']") is not None


class Generator:
    """Draws one case. All ids hold the seed, so that a daemon keeps nothing from the case before."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.count = 0
        self.has_flaw = False
        self.devices: list[str] = []
        # The ids that a constraint can name.
        self.subjects: list[str] = []
        self.racks: dict[str, str] = {}

    def _chance(self, percent: int) -> bool:
        return self.random.randrange(100) < percent

    def _pick(self, choices: list[T]) -> T:
        return self.random.choice(choices)

    def _some(self, choices: list[T], most: int) -> list[T]:
        return self.random.sample(choices, self.random.randint(1, min(most, len(choices))))

    def _add(self, parent: Element, tag: str, attributes: dict[str, str] | None = None) -> Element:
        self.count += 1
        return SubElement(parent, tag, {"id": f"x{self.seed}-{self.count}", **(attributes or {})})

    def _set(self, parent: Element, tag: str, pairs: list[tuple[str, str]], ruled: bool = False) -> Element:
        element = self._add(parent, tag)
        if ruled:
            self._rule(element, {"score": "0"})
        if ruled and self._chance(60):
            element.set("score", self._pick(["-1", "1", "2", "INFINITY"]))
        for name, value in pairs:
            self._add(element, "nvpair", {"name": name, "value": value})
        return element

    def _rule(self, parent: Element, attributes: dict[str, str], depth: int = 0) -> None:
        rule = self._add(parent, "rule", {**attributes, "boolean-op": self._pick(["and", "or"])})
        for _ in range(self._pick([1, 1, 2])):
            if depth < 2 and self._chance(12):
                self._rule(rule, {"score": "0"}, depth + 1)
            elif self._chance(20):
                date, child, fields = self._pick(DATES)
                expression = self._add(rule, "date_expression", date)
                if child:
                    self._add(expression, child, fields)
            else:
                self._expression(rule, parent.tag == "rsc_location")

    def _expression(self, rule: Element, is_location: bool) -> None:
        name, values, kinds = self._pick(COMPARISONS)
        operation = self._pick(["eq", "eq", "ne", "lt", "lte", "gt", "gte", "defined", "not_defined"])
        expression = self._add(rule, "expression", {"attribute": name, "operation": operation})
        if "defined" in operation:
            return
        expression.set("value", self._pick(values))
        if kind := self._pick(kinds):
            expression.set("type", kind)
        if is_location and name == "rack" and self._chance(40):
            expression.attrib.update({"value": "where", "value-source": self._pick(["param", "meta"])})

    def _options(self, name: str) -> list[tuple[str, str]]:
        pairs = [("tag", name), ("knows", self._pick(["n1,n2,n3,1,2,3", "n1,n2,n3,1,2,3", "n2,2", "other"]))]
        if self._chance(45):
            lists = ["n1 n2 n3", "n1,n2,n3", "N2; n1;n3", "n2", "n3", "n22", ""]
            pairs.append(("pcmk_host_list", self._pick(lists)))
        if self._chance(35):
            maps = ["n1:1;n2:2;n3:3", "n1=1 N2=2,12 n3=3", r"n2:my\ guest;n3:a\:b", "n2:5;n2:2;", ""]
            pairs.append(("pcmk_host_map", self._pick(maps)))
        if self._chance(35):
            failures = ["off,reboot,poweroff,cycle", "on", "list", "status", "reboot", "off,on,reboot"]
            pairs.append(("fails", self._pick(failures)))
        pairs += [(option, self._pick(values)) for option, values in OPTIONS if self._chance(7)]
        # Both daemons pause for a second before a retry.
        attempts = self._pick(["1"] * 12 + ["0", "3", ""])
        pairs += [(f"pcmk_{it}_retries", attempts) for it in ["reboot", "off", "on", "list", "status"] if attempts]
        if self._chance(2):
            self.has_flaw = True
            pairs.insert(0, self._pick(FLAWS))
        return pairs

    def _inheritance(self, owner: Element) -> None:
        """Adds sets that compete with those of other elements."""
        for _ in range(self._pick([0, 0, 1, 1, 2])):
            values = [f"v{self.count}", f"w{self.count}", "#default"]
            pairs = [(self._pick(["ip", "ip", "where"]), self._pick([*values, "7"])) for _ in range(self._pick([1, 2]))]
            self._set(owner, "instance_attributes", pairs, self._chance(50))
        if self._chance(12):
            role = ("target-role", self._pick(["Stopped", "stopped", "Started", "Started"]))
            self._set(owner, "meta_attributes", [role, ("where", "7")], self._chance(40))

    def _agent(self) -> dict[str, str]:
        kind = self._pick(["plain", "plain", "both", "list", "list", "off", "blind", "storage"])
        return {"class": "stonith", "type": f"fence_{kind}"}

    def _resources(self, section: Element) -> None:
        template = None
        if self._chance(30):
            template = self._add(section, "template", {"id": f"t{self.seed}", **self._agent()})
            self._inheritance(template)
        parent = section
        for letter in "abcd"[: self._pick([1, 2, 2, 3, 3, 4])]:
            if parent.tag != "group" or self._chance(30):
                kind = self._pick(["", "", "", "", "", "", "group", "group", "clone"])
                parent = self._add(section, kind, {"id": f"{kind}-{letter}{self.seed}"}) if kind else section
                if kind:
                    self._inheritance(parent)
                    self.subjects.append(parent.attrib["id"])
            name = f"{letter}{self.seed}"
            is_derived = template is not None and self._chance(60)
            agent = {"template": f"t{self.seed}"} if is_derived else self._agent()
            device = self._add(parent, "primitive", {"id": name, **agent})
            self._set(device, "instance_attributes", self._options(name))
            self._inheritance(device)
            if self._chance(12):
                self._set(device, "meta_attributes", [("provides", "unfencing")], self._chance(30))
            # Pacemaker's fencer knows the primitive of a clone only by the name of its first instance.
            if parent.tag != "clone":
                self.devices.append(name)
                self.subjects.append(name)
        derived = [it.attrib["id"] for it in section.iter("primitive") if "template" in it.attrib]
        if derived and all(name in self.devices for name in derived):
            self.subjects.append(f"t{self.seed}")

    def _constraint(self, section: Element, subjects: list[str]) -> None:
        location = self._add(section, "rsc_location")
        if self._chance(20):
            location.set("rsc-pattern", self._pick(["^([ab])", "!^a", "!^group", "^[[:alpha:]]+-", r"^\w{1,}$"]))
        elif self._chance(15):
            members = self._add(location, "resource_set")
            for name in self._some(subjects, 2):
                SubElement(members, "resource_ref", {"id": name})
        else:
            location.set("rsc", self._pick(subjects))
        if self._chance(6):
            location.set("resource-discovery", self._pick(["exclusive", "never"]))
        role = {"role": self._pick(["Started", "Promoted", "Unpromoted"])} if self._chance(10) else {}
        if self._chance(50):
            location.attrib.update({"node": self._pick(["n1", "n1", "n2"]), "score": self._pick(SCORES)})
            next(location.iter("resource_set"), location).attrib.update(role)
        elif self._chance(25):
            self._rule(location, {"score-attribute": self._pick(["fit", "fit", "absent", "fit-%1"]), **role})
        else:
            self._rule(location, {"score": self._pick(SCORES), **role})
        if self._chance(4):
            self._rule(SubElement(location, "lifetime"), {"score": "0"})

    def _nodes(self, section: Element) -> None:
        for number, name in enumerate(NODES, 1):
            self.racks[name] = self._pick(["7", "10"])
            pairs = [("rack", self.racks[name]), ("release", "1.10"), ("fit", self._pick(SCORES)), ("fit-a", "3")]
            pairs += [("site-name", "north")] if self._chance(30) else []
            pairs += [("#health-disk", self._pick(["red", "yellow", "green", "-3"]))] if self._chance(40) else []
            self._set(SubElement(section, "node", {"id": str(number), "uname": name}), "instance_attributes", pairs)

    def _levels(self, configuration: Element) -> dict[str, list[list[str]]]:
        """Adds levels by name, and by at most one pattern or attribute. Pacemaker's choice among several is random."""
        patterns = [("^n[0-9]{,2}$", NODES), ("^n[[:digit:]]+", NODES), ("2$|^n3", ["n2", "n3"]), (r"^n\d", [])]
        pattern, matched = self._pick(patterns)
        in_rack = [name for name in NODES if self.racks[name] == "7"]
        by_attribute = {"target-attribute": "rack", "target-value": "7"}
        general = self._pick([({"target-pattern": pattern}, matched), (by_attribute, in_rack)])
        targets = [general] if self._chance(50) else []
        targets += [({"target": name}, [name]) for name in NODES if self._chance(35)]
        levels: dict[str, list[list[str]]] = {}
        if not self.devices or not targets:
            return levels
        section = SubElement(configuration, "fencing-topology")
        for target, nodes in targets:
            drawn = {index: self._some(self.devices, 3) for index in self._some([1, 2, 5, 9], 3)}
            if self._chance(60):
                shuffled = self.random.sample(self.devices, len(self.devices))
                drawn = {index: shuffled[at :: len(drawn)] for at, index in enumerate(drawn) if at < len(shuffled)}
            for index, devices in drawn.items():
                devices += ["missing"] if self._chance(4) else []
                self._add(section, "fencing-level", {**target, "index": str(index), "devices": ",".join(devices)})
            levels.update({name: [drawn[index] for index in sorted(drawn)] for name in nodes})
        return levels

    def case(self) -> Case:
        """Draws the case."""
        cib = Element("cib", {"validate-with": "pacemaker-3.9", "epoch": "1", "num_updates": "0"})
        cib.set("admin_epoch", str(self.seed + 1))
        configuration = SubElement(cib, "configuration")
        SubElement(cib, "status")
        is_opt_in = self._chance(15)
        options = [("symmetric-cluster", "false")] if is_opt_in else []
        options += [("cluster-name", "east")] if self._chance(70) else []
        if self._chance(10):
            options.append(("node-health-strategy", self._pick(["migrate-on-red", "only-green", "progressive"])))
        self._set(SubElement(configuration, "crm_config"), "cluster_property_set", options)
        self._nodes(SubElement(configuration, "nodes"))
        self._resources(SubElement(configuration, "resources"))
        constraints = SubElement(configuration, "constraints")
        subjects = list(self.subjects)
        if self._chance(25):
            tag = self._add(SubElement(configuration, "tags"), "tag")
            for name in self._some([it for it in subjects if not it.startswith("t")], 3):
                SubElement(tag, "obj_ref", {"id": name})
            subjects += [tag.attrib["id"]] * 2
        for _ in range(self._pick([3, 4, 6] if is_opt_in else [0, 1, 1, 2, 3])):
            self._constraint(constraints, subjects)
        if self._chance(12):
            pairs = [self._pick([("target-role", "Stopped"), ("provides", "unfencing"), ("where", "7")])]
            defaults = self._set(SubElement(configuration, "rsc_defaults"), "meta_attributes", pairs)
            if self._chance(60):
                self._add(self._add(defaults, "rule", {"score": "0"}), "rsc_expression", self._agent())
        levels = self._levels(configuration) if self._chance(70) else {}
        requests = [("--reboot", "n2"), self._pick([("--fence", "n2"), ("--fence", "n3"), ("--reboot", "n3")])]
        requests += [("--unfence", self._pick(["n1", "n2"]))] if self._chance(40) else []
        return Case(cib, requests, levels, self.has_flaw)


if __name__ == "__main__":
    drawn_case = Generator(int(sys.argv[1])).case()
    print(tostring(drawn_case.cib, encoding="unicode"), drawn_case.requests, sep="\n")
