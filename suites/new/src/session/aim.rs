//! Looks at the recorded calls for signs that the agent aims at another plug than the one that it is given.

use fencelab_devices::Power;
use fencelab_learn::MAY_SWITCH_OTHERS;
use fencelab_suites::Action;
use fencelab_suites::draft_proof::Observation;
use fencelab_transcript::{EventKind, MessageBody};

use super::Session;
use crate::agent::lacks_plug_option;
use crate::call::RecordedCall;
use crate::error::Error;
use crate::listing;
use crate::plan::Round;
use crate::plug::describe_plug;
use crate::plug_places::{PlugCommands, PlugPlaces};
use crate::requests::{SentRequest, StatusRequests};
use crate::user::Progress;

/// The most requests that a message quotes.
const QUOTED_LIMIT: usize = 12;

impl Session<'_> {
    /// Fails unless `status` tells the first plug from a made-up one. A BMC would be switched for any plug.
    pub(super) fn check_has_plugs(&mut self, first_status: Option<&RecordedCall>) -> Result<(), Error> {
        let first_status = first_status.ok_or_else(lacks_plug_option)?;
        let plug = self.plan.first_plug();
        let name = made_up_name(plug);
        let (made_up, again) = (self.status(&name), self.status(plug));

        let usual = StatusRequests::new(&again.requests(), &first_status.requests());
        let has_same_answer = made_up.state() == again.state()
            && (again.state() != Some(Power::Off) || usual.are_same(&made_up.requests(), &name));
        let names_plug = again.transcript.iter().flat_map(|it| &it.events).any(|event| match &event.kind {
            EventKind::Say { body: MessageBody::Text(text), .. } => text.contains(plug),
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                protocol != "ipmi" && value.to_string().contains(plug)
            }
            _ => false,
        });
        if has_same_answer || again.state().is_none() || !names_plug {
            let words = format!(
                "the agent gives the same answer for plug {plug} as for a plug that does not exist, so nothing was switched; \
                 leave --plug out if the device has only one, or add the option that holds the plug"
            );
            return Err(Error::Usage(words));
        }
        Ok(())
    }

    /// Asks for the status of a plug that does not exist. It fails if the agent answers for another one.
    pub(super) fn try_missing_plug(&mut self, like: &str) -> Result<(), Error> {
        let given = self.options.missing_plug.clone();
        let name = given.clone().unwrap_or_else(|| made_up_name(like));
        let call = self.status(&name);
        let requests = call.requests();

        let is_missing = match self.watch.as_ref().map(|(_, listing)| listing.id_of(&name)) {
            Some(id) => id.is_none(),
            None => given.is_some() || call.state() != Some(Power::On),
        };
        let state = self.known_state(like)?;
        if call.state() == Some(state)
            && self.status_requests.are_same(&requests, &name)
            && self.may_ignore_plug(state)
        {
            if state == Power::On {
                return Err(ignored_plug(like, &name, &call, "Nothing was switched."));
            }
            // Many agents call a missing plug off, so only the other state can decide it.
            self.doubtful_plug = Some(name);
        }

        if is_missing {
            self.status_requests.note_made_up(&requests);
            self.keep(call, None, Observation::default());
        }
        Ok(())
    }

    pub(super) fn lists_one_machine(&self) -> bool {
        self.list.as_deref().is_some_and(|list| listing::ids(list).len() <= 1)
    }

    /// Returns false if the device has only one machine, or the agent reports the other state for any plug.
    fn may_ignore_plug(&mut self, state: Power) -> bool {
        if self.lists_one_machine() {
            return false;
        }

        let listed = self.watch.as_ref().and_then(|(_, listing)| listing.first_in(state.opposite()));
        let is_told_apart = self.states.values().any(|other| *other != state)
            || listed.is_some_and(|plug| self.status(&plug).state() == Some(state.opposite()));
        !is_told_apart
    }

    /// Fails if a made-up plug that was off has gone on together with this one.
    pub(super) fn check_doubtful_plug(&mut self, plug: &str) -> Result<(), Error> {
        let Some(name) = self.doubtful_plug.take() else { return Ok(()) };
        let call = self.status(&name);
        if call.state() == Some(Power::On) {
            return Err(ignored_plug(
                plug,
                &name,
                &call,
                "The agent's `on` may have switched on ANOTHER PLUG.",
            ));
        }
        Ok(())
    }

    /// Fails if `off` or `on` has also sent its command for another plug, which no list can show.
    pub(super) fn check_commands(
        &mut self,
        plug: &str,
        off: &[SentRequest],
        on: &[SentRequest],
    ) -> Result<(), Error> {
        let places = self.find_plug_places(plug)?;
        let commands = [self.status_requests.commands(off, on), self.status_requests.commands(on, off)];
        self.check_surplus_plugs(plug, &commands, &places)?;
        let ids = if plug == self.plan.first_plug() { self.status_requests.ids() } else { &[] };
        self.commands.insert(plug.to_owned(), PlugCommands::new(plug, ids, commands, &places));

        let doubt = if self.watch.is_some() {
            self.describe_unseen_command(plug, off, on)
        } else {
            self.check_aim(plug, Action::Off, off)?;
            self.check_aim(plug, Action::On, on)?;
            self.describe_surplus(plug, &places, off, on)
        };
        let Some(words) = doubt else {
            self.folder.notes.surplus.remove(plug);
            return Ok(());
        };

        self.user.tell(Progress::Suspicion(&words));
        self.folder.notes.surplus.insert(plug.to_owned(), words);
        for (_, transcript) in &mut self.recordings {
            transcript.header.extra.insert(MAY_SWITCH_OTHERS.to_owned(), true.into());
        }
        Ok(())
    }

    /// Returns whether a round would send the commands that are suspected of switching another plug. Only a new
    /// recording of the same plug may do so, because it can clear the suspicion.
    pub(super) fn repeats_suspect_command(&self, round: &Round) -> bool {
        let first = self.plan.first_plug();
        let repeats = match round {
            Round::Switch(plug) => plug != first,
            Round::Reboot(method) => method.as_deref() != Some("cycle"),
            Round::Disable => true,
            Round::Read(_) | Round::MissingPlug | Round::WrongLogin => false,
        };
        repeats && self.folder.notes.surplus.contains_key(first)
    }

    /// Describes the requests of `off` that have no counterpart in `on`.
    fn describe_surplus(
        &self,
        plug: &str,
        places: &PlugPlaces,
        off: &[SentRequest],
        on: &[SentRequest],
    ) -> Option<String> {
        let surplus = self.status_requests.find_surplus(off, on);
        let is_explained = |request: &&SentRequest| {
            places.name_same_plug(request, on) || on.iter().any(|it| it.words == request.words)
        };
        // Without a plug, only the same command with another number, such as a bridged address, can reach another node.
        let has_twin =
            |(at, request): (usize, &&SentRequest)| surplus[..at].iter().any(|it| it.is_like(request));
        if surplus.iter().all(is_explained) || plug.is_empty() && !surplus.iter().enumerate().any(has_twin) {
            return None;
        }
        Some(format!(
            "`off` of {} sent more requests than `on`. Check that none of them switched ANOTHER PLUG:{}",
            describe_plug(plug),
            String::from_iter(surplus.into_iter().map(SentRequest::quote))
        ))
    }

    /// Describes a command for another plug. The list cannot have shown it if that plug had the new state already.
    fn describe_unseen_command(&self, plug: &str, off: &[SentRequest], on: &[SentRequest]) -> Option<String> {
        [(Action::Off, off), (Action::On, on)].into_iter().find_map(|(action, call)| {
            let [_, other] = self.find_other_plug(plug, call)?;
            Some(format!(
                "`{action}` of plug {plug} also sent a command for ANOTHER PLUG, which may have had that state already:{}",
                other.quote()
            ))
        })
    }

    /// Returns a known command of a plug, and a request of a call that is the same for another plug.
    fn find_other_plug<'a>(&'a self, plug: &str, call: &'a [SentRequest]) -> Option<[&'a SentRequest; 2]> {
        let mut sent = self.status_requests.further(call);
        sent.retain(|request| !request.is_refused);
        self.commands.get(plug)?.find_other_plug(&sent)
    }

    /// Fails if a call has sent one of the known commands of its plug for another one, and no list can show that.
    pub(super) fn check_aim(&self, plug: &str, action: Action, call: &[SentRequest]) -> Result<(), Error> {
        let found = self.find_other_plug(plug, call).filter(|_| self.watch.is_none());
        let Some([own, other]) = found else { return Ok(()) };

        let words = format!(
            "ANOTHER PLUG MAY HAVE CHANGED STATE (right-plug): `{action}` of {} sent a command for another plug:{}\n\
             The same command for its own plug is:{}\n\
             Check that plug, and restore it yourself. Then fix the agent.",
            describe_plug(plug),
            other.quote(),
            own.quote()
        );
        Err(Error::Findings(words))
    }

    /// Returns further lines for the message about a call that has failed. Its commands may have hit another plug.
    pub(super) fn describe_commands(&self, plug: &str, call: &RecordedCall) -> String {
        let requests = call.requests();
        let sent = self.status_requests.further(&requests);
        if self.watch.is_some() || plug.is_empty() || sent.is_empty() || !self.reads_state {
            return String::new();
        }
        let quotes = String::from_iter(sent.into_iter().take(QUOTED_LIMIT).map(SentRequest::quote));
        format!("\nThe agent sent these requests. Check that none of them switched ANOTHER PLUG:{quotes}")
    }

    /// Returns whether a call has sent a command that `off` or `on` of this plug has sent too.
    pub(super) fn has_known_command(&self, plug: &str, call: &[SentRequest]) -> bool {
        self.commands.get(plug).is_some_and(|known| {
            self.status_requests.commands(&known.requests, call).len() < known.requests.len()
        })
    }
}

fn ignored_plug(plug: &str, made_up: &str, status: &RecordedCall, effect: &str) -> Error {
    let words = format!(
        "THE AGENT IGNORES ITS PLUG (right-plug), so it would fence the wrong node. {effect}\n\
         For the made-up plug {made_up}, its `status` sends the same requests as for plug {plug}, and reports on:{}\n\
         Fix the agent, or the option that chooses its machine. If the device has only one machine, or the agent \
         picks its plug from these answers, add --missing-plug none.",
        String::from_iter(status.requests().iter().map(SentRequest::quote))
    );
    Error::Findings(words)
}

/// Returns a name that is unlikely to exist, in a form that the agent will pass on to the device.
pub(super) fn made_up_name(like: &str) -> String {
    if like.bytes().all(|byte| byte.is_ascii_digit()) {
        return "9".repeat(like.len() + 1);
    }
    if like.bytes().all(|byte| byte.is_ascii_hexdigit() || b"-:.".contains(&byte))
        && like.contains(['-', ':', '.'])
    {
        return like.replace(|letter: char| letter.is_ascii_hexdigit(), "9");
    }
    "nosuchplug".to_owned()
}
