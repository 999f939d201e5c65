//! The listener. An agent sends it the addresses of a node as JSON, and gets the node's last crash.

use std::io::Read;
use std::net::{IpAddr, Shutdown};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use crate::memory::{Crash, Memory};
use crate::message::Message;
use crate::net::Port;

const PATIENCE: Option<Duration> = Some(Duration::from_secs(5));

/// Receives messages until the program ends.
#[derive(Clone)]
pub(crate) struct Receiver(Arc<Mutex<Memory>>, Instant);

impl Receiver {
    pub(crate) fn start(port: Port) -> Result<Self> {
        let (socket, receiver) = (port.bind()?, Self(Arc::default(), Instant::now()));
        let (own, mut buffer) = (receiver.clone(), [0; 32]);
        std::thread::spawn(move || {
            for (message, sender) in std::iter::repeat_with(|| {
                socket
                    .recv_from(&mut buffer)
                    .map(|(length, sender)| (Message::parse(&buffer[..length]), sender))
            })
            .flatten()
            {
                tracing::info!(%sender, "received {message:?}");
                own.with(|memory, now| {
                    message.map(|message| memory.hear(now, sender.ip().to_canonical(), message))
                });
            }
        });
        Ok(receiver)
    }

    pub(crate) fn with<T>(&self, act: impl FnOnce(&mut Memory, f64) -> T) -> T {
        act(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), self.1.elapsed().as_secs_f64())
    }
}

pub(crate) fn run(port: Port) -> Result<()> {
    // The port is ours, so a socket at the path is that of a listener which has ended.
    let (receiver, path) = (Receiver::start(port)?, port.path());
    let _ = std::fs::remove_file(&path);
    let listener = UnixListener::bind(&path)
        .with_context(|| format!("cannot make {}, which needs root", path.display()))?;
    println!("Listening for crash kernels.");
    let answer = |agent: UnixStream| -> Result<()> {
        agent.set_read_timeout(PATIENCE)?;
        let node: Vec<IpAddr> = serde_json::from_reader((&agent).take(4096))?;
        Ok(serde_json::to_writer(agent, &receiver.with(|memory, now| memory.ask(now, &node)))?)
    };
    listener
        .incoming()
        .flatten()
        .filter_map(|agent| answer(agent).err())
        .for_each(|error| tracing::warn!(%error, "an agent got no answer"));
    Ok(())
}

/// Asks the listener of this machine.
pub(crate) fn ask(port: Port, node: &[IpAddr]) -> Result<Option<Crash>> {
    let listener = UnixStream::connect(port.path())?;
    listener.set_read_timeout(PATIENCE)?;
    serde_json::to_writer(&listener, node)?;
    listener.shutdown(Shutdown::Write)?;
    Ok(serde_json::from_reader(listener)?)
}
