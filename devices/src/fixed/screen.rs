//! Classifies the requests of a protocol with a fixed set of requests, for the guard.

use super::REQUEST_MAX;
use crate::screen::{Intent, Screen, Screened};

/// A function that returns the size, name and intent of the first request in some bytes, or `None` if it is
/// incomplete.
pub(crate) trait First:
    FnMut(&[u8]) -> Option<(usize, String, Intent)> + Clone + Send + 'static
{
}

impl<F: FnMut(&[u8]) -> Option<(usize, String, Intent)> + Clone + Send + 'static> First for F {}

pub(crate) fn of(first: impl First) -> Box<dyn Screen> {
    Box::new(Requests { first, input: Vec::new() })
}

/// A classifier that buffers a stream and cuts it into requests.
#[derive(Clone)]
struct Requests<F> {
    first: F,
    input: Vec<u8>,
}

impl<F: First> Screen for Requests<F> {
    fn requests(&mut self, bytes: &[u8]) -> Vec<Screened> {
        self.input.extend(bytes);
        let next = || {
            let too_long = (self.input.len() > REQUEST_MAX)
                .then(|| (self.input.len(), "a request that is too long".to_owned(), Intent::Unknown));
            let (size, name, intent) = (self.first)(&self.input).or(too_long)?;
            Some(Screened::new(self.input.drain(..size).collect(), name, intent))
        };
        std::iter::from_fn(next).collect()
    }

    fn copy(&self) -> Box<dyn Screen> {
        Box::new(self.clone())
    }
}
