//! Which messages a server accepts, for each pair of storages (rules 65, 68, 77 and 78).

use pontoon_core::{Envelope, Label, Message, Probed, Raft};

use crate::kit::trio::Trio;
use crate::kit::{IntoMessage, append, ask};

#[derive(Clone, Copy, Debug)]
enum Storage {
    /// It belongs to a cluster of servers 1 to 3.
    Member,
    /// It belongs to another cluster with the same initial members.
    Foreign,
    /// It is new, and was bootstrapped with servers 1 to 3.
    Wiped,
    /// The same, after a message from the cluster.
    Waiting,
    /// It is new, and was bootstrapped with servers 1 and 2.
    OtherFirstEntry,
    /// It is empty, and the configuration names servers 1 and 2.
    OtherConfig,
    /// It is empty, and knows no members.
    Joining,
    /// It has the log of a cluster without identities, and no cluster ID.
    Upgraded,
}

use Storage::*;

fn start(at: usize, storage: Storage) -> Raft {
    let mut trio = match storage {
        Member => Trio::bootstrapped(0).0,
        Foreign => Trio::bootstrapped(100).0,
        OtherConfig => Trio::stopped(200 + at as u64, vec![1, 2]),
        _ => Trio::stopped(200 + at as u64, Vec::new()),
    };
    match storage {
        Wiped | Waiting => trio.bootstrap(at, &[1, 2, 3]),
        OtherFirstEntry => trio.bootstrap(at, &[1, 2]),
        Upgraded => {
            for at in 0..3 {
                trio.bootstrap(at, &[1, 2, 3]);
                trio.start_without_identity(at);
            }
            trio.run(5000);
        }
        Member | Foreign | OtherConfig | Joining => {}
    }
    trio.start(&[at]);
    let mut raft = trio.servers[at].take().unwrap();
    if let Waiting = storage {
        let reply = reply_to_probe(&raft, &mut start(1 - at, Member));
        raft.receive(0, 0, reply).unwrap();
        assert!(raft.has_identity_news() && raft.take_identity_status().unwrap().is_waiting);
    }
    raft
}

fn reply_to_probe(from: &Raft, to: &mut Raft) -> Envelope {
    let request = from.probe(to.status().id);
    to.receive(0, 0, request).unwrap();
    to.take_work(0).unwrap().send.pop().unwrap().envelope
}

/// The first letters of what the receiver accepts: a reply, a vote request, and a leader's request.
/// `!` is a reported conflict.
fn accepted(receiver: &Raft, reply: &Envelope) -> String {
    let kinds: [(char, Message); 3] = [
        ('r', reply.message.clone()),
        ('v', ask(9).message.into_message()),
        ('l', append(9).message.into_message()),
    ];
    let letter = |(letter, message)| {
        receiver
            .accepts_label(&Envelope {
                message,
                ..reply.clone()
            })
            .then_some(letter)
    };
    let conflict = matches!(receiver.check_probe(reply.from, reply), Probed::Rejected(_)).then_some('!');
    kinds.into_iter().filter_map(letter).chain(conflict).collect()
}

#[test]
fn each_storage_accepts_only_the_messages_of_its_possible_cluster() {
    let senders = [Member, Foreign, Wiped, OtherFirstEntry, Joining, Upgraded];
    let replies = senders.map(|sender| reply_to_probe(&start(0, Joining), &mut start(1, sender)));
    for (storage, expected) in [
        (Member, ["rvl", "!", "r", "r", "r", "!"]),
        (Wiped, ["rvl", "rvl", "rvl", "!", "rvl", "rvl"]),
        (Waiting, ["rvl", "rvl", "rl", "!", "rl", "rvl"]),
        (OtherFirstEntry, ["rvl", "rvl", "!", "rvl", "rvl", "!"]),
        (OtherConfig, ["!", "!", "!", "rvl", "rvl", "!"]),
        (Joining, ["rvl", "rvl", "rvl", "rvl", "rvl", "rvl"]),
        (Upgraded, ["!", "!", "rvl", "!", "rvl", "rvl"]),
    ] {
        let receiver = start(0, storage);
        let found = replies.each_ref().map(|reply| accepted(&receiver, reply));
        assert_eq!(found, expected, "{storage:?} receives from {senders:?}");
    }
}

/// The leader omits its roster, because the storage that this one replaces had it.
#[test]
fn a_new_storage_joins_only_with_the_roster() {
    let (mut trio, [leader, follower, _]) = Trio::bootstrapped(0);
    let request = trio.intercept(leader, follower);
    assert!(trio.raft(follower).accepts_label(&request));
    for voters in [&[1, 2, 3][..], &[request.from, request.to]] {
        trio.bootstrap(follower, voters);
        trio.start(&[follower]);
        let now_ms = trio.now_ms;
        trio.raft(follower).receive(now_ms, 0, request.clone()).unwrap();
        assert_eq!(trio.raft(follower).status().leader, None);
        let identity = trio.identity(follower);
        assert!(
            identity.conflicts.is_empty() && identity.cluster.is_none(),
            "{identity:?}"
        );
    }
}

/// A leader without identity sent the heartbeat before the upgrade, and had not learned the commit index yet.
#[test]
fn a_new_storage_can_still_join_after_it_has_rejected_an_old_leaders_heartbeat() {
    let mut raft = start(0, Wiped);
    let message = append(6).prev(13, 2).message.into_message();
    let request = Envelope {
        from: 2,
        to: 1,
        message,
        label: Label::Absent,
    };
    raft.receive(0, 0, request).unwrap();
    let member = reply_to_probe(&start(0, Joining), &mut start(1, Member));
    assert_eq!(accepted(&raft, &member), "rvl");
}
