//! Who belongs to a cluster, and how that changes (§6).

mod bytes;

use serde::{Deserialize, Serialize};

use crate::NodeId;
use crate::bytes::Bytes;

/// The most servers that a stored change can name, and that a leader lets its cluster grow to. A log from
/// 0.1.7 or earlier may have more members, so applying a change does not check this.
pub(crate) const SERVERS_MAX: usize = 1024;

/// The servers of a cluster. All lists are in ascending order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The voters, whose majority elects leaders and commits entries. In a joint configuration this
    /// is the new configuration (C_new).
    pub voters: Vec<NodeId>,
    /// During joint consensus, the voters of the old configuration (C_old), whose majority is
    /// needed too. It is empty at other times.
    pub outgoing: Vec<NodeId>,
    /// Servers that receive the log and have no vote (thesis §4.2.1).
    pub learners: Vec<NodeId>,
    /// Voters in `outgoing` that become learners when the joint configuration ends.
    pub demoted: Vec<NodeId>,
    /// Servers that were removed from the cluster. Their IDs must not be used again.
    pub removed: Vec<NodeId>,
    /// During joint consensus, whether the leader proposes the move from C_old,new to C_new by itself.
    /// If false, the application must propose it.
    pub auto_leave: bool,
}

/// A server's role in the membership after a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standing {
    /// The server is no longer a member.
    Removed,
    /// The server votes, and counts in majorities.
    Voter,
    /// The server receives the log, and has no vote.
    Learner,
}

/// Whether a membership change uses joint consensus, and how the joint configuration ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Transition {
    /// Uses joint consensus only if the change affects several servers. The leader then ends the joint
    /// configuration automatically.
    #[default]
    Auto,
    /// The change always uses a joint configuration, which the leader ends automatically.
    Implicit,
    /// The change always uses a joint configuration, which lasts until the application proposes a
    /// [`Change`] with an empty list of `steps`.
    Explicit,
}

/// An entry that changes the membership.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The new role of each affected server. An empty list with [`Transition::Auto`] leaves the
    /// joint configuration.
    pub steps: Vec<(NodeId, Standing)>,
    /// Whether the change uses joint consensus, and how the joint configuration ends.
    pub transition: Transition,
    /// Bytes that the application attaches to the change, such as server addresses. Raft does not
    /// interpret them.
    pub context: Bytes,
}

impl Change {
    /// Creates a change with [`Transition::Auto`] and no context.
    pub fn new(steps: Vec<(NodeId, Standing)>) -> Change {
        Change {
            steps,
            ..Change::default()
        }
    }

    /// Whether this is the empty change that ends a joint configuration.
    pub fn is_end(&self) -> bool {
        self.steps.is_empty() && self.transition == Transition::Auto
    }

    fn is_joint(&self) -> bool {
        self.steps.len() > 1 || self.transition != Transition::Auto
    }
}

/// Bit flags for a server's roles in a [`Membership`], such as voter or learner. During joint consensus
/// a server can have two: for example, a voter of both the old and the new configuration has `OUTGOING
/// | VOTER`.
pub mod seat {
    /// The server is a voter: it is in [`Membership::voters`](super::Membership::voters).
    pub const VOTER: u8 = 1;
    /// During joint consensus, the server is a voter of the old configuration: it is in
    /// [`Membership::outgoing`](super::Membership::outgoing).
    pub const OUTGOING: u8 = 2;
    /// The server receives the log and has no vote: it is in
    /// [`Membership::learners`](super::Membership::learners).
    pub const LEARNER: u8 = 4;
    /// The server becomes a learner when the joint configuration ends: it is in
    /// [`Membership::demoted`](super::Membership::demoted).
    pub const DEMOTED: u8 = 8;
    /// The server was removed from the cluster: it is in
    /// [`Membership::removed`](super::Membership::removed).
    pub const REMOVED: u8 = 16;
}

impl Membership {
    /// Creates a membership that has these voters and no other servers.
    pub fn of(mut voters: Vec<NodeId>) -> Membership {
        voters.sort_unstable();
        Membership {
            voters,
            ..Membership::default()
        }
    }

    /// Whether this is a joint configuration (C_old,new).
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether the server is a voter, in either half of a joint configuration.
    pub fn is_voter(&self, id: NodeId) -> bool {
        has(&self.voters, id) || has(&self.outgoing, id)
    }

    /// Every server that receives the log, in ascending order.
    pub fn members(&self) -> Vec<NodeId> {
        let lists = [&self.voters, &self.outgoing, &self.learners];
        let mut all: Vec<NodeId> = lists.into_iter().flatten().copied().collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The number of members once a joint configuration has ended.
    pub(crate) fn size(&self) -> usize {
        self.voters.len() + self.learners.len() + self.demoted.len()
    }

    /// Returns each server's ID with its roles, such as voter or learner, as a sum of [`seat`]
    /// flags. The IDs are in ascending order.
    pub fn seats(&self) -> Vec<(NodeId, u8)> {
        let mut all = self.members();
        all.extend(&self.removed);
        all.sort_unstable();
        let lists = [
            (&self.voters, seat::VOTER),
            (&self.outgoing, seat::OUTGOING),
            (&self.learners, seat::LEARNER),
            (&self.demoted, seat::DEMOTED),
            (&self.removed, seat::REMOVED),
        ];
        let seats = |id| {
            lists
                .iter()
                .filter(|(list, _)| has(list, id))
                .map(|(_, seat)| seat)
                .sum()
        };
        all.into_iter().map(|id| (id, seats(id))).collect()
    }

    /// Builds a membership from pairs of a server's ID and its [`seat`] flags (voter, learner and
    /// so on), as [`seats`](Membership::seats) returns them.
    pub fn from_seats(seats: impl IntoIterator<Item = (NodeId, u8)>, auto_leave: bool) -> Membership {
        let mut membership = Membership {
            auto_leave,
            ..Membership::default()
        };
        // In ascending order, each ID is appended to its lists instead of moving the others.
        let mut seats = Vec::from_iter(seats);
        seats.sort_unstable();
        for (id, seats) in seats {
            let lists = [
                (&mut membership.voters, seat::VOTER),
                (&mut membership.outgoing, seat::OUTGOING),
                (&mut membership.learners, seat::LEARNER),
                (&mut membership.demoted, seat::DEMOTED),
                (&mut membership.removed, seat::REMOVED),
            ];
            for (list, seat) in lists {
                if seats & seat != 0 {
                    put(list, id);
                }
            }
        }
        membership
    }

    /// Returns the membership that results from applying `change` to this one. The result is
    /// deterministic, so all servers compute the same.
    ///
    /// # Errors
    /// The change is invalid for this membership. The error message says why.
    pub fn after(&self, change: &Change) -> Result<Membership, &'static str> {
        let mut next = self.clone();
        if change.is_end() {
            if !self.is_joint() {
                return Err("there is no joint configuration to leave");
            }
            next.outgoing.clear();
            next.auto_leave = false;
            for id in std::mem::take(&mut next.demoted) {
                put(&mut next.learners, id);
            }
        } else {
            if self.is_joint() {
                return Err("the previous change is still in progress");
            }
            // The first members of a cluster have nobody to ask.
            if change.is_joint() && !self.voters.is_empty() {
                next.outgoing.clone_from(&self.voters);
                next.auto_leave = change.transition != Transition::Explicit;
            }
            for (id, standing) in &change.steps {
                next.set(*id, *standing);
            }
            if next.voters.is_empty() {
                return Err("no voter would be left");
            }
        }
        let members = next.members();
        for id in self.members().into_iter().filter(|id| !has(&members, *id)) {
            put(&mut next.removed, id);
        }
        next.removed.retain(|id| !has(&members, *id));
        Ok(next)
    }

    fn set(&mut self, id: NodeId, standing: Standing) {
        if standing == Standing::Learner && has(&self.learners, id) {
            return;
        }
        for list in [&mut self.voters, &mut self.learners, &mut self.demoted] {
            list.retain(|other| *other != id);
        }
        match standing {
            Standing::Voter => put(&mut self.voters, id),
            // A voter of C_old stays one until the change ends.
            Standing::Learner if has(&self.outgoing, id) => put(&mut self.demoted, id),
            Standing::Learner => put(&mut self.learners, id),
            Standing::Removed => {}
        }
    }
}

fn has(list: &[NodeId], id: NodeId) -> bool {
    list.binary_search(&id).is_ok()
}

fn put(list: &mut Vec<NodeId>, id: NodeId) {
    if let Err(at) = list.binary_search(&id) {
        list.insert(at, id);
    }
}
