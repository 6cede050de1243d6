//! Migration from format 1, with a fault at every step.

use std::collections::BTreeMap;

use pontoon_store::simulated::{Disk, Fate};
use pontoon_store::{Error, File, Folder};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::fixtures::{GROUPS, expected, files};
use crate::kit::*;

const FIXTURES: [&str; 2] = ["v1-closed", "v1-crashed"];

fn version(disk: &Disk) -> u8 {
    disk.content()["manifest"][8]
}

/// The manifest of format 1 and the segments that it names, without the free ones.
fn in_use(mut files: BTreeMap<String, Vec<u8>>) -> BTreeMap<String, Vec<u8>> {
    let (segments, _) = files["manifest"][40..].as_chunks::<24>();
    let named: Vec<String> = segments.iter().map(|segment| format!("log-{}", segment[8])).collect();
    files.retain(|name, _| name == "manifest" || named.contains(name));
    files
}

/// Opens the store and checks that it is complete, of format 2, and without leftover files.
fn assert_migrates(disk: &Disk, what: &str) {
    let store = open(disk).unwrap_or_else(|error| panic!("{what}: {error}"));
    assert_eq!(Model::of(&store, GROUPS), Ok(expected()), "{what}");
    assert_eq!(version(disk), 2, "{what}");
    let mut segments = disk.content();
    segments.retain(|name, _| name.starts_with("log-"));
    assert_eq!(segments.len(), 3, "{what}");
    assert!(segments.values().all(|bytes| bytes.starts_with(b"PNTNREC2")), "{what}");
}

/// Checks that a store of format 1 still has its manifest and segments, so that the old version can open it.
fn assert_untouched(disk: &Disk, original: &BTreeMap<String, Vec<u8>>, what: &str) {
    let found = disk.content();
    for (name, bytes) in &in_use(original.clone()) {
        assert!(found.get(name) == Some(bytes), "{what}: {name} has changed");
    }
}

fn cut_power(disk: &Disk, way: u64, rng: &mut SmallRng) {
    let fates = [Fate::Lost, Fate::Kept, Fate::Garbage];
    disk.cut_power(|| fates[if way < 3 { way as usize } else { rng.random_range(0..3) }]);
}

#[test]
fn a_power_cut_at_any_step_loses_nothing() {
    let mut rng = SmallRng::seed_from_u64(1);
    for name in FIXTURES {
        let (original, mut outcomes) = (files(name), [0; 2]);
        'steps: for operations in 0.. {
            for way in 0..6 {
                let (disk, what) = (Disk::with(&original), format!("{name}, step {operations}, way {way}"));
                disk.stop_after(operations);
                if open(&disk).is_ok() {
                    break 'steps;
                }
                cut_power(&disk, way, &mut rng);
                outcomes[usize::from(version(&disk) - 1)] += 1;
                if version(&disk) == 1 {
                    assert_untouched(&disk, &original, &what);
                }
                assert_migrates(&disk, &what);
            }
        }
        assert!(outcomes.iter().all(|&count| count > 20), "{name}: {outcomes:?}");
    }
}

/// A killed process leaves unsynced changes that the next attempt sees and a power cut can undo.
#[test]
fn repeated_kills_and_power_cuts_lose_nothing() {
    for seed in 0..150 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let disk = Disk::with(&files(FIXTURES[seed as usize % 2]));
        for attempt in 0..4 {
            disk.stop_after(rng.random_range(0..34));
            drop(open(&disk));
            if attempt == 3 || rng.random() {
                cut_power(&disk, rng.random_range(0..6), &mut rng);
            }
        }
        assert_migrates(&disk, &format!("seed {seed}"));
    }
}

/// A store whose old version was killed after a rename of the manifest. The durable manifest still names
/// a segment that the new one does not.
fn with_unsynced_manifest(original: &BTreeMap<String, Vec<u8>>) -> Disk {
    const FIRST_FILE: usize = 48;
    let (mut durable, latest) = (original.clone(), &original["manifest"]);
    let mut earlier = latest[..latest.len() - 8].to_vec();
    earlier[FIRST_FILE] = 1;
    earlier.extend(pontoon_core::digest(0, &earlier).to_le_bytes());
    durable.insert("manifest".into(), earlier);
    durable.insert("log-1".into(), original[&format!("log-{}", latest[FIRST_FILE])].clone());
    let disk = Disk::with(&durable);
    let new = disk.create("manifest.new").unwrap();
    new.write_at(0, latest).and_then(|()| new.sync()).unwrap();
    disk.rename("manifest.new", "manifest").unwrap();
    disk
}

#[test]
fn a_power_cut_loses_nothing_although_the_old_manifest_was_not_durable() {
    let (original, mut rng) = (in_use(files("v1-closed")), SmallRng::seed_from_u64(1));
    for operations in 0.. {
        for way in 0..6 {
            let disk = with_unsynced_manifest(&original);
            disk.stop_after(operations);
            if open(&disk).is_ok() {
                return assert!(operations > 10, "the migration has only {operations} steps");
            }
            cut_power(&disk, way, &mut rng);
            assert_migrates(&disk, &format!("step {operations}, way {way}"));
        }
    }
}

/// The free segments are removed first.
#[test]
fn a_migration_needs_space_for_one_copy_of_the_log() {
    let segment_bytes = |files: BTreeMap<String, Vec<u8>>| -> usize {
        let segments = files.iter().filter(|(name, _)| name.starts_with("log-"));
        segments.map(|(_, bytes)| bytes.len()).sum()
    };
    for name in FIXTURES {
        let original = files(name);
        let allowed = segment_bytes(original.clone()).max(2 * segment_bytes(in_use(original.clone())));
        for operations in 0.. {
            let disk = Disk::with(&original);
            disk.stop_after(operations);
            let (is_done, used) = (open(&disk).is_ok(), segment_bytes(disk.content()));
            assert!(used <= allowed, "{name}, step {operations}: {used} of {allowed} bytes");
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_failed_write_leaves_format_1_and_no_copies() {
    let original = in_use(files("v1-closed"));
    let faults: [fn(&Disk); 2] = [Disk::fail_sync, |disk| disk.set_full(true)];
    for fault in faults {
        let disk = Disk::with(&original);
        fault(&disk);
        assert!(matches!(open(&disk), Err(Error::Io { .. })));
        assert!(disk.content() == original, "the files have changed");
        disk.set_full(false);
        assert_migrates(&disk, "after the fault");
    }
}

#[test]
fn a_corrupt_store_is_rejected_and_not_migrated() {
    let original = files("v1-closed");
    for name in in_use(original.clone()).keys() {
        let mut corrupt = original.clone();
        corrupt.get_mut(name).unwrap()[60] ^= 1;
        let disk = Disk::with(&corrupt);
        assert!(matches!(open(&disk), Err(Error::Damaged { .. })), "{name}");
        assert!(disk.content() == corrupt, "{name}: the files have changed");
    }
}

/// This is the test that format 1's library applies before it reports "the store has format 2".
#[test]
fn the_old_version_can_verify_the_new_manifest() {
    let manifest = &files("v2-closed")["manifest"];
    let (body, checksum) = manifest.split_last_chunk::<8>().unwrap();
    assert_eq!(pontoon_core::digest(0, body), u64::from_le_bytes(*checksum));
}
