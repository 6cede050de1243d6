//! Stores written by released versions open with their whole content.
//!
//! `tests/fixtures/vN-closed` and `vN-crashed` hold [`history`] in format N. Commit f46fc80
//! wrote format 1, and 9c687ee wrote format 2 again under its own name. Never rewrite them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use pontoon_core::{Change, Entry, Payload, Persist, Standing};
use pontoon_store::Batch;
use pontoon_store::simulated::{Disk, Fate};

use crate::kit::*;

/// The fixtures use groups 1 to 4.
pub const GROUPS: u64 = 4;
const WRITERS: [&str; 3] = ["v1", "v2", "9c687ee"];

/// One record of a fixture.
enum Step {
    Save(Vec<(u64, Persist, u64)>),
    Drop(u64),
}

/// Every kind of record: votes, all entry kinds, truncation, snapshots, batches, a dropped group
/// and a record longer than a segment. Group 3 stays idle, so the store restates it.
fn history() -> Vec<Step> {
    let command = |term, index: u64| entry(term, (0..300 + index).map(|at| (at * index) as u8).collect());
    let change = Change {
        context: "address".into(),
        ..Change::new(vec![(4, Standing::Learner), (2, Standing::Removed)])
    };
    let kinds = [Payload::Noop, Payload::Change(change.into())].map(|payload| Entry { term: 1, payload });
    let mut steps = vec![Step::Save(vec![
        (3, entries(1, 1, [&kinds[..], &[entry(1, vec![])]].concat()), 2),
        (4, entries(1, 1, vec![command(1, 1)]), 0),
    ])];
    for index in 1..=95 {
        steps.push(Step::Save(vec![(
            1,
            entries(2, index, vec![command(2, index)]),
            index - 1,
        )]));
        if index % 10 == 0 {
            steps.push(Step::Save(vec![(1, snapshot(2, index, vec![index as u8; 70]), index)]));
        }
    }
    let mut without_vote = entries(3, 95, vec![command(3, 7), command(3, 8)]);
    without_vote.hard_state.voted_for = None;
    steps.extend([
        Step::Save(vec![(2, entries(5, 1, vec![entry(5, vec![0xa5; 5000])]), 1)]),
        Step::Drop(4),
        Step::Save(vec![(1, without_vote, 94), (2, entries(6, 2, vec![command(6, 2)]), 1)]),
    ]);
    steps
}

/// The content of every fixture.
pub fn expected() -> Model {
    let mut model = Model::default();
    for step in history() {
        match step {
            Step::Save(changes) => changes
                .iter()
                .for_each(|(group, persist, commit)| model.apply(*group, &with_commit(persist.clone(), *commit))),
            Step::Drop(group) => drop(model.0.remove(&group)),
        }
    }
    model
}

fn directory(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(name)
}

/// The files of a fixture.
pub fn files(name: &str) -> BTreeMap<String, Vec<u8>> {
    let read = |file: std::io::Result<fs::DirEntry>| {
        let file = file.unwrap();
        (file.file_name().into_string().unwrap(), fs::read(file.path()).unwrap())
    };
    fs::read_dir(directory(name)).expect(name).map(read).collect()
}

#[test]
fn every_released_format_opens_and_accepts_writes() {
    for name in WRITERS
        .iter()
        .flat_map(|writer| [format!("{writer}-closed"), format!("{writer}-crashed")])
    {
        let (disk, mut model) = (Disk::with(&files(&name)), expected());
        let mut store = open(&disk).expect(&name);
        assert_eq!(Model::of(&store, GROUPS).as_ref(), Ok(&model), "{name}");
        save(&mut store, &mut model, 2, &entries(7, 3, vec![entry(7, vec![1; 40])]));
        drop(store);
        assert_eq!(Model::of(&open(&disk).expect(&name), GROUPS), Ok(model), "{name}");
    }
}

/// Writes the fixtures of the current format. It fails if they exist.
#[test]
#[ignore = "run once for each new format version"]
fn write_fixtures() {
    for ending in ["closed", "crashed"] {
        let (disk, mut batch) = (Disk::default(), Batch::default());
        let mut store = open(&disk).unwrap();
        for step in history() {
            match step {
                Step::Save(changes) => {
                    changes.iter().for_each(|(group, persist, commit)| {
                        batch.persist(*group, &with_commit(persist.clone(), *commit))
                    });
                    store.save(&mut batch).unwrap();
                }
                Step::Drop(group) => store.drop_group(group).unwrap(),
            }
        }
        if ending == "closed" {
            store.close().unwrap();
        } else {
            // The power fails when three sectors of one more record are on disk.
            disk.stop_after(1);
            batch.persist(2, &with_commit(entries(6, 3, vec![entry(6, vec![3; 600])]), 1));
            store.save(&mut batch).unwrap_err();
            let mut fates = [Fate::Kept; 3].into_iter();
            disk.cut_power(|| fates.next().unwrap_or(Fate::Lost));
        }
        let content = disk.content();
        let directory = directory(&format!("v{}-{ending}", content["manifest"][8]));
        fs::create_dir(&directory).unwrap();
        for (name, bytes) in content {
            fs::write(directory.join(name), bytes).unwrap();
        }
    }
}
