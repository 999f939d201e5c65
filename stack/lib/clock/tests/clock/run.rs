//! Starts a program on a new virtual clock, in the way in which the suites start an agent.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::task::Poll;
use std::time::Duration;

use fencelab_base::process::{KillOnDrop, adopt_orphans};
use fencelab_clock::{Clock, ClockLibrary, Ungoverned, VirtualTime, start_program};
use tokio::io::AsyncReadExt;
use tokio::process::Child;

/// The virtual time after which a program counts as hanging.
pub(crate) const BOUND: Duration = Duration::from_secs(100_000);
/// The real time after which a test fails. It only guards against hangs.
const HANG_LIMIT: Duration = Duration::from_secs(600);

/// The program that plays the scenes in `tests/programs/scenes.c`.
pub(crate) static SCENES: LazyLock<String> = LazyLock::new(|| compile("scenes", "-pthread -lrt -lutil"));
/// A program that cannot load the library.
pub(crate) static STATIC_PROGRAM: LazyLock<String> =
    LazyLock::new(|| compile("static", "-static -nostdlib -fno-stack-protector"));

/// Compiles a file of `tests/programs`, and returns the path of the result.
pub(crate) fn compile(name: &str, options: &str) -> String {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/programs/{name}.c"));
    // With nextest, other processes run the program meanwhile, so it is replaced in one step.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let draft = folder.path().join(name);
    let mut compiler = Command::new("cc");
    compiler.arg(source).args(options.split_whitespace()).arg("-o").arg(&draft).stderr(Stdio::piped());
    let child = start_program(|| compiler.spawn(), |child| Some(child.id())).expect("cc starts");
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let program = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("clock-{name}"));
    std::fs::rename(draft, &program).unwrap();
    program.display().to_string()
}

/// Runs a test with a new virtual clock.
pub(crate) fn with_clock<T>(test: impl AsyncFnOnce(&Clock) -> T) -> T {
    // Yama shows an ordinary user only the system calls of descendants. `fencelab` adopts orphans too.
    adopt_orphans().unwrap();
    let library = ClockLibrary::install().unwrap();
    let VirtualTime { clock, runtime } = VirtualTime::start(&library, Duration::ZERO).unwrap();
    runtime.block_on(async { tokio::time::timeout(HANG_LIMIT, test(&clock)).await.expect("the test hangs") })
}

/// Lets the keeper look several times. Call it inside the work that is governed: the two share a task, so each of the keeper's
/// pauses ends with a poll of the work.
pub(crate) async fn let_the_keeper_look() {
    let mut polls = 0..40;
    poll_fn(|_| if polls.next().is_some() { Poll::Pending } else { Poll::Ready(()) }).await;
}

/// Returns the whole environment of a program that follows this clock.
pub(crate) fn variables(clock: &Clock) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::from([("PATH".to_owned(), "/usr/bin:/bin".to_owned())]);
    clock.set_variables(&mut variables);
    variables
}

/// A program that has started. Its process group is killed when this is dropped.
pub(crate) struct Program {
    pub(crate) child: Child,
    group: KillOnDrop,
}

/// A run that the clock has governed.
#[derive(Debug)]
pub(crate) struct Run {
    /// The exit code, or `None` if the program has reached the bound or was killed.
    pub(crate) code: Option<i32>,
    pub(crate) output: String,
    pub(crate) at: Duration,
}

impl Program {
    pub(crate) fn start(clock: &Clock, words: &[&str]) -> Self {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).env_clear().envs(variables(clock)).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let child = start_program(|| tokio::process::Command::from(command).spawn(), Child::id).unwrap();
        Program { group: KillOnDrop::new(child.id()), child }
    }

    /// Governs the program until it ends. Its input stays open and silent, and its output must fit into a pipe.
    pub(crate) async fn finish(self, clock: &Clock) -> Result<Run, Ungoverned> {
        let Program { mut child, group } = self;
        let _input = child.stdin.take();
        let status = clock.govern(child.id(), clock.timeout(BOUND, child.wait())).await?;
        clock.settle().await?;
        drop(group);
        let mut output = String::new();
        child.stdout.take().unwrap().read_to_string(&mut output).await.unwrap();
        Ok(Run { code: status.and_then(|status| status.unwrap().code()), output, at: clock.now() })
    }
}

impl Run {
    /// Returns the output of a program that must have succeeded, and the whole seconds that it has taken.
    #[track_caller]
    pub(crate) fn success(&self) -> (&str, u64) {
        assert_eq!(self.code, Some(0), "{self:?}");
        (&self.output, self.at.as_secs())
    }
}

pub(crate) fn run(words: &[&str]) -> Result<Run, Ungoverned> {
    with_clock(async |clock| Program::start(clock, words).finish(clock).await)
}

pub(crate) fn shell(script: &str) -> Result<Run, Ungoverned> {
    run(&["sh", "-c", script])
}

/// Plays a scene. A space separates its name from its argument.
pub(crate) fn scene(words: &str) -> Result<Run, Ungoverned> {
    run(&Vec::from_iter([SCENES.as_str()].into_iter().chain(words.splitn(2, ' '))))
}

/// Checks that each of these scenes succeeds after so many seconds. A failure names all that do not.
#[track_caller]
pub(crate) fn assert_scenes_take(seconds: u64, names: &[&str]) {
    let is_right = |run: &Run| run.code == Some(0) && run.at.as_secs() == seconds;
    let runs = names.iter().map(|name| (name, scene(name)));
    let wrong = Vec::from_iter(runs.filter(|(_, run)| !run.as_ref().is_ok_and(is_right)));
    assert!(wrong.is_empty(), "{wrong:#?}");
}
