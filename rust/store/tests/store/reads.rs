//! Outlines, and reads of a few entries while the store saves.

use pontoon_core::{Entry, Index, Payload, Restored};
use pontoon_store::simulated::Disk;
use pontoon_store::{Batch, Error, Store};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::*;

/// The entries from `first` on, as far as the store has them.
pub fn read_from(store: &Store<Disk>, group: u64, first: Index, max_bytes: usize) -> Vec<Entry> {
    let mut entries = Vec::new();
    while let Some(location) = store
        .locate(group, first + entries.len() as Index..=Index::MAX, max_bytes)
        .unwrap()
    {
        entries.extend(location.read().unwrap().to_vec());
    }
    entries
}

fn check_outline(store: &Store<Disk>, group: u64, state: &Restored) {
    let base = state.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
    let (outline, mut next) = (store.load_outline(group).unwrap(), base + 1);
    for ((last, omitted_bytes), entry) in outline.positions().zip(&outline.abridged().entries) {
        let run = &state.entries[(next - base - 1) as usize..(last - base) as usize];
        let is_omitted = |entry: &Entry| last <= state.commit_index && !matches!(entry.payload, Payload::Change(_));
        match omitted_bytes {
            None => assert!(run == [entry.clone()] && !is_omitted(entry)),
            Some(bytes) => {
                assert!(run.iter().all(|found| found.term == entry.term && is_omitted(found)));
                assert_eq!(run.iter().map(|found| found.payload.cost() as u64).sum::<u64>(), bytes);
            }
        }
        next = last + 1;
    }
    assert_eq!(next, base + 1 + state.entries.len() as Index);
}

#[test]
fn reads_and_outlines_agree_with_the_saved_changes() {
    for seed in 0..40 {
        let rng = &mut SmallRng::seed_from_u64(seed);
        let (disk, mut model) = (Disk::default(), Model::default());
        let mut store = open(&disk).unwrap();
        for _ in 0..300 {
            let group = rng.random_range(1..=3);
            let before = model.0.get(&group).cloned().unwrap_or_default();
            let (persist, mut batch) = (committing_change(rng, &before), Batch::default());
            let commit_index = persist.commit_index;
            store.keep_from(group, commit_index.saturating_sub(rng.random_range(0..20)));
            batch.persist(group, &persist);
            store.save(&mut batch).unwrap();
            model.apply(group, &persist);
            if seed % 2 == 1 && store.last_record().is_multiple_of(7) {
                store.shrink().unwrap();
            }
            if rng.random_range(0..50) == 0 {
                store = open(&disk).unwrap();
            }
            for (&group, state) in &model.0 {
                let base = state.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
                let skipped = rng.random_range(0..=state.entries.len());
                let found = read_from(&store, group, base + 1 + skipped as Index, rng.random_range(0..2000));
                assert_eq!(found, state.entries[skipped..], "seed {seed}");
                assert_eq!(&store.load(group).unwrap(), state, "seed {seed}");
                check_outline(&store, group, state);
            }
        }
    }
}

pub fn numbered(index: Index) -> Entry {
    entry(1, [index.to_le_bytes(); 40].concat())
}

/// Saves one entry at a time, with a snapshot after every tenth.
pub fn append_with_snapshots(store: &mut Store<Disk>, model: &mut Model, indexes: std::ops::RangeInclusive<Index>) {
    for index in indexes {
        save(store, model, 1, &entries(1, index, vec![numbered(index)]));
        if index % 10 == 0 {
            save(store, model, 1, &snapshot(1, index, vec![]));
        }
    }
}

#[test]
fn kept_entries_outlive_snapshots_until_they_are_released() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).unwrap();
    append_with_snapshots(&mut store, &mut model, 1..=5);
    store.keep_from(1, 3);
    append_with_snapshots(&mut store, &mut model, 6..=200);
    assert_eq!(
        read_from(&store, 1, 3, 1000),
        (3..=200).map(numbered).collect::<Vec<_>>()
    );
    assert_eq!(
        Model::of(&open(&Disk::with(&disk.content())).unwrap(), 1).unwrap(),
        model
    );

    let (stale, files) = (store.locate(1, 3..=3, 0).unwrap().unwrap(), disk.content().len());
    store.keep_from(1, Index::MAX);
    assert!(store.locate(1, 3..=3, 0).unwrap().is_none());
    append_with_snapshots(&mut store, &mut model, 201..=400);
    assert!(disk.content().len() < files / 3, "{files} files before");
    // The file may have been reused, but the read never returns another entry.
    assert!(stale.read().map_or(true, |found| found.to_vec() == [numbered(3)]));
}

#[test]
fn kept_entries_move_when_another_group_fills_the_log() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).unwrap();
    append_with_snapshots(&mut store, &mut model, 1..=5);
    store.keep_from(1, 3);
    append_with_snapshots(&mut store, &mut model, 6..=22);
    save(&mut store, &mut model, 1, &snapshot(1, 21, vec![]));
    for index in 1..=300 {
        save(&mut store, &mut model, 2, &snapshot(1, index, vec![7; 1000]));
        assert_eq!(
            read_from(&store, 1, 3, 1000),
            (3..=22).map(numbered).collect::<Vec<_>>()
        );
        let reopened = open(&Disk::with(&disk.content())).unwrap();
        assert_eq!(Model::of(&reopened, 2).unwrap(), model);
    }
    assert!(disk.content().len() < 20, "{} files", disk.content().len());
}

#[test]
fn a_read_skips_the_data_of_other_groups() {
    let directory = tempfile::tempdir().unwrap();
    let mut store = Store::open(&directory, pontoon_store::Options::default()).unwrap();
    for index in 1..=10 {
        let mut batch = Batch::default();
        for group in 1..=20 {
            batch.persist(group, &entries(1, index, vec![entry(1, vec![1; 100])]));
        }
        store.save(&mut batch).unwrap();
    }
    let location = store.locate(7, 1..=10, 2500).unwrap().unwrap();
    assert_eq!(location.read().unwrap().iter().count(), 10);
}

#[test]
fn a_read_is_bounded_and_rejects_any_flipped_bit() {
    let directory = tempfile::tempdir().unwrap();
    let mut store = Store::open(&directory, pontoon_store::Options::default()).unwrap();
    for index in 1..=3 {
        let mut batch = Batch::default();
        batch.persist(1, &entries(1, index, vec![entry(1, vec![index as u8; 40_000])]));
        store.save(&mut batch).unwrap();
    }
    let read = |first, max_bytes| store.locate(1, first..=3, max_bytes).unwrap().unwrap().read();
    let count = |first, max_bytes| read(first, max_bytes).unwrap().iter().count();
    assert_eq!([count(1, 0), count(1, 100_000), count(1, 1 << 20)], [1, 2, 3]);

    let file = std::fs::File::options()
        .read(true)
        .write(true)
        .open(directory.path().join("log-1"));
    let file = file.unwrap();
    for offset in (40..200).chain((200..40_144).step_by(997)) {
        let mut byte = [0];
        pontoon_store::File::read_at(&file, offset, &mut byte).unwrap();
        pontoon_store::File::write_at(&file, offset, &[byte[0] ^ 4]).unwrap();
        assert!(matches!(read(1, 0), Err(Error::Damaged { .. })), "offset {offset}");
        assert_eq!(count(2, 0), 1, "the store stays usable");
        pontoon_store::File::write_at(&file, offset, &byte).unwrap();
    }
}

/// Group 2 fills the log, so the entries of group 1 keep moving, and their old files are reused.
#[test]
fn a_locator_finds_entries_while_another_thread_moves_them() {
    let directory = tempfile::tempdir().unwrap();
    let mut store = Store::open(&directory, pontoon_store::Options { segment_bytes: 8192 }).unwrap();
    let (locator, mut batch) = (store.locator(), Batch::default());
    let all: Vec<_> = (1..=5).map(numbered).collect();
    batch.persist(1, &entries(1, 1, all.clone()));
    store.save(&mut batch).unwrap();
    let writer = std::thread::spawn(move || {
        for index in 1..=100 {
            batch.persist(2, &snapshot(1, index, vec![7; 3000]));
            store.save(&mut batch).unwrap();
        }
    });
    let locate = || locator.locate(1, 1..=5, usize::MAX).unwrap().unwrap();
    while !writer.is_finished() {
        let location = locate();
        match location.read() {
            Ok(found) => assert_eq!(found.to_vec(), all),
            Err(error) => assert!(locate() != location, "{error}"),
        }
    }
    writer.join().unwrap();
    assert_eq!(locate().read().unwrap().to_vec(), all);
    assert!(directory.path().read_dir().unwrap().count() < 20, "no file was reused");
}
