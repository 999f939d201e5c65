//! A UDP relay to an SNMP device that can hold an order back, so that a test can act at exactly that moment.

use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, mpsc};

use fencelab_peers::HANG_LIMIT;

use crate::support::rack::PASSWORD;
use crate::support::time::wait_for_rest;

/// A running relay in front of an SNMP device.
pub(crate) struct HoldingRelay {
    pub(crate) address: SocketAddr,
    state: Arc<Mutex<HoldState>>,
}

/// The state that a relay shares with its thread.
struct HoldState {
    device: SocketAddr,
    /// The number of orders that may still pass, and the channel that gets the next one.
    trap: Option<(usize, mpsc::Sender<HeldOrder>)>,
    /// The last order that has passed the trap. On a busy machine the client sends it again, which is not the next order.
    passed: Vec<u8>,
}

/// An order that the relay holds back. Nothing passes while it is held, and it is lost if it is dropped.
pub(crate) struct HeldOrder(mpsc::Sender<()>);

impl HeldOrder {
    pub(crate) fn deliver(self) {
        // A signal that the test has just sent must take effect first.
        wait_for_rest();
        self.0.send(()).unwrap();
    }
}

impl HoldingRelay {
    pub(crate) fn start(device: SocketAddr) -> Self {
        let [front, back] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let wire = Self {
            address: front.local_addr().unwrap(),
            state: Arc::new(Mutex::new(HoldState { device, trap: None, passed: Vec::new() })),
        };
        let state = Arc::clone(&wire.state);
        let mut buffer = vec![0; 65536];
        std::thread::spawn(move || {
            while let Ok((length, client)) = front.recv_from(&mut buffer) {
                let request = &buffer[..length];
                let device = state.lock().unwrap().device;
                // The type of the request follows the community. A device would ignore any other community.
                let Some(at) = request.windows(PASSWORD.len()).position(|part| part == PASSWORD.as_bytes())
                else {
                    continue;
                };
                if order_in(&request[at + PASSWORD.len()..]).is_none_or(|order| passes(order, &state)) {
                    back.send_to(request, device).unwrap();
                    let length = back.recv(&mut buffer).unwrap();
                    front.send_to(&buffer[..length], client).unwrap();
                }
            }
        });
        wire
    }

    /// Lets all later requests reach another device.
    pub(crate) fn replug(&self, device: SocketAddr) {
        self.state.lock().unwrap().device = device;
    }

    /// Calls `start`, lets `passing` orders pass, and holds the next one.
    pub(crate) fn hold<T>(&self, passing: usize, start: impl FnOnce() -> T) -> (T, HeldOrder) {
        let (sender, held) = mpsc::channel();
        let mut state = self.state.lock().unwrap();
        (state.trap, state.passed) = (Some((passing, sender)), Vec::new());
        drop(state);

        let started = start();
        let order = held.recv_timeout(HANG_LIMIT).expect("the order comes");
        wait_for_rest();
        (started, order)
    }
}

/// Returns what follows the id of a short SET request. A cancellation is no order here, because the lab sends one only if a
/// client has had to repeat itself.
fn order_in(request: &[u8]) -> Option<&[u8]> {
    let [0xa3, _, 0x02, id_length, rest @ ..] = request else { return None };
    const CANCEL: [u8; 3] = [0x02, 1, 7];
    rest.get(usize::from(*id_length)..).filter(|order| !order.ends_with(&CANCEL))
}

fn passes(order: &[u8], state: &Mutex<HoldState>) -> bool {
    let mut state = state.lock().unwrap();
    if state.passed == order {
        return true;
    }
    let trap = state.trap.take();
    let Some((0, test)) = trap else {
        (state.trap, state.passed) = (trap.map(|(passing, test)| (passing - 1, test)), order.to_vec());
        return true;
    };
    drop(state);
    let (sender, decision) = mpsc::channel();
    test.send(HeldOrder(sender)).is_ok() && decision.recv().is_ok()
}
