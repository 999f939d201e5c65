//! The time that a device has taken to set a connection up, before its session opened (FORMAT.md, 6.8).

use std::time::Duration;

use crate::Map;

const HANDSHAKE: &str = "handshake";
const LOGIN: &str = "login";
/// A longer time is no measurement, because every client would have given up.
const LONGEST: Duration = Duration::from_secs(86_400);

/// The waits for the device between the TCP connection and the `open` of a session over TLS or SSH.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct SetupTimes {
    /// Until the client could send its first request, or its login over SSH.
    pub handshake: Duration,
    /// From the login over SSH until the session began.
    pub login: Duration,
}

impl SetupTimes {
    /// Reads the fields of an `open`. One that is absent, or no time, counts as zero.
    #[must_use]
    pub fn from_details(details: &Map) -> Self {
        let read = |name| {
            let time = Duration::try_from_secs_f64(details.get(name)?.as_f64()?).ok()?;
            (time <= LONGEST).then_some(time)
        };
        Self { handshake: read(HANDSHAKE).unwrap_or_default(), login: read(LOGIN).unwrap_or_default() }
    }

    /// Adds the times to the fields of an `open`, in whole milliseconds.
    pub fn write_to(self, details: &mut Map) {
        for (name, time) in [(HANDSHAKE, self.handshake), (LOGIN, self.login)] {
            if time.as_millis() > 0 {
                details.insert(name.to_owned(), (time.as_millis() as f64 / 1000.0).into());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_no_time_counts_as_zero() {
        for value in [json!(-1), json!(1e300), json!(1e9), json!("slow")] {
            let details = Map::from_iter([(HANDSHAKE.to_owned(), value)]);
            assert_eq!(SetupTimes::from_details(&details), SetupTimes::default());
        }
    }
}
