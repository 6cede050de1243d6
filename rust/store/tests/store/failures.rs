//! A disk that fails, changes that make no sense, and a log that must not grow for ever.

use pontoon_core::{HardState, Index, Persist, Restored};
use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Batch, Error, File, Folder, Options, Store};

use crate::kit::*;

#[test]
fn a_failed_write_is_final() {
    for is_full in [true, false] {
        let (disk, mut model) = (Disk::default(), Model::default());
        let mut store = open(&disk).expect("an empty disk");
        save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1; 10])]));
        match is_full {
            true => disk.set_full(true),
            false => disk.fail_sync(),
        }
        let mut batch = Batch::default();
        batch.persist(1, &entries(1, 2, vec![entry(1, vec![2; 10])]));
        let error = store.save(&mut batch).expect_err("the disk fails");
        assert!(error.to_string().starts_with("cannot write disk/log-1: "), "{error}");
        disk.set_full(false);
        batch.persist(1, &entries(1, 2, vec![entry(1, vec![3; 10])]));
        assert_eq!(
            store.save(&mut batch),
            Err(error.clone()),
            "nobody knows what is durable"
        );
        assert_eq!(store.load(1), Err(error.clone()));
        assert_eq!(store.close(), Err(error));

        // The system still shows what did not reach the disk.
        let found = Model::of(&open(&disk).expect("nothing is damaged"), 1);
        disk.cut_power(|| Fate::Lost);
        assert_eq!(Model::of(&open(&disk).expect("nothing is damaged"), 1), found);
        assert_eq!(found, Ok(model));
    }
}

/// A process ended between a write and its sync; the next one cannot sync, and the one after
/// that can.
#[test]
fn a_sync_that_fails_while_opening_is_made_up_for() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1; 10])]));
    disk.stop_after(1);
    let mut batch = Batch::default();
    batch.persist(1, &entries(1, 2, vec![entry(1, vec![2; 10])]));
    store.save(&mut batch).expect_err("the process ends");
    disk.set_full(false);
    disk.pin_cache();
    disk.fail_sync();
    open(&disk).map(drop).expect_err("the sync fails");
    let found = Model::of(&open(&disk).expect("the disk works again"), 1);
    disk.cut_power(|| Fate::Lost);
    assert_eq!(Model::of(&open(&disk).expect("nothing is damaged"), 1), found);
}

/// What a save reads again, to give up an old segment, is damaged by now.
#[test]
fn damage_that_a_save_finds_ends_the_store() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    save(&mut store, &mut model, 2, &entries(1, 1, vec![entry(1, vec![9; 500])]));
    disk.open("log-1")
        .and_then(|file| file.write_at(300, &[1]))
        .expect("it is there");
    let mut batch = Batch::default();
    let error = (1..400).find_map(|index| {
        batch.persist(1, &entries(1, index, vec![entry(1, vec![1; 200])]));
        let error = store.save(&mut batch).err();
        if index % 10 == 0 && error.is_none() {
            batch.persist(1, &snapshot(1, index, vec![]));
            return store.save(&mut batch).err();
        }
        error
    });
    let error = error.expect("the old segment is given up");
    assert!(matches!(error, Error::Io { .. }), "{error}");
    assert_eq!(store.save(&mut batch), Err(error));
}

#[test]
fn what_cannot_follow_is_refused_and_changes_nothing() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    save(
        &mut store,
        &mut model,
        1,
        &entries(1, 1, vec![entry(1, vec![1; 10]); 5]),
    );
    save(&mut store, &mut model, 1, &snapshot(1, 3, vec![]));
    let wrong = [
        entries(1, 7, vec![]),
        entries(1, 3, vec![]),
        entries(1, 0, vec![entry(1, vec![])]),
        snapshot(1, 3, vec![]),
        snapshot(1, Index::MAX, vec![]),
        entries(0, 4, vec![]),
        Persist {
            hard_state: HardState {
                term: 1,
                voted_for: None,
            },
            ..entries(1, 4, vec![])
        },
    ];
    let mut batch = Batch::default();
    for persist in &wrong {
        batch.persist(2, &entries(1, 1, vec![]));
        batch.persist(1, persist);
        let error = store.save(&mut batch).expect_err("it does not fit");
        assert!(matches!(error, Error::Refused(_)), "{persist:?}: {error}");
    }
    batch.persist(1, &entries(2, 4, vec![]));
    batch.persist(1, &entries(2, 4, vec![]));
    assert_eq!(
        store.save(&mut batch),
        Err(Error::Refused("group 1 is in the batch twice".into()))
    );
    assert_eq!(Model::of(&store, 2).as_ref(), Ok(&model));
    save(&mut store, &mut model, 1, &entries(2, 6, vec![entry(2, vec![5])]));
    assert_eq!(Model::of(&open(&disk).expect("in order"), 2), Ok(model));
}

#[test]
fn a_group_that_never_saved_is_new_and_one_can_be_dropped() {
    let disk = Disk::default();
    let mut store = open(&disk).expect("an empty disk");
    assert_eq!(store.load(5), Ok(Restored::default()));
    save(&mut store, &mut Model::default(), 5, &entries(1, 1, vec![]));
    store.drop_group(5).expect("the disk works");
    assert_eq!(store.load(5), Ok(Restored::default()));
    assert_eq!(open(&disk).expect("in order").load(5), Ok(Restored::default()));
}

/// Groups that rest have their last records in segments of long ago.
#[test]
fn groups_that_rest_do_not_hold_segments_back() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    for group in 2..=6 {
        save(&mut store, &mut model, group, &snapshot(1, 10, vec![group as u8; 40]));
        for index in 11..16 {
            save(
                &mut store,
                &mut model,
                group,
                &entries(1, index, vec![entry(1, vec![group as u8; 30])]),
            );
        }
    }
    let mut files_max = 0;
    for index in 1..3000 {
        save(
            &mut store,
            &mut model,
            1,
            &entries(1, index, vec![entry(1, vec![1; 200])]),
        );
        if index % 20 == 0 {
            save(&mut store, &mut model, 1, &snapshot(1, index - 2, vec![]));
        }
        files_max = files_max.max(disk.content().len());
        if index % 500 == 0 {
            store = open(&disk).expect("in order");
        }
    }
    assert!(files_max < 24, "{files_max} files of 4 KiB");
    assert_eq!(Model::of(&open(&disk).expect("in order"), 6), Ok(model));
}

/// A record that is longer than a segment.
#[test]
fn long_records_have_their_own_segments() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    let mut long = 0;
    for index in 1..200 {
        let bytes = if index % 3 == 0 { 20_000 } else { 100 };
        save(
            &mut store,
            &mut model,
            1,
            &entries(1, index, vec![entry(1, vec![1; bytes])]),
        );
        if index % 7 == 0 {
            save(&mut store, &mut model, 1, &snapshot(1, index, vec![2; 5000]));
        }
        long = long.max(disk.content().values().filter(|file| file.len() > 4096).count());
    }
    assert!((1..8).contains(&long), "{long} long files");
    assert_eq!(Model::of(&open(&disk).expect("in order"), 1), Ok(model));
}

#[test]
fn only_short_records_allocate_blocks_ahead() {
    let written_with = |command_bytes: usize| {
        let (disk, mut model) = (Disk::default(), Model::default());
        let options = Options { segment_bytes: 2 << 20 };
        let mut store = Store::open_in(disk.clone(), options).expect("an empty disk");
        let persist = entries(1, 1, vec![entry(1, vec![1; command_bytes])]);
        save(&mut store, &mut model, 1, &persist);
        disk.written_bytes()
    };
    assert!(written_with(100) > 1 << 20);
    assert!((512 << 10..520 << 10).contains(&written_with(512 << 10)));
}

#[test]
fn a_manifest_that_cannot_be_written_does_not_replace_the_old_one() {
    let faults: [fn(&Disk); 2] = [Disk::fail_sync, |disk| disk.set_full(true)];
    for fault in faults {
        let (disk, mut model) = (Disk::default(), Model::default());
        let mut store = open(&disk).unwrap();
        save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1; 10])]));
        fault(&disk);
        assert!(matches!(store.close(), Err(Error::Io { .. })));
        disk.set_full(false);
        disk.cut_power(|| Fate::Lost);
        assert_eq!(Model::of(&open(&disk).unwrap(), 1), Ok(model));
    }
}

/// A crash during that write must not be able to damage older records.
#[test]
fn opening_rewrites_only_the_last_record() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).unwrap();
    save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![1; 2000])]));
    save(&mut store, &mut model, 1, &entries(1, 2, vec![entry(1, vec![2; 10])]));
    let before = disk.written_bytes();
    open(&disk).unwrap();
    assert!((10..2000).contains(&(disk.written_bytes() - before)));
}
