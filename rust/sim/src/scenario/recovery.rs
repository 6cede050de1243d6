//! After the faults: the cluster has to serve, keep up, and rest.

use std::collections::VecDeque;

use pontoon_core::{Proposal, Role};

use super::Scenario;
use super::service::Command;
use crate::cluster::Cluster;
use crate::invariant::{Action, Violation, liveness, name, reads};

/// How often a phase looks whether it is over.
pub(super) const LOOK_US: u64 = 20_000;

/// A command that leader `at` took.
#[derive(Clone, Copy)]
pub(super) struct Probe {
    at: usize,
    pub(super) term: u64,
    pub(super) index: u64,
}

impl Scenario {
    /// A leader must be found, a command committed, and applied by every member; and the
    /// operator must have what it wants.
    pub(super) fn recover(&mut self, cluster: &mut Cluster) {
        self.serves(cluster, |scenario, cluster, Probe { at: leader, index, .. }| {
            // A leader is the last to apply its own removal (rule 90), and steps down only then.
            let leader_stays = cluster.oracle.members().voters >> leader & 1 == 1;
            let mut members = scenario.members(cluster);
            let is_served =
                |at: usize| scenario.services[at].applied >= index && cluster.members(at) == cluster.oracle.members();
            leader_stays && members.all(is_served) && scenario.is_as_wished(cluster)
        });
    }

    /// Gives whoever leads a command, until `done` with one.
    pub(super) fn serves(&mut self, cluster: &mut Cluster, done: impl Fn(&Scenario, &Cluster, Probe) -> bool) {
        let began_us = cluster.now_us;
        let bound_us = began_us + self.recovery_us(cluster);
        let mut probe = None;
        while cluster.violation.is_none() {
            let until_us = cluster.now_us + LOOK_US;
            cluster.run(self, until_us, u64::MAX);
            probe = probe
                .filter(|probe| self.still_led(cluster, *probe))
                .or_else(|| self.propose_probe(cluster));
            self.operator_looks(cluster);
            if probe.is_some_and(|probe| done(self, cluster, probe)) {
                return;
            }
            if cluster.now_us >= bound_us {
                let states: Vec<_> = (0..self.plan.setup.servers).map(|at| cluster.status(at)).collect();
                let checked = liveness::require(false, || {
                    format!(
                        "no command was served by {} within {} ms, or the operator waits for {:?}: {states:?}",
                        cluster.oracle.members(),
                        (bound_us - began_us) / 1000,
                        self.wish(cluster)
                    )
                });
                return cluster.check(checked);
            }
        }
    }

    /// While clients go on, there must come a moment at which everybody has
    /// applied what was committed a few rounds ago: whoever needs a snapshot
    /// must not find the log gone each time it has one (rule 37).
    pub(super) fn keep_up(&mut self, cluster: &mut Cluster) {
        let few_us = self.few_rounds_us();
        let bound_us = cluster.now_us + self.recovery_us(cluster);
        let mut earlier = VecDeque::new();
        while cluster.violation.is_none() {
            earlier.push_back((cluster.now_us, cluster.oracle.committed_index()));
            let until_us = cluster.now_us + LOOK_US;
            cluster.run(self, until_us, u64::MAX);
            let slowest = self.members(cluster).map(|at| self.services[at].applied).min();
            while let Some(&(at_us, committed)) = earlier.front()
                && at_us + few_us <= cluster.now_us
            {
                if slowest >= Some(committed) {
                    return;
                }
                earlier.pop_front();
            }
            let applied: Vec<u64> = self.services.iter().map(|service| service.applied).collect();
            let checked = liveness::require(cluster.now_us < bound_us, || {
                format!(
                    "a server does not keep up with {} committed: {applied:?} applied",
                    cluster.oracle.committed_index()
                )
            });
            cluster.check(checked);
        }
    }

    pub(super) fn still_led(&self, cluster: &Cluster, Probe { at, term, .. }: Probe) -> bool {
        cluster
            .status(at)
            .is_some_and(|status| status.role == Role::Leader && status.term == term)
    }

    /// Gives whoever leads one more command.
    pub(super) fn propose_probe(&mut self, cluster: &mut Cluster) -> Option<Probe> {
        self.propose_padded(cluster, 0)
    }

    /// Gives the leader a command with `padding` extra bytes.
    pub(super) fn propose_padded(&mut self, cluster: &mut Cluster, padding: usize) -> Option<Probe> {
        for at in 0..self.plan.setup.servers {
            if cluster.status(at).is_some_and(|status| status.role == Role::Leader) {
                let value = self.unique_value();
                self.history.call(0, Action::Write(value));
                let bytes = Command {
                    key: 0,
                    write: Some(value),
                }
                .encode(padding);
                if let Ok(proposal) = cluster.propose(self, at, bytes) {
                    let Proposal { index, term } = proposal;
                    return Some(Probe { at, term, index });
                }
            }
        }
        None
    }

    /// With nothing to do the leader stays, everybody agrees, and hardly
    /// anything is said.
    pub(super) fn rest(&mut self, cluster: &mut Cluster) {
        const HEARTBEATS: u64 = 12;
        let setup = &self.plan.setup;
        let interval_us = 1000 * setup.heartbeat_ms;
        let allowed = (self.members(cluster).count() as u64 - 1) * 2 * (HEARTBEATS + 3);
        let bound_us = cluster.now_us + self.recovery_us(cluster);
        while cluster.violation.is_none() && cluster.now_us < bound_us && self.all_agree(cluster).is_err() {
            let until_us = cluster.now_us + LOOK_US;
            cluster.run(self, until_us, u64::MAX);
        }
        let settled_us = cluster.now_us + self.few_rounds_us();
        cluster.run(self, settled_us, u64::MAX);
        let (terms, requests) = (self.terms(cluster), cluster.stats.requests);
        cluster.run(self, settled_us + HEARTBEATS * interval_us, u64::MAX);
        if cluster.violation.is_some() {
            return;
        }
        let (later, said) = (self.terms(cluster), cluster.stats.requests - requests);
        let checked = liveness::require(terms == later, || {
            format!("the leader changed in a healthy idle cluster: terms {terms:?} became {later:?}")
        })
        .and_then(|()| {
            liveness::require(said <= allowed, || {
                format!("an idle cluster sent {said} requests in {HEARTBEATS} heartbeats")
            })
        })
        .and_then(|()| self.all_agree(cluster))
        .and_then(|()| self.reads_have_ended(cluster));
        cluster.check(checked);
    }

    /// A read whose messages were lost is the host's to repeat. Every other read has to end.
    fn reads_have_ended(&self, cluster: &Cluster) -> Result<(), Violation> {
        self.members(cluster).try_for_each(|at| {
            let answered = self.services[at].readers.iter().find(|reader| reader.index.is_some());
            reads::check_ended(at, answered.map(|reader| reader.read).or(cluster.unanswered_read(at)))
        })
    }

    fn all_agree(&self, cluster: &Cluster) -> Result<(), Violation> {
        let one = self.members(cluster).next().expect("the cluster has a member");
        let first = cluster.status(one).expect("every server is up");
        for at in self.members(cluster) {
            let status = cluster.status(at).expect("every server is up");
            let same = (
                status.term,
                status.last_index,
                status.commit_index,
                status.delivered_index,
            ) == (first.term, first.last_index, first.commit_index, first.delivered_index);
            liveness::require(same, || {
                format!(
                    "{} and {} differ in an idle cluster: {first:?}, {status:?}",
                    name(one),
                    name(at)
                )
            })?;
        }
        Ok(())
    }

    fn terms(&self, cluster: &Cluster) -> Vec<u64> {
        let statuses = self.members(cluster).filter_map(|at| cluster.status(at));
        statuses.map(|status| status.term).collect()
    }
}
