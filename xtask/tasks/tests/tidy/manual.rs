//! The links of the manual lead somewhere, and the index leads to each page.

use std::path::Path;

use crate::workspace::{ROOT, files, read};

/// Returns the targets of the links on a page that stay in the repository.
fn links(page: &str) -> impl Iterator<Item = &str> {
    let targets = page.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    targets.filter(|target| !target.contains("://") && !target.contains(' '))
}

/// Returns the anchors that GitHub and GitLab give to the headings of a page.
fn anchors(page: &str) -> Vec<String> {
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let is_kept = |letter: &char| letter.is_alphanumeric() || " -_".contains(*letter);
    let anchor = |heading: &str| {
        let words: String = heading.trim_start_matches('#').trim().chars().filter(is_kept).collect();
        words.to_lowercase().replace(' ', "-")
    };
    headings.map(anchor).collect()
}

#[test]
fn links_between_documents_lead_somewhere() {
    let mut broken = Vec::new();
    for file in files("", ".md") {
        let page = Path::new(ROOT).join(&file);
        for link in links(&read(&file)) {
            let (name, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if name.is_empty() { page.clone() } else { page.with_file_name("").join(name) };
            let has_anchor = |text: String| anchors(&text).iter().any(|known| known == anchor);
            let exists = match anchor {
                "" => target.exists(),
                _ => std::fs::read_to_string(target).is_ok_and(has_anchor),
            };
            if !exists {
                broken.push(format!("{file}: {link}"));
            }
        }
    }
    assert!(broken.is_empty(), "these links lead nowhere: {broken:#?}");
}

#[test]
fn each_page_is_in_an_index() {
    let indexes = ["SUMMARY.md", "findings/README.md"];
    let mut listed = vec![Path::new("docs/SUMMARY.md").to_owned()];
    for index in indexes.map(|name| format!("docs/{name}")) {
        listed.extend(links(&read(&index)).map(|link| Path::new(&index).with_file_name(link)));
    }

    let mut missing = files("docs", ".md");
    missing.retain(|file| !listed.iter().any(|path| path == Path::new(file)));
    assert!(
        missing.is_empty(),
        "add these to docs/SUMMARY.md, or to the README of their folder: {missing:#?}"
    );
}

#[test]
fn pages_that_the_code_names_exist() {
    let is_in_path = |letter: char| letter.is_ascii_alphanumeric() || "/-.".contains(letter);
    let mut missing = Vec::new();
    for file in [".rs", ".toml", ".py", ".sh", ".yml"].into_iter().flat_map(|ending| files("", ending)) {
        let text = read(&file);
        let words = text.split(|letter| !is_in_path(letter)).map(|word| word.trim_matches(['.', '/']));
        let pages = words.filter(|word| word.starts_with("docs/") && word.ends_with(".md"));
        missing.extend(
            pages.filter(|page| !Path::new(ROOT).join(page).exists()).map(|page| format!("{file}: {page}")),
        );
    }
    assert!(missing.is_empty(), "these pages do not exist: {missing:#?}");
}
