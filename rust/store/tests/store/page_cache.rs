//! Restarts without a reboot, after which the page cache still has the pages of a failed sync.

use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Batch, File, Folder, Store};

use crate::kit::*;

/// Saves snapshots, each of which replaces the last, so that segments are released and reused.
fn save_snapshots(store: &mut Store<Disk>, model: &mut Model, count: u64) {
    for _ in 0..count {
        let index = store.last_record() + 1;
        save(store, model, 1, &snapshot(1, index, vec![index as u8; 900]));
    }
}

/// Restarts, saves `count` more records, cuts the power, and expects all that the restart found or saved.
fn assert_later_writes_survive(disk: &Disk, count: u64, case: &str) {
    let mut store = open(disk).expect(case);
    let mut model = Model::of(&store, 2).expect(case);
    save_snapshots(&mut store, &mut model, count);
    disk.cut_power(|| Fate::Lost);
    assert!(Model::of(&open(disk).expect(case), 2) == Ok(model), "{case}");
}

/// A disk whose writer was killed at this operation of the save that follows `records` others.
fn killed_writer(records: u64, operation: u64) -> Disk {
    let disk = Disk::default();
    let mut store = open(&disk).unwrap();
    save_snapshots(&mut store, &mut Model::default(), records);
    disk.stop_after(operation);
    let mut batch = Batch::default();
    batch.persist(2, &entries(1, 1, vec![entry(1, vec![7; 900])]));
    let _ = store.save(&mut batch); // most saves need fewer operations
    disk.set_full(false);
    disk
}

#[test]
fn writes_survive_a_failed_sync_that_the_writer_did_not_see() {
    for records in 0..12 {
        for operation in 1..12 {
            for later in [0, 1, 12] {
                let disk = killed_writer(records, operation);
                for name in disk.files().unwrap() {
                    disk.fail_allocation();
                    disk.open(&name).unwrap().sync().expect_err("the writeback fails");
                }
                let case = format!("{records} records, operation {operation}, {later} later ones");
                assert_later_writes_survive(&disk, later, &case);
            }
        }
    }
}

#[test]
fn writes_survive_a_failed_sync_whose_pages_cannot_be_evicted() {
    for records in 0..12 {
        for operation in 1..12 {
            let disk = killed_writer(records, operation);
            disk.pin_cache();
            let mut store = open(&disk).unwrap();
            disk.fail_allocation();
            store.drop_group(3).expect_err("the sync fails");
            assert_later_writes_survive(&disk, 1, &format!("{records} records, operation {operation}"));
        }
    }
}
