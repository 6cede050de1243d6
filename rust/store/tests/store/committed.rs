//! No save replaces a committed entry, and no correct server is rejected for that.

use pontoon_core::{Apply, Change, Config, Entry, LogEnd, Payload, Persist, Raft, Restored, Role, Standing};
use pontoon_store::simulated::Disk;
use pontoon_store::{Batch, Error, File, Folder, Store};

use crate::kit::*;

fn try_save(store: &mut Store<Disk>, group: u64, persist: &Persist) -> Result<(), Error> {
    let mut batch = Batch::default();
    batch.persist(group, persist);
    store.save(&mut batch)
}

#[track_caller]
fn assert_rejected(result: Result<(), Error>, cause: &str) {
    assert!(
        matches!(&result, Err(Error::Refused(text)) if text.contains(cause)),
        "{result:?}"
    );
}

/// Servers 1 to n on one store, each in the group of its ID.
struct Cluster {
    servers: Vec<Raft>,
    now_ms: u64,
    /// How often each change without a snapshot is saved.
    saves: usize,
    applied: usize,
}

impl Cluster {
    fn start(states: Vec<Restored>) -> Cluster {
        let voters: Vec<u64> = (1..=states.len() as u64).collect();
        let start = |(id, state)| Raft::restore(Config::service(id, voters.clone(), id), state, 0).unwrap();
        Cluster {
            servers: (1..).zip(states).map(start).collect(),
            now_ms: 0,
            saves: 1,
            applied: 0,
        }
    }

    fn run(&mut self, store: &mut Store<Disk>, duration_ms: u64) -> Result<(), Error> {
        for _ in 0..duration_ms / 10 {
            self.now_ms += 10;
            let mut network = Vec::new();
            for (group, raft) in (1..).zip(&mut self.servers) {
                raft.tick(self.now_ms);
                while let Some(work) = raft.take_work(self.now_ms) {
                    if let Some(change) = &work.persist {
                        let saves = if change.snapshot.is_some() { 1 } else { self.saves };
                        (0..saves).try_for_each(|_| try_save(store, group, change))?;
                    }
                    network.extend(work.send_early.into_iter().chain(work.send));
                    raft.work_done(self.now_ms);
                }
                while let Some(apply) = raft.next_apply(usize::MAX) {
                    if let Apply::Entries { entries, .. } = apply {
                        self.applied += entries
                            .iter()
                            .filter(|entry| matches!(entry.payload, Payload::Command(_)))
                            .count();
                    }
                }
            }
            for outgoing in network {
                let to = &mut self.servers[outgoing.envelope.to as usize - 1];
                to.receive(self.now_ms, outgoing.ticket, outgoing.envelope).unwrap();
            }
        }
        Ok(())
    }

    /// Waits for a leader, and for every server to apply a command.
    fn write(&mut self, store: &mut Store<Disk>, command: &str) -> Result<(), Error> {
        self.run(store, 5000)?;
        let leader = self.servers.iter_mut().find(|raft| raft.status().role == Role::Leader);
        leader.unwrap().propose(self.now_ms, command.into()).unwrap();
        let before = self.applied;
        self.run(store, 500)?;
        assert_eq!(self.applied, before + self.servers.len());
        Ok(())
    }

    fn compact(&mut self, store: &mut Store<Disk>) {
        for raft in &mut self.servers {
            raft.snapshot(self.now_ms, raft.status().commit_index, "state".into())
                .unwrap();
        }
        self.run(store, 10).unwrap();
    }
}

fn load(store: &Store<Disk>, servers: u64) -> Vec<Restored> {
    (1..=servers).map(|group| store.load(group).unwrap()).collect()
}

/// The state before the last write is outdated by an entry that no stored commit index covers. After a snapshot,
/// that entry has only replaced a placeholder, so the stored log even has the same length.
#[test]
fn servers_from_any_outdated_state_lose_no_acknowledged_write() {
    for (servers, compacts, reopens) in [1, 3]
        .into_iter()
        .flat_map(|n| (0..4).map(move |k| (n, k & 1 > 0, k > 1)))
    {
        let disk = Disk::default();
        let mut store = open(&disk).unwrap();
        let mut outdated = vec![load(&store, servers)];
        let mut cluster = Cluster::start(load(&store, servers));
        for command in ["a", "b"] {
            cluster.write(&mut store, command).unwrap();
            if compacts {
                cluster.compact(&mut store);
            }
            outdated.push(load(&store, servers));
        }
        cluster.write(&mut store, "last").unwrap();
        if reopens {
            store = open(&disk).unwrap();
        }
        let stored = load(&store, servers);
        for states in outdated {
            assert_rejected(Cluster::start(states).run(&mut store, 5000), "group");
            assert_eq!(load(&store, servers), stored);
        }
        Cluster::start(stored).write(&mut store, "next").unwrap();
    }
}

#[test]
fn a_second_server_on_a_group_is_rejected_and_the_first_continues() {
    let mut store = open(&Disk::default()).unwrap();
    let [mut first, mut second] = [(); 2].map(|()| Cluster::start(load(&store, 1)));
    first.run(&mut store, 5000).unwrap();
    assert_rejected(second.run(&mut store, 5000), "give each node its own");
    first.write(&mut store, "a").unwrap();
}

#[test]
fn a_server_may_repeat_saves_outlive_its_store_and_begin_a_dropped_group() {
    let disk = Disk::default();
    let mut store = open(&disk).unwrap();
    for _ in 0..2 {
        let mut cluster = Cluster::start(vec![Restored::default(); 3]);
        cluster.saves = 2;
        cluster.write(&mut store, "a").unwrap();
        cluster.compact(&mut store);
        for command in ["b", "c"] {
            store = open(&disk).unwrap();
            cluster.write(&mut store, command).unwrap();
        }
        (1..=3).for_each(|group| store.drop_group(group).unwrap());
    }
}

/// Corrupts the first entry that has this command.
fn corrupt(disk: &Disk, command: &str) {
    let find = |bytes: &[u8]| bytes.windows(command.len()).position(|at| at == command.as_bytes());
    let mut files = disk.content().into_iter();
    let (name, offset) = files.find_map(|(name, bytes)| Some((name, find(&bytes)?))).unwrap();
    let file = disk.open(&name).unwrap();
    file.write_at(offset as u64, b"?").and_then(|()| file.sync()).unwrap();
}

#[test]
fn a_snapshot_replaces_a_corrupt_last_entry_from_before_the_open() {
    let disk = Disk::default();
    let mut store = open(&disk).unwrap();
    let mut cluster = Cluster::start(load(&store, 1));
    cluster.write(&mut store, "first").unwrap();
    let outdated = load(&store, 1);
    cluster.write(&mut store, &"corrupted".repeat(8000)).unwrap(); // too long to share an extent
    store = open(&disk).unwrap();
    load(&store, 1);
    corrupt(&disk, "corrupted");
    store.load(1).unwrap_err();
    assert_rejected(Cluster::start(outdated).run(&mut store, 5000), "another log");
    cluster.compact(&mut store);
    for _ in 0..4 {
        let _ = store.retire_corrupt_files(); // each call makes one copy
    }
    store.retire_corrupt_files().unwrap();
    drop(store);
    let mut store = open(&disk).unwrap();
    Cluster::start(load(&store, 1)).write(&mut store, "next").unwrap();
}

#[test]
fn a_snapshot_replaces_a_corrupt_entry_that_a_truncation_has_made_the_last() {
    let disk = Disk::default();
    let mut store = open(&disk).unwrap();
    let log = vec![entry(1, "corrupted".into()), entry(1, vec![])];
    try_save(&mut store, 1, &entries(1, 1, log)).unwrap();
    try_save(&mut store, 1, &entries(1, 2, vec![])).unwrap();
    corrupt(&disk, "corrupted");
    let compaction = Persist {
        follows: Some(LogEnd::new(1, 1)),
        ..snapshot(1, 1, vec![])
    };
    try_save(&mut store, 1, &compaction).unwrap();
}

#[test]
fn no_change_replaces_a_committed_entry() {
    for reopens in [false, true] {
        let disk = Disk::default();
        let mut store = open(&disk).unwrap();
        let first = with_commit(entries(1, 1, vec![entry(1, vec![1]); 5]), 3);
        try_save(&mut store, 1, &first).unwrap();
        if reopens {
            store = open(&disk).unwrap();
            store.load(1).unwrap();
        }
        try_save(&mut store, 1, &first).unwrap();
        try_save(&mut store, 1, &entries(2, 6, vec![])).unwrap(); // it lowers the stored commit index
        let with_snapshot = Persist {
            snapshot: snapshot(2, 2, vec![]).snapshot,
            ..entries(2, 3, vec![])
        };
        for wrong in [
            entries(2, 3, vec![]),
            entries(2, 1, vec![entry(1, vec![2]); 5]),
            with_snapshot,
        ] {
            assert_rejected(try_save(&mut store, 1, &wrong), "committed up to entry 3");
        }
        try_save(&mut store, 1, &entries(2, 4, vec![entry(2, vec![2])])).unwrap();
    }
}

#[test]
fn only_the_initial_members_can_be_discarded_although_committed() {
    let members = Entry {
        term: 1,
        payload: Payload::Change(Change::new(vec![(1, Standing::Voter)]).into()),
    };
    let mut store = open(&Disk::default()).unwrap();
    try_save(&mut store, 1, &with_commit(entries(1, 1, vec![members]), 1)).unwrap();
    for term in [2, 3] {
        try_save(&mut store, 1, &entries(term, 1, vec![entry(term, vec![])])).unwrap();
    }
    try_save(&mut store, 1, &with_commit(entries(3, 2, vec![]), 1)).unwrap();
    assert_rejected(
        try_save(&mut store, 1, &entries(4, 1, vec![])),
        "committed up to entry 1",
    );
}

#[test]
fn a_commit_index_beyond_the_log_is_rejected() {
    let mut store = open(&Disk::default()).unwrap();
    try_save(&mut store, 1, &entries(1, 1, vec![entry(1, vec![]); 4])).unwrap();
    for (change, last_index) in [
        (entries(2, 3, vec![]), 2),
        (snapshot(2, 1, vec![]), 2),
        (snapshot(2, 9, vec![]), 9),
    ] {
        let beyond = with_commit(change.clone(), last_index + 1);
        assert_rejected(try_save(&mut store, 1, &beyond), "cannot have commit index");
        try_save(&mut store, 1, &with_commit(change, last_index)).unwrap();
    }
}

#[test]
fn a_batch_above_the_limit_is_rejected_without_being_copied() {
    let mut store = open(&Disk::default()).unwrap();
    let mut batch = Batch::default();
    batch.persist(1, &entries(1, 1, vec![entry(1, vec![0; 1 << 20]); 2048]));
    assert!(
        batch.check_room(0, (2 << 30) - (1 << 20)).is_ok(),
        "the batch has entries"
    );
    assert!(matches!(store.save(&mut batch), Err(Error::TooLarge { .. })));
    try_save(&mut store, 1, &entries(1, 1, vec![entry(1, vec![])])).unwrap();
}
