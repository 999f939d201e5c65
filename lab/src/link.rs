//! The links that can be recorded and imported, and what each wants to know.

use std::path::Path;

use clap::ValueEnum;
use fencelab_recorder::{Link, link};
use fencelab_wire::serial::Line;
use fencelab_wire::snmp::tap::Credential;

use crate::credentials::{self, snmp::Login};
use crate::exit::{Exit, Failure, OrExit};

/// How a device is spoken to.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum LinkName {
    /// HTTP, for devices that are spoken to like web servers.
    Http,
    /// HTTP inside TLS.
    Https,
    /// IPMI over LAN (IPMI 1.5 and RMCP+), for BMCs.
    Ipmi,
    /// A console on bare TCP, as terminal servers offer it.
    Raw,
    /// Redfish, for management controllers.
    Redfish,
    /// A console on a serial port of this machine.
    Serial,
    /// SNMP v1, v2c and v3.
    Snmp,
    /// A console over SSH.
    Ssh,
    /// A console over telnet.
    Telnet,
    /// RIBCL inside TLS without HTTP, for iLO 1 and 2.
    Ribcl,
}

impl LinkName {
    /// The link with the device's logins: from a file, else from the environment; a serial line at the usual speed.
    pub(crate) fn of_device(self, file: Option<&Path>) -> Result<Link, Failure> {
        let web = |web| Ok(link::web::link(web, &credentials::console::of_device(file)?));
        Ok(match self {
            Self::Http => return web(&link::web::HTTP),
            Self::Https => return web(&link::web::HTTPS),
            Self::Redfish => return web(&link::web::REDFISH),
            Self::Ribcl => return web(&link::web::TLS),
            Self::Raw => link::console::raw(&credentials::console::of_device(file)?),
            Self::Serial => Self::serial(Line::default(), file)?,
            Self::Ipmi => link::ipmi::link(credentials::ipmi::of_device(file)?),
            Self::Snmp => snmp(credentials::snmp::of_device(file)?),
            Self::Ssh => link::console::ssh(&credentials::console::of_device(file)?).or_exit(Exit::Input)?,
            Self::Telnet => link::console::telnet(&credentials::console::of_device(file)?),
        })
    }

    /// A serial line that is set so, with the device's logins as in [`of_device`](Self::of_device).
    pub(crate) fn serial(line: Line, file: Option<&Path>) -> Result<Link, Failure> {
        Ok(link::console::serial(line, &credentials::console::of_device(file)?))
    }

    /// What a person should do who gave no login.
    pub(crate) fn without_login(self) -> Option<&'static str> {
        match self {
            Self::Ipmi => Some(
                "without the password of the device, encrypted messages cannot be read in the transcript; \
                 give it with --credentials FILE or FENCELAB_BMC_PASSWORD",
            ),
            // Versions 1 and 2c are in the clear, and the listener masks a community that it was not told.
            Self::Snmp => None,
            // What is typed at a prompt for a password is masked, known or not.
            Self::Raw | Self::Serial | Self::Ssh | Self::Telnet => None,
            // So is what stands where HTTP has passwords and tokens.
            Self::Http | Self::Https | Self::Redfish | Self::Ribcl => None,
        }
    }

    /// Returns whether an action over this link is clear without the name of a plug.
    pub(crate) fn has_one_plug(self) -> bool {
        matches!(self, Self::Ipmi | Self::Redfish | Self::Ribcl)
    }

    /// What such a link carries, as a person counts it.
    pub(crate) fn unit(self) -> &'static str {
        match self {
            Self::Ipmi | Self::Snmp => "datagrams",
            Self::Http | Self::Https | Self::Redfish | Self::Ribcl => "messages",
            Self::Raw | Self::Serial | Self::Ssh | Self::Telnet => "turns",
        }
    }

    /// What a person should look at if the device never answered.
    pub(crate) fn if_silent(self) -> &'static str {
        match self {
            Self::Ipmi => "check its address, and that IPMI over LAN is enabled",
            Self::Snmp => {
                "check its address, that SNMP is enabled, and the community: a wrong one is not answered"
            }
            Self::Http | Self::Https | Self::Redfish | Self::Ribcl => {
                "check its address, and that its web server is enabled on this port"
            }
            Self::Serial => {
                "check the cable (a null modem?) and the speed, and that a console is enabled on this port"
            }
            Self::Ssh => "check its address, that SSH is enabled on this port, and the user and password",
            Self::Raw | Self::Telnet => "check its address, and that its console is enabled on this port",
        }
    }
}

/// A link to an agent with these logins.
fn snmp(logins: Vec<Login>) -> Link {
    let credential = |login| match login {
        Login::Community(community) => Credential::Community(community),
        Login::User(user) => Credential::User(user),
    };
    link::snmp::link(logins.into_iter().map(credential).collect())
}
