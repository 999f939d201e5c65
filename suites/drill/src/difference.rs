//! The ways in which a drill is not about the user's cluster. With any, the cluster cannot pass.

/// Something that was dropped, guessed or not tried.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Difference {
    /// One or more sentences. They have no value from the configuration, because that may be a secret.
    pub(crate) what: String,
    /// How the user can remove it, if there is a way.
    pub(crate) advice: Option<String>,
    /// What must be true of the real cluster for the runs to hold, as the words after "if".
    pub(crate) condition: Option<String>,
}

impl Difference {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self { what: what.into(), advice: None, condition: None }
    }

    /// Returns a difference that comes from an input which is incomplete, or of an unusual moment.
    pub(crate) fn in_input(what: impl Into<String>) -> Self {
        Self::new(what).with_advice(
            "Pass corosync.conf and the complete CIB, saved while the cluster is in normal operation.",
        )
    }

    pub(crate) fn with_condition(self, condition: impl Into<String>) -> Self {
        Self { condition: Some(condition.into()), ..self }
    }

    pub(crate) fn with_advice(self, advice: impl Into<String>) -> Self {
        Self { advice: Some(advice.into()), ..self }
    }
}
