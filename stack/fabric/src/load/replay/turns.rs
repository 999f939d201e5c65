//! Tells from the times of a node's messages whether it waited for others, or kept a pace of its own.
//!
//! A recording has no contents, so these are rules of thumb. They use quartiles, which a few stalls do not move.
//!
//! With requests and replies, the duration and the rates are estimates, because a capture shows when a message was sent,
//! but not why:
//!
//! - The delay that all replies have in common is attributed to the recorded link, even if the server caused that delay. A
//!   longer pause before a request is attributed to the program.
//! - Two streams that alternate strictly look like requests and replies. If those streams saturated the recorded link, they
//!   are replayed faster on a faster link.
//! - Requests at a regular, round interval, such as every 50 ms, are assumed to be sent by a timer.
//! - Long replies that saturate the recorded link without a pause are treated as a stream.

/// Fewer times show no habit.
const SAMPLES_MIN: usize = 5;
/// A node alternates if it has this many turns for each message that follows one of its own.
const TURNS_PER_FOLLOWER: usize = 10;
/// Intervals are of two kinds if this factor lies between their middle halves.
const DISTINCT_FACTOR: f64 = 1.5;
/// A reaction is this many times shorter than the node's usual interval.
const PROMPT_FACTOR: f64 = 10.0;
/// Intervals are even if their middle half lies within this part of the median.
const EVEN_SHARE: f64 = 0.25;
/// The leading digits of the periods that people give to timers.
const ROUND_PERIODS: [f64; 10] = [1.0, 1.5, 2.0, 2.5, 3.0, 4.0, 5.0, 6.0, 8.0, 10.0];
/// The part by which the median interval may miss the period of its timer.
const PERIOD_TOLERANCE: f64 = 0.01;
/// The seconds by which a loop that sleeps for a millisecond or more may exceed its period.
const OVERSLEEP: f64 = 0.000_25;
/// The precision of a transcript's times, in seconds.
const RESOLUTION: f64 = 1e-6;

/// A message as one node saw it.
#[derive(Clone, Copy)]
pub(super) struct SeenMessage {
    pub(super) seconds: f64,
    /// Its place in the recording.
    pub(super) index: usize,
    pub(super) is_sent: bool,
}

/// What decides when a node that takes turns begins the next one.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum TurnClock {
    /// What it receives.
    Arrivals,
    /// Perhaps a timer, because its turns have a round period.
    RoundPeriod,
    /// A timer, because its turns are steadier than what it receives.
    OwnTimer,
}

#[derive(Clone, Copy)]
pub(super) struct Quartiles {
    pub(super) lower: f64,
    median: f64,
    upper: f64,
}

impl Quartiles {
    fn new(times: &[f64]) -> Option<Self> {
        let mut times = times.to_vec();
        times.sort_by(f64::total_cmp);
        let last = times.len().checked_sub(1)?;
        Some(Self { lower: times[last / 4], median: times[last / 2], upper: times[last - last / 4] })
    }

    /// Returns `None` if there are too few times to show a habit.
    pub(super) fn of_habit(times: &[f64]) -> Option<Self> {
        Self::new(times).filter(|_| times.len() >= SAMPLES_MIN)
    }

    fn spread(self) -> f64 {
        self.upper - self.lower
    }

    fn is_even(self) -> bool {
        self.spread() < self.median * EVEN_SHARE
    }

    fn is_distinct_from(self, other: Self) -> bool {
        self.lower > other.upper * DISTINCT_FACTOR || other.lower > self.upper * DISTINCT_FACTOR
    }
}

/// The times of the messages in one direction. A turn begins with one that follows a message in the other.
#[derive(Default)]
pub(super) struct TurnTimes {
    /// When each turn began.
    starts: Vec<f64>,
    /// The time from the other direction's last message to each turn.
    reactions: Vec<f64>,
    /// The intervals in this direction that span a message in the other.
    across: Vec<f64>,
    /// The other intervals in this direction.
    within: Vec<f64>,
    /// How often several messages in this direction come in a row.
    bursts: usize,
}

impl TurnTimes {
    /// Takes the messages that the node has sent, or else those that it has received.
    pub(super) fn new(seen: &[SeenMessage], is_sent: bool) -> Self {
        let rows = seen.chunk_by(|one, next| one.is_sent == next.is_sent);
        let bursts = rows.filter(|row| row.len() > 1 && row[0].is_sent == is_sent).count();
        let mut times = Self { bursts, ..Self::default() };
        let (mut own, mut other) = (None, None);
        for message in seen {
            if message.is_sent != is_sent {
                other = Some(message.seconds);
                continue;
            }

            let interval = own.replace(message.seconds).map(|before| message.seconds - before);
            match other.take() {
                Some(other) => {
                    times.starts.push(message.seconds);
                    times.reactions.push(message.seconds - other);
                    times.across.extend(interval);
                }
                None => times.within.extend(interval),
            }
        }
        times
    }

    fn is_even(&self) -> bool {
        Quartiles::new(&[&self.across[..], &self.within].concat()).is_some_and(Quartiles::is_even)
    }

    /// Returns whether it keeps an even pace, although the other direction misses its turn at least this often.
    pub(super) fn overtakes(&self, times: usize) -> bool {
        self.bursts >= times && self.is_even()
    }

    /// Returns whether the other direction shapes this one. A stream goes on as before when something comes back.
    pub(super) fn takes_turns(&self) -> bool {
        if self.within.len() * TURNS_PER_FOLLOWER <= self.starts.len() {
            return true;
        }
        let [Some(across), Some(within), Some(reactions)] =
            [&self.across, &self.within, &self.reactions].map(|times| Quartiles::new(times))
        else {
            return false;
        };

        let is_prompt = reactions.lower * PROMPT_FACTOR < within.median;
        across.is_distinct_from(within) || is_prompt && !self.is_even()
    }

    /// Returns whether the turns mostly begin at the very time of the other's message, and so cannot answer it.
    pub(super) fn is_simultaneous(&self) -> bool {
        Quartiles::of_habit(&self.reactions).is_some_and(|reactions| reactions.median < RESOLUTION / 2.0)
    }

    pub(super) fn clock(&self) -> TurnClock {
        let periods: Vec<f64> = self.starts.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let (Some(periods), Some(reactions)) =
            (Quartiles::of_habit(&periods), Quartiles::new(&self.reactions))
        else {
            return TurnClock::Arrivals;
        };

        // Without a timer a period is a sum of reactions, and varies at least as much as one of them.
        if 2.0 * (periods.spread() + RESOLUTION) < reactions.spread() {
            TurnClock::OwnTimer
        } else if periods.is_even() && is_round(periods.median) {
            TurnClock::RoundPeriod
        } else {
            TurnClock::Arrivals
        }
    }
}

/// A link at its limit is as regular as a timer, but seldom has a round period.
fn is_round(period: f64) -> bool {
    let unit = 10_f64.powf(period.log10().floor());
    let oversleep = if period >= 0.001 { OVERSLEEP } else { 0.0 };
    ROUND_PERIODS.iter().map(|digits| digits * unit).any(|round| {
        (round * (1.0 - PERIOD_TOLERANCE)..=round * (1.0 + PERIOD_TOLERANCE) + oversleep).contains(&period)
    })
}

/// Returns whether each message of the node that began has one answer, however many were open at once.
pub(super) fn is_paired(seen: &[SeenMessage]) -> bool {
    let Some(first) = seen.first() else { return false };
    let open = seen.iter().try_fold(0_usize, |open, message| {
        if message.is_sent == first.is_sent { Some(open + 1) } else { open.checked_sub(1) }
    });
    open == Some(0)
}
