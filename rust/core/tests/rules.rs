//! Comments cite rules by number. `rust/core/RULES.md` has them, and names functions that
//! exist.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The text of every source file below `folder`.
fn sources(folder: &Path, to: &mut Vec<(PathBuf, String)>) {
    for entry in fs::read_dir(folder).expect("a folder of the repository") {
        let path = entry.expect("a file").path();
        let kind = path.extension().and_then(|kind| kind.to_str());
        if path.is_dir() && !path.ends_with("target") {
            sources(&path, to);
        } else if matches!(kind, Some("rs" | "go" | "c" | "h")) {
            let text = fs::read_to_string(&path).expect("text");
            to.push((path, text));
        }
    }
}

#[test]
fn every_place_in_the_list_exists() {
    let list = fs::read_to_string(root().join("rust/core/RULES.md")).expect("the list");
    let mut missing = Vec::new();
    for place in list.split('`').skip(1).step_by(2) {
        let Some((file, name)) = place.split_once(':') else {
            continue;
        };
        let folders = ["", "rust/core/src", "rust/core/tests/paper"];
        let paths = folders.map(|folder| root().join(folder).join(file));
        let found = paths.iter().filter_map(|path| fs::read_to_string(path).ok());
        let defines = |text: String| {
            let is_head = |line: &str| line.contains("fn ") || line.starts_with("func ");
            text.lines()
                .any(|line| is_head(line) && line.contains(&format!(" {name}")))
        };
        if !found.into_iter().any(defines) {
            missing.push(place);
        }
    }
    assert!(
        missing.is_empty(),
        "rust/core/RULES.md names what does not exist: {missing:#?}"
    );
}

/// The number and the last cell of each row that is a rule.
fn rules(list: &str) -> impl Iterator<Item = (u32, &str)> {
    list.lines().filter_map(|line| {
        let cells = line.strip_prefix("| ")?.strip_suffix(" |")?;
        let number = cells.split(' ').next()?.parse().ok()?;
        Some((number, cells.rsplit("| ").next()?))
    })
}

#[test]
fn every_rule_outside_the_core_is_stated_in_its_file() {
    let list = fs::read_to_string(root().join("rust/core/RULES.md")).expect("the list");
    let (_, outside) = list.split_once("## Rules outside the core").expect("the last section");
    assert!(rules(outside).count() > 0, "its table is found");
    for (number, file) in rules(outside) {
        let text = fs::read_to_string(root().join(file.trim_matches('`'))).expect(file);
        let start = format!("// Rule {number}: ");
        assert!(text.contains(&start), "{file} does not state rule {number}");
    }
}

#[test]
fn every_rule_that_is_cited_is_in_the_list() {
    let list = fs::read_to_string(root().join("rust/core/RULES.md")).expect("the list");
    let mut listed = BTreeSet::new();
    for (number, _) in rules(&list) {
        assert!(listed.insert(number), "two rules have the number {number}");
    }
    let mut files = Vec::new();
    for folder in ["rust/core", "rust/ffi", "rust/sim", "go-shim"] {
        sources(&root().join(folder), &mut files);
    }
    let mut cited = BTreeSet::new();
    for (path, text) in &files {
        for after in text.split("rule ").skip(1).chain(text.split("rule_").skip(1)) {
            let digits: String = after.chars().take_while(char::is_ascii_digit).collect();
            if let Ok(number) = digits.parse::<u32>() {
                assert!(
                    listed.contains(&number),
                    "{path:?} cites rule {number}, which is not in rust/core/RULES.md"
                );
                cited.insert(number);
            }
        }
    }
    assert!(cited.len() > 30, "citations are found: {cited:?}");
}
