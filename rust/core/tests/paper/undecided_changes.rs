//! A host that ignores membership changes does not stall, and one that decides on them may take any time (rule 107).

use pontoon_core::{Change, Config, Raft, Restored, Standing};
use pontoon_testhost::{Disk, work};

use crate::kit::activate_mutant;

/// A leader that is alone, and has committed a change that adds a learner and then a command.
fn leader_with_committed_change() -> (Raft, u64) {
    activate_mutant();
    let mut raft = Raft::restore(Config::service(1, vec![1], 7), Restored::default(), 0).unwrap();
    let (mut disk, now_ms) = (Disk::default(), raft.deadline_ms());
    raft.tick(now_ms);
    work(&mut raft, &mut disk, now_ms);
    let change = Change::new(vec![(2, Standing::Learner)]);
    raft.propose_change(now_ms, change, false).unwrap();
    raft.propose(now_ms, "command".into()).unwrap();
    work(&mut raft, &mut disk, now_ms);
    assert_eq!(raft.status().commit_index, 3);
    (raft, now_ms)
}

fn take_all(raft: &mut Raft) -> u64 {
    while raft.next_apply(usize::MAX).is_some() {}
    raft.status().delivered_index
}

#[test]
fn rule_107_a_change_takes_effect_when_it_is_delivered() {
    let (mut raft, now_ms) = leader_with_committed_change();
    assert!(raft.deadline_ms() <= now_ms + 100, "the learner needs a heartbeat");
    assert_eq!(take_all(&mut raft), 3);
    assert_eq!(raft.members().learners, [2]);
}

#[test]
fn rule_107_a_host_that_decides_may_take_a_day() {
    for accepted in [false, true] {
        let (mut raft, now_ms) = leader_with_committed_change();
        raft.enable_change_decisions().unwrap();
        for hour in 0..24 {
            raft.tick(now_ms + hour * 3_600_000);
            assert_eq!(take_all(&mut raft), 2);
        }
        let members = raft.decide_change(now_ms, accepted).unwrap();
        assert_eq!(members.learners.len(), usize::from(accepted));
        assert_eq!(take_all(&mut raft), 3);
    }
}

#[test]
#[should_panic(expected = "without enable_change_decisions")]
fn a_decision_that_was_not_enabled_is_not_ignored() {
    let (mut raft, now_ms) = leader_with_committed_change();
    take_all(&mut raft);
    raft.decide_change(now_ms, false);
}

#[test]
fn decisions_cannot_be_enabled_after_a_change_has_taken_effect() {
    let (mut raft, _) = leader_with_committed_change();
    take_all(&mut raft);
    let error = raft.enable_change_decisions().unwrap_err();
    assert!(error.to_string().contains("already taken effect"), "{error}");
}
