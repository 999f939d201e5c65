//! What the lab asks a device without an agent: its serial number and its load. A protocol that has no row in [`of`] gets the
//! defaults.

mod ipmi;
mod redfish;
pub(crate) mod snmp;

use std::time::Duration;

use fencelab_link::live::LiveWorld;
use fencelab_link::{Datagrams, Heard, World};

use crate::guard;
use crate::inventory::{Outlet, RealDevice};

pub(crate) type Answer<T> = Result<T, Box<dyn std::error::Error>>;
pub(crate) type Options = Vec<(String, String)>;

/// How long a device may take to answer.
const PATIENCE: Duration = Duration::from_secs(10);

pub(crate) fn of(device: &RealDevice) -> &'static dyn Protocol {
    match device.spec.faces[0].protocol() {
        "ipmi" => &ipmi::Ipmi,
        "redfish" => &redfish::Redfish,
        "snmp" => &snmp::Snmp,
        _ => &Plain,
    }
}

pub(crate) trait Protocol {
    /// Returns texts among which the serial number must be, or `None` if there is no way to ask for it.
    fn identity(&self, device: &RealDevice) -> Answer<Option<Vec<String>>> {
        (!device.serial_at.is_empty()).then(|| Ok(vec![converse(device)?])).transpose()
    }

    /// Returns the options that an agent needs for the device's login.
    fn options(&self, _: &RealDevice) -> Answer<Options> {
        Ok(Vec::new())
    }

    /// Returns the options for secrets other than the password.
    fn secret_options(&self, _: &RealDevice) -> Options {
        Vec::new()
    }

    /// Returns the options for a login that may only read.
    fn reader_options(&self) -> Options {
        Vec::new()
    }

    /// Returns whether [`watts`](Self::watts) can work.
    fn measures(&self, _: &Outlet) -> bool {
        false
    }

    fn watts(&self, _: &Outlet) -> Answer<f64> {
        Err("the device measures no load".into())
    }
}

struct Plain;

impl Protocol for Plain {}

/// Sends each text of `serial-at` when the device pauses, and returns all that the device has said.
fn converse(device: &RealDevice) -> Answer<String> {
    const PAUSE: Duration = Duration::from_secs(1);
    let (mut world, login) = (LiveWorld::quiet(), device.login.credentials());
    let mut stream = world.stream(&device.target, &guard::way(device), PATIENCE)?;
    let mut said = Vec::new();
    for text in std::iter::once(&String::new()).chain(&device.serial_at) {
        stream.send(text.replace("{user}", &login.user).replace("{password}", &login.password).as_bytes())?;
        let until = world.now() + PATIENCE;
        while world.now() < until
            && let Heard::Bytes(bytes) = stream.receive(world.now() + PAUSE)?
        {
            said.extend(bytes);
        }
    }
    Ok(String::from_utf8_lossy(&said).into_owned())
}

/// What a client does after a datagram, or after silence.
enum Next<T> {
    Send(Vec<u8>),
    Wait,
    Done(T),
}

/// Sends a datagram, and goes on as `next` says.
fn exchange<T>(
    link: &mut dyn Datagrams,
    first: &[u8],
    mut next: impl FnMut(Option<Vec<u8>>) -> Answer<Next<T>>,
) -> Answer<T> {
    const RETRY: Duration = Duration::from_secs(1);
    let until = link.now() + PATIENCE;
    link.send(first)?;
    while link.now() < until {
        match next(link.receive(link.now() + RETRY)?)? {
            Next::Send(datagram) => link.send(&datagram)?,
            Next::Wait => {}
            Next::Done(result) => return Ok(result),
        }
    }
    Err("it does not answer; check its address and its login".into())
}

fn random(bytes: &mut [u8]) {
    LiveWorld::quiet().random(bytes);
}
