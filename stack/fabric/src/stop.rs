//! Lets the caller end a benchmark early.

use std::fmt;
use std::sync::Arc;

/// A signal that a benchmark should end early. The default never signals.
#[derive(Clone, Default)]
pub struct BenchStop(Option<Arc<dyn Fn() -> bool + Send + Sync>>);

impl BenchStop {
    /// Creates a signal from a function, which is called several times a second.
    pub fn when(is_asked: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(is_asked)))
    }

    /// Returns whether the benchmark should end now.
    #[must_use]
    pub fn is_asked(&self) -> bool {
        self.0.as_ref().is_some_and(|is_asked| is_asked())
    }
}

impl fmt::Debug for BenchStop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BenchStop({})", self.is_asked())
    }
}
