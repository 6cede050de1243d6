//! What happened inside of a server, for observers: a bounded record of events
//! that the host takes. Nothing is kept, and nothing computed, unless
//! [`Config::trace_events`](crate::Config::trace_events) asks for it.

use std::collections::VecDeque;
use std::collections::vec_deque::Drain;

use crate::digest::digest;
use crate::entry::Payload;
use crate::role::Role;
use crate::{Index, NodeId, Term};

/// A trace event: something that happened inside a server, recorded for debugging and checking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The election timeout ran out (§5.2).
    Timeout {
        /// The term before the election.
        term: Term,
    },
    /// A message reset the election timer (§5.2).
    TimerReset {
        /// The leader that sent it, or the candidate that received the vote.
        peer: NodeId,
    },
    /// The role or the term changed.
    RoleChange {
        /// The server's role after the change.
        role: Role,
        /// The server's term after the change.
        term: Term,
    },
    /// A vote was granted. A candidate's vote for itself is recorded too.
    Vote {
        /// The candidate that received the vote.
        peer: NodeId,
        /// The term of the vote.
        term: Term,
        /// Index of the candidate's last log entry.
        index: Index,
        /// Term of the candidate's last log entry.
        log_term: Term,
    },
    /// Entries `first..=last`, all of `log_term`, were appended to the log.
    Append {
        /// The leader that sent them, which may be this server.
        peer: NodeId,
        /// This server's term.
        term: Term,
        /// Index of the first appended entry.
        first: Index,
        /// Index of the last appended entry.
        last: Index,
        /// The term of the appended entries.
        log_term: Term,
        /// A hash of the command in the entry at index `last`, from [`command_digest`].
        digest: u64,
    },
    /// Entries `first..=last` were removed from the end of the log.
    Truncate {
        /// The leader that sent the conflicting entries or snapshot.
        peer: NodeId,
        /// This server's term.
        term: Term,
        /// Index of the first removed entry.
        first: Index,
        /// Index of the last removed entry.
        last: Index,
        /// Term of the first removed entry.
        log_term: Term,
    },
    /// A write to stable storage has finished. The fields describe what is now durable.
    Persist {
        /// The term that was written.
        term: Term,
        /// The vote that was written.
        voted_for: Option<NodeId>,
        /// Index of the last durable log entry.
        index: Index,
        /// Term of the last durable log entry.
        log_term: Term,
    },
    /// The commit index moved.
    Commit {
        /// The previous commit index.
        from: Index,
        /// The new commit index.
        to: Index,
        /// Term of the entry at the new commit index.
        log_term: Term,
        /// This server's role. A leader commits by counting replicas, and any other server learns
        /// the commit index from a message.
        role: Role,
    },
    /// An entry was delivered to the state machine.
    Apply {
        /// The entry's index.
        index: Index,
        /// The term in which a leader created the entry.
        log_term: Term,
        /// A hash of the entry's command, from [`command_digest`].
        digest: u64,
    },
    /// The service took a snapshot (§7).
    Snapshot {
        /// Index of the last entry that the snapshot includes.
        index: Index,
        /// Term of the last entry that the snapshot includes.
        log_term: Term,
    },
    /// A leader's snapshot replaced this server's whole log. If the log had entries after `index`, an
    /// [`Event::Truncate`] just before this event reports their removal.
    Install {
        /// The leader that sent the snapshot.
        peer: NodeId,
        /// Index of the last entry that the snapshot includes.
        index: Index,
        /// Term of the last entry that the snapshot includes.
        log_term: Term,
    },
    /// Describes one server of a membership that has just taken effect. A membership of five servers
    /// thus produces five events. The events are also recorded at startup, except in
    /// [`Profile::Lab`](crate::Profile::Lab), where the membership is fixed.
    Member {
        /// The member that this event describes.
        peer: NodeId,
        /// The member's roles, such as voter or learner, as a sum of [`seat`](crate::seat) flags.
        seats: u8,
        /// The log index at which the membership took effect. For a membership from a snapshot, this is
        /// the snapshot's last index. For the initial membership from the configuration, it is 0.
        index: Index,
    },
}

/// Returns a hash of an entry's command, computed with [`digest`]. Trace events carry this hash in
/// place of the command, so that a checker can notice if two servers have different commands at the
/// same index.
pub fn command_digest(payload: &Payload) -> u64 {
    let bytes: &[u8] = match payload {
        Payload::Command(bytes) => bytes,
        Payload::Noop => &[],
        Payload::Change(change) => &change.context,
    };
    digest(0, bytes)
}

/// The events that the host has not taken yet.
#[derive(Clone, Debug)]
pub(crate) struct Events {
    capacity: usize,
    /// Whose input the server is dealing with.
    cause: NodeId,
    kept: VecDeque<Event>,
    lost: u64,
}

impl Events {
    pub(crate) fn new(capacity: usize) -> Events {
        Events {
            capacity,
            cause: 0,
            kept: VecDeque::new(),
            lost: 0,
        }
    }

    /// Whatever is recorded from now on comes of an input by server `cause`: a message
    /// from another one, or a call of this server's own host.
    pub(crate) fn caused_by(&mut self, cause: NodeId) {
        self.cause = cause;
    }

    /// Keeps an event, and loses the oldest if there is no room. `event` is given the
    /// cause, and is called only if anybody wants to know.
    #[inline]
    pub(crate) fn record(&mut self, event: impl FnOnce(NodeId) -> Event) {
        if self.capacity > 0 {
            self.keep(event(self.cause));
        }
    }

    #[inline(never)]
    fn keep(&mut self, event: Event) {
        if let Some(last) = self.kept.back_mut()
            && extends(last, &event)
        {
            return;
        }
        if self.kept.len() == self.capacity {
            self.kept.pop_front();
            self.lost += 1;
        }
        self.kept.push_back(event);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    /// How many were lost since the last call, and those that were not.
    pub(crate) fn take(&mut self) -> (u64, Drain<'_, Event>) {
        (std::mem::take(&mut self.lost), self.kept.drain(..))
    }
}

/// Makes one run of entries out of two, if they are.
fn extends(before: &mut Event, event: &Event) -> bool {
    match (before, event) {
        (
            Event::Append {
                peer,
                term,
                last,
                log_term,
                digest,
                ..
            },
            Event::Append {
                peer: next_peer,
                term: next_term,
                first: next_first,
                last: next_last,
                log_term: next_log_term,
                digest: next_digest,
            },
        ) if (*peer, *term, *log_term, *last + 1) == (*next_peer, *next_term, *next_log_term, *next_first) => {
            (*last, *digest) = (*next_last, *next_digest);
            true
        }
        _ => false,
    }
}
