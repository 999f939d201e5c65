//! Pseudo-terminals in place of serial ports. Any terminal program can open one by its path, close it, and
//! open it again.

mod presence;
mod watched;

use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use presence::ClientCounter;
use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{OptionalActions, QueueSelector, ioctl_tiocnxcl, tcflush, tcgetattr, tcsetattr};
use tokio::io::unix::AsyncFd;

pub use watched::register_fd;

/// The number of bytes that are read at once.
const READ_BYTES: usize = 4096;
/// More than a terminal holds, so that a client that goes on writing cannot keep a reader busy.
const WAITING_BYTES: usize = 1 << 17;

/// Both ends of a pseudo-terminal. Dropping it closes the terminal.
#[derive(Debug)]
pub struct Pty {
    path: PathBuf,
    /// The device's end.
    master: AsyncFd<OwnedFd>,
    /// The clients' end, which is kept open so that the terminal outlives its clients.
    slave: OwnedFd,
    presence: ClientCounter,
}

/// An event at the clients' end of a terminal.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PtyEvent {
    /// The first client has opened the terminal. Unread output is discarded, because it was meant for an
    /// earlier client.
    Came,
    /// The last client has closed it.
    Went,
    /// Bytes from a client. They come before the `Went` of the last one.
    Bytes(Vec<u8>),
}

impl Pty {
    /// Opens a new terminal with this speed in bits per second. It needs a tokio runtime.
    ///
    /// # Errors
    /// The system has no more pseudo-terminals.
    pub fn open(speed: u32) -> io::Result<Self> {
        let master =
            openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).map_err(|errno| {
                let error = io::Error::from(errno);
                let hint =
                    "check that /dev/pts is mounted and that some are left (/proc/sys/kernel/pty/nr and max)";
                io::Error::new(error.kind(), format!("{error}; {hint}"))
            })?;
        grantpt(&master)?;
        unlockpt(&master)?;
        let name = ptsname(&master, Vec::new())?;
        let path = Path::new(name.to_str().map_err(io::Error::other)?).to_owned();
        let slave = rustix::fs::open(&path, OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC, Mode::empty())?;
        rustix::io::ioctl_fionbio(&master, true)?;
        // It starts in raw mode, like an unconfigured port. Later it keeps the settings that a client has
        // left.
        let mut settings = tcgetattr(&slave)?;
        settings.make_raw();
        settings.set_speed(speed)?;
        tcsetattr(&slave, OptionalActions::Now, &settings)?;
        let presence = ClientCounter::watch(&path)?;
        Ok(Self { path, master: register_fd(master)?, slave, presence })
    }

    /// Returns the path that clients open.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the speed that the client has set, in bits per second. There are always 8 data bits and no
    /// parity.
    #[must_use]
    pub fn speed(&self) -> Option<u32> {
        Some(tcgetattr(&self.slave).ok()?.output_speed())
    }

    /// Waits for events and returns them in order. The list may be empty. Bytes are read only if `listens` is
    /// true.
    ///
    /// Only one caller may wait at a time. Cancelling the wait loses no event.
    ///
    /// # Errors
    /// The terminal cannot be read any more.
    pub async fn next(&self, listens: bool) -> io::Result<Vec<PtyEvent>> {
        let mut buffer = [0; READ_BYTES];
        let length = tokio::select! {
            biased;
            () = self.presence.changed() => 0,
            ready = self.master.readable(), if listens => {
                match ready?.try_io(|master| Ok(rustix::io::read(master, &mut buffer)?)) {
                    Ok(read) => read?,
                    Err(_would_block) => 0,
                }
            }
        };
        Ok(self.collect_events(buffer.get(..length).unwrap_or_default().to_vec(), listens))
    }

    /// Returns all that has happened by now, without waiting.
    #[must_use]
    pub fn take_waiting(&self) -> Vec<PtyEvent> {
        self.collect_events(self.read_waiting(), true)
    }

    fn read_waiting(&self) -> Vec<u8> {
        let (mut bytes, mut buffer) = (Vec::new(), [0; READ_BYTES]);
        while bytes.len() < WAITING_BYTES
            && let Ok(length @ 1..) = rustix::io::read(self.master.get_ref(), &mut buffer)
        {
            bytes.extend(buffer.iter().take(length));
        }
        bytes
    }

    /// Puts bytes that were read before in their place among the events.
    fn collect_events(&self, mut bytes: Vec<u8>, listens: bool) -> Vec<PtyEvent> {
        // A client opens the terminal before it writes, so that event must come before its bytes.
        let mut events = self.presence.take_events();
        let mut has_news = listens;
        while has_news && events.last() == Some(&PtyEvent::Went) && bytes.len() < WAITING_BYTES {
            // It may have written just before it left. Another one may come while that is read.
            bytes.extend(self.read_waiting());
            let later = self.presence.take_events();
            has_news = !later.is_empty();
            events.extend(later);
        }

        for event in &events {
            if *event == PtyEvent::Came {
                let _ = tcflush(&self.slave, QueueSelector::IFlush);
            } else {
                // A killed program may have left the terminal in exclusive mode.
                let _ = ioctl_tiocnxcl(&self.slave);
            }
        }

        let leaving = events.pop_if(|last| *last == PtyEvent::Went);
        events.extend((!bytes.is_empty()).then_some(PtyEvent::Bytes(bytes)));
        events.extend(leaving);
        events
    }

    /// Waits until the terminal accepts bytes, and returns how many it took. If the wait is cancelled,
    /// nothing was written.
    ///
    /// # Errors
    /// The terminal cannot be written any more.
    pub async fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            let mut ready = self.master.writable().await?;
            match ready.try_io(|master| Ok(rustix::io::write(master, bytes)?)) {
                Ok(written) => return written,
                Err(_would_block) => {}
            }
        }
    }
}
