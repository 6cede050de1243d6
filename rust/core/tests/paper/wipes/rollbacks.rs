//! One of two voters is rolled back, and its leader notices that (rule 98).

use pontoon_core::Transition;

use super::*;

impl Five {
    fn roll_back(&mut self, at: usize, copy: Disk) {
        self.group.disks[at] = copy;
        self.restart(at);
    }
}

#[test]
fn rule_98_two_voters_need_recovery_after_a_rollback() {
    let mut five = Five::new(2);
    let copy = five.group.disks[1].clone();
    five.write(0);
    five.run(100, |_| false);
    five.roll_back(1, copy);
    assert!(!five.serves(&[0, 1]) && five.raft(0).needs_recovery());
}

#[test]
fn rule_98_the_follower_may_have_elected_a_new_voter() {
    let mut five = Five::new(2);
    let copy = five.group.disks[1].clone();
    five.write(0);
    five.run(100, |_| false);
    five.stalled = vec![0]; // the leader commits the promotion, but does not apply it
    five.change(2, Voter);
    five.run(200, |_| false);
    let paused = five.group.servers[0].take();
    assert!(five.elect(2, &[1, 2]));
    let acknowledged = five.write(2);
    five.run(100, outside(&[1, 2]));
    assert!(five.commit(2) >= acknowledged);

    five.group.servers[0] = paused;
    five.roll_back(1, copy);
    while five.write(0) < acknowledged {}
    five.run(400, outside(&[0, 1]));
    assert!(
        five.commit(0) < acknowledged,
        "two leaders have committed an entry there"
    );
}

#[test]
fn rule_98_the_follower_may_have_led_the_outgoing_voters() {
    let mut five = Five::new(3);
    let (copy, now_ms) = (five.group.disks[1].clone(), five.group.now_ms);
    let change = Change {
        transition: Transition::Explicit,
        ..Change::new(vec![(3, Removed)])
    };
    let index = five.raft(0).propose_change(now_ms, change, false).unwrap().index;
    five.run(50, |m| outside(&[0, 1])(m) || announces(m, index));
    assert!(five.raft(0).members().is_joint());
    let paused = five.group.servers[0].take();
    five.stalled = vec![1];
    assert!(five.elect(1, &[1, 2]));
    let acknowledged = five.write(1);
    five.run(200, outside(&[1, 2]));
    assert!(five.commit(1) >= acknowledged);

    five.stalled.clear();
    five.group.servers[0] = paused;
    five.roll_back(1, copy);
    while five.write(0) < acknowledged {}
    five.run(400, outside(&[0, 1]));
    assert_eq!(five.raft(0).take_rolled_back(), [2]);
    assert!(
        five.commit(0) < acknowledged,
        "two leaders have committed an entry there"
    );
}

#[test]
fn rule_98_a_removed_voter_does_not_elect_the_follower() {
    let mut five = Five::new(3);
    let (copy, now_ms) = (five.group.disks[1].clone(), five.group.now_ms);
    for _ in 0..8 {
        // Catching up on these takes several requests.
        five.raft(0).propose(now_ms, vec![0; 900_000].into()).unwrap();
    }
    five.run(300, outside(&[0, 1]));
    let removal = five.change(2, Removed);
    five.run(300, outside(&[0, 1]));
    let acknowledged = five.write(0);
    five.run(300, outside(&[0, 1]));
    assert_eq!(five.commit(0), acknowledged);

    five.roll_back(1, copy);
    let has_removal = |m: &Outgoing| {
        matches!(&m.envelope.message, Message::AppendEntries(m)
            if !m.entries.is_empty() && m.prev_log_index + m.entries.len() as Index >= removal)
    };
    five.run(400, |m| outside(&[0, 1])(m) || has_removal(m));
    assert_eq!(five.raft(0).take_rolled_back(), [2]);
    assert!(!five.elect(1, &[1, 2]), "this leader lacks an acknowledged write");
}
