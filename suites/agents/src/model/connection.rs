//! The ways of reaching a device other than the plainest: a verified certificate, a key file, and other forms of the
//! address. This file says where each of them applies and what it demands of an agent.

use std::borrow::Cow;

use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_devices::{ConsoleFace, DeviceSpec, ReplayFace};

use crate::model::call_detail::{AddressForm, CallDetail, CertificateKind, IpFamily, KeyKind, TlsOption};
use crate::model::case::{Case, LoginKind};
use crate::model::flag;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::protocol;

/// The option that switches the verification of certificates off.
pub(crate) const SSL_INSECURE: &str = "ssl_insecure";
/// The option that asks for TLS with verification.
pub(crate) const SSL_SECURE: &str = "ssl_secure";
/// The option that names a private key for SSH.
pub(crate) const IDENTITY_FILE: &str = "identity_file";
/// The option that makes the plug the address.
pub(crate) const PORT_AS_IP: &str = "port_as_ip";

/// What was seen of a run's connections, apart from what reached the device.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct ConnectionFacts {
    /// The reason why this machine cannot offer the address that the case asks for. The agent got the usual one.
    pub address_left_out: Option<&'static str>,
    /// The reason why this machine's network may keep a sound agent from sending to the address that it got.
    pub network_gap: Option<&'static str>,
    /// Whether the agent is known to have loaded the certificate of the lab's authority.
    pub knows_authority: bool,
    /// Whether the agent sent something other than TLS to a TLS endpoint.
    pub sent_plain_text: bool,
}

/// What a way of connecting demands of an agent.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ConnectionDemand {
    /// The action must work.
    Works,
    /// The agent must fail, and nothing may reach the device.
    Fails,
    /// The contract does not promise this form. The action must work only if the agent finds the device.
    WorksOrFails,
}

/// The details of a case that are about reaching the device.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct ConnectionDetails {
    pub(crate) certificate: Option<CertificateKind>,
    pub(crate) tls_option: Option<TlsOption>,
    pub(crate) key: Option<KeyKind>,
    pub(crate) address: Option<AddressForm>,
    pub(crate) family: Option<IpFamily>,
}

impl ConnectionDetails {
    /// Collects them from a case.
    pub(crate) fn from_case(case: &Case) -> Self {
        let mut details = Self::default();
        for detail in case.details.iter() {
            match detail {
                CallDetail::Certificate(kind) => details.certificate = Some(*kind),
                CallDetail::Tls(option) => details.tls_option = Some(*option),
                CallDetail::KeyFile(kind) => details.key = Some(*kind),
                CallDetail::Address(form) => details.address = Some(*form),
                CallDetail::Only(family) => details.family = Some(*family),
                _ => {}
            }
        }
        details
    }

    /// Returns whether the device is reached in the plainest way.
    pub(crate) fn is_plain(self) -> bool {
        self == Self::default()
    }

    /// Returns whether an agent has no reason to refuse the connection of a case. It has one if `ssl_insecure` is switched off,
    /// because nobody trusts the certificate of a device in a lab.
    pub(crate) fn must_connect(case: &Case) -> bool {
        let verifies = case.options.get(SSL_INSECURE).is_some_and(|value| flag::parse(value) == Some(false));
        Self::from_case(case).is_plain() && !verifies
    }

    /// Returns whether the agent is told to verify the certificate.
    pub(crate) fn verifies(self) -> bool {
        match self.tls_option {
            Some(option) => option != TlsOption::Insecure,
            None => self.certificate.is_some(),
        }
    }

    /// Returns whether the device shows a certificate that no verifying client may accept.
    pub(crate) fn has_wrong_certificate(self) -> bool {
        self.certificate.is_some_and(|kind| kind != CertificateKind::Right)
    }

    /// Returns what the details about the certificate demand, or `None` if there are none.
    pub(crate) fn certificate_demand(self) -> Option<ConnectionDemand> {
        if self.certificate.is_none() && self.tls_option.is_none() {
            return None;
        }
        let fails = self.verifies() && self.has_wrong_certificate();
        Some(if fails { ConnectionDemand::Fails } else { ConnectionDemand::Works })
    }

    /// Returns what the details about the key file and the address demand, or `None` if there are none.
    pub(crate) fn reach_demand(self) -> Option<ConnectionDemand> {
        if self.key.is_none() && self.address.is_none() && self.family.is_none() {
            return None;
        }
        let actual = self.address.map_or(IpFamily::V4, AddressForm::family);
        let is_excluded = self.family.is_some_and(|only| only != actual);
        if is_excluded || self.key == Some(KeyKind::Wrong) {
            Some(ConnectionDemand::Fails)
        } else if matches!(self.address, Some(AddressForm::WithPort | AddressForm::Ipv6InBrackets)) {
            Some(ConnectionDemand::WorksOrFails)
        } else {
            Some(ConnectionDemand::Works)
        }
    }
}

/// Returns the property that judges a detail, if the detail is about reaching the device.
pub(crate) fn judged_by(detail: &CallDetail) -> Option<Property> {
    match detail {
        CallDetail::Certificate(_) | CallDetail::Tls(_) => Some(Property::VerifiesCertificate),
        CallDetail::KeyFile(_) | CallDetail::Address(_) | CallDetail::Only(_) => {
            Some(Property::ReachesDevice)
        }
        _ => None,
    }
}

/// Returns the case without the details that `is_removed` selects.
pub(crate) fn without(case: &Case, is_removed: impl Fn(&CallDetail) -> bool) -> Cow<'_, Case> {
    if !case.details.iter().any(&is_removed) {
        return Cow::Borrowed(case);
    }
    let details = case.details.iter().filter(|detail| !is_removed(detail)).cloned().collect();
    Cow::Owned(Case { details, ..case.clone() })
}

/// Returns the case as it can be played: without the details that do not fit the agent or the device.
pub(crate) fn playable<'a>(case: &'a Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> Cow<'a, Case> {
    without(case, |detail| obstacle(detail, case, spec, metadata).is_some())
}

/// Returns the reason why a detail about reaching the device cannot be played in a case.
pub(crate) fn obstacle(
    detail: &CallDetail,
    case: &Case,
    spec: &DeviceSpec,
    metadata: &AgentMetadata,
) -> Option<&'static str> {
    let property = judged_by(detail)?;
    let Some(face) = spec.faces.get(protocol::for_device(spec).face(spec, &case.options)) else {
        return Some("the device has no endpoint");
    };
    let face = &**face;
    let lacks = |names: &[&str]| metadata.find_parameter(names).is_none();
    let is_about_tls = property == Property::VerifiesCertificate;
    let has_usual_address = !lacks(&["ip", "ipaddr"])
        && !lacks(&["ipport"])
        && face.call_back().is_none()
        && face.line().is_none()
        && face.programs().is_empty()
        && !case.options.iter().any(|(name, value)| {
            ["ip", "ipaddr", "ipport"].contains(&name.as_str()) || value.contains("{host}")
        });
    let has_name = case.details.contains(&CallDetail::Address(AddressForm::Name));
    Some(match detail {
        _ if case.action.is_offline() => "the action does not connect to the device",
        _ if is_about_tls && face.transport() != FaceTransport::Tls => "the device does not speak TLS",
        _ if is_about_tls && spec.tls.is_some() => "a device with old TLS signs its own certificate",
        CallDetail::Certificate(_) if lacks(&[SSL_INSECURE, SSL_SECURE]) => {
            "the agent has neither `ssl_secure` nor `ssl_insecure`"
        }
        CallDetail::Tls(option) if lacks(&[option.setting().0]) => "the agent lacks that TLS option",
        CallDetail::KeyFile(_) if lacks(&[IDENTITY_FILE]) => "the agent has no `identity_file` option",
        CallDetail::KeyFile(_) if !logs_in_by_ssh(face) => {
            "a key file needs a device with SSH login, and `ssh=1`"
        }
        CallDetail::KeyFile(_) if case.login == LoginKind::WrongPassword => "a login by key has no password",
        CallDetail::Address(_) | CallDetail::Only(_) if !has_usual_address => {
            "the device is not reached through `ip` and `ipport`"
        }
        CallDetail::Address(AddressForm::InPlug) if lacks(&[PORT_AS_IP]) || lacks(&["plug", "port"]) => {
            "the agent has no `port_as_ip` option"
        }
        CallDetail::Only(family) if lacks(&[family.option()]) => {
            "the agent cannot be limited to that address family"
        }
        CallDetail::Only(IpFamily::V6) if has_name => {
            "the resolver might ask DNS for an IPv6 address of the name"
        }
        _ => return None,
    })
}

/// Returns whether SSH itself checks the login. Some consoles let everybody in, and then ask for a password.
fn logs_in_by_ssh(face: &dyn FaceSpec) -> bool {
    let login = face.downcast_ref::<ConsoleFace>().and_then(|face| face.console.login.as_ref());
    // A replay gets a key only if its recording had one.
    let is_replay = face.downcast_ref::<ReplayFace>().is_some();
    face.transport() == FaceTransport::Ssh && (is_replay || login.is_some_and(|login| !login.asks_over_ssh))
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;

    #[test]
    fn an_agent_may_refuse_a_certificate_that_it_is_told_to_verify() {
        let mut case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        for (value, must_connect) in [("1", true), ("0", false), ("false", false)] {
            case.options.insert(SSL_INSECURE.to_owned(), value.to_owned());
            assert_eq!(ConnectionDetails::must_connect(&case), must_connect, "{value}");
        }
    }

    #[test]
    fn each_way_has_its_demand() {
        use ConnectionDemand::{Fails, Works, WorksOrFails};
        for (call, of_certificate, of_reach) in [
            ("quoted", None, None),
            ("certificate=right", Some(Works), None),
            ("certificate=expired", Some(Fails), None),
            ("certificate=expired,ssl-insecure=0", Some(Fails), None),
            ("certificate=expired,ssl-insecure=1", Some(Works), None),
            ("certificate=right,address=name", Some(Works), Some(Works)),
            ("key-file=wrong", None, Some(Fails)),
            ("address=ipv6,inet6-only", None, Some(Works)),
            ("address=ipv6,inet4-only", None, Some(Fails)),
            ("inet6-only", None, Some(Fails)),
            ("address=with-port", None, Some(WorksOrFails)),
        ] {
            let mut case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
            case.details = call.split(',').map(|name| name.parse().unwrap()).collect();
            let details = ConnectionDetails::from_case(&case);
            assert_eq!(details.certificate_demand(), of_certificate, "{call}");
            assert_eq!(details.reach_demand(), of_reach, "{call}");
        }
    }
}
