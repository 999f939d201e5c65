//! Random words are planted in every free text and unknown field of recordings, and `contribute` publishes none of them.

use std::path::Path;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

use super::SEEDS;
use super::calls::{contribute, contribute_with_any_exit, published};

/// In the recordings below, each `§` becomes a new word, and each `¶` becomes the same one.
const NEW: char = '§';
const SAME: char = '¶';

/// Makes up words, and remembers them.
struct WordPlanter {
    random: ChaCha8Rng,
    words: Vec<String>,
}

impl WordPlanter {
    fn new(seed: u64) -> Self {
        let mut planter = Self { random: ChaCha8Rng::seed_from_u64(seed), words: Vec::new() };
        planter.word();
        planter
    }

    fn word(&mut self) -> String {
        const ALPHABETS: [&str; 6] = [
            "abcdefghijklmnopqrstuvwxyz",
            "ABCDEFGHIJKLMNOPQRSTUVWXYZ",
            "abcdefghijklmnopqrstuvwxyz0123456789",
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789",
            "abcdef0123456789",
            "aeiouäöüéklmnprstжд",
        ];
        let mut below = |limit: usize| self.random.next_u32() as usize % limit;
        let letters: Vec<char> = ALPHABETS[below(ALPHABETS.len())].chars().collect();
        let word: String = (0..8 + below(8)).map(|_| letters[below(letters.len())]).collect();
        self.words.push(word.clone());
        word
    }

    fn fill(&mut self, template: &str) -> String {
        let fill = |sign: char| match sign {
            NEW => self.word(),
            SAME => self.words[0].clone(),
            other => other.to_string(),
        };
        template.chars().map(fill).collect()
    }
}

fn hex(text: &str) -> String {
    data_encoding::HEXLOWER.encode(text.as_bytes())
}

fn arcs(text: &str) -> String {
    text.bytes().map(|byte| byte.to_string()).collect::<Vec<_>>().join(".")
}

/// Contributes the files of each seed. `asks` says whether the device may need one of the words.
fn assert_nothing_is_published(asks: bool, files: impl Fn(&mut WordPlanter) -> Vec<(String, String)>) {
    for seed in 0..SEEDS {
        let folder = tempfile::tempdir().unwrap();
        let mut planter = WordPlanter::new(seed);
        let files = files(&mut planter);
        files.iter().for_each(|(name, text)| std::fs::write(folder.path().join(name), text).unwrap());
        let mut words: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
        words.extend(["-o", "new/device"]);
        if asks {
            let said = contribute(folder.path(), &words, 4);
            assert!(
                said.contains("neither kept nor replaced") && !folder.path().join("new").exists(),
                "{said}"
            );
            words.push("--replace-rest");
        }
        let (exit, said) = contribute_with_any_exit(folder.path(), &words);
        assert_eq!(exit, Some(0), "seed {seed}: {said}");
        assert_has_none(&folder.path().join("new"), &planter.words, seed);
    }
}

fn assert_has_none(folder: &Path, words: &[String], seed: u64) {
    let text = published(folder).to_lowercase();
    for word in words {
        let base64 = data_encoding::BASE64_NOPAD.encode(word.as_bytes());
        for form in [word.clone(), hex(word), arcs(word), base64] {
            assert!(!text.contains(&form.to_lowercase()), "seed {seed}: {word} as {form} in\n{text}");
        }
    }
}

#[test]
fn in_walks() {
    assert_nothing_is_published(false, |planter| {
        let mut walk = planter.fill(
            "2.1.1.1.0|4|Rack PDU § v2.1 (§)\n2.1.1.2.0|6|1.3.6.1.4.1.318.1.3.4.6\n2.1.1.4.0|4|§ <§>\n2.1.1.5.0|4|§\n\
             2.1.1.6.0|4|Room §, §\n2.1.1.9.1.3.1|4|The module for § and §\n2.1.2.2.1.2.1|4|§\n2.1.25.6.3.1.2.1|4|§-1.2\n\
             4.1.318.1.1.4.4.2.1.3.1|2|1\n4.1.318.1.1.4.4.2.1.3.2|2|2\n4.1.318.1.1.4.4.2.1.4.1|4|§\n4.1.318.1.1.4.4.2.1.4.2|4|¶\n\
             4.1.318.9.1.0|4|§\n4.1.318.9.2.0|4|feeds ¶, ask §\n4.1.318.9.3.0|4|https://§/§?§=§\n4.1.318.9.4.0|4|Jan 1, 2026 §\n",
        );
        walk += &format!("4.1.318.9.5.0|4x|{}0000\n", hex(&planter.word()));
        walk += &format!("4.1.318.9.6.0|4x|0102{}00ff\n", hex(&planter.word()));
        walk += &format!("4.1.318.9.7.0|4|{}\n", data_encoding::BASE64.encode(planter.word().as_bytes()));
        let name = planter.word();
        walk += &format!("6.3.16.1.2.1.5.2.{}.{}|2|1\n", name.len(), arcs(&name));
        vec![(planter.fill("§.snmprec"), walk.lines().map(|line| format!("1.3.6.1.{line}\n")).collect())]
    });
}

#[test]
fn in_crawls() {
    let system = "/redfish/v1/Systems/¶";
    let crawl = json!({
        "/redfish/v1": {"@odata.id": "/redfish/v1", "Name": "§", "Systems": {"@odata.id": "/redfish/v1/Systems"}},
        "/redfish/v1/Systems": {"@odata.id": "/redfish/v1/Systems", "Description": "§", "Members": [{"@odata.id": system}]},
        system: {
            "@odata.id": system, "Id": "¶", "Name": "Server §", "Description": "The server of § in §.", "PowerState": "On",
            "Actions": {"#ComputerSystem.Reset": {"target": format!("{system}/Actions/ComputerSystem.Reset")}},
            "Oem": {"§": {"§": ["§", {"Power§": "§ §"}], "Json": "{\"§\":\"§\"}", "Groups": ["cn=§,ou=§,dc=§"]}},
        },
        "/redfish/v1/Oem/§": {"Message": "§ has logged in", "MessageArgs": ["§"]},
        "/redfish/v1/Registries/Base": {"@odata.type": "#MessageRegistry.v1_0_0.MessageRegistry", "Description": "§"},
    });
    assert_nothing_is_published(false, |planter| {
        vec![(planter.fill("§.json"), planter.fill(&crawl.to_string()))]
    });
}

/// Returns recordings of an off, a status and an on. `session` gets an order, if there is one, and the states around it.
fn dialogues(
    planter: &mut WordPlanter,
    link: &Value,
    session: impl Fn(Option<&str>, [&str; 2]) -> Vec<Value>,
) -> Vec<(String, String)> {
    let steps = [("off", ["on", "off"], 0), ("status", ["off", "off"], 2), ("on", ["off", "on"], 0)];
    let recording = |(minute, (action, states, exit)): (usize, (&str, [&str; 2], i32))| {
        let mut lines = vec![
            json!({
                "transcript": "1.0", "device": {"vendor": "§", "model": "§", "§": "§"}, "link": link,
                "speaker": {"name": "fence_test", "version": "§", "§": "§"}, "captured": format!("2026-11-22T13:1{minute}:00Z"),
                "by": "§ 1.0", "provenance": "recorded at §", "redacted": ["password", "§"], "§": {"§": ["§"]},
            }),
            json!({"t": 0.0, "s": 0, "mark": "note", "text": "a remark about § by §"}),
            json!({"t": 0.0, "s": 0, "mark": "begin", "action": action, "plug": "1", "§": "§"}),
        ];
        lines.extend(session(Some(action).filter(|action| *action != "status"), states));
        lines.push(json!({"t": 0.0, "s": 0, "mark": "end", "action": action, "plug": "1", "exit": exit}));
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        (planter.fill("§.jsonl"), planter.fill(&text))
    };
    steps.into_iter().enumerate().map(recording).collect()
}

#[test]
fn in_consoles() {
    let link = json!({"protocol": "raw", "transport": "tcp", "port": 23, "§": "§"});
    let session = |order: Option<&str>, [before, after]: [&str; 2]| {
        let mut turns = vec![("device", "Property of § §\r\n¶> ".to_owned())];
        // Only one recording has the settings, because nothing can be learnt from answers that change at random.
        if order.is_none() {
            let settings = "snmp-server community § rw\r\nSet community ..... §\r\nset user § password §\r\n§: §\r\n\u{1b}[1m§\u{1b}[0m";
            turns.extend([("agent", "show §\r\n".to_owned()), ("device", format!("{settings}\r\n¶> "))]);
        }
        turns.extend([
            ("agent", "status 1\r\n".to_owned()),
            ("device", format!("Outlet 1 is {before}\r\n¶> ")),
        ]);
        if let Some(order) = order {
            turns.extend([
                ("agent", format!("{order} 1\r\n")),
                ("device", "Done\r\n¶> ".to_owned()),
                ("agent", "status 1\r\n".to_owned()),
                ("device", format!("Outlet 1 is {after}\r\n¶> ")),
            ]);
        }
        let mut events = vec![json!({"t": 0.0, "s": 1, "open": {"unheard": "§", "§": "§"}})];
        events.extend(turns.iter().map(|(from, text)| json!({"t": 0.0, "s": 1, "from": from, "text": text})));
        events.push(json!({"t": 0.0, "s": 1, "close": "agent", "§": "§"}));
        events
    };
    assert_nothing_is_published(true, |planter| dialogues(planter, &link, session));
}

#[test]
fn in_calls_of_programs() {
    let link = json!({"protocol": "command", "transport": "pipe"});
    let session = |order: Option<&str>, [before, after]: [&str; 2]| {
        let call = |verb: &str| json!({"program": "tool", "arguments": ["--site=¶", verb, "1"]});
        let state = |power: &str| json!({"stdout": format!("1 is {power}\n"), "exit": 0});
        let mut calls = vec![
            (
                json!({"program": "tool", "arguments": ["info", "-§", "§"], "variables": {"TOOL_§": "§"}, "input": "§\n"}),
                json!({"stdout": "{\"§\": \"§\", \"owner\": \"ask § or § about it\"}\n", "stderr": "warning: §\n", "exit": 0}),
            ),
            (call("status"), state(before)),
        ];
        calls.extend(
            order
                .into_iter()
                .flat_map(|order| [(call(order), json!({"exit": 0})), (call("status"), state(after))]),
        );
        let events = |(session, (call, answer)): (u32, (Value, Value))| {
            [
                json!({"t": 0.0, "s": session, "open": {"host": "¶", "§": "§"}}),
                json!({"t": 0.0, "s": session, "from": "agent", "command": call}),
                json!({"t": 0.0, "s": session, "from": "device", "command": answer, "§": "§"}),
                json!({"t": 0.0, "s": session, "close": "device"}),
            ]
        };
        (1..).zip(calls).flat_map(events).collect()
    };
    assert_nothing_is_published(true, |planter| dialogues(planter, &link, session));
}
