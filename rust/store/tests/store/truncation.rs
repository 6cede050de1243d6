//! An open store reports a segment that was shortened in place, as it reports a deleted one.

use std::cell::Cell;
use std::path::Path;
use std::rc::Rc;
use std::{fs, io};

use pontoon_store::simulated::{Disk, OpenFile};
use pontoon_store::{Batch, Error, File, Folder, Options, Store};

use crate::kit::*;

/// The length of an entry that fills a small segment.
const LONG: usize = 3000;

fn append(store: &mut Store<impl Folder>, group: u64, index: u64, bytes: usize) -> Result<(), Error> {
    let mut batch = Batch::default();
    batch.persist(group, &entries(1, index, vec![entry(1, vec![7; bytes])]));
    store.save(&mut batch)
}

/// Saves only a commit index, for which the store does not check its files.
fn commit(store: &mut Store, index: u64) {
    let (mut batch, hard_state) = (Batch::default(), entries(1, 1, vec![]).hard_state);
    batch.change(1, hard_state, index);
    store.save(&mut batch).unwrap();
}

/// Returns a store whose group 1 has one entry in each of `segments` files.
fn filled(directory: &Path, segments: u64) -> Store {
    let mut store = Store::open(directory, SMALL).unwrap();
    for index in 1..=segments {
        append(&mut store, 1, index, LONG).unwrap();
    }
    store
}

fn set_length(path: &Path, bytes: u64) {
    let file = fs::OpenOptions::new().write(true).open(path).unwrap();
    file.set_len(bytes).unwrap();
}

#[test]
fn a_shortened_segment_is_reported_with_its_lengths() {
    for name in ["log-1", "log-2", "log-3"] {
        for bytes in [0, 100, 4095] {
            let root = tempfile::tempdir().unwrap();
            let store = filled(root.path(), 3);
            let path = root.path().join(name);
            set_length(&path, bytes);
            let expected = format!(
                "cannot use {}: it was truncated and has {bytes} of its 4096 bytes",
                path.display()
            );
            assert_eq!(store.check_files().unwrap_err().to_string(), expected);
        }
    }
}

/// A deleted segment can still be read, so the host must learn that this log cannot.
#[test]
fn a_shortened_segment_is_reported_although_a_file_is_missing() {
    for missing in ["log-1", "log-2", "manifest"] {
        let root = tempfile::tempdir().unwrap();
        let store = filled(root.path(), 3);
        set_length(&root.path().join("log-2"), 0);
        fs::remove_file(root.path().join(missing)).unwrap();
        let error = store.check_files().unwrap_err().to_string();
        assert!(error.contains("it was truncated"), "without {missing}: {error}");
    }
}

#[test]
fn a_shortened_segment_prevents_a_new_one_and_the_store_stays_usable() {
    let root = tempfile::tempdir().unwrap();
    let mut store = filled(root.path(), 2);
    set_length(&root.path().join("log-1"), 0);
    let error = append(&mut store, 1, 3, LONG).unwrap_err();
    assert!(error.to_string().contains("truncated"), "{error}");
    assert!(!root.path().join("log-3").exists());
    store.save(&mut Batch::default()).expect("no write has failed");
}

/// The saves extend the file again, and leave zeros in place of the earlier records.
#[test]
fn a_segment_that_is_emptied_between_saves_stays_reported_at_its_full_length() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("log-1");
    let options = Options { segment_bytes: 8192 };
    let mut store = Store::open(root.path(), options).unwrap();
    append(&mut store, 1, 1, 100).unwrap();
    set_length(&path, 0);
    let error = append(&mut store, 1, 2, 100).unwrap_err();
    while fs::metadata(&path).unwrap().len() < options.segment_bytes {
        commit(&mut store, 1);
    }
    assert_eq!(store.check_files(), Err(error.clone()));
    assert_eq!(append(&mut store, 1, 2, 100), Err(error));
}

/// A segment has two pages here, so that a short record does not restore the file's length.
#[test]
fn a_shortened_free_file_is_not_reused() {
    let root = tempfile::tempdir().unwrap();
    let options = Options { segment_bytes: 8192 };
    let mut store = Store::open(root.path(), options).unwrap();
    for index in 1..=3 {
        append(&mut store, 1, index, 7000).unwrap();
    }
    store.drop_group(1).unwrap();
    append(&mut store, 2, 1, 7000).unwrap(); // it reuses log-1, and keeps one more file for the next segment
    let free = ["log-2", "log-3"].map(|name| root.path().join(name));
    set_length(free.iter().find(|path| path.exists()).unwrap(), 0);
    store.check_files().unwrap();
    append(&mut store, 2, 2, 2000).unwrap();
    store.check_files().unwrap();
    drop(store);
    let store = Store::open(root.path(), options).unwrap();
    assert_eq!(store.load(2).unwrap().entries.len(), 2);
}

#[test]
fn no_file_is_short_in_a_store_that_grows_shrinks_and_restarts() {
    let root = tempfile::tempdir().unwrap();
    for (group, segment_bytes) in [(1, 4096), (2, 16384), (3, 5000), (4, 4096)] {
        let mut store = Store::open(root.path(), Options { segment_bytes }).unwrap();
        for round in 0..4 {
            for (index, bytes) in (1..).zip([10, LONG, LONG, 40_000, 10, LONG, LONG]) {
                append(&mut store, group, index, bytes).unwrap();
                store.check_files().unwrap();
            }
            store.drop_group(group).unwrap();
            if round % 2 == 1 {
                store.shrink().unwrap();
            }
            store.check_files().unwrap();
        }
    }
}

/// A simulated disk whose files can fail to report their length.
struct Unmeasurable<T> {
    inner: T,
    is_failing: Rc<Cell<bool>>,
}

impl<T> Unmeasurable<T> {
    fn wrap(&self, inner: OpenFile) -> Unmeasurable<OpenFile> {
        let is_failing = self.is_failing.clone();
        Unmeasurable { inner, is_failing }
    }
}

impl Folder for Unmeasurable<Disk> {
    type File = Unmeasurable<OpenFile>;

    fn name(&self) -> String {
        self.inner.name()
    }

    fn files(&self) -> io::Result<Vec<String>> {
        self.inner.files()
    }

    fn open(&self, name: &str) -> io::Result<Self::File> {
        Ok(self.wrap(self.inner.open(name)?))
    }

    fn create(&self, name: &str) -> io::Result<Self::File> {
        Ok(self.wrap(self.inner.create(name)?))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.inner.rename(from, to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.inner.remove(name)
    }

    fn sync(&self) -> io::Result<()> {
        self.inner.sync()
    }
}

impl File for Unmeasurable<OpenFile> {
    fn bytes(&self) -> io::Result<u64> {
        if self.is_failing.get() {
            return Err(io::Error::other("the length is unknown"));
        }
        self.inner.bytes()
    }

    fn set_bytes(&self, bytes: u64) -> io::Result<()> {
        self.inner.set_bytes(bytes)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.inner.read_at(offset, buffer)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.inner.write_at(offset, bytes)
    }

    fn sync(&self) -> io::Result<()> {
        self.inner.sync()
    }
}

#[test]
fn a_file_whose_length_cannot_be_read_counts_as_intact() {
    let is_failing = Rc::new(Cell::new(false));
    let folder = Unmeasurable {
        inner: Disk::default(),
        is_failing: is_failing.clone(),
    };
    let mut store = Store::open_in(folder, SMALL).unwrap();
    append(&mut store, 1, 1, LONG).unwrap();
    is_failing.set(true);
    store.check_files().unwrap();
    append(&mut store, 1, 2, LONG).expect("a new segment can begin");
}

/// The save pads its record to the end of the segment, so the file has its length again.
#[test]
fn a_truncation_is_reported_although_the_next_save_restores_the_length() {
    let root = tempfile::tempdir().unwrap();
    let mut store = filled(root.path(), 1);
    let path = root.path().join("log-1");
    set_length(&path, 0);
    commit(&mut store, 1);
    assert_eq!(fs::metadata(&path).unwrap().len(), 4096);
    assert!(store.check_files().is_err() && store.is_truncated());
}
