//! One boot of a machine, as the drill sees it.

use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use crate::inside::{self, CommandOutput, NodeReply, NodeRequest};

/// How long an init may take to answer. It only guards against hangs.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The processes of a machine. Dropping it kills them, and returns when they have ended.
pub(super) struct NodeProcess {
    launcher: Child,
    replies: Receiver<Result<(), String>>,
    outputs: Receiver<CommandOutput>,
}

impl NodeProcess {
    pub(super) fn launch(hub: u32) -> io::Result<Self> {
        let mut command = inside::command(inside::LAUNCHER);
        command.arg(hub.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut launcher = command.spawn()?;

        let (reply_sender, replies) = mpsc::channel();
        let (output_sender, outputs) = mpsc::channel();
        if let Some(answers) = launcher.stdout.take() {
            thread::spawn(move || sort_answers(BufReader::new(answers), &reply_sender, &output_sender));
        }
        Ok(Self { launcher, replies, outputs })
    }

    /// Returns the id of a process that is in the machine's network.
    pub(super) fn id(&self) -> u32 {
        self.launcher.id()
    }

    /// Sends a request, and waits until it is done.
    pub(super) fn request(&mut self, request: &NodeRequest) -> io::Result<()> {
        // If the init has ended, its last answer says why.
        let _ = self.send(request);
        let reply = self.replies.recv_timeout(REPLY_TIMEOUT);
        reply
            .unwrap_or_else(|_| Err("the init process of a node does not answer".to_owned()))
            .map_err(io::Error::other)
    }

    /// Starts a script. [`Self::take_output`] returns its result.
    pub(super) fn begin_script(&mut self, script: &str) -> io::Result<()> {
        self.send(&NodeRequest::Run(script.to_owned()))
    }

    pub(super) fn take_output(&self) -> Option<CommandOutput> {
        self.outputs.try_recv().ok()
    }

    fn send(&mut self, request: &NodeRequest) -> io::Result<()> {
        let input = self.launcher.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
        input.write_all((serde_json::to_string(request)? + "\n").as_bytes())
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        // This closes the input of the init, which then ends.
        let _ = self.launcher.wait();
    }
}

fn sort_answers(
    answers: impl BufRead,
    replies: &Sender<Result<(), String>>,
    outputs: &Sender<CommandOutput>,
) {
    for line in answers.lines().map_while(Result::ok) {
        // A launcher that fails prints plain text. If nobody listens, the machine is being switched off.
        match serde_json::from_str(&line).unwrap_or(NodeReply::Failed(line)) {
            NodeReply::Done => drop(replies.send(Ok(()))),
            NodeReply::Failed(reason) => drop(replies.send(Err(reason))),
            NodeReply::Output(output) => drop(outputs.send(output)),
        }
    }
}
