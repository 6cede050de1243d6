//! The calls of today's core that differ from the released one's.

use pontoon_core::{Config, ConfigError, Envelope, Label, Outgoing, Raft, ReceiveError, Restored};

use crate::server::decode;

pub type Sent = Outgoing;

pub fn take_early(raft: &mut Raft, now_ms: u64) -> Vec<Sent> {
    raft.take_early(now_ms)
}

pub fn split(mut sent: Sent) -> (Outgoing, Label) {
    let label = std::mem::replace(&mut sent.envelope.label, Label::Absent);
    (sent, label)
}

pub fn envelope(bytes: &[u8], label: Label) -> Envelope {
    let (from, to, message) = decode(bytes);
    Envelope {
        from,
        to,
        message,
        label,
    }
}

pub fn receive(raft: &mut Raft, now_ms: u64, request_id: u64, bytes: &[u8], label: Label) -> Result<(), ReceiveError> {
    raft.receive(now_ms, request_id, envelope(bytes, label))
}

pub fn restore(config: Config, stored: Restored, has_identity: bool, now_ms: u64) -> Result<Raft, ConfigError> {
    let config = Config {
        without_identity: !has_identity,
        incarnation: Some(config.seed | 1),
        ..config
    };
    Raft::restore(config, stored, now_ms)
}
