//! What the cluster sees of a server, whichever core it runs.

use pontoon_core::{Change, Index, NodeId};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::history::History;

pub trait Server {
    /// Handles an input, reports its effects to the history, and returns the messages to send.
    fn step(&mut self, now_ms: u64, input: Input, history: &mut History) -> Vec<Packet>;
    /// The encoded contents of the disk.
    fn disk(&self) -> Vec<u8>;
    fn applied_index(&self) -> Index;
}

pub enum Input {
    Tick,
    /// Sends what need not wait for a batch, and starts one unless another is in progress.
    TakeWork,
    FinishWork,
    Apply,
    Propose,
    Read,
    Snapshot,
    Transfer(NodeId),
    ReportDown(NodeId),
    Change(Change),
    Receive(Packet),
    ReportLost(Packet),
}

#[derive(Clone, Copy)]
pub struct Settings {
    pub id: NodeId,
    pub initial_voters: u64,
    pub has_identity: bool,
    /// The state machine rejects the membership changes at every fourth index.
    pub rejects_changes: bool,
    pub read_lease: bool,
    pub election_timeout_ms: u64,
}

#[derive(Clone)]
pub struct Packet {
    pub from: NodeId,
    pub to: NodeId,
    pub request_id: u64,
    pub is_request: bool,
    pub envelope: Vec<u8>,
}

pub fn encode(value: impl Serialize) -> Vec<u8> {
    bincode::serde::encode_to_vec(value, bincode::config::standard()).expect("plain data")
}

pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    let decoded = bincode::serde::decode_from_slice(bytes, bincode::config::standard());
    let (value, length) = decoded.expect("each core decodes the other's data");
    assert_eq!(length, bytes.len(), "a core ignores a part of the other's data");
    value
}
