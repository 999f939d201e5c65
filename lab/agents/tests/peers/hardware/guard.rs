//! ClusterLabs' agents and other real clients behind the guard: what is reserved can be switched, and nothing else.

use std::collections::BTreeSet;
use std::process::Command;

use fencelab_hardware::access::DeviceAccess;
use fencelab_hardware::guard::{DropReason, Guard};
use fencelab_peers::run;
use fencelab_suites::{Agent, AgentChoice, AgentUnderTest, AgentVariables, StopHandle, agents_for};
use tokio::runtime::Runtime;

use crate::support::guard::{GIVE_UP, StandInDevice, find, pairs, permit, try_all};
use crate::support::rack::PASSWORD;

#[test]
fn the_agents_of_the_field_switch_only_what_is_reserved() {
    let mut tasks = pairs(&AgentChoice::Found);
    let mut seen = BTreeSet::new();
    // fence_eps crashes before it gives any order.
    tasks.retain(|(_, agent)| agent.name() != "fence_eps" && seen.insert(agent.clone()));
    assert!(tasks.len() > 40);
    try_all(tasks);
}

#[test]
fn multicast_is_guarded_too() {
    if std::env::var_os("OWN_NETWORK").is_some() {
        return try_all(vec![(find("libvirt/fence-virtd"), Agent::Builtin("fence_xvm".to_owned()))]);
    }
    let script = r#"ip link set lo up multicast on && ip route add 224.0.0.0/4 dev lo src 127.0.0.1 && OWN_NETWORK=1 "$0" multicast_is_guarded_too"#;
    let ran = run(Command::new("unshare")
        .args(["--map-root-user", "--net", "sh", "-c", script])
        .arg(std::env::current_exe().unwrap()));
    assert!(ran.code == Some(0) && ran.stdout.contains("1 passed"), "{}", ran.text());
}

#[test]
fn an_agent_that_forgets_to_count_from_zero_is_stopped() {
    let runtime = Runtime::new().unwrap();
    let spec = find("eaton/managed-epdu");
    let agent = agents_for(&spec, &[AgentChoice::Found]).unwrap().remove(0);
    let standing = StandInDevice::new(&runtime, &spec, 0);
    let subject = AgentUnderTest::load(agent, &AgentVariables::default()).unwrap();
    let dropped = standing.off(
        &DeviceAccess::new().unwrap(),
        &subject,
        &["1", "13", "24"].map(str::to_owned),
        permit(vec![0, 12, 23]),
        GIVE_UP,
        &StopHandle::default(),
    );
    assert_eq!(dropped.unwrap()[0], DropReason::NotReserved("off of plug 2".to_owned()));
    assert_eq!(standing.moved(), [0; 0]);
}

#[test]
fn orders_for_more_than_the_plug_and_unexplained_requests_are_dropped() {
    const SET: &str = "snmpset -v1 -r0 -c $PASSWORD 127.0.0.1:$PORT";
    // ipmitool must not give up while it opens its session, and it waits as long for the answer to a dropped request.
    const IPMI: &str =
        "timeout 12 ipmitool -I lanplus -C3 -R1 -N10 -H 127.0.0.1 -p $PORT -U lab -P $PASSWORD";
    const CURL: &str = "curl -k --noproxy '*' -u lab:$PASSWORD --json '{\"ResetType\":\"ForceRestart\"}' https://127.0.0.1:$PORT/redfish/v1";
    const OUTLET: &str = "1.3.6.1.4.1.318.1.1.12.3.3.1.1.4";
    let runtime = Runtime::new().unwrap();
    let is_dropped = |device: &str, line: &str| {
        let standing = StandInDevice::new(&runtime, &find(device), 0);
        let guard =
            runtime.block_on(async { Guard::start(&standing.real, permit(vec![0]), Vec::new()) }).unwrap();
        run(Command::new("sh")
            .args(["-c", line])
            .env("PASSWORD", PASSWORD)
            .env("PORT", guard.place.port.to_string()));
        assert!(!guard.finish().dropped.is_empty() && standing.moved().is_empty(), "{line}");
    };
    let lines = [
        ("apc/rpdu", format!("{SET} {OUTLET}.1 i 2 {OUTLET}.2 i 2")),
        ("apc/rpdu", format!("{SET} 1.3.6.1.4.1.318.1.1.12.3.1.1.0 i 3")),
        ("apc/rpdu", format!("{SET} 1.3.6.1.2.1.1.5.0 s renamed")),
        ("generic/bmc", format!("{IPMI} mc reset cold")),
        ("generic/bmc", format!("{IPMI} -t 0x82 raw 0 2 0")),
        ("generic/bmc", format!("{IPMI} user disable 2")),
        ("generic/redfish", format!("{CURL}/Managers/1/Actions/Manager.Reset")),
        ("generic/redfish", format!("{CURL}/Systems/other/Actions/ComputerSystem.Reset")),
    ];
    std::thread::scope(|scope| {
        lines.iter().for_each(|(device, line)| drop(scope.spawn(|| is_dropped(device, line))))
    });
}

#[test]
fn a_request_that_still_waits_in_the_socket_is_judged_before_the_guard_ends() {
    // Nothing drives this runtime, as if the machine had no time for it.
    let idle = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let standing = StandInDevice::new(&idle, &find("apc/rpdu"), 0);
    let _inside = idle.enter();
    let guard = Guard::start(&standing.real, permit(vec![0]), Vec::new()).unwrap();
    let address = format!("127.0.0.1:{}", guard.place.port);
    let options = ["-v1", "-r0", "-t0.01", "-c", PASSWORD, &address];
    run(Command::new("snmpset").args(options).args(["1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.2", "i", "2"]));
    assert_eq!(guard.finish().dropped, [DropReason::NotReserved("off of plug 2".to_owned())]);
}
