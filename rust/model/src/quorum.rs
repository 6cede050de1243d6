//! Which replies elect a leader, commit an entry and admit a disk.

use crate::state::{ConfigId, Index, Set, State, contains, set_of};
use crate::{Rule, Scope};

fn is_majority(servers: Set, voters: Set) -> bool {
    2 * (servers & voters).count_ones() > voters.count_ones()
}

fn is_at_least_half(servers: Set, voters: Set) -> bool {
    2 * (servers & voters).count_ones() >= voters.count_ones()
}

/// The servers whose replies to `counter` came from disks that were not admitted.
fn untrusted(state: &State, counter: usize) -> Set {
    set_of(|server| state.servers[counter].peers[server].is_untrusted)
}

impl Scope {
    fn voter_sets(&self, id: ConfigId) -> [Set; 2] {
        let config = self.config(id);
        if self.obeys(Rule::BothMajorities) {
            [config.voters, config.outgoing]
        } else {
            [config.voters; 2]
        }
    }

    pub(crate) fn is_voter(&self, config: ConfigId, server: usize) -> bool {
        self.voter_sets(config).iter().any(|voters| contains(*voters, server))
    }

    /// The ordinary quorum: a majority of the voters agrees, counting only trusted disks.
    fn is_trusted_majority(&self, state: &State, counter: usize, config: ConfigId, agree: Set) -> bool {
        let counted = agree & !untrusted(state, counter);
        self.voter_sets(config)
            .iter()
            .all(|voters| is_majority(counted, *voters))
    }

    /// The unanimous quorum, which lets a cluster of two replace a disk: every voter agrees, and the
    /// trusted ones overlap every majority.
    fn is_unanimous(&self, state: &State, counter: usize, agree: Set) -> bool {
        let server = &state.servers[counter];
        let untrusted = untrusted(state, counter);
        let in_effect = self.voter_sets(server.applied);
        let is_in_doubt = is_at_least_half(untrusted & server.unconfirmed, self.config(server.applied).voters);
        if is_in_doubt && self.obeys(Rule::LostHalfHasConfirmed) {
            return false;
        }
        let agrees = |voters: &Set| {
            let overlaps = is_at_least_half(!untrusted, *voters) || !self.obeys(Rule::HalfIsTrusted);
            agree & voters == *voters && overlaps
        };
        let next = self.voter_sets(state.latest_config(counter));
        in_effect.iter().all(agrees) && (next.iter().all(agrees) || !self.obeys(Rule::UnanimityIncludesNextVoters))
    }

    pub(crate) fn has_won(&self, state: &State, candidate: usize) -> bool {
        let server = &state.servers[candidate];
        let votes = set_of(|voter| server.peers[voter].has_voted);
        self.is_trusted_majority(state, candidate, server.applied, votes) || self.is_unanimous(state, candidate, votes)
    }

    fn has_unapplied_even_step(&self, state: &State, leader: usize) -> bool {
        let latest = state.latest_config(leader);
        latest != state.servers[leader].applied && self.config(latest).is_even_step
    }

    /// The commit index that a leader's acknowledgements allow.
    pub(crate) fn commit_index(&self, state: &State, leader: usize) -> Index {
        let server = &state.servers[leader];
        let log = state.log(server.term);
        let latest = state.latest_config(leader);
        let change = log.index_of(latest);
        // The last entry that a quorum of `config` holds, if that can be committed by counting.
        let stored_by = |config: ConfigId, allows_unanimity: bool| {
            let is_stored = |index: &Index| {
                let holders = set_of(|peer| server.peers[peer].acked >= *index);
                self.is_trusted_majority(state, leader, config, holders)
                    || (allows_unanimity && self.is_unanimous(state, leader, holders))
            };
            let is_countable = |index: &Index| log.at(*index).term == server.term || !self.obeys(Rule::OwnTermCommit);
            (log.commit + 1..=log.last)
                .filter(is_countable)
                .rfind(is_stored)
                .unwrap_or(log.commit)
        };
        let stored = stored_by(server.applied, true);
        if stored <= change || self.config(latest).is_joint() {
            return stored;
        }
        let deciding = if self.obeys(Rule::NewVotersCommit) {
            latest
        } else {
            server.applied
        };
        let allows_unanimity = self.is_voter(latest, leader) || !self.obeys(Rule::UnanimityNeedsVotingLeader);
        stored_by(deciding, allows_unanimity).clamp(change, stored)
    }

    /// Whether a leader admits the disk that has acknowledged `acked`, and whose barrier is `barrier`.
    pub(crate) fn admits(&self, state: &State, leader: usize, acked: Index, barrier: Index) -> bool {
        if self.has_unapplied_even_step(state, leader) && self.obeys(Rule::BarrierFollowsStep) {
            return false;
        }
        let commit = state.log(state.servers[leader].term).commit;
        let is_committed = commit >= barrier || !self.obeys(Rule::BarrierIsCommitted);
        is_committed && acked >= barrier
    }
}
