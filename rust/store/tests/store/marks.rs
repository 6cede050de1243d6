//! An idle store marks its last record, so that corruption of it is not taken for an interrupted write.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use pontoon_core::Persist;
use pontoon_store::{Batch, Error, Store};

use crate::kit::*;

fn save(store: &mut Store, change: &Persist) {
    let mut batch = Batch::default();
    batch.persist(1, change);
    store.save(&mut batch).unwrap();
}

fn append(store: &mut Store, index: u64) {
    save(store, &entries(1, index, vec![entry(1, vec![0xa0 + index as u8; 40])]));
}

fn pause(store: &mut Store) {
    store.mark_if_idle();
    store.mark_if_idle();
}

/// Overwrites the log from entry `index` on with zeros, and opens the store.
fn open_without(directory: &Path, index: u64) -> Result<Store, Error> {
    let path = directory.join("log-1");
    let mut bytes = fs::read(&path).unwrap();
    let command = [0xa0 + index as u8; 40];
    let offset = bytes.windows(40).position(|found| found == command).unwrap();
    bytes[offset..].fill(0);
    fs::write(path, bytes).unwrap();
    Store::open(directory, SMALL)
}

#[test]
fn a_corrupt_end_is_rejected_after_a_pause_and_a_crash() {
    let root = tempfile::tempdir().unwrap();
    let mut store = Store::open(root.path(), SMALL).unwrap();
    (1..=2).for_each(|index| append(&mut store, index));
    pause(&mut store);
    drop(store);
    assert!(matches!(open_without(root.path(), 2), Err(Error::Damaged { .. })));
}

#[test]
fn the_records_that_a_start_has_found_are_marked_too() {
    let root = tempfile::tempdir().unwrap();
    append(&mut Store::open(root.path(), SMALL).unwrap(), 1);
    pause(&mut Store::open(root.path(), SMALL).unwrap());
    assert!(matches!(open_without(root.path(), 1), Err(Error::Damaged { .. })));
}

#[test]
fn an_interrupted_write_after_the_mark_is_discarded() {
    let root = tempfile::tempdir().unwrap();
    let mut store = Store::open(root.path(), SMALL).unwrap();
    append(&mut store, 1);
    pause(&mut store);
    append(&mut store, 2);
    drop(store);
    assert_eq!(open_without(root.path(), 2).unwrap().load(1).unwrap().entries.len(), 1);
}

#[test]
fn the_manifest_is_written_once_for_each_pause() {
    let root = tempfile::tempdir().unwrap();
    let mut store = Store::open(root.path(), SMALL).unwrap();
    append(&mut store, 1);
    let path = root.path().join("manifest");
    let is_linked = |file: &fs::File| file.metadata().unwrap().nlink() == 1;

    let manifest = fs::File::open(&path).unwrap();
    for index in 2..=5 {
        append(&mut store, index);
        store.mark_if_idle();
    }
    assert!(is_linked(&manifest), "a busy log was marked");
    store.mark_if_idle();
    assert!(!is_linked(&manifest));

    let manifest = fs::File::open(&path).unwrap();
    save(
        &mut store,
        &Persist {
            log: None,
            ..entries(1, 1, Vec::new())
        },
    );
    pause(&mut store);
    assert!(is_linked(&manifest), "a record without a change was marked");
}

#[test]
fn an_emptied_manifest_is_written_again_even_under_writes() {
    let root = tempfile::tempdir().unwrap();
    let mut store = Store::open(root.path(), SMALL).unwrap();
    append(&mut store, 1);
    fs::write(root.path().join("manifest"), "").unwrap();
    for index in 2..=3 {
        append(&mut store, index);
        store.mark_if_idle();
    }
    drop(store);
    assert_eq!(
        Store::open(root.path(), SMALL).unwrap().load(1).unwrap().entries.len(),
        3
    );
}

#[test]
fn a_directory_with_other_files_gets_no_manifest() {
    let root = tempfile::tempdir().unwrap();
    let mut store = Store::open(root.path(), SMALL).unwrap();
    append(&mut store, 1);
    for name in ["log-1", "manifest"] {
        fs::remove_file(root.path().join(name)).unwrap();
        fs::write(root.path().join(name), "").unwrap();
    }
    pause(&mut store);
    assert_eq!(fs::read(root.path().join("manifest")).unwrap(), []);
}
