//! What the options and the recorded command say about the values that the command sends.

use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::values::ValueSorter;

use super::RecordArgs;
use super::call::known_user;
use crate::client_login::{CommandScripts, in_options};

pub(super) struct CommandValues {
    /// The values whose names mark them as secrets, beyond the login of the device.
    pub(super) secrets: SecretScan,
    /// It knows the values that are harmless.
    pub(super) sorter: ValueSorter,
}

impl CommandValues {
    pub(super) fn new(args: &RecordArgs, command: Option<&RecordedCommand>) -> Self {
        let (mut secrets, mut sorter) = (Vec::new(), ValueSorter::default());
        if let Some(command) = command {
            let scripts = CommandScripts::read(command);
            (secrets, sorter) = ([command.secrets(), scripts.secrets()].concat(), scripts.sorter());
            in_options(command).get("user").into_iter().for_each(|user| sorter.keep(user));
        }
        let harmless = args.keep.iter().chain(&args.plug).chain(&args.devices).chain([&args.device]);
        harmless.chain(&known_user(args)).for_each(|value| sorter.keep(value));

        // Without a name around it, a short secret cannot be told from the number of a plug.
        secrets.retain(|secret| secret.len() >= SHORTEST && !args.keep.contains(secret));
        Self { secrets: secrets.iter().fold(SecretScan::new(), |scan, it| scan.with("secret", it)), sorter }
    }
}
