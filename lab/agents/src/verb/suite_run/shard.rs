//! Parses `--shard`, which says what part of the work this machine does.

/// A job scheduler that numbers its machines in environment variables.
struct JobScheduler {
    index: &'static str,
    /// The number of the first machine.
    first: FirstIndex,
    /// The variable with the number of machines. Without one, the user must give that number.
    count: Option<&'static str>,
}

/// The number that a scheduler gives its first machine: a fixed one, or that in a variable.
enum FirstIndex {
    Number(u32),
    Variable(&'static str),
}

const SCHEDULERS: [JobScheduler; 3] = [
    // An Indexed Job of Kubernetes.
    JobScheduler { index: "JOB_COMPLETION_INDEX", first: FirstIndex::Number(0), count: None },
    // A job array of Slurm.
    JobScheduler {
        index: "SLURM_ARRAY_TASK_ID",
        first: FirstIndex::Variable("SLURM_ARRAY_TASK_MIN"),
        count: Some("SLURM_ARRAY_TASK_COUNT"),
    },
    // `parallel:` of GitLab.
    JobScheduler { index: "CI_NODE_INDEX", first: FirstIndex::Number(1), count: Some("CI_NODE_TOTAL") },
];

/// Reads `2/8`, the second of eight parts; `auto` and `auto/8` take the number of the part from the scheduler.
pub(crate) fn parse(text: &str) -> Result<(u32, u32), String> {
    parse_with(text, &|name| std::env::var(name).ok())
}

fn parse_with(text: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<(u32, u32), String> {
    let (part, count) = match text.split_once('/') {
        Some((part, count)) => (part, Some(count)),
        None => (text, None),
    };
    let shard = match part {
        "auto" => from_scheduler(count, variable)?,
        part => (part.parse().ok(), count.and_then(|count| count.parse().ok())),
    };
    match shard {
        (Some(part), Some(count)) if (1..=count).contains(&part) => Ok((part, count)),
        _ => Err(String::from("write K/N for part K of N (for example 1/4), or `auto`")),
    }
}

/// Returns the shard that the scheduler assigns, counted from 1, and the number of shards.
///
/// `count` is the N of `auto/N`. The shard is `None` if it cannot be computed from the scheduler's variables.
fn from_scheduler(
    count: Option<&str>,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<(Option<u32>, Option<u32>), String> {
    let number = |name: &str| variable(name)?.parse::<u32>().ok();
    // GitLab sets only the total where a job is not divided.
    let is_in_use = |scheduler: &&JobScheduler| {
        variable(scheduler.index).is_some() || scheduler.count.and_then(number) == Some(1)
    };
    let Some(scheduler) = SCHEDULERS.iter().find(is_in_use) else {
        let names = SCHEDULERS.map(|scheduler| scheduler.index).join(", ");
        return Err(format!(
            "`auto` needs a part number from the CI system, but none of {names} is set; write K/N instead"
        ));
    };
    let first = match scheduler.first {
        FirstIndex::Number(first) => Some(first),
        FirstIndex::Variable(name) => number(name),
    };
    let count = match count {
        Some(count) => count.parse().ok(),
        None => scheduler.count.and_then(number),
    };
    if count.is_none() {
        let index = scheduler.index;
        return Err(format!(
            "{index} is set, but not the number of parts; write auto/N, where N is the number of parts"
        ));
    }
    // A job without an index is not divided, so this is its first part.
    let Some(index) = number(scheduler.index) else { return Ok((Some(1), count)) };
    Ok((first.and_then(|first| index.checked_sub(first)?.checked_add(1)), count))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_one_of_its_number() {
        assert_eq!(parse("1/1"), Ok((1, 1)));
        assert_eq!(parse("8/8"), Ok((8, 8)));
        for wrong in ["0/1", "2/1", "1/0", "1", "a/b", "-1/2"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn schedulers_number_their_machines() {
        let with = |text: &str, variables: &[(&str, &str)]| {
            parse_with(text, &|name| {
                variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
            })
        };
        let slurm =
            [("SLURM_ARRAY_TASK_ID", "12"), ("SLURM_ARRAY_TASK_MIN", "10"), ("SLURM_ARRAY_TASK_COUNT", "4")];
        assert_eq!(with("auto", &slurm), Ok((3, 4)));
        assert_eq!(with("auto", &[("CI_NODE_INDEX", "2"), ("CI_NODE_TOTAL", "5")]), Ok((2, 5)));
        assert_eq!(with("auto", &[("CI_NODE_TOTAL", "1")]), Ok((1, 1)));
        assert_eq!(with("auto/8", &[("JOB_COMPLETION_INDEX", "0")]), Ok((1, 8)));
        assert!(with("auto", &[("JOB_COMPLETION_INDEX", "0")]).unwrap_err().contains("auto/N"));
        assert!(with("auto/2", &[("JOB_COMPLETION_INDEX", "2")]).is_err(), "there is no third part of two");
        assert!(with("auto", &[]).unwrap_err().contains("CI_NODE_INDEX"));
    }
}
