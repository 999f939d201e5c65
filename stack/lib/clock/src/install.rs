//! Installs the library, and tries it on sleep(1) before any agent depends on it.
//!
//! The test needs no limit in real time: the keeper notices a program that sleeps without the clock.

use std::collections::BTreeMap;
use std::error::Error;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::{Child, Command};

use crate::{Clock, ClockLibrary, Ungoverned, VirtualTime, start_program};

/// The compiled library. It is empty on a system for which there is none.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/preload.so"));
const SLEEP: Duration = Duration::from_secs(1000);

type Failure = Box<dyn Error + Send + Sync>;

impl ClockLibrary {
    /// Writes the library, and tries it on a program.
    ///
    /// # Errors
    /// This machine cannot run programs in virtual time.
    pub fn install() -> Result<Self, Ungoverned> {
        Self::install_from(LIBRARY)
    }

    fn install_from(code: &[u8]) -> Result<Self, Ungoverned> {
        let library = Self::unpack(code)?;
        self_test(&library)?;
        Ok(library)
    }
}

/// Checks that a program loads the library, passes it on, and sleeps in virtual time.
fn self_test(library: &ClockLibrary) -> Result<(), Ungoverned> {
    // The caller may be inside a runtime, where no other one can run.
    let result = std::thread::scope(|scope| {
        let test = std::thread::Builder::new().spawn_scoped(scope, || {
            let VirtualTime { clock, runtime } = VirtualTime::start(library, Duration::ZERO)?;
            runtime.block_on(sleep(&clock))
        })?;
        test.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    result.map_err(|why| Ungoverned::Unavailable(format!("its test with `sleep` failed: {why}")))
}

async fn sleep(clock: &Clock) -> Result<(), Failure> {
    let mut child = start_program(|| command(clock).spawn(), Child::id)?;
    let ended = clock.govern(child.id(), clock.timeout(2 * SLEEP, child.wait())).await;
    let governed = ended.and(clock.settle().await);
    let _ = child.start_kill();
    let output = child.wait_with_output().await?;

    let seconds = clock.now().as_secs();
    if governed.is_ok() && output.status.success() && seconds == SLEEP.as_secs() {
        return Ok(());
    }

    // The loader's message says more than the keeper can see.
    if let Some(line) = String::from_utf8_lossy(&output.stderr).lines().next() {
        return Err(line.into());
    }
    governed?;
    Err(format!("it ended after {seconds} of {} s with {}", SLEEP.as_secs(), output.status).into())
}

fn command(clock: &Clock) -> Command {
    let own_path = std::env::var("PATH").map(|path| format!(":{path}")).unwrap_or_default();
    let mut variables = BTreeMap::from([("PATH".to_owned(), format!("/usr/bin:/bin{own_path}"))]);
    clock.set_variables(&mut variables);

    let mut command = Command::new("/bin/sh");
    command.arg("-c").arg(format!("exec sleep {}", SLEEP.as_secs())).env_clear().envs(variables);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns why a library with this C source is refused.
    fn refusal(source: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("library.c"), source).unwrap();
        let mut compiler = std::process::Command::new("cc");
        compiler.args(["-shared", "-fPIC", "library.c", "-o", "library.so"]).current_dir(&folder);
        assert!(compiler.status().unwrap().success());

        let library = std::fs::read(folder.path().join("library.so")).unwrap();
        ClockLibrary::install_from(&library).unwrap_err().to_string()
    }

    #[test]
    fn a_library_that_does_not_load_is_refused_with_the_message_of_the_loader() {
        let why = refusal("extern int absent; int *address = &absent;");
        assert!(why.ends_with("undefined symbol: absent"), "{why}");
    }

    #[test]
    fn a_library_without_effect_is_refused() {
        let why = refusal("int unused;");
        assert!(why.contains("its test with `sleep` failed") && why.contains("ignores the virtual"), "{why}");
    }
}
