//! net-snmp at both ends: its tools against our agent, our manager against its snmpd, with every protocol that it has.

use std::process::Command;
use std::time::Duration;

use fencelab_peers::{HANG_LIMIT, ProgramOutput, SILENCE_LIMIT, SnmpUser, Snmpd, SnmpdSetup, run};
use fencelab_wire::Secret;
use fencelab_wire::snmp::manager::AgentRefusal;
use fencelab_wire::snmp::tap::{SnmpCredential, Tap};
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, SecurityLevel, User};
use fencelab_wire::snmp::{Binding, ErrorStatus, PduKind, Value, Version};
use fencelab_wire::tap::{Direction, Tap as _, TapEvent};

use crate::loopback::{LoopbackSnmp, udp_transport, udp_transport_within};
use crate::support::snmp::{
    AUTH, COMMUNITY, DatagramLog, LoggingManager, PRIVACY, RequestResult, config, login, login_v3, name, oid,
    user, user_with, users,
};

const COMMAND: &str = ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.1";
const ENGINE_TIME: &str = ".1.3.6.1.6.3.10.2.1.3.0";
const UP_TIME: &str = ".1.3.6.1.2.1.1.3.0";

/// Returns our privacy protocols except 3DES, which net-snmp 5.9 lacks.
fn privacies() -> impl Iterator<Item = PrivProtocol> {
    PrivProtocol::ALL.into_iter().filter(|privacy| *privacy != PrivProtocol::TripleDes)
}

/// Runs a tool of net-snmp without retries.
fn tool_within(timeout: Duration, name: &str, login: &[&str], rest: &[&str]) -> ProgramOutput {
    let seconds = timeout.as_secs().to_string();

    let fixed = ["-On", "-Oe", "-m", "", "-r0", "-t", &seconds];
    run(Command::new(name).env("MIBS", "").env("LC_ALL", "C").args(fixed).args(login).args(rest))
}

/// Runs a tool with a timeout that is long enough for a busy machine.
fn tool(name: &str, login: &[&str], rest: &[&str]) -> ProgramOutput {
    tool_within(HANG_LIMIT, name, login, rest)
}

fn as_user<'a>(name: &'a str, level: SecurityLevel, auth: &'a str, privacy: &'a str) -> Vec<&'a str> {
    vec!["-v3", "-u", name, "-l", level.name(), "-a", auth, "-A", AUTH, "-x", privacy, "-X", PRIVACY]
}

fn observe(credentials: Vec<SnmpCredential>, log: &DatagramLog) -> Vec<TapEvent> {
    let mut tap = Tap::new(credentials);
    log.iter().flat_map(|(direction, datagram)| tap.observe(*direction, datagram)).collect()
}

/// Describes the decoded messages after the setup.
fn describe_messages(seen: &[TapEvent]) -> Vec<String> {
    let message_of = |seen: &TapEvent| match seen {
        TapEvent::Say { value, sets_up: false, from_device, .. } => {
            let side = if *from_device { "<" } else { ">" };
            Some(format!("{side} {} {}", value["pdu"].as_str().unwrap_or_default(), value["vars"]))
        }
        TapEvent::Say { .. } | TapEvent::Open { .. } | TapEvent::Close { .. } => None,
        TapEvent::Opaque { why, .. } => Some(why.clone()),
    };
    seen.iter().filter_map(message_of).collect()
}

/// A GET of the up time that our device answers.
const PLAIN: [&str; 2] =
    [r#"> get [["1.3.6.1.2.1.1.3.0"]]"#, r#"< response [["1.3.6.1.2.1.1.3.0","ticks",4711]]"#];

#[test]
fn their_tools_read_our_agent_with_every_protocol() {
    let served = LoopbackSnmp::start(config());
    let mut logins = vec![(user(None, None), SecurityLevel::NoAuthNoPriv, "SHA", "AES")];
    for auth in AuthProtocol::ALL {
        logins.push((user(Some(auth), None), SecurityLevel::AuthNoPriv, auth.name(), "AES"));
        logins.extend(privacies().map(|privacy| {
            (user(Some(auth), Some(privacy)), SecurityLevel::AuthPriv, auth.name(), privacy.name())
        }));
    }
    assert_eq!(logins.len(), 1 + 6 + 36);
    for (user, level, auth, privacy) in logins {
        let ran = tool("snmpget", &as_user(user.name(), level, auth, privacy), &[&served.peer(), UP_TIME]);
        assert_eq!(
            (ran.code, ran.stdout.trim()),
            (Some(0), ".1.3.6.1.2.1.1.3.0 = Timeticks: (4711) 0:00:47.11"),
            "{auth} {privacy}: {}",
            ran.text()
        );
        let seen = observe(vec![SnmpCredential::User(user.clone())], &served.take_datagrams());
        assert_eq!(describe_messages(&seen), PLAIN, "{auth} {privacy}");
        let opened = seen.iter().find_map(|seen| match seen {
            TapEvent::Open { session: 1, details } => Some(details.clone()),
            _ => None,
        });
        let opened = opened.expect("a session");
        assert_eq!(opened["level"], level.name());
        assert_eq!(opened.get("privacy").and_then(|it| it.as_str()), user.privacy().map(PrivProtocol::name));
        let set_up =
            seen.iter().filter(|seen| matches!(seen, TapEvent::Say { session: 1, sets_up: true, .. }));
        assert_eq!(set_up.count(), 2, "discovery and its report: {seen:?}");
    }
}

#[test]
fn their_tools_walk_and_write_our_agent_in_every_version() {
    let served = LoopbackSnmp::start(config());
    let name = name(Some(AuthProtocol::Sha256), Some(PrivProtocol::Aes256));
    let peer = served.peer();
    let v3 = as_user(&name, SecurityLevel::AuthPriv, "SHA-256", "AES-256");
    for login in [vec!["-v1", "-c", COMMUNITY], vec!["-v2c", "-c", COMMUNITY], v3] {
        for value in ["2", "1"] {
            let set = tool("snmpset", &login, &[&peer, COMMAND, "i", value]);
            assert_eq!(
                (set.code, set.stdout.trim()),
                (Some(0), format!("{COMMAND} = INTEGER: {value}").as_str())
            );
        }
        let walks =
            ["snmpwalk", "snmpbulkwalk"].into_iter().filter(|name| *name == "snmpwalk" || login[0] != "-v1");
        for walk in walks {
            let ran = tool(walk, &login, &[&peer, ".1.3.6.1"]);
            assert_eq!(ran.code, Some(0), "{walk} {login:?}: {}", ran.text());
            let is_object = |line: &&str| line.starts_with(".1.3") && !line.contains("No more variables");
            let objects = ran.stdout.lines().filter(is_object);
            assert_eq!(objects.count(), 6, "{walk}: {}", ran.stdout);
        }
        let credentials = vec![
            SnmpCredential::Community(Secret::from(COMMUNITY)),
            SnmpCredential::User(user(Some(AuthProtocol::Sha256), Some(PrivProtocol::Aes256))),
        ];
        let seen = observe(credentials, &served.take_datagrams());
        assert!(!seen.iter().any(|seen| matches!(seen, TapEvent::Opaque { .. })), "{seen:?}");
        assert!(!format!("{seen:?}").contains(COMMUNITY));
    }
}

/// The tool has the same exit code and message with our agent as with theirs.
#[test]
fn their_tools_are_refused_by_our_agent_as_by_theirs() {
    let auth = AuthProtocol::Sha1;
    let privacy = PrivProtocol::Aes128;
    let full = name(Some(auth), Some(privacy));
    let bare = name(None, None);
    let auth_only = name(Some(auth), None);
    let passphrases = (Some(("SHA", AUTH)), Some(("AES", PRIVACY)));
    let setup = SnmpdSetup::new()
        .community(COMMUNITY, true)
        .user(SnmpUser { name: &full, auth: passphrases.0, privacy: passphrases.1 })
        .user(SnmpUser { name: &auth_only, auth: passphrases.0, privacy: None })
        .user(SnmpUser { name: &bare, auth: None, privacy: None });
    let theirs = Snmpd::start(&setup);
    let ours = LoopbackSnmp::start(config());
    let good = as_user(&full, SecurityLevel::AuthPriv, "SHA", "AES");
    let with = |place: &str, value: &'static str| {
        let mut login = good.clone();
        let at = login.iter().position(|word| *word == place).expect("it is there");
        login[at + 1] = value;
        login
    };
    let logins = [
        ("wrong community, v1", vec!["-v1", "-c", "wr0ng"]),
        ("wrong community, v2c", vec!["-v2c", "-c", "wr0ng"]),
        ("unknown user", with("-u", "nobody")),
        ("wrong authentication passphrase", with("-A", "not the passphrase")),
        ("wrong authentication protocol", with("-a", "MD5")),
        ("wrong privacy passphrase", with("-X", "not the passphrase")),
        ("wrong privacy protocol", with("-x", "DES")),
        ("no privacy", as_user(&auth_only, SecurityLevel::AuthPriv, "SHA", "AES")),
        ("no authentication", as_user(&bare, SecurityLevel::AuthNoPriv, "SHA", "AES")),
        ("a clock of its own", [good.clone(), vec!["-Z", "5,99"]].concat()),
        ("an engine id of its own", [good.clone(), vec!["-e", "0x8000000001020304"]].concat()),
    ];
    let outcome = |what: &str, login: &[&str], peer: &str| {
        // With these logins the tool runs into its timeout.
        let is_unanswered =
            ["wrong community", "wrong privacy", "of its own"].iter().any(|it| what.contains(it));
        let timeout = if is_unanswered { SILENCE_LIMIT } else { HANG_LIMIT };
        let ran = tool_within(timeout, "snmpget", login, &[peer, UP_TIME]);
        (ran.code, ran.text().replace(peer.trim_start_matches("udp:"), "PEER"))
    };
    // Most of the time is spent waiting, so run all at once.
    std::thread::scope(|scope| {
        for (what, login) in &logins {
            let here = scope.spawn(|| outcome(what, login, &ours.peer()));
            let there = scope.spawn(|| outcome(what, login, &theirs.peer()));
            scope.spawn(move || {
                let here = here.join().expect("it ran");
                let there = there.join().expect("it ran");
                assert_eq!(here, there, "{what}");
                assert_ne!(here.0, Some(0), "{what}");
            });
        }
    });
    let seen = observe(vec![SnmpCredential::User(user(Some(auth), Some(privacy)))], &ours.take_datagrams());
    assert!(!format!("{seen:?}").contains("wr0ng"));
}

fn snmpd_with_everything() -> Snmpd {
    let mut setup = SnmpdSetup::new().community(COMMUNITY, true).object(COMMAND, "integer", "1");
    let all = users();
    for user in all.iter().filter(|user| user.privacy() != Some(PrivProtocol::TripleDes)) {
        setup = setup.user(SnmpUser {
            name: user.name(),
            auth: user.auth().map(|auth| (auth.name(), AUTH)),
            privacy: user.privacy().map(|privacy| (privacy.name(), PRIVACY)),
        });
    }
    Snmpd::start(&setup)
}

#[test]
fn our_manager_speaks_with_their_agent_with_every_protocol() {
    let snmpd = snmpd_with_everything();
    let mut carry = udp_transport(snmpd.address);
    let mut logins = vec![login(Version::V1), login(Version::V2c)];
    let known = users().into_iter().filter(|user| user.privacy() != Some(PrivProtocol::TripleDes));
    logins.extend(known.map(|user| login_v3(user.clone(), user.level())));
    assert_eq!(logins.len(), 2 + 1 + 6 + 36);
    for (seed, config) in (1..).zip(logins) {
        let mut client = LoggingManager::new(config.clone(), seed);
        let now = Duration::ZERO;
        for value in [2, 1] {
            let order = Binding { object: oid(COMMAND), value: Value::Integer(value) };
            let done = client.ask(now, PduKind::Set, vec![order.clone()], &mut carry);
            assert_eq!(done, RequestResult::Answer(client_answer(&done, &order)), "{config:?}");
            let read = client.ask(now, PduKind::Get, vec![Binding::ask(oid(COMMAND))], &mut carry).answer();
            assert_eq!(read.bindings, [order], "{config:?}");
        }
        let mut credentials = vec![SnmpCredential::Community(Secret::from(COMMUNITY))];
        credentials.extend(config.user.map(SnmpCredential::User));
        let seen = observe(credentials, &client.log);
        assert_eq!(describe_messages(&seen).len(), 8, "{seen:?}");
        assert!(!seen.iter().any(|seen| matches!(seen, TapEvent::Opaque { .. })), "{seen:?}");
    }
}

/// Returns the expected response: the same request id, no error and this binding.
fn client_answer(done: &RequestResult, order: &Binding) -> fencelab_wire::snmp::Pdu {
    let RequestResult::Answer(pdu) = done else { panic!("{done:?}") };
    fencelab_wire::snmp::Pdu::new(PduKind::Response, pdu.request_id, vec![order.clone()])
}

#[test]
fn our_manager_is_refused_by_their_agent_in_words() {
    let snmpd = snmpd_with_everything();
    let auth = AuthProtocol::Sha1;
    let privacy = PrivProtocol::Aes128;
    let ask_within = |timeout, user: User, level| {
        let mut carry = udp_transport_within(snmpd.address, timeout);

        let mut client = LoggingManager::new(login_v3(user, level), 3);
        let ended = client.ask(Duration::ZERO, PduKind::Get, vec![Binding::ask(oid(UP_TIME))], &mut carry);
        (ended, client.log)
    };
    let ask = |user, level| ask_within(HANG_LIMIT, user, level);
    let secret = |text: &str| Secret::from(text);
    let stranger = User::new("nobody", Some((auth, secret(AUTH))), Some((privacy, secret(PRIVACY))));
    assert_eq!(ask(stranger, SecurityLevel::AuthPriv).0, RequestResult::Refused(AgentRefusal::UnknownUser));
    let wrong = user_with(Some((auth, "not the passphrase")), Some((privacy, PRIVACY)));
    assert_eq!(ask(wrong, SecurityLevel::AuthPriv).0, RequestResult::Refused(AgentRefusal::WrongDigest));
    // With a wrong key the request decrypts to garbage, which net-snmp does not answer.
    let wrong = user_with(Some((auth, AUTH)), Some((privacy, "not the passphrase")));
    let (ended, log) = ask_within(SILENCE_LIMIT, wrong, SecurityLevel::AuthPriv);
    assert_eq!(ended, RequestResult::Silence);
    let right = observe(vec![SnmpCredential::User(user(Some(auth), Some(privacy)))], &log);
    assert_eq!(describe_messages(&right), ["the privacy passphrase given for user \"SHA_AES\" does not fit"]);
    let bare = name(Some(auth), None);
    let more = User::new(bare, Some((auth, secret(AUTH))), Some((privacy, secret(PRIVACY))));
    assert_eq!(ask(more, SecurityLevel::AuthPriv).0, RequestResult::Refused(AgentRefusal::UnsupportedLevel));
    let below = ask(user(Some(auth), Some(privacy)), SecurityLevel::AuthNoPriv).0.answer();
    assert_eq!(below.error, ErrorStatus::AUTHORIZATION_ERROR);
    let mut stranger = login(Version::V2c);
    stranger.community = Some(secret("wr0ng"));
    let mut client = LoggingManager::new(stranger, 4);
    let ended = client.ask(
        Duration::ZERO,
        PduKind::Get,
        vec![Binding::ask(oid(UP_TIME))],
        &mut udp_transport_within(snmpd.address, Duration::from_millis(500)),
    );
    assert_eq!(ended, RequestResult::Silence);
}

/// If our clock is wrong, net-snmp reports its time and the request is sent again.
#[test]
fn our_manager_follows_their_clock() {
    let snmpd = snmpd_with_everything();
    let mut carry = udp_transport(snmpd.address);
    let user = user(Some(AuthProtocol::Sha512), Some(PrivProtocol::Aes256Cisco));
    let mut client = LoggingManager::new(login_v3(user.clone(), SecurityLevel::AuthPriv), 5);
    let get = || vec![Binding::ask(oid(ENGINE_TIME))];
    let their_time = |result: RequestResult| match result.answer().bindings[0].value {
        Value::Integer(seconds) => seconds,
        ref other => panic!("{other:?}"),
    };
    let first_time = their_time(client.ask(Duration::ZERO, PduKind::Get, get(), &mut carry));
    // An hour has passed on our clock and hardly any time on theirs, so the response is too old. Only if their next
    // second has begun, it sets our clock and is accepted (RFC 3414, 3.2, step 7b).
    let ended = client.ask(Duration::from_secs(3600), PduKind::Get, get(), &mut carry);
    if ended != RequestResult::Silence {
        assert!(their_time(ended) > first_time);
    }
    // A new manager learns the time again.
    let mut client = LoggingManager::new(login_v3(user, SecurityLevel::AuthPriv), 6);
    client.ask(Duration::from_secs(3600), PduKind::Get, get(), &mut carry).answer();
    let directions: Vec<_> = client.log.iter().map(|(direction, _)| *direction).collect();
    assert_eq!(
        directions,
        [Direction::ToDevice, Direction::FromDevice, Direction::ToDevice, Direction::FromDevice]
    );
}
