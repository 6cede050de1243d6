//! File modes and read-only access, on real files.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use pontoon_store::{Batch, Directory, Error, Store, check};

use crate::fixtures::{expected, files};
use crate::kit::*;

fn scratch(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("access-{name}-{}", std::process::id()));
    let _ = fs::remove_dir_all(&path);
    path
}

/// A copy of a fixture with the modes that format 1's library gave it.
fn old_store(name: &str) -> PathBuf {
    let directory = scratch(name);
    fs::create_dir(&directory).unwrap();
    fs::set_permissions(&directory, Permissions::from_mode(0o755)).unwrap();
    for (file, bytes) in files("v1-crashed").into_iter().chain([("lock".into(), vec![])]) {
        fs::write(directory.join(&file), bytes).unwrap();
        fs::set_permissions(directory.join(file), Permissions::from_mode(0o644)).unwrap();
    }
    directory
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn content(directory: &Path) -> BTreeMap<PathBuf, (u32, Vec<u8>)> {
    let paths = fs::read_dir(directory).unwrap().map(|file| file.unwrap().path());
    paths
        .map(|path| (path.clone(), (mode(&path), fs::read(path).unwrap())))
        .collect()
}

fn change() -> Batch {
    let mut batch = Batch::default();
    batch.persist(9, &entries(1, 1, vec![entry(1, vec![1; 10])]));
    batch
}

#[test]
fn new_and_migrated_stores_are_private() {
    let (parent, old) = (scratch("new"), old_store("old"));
    for directory in [&parent.join("log"), &old] {
        let mut store = Store::open(directory, SMALL).unwrap();
        store.save(&mut change()).unwrap();
        store.close().unwrap();
        assert_eq!(mode(directory), 0o700, "{directory:?}");
        for (path, (mode, _)) in content(directory) {
            assert_eq!(mode, 0o600, "{path:?}");
        }
    }
    assert_eq!(mode(&parent), 0o700);
    [parent, old].iter().try_for_each(fs::remove_dir_all).unwrap();
}

#[test]
fn a_directory_with_other_files_keeps_its_mode() {
    let directory = old_store("shared");
    let other = directory.join("notes");
    fs::write(&other, "not the store's").unwrap();
    fs::set_permissions(&other, Permissions::from_mode(0o644)).unwrap();
    drop(Store::open(&directory, SMALL).unwrap());
    assert_eq!(
        [&directory, &other, &directory.join("lock")].map(|path| mode(path)),
        [0o755, 0o644, 0o600]
    );
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn reading_and_checking_do_not_migrate() {
    let directory = old_store("read-only");
    let before = content(&directory);
    assert_eq!(check(&directory).unwrap().groups.len(), 3);
    let mut store = Store::open_read_only(&directory).unwrap();
    for (group, state) in expected().0 {
        assert_eq!(store.load(group), Ok(state));
    }
    assert!(matches!(store.save(&mut change()), Err(Error::Refused(_))));
    assert!(matches!(store.drop_group(1), Err(Error::Refused(_))));
    assert!(matches!(Store::open(&directory, SMALL), Err(Error::Locked { .. })));
    store.close().unwrap();
    assert!(content(&directory) == before, "the files have changed");
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn readers_share_a_store_and_need_no_lock_file() {
    let directory = old_store("readers");
    let reader = Store::open_read_only(&directory).unwrap();
    assert_eq!(check(&directory).unwrap().groups.len(), 3);
    drop(reader);
    fs::remove_file(directory.join("lock")).unwrap();
    let before = content(&directory);
    assert_eq!(check(&directory).unwrap().groups.len(), 3);
    assert!(content(&directory) == before, "the files have changed");
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn no_subset_of_the_files_is_taken_for_an_empty_or_shorter_store() {
    let mut all = files("v2-closed");
    // A crash before the rename leaves a second manifest.
    all.extend([
        ("lock".into(), vec![]),
        ("manifest.new".into(), all["manifest"].clone()),
    ]);
    let mut complete = 0;
    for subset in 1..1u32 << all.len() {
        let directory = scratch("subset");
        fs::create_dir(&directory).unwrap();
        for (_, (name, bytes)) in all.iter().enumerate().filter(|(at, _)| subset >> at & 1 == 1) {
            fs::write(directory.join(name), bytes).unwrap();
        }
        let (before, checked) = (content(&directory), check(&directory));
        match Store::open(&directory, SMALL) {
            Ok(store) => {
                assert!(checked.is_ok(), "{:?}: {checked:?}", before.keys());
                for (group, state) in expected().0 {
                    assert!(store.load(group) == Ok(state), "{:?}", before.keys());
                }
                complete += 1;
            }
            Err(error) => {
                assert!(matches!(error, Error::Damaged { .. }), "{:?}: {error}", before.keys());
                assert_eq!(checked, Err(error));
                let after = content(&directory);
                assert!(before.iter().all(|(path, (_, bytes))| after[path].1 == *bytes));
                assert!(Store::open(&directory, SMALL).is_err(), "{:?} again", before.keys());
            }
        }
        fs::remove_dir_all(directory).unwrap();
    }
    assert!(complete >= 4, "the lock and the second manifest hold no data");
}

#[test]
fn a_store_whose_creation_was_interrupted_opens() {
    let directory = scratch("interrupted");
    drop(Directory::open(&directory).unwrap());
    assert!(matches!(check(&directory), Err(Error::Io { .. })));
    Store::open(&directory, SMALL).unwrap().close().unwrap();
    assert_eq!(check(&directory).unwrap().last_record, 0);
    fs::remove_dir_all(directory).unwrap();
}

/// Only root can give the store to another user. Others check that their files stay theirs.
#[test]
fn new_files_get_the_owner_of_the_store() {
    let directory = old_store("owner");
    let owner = |path: &Path| fs::metadata(path).map(|found| (found.uid(), found.gid())).unwrap();
    fs::remove_file(directory.join("lock")).unwrap();
    for path in content(&directory).keys() {
        let _ = chown(path, Some(4321), Some(8765));
    }
    let before = owner(&directory.join("manifest"));
    fs::write(directory.join("manifest.new"), "left by a crash").unwrap();
    let mut store = Store::open(&directory, SMALL).unwrap();
    store.save(&mut change()).unwrap();
    store.close().unwrap();
    for path in content(&directory).keys() {
        assert_eq!(owner(path), before, "{path:?}");
    }
    fs::remove_dir_all(directory).unwrap();
}

#[test]
fn an_empty_directory_is_not_reported_as_corrupt() {
    let directory = scratch("empty");
    fs::create_dir(&directory).unwrap();
    let error = check(&directory).unwrap_err();
    fs::remove_dir(directory).unwrap();
    assert!(error.to_string().contains("it has no store"), "{error}");
}

#[test]
fn lost_files_stay_lost_while_the_directory_cannot_be_listed() {
    let parent = scratch("unlisted");
    let (directory, moved) = (parent.join("log"), parent.join("moved"));
    let store = Store::open(&directory, SMALL).unwrap();
    fs::rename(&directory, &moved).unwrap();
    store.check_files().expect_err("the directory is gone");
    fs::write(&directory, "").unwrap();
    store.check_files().expect_err("nothing shows that it is back");
    fs::remove_file(&directory).unwrap();
    fs::rename(&moved, &directory).unwrap();
    store.check_files().unwrap();
    fs::remove_dir_all(parent).unwrap();
}
