//! The log of a run, which goes to standard error, to the world's log and to the debug file. It masks every
//! secret that it knows.

use fencelab_link::{LogLevel, World};

/// The minimum length of a secret that is masked. Shorter ones would match in too many words.
const SECRET_LENGTH_MIN: usize = 3;

/// The mask. Its width is fixed, so that it does not reveal the length of a secret.
const HIDDEN: &str = "********";

/// A fixed text at the end of some lines. It is never masked, because a gap in a known text would reveal the
/// secret.
pub(crate) const COMMUNITY_HINT: &str = "; a wrong community or version looks so";

/// The log of one run, with the secrets that it masks.
pub(crate) struct AgentLog<'a> {
    stream: &'a mut dyn FnMut(&str),
    stderr: String,
    /// The most verbose level that goes to standard error, or `None` if nothing does.
    stderr_threshold: Option<LogLevel>,
    threshold: LogLevel,
    debug_file: Option<String>,
    secrets: Vec<String>,
}

impl<'a> AgentLog<'a> {
    /// Creates a log that passes each warning and error to `stream` at once.
    pub(crate) fn new(stream: &'a mut dyn FnMut(&str)) -> Self {
        let threshold = LogLevel::Warning;
        Self {
            stream,
            stderr: String::new(),
            stderr_threshold: Some(threshold),
            threshold,
            debug_file: None,
            secrets: Vec::new(),
        }
    }

    /// Sets how much is logged. `quiet` keeps standard error empty, unless the level is above 0.
    pub(crate) fn set_verbosity(&mut self, level: u32, quiet: bool) {
        self.threshold = if level > 0 { LogLevel::Debug } else { LogLevel::Warning };
        self.stderr_threshold = (level > 0 || !quiet).then_some(self.threshold);
    }

    /// Writes everything to this file too.
    pub(crate) fn set_debug_file(&mut self, path: &str) {
        self.debug_file = Some(path.to_owned());
    }

    /// Masks this text in all later lines.
    pub(crate) fn hide(&mut self, secret: &str) {
        if secret.chars().count() >= SECRET_LENGTH_MIN && !self.secrets.iter().any(|known| known == secret) {
            self.secrets.push(secret.to_owned());
            // Longer secrets are masked first, so that no part remains of a secret that contains another.
            self.secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        }
    }

    /// Writes a line.
    pub(crate) fn write(&mut self, world: &mut dyn World, level: LogLevel, text: &str) {
        let wanted = level <= self.threshold;
        if !wanted && self.debug_file.is_none() && !tracing::enabled!(tracing::Level::DEBUG) {
            return;
        }
        let text = self.clean(text);
        tracing::debug!("{}: {text}", level.name());
        if let Some(path) = &self.debug_file {
            let now = world.now();
            let line = format!("{:>10.6} {}: {text}", now.as_secs_f64(), level.name());
            if let Err(error) = world.append_file(path, &line) {
                self.debug_file = None;
                self.write(world, LogLevel::Warning, &format!("debug file: {error}"));
            }
        }
        if wanted {
            world.log(level, &text);
        }
        if self.stderr_threshold.is_some_and(|stderr_threshold| level <= stderr_threshold) {
            let line = format!("{}: {text}\n", level.name());
            (self.stream)(&line);
            self.stderr.push_str(&line);
        }
    }

    /// Returns the text that went to standard error.
    pub(crate) fn into_stderr(self) -> String {
        self.stderr
    }

    /// Returns a text as one line, with all secrets masked.
    pub(crate) fn clean(&self, text: &str) -> String {
        if let Some(start) = text.strip_suffix(COMMUNITY_HINT) {
            return self.clean(start) + COMMUNITY_HINT;
        }
        let mut text = text.replace(|c: char| c.is_control(), " ");
        for secret in &self.secrets {
            if text.contains(secret.as_str()) {
                text = text.replace(secret.as_str(), HIDDEN);
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use fencelab_link::memory::MemoryWorld;

    use super::*;

    fn written(quiet: bool, level: u32) -> (String, String) {
        let mut world = MemoryWorld::new(0);
        let mut stream = |_: &str| ();
        let mut log = AgentLog::new(&mut stream);
        log.hide("hunter2");
        log.hide("hunter22");
        log.hide("on");
        log.set_verbosity(level, quiet);
        log.set_debug_file("debug");
        log.write(&mut world, LogLevel::Error, "no\nconnection for hunter22");
        log.write(&mut world, LogLevel::Debug, "asked");
        (log.into_stderr(), world.files()["debug"].clone())
    }

    #[test]
    fn secrets_are_hidden_and_lines_stay_lines() {
        let (stderr, file) = written(false, 0);
        assert_eq!(stderr, "ERROR: no connection for ********\n");
        assert_eq!(file, "  0.000000 ERROR: no connection for ********\n  0.000000 DEBUG: asked\n");
    }

    #[test]
    fn quiet_and_verbose() {
        assert_eq!(written(true, 0).0, "");
        assert_eq!(written(true, 1).0.lines().count(), 2, "verbose wins");
    }
}
