//! Multi-bit errors and bursts are detected, in new stores and in migrated ones.

use std::collections::BTreeMap;

use pontoon_store::Error;
use pontoon_store::simulated::Disk;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::fixtures::files;
use crate::kit::*;

type Files = BTreeMap<String, Vec<u8>>;

/// The files of a fixture after it was opened and closed.
fn reopened(fixture: &str) -> Files {
    let disk = Disk::with(&files(fixture));
    open(&disk).unwrap().close().unwrap();
    disk.content()
}

/// The manifest and the segment with the first records, each with the length of a prefix that is in use.
fn targets(files: &Files) -> [(&str, usize); 2] {
    let manifest = &files["manifest"];
    let first_segment = format!("log-{}", manifest[48]);
    let (name, _) = files.get_key_value(&first_segment).unwrap();
    [("manifest", manifest.len()), (name, 1200)]
}

fn assert_rejected(files: &Files, name: &str, bits: &[usize]) {
    let mut files = files.clone();
    let bytes = files.get_mut(name).unwrap();
    bits.iter().for_each(|bit| bytes[bit / 8] ^= 1 << (bit % 8));
    let error = open(&Disk::with(&files)).err();
    assert!(
        matches!(error, Some(Error::Damaged { .. })),
        "{name}, bits {bits:?}: {error:?}"
    );
}

/// In format 1, bit 63 of a word and bit 26 of the next one always cancel out.
#[test]
fn the_two_bits_that_format_1_misses_are_detected() {
    for fixture in ["v1-closed", "v2-closed"] {
        let files = reopened(fixture);
        for (name, used) in targets(&files) {
            // A flip in the manifest's version is rejected as an unknown format, so it is left out.
            for word in usize::from(name == "manifest") * 2..used / 8 - 1 {
                assert_rejected(&files, name, &[64 * word + 63, 64 * word + 64 + 26]);
            }
        }
    }
}

#[test]
fn every_pair_of_bits_in_adjacent_words_is_detected() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).unwrap();
    save(&mut store, &mut model, 1, &entries(1, 1, vec![entry(1, vec![0; 16])]));
    store.close().unwrap();
    let files = disk.content();
    let command = 8 * (40 + 88 + 16);
    for first in 0..128 {
        for second in 0..first {
            assert_rejected(&files, "log-1", &[command + first, command + second]);
        }
    }
}

#[test]
fn scattered_bits_and_bursts_are_detected() {
    let mut rng = SmallRng::seed_from_u64(1);
    let files = reopened("v1-closed");
    for (name, used) in targets(&files) {
        for _ in 0..500 {
            let mut scattered: Vec<usize> = (0..rng.random_range(2..=16))
                .map(|_| rng.random_range(0..8 * used))
                .collect();
            scattered.sort_unstable();
            scattered.dedup();
            assert_rejected(&files, name, &scattered);
            let length = rng.random_range(2..=4096.min(8 * used));
            let start = rng.random_range(0..=8 * used - length);
            let is_flipped = |bit: &usize| *bit == start || *bit == start + length - 1 || rng.random();
            let burst: Vec<usize> = (start..start + length).filter(is_flipped).collect();
            assert_rejected(&files, name, &burst);
        }
    }
}
