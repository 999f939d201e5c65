//! Reads the login in the call of a tool that a recorded command has started. It shows the password wherever the command
//! has got that from.

use std::path::{Path, PathBuf};

use fencelab_devices::DeviceLogin;
use fencelab_exec::observer::ProgramCall;
use fencelab_recorder::run::RecordedCommand;

use super::{IPMI_PASSWORD_BYTES, bmc_key, options};

/// The variables in which ipmitool takes its password with `-E`, in its order.
const IPMITOOL_VARIABLES: [&str; 2] = ["IPMITOOL_PASSWORD", "IPMI_PASSWORD"];

pub(crate) struct ToolLogin {
    /// What the options of a known tool say.
    pub(crate) named: DeviceLogin,
    /// The key of the BMC, which may be any bytes.
    pub(crate) kg: Option<Vec<u8>>,
    /// All other arguments and variables that could be the password of a BMC. Only its handshake can show that one of them is.
    pub(crate) guesses: Vec<String>,
}

impl ToolLogin {
    pub(crate) fn of(call: &ProgramCall) -> Self {
        let mut words = Vec::from_iter(call.arguments.iter().map(|word| word.to_string_lossy().into_owned()));
        if let Some(at) = words.iter().position(|word| word == "-f")
            && let Some(file) = words.get_mut(at + 1)
        {
            *file = locate(call, file).display().to_string();
        }
        let command = RecordedCommand::from_words(&words);

        let mut named = options::of_tools(&command);
        if words.iter().any(|word| word == "-E")
            && let Some(password) = IPMITOOL_VARIABLES.into_iter().find_map(|name| call.variable(name))
        {
            named.0.insert("password".to_owned(), password.to_owned());
        }
        let kg = bmc_key(&command.words()).or_else(|| Some(call.variable("IPMI_KGKEY")?.into()));

        let variables = call.variables.iter().filter_map(|entry| entry.to_str());
        let values = command.words().into_iter().chain(variables);
        let values = values.flat_map(|word| [word].into_iter().chain(word.split_once('=').map(|it| it.1)));
        let guesses = values.filter(|value| (1..=IPMI_PASSWORD_BYTES).contains(&value.len()));
        Self { named, kg, guesses: guesses.map(str::to_owned).collect() }
    }

    /// Returns the login with the BMC's key, if that is text.
    pub(crate) fn into_login(self) -> DeviceLogin {
        let mut login = self.named;
        login.0.extend(self.kg.and_then(|key| Some(("kg".to_owned(), String::from_utf8(key).ok()?))));
        login
    }
}

/// Returns the path by which this process finds a file of the tool.
fn locate(call: &ProgramCall, file: &str) -> PathBuf {
    let descriptor = if file == "/dev/stdin" { Some("0") } else { file.strip_prefix("/dev/fd/") };
    match descriptor {
        Some(number) => Path::new("/proc").join(call.process.to_string()).join("fd").join(number),
        None => call.folder.join(file),
    }
}
