//! How agents reach devices over SNMP: versions, communities, and users with their security levels and
//! protocols.
//!
//! The lab's password is the community of v1 and v2c, and both passphrases of v3. Existing agents take a
//! community only as a plain option, so with arguments the suites themselves put it on the command line. The
//! agent is responsible only for what it passes to its children.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::SnmpFace;
use fencelab_devices::SnmpV3User;
use fencelab_transcript::Map;

use super::{
    AgentOptions, BoxedProtocol, DeviceProtocol, LoginOptions, OptionVariant, PASSWORD, USER, keep_supported,
    password,
};
use crate::model::account::Account;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Case, LoginKind};
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

const VERSION: &str = "snmp_version";
const LEVEL: &str = "snmp_sec_level";
const AUTH: &str = "snmp_auth_prot";
const PRIVACY: &str = "snmp_priv_prot";
const USERNAME: &str = "username";

const COMMUNITY: &[&str] = &["community"];
const PRIV_PASSWORD: &[&str] = &["snmp_priv_passwd"];
const PRIV_PASSWORD_SCRIPT: &[&str] = &["snmp_priv_passwd_script"];

/// The account whose name in a description stands for the lab's own.
const LAB: &str = "lab";

/// The user and the password that administrators copy from examples, although v1 and v2c need neither. It is no secret,
/// and it is too short for a passphrase of v3 (RFC 3414, 11.2), so an agent that passes it on to net-snmp fails.
const UNUSED_LOGIN: &str = "apc";

/// The options that a variant must set or remove, so that none is left over from another version.
const KEYS: [&str; 5] = [VERSION, LEVEL, AUTH, PRIVACY, USERNAME];

/// The protocol of an SNMP device, with its description unless it is a replay, and the options of the recorded session.
#[derive(Debug)]
struct SnmpProtocol(Option<Arc<SnmpFace>>, AgentOptions);

/// Returns the protocol if the device speaks SNMP.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let face = spec.faces.first()?;
    if face.protocol() != "snmp" {
        return None;
    }
    // A replayed transcript has no description.
    Some(Box::new(SnmpProtocol(face.downcast_arc(), super::options_of_replay(spec, recorded_options))))
}

impl DeviceProtocol for SnmpProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        self.0.as_deref().map_or_else(
            || vec![super::keep_listed(metadata, self.1.clone())],
            |face| connection_options(face, metadata),
        )
    }

    fn variants(&self, metadata: &AgentMetadata) -> Vec<OptionVariant> {
        keep_supported(metadata, self.0.as_deref().map(|face| variants(face, metadata)).unwrap_or_default())
    }

    fn knows_unlisted_devices(&self, agent: &str) -> bool {
        // It recognises every PDU in the table of MIB families.
        agent == "fence_pdu_snmp"
    }

    fn explicit_options(&self) -> &'static [&'static str] {
        // These options decide how the device is reached.
        &[VERSION, "community"]
    }

    fn wrong_logins(&self, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        self.0.as_deref().map(|face| wrong_logins(face, metadata, self.ways(metadata))).unwrap_or_default()
    }

    fn credentials(&self, case: &Case, account: &Account, script: &str) -> LoginOptions {
        credentials(self.0.as_deref(), case, account, script)
    }

    fn reports_as_missing(&self, plug: &str) -> bool {
        // A name is looked for in a walk, which cannot prove that the plug is gone. Outlets are counted from 1, and
        // some devices take 0 for all of them, so an agent does well to refuse it.
        !plug.contains(char::is_alphabetic) && plug != "0"
    }

    fn interrupts_list(&self, error: &str) -> bool {
        // RFC 3416 §3.
        matches!(error, "gen-err" | "resource-unavailable")
    }

    fn recorded_options(&self, opened: &Map) -> Vec<(String, String)> {
        recorded_options(opened)
    }

    fn exchange_counts(&self, spec: &DeviceSpec, by_name: bool) -> ExchangeCounts {
        exchange_counts(spec.plant.plugs.iter().map(|(plug, _)| plug), by_name)
    }
}

/// Returns the options for the best session of each SNMP version. The recorded version comes first, or else the
/// agent's default, or else v2c.
fn connection_options(face: &SnmpFace, metadata: &AgentMetadata) -> Vec<AgentOptions> {
    let recorded = metadata.call.as_ref().and_then(|call| call.value_of(VERSION));
    let usual = recorded.as_deref().or_else(|| metadata.parameters.get(VERSION)?.default.as_deref());
    let mut versions = vec!["2c", "3", "1"];
    // The sort is stable: the usual version comes first, and the others keep their order.
    versions.sort_by_key(|version| usual != Some(*version));
    let mut ways: Vec<AgentOptions> = Vec::new();
    for version in versions {
        let sessions = sessions(face, version);
        if let Some(way) = sessions.into_iter().find(|way| is_supported(metadata, way)) {
            ways.push(way);
        }
    }
    ways
}

/// Returns the options for every session with write access that a version allows, the best one first.
fn sessions(face: &SnmpFace, version: &str) -> Vec<AgentOptions> {
    if !face.versions.iter().any(|known| known.to_string() == version) {
        return Vec::new();
    }
    if version == "3" {
        return face.users.iter().filter(|user| user.access.write).flat_map(levels).collect();
    }
    let lab_may_write =
        face.communities.iter().any(|community| community.name == LAB && community.access.write);
    let way = AgentOptions::from([(VERSION.to_owned(), version.to_owned())]);
    if lab_may_write { vec![way] } else { Vec::new() }
}

/// Returns the options for each security level that a user may use, the highest first.
fn levels(user: &SnmpV3User) -> Vec<AgentOptions> {
    let mut levels = Vec::new();
    if let Some(auth) = user.auth {
        if let Some(privacy) = user.privacy {
            levels.push(v3_options(
                user,
                "authPriv",
                &[(AUTH, auth.to_string()), (PRIVACY, privacy.to_string())],
            ));
        }
        levels.push(v3_options(user, "authNoPriv", &[(AUTH, auth.to_string())]));
    }
    levels.push(v3_options(user, "noAuthNoPriv", &[]));
    // The device accepts no level below the user's minimum.
    let minimum = user.level.to_string();
    if let Some(index) = levels.iter().position(|options| options.get(LEVEL) == Some(&minimum)) {
        levels.truncate(index + 1);
    }
    levels
}

/// Returns the options for a session of SNMPv3 with this user, security level and algorithms.
fn v3_options(user: &SnmpV3User, level: &str, algorithms: &[(&str, String)]) -> AgentOptions {
    let mut options = AgentOptions::from([(VERSION.to_owned(), "3".to_owned())]);
    if user.name != LAB {
        options.insert(USERNAME.to_owned(), user.name.clone());
    }
    options.insert(LEVEL.to_owned(), level.to_owned());
    options.extend(algorithms.iter().map(|(key, value)| ((*key).to_owned(), value.clone())));
    options
}

/// Returns whether an agent has these options, and accepts each of their values.
fn is_supported(metadata: &AgentMetadata, options: &AgentOptions) -> bool {
    options.iter().all(|(key, value)| {
        let parameter = metadata.parameters.get(key).or_else(|| {
            // `login` is the older name of `username`.
            if key == USERNAME { metadata.parameters.get("login") } else { None }
        });
        parameter.is_some_and(|parameter| {
            let choices = &parameter.choices;
            choices.is_empty() || choices.iter().any(|choice| choice.eq_ignore_ascii_case(value))
        })
    })
}

/// Returns a variant for each version, user and security level, and one with `missing_as_off`.
fn variants(face: &SnmpFace, metadata: &AgentMetadata) -> Vec<OptionVariant> {
    let all = ["2c", "3", "1"].into_iter().flat_map(|version| sessions(face, version));
    let all = all.filter(|way| is_supported(metadata, way));
    let mut variants: Vec<OptionVariant> =
        all.map(|way| KEYS.into_iter().map(|key| (key, way.get(key).cloned())).collect()).collect();
    // A device with many plugs can report that a plug does not exist.
    variants.push(vec![("missing_as_off", Some("1".to_owned()))]);
    variants
}

/// Returns the logins that must fail, each with its options: a wrong community or passphrase, an unknown
/// user, and read-only accounts.
fn wrong_logins(
    face: &SnmpFace,
    metadata: &AgentMetadata,
    ways: Vec<AgentOptions>,
) -> Vec<(LoginKind, AgentOptions)> {
    let mut logins = Vec::new();
    for way in ways {
        let is_v3 = way.get(VERSION).is_some_and(|version| version == "3");
        logins.push((LoginKind::WrongPassword, way.clone()));
        if is_v3 {
            logins.push((LoginKind::UnknownUser, way.clone()));
            if let Some(way) = face.users.iter().filter(|user| !user.access.write).flat_map(levels).next()
                && is_supported(metadata, &way)
            {
                logins.push((LoginKind::LowPrivilege, way));
            }
        } else if read_only_community(face).is_some() {
            logins.push((LoginKind::LowPrivilege, way));
        }
    }
    // v1 and v2c behave the same here, so one of them is enough.
    let mut seen = std::collections::BTreeSet::new();
    logins.retain(|(login, way)| {
        let is_v3 = way.get(VERSION).is_some_and(|version| version == "3");
        seen.insert((format!("{login:?}"), is_v3))
    });
    logins
}

/// Returns a community that may only read.
fn read_only_community(face: &SnmpFace) -> Option<&str> {
    let mut communities = face.communities.iter().filter(|community| !community.access.write);
    communities.find(|community| community.name != LAB).map(|community| community.name.as_str())
}

/// Returns the options with which the agent of a case logs in, for the version that its options name.
pub(super) fn credentials(
    face: Option<&SnmpFace>,
    case: &Case,
    account: &Account,
    script: &str,
) -> LoginOptions {
    let given = account.for_login(case.login);
    let option = |key: &str| case.options.get(key).map(String::as_str);
    if option(VERSION) != Some("3") {
        // SNMPv1 and v2c have no users. The community is the password, and decides the privilege.
        let read_only = face.and_then(read_only_community).filter(|_| case.login == LoginKind::LowPrivilege);
        let mut credentials = vec![(COMMUNITY, read_only.map_or(given.password, str::to_owned))];
        if case.details.contains(&CallDetail::UnusedLogin) {
            credentials.extend([USER, PASSWORD].map(|names| (names, UNUSED_LOGIN.to_owned())));
        }
        return credentials;
    }
    // The options may name another user of the device. A deliberately unknown user takes precedence.
    let user = if case.login == LoginKind::UnknownUser { None } else { option(USERNAME) };
    let mut credentials = vec![(USER, user.map_or(given.user, str::to_owned))];
    let level = option(LEVEL).unwrap_or_default();
    // SNMPv3 has three security levels (RFC 3411). The upper two need a password, and the highest also one for encryption.
    if level.eq_ignore_ascii_case("authNoPriv") || level.eq_ignore_ascii_case("authPriv") {
        credentials.push(password(case, given.password.clone(), script));
    }
    if level.eq_ignore_ascii_case("authPriv") {
        credentials.push(if case.uses_password_script() {
            (PRIV_PASSWORD_SCRIPT, script.to_owned())
        } else {
            (PRIV_PASSWORD, given.password)
        });
    }
    credentials
}

/// Returns the options for the version of a recorded session, and for v3 also its user, level and protocols.
fn recorded_options(opened: &Map) -> Vec<(String, String)> {
    let text = |key: &str| opened.get(key).and_then(serde_json::Value::as_str);
    let parts = [(VERSION, "version"), (LEVEL, "level"), (AUTH, "auth"), (PRIVACY, "privacy")];
    let mut options: Vec<(String, String)> = parts
        .into_iter()
        .filter_map(|(option, key)| Some((option.to_owned(), text(key)?.to_owned())))
        .collect();
    if let Some(user) = text("user")
        && user != LAB
    {
        options.push((USERNAME.to_owned(), user.to_owned()));
    }
    options
}

/// Returns the numbers of exchanges. For one query, an agent asks for the engine, the kind of device, perhaps
/// the plug with a given name, and then the plug's state. Each exchange is limited by the login and shell
/// timeouts. A list takes up to three walks over all plugs.
fn exchange_counts<'a>(plugs: impl Iterator<Item = &'a String> + Clone, by_name: bool) -> ExchangeCounts {
    let plug_count = u32::try_from(plugs.clone().count()).unwrap_or(u32::MAX);
    // `2:8` is a number to some agents, and a name to look for to others.
    let is_number = |plug: &String| plug.chars().all(|c| c.is_ascii_digit() || c == '.');
    let name_lookups = if !by_name && plugs.clone().all(is_number) { 0 } else { plug_count };
    ExchangeCounts {
        ask: name_lookups.saturating_add(4),
        list: plug_count.saturating_add(2).saturating_mul(3),
        by_power_timeout: false,
    }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::{Action, OptionMode};

    fn credentials_of(
        options: &[(&str, &str)],
        mode: OptionMode,
        login: LoginKind,
    ) -> Vec<(&'static str, String)> {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.options = options.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        (case.mode, case.login) = (mode, login);
        let account = Account { user: "lab".to_owned(), password: "abc".to_owned() };
        let credentials = credentials(None, &case, &account, "/tmp/pw");
        credentials.into_iter().map(|(names, value)| (names[0], value)).collect()
    }

    #[test]
    fn the_password_is_the_community_and_both_passphrases() {
        let v2c = credentials_of(&[("snmp_version", "2c")], OptionMode::Stdin, LoginKind::Right);
        assert_eq!(v2c, [("community", "abc".to_owned())]);
        let v3 = [("snmp_version", "3"), ("snmp_sec_level", "authPriv")];
        let by_stdin = credentials_of(&v3, OptionMode::Stdin, LoginKind::Right);
        let wanted = [("username", "lab"), ("password", "abc"), ("snmp_priv_passwd", "abc")];
        assert_eq!(by_stdin, wanted.map(|(key, value)| (key, value.to_owned())));
        let by_argv = credentials_of(&v3, OptionMode::Argv, LoginKind::Right);
        let wanted =
            [("username", "lab"), ("password_script", "/tmp/pw"), ("snmp_priv_passwd_script", "/tmp/pw")];
        assert_eq!(by_argv, wanted.map(|(key, value)| (key, value.to_owned())));
        let open = credentials_of(
            &[("snmp_version", "3"), ("snmp_sec_level", "noAuthNoPriv")],
            OptionMode::Stdin,
            LoginKind::Right,
        );
        assert_eq!(open, [("username", "lab".to_owned())]);
    }

    #[test]
    fn wrong_on_purpose() {
        let wrong = credentials_of(&[("snmp_version", "1")], OptionMode::Stdin, LoginKind::WrongPassword);
        assert_eq!(wrong, [("community", "cba".to_owned())]);
        let v3 = [("snmp_version", "3"), ("snmp_sec_level", "authNoPriv"), ("username", "reader")];
        let unknown = credentials_of(&v3, OptionMode::Stdin, LoginKind::UnknownUser);
        assert_eq!(unknown[0], ("username", "nobody-here".to_owned()));
        let low = credentials_of(&v3, OptionMode::Stdin, LoginKind::LowPrivilege);
        assert_eq!(low[0], ("username", "reader".to_owned()));
    }

    #[test]
    fn a_recorded_session_shows_its_options() {
        let opened = serde_json::json!({"version": "3", "user": "lab", "level": "authPriv", "auth": "SHA", "privacy": "AES"});
        let shown = recorded_options(opened.as_object().unwrap());
        let wanted = [
            ("snmp_version", "3"),
            ("snmp_sec_level", "authPriv"),
            ("snmp_auth_prot", "SHA"),
            ("snmp_priv_prot", "AES"),
        ];
        assert_eq!(shown, wanted.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let community = serde_json::json!({"version": "2c", "access": 1});
        assert_eq!(
            super::recorded_options(community.as_object().unwrap()),
            [("snmp_version".to_owned(), "2c".to_owned())]
        );
    }

    #[test]
    fn names_must_be_looked_up_and_numbers_not() {
        let plugs = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        assert_eq!(exchange_counts(plugs(&["1", "2"]).iter(), false).ask, 4);
        assert_eq!(exchange_counts(plugs(&["1", "2"]).iter(), true).ask, 6);
        assert_eq!(exchange_counts(plugs(&["1", "1.2.3"]).iter(), false).ask, 4);
        assert_eq!(exchange_counts(plugs(&["1:1", "1:2"]).iter(), false).ask, 6);
        assert_eq!(exchange_counts(plugs(&["Gi0/1", "Gi0/2", "Gi0/3"]).iter(), false).ask, 7);
    }
}
