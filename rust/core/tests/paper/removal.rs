//! A server can be switched off as soon as any server shows its removal (rules 89 and 90), and learns
//! of it from the leader (rule 93).

use pontoon_core::{Change, Config, Index, Message, NodeId, Raft, Role, Standing};
use pontoon_testhost::{Batch, Group, Step, apply};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::kit::trio::{Trio, config};
use crate::kit::{Server, append, server};

type Servers = Group<4>;

/// With an even seed the server has an identity. Otherwise its disk keeps the commit index.
fn start(group: &mut Servers, at: usize, count: usize, seed: u64) {
    let voters = (1..=count as NodeId).collect();
    let storage_id = seed.is_multiple_of(2).then_some(at as u64 + 1);
    if storage_id.is_some() {
        group.disks[at].0.commit_index = 0;
    }
    let raft = group.disks[at].start(
        Config {
            voters,
            ..config(at, seed)
        },
        storage_id,
        group.now_ms,
    );
    group.servers[at] = Some(raft.unwrap());
}

fn leader_after_a_while(group: &mut Servers) -> Option<usize> {
    (0..600).for_each(|_| drop(group.tick(20, |_| false)));
    let leads = |raft: &Raft| raft.status().role == Role::Leader;
    group
        .servers
        .iter()
        .position(|server| server.as_ref().is_some_and(leads))
}

/// Takes single steps of the hosts and the network in a random order, until `is_done` holds for a server.
fn step_until(group: &mut Servers, seed: u64, is_done: impl Fn(&Raft) -> bool) {
    let mut rng = SmallRng::seed_from_u64(seed);
    let mut batches: [Option<(Batch, u64)>; 4] = Default::default();
    let mut network: Vec<pontoon_core::Outgoing> = Vec::new();
    for _ in 0..100_000 {
        let at = rng.random_range(0..4);
        let Some(raft) = &mut group.servers[at] else { continue };
        group.now_ms += u64::from(rng.random_bool(0.1));
        let now_ms = group.now_ms;
        match (rng.random_range(0..3), &mut batches[at]) {
            (0, _) => drop(apply(raft, now_ms, true)),
            (1, _) => {
                for m in network.extract_if(.., |m| m.envelope.to == at as NodeId + 1).take(1) {
                    raft.receive(now_ms, 0, m.envelope).unwrap();
                }
            }
            (_, None) => batches[at] = Batch::take(raft, now_ms).map(|batch| (batch, raft.status().commit_index)),
            (_, Some((batch, commit_index))) => match batch.step() {
                Step::SendEarly(packet) | Step::Send(packet) => network.push(packet),
                Step::Write => {
                    if let Some(persist) = batch.take_persist() {
                        group.disks[at].write(&persist);
                        group.disks[at].0.commit_index = *commit_index;
                    }
                }
                Step::Done => {
                    raft.work_done(now_ms);
                    batches[at] = None;
                }
            },
        }
        if is_done(raft) {
            return;
        }
    }
    panic!("seed {seed}: the change does not finish");
}

/// Proposes to remove the servers at these distances from the leader. Returns the leader and their IDs.
fn propose_removal(group: &mut Servers, count: usize, distances: &[usize], seed: u64) -> (usize, Vec<NodeId>) {
    (0..count).for_each(|at| start(group, at, count, seed));
    let leader = leader_after_a_while(group).unwrap();
    let removed: Vec<NodeId> = distances
        .iter()
        .map(|by| ((leader + by) % count) as NodeId + 1)
        .collect();
    let change = Change::new(removed.iter().map(|id| (*id, Standing::Removed)).collect());
    group.servers[leader]
        .as_mut()
        .unwrap()
        .propose_change(group.now_ms, change, false)
        .unwrap();
    (leader, removed)
}

/// All servers lose power when the first one shows the removal, and only the remaining ones restart.
fn survives_power_loss(count: usize, distances: &[usize]) {
    for seed in 0..12 {
        let mut group = Servers::new(true);
        let (_, removed) = propose_removal(&mut group, count, distances, seed);
        step_until(&mut group, seed, |raft| !raft.members().removed.is_empty());
        group.servers = Default::default();
        for at in (0..count).filter(|at| !removed.contains(&(*at as NodeId + 1))) {
            start(&mut group, at, count, seed);
        }
        assert!(
            leader_after_a_while(&mut group).is_some(),
            "seed {seed}: {count} servers without {removed:?}"
        );
    }
}

#[test]
fn rule_89_a_removed_follower_can_be_switched_off() {
    survives_power_loss(2, &[1]);
    survives_power_loss(3, &[1, 2]);
    survives_power_loss(4, &[1, 2]);
}

#[test]
fn rule_90_a_removed_leader_can_be_switched_off() {
    survives_power_loss(2, &[0]);
    survives_power_loss(3, &[0, 1]);
    survives_power_loss(4, &[0, 1]);
}

#[test]
fn rule_90_three_remaining_voters_survive_the_loss_of_the_leader_that_showed_the_removal() {
    for seed in 0..12 {
        let mut group = Servers::new(true);
        let (leader, removed) = propose_removal(&mut group, 4, &[1], seed);
        let shows = |raft: &Raft| raft.status().role == Role::Leader && !raft.members().removed.is_empty();
        step_until(&mut group, seed, shows);
        group.servers = Default::default();
        [2, 3]
            .into_iter()
            .for_each(|by| start(&mut group, (leader + by) % 4, 4, seed));
        assert!(
            leader_after_a_while(&mut group).is_some(),
            "seed {seed}: without {removed:?}"
        );
    }
}

/// Followers apply a held commit before the leader does.
#[test]
fn rule_90_a_read_waits_for_a_held_commit() {
    let (mut trio, [leader, follower, _]) = Trio::bootstrapped(0);
    let (change, now_ms) = (
        Change::new(vec![(leader as NodeId + 1, Standing::Removed)]),
        trio.now_ms,
    );
    let index = trio.raft(leader).propose_change(now_ms, change, false).unwrap().index;
    for m in trio.settle(|m| !m.envelope.message.is_request()) {
        trio.raft(leader).receive(now_ms, 0, m.envelope).unwrap();
    }
    trio.settle(|m| matches!(m.envelope.message, Message::AppendEntriesReply(_)));
    assert_eq!((trio.commit(leader), trio.commit(follower)), (index - 1, index));
    trio.raft(leader).read(now_ms, 1);
    trio.settle(|_| false);
    assert_eq!(trio.raft(leader).take_reads()[0].index, Some(index));
}

#[test]
fn rule_89_a_removal_that_commits_during_a_write_waits_for_the_next_one() {
    let mut server = server().service().of(5).start();
    server.receives(append(1).entries("1:- 1:!5 1:!4").commit(2));
    let work = server.takes();
    server.receives(append(1).prev(3, 1).commit(3));
    server.finish(work);
    server.apply();
    assert_eq!(server.raft.members().removed, [5]);
    assert_eq!(server.work().raft.members().removed, [4, 5]);
}

/// A leader whose window to server 3 is full with entry 2, and that has `held` further entries for it.
fn leader_with_a_full_window(held: usize) -> Server {
    let tune = |config: &mut Config| (config.max_inflight, config.max_append_bytes) = (1, 1);
    let mut leader = server().service().tune(tune).lead();
    leader.is_acked_by(2).is_acked_by(3);
    for _ in 0..=held {
        leader.proposes("a");
        leader.waits(10).is_acked_by(2);
    }
    leader
}

/// Removes server 3. Returns the index of the change, and the last index of each final request.
fn final_requests(leader: &mut Server) -> (Index, Vec<Index>) {
    let index = leader.changes("!3").index;
    leader.waits(10).sent();
    let mut next = None;
    let last_index = |message| {
        let Message::AppendEntries(m) = message else {
            panic!("{message:?}");
        };
        let last = m.prev_log_index + m.entries.len() as Index;
        assert!(next.replace(last).is_none_or(|next| next == m.prev_log_index), "a gap");
        assert_eq!(m.leader_commit, index);
        last
    };
    let requests = leader.is_acked_by(2).sent_to(3);
    (index, requests.into_iter().map(last_index).collect())
}

#[test]
fn rule_93_a_removed_server_gets_the_entries_that_flow_control_has_held_back() {
    for held in [0, 3, 15] {
        let (index, requests) = final_requests(&mut leader_with_a_full_window(held));
        assert_eq!(requests, Vec::from_iter(3..=index), "{held} held entries");
    }
}

#[test]
fn rule_93_a_removed_server_gets_at_most_16_requests() {
    let (_, requests) = final_requests(&mut leader_with_a_full_window(20));
    assert_eq!(requests, Vec::from_iter(3..3 + 16));
}

#[test]
fn rule_93_a_removed_server_gets_at_most_one_more_window() {
    for (held_bytes, limit, is_sent) in [(8 << 10, 0, true), (8 << 10, 6 << 10, false), (512 << 10, 0, false)] {
        let mut leader = leader_with_a_full_window(0);
        leader.raft.set_max_inflight_bytes(limit);
        leader.proposes(&"a".repeat(held_bytes));
        leader.waits(10).is_acked_by(2);
        let (index, requests) = final_requests(&mut leader);
        let expected = if is_sent { Vec::from_iter(3..=index) } else { vec![2] };
        assert_eq!(requests, expected, "{held_bytes} bytes, with a limit of {limit}");
    }
}

#[test]
fn rule_93_a_silent_server_and_the_follower_of_a_tick_driven_host_get_no_entries() {
    let mut leader = leader_with_a_full_window(0);
    (0..5).for_each(|_| _ = leader.waits(150).is_acked_by(2));
    assert_eq!(final_requests(&mut leader).1, [2]);

    let mut leader = leader_with_a_full_window(0);
    leader.raft.set_tick_driven(true);
    assert_eq!(final_requests(&mut leader).1, [2]);
}
