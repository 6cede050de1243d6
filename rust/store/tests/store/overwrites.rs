//! An open store reports files that were overwritten in place by an older copy.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use pontoon_store::{Batch, Error, Options, Store};

use crate::kit::*;

const OPTIONS: Options = Options { segment_bytes: 16384 };

type Files = BTreeMap<PathBuf, Vec<u8>>;

struct Log {
    root: tempfile::TempDir,
    store: Store,
    last_index: u64,
}

impl Log {
    fn new() -> Log {
        let root = tempfile::tempdir().unwrap();
        let store = Store::open(root.path(), OPTIONS).unwrap();
        let last_index = 0;
        Log {
            root,
            store,
            last_index,
        }
    }

    fn append(&mut self, count: u64, bytes: usize) -> Result<(), Error> {
        for _ in 0..count {
            let (index, mut batch) = (self.last_index + 1, Batch::default());
            batch.persist(1, &entries(1, index, vec![entry(1, vec![7; bytes])]));
            self.store.save(&mut batch)?;
            self.last_index = index;
        }
        Ok(())
    }

    /// Lets the store reuse its files.
    fn compact(&mut self) {
        let mut batch = Batch::default();
        batch.persist(1, &snapshot(1, self.last_index, vec![]));
        self.store.save(&mut batch).unwrap();
    }

    fn copy(&self) -> Files {
        let paths = fs::read_dir(self.root.path()).unwrap().map(|file| file.unwrap().path());
        paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    fn assert_reports_loss(&mut self, case: &str) {
        let error = self.store.check_files().expect_err(case);
        assert_eq!(self.append(1, 10), Err(error), "{case}");
    }
}

/// `cp` truncates the file first. `dd conv=notrunc` and `rsync --inplace` do not.
fn overwrite(path: &Path, content: &[u8], truncates: bool) {
    let mut options = fs::OpenOptions::new();
    let mut file = options.write(true).create(true).truncate(truncates).open(path).unwrap();
    file.write_all(content).unwrap();
}

#[test]
fn an_older_copy_is_reported_whenever_it_was_taken_and_whatever_was_saved_since() {
    for (bytes, is_reused, truncates) in [(10, false, true), (900, true, false), (5000, true, true)] {
        for (before, lost, after) in [(1, 1, 0), (1, 3, 2), (40, 1, 1), (40, 70, 0), (3, 20, 40)] {
            for is_checked in [false, true] {
                let mut log = Log::new();
                if is_reused {
                    log.append(20, 3000).unwrap();
                    log.compact();
                }
                log.append(1, bytes).unwrap();
                log.store.check_files().unwrap();
                log.append(before, bytes).unwrap();
                let older = log.copy();
                log.append(lost, bytes).unwrap();
                if is_checked {
                    log.store.check_files().unwrap();
                }
                older.iter().for_each(|(path, old)| overwrite(path, old, truncates));
                let _ = log.append(after, bytes); // a save that begins a segment notices an older manifest
                log.assert_reports_loss(&format!("{bytes} bytes, {before} + {lost} + {after}, {is_checked}"));
            }
        }
    }
}

#[test]
fn an_older_copy_of_an_earlier_segment_is_reported_also_after_a_restart() {
    let mut log = Log::new();
    log.append(2, 900).unwrap();
    let (path, older) = (log.root.path().join("log-1"), log.copy());
    log.append(40, 900).unwrap();
    log.store.close().unwrap();
    log.store = Store::open(log.root.path(), OPTIONS).unwrap();
    log.store.check_files().unwrap();
    let current = log.copy();
    overwrite(&path, &older[&path], false);
    log.assert_reports_loss("log-1");
    overwrite(&path, &current[&path], false);
    let error = log.store.check_files().unwrap_err().to_string();
    assert!(
        error.contains("log-1: it was overwritten and lacks the record"),
        "{error}"
    );
    assert!(log.store.is_truncated());
}

/// A restart would delete the segments that this manifest does not list.
#[test]
fn an_older_manifest_is_reported_if_it_lists_other_segments() {
    let mut log = Log::new();
    log.append(1, 900).unwrap();
    let (path, older) = (log.root.path().join("manifest"), log.copy());
    log.append(40, 900).unwrap();
    overwrite(&path, &older[&path], true);
    log.assert_reports_loss("manifest");
}

#[test]
fn a_current_copy_is_not_a_loss() {
    let mut log = Log::new();
    for bytes in [10, 900, 5000, 40_000, 10] {
        log.append(50, bytes).unwrap();
        log.copy().iter().for_each(|(path, same)| overwrite(path, same, true));
        log.store.check_files().unwrap();
        log.compact();
    }
}
