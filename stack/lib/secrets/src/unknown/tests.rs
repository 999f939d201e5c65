use super::*;

fn unknown(message: &str, kept: &[&str]) -> Vec<String> {
    let mut harmless = HarmlessWords::default();
    kept.iter().for_each(|value| harmless.keep(value.as_bytes()));
    let values = harmless.unknown_values(message.as_bytes());
    values.into_iter().map(|value| String::from_utf8(value.sent).unwrap()).collect()
}

fn post(target: &str, kind: &str, content: &str) -> String {
    let fields = "Host: pdu7.rack.lan\r\nUser-Agent: Kestrel/7.88.1\r\n";
    format!(
        "POST {target} HTTP/1.1\r\n{fields}Content-Type: {kind}\r\nContent-Length: {}\r\n\r\n{content}",
        content.len()
    )
}

#[test]
fn commands_that_consist_of_terms_have_no_unknown_value() {
    let reset = "/redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset";
    for message in [
        "olOff 3\r",
        "/off 3,y\r",
        "sudo -S poweroff 2>&1 >/dev/null",
        "stop /system1 --no-wait\r",
        "interface Gi1/0/3\n",
        "ping 192.0.2.77\n",
        "login alice ********\n",
        &post(reset, "application/json", r#"{"ResetType": "ForceOff", "Kestrel": [1, 2]}"#),
        &post("/cgi?o=3&a=0&kestrel=1", "application/x-www-form-urlencoded", "user=alice&pass=********"),
        &post("/", "text/xml", r#"<k:Kestrel xmlns:k="urn:kestrel" Finch="write">off</k:Kestrel>"#),
    ] {
        assert_eq!(unknown(message, &[]), [""; 0], "{message}");
    }
}

#[test]
fn any_other_value_is_unknown_whatever_its_form() {
    for value in
        ["tulip731", "walnut", "Web01Prod", "Admin123", "Password1", "a7;Kq/x2", "rack-7-finch", "4930123"]
    {
        assert_eq!(unknown(&format!("echo {value} | sudo -S poweroff"), &[]), [value]);
        assert_eq!(unknown(&format!("unlock '{value}' 3\r"), &[]), [value]);
    }
}

#[test]
fn the_plug_beside_a_value_is_no_part_of_it() {
    assert_eq!(unknown("off walnut,3\r", &[]), ["walnut"]);
    assert_eq!(unknown("GET /walnut/3?c=finch&n=4 HTTP/1.0\r\n\r\n", &[]), ["walnut", "finch"]);
}

#[test]
fn a_value_is_judged_without_its_escapes_and_returned_as_it_was_sent() {
    assert_eq!(unknown("GET /?c=kX9%23mQ2%24vL&to=power%20off HTTP/1.0\r\n\r\n", &[]), ["kX9%23mQ2%24vL"]);
    assert_eq!(unknown(&post("/", "application/json", r#"{"a":"k9\"Q#2v"}"#), &[]), [r#"k9\"Q#2v"#]);
    assert_eq!(unknown(&post("/", "text/xml", "<a>k9&amp;Q#2v</a>"), &[]), ["k9&amp;Q#2v"]);
}

#[test]
fn an_unusual_header_field_is_searched() {
    assert_eq!(unknown("GET / HTTP/1.0\r\nX-Box: walnut\r\n\r\n", &[]), ["walnut"]);
}

#[test]
fn kept_values_and_the_known_plug_are_harmless() {
    assert_eq!(unknown("destroy Web01Prod a7;Kq/x2 outlet3", &["web01prod", "a7;Kq/x2", "3"]), [""; 0]);
    assert_eq!(unknown("off outlet4 Password3", &["3"]), ["outlet4", "Password3"]);
}

/// Returns passwords of eight characters from a fixed sequence (xorshift).
fn passwords(alphabet: &[u8]) -> impl Iterator<Item = String> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next_character = move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        char::from(alphabet[(state % alphabet.len() as u64) as usize])
    };
    std::iter::repeat_with(move || (0..8).map(|_| next_character()).collect()).take(2000)
}

#[test]
fn no_password_of_eight_random_characters_is_harmless() {
    let printable = Vec::from_iter(b'!'..=b'~');
    let alphanumeric = Vec::from_iter(printable.iter().copied().filter(u8::is_ascii_alphanumeric));
    let lower = Vec::from_iter(alphanumeric.iter().copied().filter(|byte| !byte.is_ascii_uppercase()));

    for alphabet in [alphanumeric, lower, printable] {
        let is_kept = |password: &String| unknown(&format!("unlock {password} 3\r"), &[]).is_empty();
        assert_eq!(Vec::from_iter(passwords(&alphabet).filter(is_kept)), [""; 0]);
    }
}

#[test]
fn the_signs_at_the_ends_of_a_quoted_value_belong_to_it() {
    assert_eq!(unknown("set -c 'klJUlt7:' off", &[]), ["klJUlt7:"]);
    assert_eq!(unknown("set -c ':PV0mpx3,' off", &[]), [":PV0mpx3,"]);
}

#[test]
fn signs_of_equality_at_the_end_belong_to_the_value() {
    assert_eq!(unknown("env SECRET=Kq7xw2LvbN4= poweroff", &[]), ["Kq7xw2LvbN4="]);
    assert_eq!(unknown("login Kq7xw2LvbN4Zr8==\r", &[]), ["Kq7xw2LvbN4Zr8=="]);
}
