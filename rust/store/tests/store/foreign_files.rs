//! Another program's files in the store's directory, on real files.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use pontoon_store::{Batch, Store};

use crate::fixtures::files;
use crate::kit::*;

fn scratch(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("foreign-{name}-{}", std::process::id()));
    let _ = fs::remove_dir_all(&path);
    fs::create_dir(&path).unwrap();
    path
}

/// Opens the store, and adds several segments.
fn grow(directory: &Path) {
    let mut store = Store::open(directory, SMALL).unwrap();
    store.load(9).unwrap();
    for index in 1..=6 {
        let mut batch = Batch::default();
        batch.persist(9, &entries(1, index, vec![entry(1, vec![1; 3000])]));
        store.save(&mut batch).unwrap();
    }
    store.close().unwrap();
}

#[test]
fn files_with_the_names_of_segments_survive_migration_and_growth() {
    let directory = scratch("segments");
    let old = files("v1-closed");
    let numbers = old.keys().filter_map(|name| name.strip_prefix("log-")?.parse().ok());
    let last: u64 = numbers.max().unwrap();
    for (name, bytes) in &old {
        fs::write(directory.join(name), bytes).unwrap();
    }
    let name = |after: u64| format!("log-{}", last + after);
    let long = "a line of the service's own log\n".repeat(512);
    let mut foreign = vec![
        ("log-007".to_string(), ""),
        ("log-+1".to_string(), ""),
        ("log-20270102".to_string(), "short"),
    ];
    foreign.extend((1..40).step_by(3).map(|after| (name(after), long.as_str())));
    for (name, text) in &foreign {
        fs::write(directory.join(name), text).unwrap();
    }
    fs::create_dir(directory.join(name(2))).unwrap();
    symlink("log-20270102", directory.join(name(3))).unwrap();

    grow(&directory);
    grow(&directory);

    for (name, text) in &foreign {
        assert_eq!(fs::read_to_string(directory.join(name)).unwrap(), *text, "{name}");
    }
    assert!(directory.join(name(2)).is_dir());
    assert!(directory.join(name(3)).is_symlink());
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn unlisted_segments_of_any_length_are_removed() {
    let directory = scratch("unlisted");
    grow(&directory);
    let mut written = fs::read(directory.join("log-1")).unwrap();
    written.resize(3 * 4096, 0);
    let leftovers = [vec![], vec![0; 2 * 4096], written, vec![0xff; 4096]];
    let path = |at: usize| directory.join(format!("log-{}", 100 + at));
    for (at, bytes) in leftovers.iter().enumerate() {
        fs::write(path(at), bytes).unwrap();
    }
    drop(Store::open(&directory, SMALL).unwrap());
    assert_eq!((0..leftovers.len()).find(|&at| path(at).exists()), None);
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn the_first_manifest_is_not_written_through_a_link() {
    let directory = scratch("link");
    fs::write(directory.join("notes"), "the service's").unwrap();
    symlink("notes", directory.join("manifest.new")).unwrap();
    grow(&directory);
    assert_eq!(fs::read_to_string(directory.join("notes")).unwrap(), "the service's");
    fs::remove_dir_all(directory).unwrap();
}
