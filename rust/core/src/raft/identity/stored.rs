//! Keeps the identity in the stored log, so that every storage can hold it.
//!
//! When the identity changes, or its stored copy is truncated or compacted, the next batch
//! writes a *carrier*: an entry that looks like a membership change to storage. It wraps the
//! batch's first command or no-op. If there is none, or that command is long, it follows the end
//! of the log, and the next entry replaces it. No stored entry is ever rewritten, and the log in
//! memory and on the wire never has a carrier.
//!
//! A carrier's context is [`MAGIC`], the server ID, the credentials, one byte for what is
//! wrapped, and the wrapped command.

use super::Credentials;
use super::bytes::{number, take};
use crate::entry::{Entry, Payload};
use crate::membership::{Change, Transition};
use crate::outline::Outline;
use crate::work::{LogDelta, Persist};
use crate::{Index, NodeId, Term};

/// Begins a carrier's context. The last byte is the format's version.
const MAGIC: &[u8] = b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffid\x01";

/// Longer commands are not wrapped, because wrapping copies them.
const WRAPPED_BYTES_MAX: usize = 1 << 20;

const NOTHING: u8 = 0;
const NOOP: u8 = 1;
const COMMAND: u8 = 2;

/// What a carrier stores.
pub(super) struct Stamp {
    pub(super) server: NodeId,
    pub(super) credentials: Credentials,
}

impl Change {
    /// Whether this is a carrier and not a membership change.
    pub(crate) fn is_carrier(&self) -> bool {
        self.steps.is_empty() && self.transition == Transition::Explicit && self.context.starts_with(MAGIC)
    }

    /// Whether this stored change may stand for no entry of the log. A server stores its identity in such a
    /// placeholder after its last entry. A storage that has encrypted the context gets `true` for every carrier.
    #[doc(hidden)] // for the store
    #[must_use]
    pub fn may_be_placeholder(&self) -> bool {
        let has_shape = self.steps.is_empty() && self.transition == Transition::Explicit;
        has_shape && !matches!(open_context(&self.context), Some((_, Some(_))))
    }
}

impl Entry {
    pub(crate) fn is_carrier(&self) -> bool {
        matches!(&self.payload, Payload::Change(change) if change.is_carrier())
    }
}

/// Whether `persist` removes the entry at `index` from storage.
pub(super) fn removes(persist: &Persist, index: Index) -> bool {
    persist.log.as_ref().is_some_and(|delta| delta.from <= index)
        || persist
            .snapshot
            .as_ref()
            .is_some_and(|snapshot| snapshot.index >= index)
}

/// Adds a carrier to a batch that leaves the log ending at `last`. Returns its index.
pub(super) fn embed(persist: &mut Persist, stamp: &Stamp, (last_index, last_term): (Index, Term)) -> Index {
    let delta = persist.log.get_or_insert_with(|| LogDelta {
        from: last_index + 1,
        entries: Vec::new(),
    });
    for (index, entry) in (delta.from..).zip(&mut delta.entries) {
        entry.payload = match &entry.payload {
            Payload::Noop => carrier(stamp, NOOP, &[]),
            Payload::Command(command) if command.len() <= WRAPPED_BYTES_MAX => carrier(stamp, COMMAND, command),
            // A host that stores the batch in parts would need all commands up to the carrier in the first.
            Payload::Command(_) => break,
            Payload::Change(_) => continue,
        };
        return index;
    }
    delta.entries.push(Entry {
        term: last_term.max(1),
        payload: carrier(stamp, NOTHING, &[]),
    });
    last_index + 1
}

fn carrier(stamp: &Stamp, kind: u8, command: &[u8]) -> Payload {
    let mut context = [MAGIC, &stamp.server.to_le_bytes()].concat();
    stamp.credentials.encode(&mut context);
    context.push(kind);
    context.extend_from_slice(command);
    let change = Change {
        steps: Vec::new(),
        transition: Transition::Explicit,
        context: context.into(),
    };
    Payload::Change(change.into())
}

/// The stamp and the wrapped payload of a carrier; `None` if it is corrupt.
fn open(entry: &Entry) -> Option<(Stamp, Option<Payload>)> {
    let Payload::Change(change) = &entry.payload else {
        return None;
    };
    open_context(&change.context)
}

fn open_context(context: &[u8]) -> Option<(Stamp, Option<Payload>)> {
    let mut rest = context.strip_prefix(MAGIC)?;
    let server = number(&mut rest)?;
    let (credentials, mut rest) = Credentials::decode(rest)?;
    let payload = match take(&mut rest)? {
        [NOTHING] if rest.is_empty() => None,
        [NOOP] if rest.is_empty() => Some(Payload::Noop),
        [COMMAND] => Some(Payload::Command(rest.into())),
        _ => return None,
    };
    Some((Stamp { server, credentials }, payload))
}

/// The latest stamp in a stored log.
pub(super) fn latest(entries: &[Entry]) -> Option<Stamp> {
    let carrier = entries.iter().rfind(|entry| entry.is_carrier())?;
    open(carrier).map(|(stamp, _)| stamp)
}

/// The log's entry, given the stored one. It is `None` for a carrier that is corrupt or wraps nothing.
pub(in crate::raft) fn unwrap_carrier(mut stored: Entry) -> Option<Entry> {
    if stored.is_carrier() {
        stored.payload = open(&stored)?.1?;
    }
    Some(stored)
}

/// Replaces every carrier by the entry that it wraps. Returns the latest stamp and the index
/// of its carrier.
pub(super) fn extract(outline: &mut Outline) -> Result<Option<(Stamp, Index)>, String> {
    let mut latest = None;
    for at in 0..outline.restored.entries.len() {
        if !outline.restored.entries[at].is_carrier() {
            continue;
        }
        let index = outline.index_at(at);
        let entries = &mut outline.restored.entries;
        let corrupt = || format!("the restored state is corrupt: the identity in entry {index} is invalid");
        let (stamp, payload) = open(&entries[at]).ok_or_else(corrupt)?;
        match payload {
            Some(payload) => entries[at].payload = payload,
            None if at + 1 == entries.len() => entries.truncate(at),
            None => return Err(corrupt()),
        }
        latest = Some((stamp, index));
    }
    Ok(latest)
}
