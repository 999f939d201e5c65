//! What a comparison reads from the source: the inputs that a change asks for, and flaws that need no device.

use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use crate::process::{all_output, fencelab, run};

const AGENT: &str = include_str!("changes/fence_netio");
const FROM_FILE: &str = "if secret.startswith('@'): secret = open(secret[1:]).read().strip()";
const SEARCH: &str = "--device netio/netio4 --suite properties --first";
const ONE_CASE: &str = "--device netio/netio4 --action status --power on --fault=";

struct Comparison {
    code: Option<i32>,
    text: String,
    /// The findings that fail the run.
    worse: Vec<Value>,
}

/// Compares these files with a version of them in which `old` is replaced by `new`.
fn compare(files: &[(&str, &str)], old: &str, new: &str, options: &str) -> Comparison {
    assert!(files.iter().any(|(_, text)| text.contains(old)), "no file has {old:?}");
    let folder = tempfile::tempdir().unwrap();
    for (version, replacement) in [("old", old), ("new", new)] {
        std::fs::create_dir(folder.path().join(version)).unwrap();
        for (name, text) in files {
            let path = folder.path().join(version).join(name);
            std::fs::write(&path, text.replace(old, replacement)).unwrap();
            std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
    }

    let words = format!("test ./new --against ./old --json r.json {options}");
    let output = run(fencelab().args(words.split_whitespace()).current_dir(&folder));
    let text = all_output(&output);
    let report: Value =
        serde_json::from_slice(&std::fs::read(folder.path().join("r.json")).expect(&text)).unwrap();
    let worse = report["findings"].as_array().unwrap().iter().filter(|it| it["expected"].is_null());
    Comparison { code: output.status.code(), text, worse: worse.cloned().collect() }
}

fn without_module(agent: &str, old: &str, new: &str) -> Comparison {
    let agent = agent.replace("import time", "import time, absent_sdk");
    compare(&[("fence_netio", &agent), ("helpers.py", "def tidy(): pass\n")], old, new, SEARCH)
}

fn on_device(login: &str, old: &str, new: &str, options: &str) -> Comparison {
    compare(&[("fence_netio", &AGENT.replace("# LOGIN", login))], old, new, options)
}

impl Comparison {
    #[track_caller]
    fn assert_worse(&self, field: &str, part: &str) {
        assert_eq!(self.code, Some(1), "{}", self.text);
        let mut values = self.worse.iter().filter_map(|finding| finding.pointer(field));
        assert!(values.any(|value| value.to_string().contains(part)), "{}", self.text);
    }

    #[track_caller]
    fn assert_not_worse(&self) {
        assert!(self.worse.is_empty() && self.code != Some(1), "{}", self.text);
    }
}

#[test]
fn a_newly_undefined_name_is_worse_without_a_device() {
    // An attribute of that name defines nothing.
    let agent = AGENT.replace("import json", "import __main__, json; json.outlet = 1");
    let result = compare(&[("fence_attic", &agent)], "(plug, wanted ==", "(outlet, wanted ==", "");

    result.assert_worse("/evidence", "NameError: name 'outlet' is not defined");
    result.assert_worse("/place/function", "switch");
}

#[test]
fn an_undefined_name_that_has_only_moved_is_not_worse() {
    without_module(&AGENT.replace("(plug, wanted ==", "(outlet, wanted =="), "switch(", "turn(")
        .assert_not_worse();
}

#[test]
fn a_name_that_may_exist_or_is_probed_is_not_worse() {
    for code in [
        "from absent_sdk import *\ndef unused(): return Client",
        "try: text = maybe\nexcept NameError: text = str",
        "def first():\n global late\n late = 1\ndef second(): return late",
    ] {
        without_module(AGENT, "import json", code).assert_not_worse();
    }
}

#[test]
fn a_name_that_a_library_has_lost_is_worse() {
    for (code, error) in [
        ("from helpers import *\ndef later(): tidy()", "NameError"),
        ("from helpers import tidy", "ImportError"),
        ("import helpers\ndef later(): helpers.tidy()", "AttributeError"),
    ] {
        without_module(&AGENT.replace("import json", code), "def tidy", "def clean")
            .assert_worse("/evidence", error);
    }
}

#[test]
fn a_syntax_error_is_worse_in_python_and_in_bash() {
    compare(&[("fence_netio", AGENT)], "def act(given):", "def act(given)", SEARCH)
        .assert_worse("/evidence", "SyntaxError");
    compare(&[("fence_attic", "#!/bin/bash\nif true; then :; fi\n")], "; fi", "", "")
        .assert_worse("/evidence", "syntax error");
}

#[test]
fn a_lost_option_is_worse_although_a_module_is_missing() {
    let agent = AGENT.replace("import json", "from absent_sdk.compute import Client");

    compare(&[("fence_netio", &agent)], "\"ipport\", \"username\"", "\"ipport\"", SEARCH)
        .assert_worse("/evidence", "no longer has the option username");
}

#[test]
fn a_secret_is_offered_where_the_changed_code_looks_for_it() {
    for (login, form) in [
        (FROM_FILE, "@{file}"),
        ("if secret[0] == '@': secret = json.load(open(secret[1:]))['key'].strip()", "@{json:key}"),
        ("if secret[:4] == 'env:': import os; secret = os.environ[secret[4:]].strip()", "env:{variable}"),
    ] {
        on_device(login, ".strip()\n", "[1:]\n", SEARCH).assert_worse("/call-details", form);
    }
}

#[test]
fn a_value_gets_the_separator_at_which_the_changed_code_splits() {
    let login = "if '/' in given['plug']: given['plug'] = given['plug'].split('/')[1]";

    on_device(login, "('/')[1]", "('/')[2]", SEARCH).assert_worse("/call-details", "/{value}");
}

#[test]
fn a_form_that_never_worked_is_not_worse() {
    // The new code takes the password for the name of a file, and fails.
    let options = format!("{ONE_CASE} --call value=password:@{{value}}");

    on_device("pass  # soon", "pass  # soon", FROM_FILE, &options).assert_not_worse();
}

#[test]
fn a_swallowed_exception_is_shown_with_the_finding() {
    let result = on_device("len(secret)", "len(secret)", "len(None)", ONE_CASE);

    result.assert_worse("/agent-said/swallowed", "has no len() (fence_netio:31)");
    assert!(result.text.contains("has no len()"), "{}", result.text);
}

#[test]
fn an_agent_without_a_device_that_no_longer_starts_is_red() {
    let result =
        compare(&[("fence_attic", AGENT)], "import json", "import json; {}['port']", "--allow-untested");

    assert_eq!(result.code, Some(8), "{}", result.text);
    assert!(result.text.contains("fence_attic does not start: KeyError"), "{}", result.text);
}

/// Adds an agent that no device lists, and checks the exit code and a part of the output.
#[track_caller]
fn assert_new_agent(source: &str, code: i32, part: &str) {
    assert_added("new/fence_cellar", source, code, part);
}

#[track_caller]
fn assert_added(file: &str, source: &str, code: i32, part: &str) {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in [("old/fence_attic", AGENT), ("new/fence_attic", AGENT), (file, source)] {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    let words = "test ./new --against ./old --allow-untested".split(' ');
    let output = run(fencelab()
        .args(words)
        .env("GITHUB_ACTIONS", "true")
        .env_remove("GITHUB_WORKSPACE")
        .current_dir(&folder));

    let text = all_output(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(text.contains(part), "{text}");
}

#[test]
fn a_new_agent_without_a_device_is_red_for_a_syntax_error() {
    assert_new_agent(&format!("{AGENT}def (:\n"), 8, "fence_cellar does not start: SyntaxError");
    assert_new_agent("#!/bin/bash\ntrue\nfi\n", 8, "::error file=new/fence_cellar,line=3,");
}

#[test]
fn a_new_agent_is_red_for_a_slip_that_keeps_it_from_starting() {
    for slip in ["import loging", "import absent_sdk; prepare()"] {
        assert_new_agent(&AGENT.replace("import json", slip), 8, "::error file=new/fence_cellar,line=3,");
    }
}

#[test]
fn another_undefined_name_in_a_new_agent_is_a_warning_at_its_line() {
    assert_new_agent(&AGENT.replace("# LOGIN", "prepare()"), 0, "::warning file=new/fence_cellar,line=31,");
}

#[test]
fn a_new_agent_with_a_device_is_not_red_for_a_missing_package() {
    assert_added(
        "new/fence_netio",
        &AGENT.replace("import json", "import absent_sdk"),
        0,
        "lacks the module",
    );
}

#[test]
fn a_check_that_cannot_start_says_so() {
    assert_new_agent("#!/absent/bash\ntrue\n", 0, "not tested for mistakes in its source");
    assert_new_agent("#!/bin/bash\nexit 3\n", 0, "(the metadata was not checked");
}

#[test]
fn a_misspelt_import_is_worse_without_a_device() {
    for (slip, name) in [
        ("import jsno", "'jsno'"),
        ("from helprs import *", "'helprs'"),
        ("from time import slep", "'slep'"),
        ("import urllib.pars", "'urllib.pars'"),
    ] {
        compare(&[("fence_attic", AGENT), ("helpers.py", "")], "import json", slip, "")
            .assert_worse("/evidence", name);
    }
}

#[test]
fn a_missing_package_is_no_misspelt_import() {
    let imports =
        "import absent_sdk, urllib9, xlogging\nfrom xml import dom\ntry: import loging\nexcept: pass";

    compare(&[("fence_attic", AGENT)], "import json", imports, "").assert_not_worse();
}

/// Compares two forms of an option. Each has its flags, and the attributes of its content.
fn compare_option(old: (&str, &str), new: (&str, &str)) -> Comparison {
    let [old, new] =
        [old, new].map(|(flags, content)| format!("<getopt mixed='{flags}'/><content {content}/>"));
    let agent = format!(
        "#!/bin/bash\necho \"<resource-agent name='x'><parameter name='path'>{old}</parameter>\
         <action name='off'/></resource-agent>\"\n"
    );
    compare(&[("fence_attic", &agent)], &old, &new, "")
}

const STRING: &str = "type='string'";
const BOOLEAN: &str = "type='boolean'";
const PATH: (&str, &str) = ("-p, --path=[path]", STRING);

#[test]
fn an_option_that_is_called_otherwise_is_worse() {
    for (old, new, evidence) in [
        (PATH, ("-p, --path", BOOLEAN), "no longer takes a value for path"),
        (PATH, (PATH.0, BOOLEAN), "no longer takes a value for path"),
        (("--path=[path]", ""), ("--path", ""), "no longer takes a value for path"),
        (("-p, --path", BOOLEAN), PATH, "now needs a value for path"),
        (PATH, ("--path=[path]", STRING), "no longer has the flag -p"),
        (PATH, ("-p, --file=[path]", STRING), "no longer has the flag --path"),
    ] {
        compare_option(old, new).assert_worse("/evidence", evidence);
    }
}

#[test]
fn a_reworded_or_repaired_option_is_not_worse() {
    for old in [
        ("--path FILE, -p", STRING),
        ("--path", STRING),
        (PATH.0, BOOLEAN),
        ("--path", "type='boolean' default='/api'"),
    ] {
        compare_option(old, PATH).assert_not_worse();
    }
}

#[test]
fn a_flaw_in_the_source_ends_the_search_early() {
    let result = on_device(
        "if not secret: len(secret)",
        "len(secret)",
        "len(secrte)",
        "--device netio/netio4 --suite properties",
    );

    result.assert_worse("/evidence", "NameError");
    assert!(result.text.contains("; 16 cases in"), "{}", result.text);
}

#[test]
fn an_undefined_name_in_place_of_a_lie_is_no_fix() {
    let agent = AGENT.replace("return 0 if now == \"on\" else 2", "return 2  # always");
    let result = compare(
        &[("fence_netio", &agent)],
        "2  # always",
        "2 if now == 'off' else zero",
        "--device netio/netio4 --suite properties",
    );

    result.assert_worse("/evidence", "NameError");
    assert!(
        !result.text.contains("Better than") && !result.text.contains("at this price"),
        "{}",
        result.text
    );
}

#[test]
fn of_two_changed_tables_the_one_that_makes_the_request_is_named() {
    let agent = AGENT.replace("wanted == \"on\"", "{'off': 0}[wanted]");
    let old = agent.get(agent.find("{\"1\"").unwrap()..agent.find("[wanted]").unwrap()).unwrap();
    let new = old.replace("{\"1\"", "{'t': 'timer', \"1\"").replace("'off': 0", "'off': 1");

    compare(&[("fence_netio", &agent)], old, &new, &ONE_CASE.replace("status", "off"))
        .assert_worse("/place/function", "switch");
}

#[test]
fn a_crash_in_unchanged_code_is_shown_at_the_change() {
    on_device("word = secret\n    word.strip()", "word = secret", "word = None", ONE_CASE)
        .assert_worse("/place/line", "31");
}

#[test]
fn a_crash_after_several_changes_is_shown_where_it_happens() {
    on_device("word = secret\n    word.strip()", "word = secret", "word = None\n    other = 1", ONE_CASE)
        .assert_worse("/place/line", "33");
}

/// Adds a request after the confirmation of `off`, and loses its answer.
fn with_further_request(lines: &str) -> Comparison {
    let last = "    return 0 if power(link, given[\"plug\"]) == action else 1\n";
    let further = format!("    power(link, given[\"plug\"])\n{lines}{last}");
    let case = "--device netio/netio4 --action off --power on --fault drop@exchange=6";
    on_device("", last, &further, case)
}

#[test]
fn a_lost_answer_to_a_further_request_is_not_worse_if_any_other_was_as_bad() {
    with_further_request("").assert_not_worse();
}

#[test]
fn a_new_kind_of_failure_at_a_further_request_is_worse() {
    with_further_request("    try: power(link, '3')\n    except OSError: 1 / 0\n")
        .assert_worse("/class", "crash");
}

#[test]
fn a_failure_that_the_earlier_version_has_in_some_runs_is_not_worse() {
    // Each version counts its runs beside its file. The earlier one fails in each fifth.
    let count = "log = open(__file__ + '.runs', 'a'); log.write('.'); log.flush(); 1 / (log.tell() % 5)";
    let agent = AGENT.replace("return link", &format!("{count}; return link"));
    let result = compare(&[("fence_netio", &agent)], "% 5", "% 1", &format!("{ONE_CASE}delay(200ms)"));
    result.assert_not_worse();
    assert_eq!(result.code, Some(0), "{}", result.text);
}
