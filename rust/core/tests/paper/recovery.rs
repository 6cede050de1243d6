//! Recovery from one storage, whatever its membership (rule 79).

use pontoon_core::{Apply, Change, Entry, NodeId, Payload, Refused, Standing};

use crate::kit::trio::Trio;

/// Stops all servers and recovers one. It must lead alone with its whole log.
fn recovers(trio: &mut Trio, at: usize) {
    trio.servers = Default::default();
    trio.start(&[at]);
    let (last_index, now_ms) = (trio.raft(at).status().last_index, trio.now_ms);
    trio.raft(at).recover(now_ms, 77).unwrap();
    let status = trio.raft(at).status();
    assert_eq!(
        status.term, status.last_term,
        "the server is in the term of its new entries"
    );
    trio.run(10);
    trio.start(&[at]);
    assert!(trio.elects() && trio.commit(at) > last_index);
    assert_eq!(trio.raft(at).members().members(), [at as NodeId + 1]);
    let identity = trio.identity(at);
    assert_eq!(
        (identity.cluster, identity.recorded),
        (Some(77), vec![at as NodeId + 1])
    );
}

#[test]
fn rule_79_every_storage_can_be_recovered_during_and_after_a_change() {
    let standings = [Standing::Removed, Standing::Learner];
    let changes = standings
        .iter()
        .flat_map(|new| [vec![(0, *new)], vec![(1, *new)], vec![(0, *new), (1, *new)]]);
    for steps in changes {
        for (is_committed, survivor) in [(false, 0), (true, 0), (true, 1), (true, 2)] {
            let (mut trio, roles) = Trio::bootstrapped(0);
            if !is_committed {
                (trio.servers[roles[1]], trio.servers[roles[2]]) = (None, None);
            }
            let steps: Vec<_> = steps.iter().map(|(role, new)| (roles[*role], *new)).collect();
            trio.change(&steps);
            recovers(&mut trio, roles[survivor]);
        }
    }
}

#[test]
fn rule_79_a_recovery_leaves_one_member_whichever_changes_the_host_skips() {
    use Standing::{Learner, Removed, Voter};
    let changes = [
        vec![(3, Removed)],
        vec![(4, Learner)],
        vec![(4, Removed), (5, Voter)], // if it stays joint, the changes after it are invalid
        vec![],
        vec![(6, Voter)],
        vec![(1, Removed)],
    ];
    for skipped in 0..1_u32 << changes.len() {
        let mut trio = Trio::stopped(0, Vec::new());
        trio.applies = false;
        trio.bootstrap(0, &[1, 2, 3]);
        let stored = &mut trio.disks[0].0;
        stored.entries.extend(changes.iter().map(|steps| Entry {
            term: 1,
            payload: Payload::Change(Change::new(steps.clone()).into()),
        }));
        trio.start(&[0]);
        trio.raft(0).recover(0, 77).unwrap();
        trio.work(0);
        trio.start(&[0]);
        let raft = trio.raft(0);
        raft.enable_change_decisions().unwrap();
        while raft.next_apply(usize::MAX).is_some() {
            let position = raft.status().delivered_index.checked_sub(2);
            raft.decide_change(0, position.is_none_or(|position| skipped >> position & 1 == 0));
        }
        assert_eq!(raft.members().members(), [1], "skipped: {skipped:06b}");
        assert!(trio.elects());
    }
}

#[test]
fn rule_79_a_server_that_is_not_admitted_can_be_recovered() {
    let (mut trio, [_, wiped, down]) = Trio::bootstrapped(0);
    trio.servers[down] = None;
    trio.wipe(&[wiped]);
    trio.run(800);
    assert_eq!(trio.identity(wiped).untrusted, [wiped as NodeId + 1]);
    recovers(&mut trio, wiped);
}

#[test]
fn the_survivor_of_a_lost_majority_reports_that_it_needs_recovery() {
    let (mut trio, [survivor, second, third]) = Trio::bootstrapped(0);
    trio.servers[third] = None;
    trio.wipe(&[second]);
    trio.run(10_000);
    assert!(trio.leader().is_none() && !trio.raft(survivor).needs_recovery());
    trio.wipe(&[third]);
    trio.run(10_000);
    assert!(trio.raft(survivor).needs_recovery());
    let now_ms = trio.now_ms;
    assert!(matches!(trio.raft(third).recover(now_ms, 77), Err(Refused::Invalid(_))));
    recovers(&mut trio, survivor);
}

/// Hosts recognize a recovery in a stored log by this form, which the C header promises.
#[test]
fn a_recovery_is_a_term_of_changes_whose_last_names_the_server() {
    let (mut trio, [at, ..]) = Trio::bootstrapped(0);
    let (before, now_ms) = (trio.raft(at).status(), trio.now_ms);
    let raft = trio.raft(at);
    raft.recover(now_ms, 77).unwrap();
    let mut recovery = Vec::new();
    while raft.take_work(now_ms).is_some() {
        raft.work_done(now_ms);
    }
    for apply in pontoon_testhost::apply(raft, now_ms, true) {
        let Apply::Entries { entries, .. } = apply else {
            panic!("there is no snapshot")
        };
        recovery.extend(entries.into_iter().filter(|entry| entry.term > before.term));
    }
    assert_eq!(before.last_index + recovery.len() as u64, raft.status().last_index);
    let mut last_steps = Vec::new();
    for entry in recovery {
        let Payload::Change(change) = entry.payload else {
            panic!("{entry:?} is not a change")
        };
        assert_eq!(entry.term, before.term + 1);
        last_steps.clone_from(&change.steps);
    }
    assert_eq!(last_steps, [(before.id, Standing::Voter)]);
}

#[test]
fn a_server_that_waits_to_join_needs_no_recovery() {
    let mut trio = Trio::stopped(0, Vec::new());
    trio.start(&[0]);
    assert!(!trio.raft(0).needs_recovery());
}
