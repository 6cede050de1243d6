//! The syncs of a new segment are spread over several saves.

use std::fs;

use pontoon_core::Persist;
use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Batch, Error, Folder, Options, Store};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;

const OPTIONS: Options = Options { segment_bytes: 1 << 16 };
/// The longest command whose record has a sixteenth of a segment.
const LONGEST: usize = 4096 - 144;

fn try_save(store: &mut Store<impl Folder>, group: u64, persist: &Persist) -> Result<(), Error> {
    let mut batch = Batch::default();
    batch.persist(group, persist);
    store.save(&mut batch)
}

fn command(index: u64, bytes: usize) -> Persist {
    entries(1, index, vec![entry(1, vec![index as u8; bytes])])
}

/// Snapshots let files be reused, and the quiet group 2 needs copies.
#[test]
fn no_save_makes_more_than_two_syncs() {
    for seed in 0..24 {
        let (disk, mut rng, mut model) = (Disk::default(), SmallRng::seed_from_u64(seed), Model::default());
        let mut store = Store::open_in(disk.clone(), OPTIONS).unwrap();
        save(&mut store, &mut model, 2, &command(1, 10));
        let (takes_snapshots, has_pauses) = (seed % 2 == 0, seed % 4 < 2);
        for index in 1..600 {
            let lengths = [
                LONGEST,
                rng.random_range(0..=LONGEST),
                [10, LONGEST][usize::from(index % 23 == 0)],
            ];
            let snapshot = (takes_snapshots && index % 70 == 0).then(|| snapshot(1, index, vec![]));
            for persist in [command(index, lengths[seed as usize % 3])].iter().chain(&snapshot) {
                let before = disk.syncs();
                save(&mut store, &mut model, 1, persist);
                let syncs = disk.syncs() - before;
                assert!(syncs <= 2, "seed {seed}, index {index}: {syncs} syncs");
            }
            if has_pauses {
                store.mark_if_idle();
                store.mark_if_idle();
            }
        }
        disk.cut_power(|| Fate::Lost);
        assert_eq!(Model::of(&Store::open_in(disk, OPTIONS).unwrap(), 2), Ok(model));
    }
}

/// The search reads the extents of all groups, which takes a millisecond in a long log of many groups.
#[test]
fn the_next_file_is_not_searched_in_every_save() {
    let disk = Disk::default();
    let mut store = Store::open_in(disk.clone(), OPTIONS).unwrap();
    let mut searches = 0;
    for index in 1..2000 {
        let before = disk.lookups();
        try_save(&mut store, 1, &command(index, 10)).unwrap();
        searches += usize::from(disk.lookups() - before > 1); // every save checks the last segment
    }
    let segments = disk.content().len();
    assert!((1..=4 * segments).contains(&searches), "{searches} searches");
}

#[test]
fn a_power_cut_at_any_step_of_a_preparation_loses_nothing() {
    for operations in 1..200 {
        for seed in 0..4 {
            let (disk, mut rng, mut saved) = (Disk::default(), SmallRng::seed_from_u64(seed), Model::default());
            let (mut store, mut attempted) = (open(&disk).unwrap(), Model::default());
            disk.stop_after(operations);
            for step in 1.. {
                let last_index = step - step / 20;
                let persist = match step % 20 {
                    0 => snapshot(1, last_index, vec![]),
                    _ => command(last_index, 100),
                };
                attempted.apply(1, &persist);
                if try_save(&mut store, 1, &persist).is_err() {
                    break;
                }
                saved.apply(1, &persist);
            }
            disk.cut_power(|| [Fate::Lost, Fate::Kept, Fate::Garbage][rng.random_range(0..3)]);
            let found = Model::of(&open(&disk).unwrap(), 1).unwrap();
            assert!(
                found == saved || found == attempted,
                "operation {operations}, seed {seed}"
            );
        }
    }
}

#[test]
fn a_prepared_file_that_is_deleted_or_emptied_is_prepared_again() {
    for name in ["log-2", "manifest.new"] {
        for is_deleted in [true, false] {
            let root = tempfile::tempdir().unwrap();
            let (mut store, mut index) = (Store::open(root.path(), OPTIONS).unwrap(), 0);
            while !root.path().join("manifest.new").exists() {
                index += 1;
                try_save(&mut store, 1, &command(index, LONGEST)).unwrap();
            }
            let path = root.path().join(name);
            if is_deleted {
                fs::remove_file(path)
            } else {
                fs::write(path, [])
            }
            .unwrap();
            try_save(&mut store, 1, &command(index + 1, LONGEST)).unwrap();
            drop(store);
            let store = Store::open(root.path(), OPTIONS).unwrap();
            assert_eq!(store.load(1).unwrap().entries.len() as u64, index + 1, "{name}");
        }
    }
}
