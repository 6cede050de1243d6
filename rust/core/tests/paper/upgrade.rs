//! The end of an upgrade from a version without identities, while the servers disagree about the
//! members or the roster (rule 78).

use pontoon_core::{Ballot, Change, Config, IdentityStatus, Message, NodeId, Outgoing, Raft, Role, Standing};
use pontoon_testhost::{Batch, Group, Step};

use crate::kit::trio::Trio;

/// Three servers whose disks keep no commit index. Index 0 is server 1.
struct Cluster {
    group: Group<3>,
    voters: Vec<NodeId>,
}

impl Cluster {
    /// Servers without identities that have elected a leader.
    fn new(voters: Vec<NodeId>) -> Cluster {
        crate::kit::activate_mutant();
        let group = Group::new(true);
        let mut cluster = Cluster { group, voters };
        (0..3).for_each(|at| cluster.start(at, None));
        cluster.run(5000, |_| false);
        cluster
    }

    /// Servers 1 and 2 are upgraded while server 3 is unreachable. Returns their leader and follower.
    fn partly_upgraded() -> (Cluster, usize, usize) {
        let mut cluster = Cluster::new(vec![1, 2, 3]);
        (0..2).for_each(|at| cluster.upgrade(at));
        cluster.run(8000, |outgoing| involves(outgoing, 2));
        let leader = cluster.leader();
        (cluster, leader, 1 - leader)
    }

    fn start(&mut self, at: usize, storage_id: Option<u64>) {
        let seed = 7 + at as u64 + storage_id.unwrap_or(0);
        let config = Config::service(at as NodeId + 1, self.voters.clone(), seed);
        let raft = self.group.disks[at].start(config, storage_id, self.group.now_ms);
        self.group.servers[at] = Some(raft.unwrap());
    }

    fn upgrade(&mut self, at: usize) {
        self.start(at, Some(11 + at as u64));
    }

    fn run(&mut self, duration_ms: u64, is_lost: impl Fn(&Outgoing) -> bool) {
        for _ in 0..duration_ms / 10 {
            self.group.tick(10, &is_lost);
        }
    }

    /// Returns the receiver, whose work is left for later.
    fn deliver(&mut self, Outgoing { envelope, .. }: Outgoing) -> usize {
        let (at, now_ms) = (envelope.to as usize - 1, self.group.now_ms);
        self.raft(at).receive(now_ms, 0, envelope).unwrap();
        at
    }

    fn raft(&mut self, at: usize) -> &mut Raft {
        self.group.servers[at].as_mut().unwrap()
    }

    fn identity(&mut self, at: usize) -> IdentityStatus {
        self.raft(at).take_identity_status().unwrap()
    }

    fn leader(&mut self) -> usize {
        (0..3).find(|at| self.raft(*at).status().role == Role::Leader).unwrap()
    }

    fn change_server_3(&mut self, leader: usize, standing: Standing) {
        let (now_ms, change) = (self.group.now_ms, Change::new(vec![(3, standing)]));
        self.raft(leader).propose_change(now_ms, change, false).unwrap();
    }
}

fn involves(Outgoing { envelope, .. }: &Outgoing, at: usize) -> bool {
    [envelope.from, envelope.to].contains(&(at as NodeId + 1))
}

/// The follower misses the removal of server 3, which is not on record and is then wiped.
#[test]
fn rule_78_a_wiped_old_member_does_not_count_even_if_the_id_is_final() {
    let (mut cluster, leader, follower) = Cluster::partly_upgraded();
    let now_ms = cluster.group.now_ms;
    let write = cluster.raft(leader).propose(now_ms, "write".into()).unwrap();
    cluster.change_server_3(leader, Standing::Removed);
    cluster.run(250, |outgoing| involves(outgoing, follower));
    assert!(cluster.raft(leader).status().commit_index > write.index);
    cluster.group.servers[2] = None;
    // The follower gets the leader's label in replies to its PreVotes, but no entries.
    cluster.run(2000, |Outgoing { envelope, .. }| {
        envelope.message.is_request() && envelope.to == follower as NodeId + 1
    });
    cluster.group.servers[leader] = None;
    cluster.group.disks[2] = Default::default();
    cluster.upgrade(2);
    cluster.run(10_000, |_| false);
    let commit = cluster.raft(follower).status().commit_index;
    assert!(commit < write.index, "a committed entry is overwritten");
}

/// After their restart, servers 1 and 2 do not know that the addition of server 3 is committed.
#[test]
fn rule_78_the_id_is_not_final_while_a_change_is_unapplied() {
    let mut cluster = Cluster::new(vec![1, 2]);
    let leader = cluster.leader();
    cluster.change_server_3(leader, Standing::Voter);
    cluster.run(1000, |_| false);
    (0..2).for_each(|at| cluster.upgrade(at));
    cluster.run(5000, |_| false);
    assert_eq!(cluster.identity(0).cluster, None);
    cluster.upgrade(2);
    cluster.run(5000, |_| false);
    let identity = cluster.identity(2);
    assert!(identity.cluster.is_some() && identity.recorded == [1, 2, 3]);
}

/// The leader omits its roster, because the follower had it before its disk was rolled back.
#[test]
fn rule_78_a_server_takes_the_final_id_only_with_the_roster() {
    let (mut cluster, leader, follower) = Cluster::partly_upgraded();
    let copy = cluster.group.disks[follower].clone();
    cluster.upgrade(2);
    cluster.run(5000, |_| false);
    assert!(cluster.leader() == leader && cluster.identity(follower).cluster.is_some());
    cluster.group.disks[follower] = copy;
    cluster.upgrade(follower);
    cluster.run(500, |outgoing| outgoing.envelope.from == follower as NodeId + 1);
    let identity = cluster.identity(follower);
    assert_eq!((identity.cluster, identity.recorded), (None, vec![1, 2]));
    cluster.run(1000, |_| false);
    assert!(cluster.identity(follower).cluster.is_some());
}

/// The followers commit the leader's first entry while the leader still writes it.
#[test]
fn rule_78_the_id_is_not_final_before_the_leader_has_stored_it() {
    let mut cluster = Cluster::new(vec![1, 2, 3]);
    (0..3).for_each(|at| cluster.upgrade(at));
    let is_vote =
        |m: &Outgoing| matches!(&m.envelope.message, Message::RequestVoteReply(m) if m.ballot == Ballot::Vote);
    let mut rounds = (0..500).map(|_| cluster.group.tick(10, is_vote));
    let votes = rounds.find(|votes| !votes.is_empty()).expect("an election");
    votes.into_iter().for_each(|vote| _ = cluster.deliver(vote));
    let (leader, now_ms) = (cluster.leader(), cluster.group.now_ms);
    cluster.raft(leader).set_volatile_state_machine(true); // or it would commit only what it has stored
    let mut batch = Batch::take(cluster.raft(leader), now_ms).unwrap();
    while let Step::SendEarly(request) = batch.step() {
        let follower = cluster.deliver(request);
        for reply in cluster.group.work(follower) {
            cluster.deliver(reply);
        }
    }
    let status = cluster.raft(leader).status();
    assert!(status.commit_index > status.stable_index, "{status:?}");
    assert_eq!(cluster.identity(leader).cluster, None);
    let Group { servers, disks, .. } = &mut cluster.group;
    batch.finish(servers[leader].as_mut().unwrap(), &mut disks[leader], now_ms);
    assert!(cluster.identity(leader).cluster.is_some());
}

#[test]
fn an_empty_server_counts_once_it_has_caught_up_with_an_old_leader() {
    let mut cluster = Cluster::new(vec![1, 2]);
    cluster.upgrade(2);
    let leader = cluster.leader();
    cluster.change_server_3(leader, Standing::Voter);
    cluster.run(1000, |_| false);
    let commit = cluster.raft(2).status().commit_index;
    cluster.upgrade(0);
    cluster.group.servers[1] = None;
    cluster.run(10_000, |_| false);
    assert!(cluster.raft(2).status().commit_index > commit);
}

#[test]
fn rule_78_a_new_cluster_remembers_its_old_member_across_restarts() {
    let mut cluster = Cluster::new(vec![1, 2, 3]);
    cluster.group.disks = Default::default();
    cluster.start(2, None);
    (0..2).for_each(|at| cluster.upgrade(at));
    cluster.run(5000, |m| m.envelope.from == 3 && m.envelope.message.is_request());
    (0..2).for_each(|at| cluster.upgrade(at));
    cluster.run(5000, |m| involves(m, 2));
    let leader = cluster.leader();
    assert_eq!(
        cluster.identity(leader).cluster,
        None,
        "a final ID would exclude server 3"
    );
}

#[test]
fn rule_65_a_cluster_rejects_an_upgraded_server_with_another_history() {
    let other = Cluster::new(vec![1, 2, 3]);
    let (mut trio, [leader, follower, _]) = Trio::new(0);
    trio.disks[follower] = other.group.disks[follower].clone();
    trio.start(&[follower]);
    trio.run(500);
    assert!(!trio.identity(leader).conflicts.is_empty());
}

#[test]
fn a_heartbeat_from_before_the_upgrade_does_not_make_a_wiped_server_foreign() {
    for prev_log_index in 0..=2 {
        let mut trio = Trio::stopped(0, Vec::new());
        for at in 0..3 {
            trio.bootstrap(at, &[1, 2, 3]);
            trio.start_without_identity(at);
        }
        assert!(trio.elects());
        let leader = trio.propose();
        let wiped = (leader + 1) % 3;
        let mut heartbeat = trio.intercept(leader, wiped);
        let Message::AppendEntries(m) = &mut heartbeat.message else {
            panic!("{heartbeat:?}")
        };
        m.prev_log_index = prev_log_index;
        m.prev_log_term = trio.disks[leader].term(prev_log_index).unwrap();
        m.leader_commit = 0;
        trio.start(&[0, 1, 2]);
        trio.run(10_000);

        trio.bootstrap(wiped, &[1, 2, 3]);
        trio.start(&[wiped]);
        let now_ms = trio.now_ms;
        trio.raft(wiped).receive(now_ms, 0, heartbeat).unwrap();
        trio.run(10_000);
        assert!(trio.commit(wiped) > 1, "after entry {prev_log_index}");
    }
}
