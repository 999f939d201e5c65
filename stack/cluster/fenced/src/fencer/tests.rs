//! Tables of requests to fence n3, played on n1 and n2 in virtual time.

use std::collections::BTreeMap;
use std::time::Duration;

use super::inventory::DeviceInventory;
use crate::cib::FencingCib;
use crate::dry_run::{AgentBehaviour, AgentModel, DryRunCluster, DryRunRequest, DryRunResult, RandomDelay};
use crate::message::InventoryChange;
use crate::topology::FencingLevel;
use crate::{ActionOutcome, AgentRun, Element, ExecutionStatus, FenceAction, FencerConfig};

/// A model of agents that run for the seconds in their option `takes` (default 1), and fail the actions in
/// their option `fails`.
#[derive(Default)]
struct ScriptedAgents {
    is_list_broken: bool,
}

impl AgentModel for ScriptedAgents {
    /// The name of an agent lists its actions.
    fn metadata(&mut self, agent: &str) -> Option<String> {
        let actions: String = agent.split('_').map(|name| format!("<action name='{name}'/>")).collect();
        Some(format!("<agent>{actions}</agent>"))
    }

    fn run(&mut self, _: &str, run: &AgentRun) -> AgentBehaviour {
        let fails = run.input.get("fails").is_some_and(|actions| actions.contains(run.action.name()))
            || (self.is_list_broken && run.action == FenceAction::List);
        let takes = Duration::from_secs(run.input.get("takes").map_or(1, |seconds| seconds.parse().unwrap()));
        AgentBehaviour { takes, outcome: ActionOutcome::exited(fails.into(), "n3,\n".to_owned()) }
    }
}

/// Reads devices such as `a:off_on ip=x`, which are banned from n2, and levels such as `a,b`.
fn members(devices: &[&str], levels: &[&str]) -> BTreeMap<String, FencerConfig> {
    let device = |text: &&str| {
        let mut words = text.split(' ');
        let (id, agent) = words.next().unwrap().split_once(':').unwrap();
        let pairs = words.filter_map(|pair| pair.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!(
            "<primitive id='{id}' class='stonith' type='fence_{agent}'>
             <instance_attributes>{pairs}</instance_attributes><meta_attributes>{pairs}</meta_attributes></primitive>"
        )
    };
    let level =
        |(index, devices)| format!("<fencing-level target='n3' index='{index}' devices='{devices}'/>");
    let text = format!(
        "<configuration><nodes><node uname='n1'/><node uname='n2'/></nodes><resources>{}</resources>
         <constraints><rsc_location rsc-pattern='.' node='n2' score='-1'/></constraints>
         <fencing-topology>{}</fencing-topology></configuration>",
        devices.iter().map(device).collect::<String>(),
        (1..).zip(levels).map(level).collect::<String>()
    );
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let cib = FencingCib::read(&Element::parse(&text).unwrap(), &now).unwrap();
    ["n1", "n2"].map(|node| (node.to_owned(), cib.configuration(node))).into()
}

fn summary(played: &DryRunResult) -> String {
    let calls = played.calls.iter().map(|call| format!("{} {}, ", call.run.input["action"], call.device));
    let result =
        if played.outcome.is_ok() { "ok".to_owned() } else { format!("{:?}", played.outcome.status()) };
    calls.collect::<String>() + &result
}

#[test]
fn requests_run_the_right_devices() {
    use FenceAction::{Off, On, Reboot};
    const A: &str = "a:reboot_off_on";
    const B: &str = "b:reboot_off_on";
    const ODD: &str = "x:off pcmk_host_map=n3:1:2";
    for (action, devices, levels, expected) in [
        (Reboot, &[A, B][..], &[][..], "reboot a, ok"),
        (Reboot, &[A, B], &["a,b"], "off a, off b, on a, on b, ok"),
        (Reboot, &["a:off_on fails=on", "b:off"], &["a,b"], "off a, off b, on a, on a, ok"),
        (Reboot, &["a:off_on pcmk_reboot_action=off", B], &["a,b"], "off a, off b, on b, ok"),
        (Off, &["a:off fails=off", B], &[], "off a, off a, off b, ok"),
        (Off, &[A, "b:off fails=off pcmk_off_retries=1"], &["a,b"], "off a, off b, Done"),
        (Off, &[A, B], &["a,missing", "b"], "off b, ok"),
        (Off, &["a:off takes=61"], &[], "off a, Timeout"),
        (Reboot, &["a:off takes=61 pcmk_reboot_action=off pcmk_off_timeout=70"], &[], "off a, ok"),
        (Reboot, &["a:off fails=off pcmk_reboot_action=off pcmk_off_retries=1"], &[], "off a, Done"),
        (Off, &["a:off_status pcmk_host_list="], &[], "NoDevice"),
        (Off, &["a:off_status pcmk_host_map="], &[], "NoDevice"),
        (Off, &["a:off_status"], &[], "status a, off a, ok"),
        (Off, &["a:off_list pcmk_host_map=n3:7 pcmk_host_check=dynamic-list"], &[], "list a, NoDevice"),
        (On, &["a:on fails=on", "b:on provides=unfencing"], &[], "on b, ok"),
        (On, &[A, "b:on provides=unfencing fails=on"], &[], "on b, on b, Done"),
        (On, &["a:off"], &[], "NoDevice"),
        (Off, &[A, ODD], &[], "Invalid"),
        (Off, &[A, ODD], &["a", "x"], "Invalid"),
        (Off, &[A, ODD], &["a"], "off a, ok"),
        (On, &[A, ODD], &["a"], "Invalid"),
        (Off, &[A, "x:off pcmk_host_map=n2:1:2"], &[], "off a, ok"),
        (Off, &[A], &["a", ""], "Invalid"),
    ] {
        let played = DryRunCluster::new(members(devices, levels))
            .play(&DryRunRequest::new("n2", action, "n3"), &mut ScriptedAgents::default());
        assert_eq!(summary(&played), expected, "{action} {devices:?} {levels:?}");
    }
}

#[test]
fn a_refusal_names_the_node_the_device_and_the_option() {
    let mut cluster = DryRunCluster::new(members(&["x:off pcmk_delay_max=soon"], &[]));
    let outcome = cluster
        .play(&DryRunRequest::new("n2", FenceAction::Off, "n3"), &mut ScriptedAgents::default())
        .outcome;
    let reason = "n1 cannot evaluate primitive \"x\": the option pcmk_delay_max must be a time such as 20s";
    assert_eq!(outcome, ActionOutcome::failed(ExecutionStatus::Invalid, reason));
}

#[test]
fn a_slow_peer_is_preferred_to_the_target_in_any_spelling() {
    struct SlowOnN2;
    impl AgentModel for SlowOnN2 {
        fn metadata(&mut self, agent: &str) -> Option<String> {
            ScriptedAgents::default().metadata(agent)
        }

        fn run(&mut self, node: &str, run: &AgentRun) -> AgentBehaviour {
            let takes = Duration::from_secs(if node == "n2" { 10 } else { 1 });
            AgentBehaviour { takes, ..ScriptedAgents::default().run(node, run) }
        }
    }
    let configs = members(&["a:off_list"], &[]);
    let (with_device, without_device) = (&configs["n1"], &configs["n2"]);
    let nodes = [("n1", without_device), ("n2", with_device), ("n3", with_device)];
    for target in ["n3", "N3"] {
        let mut cluster =
            DryRunCluster::new(nodes.map(|(name, config)| (name.to_owned(), config.clone())).into());
        let request =
            DryRunRequest { may_fence_itself: true, ..DryRunRequest::new("n1", FenceAction::Off, target) };
        let played = cluster.play(&request, &mut SlowOnN2);
        let off = played.calls.iter().find(|call| call.run.action == FenceAction::Off).unwrap();
        assert_eq!(off.node, "n2", "{target}");
    }
}

#[test]
fn a_failed_list_falls_back_to_the_last_one_or_to_status() {
    for (device, is_first_broken, second) in [
        ("a:off_list", false, "list a, list a, off a, ok"),
        ("a:off_list", true, "status a, off a, ok"),
        ("a:off_list pcmk_host_check=dynamic-list", true, "list a, list a, NoDevice"),
    ] {
        let mut cluster = DryRunCluster::new(members(&[device], &[]));
        let request = DryRunRequest::new("n1", FenceAction::Off, "n3");
        let first = cluster.play(&request, &mut ScriptedAgents { is_list_broken: is_first_broken });
        assert_eq!(first.outcome.is_ok(), !is_first_broken);
        assert_eq!(
            summary(&cluster.play(&request, &mut ScriptedAgents { is_list_broken: true })),
            second,
            "{device}"
        );
    }
}

#[test]
fn a_simulation_takes_the_shortest_or_the_longest_delay() {
    for (random_delay, seconds) in [(RandomDelay::Shortest, 3), (RandomDelay::Longest, 10)] {
        let mut cluster = DryRunCluster::new(members(&["a:off pcmk_delay_base=2 pcmk_delay_max=9"], &[]));
        let request = DryRunRequest { random_delay, ..DryRunRequest::new("n1", FenceAction::Off, "n3") };
        assert_eq!(
            cluster.play(&request, &mut ScriptedAgents::default()).duration,
            Duration::from_secs(seconds)
        );
    }
}

#[test]
fn a_client_adds_levels_to_those_of_the_configuration_and_removes_only_its_own() {
    let level = |index: u8| {
        let element = Element::new("level").with("target", "n3").with("index", index).with("devices", "b");
        FencingLevel::from_xml(&element).unwrap()
    };
    let mut inventory = DeviceInventory::default();
    inventory.configure(members(&[], &["a"])["n1"].clone());
    inventory.change(InventoryChange::AddLevel(level(2))).unwrap();
    assert_eq!(inventory.levels("n3").unwrap(), [["a"], ["b"]]);
    assert!(inventory.change(InventoryChange::RemoveLevel(level(1).key)).is_err());
    inventory.change(InventoryChange::RemoveLevel(level(2).key)).unwrap();
    assert_eq!(inventory.levels("n3").unwrap(), [["a"]]);
}
