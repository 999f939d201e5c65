//! Summarizes a report for a cluster: how soon it may declare a node failed over each transport, and which
//! differences are real.

use std::time::Duration;

use super::report::{SafeTimeout, Tested};
use crate::ring::Timeouts;
use crate::transport::Kind;

/// A measured value with its interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The value.
    pub value: f64,
    /// The lower bound.
    pub low: f64,
    /// The upper bound.
    pub high: f64,
}

/// The difference between two estimates.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Difference {
    /// The first is less by this amount.
    Less(Estimate),
    /// The first is greater by this amount.
    More(Estimate),
    /// Their intervals overlap.
    Noise,
}

/// The summary of one transport: its safe token timeout, and the time that it needs to exclude a failed node.
#[derive(Clone, Copy, Debug)]
pub struct Headline<'a> {
    /// The results of the transport, with its best way of waiting.
    pub tested: &'a Tested,
    /// The lowest token timeout that was safe, in milliseconds.
    pub timeout_ms: Estimate,
    /// The longest time until a failed node is out of the ring with that timeout, in milliseconds.
    pub out_after_ms: Estimate,
}

impl Estimate {
    /// Returns how it differs from another estimate.
    #[must_use]
    pub fn beside(self, other: Self) -> Difference {
        let by = |more: Self, less: Self| Self {
            value: more.value - less.value,
            low: more.low - less.high,
            high: more.high - less.low,
        };
        match () {
            () if self.high < other.low => Difference::Less(by(other, self)),
            () if self.low > other.high => Difference::More(by(self, other)),
            () => Difference::Noise,
        }
    }

    fn map(self, of: impl Fn(f64) -> f64) -> Self {
        Self { value: of(self.value), low: of(self.low), high: of(self.high) }
    }
}

impl SafeTimeout {
    fn estimate(&self) -> Estimate {
        let (low, high) = self.interval();
        Estimate { value: self.milliseconds, low, high }
    }
}

/// Returns a summary for each transport that has a safe timeout, in their order. It uses the first way of
/// waiting that was measured, unless another is better by more than the noise.
#[must_use]
pub fn headlines<'a>(measured: &[&'a Tested]) -> Vec<Headline<'a>> {
    let mut all: Vec<Headline<'a>> = Vec::new();
    for tested in measured {
        let Some(timeout) = &tested.timeout else { continue };
        let timeout_ms = timeout.estimate();
        let headline = Headline { tested, timeout_ms, out_after_ms: timeout_ms.map(out_after) };
        match all.iter_mut().find(|other| other.tested.kind == tested.kind) {
            Some(other) => {
                if matches!(timeout_ms.beside(other.timeout_ms), Difference::Less(_)) {
                    *other = headline;
                }
            }
            None => all.push(headline),
        }
    }
    all
}

/// The transports that the others are compared with: plain IP, as clusters use it.
pub(super) const PLAIN_IP: [Kind; 3] = [Kind::Udp, Kind::Multicast, Kind::Tcp];

impl<'a> Headline<'a> {
    /// Finds the summary of plain IP among these.
    #[must_use]
    pub fn of_plain_ip(all: &[Self]) -> Option<Self> {
        PLAIN_IP.iter().find_map(|kind| all.iter().find(|headline| headline.tested.kind == *kind)).copied()
    }
}

/// Returns the token timeout plus the time for a consensus.
fn out_after(timeout_ms: f64) -> f64 {
    let timeouts = Timeouts::of_token(Duration::from_secs_f64(timeout_ms.max(0.0) / 1e3));
    (timeouts.token + timeouts.consensus).as_secs_f64() * 1e3
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::Waiting;

    fn tested(kind: Kind, waiting: Waiting, low: f64, high: f64) -> Tested {
        let timeout = SafeTimeout {
            milliseconds: high,
            interval_ms: Some((low, high)),
            unfinished: false,
            runs: 10,
            further_runs: 10,
            half_failed: Some(3),
            seconds: 1.0,
            longest_gap_ms: low,
            tried: Vec::new(),
        };
        Tested { timeout: Some(timeout), ..Tested::new(kind, waiting) }
    }

    #[test]
    fn only_what_lies_apart_is_a_difference() {
        let all = [
            tested(Kind::Udp, Waiting::Events, 74.0, 148.0),
            tested(Kind::Udp, Waiting::Polled, 46.0, 92.0),
            tested(Kind::Rc, Waiting::Events, 20.0, 40.0),
            tested(Kind::Rc, Waiting::Polled, 5.0, 10.0),
        ];
        let headlines = headlines(&all.iter().collect::<Vec<_>>());
        let [udp, rc] = &headlines[..] else { panic!("{headlines:?}") };
        // The same command gave 148 ms and then 92 ms, which is noise.
        assert_eq!((udp.tested.waiting, rc.tested.waiting), (Waiting::Events, Waiting::Polled));
        assert_eq!(Headline::of_plain_ip(&headlines).unwrap().tested.kind, Kind::Udp);
        assert!((rc.out_after_ms.value - 22.0).abs() < 1e-6, "{rc:?}");
        let Difference::Less(by) = rc.out_after_ms.beside(udp.out_after_ms) else { panic!("{headlines:?}") };
        assert!((by.low - 2.2 * 64.0).abs() < 1e-6 && (by.high - 2.2 * 143.0).abs() < 1e-6, "{by:?}");
        assert!(matches!(udp.timeout_ms.beside(rc.timeout_ms), Difference::More(_)));
        assert_eq!(udp.timeout_ms.beside(udp.timeout_ms), Difference::Noise);
    }
}
