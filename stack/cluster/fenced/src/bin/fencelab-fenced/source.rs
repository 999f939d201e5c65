//! Turns the latest CIB into the configuration of this node, and repeats that whenever its date rules may
//! give another result.

use anyhow::Result;
use fencelab_fenced::cib::FencingCib;
use fencelab_fenced::{Element, FencerInput, PacemakerRelease};
use jiff::{Timestamp, ZonedDateTime};

use crate::refusal::RefusalToRun;

/// The time for which the last evaluation of a CIB stays valid.
enum CibValidity {
    Unread,
    /// It has rules about dates, which were evaluated in this second.
    Second(i64),
    Lasting,
}

/// The latest CIB, as the source of this node's configuration.
pub(crate) struct CibSource {
    root: Element,
    validity: CibValidity,
}

impl CibSource {
    pub(crate) fn new(root: Element) -> Self {
        let version = ["admin_epoch", "epoch"].map(|name| root.attribute(name).unwrap_or("?")).join(".");
        tracing::debug!("The CIB has the version {version}");
        Self { root, validity: CibValidity::Unread }
    }

    /// Returns the configuration, unless the last one is still valid.
    pub(crate) fn refresh(&mut self, node: &str) -> Result<Option<FencerInput>> {
        match self.validity {
            CibValidity::Lasting => return Ok(None),
            CibValidity::Second(second) if second == Timestamp::now().as_second() => return Ok(None),
            CibValidity::Unread | CibValidity::Second(_) => {}
        }
        let now = ZonedDateTime::now();
        let cib = FencingCib::read_for(&self.root, &now, node)?;
        if cib.options.uses_watchdog {
            return Err(RefusalToRun::Watchdog.into());
        }
        if cib.options.version.is_too_new && matches!(self.validity, CibValidity::Unread) {
            tracing::warn!(
                "The version of Pacemaker ({}) is not known, so the CIB is read as {} reads it",
                cib.options.version.name,
                PacemakerRelease::NEWEST
            );
        }
        self.validity = if cib.depends_on_time {
            CibValidity::Second(now.timestamp().as_second())
        } else {
            CibValidity::Lasting
        };
        Ok(Some(FencerInput::Configured(cib.configuration(node))))
    }
}
