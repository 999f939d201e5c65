//! A known secret is found in every encoding, by the masking and by the audit.

use fencelab_secrets::SecretMasker;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};

fn knowing(secret: &str) -> SecretMasker {
    let mut masker = SecretMasker::default();
    masker.known.add("password", secret.as_bytes());
    masker
}

#[test]
fn every_encoding_is_masked_and_found_by_the_audit() {
    let masker = knowing("Tom&J \"é/😀");
    for form in [
        "Tom&J \"é/😀",
        "TOM&j \"é/😀",
        "Tom&amp;J &quot;&#233;&#x2F;&#128512;",
        r#"Tom\u0026J \"\u00e9\/\ud83d\ude00"#,
        r#"Tom&J \\\"\\u00e9/😀"#,
        r#"Tom&J "\xc3\xa9/\xf0\x9f\x98\x80"#,
        "Tom%26J+%22%C3%A9%2F%F0%9F%98%80",
        "Tom%2526J%2520%2522é/😀",
        "Tom%26amp%3BJ%20%5C%26quot%3Bé/😀",
        "546f6d264a2022c3a92ff09f9880",
        "54:6F 6D-26,4A:20:22:C3:A9:2F:F0:9F:98:80",
        "5:46f 6d26  4a20 22c3, a92f - f09f9880",
        "VG9tJkogIsOpL/CfmIA=",
        "bGFiOlRvbSZKICLDqS/wn5iA",
    ] {
        let text = format!("<{form}>");
        assert_eq!(masker.mask(&text, None), "<********>", "{form}");
        assert_eq!(masker.known.audit().leaks(text.as_bytes()).len(), 1, "{form}");
    }
}

#[test]
fn latin_1_and_utf_16_are_masked() {
    let masker = knowing("Käse-24");
    for form in ["K%E4se-24", "K&auml;se-24"] {
        assert_eq!(masker.mask(form, None), "********");
    }
    assert_eq!(masker.known.find(b"\0K\0\xe4\0s\0e\0-\x002\x004").first(), Some(&(1..14)));
}

#[test]
fn a_part_of_a_secret_is_not_a_secret() {
    let masker = knowing("Tr0ub4dor&3");
    for text in ["Tr0ub4dor", "547230756234646f7226", "VHIwdWI0ZG9", "Tr0ub4dor%2", "Tr0ub4dor%26%"] {
        assert_eq!(masker.mask(text, None), text);
        assert!(masker.known.audit().leaks(text.as_bytes()).is_empty(), "{text}");
    }
}

#[test]
fn the_audit_joins_chunks() {
    let response =
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\ncal\r\n3;x\r\nvin\r\n0\r\n\r\n";
    assert_eq!(knowing("calvin").known.audit().leaks(response).len(), 1);
}

#[test]
fn a_known_password_decides_where_its_value_ends() {
    let finder = FieldFinder::new(TextSyntax::Data);
    for (password, text, expected) in [
        ("Zk7mQ9vx", "/?pass=Zk7mQ9vx,off,3", "/?pass=********,off,3"),
        ("Zk7mQ9vx", "/?pass=Zk7mQ9vx2024", "/?pass=********"),
        ("Zk7mQ9vx", r#"{"pass":"Zk7mQ9vx,2024"}"#, r#"{"pass":"********"}"#),
        ("ab+cd=e;f=g", "/?pass=ab+cd=e;f=g+cmd=off", "/?pass=********+cmd=off"),
    ] {
        let mut masker = knowing(password);
        masker.learn(text.as_bytes(), finder);
        assert_eq!(masker.mask(text, Some(finder)), expected);
        assert_eq!(masker.mask(expected, Some(finder)), expected);
    }
}

#[test]
fn a_common_word_is_masked_only_where_it_is_a_password() {
    for (word, case) in [
        ("password", "User Name : lab\r\nPassword  : "),
        ("password", "lab's password: "),
        ("password", "password"),
        ("password", "«password»\r"),
        ("password", r#"{"Password":"«password»","password":"«password»"}"#),
        ("system", r#"{"@odata.id":"/redfish/v1/Systems/system","Id":"system","x":"the system is on"}"#),
        ("system", "Authorization: Basic «bGFiOnN5c3RlbQ==»\r\n"),
        ("admin", "ipmitool -U Administrator -P «admin» chassis"),
        ("admin", "login lab «admin»\r\nset password «admin»\r\n> Password : «admin»\r\n"),
        ("admin", "\x02«admin»\0\0"),
    ] {
        let masker = knowing(word);
        let text = case.replace(['«', '»'], "");
        let masked = masker.mask(&text, Some(FieldFinder::new(TextSyntax::Data)));
        let parts = case.split(['«', '»']).enumerate();
        assert_eq!(
            masked,
            parts.map(|(at, part)| if at % 2 == 1 { "********" } else { part }).collect::<String>()
        );
        assert!(masker.known.audit().leaks(masked.as_bytes()).is_empty(), "{masked}");
    }
    let masker = knowing("system");
    for text in ["system\r\n", "Authorization: Basic bGFiOnN5c3RlbQ==\r\n"] {
        assert_eq!(masker.known.audit().leaks(text.as_bytes()).len(), 1, "{text}");
    }
    assert!(masker.known.as_slice()[0].warning().is_some_and(|warning| !warning.contains("system")));
    assert_eq!(knowing("calvin").known.as_slice()[0].warning(), None);
}

#[test]
fn the_hashes_of_a_password_are_masked() {
    let mut masker = SecretMasker::default();
    masker.known.add_login("a", b"bc");
    masker.known.add("password", b"");
    // These are the hashes of "abc" from RFC 1321 and FIPS 180.
    for masker in [masker, knowing("abc")] {
        for hash in [
            "900150983cd24fb0d6963f7d28e17f72",
            "kAFQmDzST7DWlj99KOF%2Fcg%3D%3D",
            "A9993E364706816ABA3E25717850C26C9CD0D89D",
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
        ] {
            assert_eq!(masker.mask(&format!("r={hash}&to=off"), None), "r=********&to=off");
        }
    }
}

#[test]
fn a_short_password_in_base64_is_masked_whole() {
    for form in ["ZmVuY2VsYWI=", "ZmVuY2VsYWI%3D", "ZmVuY2VsYWI"] {
        assert_eq!(knowing("fencelab").mask(&format!("word={form}&to=off"), None), "word=********&to=off");
    }
}

#[test]
fn json_stays_valid_if_a_number_holds_a_secret() {
    assert_eq!(
        knowing("481516").mask(r#"{"a":481516,"b":[-1.4815162],"c":"\" 481516, ","d":3}"#, None),
        r#"{"a":"********","b":["********"],"c":"\" ********, ","d":3}"#
    );
}

#[test]
fn each_of_many_tokens_that_begin_alike_is_masked_and_found_by_the_audit() {
    let token = |number: u32| format!("eyJhbGciOiJIUzI1NiJ9.{number}");
    let mut masker = SecretMasker::default();
    for number in 1..400 {
        masker.known.add("token", token(number).as_bytes());
    }

    // The tokens 3 and 31 are the beginnings of the token 317.
    let plain = token(317);
    let hex = String::from_iter(plain.bytes().map(|byte| format!("{byte:02x}")));
    for form in [plain.to_uppercase(), plain.replace('.', "%2E"), hex] {
        assert_eq!(masker.mask(&format!("<{form}>"), None), "<********>");
        let leaks = masker.known.audit().leaks(form.as_bytes());
        let values = Vec::from_iter(leaks.iter().map(|secret| String::from_utf8_lossy(&secret.value)));
        assert_eq!(values, [3, 31, 317].map(token));
    }
    assert_eq!(masker.mask(&token(0), None), token(0));
    assert!(masker.known.audit().leaks(token(0).as_bytes()).is_empty());
}
