//! Masks what the recorded command has brought along, beyond the login of the device.

use std::path::Path;

use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::doubts::DoubtRules;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::{EventKind, Transcript};

use super::RecordArgs;
use crate::client_login::CommandLiterals;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::terminal::print_notice;
use crate::wording::counted;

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

    /// Masks the values of the finished transcript that may be secrets. Only the whole dialogue shows which are names.
    pub(super) fn mask_doubtful(&self, path: &Path) -> Result<(), VerbError> {
        if !path.is_file() {
            return Ok(());
        }
        let mut transcript = Transcript::load(path).or_exit(ExitKind::System)?;
        let before = transcript.events.clone();
        let mut doubts = self.doubts.clone();
        doubts.kept.extend(users(&transcript));

        let count = doubts.mask(&mut transcript.events, &mut Redactor::default());
        if transcript.events == before {
            return Ok(());
        }
        super::call::save_in_place(&transcript, path).or_exit(ExitKind::System)?;
        print_notice(format!(
            "masked {} that may be secret. A replay accepts any word in place of a mask, so if such a value is a name or \
             a command, record again with --keep VALUE",
            counted(count.max(1), "value")
        ));
        Ok(())
    }
}

/// Returns the users that have logged in. A replay needs their names.
fn users(transcript: &Transcript) -> impl Iterator<Item = String> {
    transcript.events.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => Some(details.get("user")?.as_str()?.to_owned()),
        _ => None,
    })
}
