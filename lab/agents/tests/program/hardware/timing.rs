//! `bench agent`. Only counts and the order of events are checked here; `benches/` has the times.

use serde_json::Value;

use crate::fixture::Fixture;
use crate::support::time::in_virtual_time;

#[test]
fn counts_are_compared_with_a_baseline() {
    in_virtual_time(|| {
        let desk = Fixture::new();
        let bench = "bench agent builtin:fence_ipmilan --device generic/bmc --option power_wait=1 --rounds 1";
        desk.expect(&format!("{bench} --json before.json"), 0, "truly off");
        let sheet: Value = serde_json::from_str(&desk.read("before.json")).unwrap();
        let times = ["truly-off", "said", "node-back", "processor"]
            .map(|name| sheet["rows"][0]["runs"][0][name].as_f64().unwrap());
        assert!(times[0] < times[1] && times[0] < times[2], "{sheet}");
        desk.edit("before.json", "\"attempts\": 2", "\"attempts\": 1");
        desk.expect(&format!("{bench} --baseline before.json"), 1, "attempts: 2 instead of 1");
        desk.expect(&format!("{bench} --baseline before.json --action off"), 3, "add --action reboot");
    });
}
