//! The bytes that Linux charges for a short record. Without large folios in the page cache, any store passes.
#![cfg(target_os = "linux")]

use std::fs;

use pontoon_store::{Batch, Options, Store};

use crate::kit::*;

const OPTIONS: Options = Options { segment_bytes: 4 << 20 };

/// What `iotop` shows for this thread, or 0 if the kernel does not count it.
fn charged_bytes() -> u64 {
    let counters = fs::read_to_string("/proc/thread-self/io").unwrap_or_default();
    let bytes = counters.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    bytes.map_or(0, |bytes| bytes.parse().unwrap())
}

/// Saves snapshots, each of which replaces the last, and returns the bytes that were charged for each.
fn save_snapshots(store: &mut Store, count: u64, bytes: usize) -> u64 {
    let before = charged_bytes();
    for _ in 0..count {
        let mut batch = Batch::default();
        batch.persist(1, &snapshot(1, store.last_record() + 1, vec![1; bytes]));
        store.save(&mut batch).unwrap();
    }
    (charged_bytes() - before) / count
}

#[test]
fn a_short_record_is_charged_a_few_pages() {
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut store = Store::open(&directory, OPTIONS).unwrap();
    save_snapshots(&mut store, 1, 100); // it allocates ahead
    let in_a_new_segment = save_snapshots(&mut store, 100, 100);
    save_snapshots(&mut store, 8, 1_900_000);
    save_snapshots(&mut store, 1, 1_200_000);
    let in_a_reused_segment = save_snapshots(&mut store, 100, 100);
    store.close().unwrap();
    let mut store = Store::open(&directory, OPTIONS).unwrap();
    store.load(1).unwrap();
    let after_a_restart = save_snapshots(&mut store, 100, 100);
    let charged = [in_a_new_segment, in_a_reused_segment, after_a_restart];
    assert!(charged.iter().all(|&bytes| bytes <= 32 << 10), "{charged:?}");
}
