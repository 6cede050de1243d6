//! A server's own identity: how it is restored, changed, stored and reported.

use std::collections::BTreeMap;

use super::state::{Raft, RoleState};
use crate::NodeId;
use crate::config::{Config, ConfigError, Profile};
use crate::entry::Restored;
use crate::identity::stored::{self, Stamp};
use crate::identity::{self, Conflict, Identified, Identity, IdentityStatus, Record, Roster, is_recent};
use crate::work::Persist;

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
            // A storage holds one server's votes (rule 64).
            Some((Stamp { server, .. }, _)) if server != config.id => {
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
        if let RoleState::Leader(leader) = &mut self.role {
            leader.broadcast();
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
