//! The faults, one after the other, and the recovery after each.

use pontoon_core::{Index, Raft};
use rand::Rng;

use super::machine::Disk;
use super::world::{LATE_MS, TIMEOUT_MS, World};

/// A healthy cluster recovers within this time.
pub(super) const RECOVERY_MS: u64 = 100 * TIMEOUT_MS;

impl World {
    pub(super) fn run_faults(&mut self) {
        self.found_clusters();
        let mut old_disks: Vec<Option<Disk>> = vec![None; self.size];
        for _ in 0..5 {
            self.recover();
            let at = self.any();
            match self.rng.random_range(0..8) {
                0 => self.swap_directories(at),
                1 => self.mount_foreign_directory(at),
                2 => self.reuse_address(at),
                3 | 4 => self.lose_disk_under_paused_leader(at, &mut old_disks[at]),
                _ => self.lose_disk_with_stale_server(at, &mut old_disks[at]),
            }
        }
        self.recover();
        self.loss = 0;
        self.run(LATE_MS);
        match self.rng.random_range(0..6) {
            0 if !self.has_fixed_voters => self.shrink_and_restart(),
            1 if self.size > 2 => self.lose_majority(),
            2 | 3 if self.size > 2 => self.roll_back_majority(),
            4 => self.roll_back_follower(),
            _ => self.recover_from_any_disk(),
        }
    }

    pub(super) fn any(&mut self) -> usize {
        self.rng.random_range(0..self.size)
    }

    fn run_a_while(&mut self) {
        let duration_ms = self.rng.random_range(0..4 * TIMEOUT_MS);
        self.run(duration_ms);
    }

    /// Restarts and isolates servers of the first cluster at random.
    fn disturb(&mut self) {
        for _ in 0..self.rng.random_range(0..4) {
            let at = self.any();
            if self.rng.random() {
                self.crash(at);
                self.start(at);
            } else {
                self.machines[at].is_isolated ^= true;
            }
            let duration_ms = self.rng.random_range(0..TIMEOUT_MS);
            self.run(duration_ms);
        }
    }

    /// Starts both clusters. The first may start without identities and gain them server by server.
    fn found_clusters(&mut self) {
        let is_old = self.rng.random_ratio(1, 3);
        self.say(format!(
            "{} servers, {} of them initial members, {} commit index on disk",
            self.size,
            self.initial,
            if self.keeps_commit { "a" } else { "no" }
        ));
        for at in 0..2 * self.size {
            self.machines[at].disk = self.new_disk(at, at % self.size < self.initial);
            self.machines[at].has_identity = !is_old || at >= self.size;
            self.start(at);
        }
        if !is_old && self.initial > 2 && self.rng.random_ratio(1, 4) {
            self.start_late_without_identity(self.initial - 1);
        }
        self.run(TIMEOUT_MS / 2);
        self.disturb();
        if is_old {
            self.is_upgraded = true;
            self.recover();
            for at in 0..self.size {
                self.say(format!("{} is upgraded", self.name(at)));
                self.crash(at);
                self.machines[at].has_identity = true;
                self.start(at);
                self.disturb();
                self.run_a_while();
            }
        }
    }

    /// Heals everything. All servers must then apply new entries, and count again.
    pub(super) fn recover(&mut self) {
        for at in 0..2 * self.size {
            self.addresses[at] = at;
            (self.machines[at].is_isolated, self.machines[at].is_paused) = (false, false);
            self.start(at);
        }
        let goals = [0, 1].map(|cluster| self.histories[cluster].states.len() as Index + 10);
        let end_ms = self.now_ms + RECOVERY_MS;
        let mut waiting: Vec<usize> = (0..2 * self.size).collect();
        while !waiting.is_empty() && self.violation.is_none() {
            self.run(5);
            waiting.retain(|at| !self.has_recovered(*at, goals[at / self.size]));
            self.require(self.now_ms < end_ms, |w| {
                let status =
                    |at: &usize| format!("{}: {:?}", w.name(*at), w.machines[*at].raft.as_ref().map(Raft::status));
                format!("no recovery: {:#?}", waiting.iter().map(status).collect::<Vec<_>>())
            });
        }
    }

    fn has_recovered(&mut self, at: usize, goal: Index) -> bool {
        let Some(leader) = self.leader(at / self.size) else {
            return false;
        };
        let raft = |at: usize| self.machines[at].raft.as_ref().expect("it runs");
        let is_complete = raft(at).status().delivered_index >= goal
            && raft(at).members().voters.len() == self.size
            && raft(leader).peers().iter().all(|peer| peer.match_index >= goal);
        if !is_complete || !self.machines[at].has_identity {
            return is_complete;
        }
        [at, leader].iter().all(|at| {
            self.stored_identity(*at).is_some_and(|identity| {
                identity.cluster.is_some() && identity.untrusted.is_empty() && identity.recorded.len() == self.size
            })
        })
    }

    /// Replaces a server's disk by an empty one, or by the one that it had before.
    fn replace_disk(&mut self, at: usize, old: &mut Option<Disk>) {
        self.crash(at);
        let is_bootstrapped = at < self.initial && self.rng.random();
        let (disk, what) = match old.take() {
            Some(disk) => (disk, "gets its old disk back"),
            None if self.initial < self.size && self.now_ms.is_multiple_of(2) => (
                self.disk_with_present_members(),
                "is wiped and bootstraps with the present members",
            ),
            None if is_bootstrapped => (self.new_disk(at, true), "is wiped and bootstraps"),
            None => (self.new_disk(at, false), "is wiped and joins"),
        };
        self.say(format!("{} {what}", self.name(at)));
        let removed = std::mem::replace(&mut self.machines[at].disk, disk);
        *old = self.rng.random::<bool>().then_some(removed);
        self.start(at);
    }

    /// A minority misses some entries. Then only that minority and the replaced server run.
    fn lose_disk_with_stale_server(&mut self, at: usize, old: &mut Option<Disk>) {
        let stale: Vec<usize> = (1..=(self.size - 1) / 2).map(|next| (at + next) % self.size).collect();
        self.say(format!("servers at {stale:?} fall behind"));
        stale.iter().for_each(|at| self.machines[*at].is_isolated = true);
        self.run_a_while();
        self.replace_disk(at, old);
        for other in 0..self.size {
            self.machines[other].is_isolated = other != at && !stale.contains(&other);
        }
        self.run_a_while();
        (0..self.size).for_each(|at| self.machines[at].is_isolated = false);
        self.disturb();
    }

    /// A paused leader is replaced. It resumes and reaches a server that has forgotten the new term.
    fn lose_disk_under_paused_leader(&mut self, at: usize, old: &mut Option<Disk>) {
        let Some(leader) = self.leader(0).filter(|leader| *leader != at) else {
            self.replace_disk(at, old);
            return self.disturb();
        };
        self.say(format!("{} is paused", self.name(leader)));
        self.machines[leader].is_paused = true;
        self.run(3 * TIMEOUT_MS);
        (0..self.size).for_each(|other| self.machines[other].is_isolated = other != at && other != leader);
        self.replace_disk(at, old);
        self.say(format!("{} resumes", self.name(leader)));
        self.machines[leader].is_paused = false;
        self.run_a_while();
        self.disturb();
    }

    fn swap_directories(&mut self, at: usize) {
        let other = (at + 1) % self.size;
        let text = format!("{} starts on the directory of {}", self.name(at), self.name(other));
        self.say(text.clone());
        let started = Raft::with_identity(self.config(at), self.machines[other].disk.contents.restore(), 1, 0);
        self.require(started.is_err(), |_| text);
    }

    fn mount_foreign_directory(&mut self, at: usize) {
        self.say(format!(
            "{} starts on the directory of {}",
            self.name(at),
            self.name(self.size + at)
        ));
        self.crash(at);
        self.has_met_foreign = true;
        let foreign = self.machines[self.size + at].disk.clone();
        let own = std::mem::replace(&mut self.machines[at].disk, foreign);
        self.start(at);
        self.disturb();
        self.run(3 * TIMEOUT_MS);
        self.crash(at);
        self.machines[at].disk = own;
    }

    /// A server of each cluster, or of one, is reached at the address of its namesake.
    fn reuse_address(&mut self, at: usize) {
        self.say(format!(
            "{} takes the address of {}",
            self.name(at),
            self.name(self.size + at)
        ));
        (self.addresses[self.size + at], self.has_met_foreign) = (at, true);
        if self.rng.random() {
            self.addresses[at] = self.size + at;
        }
        self.disturb();
        self.run(TIMEOUT_MS);
        // An empty disk follows the first leader that reaches it, so no foreign message may be left.
        (self.addresses[at], self.addresses[self.size + at]) = (at, self.size + at);
        self.run(LATE_MS);
    }

    /// The only disk that is left lacks committed entries. No server may commit anything.
    fn lose_majority(&mut self) {
        let survivor = self.any() % self.initial; // empty servers know only the initial members
        self.crash(survivor);
        self.run(3 * TIMEOUT_MS);
        self.say(format!("all disks except for {} are wiped", self.name(survivor)));
        for at in (0..self.size).filter(|at| *at != survivor) {
            self.crash(at);
            self.machines[at].disk = self.new_disk(at, at < self.initial);
        }
        (0..self.size).for_each(|at| self.start(at));
        self.run(10 * TIMEOUT_MS);
    }

    /// Copies of the same disks have the same IDs, so the cluster loses entries. The one server
    /// that still has them must stop.
    fn roll_back_majority(&mut self) {
        let Some(leader) = self.leader(0) else { return };
        let survivor = (leader + 1) % self.size;
        let copies: Vec<Disk> = self.machines.iter().map(|machine| machine.disk.clone()).collect();
        self.run(4 * TIMEOUT_MS);
        self.say(format!("all disks except for {} are rolled back", self.name(survivor)));
        self.has_clients = false;
        self.machines[survivor].is_isolated = true;
        for at in (0..self.size).filter(|at| *at != survivor) {
            self.crash(at);
        }
        self.run(TIMEOUT_MS);
        for at in (0..self.size).filter(|at| *at != survivor) {
            self.machines[at].disk = copies[at].clone();
            self.machines[at].is_rolled_back = true;
            self.start(at);
        }
        self.run(10 * TIMEOUT_MS);
        if self.takes_snapshots && self.rng.random() {
            self.compact_beyond(survivor);
        }
        (self.machines[survivor].is_isolated, self.machines[survivor].must_stop) = (false, true);
        self.run(10 * TIMEOUT_MS);
        let has_stopped = self.machines[survivor].raft.is_none();
        self.require(has_stopped, |w| {
            format!("{} follows a leader that lacks its committed entries", w.name(survivor))
        });
    }
}
