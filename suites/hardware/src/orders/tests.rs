//! Plays agents, devices with any delay and the restoring of the lab in virtual time.

mod overtaking;

use PowerCommand::{Cycle, Off, On, Reset, SoftOff};
use sha2::{Digest, Sha512};

use super::*;

const LIMITS: NodeLimits = NodeLimits {
    cycles_per_hour: 12,
    wrong_logins: 1,
    off_at_least: 10.0,
    rest: 2.0,
    off_within: 30.0,
    up_within: 600.0,
};
/// The seconds without power in a cycle.
const CYCLE_PAUSE: f64 = 5.0;

/// An outlet with its node, and what the lab knows about them.
#[derive(Debug)]
struct SlowOutlet {
    now: f64,
    power: Power,
    boot: u64,
    /// The commands that the device will carry out, with their times.
    pending: Vec<(f64, PowerCommand)>,
    /// The delay of the command "on", and that of all others.
    delays: (f64, f64),
    /// Whether an order replaces the pending ones. Otherwise each has a timer of its own.
    newest_wins: bool,
    orders: OpenOrders,
}

impl SlowOutlet {
    fn new(power: Power, delays: (f64, f64), newest_wins: bool) -> Self {
        let orders = OpenOrders::default();
        let mut outlet = Self { now: 0.0, power, boot: 0, pending: Vec::new(), delays, newest_wins, orders };
        outlet.read();
        outlet
    }

    fn wait(&mut self, seconds: f64) {
        self.now += seconds;
        loop {
            self.pending.sort_by(|one, other| other.0.total_cmp(&one.0));
            let Some((at, command)) = self.pending.pop_if(|(at, _)| *at <= self.now) else { return };
            self.pending
                .extend((command == Cycle && self.power == Power::On).then_some((at + CYCLE_PAUSE, On)));
            self.boot += u64::from(command == On && self.power == Power::Off);
            self.power = if command == On { Power::On } else { Power::Off };
        }
    }

    fn listen(&mut self) {
        if self.power == Power::On {
            self.orders.note_beat(self.boot, self.now, &LIMITS);
        }
    }

    fn read(&mut self) {
        self.orders.note_state(self.power, self.now, &LIMITS);
        self.listen();
    }

    fn order(&mut self, command: PowerCommand, arrives: bool) {
        self.listen();
        self.orders.add(command, self.now);
        if arrives {
            self.pending.retain(|_| !self.newest_wins);
            self.pending
                .push((self.now + if command == On { self.delays.0 } else { self.delays.1 }, command));
        }
    }

    /// Restores as the supervisor does. Returns whether it has ended, which it does not while an order is outstanding.
    fn restore(&mut self, wanted: Power, can_cancel: bool) -> bool {
        self.orders = serde_json::from_str(&serde_json::to_string(&self.orders).unwrap()).unwrap();
        for _ in 0..10_000 {
            self.wait(1.0);
            self.read();
            let step = self.orders.next_step(wanted, self.now, can_cancel, &LIMITS);
            let next_change = self.pending.iter().map(|(at, _)| at - self.now).reduce(f64::min);
            let is_ordered = self.orders.awaits(wanted) && next_change.is_some();
            match step {
                OrderStep::Watch => {}
                OrderStep::Cancel => {
                    self.pending.clear();
                    self.orders.note_cancellation(true, self.now, &LIMITS);
                }
                _ if self.power != wanted && !is_ordered => {
                    self.order(if wanted == Power::On { On } else { Off }, true);
                }
                OrderStep::Proceed if self.power == wanted => return true,
                // Readings before the next change would show nothing new.
                _ => match next_change {
                    Some(seconds) => self.wait((seconds - 1.0).max(0.0)),
                    None => return false,
                },
            }
        }
        panic!("restoring neither ends nor comes to rest: {self:#?}");
    }

    #[track_caller]
    fn assert_stays(&self, wanted: Power, story: &str) {
        let keeps = |command| (command == On) == (wanted == Power::On);
        let stays = self.power == wanted && self.pending.iter().all(|(_, command)| keeps(*command));
        assert!(stays, "{story}: {self:#?}");
    }
}

#[test]
fn no_change_of_a_plug_is_left_when_restoring_has_ended() {
    const DELAYS: [f64; 8] = [0.0, 0.5, 7.0, 29.0, 31.0, 60.0, 601.0, 86_400.0];
    let mut ended = 0;
    for seed in 0..20_000_u32 {
        let mut bytes = Sha512::digest(seed.to_le_bytes()).into_iter();
        let mut below = |limit: usize| usize::from(bytes.next().unwrap()) % limit;
        let found = [Power::On, Power::Off][below(2)];
        let delays = (DELAYS[below(8)], DELAYS[below(8)]);
        let mut outlet = SlowOutlet::new(found, delays, below(2) == 0);
        let mut story = format!("seed {seed}, found {found}");
        for _ in 0..=below(4) {
            let (command, arrives) = ([On, Off, SoftOff, Cycle][below(4)], below(8) > 0);
            // The limit that the manual names: an order without a visible effect must not be slower than `off-within`.
            let mut trial = outlet.orders.clone();
            trial.add(command, outlet.now);
            let is_hidden = trial.list.last().unwrap().expires.is_some();
            if is_hidden && !outlet.newest_wins && delays.0.max(delays.1) > LIMITS.off_within {
                continue;
            }
            outlet.order(command, arrives);
            let (pause, reads) = ([0.1, 1.0, 12.0, 45.0][below(4)], below(2) == 0);
            outlet.wait(pause);
            if reads {
                outlet.read();
            }
            story += &format!("; {command} (arrives: {arrives}), {pause} s (read: {reads})");
        }
        let can_cancel = below(4) == 0;
        if outlet.restore(found, can_cancel) {
            outlet.assert_stays(found, &story);
            ended += 1;
        } else {
            assert!(!can_cancel && outlet.power == found, "{story}: {outlet:#?}");
        }
    }
    assert!(ended > 14_000, "only {ended} runs have ended");
}

#[test]
fn restoring_ends_after_one_order_of_any_delay() {
    for (found, command) in [(Power::On, Off), (Power::On, SoftOff), (Power::On, Cycle), (Power::Off, On)] {
        for delay in [0.0, 29.0, 60.0, 86_400.0] {
            // The lab may look at once, or only after a whole cycle.
            for pause in [0.0, delay + 2.0 * CYCLE_PAUSE] {
                let mut outlet = SlowOutlet::new(found, (delay, delay), false);
                outlet.order(command, true);
                outlet.wait(pause);
                assert!(outlet.restore(found, false), "{outlet:#?}");
                assert!(outlet.pending.is_empty() && outlet.power == found, "{outlet:#?}");
            }
        }
    }
}

#[test]
fn a_lost_order_stays_outstanding_and_a_refused_one_expires() {
    let mut outlet = SlowOutlet::new(Power::On, (0.0, 0.0), true);
    outlet.order(Off, false);
    assert!(!outlet.restore(Power::On, false));
    outlet.boot += 1;
    assert!(!outlet.restore(Power::On, false), "a restart does not explain an order to stay off");
    outlet.orders.note_refusal(0.0);
    assert!(outlet.restore(Power::On, false));
}

#[test]
fn a_repetition_that_passes_before_the_lab_learns_of_the_change_is_not_outstanding() {
    let mut outlet = SlowOutlet::new(Power::On, (0.0, 0.0), true);
    for _ in 0..2 {
        outlet.order(Off, true);
        outlet.wait(1.0);
    }
    outlet.orders.note_state(Power::Off, 0.5, &LIMITS);
    assert!(outlet.restore(Power::On, false), "{outlet:#?}");
}

#[test]
fn a_restart_by_itself_does_not_settle_an_off_that_comes_after_its_on() {
    let mut outlet = SlowOutlet::new(Power::On, (0.0, 25.0), false);
    for command in [Off, On] {
        outlet.order(command, true);
        outlet.wait(0.1);
    }
    outlet.read();
    outlet.boot += 1;
    outlet.wait(5.0);
    outlet.read();
    assert!(outlet.orders.awaits(Power::Off), "{outlet:#?}");
}

#[test]
fn a_reset_is_done_at_the_next_boot() {
    let mut outlet = SlowOutlet::new(Power::On, (0.0, 0.0), true);
    outlet.order(Reset, false);
    assert!(!outlet.restore(Power::On, false));
    outlet.boot += 1;
    assert!(outlet.restore(Power::On, false));
}

#[test]
fn a_press_of_the_power_button_is_done_at_one_change() {
    for (found, command) in [(Power::On, SoftOff), (Power::Off, On)] {
        let mut outlet = SlowOutlet::new(found, (3.0, 3.0), true);
        for possible in [On, SoftOff] {
            outlet.order(possible, possible == command);
        }
        assert!(outlet.restore(found, false), "{outlet:#?}");
    }
}
