//! Copying the state of quiet groups out of old files, and out of corrupt ones.

use std::cell::Cell;
use std::rc::Rc;

use pontoon_core::{Index, Persist};
use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Batch, Error, File, Folder, Store};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;
use crate::volume::Metered;

const BUSY: u64 = 1;
const QUIET: u64 = 2;
const IDLE: u64 = 3;

struct Shared {
    disk: Disk,
    free: Rc<Cell<u64>>,
    store: Store<Metered<Disk>>,
    model: Model,
    /// The model with the latest save, even if that has failed.
    attempted: Model,
}

impl Shared {
    fn new() -> Shared {
        let (disk, free) = (Disk::default(), Rc::new(Cell::new(u64::MAX)));
        let store = Store::open_in(Metered(disk.clone(), free.clone()), SMALL).unwrap();
        Shared {
            disk,
            free,
            store,
            model: Model::default(),
            attempted: Model::default(),
        }
    }

    /// Twenty segments of the busy group, each with a byte of the quiet one.
    fn with_long_log() -> Shared {
        let mut log = Shared::new();
        log.append(IDLE, 1).unwrap();
        for _ in 0..20 {
            log.append(BUSY, 3000).unwrap();
            log.append(QUIET, 1).unwrap();
        }
        log
    }

    fn last_index(&self, group: u64) -> Index {
        let Some(state) = self.model.0.get(&group) else {
            return 0;
        };
        state.snapshot.as_ref().map_or(0, |snapshot| snapshot.index) + state.entries.len() as Index
    }

    fn save(&mut self, group: u64, persist: &Persist) -> Result<(), Error> {
        let mut batch = Batch::default();
        batch.persist(group, persist);
        self.attempted.apply(group, persist);
        self.store.save(&mut batch)?;
        self.model.apply(group, persist);
        Ok(())
    }

    fn append(&mut self, group: u64, bytes: usize) -> Result<(), Error> {
        let index = self.last_index(group) + 1;
        self.save(group, &entries(1, index, vec![entry(1, vec![index as u8; bytes])]))
    }

    fn compact(&mut self, group: u64) -> Result<(), Error> {
        self.save(group, &snapshot(1, self.last_index(group), vec![]))
    }

    fn fill_three_segments(&mut self) -> Result<(), Error> {
        (0..3).try_for_each(|_| self.append(BUSY, 3000))
    }

    /// Corrupts an entry of the busy group in a long log, and lets a read find that.
    fn corrupt(&self, index: Index) {
        let file = self.disk.open(&format!("log-{index}")).unwrap();
        file.write_at(2000, &[0xff]).and_then(|()| file.sync()).unwrap();
        let location = self.store.locate(BUSY, index..=index, 0).unwrap().unwrap();
        assert!(matches!(location.read(), Err(Error::Damaged { .. })));
    }

    fn retire(&mut self) -> Result<(), Error> {
        for _ in 0..4 {
            let _ = self.store.retire_corrupt_files(); // each call makes one copy
        }
        self.store.retire_corrupt_files()
    }

    fn files(&self) -> usize {
        self.disk.files().unwrap().len() - 1
    }

    fn assert_reopens(&self) {
        let found = Model::of(&open(&self.disk).unwrap(), IDLE).unwrap();
        assert!(found == self.model || found == self.attempted);
    }
}

#[test]
fn quiet_groups_pin_no_old_files() {
    let mut log = Shared::with_long_log();
    log.compact(BUSY).unwrap();
    log.fill_three_segments().unwrap();
    assert!(log.files() <= 10, "{} files, with the spare ones", log.files());
    log.assert_reopens();
}

#[test]
fn shrink_copies_quiet_groups_only_where_that_fits() {
    let mut log = Shared::with_long_log();
    log.compact(BUSY).unwrap();
    let written = log.disk.written_bytes();
    for free in [0, 1 << 20] {
        log.free.set(free);
        log.store.shrink().unwrap();
        assert_eq!(log.disk.written_bytes(), written);
    }
    log.free.set(3 << 20);
    log.store.shrink().unwrap();
    assert!(log.files() <= 6, "{} files", log.files());
    log.assert_reopens();
}

#[test]
fn save_makes_no_copy_that_needs_the_last_free_blocks() {
    for (free, records) in [(1 << 20, 1), (3 << 20, 2), (0, 2)] {
        let mut log = Shared::with_long_log();
        log.compact(BUSY).unwrap();
        log.free.set(free);
        let before = log.store.last_record();
        log.append(BUSY, 3900).unwrap();
        assert_eq!(log.store.last_record() - before, records, "{free} bytes are free");
    }
}

#[test]
fn corrupt_file_is_reported_until_it_is_retired() {
    for index in [1, 10, 20] {
        let mut log = Shared::with_long_log();
        log.store.retire_corrupt_files().unwrap();
        log.corrupt(index);
        assert!(
            matches!(log.retire(), Err(Error::Damaged { .. })),
            "the entry is needed"
        );
        log.compact(BUSY).unwrap();
        log.free.set(0);
        assert!(log.retire().is_err(), "no copy fits");
        log.free.set(u64::MAX);
        log.retire().unwrap();
        log.assert_reopens();
    }
}

#[test]
fn corrupt_entry_of_a_quiet_group_stops_no_save() {
    let mut log = Shared::new();
    log.store.retire_corrupt_files().unwrap(); // this host watches for corruption
    log.append(QUIET, 300).unwrap();
    let file = log.disk.open("log-1").unwrap();
    file.write_at(250, &[0xff]).and_then(|()| file.sync()).unwrap();
    let write_busily = |log: &mut Shared| {
        for _ in 0..10 {
            log.fill_three_segments().and_then(|()| log.compact(BUSY)).unwrap();
        }
    };
    write_busily(&mut log);
    assert!(matches!(log.retire(), Err(Error::Damaged { .. })));
    log.compact(QUIET).unwrap();
    log.retire().unwrap();
    write_busily(&mut log);
    assert!(log.files() <= 10, "{} files", log.files());
    log.assert_reopens();
}

/// Cuts the power after each disk operation of `copy`. If `corrupt` is not 0, that entry is corrupt until then.
fn cut_power_at_every_step(corrupt: Index, copy: fn(&mut Shared) -> Result<(), Error>) {
    let rng = &mut SmallRng::seed_from_u64(corrupt);
    for operations in 0.. {
        let mut is_done = true;
        for fates in [
            &[Fate::Lost][..],
            &[Fate::Kept],
            &[Fate::Lost, Fate::Kept, Fate::Garbage],
        ] {
            let mut log = Shared::with_long_log();
            if corrupt > 0 {
                log.corrupt(corrupt);
                let file = log.disk.open(&format!("log-{corrupt}")).unwrap();
                file.write_at(2000, &[corrupt as u8])
                    .and_then(|()| file.sync())
                    .unwrap();
            }
            log.store.keep_from(BUSY, 20);
            log.compact(BUSY).unwrap();
            log.disk.stop_after(operations);
            is_done = copy(&mut log).is_ok();
            log.disk.cut_power(|| fates[rng.random_range(0..fates.len())]);
            log.assert_reopens();
        }
        if is_done {
            assert!(operations > 5, "nothing was copied");
            return;
        }
        assert!(operations < 200, "the copy never ends");
    }
}

#[test]
fn copies_lose_nothing_in_a_power_cut_at_any_step() {
    cut_power_at_every_step(0, Shared::fill_three_segments);
    cut_power_at_every_step(0, |log| log.store.shrink());
    cut_power_at_every_step(10, Shared::retire);
    cut_power_at_every_step(20, Shared::retire);
}

/// The manual allows four times, for many quiet groups that need a little over half of the old segments.
#[test]
fn shared_log_stays_within_three_times_its_largest_content() {
    for seed in 0..4 {
        let (rng, mut log) = (&mut SmallRng::seed_from_u64(seed), Shared::new());
        let (mut sizes, mut largest) = ([0; 8], 0);
        for _ in 0..6 {
            let (active, trigger) = (rng.random_range(1..=sizes.len()), rng.random_range(4_000..60_000));
            for _ in 0..1000 {
                let (group, bytes) = (rng.random_range(0..active), rng.random_range(0..500));
                log.append(group as u64, bytes).unwrap();
                sizes[group] += bytes + 150; // with the headers
                largest = largest.max(sizes.iter().sum());
                if sizes[group] > trigger {
                    log.compact(group as u64).unwrap();
                    sizes[group] = 0;
                }
                assert!(
                    log.files() <= 3 * largest / 4096 + 8,
                    "seed {seed}: {} files for {largest} bytes",
                    log.files()
                );
            }
        }
    }
}

/// This compiles only if a store is `Send` whenever its directory and its files are.
fn _into_send<F: Folder<File: Send> + Send>(store: Store<F>) -> impl Send {
    store
}
