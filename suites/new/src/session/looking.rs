//! Reads the first states of the plugs, and notices if one moves that was not switched.

use std::cell::RefCell;

use fencelab_suites::Action;

use super::Session;
use crate::call::RecordedCall;
use crate::error::Error;
use crate::listing;
use crate::plug::{ONLY_PLUG, describe_plug};
use crate::requests::StatusRequests;
use crate::user::Progress;
use crate::watch::Watch;

impl Session<'_> {
    /// Reads the first state of all plugs. A doubt about it stops the session, because it is to be restored.
    pub(super) fn look(&mut self, first_status: Option<&RecordedCall>) -> Result<(), Error> {
        let first = self.plan.first_plug();
        if first != ONLY_PLUG {
            let lists = RefCell::new(Vec::new());
            let watch = Watch::start(self.agent, first, &|request| {
                let call = self.call(request);
                if request.action != Action::Status && call.exit == Some(0) {
                    lists.borrow_mut().push(call.stdout.clone());
                }
                call
            });
            self.watch = watch;
            self.list = lists.into_inner().into_iter().max_by_key(|list| listing::ids(list).len());
            if self.watch.is_none() {
                self.user.tell(Progress::Unwatched);
            }
        }

        for plug in &self.plan.plugs {
            let given = self.states.get(plug).copied().or(self.plan.state);
            let listed = self.watch.as_ref().and_then(|(_, listing)| listing.state_of(plug));
            let status = self.reads_state.then(|| self.status(plug));
            if let Some((status, earlier)) = status.as_ref().zip(first_status).filter(|_| plug == first) {
                self.status_requests = StatusRequests::new(&status.requests(), &earlier.requests());
            }
            let state = status.map_or(given, |status| status.state());
            let name = describe_plug(plug);
            let Some(state) = state else {
                return Err(Error::Command(format!("`status` of {name} fails; check --plug")));
            };

            for (source, other) in [("the agent's list", listed), ("--state", given)] {
                if other == Some(state.opposite()) {
                    let words =
                        format!("{name} seems {state}, but {source} says otherwise, so it was not switched");
                    return Err(Error::Refused(words));
                }
            }
            self.states.insert(plug.clone(), state);
        }
        Ok(())
    }

    /// Fails if the list shows that another plug has moved. Returns the call of the list.
    pub(super) fn check_others(&mut self, plug: &str) -> Result<Option<RecordedCall>, Error> {
        let Some((watch, before)) = self.watch.take() else { return Ok(None) };
        let Some((now, call)) = watch.read(plug, &|request| self.call(request)) else {
            let words = "the agent no longer shows the states of the other plugs; check them";
            return Err(Error::Command(words.to_owned()));
        };

        let moved = before.others_moved(&now, plug);
        if moved.is_empty() {
            self.watch = Some((watch, now));
            return Ok(call);
        }

        // A named plug is restored, whatever has moved it.
        for other in
            self.plan.plugs.iter().filter(|it| *it != plug && before.state_of(it) != now.state_of(it))
        {
            self.note_first_state(other)?;
        }
        let words = format!(
            "ANOTHER PLUG HAS CHANGED STATE while the agent switched plug {plug}: {}.\n\
             fencelab switches only the plugs given with --plug, so restore any other plug yourself.",
            self.agent.login.secrets.mask_known(&moved.join("; "))
        );
        Err(Error::Findings(words))
    }
}
