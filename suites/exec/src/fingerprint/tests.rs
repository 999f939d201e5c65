use tempfile::TempDir;

use super::*;

fn folder(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    folder
}

fn fingerprint(folder: &TempDir) -> AgentFingerprint {
    let mut environment = AgentVariables::default();
    environment.set("PYTHONPATH", &format!("{0}/given:{0}/site-packages", folder.path().display()));
    AgentFingerprint::of(&Agent::External(folder.path().join("bin/agent")), &environment)
}

#[test]
fn a_change_of_any_file_that_the_agent_uses_changes_the_checksum() {
    for (code, file) in [
        ("import os, words", "bin/words.py"),
        ("def late():\n    from acme import (\n words)", "bin/acme/deep/words.py"),
        ("from words import *", "given/words.py"),
        ("importlib.import_module(name)", "bin/words.py"),
        ("open(HERE / 'states.json')", "bin/states.json"),
        ("open(join(HERE, 'models', name))", "bin/models/a.json"),
        (". \"${0%/*}/common.sh\"", "bin/common.sh"),
        ("source \"$here/../lib/common.sh\"", "lib/common.sh"),
        ("\"$(dirname \"$0\")/helper\" off", "bin/helper"),
        ("use Acme::Words;", "bin/Acme/Words.pm"),
    ] {
        let [one, same, other] = [("1", "a"), ("1", "b"), ("2", "a")].map(|(used, unused)| {
            fingerprint(&folder(&[("bin/agent", code), (file, used), ("bin/notes", unused)])).checksum()
        });
        assert_eq!(one, same, "{code}");
        assert_ne!(one, other, "{code}");
    }
}

#[test]
fn an_installed_package_is_only_a_dependency() {
    let folders =
        ["1", "2"].map(|text| folder(&[("bin/agent", "import sdk"), ("site-packages/sdk.py", text)]));
    let [one, other] = folders.each_ref().map(fingerprint);
    assert_eq!(one.checksum(), other.checksum());
    assert_ne!(one.checksum_with_dependencies(), other.checksum_with_dependencies());
}

#[test]
fn a_helper_is_not_sourced() {
    let folder =
        folder(&[("agent", ". \"$d/a.sh\"\n$d/c.sh"), ("a.sh", ". b.sh"), ("b.sh", ""), ("c.sh", "")]);
    let root = folder.path().canonicalize().unwrap();
    assert_eq!(sourced_files(&root.join("agent")), [root.join("a.sh"), root.join("b.sh")].into());
}

#[test]
fn a_list_must_pin_the_modules_and_may_pin_the_data() {
    let folder = folder(&[("bin/agent", "import a\nopen('b.json')"), ("bin/a.py", ""), ("bin/b.json", "")]);
    let fingerprint = fingerprint(&folder);
    let sums = ["agent", "a.py"]
        .map(|name| (name.to_owned(), file_checksum(&folder.path().join("bin").join(name), &[])));
    let mut pins = BTreeMap::from(sums.clone());
    assert!(fingerprint.matches_pins(&pins));
    assert!(!fingerprint.matches_pins(&[sums[0].clone()].into()));
    pins.insert("b.json".to_owned(), "other".to_owned());
    assert!(!fingerprint.matches_pins(&pins));
}
