//! A server's own identity: how it is restored, changed, stored and reported.

use std::collections::BTreeMap;

use super::{Raft, RoleState};
use crate::config::{Config, ConfigError, Profile};
use crate::entry::Restored;
use crate::identity::stored::{self, Stamp};
use crate::identity::{self, Conflict, Credentials, Identity, IdentityStatus, Record, Roster, rules};
use crate::work::Persist;
use crate::{Index, NodeId};

/// Election timeouts for which a conflict is reported after the last contact.
const CONFLICT_TIMEOUTS: u64 = 5;

/// Most conflicts that are remembered.
const CONFLICTS_MAX: usize = 16;

/// The state of a server that has an identity.
#[derive(Clone, Debug)]
pub(super) struct Identified {
    pub(super) own: Identity,
    pub(super) roster: Roster,
    pub(super) digest: u64,
    /// Index of the stored entry that holds `own` and `roster`; `None` if they are not stored.
    carrier: Option<Index>,
    /// Whether they changed, so that a batch has to store them.
    pub(super) is_dirty: bool,
    /// What the messages of each server have shown since this one started.
    pub(super) contacts: BTreeMap<NodeId, Contact>,
    /// Servers that do not count, in ascending order.
    pub(super) untrusted: Vec<NodeId>,
    /// Another server has shown that the cluster already exists.
    pub(super) knows_cluster: bool,
    /// Election timeouts since this server started.
    pub(super) timeouts: u64,
    /// Each with the time of its last contact.
    conflicts: Vec<(Conflict, u64)>,
    /// Whether the status changed since the host took it.
    pub(super) has_news: bool,
}

/// What a server's messages have shown.
#[derive(Clone, Debug, Default)]
pub(super) struct Contact {
    pub(super) reads_labels: bool,
    /// The digest of its roster, if it belongs to this cluster.
    pub(super) digest: Option<u64>,
    /// Its identity in the reply that was counted last.
    pub(super) identity: Option<Identity>,
    /// For a leader: the latest request of this term that it replied to.
    pub(super) seq: u64,
    /// For a leader: the entry that admits its new storage (rule 67).
    pub(super) barrier: Option<Index>,
}

impl Identified {
    pub(super) fn credentials(&self, with_roster: bool) -> Credentials {
        Credentials {
            identity: self.own,
            digest: self.digest,
            roster: with_roster.then(|| self.roster.clone()),
        }
    }

    pub(super) fn contact(&mut self, server: NodeId) -> &mut Contact {
        self.contacts.entry(server).or_default()
    }

    pub(super) fn note_conflict(&mut self, conflict: Conflict, now_ms: u64, config: &Config) {
        self.conflicts.retain(|(_, at_ms)| is_recent(*at_ms, now_ms, config));
        let known = self.conflicts.iter().position(|(known, _)| *known == conflict);
        match known {
            Some(at) => self.conflicts[at].1 = now_ms,
            None if self.conflicts.len() < CONFLICTS_MAX => self.conflicts.push((conflict, now_ms)),
            None => return,
        }
        self.has_news |= known.is_none();
    }

    /// The server at this member's address belongs to the cluster.
    pub(super) fn end_conflict(&mut self, server: NodeId) {
        let before = self.conflicts.len();
        self.conflicts
            .retain(|(conflict, _)| conflict.other.0 != server || !conflict.is_reply);
        self.has_news |= self.conflicts.len() != before;
    }
}

fn is_recent(at_ms: u64, now_ms: u64, config: &Config) -> bool {
    now_ms < at_ms + CONFLICT_TIMEOUTS * config.election_timeout_ms_max
}

impl Raft {
    /// Like [`new`](Raft::new), for a server that detects lost and foreign storage. The host
    /// uses [`take_labelled_work`](Raft::take_labelled_work) and
    /// [`receive_labelled`](Raft::receive_labelled), and carries each label with its message.
    /// Storage needs no change.
    ///
    /// `storage_id` is used if `restored` has no identity yet. Draw it at random for every
    /// call: a storage that was emptied must not get its earlier ID.
    ///
    /// # Errors
    /// Those of `new`; the profile is not [`Profile::Service`]; the storage belongs to
    /// another server.
    pub fn with_identity(
        config: Config,
        mut restored: Restored,
        storage_id: u64,
        now_ms: u64,
    ) -> Result<Raft, ConfigError> {
        if config.profile != Profile::Service {
            return Err(ConfigError("only the service profile has identities".into()));
        }
        let base = restored.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
        let found = stored::extract(&mut restored.entries, base).map_err(ConfigError)?;
        let carrier = found.as_ref().map(|(_, index)| *index);
        let (mut own, mut roster) = match found {
            Some((Stamp { server, .. }, _)) if !rules::may_use_storage(server, config.id) => {
                let id = config.id;
                return Err(ConfigError(format!(
                    "the storage belongs to server {server}, and this is server {id}: give each server its own storage"
                )));
            }
            Some((Stamp { credentials, .. }, _)) => (credentials.identity, credentials.roster.unwrap_or_default()),
            None => (Identity::new(storage_id, &config, &restored), Roster::default()),
        };
        if own.is_blank {
            own.origin = identity::origin(&config, &restored); // the operator may have corrected the voters
        }
        roster.add(config.id, 0, Record::Storage(own.storage));
        let mut raft = Raft::new(config, restored, now_ms)?;
        raft.identity = Some(Box::new(Identified {
            own,
            digest: roster.digest(),
            roster,
            carrier,
            is_dirty: false,
            contacts: BTreeMap::new(),
            untrusted: Vec::new(),
            knows_cluster: false,
            timeouts: 0,
            conflicts: Vec::new(),
            has_news: false,
        }));
        raft.refresh_trust();
        Ok(raft)
    }

    /// This server's identity; `None` unless it was made by [`with_identity`](Raft::with_identity).
    /// Clears [`has_identity_news`](Raft::has_identity_news).
    pub fn take_identity_status(&mut self) -> Option<IdentityStatus> {
        self.identity.as_mut()?.has_news = false;
        let state = self.identity.as_ref()?;
        let recent =
            |(conflict, at_ms): &(Conflict, u64)| is_recent(*at_ms, self.now_ms, &self.config).then_some(*conflict);
        let conflicts: Vec<Conflict> = state.conflicts.iter().filter_map(recent).collect();
        let voters = &self.members().voters;
        let is_foreign = |id: &&NodeId| conflicts.iter().any(|c| c.is_reply && c.other.0 == **id);
        Some(IdentityStatus {
            storage: state.own.storage,
            cluster: state.own.cluster_id().filter(|_| state.own.is_final()),
            recorded: state
                .roster
                .servers()
                .filter(|id| state.roster.is_labelled(*id))
                .collect(),
            untrusted: state.untrusted.clone(),
            is_waiting: state.own.is_blank && state.knows_cluster,
            is_rejected: voters.iter().filter(is_foreign).count() > voters.len() / 2,
            conflicts,
        })
    }

    /// Whether [`take_identity_status`](Raft::take_identity_status) has changed.
    #[inline]
    pub fn has_identity_news(&self) -> bool {
        self.identity.as_ref().is_some_and(|state| state.has_news)
    }

    /// The identity state. Only code that runs for a server with an identity calls this.
    pub(super) fn identified(&mut self) -> &mut Identified {
        self.identity.as_mut().expect("the server has an identity")
    }

    /// Edits the identity and the roster. If they change, the next batch stores them before
    /// any reply shows them.
    pub(super) fn edit_identity(&mut self, edit: impl FnOnce(&mut Identity, &mut Roster)) {
        let Some(state) = &self.identity else { return };
        let (mut own, mut roster) = (state.own, state.roster.clone());
        edit(&mut own, &mut roster);
        roster.retain(|server| !self.members().removed.contains(&server));
        if own == state.own && roster == state.roster {
            return;
        }
        let state = self.identified();
        (state.own, state.digest, state.roster) = (own, roster.digest(), roster);
        (state.is_dirty, state.has_news) = (true, true);
        self.refresh_trust();
        if let RoleState::Leader { followers, .. } = &mut self.role {
            followers.iter_mut().for_each(|follower| follower.pace.hurry());
        }
    }

    /// Drops what is known about removed servers.
    pub(super) fn forget_removed(&mut self) {
        if self.identity.is_some() {
            let removed = self.members().removed.clone();
            self.identified().contacts.retain(|server, _| !removed.contains(server));
            self.edit_identity(|_, _| {});
            self.refresh_trust();
        }
    }

    /// Whether the next batch has to store the identity, even if nothing else changed.
    pub(super) fn is_identity_unstored(&self) -> bool {
        let state = self.identity.as_ref();
        state.is_some_and(|state| state.is_dirty || state.carrier.is_none())
    }

    /// Adds the identity to a batch, unless storage still holds it after the batch.
    pub(super) fn store_identity(&mut self, persist: &mut Persist) {
        let Some(state) = &mut self.identity else { return };
        if state.is_dirty || state.carrier.is_none_or(|index| stored::removes(persist, index)) {
            let stamp = Stamp {
                server: self.config.id,
                credentials: state.credentials(true),
            };
            let last = (self.log.last_index(), self.log.last_term());
            (state.carrier, state.is_dirty) = (Some(stored::embed(persist, &stamp, last)), false);
        }
    }
}
