//! Decides what a walk requests next and when it stops, without any I/O or clock.

use std::collections::HashSet;

use super::private::PrivateSubtree;
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, PduKind, Value};

/// The position of a walk in its subtrees.
#[derive(Debug)]
pub(super) struct WalkCursor {
    /// The subtrees that are left, the last one first.
    remaining_roots: Vec<Oid>,
    root: Oid,
    /// The object after which the next request continues.
    at: Oid,
    /// Whether anything was found below `root`.
    found: bool,
    /// The objects read so far, if the device may return them in any order. The subtree ends when one
    /// repeats.
    seen: Option<HashSet<Oid>>,
    /// Whether `root` itself is being requested, because it has no objects below it.
    is_asking_root: bool,
    /// The number of objects in each request. 0 means one, by GetNext.
    repetitions: u16,
    pub(super) objects: u64,
    pub(super) objects_max: u64,
    pub(super) warnings: Vec<String>,
    /// The private subtrees below `root`.
    to_leave_out: Vec<PrivateSubtree>,
    /// The private subtrees that the device has and that were skipped.
    pub(super) left_out: Vec<PrivateSubtree>,
}

/// The next request of a walk.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct WalkRequest {
    pub(super) kind: PduKind,
    pub(super) object: Oid,
    /// The repetitions of a GetBulk.
    pub(super) repetitions: u16,
}

impl WalkCursor {
    /// Starts a walk of these subtrees. With `repetitions` 0, it requests one object at a time.
    pub(super) fn new(roots: &[Oid], repetitions: u16, objects_max: u64) -> Self {
        let mut remaining_roots: Vec<Oid> = roots.iter().rev().cloned().collect();
        let root = remaining_roots.pop().unwrap_or_else(|| Oid::from([1, 3, 6, 1]));
        Self {
            remaining_roots,
            at: root.clone(),
            to_leave_out: PrivateSubtree::under_root(&root),
            root,
            found: false,
            seen: None,
            is_asking_root: false,
            repetitions,
            objects: 0,
            objects_max,
            warnings: Vec::new(),
            left_out: Vec::new(),
        }
    }

    /// Makes the walk continue when the device returns an object out of order.
    pub(super) fn in_any_order(self) -> Self {
        Self { seen: Some(HashSet::new()), ..self }
    }

    /// Returns the subtrees that must not be recorded from the next response.
    pub(super) fn private_subtrees(&self) -> &[PrivateSubtree] {
        &self.to_leave_out
    }

    /// Returns the last object that was seen, or the root.
    pub(super) fn position(&self) -> &Oid {
        &self.at
    }

    /// Returns the next request.
    pub(super) fn next_request(&self) -> WalkRequest {
        let kind = match (self.is_asking_root, self.repetitions) {
            (true, _) => PduKind::Get,
            (false, 0) => PduKind::GetNext,
            (false, _) => PduKind::GetBulk,
        };
        WalkRequest { kind, object: self.at.clone(), repetitions: self.repetitions }
    }

    /// Halves the number of objects in a request. Returns whether that changed anything.
    pub(super) fn ask_less(&mut self) -> bool {
        let could_shrink = self.repetitions > 0;
        self.repetitions /= 2;
        could_shrink
    }

    /// Switches to one object at a time. Returns whether it was more before.
    pub(super) fn ask_for_one(&mut self) -> bool {
        std::mem::replace(&mut self.repetitions, 0) > 0
    }

    /// Handles a response, and returns whether the walk continues.
    pub(super) fn handle_response(&mut self, answer: &Pdu) -> bool {
        if answer.error != ErrorStatus::NO_ERROR {
            return self.handle_error(answer.error);
        }
        if answer.bindings.is_empty() {
            self.warn("the device's answer contains no object");
            return self.end_of_subtree();
        }
        for Binding { object, value } in &answer.bindings {
            if self.is_asking_root {
                self.objects += u64::from(*object == self.root && !value.is_exception());
                return self.next_subtree();
            }
            if *value == Value::EndOfMibView || value.is_exception() || !object.starts_with(&self.root) {
                return self.end_of_subtree();
            }
            // A device that repeats an object or goes backwards would keep the walk going endlessly.
            let is_known = match &mut self.seen {
                Some(seen) => !seen.insert(object.clone()),
                // If the very first answer is the root itself, that gets its own warning below.
                None => *object <= self.at && (self.found || *object != self.at),
            };
            if is_known {
                let hint = if self.seen.is_some() {
                    ""
                } else {
                    "; add --any-order to continue, as snmpwalk -Cc does"
                };
                self.warn(&format!(
                    "the device went back to the earlier object {object}, so the walk of this subtree \
                     stops here to avoid an endless loop{hint}"
                ));
                return self.next_subtree();
            }
            if *object == self.at {
                self.warn(
                    "the device returned the same object instead of the next one, so the walk of this \
                     subtree stops",
                );
                return self.next_subtree();
            }
            self.found = true;
            if let Some(left_out) = self.to_leave_out.iter().find(|subtree| object.starts_with(&subtree.root))
            {
                // Jump past the private subtree, and ignore the rest of this response.
                self.at = left_out.end();
                self.left_out.push(left_out.clone());
                return true;
            }
            self.at = object.clone();
            self.objects += 1;
            if self.objects >= self.objects_max {
                self.warn(&format!("the walk stopped at the limit of {} objects", self.objects));
                return false;
            }
        }
        true
    }

    /// Handles a response with an error, and returns whether the walk continues.
    fn handle_error(&mut self, error: ErrorStatus) -> bool {
        match error {
            // The end of the view in SNMPv1 (RFC 1157, 4.1.3).
            ErrorStatus::NO_SUCH_NAME => self.end_of_subtree(),
            ErrorStatus::TOO_BIG if !self.is_asking_root && self.repetitions > 0 => {
                self.ask_less();
                true
            }
            other => {
                self.warn(&format!(
                    "the device refused to continue: {other}; the walk of this subtree stops"
                ));
                self.next_subtree()
            }
        }
    }

    /// Abandons the subtree for an external reason. Returns whether another one is left.
    pub(super) fn give_up(&mut self, why: &str) -> bool {
        self.warn(why);
        self.next_subtree()
    }

    /// Ends the subtree. If it was empty, the root may itself be an object, so that is requested first.
    fn end_of_subtree(&mut self) -> bool {
        if self.found || self.is_asking_root {
            return self.next_subtree();
        }
        self.is_asking_root = true;
        self.at = self.root.clone();
        true
    }

    /// Moves on to the next subtree. Returns false if none is left.
    fn next_subtree(&mut self) -> bool {
        let Some(next) = self.remaining_roots.pop() else { return false };
        self.root = next.clone();
        self.to_leave_out = PrivateSubtree::under_root(&next);
        self.at = next;
        self.found = false;
        self.is_asking_root = false;
        true
    }

    fn warn(&mut self, what: &str) {
        self.warnings.push(format!("after {}: {what}", self.at));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn oid(text: &str) -> Oid {
        text.parse().unwrap()
    }

    fn answer(objects: &[&str]) -> Pdu {
        let bindings = objects.iter().map(|object| Binding { object: oid(object), value: Value::Integer(1) });
        Pdu::new(PduKind::Response, 1, bindings.collect())
    }

    fn cursor(roots: &[&str], repetitions: u16) -> WalkCursor {
        let roots: Vec<Oid> = roots.iter().map(|root| oid(root)).collect();
        WalkCursor::new(&roots, repetitions, 1000)
    }

    #[test]
    fn a_walk_goes_on_behind_the_last_object_until_the_subtree_ends() {
        let mut cursor = cursor(&["1.3.6.1", "1.3.7"], 2);
        assert!(cursor.handle_response(&answer(&["1.3.6.1.1", "1.3.6.1.2"])));
        let question = WalkRequest { kind: PduKind::GetBulk, object: oid("1.3.6.1.2"), repetitions: 2 };
        assert_eq!(cursor.next_request(), question);
        assert!(cursor.handle_response(&answer(&["1.3.6.1.3", "1.3.6.2"])), "another subtree is left");
        assert_eq!(cursor.next_request().object, oid("1.3.7"));
        assert!(cursor.handle_response(&answer(&["1.4"])), "perhaps the root is an object");
        assert_eq!(cursor.next_request().kind, PduKind::Get);
        assert!(!cursor.handle_response(&answer(&["1.3.7"])));
        assert_eq!((cursor.objects, cursor.warnings.len()), (4, 0));
    }

    #[test]
    fn a_device_that_goes_back_or_in_a_ring_is_left() {
        for objects in [&["1.3.6.1.5", "1.3.6.1.4"][..], &["1.3.6.1.5", "1.3.6.1.5"], &["1.3.6.1"]] {
            let mut cursor = cursor(&["1.3.6.1"], 10);
            assert!(!cursor.handle_response(&answer(objects)), "{objects:?}");
            assert_eq!(cursor.warnings.len(), 1, "{objects:?}");
        }
    }

    #[test]
    fn objects_in_any_order_are_read_until_one_comes_again() {
        let mut cursor = cursor(&["1.3.6.1"], 10).in_any_order();
        assert!(cursor.handle_response(&answer(&["1.3.6.1.1", "1.3.6.1.4", "1.3.6.1.3"])));
        assert_eq!(cursor.next_request().object, oid("1.3.6.1.3"));
        assert!(cursor.handle_response(&answer(&["1.3.6.1.5"])));
        assert!(!cursor.handle_response(&answer(&["1.3.6.1.4"])));
        assert_eq!((cursor.objects, cursor.warnings.len()), (4, 1));
    }

    #[test]
    fn processes_are_left_out_unless_they_are_asked_for() {
        let before = "1.3.6.1.2.1.25.4.1.0";
        let process = "1.3.6.1.2.1.25.4.2.1.5.77";
        let after = "1.3.6.1.2.1.25.5.1.1.1.1";
        let mut cursor = cursor(&["1.3.6.1", "1.3.6.1.2.1.25.4.2.1.5"], 10);
        assert!(cursor.handle_response(&answer(&[before, process])));
        assert_eq!(cursor.next_request().object, oid("1.3.6.1.2.1.25.4.3"));
        assert!(cursor.handle_response(&answer(&[after])));
        assert!(cursor.handle_response(&answer(&["1.4"])), "another subtree is left");
        assert_eq!(cursor.private_subtrees().len(), PrivateSubtree::under_root(&oid("1.3.6.1")).len() - 1);
        assert!(cursor.handle_response(&answer(&[process])));
        assert_eq!((cursor.objects, cursor.left_out.len(), cursor.warnings.len()), (3, 1, 0));
        assert!(cursor.left_out[0].to_string().ends_with("--walk 1.3.6.1.2.1.25.4.2 to record it"));
    }

    #[test]
    fn the_limit_of_objects_holds() {
        let mut cursor = WalkCursor::new(&[oid("1.3")], 5, 2);
        assert!(!cursor.handle_response(&answer(&["1.3.1", "1.3.2", "1.3.3"])));
        assert_eq!(cursor.objects, 2);
        let mut cursor = WalkCursor::new(&[oid("1.3")], 5, 3);
        assert!(cursor.handle_response(&answer(&["1.3.1", "1.3.2"])), "a step below it");
    }

    #[test]
    fn errors_end_a_subtree_or_ask_for_less() {
        let refusal = |error| Pdu { error, ..answer(&[]) };
        let mut bulk = cursor(&["1.3"], 8);
        assert!(bulk.handle_response(&refusal(ErrorStatus::TOO_BIG)));
        assert_eq!(bulk.next_request().repetitions, 4);
        assert!((0..3).all(|_| bulk.ask_less()) && !bulk.ask_less());
        assert_eq!(bulk.next_request().kind, PduKind::GetNext);
        assert!(!bulk.handle_response(&refusal(ErrorStatus::TOO_BIG)));
        let mut v1 = cursor(&["1.3"], 0);
        assert!(v1.handle_response(&answer(&["1.3.1"])));
        assert!(!v1.handle_response(&refusal(ErrorStatus::NO_SUCH_NAME)));
        assert_eq!(v1.warnings, [""; 0], "this is how SNMPv1 ends");
        let mut broken = cursor(&["1.3"], 0);
        assert!(!broken.handle_response(&refusal(ErrorStatus::GEN_ERR)));
        assert_eq!(broken.warnings.len(), 1);
    }
}
