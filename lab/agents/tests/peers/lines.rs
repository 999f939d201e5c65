//! The lines of Python agents: coverage beside Python's own tracer, follow-ups, the bugs of the library, and changes of a source tree.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::process::{all_output, fencelab, run, workspace};

const LIBRARY: &str = "/usr/share/fence";

/// Runs the program in a folder, and returns its exit code, its output and its report.
fn test_in(folder: &Path, words: &str) -> (Option<i32>, String, Value) {
    let output = run(fencelab().args(words.split(' ')).args(["--json", "r.json"]).current_dir(folder));
    let text = all_output(&output);
    let report = std::fs::read(folder.join("r.json")).unwrap_or_else(|error| panic!("{error}: {text}"));
    (output.status.code(), text, serde_json::from_slice(&report).unwrap())
}

fn write(path: &Path, text: &str) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

fn replace(path: &Path, old: &str, new: &str) {
    let text = std::fs::read_to_string(path).unwrap();
    assert!(text.contains(old), "{} has no {old:?}", path.display());
    write(path, &text.replacen(old, new, 1));
}

/// Returns a folder with `fence_new`, a sound agent that uses the installed library.
fn with_new_agent() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::copy(
        workspace().join("suites/agents/tests/liars/fence_on_library"),
        folder.path().join("fence_new"),
    )
    .unwrap();
    folder
}

/// Returns a folder with two equal source trees, `old` and `new`, of these installed agents.
fn with_trees(agents: &[&str]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let agents =
        agents.iter().map(|it| (format!("/usr/sbin/fence_{it}"), format!("agents/{it}/fence_{it}.py")));
    let libraries =
        ["fencing.py", "fencing_snmp.py"].map(|it| (format!("{LIBRARY}/{it}"), format!("lib/{it}.py")));
    for (installed, file) in agents.chain(libraries) {
        let text = std::fs::read_to_string(installed).unwrap().replace(LIBRARY, "@FENCEAGENTSLIBDIR@");
        ["old", "new"].iter().for_each(|tree| write(&folder.path().join(tree).join(&file), &text));
    }
    folder
}

#[test]
fn the_statements_that_ran_are_those_that_the_tracer_of_python_sees() {
    let folder = tempfile::tempdir().unwrap();
    let (_, text, report) = test_in(folder.path(), "test fence_wti wti/nps --action metadata --fault=");
    let trace = "echo action=metadata | /usr/bin/python3 -m trace --count -C . /usr/sbin/fence_wti";
    let traced = run(Command::new("sh").args(["-c", trace]).current_dir(&folder));
    assert!(traced.status.success(), "{}", all_output(&traced));
    let library = report["sources"].as_array().unwrap().iter().find(|it| it["library"] == true).expect(&text);
    let counts = std::fs::read_to_string(folder.path().join("fencing.cover")).unwrap();
    let has_count =
        |line: &&str| line.split_once(':').is_some_and(|(it, _)| it.trim().parse::<u32>().is_ok());
    let seen =
        BTreeSet::from_iter((1..).zip(counts.lines()).filter(|(_, line)| has_count(line)).map(|it| it.0));
    let lines = |ran: bool| -> BTreeSet<u64> {
        let statements = library["statements"].as_array().unwrap().iter().filter(|it| it["ran"] == ran);
        // That tracer has stopped when the interpreter calls this function.
        let statements = statements.filter(|it| it["function"] != "atexit_handler");
        statements.map(|it| it["line"].as_u64().unwrap()).collect()
    };
    assert!(lines(true).len() > 150 && lines(false).len() > 300, "{text}");
    assert_eq!(Vec::from_iter(lines(true).difference(&seen)), Vec::<&u64>::new(), "these did not run");
    assert_eq!(Vec::from_iter(lines(false).intersection(&seen)), Vec::<&u64>::new(), "these did run");
}

#[test]
fn the_bugs_of_the_library_do_not_fail_a_sound_agent_but_its_own_lie_does() {
    let folder = with_new_agent();
    let (code, text, report) = test_in(folder.path(), "test ./fence_new apc/rpdu-cli");
    assert_eq!(code, Some(0), "{text}");
    let findings = report["findings"].as_array().unwrap();
    assert!(findings.len() > 3 && findings.iter().all(|it| it["place"]["library"] == true), "{text}");

    replace(
        &folder.path().join("fence_new"),
        "[options[\"--plug\"]][1]",
        "[options[\"--plug\"]][1] and \"on\"",
    );
    let (code, text, report) =
        test_in(folder.path(), "test ./fence_new apc/rpdu-cli --suite properties --action on --cases 40");
    assert_eq!(code, Some(1), "{text}");
    let lie = report["findings"].as_array().unwrap().iter().find(|it| it["class"] == "lie").expect(&text);
    assert!(lie["place"]["function"] == "get_state" && lie["expected"].is_null(), "{text}");
}

#[test]
fn the_leak_of_the_library_does_not_excuse_that_of_an_agent() {
    let folder = tempfile::tempdir().unwrap();
    let agent = folder.path().join("fence_new");
    write(&agent, &std::fs::read_to_string("/usr/sbin/fence_ifmib").unwrap());
    let words =
        "test ./fence_new generic/if-mib --property no-leak --action status --suite properties --cases 2";
    let (code, text, report) = test_in(folder.path(), words);
    assert!(code == Some(0) && report["findings"][0]["place"]["library"] == true, "{text}");
    replace(&agent, "\tshow_docs(options, docs)\n", "\tshow_docs(options, docs)\n\tprint(options)\n");
    let (code, text, _) = test_in(folder.path(), words);
    assert_eq!(code, Some(1), "{text}");
}

#[test]
fn a_follow_up_finds_the_lie_about_a_missing_row() {
    let folder = with_new_agent();
    let agent = folder.path().join("fence_new");
    replace(&agent, "outlets:\n        fencing.fail(fencing.EC_STATUS)", "outlets:\n        return \"off\"");
    let (_, text, report) =
        test_in(folder.path(), "test ./fence_new apc/rpdu-cli --suite properties --action status --power on");
    let is_it = |finding: &&Value| finding["fault-class"] == "restructure" && finding["class"] == "lie";
    let finding = report["findings"].as_array().unwrap().iter().find(is_it).expect(&text);
    assert_eq!([&finding["basis"], &finding["place"]["function"]], ["possible", "get_state"], "{text}");
}

#[test]
fn a_change_of_the_library_is_tested_by_the_agents_that_reach_it() {
    let folder = with_trees(&["eaton_snmp", "eps", "hds_cb", "ifmib", "netio", "rsa"]);
    let library = folder.path().join("new/lib/fencing.py.py");
    replace(&library, "\nimport ", "\n# A comment.\nimport ");
    let (code, text, report) = test_in(folder.path(), "test ./new --against ./old --strict");
    assert!(code == Some(0) && report["cases"] == 0, "{text}");

    replace(
        &library,
        "def _login_telnet(options, re_login_string):\n",
        "def _login_telnet(options, re_login_string):\n\tfail(EC_STATUS)\n",
    );
    let (code, text, report) = test_in(folder.path(), "test ./new --against ./old --first");
    assert_eq!(code, Some(1), "{text}");
    assert_eq!(report["findings"][0]["place"]["function"], "_login_telnet", "{text}");
    let omitted = report["omitted"].as_array().unwrap().iter();
    let left_out = omitted.filter(|it| it["reason"].as_str().unwrap().contains("only the library"));
    let left_out = Vec::from_iter(left_out.flat_map(|it| it["agents"].as_array().unwrap()));
    for agent in ["fence_eaton_snmp", "fence_eps", "fence_ifmib"] {
        assert!(left_out.contains(&&agent.into()), "{agent}: {text}");
    }
}

/// Returns two source trees of fence_netio, with these replacements in the new one.
fn with_change(replacements: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = with_trees(&["netio"]);
    for (old, new) in replacements {
        replace(&folder.path().join("new/agents/netio/fence_netio.py"), old, new);
    }
    folder
}

#[test]
fn a_function_of_the_library_that_no_agent_calls_needs_no_case() {
    let folder = with_trees(&["netio"]);
    let function = "def source_env(env_file):\n";
    replace(&folder.path().join("new/lib/fencing.py.py"), function, &format!("{function}    print(1)\n"));

    let (_, text, report) = test_in(folder.path(), "test ./new --against ./old");

    assert!(report["cases"] == 0 && report["unreached"][0]["text"] == "print(1)", "{text}");
}

const SHORT_DESCRIPTION: &str = "docs[\"shortdesc\"] = \"";

#[test]
fn other_help_texts_in_agents_and_their_library_need_only_the_metadata() {
    let folder = with_trees(&["netio", "apc_snmp"]);
    let new = folder.path().join("new");
    for agent in ["agents/netio/fence_netio.py", "agents/apc_snmp/fence_apc_snmp.py"] {
        let with_name = "docs[\"shortdesc\"] = os.path.basename(__file__) + \": ";
        replace(&new.join(agent), SHORT_DESCRIPTION, with_name);
        replace(&new.join(agent), "\nimport sys", "\nimport os, sys");
    }
    replace(&new.join("lib/fencing.py.py"), "  Login name\"", "  Name of the user\"");

    let (code, text, report) = test_in(folder.path(), "test ./new --against ./old --strict");

    assert!(code == Some(0) && report["cases"] == 0, "{text}");
    assert!(text.contains("only their help texts have changed"), "{text}");
}

#[test]
fn a_help_text_that_breaks_the_metadata_does_not_pass() {
    let folder = with_change(&[(SHORT_DESCRIPTION, "docs[\"shortdesc\"] = \"\\\" <")]);

    let (code, text, _) = test_in(folder.path(), "test ./new netio/netio4 --against ./old");

    assert!(code != Some(0) && !text.contains("only their help texts"), "{text}");
}

#[test]
fn a_lost_option_is_the_title_of_its_finding() {
    let folder = with_trees(&["netio"]);
    replace(
        &folder.path().join("old/agents/netio/fence_netio.py"),
        "device_opt = [",
        "device_opt = [\"sudo\", ",
    );

    let (code, text, report) =
        test_in(folder.path(), "test ./new netio/netio4 --against ./old --action metadata");

    let title = report["causes"][0]["title"].as_str().unwrap();
    assert!(code == Some(1) && title.contains("no longer has") && title.contains("use_sudo"), "{text}");
}

#[test]
fn a_library_that_passes_on_an_unused_login_is_worse() {
    let folder = with_trees(&["apc_snmp"]);
    let only_for_v3 =
        "if (\"--snmp-version\" in self.options) and (self.options[\"--snmp-version\"] == \"3\"):";
    replace(&folder.path().join("new/lib/fencing_snmp.py.py"), only_for_v3, "if True:");

    let (code, text, _) = test_in(
        folder.path(),
        "test ./new fence_apc_snmp apc/rpdu --against ./old --action status --power on --property every-action",
    );

    assert!(code == Some(1) && text.contains("a login that the protocol does not need"), "{text}");
}

#[test]
fn a_handler_for_a_failed_import_needs_few_cases() {
    let folder = with_trees(&["netio"]);
    for (tree, handler) in [("old", "pass"), ("new", "json = None")] {
        let guarded = format!("\ntry:\n\timport json\nexcept ImportError:\n\t{handler}\nimport ");
        replace(&folder.path().join(tree).join("agents/netio/fence_netio.py"), "\nimport ", &guarded);
    }

    let (code, text, report) =
        test_in(folder.path(), "test ./new netio/netio4 --against ./old --suite properties");

    assert!(code == Some(0) && report["unreached"][0]["text"] == "json = None", "{text}");
    assert!(report["cases"].as_u64().unwrap() < 400, "{text}");
}

#[test]
fn a_lie_that_only_a_fault_reaches_ends_the_comparison_soon() {
    let function = "def get_power_status(conn, options):\n";
    let careless = "\ttry:\n\t\treturn ask(conn, options)\n\texcept Exception:\n\t\treturn \"off\"\n";
    let folder = with_change(&[(function, &format!("{function}{careless}def ask(conn, options):\n"))]);

    let (code, text, report) =
        test_in(folder.path(), "test ./new netio/netio4 --against ./old --suite properties");

    assert_eq!(code, Some(1), "{text}");
    assert!(report["cases"].as_u64().unwrap() < 150, "{text}");
}

#[test]
fn a_removed_statement_is_blamed_rather_than_an_import_or_a_later_change() {
    let function = "def get_power_status(conn, options):\n";
    let folder = with_change(&[
        ("\nimport ", "\nimport os\nimport "),
        ("\trun_delay(options)\n", ""),
        (function, &format!("{function}\tos.getpid()\n")),
    ]);

    let case = "--property obeys-options --action off --power on --option delay=1 --fault=";
    let (_, text, report) =
        test_in(folder.path(), &format!("test ./new netio/netio4 --against ./old {case}"));

    assert_eq!(report["findings"][0]["place"]["function"], "main", "{text}");
}

#[test]
fn a_change_is_not_taken_for_harmless_or_unreached_because_it_looks_so() {
    let folder = with_trees(&["rsa"]);
    let [old, new] = ["old", "new"].map(|tree| folder.path().join(tree).join("agents/rsa/fence_rsa.py"));
    let function = "def get_power_status(conn, options):\n";
    let compare = || test_in(folder.path(), "test ./new --against ./old --action status --power on --fault=");
    // The import never runs, but makes `re` a local name.
    replace(&new, function, &format!("{function}\tif conn is None:\n\t\timport re\n"));
    replace(&old, function, &format!("{function}\tif conn is None:\n\t\tpass\n"));
    let (code, text, _) = compare();
    assert!(code == Some(1) && text.contains("UnboundLocalError"), "{text}");

    let arms = |first: &str, second: &str| {
        format!("\tmatch 1:\n\t\tcase 0:\n\t\t\tpass\n{first}\t\tcase 1:\n{second}\t\t\tpass\n")
    };
    let lie = "\t\t\treturn \"off\"\n";
    replace(&new, "\tif conn is None:\n\t\timport re\n", &arms("", lie));
    replace(&old, "\tif conn is None:\n\t\tpass\n", &arms(lie, ""));
    let (code, text, _) = compare();
    assert!(code == Some(1) && text.contains("no-false-status"), "{text}");
}

#[test]
fn a_changed_library_that_no_tested_agent_loads_is_unreached() {
    let folder = with_trees(&["eps"]);
    for (tree, value) in [("old", 1), ("new", 2)] {
        write(&folder.path().join(tree).join("lib/helper.py.py"), &format!("VALUE = {value}\n"));
        write(&folder.path().join(tree).join("agents/other/fence_other.py"), "#!@PYTHON@\nimport helper\n");
    }
    let (code, text, report) = test_in(folder.path(), "test ./new --against ./old --strict");
    assert!(code == Some(8) && report["unreached"][0]["text"] == "VALUE = 2", "{text}");
}

#[test]
fn a_new_agent_without_a_device_does_not_pass() {
    let folder = with_trees(&["eps"]);
    let copy = std::fs::read_to_string(folder.path().join("new/agents/eps/fence_eps.py")).unwrap();
    write(&folder.path().join("new/agents/other/fence_other.py"), &copy);
    let (code, text, _) = test_in(folder.path(), "test ./new --against ./old");
    assert!(code == Some(8) && text.contains("fence_other is new"), "{text}");
}

/// Returns the line and the evidence of each cause of the agent's own script.
fn own_causes(report: &Value) -> Vec<(u64, &str)> {
    let findings = report["findings"].as_array().unwrap();
    let mut causes = Vec::new();
    for cause in report["causes"].as_array().unwrap() {
        let place = &findings.iter().find(|it| it["id"] == cause["findings"][0]).unwrap()["place"];
        if place["library"] != true {
            causes.push((place["line"].as_u64().unwrap_or(0), place["evidence"].as_str().unwrap_or("")));
        }
    }
    causes
}

#[test]
fn a_forced_branch_finds_the_line_that_keeps_the_first_plug() {
    let folder = tempfile::tempdir().unwrap();
    let (code, text, report) = test_in(folder.path(), "test fence_apc_snmp apc/rpdu --suite conformance");
    assert_eq!((code, own_causes(&report)), (Some(1), vec![(159, "branch")]), "{text}");
}

#[test]
fn a_reboot_whose_on_is_refused_has_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let words = "test fence_redfish generic/redfish --shape quirk=conflict-after-off --action reboot --power on --fault=";
    let (code, text, report) = test_in(folder.path(), words);
    assert!(code == Some(0) && own_causes(&report).is_empty(), "{text}");
}

#[test]
fn a_number_that_the_tools_cut_is_no_lie_of_the_agent() {
    let folder = tempfile::tempdir().unwrap();
    let words = "test fence_apc_snmp apc/rpdu --action off --power on --fault value(4294967298)";
    let (_, text, report) = test_in(folder.path(), words);
    assert!(own_causes(&report).is_empty() && report["verdicts"][0]["deceived-by"][0] == "value", "{text}");
}

#[test]
fn no_bug_of_the_library_excuses_an_agent_that_fails_over_ssh() {
    let folder = with_new_agent();
    replace(
        &folder.path().join("fence_new"),
        "fencing.fence_login(options)",
        "fencing.fence_login(options) if \"--ssh\" not in options else sys.exit(1)",
    );
    let (code, text, _) =
        test_in(folder.path(), "test ./fence_new apc/rpdu-cli --suite conformance --action off");
    assert_eq!(code, Some(1), "{text}");
}
