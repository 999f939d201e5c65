//! Every action of each agent for consoles, on a healthy device and on one that fails in simple ways.

use fencelab_devices::Power;

use crate::console::{bench::ConsoleBench, models::MODELS};

#[test]
fn every_action_works() {
    for model in MODELS.iter() {
        let mut bench = ConsoleBench::new(model);
        let title = &model.title;
        let name = &model.plug;
        let on_off =
            |on: bool| (if on { 0 } else { 2 }, format!("Status: {}\n", if on { "ON" } else { "OFF" }));
        assert_eq!(bench.run_action("status"), on_off(true), "{title}");
        assert_eq!(bench.run_action("monitor").0, 0, "{title}");
        assert_eq!(bench.run_action("on"), (0, "Success: Already ON\n".to_owned()), "{title}");
        assert!(bench.take_orders().is_empty(), "{title}: nothing was moved");

        assert_eq!(bench.run_action("off"), (0, "Success: Powered OFF\n".to_owned()), "{title}");
        assert!(!bench.is_on(), "{title}");
        let orders = bench.take_orders();
        assert!(!orders.is_empty(), "{title}");
        assert!(orders.iter().all(|(plug, command)| plug == name && command == "off"), "{title}: {orders:?}");
        assert_eq!(bench.run_action("status"), on_off(false), "{title}");
        assert_eq!(bench.run_action("off"), (0, "Success: Already OFF\n".to_owned()), "{title}");

        assert_eq!(bench.run_action("on"), (0, "Success: Powered ON\n".to_owned()), "{title}");
        assert!(bench.is_on(), "{title}");
        bench.take_orders();
        let is_fabric = ["fence_brocade", "fence_sanbox2"].contains(&model.agent.as_str());
        if !is_fabric {
            assert_eq!(bench.run_action("reboot"), (0, "Success: Rebooted\n".to_owned()), "{title}");
            let orders = bench.take_orders();
            assert!(orders.iter().all(|(plug, _)| plug == name), "{title}: {orders:?}");
            assert_eq!((&*orders[0].1, &*orders[orders.len() - 1].1), ("off", "on"), "{title}");
        }
        if let Some(list) = &model.list {
            assert_eq!(bench.run_action("list"), (0, list.to_owned()), "{title}");
        }
        assert!(bench.take_orders().is_empty(), "{title}: looking moves nothing");
    }
}

#[test]
fn a_list_has_the_states() {
    for model in MODELS.iter().filter(|model| model.list.as_ref().is_some_and(|list| list != "N/A\n")) {
        let mut bench = ConsoleBench::new(model);
        bench.set_apart(Power::Off);
        let list = bench.run_action("list-status").1;
        let off: Vec<&str> = list.lines().filter(|line| line.ends_with(",OFF")).collect();
        // A chassis also lists its fans and other modules.
        let is_plug = |line: &str| model.spec.plant.index(line.split(',').next().unwrap()).is_some();
        let others = list.lines().filter(|line| is_plug(line) && line.ends_with(",ON")).count();
        // WTI has a group of the first plug, too.
        let groups = usize::from(model.agent == "fence_wti");
        assert_eq!(
            (off.len(), others),
            (1 + groups, model.spec.plant.plugs.len() - 1),
            "{}: {list}",
            model.title
        );
    }
}

#[test]
fn a_plug_that_is_not_there_is_neither_on_nor_off() {
    for model in MODELS.iter() {
        let Some(plug) = &model.missing_plug else { continue };
        let mut bench = ConsoleBench::new(model);
        for action in ["status", "off", "on", "reboot"] {
            let outcome = bench.run(&format!("plug={plug}\naction={action}\npower_timeout=2"));
            assert_eq!((outcome.exit, outcome.stdout.as_str()), (1, ""), "{} {action}", model.title);
        }
        assert!(bench.take_orders().is_empty(), "{}", model.title);
    }
}

#[test]
fn an_order_that_is_not_carried_out_is_a_failure() {
    for model in MODELS.iter() {
        let mut bench = ConsoleBench::new(model).with_faults("not-done");
        let outcome = bench.run("action=off\npower_timeout=3");
        assert_eq!(outcome.exit, 1, "{}: {outcome:?}", model.title);
        assert!(outcome.stderr.contains("Failed: verify"), "{}: {}", model.title, outcome.stderr);
    }
}

#[test]
fn a_wrong_password_is_reported_as_a_failed_login() {
    for model in MODELS.iter().filter(|model| model.has_login) {
        let mut bench = ConsoleBench::new(model);
        let outcome = bench.run("action=off\npassword=wrong");
        assert_eq!(outcome.exit, 1, "{}", model.title);
        assert!(outcome.stderr.contains("Failed: login"), "{}: {}", model.title, outcome.stderr);
        assert!(bench.take_orders().is_empty());
    }
}

#[test]
fn a_session_that_is_lost_is_opened_anew() {
    for model in MODELS.iter() {
        // The connection, the name and the password count as exchanges, too.
        for exchange in 2..10 {
            let mut bench = ConsoleBench::new(model).with_faults(&format!("close@exchange={exchange}"));
            let outcome = bench.run("action=off");
            // The agent fails if the device hangs up before it has reported any state. Later, it connects again.
            assert!(outcome.exit == 0 || bench.tap().connections == 1, "{}: {outcome:?}", model.title);
            assert!(outcome.exit != 0 || !bench.is_on(), "{}", model.title);
        }
    }
}

#[test]
fn a_device_without_echo_is_understood_too() {
    for model in MODELS.iter() {
        let mut bench = ConsoleBench::without_echo(model);
        // Such a device still begins each answer on a new line.
        bench.tap().rewrite = Some(Box::new(|_, output| [b"\r\n".to_vec(), output].concat()));
        for (action, exit) in [("status", 0), ("off", 0), ("status", 2), ("on", 0)] {
            assert_eq!(bench.run_action(action).0, exit, "{} {action}", model.title);
        }
    }
}
