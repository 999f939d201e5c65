//! The dialogue with fence_virtd. States are read from its list, because its answer to a status request is "off" for any name that it
//! does not know.

use std::time::Duration;

use fencelab_link::{Heard, Stream, Target, Way};
use fencelab_wire::virt::{FIELD, Hash, Machine, Request, result, verb};

use crate::{
    context::Context,
    failure::{Failure, FailureKind, Step, unreachable},
    fence::{Fence, Outlet, PowerState, Wanted},
    options::Values,
    target::target,
};

/// The length of the longest list that is read.
const MACHINES_MAX: usize = 65_536;

/// A fence_virtd daemon, which is reached over TCP or by multicast.
pub(super) struct Device {
    target: Target,
    /// The time between two multicast requests, or `None` for TCP.
    period: Option<Duration>,
    timeout: Duration,
    hash: Hash,
    auth: Hash,
    key_file: String,
    key: Option<Vec<u8>>,
}

impl Device {
    pub(super) fn new(values: &Values) -> Self {
        let [hash, auth] =
            ["hash", "auth"].map(|name| values.text(name).and_then(Hash::named).unwrap_or(Hash::Sha256));
        let mut target = target(values);
        let mut period = None;
        if let Some(group) = values.text("multicast_address") {
            group.clone_into(&mut target.host);
            period = Some(Duration::from_millis(100) * values.number("retrans").max(1));
        }
        Self {
            target,
            period,
            timeout: Duration::from_secs(values.number("timeout").max(1).into()),
            hash,
            auth,
            key_file: values.text("key_file").unwrap_or_default().to_owned(),
            key: (hash.max(auth) == Hash::None).then(Vec::new),
        }
    }

    /// Makes a request whose answer must begin with `expected`, and returns the connection with the rest of the answer.
    fn ask(
        &mut self,
        context: &mut Context<'_>,
        verb: u8,
        machine: &str,
        expected: u8,
    ) -> Result<Connection, Failure> {
        let key = self.key.take().map_or_else(|| context.world.read_key(&self.key_file), Ok);
        let key = &*self.key.insert(key.map_err(|error| unreachable(&error))?);
        let mut nonce = [0; 10];
        let mut challenge = [0; FIELD];
        context.random(&mut nonce);
        context.random(&mut challenge);
        let request =
            |call_back| Request { verb, machine: machine.to_owned(), call_back, nonce }.bytes(self.hash, key);
        let until = context.until(self.timeout.min(context.timing.order()));
        let stream = match self.period {
            Some(period) => context.world.call_back(&self.target, &|own| request(Some(own)), period, until),
            None => context
                .stream(&self.target, &Way::Tcp, until)
                .and_then(|mut stream| stream.send(&request(None)).map(|()| stream)),
        };
        context.unheard_until.take_if(|_| stream.is_ok());
        let mut connection =
            Connection { stream: stream.map_err(|error| unreachable(&error))?, input: Vec::new(), until };
        if self.auth != Hash::None {
            connection.authenticate(self.auth, key, &challenge).map_err(|failure| {
                Failure::passing(Step::Login, format!("{}; check key_file, hash and auth", failure.seen))
            })?;
        }
        match connection.read()? {
            [code] if code == expected => Ok(connection),
            [result::DENIED] => {
                Err(Failure::lasting(Step::Command, "the daemon does not allow this request"))
            }
            [code] => {
                Err(Failure::passing(Step::Command, format!("the request has failed with the code {code}")))
            }
        }
    }
}

impl Fence for Device {
    fn power(&mut self, context: &mut Context<'_>, plug: &str) -> Result<PowerState, Failure> {
        if plug.len() >= FIELD - 1 {
            return Err(Failure::lasting(
                Step::Options,
                "the daemon cuts names of 63 bytes or more; use the UUID of the machine",
            ));
        }
        state_of(plug, &self.list(context, true)?.unwrap_or_default())
    }

    fn set(&mut self, context: &mut Context<'_>, plug: &str, wanted: Wanted) -> Result<(), Failure> {
        self.ask(context, if wanted == Wanted::On { verb::ON } else { verb::OFF }, plug, result::OK).map(drop)
    }

    fn list(&mut self, context: &mut Context<'_>, _: bool) -> Result<Option<Vec<Outlet>>, Failure> {
        let mut connection = self.ask(context, verb::LIST, "", result::LIST)?;
        let mut outlets = Vec::new();
        let printable = |text: String| text.replace(char::is_control, "?");
        while let Some(Machine { name, uuid, state }) = Machine::parse(&connection.read()?) {
            let state = match state {
                Machine::SHUT_OFF => PowerState::Off,
                // A machine that is blocked, paused or shutting down can still write.
                Machine::RUNNING..Machine::SHUT_OFF => PowerState::On,
                other => PowerState::Unknown(format!("its state in libvirt is {other}")),
            };
            outlets.push(Outlet { plug: printable(name), alias: printable(uuid), state });
            if outlets.len() > MACHINES_MAX {
                return Err(Failure::passing(Step::Parse, "the list does not end"));
            }
        }
        // A daemon that cannot reach libvirt sends an empty list, and says so only afterwards.
        match connection.read()? {
            [result::OK] => Ok(Some(outlets)),
            _ => Err(Failure::passing(Step::Command, "the daemon could not list its machines")),
        }
    }
}

/// Returns the state of the one machine that has this name or UUID.
fn state_of(plug: &str, machines: &[Outlet]) -> Result<PowerState, Failure> {
    let mut found =
        machines.iter().filter(|machine| machine.plug == plug || machine.alias.eq_ignore_ascii_case(plug));
    let Some(first) = found.next() else {
        let seen = format!("the daemon lists no machine {plug:?}");
        return Err(Failure { kind: FailureKind::Absent, ..Failure::lasting(Step::Command, seen) });
    };
    let mut state = first.state.clone();
    for other in found {
        if !other.alias.eq_ignore_ascii_case(&first.alias) {
            let seen = format!("{plug:?} names several machines; use the UUID of the one that is meant");
            return Err(Failure::lasting(Step::Command, seen));
        }
        // A daemon with several hosts lists a machine once for each host on which it is defined.
        if state == PowerState::Off {
            state = other.state.clone();
        }
    }
    Ok(state)
}

/// The connection to the daemon for one request.
struct Connection {
    stream: Box<dyn Stream>,
    input: Vec<u8>,
    until: Duration,
}

impl Connection {
    fn authenticate(&mut self, hash: Hash, key: &[u8], challenge: &[u8]) -> Result<(), Failure> {
        self.stream.send(challenge).map_err(|error| unreachable(&error))?;
        if hash.sign(key, challenge) != self.read::<FIELD>()? {
            return Err(Failure::passing(Step::Login, "the daemon's answer to the challenge is wrong"));
        }
        let proof = hash.sign(key, &self.read::<FIELD>()?);
        self.stream.send(&proof).map_err(|error| unreachable(&error))
    }

    fn read<const N: usize>(&mut self) -> Result<[u8; N], Failure> {
        loop {
            if let Some(&bytes) = self.input.first_chunk() {
                self.input.drain(..N);
                return Ok(bytes);
            }
            match self.stream.receive(self.until).map_err(|error| unreachable(&error))? {
                Heard::Bytes(bytes) => self.input.extend(bytes),
                Heard::Silence => return Err(Failure::passing(Step::Command, "no answer in time")),
                Heard::End => return Err(Failure::passing(Step::Command, "the daemon hung up")),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_that_is_listed_twice_is_not_taken_for_off() {
        let machine = |uuid: &str, state| Outlet { plug: "vm".to_owned(), alias: uuid.to_owned(), state };
        let on_two_hosts = [machine("a", PowerState::Off), machine("a", PowerState::On)];
        assert_eq!(state_of("vm", &on_two_hosts), Ok(PowerState::On));
        let namesakes = [machine("a", PowerState::Off), machine("b", PowerState::On)];
        assert_eq!(state_of("vm", &namesakes).unwrap_err().kind, FailureKind::Lasting);
        assert_eq!(state_of("A", &namesakes), Ok(PowerState::Off));
    }
}
