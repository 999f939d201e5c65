//! The command line of `new`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use fencelab_devices::{Power, duration};
use fencelab_new::options::RecordingOptions;
use fencelab_new::plug::parse_plug;

use super::test_options::TestOptions;
use crate::identity::IdentityArgs;
use crate::protocol::LinkName;
use crate::verb::test::parse_power;

const EXAMPLES: &str = "\
Examples:
  fencelab new --device pdu1 --plug 3 -- ./fence_x -a pdu1 -l admin -S ./pw
  fencelab new --device bmc1 --cases 200 -- ./fence_x < options.txt
  fencelab new --device pdu1 --plug 3,4 --wrong-login --yes -- ./fence_x < options.txt

This really switches the plugs. The exit code is that of `fencelab test`, or 4 if a plug was not restored. docs/agents/README.md has the details.";

/// Options of `new`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct NewArgs {
    /// The address or the serial port of the real device. With `--link command`, the programs that the agent runs.
    #[arg(long, value_name = "HOST[:PORT]")]
    pub(super) device: String,
    /// A spare plug that may be switched off. May be repeated.
    ///
    /// Leave it out for a device with one plug, such as a BMC.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = parse_plug)]
    pub(super) plug: Vec<String>,
    /// The folder for the recordings and the emulated device. The default is my/NAME for an agent called fence_NAME.
    #[arg(short, long, value_name = "FOLDER")]
    pub(super) output: Option<PathBuf>,
    /// Switch the plugs without asking.
    #[arg(short, long)]
    pub(super) yes: bool,
    /// The protocol, if fencelab cannot work it out.
    #[arg(long, value_enum)]
    pub(super) link: Option<LinkName>,
    /// Also try one wrong password. Some devices then lock the account.
    #[arg(long)]
    pub(super) wrong_login: bool,
    /// The name of a plug that does not exist, or `none`. By default, fencelab makes up a name.
    ///
    /// Before switching anything, fencelab asks for the status of this plug, to see whether the agent ignores the plug that it is given.
    #[arg(long, value_name = "NAME", value_parser = parse_plug)]
    pub(super) missing_plug: Option<String>,
    /// The state that the plugs have now, if the agent cannot read it.
    #[arg(long, value_name = "on|off", value_parser = parse_power)]
    pub(super) state: Option<Power>,
    /// Which of the agent's options holds the password, if fencelab cannot tell from the names. Give the option's name, its position, or `none`.
    #[arg(long, value_name = "OPTION")]
    pub(super) password_in: Option<String>,
    /// A file with the logins, as for `record`. The file is needed only for logins that are not among the agent's options.
    #[arg(long, value_name = "FILE")]
    pub(super) credentials: Option<PathBuf>,
    /// This value is no secret, so keep it in the recordings without a question. May be repeated.
    #[arg(long, value_name = "VALUE")]
    pub(super) keep: Vec<String>,
    /// End a call of the agent on the real device after this time.
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = duration::parse)]
    pub(super) timeout: Duration,
    /// How long a plug may take to switch after the agent has ended.
    #[arg(long, value_name = "DURATION", default_value = "20s", value_parser = duration::parse)]
    pub(super) settle: Duration,
    /// Stop waiting for a power command that an earlier run of `new` has sent. Use this if you know that the device will never carry that command out.
    #[arg(long)]
    pub(super) forget: bool,
    /// Record everything again, and not only what is missing.
    #[arg(long)]
    pub(super) force: bool,
    #[command(flatten)]
    pub(super) identity: IdentityArgs,
    #[command(flatten)]
    pub(super) test: TestOptions,
    /// The agent and its usual options.
    ///
    /// If you give no options here, fencelab reads them from standard input as lines of NAME=VALUE. Other users cannot see them there.
    #[arg(last = true, required = true, value_name = "AGENT")]
    pub(super) command: Vec<String>,
}

impl NewArgs {
    pub(super) fn recording_options(&self) -> RecordingOptions {
        RecordingOptions {
            command: self.command.clone(),
            variables: self.test.agent_variables(),
            device: self.device.clone(),
            records_programs: self.link == Some(LinkName::Command),
            has_host_network: self.test.network.host_network,
            plugs: self.plug.clone(),
            missing_plug: self.missing_plug.clone(),
            state: self.state,
            wrong_login: self.wrong_login,
            settle: self.settle,
            output: self.output.clone(),
            forget: self.forget,
            force: self.force,
        }
    }
}
