use super::*;

/// Parses requests such as `show 4 ~show 3; !off 4 ~off 3`. After `~` stands the recorded request, if it is another.
///
/// `!` marks a command, `>` a line that leads to another menu, `=` a write that `status` sends too, and `?` an answer that was borrowed.
fn call(requests: &str) -> Vec<SentRequest> {
    let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
    let parse = |line: &str| {
        let marks = String::from_iter(line.trim().chars().take_while(|it| "!>=?".contains(*it)));
        let line = line.trim().trim_start_matches(['!', '>', '=', '?']);
        let (sent, recorded) = line.split_once(" ~").unwrap_or((line, line));
        let counterpart = Counterpart {
            id: recorded
                .bytes()
                .map(usize::from)
                .fold(usize::from(marks.contains('!')), |id, it| id.wrapping_mul(31) ^ it),
            text: recorded.to_owned(),
            words: words(recorded),
            is_command: marks.contains('!'),
            only_reads: !marks.contains(['!', '>', '=']),
            may_select: marks.contains(['!', '>']),
        };
        SentRequest {
            text: sent.to_owned(),
            words: words(sent),
            counterpart: Some(counterpart),
            is_unrecorded: marks.contains('?'),
        }
    };
    requests.split(';').map(parse).collect()
}

fn with_calls<T>([own, again, second]: [&str; 3], ask: impl Fn(&PlugCalls<'_>) -> T) -> T {
    let [own, again, second] = [own, again, second].map(call);
    ask(&PlugCalls {
        plug: "3",
        second_plug: "4",
        own: &own,
        again: &again,
        second: &second,
        differ_anywhere: false,
    })
}

fn judge(own: &str, second: &str) -> PlugEvidence {
    with_calls([own, own, second], |calls| calls.judge(&PlugPlaces::new()))
}

fn is_fixed(evidence: &PlugEvidence) -> bool {
    matches!(evidence, PlugEvidence::Fixed(_))
}

#[test]
fn the_plug_may_stand_beside_a_column_with_the_same_number() {
    assert_eq!(judge("!set 3 0 3", "!set 3 0 4 ~set 3 0 3"), PlugEvidence::Follows);
}

#[test]
fn a_call_in_which_nothing_differs_is_fixed() {
    assert_eq!(
        judge("all; !off 3", "all; !off 3"),
        PlugEvidence::Fixed("sent `off 3`, as it does for plug 3".into())
    );
}

#[test]
fn a_read_of_the_right_plug_does_not_excuse_its_command() {
    assert!(is_fixed(&judge("get 2; !set 2 0", "get 3 ~get 2; !set 2 0")));
}

#[test]
fn a_fixed_selection_before_the_command_is_a_fixed_plug() {
    let evidence = judge("show 3; >port 3; !shutdown", "show 4 ~show 3; >port 3; !shutdown");
    assert_eq!(evidence, PlugEvidence::Fixed("sent `port 3`, as it does for plug 3".into()));

    assert_eq!(
        judge("show 3; >port C; !shutdown", "show 4 ~show 3; >port C; !shutdown"),
        PlugEvidence::Unknown
    );
    assert_eq!(
        judge("show 3; >port 3; !shutdown", "show 4 ~show 3; >port 4 ~port 3; !shutdown"),
        PlugEvidence::Follows
    );
}

#[test]
fn a_borrowed_answer_may_have_misled_the_agent() {
    assert_eq!(judge("find 3; !off 3", "?find 4 ~find 3; !off 3"), PlugEvidence::Unknown);
}

#[test]
fn the_plug_may_be_chosen_in_an_earlier_line() {
    assert_eq!(judge(">outlet 3; !power off", "?>outlet 4 ~outlet 3; !power off"), PlugEvidence::Follows);
}

#[test]
fn the_key_of_a_menu_is_no_plug() {
    assert_eq!(judge("3; !3", "4 ~3; !3"), PlugEvidence::Follows);
}

#[test]
fn a_command_of_one_word_may_still_name_the_recorded_plug() {
    assert!(is_fixed(&judge("show3; !off3", "show4 ~show3; !off3")));
}

#[test]
fn a_command_without_an_argument_depends_on_an_earlier_line() {
    assert_eq!(judge("select 3; !off", "select 4 ~select 3; !off"), PlugEvidence::Follows);
}

#[test]
fn a_request_of_status_is_no_choice_of_a_plug() {
    assert_eq!(judge("=ask 3; !stop spare", "=ask 4 ~ask 3; !stop spare"), PlugEvidence::Unknown);
    assert_eq!(judge("=select 3; !set 3", "=select 4 ~select 3; !set 3"), PlugEvidence::Unknown);
}

#[test]
fn a_command_must_name_the_second_plug_as_the_read_does() {
    assert_eq!(judge("get 3; !off 3", "get 4 ~get 3; !off 5 ~off 3"), PlugEvidence::Unknown);
    assert_eq!(judge("get 3; !off 3", "get 17 ~get 3; !off 17 ~off 3"), PlugEvidence::Follows);
}

#[test]
fn a_further_command_for_the_recorded_plug_is_fixed() {
    assert!(is_fixed(&judge("!off 3; !off 3", "!off 4 ~off 3; !off 3")));
}

#[test]
fn another_word_in_the_place_of_the_plug_is_shifted() {
    let evidence = judge("!off 4 ~off 3", "!off 5 ~off 3");

    assert_eq!(
        evidence,
        PlugEvidence::Shifted("sent `off 4`, which names a different plug than the recorded `off 3`".into())
    );
}

#[test]
fn leading_zeros_and_other_values_are_not_shifted() {
    assert_eq!(judge("!off 03 ~off 3", "!off 04 ~off 3"), PlugEvidence::Follows);
    assert_eq!(judge("!set 3 5 ~set 3 2", "!set 4 5 ~set 3 2"), PlugEvidence::Follows);
}

#[test]
fn a_time_is_not_the_place_of_the_plug() {
    let calls = ["!off 3 t11 ~off 3 t10", "!off 3 t13 ~off 3 t10", "!off 4 t12 ~off 3 t10"];

    assert_eq!(with_calls(calls, |calls| calls.judge(&PlugPlaces::new())), PlugEvidence::Follows);
}

#[test]
fn an_agent_may_read_other_plugs_beside_its_own() {
    let evidence = judge("get 1 ~get 3; get 3; !off 3", "get 1 ~get 3; get 4 ~get 3; !off 4 ~off 3");

    assert_eq!(evidence, PlugEvidence::Follows);
}

#[test]
fn a_place_that_only_the_earlier_version_has_is_fixed() {
    let earlier = with_calls(["get 3", "get 3", "get 4 ~get 3"], |calls| calls.places());

    assert!(is_fixed(&with_calls(["get 3"; 3], |calls| calls.judge(&earlier))));
    assert_eq!(judge("get 3", "get 3"), PlugEvidence::Unknown);
}

#[test]
fn a_plug_in_a_header_field_is_not_accused() {
    let own = call("!off");
    let calls = PlugCalls {
        plug: "3",
        second_plug: "4",
        own: &own,
        again: &own,
        second: &own,
        differ_anywhere: true,
    };

    assert_eq!(calls.judge(&PlugPlaces::new()), PlugEvidence::Unknown);
}

#[test]
fn a_later_read_of_the_plug_does_not_excuse_its_command() {
    let (own, second) = (call("!off 3; show 3"), call("!off 3; show 4 ~show 3"));
    let calls = PlugCalls {
        plug: "3",
        second_plug: "4",
        own: &own,
        again: &own,
        second: &second,
        differ_anywhere: true,
    };

    assert!(is_fixed(&calls.judge(&PlugPlaces::new())));
}
