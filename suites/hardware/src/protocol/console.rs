//! Queries for consoles, and for every protocol without queries of its own. The lab file says what to type.

use std::time::Duration;

use fencelab_link::live::LiveWorld;
use fencelab_link::{ReadResult, World};
use regex::Regex;

use super::{ANSWER_TIMEOUT, DeviceQueries, QueryError, QueryResult};
use crate::inventory::{LoadAt, NodeOutlet, RealDevice};

/// The queries for a device with a console.
pub(super) struct ConsoleQueries;

impl DeviceQueries for ConsoleQueries {
    fn check_load_at(&self, load_at: &LoadAt) -> QueryResult<()> {
        if pattern(load_at, "1")?.captures_len() != 2 {
            return Err(QueryError::wrong_setting("`find` needs exactly one group, which holds the number"));
        }
        Ok(())
    }

    fn takes_turns(&self) -> bool {
        true
    }

    fn reading_time(&self) -> f64 {
        5.0
    }

    fn can_measure(&self, outlet: &NodeOutlet) -> bool {
        outlet.device.load_at.is_some()
    }

    fn watts(&self, outlet: &NodeOutlet) -> QueryResult<f64> {
        const PAUSE: Duration = Duration::from_millis(300);
        let load_at =
            outlet.device.load_at.as_ref().ok_or(QueryError::Unsupported("`load-at` is missing"))?;
        let texts: Vec<String> = load_at.ask.iter().map(|text| text.replace("{plug}", outlet.id())).collect();
        find_load(load_at, outlet.id(), &converse(&outlet.device, &texts, PAUSE)?)
    }
}

fn pattern(load_at: &LoadAt, plug: &str) -> QueryResult<Regex> {
    Regex::new(&load_at.find.replace("{plug}", &regex::escape(plug))).map_err(QueryError::wrong_setting)
}

fn find_load(load_at: &LoadAt, plug: &str, answers: &str) -> QueryResult<f64> {
    let pattern = pattern(load_at, plug)?;
    let found: Vec<_> = pattern.captures_iter(answers).filter_map(|groups| groups.get(1)).collect();
    let [number] = found[..] else {
        let count = found.len();
        return Err(QueryError::BadAnswer(format!(
            "`find` of `load-at` matches {count} times, and must match once"
        )));
    };
    let number = number.as_str().trim().parse().ok().filter(|number| (0.0..f64::INFINITY).contains(number));
    let number =
        number.ok_or_else(|| QueryError::bad_answer("the group in `find` of `load-at` holds no number"))?;
    Ok(number * load_at.unit.0)
}

/// Sends each text when the device pauses, and returns all output of the device.
pub(super) fn converse(device: &RealDevice, texts: &[String], pause: Duration) -> QueryResult<String> {
    /// How long the device may take to begin an answer.
    const FIRST_PAUSE: Duration = Duration::from_secs(1);
    let _turn = device.take_turn();
    let mut world = LiveWorld::quiet();
    let login = device.login.credentials();
    let mut stream = world.stream(&device.target, &device.stream_transport(), ANSWER_TIMEOUT)?;
    let mut received = Vec::new();
    // The empty text comes first, so that the greeting is read before anything is typed.
    for text in std::iter::once(&String::new()).chain(texts) {
        stream.send(text.replace("{user}", &login.user).replace("{password}", &login.password).as_bytes())?;
        let until = world.now() + ANSWER_TIMEOUT;
        let mut wait = FIRST_PAUSE;
        while world.now() < until
            && let ReadResult::Bytes(bytes) = stream.receive(world.now() + wait)?
        {
            received.extend(bytes);
            wait = pause;
        }
    }
    Ok(String::from_utf8_lossy(&received).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Watts;

    #[test]
    fn a_load_is_one_number_or_unknown() {
        let find = r"(?m)^ *{plug}: .*: (\S+) A".to_owned();
        let load_at = LoadAt { ask: Vec::new(), find, unit: Watts(200.0) };
        let table =
            " 1: db: 0.5 A\r\n11: web: 1.5 A\r\n 2: a: NaN A\r\n 3: b: -1 A\r\n 4: c: 0 A\r\n 4: d: 2 A\r\n";
        let loads = ["1", "11", "2", "3", "4", "5", "."].map(|plug| find_load(&load_at, plug, table).ok());
        assert_eq!(loads, [Some(100.0), Some(300.0), None, None, None, None, None]);
    }
}
