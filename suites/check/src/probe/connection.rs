//! Looks for the cause of a failure in what comes before the login: the files, the address and the handshake. It sends no secret.

use super::endpoint::{self, Endpoint, uses_tls};
use super::outcome::ProbeFailure;
use super::session::may_be_refusal;
use super::{ContactError, ProbeHost, ProbeTarget, Transport, ssh};
use crate::agents::AgentOptions;
use crate::log::CauseKind;

/// The bits of a file's mode with which `ssh` ignores a private key.
const OPEN_TO_OTHERS: u32 = 0o077;

/// How far a connection without a login comes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Reach {
    /// The options do not show the address, or the device need not answer without a login.
    Unknown,
    /// Something answers at the address.
    Answers,
    /// The handshake of SSH or TLS works.
    Handshake,
}

pub(super) fn check_files(host: &dyn ProbeHost, target: &ProbeTarget<'_>) -> Result<(), ProbeFailure> {
    for file in endpoint::named_files(target.candidate).into_iter().filter(|file| file.path.starts_with('/'))
    {
        let defect = match host.file_mode(file.path) {
            None => "is missing",
            Some(mode) if file.is_program && mode & 0o111 == 0 => "is not executable",
            Some(mode) if file.option == "identity_file" && mode & OPEN_TO_OTHERS != 0 => {
                "can be read by other users, so ssh ignores it"
            }
            Some(_) => continue,
        };
        return Err(ProbeFailure::UnusableFile {
            option: file.option.to_owned(),
            path: file.path.to_owned(),
            defect,
        });
    }
    Ok(())
}

/// Returns how far a connection comes, and fails if the agent cannot have come to a login. `causes` are those that the words of
/// the agent allow.
pub(super) fn check(
    host: &dyn ProbeHost,
    endpoint: &Endpoint,
    options: AgentOptions<'_>,
    causes: &[CauseKind],
) -> Result<Reach, ProbeFailure> {
    // The settings of `ssh` may lead it through another host, so it is asked first.
    let uses_ssh = options.is_set("ssh");
    if uses_ssh && ssh::reaches_login(host, endpoint, options)? {
        return Ok(Reach::Handshake);
    }

    let Endpoint { host: name, port, transport: Some(transport) } = endpoint else {
        return Ok(Reach::Unknown);
    };
    match host.contact(name, *port, *transport) {
        Ok(()) => {}
        // A device without SNMPv3 is silent too.
        Err(ContactError::Silent) if *transport == Transport::Snmp => return Ok(Reach::Unknown),
        Err(error) => return Err(ProbeFailure::Unreachable { host: name.clone(), port: *port, error }),
    }

    // A slow server of SSH is silent too, so only another greeting counts.
    if uses_ssh && host.contact(name, *port, Transport::Ssh) == Err(ContactError::OtherProtocol) {
        return Err(ProbeFailure::OtherProtocol { expected: "SSH", port: *port });
    }
    if uses_tls(options) && !uses_ssh {
        return check_tls(host, endpoint, options, causes);
    }
    Ok(Reach::Answers)
}

fn check_tls(
    host: &dyn ProbeHost,
    endpoint: &Endpoint,
    options: AgentOptions<'_>,
    causes: &[CauseKind],
) -> Result<Reach, ProbeFailure> {
    // The agent has another library for TLS, and may trust other authorities. So its words must allow the same cause.
    let may_be_certificate = causes.is_empty() || causes.contains(&CauseKind::CertificateRefused);
    let may_be_handshake =
        may_be_certificate || !may_be_refusal(causes) || causes.contains(&CauseKind::ConnectionLost);

    match host.contact(&endpoint.host, endpoint.port, Transport::Tls) {
        Ok(()) => Ok(Reach::Handshake),
        Err(ContactError::OtherProtocol) => {
            Err(ProbeFailure::OtherProtocol { expected: "TLS", port: endpoint.port })
        }
        Err(ContactError::Certificate(_)) if options.is_set("ssl_insecure") => Ok(Reach::Handshake),
        Err(ContactError::Certificate(why)) if may_be_certificate && !has_own_trust(options) => {
            Err(ProbeFailure::Certificate(why))
        }
        Err(ContactError::Handshake(why)) if may_be_handshake => {
            Err(ProbeFailure::Handshake { protocol: "TLS", why })
        }
        Err(_) => Ok(Reach::Answers),
    }
}

/// Returns whether the agent may accept a certificate that this machine does not trust.
fn has_own_trust(options: AgentOptions<'_>) -> bool {
    // ClusterLabs' library takes any value of `ssl_insecure` for yes.
    ["ssl_insecure", "tlscacert", "cacert"].iter().any(|name| options.explicit(name).is_some())
}
