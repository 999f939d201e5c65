//! Proves that a known bug of ClusterLabs' library has caused a failing run.
//!
//! The run must have reached the statement of the bug, it must show what the bug does, and its case must
//! pass without the bug's trigger.

use fencelab_devices::Power;

use super::diagnosis::FailingRun;
use crate::model::call_detail::{AddressForm, CallDetail};
use crate::model::case::Case;
use crate::model::condition::Condition;
use crate::model::excuse::LibraryBug;
use crate::model::flag;
use crate::model::harm::Symptom;
use crate::model::run::DeviceRequest;
use crate::model::source_report::{LineEvidence, SourcePlace};

/// Where a bug is, and how to show that it has acted.
struct BugProof {
    bug: LibraryBug,
    file: &'static str,
    function: &'static str,
    /// A name or a text in its statement.
    word: &'static str,
    has_acted: fn(&FailingRun<'_>, &[Condition]) -> bool,
}

const PROOFS: [BugProof; 7] = [
    BugProof {
        bug: LibraryBug::AnyPlugOn,
        file: "fencing.py",
        function: "get_multi_power_fn",
        word: "plug_status",
        has_acted: stops_at_first_plug_that_is_on,
    },
    BugProof {
        bug: LibraryBug::FalseFlagIsSet,
        file: "fencing.py",
        function: "_parse_input_stdin",
        word: "0",
        has_acted: takes_false_flag_for_set,
    },
    BugProof {
        bug: LibraryBug::TelnetIgnoresFamily,
        file: "fencing.py",
        function: "_login_telnet",
        word: "--telnet-path",
        has_acted: |failing, conditions| {
            !failing.run.requests.is_empty()
                && passes_without(failing, conditions, |it| {
                    matches!(it, Condition::Call(CallDetail::Only(_)))
                })
        },
    },
    BugProof {
        bug: LibraryBug::SnmpWithIpv6,
        file: "fencing_snmp.py",
        function: "prepare_cmd",
        word: "--ip",
        has_acted: |failing, conditions| {
            let is_about_address = |condition: &Condition| {
                matches!(condition, Condition::Call(CallDetail::Address(_) | CallDetail::Only(_)))
            };
            failing.case.details.contains(&CallDetail::Address(AddressForm::Ipv6))
                && failing.breach.symptom == Some(Symptom::Fails)
                && !failing.run.made_contact
                && passes_without(failing, conditions, is_about_address)
        },
    },
    BugProof {
        bug: LibraryBug::SnmpSecretInCommand,
        file: "fencing_snmp.py",
        function: "prepare_cmd",
        word: "quote_for_run",
        // Every call triggers this bug, so the proof is that the secret is only beside the library's flags.
        has_acted: |failing, _| leaks_only_beside(failing, &[" -Oeqn "]),
    },
    BugProof {
        bug: LibraryBug::LogsConsolePassword,
        file: "fencing.py",
        function: "send",
        word: "debug",
        has_acted: |failing, conditions| {
            let is_verbose = |condition: &Condition| matches!(condition, Condition::Option(name, _) if name.starts_with("verbose") || name.starts_with("debug"));
            leaks_only_beside(failing, &["Sent: ", "Received: "])
                && passes_without(failing, conditions, is_verbose)
        },
    },
    BugProof {
        bug: LibraryBug::ConsoleNeedsUtf8,
        file: "fencing.py",
        function: "read_nonblocking",
        word: "read_nonblocking",
        has_acted: |failing, conditions| {
            let stderr = &failing.run.stderr;
            failing.breach.symptom == Some(Symptom::Crashes)
                && stderr.contains("in read_nonblocking")
                && stderr.contains("UnicodeDecodeError")
                && passes_without(failing, conditions, Condition::is_fault)
        },
    },
];

/// Returns the bug that has caused a failing run, and its line. `conditions` are all those of the case.
pub(super) fn prove(failing: &FailingRun<'_>, conditions: &[Condition]) -> Option<(LibraryBug, SourcePlace)> {
    PROOFS.iter().find_map(|proof| {
        let place = reached_statement(failing, proof)?;
        (proof.has_acted)(failing, conditions).then_some((proof.bug, place))
    })
}

fn reached_statement(failing: &FailingRun<'_>, proof: &BugProof) -> Option<SourcePlace> {
    let sources = &failing.executor.subject().followed()?.sources;
    let trace = failing.run.trace()?;
    // The name of a template has its ending twice.
    let file = sources.files().find(|file| file.name().starts_with(proof.file))?;

    let (index, _) = file.statements.iter().enumerate().rfind(|(index, statement)| {
        statement.function.as_deref() == Some(proof.function)
            && statement.texts.iter().chain(&statement.names).any(|word| word == proof.word)
            && trace.reaches(file.point(*index))
    })?;
    sources.place(file.point(index), LineEvidence::ControlCase)
}

/// Returns whether the case has such conditions, and passes once they are taken away.
fn passes_without(
    failing: &FailingRun<'_>,
    conditions: &[Condition],
    is_trigger: fn(&Condition) -> bool,
) -> bool {
    let triggers = conditions.iter().filter(|condition| is_trigger(condition));
    let control = triggers.fold(failing.case.clone(), |case, trigger| failing.without(&case, trigger));
    control != *failing.case && failing.passing_run(&control).is_some()
}

fn stops_at_first_plug_that_is_on(failing: &FailingRun<'_>, _: &[Condition]) -> bool {
    let FailingRun { case, run, .. } = *failing;
    let ordered = Vec::from_iter(run.requests.iter().flat_map(DeviceRequest::orders).map(|(_, plug)| plug));
    let passes_alone = |plug: &String| {
        let alone = Case { plug: plug.clone(), also: Vec::new(), power: Power::Off, ..case.clone() };
        failing.passing_run(&alone).is_some()
    };
    matches!(failing.breach.symptom, Some(Symptom::FalseOn | Symptom::StaysOff))
        && !case.also.is_empty()
        // The library switches all plugs or none. An agent that switches some has a bug of its own.
        && (ordered.is_empty() || case.plugs().all(|plug| ordered.contains(&plug.as_str())))
        && case.plugs().any(|plug| run.target.state_at(plug, run.ended) == Some(Power::On))
        && case.plugs().all(passes_alone)
}

/// The case must pass without its false flags.
fn takes_false_flag_for_set(failing: &FailingRun<'_>, conditions: &[Condition]) -> bool {
    use crate::model::call_detail::TlsOption::{Insecure, InsecureFalse, InsecureZero};

    let parameters = &failing.executor.subject().metadata.parameters;
    let (mut absent, mut set) = (failing.case.clone(), failing.case.clone());
    for condition in conditions {
        match condition {
            Condition::Call(detail @ CallDetail::Tls(InsecureZero | InsecureFalse)) => {
                absent.details.remove(detail);
                set.details.insert(CallDetail::Tls(Insecure));
            }
            Condition::Option(name, value)
                if flag::parse(value) == Some(false)
                    && parameters.get(name).is_some_and(|parameter| parameter.kind == "boolean") =>
            {
                absent.options.remove(name);
                set.options.insert(name.clone(), flag::usual_word(true).to_owned());
            }
            _ => {}
        }
    }

    // Without `ssl_insecure`, the right result is a refusal before the first request, which passes no check.
    let is_right_without_flags = || match failing.breach.symptom {
        Some(Symptom::IgnoresOption) if failing.run.exit.is_success() => failing
            .play(&absent)
            .is_some_and(|played| !played.run.made_contact || (failing.judge)(&absent, &played).is_none()),
        _ => failing.passing_run(&absent).is_some(),
    };

    absent != *failing.case && is_right_without_flags() && {
        // A true flag may make the lab serve another endpoint, so only a success can be compared.
        !failing.run.exit.is_success()
            || failing.play(&set).is_some_and(|played| played.run.exit.is_success())
    }
}

/// Returns whether the breach is a leak, and each line or command with the secret has one of these words.
fn leaks_only_beside(failing: &FailingRun<'_>, words: &[&str]) -> bool {
    let run = failing.run;
    let commands = Vec::from_iter(run.children.iter().flatten().map(|command| command.join(" ")));
    let records = log_records(&run.stderr);
    let lines = run.stdout.lines().chain(records.iter().chain(&commands).map(String::as_str));
    let mut leaks = lines.filter(|line| crate::check::no_leak::has_secret(line, &run.secret)).peekable();

    matches!(failing.breach.symptom, Some(Symptom::SecretInArguments | Symptom::SecretInOutput))
        && leaks.peek().is_some()
        && leaks.all(|line| words.iter().any(|word| line.contains(word)))
}

/// Splits a log into its lines, but keeps together those of one answer of a console.
fn log_records(log: &str) -> Vec<String> {
    const LEVELS: [&str; 4] = ["DEBUG:", "INFO:", "WARNING:", "ERROR:"];

    let mut records: Vec<String> = Vec::new();
    for line in log.lines() {
        match records.last_mut() {
            Some(last) if last.contains("Received: ") && !LEVELS.iter().any(|level| line.contains(level)) => {
                *last += line
            }
            _ => records.push(line.to_owned()),
        }
    }
    records
}
