//! The name of a program, for the reason why it runs in real time.

use std::fmt;
use std::sync::atomic::Ordering::SeqCst;

use crate::page::SharedName;

/// The name of a program. It is displayed in backticks, or as "a program" if it is not known.
#[derive(Clone, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub struct ProgramName(String);

impl ProgramName {
    pub(crate) fn of_process(process: u32) -> Self {
        std::fs::read_to_string(format!("/proc/{process}/comm")).unwrap_or_default().as_str().into()
    }

    pub(crate) fn read(shared: &SharedName) -> Self {
        let bytes = Vec::from_iter(shared.iter().map(|byte| byte.load(SeqCst)).take_while(|byte| *byte != 0));
        Self::from(&*String::from_utf8_lossy(&bytes))
    }
}

impl From<&str> for ProgramName {
    fn from(name: &str) -> Self {
        ProgramName(name.trim().to_owned())
    }
}

impl fmt::Display for ProgramName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.as_str() {
            "" => formatter.write_str("a program"),
            name => write!(formatter, "`{}`", name.escape_debug()),
        }
    }
}
