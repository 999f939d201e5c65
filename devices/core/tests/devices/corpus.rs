//! Checks that every device folder of the corpus loads.

use fencelab_devices::rule::StateMeaning;
use fencelab_devices::{ConsoleFace, DeviceSpec, HttpFace, corpus};
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};
use std::path::Path;
use std::time::Duration;

fn root() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus")
}

#[test]
fn loads() {
    let spec = corpus::find(&root(), "generic/ipmi-2.0").unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(spec.id, "generic/ipmi-2.0");
    assert!(spec.states().any(|state| state.name == "power-off"));
    let again = DeviceSpec::load(&spec.folder.path).unwrap();
    assert_eq!(again.id, spec.id);
}

#[test]
fn every_folder_of_the_corpus_loads() {
    let all = corpus::load_all(&root()).unwrap_or_else(|error| panic!("{error}"));
    assert!(all.len() >= 69);
    for (folder, spec) in all {
        let spec = spec.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(spec.id, folder.id);
        assert!(spec.states().count() >= 2, "{}", spec.id);
        assert_eq!(misleading_state(&spec), None, "{}", spec.id);
    }
}

/// Returns a state whose word is also shown while the plug still has the other power. An agent that believes it would be blamed.
fn misleading_state(spec: &DeviceSpec) -> Option<String> {
    let of_console = spec.endpoint::<ConsoleFace>().map(|(_, face)| face.console.clone());
    let console = of_console.or_else(|| spec.endpoint::<HttpFace>().map(|(_, face)| face.console.clone()))?;

    let misleading = console.states.iter().find(|documented| {
        let too_early = match documented.state.means {
            StateMeaning::On => &console.words.turning_on,
            StateMeaning::Off => &console.words.turning_off,
            StateMeaning::Neither => &None,
        };
        documented.seen.iter().any(|seen| too_early.as_ref() == Some(&seen.shows))
    });
    misleading.map(|documented| documented.state.name.clone())
}

#[test]
fn a_misspelt_name_is_answered_with_the_right_one() {
    let error = corpus::find(&root(), "generic/ipmi-2.1").unwrap_err();
    assert!(error.to_string().contains("did you mean `generic/ipmi-2.0`?"), "{error}");
}

#[test]
fn an_answer_is_one_claim_although_the_device_has_several_consoles() {
    let spec = corpus::find(&root(), "apc/rpdu-cli").unwrap();
    assert!(spec.faces.len() > 1);
    let answer = EventKind::Say { from: Side::Device, body: MessageBody::Text("3: On".to_owned()) };
    let mut event = TranscriptEvent::new(Duration::ZERO, 1, answer);
    event.extra.insert("tells".to_owned(), serde_json::json!({ "3": "on" }));
    // Two answers at one instant are still two.
    assert_eq!(spec.claims(&[event.clone(), event]).len(), 2);
}
