//! A `Folder` that wraps a `Directory` has no guard against a fork, and the guard must not stop it either.
//! The test is in this crate because `fork` is unsafe, and alone in its program so that no other test holds a lock.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use pontoon_core::HardState;
use pontoon_store::{Batch, Directory, Error, Folder, Kind, Options, Store};

const OPTIONS: Options = Options { segment_bytes: 4096 };
const GROUP: u64 = 1;

struct Wrapper(Directory);

impl Folder for Wrapper {
    type File = File;

    fn name(&self) -> String {
        self.0.name()
    }

    fn files(&self) -> io::Result<Vec<String>> {
        self.0.files()
    }

    fn open(&self, name: &str) -> io::Result<File> {
        Folder::open(&self.0, name)
    }

    fn create(&self, name: &str) -> io::Result<File> {
        self.0.create(name)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
}

fn open(path: &Path) -> Store<Wrapper> {
    Store::open_in(Wrapper(Directory::open(path).unwrap()), OPTIONS).unwrap()
}

fn append(store: &mut Store<Wrapper>) -> Result<(), Error> {
    let mut batch = Batch::default();
    batch.change(GROUP, HardState::default(), 0);
    batch.log(store.last_record() + 1);
    batch.entry(0, Kind::Command, &[0; 1000]);
    store.save(&mut batch)
}

/// Gives a copy of the store to a child process, and returns the original once that has succeeded.
fn in_child<S>(store: S, action: impl FnOnce(S) -> Result<(), Error>) -> S {
    let mut status = 0;
    // SAFETY: the harness's other thread only waits, and the child exits without returning to the harness.
    unsafe {
        let child = libc::fork();
        if child == 0 {
            libc::_exit(action(store).is_err().into());
        }
        assert_eq!(libc::waitpid(child, &raw mut status, 0), child);
    }
    assert_eq!(status, 0, "the child's action has failed");
    store
}

#[test]
fn a_wrapped_directory_keeps_working_after_forks() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("wrapped-{}", std::process::id()));
    let mut store = open(&path);
    append(&mut store).unwrap();

    // Idle children close their copies, and the parent continues into new segments.
    store = in_child(store, Store::close);
    store = in_child(store, Store::close);
    for _ in 0..10 {
        append(&mut store).unwrap();
    }
    store.close().unwrap();

    // A child saves and drops its copy, which releases the lock although the parent still has one.
    drop(in_child(open(&path), |mut store| {
        append(&mut store)?;
        drop(store);
        Store::open(&path, OPTIONS).map(drop)
    }));
    assert_eq!(open(&path).load(GROUP).unwrap().entries.len(), 12);
    fs::remove_dir_all(path).unwrap();
}
