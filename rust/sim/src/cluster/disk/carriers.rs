//! The log on disk without the identity. A server stores that in carriers: entries that look like
//! membership changes and wrap a real entry, or follow the last one.

use pontoon_core::{Credentials, Entry, Payload};

/// The start of a carrier's context. The server's ID follows.
const MAGIC: &[u8] = b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffid\x01";

/// If the entry is a carrier, the payload that it wraps.
pub(super) fn wrapped(entry: &Entry) -> Option<Option<Payload>> {
    let Payload::Change(change) = &entry.payload else {
        return None;
    };
    let stamp = change.context.strip_prefix(MAGIC)?;
    Some(match Credentials::decode(&stamp[8..]).expect("a valid carrier").1 {
        [0] => None,
        [1] => Some(Payload::Noop),
        rest => Some(Payload::Command(rest[1..].into())),
    })
}

/// Replaces each carrier by the entry that it wraps.
pub(crate) fn unwrap_carriers(entries: &mut Vec<Entry>) {
    entries.retain_mut(|entry| {
        wrapped(entry).is_none_or(|payload| payload.map(|payload| entry.payload = payload).is_some())
    });
}
