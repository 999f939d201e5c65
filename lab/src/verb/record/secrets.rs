//! Masks what the recorded command has brought along, beyond the login of the device.

use std::path::Path;

use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::Transcript;
use fencelab_transcript::doubts::DoubtRules;
use fencelab_transcript::scan::{SHORTEST, SecretScan};

use super::RecordArgs;
use crate::client_login::CommandLiterals;
use crate::doubtful_values;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::terminal::print_notice;

/// The secrets of a command.
pub(super) struct CommandSecrets {
    /// Those that are masked from the first message on.
    pub(super) named: SecretScan,
    doubts: DoubtRules,
}

impl CommandSecrets {
    pub(super) fn new(args: &RecordArgs, command: Option<&RecordedCommand>) -> Self {
        let Some(command) = command else {
            let kept = args.keep.iter().chain(&args.plug).cloned().collect();
            return Self { named: SecretScan::new(), doubts: DoubtRules { kept, ..DoubtRules::default() } };
        };

        let literals = CommandLiterals::read(command, &args.keep);
        let CommandLiterals { secrets, mut doubts } =
            if args.has_usual_command() { literals } else { literals.for_agent() };
        doubts.kept.insert(args.device.clone());

        // Without a name around it, a short secret cannot be told from the number of a plug.
        let named =
            command.secrets().into_iter().filter(|it| it.len() >= SHORTEST && !args.keep.contains(it));
        Self {
            named: named.chain(secrets).fold(SecretScan::new(), |scan, it| scan.with("secret", it)),
            doubts,
        }
    }

    /// Masks the values of the finished transcript that may be secrets.
    pub(super) fn mask_doubtful(&self, path: &Path) -> Result<(), VerbError> {
        if !path.is_file() {
            return Ok(());
        }
        let mut transcript = Transcript::load(path).or_exit(ExitKind::System)?;
        let count = doubtful_values::mask(&mut transcript, self.doubts.clone());
        if count == 0 {
            return Ok(());
        }
        super::call::save_in_place(&transcript, path).or_exit(ExitKind::System)?;
        print_notice(doubtful_values::describe(count, "record again"));
        Ok(())
    }
}
