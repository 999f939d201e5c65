//! The properties that a correct resource agent has.

use serde::{Deserialize, Serialize};

named_enum! {
    /// A rule that a resource agent must follow. The most severe comes first.
    #[derive(Deserialize, Serialize)]
    pub enum OcfProperty {
        NoFalseStop = "no-false-stop", "After a successful stop, nothing of the service is left.";
        NoFalseStopped = "no-false-stopped", "A monitor does not report a running service as stopped.";
        NoFalseRunning = "no-false-running", "A monitor does not report a dead service as running.";
        NoFalseStart = "no-false-start", "After a successful start or reload, the service runs.";
        SparesOthers = "spares-others", "No action kills a process that is not part of the service.";
        MonitorChangesNothing = "monitor-changes-nothing", "A monitor neither starts, stops nor restarts the service.";
        Repeatable = "repeatable", "Without trouble, start, stop, promote and demote succeed, however often they are called.";
        Recovers = "recovers", "After a crash, a killed action or concurrent actions, a stop and then a start succeed.";
        EndsInTime = "ends-in-time", "Each action ends within the timeout that it is given.";
        ExitCodes = "exit-codes", "Each action has the exit code that the standard gives it.";
        Metadata = "metadata", "The metadata is complete and well-formed.";
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_manual_lists_each_property() {
        for property in super::OcfProperty::ALL {
            let row = format!("| `{property}` | {} |", property.meaning());
            assert!(include_str!("../../../../docs/cluster/resource-agents.md").contains(&row), "{property}");
        }
    }
}
