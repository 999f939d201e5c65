//! Writes each line of the log with the time, node and level that Pacemaker's lines have, so that the two can be merged.

use std::fmt;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The form of a line, such as `Mar 04 10:20:30.123 n1 fencelab-fenced[7] info: …`.
pub(crate) struct LogLineFormat {
    host: String,
}

impl LogLineFormat {
    pub(crate) fn for_this_node() -> Self {
        let names = nix::sys::utsname::uname();
        Self { host: names.map_or("localhost".to_owned(), |it| it.nodename().to_string_lossy().into_owned()) }
    }
}

impl<S, N> FormatEvent<S, N> for LogLineFormat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let level = match *event.metadata().level() {
            Level::ERROR => "error",
            Level::WARN => "warning",
            Level::INFO => "info",
            _ => "debug",
        };
        let now = jiff::ZonedDateTime::now();
        let time = now.strftime("%b %d %H:%M:%S%.3f");
        write!(writer, "{time} {} fencelab-fenced[{}] {level}: ", self.host, std::process::id())?;
        context.format_fields(writer.by_ref(), event)?;
        writeln!(writer)
    }
}
