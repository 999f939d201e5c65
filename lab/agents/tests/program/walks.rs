//! Walks that `import --folder` makes devices of.

use insta::assert_snapshot;

use crate::fixture::{Exit, Fixture};

/// The entry of the outlet table of Emerson's PDUs.
const OUTLETS: &str = "1.3.6.1.4.1.476.1.42.3.8.50.20.1";

/// Imports a walk as the device `pdu`, which must say these words.
fn import(walk: &str, options: &str, words: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("pdu.snmprec", walk);
    fixture.run(&format!("import pdu.snmprec --folder pdu{options}")).assert_success().assert_prints(words);
    fixture
}

#[test]
fn a_walk_without_identity_and_orders_switches_from_its_recorded_states() {
    let walk = format!(
        "1.3.6.1.4.1.476.1.42.2.1.2.0|4|MPH \"2\"\n{OUTLETS}.10.1.1.1|4|db1\n{OUTLETS}.50.1.1.4|2|2\n\
         {OUTLETS}.95.1.1.1|2|2\n{OUTLETS}.095.1.1.02|2|1\n{OUTLETS}.95.1.1.3|2|0\n{OUTLETS}.95.1.1.4|2|2\n"
    );
    let fixture =
        import(&walk, "", "plug 1.1.3: lgpPduRcpEntryPwrState is 0 (unknown), which is neither on nor off");
    let text = fixture.read("pdu/device.toml");
    for part in [
        "vendor     = \"Emerson\"\nmodel      = 'MPH \"2\"'\n",
        "[\"fence_emerson\", \"fence_pdu_snmp\"]",
        "{ name = \"1.1.1\", power = \"on\" },\n  { name = \"1.1.2\", power = \"off\" },\n  { name = \"1.1.3\" },",
        "only metered, and are not plugs: 1.1.4\n",
        "taken from the MIB: sysObjectID, lgpPduRcpEntryControl,",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let run = fixture.run("test ./pdu --agent builtin --suite conformance --action off --plug 1.1.1");
    assert_snapshot!(run.assert_success());
}

#[test]
fn the_tables_of_one_pdu_switch_together_and_those_of_other_models_do_not() {
    let apc = "1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.318.1.3.4.6\n1.3.6.1.4.1.318.1.1.26.9.2.3.1.5.1|2|2\n";
    let fixture = import(apc, "", "(apc-rpdu2, apc-rpdu, apc-masterswitch)");
    let run = fixture.run("test ./pdu --agent builtin:fence_apc_snmp --suite conformance --action off");
    assert_snapshot!(run.assert_success());
    let gude = "1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.28507.81\n1.3.6.1.4.1.28507.43.1.3.1.2.1.3.1|2|1\n\
                1.3.6.1.4.1.28507.81.1.3.1.2.1.3.1|2|0\n";
    import(gude, "", "(gude-epc-8031), and 1 of them start as off");
}

#[test]
fn names_alone_switch_only_on_a_model_that_is_known_to() {
    let walk = "1.3.6.1.4.1.13742.6.3.5.3.1.3.1.1|4|db1\n1.3.6.1.4.1.13742.6.3.5.3.1.3.1.2|4|db2\n";
    import(walk, "", "the walk shows no switch for its 2 outlets");
    import(walk, " --model PX3-4190", "; this is a metered PDU\n");
    import(walk, " --model PX3-5190", "plug 1, 2: the walk does not show its power");
}

#[test]
fn the_model_is_asked_for_only_if_it_can_help() {
    let names = "1.3.6.1.4.1.13742.6.3.5.3.1.3.1.1|4|db1\n";
    import(names, "", "--model if it is like PX?-2* or PX?-5*");
    import(names, " --model Other", "In that case, walk all of 1.3.6.1.4.1\n");
    import("1.3.6.1.4.1.232.165.11.5.1.1.2.1.1|4|db1\n", "", "In that case, walk all of 1.3.6.1.4.1\n");
    let panduit =
        "1.3.6.1.2.1.1.1.0|4|Outlet Metered, Outlet Switched\n1.3.6.1.4.1.19536.10.1.5.1.1.2.1.1|4|db1\n";
    import(panduit, "", "1 outlets switch");
}

#[test]
fn a_list_of_states_may_have_any_number_of_blanks() {
    let outlets = "1.3.6.1.4.1.318.1.1.4.4.2.1.3.1|2|1\n1.3.6.1.4.1.318.1.1.4.4.2.1.3.2|2|2\n";
    for list in ["On Off", "On  Off "] {
        let fixture =
            import(&format!("1.3.6.1.4.1.318.1.1.4.2.2.0|4|{list}\n{outlets}"), "", "1 of them start as off");
        assert!(!fixture.read("pdu/device.toml").contains("sPDUMasterState"), "{list}");
    }
}

#[test]
fn a_test_of_a_device_in_which_nothing_switches_does_not_pass() {
    for (name, walk, words) in [
        ("metered_pdu", format!("{OUTLETS}.50.1.1.1|2|2\n{OUTLETS}.95.1.1.1|2|1\n"), "this is a metered PDU"),
        ("unknown_mib", "1.3.6.1.4.1.32473.1.1|2|1\n".to_owned(), "the MIB of this walk is unknown"),
    ] {
        let fixture = import(&walk, "", words);
        let line = "test ./pdu --agent builtin:fence_emerson --suite conformance --action off";
        assert_snapshot!(name, fixture.run(line).assert_exit(Exit::Findings));
    }
}
