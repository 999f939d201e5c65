//! Streams over a serial port of this machine.

use std::{
    io,
    os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd},
    time::{Duration, Instant},
};

use fencelab_wire::serial::{FlowControl, Line, Parity};
use nix::poll::PollFlags;
use rustix::{
    fs::{FlockOperation, Mode, OFlags, flock},
    io::Errno,
    termios::{
        ControlModes, InputModes, OptionalActions, QueueSelector, SpecialCodeIndex, ioctl_tiocexcl,
        ioctl_tiocnxcl, tcflush, tcgetattr, tcsetattr,
    },
};

use super::is_ready;
use crate::{LinkError, LinkTarget, ReadResult, StreamLink};

/// How long a send may make no progress.
const SEND_LIMIT: Duration = Duration::from_secs(20);

/// The number of bytes that are read at once.
const READ_BYTES: usize = 4_096;

/// An open serial port, which no other program can open meanwhile. Reading and writing never block.
#[derive(Debug)]
pub struct SerialPort {
    port: OwnedFd,
    target: LinkTarget,
}

/// A stream over a [`SerialPort`].
#[derive(Debug)]
pub(super) struct SerialStream {
    port: SerialPort,
    origin: Instant,
    buffer: Vec<u8>,
}

impl SerialPort {
    /// Opens and configures the port at the target's path. Earlier input is discarded.
    ///
    /// # Errors
    /// The port is missing, is not a serial line, may not be opened, is in use, or does not support these
    /// settings.
    pub fn open(target: &LinkTarget, line: &Line) -> Result<Self, LinkError> {
        // These flags avoid waiting for a carrier, and being hung up when it drops.
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let port = rustix::fs::open(target.host.as_str(), flags, Mode::empty())
            .map_err(|errno| not_opened(target, errno))?;
        tcgetattr(&port).map_err(|errno| no_terminal(target, errno))?;
        let port = Self { port, target: target.clone() };
        port.claim()?;
        port.set(line)?;
        tcflush(&port, QueueSelector::IFlush).map_err(|errno| port.failed(errno))?;
        Ok(port)
    }

    /// Takes the port for this process alone, with the terminal's exclusive mode and with a lock, which also
    /// binds root.
    fn claim(&self) -> Result<(), LinkError> {
        match flock(&self.port, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(Errno::WOULDBLOCK) => return Err(busy(&self.target)),
            Err(errno) => return Err(self.failed(errno)),
        }
        ioctl_tiocexcl(&self.port).map_err(|errno| self.failed(errno))
    }

    /// Applies the speed and the other settings of a line.
    ///
    /// # Errors
    /// The port does not support them.
    pub fn set(&self, line: &Line) -> Result<(), LinkError> {
        let mut settings = tcgetattr(self).map_err(|errno| self.failed(errno))?;
        settings.make_raw();
        let control = &mut settings.control_modes;
        control.remove(ControlModes::CSIZE | ControlModes::PARENB | ControlModes::PARODD);
        control.remove(ControlModes::CSTOPB | ControlModes::CRTSCTS);
        control.insert(ControlModes::CREAD | ControlModes::CLOCAL);
        control.insert(match line.data_bits {
            5 => ControlModes::CS5,
            6 => ControlModes::CS6,
            7 => ControlModes::CS7,
            _ => ControlModes::CS8,
        });
        control.insert(match line.parity {
            Parity::None => ControlModes::empty(),
            Parity::Odd => ControlModes::PARENB | ControlModes::PARODD,
            Parity::Even => ControlModes::PARENB,
        });
        control.set(ControlModes::CSTOPB, line.stop_bits > 1);
        control.set(ControlModes::CRTSCTS, line.flow == FlowControl::RtsCts);
        settings.input_modes.set(InputModes::IXON | InputModes::IXOFF, line.flow == FlowControl::XonXoff);
        // An empty read would look like the end of the stream.
        settings.special_codes[SpecialCodeIndex::VMIN] = 1;
        settings.special_codes[SpecialCodeIndex::VTIME] = 0;

        let unsupported = || LinkError::Unsupported {
            target: self.target.clone(),
            why: format!("the port cannot be set to {line}"),
        };
        settings.set_speed(line.speed).map_err(|_| unsupported())?;
        tcsetattr(&self.port, OptionalActions::Now, &settings).map_err(|_| unsupported())?;
        // The system silently ignores the settings that it does not support.
        let applied = tcgetattr(&self.port).map_err(|errno| self.failed(errno))?;
        if applied.output_speed() == line.speed { Ok(()) } else { Err(unsupported()) }
    }

    fn failed(&self, errno: Errno) -> LinkError {
        LinkError::Io { target: self.target.clone(), why: io::Error::from(errno).to_string() }
    }
}

impl AsFd for SerialPort {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.port.as_fd()
    }
}

impl AsRawFd for SerialPort {
    fn as_raw_fd(&self) -> RawFd {
        self.port.as_raw_fd()
    }
}

impl SerialStream {
    pub(super) fn open(target: &LinkTarget, line: &Line, origin: Instant) -> Result<Self, LinkError> {
        Ok(Self { port: SerialPort::open(target, line)?, origin, buffer: vec![0; READ_BYTES] })
    }

    fn wait(&self, events: PollFlags, until: Instant) -> Result<bool, LinkError> {
        is_ready(&self.port, events, until).map_err(|errno| self.port.failed(errno))
    }
}

impl StreamLink for SerialStream {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        let mut rest = bytes;
        while !rest.is_empty() {
            match rustix::io::write(&self.port, rest) {
                Ok(length) => rest = rest.get(length..).unwrap_or_default(),
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => {
                    if !self.wait(PollFlags::POLLOUT, Instant::now() + SEND_LIMIT)? {
                        let why = "the line takes no more bytes; does flow control hold it up?".to_owned();
                        return Err(LinkError::Io { target: self.port.target.clone(), why });
                    }
                }
                // The end shows at the next receive.
                Err(Errno::IO) => return Ok(()),
                Err(errno) => return Err(self.port.failed(errno)),
            }
        }
        Ok(())
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        let until = self.origin.checked_add(until).unwrap_or_else(|| Instant::now() + SEND_LIMIT);
        loop {
            let is_ready = self.wait(PollFlags::POLLIN, until)?;
            match rustix::io::read(&self.port, self.buffer.as_mut_slice()) {
                // The adapter was unplugged, or the other end of a pseudo-terminal was closed.
                Ok(0) | Err(Errno::IO | Errno::NXIO | Errno::NODEV) => return Ok(ReadResult::End),
                Ok(length) => {
                    return Ok(ReadResult::Bytes(self.buffer.get(..length).unwrap_or_default().to_vec()));
                }
                Err(Errno::AGAIN) if !is_ready => return Ok(ReadResult::Silence),
                Err(Errno::AGAIN | Errno::INTR) => {}
                Err(errno) => return Err(self.port.failed(errno)),
            }
        }
    }
}

impl Drop for SerialPort {
    fn drop(&mut self) {
        // Exclusive mode must be cleared, because a pseudo-terminal lives on after we close it.
        let _ = ioctl_tiocnxcl(&self.port);
    }
}

fn busy(target: &LinkTarget) -> LinkError {
    LinkError::Busy { target: target.clone(), why: "another program has the port open".to_owned() }
}

fn not_opened(target: &LinkTarget, errno: Errno) -> LinkError {
    let target = target.clone();
    match errno {
        Errno::NOENT | Errno::NXIO | Errno::NODEV => {
            let why = "there is no such port; `ls /dev/serial/by-id` shows adapters that are plugged in";
            LinkError::Unreachable { target, why: why.to_owned() }
        }
        Errno::ACCESS | Errno::PERM => {
            let why = "no permission; its group, mostly `dialout`, may open it";
            LinkError::Denied { target, why: why.to_owned() }
        }
        Errno::BUSY => busy(&target),
        errno => LinkError::Io { target, why: io::Error::from(errno).to_string() },
    }
}

fn no_terminal(target: &LinkTarget, errno: Errno) -> LinkError {
    let why = match errno {
        Errno::NOTTY => "it is no serial line".to_owned(),
        // This is the driver's error for a port without hardware.
        Errno::IO => "there is no hardware behind that port".to_owned(),
        errno => io::Error::from(errno).to_string(),
    };
    LinkError::Unsupported { target: target.clone(), why }
}
