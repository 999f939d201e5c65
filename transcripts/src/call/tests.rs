use super::*;

fn parse(line: &str) -> CallTemplate {
    CallTemplate::parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>(), "").unwrap()
}

fn shown(call: &CallTemplate) -> String {
    call.command(&call.fill(&[])).join(" ")
}

#[test]
fn values_are_found_under_any_name_and_in_any_form() {
    for (line, expected) in [
        (
            "x -H10.0.0.5 -T 80 --vm=3 --retries=3 off",
            "x -H{host} -T {port} --vm={plug} --retries=3 {action}",
        ),
        ("x 10.0.0.5:80 10.0.0.55 --off 3", "x {host}:{port} 10.0.0.55 --{action} {plug}"),
        (
            "env URL=http://10.0.0.5/relay/3 x poweroff",
            "env URL=http://{host}:{port}/relay/{plug} x {action}",
        ),
        ("sudo -u me fence_x -n 3 --zone_id 3 -ooff", "sudo -u me fence_x -n {plug} --zone_id 3 -o{action}"),
    ] {
        let mut call = parse(line);
        call.mark_address("10.0.0.5", Some(80));
        assert!(call.mark_plug("3") && call.mark_action("off"), "{line}");
        assert_eq!(shown(&call), expected);
    }
}

#[test]
fn a_user_that_is_also_the_password_is_not_kept() {
    let mut call = parse("x -l admin -p admin");
    call.mark_login(Some("admin"), Some("admin"));
    assert_eq!((shown(&call).as_str(), call.user), ("x -l {user} -p {password}", None));
}

#[test]
fn secrets_are_found_by_value_by_name_and_by_their_look() {
    let mut call = parse("x walnut --api-key=chestnut -k Zk7mQ9vx41Lp --zone=4f9a81c27d3e -S ./print");
    assert!(call.hide_secrets(&["walnut".to_owned()], "GET /4f9a81c27d3e"));
    assert_eq!(
        shown(&call),
        "x {password} --api-key={password} -k {password} --zone=4f9a81c27d3e -S {password-script}"
    );
}

#[test]
fn the_options_for_ssh_are_no_token() {
    let mut call = parse("x {host} --ssh-options=-oStrictHostKeyChecking=yes");
    assert!(call.hide_secrets(&[], ""));
    assert_eq!(shown(&call), "x {host} --ssh-options=-oStrictHostKeyChecking=yes");
}

#[test]
fn a_call_whose_password_cannot_be_found_is_not_safe() {
    assert!(!parse("x {host} walnut").hide_secrets(&[], "Password: ********"));
}

#[test]
fn a_script_of_a_shell_is_no_call() {
    assert!(CallTemplate::parse(&["sh", "-c", "./fence_x -o off"].map(str::to_owned), "").is_none());
}

#[test]
fn a_stored_call_reads_back() {
    let call = parse("env A=b x --{action} {plug} -v -a{host} --zone north");
    let stored = serde_json::to_value(&call).unwrap();
    assert_eq!(CallTemplate::deserialize(stored).unwrap(), call);
}

#[test]
fn a_second_secret_is_not_taken_for_the_password() {
    for second in
        ["--snmp-priv-passwd=Other-4711", "--hexadecimal-kg=c0ffee11", "--enable-password=Other-4711"]
    {
        let call = parse(&format!("fence_x {second} --password=Walnut-7731"));
        assert_eq!(call.find_password().as_deref(), Some("Walnut-7731"), "{second}");
    }
}

#[test]
fn a_hexadecimal_key_stays_hexadecimal() {
    let mut call = parse("fence_x --hexadecimal-kg=c0ffee11 --password=Walnut-7731");
    assert_eq!(call.find_bmc_key().as_deref(), Some("0xc0ffee11"));

    assert!(call.hide_secrets(&[], ""));
    assert_eq!(call.fill(&[]).arguments, ["--hexadecimal-kg={password-in-hex}", "--password={password}"]);
}

#[test]
fn a_plug_is_found_in_a_query() {
    let mut call = parse("fence_x --url=http://{host}/power?outlet=3&wait=30");
    assert!(call.mark_plug("3"));
    assert_eq!(call.fill(&[]).arguments, ["--url=http://{host}/power?outlet={plug}&wait=30"]);
}
