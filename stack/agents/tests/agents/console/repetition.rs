//! An agent confirms a prompt by sending an empty line, which makes the device repeat it. That is quicker than waiting for
//! silence, but must not happen where an empty line would answer a question.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_link::World;

use crate::console::{
    bench::ConsoleBench,
    models::{MODELS, find_model},
};

fn status(bench: &mut ConsoleBench) -> (i32, String) {
    let outcome = bench.run("action=status");
    (outcome.exit, outcome.stdout)
}

/// Returns the number of empty lines that the agent has sent.
fn empty_lines(bench: &ConsoleBench) -> usize {
    bench.tap().typed.iter().filter(|line| line.is_empty()).count()
}

#[test]
fn the_agent_does_not_wait_for_silence_after_a_prompt_that_is_repeated() {
    for title in ["RSA II", "iLO", "APC, command line"] {
        let mut bench = ConsoleBench::new(find_model(title));
        assert_eq!(status(&mut bench).0, 0, "{title}");
        assert!(
            bench.bench.world.now() < Duration::from_millis(400),
            "{title}: {:?}",
            bench.bench.world.now()
        );
        assert_eq!(bench.tap().typed.first().map(String::as_str), Some(""), "{title}");
    }
}

#[test]
fn the_foot_of_a_screen_needs_no_repetition() {
    let mut bench = ConsoleBench::new(find_model("APC, menus of firmware 2"));
    assert_eq!(status(&mut bench).0, 0);
    // The only empty line turns the page.
    assert_eq!(empty_lines(&bench), 1, "{:?}", bench.tap().typed);
}

#[test]
fn an_empty_line_is_no_answer_in_a_menu_nor_to_a_question_nor_during_an_order() {
    for model in MODELS.iter() {
        let is_menu = matches!(model.agent.as_str(), "fence_hds_cb" | "fence_rsb");
        let mut bench = ConsoleBench::new(model);
        bench.run("action=off\npower_timeout=5");
        let typed = bench.tap().typed.clone();
        let orders = typed.iter().zip(typed.iter().skip(1)).filter(|(line, next)| {
            let order = ["off", "stop", "down", "destroy", "disable"].iter().any(|word| line.contains(word));
            order && next.is_empty()
        });
        if is_menu {
            // An empty line is only allowed as a key that the menu asks for, or after a key that has made its choice.
            let wanted = typed.iter().zip(typed.iter().skip(1));
            let wanted =
                wanted.filter(|(line, next)| !["yes", "Y", "0"].contains(&line.as_str()) && next.is_empty());
            assert_eq!(wanted.count(), 0, "{}: {typed:?}", model.title);
        } else if !model.title.starts_with("APC, m") {
            assert_eq!(orders.count(), 0, "{}: {typed:?}", model.title);
        }
    }
}

#[test]
fn a_repetition_that_comes_late_is_no_answer() {
    for (power, exit) in [(Power::On, 0), (Power::Off, 2)] {
        let mut bench = ConsoleBench::without_echo(find_model("RSA II"));
        bench.set_apart(power);
        bench.tap().latency = Duration::from_millis(700);
        bench.tap().thinking_time = Duration::from_millis(1_500);
        assert_eq!(status(&mut bench).0, exit);
        assert_eq!(bench.tap().connections, 1);
    }
}
