//! Ends work early: at a deadline, or on request.

use std::time::Instant;

pub use fencelab_base::stop::StopHandle;

/// The point at which playing cases ends: a deadline or a request. An agent that still runs then is killed,
/// and its case proves nothing.
#[derive(Clone, Debug)]
pub(crate) struct CaseCutoff {
    /// `None` if there is no time limit.
    deadline: Option<Instant>,
    stop: StopHandle,
    /// A second reason to end, which concerns only this work.
    local_stop: StopHandle,
}

impl CaseCutoff {
    pub(crate) fn new(deadline: Option<Instant>, stop: &StopHandle) -> Self {
        CaseCutoff { deadline, stop: stop.clone(), local_stop: StopHandle::default() }
    }

    /// Ends this work now, without interrupting the run that it belongs to.
    pub(crate) fn end(&self) {
        self.local_stop.request();
    }

    pub(crate) fn is_over(&self) -> bool {
        self.stop.is_requested()
            || self.local_stop.is_requested()
            || self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Waits for the end.
    pub(crate) async fn wait(&self) {
        let time = tokio::time::sleep_until(self.deadline.unwrap_or_else(Instant::now).into());
        tokio::select! {
            () = self.stop.wait() => {}
            () = self.local_stop.wait() => {}
            () = time, if self.deadline.is_some() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn at_its_time_or_when_asked() {
        let stop = StopHandle::default();
        let open = CaseCutoff::new(None, &stop);
        let timed = CaseCutoff::new(Some(Instant::now() + Duration::from_millis(5)), &stop);
        assert!(!open.is_over() && !timed.is_over());
        timed.wait().await;
        assert!(tokio::time::timeout(Duration::from_millis(20), open.wait()).await.is_err());
        let ended = CaseCutoff::new(None, &stop);
        ended.end();
        ended.wait().await;
        assert!(ended.is_over() && !open.is_over() && !stop.is_requested());
        stop.request();
        open.wait().await;
        assert!(open.is_over() && timed.is_over());
    }
}
