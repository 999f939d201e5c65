//! How agents reach BMCs by IPMI over LAN: sessions of 1.5 and 2.0, cipher suites, and privilege levels.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::IpmiFace;
use fencelab_devices::Privilege;
use fencelab_transcript::{Map, Transcript};

use super::{
    AgentOptions, BoxedProtocol, DeviceProtocol, LoginOptions, OptionVariant, USER, keep_listed,
    keep_supported, password,
};
use crate::model::account::Account;
use crate::model::case::{Case, LoginKind};
use crate::model::metadata::AgentMetadata;

const PRIVILEGE: &str = "privlvl";

/// The protocol of a BMC, with its description unless it is a replay, and the options of the recorded session.
#[derive(Debug)]
struct IpmiProtocol(Option<Arc<IpmiFace>>, AgentOptions);

/// Returns the protocol if the device is a BMC.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let face = spec.faces.first()?;
    if face.protocol() != "ipmi" {
        return None;
    }
    // A replayed transcript has no description.
    Some(Box::new(IpmiProtocol(face.downcast_arc(), super::options_of_replay(spec, recorded_options))))
}

/// Returns the protocol of a BMC without a description.
#[cfg(test)]
pub(crate) fn any() -> BoxedProtocol {
    Box::new(IpmiProtocol(None, AgentOptions::new()))
}

impl DeviceProtocol for IpmiProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        vec![keep_listed(metadata, self.0.as_deref().map_or_else(|| self.1.clone(), options))]
    }

    fn shortcuts(&self) -> &'static [&'static str] {
        &["cipher"]
    }

    fn variants(&self, metadata: &AgentMetadata) -> Vec<OptionVariant> {
        keep_supported(metadata, self.0.as_deref().map(variants).unwrap_or_default())
    }

    fn login_survives_repetition(&self) -> bool {
        self.0.as_ref().is_none_or(|face| face.login_survives_repetition())
    }

    fn is_silent_after_power_on(&self) -> bool {
        self.0.as_ref().is_some_and(|face| face.is_silent_after_power_on())
    }

    fn explicit_options(&self) -> &'static [&'static str] {
        // These options decide the kind of session.
        &["lanplus"]
    }

    fn wrong_logins(&self, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        let mut logins = vec![LoginKind::WrongPassword, LoginKind::UnknownUser];
        if metadata.parameters.contains_key(PRIVILEGE) {
            logins.push(LoginKind::LowPrivilege);
        }
        logins.into_iter().map(|login| (login, self.options(metadata))).collect()
    }

    fn credentials(&self, case: &Case, account: &Account, script: &str) -> LoginOptions {
        let given = account.for_login(case.login);
        let mut credentials = vec![(USER, given.user), password(case, given.password, script)];
        if case.login == LoginKind::LowPrivilege {
            // The right account, asking for less than power control needs.
            credentials.push((&[PRIVILEGE], "user".to_owned()));
        }
        credentials
    }

    fn controller_option(&self, plug: &str) -> Option<(&'static [&'static str], String)> {
        controller_option(self.0.as_deref()?, plug)
    }

    fn recorded_options(&self, opened: &Map) -> Vec<(String, String)> {
        recorded_options(opened)
    }

    fn replays_to_builtin(&self, _: &Transcript) -> bool {
        // Every client reads and switches the power with the same two commands.
        true
    }

    fn is_transient(&self, error: &str) -> bool {
        // IPMI 2.0, table 5-2, C0h; 24.3 leaves it to the client to try again.
        error == "node-busy"
    }

    fn redacted_parts(&self) -> &'static [&'static str] {
        // Codes that prove a password can be attacked offline.
        &["rmcp+.data"]
    }
}

/// Returns the option that addresses a node of a chassis on its internal bus. A node that does not exist gets
/// an unused address.
fn controller_option(face: &IpmiFace, plug: &str) -> Option<(&'static [&'static str], String)> {
    if face.nodes.is_empty() {
        return None;
    }
    let named = face.nodes.iter().find(|node| node.plug == plug).map(|node| node.address);
    let is_free = |address: &u8| face.nodes.iter().all(|node| node.address != *address);
    // Addresses on the IPMB are even, because the lowest bit is the read/write bit of I2C.
    let address = named.or_else(|| (0x82..=0xfe).step_by(2).find(is_free))?;
    Some((&["target"], format!("{address:#04x}")))
}

/// Returns the options that an operator must give any agent to reach this BMC at all.
fn options(face: &IpmiFace) -> AgentOptions {
    let mut options = AgentOptions::new();
    options.insert("lanplus".to_owned(), if face.v20 { "1" } else { "0" }.to_owned());
    // If a BMC does not list its cipher suites, each query costs ipmitool 14 s, so operators name a suite.
    if face.v20 && !face.answers_cipher_suites {
        // The strongest first: 17 has SHA-256 and AES, 3 has SHA-1 and AES, 2 lacks encryption, and 1 also lacks integrity.
        if let Some(best) = [17, 3, 2, 1].into_iter().find(|suite| face.cipher_suites.contains(suite)) {
            options.insert("cipher".to_owned(), best.to_string());
        }
    }
    // Agents ask for an administrator's session unless told otherwise, and a BMC refuses that to a lesser user.
    let lab = face.users.iter().find(|user| user.name == "lab");
    let highest = lab.map_or(face.privilege_limit, |user| user.privilege.min(face.privilege_limit));
    if highest < Privilege::Administrator {
        options.insert("privlvl".to_owned(), highest.name());
    }
    options
}

/// Returns the variants for the other kind of session, and for each cipher suite that is worth trying.
fn variants(face: &IpmiFace) -> Vec<OptionVariant> {
    let mut variants = Vec::new();
    if face.v15 && face.v20 {
        // A recorded call may have either kind.
        variants.extend(["0", "1"].map(|flag| vec![("lanplus", Some(flag.to_owned()))]));
    }
    if face.v20 {
        // These suites of IPMI 2.0 cover each algorithm for integrity: SHA-1 (2 and 3), HMAC-MD5 (8), MD5 (12) and SHA-256 (17).
        let suites = face.cipher_suites.iter().filter(|suite| [2, 3, 8, 12, 17].contains(*suite));
        variants.extend(suites.map(|suite| vec![("cipher", Some(suite.to_string()))]));
    }
    variants
}

/// Returns the options for the IPMI version and the cipher suite of a recorded session.
fn recorded_options(opened: &Map) -> Vec<(String, String)> {
    let mut options = Vec::new();
    if let Some(version) = opened.get("version").and_then(serde_json::Value::as_str) {
        options.push(("lanplus".to_owned(), if version.starts_with('2') { "1" } else { "0" }.to_owned()));
    }
    if let Some(cipher) = opened.get("cipher").and_then(serde_json::Value::as_u64) {
        options.push(("cipher".to_owned(), cipher.to_string()));
    }
    options
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use fencelab_devices::DeviceSpec;

    use super::super::for_device;

    fn detours(face: &str, plugs: &[&str]) -> Vec<Option<String>> {
        let toml = format!(
            "format = \"1.0\"\n[device]\nvendor = \"a\"\nmodel = \"b\"\nprovenance = {{ kind = \"described\", from = [\"this test\"] }}\n\
             [plant]\nplugs = {{ count = 2 }}\n[face.ipmi]\n{face}\n"
        );
        let spec = DeviceSpec::parse(Path::new("device.toml"), &toml, Path::new(".")).expect("a description");
        let protocol = for_device(&spec);
        plugs.iter().map(|plug| protocol.controller_option(plug).map(|(_, address)| address)).collect()
    }

    #[test]
    fn a_plug_of_a_chassis_is_asked_for_by_its_address() {
        let address = |text: &str| Some(text.to_owned());
        let nodes = "nodes = [{ address = 0x82, plug = \"2\" }]";
        assert_eq!(detours(nodes, &["1", "2", "3"]), [address("0x20"), address("0x82"), address("0x84")]);
        assert_eq!(detours("", &["1", "2"]), [None, None]);
    }
}
