//! `test` calls an agent as it was recorded.

use crate::fixture::{Exit, Fixture};

const LINES: &str = r#"[ $# != 0 ] || while IFS== read -r key value; do declare "$key=$value"; done"#;

const METADATA: &str = r#"
while getopts o:H:z:V:k: letter; do
    case $letter in o) action=$OPTARG ;; H) server=$OPTARG ;; z) zone=$OPTARG ;; V) outlet=$OPTARG ;; esac
done
if [ "$action" = metadata ]; then
    echo "<resource-agent name='${0##*/}'>"
    printf '<parameter name="%s"><getopt mixed="-%s"/></parameter>' action o server H zone z outlet V
    echo '<action name="off"/><action name="reboot"/></resource-agent>'
    exit
fi"#;

fn with_short_options() -> Fixture {
    let call = "./agent -H {host}:{port} -znorth -V 3 -o $action";
    Fixture::with_recorded_call(&format!("{LINES}{METADATA}"), call, "")
}

#[track_caller]
fn assert_passes(fixture: &Fixture, agent: &str) {
    let line = format!("test ./draft {agent} --suite regression --suite conformance --action off");
    let run = fixture.run_with_report(&line);

    run.assert_success();
    assert_eq!(run.cell("regression")["cases"], 2);
}

#[test]
fn options_may_have_any_name() {
    assert_passes(&with_short_options(), "./agent");
}

#[test]
fn a_copy_under_another_name_is_called_in_the_same_way() {
    let fixture = with_short_options();
    fixture.write_program("copy", &fixture.read("agent"));

    assert_passes(&fixture, "./copy");
}

#[test]
fn a_lie_of_a_changed_copy_is_found() {
    let fixture = with_short_options();
    fixture.write_lying_copy();

    fixture.run("test ./draft ./liar --action off --power on --fault not-done").assert_exit(Exit::Findings);
}

#[test]
fn an_agent_without_metadata_gets_its_lines_and_variables() {
    let input = "server={host}:{port}\noutlet=3\naction=$action\n";

    assert_passes(&Fixture::with_recorded_call(LINES, "env zone=north ./agent", input), "./agent");
}

#[test]
fn an_agent_without_metadata_gets_its_arguments() {
    let call = "env server={host}:{port} ./agent north 3 $action";

    assert_passes(&Fixture::with_recorded_call("zone=$1 outlet=$2 action=$3", call, ""), "./agent");
}

#[test]
fn the_lack_of_metadata_is_announced() {
    let fixture = with_short_options();
    fixture.edit("agent", "= metadata", "= never");

    fixture.run("test ./draft ./agent --suite regression").assert_prints("prints no metadata");
}

#[test]
fn the_recorded_user_is_kept_and_the_secret_is_not() {
    let start = format!("{LINES}\nzone=$api_user; [ \"$api_key\" ] || exit 1");
    let input = "server={host}:{port}\napi_user=north\napi_key=made-up-walnut\noutlet=3\naction=$action\n";
    let fixture = Fixture::with_recorded_call(&start, "./agent", input);

    assert!(!(fixture.read("off.jsonl") + &fixture.read("draft/device.toml")).contains("walnut"));
    assert_passes(&fixture, "./agent");
}

#[test]
fn an_option_can_name_the_address_on_a_device_without_a_call() {
    let options = "--option server={host}:{port} --option zone=north --option outlet=3";

    with_short_options()
        .run(&format!("test ./strip ./agent --action off --fault= {options}"))
        .assert_success();
}
