//! The table of the links that can be recorded and imported, with the logins that each needs.

use std::path::Path;

use clap::ValueEnum;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_recorder::import::fabric::FabricProtocol;
use fencelab_recorder::{DeviceLink, link};
use fencelab_wire::serial::Line;

use super::{console, ipmi, snmp};

/// How a device is spoken to.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum LinkName {
    /// Programs that an agent runs, such as powerman or amttool.
    Command,
    /// HTTP, for devices with a web interface.
    Http,
    /// HTTP inside TLS.
    Https,
    /// IPMI over LAN (IPMI 1.5 and RMCP+), for BMCs.
    Ipmi,
    /// A console on plain TCP, as on a terminal server.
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
    /// Traffic between the nodes of a cluster. Only `record` accepts this.
    #[value(skip)]
    Cluster(FabricProtocol),
}

/// The program's facts about one kind of link.
pub(crate) struct LinkFacts {
    /// Makes the link, with the logins of a file or else of the environment.
    open: fn(Option<&Path>) -> Result<DeviceLink, VerbError>,
    /// The advice for a user who gave no login, if the link cannot be decoded without one.
    pub(crate) without_login: Option<&'static str>,
    /// Whether an action is clear without the name of a plug.
    pub(crate) has_one_plug: bool,
    /// The word for the link's messages, where they are counted.
    pub(crate) unit: &'static str,
    /// What a user should check if the device never answered.
    pub(crate) if_silent: &'static str,
}

const TELNET: LinkFacts = LinkFacts {
    open: |file| Ok(link::console::telnet(&console::read_logins(file)?)),
    without_login: None,
    has_one_plug: false,
    unit: "messages",
    if_silent: "check its address, and that its console is enabled on this port",
};

const HTTP: LinkFacts = LinkFacts {
    open: |file| Ok(link::web::link(&link::web::HTTP, &console::read_logins(file)?)),
    if_silent: "check its address, and that its web server is enabled on this port",
    ..TELNET
};

impl LinkName {
    pub(crate) fn facts(self) -> LinkFacts {
        match self {
            Self::Command => LinkFacts {
                open: |_| Err(VerbError::new(ExitKind::Usage, "--link command only records a command")),
                unit: "calls",
                if_silent: "the command did not run the program through fencelab's wrapper; if the command takes the program's path as an option, \
                            write {stand-ins}/NAME there",
                ..TELNET
            },
            Self::Cluster(_) => LinkFacts {
                open: |_| {
                    Err(VerbError::new(
                        ExitKind::Usage,
                        "the traffic of a cluster has no device to log in to",
                    ))
                },
                unit: "packets",
                if_silent: "check the interface, and name an unusual port with --port; an RDMA adapter bypasses the \
                            kernel, so name its device, such as mlx5_0",
                ..TELNET
            },
            Self::Http => HTTP,
            Self::Https => LinkFacts { open: |file| super::web::open(&link::web::HTTPS, file), ..HTTP },
            Self::Redfish => LinkFacts {
                open: |file| super::web::open(&link::web::REDFISH, file),
                has_one_plug: true,
                ..HTTP
            },
            Self::Ribcl => {
                LinkFacts { open: |file| super::web::open(&link::web::TLS, file), has_one_plug: true, ..HTTP }
            }
            Self::Telnet => TELNET,
            Self::Raw => {
                LinkFacts { open: |file| Ok(link::console::raw(&console::read_logins(file)?)), ..TELNET }
            }
            Self::Serial => LinkFacts {
                open: |file| Self::serial(Line::default(), file),
                if_silent: "check the cable (a null modem?) and the speed, and that a console is enabled on this port",
                ..TELNET
            },
            Self::Ssh => LinkFacts {
                open: |file| link::console::ssh(&console::read_logins(file)?).or_exit(ExitKind::Input),
                if_silent: "check its address, that SSH is enabled on this port, and the user and password",
                ..TELNET
            },
            Self::Ipmi => LinkFacts {
                open: |file| Ok(link::ipmi::link(ipmi::logins::read_logins(file)?)),
                without_login: Some(
                    "without the password of the device, encrypted messages cannot be read in the transcript; \
                     give it with --credentials FILE or FENCELAB_BMC_PASSWORD",
                ),
                has_one_plug: true,
                unit: "datagrams",
                if_silent: "check its address, and that IPMI over LAN is enabled",
            },
            Self::Snmp => LinkFacts {
                open: |file| Ok(link::snmp::link(snmp::logins::read_logins(file)?)),
                without_login: None,
                has_one_plug: false,
                unit: "datagrams",
                if_silent: "check its address, that SNMP is enabled, and the community, because devices ignore a wrong one",
            },
        }
    }

    /// Creates the link with the device's logins, from a file or else from the environment. A serial line
    /// gets the usual speed.
    pub(crate) fn with_logins(self, file: Option<&Path>) -> Result<DeviceLink, VerbError> {
        (self.facts().open)(file)
    }

    /// Creates a serial link with these settings, and with the device's logins as in
    /// [`with_logins`](Self::with_logins).
    pub(crate) fn serial(line: Line, file: Option<&Path>) -> Result<DeviceLink, VerbError> {
        Ok(link::console::serial(line, &console::read_logins(file)?))
    }
}
