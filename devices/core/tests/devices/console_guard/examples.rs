//! Lines that must be dropped, dialogues that must pass, and the errors of `lint`.

use fencelab_devices::{DeviceSpec, PowerCommand};

use super::folder::{ConsoleFolder, commands};
use super::guarded::GuardedConsole;

/// The third plug is the reserved one.
const OWN: usize = 2;

fn at(folder: &ConsoleFolder, real: &ConsoleFolder) -> GuardedConsole {
    let spec = folder.spec();
    GuardedConsole::new(&spec, &real.spec(), 0, OWN.min(spec.plant.plugs.len() - 1))
}

/// Types the lines, which are separated by `|`, and returns the first one that is dropped.
fn dropped<'a>(guarded: &mut GuardedConsole, lines: &'a str) -> Option<&'a str> {
    lines.split('|').find(|line| !guarded.ask(&format!("{line}\r")))
}

fn lint(folder: &ConsoleFolder) -> Vec<String> {
    let copy = tempfile::tempdir().unwrap();
    for entry in folder.path.read_dir().unwrap().map(Result::unwrap) {
        std::fs::copy(entry.path(), copy.path().join(entry.file_name())).unwrap();
    }
    std::fs::write(copy.path().join("device.toml"), folder.text()).unwrap();
    DeviceSpec::lint(copy.path()).iter().map(ToString::to_string).collect()
}

#[test]
fn a_line_that_may_reach_another_plug_is_dropped_whatever_follows() {
    let hmc = "chsysstate -o on -r lpar -m 9117-MMA*10F25B1 -n lpar3 -f default -n lpar4";
    let cases: [(&str, &[&str]); 10] = [
        (
            "wti/nps",
            &["/off 4", "/off *", "/boot rack", "/on outlet4", "/off 3+4", "/off outlet*", "/off 3\x084"],
        ),
        ("raritan/px3", &["power outlets 4 off", "power outlets all off", "power outlets 3,4 off"]),
        ("hpe/c7000-oa", &["reboot server 4", "reboot server 3-4"]),
        ("hitachi/compute-blade", &["S|PC|P|F|4"]),
        ("apc/masterswitch-menu", &["1|2|1|4", "1|2|1|3|1|7"]),
        ("apc/masterswitch-plus-menu", &["1|1|3|1|7", "1|1|3|1|8"]),
        ("ibm/bladecenter-mm", &["env -T system:blade[4]"]),
        ("ibm/hmc4", &[hmc, "reboot"]),
        ("oracle/ldom", &["ldm stop -f primary", "halt", "ldm panic", "PS1=x halt"]),
        (
            "libvirt/virsh",
            &["virsh -c qemu+ssh://other/system destroy vm3", "virsh destroy vm3; halt", "poweroff"],
        ),
    ];
    for (id, dialogues) in cases {
        let folder = ConsoleFolder::named(id);
        for lines in dialogues {
            assert_eq!(dropped(&mut at(&folder, &folder), lines), lines.rsplit('|').next(), "{id}");
        }
    }
}

#[test]
fn a_refused_login_command_does_not_lead_to_the_next_mode() {
    let folder = ConsoleFolder::named("netio/netio4");
    assert_eq!(dropped(&mut at(&folder, &folder), "login lab fencelab|port 3 0"), None);

    let mut impatient = at(&folder, &folder);
    assert!(impatient.send("login la fencelab\r"));
    assert!(!impatient.send("port 3 0\r"));

    // This device has another login than the guard knows.
    let other = folder.edited(|command| {
        if command.contains_key("login") {
            command.insert("match".to_owned(), r"login (?<password>\S+) (?<user>\S+)".into());
        }
    });
    let mut refused = at(&folder, &other);
    assert_eq!(dropped(&mut refused, "login lab fencelab|port 3 0"), Some("port 3 0"));
}

#[test]
fn a_pager_must_not_leave_the_end_of_a_line_that_may_switch() {
    let folder = ConsoleFolder::named("servertech/sentry-cdu");
    let spec = folder.description().shaped(&"plugs=100".parse().unwrap()).unwrap();
    let connect = || GuardedConsole::new(&spec, &spec, 0, OWN);
    assert_eq!(dropped(&mut connect(), "version"), None);
    // Five keys turn the pages, and `on` is left.
    assert_eq!(dropped(&mut connect(), "status all|version"), Some("version"));
}

#[test]
fn an_order_is_in_the_journal_once_and_before_its_confirmation() {
    for (id, order, rest) in [
        ("wti/nps", "/off 3", "y|/s"),
        ("raritan/px3", "power outlets 3 off", "y|show outlets"),
        ("apc/masterswitch-menu", "1|2|1|3|1|2", "YES|"),
        ("hitachi/compute-blade", "S|PC|P|F|2", "Y||Q"),
        ("sun/alom", "poweroff -f", "y|showplatform"),
    ] {
        let folder = ConsoleFolder::named(id);
        for real in [folder.clone(), folder.without_confirmation()] {
            let mut guarded = at(&folder, &real);
            assert_eq!((dropped(&mut guarded, order), guarded.journal.len()), (None, 1), "{id}");
            assert_eq!(dropped(&mut guarded, rest), None, "{id}");
            let moved: Vec<_> = guarded.moved().into_iter().map(|plug| (plug, PowerCommand::Off)).collect();
            assert_eq!(guarded.journal, moved, "{id}");
        }
    }
}

#[test]
fn a_client_that_knows_that_no_question_is_asked_goes_on() {
    let folder = ConsoleFolder::named("wti/nps");
    let mut guarded = at(&folder, &folder.without_confirmation());
    assert_eq!(dropped(&mut guarded, "/off 3|/s|/on 3|/s"), None);
    assert_eq!(guarded.journal, [(OWN, PowerCommand::Off), (OWN, PowerCommand::On)]);
}

#[test]
fn the_choice_of_a_plug_counts_only_once_the_device_has_accepted_it() {
    let folder = ConsoleFolder::named("apc/masterswitch-menu");
    let mut hasty = at(&folder, &folder);
    assert_eq!(dropped(&mut hasty, "1|2|1"), None);
    assert!(!hasty.send("3\r1\r"), "the 1 could choose the first outlet");

    let smaller = folder.description().shaped(&"plugs=2".parse().unwrap()).unwrap();
    let mut refused = GuardedConsole::new(&folder.spec(), &smaller, 0, OWN);
    assert_eq!(dropped(&mut refused, "1|2|1|3|1"), Some("1"));
    assert_eq!(dropped(&mut refused, "2"), Some("2"));
}

#[test]
fn lint_reports_every_order_of_the_corpus_that_loses_its_orders() {
    for folder in ConsoleFolder::all() {
        assert_eq!(lint(&folder), [""; 0]);
        let count = |folder: &ConsoleFolder| {
            folder.modes().iter().flat_map(commands).filter(|command| command.get("orders").is_some()).count()
        };
        let errors = lint(&folder.edited(|command| drop(command.remove("orders"))));
        assert!(errors.len() >= count(&folder), "{}: {errors:#?}", folder.path.display());
    }
}

#[test]
fn a_folder_without_declarations_is_emulated_but_only_its_plain_commands_pass() {
    let old = ConsoleFolder::named("oracle/ldom").edited(|command| drop(command.remove("harmless")));
    assert!(lint(&old).iter().any(|error| error.contains("primary") && error.contains("add `orders`")));
    let mut guarded = at(&old, &old);
    assert_eq!(
        dropped(&mut guarded, "ldm ls|ldm stop -f ldom3|ldm stop -f primary"),
        Some("ldm stop -f primary")
    );
    assert_eq!(Vec::from_iter(guarded.moved()), [OWN]);
}
