//! What is accepted from the network and from storage. A message that no
//! correct server sends is refused before it changes anything.

use std::fmt;

use super::state::{Raft, RoleState};
use crate::config::{Config, ConfigError, Profile};
use crate::entry::{Entry, HardState, Payload};
use crate::leadership::{Leadership, Mode};
use crate::membership::Change;
use crate::message::{Appended, Ballot, Envelope, Message};
use crate::outline::Outline;
use crate::{Index, NodeId, Term};

/// Terms and indexes stay below, so that sums never overflow.
pub(super) const NUMBER_MAX: u64 = 1 << 62;

/// A message was rejected; nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReceiveError {
    /// The message is addressed to another server.
    WrongReceiver {
        /// The server that the message is addressed to.
        to: NodeId,
    },
    /// This server does not accept messages from the sender, for one of these reasons:
    /// - The sender has this server's own ID.
    /// - The membership is fixed ([`Profile::Lab`](crate::Profile::Lab)), and the sender is not in it.
    /// - This server requires the sender's storage and cluster IDs (a [`Label`](crate::Label)), and the
    ///   message has none.
    UnknownSender {
        /// The sender.
        from: NodeId,
    },
    /// The message is invalid; the text says why.
    Malformed(&'static str),
    /// The leader's first entry names no voters, and [`Config::voters`] is empty. Restart the server with the voters
    /// that the cluster began with. Only a server with an [identity](Config::without_identity) reports this.
    NoVoters,
}

impl fmt::Display for ReceiveError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReceiveError::WrongReceiver { to } => write!(f, "the message is for server {to}"),
            ReceiveError::UnknownSender { from } => write!(
                f,
                "server {from} is not another voter of this cluster, or sent no label"
            ),
            ReceiveError::Malformed(what) => write!(f, "malformed message: {what}"),
            ReceiveError::NoVoters => f.write_str(
                "no voters are configured, and the first log entry names none: start this server with the voters \
                 that the cluster began with",
            ),
        }
    }
}

impl std::error::Error for ReceiveError {}

impl Raft {
    pub(super) fn validate(&self, envelope: &Envelope) -> Result<(), ReceiveError> {
        let Envelope { from, to, message, .. } = envelope;
        if *to != self.config.id {
            return Err(ReceiveError::WrongReceiver { to: *to });
        }
        // Where members change, a server may not know yet who leads or asks for votes.
        let is_fixed = self.config.profile == Profile::Lab;
        if *from == self.config.id || is_fixed && self.peers.binary_search(from).is_err() {
            return Err(ReceiveError::UnknownSender { from: *from });
        }
        self.check_message(*from, message).map_err(ReceiveError::Malformed)
    }

    fn check_message(&self, from: NodeId, message: &Message) -> Result<(), &'static str> {
        let term = message.term();
        // Whoever refuses a vote may not know of any election yet.
        let has_begun = term > 0 || matches!(message, Message::RequestVoteReply(m) if m.request_term > 0);
        check(has_begun && term < NUMBER_MAX, "term out of range")?;
        match message {
            Message::RequestVote(m) => {
                self.check_service(m.ballot != Ballot::Vote)?;
                check_position(m.known_index, m.known_term, term)?;
                check_position(m.last_log_index, m.last_log_term, term)
            }
            Message::AppendEntries(m) => {
                check_position(m.prev_log_index, m.prev_log_term, term)?;
                check(m.leader_commit < NUMBER_MAX, "commit index out of range")?;
                check(
                    !m.entries.iter().any(Entry::is_carrier),
                    "an entry holds a storage's identity",
                )?;
                check_terms(&m.entries, m.prev_log_term, term)
            }
            Message::InstallSnapshot(m) => {
                check(m.last_included_index > 0, "a snapshot at index 0")?;
                let is_fixed = self.config.profile == Profile::Lab;
                let has_voters = m
                    .members
                    .as_ref()
                    .map_or(is_fixed, |members| !members.voters.is_empty());
                check(has_voters, "a snapshot without voters")?;
                check_position(m.last_included_index, m.last_included_term, term)?;
                check(
                    m.offset.saturating_add(m.data.len() as u64) <= self.config.max_snapshot_bytes,
                    "snapshot too large",
                )
            }
            // A voter that keeps to its leader stays in an older term.
            Message::RequestVoteReply(m) if self.config.profile == Profile::Service => {
                let asked_term = self.hard_state.term + Term::from(m.ballot == Ballot::PreVote);
                check(
                    m.request_term <= asked_term,
                    "replies to a request that was not sent yet",
                )
            }
            Message::RequestVoteReply(m) => self.check_request_term(m.request_term, term),
            Message::AppendEntriesReply(m) => {
                self.check_request_term(m.request_term, term)?;
                match m.outcome {
                    Appended::Success { match_index } => self.check_match(m.request_term, match_index),
                    _ => Ok(()),
                }
            }
            Message::InstallSnapshotReply(m) => {
                self.check_request_term(m.request_term, term)?;
                match m.installed {
                    Some(index) => self.check_match(m.request_term, index),
                    None => self.check_offset(from, m.next_offset, m.last_included_index),
                }
            }
            Message::TimeoutNow(_) | Message::TimeoutNowReply(_) => self.check_service(true),
            Message::ReadIndex(_) => Ok(()),
            Message::ReadIndexReply(m) => check(m.index.unwrap_or(0) < NUMBER_MAX, "index out of range"),
        }
    }

    /// What only the service profile has.
    fn check_service(&self, needs_service: bool) -> Result<(), &'static str> {
        check(
            !needs_service || self.config.profile == Profile::Service,
            "the lab profile has neither PreVote nor transfers",
        )
    }

    fn check_request_term(&self, request_term: Term, term: Term) -> Result<(), &'static str> {
        check(
            request_term <= term && request_term <= self.hard_state.term,
            "replies to a request of a future term",
        )
    }

    /// In our term a peer can only hold what we sent or what was committed before.
    fn check_match(&self, request_term: Term, index: Index) -> Result<(), &'static str> {
        let ours = request_term == self.hard_state.term && self.is_leader();
        check(
            !ours || index <= self.log.last_index(),
            "acknowledges entries that we do not have",
        )
    }

    fn check_offset(&self, from: NodeId, next_offset: u64, index: Index) -> Result<(), &'static str> {
        let (RoleState::Leader(Leadership { followers, .. }), Ok(position)) =
            (&self.role, self.peers.binary_search(&from))
        else {
            return Ok(());
        };
        match &followers[position].progress.mode {
            Mode::Snapshot { snapshot, .. } if snapshot.index == index => check(
                next_offset <= snapshot.data.len() as u64,
                "asks for bytes beyond the end of the snapshot",
            ),
            _ => Ok(()),
        }
    }
}

fn check(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// A log position in a message of `term`.
fn check_position(index: Index, at: Term, term: Term) -> Result<(), &'static str> {
    check(index < NUMBER_MAX, "index out of range")?;
    check(
        (index == 0) == (at == 0),
        "a position has an index without a term, or a term without an index",
    )?;
    check(at <= term, "an entry of a future term")
}

fn check_terms(entries: &[Entry], after: Term, up_to: Term) -> Result<(), &'static str> {
    let mut previous = after.max(1);
    for entry in entries {
        check(entry.term >= previous, "the entries' terms fall")?;
        previous = entry.term;
    }
    check(entries.is_empty() || previous <= up_to, "an entry of a future term")
}

/// Storage must give back what was written.
pub(super) fn check_restored(config: &Config, outline: &Outline) -> Result<(), ConfigError> {
    let restored = &outline.restored;
    let HardState { term, voted_for } = restored.hard_state;
    let corrupt = |text: &str| Err(ConfigError::new(format!("the restored state is corrupt: {text}")));
    if term >= NUMBER_MAX {
        return corrupt("its term is out of range");
    }
    if let Some(voted) = voted_for
        && config.profile == Profile::Lab
        && !config.voters.contains(&voted)
    {
        return corrupt(&format!("it voted for server {voted}, which is not a voter"));
    }
    let (base, base_term) = restored.snapshot.as_ref().map_or((0, 0), |s| (s.index, s.term));
    // Storage may have written entries and lost the term that came with them.
    if let Err(what) = check_position(base, base_term, NUMBER_MAX - 1) {
        return corrupt(&format!("snapshot: {what}"));
    }
    if restored.entries.iter().any(Entry::is_carrier) {
        return Err(ConfigError::new(
            "the storage has an identity: use the service profile, and do not set without_identity".into(),
        ));
    }
    let is_service = config.profile == Profile::Service;
    if is_service && restored.snapshot.as_ref().is_some_and(|s| s.members.is_none()) {
        return Err(ConfigError::new(
            "the snapshot has no members, which the service profile needs: if the lab profile wrote it, start the \
             server in that profile; otherwise pass the members that were stored with it"
                .into(),
        ));
    }
    if restored.snapshot.is_some() && base == 0 {
        return corrupt("it has a snapshot at index 0");
    }
    if restored.commit_index > outline.last_index() {
        return corrupt("its commit index is beyond its log");
    }
    if outline.last_omitted() > restored.commit_index {
        return corrupt("it leaves out entries that are not committed");
    }
    if outline.last_omitted().max(outline.omitted_bytes) >= NUMBER_MAX {
        return corrupt("the number or the size of the entries that it leaves out is out of range");
    }
    check_terms(&restored.entries, base_term, NUMBER_MAX - 1).or_else(|what| corrupt(&format!("log: {what}")))
}

/// Rejects a service's log from a storage that returns no-ops or membership changes as commands (rule 108).
///
/// A service's log begins with one of the two, and an identity is stored as a change. Any bytes can be a real
/// command, so they count as evidence only if the log has no entry of the kind that they resemble.
pub(super) fn check_entry_kinds(config: &Config, outline: &Outline) -> Result<(), ConfigError> {
    if config.profile == Profile::Lab {
        return Ok(());
    }
    let entries = &outline.restored.entries;
    let has_noop = entries.iter().any(|entry| entry.payload == Payload::Noop);
    let has_change = entries.iter().any(Entry::is_change);
    let has_lost_kind = |(index, entry): &(Index, &Entry)| match &entry.payload {
        Payload::Command(bytes) if bytes.is_empty() => *index == 1 && !has_noop,
        Payload::Command(bytes) if !has_change => Change::from_bytes(bytes).is_some_and(|change| {
            *index == 1 && !change.steps.is_empty() || config.has_identity() && change.is_carrier()
        }),
        _ => false,
    };
    let indexes = outline.positions().map(|(index, _)| index);
    match indexes.zip(entries).find(has_lost_kind) {
        None => Ok(()),
        Some((index, _)) => Err(ConfigError::new(format!(
            "entry {index} has lost its kind, or the lab profile wrote this log: start a lab's server in that profile; \
             otherwise the restored state is corrupt, and the storage must save and return whether an entry is a \
             command, a no-op or a membership change"
        ))),
    }
}
