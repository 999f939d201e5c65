//! `compare` and `--baseline` with reports of real runs.

use crate::sample_agent::{AgentFolder, FIX, NO_ORDER, PDU};

#[test]
fn a_finding_is_fixed_only_when_its_case_was_played_again() {
    let shop = AgentFolder::new(&[]);
    shop.run("old.json", &format!("test ./fence_mine {PDU} --action off --fault state-unknown"))
        .expect(1, "(lie)");
    let hunt = format!("hunt ./fence_mine {PDU} --action off --cases 1");
    shop.run("short.json", &hunt).expect(0, "no findings");
    shop.run("c.json", "compare old.json short.json").expect(0, "0 new, 1 not tested again");
    shop.run("c.json", "compare short.json old.json").expect(8, "0 new, 1 not comparable");

    let with_baseline = format!("{hunt} --baseline old.json");
    shop.run("same.json", &with_baseline)
        .expect(0, "baseline: 0 new, 1 unchanged")
        .expect(0, "1 expected finding");
    // The bug is still there, but this version gives up before the fault can act.
    shop.write_agent(&[("\nlog_in\n", "\nlog_in\nexit 1\n")]);
    shop.run("hidden.json", &with_baseline).expect(8, "1 not tested again");
    shop.write_agent(&[FIX]);
    shop.run("fixed.json", &with_baseline).expect(0, "baseline: 0 new, 1 fixed");
    shop.run("c.json", "compare old.json fixed.json --html c.html").expect(0, "0 new, 1 fixed");
    assert!(std::fs::read_to_string(shop.path().join("c.html")).unwrap().contains("Fixed"));
    shop.run("c.json", "compare fixed.json same.json").expect(1, "1 new");
}

#[test]
fn only_what_is_worse_fails_a_run_with_a_baseline() {
    let broken_monitor = ("monitor) list_plugs >/dev/null ;;", "monitor) exit 1 ;;");
    let shop = AgentFolder::new(&[broken_monitor]);
    // These are the healthy runs.
    let hunt = format!("hunt ./fence_mine {PDU} --property every-action --cases 10");
    shop.run("old.json", &hunt).expect(1, "1 finding:");
    shop.run("same.json", &format!("{hunt} --baseline old.json")).expect(0, "0 new, 1 unchanged");

    // The same class under the same condition, in another action.
    shop.write_agent(&[broken_monitor, ("list) list_plugs ;;", "list) exit 1 ;;")]);
    shop.run("new.json", &format!("{hunt} --baseline old.json"))
        .expect(1, "1 new, 1 unchanged")
        .expect(1, "1 finding, 1 expected:");
    let comparison =
        shop.run("c.json", "compare old.json new.json").expect(1, "again     fencelab test apc/rpdu-cli");
    assert_eq!(
        (&comparison.report["findings"][0]["action"], &comparison.report["holds"]),
        (&"list".into(), &false.into())
    );

    shop.write_agent(&[NO_ORDER]);
    shop.run("new.json", &format!("{hunt} --baseline old.json")).expect(1, "1 fixed");
}

#[test]
fn the_name_of_an_agent_does_not_choose_the_cases() {
    let shop = AgentFolder::new(&[]);
    std::fs::copy(shop.path().join("fence_mine"), shop.path().join("fence_copy")).unwrap();
    let [mine, copy] = ["mine", "copy"].map(|name| {
        let words = format!("hunt ./fence_{name} {PDU} --property parity --action status --cases 8");
        shop.run("r.json", &words).report["coverage"][0]["passed"].clone()
    });
    assert!(mine == copy && mine.as_str().unwrap().len() > 100, "{mine} {copy}");
}
