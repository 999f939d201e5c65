//! Plays a network that delays each order by a time of its own, and senders that repeat their orders.

use PowerCommand::{Cycle, Off, On, Reset, SoftOff};
use fencelab_devices::{Power, PowerCommand};
use sha2::{Digest, Sha512};

use super::{CYCLE_PAUSE, LIMITS};
use crate::orders::{OpenOrders, OrderStep};

/// The seconds that an order may travel. All are below `off-within`, as the manual demands.
const DELAYS: [f64; 6] = [0.0, 0.0, 0.4, 3.0, 15.0, 29.9];

/// An outlet on such a network, and what the lab knows about it.
#[derive(Debug)]
struct DistantOutlet {
    seed: u32,
    random: Vec<u8>,
    now: f64,
    power: Power,
    boot: u64,
    /// The commands that are on their way, with their times of arrival. No cancellation stops them.
    travelling: Vec<(f64, PowerCommand)>,
    /// When the power comes back after a cycle.
    cycle_ends: Option<f64>,
    /// When each command was sent, and its delay.
    sent: Vec<(f64, PowerCommand, f64)>,
    orders: OpenOrders,
}

impl DistantOutlet {
    fn new(seed: u32, power: Power) -> Self {
        let mut outlet = Self {
            seed,
            random: Vec::new(),
            now: 0.0,
            power,
            boot: 0,
            travelling: Vec::new(),
            cycle_ends: None,
            sent: Vec::new(),
            orders: OpenOrders::default(),
        };
        outlet.read();
        outlet
    }

    fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        if self.random.is_empty() {
            self.random = Sha512::digest(format!("{} {}", self.seed, self.now)).to_vec();
        }
        choices[usize::from(self.random.pop().unwrap()) % choices.len()]
    }

    fn carry_out(&mut self, command: PowerCommand, at: f64) {
        match (command, self.power) {
            (On, Power::Off) | (Reset, Power::On) => (self.power, self.boot) = (Power::On, self.boot + 1),
            (Off | SoftOff, _) => self.power = Power::Off,
            (Cycle, _) => (self.power, self.cycle_ends) = (Power::Off, Some(at + CYCLE_PAUSE)),
            _ => {}
        }
    }

    fn end_cycle(&mut self, now: f64) {
        if let Some(at) = self.cycle_ends.take_if(|at| *at <= now) {
            self.carry_out(On, at);
        }
    }

    fn wait(&mut self, seconds: f64) {
        self.now += seconds;
        while let Some((at, command)) = self.travelling.pop_if(|(at, _)| *at <= self.now) {
            self.end_cycle(at);
            self.carry_out(command, at);
        }
        self.end_cycle(self.now);
    }

    fn read(&mut self) {
        self.orders.note_state(self.power, self.now, &LIMITS);
        if self.power == Power::On {
            self.orders.note_beat(self.boot, self.now, &LIMITS);
        }
    }

    fn send(&mut self, command: PowerCommand, delay: f64) {
        self.orders.add(command, self.now);
        self.sent.push((self.now, command, delay));
        self.travelling.push((self.now + delay, command));
        self.travelling.sort_by(|one, other| other.0.total_cmp(&one.0));
    }

    /// Plays an agent that sends each command up to three times. The lab learns of its readings afterwards.
    fn call(&mut self, commands: &[PowerCommand]) {
        let mut readings = Vec::new();
        for command in commands {
            for _ in 0..self.choose(&[1, 1, 2, 3]) {
                let delay = self.choose(&DELAYS);
                self.send(*command, delay);
                let pause = self.choose(&[0.1, 1.0, 1.0, 12.0]);
                self.wait(pause);
                if self.choose(&[true, false]) {
                    readings.push((self.power, self.now));
                }
                self.wait(0.01);
            }
        }

        for (power, at) in readings {
            self.orders.note_state(power, at, &LIMITS);
        }
    }

    /// Restores from the journal. Returns false if an outstanding order keeps the node reserved.
    fn restore(&mut self, wanted: Power, can_cancel: bool) -> bool {
        self.orders = serde_json::from_str(&serde_json::to_string(&self.orders).unwrap()).unwrap();
        for _ in 0..1000 {
            self.wait(1.0);
            self.read();
            match self.orders.next_step(wanted, self.now, can_cancel, &LIMITS) {
                OrderStep::Watch => {}
                OrderStep::Cancel => {
                    self.cycle_ends = None;
                    self.orders.note_cancellation(true, self.now, &LIMITS);
                }
                _ if self.power != wanted => self.call(&[if wanted == Power::On { On } else { Off }]),
                OrderStep::Proceed => return true,
                OrderStep::Overdue => return false,
            }
        }
        panic!("restoring does not end: {self:?}");
    }

    #[track_caller]
    fn assert_stays(&self, wanted: Power) {
        let harmless: &[_] = if wanted == Power::On { &[On] } else { &[Off, SoftOff, Reset] };
        assert_eq!(self.power, wanted, "{self:?}");
        assert!(self.travelling.iter().all(|(_, command)| harmless.contains(command)), "{self:?}");
        assert!(self.cycle_ends.is_none() || wanted == Power::On, "{self:?}");
    }
}

#[test]
fn reordered_and_repeated_orders_change_nothing_after_restoring() {
    const CALLS: [&[PowerCommand]; 7] =
        [&[Off], &[On], &[SoftOff], &[Cycle], &[Reset], &[Off, On], &[Off, On, Off]];
    const STATES: [Power; 2] = [Power::On, Power::Off];

    let mut restored = 0;
    for seed in 0..4000 {
        let mut outlet = DistantOutlet::new(seed, STATES[seed as usize % 2]);
        let can_cancel = outlet.choose(&[true, false, false]);

        // The second round meets what the lab's own orders have left.
        for _ in 0..2 {
            for _ in 0..outlet.choose(&[0, 1, 1, 2]) {
                let commands = outlet.choose(&CALLS);
                outlet.call(commands);
            }

            let wanted = outlet.choose(&STATES);
            if !outlet.restore(wanted, can_cancel) {
                assert!(!can_cancel, "{outlet:?}");
                break;
            }
            outlet.assert_stays(wanted);
            restored += 1;
        }
    }
    assert!(restored > 6000, "only {restored} rounds have ended");
}

#[test]
fn restoring_outlasts_an_order_that_its_repetition_has_overtaken() {
    for command in [Off, SoftOff, Cycle, Reset, On] {
        for can_cancel in [false, true] {
            let found = if command == On { Power::Off } else { Power::On };
            let mut outlet = DistantOutlet::new(0, found);
            outlet.send(command, 29.0);
            outlet.wait(1.0);
            outlet.send(command, 0.0);

            assert!(outlet.restore(found, can_cancel), "{outlet:?}");
            outlet.assert_stays(found);
        }
    }
}

#[test]
fn a_single_order_that_was_seen_done_causes_no_wait() {
    let mut outlet = DistantOutlet::new(0, Power::On);
    outlet.send(Off, 0.0);
    outlet.wait(1.0);
    outlet.read();

    assert_eq!(outlet.orders.next_step(Power::On, outlet.now, true, &LIMITS), OrderStep::Proceed);
}

#[test]
fn an_order_that_cannot_be_seen_is_cancelled_when_it_must_have_arrived() {
    let mut outlet = DistantOutlet::new(0, Power::Off);
    outlet.send(Off, 0.0);

    for step in [OrderStep::Watch, OrderStep::Cancel] {
        outlet.wait(LIMITS.off_within - 1.0);
        outlet.read();
        assert_eq!(outlet.orders.next_step(Power::On, outlet.now, true, &LIMITS), step);
    }
}

#[test]
fn a_repetition_in_a_journal_of_an_earlier_release_gets_its_full_time() {
    let stored =
        r#"{"state": "off", "list": [{"command": "off", "at": 1, "expires": 3, "is-cycle": false}]}"#;
    let mut orders: OpenOrders = serde_json::from_str(stored).unwrap();

    orders.note_state(Power::Off, 20.0, &LIMITS);

    assert_eq!(orders.next_step(Power::On, 20.0, false, &LIMITS), OrderStep::Watch);
}
