//! Random sequences of changes, wipes and partitions. Each action follows the last one at a random
//! moment, which is often just after an entry has arrived, a commit or an election.

use pontoon_core::{Bytes, Change, Standing, Transition};
use rand::RngExt;

use super::actions::{Run, servers};
use crate::dice::{between, chance};
use crate::generate::{pick, weather};
use crate::scenario::operator::steps;

impl Run<'_> {
    pub(super) fn act_randomly(&mut self) {
        if chance(&mut self.rng, 300) {
            let timeout_us = self.timeout_us();
            self.scenario.network.weather = weather(&mut self.rng, timeout_us);
        }
        let mut wipes = self.rng.random_range(1..=3);
        self.change_randomly();
        for _ in 0..self.rng.random_range(4..16) {
            self.wait_randomly();
            if self.cluster.violation.is_some() {
                return;
            }
            if wipes > 0 && chance(&mut self.rng, 250) {
                wipes -= 1;
                let candidates = [self.voters(), self.voters(), self.all()];
                let candidates = pick(&mut self.rng, &candidates);
                let wiped = self.some_of(candidates, 1);
                self.wipe(wiped);
            } else {
                self.disturb_randomly();
            }
        }
    }

    fn change_randomly(&mut self) {
        let count = pick(&mut self.rng, &[1, 1, 1, 1, 2]);
        let changed = self.some_of(self.cluster.oracle.members().members(), count);
        let leaves_as = pick(&mut self.rng, &[Standing::Removed, Standing::Learner]);
        let steps = steps(changed & !self.voters(), Standing::Voter).chain(steps(changed & self.voters(), leaves_as));
        let is_joint = chance(&mut self.rng, 150);
        let is_rejected = chance(&mut self.rng, 100);
        self.propose(Change {
            steps: steps.collect(),
            transition: if is_joint {
                Transition::Implicit
            } else {
                Transition::Auto
            },
            context: Bytes::from(vec![u8::from(!is_rejected)]),
        });
        self.write();
    }

    fn disturb_randomly(&mut self) {
        let set = self.rng.random_range(0..=self.all());
        let any = self.rng.random_range(0..self.cluster.servers.len());
        let leader = self.leader().unwrap_or(any);
        match self.rng.random_range(0..13) {
            0..=2 => self.partition(set),
            3 | 4 => self.partition(0),
            5 => self.block(1 << leader, set | (1 << any)),
            6 => self.stall_appliers(set),
            7 => drop(self.pause(leader, 1 + any as u64)),
            8 => servers(set).for_each(|at| self.scenario.crash_for(self.cluster, at, 0)),
            9 => self.write(),
            10 if self.cluster.responds(leader) => drop(self.cluster.transfer(self.scenario, leader, any)),
            _ => self.change_randomly(),
        }
    }

    pub(super) fn wait_randomly(&mut self) {
        let committed = self.cluster.oracle.committed_index();
        let longest_us = [
            self.scenario.round_us(),
            self.scenario.few_rounds_us(),
            2 * self.timeout_us(),
        ];
        match self.rng.random_range(0..7) {
            0 => {}
            1 => drop(self.wait_for_election()),
            2 => drop(self.wait_until(|cluster| cluster.oracle.committed_index() > committed)),
            3 => {
                let receiver = self.some_of(self.voters(), 1);
                self.wait_for_entry(receiver, committed + 1);
            }
            _ => {
                let longest_us = pick(&mut self.rng, &longest_us);
                let for_us = between(&mut self.rng, (0, longest_us));
                self.wait(for_us);
            }
        }
    }
}
