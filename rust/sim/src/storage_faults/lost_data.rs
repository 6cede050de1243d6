//! Faults that lose data or knowledge of it, and recovery from one disk (rules 74 to 79).

use pontoon_core::{Change, Index, NodeId, Raft, Standing};
use rand::Rng;

use super::faults::RECOVERY_MS;
use super::machine::Disk;
use super::world::{LATE_MS, TIMEOUT_MS, World};

impl World {
    fn raft(&mut self, at: usize) -> &mut Raft {
        self.machines[at].raft.as_mut().expect("it runs")
    }

    fn run_until(&mut self, goal: &str, mut is_reached: impl FnMut(&mut World) -> bool) {
        let end_ms = self.now_ms + RECOVERY_MS;
        while self.violation.is_none() && !is_reached(self) {
            self.run(5);
            self.require(self.now_ms < end_ms, |_| format!("this never happens: {goal}"));
        }
    }

    /// Has the leader of the first cluster propose a change, if there is one and it accepts.
    fn try_change(&mut self, steps: Vec<(NodeId, Standing)>) {
        if let (Some(leader), now_ms) = (self.leader(0), self.now_ms) {
            let _ = self.raft(leader).propose_change(now_ms, Change::new(steps), false);
        }
    }

    /// The server must commit new entries as the only voter.
    fn expect_sole_leader(&mut self, at: usize) {
        let (id, last_index) = (self.id(at), self.raft(at).status().last_index);
        self.run_until("the only voter leads", |w| {
            w.raft(at).status().delivered_index > last_index && w.raft(at).members().members() == [id]
        });
    }

    /// An empty disk of the first cluster, bootstrapped with the later members too (rule 77).
    pub(super) fn disk_with_present_members(&self) -> Disk {
        let members = (1..=self.size as NodeId).map(|id| (id, Standing::Voter));
        Disk {
            has_later_members: true,
            ..Disk::new(0, Some(Change::new(members.collect())), self.keeps_commit)
        }
    }

    /// An initial member first runs when the cluster has its ID, and must get no entry (rule 78).
    pub(super) fn start_late_without_identity(&mut self, late: usize) {
        self.crash(late);
        self.run_until("the cluster gets its ID", |w| {
            (0..w.size).all(|at| at == late || w.stored_identity(at).is_some_and(|status| status.cluster.is_some()))
        });
        self.run(LATE_MS);
        self.say(format!("{} starts late without an identity", self.name(late)));
        (self.machines[late].has_identity, self.machines[late].is_excluded) = (false, true);
        self.start(late);
        self.run(3 * TIMEOUT_MS);
        let is_excluded = self.raft(late).status().last_index <= Index::from(!self.has_fixed_voters);
        self.require(is_excluded, |w| format!("{} gets entries", w.name(late)));
        let has_snapshot = self.raft(late).status().snapshot_index > 0;
        self.crash(late);
        if has_snapshot {
            // A snapshot without an identity looks like another cluster's history, even if it has
            // only the first entry. The server would be rejected, so the operator empties it.
            self.say(format!("{} is bootstrapped again", self.name(late)));
            self.machines[late].disk = self.new_disk(late, true);
        }
        (self.machines[late].has_identity, self.machines[late].is_excluded) = (true, false);
    }

    /// The leader's log goes on beyond the end of the survivor's, and is compacted (rule 74).
    pub(super) fn compact_beyond(&mut self, survivor: usize) {
        self.say("the new leader compacts its log".into());
        let last_index = self.raft(survivor).status().last_index;
        self.run_until("a snapshot", |w| {
            let (Some(leader), now_ms) = (w.leader(0), w.now_ms) else {
                return false;
            };
            let _ = w.raft(leader).propose(now_ms, "later".into());
            w.raft(leader).status().snapshot_index > last_index
        });
    }

    /// All servers but one are removed and stop, and that one restarts (rule 75).
    pub(super) fn shrink_and_restart(&mut self) {
        let last = self.any();
        for removed in (0..self.size).filter(|at| *at != last) {
            let id = self.id(removed);
            self.run_until("a removal", |w| {
                w.try_change(vec![(id, Standing::Removed)]);
                w.raft(last).members().removed.contains(&id)
            });
        }
        self.run_until("a write", |w| w.stored_identity(last).is_some());
        self.say(format!("{} restarts alone", self.name(last)));
        (0..self.size).for_each(|at| self.crash(at));
        self.start(last);
        self.expect_sole_leader(last);
    }

    /// A follower returns with an older copy of its disk while it is needed for the majority. Its
    /// leader has the proof, and commits nothing until the others are back (rule 76).
    pub(super) fn roll_back_follower(&mut self) {
        let Some(leader) = self.leader(0) else { return };
        let follower = (leader + 1) % self.size;
        let (copy, last_index) = (
            self.machines[follower].disk.clone(),
            self.raft(leader).status().last_index,
        );
        self.run_until("an acknowledgement", |w| {
            w.raft(leader).peers().iter().all(|peer| peer.match_index > last_index)
        });
        self.say(format!(
            "{} is rolled back under {}",
            self.name(follower),
            self.name(leader)
        ));
        for next in self.size / 2 + 1..self.size {
            self.crash((leader + next) % self.size);
        }
        self.crash(follower);
        (self.machines[follower].disk, self.machines[follower].has_lost_entries) = (copy, true);
        self.start(follower);
        self.run(TIMEOUT_MS);
        let committed = self.histories[0].states.len();
        self.run(3 * TIMEOUT_MS);
        let has_stalled = self.size == 2 || self.histories[0].states.len() == committed;
        self.require(has_stalled, |w| format!("{} still counts", w.name(follower)));
        self.recover();
    }

    /// All servers stop during or after a random change. Any one disk must become a cluster with
    /// all that it had committed (rule 79).
    pub(super) fn recover_from_any_disk(&mut self) {
        let survivor = self.any();
        if !self.has_fixed_voters {
            let mut steps = Vec::new();
            for at in [survivor, self.any()].into_iter().take(self.rng.random_range(1..=2)) {
                steps.push((
                    self.id(at),
                    [Standing::Removed, Standing::Learner][self.rng.random_range(0..2)],
                ));
            }
            self.try_change(steps);
        }
        let duration_ms = self.rng.random_range(0..TIMEOUT_MS / 2);
        self.run(duration_ms);
        self.say(format!("{} is recovered", self.name(survivor)));
        let status = self.raft(survivor).status();
        (0..self.size).for_each(|at| self.crash(at));
        self.histories[0].states.truncate(status.delivered_index as usize);
        self.histories[0].leaders.clear();
        self.has_met_foreign = true;
        self.start(survivor);
        let (now_ms, cluster_id) = (self.now_ms, self.rng.random());
        let result = self.raft(survivor).recover(now_ms, cluster_id);
        self.require(result.is_ok(), |_| format!("recovery fails: {result:?}"));
        self.run_until("a write", |w| w.stored_identity(survivor).is_some());
        self.crash(survivor);
        self.start(survivor);
        self.expect_sole_leader(survivor);
    }
}
