//! What can happen next in a state of the search.

use pontoon_core::{Change, Envelope, NodeId, Role, Standing};

use super::Bounds;
use super::world::World;
use crate::invariant::name;

/// One event.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Elect(usize),
    Heartbeat(usize),
    Propose(usize),
    Deliver {
        message: usize,
        again: bool,
    },
    Finish(usize),
    Crash {
        at: usize,
        kept: bool,
    },
    /// The leader is asked for another membership.
    Change {
        at: usize,
        what: Exchange,
    },
    /// The host answers the membership change that it has applied.
    Answer(usize),
    Snapshot(usize),
    Read(usize),
    /// The server restarts with an empty disk.
    Wipe(usize),
    Transfer {
        at: usize,
        to: usize,
    },
}

/// Who goes, and who comes: by joint consensus if it is both.
#[derive(Clone, Copy, Debug)]
pub(super) enum Exchange {
    Add,
    Remove,
    RemoveLeader,
    Swap,
}

impl Exchange {
    const ALL: [Exchange; 4] = [Exchange::Add, Exchange::Remove, Exchange::RemoveLeader, Exchange::Swap];

    /// The change of a cluster with these voters, `leader` among them; `None` if nobody is
    /// left for it. Servers of the same state differ in name alone.
    pub(super) fn change(self, leader: NodeId, voters: &[NodeId], outsider: Option<NodeId>) -> Option<Change> {
        let other = voters.iter().rev().find(|id| **id != leader).copied();
        let removed = |id| (id, Standing::Removed);
        let added = |id| (id, Standing::Voter);
        let steps = match self {
            Exchange::Add => vec![added(outsider?)],
            Exchange::Remove => vec![removed(other?)],
            Exchange::RemoveLeader => vec![removed(other.and(Some(leader))?)],
            Exchange::Swap => vec![removed(other?), added(outsider?)],
        };
        Some(Change::new(steps))
    }
}

impl World {
    /// Everything that can happen within the bounds.
    pub(super) fn events(&self, bounds: &Bounds) -> Vec<Step> {
        let mut steps = Vec::new();
        let spent = &self.spent;
        let has_begun = spent.elections > 0 || self.service.starts_established();
        for (at, node) in self.nodes.iter().enumerate() {
            let leads = node.status.role == Role::Leader;
            if !leads && spent.elections < bounds.elections && (has_begun || at == 0) {
                steps.push(Step::Elect(at));
            }
            if leads {
                self.events_of_leader(bounds, at, &mut steps);
            }
            if node.batch.is_some() {
                steps.push(Step::Finish(at));
            }
            if node.is_changing {
                steps.push(Step::Answer(at));
            }
            if spent.snapshots < bounds.snapshots && node.snapshot_index() > node.status.snapshot_index {
                steps.push(Step::Snapshot(at));
            }
            if spent.reads < self.service.reads && node.status.leader.is_some() {
                steps.push(Step::Read(at));
            }
            if self.service.wipe && spent.wiped.is_none() {
                steps.push(Step::Wipe(at));
            }
            if spent.crashes < bounds.crashes && has_begun {
                steps.push(Step::Crash { at, kept: false });
                if node.batch.is_some() {
                    steps.push(Step::Crash { at, kept: true });
                }
            }
        }
        for message in 0..self.network.len() {
            steps.push(Step::Deliver { message, again: false });
            if spent.duplicates < bounds.duplicates {
                steps.push(Step::Deliver { message, again: true });
            }
        }
        steps
    }

    fn events_of_leader(&self, bounds: &Bounds, at: usize, steps: &mut Vec<Step>) {
        let spent = &self.spent;
        if self.nodes[at].batch.is_none() && spent.heartbeats < bounds.heartbeats {
            steps.push(Step::Heartbeat(at));
        }
        if spent.proposals < bounds.proposals {
            steps.push(Step::Propose(at));
        }
        if spent.changes < bounds.changes {
            steps.extend(Exchange::ALL.map(|what| Step::Change { at, what }));
        }
        if spent.transfers < bounds.transfers {
            let others = (0..self.nodes.len()).filter(|to| *to != at);
            steps.extend(others.map(|to| Step::Transfer { at, to }));
        }
    }

    pub(super) fn describe(&self, step: Step) -> String {
        match step {
            Step::Elect(at) => format!("{} times out", name(at)),
            Step::Heartbeat(at) => format!("{} sends heartbeats", name(at)),
            Step::Propose(at) => format!("{} takes a command", name(at)),
            Step::Finish(at) => format!("{}'s batch is durable, its messages leave", name(at)),
            Step::Change { at, what } => match self.change(at, what) {
                Some(change) => format!("{} begins the membership change {:?}", name(at), change.steps),
                None => format!("{} has no server for a membership change", name(at)),
            },
            Step::Answer(at) => format!("{}'s host has applied the membership change", name(at)),
            Step::Read(at) => format!("{} is asked for a read", name(at)),
            Step::Wipe(at) => format!("{} restarts with an empty disk", name(at)),
            Step::Snapshot(at) => format!("{} takes a snapshot", name(at)),
            Step::Transfer { at, to } => format!("{} is asked to transfer leadership to {}", name(at), name(to)),
            Step::Crash { at, kept } => {
                let kept = if kept { "is" } else { "is not" };
                format!(
                    "{} crashes and comes back; a batch being written {kept} on disk",
                    name(at)
                )
            }
            Step::Deliver { message, again } => {
                let Envelope { from, to, message, .. } = &self.network[message].envelope;
                let again = if again { ", and stays in flight" } else { "" };
                format!("S{from} to S{to}: {message:?}{again}")
            }
        }
    }
}
