//! Snapshots: taking them, sending them, installing them (§7, Figure 13).

use std::fmt;

use super::Raft;
use super::replicate::Follower;
use crate::bytes::Bytes;
use crate::config::Profile;
use crate::entry::Snapshot;
use crate::event::Event;
use crate::message::{InstallSnapshot, InstallSnapshotReply, Message};
use crate::progress::Mode;
use crate::rules::{self, Heard};
use crate::{Index, NodeId, Term};

/// A snapshot was refused; nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotError {
    /// A snapshot can hold only what was delivered, and has to hold more than the present one.
    OutOfRange {
        /// The present snapshot's last index: `index` must be above.
        snapshot_index: Index,
        /// Highest index delivered: `index` must not be above.
        delivered_index: Index,
    },
    /// Followers would refuse it: it is longer than
    /// [`Config::max_snapshot_bytes`](crate::Config::max_snapshot_bytes).
    TooLarge {
        /// Its length.
        bytes: u64,
        /// The limit.
        max_bytes: u64,
    },
}

impl fmt::Display for SnapshotError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotError::OutOfRange {
                snapshot_index,
                delivered_index,
            } => write!(
                f,
                "a snapshot's index must be above {snapshot_index} and at most {delivered_index}"
            ),
            SnapshotError::TooLarge { bytes, max_bytes } => {
                write!(f, "a snapshot of {bytes} bytes is too large: the limit is {max_bytes}")
            }
        }
    }
}

impl std::error::Error for SnapshotError {}

/// A snapshot that arrives in pieces.
#[derive(Clone, Debug)]
pub(super) struct Incoming {
    index: Index,
    term: Term,
    data: Vec<u8>,
}

impl Raft {
    /// The service has put everything up to `index` into `data`; the log up to there
    /// can go.
    ///
    /// # Errors
    /// `index` is not above the present snapshot or was not delivered yet, or `data`
    /// is too long.
    pub fn snapshot(&mut self, now_ms: u64, index: Index, data: Bytes) -> Result<(), SnapshotError> {
        self.begin_input(now_ms, self.config.id);
        // A membership change is part of the state once the host has answered it.
        let delivered_index = self.delivered - Index::from(self.changing.is_some());
        if index <= self.snapshot.index || index > delivered_index {
            return Err(SnapshotError::OutOfRange {
                snapshot_index: self.snapshot.index,
                delivered_index,
            });
        }
        let (bytes, max_bytes) = (data.len() as u64, self.config.max_snapshot_bytes);
        if bytes > max_bytes {
            return Err(SnapshotError::TooLarge { bytes, max_bytes });
        }
        let term = self
            .log
            .term(index)
            .expect("what is delivered and not compacted is in the log");
        let members = (self.config.profile == Profile::Service)
            .then(|| rules::members_for_snapshot(self.memberships.at(index).clone()).into());
        self.snapshot = Snapshot {
            index,
            term,
            members,
            data,
        };
        self.pending.is_snapshot_new = true;
        self.events.record(|_| Event::Snapshot { index, log_term: term });
        let oldest_transfer = self.oldest_transfer();
        self.log
            .compact(rules::compaction_index(self.before_tail(index), oldest_transfer));
        Ok(())
    }

    /// The next piece of the snapshot that this follower is being sent.
    pub(super) fn snapshot_piece(&mut self, position: usize, seq: u64) -> Message {
        let by_host = self.config.snapshots_by_reference;
        let Follower { progress, pace, .. } = self.role.follower(position);
        progress.sent_piece(seq, by_host);
        let Mode::Snapshot { snapshot, offset, .. } = &progress.mode else {
            unreachable!("the caller saw that a transfer is under way");
        };
        let chunk_bytes = if by_host {
            usize::MAX
        } else {
            self.config.snapshot_chunk_bytes
        };
        let end = offset.saturating_add(chunk_bytes).min(snapshot.data.len());
        pace.sent(self.now_ms, seq, Some(end - *offset));
        Message::InstallSnapshot(InstallSnapshot {
            term: self.hard_state.term,
            seq,
            last_included_index: snapshot.index,
            last_included_term: snapshot.term,
            members: snapshot.members.clone(),
            offset: *offset as u64,
            data: Bytes::from(&snapshot.data[*offset..end]),
            done: end == snapshot.data.len(),
        })
    }

    /// Whether this server would install the snapshot that `message` brings: where the host
    /// carries snapshots, it has to bring the state first.
    pub fn needs_snapshot(&self, message: &Message) -> bool {
        let Message::InstallSnapshot(m) = message else {
            return false;
        };
        let (index, term) = (m.last_included_index, m.last_included_term);
        m.term >= self.hard_state.term
            && !rules::is_old_snapshot(index, self.commit)
            && !rules::log_has_snapshot(self.log.term(index), term)
    }

    /// Figure 13, receiver implementation.
    pub(super) fn on_install_snapshot(&mut self, from: NodeId, ticket: u64, m: InstallSnapshot) -> Heard {
        let mut heard = Heard::Other;
        let mut reply = InstallSnapshotReply {
            term: self.hard_state.term,
            request_term: m.term,
            seq: m.seq,
            last_included_index: m.last_included_index,
            next_offset: 0,
            installed: None,
        };
        if rules::is_current_leader(self.role(), m.term, self.hard_state.term) {
            heard = self.follow(from);
            match self.take_piece(m) {
                Piece::More { next_offset } => reply.next_offset = next_offset as u64,
                Piece::Done { agreed_index } => reply.installed = Some(agreed_index),
            }
        }
        self.send(from, ticket, Message::InstallSnapshotReply(reply));
        heard
    }

    fn take_piece(&mut self, m: InstallSnapshot) -> Piece {
        let (index, term) = (m.last_included_index, m.last_included_term);
        if rules::is_old_snapshot(index, self.commit) {
            return Piece::Done {
                agreed_index: self.commit,
            };
        }
        if rules::log_has_snapshot(self.log.term(index), term) {
            // Figure 13, step 6: what the snapshot holds is committed, and here.
            self.commit_to(index);
            return Piece::Done { agreed_index: index };
        }
        let belongs = |incoming: &Incoming| (incoming.index, incoming.term) == (index, term);
        if m.offset == 0 && !self.incoming.as_ref().is_some_and(belongs) {
            self.incoming = Some(Incoming {
                index,
                term,
                data: Vec::new(),
            });
        }
        // Only a first piece opens a transfer (rule 36).
        let Some(incoming) = self.incoming.as_mut().filter(|incoming| belongs(incoming)) else {
            return Piece::More { next_offset: 0 };
        };
        if m.offset == incoming.data.len() as u64 {
            incoming.data.extend_from_slice(&m.data);
            if m.done {
                let data = Bytes::from(std::mem::take(&mut incoming.data));
                let members = m.members;
                self.incoming = None;
                self.install(Snapshot {
                    index,
                    term,
                    members,
                    data,
                });
                return Piece::Done { agreed_index: index };
            }
        }
        Piece::More {
            next_offset: incoming.data.len(),
        }
    }

    /// Figure 13, steps 7 and 8: the log contradicts the snapshot or ends before it.
    /// All of it goes, also what stands after the snapshot (rule 33).
    fn install(&mut self, snapshot: Snapshot) {
        let agreed = self.deliverable();
        self.cut(snapshot.index.max(self.log.base_index()) + 1);
        self.log.reset(snapshot.index, snapshot.term, agreed);
        self.events.record(|peer| Event::Install {
            peer,
            index: snapshot.index,
            log_term: snapshot.term,
        });
        self.commit_to(snapshot.index);
        self.changing = None;
        if let Some(members) = &snapshot.members {
            self.change_members(snapshot.index, members.as_ref().clone());
        }
        self.pending.install = Some(snapshot.clone());
        self.pending.is_snapshot_new = true;
        self.snapshot = snapshot;
    }

    /// A follower answered a piece of snapshot.
    pub(super) fn on_installed(&mut self, position: usize, m: InstallSnapshotReply) {
        if !self.heard_follower(position, m.request_term, m.seq) {
            return;
        }
        let Follower { progress, pace, .. } = self.role.follower(position);
        let Some(index) = m.installed else {
            if progress.received_piece(m.seq, m.last_included_index, m.next_offset) {
                pace.send_again();
            }
            return;
        };
        // A snapshot that has arrived ends its transfer, also if our log begins
        // later by now: then the transfer of a newer one follows.
        let has_arrived = matches!(&progress.mode, Mode::Snapshot { snapshot, .. } if snapshot.index <= index);
        let base_index = if has_arrived { 0 } else { self.log.base_index() };
        progress.acknowledged(index, base_index);
        self.end_learners_round(position);
        self.advance_commit();
        self.attend(position, m.seq);
    }
}

/// What a follower did with a piece of snapshot.
enum Piece {
    /// It needs the piece at this offset next.
    More { next_offset: usize },
    /// It needs no more: its log agrees with the leader's up to this index.
    Done { agreed_index: Index },
}
