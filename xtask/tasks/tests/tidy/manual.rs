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
    let mut missing = Vec::new();
    for file in files("docs", ".md") {
        let folder =
            ["docs/findings/", "docs/internals/", "docs/"].into_iter().find(|it| file.starts_with(it));
        let folder = folder.expect("the page is in docs");
        let name = &file[folder.len()..];
        // The safety table is generated together with these pages.
        let is_listed = links(&read("docs/safety.md"))
            .any(|link| name.starts_with("reports/") && link.ends_with(name))
            || links(&read(&format!("{folder}README.md"))).any(|link| link == name);
        // CONTRIBUTING.md leads to the design.
        if !is_listed && name != "README.md" && name != "design.md" {
            missing.push(file);
        }
    }
    assert!(missing.is_empty(), "add these pages to the README of their folder: {missing:#?}");
}
