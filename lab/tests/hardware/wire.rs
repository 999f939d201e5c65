//! A cable to an SNMP device that can hold an order back, so that a test acts at exactly that moment.

use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use crate::rack::PASSWORD;

pub(crate) struct Wire {
    pub(crate) address: SocketAddr,
    state: Arc<Mutex<State>>,
}

struct State {
    device: SocketAddr,
    /// The number of orders that still pass, and who gets the next one.
    trap: Option<(usize, mpsc::Sender<Held>)>,
}

/// An order on its way. Nothing passes while it is held, and it is lost if it is dropped.
pub(crate) struct Held(mpsc::Sender<()>);

impl Held {
    pub(crate) fn deliver(self) {
        self.0.send(()).unwrap();
    }
}

impl Wire {
    pub(crate) fn to(device: SocketAddr) -> Self {
        let [front, back] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let wire = Self {
            address: front.local_addr().unwrap(),
            state: Arc::new(Mutex::new(State { device, trap: None })),
        };
        let (state, mut buffer) = (Arc::clone(&wire.state), vec![0; 65536]);
        std::thread::spawn(move || {
            while let Ok((length, client)) = front.recv_from(&mut buffer) {
                let (request, device) = (&buffer[..length], state.lock().unwrap().device);
                // The type of the request follows the community. A device would ignore any other community.
                let Some(at) = request.windows(PASSWORD.len()).position(|part| part == PASSWORD.as_bytes())
                else {
                    continue;
                };
                if request[at + PASSWORD.len()] != 0xa3 || order_passes(&state) {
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
    pub(crate) fn hold<T>(&self, passing: usize, start: impl FnOnce() -> T) -> (T, Held) {
        let (sender, held) = mpsc::channel();
        self.state.lock().unwrap().trap = Some((passing, sender));
        (start(), held.recv_timeout(Duration::from_secs(100)).expect("the order comes"))
    }
}

fn order_passes(state: &Mutex<State>) -> bool {
    let trap = state.lock().unwrap().trap.take();
    let Some((0, test)) = trap else {
        state.lock().unwrap().trap = trap.map(|(passing, test)| (passing - 1, test));
        return true;
    };
    let (sender, decision) = mpsc::channel();
    test.send(Held(sender)).is_ok() && decision.recv().is_ok()
}
