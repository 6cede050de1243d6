//! Identities that a release has stored open, and their cluster continues.
//!
//! `tests/fixtures/write_identities.rs` describes the fixture.

use pontoon_core::{Apply, Config, Payload, Raft, Restored, Role};
use pontoon_store::simulated::Disk;
use pontoon_testhost::{Group, apply};

use crate::fixtures::files;
use crate::kit::open;

/// Whether the stored identity has the flag `UPGRADED`, and a record with the number `UNCONFIRMED`.
fn is_upgraded_and_unconfirmed(stored: &Restored) -> bool {
    const FLAGS_OFFSET: usize = 22;
    let Some(Payload::Change(carrier)) = stored.entries.last().map(|entry| &entry.payload) else {
        return false;
    };
    let credentials = &carrier.context[FLAGS_OFFSET..];
    credentials[0] & 8 != 0 && credentials.windows(8).any(|number| number == [0xff; 8])
}

#[test]
fn an_upgraded_cluster_with_unconfirmed_voters_opens_and_accepts_writes() {
    let store = open(&Disk::with(&files("315f012f-identities"))).unwrap();
    let mut group = Group::<3>::new(false);
    for (at, id) in (0..2).zip(1..) {
        let stored = store.load(id).unwrap();
        assert!(is_upgraded_and_unconfirmed(&stored), "server {id}");
        group.disks[at].0 = stored;
        let config = Config::service(id, vec![1, 2, 3], id);
        group.servers[at] = Some(group.disks[at].start(config, Some(9), 0).unwrap());
    }

    let (mut commands, mut has_proposed) = ([Vec::new(), Vec::new()], false);
    for _ in 0..2000 {
        group.tick(10, |_| false);
        for (raft, commands) in group.servers.iter_mut().flatten().zip(&mut commands) {
            commands.extend(applied_commands(raft, group.now_ms));
            if raft.status().role == Role::Leader && !has_proposed {
                has_proposed = raft.propose(group.now_ms, "new".into()).is_ok();
            }
        }
    }

    for ((raft, commands), storage) in group.servers.iter_mut().flatten().zip(commands).zip([0x51, 0x52]) {
        assert_eq!(commands, ["before the upgrade", "after the upgrade", "new"]);
        assert_eq!(raft.members().voters, [1, 2]);
        let identity = raft.take_identity_status().unwrap();
        assert_eq!((identity.storage, identity.untrusted), (storage, vec![]));
        assert!(identity.cluster.is_some());
    }
}

fn applied_commands(raft: &mut Raft, now_ms: u64) -> Vec<String> {
    let entries = apply(raft, now_ms, true).into_iter().flat_map(|apply| match apply {
        Apply::Entries { entries, .. } => entries,
        Apply::Snapshot(_) => panic!("the fixture has no snapshot"),
    });
    let commands = entries.filter_map(|entry| match entry.payload {
        Payload::Command(command) => Some(String::from_utf8_lossy(&command).into_owned()),
        _ => None,
    });
    commands.collect()
}
