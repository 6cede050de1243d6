//! For which servers an empty server waits before its first election (rule 68).

use pontoon_core::Standing;

use crate::kit::entries;
use crate::kit::trio::Trio;

/// Whether a leader is elected right after the first election timeout.
fn elects_in_one_round(members: &str, running: &[usize], reports_losses: bool) -> bool {
    let mut trio = Trio::stopped(0, Vec::new());
    for disk in &mut trio.disks {
        disk.0.hard_state.term = 1;
        disk.0.entries = entries(&format!("1:{members}"));
    }
    trio.start(running);
    let timeout_ms = running.iter().map(|at| trio.raft(*at).deadline_ms()).min().unwrap();
    for now_ms in 1..timeout_ms + 10 {
        let lost = trio.tick(1, |m| !running.contains(&(m.envelope.to as usize - 1)));
        for m in lost.iter().filter(|_| reports_losses) {
            trio.raft(m.envelope.from as usize - 1)
                .undelivered(now_ms, m.envelope.to, m.ticket);
        }
    }
    trio.leader().is_some()
}

#[test]
fn rule_68_only_a_silent_voter_delays_the_first_election() {
    assert!(elects_in_one_round("+1+2+3", &[0, 1, 2], false), "all reply");
    assert!(elects_in_one_round("+1+2~3", &[0, 1], false), "a learner is silent");
    assert!(elects_in_one_round("+1+2+3", &[0, 1], true), "a voter is unreachable");
    assert!(!elects_in_one_round("+1+2+3", &[0, 1], false), "a voter is silent");
}

#[test]
fn rule_68_the_only_initial_voter_starts_no_second_cluster_after_contact_with_the_first() {
    let mut trio = Trio::stopped(0, vec![1]);
    trio.applies = true;
    trio.start(&[0, 1]);
    trio.run(5000);
    trio.change(&[(1, Standing::Learner)]);
    trio.change(&[(1, Standing::Voter)]);
    let pre_vote = trio.intercept(1, 0);
    trio.wipe(&[0]);
    let now_ms = trio.now_ms;
    trio.raft(0).receive(now_ms, 0, pre_vote).unwrap();
    trio.servers[1] = None;
    assert!(trio.identity(0).is_waiting);
    assert!(!trio.elects());
}
