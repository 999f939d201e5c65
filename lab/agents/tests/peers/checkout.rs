//! Tests of source trees and folders as agents. They need git and Python.

mod tree;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use fencelab_exec::checkout::Checkout;
use fencelab_suites::AgentVariables;
use serde_json::json;

use self::tree::{LIBRARY, ONE_CASE, TinyTree, agent, lying_library};
use crate::process::{all_output, run};

fn open(path: &Path) -> Checkout {
    Checkout::open(path, &AgentVariables::default()).unwrap()
}

/// Returns a library that has no placeholders, and a program that loads it.
fn plain_agent() -> (String, String) {
    let library = LIBRARY.replace("@TOOL_PATH@", "/opt/tool");
    (library, agent("").replace("@PYTHON@", "/usr/bin/python3"))
}

#[test]
fn a_tree_is_tested_with_its_own_library_and_is_left_as_it_is() {
    let tree = TinyTree::new();
    let run = tree.fencelab("test . --suite conformance --action metadata --verbose --html ../page.html");
    let library = tree.shown("lib/fencing.py.py");
    let run = run.ends(0, &format!("library: {library}, inner.py.py, outer.py.py"));
    let libraries = run.report["libraries"].as_array().unwrap();
    let agents: Vec<&str> = libraries.iter().map(|it| it["agent"].as_str().unwrap()).collect();
    assert_eq!(agents, ["fence_apc", "fence_ilo", "fence_ilo2"].map(|name| tree.shown(name)));
    assert_eq!(libraries[0]["files"], json!([library]));
    assert!(std::fs::read_to_string(tree.beside("page.html")).unwrap().contains(&library));
    let omitted = &run.report["omitted"];
    assert_eq!(
        [&omitted[0]["agents"], &omitted[1]["agents"]],
        [&json!(["fence_nowhere"]), &json!(["fence_virt"])]
    );
    assert!(!tree.beside("started").exists(), "an agent without a device was started");
    assert_eq!(tree.git("status --porcelain --ignored"), "");
}

#[test]
fn an_edited_library_is_caught_and_the_finding_can_be_repeated_and_compared() {
    let tree = TinyTree::new();
    // What an earlier build has left is sound.
    let (library, program) = plain_agent();
    tree.write("lib/fencing.py", &library);
    tree.write("agents/apc/fence_apc", &program);
    tree.fencelab(&format!("test apc/rpdu-cli . {ONE_CASE}")).ends(0, "Status: ON");
    tree.write("lib/fencing.py.py", &lying_library());
    for path in ["agents/apc", "agents/apc/fence_apc.py", "agents/apc/fence_apc"] {
        tree.fencelab(&format!("test apc/rpdu-cli --agent {path} {ONE_CASE}")).ends(1, "no-false-status");
    }
    let report = tree.fencelab(&format!("test apc/rpdu-cli . fence_apc {ONE_CASE}")).ends(1, "").report;
    assert!(!report.to_string().contains("fencelab-checkout"), "{report}");
    let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let mut shell = Command::new("sh");
    shell.env("PATH", format!("{}:/usr/bin:/bin", programs.display())).current_dir(tree.beside(""));
    let again = run(shell.arg("-c").arg(report["findings"][0]["replay"].as_str().unwrap()));
    assert_eq!(again.status.code(), Some(1), "{}", all_output(&again));

    let other = TinyTree::new();
    other.write("lib/fencing.py.py", &lying_library());
    let same = other.fencelab(&format!("test apc/rpdu-cli . {ONE_CASE}")).report;
    assert_eq!(same["findings"][0]["id"], report["findings"][0]["id"]);
}

#[test]
fn an_agent_that_cannot_run_says_why_and_hides_no_other() {
    let tree = TinyTree::new();
    let (library, _) = plain_agent();
    tree.write("../elsewhere/fencing.py", &library);
    tree.write("agents/wti/fence_wti.py", &agent("x = '@ODD_PATH@'"));
    tree.write("agents/rsa/fence_rsa.py", &agent("import no_such_module"));
    tree.write(
        "agents/rsb/fence_rsb.py",
        &agent(&format!("sys.path.insert(0, {:?})", tree.beside("elsewhere"))),
    );
    tree.write("agents/alom/fence_alom.py", &agent("1 / 0"));
    let run = tree.fencelab("test . --suite conformance --action metadata");
    let run = run.ends(8, "agents/wti/fence_wti.py contains the placeholder @ODD_PATH@");
    let run = run.ends(8, "lacks the module `no_such_module`; install it");
    let run = run.ends(8, "elsewhere/fencing.py instead of the one in its checkout");
    let run = run.ends(8, &format!("{}\", line 4", tree.shown("agents/alom/fence_alom.py")));
    let mut cells = run.report["table"].as_array().unwrap().iter();
    assert!(cells.any(|cell| cell["agent"] == tree.shown("fence_apc") && cell["result"] == "pass"));
    tree.fencelab("test . fence_missing").ends(3, "has no agent `fence_missing`");
    tree.fencelab("test . fence_nowhere").ends(3, "no device lists an agent `fence_nowhere`");
    tree.fencelab("test . fence_virt").ends(8, "run make");
}

#[test]
fn a_change_touches_the_agents_that_use_its_files() {
    let tree = TinyTree::new();
    let touched = || {
        let touched = open(&tree.root).touched_since("main").unwrap();
        let removed = touched.removed.iter().map(|name| format!("-{name}"));
        let names: Vec<String> = touched.changed.iter().cloned().chain(removed).collect();
        names.join(" ").replace("fence_", "")
    };
    // What happened on main since the branch began is not part of the change.
    tree.git("switch -q main");
    tree.write("agents/apc/fence_apc.py", &agent("later = True"));
    tree.commit();
    tree.git("switch -q topic");
    for (file, text, names) in [
        ("README.md", "text", ""),
        ("agents/apc/notes", "text", "apc"),
        ("agents/virt/main.c", "int x;", "virt"),
        ("agents/wti/fence_wti.py", "", "wti"),
        ("lib/inner.py.py", "x = 1", "ilo ilo2"),
        ("lib/fencing.py.py", "", "apc ilo ilo2 nowhere"),
        ("configure.ac", "TOOL_PATH=/opt/other", "apc ilo ilo2 nowhere"),
        ("configure.ac", "TOOL_PATH=/opt/tool", ""),
    ] {
        tree.write(file, text);
        assert_eq!(touched(), names, "{file}");
        tree.git("checkout -q .");
        tree.git("clean -qfd");
    }
    tree.git("rm -q lib/inner.py.py agents/nowhere/fence_nowhere.py");
    tree.commit();
    assert_eq!(touched(), "ilo ilo2 -nowhere");
}

#[test]
fn a_change_of_an_agent_that_the_named_devices_do_not_list_is_not_reached() {
    let tree = TinyTree::new();
    tree.write("agents/apc/fence_apc.py", &agent("x = 1"));
    let run = tree.fencelab("test . wti/nps --changed main --against main --strict");
    let run = run.ends(8, "(not listed by the named devices)");
    assert!(!run.report["unreached"].as_array().unwrap().is_empty());
}

#[test]
fn an_unknown_file_beside_a_template_is_not_reached() {
    let tree = TinyTree::new();
    tree.write("agents/apc/states.json", "{}");

    let run = tree.fencelab("test . --changed main --against main");

    assert_eq!(run.report["unreached"][0]["path"], tree.shown("agents/apc/states.json"));
}

#[test]
fn changed_tests_only_what_is_touched_and_explains_a_wrong_revision() {
    let tree = TinyTree::new();
    let empty = tree.fencelab("test . --changed main").ends(0, "the change since main touches no agent");
    assert_eq!(empty.report["holds"], true);
    tree.write("agents/nowhere/README", "");
    tree.fencelab("hunt . --changed main").ends(0, "fence_nowhere (no device)");
    tree.write("agents/apc/fence_apc.py", &agent("sys.exit(3)"));
    let broken = tree.fencelab("test . --changed main").ends(8, "fence_apc: it prints no metadata");
    assert_eq!(broken.report["libraries"], json!([]), "another agent was started");

    for revision in ["nonsense", "--output=../written", "main:lib", "main..topic"] {
        tree.fencelab(&format!("test . --changed={revision}")).ends(3, "git cannot find the commit");
    }
    assert!(!tree.beside("written").exists());
    tree.fencelab("test builtin --changed main").ends(2, "need the path of a checkout");
    tree.commit();
    let source = format!("file://{}", tree.root.display()).replace(' ', "%20");
    tree.git(&format!("clone -q --depth=1 --no-single-branch {source} ../shallow"));
    tree.fencelab("test ../shallow --changed origin/main").ends(3, "git fetch --unshallow");
}

#[test]
fn an_earlier_version_has_its_own_library() {
    let tree = TinyTree::new();
    tree.write("lib/inner.py.py", "x = 1");
    let new = open(&tree.root);
    let old = new.at_revision("main").unwrap();
    let is_same = |name| old.agent(name).unwrap().has_same_code(&new.agent(name).unwrap());
    assert!(is_same("fence_apc") && !is_same("fence_ilo2"));
    assert_eq!(tree.git("status --porcelain"), " M lib/inner.py.py\n");

    tree.write("lib/fencing.py.py", &lying_library());
    let label = old.label().join("fence_apc");
    let library = format!("library: {}/lib/fencing.py.py", old.label().display());
    tree.fencelab_with(&format!("test apc/rpdu-cli {ONE_CASE} --verbose"), &[&label]).ends(0, &library);
}

#[test]
fn against_reports_what_a_change_makes_worse_or_better_and_nothing_else() {
    let tree = TinyTree::new();
    let against = format!("test apc/rpdu-cli . --against main --markdown ../summary.md {ONE_CASE}");
    let summary = || std::fs::read_to_string(tree.beside("summary.md")).unwrap();
    tree.fencelab(&against).ends(0, "no agent that can be tested here differs from main");
    tree.write("lib/fencing.py.py", &format!("{LIBRARY}# A comment.\n"));
    tree.fencelab(&against).ends(0, "no differences");

    tree.write("lib/fencing.py.py", &lying_library());
    let worse = tree.fencelab(&against).ends(1, "worse, with 1 new finding").report;
    let commit = tree.git("rev-parse --short=12 main");
    let replay = worse["findings"][0]["replay"].as_str().unwrap();
    assert!(replay.ends_with(&format!("--against={}", commit.trim())), "{replay}");
    assert!(summary().contains("### Worse") && summary().contains(replay), "{}", summary());

    tree.commit();
    tree.write("lib/fencing.py.py", &format!("{}# A comment.\n", lying_library()));
    tree.fencelab(&against.replace("main", "HEAD")).ends(8, "the earlier version fails this check too");
    tree.write("lib/fencing.py.py", LIBRARY);
    tree.fencelab(&against.replace("main", "HEAD")).ends(0, "nothing is worse, 1 improvement");
    assert!(summary().contains("### Better"), "{}", summary());
    tree.git("rm -q agents/nowhere/fence_nowhere.py");
    tree.fencelab(&against).ends(8, "fence_nowhere is only in the earlier version");
}

#[test]
fn two_trees_start_warm_each_with_its_library() {
    let [one, other] = [TinyTree::new(), TinyTree::new()];
    other.write("lib/fencing.py.py", &LIBRARY.replace("\": On\"", "\" On\""));
    let log = one.beside("starts");
    let words = "hunt . apc/rpdu-cli --action status --property no-false-status --cases 4 --env";
    one.fencelab_with(words, &[Path::new(&format!("STARTS={}", log.display())), &other.root]);
    let log = std::fs::read_to_string(log).unwrap();
    // A line says whether the library is beside the agent, which library it is, and whether the start was warm.
    let warm: BTreeSet<&str> = log.lines().filter_map(|line| line.strip_suffix(" True")).collect();
    assert_eq!(warm, BTreeSet::from(["True b' On'", "True b': On'"]), "{log}");
}

#[test]
fn the_layout_of_older_releases_works() {
    let tree = TinyTree::empty();
    tree.write("configure.ac", "AC_PATH_PROG([TOOL_PATH], [no-such-tool], [/opt/tool])\n");
    tree.write("fence/agents/lib/fencing.py.py", LIBRARY);
    let version = "#BEGIN_VERSION_GENERATION\n#END_VERSION_GENERATION\nassert RELEASE_VERSION";
    tree.write("fence/agents/pdu/fence_pdu.py", &agent(version));
    tree.write("fence/agents/pdu/Makefile.am", "TARGET = fence_pdu\nSYMTARGET = fence_apc\n");
    tree.fencelab(&format!("test apc/rpdu-cli . {ONE_CASE} --verbose"))
        .ends(0, "fence/agents/lib/fencing.py.py");
}

#[test]
fn a_plain_folder_has_a_library_and_a_history_too() {
    let tree = TinyTree::empty();
    let (library, program) = plain_agent();
    tree.write("fence_apc", &program);
    tree.write("lib/fencing.py", &library);
    tree.commit_first();
    tree.fencelab("test ./fence_apc --changed main").ends(0, "touches no agent");
    tree.write("lib/fencing.py", &library.replace(": On", ": Broken"));
    for agent in [".", "./fence_apc", "./fence_apc --changed main"] {
        let run = tree.fencelab(&format!("test apc/rpdu-cli --agent {agent} {ONE_CASE}"));
        run.ends(1, &format!("library: {}", tree.shown("lib/fencing.py")));
    }
    // The user's own path to the library leads into the earlier version, too.
    let mut environment = AgentVariables::default();
    environment.set("PYTHONPATH", &tree.shown("lib"));
    let old =
        Checkout::open(&tree.root.join("fence_apc"), &environment).unwrap().at_revision("main").unwrap();
    let loaded = fencelab_suites::AgentUnderTest::load(old.agent("fence_apc").unwrap(), &Default::default())
        .unwrap()
        .loaded_library()
        .unwrap();
    assert_eq!(loaded.files, [format!("{}/lib/fencing.py", old.label().display())]);
}

#[test]
fn a_file_touches_a_plain_program_unless_it_is_known_not_to() {
    let tree = TinyTree::empty();
    tree.write("bin/fence_a", "#!/bin/sh\ncat \"${0%/*}/states.md\"\n");
    tree.write("bin/fence_b", "#!/bin/sh\n");
    tree.commit_first();
    for (file, names) in [
        ("README.md", ""),
        ("bin/states.md", "fence_a"),
        ("bin/fence_b", "fence_b"),
        ("bin/acme/words.py", "fence_a fence_b"),
        ("share/states.json", "fence_a fence_b"),
    ] {
        tree.write(file, "#!/bin/sh\n:\n");
        let touched = open(&tree.root.join("bin")).touched_since("main").unwrap();
        assert_eq!(Vec::from_iter(touched.changed).join(" "), names, "{file}");
        tree.git("checkout -q .");
        tree.git("clean -qfd");
    }
}

#[test]
fn the_fingerprint_has_a_file_that_only_the_interpreter_knows() {
    let tree = TinyTree::empty();
    let (library, program) = plain_agent();
    tree.write("fence_apc", &program.replace("import fencing", "open(__file__ + '.json')\nimport fencing"));
    tree.write("fence_apc.json", "{}");
    tree.write("fencing.py", &library);

    let agent = fencelab_suites::Agent::External(tree.root.join("fence_apc"));
    let subject = fencelab_suites::AgentUnderTest::load(agent, &AgentVariables::default()).unwrap();

    let files = Vec::from_iter(subject.fingerprint().files().map(|(file, _)| file.to_owned()));
    assert_eq!(files, ["fence_apc", "fence_apc.json", "fencing.py"].map(|name| tree.root.join(name)));
}

/// Writes the reproducer of the lie that the agent of a tree tells.
fn write_reproducer(tree: &TinyTree) {
    tree.fencelab(&format!("test apc/rpdu-cli . {ONE_CASE}")).ends(1, "");
    let mut command = crate::process::fencelab();
    crate::process::succeed(
        command.args(["reproduce", "report.json", "-o", "bug.py"]).current_dir(tree.beside("")),
    );
}

#[track_caller]
fn assert_reproducer_prints(tree: &TinyTree, agent: &[&str], words: &str) {
    let text =
        all_output(&run(Command::new("python3").arg("bug.py").args(agent).current_dir(tree.beside(""))));
    assert!(text.contains(words), "{text}");
}

#[test]
fn a_reproducer_builds_the_current_templates_and_runs_no_other_agent() {
    let tree = TinyTree::new();
    tree.write("lib/fencing.py.py", &lying_library());
    write_reproducer(&tree);

    tree.write("lib/fencing.py.py", LIBRARY);
    assert_reproducer_prints(&tree, &[], "agent wrote: Status: ON");

    std::fs::rename(&tree.root, tree.beside("moved")).unwrap();
    assert_reproducer_prints(&tree, &[], "fence_apc is not a program");
    for agent in ["moved", "moved/agents/apc/fence_apc.py"] {
        assert_reproducer_prints(&tree, &[agent], "agent wrote: Status: ON");
    }
}

#[test]
fn a_reproducer_needs_the_library_of_a_plain_folder() {
    let tree = TinyTree::empty();
    let (library, program) = plain_agent();
    tree.write("fence_apc", &program);
    tree.write("lib/fencing.py", &library.replace(": On", ": Up"));
    write_reproducer(&tree);

    std::fs::remove_dir_all(tree.root.join("lib")).unwrap();

    assert_reproducer_prints(&tree, &[], "CANNOT TELL: the library of the finding is not here");
}
