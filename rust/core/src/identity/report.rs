//! What a server reports about its identity.

use std::fmt;

use super::Identity;
use crate::NodeId;

/// A server's identity, and what is wrong with it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IdentityStatus {
    /// The ID of this server's storage.
    pub storage: u64,
    /// The cluster's ID, once it is final.
    pub cluster: Option<u64>,
    /// Servers whose storage this one has on record, in ascending order. It cannot detect that a
    /// server outside this list has lost its storage.
    pub recorded: Vec<NodeId>,
    /// Servers that have a new or rolled-back storage and do not count yet, in ascending order.
    /// This server may be one of them.
    pub untrusted: Vec<NodeId>,
    /// This server's storage is empty and its cluster already exists, so it waits for a leader.
    pub is_waiting: bool,
    /// Servers of other clusters that this one recently had contact with.
    pub conflicts: Vec<Conflict>,
    /// A majority of this server's voters belongs to another cluster. The host should stop it.
    pub is_rejected: bool,
}

/// Contact with a server of another cluster. The text names both sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conflict {
    pub(crate) own: (NodeId, Identity),
    pub(crate) other: (NodeId, Identity),
    /// The other server was reached at a member's address. Otherwise it sent a request.
    pub(crate) is_reply: bool,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ((own_id, own), (other_id, other)) = (&self.own, &self.other);
        let contact = if self.is_reply {
            "replies from"
        } else {
            "sends requests from"
        };
        write!(
            f,
            "server {own_id} runs on {}, but server {other_id} {contact} {}",
            describe(own),
            describe(other)
        )?;
        if own.has_other_origin(other) {
            f.write_str(", and they were bootstrapped with different members")?;
        }
        Ok(())
    }
}

fn describe(identity: &Identity) -> String {
    let storage = identity.storage;
    match identity.cluster {
        Some(cluster) => format!("storage {storage:016x} of cluster {:016x}", cluster.id),
        None if identity.is_blank => format!("the new storage {storage:016x}"),
        None => format!("storage {storage:016x} with a log of its own and no cluster ID"),
    }
}
