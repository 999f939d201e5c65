//! Compares the check of generated CIBs with that of the forms that the installed pcs and crmsh print of them. Each call of
//! these takes a second, so it is part of `cargo xtask campaign check`. The arguments are the first seed and the count.

use std::fmt::Write;
use std::process::Command;

use fencelab_check::{CheckInput, check, known_agent};
use fencelab_cib::Element;
use proptest::prelude::Rng;
use proptest::test_runner::{RngAlgorithm, TestRng};

/// Writes the parts of a CIB, with many of the mistakes that the check finds.
struct CibGenerator {
    random: TestRng,
    ids: usize,
    nodes: Vec<String>,
}

impl CibGenerator {
    fn below(&mut self, count: usize) -> usize {
        self.random.next_u32() as usize % count
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len())]
    }

    fn node(&mut self) -> String {
        let at = self.below(self.nodes.len());
        self.nodes[at].clone()
    }

    fn element(&mut self, name: &str) -> Element {
        self.ids += 1;
        Element::new(name).with("id", format!("id{:03}", self.ids))
    }

    /// Returns a set of the pairs whose values are not empty.
    fn set(&mut self, kind: &str, pairs: &[(&str, &str)]) -> Element {
        let given = pairs.iter().filter(|(_, value)| !value.is_empty());
        let pairs: Vec<_> = given
            .map(|(name, value)| self.element("nvpair").with("name", name).with("value", value))
            .collect();
        self.element(kind).with_children(pairs)
    }

    fn device(&mut self, number: usize) -> Element {
        let agent =
            self.pick(&["fence_ipmilan", "fence_ipmilan", "fence_apc", "fence_apc_snmp", "fence_kdump"]);
        let (mut list, mut map) = (String::new(), String::new());
        if agent.starts_with("fence_apc") {
            for (plug, node) in (1..).zip(self.nodes.clone()) {
                let plug = if self.below(8) == 0 { 1 } else { plug };
                let end = self.pick(&[";", ";", ";", " ", ",9;"]);
                write!(map, "{node}:{plug}{end}").unwrap();
            }
        } else if agent == "fence_kdump" {
            let separator = self.pick(&[" ", ","]);
            list = self.nodes.join(separator);
        } else if self.below(8) > 0 {
            list = self.nodes[number % self.nodes.len()].clone() + self.pick(&["", "", "", "", ".lan"]);
        }
        let address = format!("192.0.2.{}", 1 + self.below(12));
        let login = [
            ("ip", address.as_str()),
            ("username", self.pick(&["admin", "admin", "an admin", ""])),
            ("password", self.pick(&["plain", "a b=c", "it's", "say \"x\"", "a;b#c$d", "a\\b"])),
        ];
        let mut options = vec![
            ("pcmk_host_list", list.as_str()),
            ("pcmk_host_map", map.trim_end_matches([';', ' '])),
            ("pcmk_delay_base", self.pick(&["", "", "10s"])),
            ("pcmk_reboot_timeout", self.pick(&["", "", "", "5s", "2min"])),
            ("colour", self.pick(&["", "", "", "", "", "dark red"])),
        ];
        options.extend(login.into_iter().filter(|_| agent != "fence_kdump"));
        let role = self.pick(&["", "", "", "", "Started", "Stopped"]);
        let monitor = self.element("op").with("name", "monitor").with("interval", "60s");
        let sets = [
            self.set("instance_attributes", &options),
            self.set("meta_attributes", &[("target-role", role)]),
        ];
        (Element::new("primitive")
            .with("id", format!("f{number}"))
            .with("class", "stonith")
            .with("type", agent))
        .with_children(sets.into_iter().filter(|set| !set.children.is_empty()))
        .with_children([Element::new("operations").with_children([monitor])])
    }

    fn location(&mut self, resource: &str) -> Element {
        let score = self.pick(&["-INFINITY", "-INFINITY", "INFINITY", "50", "-5"]);
        let (constraint, node) = (self.element("rsc_location"), self.node());
        match self.below(5) {
            0 => constraint.with("rsc-pattern", "^f[12]").with("node", node).with("score", score),
            1 | 2 => {
                let name = self.element("expression").with("attribute", "#uname").with("value", node);
                let rack = self.element("expression").with("attribute", "rack").with("value", "1");
                let tests = [name.with("operation", self.pick(&["eq", "ne"])), rack.with("operation", "eq")];
                let rule =
                    self.element("rule").with("score", score).with("boolean-op", self.pick(&["and", "or"]));
                let count = 1 + self.below(2);
                constraint
                    .with("rsc", resource)
                    .with_children([rule.with_children(tests.into_iter().take(count))])
            }
            _ => constraint.with("rsc", resource).with("node", node).with("score", score),
        }
    }

    fn levels(&mut self, devices: usize) -> Vec<Element> {
        let mut targets: Vec<_> = self.nodes.iter().map(|node| vec![("target", node.clone())]).collect();
        targets.push(vec![("target-pattern", "^n[12]".to_owned())]);
        targets.push(vec![("target-attribute", "rack".to_owned()), ("target-value", "1".to_owned())]);
        let mut levels = Vec::new();
        for target in targets {
            for index in 1..=self.below(5).saturating_sub(2) {
                let first = self.below(devices);
                let ids: Vec<_> =
                    (first..devices).take(1 + self.below(2)).map(|it| format!("f{it}")).collect();
                let level = self.element("fencing-level").with("index", index).with("devices", ids.join(","));
                levels.push(target.iter().fold(level, |level, (name, value)| level.with(name, value)));
            }
        }
        levels
    }

    fn cib(&mut self) -> Element {
        let domain = self.pick(&["", "", ".example.org"]);
        self.nodes = (1..=2 + self.below(3)).map(|number| format!("n{number}{domain}")).collect();
        let properties = [
            ("cluster-name", "generated"),
            ("dc-version", "2.1.5-a3f44794f94"),
            ("stonith-enabled", self.pick(&["", "true", "true", "true", "false"])),
            ("stonith-timeout", self.pick(&["", "20s", "3min"])),
            ("stonith-action", self.pick(&["", "off"])),
            ("symmetric-cluster", self.pick(&["", "", "", "", "", "false"])),
        ];
        let properties = self.set("cluster_property_set", &properties).with("id", "cib-bootstrap-options");
        let mut nodes = Vec::new();
        for (id, name) in (1..).zip(self.nodes.clone()) {
            let rack = self.pick(&["1", "2"]);
            let attributes = self.set("instance_attributes", &[("rack", rack)]);
            nodes.push(Element::new("node").with("id", id).with("uname", name).with_children([attributes]));
        }
        let count = 2 + self.below(5);
        let mut resources: Vec<_> = (0..count).map(|number| self.device(number)).collect();
        if let container @ ("group" | "clone") = self.pick(&["", "", "group", "clone"]) {
            let last = resources.pop();
            resources.push(Element::new(container).with("id", "outer").with_children(last));
        }
        let ids: Vec<_> =
            resources.iter().map(|it| it.get("id").to_owned()).filter(|_| self.below(3) > 0).collect();
        let constraints: Vec<_> = ids.iter().map(|id| self.location(id)).collect();
        let levels = self.levels(count);
        let sections = [
            ("crm_config", vec![properties]),
            ("nodes", nodes),
            ("resources", resources),
            ("constraints", constraints),
        ];
        let sections =
            sections.into_iter().chain((!levels.is_empty()).then_some(("fencing-topology", levels)));
        let sections = sections.map(|(name, children)| Element::new(name).with_children(children));
        let root =
            Element::new("cib").with("validate-with", "pacemaker-3.7").with("crm_feature_set", "3.16.2");
        (root.with("admin_epoch", 0).with("epoch", 1).with("num_updates", 0))
            .with_children([Element::new("configuration").with_children(sections), Element::new("status")])
    }

    fn corosync(&self) -> String {
        let node = |(id, name)| format!("node {{\nring0_addr: {name}\nname: {name}\nnodeid: {id}\n}}\n");
        format!(
            "totem {{\ncluster_name: generated\n}}\nnodelist {{\n{}}}\nquorum {{\nprovider: corosync_votequorum\ntwo_node: {}\n}}\n",
            (1..).zip(&self.nodes).map(node).collect::<String>(),
            u8::from(self.nodes.len() == 2)
        )
    }
}

/// Returns the result of a check without the remarks, which say where the input came from.
fn result(text: &str) -> String {
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let mut report = check(CheckInput::read(text.as_bytes()).unwrap(), &known_agent, &now).unwrap();
    report.remarks.clear();
    serde_json::to_string_pretty(&report).unwrap()
}

/// Returns the number of forms that were compared, and a description of each that differs.
fn compare(seed: u8) -> (usize, Vec<String>) {
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
    let mut generator = CibGenerator { random, ids: 0, nodes: Vec::new() };
    let cib = generator.cib();
    let corosync = generator.corosync();
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("cib.xml"), format!("{cib:#}")).unwrap();
    std::fs::write(folder.path().join("corosync.conf"), &corosync).unwrap();
    let print = |command: &str| {
        let output = Command::new("sh").args(["-c", command]).current_dir(&folder).output().unwrap();
        assert!(
            output.status.success(),
            "seed {seed}: {command}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).unwrap()
    };
    // These forms hold only the devices, so a CIB without their options stands before them.
    let mut rest = cib.clone();
    rest.visit(&mut |element| {
        if element.name == "primitive" {
            element.children.clear();
        }
    });
    let devices = |format| {
        let printed = print(&format!("pcs -f cib.xml stonith config --output-format={format}"));
        format!("{rest:#}{corosync}{printed}")
    };
    let mut forms = vec![
        (
            "pcs config",
            print("pcs -f cib.xml --corosync_conf corosync.conf config && pcs -f cib.xml node attribute"),
        ),
        ("crm configure show", print("CIB_file=cib.xml crm configure show") + &corosync),
    ];
    if !print("pcs --version").starts_with("0.10") {
        forms.extend([("JSON", devices("json")), ("commands", devices("cmd"))]);
    }
    let expected = result(&format!("{cib:#}{corosync}"));
    let difference = |(name, text): &(&str, String)| {
        let found = result(text);
        let (want, got) = expected.lines().zip(found.lines()).find(|(want, got)| want != got)?;
        Some(format!("seed {seed}, {name}:\n{text}\nexpected {want}\n   found {got}"))
    };
    (forms.len(), forms.iter().filter_map(difference).collect())
}

fn main() {
    let number =
        |position, default| std::env::args().nth(position).map_or(default, |it| it.parse::<u8>().unwrap());
    let (mut forms, mut differences) = (0, 0);
    for seed in (number(1, 0)..=u8::MAX).take(number(2, 24).into()) {
        let (count, found) = compare(seed);
        found.iter().for_each(|difference| println!("{difference}\n"));
        println!("seed {seed}: {} of {count} forms differ", found.len());
        forms += count;
        differences += found.len();
    }
    assert!(differences == 0 && forms > 0, "{differences} of {forms} forms differ");
}
