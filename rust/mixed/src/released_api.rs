//! The calls of the released core that differ from today's.

use released_core::{Config, ConfigError, Label, Outgoing, Raft, ReceiveError, Restored};
pub use released_testhost::{Packet as Sent, take_early};

use crate::server::decode;

pub fn split(sent: Sent) -> (Outgoing, Label) {
    sent
}

pub fn receive(raft: &mut Raft, now_ms: u64, request_id: u64, bytes: &[u8], label: Label) -> Result<(), ReceiveError> {
    raft.receive_labelled(now_ms, request_id, decode(bytes), &label)
}

pub fn restore(config: Config, stored: Restored, has_identity: bool, now_ms: u64) -> Result<Raft, ConfigError> {
    let storage_id = has_identity.then_some(config.seed | 1);
    Raft::restore_outline(config, stored.into(), storage_id, now_ms)
}
