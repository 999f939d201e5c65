//! Where the requests of an agent name their plug, and which of them name another one.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::requests::{SentRequest, is_alike, words};

/// A word that has changed when the agent was called for a second plug.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct PlugWord {
    /// The number of words in its request.
    request_length: usize,
    position: usize,
    word: String,
}

impl PlugWord {
    fn stands_in(&self, request: &SentRequest) -> bool {
        request.words.get(self.position) == Some(&self.word)
    }
}

/// The words that depend on one plug.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlugPlaces(BTreeSet<PlugWord>);

impl PlugPlaces {
    /// Adds the words in which the calls for two plugs differ, as long as they run alike.
    pub(crate) fn compare(&mut self, own: &[SentRequest], second: &[SentRequest]) {
        let pairs = own.iter().zip(second).take_while(|(own, second)| own.words.len() == second.words.len());
        for (own, second) in pairs {
            let differing = own.words.iter().enumerate().filter(|(at, word)| second.words[*at] != **word);
            self.0.extend(differing.map(|(position, word)| PlugWord {
                request_length: own.words.len(),
                position,
                word: word.clone(),
            }));
        }
    }

    /// Returns whether a request depends on the plug, and spells it as some other requests do.
    pub(crate) fn name_same_plug(&self, request: &SentRequest, others: &[SentRequest]) -> bool {
        let known = BTreeSet::from_iter(others.iter().flat_map(|other| self.words_in(other)));
        let words = self.words_in(request);
        !words.is_empty() && words.is_subset(&known)
    }

    pub(crate) fn words_in(&self, request: &SentRequest) -> BTreeSet<&str> {
        let places =
            self.0.iter().filter(|it| it.request_length == request.words.len() && it.stands_in(request));
        places.map(|it| it.word.as_str()).collect()
    }
}

/// The power commands that `off` and `on` have sent for one plug.
#[derive(Debug)]
pub(crate) struct PlugCommands {
    pub(crate) requests: Vec<SentRequest>,
    /// Each command that is the only one of its action. The plug has followed it, so it is not for another.
    sole: Vec<SentRequest>,
    /// The words of the plug's name, and of each id that the device has for it.
    names: Vec<Vec<String>>,
    places: Vec<PlugWord>,
}

impl PlugCommands {
    pub(crate) fn new(
        plug: &str,
        ids: &[String],
        [off, on]: [Vec<SentRequest>; 2],
        places: &PlugPlaces,
    ) -> Self {
        // A word that also depends on the direction is a code, and another value of it may be a cycle.
        let is_in_both =
            |word: &&PlugWord| [&off, &on].iter().all(|all| all.iter().any(|it| word.stands_in(it)));
        let places = places.0.iter().filter(is_in_both).cloned().collect();
        let sole = [&off, &on].into_iter().filter(|all| all.len() == 1).flatten().cloned().collect();
        let names = ids.iter().map(|id| vec![id.clone()]).chain([words(plug)]).collect();
        Self { requests: [off, on].concat(), sole, names, places }
    }

    /// Returns one of the commands, and a request that is the same for another plug.
    pub(crate) fn find_other_plug<'a>(&'a self, sent: &[&'a SentRequest]) -> Option<[&'a SentRequest; 2]> {
        self.requests.iter().find_map(|own| {
            let other = sent.iter().find(|other| self.is_for_other_plug(own, other))?;
            Some([own, *other])
        })
    }

    fn is_for_other_plug(&self, own: &SentRequest, other: &SentRequest) -> bool {
        if own.words.len() != other.words.len() {
            return false;
        }
        if !self.places.is_empty() {
            let mut shown = self.places.iter().filter(|it| it.stands_in(own));
            return shown.any(|it| differs_only_at(own, other, it.position..it.position + 1));
        }

        // No second plug has shown a place, so a name counts if the other request lacks it altogether.
        let is_opposite =
            [own, other].iter().all(|request| self.sole.iter().any(|it| it.words == request.words));
        !is_opposite && self.names.iter().any(|name| replaces_name(own, other, name))
    }
}

fn replaces_name(own: &SentRequest, other: &SentRequest, name: &[String]) -> bool {
    let windows = own.words.windows(name.len().max(1)).enumerate();
    let mut places =
        windows.filter(|(_, window)| *window == name).map(|(start, _)| start..start + name.len());
    lacks(other, name) && places.any(|place| differs_only_at(own, other, place))
}

/// Returns whether two requests differ at a place. Elsewhere only a counter may differ, if the plug is gone.
fn differs_only_at(own: &SentRequest, other: &SentRequest, place: Range<usize>) -> bool {
    let name = &own.words[place.clone()];
    let is_gone = lacks(other, name);
    let mut rest = own.words.iter().zip(&other.words).enumerate().filter(|(at, _)| !place.contains(at));
    own.words.len() > name.len()
        && other.words[place.clone()] != *name
        && rest.all(|(_, (a, b))| a == b || is_gone && is_alike(a, b))
}

fn lacks(request: &SentRequest, name: &[String]) -> bool {
    !request.has_words(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requests::tests::{call, status};

    /// `second` is what `off` sends for a second plug. It is empty if the agent refuses that.
    fn other_plug(plug: &str, [read, off, on, second]: [&str; 4]) -> Option<String> {
        let (mut status, off, on) = (status(read), call(off), call(on));
        status.note_made_up(&call(&read.replace("/vms/17", "/vms")));
        let mut places = PlugPlaces::default();
        places.compare(&off, &call(second));

        let commands = PlugCommands::new(
            plug,
            status.ids(),
            [status.commands(&off, &on), status.commands(&on, &off)],
            &places,
        );
        let sent = [status.further(&off), status.further(&on)].concat();
        commands.find_other_plug(&sent).map(|[_, other]| other.quote().replace("\n  > ", ""))
    }

    #[test]
    fn a_command_without_the_name_of_its_plug_is_found_without_a_second_plug() {
        for (plug, read, off, on, other) in [
            ("3", "GET /o/3", "PUT /o/3 off;PUT /o/4 off", "PUT /o/3 on", "PUT /o/4 off"),
            ("3", "show 3", "off all;off 3", "on all;on 3", "off all"),
            ("3", "show 3", "off 4;off 3", "off 4;on 3", "off 4"),
            ("3", "GET /?p3", "GET /set?p3=0;GET /set?p4=0", "GET /set?p3=1", "GET /set?p4=0"),
            ("web", "GET /vms/17", "stop 17;stop 18", "start 17;start 18", "stop 18"),
            ("web-a", "state web-a", "id 1 stop web-a;id 2 stop db-a", "id 1 start web-a", "id 2 stop db-a"),
        ] {
            assert_eq!(other_plug(plug, [read, off, on, ""]).as_deref(), Some(other));
        }
    }

    #[test]
    fn a_second_plug_shows_which_of_equal_numbers_is_the_plug() {
        let off = "set 1.3.4.3 = 2;set 1.3.4.7 = 2";
        let calls = ["get 1.3.4.3", off, "set 1.3.4.3 = 1", "set 1.3.4.4 = 2;set 1.3.4.7 = 2"];

        assert_eq!(other_plug("3", calls).as_deref(), Some("set 1.3.4.7 = 2"));
    }

    #[test]
    fn the_device_may_have_an_id_of_its_own_for_the_plug() {
        let off = "POST /vms/17/stop;POST /vms/18/stop";
        let calls = ["GET /vms/17", off, "POST /vms/17/start", "POST /vms/20/stop;POST /vms/18/stop"];

        assert_eq!(other_plug("web", calls).as_deref(), Some("POST /vms/18/stop"));
    }

    #[test]
    fn a_column_or_a_code_with_the_number_of_the_plug_is_no_other_plug() {
        for calls in [
            ["get 1.3.2.0.3", "set 1.3.3.0.3 = 0", "set 1.3.4.0.3 = 0", "set 1.3.3.0.4 = 0"],
            ["get 1.3.2", "set 1.3.5.0 = 3", "set 1.3.5.0 = 103", "set 1.3.5.0 = 4"],
        ] {
            assert_eq!(other_plug("3", calls), None, "{calls:?}");
        }
    }

    #[test]
    fn a_value_with_the_number_of_the_plug_is_no_other_plug() {
        for second in ["set 1 0", ""] {
            assert_eq!(other_plug("1", ["get 0", "set 0 0", "set 0 1", second]), None);
        }
        assert_eq!(other_plug("1", ["use 1;get", "use 1;set 0", "use 1;set 1", "use 2;set 0"]), None);
    }

    #[test]
    fn a_further_request_is_explained_only_by_the_same_plug() {
        let (off, on) = (call("warn 3;cut 4;off 3"), call("on 3"));
        let mut places = PlugPlaces::default();
        places.compare(&off, &call("warn 4;cut 5;off 4"));

        assert_eq!([0, 1, 2].map(|index| places.name_same_plug(&off[index], &on)), [true, false, true]);
    }

    #[test]
    fn confirmations_repetitions_and_polls_are_no_other_plug() {
        for (read, off, on) in [
            ("show 3", "off 3;YES;logout", "on 3;YES;logout"),
            ("show 3", "shutdown 3;destroy 3", "start 3"),
            ("id 1 show 3", "id 3 off 3;id 4 off 3;id 5 show 3", "id 3 on 3"),
            ("show 3", "off 3 force=0;off 3 force=3", "on 3"),
            ("show 3", "select 3;off;select 0", "select 3;on;select 0"),
        ] {
            assert_eq!(other_plug("3", [read, off, on, ""]), None, "{off}");
        }
    }
}
