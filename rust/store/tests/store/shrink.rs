//! Giving up kept entries to free disk space.

use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Batch, Store};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;
use crate::reads::{append_with_snapshots, numbered, read_from};

const GROUPS: u64 = 6;

/// A store in which most files hold only kept entries.
fn with_kept_entries(disk: &Disk) -> (Store<Disk>, Model) {
    let (mut store, mut model) = (open(disk).unwrap(), Model::default());
    append_with_snapshots(&mut store, &mut model, 1..=5);
    store.keep_from(1, 3);
    append_with_snapshots(&mut store, &mut model, 6..=95);
    (store, model)
}

#[test]
fn shrink_removes_the_files_that_only_kept_entries_need() {
    let disk = Disk::default();
    let (mut store, model) = with_kept_entries(&disk);
    let files = disk.content().len();
    store.shrink().unwrap();
    assert!(disk.content().len() < files / 2, "{files} files before");
    assert!(store.locate(1, 3..=3, 0).unwrap().is_none());
    assert_eq!(
        read_from(&store, 1, 91, 1000),
        (91..=95).map(numbered).collect::<Vec<_>>()
    );
    store.check_files().unwrap();
    assert_eq!(Model::of(&open(&disk).unwrap(), 1).unwrap(), model);
}

#[test]
fn shrink_loses_nothing_if_it_fails_or_the_power_is_cut() {
    let mut failures = 0;
    for operations in 0..30 {
        for (fate, continues) in [
            (Fate::Lost, false),
            (Fate::Kept, false),
            (Fate::Lost, true),
            (Fate::Kept, true),
        ] {
            let disk = Disk::default();
            let (mut store, mut model) = with_kept_entries(&disk);
            disk.stop_after(operations);
            failures += u32::from(store.shrink().is_err());
            if continues {
                store = heal(&disk, store);
                append_with_snapshots(&mut store, &mut model, 96..=125);
            }
            disk.cut_power(|| fate);
            let found = Model::of(&open(&disk).unwrap(), 1).unwrap();
            assert_eq!(found, model, "after {operations} operations");
        }
    }
    assert!((12..100).contains(&failures), "{failures} of 120 calls failed");
}

/// Ends the disk's fault. Only a failed sync of the directory has ended the store, which is then opened again.
fn heal(disk: &Disk, mut store: Store<Disk>) -> Store<Disk> {
    disk.set_full(false);
    let Err(error) = store.save(&mut Batch::default()) else {
        return store;
    };
    assert!(error.to_string().starts_with("cannot sync disk:"), "{error}");
    open(disk).unwrap()
}

#[test]
fn shrink_leaves_a_file_for_the_next_segment() {
    let disk = Disk::default();
    let (mut store, mut model) = with_kept_entries(&disk);
    store.shrink().unwrap();
    let names = || disk.content().into_keys().collect::<Vec<_>>();
    let before = names();
    store.shrink().unwrap();
    append_with_snapshots(&mut store, &mut model, 96..=99); // these begin one segment
    assert_eq!(names(), before);
}

/// Saves random changes of some groups, which keep all their entries. The others stay idle.
fn keep_and_change(rng: &mut SmallRng, store: &mut Store<Disk>, model: &mut Model) {
    let active: Vec<u64> = (1..=GROUPS).filter(|_| rng.random_ratio(2, 3)).collect();
    for _ in 0..rng.random_range(0..30) {
        let mut batch = Batch::default();
        for &group in &active {
            let persist = change(rng, &model.0.get(&group).cloned().unwrap_or_default());
            store.keep_from(group, 1);
            batch.persist(group, &persist);
            model.apply(group, &persist);
        }
        store.save(&mut batch).unwrap();
    }
    if rng.random_ratio(1, 5) {
        let group = rng.random_range(1..=GROUPS);
        store.drop_group(group).unwrap();
        model.0.remove(&group);
    }
}

#[test]
fn shrink_keeps_the_state_of_every_group_under_failures() {
    let (mut removals, mut failures) = (0, 0);
    for seed in 0..20 {
        let rng = &mut SmallRng::seed_from_u64(seed);
        let (disk, mut model) = (Disk::default(), Model::default());
        let mut store = open(&disk).unwrap();
        for _ in 0..20 {
            keep_and_change(rng, &mut store, &mut model);
            let files = disk.content().len();
            if rng.random() {
                disk.stop_after(rng.random_range(0..12));
            }
            failures += u32::from(store.shrink().is_err());
            removals += u32::from(disk.content().len() < files);
            store = heal(&disk, store);
            assert_eq!(Model::of(&store, GROUPS).unwrap(), model, "seed {seed}");
            if rng.random() {
                disk.cut_power(|| [Fate::Lost, Fate::Kept, Fate::Garbage][rng.random_range(0..3)]);
                store = open(&disk).unwrap();
                assert_eq!(Model::of(&store, GROUPS).unwrap(), model, "seed {seed}");
            }
        }
    }
    assert!(
        removals >= 40 && failures >= 20,
        "{removals} removals, {failures} failures"
    );
}
