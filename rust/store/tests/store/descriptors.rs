//! A lack of file descriptors delays a save, and does not end the store.

use std::cell::Cell;
use std::io;
use std::ops::Range;
use std::rc::Rc;

use pontoon_core::{Persist, Restored};
use pontoon_store::simulated::{Disk, Fate, OpenFile};
use pontoon_store::{Batch, Folder, Store};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;

const ENFILE: i32 = 23;
const EMFILE: i32 = 24;
const EIO: i32 = 5;
const GROUPS: u64 = 3;

/// A disk on which some of the operations that need a descriptor fail. They are numbered from 0.
#[derive(Clone)]
struct Scarce {
    disk: Disk,
    opens: Rc<Cell<u64>>,
    failing: Range<u64>,
    code: i32,
}

impl Scarce {
    fn new(failing: Range<u64>, code: i32) -> Scarce {
        let disk = Disk::default();
        drop(open(&disk));
        Scarce {
            disk,
            opens: Rc::default(),
            failing,
            code,
        }
    }

    fn take_descriptor(&self) -> io::Result<&Disk> {
        match self.failing.contains(&self.opens.replace(self.opens.get() + 1)) {
            true => Err(io::Error::from_raw_os_error(self.code)),
            false => Ok(&self.disk),
        }
    }

    /// Opens the store. The numbering begins afterwards.
    fn store(&self) -> Store<Scarce> {
        self.opens.set(self.failing.end);
        let store = Store::open_in(self.clone(), SMALL).expect("an empty store");
        self.opens.set(0);
        store
    }
}

impl Folder for Scarce {
    type File = OpenFile;

    fn name(&self) -> String {
        self.disk.name()
    }

    fn files(&self) -> io::Result<Vec<String>> {
        self.take_descriptor()?.files()
    }

    fn open(&self, name: &str) -> io::Result<OpenFile> {
        self.take_descriptor()?.open(name)
    }

    fn create(&self, name: &str) -> io::Result<OpenFile> {
        self.take_descriptor()?.create(name)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.disk.remove(name)
    }

    fn sync(&self) -> io::Result<()> {
        self.take_descriptor()?.sync()
    }
}

/// The end of a run, at the first save after a failed open.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Ending {
    /// The run goes on, and the power is cut after its last save.
    Later,
    PowerCut(Fate),
    Close,
}

/// Group 1 has a large, old entry that must be moved. Some records need a segment of their own.
fn next_change(rng: &mut SmallRng, step: u32, model: &Model) -> (u64, Persist) {
    if step == 0 {
        return (1, entries(1, 1, vec![entry(1, vec![1; 3000])]));
    }
    let group = rng.random_range(2..=GROUPS);
    let state = model.0.get(&group).cloned().unwrap_or_else(Restored::default);
    let mut persist = change(rng, &state);
    if let Some(log) = &mut persist.log {
        let bytes = [0, 1500, 1500, 6000][rng.random_range(0..4)];
        log.entries.push(entry(persist.hard_state.term, vec![2; bytes]));
    }
    (group, persist)
}

/// Checks that exactly the saves that succeeded are stored. A save that fails is followed by another change.
fn run(seed: u64, folder: &Scarce, ending: Ending) {
    let (mut rng, mut model) = (SmallRng::seed_from_u64(seed), Model::default());
    let (mut store, mut batch) = (folder.store(), Batch::default());
    for step in 0..80 {
        let (group, persist) = next_change(&mut rng, step, &model);
        batch.persist(group, &persist);
        match store.save(&mut batch) {
            Ok(()) => model.apply(group, &persist),
            Err(error) => assert!(error.to_string().contains("file descriptor"), "{error}"),
        }
        assert_eq!(store.save(&mut batch), Ok(()), "the store stays usable");
        if ending != Ending::Later && folder.opens.get() > folder.failing.start {
            break;
        }
    }
    match ending {
        Ending::Close => drop(store.close()), // it may lack a descriptor too
        _ => drop(store),
    }
    folder.disk.cut_power(|| match ending {
        Ending::PowerCut(fate) => fate,
        _ => Fate::Lost,
    });
    let found = open(&folder.disk).and_then(|store| Model::of(&store, GROUPS));
    assert!(found == Ok(model), "seed {seed}, {:?}, {ending:?}", folder.failing);
}

#[test]
fn each_failed_open_leaves_the_store_usable_and_durable() {
    for (seed, code, length) in [(0, EMFILE, 1), (1, ENFILE, 2), (2, EMFILE, 5)] {
        let control = Scarce::new(0..0, code);
        run(seed, &control, Ending::Later);
        assert!(control.opens.get() > 50, "the run must begin many segments");
        for first in 0..control.opens.get() {
            let cuts = [Fate::Lost, Fate::Kept].map(Ending::PowerCut);
            for ending in [Ending::Later, Ending::Close].into_iter().chain(cuts) {
                run(seed, &Scarce::new(first..first + length, code), ending);
            }
        }
    }
}

#[test]
fn any_other_failure_of_an_open_or_a_directory_sync_is_final() {
    // The first save checks the files, creates a segment and a manifest, and syncs the directory after each.
    for first in 0..7 {
        let (mut store, mut batch) = (Scarce::new(first..first + 1, EIO).store(), Batch::default());
        batch.persist(1, &entries(1, 1, vec![entry(1, vec![1])]));
        let error = store.save(&mut batch).expect_err("the disk fails");
        assert_eq!(store.save(&mut batch), Err(error));
    }
}

#[test]
fn a_directory_that_cannot_be_listed_keeps_the_previous_result_of_the_check() {
    for is_lost in [false, true] {
        let folder = Scarce::new(1_000..2_000, EMFILE);
        let store = folder.store();
        if is_lost {
            folder.disk.remove("manifest").unwrap();
        }
        assert_eq!(store.check_files().is_err(), is_lost);
        folder.opens.set(folder.failing.start);
        assert_eq!(store.check_files().is_err(), is_lost);
    }
}
