//! Turns the latest CIB into the configuration of this node, and repeats that whenever its date rules may
//! give another result.

use anyhow::Result;
use fencelab_fenced::cib::Cib;
use fencelab_fenced::{Element, Input};
use jiff::{Timestamp, Zoned};

use crate::refusal::Refusal;

/// The time for which the last evaluation of a CIB stays valid.
enum Validity {
    Unread,
    /// It has rules about dates, which were evaluated in this second.
    Second(i64),
    Lasting,
}

/// The latest CIB, as the source of this node's configuration.
pub(crate) struct CibSource {
    root: Element,
    validity: Validity,
}

impl CibSource {
    pub(crate) fn new(root: Element) -> Self {
        let version = ["admin_epoch", "epoch"].map(|name| root.attribute(name).unwrap_or("?")).join(".");
        tracing::debug!("The CIB has the version {version}");
        Self { root, validity: Validity::Unread }
    }

    /// Returns the configuration, unless the last one is still valid.
    pub(crate) fn refresh(&mut self, node: &str) -> Result<Option<Input>> {
        match self.validity {
            Validity::Lasting => return Ok(None),
            Validity::Second(second) if second == Timestamp::now().as_second() => return Ok(None),
            Validity::Unread | Validity::Second(_) => {}
        }
        let now = Zoned::now();
        let cib = Cib::read_for(&self.root, &now, node)?;
        if cib.options.uses_watchdog {
            return Err(Refusal::Watchdog.into());
        }
        self.validity = if cib.depends_on_time {
            Validity::Second(now.timestamp().as_second())
        } else {
            Validity::Lasting
        };
        Ok(Some(Input::Configured(cib.configuration(node))))
    }
}
