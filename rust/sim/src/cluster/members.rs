//! What a host asks of a core beside commands: other members, another leader, reads.

use pontoon_core::{Change, Index, NodeId, Proposal, Refused, Role, Standing};

use super::Cluster;
use crate::invariant::failover;
use crate::invariant::seats::Seats;
use crate::invariant::{name, reads};
use crate::scenario::Scenario;

impl Cluster {
    /// A membership took effect with entry `changed_at`, or the server took office.
    pub(super) fn new_members(&mut self, at: usize, changed_at: Option<Index>, took_office: bool) {
        let server = &mut self.servers[at];
        let raft = server.raft.as_ref().expect("the caller saw it running");
        let members = Seats::of(raft.members());
        self.shown_removed |= members.removed;
        server.watch.expects(members, took_office);
        if let Some(index) = changed_at {
            self.trace
                .say(|| format!("{} uses the membership {members} as of entry {index}", name(at)));
            let checked = self.oracle.takes_effect(at, index, members);
            self.check(checked);
        }
    }

    /// The operator wants other members. One that does not ask for `only_caught_up` forces the change.
    pub(crate) fn propose_change(
        &mut self,
        scenario: &mut Scenario,
        at: usize,
        change: Change,
        only_caught_up: bool,
    ) -> Result<Proposal, Refused> {
        let members = self.members(at);
        let steps = change.steps.clone();
        let result = self.input(at, |raft, now_ms| match only_caught_up {
            true => raft.propose_change(now_ms, change, true),
            false => raft.force_change(now_ms, change, false),
        });
        self.trace.note(result.map_or(0, |proposal| proposal.index));
        self.trace
            .say(|| format!("{} is asked for the membership change {steps:?}: {result:?}", name(at)));
        let is_new = |server: usize| (members.voters | members.outgoing) >> server & 1 == 0;
        for (id, standing) in steps {
            let server = id as usize - 1;
            if result.is_ok() && only_caught_up && standing == Standing::Voter && is_new(server) {
                let checked = self.oracle.promoted(at, server);
                self.check(checked);
            }
        }
        self.loop_round(scenario, at);
        result
    }

    /// The host has applied a membership change, and accepts it or not.
    pub(crate) fn apply_change(&mut self, scenario: &mut Scenario, at: usize, accepted: bool) {
        self.oracle.settled(at);
        let handover = self.servers[at].handover;
        let members = self.input(at, |raft, now_ms| raft.decide_change(now_ms, accepted).cloned());
        let is_voter = |id: NodeId| members.as_ref().is_some_and(|members| members.is_voter(id));
        let server = &self.servers[at];
        if let Some(handover) = handover.filter(|_| is_voter(at as NodeId + 1)) {
            let checked = if is_voter(handover.leader) && !handover.has_campaigned {
                handover.check_waits(at, &server.status)
            } else {
                handover.check_applied(at, &server.status, server.watch.called_ms, server.watch.timeout_ms)
            };
            self.check(checked);
        }
        self.loop_round(scenario, at);
    }

    /// The operator wants another leader.
    pub(crate) fn transfer(&mut self, scenario: &mut Scenario, at: usize, to: usize) -> Result<(), Refused> {
        let result = self.input(at, |raft, now_ms| raft.transfer(now_ms, to as NodeId + 1));
        self.trace.say(|| {
            format!(
                "{} is asked to transfer leadership to {}: {result:?}",
                name(at),
                name(to)
            )
        });
        if result.is_ok() {
            self.servers[at].watch.transfers();
            self.oracle.hands_over(at, self.servers[at].status.last_index);
        }
        self.loop_round(scenario, at);
        result
    }

    /// The host of `at` reports that `about` is down, or else the leader of `at`.
    pub(crate) fn report_down(&mut self, scenario: &mut Scenario, at: usize, about: Option<usize>) {
        let before = self.servers[at].status.clone();
        let down = about.map(|about| about as NodeId + 1).or(before.leader);
        let Some(down) = down.filter(|_| self.responds(at)) else {
            return;
        };
        let (deadline_ms, is_voter) = self.input(at, |raft, now_ms| {
            let seen = (raft.deadline_ms(), raft.members().is_voter(at as NodeId + 1));
            raft.server_down(now_ms, down);
            seen
        });
        let server = &mut self.servers[at];
        let is_current = before.delivered_index == before.commit_index && server.applying.is_none();
        let statuses = (&before, &server.status);
        let checked = failover::check_reported(at, down, statuses, is_voter && is_current, server.watch.has_lease());
        if before.role == Role::Follower && before.leader == Some(down) {
            server.watch.failover_until_ms = deadline_ms;
        }
        self.check(checked);
        self.loop_round(scenario, at);
    }

    /// The host of `at` reports that `sender` has forwarded the latest command.
    pub(crate) fn expedite_commit(&mut self, scenario: &mut Scenario, at: usize, sender: NodeId) {
        self.trace
            .say(|| format!("{} has a command from the server with ID {sender}", name(at)));
        self.input(at, |raft, now_ms| raft.expedite_commit(now_ms, sender));
        self.loop_round(scenario, at);
    }

    /// The membership in effect on a server; nobody while it is down.
    pub(crate) fn members(&self, at: usize) -> Seats {
        let raft = self.servers[at].raft.as_ref();
        raft.map_or(Seats::default(), |raft| Seats::of(raft.members()))
    }

    /// Whether `follower` has replied to `leader` within that leader's election timeout.
    pub(crate) fn has_recent_reply(&self, leader: usize, follower: usize) -> bool {
        self.servers[leader].watch.hears(follower)
    }

    /// A client reads through this server; `read` is the number of the read.
    pub(crate) fn read(&mut self, scenario: &mut Scenario, at: usize, read: u64) {
        self.input(at, |raft, now_ms| raft.read(now_ms, read));
        if self.servers[at].status.role == Role::Leader {
            self.servers[at].watch.reads(at, read);
        }
        self.loop_round(scenario, at);
    }

    /// The host gives the number of an outstanding read to the next one (rule 105).
    pub(crate) fn reuse_read(&mut self, at: usize, read: u64) {
        self.trace
            .say(|| format!("FAULT {} reuses the ID of read {read}", name(at)));
        self.oracle.reads.ask_again(read, self.oracle.committed_index());
        self.servers[at].watch.forget_read(read);
    }

    /// Hands the core's answers to reads to whoever waits for them.
    pub(super) fn take_reads(&mut self, scenario: &mut Scenario, at: usize) {
        let Some(raft) = self.servers[at].raft.as_mut().filter(|raft| raft.has_reads()) else {
            return;
        };
        for answer in raft.take_reads() {
            self.trace.note(answer.index.unwrap_or(0));
            let confirmed = self.servers[at].watch.check_read(at, answer);
            let ends = reads::check_reachable(at, answer, self.oracle.committed_index());
            let checked = self.oracle.reads.check(at, answer).and(confirmed).and(ends);
            self.check(checked);
            scenario.read_answered(self, at, answer);
        }
    }

    /// A read that this server took as a leader and has not answered.
    pub(crate) fn unanswered_read(&self, at: usize) -> Option<u64> {
        self.servers[at].watch.unanswered_read()
    }

    /// The host has carried a snapshot to `to`, or failed to.
    pub(crate) fn snapshot_sent(&mut self, scenario: &mut Scenario, at: usize, to: usize) {
        self.input(at, |raft, now_ms| raft.snapshot_sent(now_ms, to as NodeId + 1));
        self.loop_round(scenario, at);
    }
}
