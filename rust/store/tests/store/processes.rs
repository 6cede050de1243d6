//! Real files and real processes.

use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use pontoon_core::Index;
use pontoon_store::{Batch, Error, Options, Store, check};

use crate::kit::{activate_mutant, entries, entry, snapshot, with_commit};

fn folder(name: &str) -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&folder);
    folder
}

const OPTIONS: Options = Options { segment_bytes: 1 << 16 };

/// Not a test of its own: saves entry after entry, and says so, until it is killed.
#[test]
fn child_saves_until_it_is_killed() {
    let Some(folder) = std::env::var_os("PONTOON_STORE_CHILD") else {
        return;
    };
    let mut store = Store::open(folder, OPTIONS).expect("the process before was only killed");
    let restored = store.load(1).expect("all of it can be read");
    let base = restored.snapshot.map_or(0, |snapshot| snapshot.index);
    let mut out = std::io::stdout();
    let mut batch = Batch::default();
    for index in base + restored.entries.len() as Index + 1..=Index::MAX {
        batch.persist(
            1,
            &with_commit(entries(1, index, vec![entry(1, index.to_le_bytes().repeat(50))]), index),
        );
        batch.persist(2, &entries(index, 1, vec![]));
        store.save(&mut batch).expect("the disk works");
        if index % 100 == 0 {
            batch.persist(1, &with_commit(snapshot(1, index - 50, vec![]), index));
            store.save(&mut batch).expect("the disk works");
        }
        writeln!(out, "saved {index}").expect("somebody listens");
    }
}

#[test]
fn nothing_is_lost_when_a_process_is_killed() {
    let folder = folder("killed");
    let mut promised = 0;
    for life in 1..=12 {
        let mut child = Command::new(std::env::current_exe().expect("the path of this binary"))
            .args(["--nocapture", "child_saves_until_it_is_killed"])
            .env("PONTOON_STORE_CHILD", &folder)
            .stdout(Stdio::piped())
            .spawn()
            .expect("this binary can be run");
        let lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
        let mut saved = lines.filter_map(|line| line.expect("text").strip_prefix("saved ")?.parse::<Index>().ok());
        // It is killed in the middle of a later save.
        promised = saved.nth(life * 17).expect("it saves until it is killed");
        child.kill().expect("it runs");
        child.wait().expect("it ends");
        promised = saved.last().unwrap_or(promised);

        let report = check(&folder).expect("nothing is damaged");
        let group = report.groups[0];
        assert!(
            group.last_index == promised || group.last_index == promised + 1,
            "{promised} was promised:\n{report}"
        );
        assert_eq!(report.groups[1].hard_state.term, group.last_index);
    }
    assert!(promised > 1000);
    let store = Store::open(&folder, OPTIONS).expect("nothing is damaged");
    let restored = store.load(1).expect("all of it can be read");
    let first = restored.snapshot.expect("there were some").index + 1;
    for (index, found) in (first..).zip(restored.entries) {
        assert_eq!(found, entry(1, index.to_le_bytes().repeat(50)));
    }
    std::fs::remove_dir_all(folder).expect("it is there");
}

#[test]
fn a_second_opener_is_kept_out() {
    activate_mutant();
    let folder = folder("locked").join("made").join("on the way");
    let first = Store::open(&folder, OPTIONS).expect("nobody has it");
    let locked = |error| assert!(matches!(error, Some(Error::Locked { .. })), "{error:?}");
    locked(Store::open(&folder, OPTIONS).err());
    locked(check(&folder).err());
    drop(first);
    assert_eq!(check(&folder).expect("nobody has it").groups, []);
    let missing = check(folder.join("missing")).expect_err("there is none").to_string();
    assert!(missing.starts_with("cannot open "), "{missing}");
}

#[test]
fn a_report_has_a_line_for_each_group() {
    activate_mutant();
    let folder = folder("report");
    let mut store = Store::open(&folder, OPTIONS).expect("nobody has it");
    let mut batch = Batch::default();
    batch.persist(1, &with_commit(entries(3, 1, vec![entry(3, vec![1; 8]); 5]), 4));
    batch.persist(7, &snapshot(2, 9, vec![1]));
    store.save(&mut batch).expect("the disk works");
    store.close().expect("the disk works");
    let report = check(&folder).expect("in order").to_string();
    let (_, groups) = report.split_once('\n').expect("two parts");
    assert_eq!(
        groups,
        "group 1: term 3, vote for server 2, entries 1 to 5, committed up to 4 or later, 208 bytes\n\
         group 7: term 2, vote for server 2, snapshot up to entry 9 of term 2, no entries, committed up to 0 or later, 120 bytes\n"
    );
}
