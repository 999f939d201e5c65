//! Reads the states of all plugs of the real device, in the cheapest way that the agent has.

use fencelab_suites::Action;

use crate::agent::RealAgent;
use crate::call::{RecordedCall, Request};
use crate::listing::{self, Listing};
use crate::plug::parse_plug;

/// The most plugs that are asked one by one, after each power command.
const STATUS_LIMIT: usize = 24;

/// A function that calls the agent.
pub(crate) type Caller<'a> = &'a dyn Fn(Request<'_>) -> RecordedCall;

/// A way to see all plugs.
pub(crate) enum Watch {
    /// This action lists their states.
    List(Action),
    /// The list has only these names, so the status of each is asked.
    EachStatus(Vec<String>),
}

impl Watch {
    /// Returns the way that works, and the present states.
    pub(crate) fn start(agent: &RealAgent, plug: &str, call: Caller<'_>) -> Option<(Self, Listing)> {
        let mut names = Vec::new();
        for action in [Action::ListStatus, Action::List].into_iter().filter(|action| agent.has(*action)) {
            let list = call(Request::new(action, plug));
            if let Some(listing) = Listing::parse(&list.stdout) {
                return Some((Self::List(action), listing));
            }
            if list.exit == Some(0) {
                names = listing::ids(&list.stdout);
            }
        }

        // Only an agent that advertises `status` is given a plug that the user has not named.
        if agent.metadata.is_none() || !agent.has(Action::Status) || names.len() > STATUS_LIMIT {
            return None;
        }
        names.retain(|name| parse_plug(name).is_ok());
        let watch = Self::EachStatus(names);
        let (listing, _) = watch.read(plug, call)?;
        Some((watch, listing))
    }

    /// Returns the states, and the call if it was one list.
    pub(crate) fn read(&self, plug: &str, call: Caller<'_>) -> Option<(Listing, Option<RecordedCall>)> {
        match self {
            Self::List(action) => {
                let list = call(Request::new(*action, plug));
                Some((Listing::parse(&list.stdout)?, Some(list)))
            }
            Self::EachStatus(names) => {
                let states =
                    names.iter().map(|name| (name.clone(), call(Request::new(Action::Status, name)).state()));
                Some((Listing::from_states(states)?, None))
            }
        }
    }
}
