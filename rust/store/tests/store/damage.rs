//! Damage is refused, wherever it is. Nothing is ever silently shorter.

use std::collections::BTreeMap;

use pontoon_store::simulated::Disk;
use pontoon_store::{Error, Options, Store};

use crate::kit::*;

type Files = BTreeMap<String, Vec<u8>>;

/// A store with a few records in two segments, what it holds, and what it held before the
/// last record.
fn small_store(closed: bool) -> (Files, Model, Model) {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = open(&disk).expect("an empty disk");
    for index in 1..=8 {
        let group = 1 + index % 2;
        save(
            &mut store,
            &mut model,
            group,
            &entries(1, index.div_ceil(2), vec![entry(1, vec![9; 500])]),
        );
    }
    save(&mut store, &mut model, 1, &snapshot(1, 3, vec![8; 50]));
    let before = model.clone();
    save(&mut store, &mut model, 2, &entries(2, 5, vec![entry(2, vec![7; 60])]));
    if closed {
        store.close().expect("the disk works");
    }
    let mut files = disk.content();
    files.remove("log-3"); // it is only prepared for the next segment
    assert_eq!(files.keys().collect::<Vec<_>>(), ["log-1", "log-2", "manifest"]);
    (files, model, before)
}

/// Opens damaged files: whether they are refused. Otherwise they must hold what they held.
fn is_refused(files: &Files, allowed: &[&Model], what: &str) -> bool {
    let found = match open(&Disk::with(files)) {
        Ok(store) => Model::of(&store, 2),
        Err(error) => Err(error),
    };
    match found {
        Ok(found) => {
            assert!(allowed.contains(&&found), "{what}: opens with other contents");
            false
        }
        Err(Error::Damaged { .. } | Error::Version { .. }) => true,
        Err(error) => panic!("{what}: {error}"),
    }
}

#[test]
fn every_byte_flipped_or_zeroed_is_refused_or_cuts_the_last_record() {
    for closed in [true, false] {
        let (files, all, before) = small_store(closed);
        // Closing notes how many records there are: even the last one is guarded.
        let allowed = if closed { vec![&all] } else { vec![&all, &before] };
        let (mut refused, mut bytes) = (0, 0);
        for name in files.keys() {
            for at in 0..files[name].len() {
                for damaged in [!files[name][at], files[name][at] ^ 1, 0] {
                    let mut files = files.clone();
                    files.get_mut(name).expect("it is there")[at] = damaged;
                    refused += u32::from(is_refused(&files, &allowed, &format!("byte {at} of {name}")));
                }
                bytes += u32::from(files[name][at] != 0);
            }
        }
        assert!(refused > bytes, "{refused} times refused, for {bytes} bytes in use");
    }
}

#[test]
fn every_length_of_every_file_is_refused() {
    let (files, all, before) = small_store(false);
    for name in files.keys() {
        for bytes in (0..files[name].len()).chain([files[name].len() + 1]) {
            let mut files = files.clone();
            files.get_mut(name).expect("it is there").resize(bytes, 0);
            let what = format!("{name} with {bytes} bytes");
            assert!(is_refused(&files, &[&all, &before], &what), "{what} is taken");
        }
    }
}

#[test]
fn missing_and_exchanged_files_are_refused() {
    let (files, all, _) = small_store(false);
    for name in files.keys() {
        let mut files = files.clone();
        files.remove(name);
        assert!(is_refused(&files, &[&all], name), "{name} is missing");
    }
    let exchange = |first: &str, second: &Files, name: &str| {
        let mut files = files.clone();
        files.insert(first.into(), second[name].clone());
        files
    };
    assert!(is_refused(
        &exchange("log-1", &files, "log-2"),
        &[&all],
        "another segment"
    ));
    let (other, ..) = small_store(false);
    assert!(is_refused(
        &exchange("log-1", &other, "log-1"),
        &[&all],
        "the segment of another store"
    ));
}

/// A lost end of the log, as a disk leaves it that syncs nothing.
#[test]
fn a_lost_end_is_noticed_after_closing() {
    let (mut files, all, _) = small_store(true);
    files.get_mut("log-2").expect("it is there").fill(0);
    assert!(is_refused(&files, &[&all], "the last segment is empty"));
}

#[test]
fn an_error_says_where_and_what_to_do() {
    let (mut files, ..) = small_store(false);
    files.get_mut("log-1").expect("it is there")[700] ^= 1;
    let error = open(&Disk::with(&files)).err().expect("the second record is damaged");
    let text = error.to_string();
    assert!(
        text.starts_with("disk/log-1 is corrupt at byte 648: record 2 is "),
        "{text}"
    );
    assert!(text.contains("Keep this directory"), "{text}");
}

#[test]
fn a_later_format_is_named() {
    let (mut files, ..) = small_store(false);
    let manifest = files.get_mut("manifest").expect("it is there");
    manifest[8] = 3;
    let end = manifest.len() - 8;
    let check = pontoon_core::digest(0, &manifest[..end]);
    manifest[end..].copy_from_slice(&check.to_le_bytes());
    let error = open(&Disk::with(&files)).err();
    assert_eq!(error, Some(Error::Version { found: 3, known: 2 }));
}

/// Two attempts to write one record have valid checksums at the same positions.
#[test]
fn a_record_that_mixes_two_attempts_is_discarded_and_erased() {
    const HEAD_BYTES: usize = 40;
    let (disk, mut model) = (Disk::default(), Model::default());
    save(&mut open(&disk).unwrap(), &mut model, 1, &entries(1, 1, vec![]));
    let before = disk.content();
    let [first, mut mixed] = [1, 2].map(|byte| {
        let disk = Disk::with(&before);
        let persist = entries(1, 1, vec![entry(1, vec![byte; 10])]);
        save(&mut open(&disk).unwrap(), &mut model.clone(), 1, &persist);
        disk.content()
    });
    let start = (0..)
        .find(|at: &usize| first["log-1"][*at] != before["log-1"][*at])
        .unwrap();
    let head = start..start + HEAD_BYTES;
    mixed.get_mut("log-1").unwrap()[head.clone()].copy_from_slice(&first["log-1"][head]);
    let disk = Disk::with(&mixed);
    assert_eq!(Model::of(&open(&disk).unwrap(), 1), Ok(model));
    assert!(disk.content() == before, "a later torn write could complete the record");
}

/// The records have many lengths, so that the log ends at many offsets, in new and in reused files.
#[test]
fn a_corrupt_last_block_is_reported_and_an_intact_log_is_not() {
    let (disk, mut model) = (Disk::default(), Model::default());
    let mut store = Store::open_in(
        disk.clone(),
        Options {
            segment_bytes: 4 * 4096,
        },
    )
    .unwrap();
    let (mut most_lost, mut unreported) = (0, 0);
    for index in 1..=400 {
        let before = disk.content();
        save(
            &mut store,
            &mut model,
            1,
            &snapshot(1, index, vec![7; index as usize % 90]),
        );
        let files = disk.content();
        assert_eq!(
            open(&Disk::with(&files)).unwrap().discarded_end(),
            None,
            "record {index}"
        );

        let header = [&b"PNTNREC2"[..], &index.to_le_bytes()].concat();
        let (name, bytes) = files
            .iter()
            .find(|(name, bytes)| before.get(*name) != Some(bytes))
            .unwrap();
        let block = bytes.windows(16).position(|window| window == header).unwrap() / 4096 * 4096;
        for fill in [0, 0xa5] {
            let mut files = files.clone();
            files.get_mut(name).unwrap()[block..][..4096].fill(fill);
            let corrupt = Disk::with(&files);
            let found = open(&corrupt).expect("it looks like a crash");
            most_lost = most_lost.max(index - found.last_record());
            if let Some(end) = found.discarded_end() {
                assert_eq!(
                    (&end.file, end.record),
                    (&format!("disk/{name}"), found.last_record() + 1)
                );
            } else {
                assert!(
                    bytes[block..].starts_with(b"PNTNREC2"),
                    "record {index} is cut, but not reported"
                );
                assert!(fill == 0 || index > 50, "garbage in a new file is not reported");
                unreported += 1;
            }
            assert_eq!(open(&corrupt).unwrap().discarded_end(), None, "it was erased");
        }
    }
    assert!(
        most_lost > 15 && unreported < 300,
        "{most_lost} lost, {unreported} unreported"
    );
}

#[test]
fn a_missing_last_record_is_named_with_the_evidence() {
    let (mut files, ..) = small_store(true);
    let segment = files.get_mut("log-2").expect("it is there");
    let last = segment.windows(8).rposition(|bytes| bytes == b"PNTNREC2");
    segment[last.expect("a record")..].fill(0);
    let error = open(&Disk::with(&files)).err().expect("it is rejected").to_string();
    assert!(
        error.contains("record 10 is missing or corrupt, although the manifest shows that it was saved"),
        "{error}"
    );
}
