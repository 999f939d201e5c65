//! The sound agents of `suites/agents/tests/sound` have no finding, and each lie that is planted in them is found.

use std::process::Output;

use fencelab_peers::is_campaign;
use serde::Deserialize;

use crate::process::{all_output, fencelab, run, workspace};

/// The content of `NAME.toml`, which `agent.py` describes.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SoundAgent {
    agent: String,
    device: String,
    cases: u32,
    lie: Vec<PlantedLie>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PlantedLie {
    name: String,
    property: String,
    case: Vec<String>,
}

impl SoundAgent {
    fn play(&self, verb: &str, lie: Option<&PlantedLie>, options: &[String]) -> Output {
        let folder = tempfile::tempdir().unwrap();
        let agent = workspace().join("suites/agents/tests/sound").join(&self.agent);
        let mut command = fencelab();
        command.arg(verb).arg(agent).args(["--device", &self.device, "--jobs=4"]).args(options);
        if let Some(lie) = lie {
            command.args(["--env", &format!("LIE={}", lie.name), "--property", &lie.property]);
        }
        run(command.current_dir(&folder))
    }

    fn assert_passes(&self, verb: &str, options: &[String]) {
        let output = self.play(verb, None, options);
        assert_eq!(output.status.code(), Some(0), "{options:?}: {}", all_output(&output));
    }

    fn assert_is_caught(&self, verb: &str, lie: &PlantedLie, options: &[String]) {
        let output = self.play(verb, Some(lie), options);
        let text = all_output(&output);
        assert_eq!(output.status.code(), Some(1), "{}: {text}", lie.name);
        assert!(text.contains(&lie.property) && text.contains("agent should"), "{}: {text}", lie.name);
    }
}

fn check(name: &str) {
    let file = workspace().join(format!("suites/agents/tests/sound/{name}.toml"));
    let sound: SoundAgent = toml::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    assert!(!sound.lie.is_empty());
    for lie in &sound.lie {
        sound.assert_is_caught("test", lie, &lie.case);
        sound.assert_passes(
            "test",
            &[lie.case.clone(), vec![format!("--property={}", lie.property)]].concat(),
        );
    }
    if is_campaign() {
        let cases = format!("--cases={}", sound.cases);
        sound.assert_passes("hunt", std::slice::from_ref(&cases));
        for lie in &sound.lie {
            sound.assert_is_caught("hunt", lie, &[cases.clone(), "--first".to_owned()]);
        }
    }
}

macro_rules! sound_agents {
    ($($name:ident),*) => {
        $(#[test]
        fn $name() {
            check(stringify!($name));
        })*
    };
}

sound_agents!(aws, azure, gce, kubevirt, openstack, sbd, scsi);
