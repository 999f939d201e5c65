//! Messages of HTTP keep their framing.

use fencelab_secrets::{SecretMasker, http};

fn masked(input: &str) -> (String, Vec<String>) {
    let (bytes, notes) = http::mask(&SecretMasker::default(), input.as_bytes());
    (String::from_utf8(bytes).unwrap(), notes)
}

#[test]
fn each_message_gets_its_own_length() {
    let post = |length, value| format!("POST / HTTP/1.1\r\nContent-Length: {length}\r\n\r\npw={value}");
    assert_eq!(masked(&(post(4, "a") + &post(15, "long-long-pw"))).0, post(11, "********").repeat(2));
    assert_eq!(masked(&post(10, "a")).0, post(17, "********"), "what was missing is still missing");
}

#[test]
fn chunks_keep_their_borders_outside_secrets() {
    let answer = |chunks| format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}0\r\n\r\n");
    assert_eq!(
        masked(&answer("004\r\n{\"To\r\n7\r\nken\":\"a\r\n2\r\nb\"\r\n1\r\n}\r\n")).0,
        answer("004\r\n{\"To\r\nf\r\nken\":\"********\"\r\n1\r\n}\r\n")
    );
}

#[test]
fn a_message_without_secrets_stays_as_it_is() {
    for input in [
        "HTTP/1.1 200 OK\r\ncontent-length:  5\r\nContent-Encoding: gzip\r\n\r\n",
        "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n03;a\r\nabc\r\n9\r\nde",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 200 OK\r\n\r\nuntil the end\0",
        "\r\nGET / HTTP/1.1\r\nHost",
    ] {
        assert_eq!(masked(input), (input.to_owned(), Vec::new()));
    }
}

#[test]
fn content_that_cannot_be_read_is_left_out_with_a_note() {
    for (rest, why) in
        [("Content-Encoding: br\r\n\r\nabcd", "it is still packed"), ("\r\nPK\x03\x04", "it is not text")]
    {
        let empty = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".to_owned();
        assert_eq!(
            masked(&format!("HTTP/1.1 200 OK\r\n{rest}")),
            (empty, vec![format!("4 bytes of content: {why}")])
        );
    }
}

#[test]
fn frames_of_websocket_are_left_out_with_a_note() {
    // The first two are "Hello" from RFC 6455, 5.7, and the third is from RFC 7692, 7.2.3.1.
    let frames: [&[u8]; 3] = [
        b"\x81\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58",
        b"\x81\x05Hello",
        b"\xc1\x07\xf2\x48\xcd\xc9\xc9\x07\x00",
    ];
    let head = b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n";
    for frame in frames {
        for input in [frame.to_vec(), frame.repeat(2), [frame, &frame[..4]].concat(), [head, frame].concat()]
        {
            assert!(http::starts_message(&input));
            let (masked, notes) = http::mask(&SecretMasker::default(), &input);
            assert!(masked.is_ascii(), "{input:?}");
            assert!(matches!(&notes[..], [note] if note.contains("WebSocket")), "{notes:?}");
        }
    }
    for other in [&b"\xff\xfb\x01"[..], b"\x81\x85 noise", format!("°{}", "C".repeat(52)).as_bytes()] {
        assert!(!http::starts_message(other));
    }
}

#[test]
fn a_subscription_of_mqtt_is_not_taken_for_websocket() {
    assert!(!http::starts_message(b"\x82\x0a\x00\x01\x00\x05relay\x00"));
}

/// Returns whether a message still has the hash that stands for `HASH`, once it is masked.
fn keeps_hash(head: &str, content: &str) -> bool {
    const HASH: &str = "90d5c4d6fb82cdb5744c8cec76c8e8ca";
    let message = format!("{head}\r\n\r\n{content}").replace("HASH", HASH);
    let mut masker = SecretMasker::default();
    http::learn(&mut masker, message.as_bytes());
    String::from_utf8(http::mask(&masker, message.as_bytes()).0).unwrap().contains(HASH)
}

#[test]
fn a_hashed_login_is_masked() {
    for content in [
        "Username=admin&Password=&Challenge=&Response=HASH&Width=1024",
        "user=admin&x=HASH",
        r#"{"auth": {"nonce": 7, "response": "HASH"}}"#,
        "data=%7B%22hmac%22%3A%22HASH%22%7D",
        "<login><user>admin</user><check>HASH</check></login>",
    ] {
        assert!(!keeps_hash("POST / HTTP/1.1", content), "{content}");
    }
    for head in
        ["GET /?response=12ab-HASH HTTP/1.1", "GET /login/HASH HTTP/1.1", "GET / HTTP/1.1\r\nX-Hmac: HASH"]
    {
        assert!(!keeps_hash(head, ""), "{head}");
    }
}

#[test]
fn a_hash_that_proves_no_login_stays() {
    for content in ["x=HASH", "user=admin&vm_id=HASH", "user=admin&password=calvin&x=HASH"] {
        assert!(keeps_hash("POST / HTTP/1.1", content), "{content}");
    }
    assert!(keeps_hash("POST /machines/HASH/stop HTTP/1.1\r\nContent-MD5: HASH", ""));
    assert!(keeps_hash("HTTP/1.1 200 OK", r#"{"digest": "HASH"}"#));
}
