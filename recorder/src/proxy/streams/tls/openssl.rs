//! Reaches a device through the machine's `openssl s_client`, for the versions, ciphers and certificates that rustls lacks.
//!
//! A program needs nothing at build time, unlike the library, and fencelab still starts on a machine without it.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use fencelab_wire::tls::{AuthorityId, ServerCertificate};
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};

use super::super::DeviceAddress;
use super::super::http::HttpTransport;
use super::READ_BYTES;
use super::device_check::stand_ins_by_kind;
use crate::link::TrustSource;

/// With `-brief`, only the device's bytes go to standard output. The others allow all that OpenSSL has.
const OPTIONS: &str = "s_client -brief -nocommands -min_protocol TLSv1 -cipher ALL:@SECLEVEL=0 -legacy_server_connect \
                       -no-CApath";
/// The time that the program has to send its last bytes.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The errors of verification that are only about the host's name or address (x509_vfy.h).
const NAME_ERRORS: [&str; 2] = ["62", "64"];

/// The reason why OpenSSL has not reached the device.
#[derive(Debug, thiserror::Error)]
pub(super) enum OpensslError {
    #[error("the program openssl cannot be run ({0}); install it")]
    Start(#[from] io::Error),
    #[error("openssl says: {0}")]
    Handshake(String),
}

/// A connection to the device. It ends when it is dropped.
pub(super) struct OpensslSide {
    child: Child,
    /// It is `None` once we have finished sending.
    input: Option<ChildStdin>,
    output: ChildStdout,
}

impl OpensslSide {
    /// Returns a connection, the kind of certificate that the device has, and the stand-ins of the first source that
    /// trusts the device. The program checks a connection with only one file, so each source needs a handshake.
    pub(super) async fn connect(
        address: &DeviceAddress,
        sources: &[TrustSource],
    ) -> Result<(Self, ServerCertificate, BTreeSet<AuthorityId>), OpensslError> {
        let mut trials = Vec::new();
        for source in sources {
            let [roots, others] = stand_ins_by_kind(source);
            trials.extend(roots.map(|stand_ins| (source.file.as_path(), "-CAfile", stand_ins)));
            trials
                .extend(others.map(|stand_ins| (source.file.as_path(), "-partial_chain -CAfile", stand_ins)));
        }

        let mut trials = trials.into_iter();
        loop {
            let trial = trials.next();
            let (mut side, kind) =
                Self::handshake(address, trial.as_ref().map(|(file, options, _)| (*options, *file))).await?;
            if kind != ServerCertificate::Untrusted || trials.as_slice().is_empty() {
                return Ok((side, kind, trial.into_iter().flat_map(|(.., stand_ins)| stand_ins).collect()));
            }
            side.finish().await;
        }
    }

    async fn handshake(
        address: &DeviceAddress,
        bundle: Option<(&str, &Path)>,
    ) -> Result<(Self, ServerCertificate), OpensslError> {
        let mut command = Command::new("openssl");
        command.args(OPTIONS.split(' ')).arg("-connect").arg(address.socket.to_string());
        match bundle {
            Some((options, file)) => command.args(options.split(' ')).arg(file),
            None => command.arg("-no-CAfile"),
        };
        let ip = address.socket.ip().to_string();
        match &address.name {
            Some(name) => command.args(["-servername", name, "-verify_hostname", name]),
            None => command.args(["-verify_ip", &ip]),
        };
        // A system's policy may forbid what the device needs. In a group of its own, the program outlives Ctrl-C, as the relay does.
        command
            .env("OPENSSL_CONF", "/dev/null")
            .env("SSL_CERT_DIR", "/dev/null")
            .process_group(0)
            .kill_on_drop(true);

        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let (Some(input), Some(output), Some(log)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::from(io::ErrorKind::BrokenPipe).into());
        };
        let lines = read_handshake(log).await?;
        Ok((Self { child, input: Some(input), output }, judge(&lines, address.name.as_ref().unwrap_or(&ip))))
    }
}

/// Returns whether OpenSSL refuses the chain of a server by this file of authorities, whatever its name. A machine without
/// the program refuses nothing, and leaves the decision to rustls.
pub(super) fn refuses_chain(
    authorities: &Path,
    leaf: &CertificateDer<'_>,
    others: &[CertificateDer<'_>],
) -> bool {
    let Ok(mut chain) = tempfile::NamedTempFile::new() else { return true };
    for certificate in [leaf].into_iter().chain(others) {
        let code = data_encoding::BASE64_MIME.encode(certificate);
        if write!(chain, "-----BEGIN CERTIFICATE-----\n{code}-----END CERTIFICATE-----\n").is_err() {
            return true;
        }
    }

    let mut verify = std::process::Command::new("openssl");
    verify.args("verify -purpose sslserver -partial_chain -no-CApath -CAfile".split(' ')).arg(authorities);
    verify.arg("-untrusted").args([chain.path(); 2]);
    verify.env("OPENSSL_CONF", "/dev/null").env("SSL_CERT_DIR", "/dev/null").process_group(0);
    verify.output().is_ok_and(|output| !output.status.success())
}

/// Returns the lines that the program prints up to the result of its verification.
async fn read_handshake(log: ChildStderr) -> Result<Vec<String>, OpensslError> {
    let mut log = BufReader::new(log);
    let (mut lines, mut line) = (Vec::new(), Vec::new());
    while log.read_until(b'\n', &mut line).await? > 0 {
        lines.push(String::from_utf8_lossy(&line).trim_end().to_owned());
        if line.starts_with(b"Verification") {
            // A closed pipe would end the program at its next message.
            tokio::spawn(async move { tokio::io::copy(&mut log, &mut tokio::io::sink()).await });
            return Ok(lines);
        }
        line.clear();
    }

    // An error of the library has the form `THREAD:error:CODE:LIBRARY:FUNCTION:REASON:FILE…`.
    let reason = lines.iter().find_map(|line| line.split_once(":error:")?.1.split(':').nth(3));
    Err(OpensslError::Handshake(
        reason.or(lines.first().map(String::as_str)).unwrap_or("no handshake").to_owned(),
    ))
}

fn judge(lines: &[String], host: &str) -> ServerCertificate {
    if lines.last().is_some_and(|line| line == "Verification: OK") {
        return ServerCertificate::Valid;
    }
    let errors = Vec::from_iter(
        lines.iter().filter_map(|line| line.strip_prefix("verify error:num=")?.split(':').next()),
    );
    if errors.is_empty() || errors.iter().any(|error| !NAME_ERRORS.contains(error)) {
        return ServerCertificate::Untrusted;
    }

    // curl also takes an address in the common name.
    let subject = lines.iter().find_map(|line| line.strip_prefix("Peer certificate: ")).unwrap_or_default();
    let is_named = subject.split(',').any(|part| part.replace(' ', "").strip_prefix("CN=") == Some(host));
    if is_named && errors == ["64"] { ServerCertificate::Valid } else { ServerCertificate::OtherName }
}

impl HttpTransport for OpensslSide {
    async fn receive(&mut self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(READ_BYTES);
        // A broken connection has ended, too.
        let _ = self.output.read_buf(&mut bytes).await;
        bytes
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.input.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.write_all(bytes).await
    }

    // The program would drop what it has not sent yet if it were ended now. So it gets the end of its input, and ends by itself.
    async fn finish(&mut self) -> bool {
        self.input = None;
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.child.wait()).await;
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_name_does_not_hide_an_unknown_authority() {
        for (log, expected) in [
            ("Verification: OK", ServerCertificate::Valid),
            ("verify error:num=64:mismatch|Verification error", ServerCertificate::OtherName),
            (
                "verify error:num=64:mismatch|Peer certificate: CN = 192.0.2.5|Verification error",
                ServerCertificate::Valid,
            ),
            (
                "verify error:num=18:self-signed|verify error:num=64:mismatch|Verification error",
                ServerCertificate::Untrusted,
            ),
            ("Verification error", ServerCertificate::Untrusted),
        ] {
            assert_eq!(
                judge(&Vec::from_iter(log.split('|').map(str::to_owned)), "192.0.2.5"),
                expected,
                "{log}"
            );
        }
    }
}
