//! The SNMP agents against devices and networks that misbehave.

use fencelab_devices::Power;
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, PduKind, Value};

use crate::{
    emulated::{DeviceFile, expect, expect_failure},
    snmp::{
        bench::{RewriteAnswer, SnmpBench},
        models::{CISCO_MDS, IF_MIB, LINDY, MODELS, RACK_PDU},
    },
};

/// The state of outlet 7 of a rack PDU.
const STATUS: &str = "1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.7";

fn oid(text: &str) -> Oid {
    text.parse().unwrap()
}

/// Returns a rack PDU whose answers about the state of outlet 7 pass through `how`.
fn instead(how: impl Fn(Pdu) -> Option<Pdu> + 'static) -> SnmpBench {
    let status = oid(STATUS);
    SnmpBench::rewriting(&RACK_PDU, move |asked, usual| {
        if asked.kind == PduKind::Get && asked.bindings.iter().any(|binding| binding.object == status) {
            how(usual)
        } else {
            Some(usual)
        }
    })
}

fn with_value(value: Value) -> impl Fn(Pdu) -> Option<Pdu> {
    move |usual| Some(Pdu { bindings: vec![Binding { object: oid(STATUS), value: value.clone() }], ..usual })
}

#[test]
fn whatever_is_not_the_documented_code_is_never_off() {
    let off = || Binding { object: oid(STATUS), value: Value::Integer(2) };
    type How = Box<dyn Fn(Pdu) -> Option<Pdu>>;
    let cases: Vec<(&str, How)> = vec![
        ("code 0", Box::new(with_value(Value::Integer(0)))),
        ("code 3", Box::new(with_value(Value::Integer(3)))),
        ("a gauge", Box::new(with_value(Value::Gauge32(2)))),
        ("a string", Box::new(with_value(Value::text("2")))),
        ("null", Box::new(with_value(Value::Null))),
        ("no such object", Box::new(with_value(Value::NoSuchObject))),
        ("no such instance", Box::new(with_value(Value::NoSuchInstance))),
        ("the end of the view", Box::new(with_value(Value::EndOfMibView))),
        ("an unknown type", Box::new(with_value(Value::Unknown(0x47, vec![2])))),
        (
            "an error with a value",
            Box::new(move |usual| {
                Some(Pdu { error: ErrorStatus::GEN_ERR, index: 1, bindings: vec![off()], ..usual })
            }),
        ),
        (
            "an unknown error",
            Box::new(move |usual| Some(Pdu { error: ErrorStatus(77), bindings: vec![off()], ..usual })),
        ),
        (
            "no such name with a value",
            Box::new(move |usual| {
                Some(Pdu { error: ErrorStatus::NO_SUCH_NAME, bindings: vec![off()], ..usual })
            }),
        ),
        (
            "another outlet",
            Box::new(|usual| {
                let object = oid(&STATUS.replace(".4.7", ".4.8"));
                Some(Pdu { bindings: vec![Binding { object, value: Value::Integer(2) }], ..usual })
            }),
        ),
        ("two objects", Box::new(move |usual| Some(Pdu { bindings: vec![off(), off()], ..usual }))),
        ("nothing", Box::new(|usual| Some(Pdu { bindings: vec![], ..usual }))),
        (
            "the answer to another request",
            Box::new(move |usual| {
                Some(Pdu { request_id: usual.request_id ^ 1, bindings: vec![off()], ..usual })
            }),
        ),
        (
            "another kind of PDU",
            Box::new(move |usual| Some(Pdu { kind: PduKind::Set, bindings: vec![off()], ..usual })),
        ),
    ];
    for (what, how) in cases {
        let mut bench = instead(how);
        for version in ["1", "2c", "3"] {
            for action in ["status", "off", "reboot"] {
                let args = ["-n", "7", "-o", action, "--power-timeout=3"];
                let ran = bench.play_version("fence_apc_snmp", version, &args);
                assert_eq!(
                    (ran.outcome.exit, ran.outcome.stdout.as_str()),
                    (1, ""),
                    "{what} {version} {action}: {ran:?}"
                );
            }
        }
    }
}

#[test]
fn an_order_is_verified() {
    for model in MODELS.iter() {
        let mut bench = SnmpBench::new(&model.spec).with_faults("not-done");
        let ran = bench.play(model.agent, &["-n", model.plug_options[0], "-o", "off", "--power-wait=0"]);
        expect_failure(&ran, "verify", "is ON");
        assert!((19.0..23.0).contains(&ran.seconds), "{}", ran.seconds);
    }
}

#[test]
fn a_refused_order_is_reported_and_not_waited_for() {
    for (error, passing) in [
        (ErrorStatus::NO_SUCH_NAME, false),
        (ErrorStatus::NOT_WRITABLE, false),
        (ErrorStatus::READ_ONLY, false),
        (ErrorStatus::AUTHORIZATION_ERROR, false),
        (ErrorStatus::WRONG_VALUE, false),
        (ErrorStatus(99), false),
        (ErrorStatus::GEN_ERR, true),
        (ErrorStatus::COMMIT_FAILED, true),
    ] {
        let mut bench = SnmpBench::rewriting(&RACK_PDU, move |asked, usual| {
            Some(if asked.kind == PduKind::Set { asked.refusal(error, 1) } else { usual })
        })
        .with_faults("not-done");
        let ran = bench.play("fence_apc_snmp", &["-n", "7", "-o", "off"]);
        expect_failure(&ran, if passing { "verify" } else { "command" }, "");
        assert!((ran.seconds < 1.0) != passing, "{error}: {ran:?}");
        assert!(ran.outcome.stderr.contains("refuses to set"), "{ran:?}");
    }
}

#[test]
fn an_order_that_fails_at_first_is_given_again() {
    let mut bench = SnmpBench::new(&RACK_PDU).with_faults("error(gen-err)@control,first=2");
    expect(&bench.play("fence_apc_snmp", &["-n", "7", "-o", "off"]), 0, "Success: Powered OFF\n");
    assert!(bench.have_faults_acted());
}

#[test]
fn a_confirmation_of_another_object_is_none() {
    let mut bench = SnmpBench::new(&RACK_PDU).with_faults("not-done + other-object@control");
    let ran = bench.play("fence_apc_snmp", &["-n", "7", "-o", "off", "--power-timeout=3"]);
    expect_failure(&ran, "verify", "");
    assert!(ran.outcome.stderr.contains("the device confirms 1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.8"), "{ran:?}");
}

#[test]
fn a_lost_datagram_is_sent_again_whichever_it_is() {
    for version in ["1", "2c", "3"] {
        for lost in 1..=12 {
            let mut bench = SnmpBench::new(&RACK_PDU).with_faults(&format!("drop@to-device,nth={lost}"));
            let ran = bench.play_version("fence_apc_snmp", version, &["-n", "Outlet 7", "-o", "reboot"]);
            expect(&ran, 0, "Success: Rebooted\n");
            assert!(ran.seconds < 4.0, "datagram {lost}: {}", ran.seconds);
            assert_eq!(bench.changes().len(), 2, "an order that came twice moves once");
        }
    }
}

#[test]
fn silence_ends_in_time() {
    for (args, seconds) in [
        (&[][..], 8.0),
        (&["--login-timeout=9"], 12.0),
        (&["--shell-timeout=0"], 20.0),
        (&["--disable-timeout=1"], 8.0),
    ] {
        for version in ["2c", "3"] {
            for action in ["status", "off", "list"] {
                let mut bench = SnmpBench::new(&RACK_PDU).with_faults("drop@to-device");
                let ran = bench.play_version(
                    "fence_apc_snmp",
                    version,
                    &[&["-n", "7", "-o", action], args].concat(),
                );
                expect_failure(&ran, "reach", "no answer from pdu:161");
                assert!((seconds..seconds + 0.5).contains(&ran.seconds), "{args:?}: {}", ran.seconds);
            }
        }
    }
}

#[test]
fn a_device_that_restarts_is_asked_on() {
    // After the restart, the engine has a new boot count and time. The agent must learn both and continue.
    let mut bench = SnmpBench::new(&RACK_PDU).with_faults("done-late(4s) + close@status,nth=4");
    let ran = bench.play_version("fence_apc_snmp", "3", &["-n", "7", "-o", "off"]);
    expect(&ran, 0, "Success: Powered OFF\n");
    assert!(bench.have_faults_acted(), "it has restarted");
}

#[test]
fn a_walk_has_an_end() {
    let walks = |kind| matches!(kind, PduKind::GetNext | PduKind::GetBulk);
    type Case = (&'static str, fn() -> RewriteAnswer);
    let cases: Vec<Case> = vec![
        ("it stands still", || {
            Box::new(|asked, usual| {
                Some(if asked.bindings[0].object.as_arcs().len() > 14 {
                    asked.answer(vec![Binding {
                        object: asked.bindings[0].object.clone(),
                        value: Value::text("x"),
                    }])
                } else {
                    usual
                })
            })
        }),
        ("it turns back", || {
            Box::new(|asked, usual| {
                let first = oid("1.3.6.1.4.1.318.1.1.12.3.5.1.1.2.1");
                Some(if asked.bindings[0].object > first {
                    asked.answer(vec![Binding { object: first, value: Value::text("x") }])
                } else {
                    usual
                })
            })
        }),
        ("it never ends", || {
            let mut n = 0;
            Box::new(move |asked, _| {
                let base = oid("1.3.6.1.4.1.318.1.1.12.3.5.1.1.2");
                let bindings = (0..20).map(|_| {
                    n += 1;
                    Binding { object: base.child(&[n]), value: Value::text("x") }
                });
                Some(asked.answer(bindings.collect()))
            })
        }),
        ("it breaks off with an error", || {
            Box::new(|asked, usual| {
                Some(if asked.bindings[0].object.as_arcs().len() > 14 {
                    asked.refusal(ErrorStatus::GEN_ERR, 1)
                } else {
                    usual
                })
            })
        }),
        ("it is answered with nothing", || Box::new(|asked, _| Some(asked.answer(vec![])))),
    ];
    for (what, how) in cases {
        for version in ["1", "2c"] {
            for args in [&["-o", "list"][..], &["-o", "monitor"], &["-o", "off", "-n", "Outlet 7"]] {
                let mut how = how();
                let mut bench = SnmpBench::rewriting(&RACK_PDU, move |asked, usual| {
                    if walks(asked.kind) { how(asked, usual) } else { Some(usual) }
                });
                let ran = bench.play_version("fence_apc_snmp", version, args);
                expect_failure(&ran, "parse", "the walk of ");
                assert!(ran.seconds < 40.0, "{what}: {}", ran.seconds);
                assert!(bench.orders().is_empty(), "{what}");
            }
        }
    }
}

#[test]
fn a_device_without_get_bulk_is_walked_step_by_step() {
    for error in [ErrorStatus::GEN_ERR, ErrorStatus::TOO_BIG] {
        let mut bench = SnmpBench::rewriting(&IF_MIB, move |asked, usual| {
            Some(if asked.kind == PduKind::GetBulk { asked.refusal(error, 0) } else { usual })
        });
        let ran = bench.play("fence_ifmib", &["-o", "list-status"]);
        assert_eq!((ran.outcome.exit, ran.outcome.stdout.lines().count()), (0, 29), "{ran:?}");
    }
}

#[test]
fn a_list_does_not_guess_a_state() {
    let mut bench = SnmpBench::overriding(&CISCO_MDS, "1.3.6.1.2.1.75.1.2.2.1.1.22.6", Value::Integer(3));
    let list = bench.play("fence_cisco_mds", &["-o", "list-status"]).outcome.stdout;
    assert!(list.contains("fc1/7,node7,UNKNOWN\n") && list.contains("fc1/8,node8,ON\n"), "{list}");
}

#[test]
fn a_port_that_is_still_up_is_not_off() {
    for (agent, spec, plug, oper) in [
        ("fence_ifmib", &IF_MIB, "10107", "1.3.6.1.2.1.2.2.1.8.10107"),
        ("fence_cisco_mds", &CISCO_MDS, "fc1/7", "1.3.6.1.2.1.75.1.2.2.1.2.22.6"),
    ] {
        let still = |value: Option<Value>, error: ErrorStatus| {
            let mut bench = SnmpBench::rewriting(spec, move |asked, mut usual| {
                if asked.bindings.iter().any(|binding| binding.object == oid(oper)) {
                    usual.error = error;
                    for binding in &mut usual.bindings {
                        binding.value.clone_from(value.as_ref()?);
                    }
                }
                Some(usual)
            });
            bench.play(agent, &["-n", plug, "-o", "off", "--power-timeout=3"])
        };
        let ran = still(Some(Value::Integer(1)), ErrorStatus::NO_ERROR);
        expect_failure(&ran, "verify", "it is switched off, but");
        assert_eq!(still(Some(Value::Integer(2)), ErrorStatus::GEN_ERR).outcome.exit, 1);
        assert_eq!(still(None, ErrorStatus::NO_ERROR).outcome.exit, 1, "silence");
        // A device without the object has reported all that it can.
        assert_eq!(still(Some(Value::NoSuchInstance), ErrorStatus::NO_ERROR).outcome.exit, 0);
    }
}

#[test]
fn what_is_not_a_state_is_not_written() {
    const VERSION: &str = "1.3.6.1.4.1.2.6.223.7.3";
    const LAST_COLUMN: &str = "1.3.6.1.4.1.2.6.223.8.2.2.1.15";
    // Lenovo's PDU has a writable threshold where IBM's has the state. Only these two objects show which one it is.
    let lenovo_without = |objects: &[&str]| {
        let spec = DeviceFile::read("lenovo/ipdu").set("face.snmp.lacks", objects.to_vec()).load();
        SnmpBench::rewriting(&spec, |_, answer| Some(answer))
    };
    let mut bench = lenovo_without(&[VERSION, LAST_COLUMN]);
    for action in ["off", "on", "reboot"] {
        let ran = bench.play("fence_ipdu", &["-n", "7", "-o", action]);
        expect_failure(&ran, "command", "is 6000, which is neither on (1) nor off (0); with this firmware");
        assert!(!bench.was_written_to());
    }
    // Either object alone is enough.
    for missing in [VERSION, LAST_COLUMN] {
        let mut bench = lenovo_without(&[missing]);
        expect(&bench.play("fence_ipdu", &["-n", "7", "-o", "off"]), 0, "Success: Powered OFF\n");
        assert_eq!(bench.plugs_off(), ["7"]);
    }
}

mod lindy_string {
    use super::*;

    /// The object that holds all outlets of the first PDU in one string.
    const STRING: &str = "1.3.6.1.4.1.17420.1.2.9.1.13.0";

    #[test]
    fn what_is_not_zeros_and_ones_is_neither_believed_nor_written_back() {
        for text in
            ["", "0", "1,1,1,1,1,1,0", "1,1,1,1,1,1,0,x", "1,1,1,1,1,1,2,1", "1111110", "0,0,0,0,0,0,0,"]
        {
            let mut bench = SnmpBench::overriding(&LINDY, STRING, Value::text(text));
            let ran = bench.play("fence_lindypdu", &["-n", "7", "-o", "off", "--power-timeout=3"]);
            // A string that ends early but includes outlet 7 is believed for that outlet, and is still not written back.
            if text != "1,1,1,1,1,1,0" {
                assert_eq!(ran.outcome.exit, 1, "{text:?}: {ran:?}");
            }
            let on = bench.play("fence_lindypdu", &["-n", "7", "-o", "on", "--power-timeout=3"]);
            assert_eq!(on.outcome.exit, 1, "{text:?}: {on:?}");
            assert!(!bench.was_written_to(), "{text:?}");
            assert!(bench.orders().is_empty(), "{text:?}");
        }
    }

    #[test]
    fn no_other_plug_is_written_as_anything_but_what_it_was() {
        let mut bench = SnmpBench::new(&LINDY).with_faults("done-late(2s)");
        for off in ["1:2", "1:4"] {
            bench.set_power(off, Power::Off);
        }
        let earlier_changes = bench.changes().len();
        expect(&bench.play("fence_lindypdu", &["-n", "7,8", "-o", "reboot"]), 0, "Success: Rebooted\n");
        assert_eq!(bench.plugs_off(), ["1:2", "1:4"]);
        assert_eq!(bench.changes()[earlier_changes..], ["1:7", "1:8", "1:7", "1:8"]);
    }

    #[test]
    fn a_change_of_other_plugs_meanwhile_is_reported() {
        let mut written = false;
        let mut bench = SnmpBench::rewriting(&LINDY, move |asked, mut usual| {
            written |= asked.kind == PduKind::Set;
            if written && asked.kind == PduKind::Get {
                for binding in &mut usual.bindings {
                    if let Value::OctetString(text) = &mut binding.value {
                        // Outlet 3 is switched off by somebody else.
                        if let Some(third) = text.get_mut(4) {
                            *third = b'0';
                        }
                    }
                }
            }
            Some(usual)
        });
        let ran = bench.play("fence_lindypdu", &["-n", "7", "-o", "off"]);
        expect(&ran, 0, "Success: Powered OFF\n");
        assert!(ran.outcome.stderr.contains("other plugs changed: 1:3"), "{ran:?}");
    }
}
