//! Servers with identities: which messages they may accept, and which alarms they may raise
//! (rules 64 to 78).

use pontoon_core::{Conflict, Envelope, Label, Message};

use super::{Cluster, Contents};
use crate::invariant::seats::bits;
use crate::invariant::{Checked, Property, SERVERS_MAX, name};

pub(crate) const PROPERTY: Property = Property {
    name: "identity",
    section: "§5.1: servers keep their stable storage",
};

/// A conflict may be reported for this many election timeouts after the message that caused it.
const CONFLICT_TIMEOUTS: u64 = 5;

/// What a server knows of its cluster.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Known {
    pub(crate) has_cluster_id: bool,
    pub(crate) recorded: u32,
    pub(crate) untrusted: u32,
}

/// The truth about a message's sender, which the receiver has to infer from the label.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sender {
    /// It is not one of the simulated cluster's servers.
    pub(crate) is_outsider: bool,
    /// Its storage has another history than the cluster.
    pub(crate) is_foreign: bool,
    pub(crate) has_cluster_id: bool,
    /// The servers that it has on record.
    pub(crate) recorded: u32,
    /// It was bootstrapped with other members than the initial ones.
    pub(crate) has_other_members: bool,
    /// Counts the server's disks.
    pub(crate) storage: u32,
}

#[derive(Default)]
pub(crate) struct Identity {
    /// False for a build without identities.
    pub(crate) is_enabled: bool,
    /// It first ran after the cluster had its ID, and without an identity (rule 78).
    pub(crate) is_excluded: bool,
    /// As of its latest messages.
    pub(crate) sender: Sender,
    /// As of its latest input, of the batch in progress, and of the last finished batch.
    pub(crate) known: Known,
    pub(super) taken: Known,
    pub(crate) stored: Known,
    pub(crate) is_rejected: bool,
    /// Its disk was rolled back, and whether a leader has reported that.
    pub(crate) has_lost_entries: bool,
    pub(crate) is_reported: bool,
    /// Each with the server whose message caused it.
    conflicts: Vec<(Conflict, usize)>,
    /// The sender of the present input, if that justifies a conflict.
    cause: Option<usize>,
    /// Until when each server's messages justify one.
    conflict_until_ms: [u64; SERVERS_MAX],
    /// Until when each server's reply counts towards rejecting this one.
    rejects_until_ms: [u64; SERVERS_MAX],
}

impl Identity {
    /// The core is about to label messages with what it knows now.
    pub(super) fn label_messages(&mut self) {
        self.sender.has_cluster_id = self.known.has_cluster_id;
        self.sender.recorded = self.known.recorded;
    }

    /// Only a leader's request may show an identity that is not stored yet (rule 114).
    pub(super) fn check_early(&self, at: usize, message: &Message) -> Checked {
        let shown = |known: Known| (known.has_cluster_id, known.recorded);
        let promises_identity = !message.is_request() || matches!(message, Message::ReadIndex(_));
        PROPERTY.require(!promises_identity || shown(self.known) == shown(self.stored), || {
            format!("{} shows {:?}, and has stored {:?}", name(at), self.known, self.stored)
        })
    }
}

impl Cluster {
    /// Whether any server has a build with identities.
    pub(crate) fn has_identities(&self) -> bool {
        self.servers.iter().any(|server| server.identity.is_enabled)
    }

    /// Gives a server that is down another disk. See [`Oracle::mounted`](crate::invariant::Oracle::mounted).
    pub(crate) fn mount(&mut self, at: usize, contents: Contents, counts: bool) {
        let server = &mut self.servers[at];
        server.disk.mount(contents);
        server.identity.sender = Sender {
            storage: server.identity.sender.storage + 1,
            ..Sender::default()
        };
        (server.identity.known, server.identity.stored) = Default::default();
        self.oracle.mounted(at, server.disk.plain(), counts);
    }

    /// Reads the identity of a server that has just started.
    pub(super) fn identity_started(&mut self, at: usize) -> Checked {
        let identity = &mut self.servers[at].identity;
        (identity.conflict_until_ms, identity.rejects_until_ms) = Default::default();
        let checked = self.read_identity(at);
        let identity = &mut self.servers[at].identity;
        identity.stored = identity.known;
        checked
    }

    /// Returns whether a server accepts a message's label, or `None` if it cannot decode it.
    pub(super) fn screen(&mut self, at: usize, envelope: &Envelope, sender: Sender) -> Option<bool> {
        let (from, removed) = (envelope.from as usize - 1, self.oracle.members().removed);
        let is_replaced = sender.storage != self.servers[from].identity.sender.storage;
        let is_removed = |at: usize| removed >> at & 1 == 1;
        let is_recorded_now = self.servers[from].identity.known.recorded >> at & 1 == 1;
        let server = &mut self.servers[at];
        let own = &mut server.identity;
        if !own.is_enabled {
            let is_readable = !matches!(envelope.label, Label::Present(_));
            let holds = is_readable || own.is_excluded || is_removed(at);
            self.check(PROPERTY.require(holds, || format!("{} gets a label that it cannot read", name(at))));
            return is_readable.then_some(true);
        }
        // A storage without the cluster's ID looks foreign if it names other initial members, or
        // predates an upgrade. Only the other side's record of it shows that it is not. There is no
        // record of a removed server, or of a storage that was replaced while its message was in
        // flight, and a record counts only together with the ID.
        let (has_id, sender_has_id) = (own.known.has_cluster_id, sender.has_cluster_id);
        let differs = own.sender.has_other_members && !has_id || sender.has_other_members && !sender_has_id;
        let predates = self.is_upgraded && !(has_id && sender_has_id);
        let is_unrecorded = is_removed(at) || is_removed(from) || is_replaced;
        // A delayed message may also be older than its sender's record of the receiver.
        let is_unknown = own.sender.has_other_members && !has_id && sender.recorded >> at & 1 == 0 && is_recorded_now;
        let is_foreign = sender.is_foreign || own.sender.is_foreign;
        let may_conflict =
            is_foreign || is_unknown || (differs || predates) && is_unrecorded || differs && !has_id && !sender_has_id;
        own.cause = may_conflict.then_some(from);
        if may_conflict {
            own.conflict_until_ms[from] =
                server.clock.read_ms(self.now_us) + CONFLICT_TIMEOUTS * server.watch.longest_timeout_ms;
            if !envelope.message.is_request() && (is_foreign || is_removed(at)) {
                own.rejects_until_ms[from] = own.conflict_until_ms[from];
            }
        }
        let is_accepted = server.raft.as_ref()?.accepts_label(envelope);
        self.check(PROPERTY.require(!(is_foreign && is_accepted), || {
            format!("{} accepts a message from another cluster's {}", name(at), name(from))
        }));
        Some(is_accepted)
    }

    /// Checks the identity after a step, if it may have changed.
    pub(super) fn check_identity(&mut self, at: usize) -> Checked {
        let server = &self.servers[at];
        let has_news = server.raft.as_ref().is_some_and(|raft| raft.has_identity_news());
        let is_due = has_news || !server.identity.conflicts.is_empty();
        let checked = if is_due { self.read_identity(at) } else { Ok(()) };
        self.servers[at].identity.cause = None;
        checked
    }

    /// A conflict begins only with a message that justifies it, and ends in time after its sender's last
    /// such message. Only foreign replies from a majority reject a server, and only one without a leader.
    fn read_identity(&mut self, at: usize) -> Checked {
        let server = &mut self.servers[at];
        let raft = server.raft.as_mut().expect("the caller saw it running");
        let Some(status) = raft.take_identity_status() else {
            return Ok(());
        };
        let (own, now_ms, voters) = (&mut server.identity, server.watch.called_ms, &raft.members().voters);
        let justified = |conflict: &Conflict| {
            let known = own.conflicts.iter().find(|(known, _)| known == conflict);
            let from = known.map(|(_, from)| *from).or(own.cause)?;
            (now_ms < own.conflict_until_ms[from]).then_some((*conflict, from))
        };
        let conflicts: Vec<_> = status.conflicts.iter().map_while(justified).collect();
        let rejecting = voters
            .iter()
            .filter(|id| now_ms < own.rejects_until_ms[**id as usize - 1]);
        let is_outvoted = 2 * rejecting.count() > voters.len();
        let may_be_rejected = is_outvoted && raft.status().leader.is_none();
        if is_outvoted && !may_be_rejected && 2 * conflicts.len() > voters.len() {
            self.trace
                .storage_effect(at, "has a leader after foreign replies from a majority");
        }
        let holds = conflicts.len() == status.conflicts.len() && (may_be_rejected || !status.is_rejected);
        PROPERTY.require(holds, || format!("{} reports {status:?}", name(at)))?;
        if own.known.untrusted & !bits(&status.untrusted) != 0 {
            // An admission ends the election that a transfer has started (rule 97).
            server.handover.take_if(|handover| handover.has_campaigned);
        }
        own.known = Known {
            has_cluster_id: status.cluster.is_some(),
            recorded: bits(&status.recorded),
            untrusted: bits(&status.untrusted),
        };
        (own.conflicts, own.is_rejected) = (conflicts, status.is_rejected);
        for id in raft.take_rolled_back() {
            let follower = &mut self.servers[id as usize - 1].identity;
            follower.is_reported = true;
            PROPERTY.require(follower.has_lost_entries, || {
                format!("{} reports that S{id} lost entries", name(at))
            })?;
        }
        Ok(())
    }
}
