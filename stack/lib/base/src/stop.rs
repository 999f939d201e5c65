//! Lets one thread ask a run to end early.

use tokio::sync::watch;

/// A handle that asks a run to end early. All clones refer to the same run.
#[derive(Clone, Debug)]
pub struct StopHandle(watch::Sender<bool>);

impl Default for StopHandle {
    fn default() -> Self {
        StopHandle(watch::Sender::new(false))
    }
}

impl StopHandle {
    /// Asks the run to end. What it has found so far is still reported.
    pub fn request(&self) {
        self.0.send_replace(true);
    }

    /// Returns whether the run was asked to end.
    #[must_use]
    pub fn is_requested(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits until the run is asked to end. This needs no runtime.
    pub async fn wait(&self) {
        // The sender lives as long as `self`, so this only ends when it is asked.
        let _ = self.0.subscribe().wait_for(|asked| *asked).await;
    }
}
