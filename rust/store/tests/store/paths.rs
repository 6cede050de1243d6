//! A store changes only its own directory, whatever its path comes to mean. These tests use real files.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use pontoon_store::{Batch, Error, Store};

use crate::kit::*;

/// Saves entries that fill a segment each.
fn append(store: &mut Store, count: u64) -> Result<(), Error> {
    (0..count).try_for_each(|_| {
        let mut batch = Batch::default();
        let index = store.last_record() + 1;
        batch.persist(1, &entries(1, index, vec![entry(1, vec![7; 3000])]));
        store.save(&mut batch)
    })
}

fn filled(directory: &Path, count: u64) -> Store {
    let mut store = Store::open(directory, SMALL).unwrap();
    append(&mut store, count).unwrap();
    store
}

fn stored_entries(directory: &Path) -> usize {
    Store::open(directory, SMALL).unwrap().load(1).unwrap().entries.len()
}

fn content(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let files = fs::read_dir(directory).unwrap().map(Result::unwrap);
    files
        .map(|file| (file.file_name(), fs::read(file.path()).unwrap()))
        .collect()
}

fn move_files(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for name in content(from).keys() {
        fs::rename(from.join(name), to.join(name)).unwrap();
    }
}

#[test]
fn another_directory_at_the_path_is_reported_and_not_changed() {
    for is_link in [false, true] {
        let root = tempfile::tempdir().unwrap();
        let [path, aside, other] = ["log", "aside", "other"].map(|name| root.path().join(name));
        filled(&other, 3).close().unwrap();
        let before = content(&other);
        let mut store = filled(&path, 1);
        fs::rename(&path, &aside).unwrap();
        match is_link {
            true => symlink(&other, &path).unwrap(),
            false => fs::rename(&other, &path).unwrap(),
        }
        for error in [append(&mut store, 1).unwrap_err(), store.check_files().unwrap_err()] {
            assert!(error.to_string().contains("another directory"), "{error}");
        }
        store.close().unwrap();
        assert!(content(&path) == before, "the other store has changed");
        assert_eq!([stored_entries(&path), stored_entries(&aside)], [3, 1]);
    }
}

#[test]
fn a_store_without_a_segment_notices_another_directory() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("log");
    let store = filled(&path, 0);
    fs::rename(&path, root.path().join("aside")).unwrap();
    filled(&path, 1).close().unwrap();
    store.check_files().unwrap_err();
}

#[test]
fn another_stores_files_in_the_directory_are_not_changed() {
    // The other store lacks one of this store's names or has all, and it comes with or without its lock file.
    for (count, has_lock) in [(0, true), (0, false), (5, true), (5, false)] {
        for saves in [0, 1] {
            let root = tempfile::tempdir().unwrap();
            let [path, aside, other] = ["log", "aside", "other"].map(|name| root.path().join(name));
            filled(&other, count).close().unwrap();
            if !has_lock {
                fs::remove_file(other.join("lock")).unwrap();
            }
            let before = content(&other);
            let mut store = filled(&path, 2);
            move_files(&path, &aside);
            move_files(&other, &path);
            assert_eq!(append(&mut store, saves).is_ok(), saves == 0);
            let error = store.close().unwrap_err();
            assert!(error.to_string().contains("replaced"), "{error}");
            assert!(content(&path) == before, "{count} entries, {saves} saves");
        }
    }
}

#[test]
fn the_store_follows_its_files_into_a_new_directory_at_its_path() {
    for is_checked in [false, true] {
        let root = tempfile::tempdir().unwrap();
        let [path, aside] = ["log", "aside"].map(|name| root.path().join(name));
        let mut store = filled(&path, 2);
        fs::rename(&path, &aside).unwrap();
        move_files(&aside, &path);
        if is_checked {
            store.check_files().unwrap();
        }
        append(&mut store, 2).unwrap();
        store.close().unwrap();
        assert_eq!((stored_entries(&path), content(&aside).len()), (4, 0));
    }
}

#[test]
fn files_that_are_overwritten_by_another_stores_are_reported_and_not_changed() {
    let root = tempfile::tempdir().unwrap();
    let [path, other] = ["log", "other"].map(|name| root.path().join(name));
    filled(&other, 2).close().unwrap();
    let store = filled(&path, 2);
    for (name, bytes) in content(&other) {
        fs::write(path.join(name), bytes).unwrap();
    }
    store.check_files().unwrap_err();
    store.close().unwrap_err();
    assert!(content(&path) == content(&other));
}

#[test]
fn a_copy_of_hard_links_is_another_directory() {
    let root = tempfile::tempdir().unwrap();
    let [path, aside] = ["log", "aside"].map(|name| root.path().join(name));
    let store = filled(&path, 2);
    fs::rename(&path, &aside).unwrap();
    fs::create_dir(&path).unwrap();
    for name in content(&aside).keys() {
        fs::hard_link(aside.join(name), path.join(name)).unwrap();
    }
    let before = content(&path);
    store.close().unwrap();
    assert!(content(&path) == before);
}

#[test]
fn a_new_segment_waits_until_the_files_are_back() {
    let root = tempfile::tempdir().unwrap();
    let [path, aside] = ["log", "aside"].map(|name| root.path().join(name));
    let mut store = filled(&path, 2);
    move_files(&path, &aside);
    append(&mut store, 1).unwrap_err();
    assert!(content(&path).is_empty());
    fs::remove_dir(&path).unwrap();
    append(&mut store, 1).unwrap_err();
    store.save(&mut Batch::default()).expect("no write has failed");
    move_files(&aside, &path);
    append(&mut store, 2).unwrap();
    drop(store);
    assert_eq!(stored_entries(&path), 4);
}

/// Saves an entry that needs no new segment.
fn append_short(store: &mut Store, index: u64) -> Result<(), Error> {
    let mut batch = Batch::default();
    batch.persist(1, &entries(1, index, vec![entry(1, vec![7])]));
    store.save(&mut batch)
}

#[test]
fn no_save_succeeds_while_the_directory_or_the_last_segment_is_lost() {
    for name in ["log", "log/log-2"] {
        for is_replaced in [false, true] {
            let root = tempfile::tempdir().unwrap();
            let [path, lost, aside] = ["log", name, "aside"].map(|name| root.path().join(name));
            let mut store = filled(&path, 2);
            append_short(&mut store, 3).unwrap();
            let before = content(&path);
            fs::rename(&lost, &aside).unwrap();
            if is_replaced {
                fs::create_dir_all(&path).unwrap();
                for (file, bytes) in before.iter().filter(|(file, _)| !path.join(file).exists()) {
                    fs::write(path.join(file), bytes).unwrap();
                }
            }
            append_short(&mut store, 4).expect_err("an entry");
            let mut vote = Batch::default();
            vote.change(1, entries(2, 1, vec![]).hard_state, 0);
            store.save(&mut vote).expect_err("a vote");
            store.drop_group(1).expect_err("a deletion");

            let _ = fs::remove_dir_all(&lost);
            fs::rename(&aside, &lost).unwrap();
            assert!(content(&path) == before, "a failed save has written");
            append_short(&mut store, 4).expect("the files are back");
            drop(store);
            assert_eq!(stored_entries(&path), 4);
        }
    }
}

#[test]
fn the_idle_mark_makes_saves_fail_while_an_older_file_is_lost() {
    for name in ["manifest", "log-1"] {
        let root = tempfile::tempdir().unwrap();
        let [path, aside] = ["log", "aside"].map(|name| root.path().join(name));
        let mut store = filled(&path, 2);
        append_short(&mut store, 3).unwrap();
        fs::rename(path.join(name), &aside).unwrap();
        store.mark_if_idle();
        let error = append_short(&mut store, 4).unwrap_err();
        assert!(error.to_string().contains(name), "{error}");
        fs::rename(&aside, path.join(name)).unwrap();
        append_short(&mut store, 4).unwrap();
    }
}

#[test]
fn closing_replaces_a_deleted_manifest() {
    let root = tempfile::tempdir().unwrap();
    let store = filled(root.path(), 2);
    fs::remove_file(root.path().join("manifest")).unwrap();
    fs::remove_file(root.path().join("lock")).unwrap();
    store.close().unwrap();
    assert_eq!(stored_entries(root.path()), 2);
}

#[test]
fn concurrent_opens_create_a_common_parent() {
    for _ in 0..20 {
        let (root, start) = (tempfile::tempdir().unwrap(), std::sync::Barrier::new(4));
        std::thread::scope(|scope| {
            for server in 0..4 {
                let (path, start) = (root.path().join(format!("new/parent/{server}")), &start);
                scope.spawn(move || {
                    start.wait();
                    Store::open(path, SMALL).unwrap()
                });
            }
        });
    }
}
