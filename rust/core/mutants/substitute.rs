//! Copies the algorithm's modules to `OUT_DIR`, with the bugs of `substitutions.txt` in them.
//!
//! Each listed expression becomes a `match` that selects the bug or the original at run time, so one
//! build has every mutant. The copies keep the line numbers of the originals.

use std::ops::Range;
use std::path::Path;
use std::{env, fs};

/// The modules that `lib.rs` takes from `OUT_DIR`.
const MODULES: [&str; 4] = ["leadership/mod.rs", "log.rs", "quorum.rs", "raft/mod.rs"];

/// One row of the table.
struct Substitution<'a> {
    file: &'a str,
    mutant: &'a str,
    original: &'a str,
    bug: &'a str,
}

pub fn write_modules() {
    println!("cargo::rerun-if-changed=src\ncargo::rerun-if-changed=mutants");
    let out = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    let out = Path::new(&out);
    let table = parse(include_str!("substitutions.txt"));
    for Substitution { file, .. } in &table {
        assert!(
            Path::new("src").join(file).is_file(),
            "substitutions.txt: there is no file src/{file}"
        );
    }
    // The copy of a file that has since moved would clash with the new one.
    if out.join("src").exists() {
        fs::remove_dir_all(out.join("src")).expect("OUT_DIR is writable");
    }
    copy(Path::new(""), &out.join("src"), &table);
    let declare = |file: &str| {
        let name = file.split(['/', '.']).next().unwrap_or(file);
        let path = out.join("src").join(file);
        format!("#[allow(unused_parens, clippy::double_parens)]\n#[path = {path:?}]\nmod {name};\n")
    };
    fs::write(out.join("modules.rs"), MODULES.map(declare).concat()).expect("OUT_DIR is writable");
}

fn parse(text: &str) -> Vec<Substitution<'_>> {
    let (mut table, mut file) = (Vec::new(), "");
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(heading) = line.strip_prefix('[') {
            file = heading.trim_end_matches(']');
            continue;
        }
        let row = line
            .split_once(':')
            .and_then(|(mutant, rest)| Some((mutant, rest.split_once(" ==> ")?)));
        let (mutant, (original, bug)) = row.unwrap_or_else(|| panic!("substitutions.txt: invalid row: {line}"));
        table.push(Substitution {
            file,
            mutant,
            original,
            bug,
        });
    }
    table
}

/// Copies the file or directory `src/name`.
fn copy(name: &Path, out: &Path, table: &[Substitution]) {
    let source = Path::new("src").join(name);
    if source.is_dir() {
        fs::create_dir_all(out.join(name)).expect("OUT_DIR is writable");
        for entry in fs::read_dir(source).expect("the sources are readable") {
            copy(
                &name.join(entry.expect("the sources are readable").file_name()),
                out,
                table,
            );
        }
    } else if source.extension().is_some_and(|extension| extension == "rs") {
        let text = fs::read_to_string(source).expect("the sources are readable");
        let rows = table.iter().filter(|row| Path::new(row.file) == name);
        fs::write(out.join(name), apply(&text, rows)).expect("OUT_DIR is writable");
    }
}

/// Only inserts text, so an expression may lie inside another one.
fn apply<'a>(text: &str, rows: impl Iterator<Item = &'a Substitution<'a>>) -> String {
    let mut insertions = Vec::new();
    for row in rows {
        let (Range { start, end }, expression) = locate(text, row);
        let capitalize = |word: &str| word[..1].to_uppercase() + &word[1..];
        let variant: String = row.mutant.split('-').map(capitalize).collect();
        let bug = row.bug.replace('$', expression);
        let head = format!("(match crate::mutant::on(crate::mutant::Mutant::{variant}) {{ true => {bug}, false => ");
        // Of two expressions with one start, the longer one opens first.
        insertions.push((start, usize::MAX - end, head));
        insertions.push((end, 0, " })".to_owned()));
    }
    insertions.sort();
    let mut text = text.to_owned();
    for (at, _, insertion) in insertions.iter().rev() {
        text.insert_str(*at, insertion);
    }
    text
}

/// The position and the text of the row's expression. White space is ignored.
fn locate<'a>(text: &str, row: &Substitution<'a>) -> (Range<usize>, &'a str) {
    let dense = |text: &str| {
        text.bytes()
            .filter(|byte| !byte.is_ascii_whitespace())
            .collect::<Vec<u8>>()
    };
    let (before, rest) = row.original.split_once('«').unwrap_or(("", row.original));
    let (expression, after) = rest.split_once('»').unwrap_or((rest, ""));
    let pattern = [before, expression, after].map(dense).concat();
    let offsets: Vec<usize> = (0..text.len())
        .filter(|at| !text.as_bytes()[*at].is_ascii_whitespace())
        .collect();
    let source = dense(text);
    let found: Vec<usize> = (0..source.len())
        .filter(|at| source[*at..].starts_with(&pattern))
        .collect();
    let Substitution {
        file, mutant, original, ..
    } = row;
    assert!(
        found.len() == 1,
        "mutant {mutant}: src/{file} has {} matches for{original}: update substitutions.txt",
        found.len()
    );
    let start = found[0] + dense(before).len();
    (
        offsets[start]..offsets[start + dense(expression).len() - 1] + 1,
        expression,
    )
}
